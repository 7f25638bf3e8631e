/* SPDX-License-Identifier: Apache-2.0 */
/*
 * world_standby_judge.c - the log against the rules of world_standby.h.
 */
#include "sim/world_standby_internal.h"

#include <inttypes.h>

static void must(struct world *world, const struct lake_sight *sight, status result)
{
    if (!is_ok(result))
        world_fail(world, "standby-R1", "a read fails: %s",
                   diag_message(&sight->diag, result.code));
}

static const struct lake_picture *newest(const struct lake *lake)
{
    size_t count = BUF_COUNT(lake->pictures, struct lake_picture);
    return &BUF_ITEMS(lake->pictures, struct lake_picture)[count - 1];
}

static const struct lake_picture *picture_at(const struct lake *lake, hlc_stamp stamp)
{
    const struct lake_picture *picture = newest(lake);
    while (picture->stamp.value > stamp.value)
        picture--;
    return picture;
}

static bool has(const uint64_t *set, uint64_t id)
{
    return (set[id / 64] >> id % 64 & 1) != 0;
}

/* --- equality --- */

/* NULL: `found` may stand for `wanted`. `alive` has the snapshots that the source still has. */
static const char *difference(const struct lake_object *wanted, const struct lake_object *found,
                              const uint64_t *alive, const uint64_t *kept)
{
    if (wanted->rest != found->rest || wanted->head != found->head)
        return "its metadata";
    if (wanted->tag != found->tag && (found->tag != 0 || has(alive, wanted->tag)))
        return "its tag";
    bool has_kept = false;
    for (size_t i = 0; i < LAKE_SNAPSHOT_WORDS; i++) {
        has_kept |= (found->snapshots[i] & ~wanted->snapshots[i]) != 0;
        uint64_t lacking = wanted->snapshots[i] & ~found->snapshots[i];
        if ((lacking & alive[i]) != 0)
            return "a snapshot that it lacks";
        if ((found->snapshots[i] & ~wanted->snapshots[i] & ~kept[i]) != 0)
            return "a snapshot too many";
    }
    /* A lost snapshot that a point keeps needs its schema. */
    return has_kept || wanted->schemas == found->schemas ? NULL : "its schemas";
}

static void compare(struct world *world, const char *rule, size_t number,
                    const struct lake_picture *wanted)
{
    const struct lake *lake = &world->standby->lakes[number];
    const struct lake_picture *found = newest(lake);
    const struct lake *source = &world->standby->lakes[1 - number];
    if (wanted->names != found->names)
        world_fail(world, rule, "the standby has other names than its source");
    if (memcmp(wanted->next, found->next, sizeof(found->next)) != 0)
        world_fail(world, rule, "the standby has other offsets than its source");
    for (size_t place = 0; place <= LAKE_STREAM; place++) {
        const char *what =
            difference(&wanted->objects[place], &found->objects[place], source->alive, lake->kept);
        /* An expiry cuts the log of earlier moments too. */
        if (what == NULL && source->expired.value <= wanted->stamp.value &&
            wanted->objects[place].log != found->objects[place].log)
            what = "its snapshot log";
        if (what != NULL)
            world_fail(world, rule, "object %zu of the standby differs in %s", place, what);
    }
}

/* R1 */
static void check_moment(struct world *world, size_t number, struct str text)
{
    struct world_standby *standby = world->standby;
    struct lake *lake = &standby->lakes[number];
    struct history_moment moment;
    struct lake_sight source;
    must(world, &source, lake_open(world, 1 - number, &standby->scratch, &source));
    must(world, &source,
         history_moment_find(&source.catalog, &source.context.warehouse, text, 0, &moment));
    if (moment.stamp.value < lake->moment.value)
        world_fail(world, "standby-R1", "the standby has gone back to %.*s", STR_ARG(text));
    lake->moment = moment.stamp;
    const struct lake_picture *wanted = picture_at(&standby->lakes[1 - number], moment.stamp);
    world->result->rare[SIM_RARE_WORLD_STANDBY_BEHIND] +=
        wanted != newest(&standby->lakes[1 - number]);
    compare(world, "standby-R1", number, wanted);
}

/* --- offsets --- */

/* R4 */
static void check_offsets(struct world *world, const struct lake_picture *picture)
{
    const struct lake_object *table = &picture->objects[LAKE_STREAM];
    const struct lake_snapshot *snapshots = world->standby->snapshots;
    uint64_t before[LAKE_PARTITIONS];
    memcpy(before, picture->next, sizeof(before));
    for (uint64_t id = table->head; id != 0; id = snapshots[id].parent) {
        const struct lake_snapshot *snapshot = &snapshots[id];
        if (!has(table->snapshots, id) || snapshot->next != before[snapshot->partition])
            world_fail(world, "standby-R4",
                       "the snapshot %" PRIu64 " is missing, or does not end at offset %" PRIu64,
                       id, before[snapshot->partition]);
        before[snapshot->partition] = snapshot->from;
    }
    for (size_t i = 0; i < LAKE_PARTITIONS; i++)
        if (before[i] != 0)
            world_fail(world, "standby-R4",
                       "no snapshot has the first %" PRIu64 " offsets of partition %zu", before[i],
                       i);
}

/* --- one warehouse after an entry --- */

/* R3 */
static void see_promotion(struct world *world, size_t number, bool was_forced)
{
    struct world_standby *standby = world->standby;
    const struct lake *source = &standby->lakes[1 - number];
    uint64_t *rare = world->result->rare;
    standby->lakes[number].promotions++;
    standby->lakes[number].was_forced = was_forced;
    standby->primary = (uint8_t)number;
    standby->has_switched |= standby->is_finishing;
    rare[SIM_RARE_WORLD_STANDBY_RETURNED] += source->promotions > 0;
    if (was_forced) {
        rare[SIM_RARE_WORLD_STANDBY_LOST] +=
            newest(source)->objects[LAKE_STREAM].head !=
            newest(&standby->lakes[number])->objects[LAKE_STREAM].head;
        return;
    }
    rare[SIM_RARE_WORLD_STANDBY_PLANNED] += !standby->is_finishing;
    if (source->role != ROLE_FENCED)
        world_fail(world, "standby-R3", "the standby is promoted, and its source is not fenced");
    compare(world, "standby-R3", number, newest(source));
}

/* R1: it equals no moment now, so no client may see it. */
static void check_closed(struct world *world, struct lake_sight *sight)
{
    const struct catalog_request load = {CATALOG_TABLE_LOAD, .warehouse = sight->context.identity,
                                         .ident = lake_stream_table()};
    struct catalog_response response;
    if (catalog_read(&sight->catalog, &load, &response).code != STATUS_UNAVAILABLE)
        world_fail(world, "standby-R1", "a standby can be read while it is loading");
}

/* A warehouse that begins to load makes a point of what it has. */
static void see_loading(struct world *world, struct lake *lake)
{
    world->result->rare[SIM_RARE_WORLD_STANDBY_PIECES] += lake->role == ROLE_STANDBY;
    for (size_t place = 0; place <= LAKE_STREAM; place++) {
        const struct lake_object *object = &newest(lake)->objects[place];
        lake->kept[object->head / 64] |= UINT64_C(1) << object->head % 64;
        lake->kept[object->tag / 64] |= UINT64_C(1) << object->tag % 64;
    }
}

static void see_snapshots(struct lake *lake, const struct lake_picture *picture)
{
    for (size_t i = 0; i < LAKE_SNAPSHOT_WORDS; i++) {
        uint64_t alive = 0;
        for (size_t place = 0; place <= LAKE_STREAM; place++)
            alive |= picture->objects[place].snapshots[i];
        if ((lake->alive[i] & ~alive) != 0)
            lake->expired = picture->stamp;
        lake->alive[i] = alive;
    }
}

/* False: the warehouse looks as it did before. */
static bool take_picture(struct world *world, struct lake_sight *sight, struct lake *lake)
{
    struct lake_picture picture;
    must(world, sight, lake_look(world, sight, newest(lake), &picture));
    if (memcmp(&picture, newest(lake), offsetof(struct lake_picture, stamp)) == 0)
        return false;
    buf_append(&lake->pictures, &picture, sizeof(picture));
    must(world, sight, buf_finish(&lake->pictures, "the pictures", &sight->diag));
    see_snapshots(lake, &picture);
    check_offsets(world, &picture);
    return true;
}

static void see_lake(struct world *world, size_t number)
{
    struct world_standby *standby = world->standby;
    struct lake *lake = &standby->lakes[number];
    struct lake_sight sight;
    struct standby_row row;
    bool found = false;
    must(world, &sight, lake_open(world, number, &standby->scratch, &sight));
    must(world, &sight, standby_find(&sight.context, &row, &found));
    uint32_t role = sight.context.warehouse.role;
    bool follows = found && standby_follows(&row);
    bool is_round = lake->follows && row.serial != lake->serial;
    if (role == ROLE_LOADING && lake->role != ROLE_LOADING)
        see_loading(world, lake);
    if (role == ROLE_LOADING)
        check_closed(world, &sight);
    bool has_changed = role != ROLE_LOADING && take_picture(world, &sight, lake);
    if (has_changed && lake->role != ROLE_WRITABLE && !is_round)
        world_fail(world, "standby-R2", "the read-only warehouse %zu has changed", number);
    if (lake->follows && role != ROLE_LOADING)
        check_moment(world, number, row.moment);
    if (lake->follows && !follows)
        see_promotion(world, number, row.was_forced);
    if (follows)
        standby->primary = (uint8_t)(1 - number);
    lake->role = role;
    lake->follows = follows;
    lake->serial = row.serial;
}

void world_standby_committed(struct world *world, struct kv_payload payload)
{
    struct world_standby *standby = world->standby;
    struct kv_write write;
    bool found = true, is_of_catalog = false;
    while (is_ok(kv_payload_next(&payload, NULL, &write, &found)) && found) {
        points_keep_row(standby->rows, &standby->arena, &write);
        is_of_catalog |= write.key.data[0] == 'C' && write.key.size >= KEY_IN_SIZE;
    }
    standby->is_set_up |= is_of_catalog;
    for (size_t i = 0; is_of_catalog && i < LAKES; i++) {
        arena_reset(&standby->scratch);
        see_lake(world, i);
    }
}
