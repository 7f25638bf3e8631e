/* SPDX-License-Identifier: Apache-2.0 */
/* writing.c - prepares the node task of a write request, and reads its lock's fencing token. */
#include "server/api/writing.h"

#include "server/auth/credentials.h"

struct node_task writing_task(struct http_exchange *exchange,
                              void (*done)(struct node_task *self, status result,
                                           struct kv_snapshot *snapshot),
                              struct diag *diag)
{
    return (struct node_task){.done = done,
                              .arena = exchange->arena,
                              .diag = diag,
                              .trace = node_trace_pack(&exchange->trace),
                              .scope = http_exchange_scope(exchange)};
}

status writing_fence(const struct http_exchange *exchange, struct diag *diag,
                     struct keyspace_fence *out)
{
    struct str text = credentials_of(exchange).fence;
    for (size_t i = 0; i < exchange->header_count; i++) {
        const struct http_header *header = &exchange->headers[i];
        if (!str_eq_nocase(header->name, STR("tarn-fence")))
            continue;
        if (text.data != NULL && !str_eq(text, header->value))
            return FAIL(diag, INVALID, "a request may have only one Tarn-Fence, and has two");
        text = header->value.data != NULL ? header->value : STR("");
    }
    return text.data == NULL ? OK : keyspace_fence_parse(text, diag, out);
}
