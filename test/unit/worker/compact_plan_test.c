/* SPDX-License-Identifier: Apache-2.0 */
/*
 * compact_plan_test.c - Iceberg's rules one by one, and planning until nothing is left to do.
 */
#include "worker/compact/compact_plan.h"

#include "base/prng.h"
#include "worker/compact/compact_internal.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

enum { FILES_MAX = 4000, SEEDS = 300 };
static const uint64_t MIB = 1 << 20;

struct world {
    struct arena arena;
    struct compact_rules rules;
    struct compact_plan plan;
    struct compact_file files[FILES_MAX];
    size_t count;
};

static const struct json *json_of(struct world *world, const char *text)
{
    struct json_limits limits = json_limits_document();
    const struct json *json = NULL;
    assert_true(is_ok(json_parse(&world->arena, str_from(text), &limits, NULL, &json)));
    return json;
}

static struct world *begin(const char *options)
{
    struct world *world = mem_alloc(sizeof *world);
    assert_non_null(world);
    arena_init(&world->arena, allocator_heap(), 64 << 20);
    world->count = 0;
    assert_true(
        is_ok(compact_rules_read(json_of(world, options), NULL, false, NULL, &world->rules)));
    return world;
}

static void end(struct world *world)
{
    arena_deinit(&world->arena);
    mem_free(world);
}

/* `count` files of one partition, each of one row group. */
static void add(struct world *world, const char *partition, size_t count, uint64_t mib)
{
    for (size_t i = 0; i < count; i++, world->count++)
        world->files[world->count] = (struct compact_file){.index = world->count,
                                                           .partition = str_from(partition),
                                                           .size_bytes = mib * MIB,
                                                           .rows = mib * 1000,
                                                           .row_groups = 1};
}

static void plan(struct world *world)
{
    assert_true(is_ok(compact_plan_make(&world->rules, world->files, world->count, &world->arena,
                                        NULL, &world->plan)));
}

static void small_files_go_together(void **state)
{
    struct world *world = begin("{}");
    (void)state;
    add(world, "a", 5, 1);
    add(world, "b", 4, 1);   /* too few */
    add(world, "c", 3, 400); /* of a good size */
    plan(world);
    assert_int_equal(world->plan.group_count, 1);
    assert_int_equal(world->plan.groups[0].file_count, 5);
    assert_int_equal(world->plan.groups[0].outputs, 1);
    assert_int_equal(world->plan.groups[0].way, COMPACT_REWRITE);
    assert_int_equal(world->plan.left[COMPACT_LEFT_FEW], 4);
    assert_int_equal(world->plan.left[COMPACT_LEFT_GOOD], 3);
    end(world);
}

static void large_row_groups_are_spliced(void **state)
{
    struct world *world = begin("{}");
    (void)state;
    add(world, "a", 40, 50); /* 2000 MiB */
    plan(world);
    assert_int_equal(world->plan.group_count, 4);
    for (size_t i = 0; i < 4; i++) {
        assert_int_equal(world->plan.groups[i].way, COMPACT_SPLICE);
        assert_int_equal(world->plan.groups[i].outputs, 1);
        assert_int_equal(world->plan.groups[i].file_count, 10);
    }
    end(world);
}

static void a_budget_takes_the_most_useful_first(void **state)
{
    struct world *world = begin("{\"limits\":{\"max-bytes\":314572800}}"); /* 300 MiB */
    (void)state;
    add(world, "a", 5, 50);
    add(world, "b", 100, 1);
    add(world, "c", 10, 10);
    plan(world);
    assert_int_equal(world->plan.group_count, 2);
    assert_int_equal(world->plan.groups[0].file_count, 100);
    assert_int_equal(world->plan.groups[1].file_count, 10);
    assert_int_equal(world->plan.left[COMPACT_LEFT_LIMIT], 5);

    world->count = 0; /* a partition that is larger than the budget */
    add(world, "a", 1000, 1);
    plan(world);
    assert_int_equal(world->plan.group_count, 1);
    assert_int_equal(world->plan.groups[0].size_bytes, 300 * MIB);

    world->count = 0; /* too little for any group: that is no sign that all is done */
    add(world, "a", 10, 100);
    plan(world);
    assert_int_equal(world->plan.group_count, 0);
    assert_true(world->plan.left[COMPACT_LEFT_LIMIT] > 0);
    end(world);
}

static void deletes_make_candidates(void **state)
{
    struct world *world = begin("{\"delete-file-threshold\":\"3\"}");
    (void)state;
    add(world, "a", 3, 500);
    world->files[0].deleted_rows = 150000; /* 3/10 of 500000 */
    world->files[1].deleted_rows = 149999;
    world->files[2].delete_files = 3;
    plan(world);
    assert_int_equal(world->plan.group_count, 1);
    assert_int_equal(world->plan.groups[0].file_count, 2);
    assert_int_equal(world->plan.groups[0].way, COMPACT_REWRITE);
    assert_int_equal(world->plan.left[COMPACT_LEFT_GOOD], 1);
    end(world);
}

static void what_would_come_out_the_same_stays(void **state)
{
    struct world *world = begin("{}");
    (void)state;
    add(world, "a", 2, 300); /* makes two files of 300 MiB again */
    add(world, "b", 1, 2000);
    plan(world);
    assert_int_equal(world->plan.group_count, 1);
    assert_int_equal(world->plan.groups[0].outputs, 4);
    assert_int_equal(world->plan.left[COMPACT_LEFT_NO_GAIN], 2);
    end(world);
}

static void limits_and_order_are_kept(void **state)
{
    struct world *world = begin("{\"rewrite-job-order\":\"files-desc\",\"max-files-to-rewrite\":20,"
                                "\"max-file-group-input-files\":10}");
    (void)state;
    add(world, "a", 6, 1);
    add(world, "b", 18, 1);
    plan(world);
    assert_int_equal(world->plan.group_count, 2);
    assert_int_equal(world->plan.groups[0].file_count, 10);
    assert_int_equal(world->plan.groups[1].file_count, 8);
    assert_int_equal(world->plan.left[COMPACT_LEFT_LIMIT], 6);
    end(world);
}

static void old_specs_stay_apart(void **state)
{
    struct world *world = begin("{\"min-input-files\":2,\"strategy\":\"sort\"}");
    (void)state;
    add(world, "a", 4, 1);
    world->files[0].spec_id = world->files[2].spec_id = 1;
    plan(world);
    assert_int_equal(world->plan.group_count, 2);
    assert_int_equal(world->plan.groups[0].way, COMPACT_SORT);
    assert_int_equal(world->plan.groups[0].files[0].index, 1);
    assert_int_equal(world->plan.groups[0].files[1].index, 3);
    end(world);
}

static void another_spec_takes_all(void **state)
{
    struct world *world = begin("{\"output-spec-id\":\"1\"}");
    (void)state;
    add(world, "a", 2, 500); /* of a good size, but in spec 0 */
    add(world, "b", 2, 1);
    add(world, "c", 2, 1);
    add(world, "d", 2, 500);
    world->files[4].is_keyed = world->files[5].is_keyed = true;
    world->files[6].spec_id = world->files[7].spec_id = 1;
    plan(world);
    assert_int_equal(world->plan.group_count, 2);
    assert_int_equal(world->plan.groups[0].way, COMPACT_PART);
    assert_int_equal(world->plan.groups[0].file_count, 4); /* partitions go together ... */
    assert_int_equal(world->plan.groups[1].file_count, 2); /* ... but for deletes by equality */
    assert_int_equal(world->plan.left[COMPACT_LEFT_GOOD], 2);
    end(world);
}

/* A delete by equality of one partition must not meet rows of another, whichever file has it. */
static void keys_keep_partitions_apart(void **state)
{
    (void)state;
    for (size_t keyed = 0; keyed < 5; keyed++) {
        struct world *world = begin("{\"output-spec-id\":\"1\"}");
        add(world, "a", 2, 1);
        add(world, "b", 2, 1);
        add(world, "c", 1, 1);
        world->files[keyed].is_keyed = true;
        plan(world);
        for (size_t i = 0; i < world->plan.group_count; i++) {
            const struct compact_group *group = &world->plan.groups[i];
            bool has_keys = false, is_mixed = false;
            for (size_t j = 0; j < group->file_count; j++) {
                has_keys |= group->files[j].is_keyed;
                is_mixed |= !str_eq(group->files[j].partition, group->files[0].partition);
            }
            assert_false(has_keys && is_mixed);
        }
        end(world);
    }
}

/* What a run of the plan leaves behind. */
static void execute(struct world *world)
{
    size_t count = 0;
    bool *gone = ARENA_ARRAY(&world->arena, bool, FILES_MAX);
    struct compact_file *made = ARENA_ARRAY(&world->arena, struct compact_file, FILES_MAX);
    assert_true(gone != NULL && made != NULL);
    for (size_t i = 0; i < world->plan.group_count; i++) {
        const struct compact_group *group = &world->plan.groups[i];
        uint64_t rows = 0, row_groups = 0;
        for (size_t j = 0; j < group->file_count; j++) {
            assert_false(gone[group->files[j].index]); /* no file in two groups */
            gone[group->files[j].index] = true;
            assert_true(str_eq(group->files[j].partition, group->files[0].partition));
            rows += group->files[j].rows - group->files[j].deleted_rows;
            row_groups += group->files[j].row_groups;
        }
        for (uint64_t j = 0; j < group->outputs; j++)
            made[count++] =
                (struct compact_file){.partition = group->files[0].partition,
                                      .size_bytes = group->size_bytes / group->outputs,
                                      .rows = rows / group->outputs,
                                      .row_groups = group->way == COMPACT_SPLICE ? row_groups : 1};
    }
    for (size_t i = 0; i < world->count; i++)
        if (!gone[world->files[i].index])
            made[count++] = world->files[i];
    for (size_t i = 0; i < count; i++)
        made[i].index = i;
    memcpy(world->files, made, count * sizeof *made);
    world->count = count;
}

/* P2: whatever the sizes, a few runs and there is nothing to do. */
static void planning_comes_to_an_end(void **state)
{
    static const char *const partitions[] = {"", "a", "b"};
    struct prng prng;
    (void)state;
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        struct world *world = begin("{}");
        size_t runs = 0;
        prng_init(&prng, seed);
        for (size_t i = prng_below(&prng, 60); i > 0; i--)
            add(world, partitions[prng_below(&prng, 3)], 1,
                prng_below(&prng, 2) ? prng_below(&prng, 2500) : prng_below(&prng, 40));
        for (size_t i = 0; i < world->count; i++)
            if (prng_below(&prng, 5) == 0)
                world->files[i].deleted_rows = world->files[i].rows / 2;
        for (plan(world); world->plan.group_count > 0; plan(world)) {
            execute(world);
            assert_true(++runs < 8);
        }
        end(world);
    }
}

static void wrong_options_are_refused(void **state)
{
    static const char *const wrong[] = {"{\"target-file-size-bytes\":0}",
                                        "{\"min-input-files\":\"many\"}",
                                        "{\"strategy\":\"random\"}",
                                        "{\"rewrite-job-order\":\"up\"}",
                                        "{\"delete-ratio-threshold\":1.5}",
                                        "{\"rewrite-all\":3}",
                                        "{\"max-file-size-bytes\":1000}",
                                        "{\"min-file-size-bytes\":\"900000000\"}",
                                        "{\"delete-ratio-threshold\":\"0.3x\"}"};
    struct world *world = begin("{\"delete-ratio-threshold\":\"0.25\"}");
    (void)state;
    assert_int_equal(world->rules.delete_ratio * 100, 25);
    for (size_t i = 0; i < COUNTOF(wrong); i++) {
        struct compact_rules rules;
        struct diag diag = {.count = 0};
        assert_int_equal(
            compact_rules_read(json_of(world, wrong[i]), NULL, false, &diag, &rules).code,
            STATUS_ILLEGAL_ARGUMENT);
    }
    const struct json *properties = json_of(world, "{\"write.target-file-size-bytes\":\"1000\"}");
    assert_true(is_ok(compact_rules_read(NULL, properties, false, NULL, &world->rules)));
    assert_int_equal(world->rules.target_bytes, 1000);
    assert_int_equal(world->rules.max_bytes, 1800);
    end(world);
}

static void a_partition_has_its_value_or_fails(void **state)
{
    static const char text[200000];
    const struct str value = {text, sizeof text};
    struct scan_part part = {.source_id = 1,
                             .transform = {.kind = LAKE_IDENTITY},
                             .known = true,
                             .source = {.kind = SCHEMA_STRING},
                             .type = {.kind = SCHEMA_STRING}};
    const struct scan_spec spec = {.part_count = 1, .parts = &part};
    status result = {STATUS_NOMEM};
    (void)state;
    for (size_t budget = sizeof text; !is_ok(result); budget += sizeof text / 4) {
        struct engine_parting parting;
        struct arena arena;
        uint32_t place = 0;
        arena_init(&arena, allocator_heap(), budget);
        result = compact_places_open(&spec, &arena, NULL, &parting);
        if (is_ok(result))
            result = parting.place(parting.context, &value, &place, NULL);
        if (is_ok(result))
            assert_true(str_eq(compact_places_get(&parting, place)->values[0].bytes, value));
        else
            assert_int_equal(result.code, STATUS_NOMEM);
        arena_deinit(&arena);
    }
}

/* A sort may give as many files again, so it would never end. */
static void sorted_files_of_a_fair_size_stay(void **state)
{
    struct world *world = begin("{}");
    (void)state;
    add(world, "a", 1, 300);
    assert_true(compact_is_candidate(&world->rules, world->files));
    world->files->spread = 1;
    assert_false(compact_is_candidate(&world->rules, world->files));
    end(world);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(small_files_go_together),
        cmocka_unit_test(large_row_groups_are_spliced),
        cmocka_unit_test(a_budget_takes_the_most_useful_first),
        cmocka_unit_test(deletes_make_candidates),
        cmocka_unit_test(what_would_come_out_the_same_stays),
        cmocka_unit_test(sorted_files_of_a_fair_size_stay),
        cmocka_unit_test(limits_and_order_are_kept),
        cmocka_unit_test(old_specs_stay_apart),
        cmocka_unit_test(another_spec_takes_all),
        cmocka_unit_test(keys_keep_partitions_apart),
        cmocka_unit_test(planning_comes_to_an_end),
        cmocka_unit_test(wrong_options_are_refused),
        cmocka_unit_test(a_partition_has_its_value_or_fails),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
