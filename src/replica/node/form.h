/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * form.h - how the nodes of a static list make a cluster.
 *
 * The node whose name sorts first makes a cluster of one, but only after every other listed node
 * has reported that it is fresh, too. The others wait until a leader adopts them. So a node that
 * lost its disk can never make a second cluster beside a living one: some listed node would not be
 * fresh.
 */
#include "base/status.h"
#include "base/str.h"

enum { FORM_PEERS_MAX = 16, FORM_NAME_MAX = 64, FORM_ADDRESS_MAX = 256 };

struct form_peer {
    char name[FORM_NAME_MAX];
    char address[FORM_ADDRESS_MAX];
    uint64_t stored; /* hash of its address in the membership; 0: it is not a member */
    uint64_t id;     /* of the member, if `stored` is set */
    bool prefers_stored;
    bool is_up;    /* it is connected */
    bool is_fresh; /* it is connected and belongs to no cluster */
};
struct form {
    char self[FORM_NAME_MAX];
    struct form_peer peers[FORM_PEERS_MAX]; /* including this node, or empty */
    size_t count;
};

/* Reads "n1=host:port,n2=host:port". INVALID: the list is malformed, has a name twice or too many
 * nodes, or does not include `self`. An empty list is valid. */
status form_init(struct form *form, struct str self, struct str list, struct diag *diag);
bool form_is_listed(const struct form *form, const char *name);
void form_observe(struct form *form, const char *name, bool is_up, bool is_fresh);
/* Whether this node, which is fresh itself, must make the cluster now. */
bool form_should(const struct form *form);
