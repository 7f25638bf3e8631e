/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * fake_google.h - a small Google Cloud Storage in this process, with its tokens: it refuses what
 * the documentation says that the service refuses.
 */
#include "fake_http.h"

struct fake_google;
/* Serves http://127.0.0.1:<port>/bucket, and tokens at /token and /exchange. */
struct fake_google *fake_google_start(void);
void fake_google_stop(struct fake_google *fake);
unsigned fake_google_port(const struct fake_google *fake);
void fake_google_fail(struct fake_google *fake, const char *method, enum fake_fault fault, int skip,
                      int count);
/* Of the bytes of a request no more are kept, as the service may do. */
void fake_google_keep(struct fake_google *fake, size_t bytes);
/* Conditions are looked at when an upload ends, and those of its last request alone count. */
void fake_google_judge_late(struct fake_google *fake);
/* The next object arrives with another byte in it. */
void fake_google_damage(struct fake_google *fake);
void fake_google_end_tokens(struct fake_google *fake); /* those given so far are refused */
struct str fake_google_token(struct fake_google *fake, struct arena *arena); /* a new one */
int fake_google_requests(struct fake_google *fake);
int fake_google_refusals(struct fake_google *fake); /* of what no client should ask for */
int fake_google_sessions(struct fake_google *fake); /* uploads begun, neither ended nor given up */
/* What the last caller of /token or /exchange sent. */
struct str fake_google_token_request(struct fake_google *fake, struct arena *arena);
/* data == NULL: not there. In the arena. */
struct str fake_google_object(struct fake_google *fake, const char *key, struct arena *arena);
struct str fake_google_class(struct fake_google *fake, const char *key, struct arena *arena);
void fake_google_set(struct fake_google *fake, const char *key, struct str bytes);
