/* SPDX-License-Identifier: Apache-2.0 */
/*
 * keys.c - builds and reads the keys that keys.h lays out.
 *
 * K1  Integers are big-endian, signed ones with the sign bit flipped: memcmp orders keys as
 *     numbers.
 * K2  A key never exceeds KEY_SIZE_MAX: fields have fixed sizes and there is at most one name.
 * K3  A name is stored verbatim up to KEY_NAME_MAX bytes. A longer name takes exactly KEY_NAME_MAX
 *     + 16 bytes, a size that no verbatim name has. So the two forms are never equal.
 * K4  A name of etcd's key space that fits is stored verbatim, since ranges need its order. The
 *     bound of a scan may be cut to KEY_SIZE_MAX, since every such name is shorter.
 * K5  The slot of a long name is longer than any name that fits. So the two are never equal.
 */
#include "state/kv/keys.h"

#include <xxhash.h>

/* The build sets every variable to zero. Each access to a row makes a key, and no code reads a key
 * beyond its size. So the 500 bytes of a key stay uninitialized. */
#define UNSET __attribute__((uninitialized))

void key_byte(struct key *key, unsigned char byte)
{
    ASSERT(key->size < KEY_SIZE_MAX);
    key->data[key->size++] = byte;
}

static void key_raw(struct key *key, const void *data, size_t size)
{
    ASSERT(size <= KEY_SIZE_MAX - key->size);
    if (size > 0)
        memcpy(key->data + key->size, data, size);
    key->size += size;
}

static void key_big_endian(struct key *key, uint64_t value, unsigned size)
{
    for (unsigned i = size; i-- > 0;)
        key_byte(key, (unsigned char)(value >> (8 * i)));
}

void key_u32(struct key *key, uint32_t value)
{
    key_big_endian(key, value, 4);
}

void key_u64(struct key *key, uint64_t value)
{
    key_big_endian(key, value, 8);
}

void key_i32(struct key *key, int32_t value)
{
    key_u32(key, (uint32_t)value ^ UINT32_C(0x80000000));
}

void key_i64(struct key *key, int64_t value)
{
    key_u64(key, (uint64_t)value ^ UINT64_C(0x8000000000000000));
}

void key_bytes(struct key *key, struct str bytes)
{
    key_raw(key, bytes.data, bytes.size);
}

void key_name(struct key *key, struct str name)
{
    if (name.size <= KEY_NAME_MAX) {
        key_raw(key, name.data, name.size);
        return;
    }
    XXH128_canonical_t hash;
    XXH128_canonicalFromHash(&hash, XXH3_128bits(name.data, name.size));
    key_raw(key, name.data, KEY_NAME_MAX);
    key_raw(key, hash.digest, sizeof(hash.digest));
}

static uint64_t read_big_endian(struct str key, size_t at, unsigned size)
{
    ASSERT(at <= key.size && key.size - at >= size);
    uint64_t value = 0;
    for (unsigned i = 0; i < size; i++)
        value = value << 8 | (unsigned char)key.data[at + i];
    return value;
}

uint64_t key_read_u64(struct str key, size_t at)
{
    return read_big_endian(key, at, 8);
}

uint32_t key_read_u32(struct str key, size_t at)
{
    return (uint32_t)read_big_endian(key, at, 4);
}

int32_t key_read_i32(struct str key, size_t at)
{
    return (int32_t)(key_read_u32(key, at) ^ UINT32_C(0x80000000));
}

int64_t key_read_i64(struct str key, size_t at)
{
    return (int64_t)(key_read_u64(key, at) ^ UINT64_C(0x8000000000000000));
}

struct key key_top(enum key_top_kind kind)
{
    struct key key UNSET;
    key.size = 0;
    key_byte(&key, (unsigned char)kind);
    return key;
}

struct key key_cluster(struct str fact)
{
    struct key key UNSET;
    key.size = 0;
    key_byte(&key, 'M');
    key_name(&key, fact);
    return key;
}

struct key key_access(enum key_access_kind kind)
{
    struct key key UNSET;
    key.size = 0;
    key_byte(&key, 'A');
    key_byte(&key, (unsigned char)kind);
    return key;
}

struct key key_jobs(enum key_jobs_kind kind)
{
    struct key key = {.size = 0};
    key_byte(&key, 'J');
    key_byte(&key, (unsigned char)kind);
    return key;
}

void key_text(struct key *key, struct str text)
{
    ASSERT(str_find(text, '\0') < 0);
    key_raw(key, text.data, text.size);
    key_byte(key, 0);
}

struct key key_warehouse(struct str name)
{
    struct key key UNSET;
    key.size = 0;
    key_byte(&key, 'W');
    key_name(&key, name);
    return key;
}

struct key key_in(uint32_t warehouse, enum key_kind kind)
{
    struct key key UNSET;
    key.size = 0;
    key_byte(&key, 'C');
    key_u32(&key, warehouse);
    key_byte(&key, (unsigned char)kind);
    ASSERT(key.size == KEY_IN_SIZE); /* where the readers of keys begin */
    return key;
}

struct key key_counter(uint32_t warehouse, struct str name)
{
    struct key key = key_in(warehouse, KEY_COUNTER);
    key_name(&key, name);
    return key;
}

struct key key_child(uint32_t warehouse, enum key_kind kind, uint64_t parent, struct str name)
{
    struct key key = key_object(warehouse, kind, parent);
    key_name(&key, name);
    return key;
}

struct key key_object(uint32_t warehouse, enum key_kind kind, uint64_t id)
{
    struct key key = key_in(warehouse, kind);
    key_u64(&key, id);
    ASSERT(key.size == KEY_OBJECT_SIZE);
    return key;
}

struct key key_part(uint32_t warehouse, enum key_kind kind, uint64_t id, enum key_part part)
{
    struct key key = key_object(warehouse, kind, id);
    key_byte(&key, (unsigned char)part);
    ASSERT(key.size == KEY_PART_SIZE);
    return key;
}

struct key key_outbox(uint32_t warehouse, uint64_t id, uint64_t version)
{
    struct key key = key_object(warehouse, KEY_OUTBOX, id);
    key_u64(&key, version);
    return key;
}

/* --- etcd's key space --- */

static struct key etcd_key(char kind)
{
    struct key key UNSET;
    key.size = 0;
    key_byte(&key, 'E');
    key_byte(&key, (unsigned char)kind);
    return key;
}

bool key_etcd_fits(struct str name)
{
    size_t size = name.size;
    if (size > KEY_ETCD_MAX || size <= KEY_ETCD_MAX / 2)
        return size <= KEY_ETCD_MAX;
    for (size_t i = 0; i < name.size; i++)
        size += name.data[i] == 0;
    return size <= KEY_ETCD_MAX;
}

static void key_fill(struct key *key, unsigned char byte, size_t count)
{
    ASSERT(count <= KEY_SIZE_MAX - key->size);
    memset(key->data + key->size, byte, count);
    key->size += count;
}

static void key_stem(struct key *key, struct str name)
{
    size_t size = name.size < KEY_ETCD_STEM ? name.size : KEY_ETCD_STEM;
    key_raw(key, name.data, size);
    key_fill(key, 0, KEY_ETCD_STEM - size);
}

static void key_slot(struct key *key, struct str name)
{
    _Static_assert(KEY_ETCD_STEM + 16 > KEY_ETCD_MAX, "K5");
    XXH128_hash_t hash = XXH3_128bits(name.data, name.size);
    key_stem(key, name);
    key_u64(key, hash.high64);
    key_u64(key, hash.low64);
}

static void key_name_or_slot(struct key *key, struct str name, bool fits)
{
    if (fits)
        key_raw(key, name.data, name.size);
    else
        key_slot(key, name);
}

struct key key_etcd_counters(void)
{
    return etcd_key('c');
}

struct key key_etcd_live(struct str name)
{
    bool fits = key_etcd_fits(name);
    struct key key = etcd_key(fits ? 'k' : KEY_ETCD_LONG_LIVE);
    key_name_or_slot(&key, name, fits);
    return key;
}

/* Appends as much of the escaped name as fits. */
static void key_escaped(struct key *key, struct str name)
{
    for (size_t i = 0; i < name.size && key->size < KEY_SIZE_MAX; i++) {
        key_byte(key, (unsigned char)name.data[i]);
        if (name.data[i] == 0 && key->size < KEY_SIZE_MAX)
            key_byte(key, 0xff);
    }
}

struct key key_etcd_past(struct str name, uint64_t revision)
{
    bool fits = key_etcd_fits(name);
    struct key key = etcd_key(fits ? 'h' : KEY_ETCD_LONG_PAST);
    if (fits) {
        key_escaped(&key, name);
        key_byte(&key, 0);
        key_byte(&key, 1);
    } else {
        key_slot(&key, name);
    }
    key_u64(&key, ~revision);
    return key;
}

struct key key_etcd_change(uint64_t revision, uint32_t sub)
{
    struct key key = etcd_key('r');
    key_u64(&key, revision);
    key_u32(&key, sub);
    return key;
}

struct key key_etcd_lease(uint64_t lease)
{
    struct key key = etcd_key('l');
    key_u64(&key, lease);
    return key;
}

struct key key_etcd_attached(uint64_t lease, struct str name)
{
    struct key key = etcd_key('a');
    key_u64(&key, lease);
    key_name_or_slot(&key, name, key_etcd_fits(name));
    return key;
}

struct key key_etcd_due(uint64_t expiry_ms, uint64_t lease)
{
    struct key key = etcd_key('d');
    key_u64(&key, expiry_ms);
    key_u64(&key, lease);
    return key;
}

struct key key_etcd_clock(void)
{
    return etcd_key('t');
}

struct key key_etcd_alarms(void)
{
    return etcd_key('m');
}

struct key key_etcd_live_from(struct str name)
{
    struct key key = etcd_key('k');
    size_t room = KEY_SIZE_MAX - key.size;
    key_raw(&key, name.data, name.size < room ? name.size : room);
    return key;
}

struct key key_etcd_past_from(struct str name)
{
    struct key key = etcd_key('h');
    key_escaped(&key, name);
    return key;
}

struct key key_etcd_long_from(enum key_etcd_long kind, struct str name)
{
    struct key key = etcd_key((char)kind);
    key_stem(&key, name);
    return key;
}

struct key key_etcd_long_behind(enum key_etcd_long kind, struct str name)
{
    struct key key = key_etcd_long_from(kind, name);
    key_fill(&key, 0xff, KEY_SIZE_MAX - key.size); /* no version has the revision 0 */
    return key;
}

struct key key_etcd_long_end(enum key_etcd_long kind)
{
    return etcd_key((char)(kind + 1));
}

struct key key_etcd_live_end(void)
{
    return etcd_key('k' + 1);
}

struct key key_etcd_past_end(void)
{
    return etcd_key('h' + 1);
}

struct str key_etcd_past_name(struct str key, char *buffer, uint64_t *out_revision)
{
    ASSERT(key.size >= KEY_ETCD_HEAD + 10);
    size_t end = key.size - 10;
    size_t size = 0;
    for (size_t i = KEY_ETCD_HEAD; i < end; i += key.data[i] == 0 ? 2 : 1) {
        ASSERT(size < KEY_ETCD_MAX);
        buffer[size++] = key.data[i];
    }
    *out_revision = ~key_read_u64(key, key.size - 8);
    return (struct str){buffer, size};
}
