/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * world_hive_internal.h - what the clients, the model and the judge of Hive tables share.
 *
 * Names, folders, partitions and functions are small numbers. Whatever a command writes carries the
 * command's mark, so a reader can tell who has written it. The mark 0 means that nothing is there.
 */
#include "sim/world_hive.h"
#include "state/catalog/hive/leftovers.h"

enum {
    HIVE_NAMES = 4,
    HIVE_FOLDERS = 5,
    HIVE_PARTITIONS = 4,
    HIVE_FUNCTIONS = 3,
    HIVE_DROPPED_MAX = 24,
    HIVE_ATTEMPTS_MAX = 1500,
    HIVE_FIRST_MARK = 1000000 /* above all ids, since both serve as tickets of leftovers */
};

/* These structs have only members of one size, so they have no padding and memcmp compares them. */
struct hive_table {
    uint32_t id; /* 0: there is none */
    uint32_t is_iceberg, is_managed, is_protected;
    uint32_t folder, mark, version;
    uint32_t partitions[HIVE_PARTITIONS];
    uint32_t statistics[HIVE_PARTITIONS + 1]; /* the last are those of the whole table */
};
struct hive_leftover {
    uint32_t ticket; /* 0: there is none */
    uint32_t kind, table;
    uint32_t keeper; /* the dropped table to which its files move; 0: they are deleted */
};
/* All that a reader of the catalog can see. */
struct hive_picture {
    uint32_t cluster_version, is_set_up;
    struct hive_table named[HIVE_NAMES];
    uint32_t dropped[HIVE_DROPPED_MAX]; /* ids in ascending order, and then zeros */
    uint32_t has_kept_files[HIVE_DROPPED_MAX];
    uint32_t discards; /* folders of kept files that are still to be deleted */
    uint32_t functions[HIVE_FUNCTIONS];
    struct hive_leftover leftovers[HIVE_FOLDERS];
};
struct hive_model {
    struct hive_picture shown;
    struct hive_dropped {
        struct hive_table table;
        uint32_t name, purges, dropped_ms;
        uint32_t owner;          /* Not 0: `table` has only the dropped partitions of this table. */
    } dropped[HIVE_DROPPED_MAX]; /* in the order of shown.dropped */
    /* When a Hive table last left its files in the folder; 0: another has come since. */
    uint32_t kept_ms[HIVE_FOLDERS];
    uint32_t awaits_protection[HIVE_NAMES]; /* the name's last table was protected */
    uint32_t now_ms;                        /* of the newest entry; only its equality counts */
    uint32_t keeps_dropped;                 /* the warehouse has an undrop time */
    uint32_t has_window;                    /* and a history window */
};

enum hive_verb {
    HIVE_SET_UP,
    HIVE_CREATE,
    HIVE_CREATE_ICEBERG,
    HIVE_REST_RENAME,
    HIVE_REST_DROP,
    HIVE_PROTECT,
    HIVE_UNDROP,
    HIVE_RETURN, /* plans a restore, and reserves the folder to which it will copy kept files */
    HIVE_EXPIRE,
    HIVE_DISCARD, /* ends a leftover of kept files */
    HIVE_FUNCTION,
    HIVE_RESERVE, /* the folder to which a rename will copy files */
    HIVE_TAKE,    /* a leftover, before its files are deleted */
    HIVE_END,     /* a leftover, after that */
    HIVE_SWEEP,   /* deletes some rows of tables that are gone */
    HIVE_ALTER,   /* from here on: only for the table that the client has seen */
    HIVE_RENAME,
    HIVE_MOVE,
    HIVE_DROP,
    HIVE_BATCH,
    HIVE_STATISTICS
};
struct hive_wish {
    enum hive_verb verb;
    uint32_t mark;
    uint32_t name, new_name;
    uint32_t folder;
    struct hive_table seen;
    uint32_t id;                         /* of a dropped table */
    uint32_t ticket;                     /* of the leftover in `folder` */
    uint32_t old_function, new_function; /* HIVE_FUNCTIONS: none */
    /* Sets of partitions. One that is in `removed` and in `added` is redefined. */
    uint32_t removed, added, analyzed;
    bool has_heir; /* the one added partition is the one removed partition under a new name */
    bool is_managed, protects, keeps_dropped, has_window;
    bool has_copied; /* A restore under the old name, after HIVE_RETURN or without kept files. */
    bool with_files, forces, knows_hive, checks_version;
};

struct hive_attempt {
    struct hive_wish wish;
    size_t asked_in; /* the newest state of the model when it was sent */
    size_t made;     /* the state that its entry has made; 0: it has no entry */
    bool has_failed, is_unknown;
};

struct world_hive {
    struct prng prng;
    uint32_t names, folders; /* how many are used */
    bool is_calm;            /* drops are rare, so tables live long enough to fill */
    struct hive_attempt attempts[HIVE_ATTEMPTS_MAX];
    size_t attempt_count;
    const struct hive_attempt *to_repeat; /* NULL: none */
    /* A state begins with each entry of an attempt, and with each version of the cluster. */
    struct hive_model *states;
    size_t newest, acknowledged;
    uint32_t highest_id;
    struct kv_overlay *rows; /* all that the log has written */
    struct arena row_arena, scratch;
};

static inline bool hive_has(uint32_t set, uint32_t member)
{
    return (set >> member & 1) != 0;
}

/* world_hive_model.c. After a refusal the model must be thrown away. */
int32_t hive_model_step(struct hive_model *model, const struct hive_wish *wish, uint32_t new_id);

/* world_hive_read.c. It fails the run if the catalog cannot be read or contradicts itself. */
void hive_look(struct world *world, struct kv_reader *view, struct hive_picture *out);
/* False: the node has no state that can be read now. */
bool hive_look_at(struct world *world, struct world_node *node, struct hive_picture *out);

/* world_hive_command.c */
extern const struct catalog_options hive_options;
struct catalog_ident hive_ident(uint32_t name);
struct str hive_folder(uint32_t folder);
/* HIVE_PARTITIONS gives the empty name, which stands for the whole table. */
struct str hive_nth_partition(uint32_t partition);
struct str hive_nth_function(uint32_t function);

/* world_hive_judge.c */
void hive_judge_answer(struct world *world, struct hive_attempt *attempt, status result);
