/* SPDX-License-Identifier: Apache-2.0 */
/*
 * recorder.c - a ring in memory, and the thread that copies it into the ring on disk.
 *
 * I1  The lock is held only to copy bytes in memory.
 * I2  Both rings hold the same stream of records. If the thread falls behind by more than the
 *     memory holds, the file gets a gap, which shows in the records' numbers.
 * I3  After each WHOLE_AFTER_BYTES the stream repeats what a reader needs to begin there: the
 *     process, the status, the conditions and a whole sample.
 * I4  Events of one name are limited, so that a flood does not push the past out of the ring.
 */
#include "server/recorder/recorder.h"

#include "base/hash.h"
#include "base/json.h"
#include "io/env/thread.h"
#include "server/conditions/finding.h"
#include "server/recorder/fatal.h"
#include "server/recorder/ring.h"
#include "server/recorder/sample.h"

#include <limits.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>

enum { WHOLE_AFTER_BYTES = 192 << 10, WRITE_BYTES_MAX = 8 << 10 };
enum { EVENT_BYTES_MAX = 4096, FIELDS_MAX = 32, FIELD_BYTES_MAX = 1024 };
enum { RATE_SLOTS = 256, RATE_BURST = 100, CLOSE_WAIT_S = 2 };
static const uint64_t RATE_GAP_NS = 500000000;
static const uint64_t RETRY_NS = 1000000000;
static const uint64_t EVIDENCE_NS = UINT64_C(20000000000);

struct rate {
    uint64_t due_ns; /* when the events so far are paid for */
    uint64_t suppressed;
};

struct recorder {
    struct log log;
    struct recorder_config config;
    char path[PATH_MAX];
    uint64_t run;
    uint64_t begun_ns;
    atomic_bool is_serving;
    atomic_bool is_closing;
    sem_t wake;
    pthread_t thread;

    pthread_mutex_t lock;
    uint64_t number;
    uint64_t end; /* bytes of the stream so far */
    char *memory;
    struct rate rates[RATE_SLOTS];

    /* Of the thread that samples. The buffers are kept, since memory may become scarce. */
    struct arena arena;
    struct buf before;
    struct buf sample;
    struct buf changes;
    uint64_t status_hash;
    uint64_t whole_at;
    uint64_t conditions_hash;
    uint64_t conditions_ns; /* when they were recorded */

    /* Of the recorder's thread. */
    struct ring ring;
    uint64_t written;
    uint64_t retry_ns;
    bool has_complained;
    atomic_bool lacks_file;
};

static uint64_t age_ns(const struct recorder *recorder)
{
    return recorder->config.env->ops->monotonic_ns(recorder->config.env) - recorder->begun_ns;
}

static uint64_t wall_ns(const struct recorder *recorder)
{
    return recorder->config.env->ops->wall_ns(recorder->config.env);
}

/* --- the memory --- */

static void copy_in(struct recorder *recorder, struct str bytes)
{
    size_t at = recorder->end % RECORDER_MEMORY_BYTES;
    size_t first = u64_min(bytes.size, RECORDER_MEMORY_BYTES - at);
    memcpy(recorder->memory + at, bytes.data, first);
    memcpy(recorder->memory, bytes.data + first, bytes.size - first);
    recorder->end += bytes.size;
}

/* Copies from position *from on, or from the oldest byte that is left, and says which in *from. */
static struct str copy_out(struct recorder *recorder, uint64_t *from, char *out, size_t capacity)
{
    pthread_mutex_lock(&recorder->lock);
    *from = u64_max(*from, recorder->end - u64_min(recorder->end, RECORDER_MEMORY_BYTES));
    size_t at = *from % RECORDER_MEMORY_BYTES;
    size_t size = u64_min(recorder->end - *from, capacity);
    size_t first = u64_min(size, RECORDER_MEMORY_BYTES - at);
    memcpy(out, recorder->memory + at, first);
    memcpy(out + first, recorder->memory, size - first);
    pthread_mutex_unlock(&recorder->lock);
    return (struct str){out, size};
}

static uint64_t stream_end(struct recorder *recorder)
{
    pthread_mutex_lock(&recorder->lock);
    uint64_t end = recorder->end;
    pthread_mutex_unlock(&recorder->lock);
    return end;
}

static void add(struct recorder *recorder, enum record_kind kind, struct str payload)
{
    char head[RECORD_HEAD_BYTES];
    struct record record = {.kind = (uint8_t)kind, .run = recorder->run, .payload = payload};
    if (payload.size > RECORD_PAYLOAD_MAX)
        return;
    pthread_mutex_lock(&recorder->lock);
    record.number = recorder->number++;
    record.unix_ns = wall_ns(recorder);
    record.age_ns = age_ns(recorder);
    record_head(&record, head);
    copy_in(recorder, (struct str){head, sizeof(head)});
    copy_in(recorder, payload);
    pthread_mutex_unlock(&recorder->lock);
    (void)sem_post(&recorder->wake);
}

struct str recorder_recent(struct recorder *recorder, struct arena *arena)
{
    uint64_t from = 0;
    size_t size = u64_min(stream_end(recorder), RECORDER_MEMORY_BYTES);
    char *out = arena_alloc(arena, size + 1);
    return out == NULL ? (struct str){NULL, 0} : copy_out(recorder, &from, out, size);
}

/* --- what is recorded --- */

static bool rate_allows(struct recorder *recorder, const char *name, uint64_t *out_suppressed)
{
    struct rate *rate = &recorder->rates[str_hash(str_from(name)) % RATE_SLOTS];
    uint64_t now_ns = age_ns(recorder);
    pthread_mutex_lock(&recorder->lock);
    bool allows = rate->due_ns < now_ns + RATE_BURST * RATE_GAP_NS;
    *out_suppressed = rate->suppressed;
    rate->suppressed = allows ? 0 : rate->suppressed + 1;
    if (allows)
        rate->due_ns = u64_max(rate->due_ns, now_ns) + RATE_GAP_NS;
    pthread_mutex_unlock(&recorder->lock);
    return allows;
}

static void add_event(struct recorder *recorder, const struct log_event *event, uint64_t suppressed)
{
    struct log_field fields[FIELDS_MAX + 1];
    struct log_event clean = *event;
    char texts[EVENT_BYTES_MAX];
    char line[EVENT_BYTES_MAX];
    size_t used = 0;
    clean.fields = fields;
    clean.field_count = u64_min(event->field_count, FIELDS_MAX);
    for (size_t i = 0; i < clean.field_count; i++) {
        struct log_field *field = &fields[i];
        *field = event->fields[i];
        if (field->kind != LOG_KIND_STR)
            continue;
        field->value.str = redact_named(recorder->config.secrets, event->name, str_from(field->key),
                                        field->value.str, texts + used,
                                        u64_min(sizeof(texts) - used, FIELD_BYTES_MAX));
        used += field->value.str.size;
    }
    if (suppressed > 0)
        fields[clean.field_count++] = U64("n_suppressed", suppressed);
    size_t size = log_format_json(&clean, wall_ns(recorder), STR(""), line, sizeof(line));
    add(recorder, RECORD_EVENT, (struct str){line, size});
}

static void emit(struct log *log, const struct log_event *event)
{
    struct recorder *recorder = CONTAINER_OF(log, struct recorder, log);
    struct log *next = recorder->config.next;
    uint64_t suppressed = 0;
    if (next != NULL && next->threshold <= event->level)
        next->emit(next, event);
    if (event->level >= LOG_INFO && rate_allows(recorder, event->name, &suppressed))
        add_event(recorder, event, suppressed);
}

struct log *recorder_log(struct recorder *recorder)
{
    return &recorder->log;
}

/* The numbers in the evidence change all the time, and are worth a record only now and then. */
static void add_conditions(struct recorder *recorder, const struct buf *findings, bool is_due)
{
    uint64_t hash = 1;
    struct buf text;
    for (size_t i = 0; i < BUF_COUNT(*findings, struct finding); i++) {
        const struct finding *finding = &BUF_ITEMS(*findings, struct finding)[i];
        hash = hash128(finding->summary, hash + (finding->is_early ? 1 : 0)).low;
    }
    is_due |= findings->size > 0 && age_ns(recorder) - recorder->conditions_ns >= EVIDENCE_NS;
    if (!is_due && hash == recorder->conditions_hash)
        return;
    buf_init(&text, findings->arena, RECORD_PAYLOAD_MAX);
    findings_pack(findings, RECORD_PAYLOAD_MAX, &text);
    if (text.failed != STATUS_OK || findings->failed != STATUS_OK)
        return;
    add(recorder, RECORD_CONDITIONS, buf_view(&text));
    recorder->conditions_hash = hash;
    recorder->conditions_ns = age_ns(recorder);
}

void recorder_sample(struct recorder *recorder, struct str node, const struct buf *conditions,
                     struct str metrics)
{
    struct buf *changes = &recorder->changes;
    buf_clear(&recorder->sample);
    buf_clear(changes);
    buf_str(&recorder->sample, metrics);
    const struct buf sample = recorder->sample;
    if (sample.failed != STATUS_OK || sample.size == 0)
        return;
    uint64_t end = stream_end(recorder);
    bool is_due = end - recorder->whole_at >= WHOLE_AFTER_BYTES;
    if (is_due) {
        recorder->whole_at = end;
        add(recorder, RECORD_ABOUT, recorder->config.about);
    }
    if (is_due || str_hash(node) != recorder->status_hash)
        add(recorder, RECORD_STATUS, node);
    recorder->status_hash = str_hash(node);
    if (conditions != NULL)
        add_conditions(recorder, conditions, is_due);
    if (!is_due && sample_changes(buf_view(&recorder->before), buf_view(&sample), changes) &&
        changes->failed == STATUS_OK)
        add(recorder, RECORD_CHANGES, buf_view(changes));
    else
        add(recorder, RECORD_SAMPLE, buf_view(&sample));
    recorder->sample = recorder->before;
    recorder->before = sample;
}

void recorder_end(struct recorder *recorder, const char *how, struct str why)
{
    char text[FIELD_BYTES_MAX];
    struct arena arena;
    struct buf payload;
    if (recorder == NULL)
        return;
    why = redact(recorder->config.secrets, why, text, sizeof(text));
    arena_init(&arena, allocator_heap(), 1 << 20);
    buf_init(&payload, &arena, RECORD_PAYLOAD_MAX);
    buf_printf(&payload, "{\"how\":\"%s\",\"why\":", how);
    json_write_string(&payload, str_is_utf8(why) ? why : STR(""));
    buf_byte(&payload, '}');
    if (payload.failed == STATUS_OK)
        add(recorder, RECORD_END, buf_view(&payload));
    arena_deinit(&arena);
}

/* --- the thread --- */

static status write_rest(struct recorder *recorder, bool is_serving, struct diag *diag)
{
    char part[WRITE_BYTES_MAX];
    if (recorder->ring.file == NULL)
        TRY(ring_open(&recorder->ring, recorder->config.env, recorder->path, is_serving,
                      recorder->config.free_bytes_min, diag));
    for (;;) {
        struct str bytes = copy_out(recorder, &recorder->written, part, sizeof(part));
        if (bytes.size == 0)
            return OK;
        TRY(ring_append(&recorder->ring, bytes, diag));
        recorder->written += bytes.size;
    }
}

static void tend_file(struct recorder *recorder, bool is_last)
{
    struct diag diag = {.count = 0};
    bool is_serving = recorder_is_serving(recorder);
    if (!is_last && age_ns(recorder) < recorder->retry_ns)
        return;
    status result = write_rest(recorder, is_serving, &diag);
    if (is_ok(result))
        atomic_store(&recorder->lacks_file, false);
    if (is_ok(result) || !is_serving || is_last || atomic_load(&recorder->is_closing))
        return;
    recorder->retry_ns = age_ns(recorder) + RETRY_NS;
    /* The lock is held for a moment by a reader, or by the process before this one. */
    if (result.code == STATUS_UNAVAILABLE)
        return;
    atomic_store(&recorder->lacks_file, true);
    if (recorder->has_complained)
        return;
    recorder->has_complained = true;
    LOG(&recorder->log, WARN, "recorder.file.failed",
        "the recorder cannot write its file; it keeps the newest records in memory, and tries "
        "again",
        CSTR("why", diag_message(&diag, result.code)));
}

static void *run_thread(void *argument)
{
    struct recorder *recorder = argument;
    char text[FATAL_TEXT_MAX];
    bool is_prepared = !recorder->config.notes_signals;
    for (bool is_last = false; !is_last;) {
        (void)sem_wait(&recorder->wake);
        while (sem_trywait(&recorder->wake) == 0) {
        }
        struct str fatal = recorder->config.notes_signals ? fatal_describe(text) : STR("");
        is_last = fatal.size > 0 || atomic_load(&recorder->is_closing);
        if (fatal.size > 0)
            add(recorder, RECORD_END, fatal);
        tend_file(recorder, is_last);
        if (fatal.size > 0)
            fatal_release();
        if (!is_prepared && !is_last)
            fatal_prepare();
        is_prepared = true;
    }
    return NULL;
}

/* --- open and close --- */

static void destroy(struct recorder *recorder)
{
    ring_close(&recorder->ring);
    (void)sem_destroy(&recorder->wake);
    pthread_mutex_destroy(&recorder->lock);
    mem_free(recorder->memory);
    arena_deinit(&recorder->arena);
    mem_free(recorder);
}

/* The thread takes no signal. So a limit on the size of files gives it an error, not SIGXFSZ. */
static bool start_thread(struct recorder *recorder)
{
    sigset_t all;
    sigset_t before;
    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    bool runs = thread_start(&recorder->thread, "recorder", run_thread, recorder) == 0;
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    return runs;
}

status recorder_open(const struct recorder_config *config, struct diag *diag, struct recorder **out)
{
    struct recorder *recorder = mem_zalloc(sizeof(*recorder));
    if (recorder == NULL)
        return FAIL(diag, NOMEM, "could not allocate the recorder");
    bool debugs = config->next != NULL && config->next->threshold == LOG_DEBUG;
    recorder->log = (struct log){.emit = emit, .threshold = debugs ? LOG_DEBUG : LOG_INFO};
    recorder->config = *config;
    (void)snprintf(recorder->path, sizeof(recorder->path), "%s", config->path);
    config->env->ops->random(config->env, &recorder->run, sizeof(recorder->run));
    recorder->begun_ns = config->env->ops->monotonic_ns(config->env);
    pthread_mutex_init(&recorder->lock, NULL);
    (void)sem_init(&recorder->wake, 0, 0);
    recorder->memory = mem_alloc(RECORDER_MEMORY_BYTES);
    arena_init(&recorder->arena, allocator_heap(), 16 * RECORD_PAYLOAD_MAX);
    buf_init(&recorder->before, &recorder->arena, RECORD_PAYLOAD_MAX);
    recorder->sample = recorder->changes = recorder->before;
    if (recorder->memory == NULL || !start_thread(recorder)) {
        destroy(recorder);
        return FAIL(diag, NOMEM, "could not start the recorder: no memory or no thread is left");
    }
    if (config->notes_signals)
        fatal_watch(&recorder->wake);
    add(recorder, RECORD_ABOUT, config->about);
    *out = recorder;
    return OK;
}

void recorder_close(struct recorder *recorder)
{
    if (recorder == NULL)
        return;
    if (recorder->config.notes_signals)
        fatal_unwatch();
    atomic_store(&recorder->is_closing, true);
    (void)sem_post(&recorder->wake);
    /* A thread that hangs in the disk keeps the recorder's memory. */
    if (thread_join_within(recorder->thread, CLOSE_WAIT_S))
        destroy(recorder);
}

void recorder_set_serving(struct recorder *recorder)
{
    if (recorder == NULL)
        return;
    atomic_store(&recorder->is_serving, true);
    (void)sem_post(&recorder->wake);
}

bool recorder_is_serving(const struct recorder *recorder)
{
    return atomic_load(&recorder->is_serving);
}

const char *recorder_path(const struct recorder *recorder)
{
    return recorder->path;
}

bool recorder_lacks_file(const struct recorder *recorder)
{
    return atomic_load(&recorder->lacks_file);
}
