/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * seal.h - short secrets, sealed with AES-256-GCM so that they can be stored in the log and in
 * snapshots.
 *
 * Keys come from a file that is no part of the replicated state: a copy of the state alone reveals
 * no secret. Each line of the file is a key, as 64 hexadecimal digits or base64 of 32 bytes. The
 * first key seals, and all keys open. So to change the key, add the new one as the first line.
 */
#include "base/arena.h"
#include "io/env/env.h"

enum { SEAL_KEY_SIZE = 32, SEAL_KEYS_MAX = 8, SEAL_KEY_ID_SIZE = 16 };

struct seal_keys {
    size_t count; /* 0: nothing can be sealed or opened */
    struct {
        unsigned char bytes[SEAL_KEY_SIZE];
        char id[SEAL_KEY_ID_SIZE + 1]; /* from a hash of the key; sealed texts have it */
    } keys[SEAL_KEYS_MAX];
};

/* Reads a key file. NOT_FOUND, INVALID (the message has the line), IO. */
status seal_keys_read(struct env *env, const char *path, struct diag *diag, struct seal_keys *out);
/* The same; a missing file is created with a new random key; only its owner can read it. */
status seal_keys_read_or_make(struct env *env, const char *path, struct diag *diag,
                              struct seal_keys *out);
/* Overwrites the keys in memory. */
void seal_keys_forget(struct seal_keys *keys);

/*
 * Seals `plain`; the result is in the arena. It can only be opened with the key and the same
 * `about`, so a sealed text cannot be used in another place. ILLEGAL_ARGUMENT: there is no key.
 */
status seal_text(const struct seal_keys *keys, struct env *env, struct arena *arena,
                 struct str about, struct str plain, struct diag *diag, struct str *out);
/* DENIED: this node does not have the key (the message has its id), or the text was changed. In the
 * arena. */
status seal_open(const struct seal_keys *keys, struct arena *arena, struct str about,
                 struct str sealed, struct diag *diag, struct str *out);
