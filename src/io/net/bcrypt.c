/* SPDX-License-Identifier: Apache-2.0 */
/*
 * bcrypt.c - checks passwords against bcrypt hashes with the system's libxcrypt.
 */
#include "io/net/bcrypt.h"

#include "base/alloc.h"

#include <dlfcn.h>

enum { HEAD_SIZE = sizeof("$2a$10$") - 1, COST_MIN = 4, PASSWORD_SIZE_MAX = 72 };
enum { WORK_SIZE = 32768 }; /* of struct crypt_data; part of the library's ABI */

typedef char *crypt_function(const char *password, const char *setting, void *work, int size);

static bool is_base64(struct str text)
{
    for (size_t i = 0; i < text.size; i++) {
        char c = text.data[i];
        if ((c < '.' || c > '9') && (c < 'A' || c > 'Z') && (c < 'a' || c > 'z'))
            return false;
    }
    return true;
}

static bool is_setting(struct str text)
{
    if (text.size != BCRYPT_SETTING_SIZE)
        return false;
    int tens = text.data[4] - '0';
    int ones = text.data[5] - '0';
    int cost = ones >= 0 && ones <= 9 ? tens * 10 + ones : 0;
    return (str_starts(text, STR("$2a$")) || str_starts(text, STR("$2b$")) ||
            str_starts(text, STR("$2y$"))) &&
           cost >= COST_MIN && cost <= BCRYPT_COST_MAX && text.data[HEAD_SIZE - 1] == '$' &&
           is_base64(str_from_pos(text, HEAD_SIZE));
}

bool bcrypt_split(struct str hash, struct str *out_setting, struct str *out_digest)
{
    if (hash.size != BCRYPT_SETTING_SIZE + BCRYPT_DIGEST_SIZE)
        return false;
    *out_setting = str_slice(hash, 0, BCRYPT_SETTING_SIZE);
    *out_digest = str_from_pos(hash, BCRYPT_SETTING_SIZE);
    return is_setting(*out_setting) && is_base64(*out_digest);
}

/* Distributions differ in the number. The library stays loaded. */
static crypt_function *find_function(void)
{
    static const char *const names[] = {"libcrypt.so.1", "libcrypt.so.2"};
    crypt_function *function = NULL;
    for (size_t i = 0; function == NULL && i < COUNTOF(names); i++) {
        void *library = dlopen(names[i], RTLD_NOW | RTLD_LOCAL);
        void *symbol = library == NULL ? NULL : dlsym(library, "crypt_rn");
        memcpy(&function, &symbol, sizeof(function));
    }
    return function;
}

status bcrypt_digest(struct str password, struct str setting, struct diag *diag,
                     char out[BCRYPT_DIGEST_SIZE])
{
    struct work {
        char library[WORK_SIZE];
        char password[PASSWORD_SIZE_MAX + 1];
        char setting[BCRYPT_SETTING_SIZE + 1];
    };
    if (!is_setting(setting) || str_find(password, '\0') >= 0)
        return FAIL(diag, INVALID, "bcrypt cannot hash this password with this setting");
    crypt_function *function = find_function();
    if (function == NULL)
        return FAIL(diag, UNSUPPORTED, "this node has no libxcrypt (libcrypt.so.1) for bcrypt");
    struct work *work = mem_zalloc(sizeof(*work));
    if (work == NULL)
        return FAIL(diag, NOMEM, "could not hash a password");
    if (password.size > 0)
        memcpy(work->password, password.data, u64_min(password.size, PASSWORD_SIZE_MAX));
    memcpy(work->setting, setting.data, setting.size);
    work->setting[2] = 'b'; /* the library's 2a differs from Go's for some bytes above 127 */
    struct str hash = str_from(function(work->password, work->setting, work->library, WORK_SIZE));
    bool is_made = hash.size == BCRYPT_SETTING_SIZE + BCRYPT_DIGEST_SIZE;
    if (is_made)
        memcpy(out, hash.data + BCRYPT_SETTING_SIZE, BCRYPT_DIGEST_SIZE);
    explicit_bzero(work, sizeof(*work));
    mem_free(work);
    return is_made ? OK : FAIL(diag, UNSUPPORTED, "this node's libxcrypt has no bcrypt");
}
