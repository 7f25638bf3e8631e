/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * redact.h - removes secrets from text: user and query of URLs, tokens, and the values of names
 * such as "password". docs/operations/diagnosis.md lists the forms.
 */
#include "base/str.h"

enum { SECRETS_MAX = 64 };
/* Texts that are secret wherever they appear. They are borrowed. */
struct secrets {
    struct str items[SECRETS_MAX];
    size_t count;
};
/* Adds the values of those variables whose names announce a secret. `environment` is as environ. */
void secrets_from_environment(char *const *environment, struct secrets *out);

/* Copies the text with "[removed]" for each secret, and cuts it where `out` is full. JSON stays
 * JSON. `secrets` may be NULL. The result lies in `out`. */
struct str redact(const struct secrets *secrets, struct str text, char *out, size_t capacity);
/* The same for a value that has its name beside it. `owner` is the name of its event, or "". URLs
 * in events of webhooks also lose their path, which many receivers use as a secret. */
struct str redact_named(const struct secrets *secrets, const char *owner, struct str name,
                        struct str value, char *out, size_t capacity);
/* Removes only the user, the password and the query of each URL. Every message of a failure and
 * every line of the log passes this. */
struct str redact_urls(struct str text, char *out, size_t capacity);
/* The same, and the path too: for the URL of a webhook. */
struct str redact_urls_with_paths(struct str text, char *out, size_t capacity);
/* False: the two functions above would change nothing. */
static inline bool redact_may_have_url(struct str text)
{
    return text.size > 0 && memmem(text.data, text.size, "://", 3) != NULL;
}
/* With this capacity nothing is cut. */
static inline size_t redact_capacity(struct str text)
{
    return 4 * text.size + 16;
}
