/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * worth.h - what bytes and work cost, and whether a compaction or a move to a colder class pays.
 * Money is in the sheet's currency.
 */
#include "state/usage/prices.h"

/* For storing the bytes a month. */
double worth_of_bytes(const struct store_prices *store, const struct usage_bytes *bytes);
/* The same for a part of one holder's bytes; as hot ones if it has none. */
double worth_of_part(const struct store_prices *store, const struct usage_bytes *bytes,
                     enum usage_holder holder, uint64_t part_bytes);
/* The fee for reading one GiB of a table's live files, on average. */
double worth_read_fee(const struct store_prices *store, const struct usage_bytes *bytes);

/* The days until the files that a commit replaces are deleted. A table that expires nothing counts
 * with a year. */
struct retention;
double worth_kept_days(const struct retention *retention);

/* --- a compaction --- */

struct compaction_facts {
    uint64_t files, fewer, bytes; /* it reads `files` with `bytes`, and leaves `fewer` less */
    double read_gib;              /* the fee for that */
    double kept_days;             /* until the old files are deleted */
};
/* Processor time is an upper bound, since large row groups are only copied. The saving is a lower
 * bound: readers request each file at least once. */
struct compaction_worth {
    uint64_t cpu_seconds;
    double work;        /* processor time, requests, and the fee for reading */
    double old_files;   /* while they are kept */
    double scan_saving; /* of each scan of the whole table */
    uint64_t scans;     /* after so many it has paid; 0: never */
};
struct compaction_worth worth_of_compaction(const struct prices *prices,
                                            const struct store_prices *store,
                                            const struct compaction_facts *facts);

/* All that the same compaction costs if it also sorts the rows. */
double worth_of_sort(const struct prices *prices, const struct compaction_worth *compaction);

/* --- a move to a colder class --- */

struct move_facts {
    const struct class_prices *from, *to;
    uint64_t bytes;      /* of one file */
    double reads;        /* of the whole file, in a month */
    uint64_t days_left;  /* until it is deleted */
    uint64_t twice_days; /* for which the bucket keeps its old version */
};
struct move_worth {
    double monthly; /* the saving; 0: the move does not pay before the least days are over */
    double once;
};
struct move_worth worth_of_move(const struct move_facts *facts);
/* With more reads a month a move loses money; negative: reading costs no more there. */
double worth_reads_max(const struct class_prices *from, const struct class_prices *to);
