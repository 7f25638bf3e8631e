/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
#pragma once
/*
 * pulsar.h - Pulsar as a source. Its own C library fetches the messages, and the broker's admin API
 * tells which messages there must be. Messages of aborted and open transactions are left out.
 */
#include "io/source/source.h"

#define PULSAR_LIBRARY_ADVICE                                                                      \
    "run `pip install pulsar-client` beside tarn's wheel, or install libpulsar from Apache "       \
    "Pulsar, or name its file in TARN_PULSAR"

/* The texts must outlive the source, except for the subscription. An empty text is not set. */
struct pulsar_options {
    struct str brokers;      /* pulsar://host:port,host:port, or with pulsar+ssl:// */
    struct str admin_urls;   /* with commas between them; else the brokers' hosts are taken */
    struct str namespace;    /* TENANT/NAMESPACE */
    struct str subscription; /* without one nothing is changed at the brokers */
    struct str token;
    struct str ca_certificate, client_certificate, client_key; /* PEM */
    bool uses_schemas;
    bool empty_is_null;   /* a message without bytes deletes its key, as in Pulsar's compaction */
    uint64_t ahead_bytes; /* of messages that wait for a read */
};
/* UNSUPPORTED: the library is missing. INVALID: an address or the token is none. */
status pulsar_open(const struct pulsar_options *options, struct diag *diag, struct source **out);
/* Loads the library, and tells its file in the arena. UNSUPPORTED. */
status pulsar_check_library(struct arena *arena, struct diag *diag, struct str *out_path);
