/* SPDX-License-Identifier: Apache-2.0 */
/*
 * gcs_put.c - writes an object that is too large for one request to Google's storage, with a
 * resumable upload. Google's uploads in parts support no condition and could replace an existing
 * object. https://cloud.google.com/storage/docs/multipart-uploads
 * https://cloud.google.com/storage/docs/xml-api/post-object-resumable
 *
 * R1  The first and the last request both have the condition, as in Google's gsutil: whichever of
 *     them the storage checks, no object is replaced.
 * R2  The storage counts the bytes. After a lost answer, tarn asks how many bytes the storage has
 *     and sends only the missing ones.
 * R3  Every piece but the last ends at a multiple of 256 KiB.
 * R4  The last answer has the checksum of the whole object. An object that arrived damaged is
 *     removed.
 */
#include "base/crc32c.h"
#include "io/object_store/s3_internal.h"

#include <inttypes.h>
#include <stdio.h>

enum { ARENA_BYTES = 16 << 20, PIECE_ARENA_BYTES = 1 << 20, ANSWER_MAX = 64 << 10 };

struct resumable {
    struct s3_upload upload;
    uint64_t has; /* bytes that the storage has */
    uint32_t crc;
    bool is_done;
    bool is_taken;   /* an object with that name exists: nothing is sent */
    bool is_damaged; /* the storage has other bytes than were sent */
};

static status failed(const struct resumable *self, const struct transport_answer *answer,
                     struct arena *arena, struct diag *diag)
{
    const struct s3_upload *upload = &self->upload;
    return http_store_fail(&upload->store->profile, answer, "write", upload->location, arena, diag);
}

/* The answer names the session by a URL. Only the id in it is used: requests go to the warehouse's
 * endpoint. */
static struct str session_of(struct str location)
{
    struct str part = {"", 0};
    ptrdiff_t question = str_find(location, '?');
    struct str query = question < 0 ? STR("") : str_from_pos(location, (size_t)question + 1);
    while (query.size > 0 && str_split(&query, '&', &part))
        if (str_starts(part, STR("upload_id=")))
            return part;
    return STR("");
}

static status begin(struct resumable *self, struct diag *diag)
{
    struct transport_answer answer;
    struct s3_upload *upload = &self->upload;
    struct arena *arena = &upload->arena;
    /* The storage may check is_new on the first or the last request, so both have it (R1). */
    struct s3_call call = {.method = "POST",
                           .key = upload->key,
                           .answer_bytes_max = ANSWER_MAX,
                           .is_new = upload->is_new};
    upload->mark = http_store_nonce(arena);
    s3__add_properties(upload->store, &call, STR(""), arena);
    s3_call__vendor(upload->store, &call, arena, "resumable", STR("start"));
    s3_call__vendor(upload->store, &call, arena, "meta-tarn-upload", upload->mark);
    TRY(s3__call(upload->store, &call, arena, diag, &answer));
    self->is_taken = answer.status_code == 412;
    if (self->is_taken)
        return OK;
    upload->id = session_of(transport_header_get(&answer, "location"));
    bool began = answer.status_code == 200 || answer.status_code == 201;
    return began && upload->id.size > 0 ? OK : failed(self, &answer, arena, diag);
}

/* An object with the wrong checksum was damaged on the way, so it is removed (R4). */
static status check_sum(struct resumable *self, const struct transport_answer *answer,
                        struct arena *arena, struct diag *diag)
{
    struct transport_answer removed;
    struct s3_upload *upload = &self->upload;
    struct str theirs = transport_header_get(answer, "x-goog-hash");
    struct str ours = s3__crc_text(self->crc, arena);
    if (!str_starts(theirs, STR("crc32c=")) || ours.data == NULL ||
        str_starts(str_from_pos(theirs, 7), ours))
        return OK;
    self->is_damaged = true;
    struct s3_call call = {.method = "DELETE", .key = upload->key, .answer_bytes_max = ANSWER_MAX};
    s3_call__vendor(upload->store, &call, arena, "if-generation-match",
                    s3__vendor_get(upload->store, answer, "generation"));
    TRY(s3__call(upload->store, &call, arena, diag, &removed));
    return FAIL(diag, UNAVAILABLE, "could not write %.*s: it arrived damaged and was removed",
                STR_ARG(upload->location));
}

/* R2. Status 308: the upload is incomplete. "Range: bytes=0-N" shows what the storage has; without
 * this header it has nothing. */
static status note(struct resumable *self, const struct transport_answer *answer,
                   struct arena *arena, struct diag *diag)
{
    struct str range = transport_header_get(answer, "range");
    uint64_t last = 0;
    self->is_done = answer->status_code == 200 || answer->status_code == 201;
    if (self->is_done)
        return check_sum(self, answer, arena, diag);
    if (answer->status_code == 404 || answer->status_code == 410)
        return FAIL(diag, UNAVAILABLE, "could not write %.*s: its upload no longer exists",
                    STR_ARG(self->upload.location));
    if (answer->status_code != 308)
        return failed(self, answer, arena, diag);
    ptrdiff_t dash = str_find(range, '-');
    bool reads = dash >= 0 && str_to_u64(str_from_pos(range, (size_t)dash + 1), &last);
    self->has = reads ? last + 1 : 0;
    return OK;
}

/* `range`: the range of `bytes` and the total size. A star means: no bytes, or size unknown. A
 * request with the total size ends the upload (R1). */
static status put_range(struct resumable *self, struct str range, struct str bytes, bool is_once,
                        struct diag *diag)
{
    struct transport_answer answer;
    struct arena arena;
    struct s3_call call = {.method = "PUT",
                           .key = self->upload.key,
                           .query = self->upload.id,
                           .body = bytes,
                           .answer_bytes_max = ANSWER_MAX,
                           .is_new = self->upload.is_new && !str_ends(range, STR("*")),
                           .is_once = is_once};
    arena_init(&arena, allocator_heap(), PIECE_ARENA_BYTES);
    s3_call__header(&call, STR("content-range"),
                    arena_printf(&arena, "bytes %.*s", STR_ARG(range)));
    status result = s3__call(self->upload.store, &call, &arena, diag, &answer);
    if (is_ok(result))
        result = note(self, &answer, &arena, diag);
    arena_deinit(&arena);
    return result;
}

/* Sends the bytes before `end` that the storage lacks. `piece` ends at `end`. */
static status put_rest(struct resumable *self, struct str piece, uint64_t end, bool is_last,
                       struct diag *diag)
{
    enum { RANGE_SIZE = 80 };
    char text[RANGE_SIZE];
    char total[RANGE_SIZE / 2] = "*";
    uint64_t begin = end - piece.size;
    if (self->has < begin || self->has > end)
        return FAIL(diag, UNAVAILABLE, "could not write %.*s: the storage lost a part of it",
                    STR_ARG(self->upload.location));
    if (is_last)
        (void)snprintf(total, sizeof(total), "%" PRIu64, end);
    int size = self->has == end ? snprintf(text, sizeof(text), "*/%s", total)
                                : snprintf(text, sizeof(text), "%" PRIu64 "-%" PRIu64 "/%s",
                                           self->has, end - 1, total);
    return put_range(self, (struct str){text, (size_t)size}, str_from_pos(piece, self->has - begin),
                     true, diag);
}

static status send(struct resumable *self, struct str piece, bool is_last, struct diag *diag)
{
    struct http_store_attempts attempts = http_store_attempts(&self->upload.store->tuning);
    uint64_t end = self->upload.sent.size;
    attempts.store = &self->upload.store->base;
    while (!self->is_done && (self->has < end || is_last)) {
        struct diag story = {.count = 0};
        uint64_t before = self->has;
        status result = put_rest(self, piece, end, is_last, &story);
        bool is_stuck = is_ok(result) && !self->is_done && self->has == before;
        bool goes_on = (result.code == STATUS_UNAVAILABLE && !self->is_damaged) || is_stuck;
        if (goes_on && http_store_retry(&attempts, NULL))
            result = put_range(self, STR("*/*"), STR(""), false, &story);
        else if (is_stuck)
            result =
                FAIL(&story, UNAVAILABLE, "could not write %.*s: the storage accepts no more bytes",
                     STR_ARG(self->upload.location));
        if (!is_ok(result) && diag != NULL)
            *diag = story;
        TRY(result);
    }
    return OK;
}

/* If the name is taken, the existing object may have the same bytes, so the whole source is read
 * for the digest. */
static status put_all(struct resumable *self, struct http_store_piece *piece,
                      struct object_source *source, struct diag *diag)
{
    for (;;) {
        struct str bytes = {piece->data, piece->size};
        unsigned char md5[DIGEST_MD5_SIZE];
        TRY(digest_md5(bytes, diag, md5));
        if (bytes.size > 0)
            TRY(parts_sent_add(&self->upload.sent, md5, bytes.size, diag));
        self->crc = crc32c(self->crc, bytes);
        if (!self->is_taken)
            TRY(send(self, bytes, piece->is_last, diag));
        if (piece->is_last)
            break;
        TRY(http_store_fill(source, self->upload.store->tuning.part_bytes, diag, piece));
    }
    if (self->is_taken)
        return FAIL(diag, ALREADY_EXISTS, "could not write %.*s: it exists, with other contents",
                    STR_ARG(self->upload.location));
    return OK;
}

/* The answer does not matter: the caller has failed already. */
static void give_up(struct resumable *self)
{
    struct transport_answer answer;
    struct s3_call call = {.method = "DELETE",
                           .key = self->upload.key,
                           .query = self->upload.id,
                           .answer_bytes_max = ANSWER_MAX};
    status result = s3__call(self->upload.store, &call, &self->upload.arena, NULL, &answer);
    (void)result;
}

status gcs__put_pieces(struct s3_store *store, struct str key, struct str location, bool is_new,
                       struct http_store_piece *piece, struct object_source *source,
                       struct diag *diag)
{
    struct resumable self = {
        .upload = {.store = store, .key = key, .location = location, .is_new = is_new}};
    struct s3_upload *upload = &self.upload;
    arena_init(&upload->arena, allocator_heap(), ARENA_BYTES);
    status result = begin(&self, diag);
    if (is_ok(result))
        result = put_all(&self, piece, source, diag);
    if (!is_ok(result) && !self.is_damaged && upload->id.size > 0 && s3_upload__is_there(upload)) {
        result = OK;
        if (diag != NULL)
            diag_reset(diag);
    }
    if (!is_ok(result) && upload->id.size > 0)
        give_up(&self);
    arena_deinit(&upload->arena);
    return parts_settle_sent(&store->base, location, &upload->sent, result, diag);
}
