/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * call.h - the state of one REST call: parse, evaluate, wait, answer. It is in the exchange's
 * arena.
 *
 * Life: rest_handle (loop thread) -> [pool: read a file] -> evaluate (core thread, or loop thread
 * for reads) -> [publisher: wait for metadata.json] -> [pool: credentials] -> answer (loop thread).
 * The thread that has the call owns the arena.
 */
#include "server/api/api.h"
#include "server/api/pool_job.h"
#include "server/api/reading.h"
#include "server/api/rest/vend.h"
#include "server/api/writing.h"
#include "server/background/publish/document.h"
#include "state/catalog/delta/delta.h"
#include "state/catalog/history/history.h"
#include "state/catalog/removal/commit_check.h"
#include "state/usage/readers.h"
#include "table/hive/adopt.h"

struct api_call;

/* Another protocol that makes the same requests (unity/). */
struct call_protocol {
    status (*find)(struct api_call *call);   /* before a read is checked; may be NULL */
    status (*answer)(struct api_call *call); /* after a success: replaces the response's body */
    bool blocks;                             /* `answer` needs a pool thread */
    struct str (*error)(struct api_call *call, int *in_http);
    /* After a read: sets call->protocol_check. Then `check` runs on a pool thread. May be NULL. */
    status (*plan_check)(struct api_call *call);
    status (*check)(struct api_call *call);
    /* In place of those above (hive/): gets a write back when it has ended, on any thread. The
     * protocol sends a request to the leader and answers by itself. */
    void (*ended)(struct api_call *call);
};

/* What a client has asked for, while its table is staged again (staged.c). */
struct call_staged {
    bool is_set;
    enum catalog_op op;
    struct catalog_ident ident;
};

/* A request to WAREHOUSE@MOMENT (past.c). */
struct call_past {
    bool is_asked;
    struct str text; /* the moment, as the client has named it */
    uint32_t warehouse;
    struct history_moment moment;
    struct str prefix; /* for URLs that mean this moment for ever */
    bool must_settle;  /* the read has stopped, because the moment is still open */
    unsigned tries;
};

struct api_call {
    const struct call_protocol *protocol; /* NULL: Iceberg's protocol */
    struct api *api;
    struct http_exchange *exchange;
    bool came_early; /* before the cluster's warehouses were there */
    struct catalog_request request;
    struct catalog_response response;
    struct access_outcome access;
    const struct json *sent; /* the body as the client sent it */
    struct catalog_delta delta;
    struct commit_check files_check;
    unsigned stage_tries;
    struct call_staged staged;
    struct call_past past;
    struct str new_location; /* of the table that a Delta client creates */
    bool lacks_file; /* a registration whose file was not read, since the request was refused */
    struct diag diag;
    status result;
    struct kv_snapshot *snapshot; /* the body is read from it */
    struct api_read read;
    struct proposal proposal;
    struct publisher_waits waits;
    enum { PROTOCOL_CHECKS_NOTHING, PROTOCOL_ASKS_STORE, PROTOCOL_AWAITS_PUBLISHER } protocol_check;
    bool protocol_goes_on; /* In place of an answer, the protocol has set another request. */
    struct event_wait news;
    struct pool_job job;
    status (*work)(struct api_call *call); /* of the job, and what follows it */
    void (*work_done)(struct api_call *call);
    struct http_body body;
    const struct cached_body *cached; /* instead of response.json */
    struct catalog_stream *stream;
    struct document *document;  /* the stream in the coding for the client */
    struct early_answer *early; /* NULL: the answer waits for nothing */
    struct http_response answer;
    struct http_header headers[8];
    struct prng prng;
    struct rebase_slot *rebase;       /* rebase.c: an append that is tried again */
    struct api_call *next_rebase;     /* the next call that waits for a slot */
    char reserve[2 * DIAG_TEXT];      /* for an error body when the arena is exhausted */
    struct command_fence task_fence;  /* header Tarn-Task */
    struct keyspace_fence lock_fence; /* header Tarn-Fence */
    unsigned delegation;              /* DELEGATE_: what the client wants for a table's files */
    struct str if_none_match;         /* of a load with delegation: compared with the final ETag */
    struct str cache_control;         /* empty: none */
    bool matched;                     /* request.op is known */
    uint64_t session;                 /* index of the state in the answer; 0: nothing was read */
    uint64_t evaluated_ns;            /* when the write was durable and applied */
};

/* rest.c: has the request evaluated, and answers. Any thread that owns the call. */
void call__submit_write(struct api_call *call);

/* rest.c: a call begins as zeros. Once it is parsed, with call->result, it is carried out. */
void call__init(struct api_call *call, struct api *api, struct http_exchange *exchange);
void call__start(struct api_call *call);

/* request.c: body, headers and names into call->request. */
status call__parse(struct api_call *call);
/* The same without the names, for a request that has its operation. */
status call__parse_rest(struct api_call *call);
/* The first word of the User-Agent header, such as "PyIceberg/0.10.0". */
struct str call__client_of(const struct http_exchange *exchange);
/* answer.c: counts and logs the outcome, as call__answer does. */
void call__count(const struct api_call *call);
/* answer.c: sends call->result and call->response. Loop thread; the call has been freed
 * afterwards. */
void call__answer(struct http_exchange *exchange);

/* staged.c: turns a request for access to a staged table, which has found no table, into a write
 * that stages it again. If it cannot, the call ends with call->result. */
bool call__stages_again(struct api_call *call);
/* Gives the call its own request back, after that write. Other calls stay as they are. */
void call__after_staging(struct api_call *call);

/* past.c: takes the moment out of the name of the request's warehouse, if it has one. */
status call__parse_moment(struct api_call *call);
/* After access_begin: makes `access` and call->snapshot show the moment. DENIED: the request is no
 * read. UNAVAILABLE with past.must_settle: the log needs the command below first. */
status call__enter_past(struct api_call *call, struct access_context *access);
struct command call__settle_command(struct api_call *call);
/* After the catalog has answered: limits the caller to reading, and gives it the pinned prefix. */
status call__finish_past(struct api_call *call);

/* hide.c: after a read, hides the passwords in an answer for a caller that may not see them. The
 * body is a complete text afterwards if it had any. */
status call__hide_passwords(struct api_call *call);

/* own_file.c: DENIED: access control holds, and the canonical file lies outside the folders that
 * belong to the table alone. */
status call__check_own_file(const struct api_call *call, const struct catalog_warehouse *warehouse,
                            uint64_t table, struct str file, struct arena *arena,
                            struct diag *diag);

/* checks.c, while the request is evaluated: has the snapshots of access.appends checked, and fails
 * if they do more than add rows. */
status call__judge_appends(struct api_call *call, struct access_context *access);

/* checks.c: the one limit for requests that are evaluated again after files were read for them.
 * COMMIT_FAILED: it is reached. */
status call_count_try(const struct api *api, const struct http_exchange *exchange,
                      unsigned *in_tries, struct diag *diag);

/* The functions below block, so they run on a pool thread. */

/* checks.c: does all that the last evaluation waits for. */
status call__run_stage(struct api_call *call);
/* register.c: reads the metadata file named by the body into call->request.metadata_file. */
status call__read_metadata_file(struct api_call *call);
/* The same with so little memory that many can run at once. TOO_LARGE: it needs more. */
status call__read_small_metadata_file(struct api_call *call);
/* Reads the text of a metadata file in the warehouse, compressed or not. It blocks. */
struct object_store;
status call_read_metadata(struct object_store *store, const struct catalog_warehouse *warehouse,
                          struct str location, struct arena *arena, struct diag *diag,
                          struct str *out);
/* delta.c: runs the stage for `check`, and with it makes the wanted steps of `delta` ready. In a
 * restore, a step whose log cannot take the commit gets its refusal. Otherwise that is a
 * failure. */
status call__stage_with_delta(struct api_call *call, struct commit_check *check,
                              struct catalog_delta *delta);
/* delta.c: writes Iceberg's metadata for a table of another format in the folder, and names that
 * file in the body. */
struct call_import {
    const struct format_ops *format;
    struct str folder;
    const struct hive_adoption *entry; /* NULL: the format has a log */
    bool is_dry_run; /* The file is not kept, and call->request.metadata_file gets its text. */
};
status call__import(struct api_call *call, const struct call_import *import);
/* adopt.c: the same for the Hive table whose name the request registers. */
status call__adopt_hive(struct api_call *call);
/* adopt.c: the dry run of that request, up to its response. It changes nothing. */
status call__rehearse_adoption(struct api_call *call);
/* table_folder.c: makes the folder of a new table. */
void call__make_folder(struct api_call *call);
/* verify.c: NOT_FOUND: the metadata file of the loaded object does not exist. */
status call__verify(struct api_call *call);
/* plan.c: plans a scan of the table that the call found. */
status call__plan(struct api_call *call);
/* sign.c: signs a request to the table's files. */
status call__sign(struct api_call *call);
/* credentials.c: adds credentials, or settings for signed requests, to the answer. */
status call__grant(struct api_call *call);

enum { DELEGATE_VENDED = 1, DELEGATE_SIGNING = 2, DELEGATE_TO_WORKER = 4 };
struct table_place {
    struct catalog_warehouse warehouse;
    struct str location; /* canonical, inside the warehouse */
    bool is_shared;      /* files of other tables may be there: clients get no keys for it */
    bool is_no_file, has_no_namesake; /* as in struct access_scope */
    enum access_scratch scratch;
    bool may_delete; /* the caller gets to delete files there, if it may write the table */
    struct storage_profile profile; /* with its secrets */
};
/* credentials.c: checks response.table_location against the warehouse as it is now, and reads the
 * storage profile. In the arena. */
status call__open_table_place(struct api_call *call, struct table_place *out);

/* credentials.c: the caller's keys for the place. *out_gives is false if it gets none.
 * DENIED: the place is in an object store, and the caller may not read. */
status call__table_keys(struct api_call *call, const struct table_place *place,
                        struct vend_credentials *out, bool *out_gives);
/* credentials.c, without blocking: the modes of an X-Iceberg-Access-Delegation header. */
unsigned call__delegation_parse(struct str header);
/* Whether the answer needs credentials, or settings for signed requests. */
bool call__wants_access(const struct api_call *call);
/* To be called after call__grant: a change that has happened does not fail for its credentials. */
void call__forgive_grant(struct api_call *call);
/* Answers 304 to a load with delegation if its If-None-Match has the final ETag. */
void call__match_etag(struct api_call *call);

/* reader.c: counts the caller as a reader of the table. */
void call__note_reader(const struct api_call *call, uint32_t warehouse, uint64_t table,
                       enum reader_count way);
