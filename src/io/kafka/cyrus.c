/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cyrus.c - the functions of Cyrus SASL that librdkafka calls for Kerberos. They load the system's
 * library at the first login, so that the program runs where there is none. Its modules and
 * Kerberos itself belong to the system, and cannot be linked in.
 */
#include <dlfcn.h>
#include <pthread.h>
#include <sasl/sasl.h>
#include <stddef.h>

/* librdkafka calls the other functions only after sasl_client_new. */
static void *library(void)
{
    void *found = dlopen("libsasl2.so.2", RTLD_NOW | RTLD_NODELETE);
    return found != NULL ? found : dlopen("libsasl2.so.3", RTLD_NOW | RTLD_NODELETE);
}
#define REAL(name) ((__typeof__(name) *)dlsym(library(), #name))

/* Every client of Kafka calls this at its start. */
int sasl_client_init(const sasl_callback_t *callbacks)
{
    return SASL_OK;
}

/* After a failure, the real sasl_client_new answers SASL_NOTINIT. */
static void load_modules(void)
{
    (void)REAL(sasl_client_init)(NULL);
}

int sasl_client_new(const char *service, const char *host, const char *local, const char *remote,
                    const sasl_callback_t *callbacks, unsigned flags, sasl_conn_t **out)
{
    /* librdkafka has a lock for each client, but the modules belong to the process. A login that
     * begins while another thread loads them frees their list when it ends. */
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    if (library() == NULL)
        return SASL_NOTINIT;
    pthread_once(&once, load_modules);
    return REAL(sasl_client_new)(service, host, local, remote, callbacks, flags, out);
}

int sasl_client_start(sasl_conn_t *connection, const char *mechanisms, sasl_interact_t **prompts,
                      const char **out, unsigned *out_size, const char **out_mechanism)
{
    return REAL(sasl_client_start)(connection, mechanisms, prompts, out, out_size, out_mechanism);
}

int sasl_client_step(sasl_conn_t *connection, const char *in, unsigned in_size,
                     sasl_interact_t **prompts, const char **out, unsigned *out_size)
{
    return REAL(sasl_client_step)(connection, in, in_size, prompts, out, out_size);
}

void sasl_dispose(sasl_conn_t **connection)
{
    REAL(sasl_dispose)(connection);
}

const char *sasl_errdetail(sasl_conn_t *connection)
{
    return REAL(sasl_errdetail)(connection);
}

const char *sasl_errstring(int error, const char *languages, const char **out_language)
{
    return library() == NULL
               ? "Kerberos needs Cyrus SASL with its module for GSSAPI on the worker's machine"
               : REAL(sasl_errstring)(error, languages, out_language);
}

int sasl_getprop(sasl_conn_t *connection, int property, const void **out)
{
    return REAL(sasl_getprop)(connection, property, out);
}

int sasl_listmech(sasl_conn_t *connection, const char *user, const char *prefix,
                  const char *between, const char *suffix, const char **out, unsigned *out_size,
                  int *out_count)
{
    return REAL(sasl_listmech)(connection, user, prefix, between, suffix, out, out_size, out_count);
}
