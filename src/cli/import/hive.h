/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * hive.h - the parts of `tarn import --from-hive`.
 */
#include "cli/import/import.h"
#include "table/hive/structs.h"

/* --- hive_link.c: a client of the Metastore's API, for one thread --- */

struct hive_link {
    const char *address;   /* thrift://HOST:PORT; it is connected when it is needed */
    struct remote *remote; /* instead: tarn itself, over HTTP */
    bool is_open;
    int socket;
};
void hive_link_close(struct hive_link *link);

/* One call. It is made by hive_ask_begin, its fields, and hive_ask. */
struct hive_question {
    struct hive_link *link;
    struct hive_message head;
    struct buf out;
    int thrown; /* the field of the exception in the answer; 0: there was none */
};
/* The texts are the first two arguments; they may be absent. */
struct hive_question hive_ask_begin(struct hive_link *link, const char *method, struct str first,
                                    struct str second, struct arena *arena);
/* The result is in the arena. INVALID: an exception. NOT_IMPLEMENTED: the server lacks the method.
 * UNAVAILABLE. */
status hive_ask(struct hive_question *question, struct diag *diag, struct hive_value *out);

/* --- hive_table.c --- */

struct hive_import {
    struct import_run *run;
    struct hive_link *source, *target;
    struct arena *arena;
    struct diag *diag;
    struct str database, name;
    /* Results. */
    enum catalog_object kind;
    const char *kind_name;
    struct str location, reason;
    enum import_outcome outcome; /* PENDING: it is Iceberg's, and `location` is its metadata file */
};
/* `name` is as a plan has it. */
status hive_import_table(struct hive_import *self, struct str name);
