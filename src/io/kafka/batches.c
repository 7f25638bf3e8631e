/* SPDX-License-Identifier: Apache-2.0 */
/*
 * batches.c - record batches, and the message sets of Kafka before 0.11.
 *
 * I1  Events of a partition have rising offsets, and no committed message is left out. What cannot
 *     be read halts the partition.
 * I2  Messages come from one history of the partition. After an unclean election a new leader may
 *     have other messages at offsets that were read. Two logs that have the same leader epoch at
 *     an offset are equal up to there. So when a part begins with a new epoch, the last offset
 *     that was read is fetched again, and its epoch is compared.
 * I3  The state is the place alone. A batch that was left in the middle is decoded again.
 */
#include "io/kafka/batches.h"

#include "base/crc32c.h"
#include "io/kafka/wire.h"

#include <inttypes.h>
#include <isa-l/crc.h>
#include <stdio.h>

enum { CODEC_MASK = 7, HAS_APPEND_TIME = 1 << 3, IS_TRANSACTIONAL = 1 << 4, IS_CONTROL = 1 << 5 };
enum { MAGIC_AT = 4, OFFSET_OUT_OF_RANGE = 1, WHY_MAX = 300, LINE_BYTES = 64 };
static const int64_t OFFSET_MAX = INT64_C(1) << 62;

/* An entry of the log. */
struct batch {
    struct str body; /* behind the offset and the size */
    int64_t first, last;
    int32_t epoch;
    bool is_old; /* magic 0 or 1: `first` is not known */
};

struct reading {
    struct kafka_part *part;
    struct kafka_place *place;
    struct kafka_visitor *visitor;
    bool goes_on;
    struct diag *diag;
};

/* --- errors --- */

struct known_error {
    int16_t number;
    bool passes;
    char text[60];
};

static const struct known_error *find_error(int16_t error)
{
    static const struct known_error known[] = {
        {2, false, "the broker finds a message damaged"},
        {3, true, "the topic or partition does not exist"},
        {5, true, "the partition has no leader"},
        {6, true, "the broker is not the partition's leader"},
        {7, true, "the request has timed out in the broker"},
        {9, true, "the replica is not available"},
        {17, false, "the topic's name is not valid"},
        {29, false, "the user is not authorized for the topic"},
        {33, false, "the broker does not offer this SASL mechanism"},
        {34, false, "the listener does not use SASL"},
        {56, true, "the broker's disk has failed"},
        {58, false, "wrong user or password"},
        {74, true, "the partition has a newer leader"},
        {75, true, "the broker does not know its leadership yet"},
        {76, false, "the broker cannot send this compression"},
        {78, true, "the new leader is catching up"},
        {89, true, "the broker throttles this client"},
        {100, true, "the topic does not exist"},
        {103, true, "the topic was made anew"}};
    for (size_t i = 0; i < COUNTOF(known); i++)
        if (known[i].number == error)
            return &known[i];
    return NULL;
}

bool kafka_error_passes(int16_t error)
{
    const struct known_error *known = find_error(error);
    return known != NULL && known->passes;
}

const char *kafka_error_text(int16_t error)
{
    const struct known_error *known = find_error(error);
    return known != NULL ? known->text : "the broker has failed; its log says why";
}

/* --- events --- */

static TN_INLINE void emit(struct reading *r, const struct kafka_message *message)
{
    r->visitor->count++;
    r->goes_on = r->visitor->visit(r->visitor->context, message);
}

bool kafka_place_halt(struct kafka_place *place, enum kafka_event event, const char *why,
                      struct kafka_visitor *visitor)
{
    const struct kafka_message last = {
        .event = event, .tag = place->tag, .offset = place->next, .value = str_from(why)};
    place->has_halted = true;
    visitor->count++;
    return visitor->visit(visitor->context, &last);
}

static void halt(struct reading *r, enum kafka_event event, const char *why)
{
    r->goes_on = kafka_place_halt(r->place, event, why, r->visitor);
}

static TN_INLINE void emit_message(struct reading *r, const struct kafka_message *message)
{
    if (UNLIKELY(message->offset < r->place->next))
        return;
    r->place->next = message->offset + 1;
    emit(r, message);
}

bool kafka_next_header(struct str *headers, struct str *out_name, struct str *out_value)
{
    if (headers->size == 0)
        return false;
    struct cursor at = cursor_of(*headers);
    *out_name = wire_take(&at, (uint64_t)wire_varint(&at));
    *out_value = wire_sized(&at, wire_varint(&at));
    *headers = (struct str){(const char *)at.at, cursor_left(&at)};
    return !at.failed;
}

/* --- record batches --- */

static status malformed(struct reading *r)
{
    return FAIL(r->diag, INVALID, "its structure is wrong");
}

static bool has_headers(struct str headers, int64_t count)
{
    struct str name, value;
    while (count > 0 && kafka_next_header(&headers, &name, &value))
        count--;
    return count == 0 && headers.size == 0;
}

/* Sets the offset and the time to their distances from the batch's. */
static TN_INLINE bool read_record(struct cursor *all, struct kafka_message *out)
{
    struct cursor at = cursor_of(wire_take(all, (uint64_t)wire_varint(all)));
    (void)wire_take(&at, 1);
    if (cursor_left(all) > 4 * LINE_BYTES) /* the next record's end is read before its middle */
        for (int line = 1; line <= 4; line++)
            __builtin_prefetch(all->at + line * LINE_BYTES);
    out->time_ms = wire_varint(&at);
    out->offset = wire_varint(&at);
    out->key = wire_sized(&at, wire_varint(&at));
    out->value = wire_sized(&at, wire_varint(&at));
    int64_t header_count = wire_varint(&at);
    out->headers = (struct str){(const char *)at.at, cursor_left(&at)};
    return !all->failed && !at.failed &&
           (header_count == 0 ? out->headers.size == 0 : has_headers(out->headers, header_count));
}

int kafka_abort_compare(const void *a, const void *b)
{
    const struct kafka_abort *x = a, *y = b;
    if (x->producer != y->producer)
        return x->producer < y->producer ? -1 : 1;
    return (x->first > y->first) - (x->first < y->first);
}

/* The producer's first aborted transaction that has begun and not ended, or NULL. */
static struct kafka_abort *open_abort(const struct kafka_part *part, int64_t producer,
                                      int64_t offset)
{
    size_t low = 0, high = part->aborted_count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        const struct kafka_abort *each = &part->aborted[middle];
        if (each->producer < producer || (each->producer == producer && each->first == INT64_MAX))
            low = middle + 1;
        else
            high = middle;
    }
    struct kafka_abort *found = low < part->aborted_count ? &part->aborted[low] : NULL;
    return found != NULL && found->producer == producer && found->first <= offset ? found : NULL;
}

/* A control record's key is a version and a type; type 0 aborts. */
static status read_marker(struct reading *r, struct cursor *records, int64_t producer,
                          int64_t offset)
{
    struct kafka_message marker;
    struct kafka_abort *ended;
    if (!read_record(records, &marker) || marker.key.size < 4)
        return malformed(r);
    while (marker.key.data[2] == 0 && marker.key.data[3] == 0 &&
           (ended = open_abort(r->part, producer, offset)) != NULL)
        ended->first = INT64_MAX;
    return OK;
}

static status read_batch(struct reading *r, const struct batch *batch)
{
    struct cursor at = cursor_of(batch->body);
    struct kafka_message message = {.event = KAFKA_MESSAGE, .tag = r->place->tag};
    struct str records;
    (void)wire_take(&at, MAGIC_AT + 1);
    uint64_t checksum = wire_number(&at, 4);
    if (checksum != crc32c(0, (struct str){(const char *)at.at, cursor_left(&at)}))
        return FAIL(r->diag, INVALID, "its checksum is wrong");
    uint64_t flags = wire_number(&at, 2);
    (void)wire_i32(&at);
    uint64_t first_ms = wire_number(&at, 8);
    int64_t append_ms = wire_i64(&at), producer = wire_i64(&at);
    (void)wire_take(&at, 6); /* the producer's epoch and sequence */
    int32_t count = wire_i32(&at);
    if (at.failed || count < 0)
        return malformed(r);
    if (count == 0 || ((flags & (IS_TRANSACTIONAL | IS_CONTROL)) == IS_TRANSACTIONAL &&
                       open_abort(r->part, producer, batch->last) != NULL))
        return OK;
    TRY(unpack(r->visitor->unpacker, flags & CODEC_MASK, wire_take(&at, cursor_left(&at)), r->diag,
               &records));
    struct cursor all = cursor_of(records);
    if ((flags & IS_CONTROL) != 0)
        return read_marker(r, &all, producer, batch->last);
    for (int64_t before = -1; count > 0 && r->goes_on; count--) {
        if (!read_record(&all, &message) || message.offset <= before ||
            message.offset > batch->last - batch->first)
            return malformed(r);
        before = message.offset;
        message.ends_batch = count == 1;
        message.offset += batch->first;
        message.time_ms = (flags & HAS_APPEND_TIME) != 0
                              ? append_ms
                              : (int64_t)(first_ms + (uint64_t)message.time_ms);
        emit_message(r, &message);
    }
    return count == 0 && cursor_left(&all) > 0 ? malformed(r) : OK;
}

/* --- message sets --- */

struct old_message {
    struct kafka_message message;
    uint64_t magic, flags;
};

static status read_old(struct reading *r, struct str body, int64_t offset, struct old_message *out)
{
    struct cursor at = cursor_of(body);
    uint64_t checksum = wire_number(&at, 4);
    *out = (struct old_message){
        {.event = KAFKA_MESSAGE, .ends_batch = true, .tag = r->place->tag, .offset = offset}};
    if (checksum != crc32_gzip_refl(0, at.at, cursor_left(&at)))
        return FAIL(r->diag, INVALID, "its checksum is wrong");
    out->magic = wire_number(&at, 1);
    out->flags = wire_number(&at, 1);
    out->message.time_ms = out->magic == 0 ? -1 : wire_i64(&at);
    out->message.key = wire_bytes(&at);
    out->message.value = wire_bytes(&at);
    bool is_whole = !at.failed && cursor_left(&at) == 0 && out->magic <= 1;
    return is_whole && offset >= 0 && offset < OFFSET_MAX ? OK : malformed(r);
}

/* A compressed message holds others, and has the offset of the last one. */
static status read_set(struct reading *r, const struct batch *batch)
{
    struct old_message outer, inner;
    struct str set;
    int64_t last = 0, before = -1;
    TRY(read_old(r, batch->body, batch->last, &outer));
    if ((outer.flags & CODEC_MASK) == 0) {
        emit_message(r, &outer.message);
        return OK;
    }
    if (outer.message.value.size == 0)
        return malformed(r);
    TRY(unpack(r->visitor->unpacker, outer.flags & CODEC_MASK, outer.message.value, r->diag, &set));
    struct cursor at = cursor_of(set);
    for (; cursor_left(&at) > 0; (void)wire_bytes(&at))
        last = wire_i64(&at);
    if (at.failed || last < 0 || last > batch->last)
        return malformed(r);
    for (at = cursor_of(set); cursor_left(&at) > 0 && r->goes_on;) {
        int64_t offset = wire_i64(&at);
        TRY(read_old(r, wire_take(&at, wire_number(&at, 4)), offset, &inner));
        if ((inner.flags & CODEC_MASK) != 0 || offset <= before || offset > last)
            return malformed(r);
        before = offset;
        inner.message.offset += batch->last - last;
        if ((outer.flags & HAS_APPEND_TIME) != 0)
            inner.message.time_ms = outer.message.time_ms;
        emit_message(r, &inner.message);
    }
    return OK;
}

/* --- parts --- */

/* False: no whole batch is left. out->last < 0: the batch is damaged. */
static bool next_batch(struct str *rest, struct batch *out)
{
    struct cursor at = cursor_of(*rest);
    int64_t offset = wire_i64(&at);
    int32_t size = wire_i32(&at);
    struct str body = wire_take(&at, size < 0 ? 0 : (uint64_t)size);
    if (at.failed)
        return false;
    *rest = (struct str){(const char *)at.at, cursor_left(&at)};
    at = cursor_of(body);
    int32_t epoch = wire_i32(&at);
    uint64_t magic = wire_number(&at, 1);
    (void)wire_take(&at, 6);
    int32_t span = magic == 2 ? wire_i32(&at) : 0;
    bool is_sound = !at.failed && magic <= 2 && offset >= 0 && offset < OFFSET_MAX && span >= 0;
    *out = (struct batch){body, offset, is_sound ? offset + span : -1, magic == 2 ? epoch : -1,
                          magic < 2};
    return true;
}

int64_t kafka_part_ahead(const struct kafka_part *part)
{
    struct str rest = part->batches;
    struct batch batch;
    int64_t ahead = part->asked;
    while (next_batch(&rest, &batch))
        ahead = i64_max(ahead, batch.last + 1);
    return ahead;
}

/* Sees I2 for the first batch of a part. */
static bool is_same_history(struct reading *r, const struct batch *batch)
{
    struct kafka_place *place = r->place;
    bool is_same = place->epoch < 0 || batch->epoch < 0 || batch->epoch == place->epoch;
    if (!place->looks_back) {
        place->looks_back = !is_same && batch->epoch != place->next_epoch;
        place->next_epoch = place->looks_back ? batch->epoch : place->next_epoch;
        return !place->looks_back;
    }
    place->looks_back = false;
    if (is_same || batch->first >= place->next) /* compaction has removed the offset */
        return true;
    halt(r, KAFKA_OUT_OF_RANGE, "a new leader has other messages");
    return false;
}

static void report_error(struct reading *r)
{
    char why[WHY_MAX];
    int16_t error = r->part->error;
    if (error == OFFSET_OUT_OF_RANGE && r->place->looks_back) { /* retention has removed it */
        r->place->looks_back = false;
        r->place->epoch = -1;
    } else if (!kafka_error_passes(error)) {
        (void)snprintf(why, sizeof(why), "%s (error %d)", kafka_error_text(error), error);
        halt(r, error == OFFSET_OUT_OF_RANGE ? KAFKA_OUT_OF_RANGE : KAFKA_BROKEN, why);
    }
}

static void report_damage(struct reading *r, status read)
{
    char why[WHY_MAX];
    (void)snprintf(why, sizeof(why), "the batch with the offset %" PRId64 " cannot be read: %s",
                   r->place->next, diag_message(r->diag, read.code));
    halt(r, KAFKA_BROKEN, why);
}

static void visit_batches(struct reading *r)
{
    struct kafka_part *part = r->part;
    struct kafka_place *place = r->place;
    struct str rest = part->batches;
    struct batch batch;
    while (r->goes_on && next_batch(&rest, &batch)) {
        if (batch.last >= 0 && !part->has_begun && !is_same_history(r, &batch))
            return;
        part->has_begun = true;
        status read = batch.last < 0 ? malformed(r)
                      : batch.is_old ? read_set(r, &batch)
                                     : read_batch(r, &batch);
        if (!is_ok(read)) {
            report_damage(r, read);
            return;
        }
        if (r->goes_on) {
            place->next = i64_max(place->next, batch.last + 1);
            part->batches = rest;
        }
        if (batch.last + 1 >= place->next)
            place->epoch = batch.epoch;
        part->asked = place->next;
    }
    if (r->goes_on && place->next == part->end && place->told_end != part->end) {
        place->told_end = part->end;
        emit(r, &(struct kafka_message){
                    .event = KAFKA_AT_END, .tag = place->tag, .offset = part->end});
    }
}

bool kafka_part_visit(struct kafka_part *part, struct kafka_place *place,
                      struct kafka_visitor *visitor)
{
    struct diag diag;
    struct reading r = {part, place, visitor, true, &diag};
    diag_reset(&diag);
    if (place->has_halted || part->asked != kafka_place_wanted(place))
        return true;
    if (part->error != 0)
        report_error(&r);
    else
        visit_batches(&r);
    return r.goes_on;
}
