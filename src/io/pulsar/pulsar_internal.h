/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * pulsar_internal.h - what the files of this folder share.
 *
 * I1  A message is given to the caller only if it lies exactly at `next`. The library skips what
 *     was deleted and drops what it cannot read, both without a word.
 * I2  `next` moves without a message only where the broker has shown that there is none: behind the
 *     last entry of a closed ledger, or over an entry that it has described.
 * I3  The subscription stays before the last committed entry. So that entry's ledger is kept, and
 *     since Pulsar deletes ledgers from the oldest on, its presence proves that no later one is
 *     lost.
 */
#include "base/buf.h"
#include "base/json.h"
#include "io/env/env.h"
#include "io/net/http/http_client.h"
#include "io/pulsar/pulsar.h"

enum { PULSAR_TEXT_MAX = 500, PULSAR_FILES = 3 };

struct pulsar_logger {
    void *context;
    bool (*is_enabled)(int level, void *context);
    void (*log)(int level, const char *file, int line, const char *text, void *context);
};
struct pulsar_library {
#define CALL(result, name, parameters) result(*name) parameters;
#include "io/pulsar/library.def"
#undef CALL
    /* Methods of the C++ class Message, which return references: see message.c. */
    const struct pulsar_string *(*key_of)(const void *message);
    const struct pulsar_string *(*schema_version_of)(const void *message);
    const struct pulsar_map *(*properties_of)(const void *message);
};

struct pulsar_ledger {
    int64_t id, entries;
};
/* A partition as the admin API has last shown it. */
struct pulsar_view {
    struct pulsar_ledger *ledgers; /* from the heap, the oldest first; the last is open */
    size_t count;                  /* 0: the partition does not exist, or was not looked at */
    struct source_position last;   /* the last entry that was written; its number may be -1 */
    struct source_position acked;  /* the subscription's; none: there is no subscription */
    bool has_dropped;              /* entries were written and deleted since the topic was loaded */
    bool is_compacted;             /* it has a compacted form */
    uint64_t seen_ms;
    /* For a new partition: in a deleted ledger whose messages the compacted form has; or none. */
    struct source_position compacted;
};
/* A message that the library has given. */
struct pulsar_fetched {
    void *message; /* NULL: there is none */
    struct source_position at;
    int32_t batch_size;
};
struct pulsar_partition {
    struct pulsar_topic *topic;
    int32_t number;
    struct pulsar_view view;
    uint64_t caught_up_ms; /* as in struct source_progress */

    void *tag; /* NULL: it is not started, and the rest means nothing */
    void *reader;
    struct source_position told, next; /* between them lie only chunks of a later message */
    struct pulsar_fetched fetched;
    uint64_t heard_ms; /* when the reader was opened, or has given a message */
    uint64_t due_ms;   /* when the broker may be asked about it again */
    struct source_position missed_at;
    uint32_t misses;        /* of readers that have left out the entry at `missed_at` */
    bool is_held_back;      /* by an open transaction */
    int queue_size;         /* of the reader, in messages */
    uint64_t message_bytes; /* the mean of the last ones; 0: not known */
    struct {
        uint64_t messages, bytes;
    } recent;
    uint64_t messages, entries; /* their ratio estimates the lag */
};
struct pulsar_topic {
    struct str name;
    bool is_partitioned, is_used; /* a partition of it was asked for */
    struct buf partitions;        /* struct pulsar_partition *[], by number */
};

struct pulsar {
    struct source base;
    struct pulsar_options options;
    bool has_tls;
    struct arena arena; /* until it is closed */
    struct arena scrap; /* until the next request */
    struct pulsar_library call;
    void *client;
    int files[PULSAR_FILES]; /* of certificates and the key, in memory; -1: none */

    struct http_client *http;
    struct buf admin_urls; /* struct str[] */
    size_t admin_at;       /* the one that has last answered */
    struct str authorization;
    uint64_t no_schema, no_schema_ms; /* a hash of the path that was last not found; until when */

    struct buf topics;           /* struct pulsar_topic *[] */
    struct buf started;          /* struct pulsar_partition *[] */
    size_t turn;                 /* in `started` */
    uint64_t heard_ms, opens_ms; /* when a message came; when a reader may be opened again */
    char trouble[PULSAR_TEXT_MAX];
    char refusal[PULSAR_TEXT_MAX]; /* why the last reader could not be opened; empty: it could */
};
#define PULSAR_STARTED(pulsar) BUF_ITEMS((pulsar)->started, struct pulsar_partition *)
#define PULSAR_STARTED_COUNT(pulsar) BUF_COUNT((pulsar)->started, struct pulsar_partition *)

static inline struct pulsar *pulsar__of(struct source *source)
{
    return CONTAINER_OF(source, struct pulsar, base);
}

static inline struct source_position pulsar__at(int64_t ledger, int64_t entry, int64_t offset)
{
    return (struct source_position){SOURCE_BY_ENTRY, 0, offset, ledger, entry};
}

static inline uint64_t pulsar__now_ms(void)
{
    struct env *env = env_linux();
    return env->ops->monotonic_ns(env) / 1000000;
}

/* --- library.c --- */

/* It stays loaded. `out_path` is in the arena. */
status pulsar__load(struct pulsar_library *library, struct arena *arena, struct diag *diag,
                    struct str *out_path);

/* --- admin.c --- */

/* The broker's version if it is older than 4.0; else, or if it does not tell, empty. */
struct str pulsar__old_version(struct pulsar *pulsar);
status pulsar__admin_open(struct pulsar *pulsar, struct diag *diag);
/* A request below /admin/v2/KIND/TENANT/NAMESPACE. `rest` is empty or begins with a slash; its data
 * may be NULL. The answer is in `scrap`, with the status 2xx, 404, 409 or 5xx. Else UNAVAILABLE. */
status pulsar__ask(struct pulsar *pulsar, const char *method, const char *kind, struct str rest,
                   struct str body, struct diag *diag, struct http_client_answer *out);
/* UNAVAILABLE, with the broker's reason. */
status pulsar__refuse(struct pulsar *pulsar, struct str about,
                      const struct http_client_answer *answer, struct diag *diag);
/* *out is NULL after a 404. */
status pulsar__get(struct pulsar *pulsar, const char *kind, struct str rest, struct diag *diag,
                   const struct json **out);
status pulsar__get_schema(struct source *self, struct str path, struct arena *arena,
                          struct diag *diag, struct str *out_body);

/* --- topics.c --- */

status pulsar__describe(struct source *self, const struct str *names, size_t name_count,
                        struct arena *arena, struct diag *diag, struct source_cluster *out);
/* Finds or adds it. */
status pulsar__partition(struct pulsar *pulsar, struct str topic, int32_t number, struct diag *diag,
                         struct pulsar_partition **out);
/* "/NAME" or "/NAME-partition-N", and then the formatted text. In `scrap`. */
TN_PRINTF(3, 4)
struct str pulsar__path(struct pulsar *pulsar, const struct pulsar_partition *partition,
                        const char *format, ...);

/* --- ledgers.c --- */

/* Renews the partition's view. */
status pulsar__look(struct pulsar *pulsar, struct pulsar_partition *partition, struct diag *diag);
/* Moves a position from the end of a ledger to the next one. False: by this view, messages at or
 * behind the position may be lost. */
bool pulsar__settle(const struct pulsar_partition *partition, struct source_position *position);
bool pulsar__lists(const struct pulsar_view *view, int64_t ledger);
/* Of a view that has ledgers: the position behind its last entry. */
struct source_position pulsar__end(const struct pulsar_view *view);
status pulsar__find(struct source *self, int64_t time_ms, struct source_place *places, size_t count,
                    struct diag *diag);

/* --- subscription.c --- */

/* I3, for a view that has ledgers. `committed` may be none; then all is kept. */
status pulsar__hold(struct pulsar *pulsar, struct pulsar_partition *partition,
                    const struct source_position *committed, struct diag *diag);

/* --- reader.c --- */

/* Begins at `told`. A failure is noted in `refusal`. */
void pulsar__open_reader(struct pulsar *pulsar, struct pulsar_partition *partition);
void pulsar__close_reader(struct pulsar *pulsar, struct pulsar_partition *partition);
/* Sets `fetched`, which must be empty, unless no message has come. False: one has no usable id. */
bool pulsar__fetch(struct pulsar *pulsar, struct pulsar_partition *partition, int wait_ms);
/* Frees `fetched`. That may close the reader, if the messages have outgrown its queue. */
void pulsar__release(struct pulsar *pulsar, struct pulsar_partition *partition);
/* Where the first message of the compacted form was written. None: no message has come. */
status pulsar__first_compacted(struct pulsar *pulsar, const struct pulsar_partition *partition,
                               struct diag *diag, struct source_position *out);

/* --- message.c --- */

/* `native` of a struct source_message. */
struct pulsar_lent {
    void *message;                      /* NULL: it is unreadable */
    const struct pulsar_node *property; /* the one that was last asked for, or NULL; */
    size_t property_index;              /* and its place */
    char text[72];                      /* of a header */
};
/* Sets the time, the key, the value and the label. False: the library is of an unknown make. */
bool pulsar__open_message(const struct pulsar *pulsar, void *message, struct source_message *out);
bool pulsar__header(const struct source_message *message, size_t index, struct str *out_name,
                    struct str *out_value);

/* --- entry.c --- */

enum pulsar_entry {
    PULSAR_NOT_ASKED, /* the broker is away, or refuses to tell */
    PULSAR_NO_MESSAGE,
    PULSAR_EARLY_CHUNK,
    PULSAR_UNCOMMITTED,
    /* A reader should have given these. */
    PULSAR_MESSAGE,
    PULSAR_LAST_CHUNK,
    PULSAR_ENCRYPTED,
    PULSAR_UNDESCRIBED
};
/* What the entry at `next` is. */
enum pulsar_entry pulsar__describe_entry(struct pulsar *pulsar, struct pulsar_partition *partition);
struct str pulsar__why_unreadable(struct pulsar *pulsar, enum pulsar_entry entry);
/* Whether the entry was published before a whole second. A damaged one counts as newer. */
status pulsar__is_older(struct pulsar *pulsar, const struct pulsar_partition *partition,
                        struct source_position at, int64_t time_ms, struct diag *diag, bool *out);

/* --- read.c --- */

status pulsar__start(struct source *self, const struct source_place *from, void *tag,
                     struct diag *diag);
void pulsar__stop(struct source *self, struct str topic, int32_t partition);
size_t pulsar__read(struct source *self, uint32_t wait_ms, source_visit *visit, void *context);
