/* SPDX-License-Identifier: Apache-2.0 */
/*
 * input.c - checks a task's input against the fields that its kind declares.
 *
 * The command line and policies write all values as text, so numbers and flags may be texts. A null
 * counts as a missing field, except in the name of a table or a namespace: there it would widen the
 * work to more tables.
 */
#include "state/jobs/input.h"

#include "base/property.h"
#include "base/suggest.h"
#include "state/jobs/kinds.h"

enum { SHOWN_MAX = 100, REAL_BYTES_MAX = 32 };

_Static_assert(JOBS_KINDS <= 64, "a set of kinds is one word");

/* --- types --- */

static bool is_text(const struct json *value)
{
    return json_is_null(value) || json_is(value, JSON_STRING);
}

static bool is_name(const struct json *value)
{
    struct str text;
    return json_as_str(value, &text) && text.size > 0;
}

static bool is_levels(const struct json *value)
{
    bool is_valid = json_is(value, JSON_ARRAY);
    const struct json *level;
    for (struct json_iter iter = json_iter(value); is_valid && json_next(&iter, NULL, &level);)
        is_valid = json_is(level, JSON_STRING);
    return is_valid;
}

static bool is_names(const struct json *value)
{
    return is_text(value) || is_levels(value);
}

static bool is_flag(const struct json *value)
{
    struct str text;
    bool flag = false;
    if (json_as_str(value, &text))
        return property_is_true(text) || str_eq_nocase(text, STR("false"));
    return json_is_null(value) || json_as_bool(value, &flag);
}

static bool is_number(const struct json *value)
{
    uint64_t number = 0;
    return json_is_null(value) || property_as_u64(value, &number);
}

/* Programs say "all snapshots" with a huge number, so the future as such is allowed. But a date of
 * the years 2010 to 2099 in micro- or nanoseconds is a mistake, and would mean "all" too. */
static bool is_time(const struct json *value)
{
    const uint64_t first_ms = UINT64_C(1262304000000), end_ms = UINT64_C(4102444800000);
    uint64_t number = 0;
    if (!property_as_u64(value, &number))
        return json_is_null(value);
    for (uint64_t unit = 1000; unit <= 1000000; unit *= 1000)
        if (number / unit >= first_ms && number / unit < end_ms)
            return false;
    return number <= INT64_MAX;
}

static bool is_real(const struct json *value)
{
    struct str text;
    double number = 0;
    if (!json_as_str(value, &text))
        return json_is_null(value) || json_as_double(value, &number);
    bool is_valid = text.size > 0 && text.size < REAL_BYTES_MAX;
    for (size_t i = 0; is_valid && i < text.size; i++)
        is_valid = str_find(STR("0123456789.eE+-"), text.data[i]) >= 0;
    return is_valid;
}

static bool is_object(const struct json *value)
{
    return json_is_null(value) || json_is(value, JSON_OBJECT);
}

static bool is_filter(const struct json *value)
{
    bool flag = false;
    return is_text(value) || is_object(value) || json_as_bool(value, &flag);
}

#define MUST_BE_text "a string"
#define MUST_BE_name "a string that is not empty"
#define MUST_BE_levels "an array of strings, such as [\"shop\"]"
#define MUST_BE_names "an array of names, or a string with commas between them"
#define MUST_BE_flag "true or false"
#define MUST_BE_number "a whole number from 0 on"
#define MUST_BE_time "a point in time in milliseconds since 1970, such as 1767225600000"
#define MUST_BE_real "a number"
#define MUST_BE_object "an object"
#define MUST_BE_filter "a condition, as a string or as an expression of Iceberg's REST protocol"

/* --- fields --- */

struct input_field {
    uint64_t kinds;
    const char *name;
    bool (*is_valid)(const struct json *value); /* NULL: the field is refused */
    const char *words;                          /* what it must be, or why it is refused */
};
#define OF(id) (UINT64_C(1) << JOBS_KIND_##id)
#define OF_ALL UINT64_MAX
/* The offloaded kinds are the last rows of kinds.def, and the import is the first of them. */
#define OF_OFFLOADED (OF_ALL << JOBS_KIND_IMPORT)
#define ENGINE_OF_AN_EXPIRY                                                                        \
    "The files of an expiry are found after its task has ended. Name their queue in a policy of "  \
    "the type snapshot-expiry"
static const struct input_field fields[] = {
#define INPUT_FIELD(kinds, name, type, ...) {kinds, name, is_##type, MUST_BE_##type},
#define INPUT_REFUSED(kinds, name, why) {kinds, name, NULL, why},
#include "state/jobs/kinds.def"
};

static bool is_of(const struct input_field *field, const struct jobs_kind *kind)
{
    return (field->kinds >> kind->id & 1) != 0;
}

/* A name that lacks only its end, such as its unit, is as near as one with a wrong letter. */
static const char *nearest_name(const struct jobs_kind *kind, struct str name,
                                unsigned *out_distance)
{
    const char *nearest = fields[0].name;
    *out_distance = UINT32_MAX;
    for (const struct input_field *field = fields; field < fields + COUNTOF(fields); field++) {
        struct str valid = str_from(field->name);
        unsigned distance = suggest_distance(name, valid);
        if (name.size >= 4 && name.size < valid.size &&
            suggest_distance(name, str_slice(valid, 0, name.size)) <= 1)
            distance = (unsigned)u64_min(distance, SUGGEST_DISTANCE_MAX);
        if (is_of(field, kind) && field->is_valid != NULL && distance < *out_distance) {
            *out_distance = distance;
            nearest = field->name;
        }
    }
    return nearest;
}

static status check_field(const struct jobs_kind *kind, struct str name, const struct json *value,
                          bool takes_options, struct diag *diag)
{
    unsigned distance = 0;
    for (const struct input_field *field = fields; field < fields + COUNTOF(fields); field++) {
        if (!is_of(field, kind) || !str_is(name, field->name))
            continue;
        if (field->is_valid == NULL)
            return FAIL(diag, ILLEGAL_ARGUMENT, "The input of %s has no field \"%s\". %s",
                        kind->name, field->name, field->words);
        if (!field->is_valid(value))
            return FAIL(diag, ILLEGAL_ARGUMENT, "In the input of %s, \"%s\" must be %s", kind->name,
                        field->name, field->words);
        return OK;
    }
    const char *nearest = nearest_name(kind, name, &distance);
    if (takes_options && distance > SUGGEST_DISTANCE_MAX)
        return OK;
    return FAIL(diag, ILLEGAL_ARGUMENT,
                "The input of %s has no field \"%.*s\". The nearest valid name is \"%s\"; "
                "docs/reference/task-kinds.md lists all fields",
                kind->name, STR_ARG(str_cut(name, SHOWN_MAX)), nearest);
}

status jobs_input_check(struct str kind, const struct json *input, enum jobs_reader reader,
                        struct diag *diag)
{
    const struct jobs_kind *found = jobs_kind_find(kind);
    const struct json *value;
    struct str name;
    if (found == NULL)
        return OK;
    if (!is_object(input))
        return FAIL(diag, ILLEGAL_ARGUMENT,
                    "The input of %s must be a JSON object, such as {\"warehouse\": \"lake\"}",
                    found->name);
    bool takes_options = reader == JOBS_READ_BY_PROGRAM && found->id == JOBS_KIND_COMPACT;
    for (struct json_iter iter = json_iter(input); json_next(&iter, &name, &value);)
        TRY(check_field(found, name, value, takes_options, diag));
    return OK;
}

status jobs_input_check_work(const struct jobs_work *work, struct arena *arena, struct diag *diag)
{
    struct json_limits limits = json_limits_request();
    const struct json *input = NULL;
    if (work->input.size == 0 || jobs_kind_find(work->kind) == NULL)
        return OK;
    TRY(json_parse(arena, work->input, &limits, diag, &input));
    return jobs_input_check(
        work->kind, input,
        name_rule_is_own_queue(work->queue) ? JOBS_READ_BY_TARN : JOBS_READ_BY_PROGRAM, diag);
}
