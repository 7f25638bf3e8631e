/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vector.c - reads and writes Delta's deletion vectors. Z85: https://rfc.zeromq.org/spec/32/
 */
#include "table/delta/vector.h"

#include <inttypes.h>

enum { FILE_BYTES = 32 << 20, UUID_DIGITS = 20, WORD_DIGITS = 5, FRAME_BYTES = 8, MAGIC_BYTES = 4 };
static const char z85[] =
    "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ.-:+=^!/*?&<>()[]{}@%$#";

/* `out` gets four bytes for every five digits. */
static bool read_z85(struct str text, uint8_t *out)
{
    for (size_t at = 0; at + WORD_DIGITS <= text.size; at += WORD_DIGITS) {
        uint64_t word = 0;
        for (size_t i = 0; i < WORD_DIGITS; i++) {
            ptrdiff_t digit = str_find(str_from(z85), text.data[at + i]);
            word = word * 85 + (uint64_t)digit;
            if (digit < 0 || word > UINT32_MAX)
                return false;
        }
        for (int shift = 24; shift >= 0; shift -= 8)
            *out++ = (uint8_t)(word >> shift);
    }
    return text.size % WORD_DIGITS == 0;
}

static void write_z85(struct buf *out, struct uuid uuid)
{
    for (size_t at = 0; at < sizeof(uuid.bytes); at += 4) {
        char digits[WORD_DIGITS];
        uint32_t word = 0;
        for (size_t i = 0; i < 4; i++)
            word = word << 8 | uuid.bytes[at + i];
        for (size_t i = WORD_DIGITS; i > 0; i--, word /= 85)
            digits[i - 1] = z85[word % 85];
        buf_append(out, digits, sizeof(digits));
    }
}

static status refuse(struct diag *diag, const char *why)
{
    return FAIL(diag, ILLEGAL_ARGUMENT, "cannot read a deletion vector: %s", why);
}

static struct str key_of(struct str folder, struct uuid uuid, struct arena *arena)
{
    char text[UUID_TEXT_SIZE];
    uuid_format(uuid, text);
    return arena_printf(arena, "%.*s%sdeletion_vector_%.*s.bin", STR_ARG(folder),
                        folder.size > 0 ? "/" : "", UUID_TEXT_SIZE, text);
}

status delta_vector_file(struct str table, const struct json *vector, struct arena *arena,
                         struct diag *diag, struct str *out)
{
    struct str type = json_text(vector, "storageType"), text = json_text(vector, "pathOrInlineDv");
    struct uuid uuid;
    if (str_is(type, "i"))
        *out = STR("");
    else if (str_is(type, "p") && text.size > 0)
        *out = delta_key_of_path(table, text, arena);
    else if (str_is(type, "u") && text.size >= UUID_DIGITS &&
             read_z85(str_from_pos(text, text.size - UUID_DIGITS), uuid.bytes))
        *out = key_of(str_slice(text, 0, text.size - UUID_DIGITS), uuid, arena);
    else
        return refuse(diag, "its storageType or its path is not valid");
    return out->data != NULL ? OK : NO_MEMORY(diag);
}

static status read_inline(struct str text, size_t size, struct diag *diag, struct positions *out)
{
    uint8_t *bytes = arena_alloc(out->arena, text.size + 1);
    if (bytes == NULL)
        return NO_MEMORY(diag);
    ASSERT(size >= MAGIC_BYTES);
    if (!read_z85(text, bytes) || size > text.size / WORD_DIGITS * 4 ||
        memcmp(bytes, "\xD1\xD3\x39\x64", MAGIC_BYTES) != 0)
        return refuse(diag, "its inline text is not valid");
    return positions_read(out, (struct str){(char *)bytes + MAGIC_BYTES, size - MAGIC_BYTES}, diag);
}

static status read_stored(struct foreign_store *store, struct str key, int64_t offset, size_t size,
                          struct diag *diag, struct positions *out)
{
    struct str location = foreign_location_of_key(store->location, key, out->arena);
    struct str blob;
    if (location.data == NULL)
        return NO_MEMORY(diag);
    ASSERT(key.size > 0 && size <= DELTA_VECTOR_BYTES_MAX);
    if (offset < 0 || offset > INT32_MAX || !foreign_key_is_inside(key))
        return refuse(diag, "it is outside its file, or outside the table's folder");
    status read = store->read_range(store, location, (uint64_t)offset, size + FRAME_BYTES,
                                    out->arena, diag, &blob);
    if (read.code == STATUS_CORRUPT) {
        diag_reset(diag);
        return refuse(diag, "its file is too short");
    }
    TRY(read);
    return positions_read_blob(out, blob, diag);
}

status delta_vector_read(struct foreign_store *store, const struct json *vector, struct diag *diag,
                         struct positions *out)
{
    int64_t size = json_i64_or(vector, "sizeInBytes", -1);
    struct str key;
    TRY(delta_vector_file(store->location, vector, out->arena, diag, &key));
    if (size < MAGIC_BYTES || size > DELTA_VECTOR_BYTES_MAX)
        return refuse(diag, "its sizeInBytes is missing, or above 256 MiB");
    status read =
        key.size == 0
            ? read_inline(json_text(vector, "pathOrInlineDv"), (size_t)size, diag, out)
            : read_stored(store, key, json_i64_or(vector, "offset", 1), (size_t)size, diag, out);
    TRY(foreign_blame(read, key.size == 0 ? STR("an inline deletion vector") : key, diag));
    if ((int64_t)positions_count(out) != json_i64_or(vector, "cardinality", -1))
        return refuse(diag, "it has another number of rows than its cardinality");
    return OK;
}

status delta_vectors_add(struct delta_vectors *vectors, const struct positions *rows,
                         struct diag *diag, struct buf *out)
{
    if (vectors->file.size >= FILE_BYTES)
        TRY(delta_vectors_flush(vectors, diag));
    if (vectors->file.arena == NULL) {
        arena_init(&vectors->arena, vectors->store->allocator, FOREIGN_ARENA_BYTES_MAX);
        buf_init(&vectors->file, &vectors->arena, FILE_BYTES + DELTA_VECTOR_BYTES_MAX);
    }
    if (vectors->file.size == 0) {
        vectors->name = uuid_v4(&vectors->store->prng);
        buf_byte(&vectors->file, 1);
    }
    size_t offset = vectors->file.size;
    TRY(positions_write_blob(rows, &vectors->file, diag));
    ASSERT(vectors->file.size >= offset + FRAME_BYTES + MAGIC_BYTES);
    buf_str(out, STR("{\"storageType\":\"u\",\"pathOrInlineDv\":\"" DELTA_VECTORS));
    write_z85(out, vectors->name);
    buf_printf(out, "\",\"offset\":%zu,\"sizeInBytes\":%zu,\"cardinality\":%" PRIu64 "}", offset,
               vectors->file.size - offset - FRAME_BYTES, positions_count(rows));
    return OK;
}

status delta_vectors_flush(struct delta_vectors *vectors, struct diag *diag)
{
    if (vectors->file.size == 0)
        return OK;
    struct str key = key_of(STR(DELTA_VECTORS), vectors->name, &vectors->arena);
    TRY(foreign_put(vectors->store,
                    foreign_location_of_key(vectors->store->location, key, &vectors->arena),
                    buf_view(&vectors->file), diag));
    buf_clear(&vectors->file);
    return OK;
}

void delta_vectors_deinit(struct delta_vectors *vectors)
{
    if (vectors->file.arena != NULL)
        arena_deinit(&vectors->arena);
}
