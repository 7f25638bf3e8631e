/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rows_fuzz.c - any lines as JSON rows for a few tables: each row is taken or INVALID, the files
 * have the taken rows, and a grown or planned schema is valid. A line "=TYPE" gives the type of the
 * rows after it. A batch that gets rows as text where it can makes the same files.
 */
#include "../test/support/parsed_table.h"
#include "base/hash.h"
#include "table/writer/rows.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { ROWS_MAX = 64 };

#define FIELD(id, name, required, type)                                                            \
    "{\"id\":" #id ",\"name\":\"" name "\",\"required\":" #required ",\"type\":" type "}"
#define PLAIN(id, name, type) FIELD(id, name, false, "\"" type "\"") ","

/* clang-format off */
static const char fields[] =
    PLAIN(1, "a", "int") PLAIN(2, "b", "string") PLAIN(3, "c", "timestamptz")
    PLAIN(4, "d", "decimal(5, 2)") PLAIN(5, "e", "float") PLAIN(6, "f", "binary")
    PLAIN(7, "g", "uuid") PLAIN(8, "h", "date") PLAIN(9, "i", "time") PLAIN(10, "j", "fixed[2]")
    PLAIN(11, "k", "timestamp_ns") PLAIN(12, "o", "boolean") PLAIN(13, "v", "variant")
    FIELD(14, "z", false, "{\"type\":\"struct\",\"fields\":[]}") ","
    FIELD(15, "l", false, "{\"type\":\"list\",\"element-id\":16,\"element-required\":true,"
        "\"element\":{\"type\":\"struct\",\"fields\":[" FIELD(17, "a", true, "\"int\"") "]}}") ","
    FIELD(18, "m", false, "{\"type\":\"map\",\"key-id\":19,\"key\":\"double\",\"value-id\":20,"
        "\"value-required\":true,\"value\":\"decimal(20, 1)\"}");
/* clang-format on */
static const char parts[] = "{\"source-id\":2,\"name\":\"p\",\"transform\":\"identity\"},"
                            "{\"source-id\":3,\"name\":\"q\",\"transform\":\"hour\"},"
                            "{\"source-id\":4,\"name\":\"r\",\"transform\":\"truncate[7]\"}";
static const char sorts[] =
    "{\"source-id\":1,\"transform\":\"identity\",\"direction\":\"desc\","
    "\"null-order\":\"nulls-first\"},{\"source-id\":6,\"transform\":\"truncate[2]\","
    "\"direction\":\"asc\",\"null-order\":\"nulls-last\"}";

static const struct json *parse(struct arena *arena, struct str text, bool keeps_reals)
{
    struct json_limits limits = json_limits_request();
    const struct json *json = NULL;
    limits.keeps_reals = keeps_reals;
    return is_ok(json_parse(arena, text, &limits, NULL, &json)) ? json : NULL;
}

static void check_schema(struct arena *arena, const struct json *json)
{
    struct schema *schema = NULL;
    ASSERT(is_ok(schema_parse(arena, json, NULL, &schema)));
    ASSERT(is_ok(schema_validate(schema, 3, NULL)));
}

static uint64_t hash_of(const struct rows_made *made)
{
    uint64_t hash = 0;
    for (size_t i = 0; i < made->file_count; i++)
        for (size_t piece = 0; piece < made->files[i].piece_count; piece++)
            hash = hash128(made->files[i].pieces[piece], hash).low;
    return hash;
}

/* `texts` may be NULL. A row that is NULL is no JSON. Returns a hash of the files. */
static uint64_t write_rows(struct arena *arena, const struct rows_input *rows,
                           const struct str *texts, size_t count, int table)
{
    struct str metadata = arena_printf(
        arena,
        "{\"format-version\":3,\"current-schema-id\":0,\"schemas\":[{\"schema-id\":0,"
        "\"fields\":[%s]}],\"default-spec-id\":0,\"partition-specs\":[{\"spec-id\":0,"
        "\"fields\":[%s]}],\"default-sort-order-id\":1,\"sort-orders\":[{\"order-id\":1,"
        "\"fields\":[%s]}]}",
        table == 0 ? "" : fields, table == 1 ? parts : "", table == 2 ? sorts : "");
    struct rows_options options = {.metadata = parsed_table(arena, parse(arena, metadata, false)),
                                   .evolves = table != 1,
                                   .matches_names = true,
                                   .key = parse(arena, STR("[\"a\",\"d\"]"), false),
                                   .file_bytes = 300,
                                   .tells_places = true};
    struct rows_batch *batch = NULL;
    struct rows_made made;
    struct buf key;
    int64_t taken = 0;
    buf_init(&key, arena, 1 << 20);
    ASSERT(is_ok(rows_create(&options, NULL, &batch)));
    for (size_t i = 0; i < count; i++) {
        struct diag diag = {.count = 0};
        if (texts != NULL && texts[i].size > 0 && rows_add_text(batch, texts[i], &rows[i])) {
            ASSERT(rows[i].row != NULL);
            taken++;
            continue;
        }
        if (rows[i].row == NULL)
            continue;
        status keyed = rows_key(batch, &rows[i], NULL, &key);
        status added = rows_add(batch, &rows[i], &diag);
        ASSERT(is_ok(keyed) || keyed.code == STATUS_INVALID);
        ASSERT(is_ok(added) ? diag.count == 0 : added.code == STATUS_INVALID && diag.count > 0);
        taken += is_ok(added);
    }
    ASSERT(is_ok(rows_finish(batch, (struct uuid){{0}}, NULL, &made)));
    for (size_t i = 0; i < made.file_count; i++)
        taken -= made.files[i].entry.record_count;
    ASSERT(taken == 0);
    if (made.schema.size > 0)
        check_schema(arena, parse(arena, made.schema, false));
    uint64_t hash = hash_of(&made);
    rows_destroy(batch);
    return hash;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct rows_input rows[ROWS_MAX], samples[ROWS_MAX];
    struct str texts[ROWS_MAX];
    size_t count = 0;
    struct rows_table table = {.name = STR("t"), .samples = samples};
    struct str rest = {(const char *)data, size}, line;
    const struct json *type = NULL;
    struct arena arena;
    arena_init(&arena, allocator_heap(), 1 << 30);
    while (count < ROWS_MAX && str_split(&rest, '\n', &line)) {
        bool keeps_reals = line.size % 4 != 0;
        if (str_starts(line, STR("=")))
            type = parse(&arena, str_from_pos(line, 1), true);
        rows[count] = (struct rows_input){.row = parse(&arena, line, keeps_reals), .type = type};
        texts[count] = keeps_reals && type == NULL ? line : STR("");
        if (rows[count++].row != NULL)
            samples[table.sample_count++] = rows[count - 1];
    }
    for (int i = 0; i < 3; i++)
        ASSERT(write_rows(&arena, rows, NULL, count, i) ==
               write_rows(&arena, rows, texts, count, i));
    status planned = rows_table_request(&table, &arena, NULL, &line);
    ASSERT(is_ok(planned) || planned.code == STATUS_INVALID);
    if (is_ok(planned))
        check_schema(&arena, json_get(parse(&arena, line, false), "schema"));
    arena_deinit(&arena);
    return 0;
}
