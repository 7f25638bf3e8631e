/* SPDX-License-Identifier: Apache-2.0 */
/*
 * import_newest.c - finds the newest metadata file of a folder. Contents decide, not names: a
 * folder may have files of two naming schemes, of writers that lost a race, and of a table that was
 * dropped.
 *
 *   v<N>.metadata.json                         as Hadoop tables name them
 *   <N>-<uuid>.metadata.json                   as catalogs name them
 *   *.gz.metadata.json, *.metadata.json.gz     the same, compressed
 *
 * N1  A file that the metadata-log of another file names is older than that file. Such files are
 *     not even read, so of a long history only about every hundredth file is.
 * N2  Of the others, a file is the newest when every other one is surely older (is_behind). When
 *     that is not certain, the import of this table fails and names both files.
 */
#include "base/gzip.h"
#include "cli/import/import.h"
#include "io/removal/hadoop_files.h"

#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/stat.h>

static const size_t FILE_SIZE_MAX = (size_t)128 << 20;
static const size_t MEMORY_MAX = (size_t)4 << 30;

struct version {
    struct str name;
    uint64_t number;
    bool is_hadoop;
    bool is_named; /* by the metadata-log of another one */
    bool is_read;
    /* from the contents, once the file was read */
    struct str defect; /* why it is unusable; empty: it is usable */
    enum catalog_object kind;
    bool is_own;        /* its location is this folder's table */
    struct str uuid;    /* empty: the file has none */
    int64_t written_ms; /* last-updated-ms */
    int64_t first_ms;   /* of the oldest entry of its log, or written_ms */
    struct str *log;    /* names of files, oldest first */
    size_t log_count;
};

struct search {
    struct str folder; /* ".../metadata" */
    struct arena arena;
    struct arena scratch; /* of one file */
    struct version *versions;
    size_t count;
    size_t capacity;
};

/* --- the files there are --- */

/* Highest numbers first, so that the newest logs are read first. */
static int by_number(const void *a, const void *b)
{
    const struct version *x = a;
    const struct version *y = b;
    if (x->number != y->number)
        return x->number > y->number ? -1 : 1;
    return str_cmp(x->name, y->name);
}

static status add_version(struct search *search, struct str name, struct diag *diag)
{
    struct version version = {.number = 0};
    if (!metadata_file_version(name, &version.is_hadoop, &version.number))
        return OK;
    if (!ARENA_GROW(&search->arena, search->versions, search->count, search->capacity))
        return NO_MEMORY(diag);
    TRY(TEXT_COPY(&search->arena, version.name, name, diag));
    search->versions[search->count++] = version;
    return OK;
}

static status list_versions(struct search *search, struct diag *diag)
{
    status result = OK;
    DIR *stream = opendir(search->folder.data);
    if (stream == NULL)
        return OK;
    for (const struct dirent *entry = readdir(stream); entry != NULL && is_ok(result);
         entry = readdir(stream))
        result = add_version(search, str_from(entry->d_name), diag);
    (void)closedir(stream);
    if (search->count > 1)
        qsort(search->versions, search->count, sizeof(*search->versions), by_number);
    return result;
}

/* --- what a file says --- */

static status read_bytes(struct search *search, struct str name, struct diag *diag, struct str *out)
{
    struct str path =
        arena_printf(&search->scratch, "%.*s/%.*s", STR_ARG(search->folder), STR_ARG(name));
    FILE *file = path.data == NULL ? NULL : fopen(path.data, "re");
    struct stat about;
    if (file == NULL)
        return FAIL(diag, IO, "%s", strerrordesc_np(errno));
    bool known = fstat(fileno(file), &about) == 0 && S_ISREG(about.st_mode);
    size_t size = known ? (size_t)about.st_size : 0;
    char *bytes = size > FILE_SIZE_MAX ? NULL : arena_alloc(&search->scratch, size + 1);
    bool whole = bytes != NULL && fread(bytes, 1, size, file) == size;
    (void)fclose(file);
    if (!whole)
        return FAIL(diag, IO, "it has %zu bytes, and they could not be read", size);
    *out = (struct str){bytes, size};
    return gzip_is(*out) ? gzip_inflate(*out, FILE_SIZE_MAX, &search->scratch, diag, out) : OK;
}

static struct str file_name(struct str location)
{
    return str_from_pos(location, (size_t)(str_rfind(location, '/') + 1));
}

static status read_log(struct search *search, const struct json *metadata, struct version *version,
                       struct diag *diag)
{
    const struct json *log = json_get(metadata, "metadata-log");
    struct json_iter iter = json_iter(log);
    const struct json *entry;
    version->first_ms = version->written_ms;
    (void)json_as_i64(json_get(json_at(log, 0), "timestamp-ms"), &version->first_ms);
    version->log = ARENA_ARRAY(&search->arena, struct str, json_size(log) + 1);
    while (version->log != NULL && json_next(&iter, NULL, &entry)) {
        struct str file;
        if (!json_as_str(json_get(entry, "metadata-file"), &file))
            continue;
        struct str name = arena_copy(&search->arena, file_name(file));
        if (name.data == NULL)
            return FAIL(diag, NOMEM, "memory is exhausted");
        version->log[version->log_count++] = name;
    }
    return version->log == NULL ? FAIL(diag, NOMEM, "memory is exhausted") : OK;
}

/* Views have neither last-updated-ms nor a metadata-log: their newest version tells the time. */
static int64_t written_ms(const struct json *metadata)
{
    struct json_iter iter = json_iter(json_get(metadata, "versions"));
    const struct json *each;
    int64_t newest = 0;
    int64_t time = 0;
    if (json_as_i64(json_get(metadata, "last-updated-ms"), &time))
        return time;
    while (json_next(&iter, NULL, &each))
        if (json_as_i64(json_get(each, "timestamp-ms"), &time))
            newest = i64_max(newest, time);
    return newest;
}

static status parse_version(struct search *search, struct version *version, struct diag *diag)
{
    const struct json *metadata = NULL;
    struct str bytes;
    struct str uuid = STR("");
    TRY(read_bytes(search, version->name, diag, &bytes));
    TRY(json_parse_document(&search->scratch, bytes, diag, &metadata));
    if (!json_is(metadata, JSON_OBJECT))
        return FAIL(diag, INVALID, "it is no metadata file");
    version->kind = catalog_kind_from_flag(json_as_str(json_get(metadata, "view-uuid"), &uuid));
    (void)json_as_str(json_get(metadata, "table-uuid"), &uuid);
    struct str location = json_text(metadata, "location");
    struct str own = str_slice(search->folder, 0, search->folder.size - strlen("/metadata"));
    version->is_own = import_same_place(location, own);
    version->written_ms = written_ms(metadata);
    TRY(TEXT_COPY(&search->arena, version->uuid, uuid, diag));
    return read_log(search, metadata, version, diag);
}

/* Marks the files in the metadata log of `by`, which are older and need not be read (N1). */
static void mark_named(struct search *search, const struct version *by)
{
    for (size_t i = 0; i < by->log_count; i++) {
        struct version wanted = {.name = by->log[i]};
        if (!metadata_file_version(wanted.name, &wanted.is_hadoop, &wanted.number))
            continue;
        struct version *found =
            bsearch(&wanted, search->versions, search->count, sizeof(*search->versions), by_number);
        if (found != NULL && found != by)
            found->is_named = true;
    }
}

static status read_versions(struct search *search, struct diag *diag)
{
    for (size_t i = 0; i < search->count; i++) {
        struct version *version = &search->versions[i];
        struct diag inner = {.count = 0};
        if (version->is_named)
            continue;
        version->is_read = true;
        status result = parse_version(search, version, &inner);
        if (!is_ok(result)) {
            version->log_count = 0;
            version->defect =
                arena_copy(&search->arena, str_from(diag_message(&inner, result.code)));
            if (version->defect.data == NULL || result.code == STATUS_NOMEM)
                return FAIL(diag, NOMEM, "could not read %s/%s: memory is exhausted",
                            search->folder.data, version->name.data);
        }
        mark_named(search, version);
        arena_rewind(&search->scratch, FILE_SIZE_MAX);
    }
    return OK;
}

/* --- which is the newest --- */

static bool same_object(const struct version *a, const struct version *b)
{
    return a->uuid.size == 0 || b->uuid.size == 0 || str_eq_nocase(a->uuid, b->uuid);
}

static ptrdiff_t find_in_log(const struct version *version, struct str name)
{
    for (size_t i = 0; i < version->log_count; i++)
        if (str_eq(version->log[i], name))
            return (ptrdiff_t)i;
    return -1;
}

/* Whether `a` is surely not the newest, because of `b`. Neither file names the other. */
static bool is_behind(const struct version *a, const struct version *b)
{
    bool same_style = a->is_hadoop == b->is_hadoop;
    bool has_lower_number = same_style && a->number < b->number;
    if (a->defect.size > 0 || b->defect.size > 0)
        return b->defect.size == 0 && has_lower_number;
    /* Of another table: a copy that lies here, or a table that was dropped before `b` was made. */
    if (!same_object(a, b) && a->is_own != b->is_own)
        return b->is_own;
    if (!same_object(a, b))
        return a->written_ms <= b->first_ms && a->written_ms < b->written_ms;
    /* `a` is older than every file in the log of `b`. */
    if (b->log_count > 0 && a->written_ms <= b->first_ms)
        return true;
    if (a->log_count == 0 || b->log_count == 0)
        return has_lower_number && a->written_ms <= b->written_ms;
    /* The writer of `a` lost a race: another file followed the one on which `a` was based. But if
     * `a` is the later one, the table may have been set back to that base, and have continued from
     * there. */
    ptrdiff_t parent = find_in_log(b, a->log[a->log_count - 1]);
    return same_style && a->written_ms <= b->written_ms && parent >= 0 &&
           (size_t)parent + 1 < b->log_count;
}

static bool is_candidate(const struct version *version)
{
    return version->is_read && !version->is_named;
}

static struct str say_undecided(struct search *search, struct arena *arena, const struct version *a,
                                const struct version *b)
{
    const struct version *broken = a->defect.size > 0 ? a : b->defect.size > 0 ? b : NULL;
    const char *folder = search->folder.data;
    if (broken != NULL)
        return arena_printf(arena,
                            "%s/%s may be the newest metadata file and cannot be read (%s): name "
                            "the right one with --from-list",
                            folder, broken->name.data, broken->defect.data);
    if (!same_object(a, b))
        return arena_printf(arena,
                            "%s and %s in %s belong to two tables, %s and %s, and neither was "
                            "finished when the other began: name the right one with --from-list",
                            a->name.data, b->name.data, folder, a->uuid.data, b->uuid.data);
    return arena_printf(arena,
                        "%s and %s in %s are two newest versions, and neither comes from the "
                        "other: name the right one with --from-list",
                        a->name.data, b->name.data, folder);
}

/* A hint that names a later version than there is: the newest file is missing. */
static struct str check_hint(const struct search *search, struct arena *arena,
                             const struct version *newest)
{
    struct str path = arena_printf(arena, "%s/version-hint.text", search->folder.data);
    FILE *file = path.data == NULL || !newest->is_hadoop ? NULL : fopen(path.data, "re");
    uint64_t hinted = 0;
    if (file == NULL)
        return STR("");
    bool known = fscanf(file, "%" SCNu64, &hinted) == 1;
    (void)fclose(file);
    if (!known || hinted <= newest->number)
        return STR("");
    return arena_printf(arena,
                        "%s names version %" PRIu64 ", and the newest metadata file there is %s: "
                        "name the right one with --from-list",
                        path.data, hinted, newest->name.data);
}

static status choose(struct search *search, struct arena *arena, struct import_newest *out)
{
    const struct version *newest = NULL;
    for (size_t i = 0; i < search->count; i++) {
        const struct version *each = &search->versions[i];
        if (is_candidate(each) && (newest == NULL || is_behind(newest, each)))
            newest = each;
    }
    if (newest == NULL) /* files that name each other */
        newest = &search->versions[0];
    out->reason = newest->defect.size > 0 ? say_undecided(search, arena, newest, newest)
                                          : check_hint(search, arena, newest);
    for (size_t i = 0; i < search->count && out->reason.size == 0; i++) {
        const struct version *each = &search->versions[i];
        if (each != newest && is_candidate(each) && !is_behind(each, newest))
            out->reason = say_undecided(search, arena, newest, each);
    }
    out->file = arena_copy(arena, newest->name);
    out->kind = newest->kind;
    return OK;
}

status import_find_newest(struct arena *arena, struct str folder, struct diag *diag,
                          struct import_newest *out)
{
    struct search search = {.folder = folder};
    *out = (struct import_newest){.file = STR("")};
    arena_init(&search.arena, allocator_heap(), MEMORY_MAX);
    arena_init(&search.scratch, allocator_heap(), MEMORY_MAX);
    status result = list_versions(&search, diag);
    if (is_ok(result) && search.count > 0)
        result = read_versions(&search, diag);
    if (is_ok(result) && search.count > 0)
        result = choose(&search, arena, out);
    arena_deinit(&search.scratch);
    arena_deinit(&search.arena);
    return result;
}
