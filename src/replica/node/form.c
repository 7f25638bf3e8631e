/* SPDX-License-Identifier: Apache-2.0 */
/*
 * form.c - the static list of nodes, and which of them makes the cluster.
 */
#include "replica/node/form.h"

#include <stdio.h>

static bool is_name(struct str name)
{
    if (name.size == 0 || name.size >= FORM_NAME_MAX)
        return false;
    for (size_t i = 0; i < name.size; i++) {
        char c = name.data[i];
        bool letter = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
        if (!letter && c != '.' && c != '-' && c != '_')
            return false;
    }
    return true;
}

static void copy(char *out, struct str text)
{
    if (text.size > 0)
        memcpy(out, text.data, text.size);
    out[text.size] = '\0';
}

static status add(struct form *form, struct str item, struct diag *diag)
{
    ptrdiff_t at = str_find(item, '=');
    struct str name = at < 0 ? item : str_slice(item, 0, (size_t)at);
    struct str address = at < 0 ? STR("") : str_from_pos(item, (size_t)at + 1);
    if (!is_name(name) || address.size == 0 || address.size >= FORM_ADDRESS_MAX)
        return FAIL(diag, INVALID, "\"%.*s\" is not NAME=HOST:PORT", STR_ARG(item));
    if (form->count == FORM_PEERS_MAX)
        return FAIL(diag, INVALID, "more than %d peers are listed", (int)FORM_PEERS_MAX);
    struct form_peer *peer = &form->peers[form->count];
    copy(peer->name, name);
    copy(peer->address, address);
    if (form_is_listed(form, peer->name))
        return FAIL(diag, INVALID, "the peer \"%s\" is listed twice", peer->name);
    form->count++;
    return OK;
}

status form_init(struct form *form, struct str self, struct str list, struct diag *diag)
{
    struct str item;
    memset(form, 0, sizeof(*form));
    if (self.size > 0 && !is_name(self))
        return FAIL(diag, INVALID,
                    "\"%.*s\" is no name for a node: letters, digits, '.', '-' and '_'",
                    STR_ARG(self));
    copy(form->self, self);
    while (list.size > 0 && str_split(&list, ',', &item))
        TRY(add(form, item, diag));
    if (form->count > 0 && !form_is_listed(form, form->self))
        return FAIL(diag, INVALID,
                    "the name of this node, \"%s\", is not among the listed peers; name it with "
                    "--node-name",
                    form->self);
    return OK;
}

bool form_is_listed(const struct form *form, const char *name)
{
    for (size_t i = 0; i < form->count; i++)
        if (strcmp(form->peers[i].name, name) == 0)
            return true;
    return false;
}

void form_observe(struct form *form, const char *name, bool is_up, bool is_fresh)
{
    for (size_t i = 0; i < form->count; i++) {
        if (strcmp(form->peers[i].name, name) != 0)
            continue;
        form->peers[i].is_up = is_up;
        form->peers[i].is_fresh = is_up && is_fresh;
    }
}

bool form_should(const struct form *form)
{
    for (size_t i = 0; i < form->count; i++) {
        bool is_self = strcmp(form->peers[i].name, form->self) == 0;
        if (strcmp(form->peers[i].name, form->self) < 0 || (!is_self && !form->peers[i].is_fresh))
            return false;
    }
    return form->count > 0;
}
