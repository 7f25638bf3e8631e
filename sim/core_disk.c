/* SPDX-License-Identifier: Apache-2.0 */
/*
 * core_disk.c - the virtual log of one node: an image of what is durable, and jobs on their way.
 *
 * Jobs are written in order, several in one write. A write becomes durable when it is done; a crash
 * before keeps a prefix of its records: hard state, truncation, entries, in that order, as the
 * frames of the real log do. In front of them, with the first, is what was committed before. An
 * install replaces the image or does not.
 */
#include "sim/core.h"

#include <inttypes.h>

uint64_t image_last(const struct core_image *image)
{
    return image->base_index + image->count;
}

uint64_t image_term(const struct core_image *image, uint64_t index)
{
    if (index == image->base_index)
        return image->base_term;
    if (index < image->base_index || index > image_last(image))
        return 0;
    return image->entries[index - image->base_index - 1].term;
}

/* Entries that were damaged count: the node still vouches for them. */
bool image_holds(const struct core_image *image, uint64_t index, uint64_t term)
{
    if (index <= image->base_index || index <= image->snapshot_index)
        return true;
    if (index <= image_last(image))
        return image_term(image, index) == term;
    return image->lost_term != 0 && index <= image->lost_index && term <= image->lost_term;
}

void image_push(struct core_image *image, const struct core_entry *entry)
{
    if (image->count == image->capacity) {
        size_t capacity = image->capacity == 0 ? 64 : image->capacity * 2;
        image->entries = mem_realloc(image->entries, capacity * sizeof(*image->entries));
        ASSERT(image->entries != NULL);
        image->capacity = capacity;
    }
    image->entries[image->count++] = *entry;
}

void image_free(struct core_image *image)
{
    mem_free(image->entries);
    *image = (struct core_image){0};
}

void image_compact(struct core_image *image, uint64_t base)
{
    if (base <= image->base_index || base > image_last(image))
        return;
    size_t gone = (size_t)(base - image->base_index);
    image->base_term = image_term(image, base);
    image->base_index = base;
    memmove(image->entries, image->entries + gone, (image->count - gone) * sizeof(*image->entries));
    image->count -= gone;
}

/* The marker of damage goes when the log is as new as what was lost. */
static void settle_damage(struct core *core, struct core_image *image)
{
    uint64_t last = image_last(image);
    uint64_t term = image_term(image, last);
    if (image->lost_term == 0 || term < image->lost_term ||
        (term == image->lost_term && last < image->lost_index))
        return;
    image->lost_index = image->lost_term = 0;
    core_rare(core, SIM_RARE_CORE_DAMAGE_REPAIRED);
}

static void image_truncate(struct core *core, struct core_image *image, uint64_t from)
{
    if (from > image_last(image))
        return;
    if (from <= image->applied)
        core_fail(core, "committed-immutable",
                  "a log truncates from %" PRIu64 ", but its state has applied %" PRIu64, from,
                  image->applied);
    if (from <= image->committed)
        core_fail(core, "committed-immutable",
                  "a log truncates from %" PRIu64 ", but says that %" PRIu64 " is committed", from,
                  image->committed);
    image->count = (size_t)(from - image->base_index - 1);
    core_rare(core, SIM_RARE_CORE_DURABLE_TRUNCATION);
}

/* Bug 107: a truncation is not recorded; only what follows overwrites. */
static void image_overwrite(struct core_image *image, uint64_t index,
                            const struct core_entry *entry)
{
    if (index <= image_last(image))
        image->entries[index - image->base_index - 1] = *entry;
    else
        image_push(image, entry);
}

static void image_install(struct core_image *image, uint64_t index, uint64_t term)
{
    image->base_index = image->snapshot_index = image->applied = image->committed = index;
    image->base_term = term;
    image->count = 0;
    if (image->hard.term < term)
        image->hard = (struct raft_hard_state){term, 0};
}

static uint64_t job_records(const struct core_job *job)
{
    return (job->has_hard ? 1u : 0u) + (job->truncate_from != 0 ? 1u : 0u) + job->count +
           (job->sequence == 0 ? 1u : 0u);
}

/* Writes the first `*left` records at most. */
static void image_write(struct core *core, struct core_image *image, const struct core_job *job,
                        uint64_t *left)
{
    if (job->sequence == 0) {
        if (*left > 0) {
            image_install(image, job->install_index, job->install_term);
            --*left;
        }
        settle_damage(core, image);
        return;
    }
    if (*left > 0)
        image->committed = u64_max(image->committed, job->committed);
    bool hard_last = TARN_BUG == 102;
    if (job->has_hard && !hard_last && *left > 0) {
        image->hard = job->hard;
        --*left;
    }
    if (job->truncate_from != 0 && *left > 0) {
        if (TARN_BUG != 107)
            image_truncate(core, image, job->truncate_from);
        --*left;
    }
    for (uint32_t i = 0; i < job->count && *left > 0; i++, --*left) {
        uint64_t index = job->first + i;
        if (TARN_BUG != 107 && index != image_last(image) + 1)
            core_fail(core, "log-gap", "an append of entry %" PRIu64 " behind entry %" PRIu64,
                      index, image_last(image));
        image_overwrite(image, index, &job->entries[i]);
    }
    if (job->has_hard && hard_last && *left > 0) {
        image->hard = job->hard;
        --*left;
    }
    settle_damage(core, image);
}

static struct core_job *job_new(uint32_t count)
{
    struct core_job *job = mem_zalloc(sizeof(*job) + count * sizeof(job->entries[0]));
    ASSERT(job != NULL);
    job->count = count;
    job->after_end = &job->after;
    return job;
}

static void enqueue(struct core_node *node, struct core_job *job)
{
    *node->jobs_end = job;
    node->jobs_end = &job->next;
    node->job_count++;
}

struct core_job *disk_ask(struct core *core, struct core_node *node,
                          const struct raft_update *update)
{
    struct core_job *job = job_new(update->append.count);
    job->sequence = update->append.sequence;
    job->has_hard = update->hard_state_changed;
    job->hard = update->hard_state;
    job->truncate_from = update->append.truncate_from;
    job->first = update->append.first;
    job->committed = raft_commit_index(node->raft);
    if (job->truncate_from != 0 || job->count > 0)
        job->committed = u64_min(job->committed, job->first - 1);
    if (job->truncate_from != 0)
        core_rare(core, SIM_RARE_CORE_TRUNCATION);
    for (uint32_t i = 0; i < job->count; i++) {
        const struct raft_entry *entry = raft_entry_at(node->raft, job->first + i);
        ASSERT(entry != NULL);
        job->entries[i] = (struct core_entry){entry->term, entry->kind, payload_of(entry)};
    }
    enqueue(node, job);
    return job;
}

void disk_ask_install(struct core *core, struct core_node *node, uint64_t index, uint64_t term)
{
    (void)core;
    struct core_job *job = job_new(0);
    job->install_index = index;
    job->install_term = term;
    enqueue(node, job);
}

void disk_begin(struct core *core, struct core_node *node)
{
    if (node->writing != 0 || node->job_count == 0)
        return;
    node->writing = 1 + (uint32_t)prng_below(&core->prng, node->job_count);
    core_schedule(core, core_exponential(core, core->swarm.disk_ns * node->disk_factor),
                  (struct sim_event){.type = CORE_DISK, .slot = node_slot(core, node)});
}

static struct core_job *pop(struct core_node *node)
{
    struct core_job *job = node->jobs;
    node->jobs = job->next;
    if (node->jobs == NULL)
        node->jobs_end = &node->jobs;
    node->job_count--;
    return job;
}

static void release_packets(struct core *core, struct core_node *node, struct core_job *job,
                            bool send)
{
    for (struct core_packet *packet = job->after, *next; packet != NULL; packet = next) {
        next = packet->next;
        if (send)
            net_send(core, node, packet);
        else
            mem_free(packet);
    }
}

/* The write failed: some of it may be durable. The core is told, and is not used any more. */
static void write_failed(struct core *core, struct core_node *node)
{
    core_rare(core, SIM_RARE_CORE_WRITE_FAILED);
    status result = node_step(core, node, (struct raft_event){.type = RAFT_EVENT_APPEND_FAILED});
    if (!is_ok(result) || raft_role(node->raft) != RAFT_FAILED)
        core_fail(core, "failed-stays-failed", "a core went on after its log had failed");
    node_crash(core, node);
    core_schedule(core, core_exponential(core, 500 * MS),
                  (struct sim_event){.type = CORE_RESTART, .slot = node_slot(core, node)});
}

static void step_appended(struct core *core, struct core_node *node, uint64_t sequence)
{
    status result = node_step(
        core, node, (struct raft_event){.type = RAFT_EVENT_APPENDED, .sequence = sequence});
    if (!is_ok(result))
        core_fail(core, "appended-refused", "the core refused that sequence %" PRIu64 " is durable",
                  sequence);
}

static void finish_job(struct core *core, struct core_node *node, struct core_job *job)
{
    uint32_t life = node->life;
    bool send_first = core_chance(core, 1, 2);
    if (send_first)
        release_packets(core, node, job, true);
    if (job->sequence == 0)
        node_installed(core, node, job->install_index, job->install_term);
    else
        step_appended(core, node, job->sequence);
    ASSERT(life == node->life);
    if (!send_first)
        release_packets(core, node, job, true);
    mem_free(job);
}

void disk_done(struct core *core, struct core_node *node)
{
    uint32_t writing = node->writing;
    struct core_job *done[64];
    node->writing = 0;
    ASSERT(writing > 0 && writing <= node->job_count);
    if (!core->lossless && core_chance(core, core->swarm.disk_fail, 100000)) {
        node->writing = writing;
        write_failed(core, node);
        return;
    }
    writing = writing < COUNTOF(done) ? writing : (uint32_t)COUNTOF(done);
    for (uint32_t i = 0; i < writing; i++) {
        uint64_t all = UINT64_MAX;
        done[i] = pop(node);
        image_write(core, &node->image, done[i], &all);
    }
    for (uint32_t i = 0; i < writing; i++)
        finish_job(core, node, done[i]);
    node_install_if_ready(core, node);
    disk_begin(core, node);
}

static void note_losses(struct core *core, const struct core_job *job, uint64_t kept)
{
    if (kept >= job_records(job))
        return;
    if (job->has_hard && kept == 0 && job->hard.vote != 0)
        core_rare(core, SIM_RARE_CORE_VOTE_LOST);
    if (job->count > 0)
        core_rare(core, SIM_RARE_CORE_APPEND_LOST);
    if (kept > 0)
        core_rare(core, SIM_RARE_CORE_APPEND_TORN);
    if (job->sequence == 0)
        core_rare(core, SIM_RARE_CORE_INSTALL_CRASH);
}

void disk_crash(struct core *core, struct core_node *node)
{
    uint64_t records = 0;
    struct core_job *job = node->jobs;
    for (uint32_t i = 0; i < node->writing; i++, job = job->next)
        records += job_records(job);
    uint64_t kept = prng_below(&core->prng, records + 1);
    if (core_chance(core, 1, 2))
        kept = core_chance(core, 1, 2) ? records : 0;
    while (node->jobs != NULL) {
        job = pop(node);
        note_losses(core, job, kept);
        if (kept > 0)
            image_write(core, &node->image, job, &kept);
        release_packets(core, node, job, false);
        mem_free(job);
    }
    node->writing = 0;
}

void disk_damage(struct core *core, struct core_node *node, uint64_t index)
{
    struct core_image *image = &node->image;
    uint64_t last = image_last(image);
    uint64_t term = image_term(image, last);
    ASSERT(index > image->snapshot_index && index <= last);
    core_rare(core, SIM_RARE_CORE_DAMAGE);
    if (TARN_BUG != 104 &&
        (term > image->lost_term || (term == image->lost_term && last > image->lost_index))) {
        image->lost_term = term;
        image->lost_index = last;
    }
    image->count = (size_t)(index - image->base_index - 1);
    image->applied = u64_max(image->snapshot_index, u64_min(image->applied, index - 1));
    image->committed = 0; /* a damaged log tells nothing of it */
    if (core_chance(core, 1, 4)) {
        image->hard.vote = 0;
        image->no_vote_through = image->hard.term;
    }
}
