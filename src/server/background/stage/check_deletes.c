/* SPDX-License-Identifier: Apache-2.0 */
/*
 * check_deletes.c - checks that a snapshot removes only the rows that it may, and brings no deleted
 * rows back.
 *
 * When DuckDB 1.5 replaces one deletion vector, it drops all other vectors of the same Puffin file,
 * and Spark writes such files. DuckDB also puts its deletes into the table's current partition
 * spec. Finding that takes all data manifests, so other writers are spared that check.
 */
#include "server/background/stage/stage_table.h"
#include "table/iceberg/append_check.h"
#include "table/iceberg/delete_check.h"
#include "table/rewrite/replace_check.h"

/* --- writers that may only append --- */

struct appending {
    struct append_check base;
    struct lake_reader *reader;
};

static status read_file(struct append_check *base, struct str location, struct arena *arena,
                        struct diag *diag, struct str *out)
{
    struct lake_reader *reader = CONTAINER_OF(base, struct appending, base)->reader;
    return reader->read(reader, location, LAKE_NODE_FILE_BYTES_MAX, arena, diag, out);
}

static status compare_append(struct staged *staged, struct arena *arena, struct diag *diag)
{
    const struct checked_version *version = staged->version;
    struct appending appending = {{read_file}, &staged->table->reader.base};
    struct append_check *check = &appending.base;
    env_linux()->ops->random(env_linux(), &check->seed, sizeof(check->seed));
    if (version->location.size == 0 || version->base_location.size == 0)
        return FAIL(diag, COMMIT_FAILED, "it or its parent has no manifest list");
    status read = read_file(check, version->base_location, arena, diag, &check->parent_list);
    if (read.code == STATUS_NOT_FOUND) /* no row can be lost */
        return OK;
    TRY(read);
    TRY(read_file(check, version->location, arena, diag, &check->list));
    return append_check_lists(check, arena, diag);
}

/* Access control words the refusal, and records it. */
status check_only_appends(struct staged *staged, struct arena *arena, struct diag *diag)
{
    status result = compare_append(staged, arena, diag);
    enum status_class kind = status_class_of(result.code);
    if (result.code == STATUS_COMMIT_FAILED || kind == CLASS_NOT_FOUND || kind == CLASS_INVALID ||
        kind == CLASS_DENIED)
        result = TEXT_COPY(&staged->table->arena, staged->version->outcome.append_defect,
                           str_from(diag_message(diag, result.code)), diag);
    if (is_ok(result))
        diag_reset(diag);
    return result;
}

/* --- deletes --- */

/* A table stays writable if its manifests are encrypted, damaged, lost, or in a foreign folder. A
 * writer that is known to lose deletes gets no such exception. */
static status judge_unchecked(struct staged *staged, status failure, struct diag *diag)
{
    enum status_class kind = status_class_of(failure.code);
    const struct diag failed = *diag;
    const char *why = diag_message(&failed, failure.code);
    if (kind != CLASS_NOT_FOUND && kind != CLASS_DENIED && kind != CLASS_INVALID)
        return failure; /* It is no failure, or another attempt may succeed. */
    diag_reset(diag);
    if (staged->version->needs_proof || (failure.code != STATUS_INVALID && kind != CLASS_NOT_FOUND))
        return staged_refuse(
            staged, diag,
            "Cannot commit: tarn cannot check that deleted rows stay deleted. Remove the cause and "
            "try again. The table property " COMMIT_REVIVE_PROPERTY
            "=true turns the check off, but deleted rows may then come back. The cause is: %s",
            why);
    LOG(staged->table->stage->log, WARN, "commit.deletes_unchecked",
        "cannot read the manifests of a commit, so its deletes are not checked",
        TEXT("table", staged->version->uuid), TEXT("why", str_from(why)));
    return OK;
}

static struct str name_of(struct str path)
{
    return str_cut(str_from_pos(path, (size_t)(str_rfind(path, '/') + 1)), 200);
}

status check_vectors_stay(struct staged *staged, struct arena *arena, struct diag *diag)
{
    const struct checked_version *version = staged->version;
    struct str file = STR("");
    if (version->base == NULL)
        return OK;
    status result = delete_check_vectors(&staged->table->reader.base, version->base,
                                         version->snapshot, arena, diag, &file);
    if (file.size == 0)
        return judge_unchecked(staged, result, diag);
    return staged_refuse(staged, diag,
                         "Cannot commit: deleted rows would come back, because a deletion vector "
                         "is lost. Use another engine, or run `tarn table compact TABLE -p "
                         "rewrite-all=true` first (docs/reference/iceberg.md). The data file is "
                         "%.*s",
                         STR_ARG(name_of(file)));
}

status check_deletes_apply(struct staged *staged, struct arena *arena, struct diag *diag)
{
    const struct checked_version *version = staged->version;
    struct str file = STR("");
    if (version->base == NULL)
        return OK;
    status result = delete_check_specs(&staged->table->reader.base, version->base,
                                       version->snapshot, arena, diag, &file);
    if (file.size == 0)
        return judge_unchecked(staged, result, diag);
    return staged_refuse(
        staged, diag,
        "Cannot commit: deleted rows would come back, because the deletes have another partition "
        "spec than their data file, so only some readers would apply them. Use another engine, or "
        "run `tarn table compact TABLE -p rewrite-all=true -p output-spec-id=%d` and `tarn table "
        "rewrite-manifests TABLE` first (docs/reference/iceberg.md). The data file is %.*s",
        version->spec_id, STR_ARG(name_of(file)));
}

/* The statistics of the new files must show the same rows as those of the replaced ones. */
status check_rewrite_keeps_rows(struct staged *staged, struct arena *arena, struct diag *diag)
{
    const struct checked_version *version = staged->version;
    const struct replace_check check = {&staged->table->reader.base, version->snapshot,
                                        version->schema, version->specs};
    if (version->base == NULL || version->schema == NULL)
        return OK;
    status result = replace_check(&check, arena, diag);
    if (result.code != STATUS_DISPUTED)
        return judge_unchecked(staged, result, diag);
    const struct diag why = *diag;
    diag_reset(diag);
    return staged_refuse(staged, diag,
                         "The rewrite is refused, because %s. Nothing was committed. If an engine "
                         "has made it, leave the table to tarn's own workers",
                         diag_message(&why, result.code));
}
