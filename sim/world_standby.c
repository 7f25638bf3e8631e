/* SPDX-License-Identifier: Apache-2.0 */
/*
 * world_standby.c - whose turn it is in world_standby.h; the clients, the pipeline's workers and
 * the operator.
 */
#include "sim/world_catalog.h"
#include "sim/world_standby_internal.h"

enum { CHANGES_OF_FAULTS = 300, MEMORY_BYTES = 256 << 20 };

void world_standby_create(struct world *world)
{
    struct prng prng;
    prng_init(&prng, world->options->seed ^ UINT64_C(0x57a2db7000000000));
    if (world->jobs != NULL || world->catalog == NULL || world->access != NULL ||
        world->keyspace != NULL || !prng_chance(&prng, 1, 6)) /* none of those in seeds.txt */
        return;
    world_catalog_destroy(world); /* These clients take the place of the catalog's. */
    world->catalog = NULL;
    world->client_ns = u64_min(world->client_ns, 8 * MS); /* A round takes several turns. */
    world->snapshot_bytes *= 4;                           /* Its entries are larger still. */
    struct world_standby *standby = world->standby = mem_zalloc(sizeof(*standby));
    ASSERT(standby != NULL);
    standby->prng = prng;
    arena_init(&standby->arena, allocator_heap(), MEMORY_BYTES);
    arena_init(&standby->scratch, allocator_heap(), MEMORY_BYTES);
    buf_init(&standby->reports, &standby->arena, SIZE_MAX);
    for (size_t i = 0; i < CARRIERS; i++)
        arena_init(&standby->carriers[i].arena, allocator_heap(), MEMORY_BYTES);
    for (size_t i = 0; i < LAKES; i++) {
        const struct lake_picture empty = {0};
        buf_init(&standby->lakes[i].pictures, &standby->arena, SIZE_MAX);
        buf_append(&standby->lakes[i].pictures, &empty, sizeof(empty));
    }
    if (!is_ok(kv_overlay_create(&standby->arena, NULL, NULL, &standby->rows)))
        ASSERT(false);
}

void world_standby_destroy(struct world *world)
{
    if (world->standby == NULL)
        return;
    for (size_t i = 0; i < CARRIERS; i++)
        arena_deinit(&world->standby->carriers[i].arena);
    arena_deinit(&world->standby->scratch);
    arena_deinit(&world->standby->arena);
    mem_free(world->standby);
}

bool standby_chance(struct world *world, uint32_t share, uint32_t of)
{
    return prng_chance(&world->standby->prng, share, of);
}

void standby_ask(struct world *world, struct world_node *node, struct standby_wish wish)
{
    uint64_t words[3];
    wish.seed = (uint16_t)prng_u64(&world->standby->prng);
    memcpy(words, &wish, sizeof(words));
    world_ask(world, node, WORLD_STANDBY, words[0], words[1], words[2]);
}

/* --- the pipeline's workers --- */

/* Each warehouse has its own. After a forced promotion both go on, from the same offsets. */
static void writer_turn(struct world *world, struct world_node *node, uint8_t lake)
{
    struct world_standby *standby = world->standby;
    struct lake_writer *writer = &standby->writers[lake];
    struct standby_wish wish = {WISH_PIPELINE_CLAIM, .actor = lake, .lake = lake};
    if (writer->is_waiting ||
        standby->changes >= (standby->has_switched ? POINTS_CHANGES_MAX : CHANGES_OF_FAULTS))
        return;
    if (writer->task != 0) {
        wish.what = WISH_PIPELINE_COMMIT;
        wish.number = ++standby->changes;
        wish.task = (uint32_t)writer->task;
        wish.fence = writer->fence;
        wish.partition = (uint8_t)prng_below(&standby->prng, LAKE_PARTITIONS);
        wish.from = (uint16_t)writer->next[wish.partition];
        wish.next = (uint16_t)(wish.from + 1u + prng_below(&standby->prng, 9));
        if (!standby->is_finishing && standby_chance(world, 1, 12))
            wish.lake = (uint8_t)(1 - lake); /* The address leads to the other cluster. */
    }
    writer->is_waiting = true;
    standby_ask(world, node, wish);
}

static void writer_settled(struct world_operation *operation, const struct standby_wish *wish,
                           status result)
{
    struct world *world = operation->world;
    struct world_standby *standby = world->standby;
    struct lake_writer *writer = &standby->writers[wish->actor];
    writer->is_waiting = false;
    if (!is_ok(result)) {
        /* Otherwise it sends the same offsets again, though they may have been committed. */
        if (standby_chance(world, 1, 2))
            writer->task = 0;
    } else if (wish->what == WISH_PIPELINE_CLAIM) {
        writer->task = operation->answer[0];
        writer->fence = operation->answer[1];
        memcpy(writer->next, &operation->answer[2], sizeof(writer->next));
    } else {
        writer->next[wish->partition] = wish->next;
        standby->has_gone_on |= standby->has_switched && wish->lake == standby->primary;
        world->result->rare[SIM_RARE_WORLD_STANDBY_RESUMED] +=
            standby->lakes[wish->lake].was_forced;
    }
}

void world_standby_settled(struct world_operation *operation, status result)
{
    struct standby_wish wish = standby_wish_of(operation);
    uint64_t *rare = operation->world->result->rare;
    if (wish.what >= WISH_CLAIM)
        carrier_settled(operation, &wish, result);
    else if (wish.what == WISH_PIPELINE_CLAIM || wish.what == WISH_PIPELINE_COMMIT)
        writer_settled(operation, &wish, result);
    else if (wish.what == WISH_REPEAT)
        rare[SIM_RARE_WORLD_STANDBY_REPEATED] += result.code == STATUS_COMMIT_FAILED;
    else if (wish.what == WISH_CHANGE)
        rare[SIM_RARE_WORLD_STANDBY_DENIED] += result.code == STATUS_DENIED;
}

/* --- the others --- */

static void operator_turn(struct world *world, struct world_node *node)
{
    struct world_standby *standby = world->standby;
    struct standby_wish wish = {.lake = (uint8_t)(1 - standby->primary)};
    bool follows = standby->lakes[wish.lake].follows;
    if (standby->has_switched ||
        (!standby->is_finishing && !standby_chance(world, 1, follows ? 10 : 3)))
        return;
    wish.what = !follows                                               ? WISH_FOLLOW
                : standby->is_finishing || standby_chance(world, 1, 2) ? WISH_PROMOTE
                                                                       : WISH_FORCE;
    if (standby->lakes[wish.lake].has_point_in_way)
        wish.what = WISH_DROP_POINT;
    standby->lakes[wish.lake].has_point_in_way = false;
    standby_ask(world, node, wish);
}

/* One of the last reports arrives once more. */
static void repeat_report(struct world *world, struct world_node *node)
{
    struct world_standby *standby = world->standby;
    size_t count = BUF_COUNT(standby->reports, struct standby_letter);
    if (count == 0)
        return;
    size_t number = count - 1 - prng_below(&standby->prng, u64_min(count, 6));
    uint8_t lake = BUF_ITEMS(standby->reports, struct standby_letter)[number].lake;
    standby_ask(world, node,
                (struct standby_wish){WISH_REPEAT, .lake = lake, .number = (uint16_t)number});
}

/* Some turns are left to the plain writes, which show that the cluster lives. */
bool world_standby_wants_turn(struct world *world)
{
    return world->standby != NULL && standby_chance(world, 4, 5);
}

void world_standby_turn(struct world *world, struct world_node *node)
{
    struct world_standby *standby = world->standby;
    uint64_t what = prng_below(&standby->prng, 20);
    uint8_t lake = standby->primary ^ standby_chance(world, 1, 6);
    if (!standby->is_set_up)
        standby_ask(world, node, (struct standby_wish){WISH_SETUP});
    else if (what < 10)
        carrier_turn(world, node, (uint8_t)(what % CARRIERS));
    else if (what == 10)
        operator_turn(world, node);
    else if (what < 13)
        writer_turn(world, node, lake);
    else if (what == 13 && !standby->is_finishing)
        repeat_report(world, node);
    else if (standby->changes < CHANGES_OF_FAULTS)
        standby_ask(world, node,
                    (struct standby_wish){WISH_CHANGE, .lake = lake, .number = ++standby->changes});
}

void world_standby_finish(struct world *world)
{
    struct world_standby *standby = world->standby;
    if (standby == NULL)
        return;
    standby->is_finishing = true;
    world->client_ns = 4 * MS;
    for (int round = 0; round < 300 && !standby->has_gone_on; round++)
        world_run_for(world, 100 * MS);
    if (!standby->has_gone_on)
        world_fail(world, "standby-R5", "long after the faults, %s",
                   standby->has_switched ? "the promoted pipeline commits nothing"
                                         : "the standby cannot be promoted");
}
