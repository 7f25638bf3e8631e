/* SPDX-License-Identifier: Apache-2.0 */
/*
 * profile.c - reads and writes profiles.json:
 *
 *   {"current": "prod", "profiles": {"prod": {"uri": "https://...", "token": "...", ...}}}
 */
#include "cli/access/profile.h"

#include "base/json.h"
#include "base/suggest.h"
#include "cli/machine.h"

#include <errno.h>
#include <fcntl.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

enum { FILE_BYTES_MAX = 16 << 20, BLOCK_BYTES = 4096 };

static const struct {
    const char *key;
    size_t offset;
} texts[] = {{"uri", offsetof(struct profile, uri)},
             {"admin-uri", offsetof(struct profile, admin_uri)},
             {"warehouse", offsetof(struct profile, warehouse)},
             {"ca-cert", offsetof(struct profile, ca_cert)},
             {"user", offsetof(struct profile, user)},
             {"token", offsetof(struct profile, token)},
             {"refresh-token", offsetof(struct profile, refresh_token)},
             {"token-endpoint", offsetof(struct profile, token_endpoint)},
             {"client-id", offsetof(struct profile, client_id)},
             {"client-secret", offsetof(struct profile, client_secret)},
             {"token-type", offsetof(struct profile, token_type)}};

static const char **text_of(struct profile *profile, size_t row)
{
    return (const char **)(void *)((char *)profile + texts[row].offset);
}

/* The XDG Base Directory Specification says to ignore a relative path. */
static const char *file_path(struct arena *arena)
{
    const char *config = getenv("XDG_CONFIG_HOME");
    const char *home = getenv("HOME");
    if (config != NULL && config[0] == '/')
        return arena_printf(arena, "%s/tarn/profiles.json", config).data;
    if (home != NULL && home[0] == '/')
        return arena_printf(arena, "%s/.config/tarn/profiles.json", home).data;
    return NULL;
}

/* --- reading --- */

static status read_text(const char *path, struct buf *text, struct diag *diag)
{
    char block[BLOCK_BYTES];
    struct stat facts;
    if (path == NULL || stat(path, &facts) != 0)
        return OK;
    FILE *file = fopen(path, "re");
    if (file == NULL)
        return FAIL(diag, INVALID, "could not read %s: %s", path, machine_errno_text());
    while (feof(file) == 0 && ferror(file) == 0 && text->failed == STATUS_OK)
        buf_append(text, block, fread(block, 1, sizeof block, file));
    bool is_whole = ferror(file) == 0;
    (void)fclose(file);
    return is_whole ? buf_finish(text, path, diag) : FAIL(diag, INVALID, "could not read %s", path);
}

static const char *member(struct arena *arena, const struct json *object, const char *key)
{
    struct str text = json_text(object, key);
    return text.size == 0 ? NULL : arena_copy(arena, text).data;
}

static status damaged(const char *path, const char *why, struct diag *diag)
{
    status failed = FAIL(diag, INVALID, "cannot use %s: %s", path, why);
    (void)FAIL(diag, INVALID, "repair the file, or remove it and run `tarn login`");
    return failed;
}

status profiles_read(struct arena *arena, struct diag *diag, struct profiles *out)
{
    struct profiles profiles = {.arena = arena, .path = file_path(arena)};
    const struct json *root = NULL;
    const struct json *item;
    struct str name;
    struct buf text;
    buf_init(&text, arena, FILE_BYTES_MAX);
    TRY(read_text(profiles.path, &text, diag));
    if (text.size > 0 && (!is_ok(json_parse_document(arena, buf_view(&text), NULL, &root)) ||
                          !json_is(json_get(root, "profiles"), JSON_OBJECT)))
        return damaged(profiles.path, "it is not a JSON object with the field \"profiles\"", diag);
    const struct json *all = json_get(root, "profiles");
    profiles.current = member(arena, root, "current");
    TRY(ALLOCATE(arena, profiles.all, json_size(all) + 1, diag));
    for (struct json_iter iter = json_iter(all); json_next(&iter, &name, &item);) {
        struct profile *profile = &profiles.all[profiles.count++];
        profile->name = arena_copy(arena, name).data;
        for (size_t i = 0; i < COUNTOF(texts); i++)
            *text_of(profile, i) = member(arena, item, texts[i].key);
        (void)json_as_u64(json_get(item, "expires-ms"), &profile->renew_ms);
        if (profile->name == NULL || profile->uri == NULL)
            return damaged(profiles.path, "a profile has no \"uri\"", diag);
    }
    *out = profiles;
    return OK;
}

struct profile *profiles_find(const struct profiles *profiles, const char *name)
{
    for (size_t i = 0; name != NULL && i < profiles->count; i++)
        if (strcmp(profiles->all[i].name, name) == 0)
            return &profiles->all[i];
    return NULL;
}

status profiles_need(const struct profiles *profiles, const char *name, struct diag *diag,
                     struct profile **out)
{
    struct suggest near = suggest_for(str_from(name));
    *out = profiles_find(profiles, name);
    if (*out != NULL)
        return OK;
    for (size_t i = 0; i < profiles->count; i++)
        suggest_offer(&near, str_from(profiles->all[i].name));
    status failed = FAIL(diag, NOT_FOUND, "there is no profile '%s'", name);
    if (near.best.data != NULL)
        (void)FAIL(diag, NOT_FOUND, "did you mean '%.*s'?", STR_ARG(near.best));
    else
        (void)FAIL(diag, NOT_FOUND,
                   "`tarn profile ls` lists the profiles; `tarn login` creates one");
    return failed;
}

void profile_log_out(struct profile *profile)
{
    profile->user = profile->token = profile->refresh_token = NULL;
    profile->token_endpoint = profile->client_id = NULL;
    profile->client_secret = profile->token_type = NULL;
    profile->renew_ms = 0;
}

/* --- writing --- */

static void write_profile(struct json_writer *w, struct profile *profile)
{
    jw_put_object(w, profile->name);
    for (size_t i = 0; i < COUNTOF(texts); i++) {
        if (*text_of(profile, i) == NULL)
            continue;
        jw_put_cstr(w, texts[i].key, *text_of(profile, i));
    }
    if (profile->renew_ms != 0)
        jw_put_u64(w, "expires-ms", profile->renew_ms);
    jw_end(w);
}

/* mkostemp gives the file mode 0600. */
static status replace_file(struct arena *arena, const char *path, struct str text,
                           struct diag *diag)
{
    char *beside = (char *)(uintptr_t)arena_printf(arena, "%s.XXXXXX", path).data;
    int fd = beside == NULL ? -1 : mkostemp(beside, O_CLOEXEC);
    if (fd < 0)
        return FAIL(diag, INVALID, "could not write %s: %s", path, machine_errno_text());
    status result = OK;
    errno = ENOSPC; /* a short write sets no errno */
    if (write(fd, text.data, text.size) != (ssize_t)text.size || fsync(fd) != 0 ||
        rename(beside, path) != 0) {
        result = FAIL(diag, INVALID, "could not write %s: %s", path, machine_errno_text());
        (void)unlink(beside);
    }
    (void)close(fd);
    return result;
}

static status write_all(const struct profiles *profiles, struct diag *diag)
{
    struct json_writer w;
    struct buf text;
    buf_init(&text, profiles->arena, FILE_BYTES_MAX);
    json_writer_init(&w, &text);
    jw_object(&w);
    if (profiles->current != NULL)
        jw_put_cstr(&w, "current", profiles->current);
    jw_put_object(&w, "profiles");
    for (size_t i = 0; i < profiles->count; i++)
        write_profile(&w, &profiles->all[i]);
    jw_end(&w);
    jw_end(&w);
    buf_byte(&text, '\n');
    TRY(buf_finish(&text, "the profiles", diag));
    if (!str_is_utf8(buf_view(&text)))
        return FAIL(diag, INVALID, "cannot store the profile: a name or a path is not UTF-8");
    return replace_file(profiles->arena, profiles->path, buf_view(&text), diag);
}

/* Makes the folders above `path`, and locks the last one. */
static status lock_folder(struct arena *arena, const char *path, struct diag *diag, int *out_fd)
{
    const char *folder = NULL;
    for (const char *end = strchr(path + 1, '/'); end != NULL; end = strchr(end + 1, '/')) {
        folder = arena_copy(arena, (struct str){path, (size_t)(end - path)}).data;
        if (folder == NULL)
            break;
        if (access(folder, F_OK) != 0 && mkdir(folder, 0700) != 0 && errno != EEXIST)
            return FAIL(diag, INVALID, "could not create %s: %s", folder, machine_errno_text());
    }
    *out_fd = folder == NULL ? -1 : open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (*out_fd < 0)
        return FAIL(diag, INVALID, "could not write %s: %s", path, machine_errno_text());
    (void)flock(*out_fd, LOCK_EX); /* NFS refuses it; the file is still replaced as a whole */
    return OK;
}

status profiles_change(struct arena *arena, profiles_changer *change, void *context,
                       struct diag *diag)
{
    struct profiles profiles;
    const char *path = file_path(arena);
    int folder = -1;
    if (path == NULL) {
        status failed = FAIL(diag, INVALID, "there is no folder for the profiles");
        (void)FAIL(diag, INVALID, "set HOME or XDG_CONFIG_HOME, or give the token in TARN_TOKEN");
        return failed;
    }
    TRY(lock_folder(arena, path, diag, &folder));
    status result = profiles_read(arena, diag, &profiles);
    if (is_ok(result))
        result = change(context, &profiles, diag);
    if (is_ok(result))
        result = write_all(&profiles, diag);
    (void)fsync(folder);
    (void)close(folder);
    return result;
}
