/* SPDX-License-Identifier: Apache-2.0 */
/*
 * etcd_schema.c - describes etcd's API for gRPC reflection. The numbers of fields are those of
 * https://github.com/protocolbuffers/protobuf/blob/main/src/google/protobuf/descriptor.proto
 */
#include "server/api/etcd/operations/etcd_schema.h"

enum { TYPES_MAX = 256, PACKAGES_MAX = 16, FILE_BYTES_MAX = 256 << 10 };
enum { LABEL_SINGLE = 1, LABEL_REPEATED = 3 };

struct type {
    struct str name;
    const struct wire_message *message; /* or else */
    const struct wire_enum *values;
};
struct etcd_schema {
    struct arena *arena;
    struct type types[TYPES_MAX];
    size_t type_count;
    struct etcd_texts services;
};

/* --- names --- */

struct str etcd_service_name(const struct etcd_method *method)
{
    return str_slice(method->path, 1, (size_t)str_rfind(method->path, '/'));
}

struct str etcd_method_name(const struct etcd_method *method)
{
    return str_from_pos(method->path, (size_t)str_rfind(method->path, '/') + 1);
}

/* The package or message that a name is declared in. */
static struct str scope_of(struct str name)
{
    ptrdiff_t dot = str_rfind(name, '.');
    return str_slice(name, 0, dot < 0 ? 0 : (size_t)dot);
}

static struct str last_of(struct str name)
{
    return str_from_pos(name, scope_of(name).size + 1);
}

/* Names of types and services begin with a capital letter, those of packages do not. */
static struct str package_of(struct str name)
{
    size_t end = 0;
    while (end + 1 < name.size &&
           (name.data[end] != '.' || name.data[end + 1] < 'A' || name.data[end + 1] > 'Z'))
        end++;
    return str_slice(name, 0, end);
}

static void add_once(struct etcd_texts *list, size_t capacity, struct str text)
{
    for (size_t i = 0; i < list->count; i++)
        if (str_eq(list->items[i], text))
            return;
    ASSERT(list->count < capacity);
    list->items[list->count++] = text;
}

/* --- what there is --- */

static bool has_type(const struct etcd_schema *schema, struct str name)
{
    for (size_t i = 0; i < schema->type_count; i++)
        if (str_eq(schema->types[i].name, name))
            return true;
    return false;
}

/* NULL: its type has no name. */
static const char *type_name_of(const struct wire_field *field)
{
    if (field->message != NULL)
        return field->message->name;
    return field->values == NULL ? NULL : field->values->name;
}

static void add_type(struct etcd_schema *schema, const char *name,
                     const struct wire_message *message, const struct wire_enum *values)
{
    if (name == NULL || has_type(schema, str_from(name)))
        return;
    ASSERT(schema->type_count < TYPES_MAX);
    schema->types[schema->type_count++] = (struct type){str_from(name), message, values};
    for (size_t i = 0; message != NULL && i < message->field_count; i++) {
        const struct wire_field *field = &message->fields[i];
        add_type(schema, type_name_of(field), field->message, field->values);
    }
}

status etcd_schema_open(struct arena *arena, struct etcd_schema **out)
{
    const struct etcd_method *method;
    struct etcd_schema *schema = ARENA_NEW(arena, struct etcd_schema);
    struct str *services = ARENA_ARRAY(arena, struct str, ETCD_METHODS_MAX);
    if (schema == NULL || services == NULL)
        return (status){STATUS_NOMEM};
    schema->arena = arena;
    schema->services.items = services;
    for (size_t i = 0; (method = etcd_method_at(i)) != NULL; i++) {
        add_once(&schema->services, ETCD_METHODS_MAX, etcd_service_name(method));
        add_type(schema, method->request->name, method->request, NULL);
        add_type(schema, method->response->name, method->response, NULL);
    }
    *out = schema;
    return OK;
}

struct etcd_texts etcd_schema_services(const struct etcd_schema *schema)
{
    return schema->services;
}

struct str etcd_schema_find_file(const struct etcd_schema *schema, struct str name)
{
    struct str package = scope_of(name);
    bool exists = false;
    for (size_t i = 0; i < schema->type_count; i++)
        exists |= str_eq(package_of(schema->types[i].name), package);
    for (size_t i = 0; i < schema->services.count; i++)
        exists |= str_eq(scope_of(schema->services.items[i]), package);
    return exists && str_ends(name, STR(".proto")) ? package : (struct str){NULL, 0};
}

struct str etcd_schema_find_symbol(const struct etcd_schema *schema, struct str symbol)
{
    const struct etcd_method *method;
    bool exists = has_type(schema, symbol);
    for (size_t i = 0; (method = etcd_method_at(i)) != NULL; i++)
        exists |= str_eq(symbol, etcd_service_name(method)) ||
                  (str_eq(scope_of(symbol), etcd_service_name(method)) &&
                   str_eq(last_of(symbol), etcd_method_name(method)));
    return exists ? package_of(symbol) : (struct str){NULL, 0};
}

/* --- descriptors --- */

static void put_number(struct buf *out, uint32_t field, uint64_t value)
{
    buf_varint(out, field << 3);
    buf_varint(out, value);
}

static void put_joined(struct buf *out, uint32_t field, struct str head, struct str tail)
{
    buf_varint(out, field << 3 | 2);
    buf_varint(out, head.size + tail.size);
    buf_str(out, head);
    buf_str(out, tail);
}

static void put_text(struct buf *out, uint32_t field, struct str text)
{
    put_joined(out, field, STR(""), text);
}

/* Every descriptor has its name in field 1. */
static struct buf begin_part(const struct buf *out, struct str name)
{
    struct buf part;
    buf_init(&part, out->arena, FILE_BYTES_MAX);
    put_text(&part, 1, name);
    return part;
}

static void end_part(struct buf *out, uint32_t field, const struct buf *part)
{
    put_text(out, field, buf_view(part));
    if (part->failed != STATUS_OK)
        out->failed = part->failed;
}

struct file {
    const struct etcd_schema *schema;
    struct str package;
    struct etcd_texts imports;
};

static void put_reference(struct file *file, struct buf *out, uint32_t field, const char *name)
{
    struct str package = package_of(str_from(name));
    put_joined(out, field, STR("."), str_from(name));
    if (!str_eq(package, file->package))
        add_once(&file->imports, PACKAGES_MAX, package);
}

static void put_field(struct file *file, struct buf *out, const struct wire_field *field)
{
    static const uint8_t types[] = {
        [WIRE_BYTES] = 12, [WIRE_STRING] = 9,   [WIRE_INT64] = 3,    [WIRE_UINT64] = 4,
        [WIRE_INT32] = 5,  [WIRE_UINT32] = 13,  [WIRE_ENUM] = 14,    [WIRE_BOOL] = 8,
        [WIRE_FLAGS] = 14, [WIRE_MESSAGE] = 11, [WIRE_POINTER] = 11, [WIRE_REPEATED] = 11,
        [WIRE_TEXTS] = 9,  [WIRE_BLOBS] = 12};
    struct buf part = begin_part(out, str_from(field->name));
    bool repeats = wire_is_list(field) || field->kind == WIRE_FLAGS;
    ASSERT(field->kind < COUNTOF(types));
    put_number(&part, 3, field->number);
    put_number(&part, 4, repeats ? LABEL_REPEATED : LABEL_SINGLE);
    put_number(&part, 5, types[field->kind]);
    if (type_name_of(field) != NULL)
        put_reference(file, &part, 6, type_name_of(field));
    if (field->case_value != 0)
        put_number(&part, 9, 0); /* no message has two oneofs */
    end_part(out, 2, &part);
}

static void put_values(struct buf *out, const struct wire_enum *values)
{
    for (size_t i = 0; i < values->count; i++) {
        struct buf value = begin_part(out, str_from(values->values[i]));
        put_number(&value, 2, i);
        end_part(out, 2, &value);
    }
}

static void put_fields(struct file *file, struct buf *out, const struct wire_message *message)
{
    bool has_oneof = false;
    for (size_t i = 0; i < message->field_count; i++) {
        put_field(file, out, &message->fields[i]);
        has_oneof |= message->fields[i].case_value != 0;
    }
    if (!has_oneof)
        return;
    struct buf oneof = begin_part(out, STR("one_of"));
    end_part(out, 8, &oneof);
}

/* The types of a package or message. Its enums go into the field after `field`. */
static void put_types(struct file *file, struct buf *out, uint32_t field, struct str scope)
{
    for (size_t i = 0; i < file->schema->type_count; i++) {
        const struct type *type = &file->schema->types[i];
        if (!str_starts(type->name, scope) || !str_eq(scope_of(type->name), scope))
            continue;
        struct buf part = begin_part(out, last_of(type->name));
        if (type->message == NULL) {
            put_values(&part, type->values);
        } else {
            put_fields(file, &part, type->message);
            put_types(file, &part, 3, type->name);
        }
        end_part(out, type->message == NULL ? field + 1 : field, &part);
    }
}

static void put_service(struct file *file, struct buf *out, struct str name)
{
    const struct etcd_method *method;
    struct buf service = begin_part(out, last_of(name));
    for (size_t i = 0; (method = etcd_method_at(i)) != NULL; i++) {
        if (!str_eq(etcd_service_name(method), name))
            continue;
        struct buf part = begin_part(out, etcd_method_name(method));
        put_reference(file, &part, 2, method->request->name);
        put_reference(file, &part, 3, method->response->name);
        put_number(&part, 5, method->streams_requests);
        put_number(&part, 6, method->streams_responses);
        end_part(&service, 2, &part);
    }
    end_part(out, 6, &service);
}

/* Adds the packages that it imports to `wanted`. */
static status write_file(const struct etcd_schema *schema, struct str package,
                         struct etcd_texts *wanted, struct str *out)
{
    struct str imports[PACKAGES_MAX];
    struct file file = {schema, package, {imports, 0}};
    struct buf text;
    buf_init(&text, schema->arena, FILE_BYTES_MAX);
    put_joined(&text, 1, package, STR(".proto"));
    put_text(&text, 2, package);
    put_types(&file, &text, 4, package);
    for (size_t i = 0; i < schema->services.count; i++)
        if (str_eq(scope_of(schema->services.items[i]), package))
            put_service(&file, &text, schema->services.items[i]);
    for (size_t i = 0; i < file.imports.count; i++) {
        put_joined(&text, 3, imports[i], STR(".proto"));
        add_once(wanted, PACKAGES_MAX, imports[i]);
    }
    put_text(&text, 12, STR("proto3"));
    *out = buf_view(&text);
    return buf_finish(&text, "a descriptor", NULL);
}

status etcd_schema_files(const struct etcd_schema *schema, struct str package,
                         struct etcd_texts *out)
{
    struct str packages[PACKAGES_MAX] = {package};
    struct etcd_texts wanted = {packages, 1};
    struct str *files = ARENA_ARRAY(schema->arena, struct str, PACKAGES_MAX);
    if (files == NULL)
        return (status){STATUS_NOMEM};
    for (size_t i = 0; i < wanted.count; i++)
        TRY(write_file(schema, packages[i], &wanted, &files[i]));
    *out = (struct etcd_texts){files, wanted.count};
    return OK;
}
