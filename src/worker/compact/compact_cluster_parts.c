/* SPDX-License-Identifier: Apache-2.0 */
/*
 * compact_cluster_parts.c - shares the clustering of a partition among workers.
 *
 * Other compactions are divided by partitions, but a clustered table often has only one. A part
 * could not choose the same groups again, because the other parts change the table meanwhile. So it
 * names its groups: {"files": [the hash of each path], "spread": N, "stretches": [...]}.
 */
#include "worker/compact/compact_internal.h"

enum { PART_FILES_MAX = CLUSTERING_GROUP_FILES_MAX, PARTS_WANTED = 128 };

static uint64_t hash_of(const struct compact_job *job, const struct compact_file *file)
{
    return hash128(job->snapshot.files[file->index].path, 0).low >> 11; /* exact as a double */
}

static void write_group(const struct compact_job *job, const struct compact_group *group,
                        struct json_writer *w)
{
    jw_object(w);
    jw_put_array(w, "files");
    for (size_t i = 0; i < group->file_count; i++)
        jw_u64(w, hash_of(job, &group->files[i]));
    jw_end(w);
    jw_put_u64(w, "spread", group->files->cluster->spread);
    jw_put_array(w, "stretches");
    for (size_t i = 0; i < CLUSTERING_KEYS_MAX; i++)
        jw_u64(w, group->files->cluster->stretches[i]);
    jw_end(w);
    jw_end(w);
}

/* Takes groups of one partition from *at on. */
static status cut_piece(struct compact_job *job, const struct compact_plan *plan,
                        uint64_t bytes_wanted, size_t *at, struct diag *diag,
                        struct compact_piece *out)
{
    enum { GROUP_AS_FILES = 4 }; /* for the size of the part's input */
    const struct compact_file *first = plan->groups[*at].files;
    struct buf partitions;
    struct buf groups;
    struct json_writer w;
    uint64_t bytes = 0;
    buf_init(&partitions, job->task->arena, SIZE_MAX);
    json_writer_init(&w, &partitions);
    jw_array(&w);
    scan_partition_write(job->snapshot.files[first->index].partition, &job->view.arena, &w);
    jw_end(&w);
    buf_init(&groups, job->task->arena, SIZE_MAX);
    json_writer_init(&w, &groups);
    jw_array(&w);
    for (size_t files = 0; *at < plan->group_count && bytes < bytes_wanted; ++*at) {
        const struct compact_group *group = &plan->groups[*at];
        files += group->file_count + GROUP_AS_FILES;
        if (group->files->cluster == NULL || !str_eq(group->files->partition, first->partition) ||
            (bytes > 0 && files > PART_FILES_MAX))
            break;
        write_group(job, group, &w);
        bytes += u64_max(group->size_bytes, 1);
    }
    jw_end(&w);
    *out = (struct compact_piece){buf_view(&partitions), bytes, false, buf_view(&groups)};
    TRY(buf_finish(&partitions, "a part of a compaction", diag));
    return buf_finish(&groups, "a part of a compaction", diag);
}

bool compact_has_large_partition(const struct compact_job *job, const struct compact_plan *plan)
{
    const struct compact_group *first = NULL;
    uint64_t bytes = 0;
    for (const struct compact_group *group = plan->groups; group < plan->groups + plan->group_count;
         group++) {
        if (group->files->cluster == NULL)
            continue;
        if (first == NULL || !str_eq(first->files->partition, group->files->partition)) {
            first = group;
            bytes = 0;
        }
        bytes += group->size_bytes;
        if (group != first && bytes / 2 >= job->rules.part_bytes)
            return true;
    }
    return false;
}

/* The plan's other groups wait for the pass that always follows. */
status compact_share_groups(struct compact_job *job, const struct compact_plan *plan,
                            struct diag *diag, struct compact_pieces *out)
{
    uint64_t wanted = u64_max(job->rules.part_bytes, compact_plan_bytes(plan) / PARTS_WANTED);
    *out = (struct compact_pieces){.may_share = true};
    TRY(ALLOCATE(job->task->arena, out->items, plan->group_count, diag));
    for (size_t at = 0; at < plan->group_count;) {
        if (plan->groups[at].files->cluster == NULL)
            at++;
        else
            TRY(cut_piece(job, plan, wanted, &at, diag, &out->items[out->count++]));
    }
    job->is_divided = true;
    job->report.planned_groups = plan->group_count;
    memcpy(job->report.left, plan->left, sizeof(job->report.left));
    return OK;
}

status compact_take_groups(const struct compact_job *job, const struct json *groups,
                           struct compact_file *files, size_t *in_count, struct arena *arena,
                           struct diag *diag)
{
    struct hash_table numbers = {.arena = arena, .item_bytes = sizeof(size_t)};
    struct clustering_group *taken = NULL;
    const struct json *group = NULL;
    const struct json *item = NULL;
    size_t number = 0;
    TRY(ALLOCATE(arena, taken, json_size(groups) + 1, diag));
    for (struct json_iter iter = json_iter(groups); json_next(&iter, NULL, &group); number++) {
        taken[number] = (struct clustering_group){number, json_u64_or(group, "spread", 1)};
        for (size_t i = 0; i < CLUSTERING_KEYS_MAX; i++) {
            uint64_t stretch = 0;
            (void)json_as_u64(json_at(json_get(group, "stretches"), i), &stretch);
            taken[number].stretches[i] = (uint8_t)u64_min(stretch, CLUSTERING_STRETCH_MAX);
        }
        for (struct json_iter each = json_iter(json_get(group, "files"));
             json_next(&each, NULL, &item);) {
            uint64_t hash = 0;
            size_t *place = NULL;
            (void)json_as_u64(item, &hash);
            TRY(hash_table_add(&numbers, hash_table_number(hash), diag, (void *)&place, NULL));
            *place = number;
        }
    }
    size_t kept = 0;
    for (size_t i = 0; i < *in_count; i++) {
        const size_t *place = hash_table_find(&numbers, hash_table_number(hash_of(job, &files[i])));
        if (place == NULL)
            continue;
        files[kept] = files[i];
        files[kept++].cluster = &taken[*place];
    }
    *in_count = kept;
    return OK;
}
