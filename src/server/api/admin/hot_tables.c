/* SPDX-License-Identifier: Apache-2.0 */
/*
 * hot_tables.c - counts commit conflicts to find the tables that have them often.
 *
 * A table's name chooses a slot, which is one word: a part of the name's hash, the second at which
 * its count began, and the count. Another table that meets a slot in use lowers the count, and gets
 * the slot at 0. So of the tables that share a slot, the one with most conflicts keeps it. A hot
 * table keeps its slot until its minute is over.
 */
#include "server/api/admin/hot_tables.h"

#include "base/hash.h"

enum { WINDOW_S = 60, NAME_BYTES_MAX = 120 /* less than a value of a label may have */ };

struct slot {
    uint32_t tag;
    uint32_t since_s; /* its lowest 24 bits */
    uint8_t count;    /* stops one above HOT_TABLE_CONFLICTS */
};

static struct slot next_slot(uint64_t word, uint32_t tag, uint32_t now_s)
{
    struct slot slot = {(uint32_t)(word >> 32), (uint32_t)(word >> 8) & 0xffffff, (uint8_t)word};
    if (slot.count == 0 || ((now_s - slot.since_s) & 0xffffff) >= WINDOW_S)
        return (struct slot){tag, now_s & 0xffffff, 1};
    if (slot.tag == tag && slot.count <= HOT_TABLE_CONFLICTS)
        slot.count++;
    else if (slot.tag != tag && slot.count < HOT_TABLE_CONFLICTS)
        slot.count--;
    return slot;
}

/* The conflicts of this name in its present minute; 0: another name has the slot. */
static unsigned count_conflict(struct hot_tables *hot, struct str name, uint64_t now_ns)
{
    struct hash128 hash = hash128(name, 0);
    _Atomic uint64_t *place = &hot->slots[hash.low % HOT_TABLE_SLOTS];
    uint32_t tag = (uint32_t)hash.high;
    uint64_t word = atomic_load(place);
    struct slot slot;
    do
        slot = next_slot(word, tag, (uint32_t)(now_ns / 1000000000));
    while (!atomic_compare_exchange_weak(
        place, &word, (uint64_t)slot.tag << 32 | (uint64_t)slot.since_s << 8 | slot.count));
    return slot.tag == tag ? slot.count : 0;
}

static void append(char *name, size_t *size, struct str part, char separator)
{
    size_t taken = u64_min(part.size, NAME_BYTES_MAX - *size);
    if (taken > 0)
        memcpy(name + *size, part.data, taken);
    *size += taken;
    if (separator != '\0' && *size < NAME_BYTES_MAX)
        name[(*size)++] = separator;
}

/* "warehouse/namespace.table". It is cut to whole characters: Prometheus refuses all metrics of a
 * node if one label is not UTF-8. */
static struct str name_of(const struct hot_conflict *conflict, char text[NAME_BYTES_MAX])
{
    struct str name = {text, 0};
    append(text, &name.size, conflict->warehouse, '/');
    for (size_t i = 0; i < conflict->table->level_count; i++)
        append(text, &name.size, conflict->table->levels[i], '.');
    append(text, &name.size, conflict->table->name, '\0');
    while (!str_is_utf8(name))
        name.size--;
    return name;
}

void hot_tables_note(struct hot_tables *hot, const struct hot_conflict *conflict,
                     struct metrics *metrics, struct log *log)
{
    char text[NAME_BYTES_MAX];
    if (conflict->table->name.size == 0)
        return;
    struct str name = name_of(conflict, text);
    unsigned count = count_conflict(hot, name, conflict->now_ns);
    if (count < HOT_TABLE_CONFLICTS)
        return;
    bool turns_hot = count == HOT_TABLE_CONFLICTS;
    metric_add(metrics, METRIC_CATALOG_TABLE_CONFLICTS,
               metric_labels(metrics_label(metrics, LABEL_TABLE, name), 0, 0),
               turns_hot ? HOT_TABLE_CONFLICTS : 1);
    if (turns_hot)
        LOG(log, INFO, "table.hot", "writers compete for a table, and their commits conflict",
            TEXT("table", name));
}
