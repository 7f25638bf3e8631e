/* SPDX-License-Identifier: Apache-2.0 */
/*
 * questions.c - who the caller is, which grants there are, and why somebody may or may not do
 * something.
 *
 * Q1  A caller learns about the grants of others only on objects on which it has `grant` or
 *     `audit`. This includes the grants above these objects, since they hold there.
 */
#include "state/access/manage.h"
#include "state/access/rows.h"

enum { MAY_ASK = PRIVILEGE_GRANT | PRIVILEGE_AUDIT };

void access_whoami(const struct access_context *access, struct buf *answer)
{
    struct json_writer w;
    json_writer_init(&w, answer);
    jw_object(&w);
    jw_key(&w, "user");
    if (access->is_enforced)
        jw_str(&w, access->user);
    else
        jw_null(&w);
    jw_put_cstr(&w, "proof",
                access_proof_name(access->is_enforced ? access->caller->proof : PROOF_NONE));
    jw_put_array(&w, "subjects");
    for (size_t i = 0; i < access->subject_count; i++)
        jw_str(&w, access->subjects[i].name);
    jw_end(&w);
    if (access->is_enforced && access->caller->unknown_groups.size > 0)
        jw_put_str(&w, "unknown-groups", access->caller->unknown_groups);
    condition_write_time(&w, "expires", access->expires_ms);
    jw_end(&w);
}

/* Q1. `audit` shows no tables, but it does show the grants on them. */
static status need_to_ask(struct access_context *access, const struct access_object *object)
{
    struct access_held held;
    TRY(access_held(access, object, &held));
    if ((held.privileges & MAY_ASK) == 0)
        return access_need(access, object, MAY_ASK);
    return object->exists ? OK : access__missing(access, object);
}

/* --- the list of grants --- */

struct listing {
    struct json_writer grants;
    struct json_writer managed;
    bool has_all; /* the caller may ask about everything that is listed */
    struct access_context scratch;
};

static status list_row(struct access_context *access, void *user, struct str subject,
                       const struct access_object *on, struct grant_row *row)
{
    struct listing *listing = user;
    struct access_held held = {.privileges = MAY_ASK};
    struct statement statement;
    bool is_shown = listing->has_all;
    if (!on->exists)
        return OK;
    if (!is_shown) {
        arena_rewind(listing->scratch.catalog.arena, 64 << 10);
        TRY(access_held(&listing->scratch, on, &held));
        is_shown = (held.privileges & MAY_ASK) != 0;
    }
    if (!is_shown && access__subjects_have(access, subject))
        TRY(access_sees(&listing->scratch, on, &is_shown));
    if (is_shown && subject.size == 0)
        access__object_write(&listing->managed, on);
    while (is_shown && access__grant_next(row, &statement))
        access__statement_write(&listing->grants, subject, on, &statement);
    return OK;
}

static status list_rows(struct access_context *access, const struct access_object *object,
                        struct str subject, struct listing *listing)
{
    struct access_held held;
    struct arena arena;
    TRY(access_held(access, object, &held));
    listing->has_all = (held.privileges & MAY_ASK) != 0;
    bool asks_about_others = subject.size > 0 && !access__subjects_have(access, subject);
    if (listing->has_all || asks_about_others)
        TRY(need_to_ask(access, object));
    else
        TRY(access_need(access, object, 0));
    arena_init(&arena, access->catalog.arena->allocator, 64 << 20);
    listing->scratch = *access;
    listing->scratch.catalog.arena = &arena;
    status result = access__grants_each(access, object, subject, list_row, listing);
    arena_deinit(&arena);
    return result;
}

static status read_other(struct access_context *access, const struct json *body, struct str *out)
{
    bool found = false;
    *out = STR("");
    TRY(json_opt_str(body, "subject", "the request", access->catalog.diag, out, &found));
    return found ? access__subject_read(access, *out, out) : OK;
}

status access_list(struct access_context *access, const struct json *body, struct buf *answer)
{
    struct access_object object = *ACCESS_THE_SERVER;
    struct listing listing = {.has_all = false};
    struct str subject = {"", 0};
    struct buf managed;
    if (!json_is_null(json_get(body, "on")))
        TRY(access__object_read(access, json_get(body, "on"), &object));
    TRY(read_other(access, body, &subject));
    buf_init(&managed, access->catalog.arena, SIZE_MAX);
    json_writer_init(&listing.managed, &managed);
    json_writer_init(&listing.grants, answer);
    jw_array(&listing.managed);
    jw_object(&listing.grants);
    jw_put_array(&listing.grants, "grants");
    TRY(list_rows(access, &object, subject, &listing));
    jw_end(&listing.managed);
    jw_end(&listing.grants);
    TRY(buf_finish(&managed, "the managed namespaces", access->catalog.diag));
    jw_put_raw(&listing.grants, "managed", buf_view(&managed));
    jw_end(&listing.grants);
    return OK;
}

/* --- one privilege on one object --- */

struct question {
    struct access_object object;
    uint32_t privilege;
    struct json_writer w;
    struct buf reason; /* names the first grant */
};

static status read_question(struct access_context *access, const struct json *body,
                            struct buf *answer, struct question *out)
{
    struct str name = {"", 0};
    TRY(json_need_str(body, "privilege", "the request", access->catalog.diag, &name));
    TRY(access__object_read(access, json_get(body, "on"), &out->object));
    /* A privilege of an object above may be asked for, too. */
    if (!is_ok(privilege_read(name, out->object.kind, NULL, &out->privilege)))
        TRY(privilege_read(name, ACCESS_SERVER, access->catalog.diag, &out->privilege));
    buf_init(&out->reason, access->catalog.arena, SIZE_MAX);
    json_writer_init(&out->w, answer);
    jw_object(&out->w);
    jw_put_array(&out->w, "grants");
    return OK;
}

static void write_if_relevant(void *user, struct str subject, const struct access_object *on,
                              const struct statement *statement)
{
    struct question *question = user;
    uint32_t stopped =
        question->privilege == PRIVILEGE_MODIFY ? PRIVILEGE_WRITE : question->privilege;
    uint32_t relevant =
        statement->privileges & (statement->forbids ? privileges_included(stopped)
                                                    : privileges_including(question->privilege));
    if (relevant == 0)
        return;
    access__statement_write(&question->w, subject, on, statement);
    if (statement->forbids || question->reason.size > 0)
        return;
    buf_printf(&question->reason, "%.*s has ", STR_ARG(subject));
    privileges_text(&question->reason, relevant & (0u - relevant));
    buf_str(&question->reason, STR(" on "));
    access__object_text(&question->reason, on);
}

/* Makes a context for a client with this subject, these groups and this address. */
static status pretend(struct access_context *access, const struct json *body, struct str subject,
                      struct access_caller *caller, struct access_context *out)
{
    const struct json *groups = json_get(body, "groups");
    size_t count = json_size(groups);
    struct str *names = ARENA_ARRAY(access->catalog.arena, struct str, count + 2);
    bool found = false;
    if (count > ACCESS_GROUPS_MAX || (!json_is_null(groups) && !json_is(groups, JSON_ARRAY)))
        return FAIL(access->catalog.diag, INVALID, "\"groups\" is an array of at most %d groups",
                    ACCESS_GROUPS_MAX);
    if (names == NULL)
        return NO_MEMORY(access->catalog.diag);
    for (size_t i = 0; i < count; i++) {
        struct str name = {"", 0};
        (void)json_as_str(json_at(groups, i), &name);
        if (!str_starts(name, STR("group:")))
            name = arena_printf(access->catalog.arena, "group:%.*s", STR_ARG(name));
        TRY(access__subject_read(access, name, &names[i + 2]));
    }
    names[0] = subject;
    names[1] = STR("everyone");
    TRY(json_opt_str(body, "address", "the request", access->catalog.diag, &caller->address,
                     &found));
    *out = *access;
    out->caller = caller;
    out->user = subject;
    size_t skipped = str_eq(names[0], names[1]) ? 1 : 0;
    return access__subjects_collect(out, names + skipped, count + 2 - skipped);
}

status access_explain(struct access_context *access, const struct json *body, struct buf *answer)
{
    struct access_caller other = {.address = access->caller->address};
    struct access_context asked = *access;
    struct question question;
    struct access_held held;
    struct str subject = {"", 0};
    TRY(read_question(access, body, answer, &question));
    TRY(read_other(access, body, &subject));
    bool has_more = json_size(json_get(body, "groups")) > 0 || json_get(body, "address") != NULL;
    if (has_more || (subject.size > 0 && !str_eq(subject, access->user))) {
        TRY(need_to_ask(access, &question.object));
        TRY(pretend(access, body, subject.size > 0 ? subject : access->user, &other, &asked));
    } else {
        TRY(access_need(access, &question.object, 0));
    }
    TRY(access__decide_each(&asked, &question.object, write_if_relevant, &question));
    TRY(access_held(&asked, &question.object, &held));
    bool is_allowed = (held.privileges & question.privilege) != 0;
    if (!is_allowed) {
        buf_clear(&question.reason);
        access__reason(&question.reason, &asked, &question.object, question.privilege, &held);
        if (asked.caller->unknown_groups.size > 0)
            buf_printf(&question.reason, " (%.*s)", STR_ARG(asked.caller->unknown_groups));
    }
    jw_end(&question.w);
    jw_put_bool(&question.w, "allowed", is_allowed);
    jw_put_str(&question.w, "reason", buf_view(&question.reason));
    jw_end(&question.w);
    return OK;
}

struct level {
    struct question *question;
    struct access_object on;
};

static status who_row(struct access_context *access, struct level *level, struct str subject,
                      struct grant_row *row)
{
    const struct question *question = level->question;
    struct statement statement;
    bool is_managed = false;
    bool is_keys = question->object.kind == ACCESS_KEYS;
    if (question->privilege == PRIVILEGE_GRANT)
        TRY(access__is_managed(access, &level->on, &is_managed));
    while (access__grant_next(row, &statement)) {
        uint32_t counts = is_managed ? ~(uint32_t)PRIVILEGE_OWN : ~0u;
        if (is_keys && level->on.kind == ACCESS_SERVER)
            counts = ACCESS_REACHES_KEYS;
        else if (is_keys && !access__keys_contain(&level->on, &question->object))
            counts = 0;
        statement.privileges &= statement.forbids ? ~0u : counts;
        write_if_relevant(level->question, subject, &level->on, &statement);
    }
    return OK;
}

static status who_on_level(struct access_context *access, void *user, struct str subject,
                           struct str value)
{
    struct grant_row row;
    TRY(access__grant_open(value, access->catalog.diag, &row));
    return who_row(access, user, subject, &row);
}

static status who_on_keys(struct access_context *access, void *user, struct str subject,
                          const struct access_object *on, struct grant_row *row)
{
    struct level level = {user, *on};
    return access__keys_meet(on, &level.question->object) ? who_row(access, &level, subject, row)
                                                          : OK;
}

status access_who_can(struct access_context *access, const struct json *body, struct buf *answer)
{
    const struct access_object all_keys = {.kind = ACCESS_KEYS, .exists = true};
    struct question question;
    TRY(read_question(access, body, answer, &question));
    TRY(need_to_ask(access, &question.object));
    for (size_t depth = 0; depth <= question.object.depth; depth++) {
        struct level level = {&question, access__above(&question.object, depth)};
        struct key prefix = access__grant_key(&level.on, STR(""));
        TRY(access__each(access, &prefix, who_on_level, &level));
    }
    struct level tenant = {.question = &question};
    TRY(access__tenant_of(access, &question.object, &tenant.on));
    if (tenant.on.exists) {
        struct key prefix = access__grant_key(&tenant.on, STR(""));
        TRY(access__each(access, &prefix, who_on_level, &tenant));
    }
    if (question.object.kind == ACCESS_KEYS)
        TRY(access__grants_each(access, &all_keys, STR(""), who_on_keys, &question));
    jw_end(&question.w);
    jw_end(&question.w);
    return OK;
}
