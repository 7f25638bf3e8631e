/* SPDX-License-Identifier: Apache-2.0 */
/*
 * where.c - a recursive descent parser. Each rule returns its expression as text (see where.h).
 *
 * Deeper nesting than NESTING_MAX is refused, which limits the stack and the depth of the JSON.
 */
#include "table/scan/where.h"

#include "table/iceberg/transform.h"

enum {
    TEXT_BYTES_MAX = 1 << 20,
    MADE_BYTES_MAX = 32 << 20,
    NESTING_MAX = 100,
    SHOWN_CHARACTERS = 40
};

struct where {
    struct arena *arena;
    struct diag *diag;
    struct str rest;
    size_t nesting;    /* AND, OR, NOT and parentheses so far */
    size_t made_bytes; /* Each AND and OR copies both its sides. */
};

/* --- words and signs --- */

static bool is_word(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' ||
           (c & 0x80) != 0;
}

static bool is_digit(struct str text)
{
    return text.size > 0 && text.data[0] >= '0' && text.data[0] <= '9';
}

static bool is_one_of(struct str text, const char *signs)
{
    return text.size > 0 && text.data[0] != '\0' && strchr(signs, text.data[0]) != NULL;
}

static void skip_space(struct where *where)
{
    while (is_one_of(where->rest, " \t\r\n"))
        where->rest = str_from_pos(where->rest, 1);
}

static status expected(struct where *where, const char *what)
{
    skip_space(where);
    struct str near = str_slice(where->rest, 0, lake_utf8_prefix(where->rest, SHOWN_CHARACTERS));
    if (near.size == 0)
        return FAIL(where->diag, ILLEGAL_ARGUMENT, "the condition ends where %s should be", what);
    return FAIL(where->diag, ILLEGAL_ARGUMENT, "the condition needs %s at: %.*s", what,
                STR_ARG(near));
}

static bool take(struct where *where, const char *sign)
{
    skip_space(where);
    if (!str_starts(where->rest, str_from(sign)))
        return false;
    where->rest = str_from_pos(where->rest, strlen(sign));
    return true;
}

static struct str next_word(struct where *where)
{
    size_t size = 0;
    skip_space(where);
    while (size < where->rest.size && is_word(where->rest.data[size]))
        size++;
    return str_slice(where->rest, 0, size);
}

static bool take_word(struct where *where, const char *word)
{
    struct str found = next_word(where);
    if (!str_eq_nocase(found, str_from(word)))
        return false;
    where->rest = str_from_pos(where->rest, found.size);
    return true;
}

/* Reads up to the next quote of this kind. Two quotes stand for one. */
static status take_quoted(struct where *where, char quote, struct buf *out)
{
    ASSERT(where->rest.size > 0 && where->rest.data[0] == quote);
    where->rest = str_from_pos(where->rest, 1);
    for (;;) {
        ptrdiff_t end = str_find(where->rest, quote);
        if (end < 0)
            return FAIL(where->diag, ILLEGAL_ARGUMENT, "the condition lacks a closing %c", quote);
        buf_str(out, str_slice(where->rest, 0, (size_t)end));
        where->rest = str_from_pos(where->rest, (size_t)end + 1);
        if (where->rest.size == 0 || where->rest.data[0] != quote)
            return OK;
        buf_byte(out, quote);
        where->rest = str_from_pos(where->rest, 1);
    }
}

static bool at_quote(struct where *where, const char *quotes)
{
    skip_space(where);
    return is_one_of(where->rest, quotes);
}

static status as_json_string(struct where *where, const struct buf *text, struct str *out)
{
    struct buf json;
    buf_init(&json, where->arena, TEXT_BYTES_MAX * 8);
    json_write_string(&json, buf_view(text));
    *out = buf_view(&json);
    return text->failed != STATUS_OK || json.failed != STATUS_OK ? NO_MEMORY(where->diag) : OK;
}

/* --- columns and values --- */

static status parse_column(struct where *where, struct str *out)
{
    struct buf name;
    buf_init(&name, where->arena, TEXT_BYTES_MAX);
    for (;;) {
        struct str word = next_word(where);
        if (at_quote(where, "\"`"))
            TRY(take_quoted(where, where->rest.data[0], &name));
        else if (word.size == 0 || is_digit(word))
            return expected(where, "a column");
        buf_str(&name, word);
        where->rest = str_from_pos(where->rest, word.size);
        if (!take(where, "."))
            return as_json_string(where, &name, out);
        buf_byte(&name, '.');
    }
}

static bool take_digits(struct where *where, struct buf *out)
{
    bool any = is_digit(where->rest);
    for (; is_digit(where->rest); where->rest = str_from_pos(where->rest, 1))
        buf_byte(out, where->rest.data[0]);
    return any;
}

static bool take_one(struct where *where, const char *signs, struct buf *out)
{
    if (!is_one_of(where->rest, signs))
        return false;
    buf_byte(out, where->rest.data[0]);
    where->rest = str_from_pos(where->rest, 1);
    return true;
}

/* Parses a JSON number: no leading zeros, and digits on both sides of the point. */
static status parse_number(struct where *where, struct str *out)
{
    struct buf number;
    buf_init(&number, where->arena, TEXT_BYTES_MAX);
    skip_space(where);
    (void)take_one(where, "-", &number);
    while (where->rest.size > 1 && where->rest.data[0] == '0' &&
           is_digit(str_from_pos(where->rest, 1)))
        where->rest = str_from_pos(where->rest, 1);
    bool good = take_digits(where, &number);
    if (good && take_one(where, ".", &number))
        good = take_digits(where, &number);
    if (good && take_one(where, "eE", &number)) {
        (void)take_one(where, "+-", &number);
        good = take_digits(where, &number);
    }
    *out = buf_view(&number);
    if (!good || (where->rest.size > 0 && is_word(where->rest.data[0])))
        return expected(where, "a value ('text', a number, TRUE or FALSE)");
    return number.failed != STATUS_OK ? NO_MEMORY(where->diag) : OK;
}

static status parse_text(struct where *where, struct buf *out)
{
    buf_init(out, where->arena, TEXT_BYTES_MAX);
    return at_quote(where, "'") ? take_quoted(where, '\'', out) : expected(where, "a 'text'");
}

static status parse_value(struct where *where, struct str *out)
{
    struct buf text;
    bool is_typed = take_word(where, "date") || take_word(where, "timestamp");
    if (is_typed || at_quote(where, "'")) {
        TRY(parse_text(where, &text));
        return as_json_string(where, &text, out);
    }
    *out = STR("true");
    if (take_word(where, "true"))
        return OK;
    *out = STR("false");
    return take_word(where, "false") ? OK : parse_number(where, out);
}

/* --- tests --- */

static status made(struct where *where, struct str text, struct str *out)
{
    *out = text;
    where->made_bytes += text.size;
    if (where->made_bytes > MADE_BYTES_MAX)
        return FAIL(where->diag, ILLEGAL_ARGUMENT,
                    "a condition with such long lists of values must have fewer ANDs and ORs");
    return text.data == NULL ? NO_MEMORY(where->diag) : OK;
}

static status compare(struct where *where, const char *type, struct str column, struct str value,
                      struct str *out)
{
    return made(where,
                arena_printf(where->arena, "{\"type\":\"%s\",\"term\":%.*s,\"value\":%.*s}", type,
                             STR_ARG(column), STR_ARG(value)),
                out);
}

static status nest(struct where *where)
{
    if (where->nesting++ < NESTING_MAX)
        return OK;
    return FAIL(where->diag, ILLEGAL_ARGUMENT,
                "the condition has more than %d AND, OR, NOT and parentheses; IN takes many values",
                NESTING_MAX);
}

static status negate(struct where *where, struct str *expr)
{
    return made(where,
                arena_printf(where->arena, "{\"type\":\"not\",\"child\":%.*s}", STR_ARG(*expr)),
                expr);
}

static status join(struct where *where, const char *type, struct str right, struct str *left)
{
    TRY(nest(where));
    return made(where,
                arena_printf(where->arena, "{\"type\":\"%s\",\"left\":%.*s,\"right\":%.*s}", type,
                             STR_ARG(*left), STR_ARG(right)),
                left);
}

static status parse_set(struct where *where, struct str column, struct str *out)
{
    struct buf set;
    struct str value;
    buf_init(&set, where->arena, TEXT_BYTES_MAX * 8);
    buf_printf(&set, "{\"type\":\"in\",\"term\":%.*s,\"values\":", STR_ARG(column));
    if (!take(where, "("))
        return expected(where, "( behind IN");
    for (char before = '['; before != ']'; before = take(where, ",") ? ',' : ']') {
        buf_byte(&set, before);
        TRY(parse_value(where, &value));
        buf_str(&set, value);
    }
    buf_str(&set, STR("]}"));
    *out = buf_view(&set);
    if (!take(where, ")"))
        return expected(where, ", or )");
    return set.failed != STATUS_OK ? NO_MEMORY(where->diag) : OK;
}

static status parse_between(struct where *where, struct str column, struct str *out)
{
    struct str low;
    struct str high;
    TRY(parse_value(where, &low));
    if (!take_word(where, "and"))
        return expected(where, "AND between two values");
    TRY(parse_value(where, &high));
    TRY(compare(where, "gt-eq", column, low, out));
    TRY(compare(where, "lt-eq", column, high, &high));
    return join(where, "and", high, out);
}

/* Bounds and partitions can only be compared with the beginning of a text. */
static status parse_like(struct where *where, struct str column, struct str *out)
{
    struct buf pattern;
    struct str value;
    TRY(parse_text(where, &pattern));
    bool is_open = pattern.size > 0 && pattern.data[pattern.size - 1] == '%';
    pattern.size -= is_open;
    for (size_t i = 0; i < pattern.size; i++)
        if (strchr("%_\\", pattern.data[i]) != NULL)
            return FAIL(where->diag, ILLEGAL_ARGUMENT,
                        "LIKE takes the beginning of a text and %%, as 'Os%%'");
    TRY(as_json_string(where, &pattern, &value));
    return compare(where, is_open ? "starts-with" : "eq", column, value, out);
}

static status parse_null(struct where *where, struct str column, struct str *out)
{
    const char *type = take_word(where, "not") ? "not-null" : "is-null";
    if (!take_word(where, "null"))
        return expected(where, "NULL");
    return made(
        where, arena_printf(where->arena, "{\"type\":\"%s\",\"term\":%.*s}", type, STR_ARG(column)),
        out);
}

static status parse_test(struct where *where, struct str *out)
{
    static const char *const signs[][2] = {{"<=", "lt-eq"},  {">=", "gt-eq"}, {"!=", "not-eq"},
                                           {"<>", "not-eq"}, {"<", "lt"},     {">", "gt"},
                                           {"=", "eq"}};
    struct str column;
    struct str value;
    TRY(parse_column(where, &column));
    for (size_t i = 0; i < COUNTOF(signs); i++) {
        if (!take(where, signs[i][0]))
            continue;
        TRY(parse_value(where, &value));
        return compare(where, signs[i][1], column, value, out);
    }
    if (take_word(where, "is"))
        return parse_null(where, column, out);
    bool is_negated = take_word(where, "not");
    if (take_word(where, "in"))
        TRY(parse_set(where, column, out));
    else if (take_word(where, "between"))
        TRY(parse_between(where, column, out));
    else if (take_word(where, "like"))
        TRY(parse_like(where, column, out));
    else
        return expected(where, "=, !=, <, <=, >, >=, IN, BETWEEN, LIKE or IS NULL");
    return is_negated ? negate(where, out) : OK;
}

/* --- expressions --- */

static status parse_or(struct where *where, struct str *out);

static status parse_not(struct where *where, struct str *out)
{
    if (take_word(where, "not")) {
        TRY(nest(where));
        TRY(parse_not(where, out));
        return negate(where, out);
    }
    if (!take(where, "("))
        return parse_test(where, out);
    TRY(nest(where));
    TRY(parse_or(where, out));
    return take(where, ")") ? OK : expected(where, "AND, OR or )");
}

static status parse_and(struct where *where, struct str *out)
{
    struct str right;
    TRY(parse_not(where, out));
    while (take_word(where, "and")) {
        TRY(parse_not(where, &right));
        TRY(join(where, "and", right, out));
    }
    return OK;
}

static status parse_or(struct where *where, struct str *out)
{
    struct str right;
    TRY(parse_and(where, out));
    while (take_word(where, "or")) {
        TRY(parse_and(where, &right));
        TRY(join(where, "or", right, out));
    }
    return OK;
}

status scan_where_parse(struct arena *arena, struct str text, struct diag *diag,
                        const struct json **out)
{
    struct where where = {.arena = arena, .diag = diag, .rest = text};
    struct str json;
    if (text.size > TEXT_BYTES_MAX || !str_is_utf8(text))
        return FAIL(diag, ILLEGAL_ARGUMENT, "a condition must be UTF-8 text of at most %d KiB",
                    TEXT_BYTES_MAX >> 10);
    TRY(parse_or(&where, &json));
    skip_space(&where);
    if (where.rest.size > 0)
        return expected(&where, "AND, OR or its end");
    return json_parse_exactly(arena, json, diag, out);
}
