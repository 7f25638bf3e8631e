/* SPDX-License-Identifier: Apache-2.0 */
/*
 * advice.c - what a table could save, by its meter, and the command for it.
 *
 * Savings of one table never overlap: a table that is not used gets no other advice. No advice
 * goes below the table's retention as it is now, which may be newer than the meter.
 */
#include "base/property.h"
#include "base/words.h"
#include "server/api/cost/cost.h"
#include "state/catalog/maintenance/retention.h"
#include "state/catalog/maintenance/table_layout.h"
#include "state/catalog/removal/left_files.h"
#include "state/catalog/table/lineage.h"
#include "state/catalog/table/scan_rows.h"

#include <inttypes.h>

enum { COMMAND_BYTES_MAX = 1 << 20 };
enum { WORTH_ONE_IN = 1000 }; /* a smaller part of a table is not worth the loss of its history */

struct saving {
    const char *kind;
    struct str warehouse, table, why;
    struct command_line {
        struct str text;  /* for a shell; empty: there is none */
        struct str words; /* a JSON array */
    } command, then, otherwise;
    uint64_t bytes;
    double monthly;
};

struct adviser {
    const struct cost_query *query;
    const struct cost_item *item;
    const struct usage_numbers *numbers;
    struct arena *arena;
    uint64_t now_ms;
    struct cost_savings *savings;
    struct retention retention;
};

/* For a shell. A backslash stands outside the quotes like a quote, because fish reads it inside. */
static void write_word(struct buf *out, struct str word)
{
    static const char plain[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-/:=";
    bool is_plain = true;
    for (size_t i = 0; i < word.size; i++)
        is_plain &= memchr(plain, word.data[i], sizeof(plain) - 1) != NULL;
    buf_str(out, is_plain ? STR(" ") : STR(" '"));
    for (size_t i = 0; i < word.size; i++)
        if (word.data[i] == '\'' || word.data[i] == '\\')
            buf_printf(out, "'\\%c'", word.data[i]);
        else
            buf_byte(out, word.data[i]);
    buf_str(out, is_plain ? STR("") : STR("'"));
}

/* `tarn table VERB FLAGS... --warehouse=W TABLE MORE...`, or `tarn undrop VERB --warehouse=W` for
 * the files that belong to no table. */
struct wording {
    const char *verb;
    struct str flags[2];             /* may be empty */
    struct str more[USAGE_REFS_MAX]; /* the same */
};

static status write_command(const struct adviser *adviser, const struct wording *wording,
                            struct command_line *out)
{
    const struct cost_item *item = adviser->item;
    const struct catalog_context *context = &adviser->query->context;
    struct str name = item->type == COST_TABLE ? item->name : STR("");
    struct str words[5 + COUNTOF(wording->flags) + COUNTOF(wording->more)] = {
        name.size > 0 ? STR("table") : STR("undrop"), str_from(wording->verb), wording->flags[0],
        wording->flags[1]};
    bool looks_like_flag = str_starts(name, STR("-"));
    struct json_writer w;
    struct buf text, json;
    TRY(TEXT_PRINTF(adviser->arena, words[4], context->diag, "--warehouse=%.*s",
                    STR_ARG(item->warehouse->name)));
    words[6] = name;
    for (size_t i = 0; i < COUNTOF(wording->more); i++) {
        words[7 + i] = wording->more[i];
        looks_like_flag |= str_starts(wording->more[i], STR("-"));
    }
    words[5] = looks_like_flag ? STR("--") : STR("");
    buf_init(&text, context->arena, COMMAND_BYTES_MAX);
    buf_init(&json, context->arena, COMMAND_BYTES_MAX);
    json_writer_init(&w, &json);
    buf_str(&text, STR("tarn"));
    jw_array(&w);
    for (size_t i = 0; i < COUNTOF(words); i++) {
        if (words[i].size == 0)
            continue;
        write_word(&text, words[i]);
        jw_str(&w, words[i]);
    }
    jw_end(&w);
    *out = (struct command_line){buf_view(&text), buf_view(&json)};
    TRY(buf_finish(&text, "a command", context->diag));
    return buf_finish(&json, "a command", context->diag);
}

static int compare_savings(const void *left, const void *right)
{
    const struct saving *a = left;
    const struct saving *b = right;
    return a->monthly > b->monthly   ? -1
           : a->monthly < b->monthly ? 1
                                     : (a->bytes < b->bytes) - (a->bytes > b->bytes);
}

/* The list is in order, so most savings of a large lake cost one comparison. */
static status offer(const struct adviser *adviser, struct saving saving,
                    const struct wording *command, const struct wording *otherwise)
{
    struct cost_savings *savings = adviser->savings;
    struct arena *arena = adviser->query->context.arena;
    size_t at = BUF_COUNT(savings->items, struct saving);
    if (adviser->item->type == COST_TABLE &&
        saving.bytes <= usage_total(&adviser->numbers->bytes) / WORTH_ONE_IN)
        return OK;
    savings->count++;
    savings->monthly += saving.monthly;
    if (at < adviser->query->limit)
        buf_append(&savings->items, &saving, sizeof(saving));
    else if (compare_savings(&saving, &BUF_ITEMS(savings->items, struct saving)[--at]) >= 0)
        return OK;
    saving.warehouse = adviser->item->warehouse->name;
    saving.table = arena_copy(arena, saving.table.size > 0 ? saving.table : adviser->item->name);
    saving.why = saving.why.data == NULL ? saving.why : arena_copy(arena, saving.why);
    TRY(write_command(adviser, command, &saving.command));
    if (strcmp(saving.kind, "drop-ref") == 0)
        TRY(write_command(adviser, &(struct wording){"expire"}, &saving.then));
    if (otherwise != NULL)
        TRY(write_command(adviser, otherwise, &saving.otherwise));
    if (saving.table.data == NULL || saving.why.data == NULL || savings->items.failed != STATUS_OK)
        return NO_MEMORY(adviser->query->context.diag);
    struct saving *all = BUF_ITEMS(savings->items, struct saving);
    for (; at > 0 && compare_savings(&saving, &all[at - 1]) < 0; at--)
        all[at] = all[at - 1];
    all[at] = saving;
    return OK;
}

static struct saving part_of(const struct adviser *adviser, const char *kind,
                             enum usage_holder holder, uint64_t bytes, struct str why)
{
    return (struct saving){
        .kind = kind,
        .why = why,
        .bytes = bytes,
        .monthly = worth_of_part(adviser->item->store, &adviser->numbers->bytes, holder, bytes)};
}

static uint64_t days_since(const struct adviser *adviser, uint64_t ms)
{
    return (adviser->now_ms - u64_min(adviser->now_ms, ms)) / USAGE_DAY_MS;
}

static bool is_long_ago(const struct adviser *adviser, uint64_t ms)
{
    return adviser->now_ms - u64_min(adviser->now_ms, ms) >= adviser->query->unused_ms;
}

static status open_rows(const struct adviser *adviser, struct catalog_scan_table *out)
{
    const struct cost_item *item = adviser->item;
    return catalog_scan_open(item->context->view, adviser->arena, item->resource.warehouse,
                             item->resource.id, item->context->diag, out);
}

/* --- branches and tags whose newest snapshot is older than the table's history --- */

/* *out_ms is the time of the ref's snapshot. */
static status is_wanted(const struct adviser *adviser, const struct catalog_scan_table *rows,
                        const struct catalog_head *ref, uint64_t *out_ms, bool *out)
{
    const struct cost_item *item = adviser->item;
    const struct json *snapshot = NULL;
    *out_ms = adviser->now_ms;
    TRY(catalog_scan_snapshot(rows, ref->snapshot, item->context->diag, &snapshot));
    (void)json_as_u64(json_get(snapshot, "timestamp-ms"), out_ms);
    return retention_wants_ref(item->context, &adviser->retention, item->resource.warehouse,
                               item->resource.id, ref->name, (int64_t)*out_ms, out);
}

static status advise_refs(const struct adviser *adviser)
{
    const struct cost_item *item = adviser->item;
    struct catalog_scan_table rows;
    struct wording command = {"drop-ref"};
    uint64_t bytes = 0, newest_ms = 0;
    size_t count = 0;
    struct buf refs;
    buf_init(&refs, adviser->arena, SIZE_MAX);
    TRY(catalog_held_refs(item->context, &item->table, &refs));
    if (catalog_heads_hash(&refs) != adviser->numbers->refs_hash ||
        !retention_allows_expiry(&adviser->retention))
        return OK;
    TRY(open_rows(adviser, &rows));
    for (size_t i = 0; i < USAGE_REFS_MAX; i++) {
        const struct usage_share *share = &adviser->numbers->refs[i];
        uint64_t ms = 0;
        bool is_kept = false;
        if (share->bytes == 0 || share->of - 1 >= BUF_COUNT(refs, struct catalog_head))
            continue;
        const struct catalog_head *ref = &BUF_ITEMS(refs, struct catalog_head)[share->of - 1];
        TRY(is_wanted(adviser, &rows, ref, &ms, &is_kept));
        if (is_kept || ms >= (uint64_t)adviser->retention.older_than_ms ||
            share->bytes <= usage_total(&adviser->numbers->bytes) / WORTH_ONE_IN)
            continue;
        command.more[count++] = ref->name;
        bytes += share->bytes;
        newest_ms = u64_max(newest_ms, ms);
    }
    struct str why =
        arena_printf(adviser->arena,
                     "only %s these files, and %s %" PRIu64
                     " days old; an expiry frees them when the history window has passed",
                     count == 1 ? "this branch or tag holds" : "these branches and tags hold",
                     count == 1 ? "its snapshot is" : "their snapshots are at least",
                     days_since(adviser, newest_ms));
    return offer(adviser, part_of(adviser, "drop-ref", HOLDER_REFS, bytes, why), &command, NULL);
}

/* Whether a policy, or the retention of a branch or tag, still keeps a snapshot of the table. */
static status is_retained(const struct adviser *adviser, bool *out)
{
    const struct cost_item *item = adviser->item;
    const struct retention_floor *floor = &adviser->retention.snapshots;
    struct catalog_scan_table rows;
    struct buf refs;
    uint64_t ms = 0;
    *out = floor->keeps_all ||
           adviser->now_ms - u64_min(adviser->now_ms, item->table.updated_ms) < floor->age_ms;
    buf_init(&refs, adviser->arena, SIZE_MAX);
    TRY(catalog_held_refs(item->context, &item->table, &refs));
    TRY(open_rows(adviser, &rows));
    for (size_t i = 0; i < BUF_COUNT(refs, struct catalog_head) && !*out; i++)
        TRY(is_wanted(adviser, &rows, &BUF_ITEMS(refs, struct catalog_head)[i], &ms, out));
    return OK;
}

/* --- old snapshots and orphans --- */

/* A change of the table makes the meter count again, but a change of its policy or of the history
 * window does not. */
static bool would_expire(const struct adviser *adviser)
{
    const struct cost_item *item = adviser->item;
    struct catalog_expiry expiry;
    if (adviser->numbers->expirable == 0 || !retention_allows_expiry(&adviser->retention))
        return false;
    status found = catalog_expiry_find(item->context, item->warehouse->name, item->ident,
                                       &(struct catalog_expiry_rules){.keep = 0}, 0, &expiry);
    diag_reset(item->context->diag);
    return is_ok(found) && expiry.more > 0;
}

static status advise_removals(const struct adviser *adviser)
{
    const struct usage_numbers *numbers = adviser->numbers;
    if (would_expire(adviser))
        TRY(offer(
            adviser,
            part_of(adviser, "expire", HOLDER_HISTORY, numbers->expirable,
                    STR("these files are only in snapshots that the table's rules no longer keep")),
            &(struct wording){"expire"}, NULL));
    if (!retention_allows_orphan_search(&adviser->retention))
        return OK;
    struct str why =
        arena_printf(adviser->arena,
                     "no snapshot references these files, and they are older than %" PRIu64 " days",
                     adviser->retention.orphan_age_ms / USAGE_DAY_MS);
    return offer(adviser, part_of(adviser, "orphans", HOLDER_ORPHANS, numbers->old_orphans, why),
                 &(struct wording){"orphans"}, NULL);
}

/* --- a colder class for a table that is not written any more --- */

/* out->verb stays NULL if no move pays. A table whose rows have rules by their age follows
 * those. */
static status find_tier(const struct adviser *adviser, struct saving *out_saving,
                        struct wording *out)
{
    const struct cost_item *item = adviser->item;
    const struct class_prices *classes = item->store->classes;
    uint64_t hot = adviser->numbers->bytes.of[HOLDER_LIVE][STORED_HOT];
    uint64_t files = u64_max(adviser->numbers->listed_files, 1);
    struct usage_day month = {.loads = 0};
    struct saving best = {.kind = "tier", .bytes = hot};
    enum usage_class class_ = STORED_HOT;
    struct str column, expires;
    TRY(cost_property(item, STR("storage-tier.field"), &column));
    TRY(cost_property(item, STR("data-expire.enabled"), &expires));
    if (column.size > 0 || property_is_true(expires) || hot == 0 ||
        strcmp(prices_store_name(item->warehouse->location), "file") == 0)
        return OK;
    TRY(usage_last_month(item->context, item->resource, &month));
    /* Each load without a report may have read all. */
    double reads = (double)month.scanned_bytes /
                       (double)usage_of_holder(&adviser->numbers->bytes, HOLDER_LIVE) +
                   (double)(month.loads - u64_min(month.loads, month.scans));
    for (enum usage_class at = STORED_WARM; at <= STORED_COLD; at++) {
        /* A store with an endpoint of its own, such as MinIO, may not have the class. */
        if (!json_is_null(json_get(item->warehouse->storage, "endpoint")) &&
            usage_of_class(&adviser->numbers->bytes, at) == 0)
            continue;
        const struct move_facts facts = {
            &classes[STORED_HOT], &classes[at], hot / files, reads, UINT64_MAX, 0};
        double monthly = worth_of_move(&facts).monthly * (double)files;
        class_ = monthly > best.monthly ? at : class_;
        best.monthly = monthly > best.monthly ? monthly : best.monthly;
    }
    if (class_ == STORED_HOT)
        return OK;
    best.why = arena_printf(adviser->arena,
                            "nothing was written for %" PRIu64 " days, and it is read at most %.2f "
                            "times a month; the move loses above %.2f",
                            days_since(adviser, item->table.updated_ms), reads,
                            worth_reads_max(&classes[STORED_HOT], &classes[class_]));
    *out_saving = best;
    out->verb = "tier";
    TRY(TEXT_PRINTF(adviser->arena, out->flags[0], item->context->diag, "--to=%s",
                    usage_class_name(class_)));
    return TEXT_PRINTF(adviser->arena, out->flags[1], item->context->diag, "--reads-a-month=%.2f",
                       reads);
}

/* --- clustering keys that make queries cheaper --- */

static status advise_keys(const struct adviser *adviser)
{
    const struct cost_item *item = adviser->item;
    struct wording command = {"cluster"};
    const struct json *advice = NULL;
    TRY(table_layout_proposal(item->context, item->resource.warehouse, item->warehouse->name,
                              item->resource.id, item->ident, &advice));
    uint64_t before = json_u64_or(advice, "bytes-before", 0);
    struct saving saving = {.kind = "cluster",
                            .bytes =
                                before - u64_min(before, json_u64_or(advice, "bytes-after", 0)),
                            .monthly = clustering_get_number(advice, "saves-a-month")};
    if (saving.bytes == 0)
        return OK;
    TRY(TEXT_PRINTF(adviser->arena, command.flags[0], item->context->diag, "--by=%.*s",
                    STR_ARG(json_text(advice, CLUSTERING_OPTION))));
    TRY(TEXT_PRINTF(adviser->arena, saving.why, item->context->diag,
                    "its queries would read %.1f times less, for a rewrite that costs %s once; "
                    "`tarn table advise` names those that would lose",
                    clustering_get_number(advice, "gain"),
                    words_of_money(clustering_get_number(advice, "costs")).text));
    return offer(adviser, saving, &command, NULL);
}

/* --- tables that were dropped without a purge --- */

static status advise_left_files(const struct adviser *adviser)
{
    enum { NAMED_MAX = 3, COUNTED_MAX = 10000 };
    const struct cost_item *item = adviser->item;
    struct usage_bytes bytes = {{{0}}};
    struct str after = STR("");
    struct buf all, why;
    buf_init(&all, adviser->arena, SIZE_MAX);
    buf_init(&why, adviser->arena, SIZE_MAX);
    TRY(left_files_list(item->context, item->warehouse, after, COUNTED_MAX, &all, &after));
    size_t count = BUF_COUNT(all, struct left_files);
    if (count == 0)
        return OK;
    buf_str(&why, STR("a drop without a purge has left the files in "));
    for (size_t i = 0; i < count; i++) {
        const struct left_files *left = &BUF_ITEMS(all, struct left_files)[i];
        bytes.of[HOLDER_LIVE][STORED_HOT] += left->bytes;
        if (i < NAMED_MAX)
            buf_printf(&why, "%s%.*s", i == 0 ? "" : ", ", STR_ARG(left->location));
    }
    if (count > NAMED_MAX)
        buf_printf(&why, " and %zu more folders", count - NAMED_MAX);
    buf_str(&why, STR("; they are deleted once their table cannot be restored"));
    TRY(buf_finish(&why, "the advice", item->context->diag));
    const struct saving saving = {.kind = "dropped-tables",
                                  .table = arena_printf(adviser->arena, "(%s%zu dropped table%s)",
                                                        after.size > 0 ? "over " : "", count,
                                                        count == 1 ? "" : "s"),
                                  .why = buf_view(&why),
                                  .bytes = usage_total(&bytes),
                                  .monthly = worth_of_bytes(item->store, &bytes)};
    return offer(adviser, saving, &(struct wording){"purge"}, NULL);
}

/* --- all --- */

/* Others read a Delta log or a Hive table without asking, and own the files of a followed table. */
status cost_purgeable(const struct cost_item *item, struct usage_bytes *bytes)
{
    const struct catalog_drop_job job = {.warehouse = item->resource.warehouse,
                                         .object_id = item->resource.id};
    bool may = false;
    if (item->type == COST_TABLE && !item->table.is_followed)
        TRY(catalog_files_may_delete(item->context->view, item->context->arena, &job,
                                     item->context->diag, &may));
    for (int holder = 0; holder < HOLDERS; holder++)
        if (!may || holder == HOLDER_ORPHANS)
            memset(bytes->of[holder], 0, sizeof(bytes->of[holder]));
    return OK;
}

/* A pipeline's table is in use, however long its topic has been quiet. */
static status is_fed(const struct adviser *adviser, bool *out)
{
    const struct cost_item *item = adviser->item;
    struct cost_savings *savings = adviser->savings;
    if (!savings->knows_fed || savings->fed_warehouse != item->warehouse->id) {
        buf_clear(&savings->fed);
        TRY(catalog_fed_tables(item->context, item->warehouse->id, &savings->fed));
        savings->knows_fed = true;
        savings->fed_warehouse = item->warehouse->id;
    }
    *out = false;
    for (size_t i = 0; i < BUF_COUNT(savings->fed, uint64_t) && !*out; i++)
        *out = BUF_ITEMS(savings->fed, uint64_t)[i] == item->resource.id;
    return OK;
}

status cost_advise(const struct cost_query *query, const struct cost_item *item,
                   struct cost_savings *savings)
{
    const struct usage_numbers *numbers = &item->meter.numbers;
    struct adviser adviser = {.query = query,
                              .item = item,
                              .numbers = numbers,
                              .arena = item->context->arena,
                              .now_ms = (uint64_t)catalog_now_ms(&query->context),
                              .savings = savings};
    struct wording tier = {.verb = NULL};
    struct saving moved;
    bool is_kept = true;
    if (item->type == COST_REST)
        return advise_left_files(&adviser);
    if (item->type == COST_TABLE && item->ident != NULL && !is_long_ago(&adviser, numbers->used_ms))
        TRY(advise_keys(&adviser));
    if (item->type != COST_TABLE || numbers->measured_ms == 0 || item->table.is_followed ||
        numbers->listed_ms == 0 || numbers->missing > 0)
        return OK;
    uint64_t written_ms = u64_max(item->table.updated_ms, numbers->first_ms);
    bool is_quiet = is_long_ago(&adviser, written_ms) && !item->table.has_delta_log;
    /* Reading the retention takes longer than all the rest of a report. */
    if (!is_quiet &&
        numbers->expirable + numbers->old_orphans + usage_of_holder(&numbers->bytes, HOLDER_REFS) ==
            0)
        return OK;
    TRY(retention_named(item->context, item->warehouse->name, item->ident, &adviser.retention));
    if (is_quiet && is_long_ago(&adviser, numbers->used_ms))
        TRY(is_retained(&adviser, &is_kept));
    if (!is_kept)
        TRY(catalog_is_protected(item->context, item->warehouse->name, CATALOG_OBJECT_TABLE,
                                 item->ident, &is_kept));
    if (!is_kept)
        TRY(is_fed(&adviser, &is_kept));
    if (is_quiet)
        TRY(find_tier(&adviser, &moved, &tier));
    struct usage_bytes freed = numbers->bytes;
    if (!is_kept)
        TRY(cost_purgeable(item, &freed));
    if (!is_kept && usage_total(&freed) > 0) {
        const struct saving unused = {
            .kind = "unused-table",
            .bytes = usage_total(&freed),
            .monthly = worth_of_bytes(item->store, &freed),
            .why = arena_printf(adviser.arena,
                                "no load, scan or commit was counted for %" PRIu64
                                " days; programs that read its files by their path are not seen",
                                days_since(&adviser, u64_max(written_ms, numbers->used_ms)))};
        return offer(&adviser, unused, &(struct wording){"drop", {STR("--purge")}},
                     tier.verb != NULL ? &tier : NULL);
    }
    TRY(advise_removals(&adviser));
    if (usage_of_holder(&numbers->bytes, HOLDER_REFS) > 0)
        TRY(advise_refs(&adviser));
    return tier.verb != NULL ? offer(&adviser, moved, &tier, NULL) : OK;
}

void cost_write_savings(struct json_writer *w, struct cost_savings *savings)
{
    jw_put_array(w, "savings");
    for (size_t i = 0; i < BUF_COUNT(savings->items, struct saving); i++) {
        const struct saving *saving = &BUF_ITEMS(savings->items, struct saving)[i];
        jw_object(w);
        cost_write_text(w, "kind", str_from(saving->kind));
        cost_write_text(w, "warehouse", saving->warehouse);
        cost_write_text(w, "table", saving->table);
        cost_write_count(w, "bytes", saving->bytes);
        prices_write_money(w, "saves-a-month", saving->monthly);
        cost_write_text(w, "why", saving->why);
        cost_write_text(w, "command", saving->command.text);
        jw_put_raw(w, "words", saving->command.words);
        jw_put_nonempty(w, "then", saving->then.text);
        jw_put_nonempty(w, "otherwise", saving->otherwise.text);
        jw_end(w);
    }
    jw_end(w);
    cost_write_count(w, "savings-count", savings->count);
    prices_write_money(w, "savings-a-month", savings->monthly);
}
