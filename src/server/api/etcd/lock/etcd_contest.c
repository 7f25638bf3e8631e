/* SPDX-License-Identifier: Apache-2.0 */
/*
 * etcd_contest.c - Lock and Campaign: enter, wait for the key before, look again.
 *
 * Each step is a unary call with the client's privileges. A call that ends without the lock deletes
 * its key. The call also watches its own key, so it ends as soon as its lease does.
 */
#include "server/api/etcd/lock/etcd_contest.h"

enum { DEFAULT_TTL = 60, TRIES_MAX = 3, WATCH_OWN = 1, WATCH_BEFORE };
enum step { BEGIN, GRANT, ENTER, PROCLAIM, LOOK, WAIT, LEAVE };

struct contest {
    enum step step;
    int tries;
    struct etcd_contest_request request;
    struct contender contender;
    struct etcd_watchers watchers;
    bool has_news;
    bool may_delete;           /* it is sure that no earlier call has got the lock with this key */
    struct grpc_error failure; /* LEAVE: the answer */
};

static enum grpc_code code_of(enum grpc_code code)
{
    bool is_kept = code == GRPC_UNAVAILABLE || code == GRPC_UNAUTHENTICATED ||
                   code == GRPC_DEADLINE_EXCEEDED || code == GRPC_OK;
    return is_kept ? code : GRPC_UNKNOWN;
}

void etcd_contest_fail(struct etcd_stream *stream)
{
    etcd_stream_finish(stream, code_of(stream->answer.code), stream->answer.text);
}

/* Every step may be repeated. */
static void ask(struct etcd_stream *stream, enum step step)
{
    struct contest *contest = stream->state;
    struct contender *contender = &contest->contender;
    struct contest_txn txn;
    contest->step = step;
    if (step == GRANT) {
        etcd_stream_call(stream, etcd_lease_grant,
                         &(const struct keyspace_lease){.ttl = DEFAULT_TTL});
        return;
    }
    if (step == ENTER)
        contest_enter(contender, contest->request.value, &txn);
    else if (step == LOOK)
        contest_look(contender, &txn);
    else
        contest_change(contender, step == PROCLAIM ? &contest->request.value : NULL, &txn);
    etcd_stream_call(stream, etcd_txn, &txn.txn);
}

static void leave(struct etcd_stream *stream, enum grpc_code code, struct str text)
{
    struct contest *contest = stream->state;
    const char *copy = arena_copy(stream->exchange->arena, text).data;
    contest->failure = (struct grpc_error){code, copy == NULL ? "" : copy};
    if (contest->may_delete)
        ask(stream, LEAVE);
    else
        etcd_stream_finish(stream, code, text);
}

static void enter(struct etcd_stream *stream)
{
    struct contest *contest = stream->state;
    if (contender_init(&contest->contender, contest->request.name, contest->request.lease,
                       stream->exchange->arena))
        ask(stream, ENTER);
    else
        etcd_stream_fail(stream, (status){STATUS_NOMEM});
}

static void begin(struct etcd_stream *stream)
{
    struct contest *contest = stream->state;
    struct etcd_contest_request *request = &contest->request;
    if (!etcd_stream_receive(stream, request))
        return;
    request->name = arena_copy(stream->exchange->arena, request->name);
    request->value = arena_copy(stream->exchange->arena, request->value);
    if (request->name.data == NULL || request->value.data == NULL)
        etcd_stream_fail(stream, (status){STATUS_NOMEM});
    else if (request->lease == 0)
        ask(stream, GRANT);
    else
        enter(stream);
}

/* --- waiting --- */

static void on_watch(struct etcd_stream *stream, struct watch_response *response)
{
    struct contest *contest = stream->state;
    if (response->created && response->canceled)
        contest->failure = (struct grpc_error){GRPC_UNKNOWN, response->cancel_reason.data};
    contest->has_news |= response->events.count > 0 || response->canceled;
}

static void wait_for(struct etcd_stream *stream, struct str key, int64_t revision)
{
    struct contest *contest = stream->state;
    struct etcd_watchers *watchers = &contest->watchers;
    struct watch_create watch = {.key = key,
                                 .start_revision = revision + 1,
                                 .filters = 1 << WATCH_PUT,
                                 .watch_id = WATCH_BEFORE};
    etcd_watchers_open(watchers, stream, on_watch);
    watch_cancel(&watchers->all, WATCH_BEFORE);
    watch_cancel(&watchers->all, WATCH_OWN);
    contest->has_news = false;
    contest->step = WAIT;
    etcd_watchers_create(watchers, &watch);
    watch.key = contest->contender.key;
    watch.watch_id = WATCH_OWN;
    etcd_watchers_create(watchers, &watch);
}

static void win(struct etcd_stream *stream, struct keyspace_header header)
{
    const struct contest *contest = stream->state;
    const struct contender *own = &contest->contender;
    struct etcd_contest_response response = {
        header, {contest->request.name, own->key, own->revision, own->lease}};
    etcd_stream_send(stream, &response);
    etcd_stream_finish(stream, GRPC_OK, STR(""));
}

static void take_place(struct etcd_stream *stream, const struct keyspace_txn_response *answer)
{
    struct contest *contest = stream->state;
    struct contest_place place = contest_place_of(&contest->contender, answer);
    contest->may_delete |=
        place.state == CONTEST_WAITS || (contest->step == ENTER && answer->succeeded);
    if (stream->stop.code != GRPC_OK)
        return;
    switch (place.state) {
    case CONTEST_HOLDS: win(stream, answer->header); break;
    case CONTEST_WAITS: wait_for(stream, place.before, answer->header.revision); break;
    case CONTEST_RETURNED:
        ask(stream, str_eq(place.value, contest->request.value) || contest->request.value.size == 0
                        ? LOOK
                        : PROCLAIM);
        break;
    case CONTEST_LOST:
        etcd_stream_finish(stream, GRPC_UNKNOWN, STR("mutex: session is expired"));
        break;
    }
}

/* --- turns --- */

static void take_answer(struct etcd_stream *stream)
{
    struct contest *contest = stream->state;
    union {
        struct keyspace_lease_response lease;
        struct keyspace_txn_response txn;
    } answer;
    bool is_answered = etcd_stream_answer(stream, &answer);
    contest->tries = is_answered ? 0 : contest->tries + 1;
    if (stream->answer.code == GRPC_UNAVAILABLE && contest->tries < TRIES_MAX) {
        ask(stream, contest->step);
    } else if (contest->step == LEAVE) {
        etcd_stream_finish(stream, contest->failure.code, str_from(contest->failure.message));
    } else if (!is_answered) {
        leave(stream, code_of(stream->answer.code), stream->answer.text);
    } else if (contest->step == GRANT) {
        contest->request.lease = answer.lease.id;
        enter(stream);
    } else if (contest->step == PROCLAIM) {
        ask(stream, LOOK);
    } else {
        take_place(stream, &answer.txn);
    }
}

static void turn(struct etcd_stream *stream)
{
    struct contest *contest = stream->state;
    if (stream->answer.is_new)
        take_answer(stream);
    else if (contest->step == BEGIN)
        begin(stream);
    if (etcd_stream_is_busy(stream))
        return;
    if (contest->step == WAIT)
        etcd_watchers_deliver(&contest->watchers);
    const struct grpc_error *end = stream->stop.code != GRPC_OK ? &stream->stop : &contest->failure;
    if (etcd_stream_is_busy(stream))
        return;
    if (end->code != GRPC_OK)
        leave(stream, end->code, str_from(end->message));
    else if (contest->has_news)
        ask(stream, LOOK);
}

static void close_contest(struct etcd_stream *stream)
{
    struct contest *contest = stream->state;
    etcd_watchers_close(&contest->watchers);
}

const struct etcd_stream_type etcd_contest = {sizeof(struct contest), turn, close_contest, true};
