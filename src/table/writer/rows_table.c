/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rows_table.c - the request that makes a table for some sample rows.
 *
 * Samples with a type give their fields first. The values of the others are counted by their paths
 * and kinds, and each path gets the type of most of its values. So one bad message does not decide
 * the type of a column. Where the names of an object prove to be data, it becomes a map, and the
 * samples are counted again.
 */
#include "table/schema/partition.h"
#include "table/writer/rows_internal.h"

enum {
    TALLIES_MAX = 4 * ROWS_COLUMNS_MAX,
    REQUEST_BYTES_MAX = 64 << 20,
    MAP_NAMES_MIN = 32, /* fewer rare names are optional fields */
    MAP_RARITY = 20,    /* a rare name is in at most one of so many objects */
    COUNTS_MAX = 4      /* of the samples: maps are found inside so many maps */
};

/* The values at one path of the samples. */
struct tally {
    struct str name;
    struct tally *first, *next; /* members, in the order in which they were seen */
    struct tally *element;
    size_t kinds[SCHEMA_MAP + 1];              /* by rows__guess */
    size_t instants, dates, timestamps, zoned; /* among the strings */
    size_t long_numbers;                       /* fractions with more digits than a double has */
    size_t words; /* NaN and the infinities, which also stand for a missing text */
    size_t values;
    bool is_map; /* all members are counted in `element` */
    bool is_key;
    bool wants_time; /* a transform of times reads it */
};
/* An entry of partition_by or sort_by. */
struct term {
    struct str path;
    struct lake_transform transform;
    bool is_descending;
};
struct planner {
    const struct rows_table *table;
    struct arena *arena;
    struct diag *diag;
    struct tally root;
    size_t tally_count;
    bool has_loose_type, has_guessed_key;
    struct rows_schema schema;
    struct buf out;
};

/* --- counting --- */

static status count(struct planner *p, struct tally *tally, const struct json_item *item,
                    uint32_t depth);

static status count_parts(struct planner *p, struct tally *tally, const struct json_item *item,
                          uint32_t depth)
{
    ASSERT(depth <= ROWS_DEPTH_MAX && p->tally_count <= TALLIES_MAX);
    struct json_iter iter = json_iter(item->value);
    struct json_item part;
    struct tally *expected = tally->first;
    while (depth < ROWS_DEPTH_MAX && json_next_item(&iter, &part)) {
        if (tally->is_map)
            part.key = STR("");
        struct tally **place = item->kind == JSON_ARRAY || tally->is_map ? &tally->element
                               : expected != NULL && str_eq(expected->name, part.key)
                                   ? &expected
                                   : &tally->first;
        while (*place != NULL && !str_eq((*place)->name, part.key))
            place = &(*place)->next;
        if (*place == NULL && p->tally_count == TALLIES_MAX)
            continue;
        if (*place == NULL) {
            TRY(ALLOCATE(p->arena, *place, 1, p->diag));
            (*place)->name = part.key;
            p->tally_count++;
        }
        TRY(count(p, *place, &part, depth + 1));
        expected = (*place)->next;
    }
    return OK;
}

static status count(struct planner *p, struct tally *tally, const struct json_item *item,
                    uint32_t depth)
{
    const struct lake_type timestamp = {.kind = SCHEMA_TIMESTAMP};
    struct lake_value value;
    if (item->kind == JSON_NULL)
        return OK;
    const struct lake_type guess = rows__guess(item);
    tally->values++;
    tally->kinds[guess.kind]++;
    tally->words += guess.kind == SCHEMA_DOUBLE && item->kind == JSON_STRING;
    if (guess.kind == SCHEMA_DOUBLE)
        tally->long_numbers += !rows__convert(&guess, item, p->arena, &value);
    if (guess.kind == SCHEMA_STRING) {
        tally->zoned += rows__has_zone(item->text);
        tally->instants += rows__is_instant(item->text);
        tally->dates += lake_date_parse(item->text, &value.i64);
        tally->timestamps += rows__convert(&timestamp, item, p->arena, &value);
    }
    return item->kind == JSON_ARRAY || item->kind == JSON_OBJECT
               ? count_parts(p, tally, item, depth)
               : OK;
}

static bool is_map(const struct planner *p, const struct tally *tally)
{
    size_t names = 0, data_names = 0, rare = 0, objects = tally->kinds[SCHEMA_STRUCT];
    for (const struct tally *member = tally->first; member != NULL; member = member->next) {
        names++;
        data_names += rows__is_data_name(member->name);
        rare += objects > 1 && member->values == 1;
        rare += member->values > 1 && member->values * MAP_RARITY <= objects;
    }
    if (tally == &p->root || names == 0 || 2 * objects <= tally->values)
        return false;
    return data_names == names || (rare >= MAP_NAMES_MIN && 4 * rare >= 3 * names);
}

/* Marks the outermost new maps. Returns whether there is one. */
static bool find_maps(const struct planner *p, struct tally *tally)
{
    if (!tally->is_map && is_map(p, tally)) {
        *tally = (struct tally){.name = tally->name, .next = tally->next, .is_map = true};
        return true;
    }
    bool found = tally->element != NULL && find_maps(p, tally->element);
    for (struct tally *member = tally->first; member != NULL; member = member->next)
        found |= find_maps(p, member);
    return found;
}

/* Returns how many tallies are below this one. */
static size_t forget_counts(struct tally *tally)
{
    size_t below = tally->element == NULL ? 0 : 1 + forget_counts(tally->element);
    *tally = (struct tally){.name = tally->name,
                            .first = tally->first,
                            .next = tally->next,
                            .element = tally->element,
                            .is_map = tally->is_map};
    for (struct tally *member = tally->first; member != NULL; member = member->next)
        below += 1 + forget_counts(member);
    return below;
}

static status count_samples(struct planner *p)
{
    for (int round = 0; round == 0 || (round < COUNTS_MAX && find_maps(p, &p->root)); round++) {
        p->tally_count = forget_counts(&p->root);
        for (size_t i = 0; i < p->table->sample_count; i++) {
            struct json_item row = json_item_of(p->table->samples[i].row);
            if (rows__is_loose(p->table->samples[i].type) && row.kind == JSON_OBJECT)
                TRY(count(p, &p->root, &row, 0));
        }
    }
    return OK;
}

static struct tally *find_tally(struct tally *parent, struct str path)
{
    for (struct tally *at = parent->first; at != NULL; at = at->next) {
        struct str rest = str_from_pos(path, at->name.size);
        if (!field_names_alike(str_slice(path, 0, path.size - rest.size), at->name) ||
            (rest.size > 0 && rest.data[0] != '.'))
            continue;
        struct tally *found = rest.size == 0 ? at : find_tally(at, str_from_pos(rest, 1));
        if (found != NULL)
            return found;
    }
    return NULL;
}

static const char *text_type(const struct tally *tally)
{
    size_t texts = tally->kinds[SCHEMA_STRING];
    if (tally->instants == texts && !tally->is_key)
        return "timestamptz";
    if (!tally->wants_time || 2 * tally->timestamps <= texts)
        return "string";
    return tally->dates == tally->timestamps ? "date"
           : tally->zoned > 0                ? "timestamptz"
                                             : "timestamp";
}

static const char *number_type(const struct tally *tally)
{
    if (tally->wants_time)
        return "timestamptz";
    if (tally->kinds[SCHEMA_DOUBLE] > 0)
        return tally->long_numbers > 0 ? "string" : "double";
    return tally->kinds[SCHEMA_DECIMAL] > 0 ? "decimal(38, 0)" : "long";
}

static size_t numbers_of(const struct tally *tally)
{
    const size_t *kinds = tally->kinds;
    size_t numbers = kinds[SCHEMA_LONG] + kinds[SCHEMA_DOUBLE] + kinds[SCHEMA_DECIMAL];
    return numbers == tally->words && kinds[SCHEMA_STRING] > 0 ? 0 : numbers;
}

static size_t most_of(const struct tally *tally)
{
    const size_t *kinds = tally->kinds;
    return u64_max(u64_max(u64_max(numbers_of(tally), kinds[SCHEMA_BOOLEAN]), kinds[SCHEMA_STRING]),
                   u64_max(kinds[SCHEMA_LIST], kinds[SCHEMA_STRUCT]));
}

static void write_tally(const struct tally *tally, struct buf *out)
{
    const size_t *kinds = tally->kinds;
    size_t numbers = numbers_of(tally), most = most_of(tally);
    if (most == 0) {
        buf_str(out, STR("\"unknown\"")); /* adds no field */
    } else if (most == kinds[SCHEMA_STRING] || most == numbers || most == kinds[SCHEMA_BOOLEAN]) {
        buf_printf(out, "\"%s\"",
                   most == kinds[SCHEMA_STRING] ? text_type(tally)
                   : most == numbers            ? number_type(tally)
                                                : "boolean");
    } else if (most == kinds[SCHEMA_STRUCT] && tally->is_map) {
        /* The values of different names need not be alike. A string takes them all. */
        buf_str(out, STR("{\"type\":\"map\",\"key\":\"string\",\"value\":"));
        if (tally->element == NULL || most_of(tally->element) < tally->element->values)
            buf_str(out, STR("\"string\""));
        else
            write_tally(tally->element, out);
        buf_byte(out, '}');
    } else if (most == kinds[SCHEMA_STRUCT]) {
        buf_str(out, STR("{\"type\":\"struct\",\"fields\":["));
        for (const struct tally *member = tally->first; member != NULL; member = member->next) {
            buf_str(out, STR("{\"name\":"));
            json_write_string(out, member->name);
            buf_str(out, STR(",\"type\":"));
            write_tally(member, out);
            buf_str(out, member->next == NULL ? STR("}") : STR("},"));
        }
        buf_str(out, STR("]}"));
    } else {
        buf_str(out, STR("{\"type\":\"list\",\"element\":"));
        write_tally(tally->element != NULL ? tally->element : &(struct tally){.first = NULL}, out);
        buf_byte(out, '}');
    }
}

/* --- terms --- */

/* Reads "a.b", "day(ts)" or "bucket(16, id)". In a sort order "asc" or "desc" may follow. */
static status read_term(const struct planner *p, const struct json *json, bool is_sort,
                        struct term *out)
{
    struct str whole = STR("");
    (void)json_as_str(json, &whole);
    struct str text = str_trim(whole), transform = STR("identity"), width;
    struct str last = str_from_pos(text, (size_t)(str_rfind(text, ' ') + 1));
    bool has_direction = is_sort && last.size < text.size &&
                         (str_eq_nocase(last, STR("desc")) || str_eq_nocase(last, STR("asc")));
    out->is_descending = has_direction && last.size == 4;
    if (has_direction)
        text = str_trim(str_slice(text, 0, text.size - last.size));
    ptrdiff_t bracket = str_find(text, '(');
    if (bracket > 0 && str_ends(text, STR(")"))) {
        transform = str_trim(str_slice(text, 0, (size_t)bracket));
        text = str_slice(text, (size_t)bracket + 1, text.size - 1);
        if (str_find(text, ',') >= 0 && str_split(&text, ',', &width))
            transform =
                arena_printf(p->arena, "%.*s[%.*s]", STR_ARG(transform), STR_ARG(str_trim(width)));
        if (transform.data == NULL)
            return NO_MEMORY(p->diag);
    }
    out->path = str_trim(text);
    out->transform = lake_transform_parse(transform);
    if (out->transform.kind == LAKE_OTHER || out->transform.kind == LAKE_VOID)
        return FAIL(p->diag, INVALID,
                    "cannot understand \"%.*s\": the transforms are year(c), month(c), day(c), "
                    "hour(c), bucket(n, c) and truncate(n, c)",
                    STR_ARG(whole));
    return OK;
}

static status note_times(struct planner *p, const struct json *terms, bool is_sort)
{
    struct json_iter iter = json_iter(terms);
    const struct json *json;
    struct term term;
    while (json_next(&iter, NULL, &json)) {
        TRY(read_term(p, json, is_sort, &term));
        struct tally *tally = find_tally(&p->root, term.path);
        if (tally != NULL && term.transform.kind >= LAKE_YEAR && term.transform.kind <= LAKE_HOUR)
            tally->wants_time = true;
    }
    return OK;
}

static struct rows_node *find_column(struct rows_node *node, struct str path)
{
    struct rows_node *found =
        node->parent != NULL && field_names_alike(node->full_name, path) ? node : NULL;
    for (uint32_t i = 0; node->type.kind == SCHEMA_STRUCT && i < node->child_count && found == NULL;
         i++)
        found = find_column(node->children[i], path);
    return found;
}

static status refuse_type(const struct planner *p, const struct rows_node *node, const char *use)
{
    struct buf type;
    buf_init(&type, p->arena, 64);
    rows__type_write(node->type, &type);
    TRY(buf_finish(&type, "a message", p->diag));
    return FAIL(p->diag, INVALID, "the field %.*s has the type %.*s, which does not fit %s",
                STR_ARG(node->full_name), STR_ARG(buf_view(&type)), use);
}

/* Writes the members "source-id" and "transform". */
static status write_term(struct planner *p, const struct term *term, const char *use)
{
    const struct rows_node *node = find_column(p->schema.root, term->path);
    if (node == NULL)
        return FAIL(p->diag, INVALID, "no message has a value for the field %.*s of %s",
                    STR_ARG(term->path), use);
    if (!lake_transform_takes(&term->transform, node->type))
        return refuse_type(p, node, use);
    buf_printf(&p->out, "{\"source-id\":%d,\"transform\":\"", node->id);
    for (size_t i = 0; i < term->transform.text.size; i++) {
        char c = term->transform.text.data[i];
        buf_byte(&p->out, c >= 'A' && c <= 'Z' ? (char)(c | 32) : c);
    }
    buf_byte(&p->out, '"');
    return OK;
}

/* Names a partition field as Iceberg's library does, but not like any column. */
static struct str part_name(const struct planner *p, const struct term *term)
{
    static const char *const endings[] = {
        [LAKE_BUCKET] = "bucket", [LAKE_TRUNCATE] = "trunc", [LAKE_YEAR] = "year",
        [LAKE_MONTH] = "month",   [LAKE_DAY] = "day",        [LAKE_HOUR] = "hour"};
    if (term->transform.kind == LAKE_IDENTITY)
        return term->path;
    struct str name =
        arena_printf(p->arena, "%.*s_%s", STR_ARG(term->path), endings[term->transform.kind]);
    while (name.data != NULL && rows__has_name(p->schema.root, name))
        name = arena_printf(p->arena, "%.*s_", STR_ARG(name));
    return name;
}

static status write_spec(struct planner *p)
{
    struct json_iter iter = json_iter(p->table->partition_by);
    const struct json *json;
    struct term term;
    buf_str(&p->out, STR(",\"partition-spec\":{\"spec-id\":0,\"fields\":["));
    for (int id = PARTITION_FIRST_FIELD_ID; json_next(&iter, NULL, &json); id++) {
        TRY(read_term(p, json, false, &term));
        TRY(write_term(p, &term, "partition-by"));
        struct str name = part_name(p, &term);
        if (name.data == NULL)
            return NO_MEMORY(p->diag);
        buf_printf(&p->out, ",\"field-id\":%d,\"name\":", id);
        json_write_string(&p->out, name);
        buf_str(&p->out, iter.left > 0 ? STR("},") : STR("}"));
    }
    buf_str(&p->out, STR("]}"));
    return OK;
}

static status write_order(struct planner *p)
{
    struct json_iter iter = json_iter(p->table->sort_by);
    const struct json *json;
    struct term term;
    buf_printf(&p->out, ",\"write-order\":{\"order-id\":%d,\"fields\":[", iter.left > 0);
    while (json_next(&iter, NULL, &json)) {
        TRY(read_term(p, json, true, &term));
        TRY(write_term(p, &term, "sort-by"));
        buf_printf(&p->out, ",\"direction\":\"%s\",\"null-order\":\"nulls-%s\"}%s",
                   term.is_descending ? "desc" : "asc", term.is_descending ? "last" : "first",
                   iter.left > 0 ? "," : "");
    }
    buf_str(&p->out, STR("]}"));
    return OK;
}

/* --- the request --- */

static status write_key(struct planner *p)
{
    struct json_iter iter = json_iter(p->table->key);
    const struct json *json;
    buf_str(&p->out, STR("\"identifier-field-ids\":["));
    while (json_next(&iter, NULL, &json)) {
        struct str name = STR("");
        (void)json_as_str(json, &name);
        struct rows_node *node = find_column(p->schema.root, name);
        if (node == NULL)
            return FAIL(p->diag, INVALID, "no message has a value for the field %.*s of the key",
                        STR_ARG(name));
        if (rows__is_nested(node) || lake_class_of(node->type.kind) == LAKE_CLASS_F64)
            return refuse_type(p, node, "a key");
        buf_printf(&p->out, "%d%s", node->id, iter.left > 0 ? "," : "");
        for (; node != NULL; node = node->parent) /* Iceberg demands it of the structs above, too */
            node->is_required = true;
    }
    buf_str(&p->out, STR("],"));
    return OK;
}

static void note_keys(struct planner *p)
{
    struct json_item name;
    for (struct json_iter iter = json_iter(p->table->key); json_next_item(&iter, &name);) {
        struct tally *tally = name.kind == JSON_STRING ? find_tally(&p->root, name.text) : NULL;
        if (tally == NULL)
            continue;
        tally->is_key = true;
        p->has_guessed_key |= find_column(p->schema.root, name.text) == NULL;
    }
}

/* A loose type knows no times in numbers, and its numbers may be a key. There the values decide. */
static void overrule(struct rows_node *node, const struct tally *tally)
{
    for (const struct tally *member = tally->first; member != NULL; member = member->next) {
        struct rows_node *child = rows__node_child(node, member->name);
        if (child == NULL)
            continue;
        enum schema_type kind = child->type.kind;
        bool is_number = kind == SCHEMA_DOUBLE || kind == SCHEMA_LONG;
        if (kind == SCHEMA_STRUCT)
            overrule(child, member);
        else if (is_number && numbers_of(member) > 0 && (member->wants_time || member->is_key))
            (void)rows__type_read(str_from(number_type(member)), &child->type);
        else if (kind == SCHEMA_STRING && member->kinds[SCHEMA_STRING] > 0 && member->wants_time)
            (void)rows__type_read(str_from(text_type(member)), &child->type);
    }
}

static status grow_by_counts(struct planner *p)
{
    const struct json *type;
    struct buf text;
    TRY(note_times(p, p->table->partition_by, false));
    TRY(note_times(p, p->table->sort_by, true));
    note_keys(p);
    if (p->has_loose_type)
        overrule(p->schema.root, &p->root);
    buf_init(&text, p->arena, REQUEST_BYTES_MAX);
    write_tally(&p->root, &text);
    TRY(buf_finish(&text, "the fields of a table", p->diag));
    TRY(json_parse_document(p->arena, buf_view(&text), p->diag, &type));
    return rows__grow_by_type(&p->schema, type, p->diag);
}

/* The extras are added first, so that they win. They are then moved behind the rows' fields. */
static void move_to_end(struct rows_node *root, uint32_t count)
{
    ASSERT(count <= root->child_count);
    for (; count > 0; count--) {
        struct rows_node *first = root->children[0];
        for (uint32_t i = 1; i < root->child_count; i++)
            root->children[i - 1] = root->children[i];
        root->children[root->child_count - 1] = first;
    }
}

static status find_fields(struct planner *p)
{
    const struct json *type = NULL;
    if (p->table->sample_count > 0)
        TRY(rows__grow_by_extras(&p->schema, p->table->samples, p->diag));
    uint32_t extra_count = p->schema.root->child_count;
    for (size_t i = 0; i < p->table->sample_count; i++) {
        const struct rows_input *sample = &p->table->samples[i];
        p->has_loose_type |= sample->type != NULL && rows__is_loose(sample->type);
        if (sample->type != type)
            TRY(rows__grow_by_type(&p->schema, sample->type, p->diag));
        type = sample->type;
    }
    TRY(count_samples(p));
    TRY(grow_by_counts(p));
    move_to_end(p->schema.root, extra_count);
    if (p->schema.root->child_count == 0)
        return FAIL(p->diag, INVALID, "cannot create a table: no message has a field with a value");
    return OK;
}

static void write_properties(struct planner *p)
{
    const struct json *properties = p->table->properties;
    struct json_writer w;
    buf_str(&p->out, STR(",\"properties\":"));
    json_writer_init(&w, &p->out);
    jw_object(&w);
    (void)jw_members(&w, properties, NULL);
    if (p->has_guessed_key && json_get(properties, ROWS_STRICT_KEYS) == NULL)
        jw_put_str(&w, ROWS_STRICT_KEYS, STR("true"));
    jw_end(&w);
}

static status plan(struct planner *p)
{
    int64_t number;
    struct str version = json_text(p->table->properties, "format-version");
    if (str_to_i64(version, &number) && number >= 3)
        p->schema.format_version = 3;
    TRY(find_fields(p));
    buf_init(&p->out, p->arena, REQUEST_BYTES_MAX);
    buf_str(&p->out, STR("{\"name\":"));
    json_write_string(&p->out, p->table->name);
    buf_str(&p->out, STR(",\"schema\":{\"type\":\"struct\",\"schema-id\":0,"));
    TRY(write_key(p));
    rows__fields_write(p->schema.root, &p->out);
    buf_byte(&p->out, '}');
    TRY(write_spec(p));
    TRY(write_order(p));
    write_properties(p);
    buf_byte(&p->out, '}');
    return buf_finish(&p->out, "the request for a table", p->diag);
}

status rows_table_request(const struct rows_table *table, struct arena *arena, struct diag *diag,
                          struct str *out)
{
    struct planner p = {.table = table, .arena = arena, .diag = diag};
    status result = rows__schema_init(&p.schema, arena->allocator) ? plan(&p) : NO_MEMORY(p.diag);
    arena_deinit(&p.schema.arena);
    if (is_ok(result))
        *out = buf_view(&p.out);
    return result;
}
