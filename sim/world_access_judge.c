/* SPDX-License-Identifier: Apache-2.0 */
/*
 * world_access_judge.c - the log and the answers against the rules of world_access.h.
 *
 * The trace of an entry names its request. The rows of the entry say whether it is a change or only
 * the record of a refusal. The model says which of the two it must be.
 */
#include "base/json.h"
#include "sim/world_access_internal.h"
#include "state/kv/keys.h"

#include <inttypes.h>

#define BREAKS(rule, try, text, number)                                                            \
    world_fail(world, rule, "try %td of %s: " text, (try) - world->access->tries,                  \
               deed_subject((try)->deed->actor), number)

/* --- the model --- */

static uint32_t bit_of(enum fact fact, uint32_t user)
{
    return UINT32_C(1) << (fact < FACT_TOKEN ? fact : fact + user * (FACTS - FACT_TOKEN));
}

static bool has(uint32_t facts, enum fact fact, uint32_t user)
{
    return (facts & bit_of(fact, user)) != 0;
}

bool deed_fact_holds(const struct access_model *model, enum fact fact, uint32_t user)
{
    return has(model->states[model->newest].facts, fact, user);
}

/* The place of the state that holds after the entry. */
static size_t place_of(const struct access_model *model, uint64_t index)
{
    size_t at = model->newest;
    while (model->states[at].index > index)
        at--;
    return at;
}

static bool is_known(uint32_t facts, uint32_t user)
{
    return user == USER_OF_PROVIDER || has(facts, FACT_TOKEN, user);
}

static int answer_to_set(uint32_t facts, const struct deed *deed)
{
    if (deed->actor != ADMINISTRATOR)
        return is_known(facts, deed->actor) ? 403 : 401;
    if (deed->fact == FACT_INITIALIZED && has(facts, FACT_INITIALIZED, 0))
        return 401;
    if (deed->fact == FACT_TOKEN && !deed->value && !has(facts, FACT_TOKEN, deed->user))
        return 404;
    return 200;
}

/* What the grants say to the user's own request. */
static int answer_by_grants(uint32_t facts, const struct deed *deed)
{
    uint32_t user = deed->user;
    bool by_role = has(facts, FACT_MEMBER, user) && has(facts, FACT_ROLE_GRANTED, 0);
    if (user == USER_OF_TENANT && !has(facts, FACT_IN_TENANT, 0))
        return 404;
    if (deed->way == WAY_VIEW)
        return by_role ? 200 : 404;
    if (!(by_role || has(facts, FACT_GRANTED, user)) || has(facts, FACT_HIDDEN, user))
        return 404;
    return deed->kind == DEED_COMMIT && has(facts, FACT_FORBIDDEN, user) ? 403 : 200;
}

/* The HTTP status of a request that has not happened before. */
static int answer_to(uint32_t facts, const struct deed *deed)
{
    if (deed->kind == DEED_SET)
        return answer_to_set(facts, deed);
    if (deed_is_work(deed)) /* A6: the owner needs no token, and the switch does not count */
        return answer_by_grants(facts, deed) == 200 ? 200 : 403;
    if (!has(facts, FACT_ON, 0))
        return has(facts, FACT_PREPARED, 0) ? 200 : 404;
    return is_known(facts, deed->user) ? answer_by_grants(facts, deed) : 401;
}

static int answer_at(const struct access_model *model, uint64_t index, const struct deed *deed)
{
    return answer_to(model->states[place_of(model, index)].facts, deed);
}

/* --- the log --- */

struct rows {
    bool has_change; /* a row outside the audit log */
    size_t records;
    struct kv_write record; /* the last of them */
};

static struct rows rows_of(struct kv_payload payload)
{
    struct key records = key_access(KEY_ACCESS_AUDIT);
    struct key head = key_access(KEY_ACCESS_AUDIT_HEAD);
    struct rows rows = {.records = 0};
    struct kv_write write;
    bool found = true;
    while (is_ok(kv_payload_next(&payload, NULL, &write, &found)) && found) {
        bool is_record = str_starts(write.key, key_str(&records));
        rows.has_change |= !is_record && !str_eq(write.key, key_str(&head));
        if (is_record && !write.is_delete) {
            rows.records++;
            rows.record = write;
        }
    }
    return rows;
}

static bool says(const struct json *record, const char *name, struct str wanted)
{
    struct str text = {"", 0};
    return json_as_str(json_get(record, name), &text) && str_eq(text, wanted);
}

static bool counts(const struct json *record, const char *name, uint64_t wanted)
{
    uint64_t number = 0;
    return json_as_u64(json_get(record, name), &number) && number == wanted;
}

/* The hash covers the text before the last member: docs/guides/audit-log.md. */
static void chain(struct access_model *model, struct str record)
{
    size_t tail = strlen(",\"hash\":\"\"}") + sizeof(model->hash);
    unsigned char hash[ACCESS_HASH_SIZE];
    record.size -= (size_t)u64_min(tail, record.size);
    if (!is_ok(deed_hash(record, NULL, hash)))
        ASSERT(false);
    for (size_t i = 0; i < sizeof(model->hash); i++)
        model->hash[i] = "0123456789abcdef"[hash[i / 2] >> (i % 2 == 0 ? 4 : 0) & 15];
}

/* A5. Returns the name of a member that is wrong, or NULL. */
static const char *see_record(struct access_model *model, const struct deed_run *run,
                              const struct kv_write *row, const struct json *record)
{
    struct str hash = {model->hash, sizeof(model->hash)};
    model->sequence++;
    if (!counts(record, "sequence", model->sequence) ||
        key_read_u64(row->key, key_access(KEY_ACCESS_AUDIT).size) != model->sequence)
        return "sequence";
    if (!counts(record, "index", run->index))
        return "index";
    if (!says(record, "user", str_from(deed_subject(run->try->deed->actor))))
        return "user";
    if (deed_is_work(run->try->deed) &&
        !says(record, "owner", str_from(deed_subject(run->try->deed->user))))
        return "owner";
    if (!says(record, "outcome", str_from(run->http == 200 ? "ok" : "denied")))
        return "outcome";
    if (!says(record, "previous", hash))
        return "previous";
    chain(model, row->value);
    return says(record, "hash", hash) ? NULL : "hash";
}

static void check_record(struct world *world, const struct deed_run *run, const struct rows *rows)
{
    struct access_model *model = &world->access->model;
    const struct deed *deed = run->try->deed;
    bool needs_one =
        deed->kind == DEED_SET ? deed->fact != FACT_PREPARED : deed_fact_holds(model, FACT_ON, 0);
    struct json_limits limits = json_limits_document();
    const struct json *record = NULL;
    struct arena arena;
    if (rows->records != (needs_one ? 1 : 0))
        BREAKS("access-A5", run->try, "its entry has %zu audit records", rows->records);
    if (!needs_one)
        return;
    arena_init(&arena, allocator_heap(), 1 << 20);
    const char *wrong = is_ok(json_parse(&arena, rows->record.value, &limits, NULL, &record))
                            ? see_record(model, run, &rows->record, record)
                            : "form";
    arena_deinit(&arena);
    if (wrong != NULL)
        BREAKS("access-A5", run->try, "its audit record has a wrong %s", wrong);
}

static void see_change(struct world *world, const struct deed_run *run)
{
    struct access_model *model = &world->access->model;
    struct deed *deed = run->try->deed;
    if (run->http != 200)
        BREAKS(deed_is_work(deed) ? "access-A6" : "access-A1", run->try,
               "it is in the log, and the model answers %d", run->http);
    if (deed->index != 0)
        BREAKS("access-A1", run->try, "it has happened at entry %" PRIu64 " already", deed->index);
    if (run->try->has_failed)
        BREAKS("failed-happened", run->try, "it was said not to happen, and is entry %" PRIu64,
               run->index);
    run->try->has_happened = true;
    deed->index = run->index;
    world->result->rare[SIM_RARE_WORLD_ACCESS_FOR_OWNER] += deed_is_work(deed);
    if (deed->kind != DEED_SET)
        return;
    uint32_t facts = model->states[model->newest++].facts;
    uint32_t bit = bit_of(deed->fact, deed->user);
    model->states[model->newest].index = run->index;
    model->states[model->newest].facts = deed->value ? facts | bit : facts & ~bit;
}

static void see_refusal(struct world *world, const struct deed_run *run)
{
    const struct deed *deed = run->try->deed;
    if (deed->index != 0)
        BREAKS("access-A4", run->try, "it is refused, and has happened at entry %" PRIu64,
               deed->index);
    world->result->rare[SIM_RARE_WORLD_ACCESS_OWNER_REFUSED] += deed_is_work(deed);
    if ((deed->actor == ADMINISTRATOR && !deed_is_work(deed)) ||
        (run->http != 403 && run->http != 404))
        BREAKS("access-A2", run->try, "it lacks a privilege, and the model answers %d", run->http);
    if (deed->kind != DEED_COMMIT)
        return;
    world->result->rare[SIM_RARE_WORLD_ACCESS_IN_FLIGHT] +=
        answer_at(&world->access->model, run->committed, deed) == 200;
    world->result->rare[SIM_RARE_WORLD_ACCESS_FORWARDED] += run->is_forwarded;
}

void world_access_committed(struct world *world, uint64_t index, struct kv_payload payload)
{
    struct world_access *access = world->access;
    struct rows rows = rows_of(payload);
    uint64_t number;
    if (payload.trace.bytes[0] != 'A') {
        if (rows.records != 0)
            world_fail(world, "access-A5", "entry %" PRIu64 " has a record and no caller", index);
        return;
    }
    memcpy(&number, payload.trace.bytes + 1, sizeof(number));
    if (number >= access->run_count)
        world_fail(world, "log", "entry %" PRIu64 " is of a request that nobody made", index);
    struct deed_run *run = &access->runs[number];
    if (run->index != 0 || run->is_answered)
        BREAKS("access-A1", run->try, "it was over before its entry %" PRIu64, index);
    run->index = index;
    run->http = answer_at(&access->model, index, run->try->deed);
    if (rows.has_change)
        see_change(world, run);
    else
        see_refusal(world, run);
    check_record(world, run, &rows);
}

/* --- answers --- */

/* Whether a request gets this answer in this state, and writes nothing. */
static bool is_quiet_answer(uint32_t facts, const struct deed *deed, int http)
{
    if (answer_to(facts, deed) != http)
        return false;
    if (deed_is_work(deed)) /* without access control a refusal has no record */
        return http != 200 && !has(facts, FACT_ON, 0);
    return http != 200 ||
           (deed->kind == DEED_SET && has(facts, deed->fact, deed->user) == deed->value);
}

/* A2, for an answer without an entry. Returns the first index that explains it. */
static uint64_t explain(struct world *world, const struct deed_try *try, int http)
{
    const struct access_model *model = &world->access->model;
    for (size_t at = place_of(model, try->begun); at <= model->newest; at++)
        if (is_quiet_answer(model->states[at].facts, try->deed, http))
            return model->states[at].index;
    BREAKS("access-A2", try, "nothing explains its answer %d", http);
}

/* A repeat that is answered from the record of its key. */
static void see_repeat(struct world *world, const struct deed_try *try)
{
    const struct access_model *model = &world->access->model;
    bool is_revoked = true;
    for (size_t at = place_of(model, try->begun); at <= model->newest; at++)
        is_revoked &= answer_to(model->states[at].facts, try->deed) != 200;
    world->result->rare[SIM_RARE_WORLD_ACCESS_REPEATED] += is_revoked;
}

/* Returns the index that the answer shows. */
static uint64_t judge_quiet(struct world *world, const struct deed_try *try, int http)
{
    const struct deed *deed = try->deed;
    if (http == 200 && deed->key != 0 && deed->index != 0) {
        see_repeat(world, try);
        return deed->index;
    }
    bool lacks_privilege = deed->actor != ADMINISTRATOR && (http == 403 || http == 404);
    if (lacks_privilege && deed->index != 0 && deed->index <= try->begun)
        BREAKS("access-A4", try, "it has happened, and its repeat gets %d", http);
    uint64_t index = explain(world, try, http);
    if (lacks_privilege)
        BREAKS("access-A5", try, "its refusal %d has no audit record", http);
    return index;
}

void deed_judge_answer(struct world *world, struct deed_try *try, struct deed_run *run,
                       status result)
{
    struct access_model *model = &world->access->model;
    int http = status_http(result.code);
    if (run == NULL) {
        try->has_failed = status_class_of(result.code) == CLASS_RETRY;
        if (try->has_failed && try->has_happened)
            BREAKS("failed-happened", try, "it has happened, and its answer is %d", http);
        return;
    }
    if (run->index != 0 && run->http != http)
        BREAKS("access-A2", try, "its answer %d is not that of its entry", http);
    uint64_t index = run->index != 0 ? run->index : judge_quiet(world, try, http);
    model->acked = u64_max(model->acked, index);
    if (http == 200 && try->deed->kind == DEED_COMMIT && deed_fact_holds(model, FACT_ON, 0))
        world->result->rare[SIM_RARE_WORLD_ACCESS_COMMIT]++;
}

/* A3 */
void deed_judge_read(struct world *world, const struct deed_call *call, uint64_t index,
                     status result)
{
    struct access_model *model = &world->access->model;
    const struct raft *raft = replica_raft(world->node[call->slot].replica);
    int http = status_http(result.code);
    if (index < call->try->begun)
        BREAKS("access-A3", call->try, "its read does not show entry %" PRIu64, call->try->begun);
    if (http != answer_at(model, index, call->try->deed))
        BREAKS("access-A3", call->try, "its read gets %d, and the model answers otherwise", http);
    if (call->read.consistency != NODE_LINEARIZABLE)
        return;
    model->acked = u64_max(model->acked, index);
    world->result->rare[SIM_RARE_WORLD_ACCESS_READ] +=
        http != 200 && raft_role(raft) != RAFT_LEADER;
}
