/* SPDX-License-Identifier: Apache-2.0 */
/*
 * import_list.c - a plan as text: one object in each line, with its name, its metadata file and its
 * kind.
 *
 *   sales.orders<TAB>s3://lake/sales/orders/metadata/00007-....metadata.json<TAB>table
 *
 * The kind may be left out (table). Lines that begin with # are comments. The file of --resume has
 * the same form. Lists that a spreadsheet or a database has saved in other forms are read, too:
 *
 * L1  Columns are separated by tabs, semicolons, commas or bars, else by blanks: the first of these
 *     that leaves a location in the second column. Quotes around a field are removed. Separators
 *     inside of quotes do not count.
 * L2  A first line with column names tells which column is which; unknown columns are ignored. The
 *     namespace may have a column of its own. Lines above the header are titles.
 * L3  The meaning that the columns were taken for is reported (plan->read_as), since it may be
 *     wrong.
 */
#include "cli/import/import.h"

#include <errno.h>
#include <stdlib.h>

enum { COLUMNS_MAX = 64 };

enum role { ROLE_NAMESPACE, ROLE_NAME, ROLE_FILE, ROLE_KIND, ROLES };

struct line_fields {
    struct str at[COLUMNS_MAX];
    size_t count;
};

struct list {
    struct import_plan *plan;
    const char *file;
    size_t line;
    char separator; /* 0: not known yet */
    bool has_header;
    int column_of[ROLES];    /* -1: none */
    struct str title[ROLES]; /* the column's name in the header */
    /* A line before the first object that could not be read: a title, if a header follows. */
    status pending;
    struct diag pending_diag;
};

static bool is_space(char c)
{
    return c == ' ' || c == '\t';
}

static struct str trimmed(struct str text)
{
    while (text.size > 0 && is_space(text.data[text.size - 1]))
        text.size--;
    while (text.size > 0 && is_space(text.data[0]))
        text = str_from_pos(text, 1);
    return text;
}

/* --- columns --- */

/* Where a field ends: at the next separator outside of quotes. */
static size_t end_of_field(struct str line, char separator)
{
    bool quoted = false;
    for (size_t i = 0; i < line.size; i++) {
        quoted ^= line.data[i] == '"';
        if (!quoted && (line.data[i] == separator || (separator == ' ' && line.data[i] == '\t')))
            return i;
    }
    return line.size;
}

/* Removes quotes only when they are around the whole field, as in "a ""b"" c": "a.b".c is a
 * name. */
static struct str unquoted(struct arena *arena, struct str field)
{
    struct buf out;
    if (field.size < 2 || field.data[0] != '"')
        return field;
    buf_init(&out, arena, SIZE_MAX);
    for (size_t i = 1; i + 1 < field.size; i++) {
        bool is_quote = field.data[i] == '"';
        if (is_quote && (field.data[i + 1] != '"' || i + 2 == field.size))
            return field;
        buf_byte(&out, field.data[i]);
        i += is_quote;
    }
    return field.data[field.size - 1] == '"' && out.failed == STATUS_OK ? buf_view(&out) : field;
}

static void split(struct arena *arena, struct str line, char separator, struct line_fields *out)
{
    out->count = 0;
    if (separator == ' ')
        line = trimmed(line);
    for (bool more = true; more && out->count < COLUMNS_MAX;) {
        size_t end = end_of_field(line, separator);
        more = end < line.size;
        out->at[out->count++] = unquoted(arena, trimmed(str_slice(line, 0, end)));
        line = str_from_pos(line, end + 1);
        if (separator == ' ')
            line = trimmed(line);
    }
}

static bool is_location(struct str text)
{
    ptrdiff_t colon = str_find(text, ':');
    return str_starts(text, STR("/")) ||
           (colon > 0 && str_starts(str_from_pos(text, (size_t)colon), STR(":/")));
}

/* Chooses the first separator that leaves a location in the second column (L1). */
static char separator_of(struct arena *arena, struct str line, struct line_fields *fields)
{
    static const char separators[] = {'\t', ';', ',', '|', ' '};
    for (size_t i = 0; i < sizeof(separators); i++) {
        split(arena, line, separators[i], fields);
        if (fields->count > 1 && is_location(fields->at[1]))
            return separators[i];
    }
    char separator = str_find(line, '\t') >= 0 ? '\t' : ' ';
    split(arena, line, separator, fields);
    return separator;
}

/* --- the header --- */

static enum role role_of(struct str title)
{
    static const struct {
        const char *title;
        enum role role;
    } known[] = {
        {"namespace", ROLE_NAMESPACE}, {"table namespace", ROLE_NAMESPACE},
        {"database", ROLE_NAMESPACE},  {"schema", ROLE_NAMESPACE},
        {"db", ROLE_NAMESPACE},        {"name", ROLE_NAME},
        {"table", ROLE_NAME},          {"table name", ROLE_NAME},
        {"identifier", ROLE_NAME},     {"metadata location", ROLE_FILE},
        {"metadata file", ROLE_FILE},  {"location", ROLE_FILE},
        {"file", ROLE_FILE},           {"kind", ROLE_KIND},
        {"type", ROLE_KIND},           {"iceberg type", ROLE_KIND},
    };
    char plain[32];
    if (title.size > sizeof(plain))
        return ROLES;
    for (size_t i = 0; i < title.size; i++)
        plain[i] = title.data[i] == '_' || title.data[i] == '-' ? ' ' : title.data[i];
    for (size_t i = 0; i < COUNTOF(known); i++)
        if (str_eq_nocase((struct str){plain, title.size}, str_from(known[i].title)))
            return known[i].role;
    return ROLES;
}

/* A plain "location" beside such a column is the table's folder. */
static bool is_of_metadata(struct str title)
{
    return str_eq_nocase(str_cut(title, 8), STR("metadata"));
}

/* Takes the line as a header if it has titles for the name and the metadata file (L2). */
static bool read_header(struct list *list, struct str line, char separator)
{
    struct line_fields fields;
    int columns[ROLES] = {-1, -1, -1, -1};
    split(list->plan->arena, line, separator, &fields);
    for (size_t i = 0; i < fields.count; i++) {
        enum role role = role_of(fields.at[i]);
        bool is_better = role == ROLE_FILE && is_of_metadata(fields.at[i]) && columns[role] >= 0 &&
                         !is_of_metadata(fields.at[columns[role]]);
        if (role != ROLES && (columns[role] < 0 || is_better))
            columns[role] = (int)i;
    }
    if (columns[ROLE_NAME] < 0 || columns[ROLE_FILE] < 0)
        return false;
    for (size_t role = 0; role < ROLES; role++) {
        list->column_of[role] = columns[role];
        if (columns[role] >= 0)
            list->title[role] = fields.at[columns[role]];
    }
    list->separator = separator;
    list->has_header = true;
    list->pending = OK;
    return true;
}

static bool is_header(struct list *list, struct str line)
{
    static const char separators[] = {'\t', ';', ',', '|'};
    for (size_t i = 0; i < sizeof(separators); i++)
        if (read_header(list, line, separators[i]))
            return true;
    return false;
}

/* --- objects --- */

static struct str field_of(const struct list *list, const struct line_fields *fields,
                           enum role role)
{
    int column = list->column_of[role];
    return column < 0 || (size_t)column >= fields->count ? STR("") : fields->at[column];
}

static status read_name(const struct list *list, const struct line_fields *fields,
                        struct diag *diag, struct name *out)
{
    struct arena *arena = list->plan->arena;
    struct str text = field_of(list, fields, ROLE_NAME);
    if (list->column_of[ROLE_NAMESPACE] < 0)
        return name_parse_object(arena, text, diag, out);
    TRY(name_parse(arena, field_of(list, fields, ROLE_NAMESPACE), diag, out));
    if (text.size == 0 || out->count == NAME_LEVELS_MAX)
        return FAIL(diag, INVALID, "the object has no name, or its namespace has too many levels");
    out->levels[out->count++] = text;
    return OK;
}

static status add_object(const struct list *list, const struct line_fields *fields,
                         struct diag *diag)
{
    struct name name;
    struct diag inner = {.count = 0};
    struct str location = field_of(list, fields, ROLE_FILE);
    struct str word = field_of(list, fields, ROLE_KIND);
    enum catalog_object kind = catalog_kind_from_flag(str_eq_nocase(word, STR("view")));
    if (location.size == 0)
        return FAIL(diag, INVALID,
                    "%s:%zu: a name and a metadata file are needed; a header must call these "
                    "columns 'name' and 'metadata file'",
                    list->file, list->line);
    if (word.size > 0 && !str_eq_nocase(word, str_from(catalog_kind_of(kind)->name)))
        return FAIL(diag, INVALID, "%s:%zu: '%.*s' is neither table nor view", list->file,
                    list->line, STR_ARG(word));
    for (size_t i = 3; i < fields->count && !list->has_header; i++)
        if (fields->at[i].size > 0)
            return FAIL(diag, INVALID,
                        "%s:%zu: '%.*s' is more than a name, a metadata file and a kind: a first "
                        "line must name the columns",
                        list->file, list->line, STR_ARG(fields->at[i]));
    status parsed = read_name(list, fields, &inner, &name);
    if (!is_ok(parsed))
        return FAIL(diag, INVALID, "%s:%zu: %s", list->file, list->line,
                    diag_message(&inner, parsed.code));
    return import_add(list->plan, kind, &name, location, STR(""), diag);
}

/* Records how the columns were interpreted, so that the user can spot a wrong guess (L3). */
static void say_what_was_read(struct list *list, char separator)
{
    const char *between = separator == '\t'  ? "tabs"
                          : separator == ';' ? "semicolons"
                          : separator == ',' ? "commas"
                          : separator == '|' ? "bars"
                                             : "blanks";
    struct buf out;
    buf_init(&out, list->plan->arena, SIZE_MAX);
    buf_printf(&out, "%s: %s between columns", list->file, between);
    if (list->has_header) {
        static const char *const roles[ROLES] = {"namespace", "name", "metadata file", "kind"};
        for (size_t i = 0; i < ROLES; i++)
            if (list->column_of[i] >= 0)
                buf_printf(&out, ", %s from '%.*s'", roles[i], STR_ARG(list->title[i]));
    } else {
        buf_str(&out, STR(", which are name, metadata file and kind"));
    }
    list->plan->read_as = buf_view(&out);
}

static status read_line(struct list *list, struct str line, struct diag *diag)
{
    struct line_fields fields;
    bool is_first = list->plan->read_as.size == 0;
    if (is_first && !list->has_header && is_header(list, line))
        return OK;
    char separator = list->separator;
    if (separator != 0)
        split(list->plan->arena, line, separator, &fields);
    else
        separator = separator_of(list->plan->arena, line, &fields);
    if (str_starts(fields.at[0], STR("#"))) /* a spreadsheet put quotes around the comment */
        return OK;
    TRY(add_object(list, &fields, diag));
    if (is_first)
        say_what_was_read(list, separator);
    return OK;
}

/* Spreadsheets save ";;;" for an empty row. */
static bool is_empty(struct str line)
{
    for (size_t i = 0; i < line.size; i++)
        if (memchr(" \t;,|\"", line.data[i], 6) == NULL)
            return false;
    return true;
}

static status read_lines(struct list *list, struct str text, struct diag *diag)
{
    struct str line;
    for (list->line = 1; str_split(&text, '\n', &line); list->line++) {
        struct str bare = trimmed(line);
        if (is_empty(bare) || bare.data[0] == '#')
            continue;
        if (bare.size == 5 && str_starts(bare, STR("sep="))) { /* for spreadsheets */
            list->separator = bare.data[4];
            continue;
        }
        struct diag inner = {.count = 0};
        status result = read_line(list, line, &inner);
        bool may_be_title = list->plan->read_as.size == 0 && !list->has_header;
        if (!is_ok(result) && (!may_be_title || result.code == STATUS_NOMEM)) {
            *diag = inner;
            return result;
        }
        if (!is_ok(result) && is_ok(list->pending)) {
            list->pending = result;
            list->pending_diag = inner;
        }
        if (!is_ok(list->pending) && !may_be_title)
            break;
    }
    if (!is_ok(list->pending))
        *diag = list->pending_diag;
    return list->pending;
}

status import_from_list(struct import_plan *plan, const char *file, struct diag *diag)
{
    struct list list = {.plan = plan, .file = file, .pending = OK, .column_of = {-1, 0, 1, 2}};
    struct arena arena;
    struct str text;
    arena_init(&arena, allocator_heap(), SIZE_MAX);
    status result = import_read_text(&arena, file, diag, &text);
    if (is_ok(result))
        result = read_lines(&list, text, diag);
    arena_deinit(&arena);
    return result;
}

status import_write_list(const struct import_plan *plan, const char *file, struct diag *diag)
{
    bool to_stdout = strcmp(file, "-") == 0;
    FILE *stream = to_stdout ? stdout : fopen(file, "we");
    if (stream == NULL)
        return FAIL(diag, INVALID, "could not write %s: %s", file, strerrordesc_np(errno));
    for (size_t i = 0; i < plan->count; i++) {
        const struct import_item *item = &plan->items[i];
        /* Objects that were not tried, because no answers came, have no location. They would make
         * the list invalid. */
        if (item->outcome != IMPORT_FAILED && item->location.size > 0)
            fprintf(stream, "%.*s\t%.*s\t%s\n", STR_ARG(item->target), STR_ARG(item->location),
                    catalog_kind_of(item->kind)->name);
    }
    bool broken = ferror(stream) != 0;
    if (to_stdout ? fflush(stream) != 0 : fclose(stream) != 0)
        broken = true;
    return broken ? FAIL(diag, IO, "could not write all of %s", file) : OK;
}
