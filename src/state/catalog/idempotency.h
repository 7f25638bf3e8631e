/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * idempotency.h - a changing request with an Idempotency-Key happens once, however often it is
 * sent. Spec: REST OpenAPI, parameter idempotency-key; rules in idempotency.c.
 */
#include "state/catalog/names.h"

/*
 * Looks for an earlier request with this key. If there was one, gives its answer (*out_found), or
 * fails as it failed. INVALID: the key was used by another request.
 */
status idempotency__replay(struct catalog_context *context,
                           const struct catalog_warehouse *warehouse,
                           const struct catalog_request *request, struct catalog_response *out,
                           bool *out_found);
/* Puts the record of an answer into the batch that has its effect. Removes a few expired
 * records. */
status idempotency__record(struct catalog_context *context,
                           const struct catalog_warehouse *warehouse,
                           const struct catalog_request *request,
                           const struct catalog_response *response);
/* Whether the same request would always fail in the same way, so that the failure may be
 * recorded. */
bool idempotency__is_final(status failed);
/* Puts the record of a failure. Its message comes from the context's diag. */
status idempotency__record_failure(struct catalog_context *context,
                                   const struct catalog_warehouse *warehouse,
                                   const struct catalog_request *request, status failed);
