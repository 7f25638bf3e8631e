/* SPDX-License-Identifier: Apache-2.0 */
/*
 * schemas.c - fetches schemas with their references, and remembers them.
 *
 * I1  Only what is true of a schema for ever is remembered: its shape, or why it has none. That the
 *     registry lacks it, or is down, is not.
 * I2  An answer that is not a registry's is UNAVAILABLE, never INVALID.
 */
#include "worker/decode/schemas.h"

#include "base/percent.h"
#include "worker/decode/decoders.h"

/* The limits of texts and shapes keep a schema below this. */
enum { SCHEMA_BYTES_MAX = 512 << 20, TYPE_BYTES_MAX = 16 << 20, SUBJECT_MAX = 4096 };

struct kept_json {
    struct hash128 key;
    const struct json *json;
    struct kept_json *next;
};

void schemas_init(struct schemas *schemas, struct format_registry *registry, struct arena *scratch)
{
    memset(schemas, 0, sizeof(*schemas));
    schemas->registry = registry;
    schemas->scratch = scratch;
    arena_init(&schemas->kept_arena, scratch->allocator, SCHEMAS_KEPT_BYTES_MAX + SCHEMA_BYTES_MAX);
}

static void destroy(struct known_schema *schema)
{
    arena_deinit(&schema->arena);
    mem_free(schema);
}

void schemas_deinit(struct schemas *schemas)
{
    while (schemas->count > 0)
        destroy(schemas->known[--schemas->count]);
    arena_deinit(&schemas->kept_arena);
}

static bool same_key(struct hash128 a, struct hash128 b)
{
    return a.low == b.low && a.high == b.high;
}

/* --- the registry --- */

/* A schema's text comes after those of its references. */
struct fetching {
    struct schemas *schemas;
    struct known_schema *schema;
    struct diag *diag;
    struct str paths[SCHEMA_REFERENCES_MAX + 1], texts[SCHEMA_REFERENCES_MAX + 1];
    size_t path_count, text_count, bytes;
};

static status fetch(struct fetching *f, struct str path);

static status refuse_answer(struct fetching *f, struct str path)
{
    return FAIL(f->diag, UNAVAILABLE,
                "the answer to GET %.*s is not a schema; check the URL in \"registry\"",
                STR_ARG(path));
}

static status fetch_reference(struct fetching *f, struct str from, const struct json *reference)
{
    struct str subject;
    int32_t version;
    struct buf path;
    if (!json_as_str(json_get(reference, "subject"), &subject) || subject.size > SUBJECT_MAX ||
        !json_as_i32(json_get(reference, "version"), &version))
        return refuse_answer(f, from);
    buf_init(&path, &f->schema->arena, 4 * SUBJECT_MAX);
    buf_str(&path, STR("/subjects/"));
    percent_encode(&path, subject, false);
    /* Old messages need a version even after somebody has deleted it. */
    buf_printf(&path, "/versions/%d?deleted=true", version);
    TRY(buf_finish(&path, "the path of a schema", f->diag));
    for (size_t i = 0; i < f->path_count; i++)
        if (str_eq(f->paths[i], buf_view(&path)))
            return OK;
    return fetch(f, buf_view(&path));
}

static status read_language(struct fetching *f, const struct json *answer)
{
    static const char *const names[] = {"AVRO", "PROTOBUF", "JSON"};
    struct str name = STR("AVRO");
    (void)json_as_str(json_get(answer, "schemaType"), &name);
    for (size_t i = 0; i < COUNTOF(names); i++) {
        f->schema->language = (enum schema_language)i;
        if (str_is(name, names[i]))
            return OK;
    }
    return FAIL(f->diag, INVALID, "its type %.*s is not known", STR_ARG(str_cut(name, 40)));
}

static status fetch(struct fetching *f, struct str path)
{
    const struct json_limits limits = json_limits_request();
    struct format_registry *registry = f->schemas->registry;
    const struct json *answer = NULL, *reference;
    struct str body, text;
    if (f->path_count == COUNTOF(f->paths))
        return FAIL(f->diag, INVALID, "it has more than %d references", SCHEMA_REFERENCES_MAX);
    f->paths[f->path_count++] = path;
    TRY(registry->get(registry, path, f->schemas->scratch, f->diag, &body));
    f->bytes += body.size;
    if (f->bytes > SCHEMA_TEXT_MAX)
        return FAIL(f->diag, INVALID, "with its references it has more than %d bytes",
                    SCHEMA_TEXT_MAX);
    status result = json_parse(&f->schema->arena, body, &limits, NULL, &answer);
    if (result.code == STATUS_NOMEM)
        return FAIL(f->diag, NOMEM, "could not allocate a schema");
    if (!is_ok(result) || !json_as_str(json_get(answer, "schema"), &text))
        return refuse_answer(f, path);
    if (f->path_count == 1)
        TRY(read_language(f, answer));
    struct json_iter iter = json_iter(json_get(answer, "references"));
    while (f->schema->language != LANGUAGE_JSON && json_next(&iter, NULL, &reference))
        TRY(fetch_reference(f, path, reference));
    if (f->schema->language == LANGUAGE_PROTOBUF)
        TRY(proto_text(text, &f->schema->arena, f->diag, &text));
    f->texts[f->text_count++] = text;
    return OK;
}

/* --- shapes --- */

static status make_shape(struct known_schema *schema, const struct str *texts, size_t count,
                         struct diag *diag)
{
    const struct json_limits limits = json_limits_document();
    struct shape_maker maker = {.arena = &schema->arena, .diag = diag};
    if (schema->language == LANGUAGE_PROTOBUF)
        return proto_shape(&maker, texts, count, &schema->shape);
    for (size_t i = 0; i < count && schema->language != LANGUAGE_JSON; i++) {
        const struct json *json = NULL;
        TRY(json_parse(&schema->arena, texts[i], &limits, diag, &json));
        TRY(schema->language == LANGUAGE_AVRO ? avro_shape(&maker, json, &schema->shape)
                                              : connect_shape(&maker, json, &schema->shape));
    }
    return OK;
}

static status load_by_id(struct schemas *schemas, struct known_schema *schema, struct diag *diag)
{
    struct fetching f = {.schemas = schemas, .schema = schema, .diag = diag};
    unsigned long long id = schema->key.low;
    struct str path = arena_printf(&schema->arena, "/schemas/ids/%llu", id);
    schema->title = arena_printf(&schema->arena, "the schema with id %llu", id).data;
    if (path.data == NULL || schema->title == NULL)
        return FAIL(diag, NOMEM, "could not allocate a schema");
    TRY(fetch(&f, path));
    return make_shape(schema, f.texts, f.text_count, diag);
}

/* Returns OK for a failure that is the schema's own, with its reason in the schema's arena. */
static status note_problem(struct known_schema *schema, status result, const struct diag *why,
                           struct diag *diag, const char **out)
{
    const char *reason = diag_message(why, result.code);
    if (is_ok(result))
        return OK;
    if (result.code != STATUS_INVALID && result.code != STATUS_TOO_LARGE)
        return diag_fail(diag, result.code == STATUS_NOT_FOUND ? STATUS_INVALID : result.code,
                         __FILE__, __LINE__, "%s", reason);
    *out = arena_printf(&schema->arena, "cannot use %s: %s", schema->title, reason).data;
    return *out != NULL ? OK : FAIL(diag, NOMEM, "could not allocate a schema");
}

static void make_room(struct schemas *schemas, size_t bytes)
{
    size_t count = 0;
    for (; count < schemas->count && count < SCHEMAS_MAX - 1; count++) {
        bytes += schemas->known[count]->arena.used_bytes;
        if (count > 0 && bytes > SCHEMAS_BYTES_MAX)
            break;
    }
    while (schemas->count > count)
        destroy(schemas->known[--schemas->count]);
}

/* Appends a schema. `text` is Connect's; without it the key is an id. */
static status load(struct schemas *schemas, struct hash128 key, const struct str *text,
                   struct diag *diag)
{
    struct diag why = {.count = 0};
    struct known_schema *schema = mem_alloc(sizeof(*schema));
    if (schema == NULL)
        return FAIL(diag, NOMEM, "could not allocate a schema");
    *schema = (struct known_schema){
        .key = key, .title = "the schema in the message", .language = LANGUAGE_CONNECT};
    arena_init(&schema->arena, schemas->scratch->allocator, SCHEMA_BYTES_MAX);
    status result =
        text != NULL ? make_shape(schema, text, 1, &why) : load_by_id(schemas, schema, &why);
    result = note_problem(schema, result, &why, diag, &schema->problem);
    if (!is_ok(result)) {
        destroy(schema);
        return result;
    }
    make_room(schemas, schema->arena.used_bytes);
    schemas->known[schemas->count++] = schema;
    return OK;
}

static status find(struct schemas *schemas, struct hash128 key, const struct str *text,
                   struct diag *diag, struct known_schema **out)
{
    size_t at = 0;
    while (at < schemas->count && !same_key(schemas->known[at]->key, key))
        at++;
    if (at == schemas->count) {
        TRY(load(schemas, key, text, diag));
        at = schemas->count - 1;
    }
    struct known_schema *schema = schemas->known[at];
    memmove(schemas->known + 1, schemas->known, at * sizeof(*schemas->known));
    schemas->known[0] = schema;
    if (schema->problem != NULL)
        return FAIL(diag, INVALID, "%s", schema->problem);
    *out = schema;
    return OK;
}

status schemas_by_id(struct schemas *schemas, uint32_t id, struct diag *diag,
                     struct known_schema **out)
{
    ASSERT(schemas->registry != NULL);
    /* A registry's ids are positive ints. It would not answer others with "no such schema". */
    if (id == 0 || id > INT32_MAX)
        return FAIL(diag, INVALID, "%u is not the id of a schema", id);
    return find(schemas, (struct hash128){.low = id}, NULL, diag, out);
}

status schemas_of_connect(struct schemas *schemas, const struct json *json, struct diag *diag,
                          struct known_schema **out)
{
    struct buf buf;
    buf_init(&buf, schemas->scratch, SCHEMA_TEXT_MAX);
    json_write(&buf, json);
    if (buf.failed == STATUS_TOO_LARGE)
        return FAIL(diag, INVALID, "the schema in the message has more than %d bytes",
                    SCHEMA_TEXT_MAX);
    TRY(buf_finish(&buf, "a schema", diag));
    struct str text = buf_view(&buf);
    return find(schemas, hash128(text, 0), &text, diag, out);
}

/* --- types --- */

status schemas_keep(struct schemas *schemas, struct str text, struct diag *diag,
                    const struct json **out)
{
    const struct json_limits limits = json_limits_document();
    struct hash128 key = hash128(text, 0);
    struct kept_json **bucket = &schemas->kept[key.low % SCHEMAS_KEPT_BUCKETS], *kept = *bucket;
    while (kept != NULL && !same_key(kept->key, key))
        kept = kept->next;
    if (kept == NULL && schemas->kept_arena.used_bytes < SCHEMAS_KEPT_BYTES_MAX) {
        kept = ARENA_NEW(&schemas->kept_arena, struct kept_json);
        if (kept == NULL)
            return FAIL(diag, NOMEM, "could not allocate a type");
        TRY(json_parse(&schemas->kept_arena, text, &limits, diag, &kept->json));
        kept->key = key;
        kept->next = *bucket;
        *bucket = kept;
    }
    *out = kept != NULL ? kept->json : NULL;
    return OK;
}

static TN_COLD status make_type(struct schemas *schemas, struct known_schema *schema,
                                struct shape *shape, struct diag *diag)
{
    struct diag why = {.count = 0};
    struct buf text;
    buf_init(&text, schemas->scratch, TYPE_BYTES_MAX);
    status result = shape_write_type(shape, &why, &text);
    if (is_ok(result))
        result = schemas_keep(schemas, buf_view(&text), &why, &shape->type);
    TRY(note_problem(schema, result, &why, diag, &shape->problem));
    shape->is_typed = true;
    return OK;
}

status schemas_type(struct schemas *schemas, struct known_schema *schema, struct shape *shape,
                    struct diag *diag, const struct json **out)
{
    if (!shape->is_typed)
        TRY(make_type(schemas, schema, shape, diag));
    if (shape->problem != NULL)
        return FAIL(diag, INVALID, "%s", shape->problem);
    *out = shape->type;
    return OK;
}
