/* SPDX-License-Identifier: Apache-2.0 */
/*
 * listeners.c - sets up the listeners of the Hive Metastore API.
 *
 * Spark and PyIceberg show no certificate. So a node that demands one still takes clients without
 * TLS here, if `--hive.user` says who they are.
 */
#include "server/api/hive/listeners.h"

size_t hive_listeners_make(struct hive_listeners *self, struct hive *hive, struct tls_context *tls,
                           const struct authenticator *with_tls, const struct authenticator *plain,
                           struct http_listener *out)
{
    const struct hive_options *options = &hive->options;
    bool is_demanded = with_tls != NULL && with_tls->needs_certificate && options->user == NULL;
    const struct authenticator *kinds[] = {with_tls, is_demanded ? NULL : plain};
    size_t count = 0;

    for (size_t i = 0; i < COUNTOF(kinds); i++) {
        if (kinds[i] == NULL)
            continue;
        self->authenticators[i] = *kinds[i];
        self->authenticators[i].user = str_from(options->user);
        self->guards[i] = (struct origin_guard){authenticate_handle, &self->authenticators[i]};
        out[count++] = (struct http_listener){options->host, options->port, i == 0 ? tls : NULL,
                                              &self->guards[i], &hive->bare};
    }
    return count;
}
