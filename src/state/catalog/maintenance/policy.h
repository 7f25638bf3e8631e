/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * policy.h - rules for the maintenance of tables. A policy is made once, and attached to a
 * warehouse, a namespace or a table. Pure, as administration.h.
 *
 * Names and forms are those of Apache Polaris' policy API, with its four predefined types. A policy
 * is stored in a namespace. It applies to all tables below its target, unless another policy of its
 * type is attached nearer to the table. Polaris leaves it to others to carry out policies. tarn
 * carries them out (maintenance_rules.h).
 */
#include "state/catalog/catalog.h"

enum policy_type {
    POLICY_DATA_COMPACTION,
    POLICY_METADATA_COMPACTION,
    POLICY_SNAPSHOT_EXPIRY,
    POLICY_ORPHAN_REMOVAL,
    POLICY_TYPES
};
/* "system.data-compaction" and so on. */
const char *policy_type_name(enum policy_type type);
bool policy_type_named(struct str name, enum policy_type *out);

/* The user with whose rights the tasks of an attached policy are done (state/access/owner.h). */
struct policy_owner {
    struct str user; /* empty: none */
    struct str facts;
};

struct catalog_policy {
    uint64_t namespace_id;
    const struct str *levels; /* of the namespace that has the policy */
    size_t level_count;
    struct str name;
    enum policy_type type;
    struct str description;
    struct str content; /* JSON: {"enable": true, "config": {...}} */
    uint64_t version;
    bool is_inherited;         /* of catalog_policy_applicable: attached above the target */
    struct policy_owner owner; /* of a policy that applies: of its attachment */
};

/* What a policy is attached to. */
enum policy_target_kind { POLICY_ON_CATALOG, POLICY_ON_NAMESPACE, POLICY_ON_TABLE };
struct policy_target {
    enum policy_target_kind kind;
    struct catalog_ident ident; /* a namespace has no name; a table may be a view */
    struct policy_owner owner;  /* for catalog_policy_attach */
};

/* All functions: NO_SUCH_WAREHOUSE, NO_SUCH_NAMESPACE, NO_SUCH_POLICY. `ident` is the policy's
 * namespace and name. Results are in the arena. */
status catalog_policy_get(struct catalog_context *context, struct str warehouse,
                          const struct catalog_ident *ident, struct catalog_policy *out);
status catalog_policy_list(struct catalog_context *context, struct str warehouse,
                           const struct catalog_ident *ident, struct catalog_policy **out,
                           size_t *out_count);
/* Takes type, description and content from `policy`. ALREADY_EXISTS, INVALID_POLICY. */
status catalog_policy_create(struct catalog_context *context, struct str warehouse,
                             const struct catalog_ident *ident, struct catalog_policy *policy);
/* Changes description and content, where data != NULL, if the policy still has the version
 * `policy->version`. POLICY_VERSION, INVALID_POLICY. */
status catalog_policy_update(struct catalog_context *context, struct str warehouse,
                             const struct catalog_ident *ident, struct catalog_policy *policy);
/* POLICY_IN_USE: the policy is attached, and `detaches` is false. */
status catalog_policy_drop(struct catalog_context *context, struct str warehouse,
                           const struct catalog_ident *ident, bool detaches);
/* The failure for a target that is missing or hidden. */
status catalog_policy_no_target(struct diag *diag);
/* POLICY_ATTACHED: the target has another one of this type. NO_SUCH_TARGET. */
status catalog_policy_attach(struct catalog_context *context, struct str warehouse,
                             const struct catalog_ident *ident, const struct policy_target *target);
/*
 * Calls `check` for each target of a policy, and then gives all attachments this owner, unless it
 * is NULL. The warehouse stands for a table that has been renamed since. A table that an older
 * version has attached the policy to has no known name, and is left out.
 */
typedef status policy_check(void *user, const struct policy_target *target);
status catalog_policy_take_over(struct catalog_context *context, struct str warehouse,
                                const struct catalog_ident *ident, const struct policy_owner *owner,
                                policy_check *check, void *user);
/* Whether the policy gives an age after which branches and tags are removed. */
bool catalog_policy_removes_refs(struct catalog_context *context,
                                 const struct catalog_policy *policy);
/* Which workers read a large table when its files are removed. */
struct policy_queue {
    struct str name; /* empty: those of tarn's own queue */
    bool has_above;
    uint64_t above;  /* files */
    struct str user; /* the owner of the policy or task; empty: it has no owner */
};
/* Reads "engine-queue" and "engine-above-files" of a policy's config or a task's input.
 * INVALID_POLICY. */
status catalog_policy_queue_read(const struct json *object, struct diag *diag,
                                 struct policy_queue *out);
/* The same from the policy of this type that applies to a table, if there is one. */
status catalog_policy_queue_of(struct catalog_context *context, uint32_t warehouse, uint64_t table,
                               uint64_t namespace_id, enum policy_type type,
                               struct policy_queue *out);
/* NO_SUCH_MAPPING. */
status catalog_policy_detach(struct catalog_context *context, struct str warehouse,
                             const struct catalog_ident *ident, const struct policy_target *target);
/* The policies that apply to a target: at most one of each type. */
status catalog_policy_applicable(struct catalog_context *context, struct str warehouse,
                                 const struct policy_target *target,
                                 struct catalog_policy out[POLICY_TYPES], size_t *out_count);
/* The same for a table whose id is known. out[type].name is empty if there is none of this type. */
status policy__of_table(struct catalog_context *context, uint32_t warehouse, uint64_t table,
                        uint64_t namespace_id, struct catalog_policy out[POLICY_TYPES]);
/* Attaches the policy to an id, in place of any other of its type. `table` is the name of that
 * table, or NULL for a namespace. */
status policy__attach(struct catalog_context *context, const struct catalog_warehouse *warehouse,
                      const struct catalog_ident *ident, const struct policy_owner *owner,
                      uint64_t id, const struct catalog_ident *table);
/* Attaches the policies of one table to another table instead, which takes its place. */
status policy__move(struct catalog_context *context, uint32_t warehouse, uint64_t from,
                    uint64_t to);
/* Parses and checks the content of a policy. INVALID_POLICY: it does not have the form of its
 * type. */
status policy__content(struct catalog_context *context, enum policy_type type, struct str content,
                       const struct json **out);
/* The "engine-queue" and "engine-above-bytes" of a compaction policy. INVALID_POLICY. */
status policy__check_compaction_queue(const struct json *config, struct diag *diag);
