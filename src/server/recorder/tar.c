/* SPDX-License-Identifier: Apache-2.0 */
/*
 * tar.c - https://pubs.opengroup.org/onlinepubs/9699919799/utilities/pax.html, "ustar Interchange
 * Format". Nothing is ever unpacked to the disk, so names are only compared.
 */
#include "server/recorder/tar.h"

#include "base/gzip.h"

#include <inttypes.h>
#include <stdio.h>
#define ZLIB_CONST
#include <zlib.h>

enum { BLOCK = 512, MODE_AT = 100, SIZE_AT = 124, TIME_AT = 136, SUM_AT = 148, TYPE_AT = 156 };
enum { MAGIC_AT = 257, FILES_MAX = 4096, GZIP_WINDOW_BITS = 15 + 16 };

static unsigned sum_of(const char head[BLOCK])
{
    unsigned sum = 0;
    for (size_t i = 0; i < BLOCK; i++)
        sum += i >= SUM_AT && i < TYPE_AT ? ' ' : (unsigned char)head[i];
    return sum;
}

/* `out` is zeroed. Owner and group are 0. */
static void write_file(const struct tar_file *file, uint64_t unix_s, char *out)
{
    const uint64_t eleven_digits = (UINT64_C(1) << 33) - 1;
    ASSERT(file->name.size <= TAR_NAME_MAX);
    memcpy(out, file->name.data, file->name.size);
    for (size_t i = 0; i < 3; i++)
        (void)snprintf(out + MODE_AT + 8 * i, 8, "%07o", i == 0 ? 0600U : 0U);
    (void)snprintf(out + SIZE_AT, 12, "%011" PRIo64, (uint64_t)file->bytes.size & eleven_digits);
    (void)snprintf(out + TIME_AT, 12, "%011" PRIo64, unix_s & eleven_digits);
    out[TYPE_AT] = '0';
    memcpy(out + MAGIC_AT, "ustar\00000", 8);
    (void)snprintf(out + SUM_AT, 8, "%06o", sum_of(out) & 0777777);
    out[SUM_AT + 7] = ' ';
    if (file->bytes.size > 0)
        memcpy(out + BLOCK, file->bytes.data, file->bytes.size);
}

static status compress_all(struct str plain, struct arena *arena, struct diag *diag,
                           struct str *out)
{
    z_stream stream = {.next_in = (const Bytef *)plain.data, .avail_in = (uInt)plain.size};
    if (deflateInit2(&stream, 3, Z_DEFLATED, GZIP_WINDOW_BITS, 8, Z_DEFAULT_STRATEGY) != Z_OK)
        return NO_MEMORY(diag);
    stream.avail_out = (uInt)deflateBound(&stream, plain.size);
    char *data = arena_alloc(arena, stream.avail_out);
    stream.next_out = (Bytef *)data;
    bool is_done = data != NULL && deflate(&stream, Z_FINISH) == Z_STREAM_END;
    *out = (struct str){data, stream.total_out};
    (void)deflateEnd(&stream);
    return is_done ? OK : NO_MEMORY(diag);
}

status tar_write(const struct tar_file *files, size_t count, uint64_t unix_s, struct arena *arena,
                 struct diag *diag, struct str *out)
{
    uint64_t size = 2 * BLOCK;
    for (size_t i = 0; i < count; i++)
        size += tar_size(files[i].bytes.size);
    if (size > INT32_MAX)
        return FAIL(diag, TOO_LARGE, "the archive would be larger than 2 GiB");
    char *plain = arena_zalloc(arena, size);
    if (plain == NULL)
        return NO_MEMORY(diag);
    for (size_t i = 0, at = 0; i < count; at += tar_size(files[i++].bytes.size))
        write_file(&files[i], unix_s, plain + at);
    return compress_all((struct str){plain, size}, arena, diag, out);
}

static uint64_t read_octal(const char *field, size_t size)
{
    uint64_t value = 0;
    size_t i = 0;
    while (i < size && field[i] == ' ')
        i++;
    for (; i < size && field[i] >= '0' && field[i] <= '7'; i++)
        value = value * 8 + (uint64_t)(field[i] - '0');
    return value;
}

status tar_read(struct str archive, size_t bytes_max, struct arena *arena, struct diag *diag,
                struct tar_file **out, size_t *out_count)
{
    struct buf files;
    if (gzip_is(archive))
        TRY(gzip_inflate(archive, bytes_max, arena, diag, &archive));
    buf_init(&files, arena, FILES_MAX * sizeof(struct tar_file));
    while (archive.size >= BLOCK && archive.data[0] != '\0') {
        const char *head = archive.data;
        uint64_t size = read_octal(head + SIZE_AT, 12);
        if (read_octal(head + SUM_AT, 8) != sum_of(head))
            return FAIL(diag, INVALID, "it is not a tar archive, or it is damaged");
        if (size > archive.size - BLOCK)
            return FAIL(diag, INVALID, "the archive ends in the middle of a file");
        const struct tar_file file = {{head, strnlen(head, MODE_AT)}, {head + BLOCK, size}};
        if (head[TYPE_AT] == '0' || head[TYPE_AT] == '\0')
            buf_append(&files, &file, sizeof(file));
        archive = str_from_pos(archive, tar_size(size));
    }
    TRY(buf_finish(&files, "the list of the archive's files", diag));
    *out = BUF_ITEMS(files, struct tar_file);
    *out_count = BUF_COUNT(files, struct tar_file);
    return OK;
}
