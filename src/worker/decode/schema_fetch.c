/* SPDX-License-Identifier: Apache-2.0 */
/*
 * schema_fetch.c - the paths and the answers of the registries' APIs.
 *
 * I1  An answer that is not a registry's is UNAVAILABLE, never INVALID.
 *
 * https://docs.confluent.io/platform/current/schema-registry/develop/api.html
 * https://www.apicur.io/registry/docs/apicurio-registry/3.0.x/index.html
 * https://docs.aws.amazon.com/glue/latest/webapi/API_GetSchemaVersion.html
 */
#include "worker/decode/schema_fetch.h"

#include "base/percent.h"
#include "worker/decode/decoders.h"

enum { SUBJECT_MAX = 4096, PATH_BYTES_MAX = 16 * SUBJECT_MAX };

struct fetching {
    struct schemas *schemas;
    struct known_schema *schema;
    struct diag *diag;
    struct fetched *out;
    struct str paths[SCHEMA_REFERENCES_MAX + 1];
    size_t path_count, bytes;
};

static status refuse_answer(struct fetching *f, struct str path)
{
    return FAIL(f->diag, UNAVAILABLE,
                "the answer to GET %.*s is not a schema; check the URL in \"registry\"",
                STR_ARG(path));
}

static status get_text(struct fetching *f, struct str path, struct str *out)
{
    struct format_registry *registry = f->schemas->registry;
    if (path.data == NULL)
        return FAIL(f->diag, NOMEM, "could not allocate a schema");
    TRY(registry->get(registry, path, f->schemas->scratch, f->diag, out));
    f->bytes += out->size;
    if (f->bytes > SCHEMA_TEXT_MAX)
        return FAIL(f->diag, INVALID, "with its references it has more than %d bytes",
                    SCHEMA_TEXT_MAX);
    return OK;
}

static status get_json(struct fetching *f, struct str path, const struct json **out)
{
    const struct json_limits limits = json_limits_request();
    struct str body;
    TRY(get_text(f, path, &body));
    status result = json_parse(&f->schema->arena, body, &limits, NULL, out);
    if (result.code == STATUS_NOMEM)
        return FAIL(f->diag, NOMEM, "could not allocate a schema");
    return is_ok(result) ? OK : refuse_answer(f, path);
}

/* Each text is fetched once. */
static status visit(struct fetching *f, struct buf *path, bool *out_is_new)
{
    TRY(buf_finish(path, "the path of a schema", f->diag));
    *out_is_new = false;
    for (size_t i = 0; i < f->path_count; i++)
        if (str_eq(f->paths[i], buf_view(path)))
            return OK;
    if (f->path_count == COUNTOF(f->paths))
        return FAIL(f->diag, INVALID, "it has more than %d references", SCHEMA_REFERENCES_MAX);
    f->paths[f->path_count++] = buf_view(path);
    *out_is_new = true;
    return OK;
}

static status keep(struct fetching *f, struct str name, struct str text)
{
    ASSERT(f->out->count < f->path_count);
    if (f->schema->language == LANGUAGE_PROTOBUF)
        TRY(proto_text(text, &f->schema->arena, f->diag, &text));
    f->out->names[f->out->count] = name;
    f->out->texts[f->out->count++] = text;
    return OK;
}

static status set_language(struct fetching *f, struct str name)
{
    static const char *const names[] = {"AVRO", "PROTOBUF", "JSON"};
    for (size_t i = 0; i < COUNTOF(names); i++) {
        f->schema->language = (enum schema_language)i;
        if (str_is(name, names[i]))
            return OK;
    }
    return FAIL(f->diag, INVALID, "its type %.*s is not known", STR_ARG(str_cut(name, 40)));
}

/* --- Confluent --- */

/* A subject in a context is written ":.context:subject". */
static void write_subject(const struct fetching *f, struct str subject, struct buf *path)
{
    struct str context = f->schemas->definition->registry_context;
    context = str_from_pos(context, str_starts(context, STR(".")));
    if (context.size > 0 && !str_starts(subject, STR(":."))) {
        buf_str(path, STR("%3A."));
        percent_encode(path, context, false);
        buf_str(path, STR("%3A"));
    }
    percent_encode(path, subject, false);
}

static status fetch_confluent(struct fetching *f, struct buf *path, struct str name)
{
    const struct json *answer = NULL, *reference;
    struct str text, subject;
    bool is_new;
    TRY(visit(f, path, &is_new));
    if (!is_new)
        return OK;
    TRY(get_json(f, buf_view(path), &answer));
    if (!json_as_str(json_get(answer, "schema"), &text))
        return refuse_answer(f, buf_view(path));
    if (f->path_count == 1)
        TRY(set_language(f, json_str_or(answer, "schemaType", STR("AVRO"))));
    struct json_iter iter = json_iter(json_get(answer, "references"));
    while (json_next(&iter, NULL, &reference)) {
        int32_t version;
        struct buf inner;
        if (!json_as_str(json_get(reference, "subject"), &subject) || subject.size > SUBJECT_MAX ||
            !json_as_i32(json_get(reference, "version"), &version))
            return refuse_answer(f, buf_view(path));
        buf_init(&inner, &f->schema->arena, PATH_BYTES_MAX);
        buf_str(&inner, STR("/subjects/"));
        write_subject(f, subject, &inner);
        /* Old messages need a version even after somebody has deleted it. */
        buf_printf(&inner, "/versions/%d?deleted=true", version);
        TRY(fetch_confluent(f, &inner, json_text(reference, "name")));
    }
    return keep(f, name, text);
}

/* --- Apicurio --- */

/* The answer is the bare text, so it must show its language. */
static status find_language(struct fetching *f, struct str path, struct str text)
{
    const struct json *json = NULL;
    text = str_trim(text);
    if (text.size == 0 || text.data[0] == '<')
        return refuse_answer(f, path);
    f->schema->language = LANGUAGE_PROTOBUF;
    if (text.data[0] != '{' && text.data[0] != '[' && text.data[0] != '"')
        return OK;
    TRY(json_parse_document(f->schemas->scratch, text, f->diag, &json));
    bool is_json = f->schemas->definition->format == PIPELINE_JSON ||
                   json_get(json, "$schema") != NULL || json_get(json, "properties") != NULL ||
                   str_is(json_text(json, "type"), "object");
    f->schema->language = is_json ? LANGUAGE_JSON : LANGUAGE_AVRO;
    return OK;
}

static bool write_version_path(const struct json *reference, struct buf *path)
{
    struct str group = json_str_or(reference, "groupId", STR("default")), artifact, version;
    if (!json_as_str(json_get(reference, "artifactId"), &artifact) ||
        !json_as_str(json_get(reference, "version"), &version) ||
        group.size + artifact.size + version.size > SUBJECT_MAX)
        return false;
    buf_str(path, STR("/groups/"));
    percent_encode(path, group, false);
    buf_str(path, STR("/artifacts/"));
    percent_encode(path, artifact, false);
    buf_str(path, STR("/versions/"));
    percent_encode(path, version, false);
    return true;
}

static status fetch_apicurio(struct fetching *f, struct buf *path, struct str name)
{
    struct arena *arena = &f->schema->arena;
    const struct json *references = NULL, *reference;
    struct str text;
    bool is_new;
    TRY(visit(f, path, &is_new));
    if (!is_new)
        return OK;
    struct str base = buf_view(path);
    bool is_bare = f->path_count == 1 || framing_is_apicurio_2(f->schemas->definition);
    TRY(get_text(f, arena_printf(arena, "%.*s%s", STR_ARG(base), is_bare ? "" : "/content"),
                 &text));
    TRY(TEXT_COPY(arena, text, text, f->diag));
    TRY(get_json(f, arena_printf(arena, "%.*s/references", STR_ARG(base)), &references));
    if (!json_is(references, JSON_ARRAY))
        return refuse_answer(f, base);
    if (f->path_count == 1)
        TRY(find_language(f, base, text));
    for (struct json_iter iter = json_iter(references); json_next(&iter, NULL, &reference);) {
        struct buf inner;
        buf_init(&inner, arena, PATH_BYTES_MAX);
        if (!write_version_path(reference, &inner))
            return refuse_answer(f, base);
        TRY(fetch_apicurio(f, &inner, json_text(reference, "name")));
    }
    return keep(f, name, text);
}

/* --- Glue, whose schemas have no references --- */

static status fetch_glue(struct fetching *f, struct buf *path)
{
    const struct json *answer = NULL;
    struct str text, language;
    bool is_new;
    TRY(visit(f, path, &is_new));
    TRY(get_json(f, buf_view(path), &answer));
    if (!json_as_str(json_get(answer, "SchemaDefinition"), &text) ||
        !json_as_str(json_get(answer, "DataFormat"), &language))
        return refuse_answer(f, buf_view(path));
    TRY(set_language(f, language));
    return keep(f, STR(""), text);
}

status schema_fetch(struct schemas *schemas, struct known_schema *schema, struct diag *diag,
                    struct fetched *out)
{
    static const char *const starts[] = {[ID_NUMBER] = "/schemas/ids/",
                                         [ID_GUID] = "/schemas/guids/",
                                         [ID_GLOBAL] = "/ids/globalIds/",
                                         [ID_CONTENT] = "/ids/contentIds/",
                                         [ID_VERSION] = ""};
    struct fetching f = {.schemas = schemas, .schema = schema, .diag = diag, .out = out};
    enum schema_id_kind kind = schema->id.kind;
    char uuid[UUID_TEXT_SIZE];
    struct buf path;
    ASSERT(kind != ID_NONE);
    uuid_format(schema->id.uuid, uuid);
    struct str id =
        kind == ID_GUID || kind == ID_VERSION
            ? (struct str){uuid, sizeof(uuid)}
            : arena_printf(&schema->arena, "%llu", (unsigned long long)schema->id.number);
    if (id.data != NULL)
        schema->title = arena_printf(&schema->arena, "the schema with id %.*s", STR_ARG(id)).data;
    if (id.data == NULL || schema->title == NULL)
        return FAIL(diag, NOMEM, "could not allocate a schema");
    out->count = 0;
    buf_init(&path, &schema->arena, PATH_BYTES_MAX);
    buf_printf(&path, "%s%.*s", starts[kind], STR_ARG(id));
    if (kind == ID_NUMBER && schemas->definition->registry_context.size > 0) {
        buf_str(&path, STR("?subject="));
        write_subject(&f, STR(""), &path);
    }
    if (kind == ID_VERSION)
        return fetch_glue(&f, &path);
    return kind == ID_NUMBER || kind == ID_GUID ? fetch_confluent(&f, &path, STR(""))
                                                : fetch_apicurio(&f, &path, STR(""));
}
