/* SPDX-License-Identifier: Apache-2.0 */
/*
 * peer_frame.c - frames and the handshake as bytes.
 *
 * A frame, little-endian:
 *
 *   u16 magic 0x7a54 | u8 version | u8 kind | u32 group | u32 size | u32 crc | size bytes
 *
 * `crc` is the CRC-32C of the twelve bytes before it and of the payload: TCP's own checksum lets
 * about one damaged segment in 65,536 pass. `group` is 0; it is there for several Raft groups in
 * one process. Handshake frames have version 0, all others the version that was agreed upon.
 *
 * HELLO and WELCOME:
 *
 *   u8 version_min | u8 version_max | u8 version | u8 channel | u64 node | u64 start |
 *   u64 target node | 16 bytes cluster | name | target name | peer address | api address
 *
 * A text is a u8 with its size and its bytes. Further bytes belong to later versions and are
 * skipped: the handshake may only grow at its end.
 */
#include "io/net/peer/peer_frame.h"

#include "base/buf.h"
#include "base/crc32c.h"

enum { MAGIC = 0x7a54, CRC_AT = 12, SIZE_AT = 8 };

static void put_le(char *at, uint64_t value, size_t bytes)
{
    for (size_t i = 0; i < bytes; i++)
        at[i] = (char)(unsigned char)(value >> (8 * i));
}

static uint32_t get_u32le(const char *at)
{
    uint32_t value = 0;
    for (size_t i = 0; i < 4; i++)
        value |= (uint32_t)(unsigned char)at[i] << (8 * i);
    return value;
}

void peer_frame_header(uint8_t version, enum peer_frame_kind kind, const struct str *parts,
                       size_t count, char out[PEER_FRAME_HEADER])
{
    size_t size = 0;
    for (size_t i = 0; i < count; i++)
        size += parts[i].size;
    ASSERT(size <= UINT32_MAX);
    put_le(out, MAGIC, 2);
    out[2] = (char)version;
    out[3] = (char)kind;
    put_le(out + 4, 0, 4);
    put_le(out + SIZE_AT, size, 4);
    uint32_t crc = crc32c(0, (struct str){out, CRC_AT});
    for (size_t i = 0; i < count; i++)
        crc = crc32c(crc, parts[i]);
    put_le(out + CRC_AT, crc, 4);
}

/* Checks as early as possible: a connection with garbage is closed at its first bytes, not after a
 * timeout. */
static bool starts_well(struct str bytes)
{
    static const char start[2] = {0x54, 0x7a};
    size_t known = bytes.size < sizeof(start) ? bytes.size : sizeof(start);
    return memcmp(bytes.data, start, known) == 0;
}

enum peer_frame_state peer_frame_read(struct str bytes, size_t payload_max, struct peer_frame *out,
                                      size_t *out_size)
{
    *out_size = PEER_FRAME_HEADER;
    if (bytes.size > 0 && !starts_well(bytes))
        return PEER_FRAME_BAD;
    if (bytes.size < PEER_FRAME_HEADER)
        return PEER_FRAME_INCOMPLETE;
    size_t size = get_u32le(bytes.data + SIZE_AT);
    if (size > payload_max || get_u32le(bytes.data + 4) != 0)
        return PEER_FRAME_BAD;
    *out_size = PEER_FRAME_HEADER + size;
    if (bytes.size < *out_size)
        return PEER_FRAME_INCOMPLETE;
    struct str payload = {bytes.data + PEER_FRAME_HEADER, size};
    uint32_t crc = crc32c(crc32c(0, (struct str){bytes.data, CRC_AT}), payload);
    if (crc != get_u32le(bytes.data + CRC_AT))
        return PEER_FRAME_BAD;
    *out = (struct peer_frame){(uint8_t)bytes.data[2], (uint8_t)bytes.data[3], payload};
    return PEER_FRAME_COMPLETE;
}

bool peer_name_is_valid(const char *name)
{
    size_t size = strlen(name);
    if (size == 0 || size > PEER_NAME_MAX)
        return false;
    for (size_t i = 0; i < size; i++) {
        char c = name[i];
        bool is_letter = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
        if (!is_letter && !(c >= '0' && c <= '9') && c != '.' && c != '-' && c != '_')
            return false;
    }
    return true;
}

bool peer_address_is_valid(const char *address)
{
    size_t size = strlen(address);
    for (size_t i = 0; i < size; i++)
        if (address[i] <= ' ' || address[i] > '~')
            return false;
    return size <= PEER_ADDRESS_MAX;
}

static char *put_text(char *at, const char *text)
{
    size_t size = strlen(text);
    *at++ = (char)(unsigned char)size;
    memcpy(at, text, size);
    return at + size;
}

size_t peer_hello_write(const struct peer_hello *hello, char out[PEER_HELLO_MAX])
{
    const struct peer_info *info = &hello->info;
    char *at = out;
    *at++ = (char)info->version_min;
    *at++ = (char)info->version_max;
    *at++ = (char)info->version;
    *at++ = (char)hello->channel;
    put_le(at, info->node_id, 8);
    put_le(at + 8, info->start, 8);
    put_le(at + 16, hello->target_id, 8);
    memcpy(at + 24, info->cluster.bytes, sizeof(info->cluster.bytes));
    at = put_text(at + 40, info->name);
    at = put_text(at, hello->target_name);
    at = put_text(at, info->peer_address);
    at = put_text(at, info->api_address);
    ASSERT(at <= out + PEER_HELLO_MAX);
    return (size_t)(at - out);
}

static void get_text(struct cursor *cursor, char *out, size_t max)
{
    struct str text = cursor_bytes(cursor, cursor_u8(cursor));
    if (text.size > max || memchr(text.data, 0, text.size) != NULL) {
        cursor->failed = true;
        text.size = 0;
    }
    if (text.size > 0)
        memcpy(out, text.data, text.size);
    out[text.size] = 0;
}

static void get_cluster(struct cursor *cursor, struct peer_info *info)
{
    static const struct uuid none = {{0}};
    struct str cluster = cursor_bytes(cursor, sizeof(info->cluster.bytes));
    if (!cursor->failed)
        memcpy(info->cluster.bytes, cluster.data, cluster.size);
    info->is_fresh = memcmp(&info->cluster, &none, sizeof(none)) == 0;
}

static bool hello_is_valid(const struct peer_hello *hello)
{
    const struct peer_info *info = &hello->info;
    return info->version_min > 0 && info->version_min <= info->version_max && info->node_id != 0 &&
           info->start != 0 && hello->channel < PEER_CHANNELS && peer_name_is_valid(info->name) &&
           (hello->target_name[0] == 0 || peer_name_is_valid(hello->target_name)) &&
           peer_address_is_valid(info->peer_address) && peer_address_is_valid(info->api_address);
}

bool peer_hello_read(struct str payload, struct peer_hello *out)
{
    struct cursor cursor = cursor_of(payload);
    struct peer_hello hello = {.target_id = 0};
    struct peer_info *info = &hello.info;
    info->version_min = cursor_u8(&cursor);
    info->version_max = cursor_u8(&cursor);
    info->version = cursor_u8(&cursor);
    hello.channel = (enum peer_channel)cursor_u8(&cursor);
    info->node_id = cursor_u64le(&cursor);
    info->start = cursor_u64le(&cursor);
    hello.target_id = cursor_u64le(&cursor);
    get_cluster(&cursor, info);
    get_text(&cursor, info->name, PEER_NAME_MAX);
    get_text(&cursor, hello.target_name, PEER_NAME_MAX);
    get_text(&cursor, info->peer_address, PEER_ADDRESS_MAX);
    get_text(&cursor, info->api_address, PEER_ADDRESS_MAX);
    if (cursor.failed || !hello_is_valid(&hello))
        return false;
    *out = hello;
    return true;
}
