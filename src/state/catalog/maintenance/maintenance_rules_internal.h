/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * maintenance_rules_internal.h - functions that the files of these rules share.
 */
#include "base/property.h"
#include "state/catalog/maintenance/maintenance_rules.h"
#include "state/catalog/table/scan_rows.h"
#include "state/catalog/table/table.h"
#include "table/delta/properties.h"

enum { MAINTENANCE_DROP_SHARE = 2 }; /* a mark moves down when the table has less than half of it */

/* The setting of a policy for a kind of maintenance. */
struct policy_setting {
    bool is_there;
    bool enable;
    const struct json *content;
};
struct check {
    struct catalog_context *context;
    struct policy_setting settings[MAINTENANCE_KINDS];
    const struct json *properties;
    struct catalog_scan_table rows;
    maintenance_read_outcome read_outcome;
    const struct json *snapshot;   /* the current one; NULL: the table is empty */
    const struct json *summary;    /* of it */
    struct snapshot_totals totals; /* likewise */
    uint64_t manifests;            /* likewise; 0: tarn has not read its list yet */
    struct table_header header;
    uint64_t window_ms;             /* of the warehouse's history */
    struct maintenance_marks marks; /* as they are stored */
    struct maintenance_needs *out;
};

/* Summaries and properties have numbers as texts. Policies have numbers or texts. */
static inline bool maintenance__number(const struct json *object, const char *name, uint64_t *out)
{
    return property_as_u64(json_get(object, name), out);
}

/* A total that is not known counts as 0. */
static inline uint64_t maintenance__total(int64_t total)
{
    return (uint64_t)i64_max(total, 0);
}

/* How much must have been added before a task is made: a tenth if a policy asks for this kind. */
static inline uint64_t maintenance__threshold(const struct check *check, enum maintenance_kind kind,
                                              uint64_t usual)
{
    return check->settings[kind].enable ? usual / 10 : usual;
}

/* Whether this kind is wanted. If it is not, its marks stay as they are, since it may be wanted
 * later. */
static inline bool maintenance__is_allowed(const struct check *check, enum maintenance_kind kind)
{
    const struct policy_setting *setting = &check->settings[kind];
    if (table__is_followed(&check->header) && kind != MAINTENANCE_EXPIRE)
        return false; /* it is read-only */
    return !check->out->is_off && (!setting->is_there || setting->enable);
}

static inline void maintenance__advise(struct check *check, enum maintenance_kind kind, bool is_due,
                                       struct str why)
{
    check->out->advice[kind].is_due = is_due && !check->out->is_off;
    check->out->advice[kind].why = why.data == NULL ? STR("") : why;
}

/* Whether the number has grown by `more` since the mark. If so, the mark moves up, since a task
 * will be made. It moves down with a table that has become better. */
static inline bool maintenance__has_grown(uint64_t now, uint64_t more, uint64_t *mark)
{
    bool grown = now >= *mark + more;
    if (grown || now * MAINTENANCE_DROP_SHARE <= *mark)
        *mark = now;
    return grown;
}

/* Reads the stored marks of the table that `needs` names, for catalog_maintenance_decide. */
status maintenance__read_marks(struct catalog_context *context, struct maintenance_needs *needs);

/* Reads what the rules need of a table. The caller sets `context` and `out`. */
status maintenance__open(struct check *check, struct str warehouse,
                         const struct catalog_ident *ident);
/* The same for the table that a task's input names. *out_is_there is false if
 * that table is gone, or has another UUID than the task has seen. */
status maintenance__open_of_task(struct check *check, const struct json *input, struct str uuid,
                                 bool *out_is_there);

/* table_layout.c */
status maintenance__read_layout(struct check *check);
status maintenance__check_layout(struct check *check);

/* maintenance_clustering.c: whether a compaction is due for the keys. It moves the marks. */
status maintenance__check_clustering(struct check *check, uint64_t target_bytes, bool *out_is_due);
/* Counts a compaction that has ended. True: another pass must look at the same partitions. */
bool maintenance__settle_pass(struct maintenance_marks *marks, const struct json *result,
                              uint64_t ended_ms);
/* Whether none of the newest `snapshots` from `since_ms` on has removed rows. */
status maintenance__is_appending(struct check *check, size_t snapshots, uint64_t since_ms,
                                 bool *out);

/* maintenance_verify.c */
status maintenance__check_verification(struct check *check);

/* maintenance_compaction.c */
status maintenance__check_compaction(struct check *check);

/* maintenance_statistics.c */
struct maintenance_news {
    bool has_statistics;
    bool only_added;   /* no rows were removed since then, so only the new ones must be read */
    uint64_t rows;     /* all rows of the table */
    uint64_t new_rows; /* rows that were added since the statistics were computed */
};
/* The table must have a snapshot. */
status maintenance__news(const struct catalog_scan_table *table, struct diag *diag,
                         struct maintenance_news *out);
