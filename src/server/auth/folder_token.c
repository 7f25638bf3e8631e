/* SPDX-License-Identifier: Apache-2.0 */
/*
 * folder_token.c - writes and withdraws the bootstrap token. The file is not synced: a start writes
 * a lost one again.
 */
#include "server/auth/folder_token.h"

#include "io/net/digest.h"
#include "server/auth/credentials.h"

enum { FILE_MAX = 128 };

/* Empty: there is no such file. */
static struct str read_token(const struct folder_token *file, char text[FILE_MAX])
{
    struct env *env = file->env;
    struct env_file *opened = NULL;
    size_t size = 0;
    if (!is_ok(env->ops->file_open(env, file->path, 0, NULL, &opened)))
        return STR("");
    if (!is_ok(env->ops->file_read(env, opened, 0, text, FILE_MAX, NULL, &size)))
        size = 0;
    env->ops->file_close(env, opened);
    struct str rest = {text, size};
    struct str line = {"", 0};
    (void)str_split(&rest, '\n', &line);
    return str_trim(line);
}

static status write_token(const struct folder_token *file, struct arena *arena, struct diag *diag)
{
    struct env *env = file->env;
    struct env_file *opened = NULL;
    struct access_new_token token;
    TRY(credentials_make(FORM_BOOTSTRAP, env, arena, diag, &token));
    (void)is_ok(env->ops->unlink(env, file->path, NULL));
    TRY(env->ops->file_open(env, file->path, ENV_OPEN_CREATE | ENV_OPEN_EXCLUSIVE | ENV_OPEN_WRITE,
                            diag, &opened));
    status result = env->ops->file_write(env, opened, 0, token.text.data, token.text.size, diag);
    if (is_ok(result))
        result = env->ops->file_write(env, opened, token.text.size, "\n", 1, diag);
    env->ops->file_close(env, opened);
    if (!is_ok(result))
        (void)is_ok(env->ops->unlink(env, file->path, NULL));
    return result;
}

status folder_token_offer(const struct folder_token *file, struct diag *diag)
{
    char text[FILE_MAX];
    struct arena arena;
    enum credentials_form form = credentials_form_of(read_token(file, text));
    if (form == FORM_BOOTSTRAP || form == FORM_RECOVERY)
        return OK;
    arena_init(&arena, allocator_heap(), 1 << 16);
    status result = write_token(file, &arena, diag);
    arena_deinit(&arena);
    return result;
}

void folder_token_withdraw(const struct folder_token *file)
{
    char text[FILE_MAX];
    if (credentials_form_of(read_token(file, text)) == FORM_BOOTSTRAP)
        (void)is_ok(file->env->ops->unlink(file->env, file->path, NULL));
}

bool folder_token_accept(const struct folder_token *file, struct str secret)
{
    char text[FILE_MAX];
    if (secret.size == 0 || !digest_secrets_equal(read_token(file, text), secret))
        return false;
    /* Of two requests at the same time only one can remove the file. */
    return credentials_form_of(secret) != FORM_RECOVERY ||
           is_ok(file->env->ops->unlink(file->env, file->path, NULL));
}
