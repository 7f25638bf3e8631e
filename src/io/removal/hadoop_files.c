/* SPDX-License-Identifier: Apache-2.0 */
/*
 * hadoop_files.c - recognizes files that no metadata names but Hadoop's conventions need.
 */
#include "io/removal/hadoop_files.h"

#include "base/uuid.h"

enum { HINT_BYTES_MAX = 4096 };
#define HINT_PATH "metadata/version-hint.text"

static struct str without_space(struct str text)
{
    while (text.size > 0 && (unsigned char)text.data[text.size - 1] <= ' ')
        text.size--;
    while (text.size > 0 && (unsigned char)text.data[0] <= ' ')
        text = str_from_pos(text, 1);
    return text;
}

status hadoop_files_read(struct object_store *store, struct str folder, struct arena *arena,
                         struct diag *diag, struct hadoop_files *out)
{
    struct str path = arena_printf(arena, "%.*s/" HINT_PATH, STR_ARG(folder));
    struct diag story = {.count = 0};
    struct str text = {"", 0};
    if (path.data == NULL)
        return NO_MEMORY(diag);
    status result = store->ops->read(store, path, HINT_BYTES_MAX, arena, &story, &text);
    out->hint = without_space(text);
    if (is_ok(result) || result.code == STATUS_NOT_FOUND)
        return OK;
    if (diag != NULL)
        *diag = story;
    return result;
}

static bool is_hidden(struct str path)
{
    struct str part = {"", 0};
    while (str_split(&path, '/', &part)) {
        bool is_dot = str_starts(part, STR(".")) && !str_starts(part, STR(".tarn-"));
        if (is_dot || (str_starts(part, STR("_")) && str_find(part, '=') < 0))
            return true;
    }
    return false;
}

/* "v12.metadata.json" is version 12; so is "12.metadata.json" to some readers. */
static bool read_version(struct str name, uint64_t *out)
{
    struct str digits = str_from_pos(name, str_starts(name, STR("v")) ? 1 : 0);
    ptrdiff_t dot = str_find(digits, '.');
    return dot > 0 && str_to_u64(str_slice(digits, 0, (size_t)dot), out);
}

/* Whether `name` is the version that the hint names, or a later one: readers count up from the
 * hint. */
static bool is_hinted(struct str hint, struct str name)
{
    uint64_t first = 0;
    uint64_t version = 0;
    if (hint.size == 0 || !is_metadata_file(name))
        return false;
    if (str_to_u64(hint, &first))
        return read_version(name, &version) && version >= first;
    return str_starts(name, hint) ||
           (str_starts(name, STR("v")) && str_starts(str_from_pos(name, 1), hint));
}

bool hadoop_files_has(const struct hadoop_files *files, struct str path)
{
    struct str name = str_from_pos(path, sizeof("metadata/") - 1);
    return is_hidden(path) || str_is(path, HINT_PATH) ||
           (str_starts(path, STR("metadata/")) && is_hinted(files->hint, name));
}

struct str hadoop_files_subject(struct str location, struct arena *arena)
{
    static const struct str end = {".crc", 4};
    struct str name = str_from_pos(location, (size_t)(str_rfind(location, '/') + 1));
    if (name.size <= 1 + end.size || name.data[0] != '.' || !str_ends(name, end))
        return location;
    return arena_printf(arena, "%.*s%.*s", (int)(location.size - name.size), location.data,
                        (int)(name.size - 1 - end.size), name.data + 1);
}

bool metadata_file_version(struct str name, bool *out_hadoop, uint64_t *out)
{
    static const char *const ends[] = {".gz.metadata.json", ".metadata.json.gz", ".metadata.json"};
    struct uuid uuid;
    bool known = false;
    for (size_t i = 0; i < COUNTOF(ends) && !known; i++) {
        known = str_ends(name, str_from(ends[i]));
        if (known)
            name.size -= strlen(ends[i]);
    }
    bool hadoop = name.size > 1 && name.data[0] == 'v';
    ptrdiff_t dash = str_find(name, '-');
    /* A name that is only a uuid is a temporary file of a Hadoop table: no version yet. */
    if (!known || (!hadoop && dash <= 0) || uuid_parse(name, &uuid))
        return false;
    struct str digits = hadoop ? str_from_pos(name, 1) : str_slice(name, 0, (size_t)dash);
    if (!str_to_u64(digits, out))
        return false;
    *out_hadoop = hadoop;
    return true;
}
