/* SPDX-License-Identifier: Apache-2.0 */
/*
 * bundle.c - writes and reads a diagnostic bundle. All files of the archive lie in one folder, and
 * those of a node in nodes/NUMBER-NAME below it.
 */
#include "server/recorder/bundle.h"

#include "base/json.h"
#include "base/redact.h"
#include "server/recorder/tar.h"

#define TOP "tarn-bundle/"
enum { FORMAT = 1, NAME_BYTES_MAX = 40, TEXT_BYTES_MAX = 512, FILES_OF_NODE = BUNDLE_TEXTS + 3 };
/* Of one node: its part of the manifest with each byte escaped, and the heads of its files. */
enum { OVERHEAD_BYTES = 3 * 6 * TEXT_BYTES_MAX + FILES_OF_NODE * 1024 + 3072 };

const char *bundle_state_name(enum bundle_state state)
{
    static const char *const names[] = {"running", "stopped", "missing"};
    return names[state];
}

/* --- writing --- */

static bool fits(uint64_t *room, uint64_t bytes)
{
    if (bytes > *room)
        return false;
    *room -= bytes;
    return true;
}

/* The texts may take a half. Events and the process are there twice: also as files for people. */
static void limit_node(struct bundle_node *node, uint64_t room)
{
    uint64_t for_texts = room / 2;
    size_t from = node->records.count;
    bool has_about = false;
    room -= for_texts;
    for (size_t i = 0; i < BUNDLE_TEXTS; i++) {
        if (fits(&for_texts, node->texts[i].size))
            continue;
        node->texts[i] = STR("");
        node->is_cut = true;
    }
    for (room += for_texts; from > 0; from--) {
        const struct record *record = &node->records.items[from - 1];
        bool is_twice =
            record->kind == RECORD_EVENT || (record->kind == RECORD_ABOUT && !has_about);
        if (!fits(&room, RECORD_HEAD_BYTES + record->payload.size * (is_twice ? 2 : 1)))
            break;
        has_about |= record->kind == RECORD_ABOUT;
    }
    if (from == 0)
        return;
    node->records = (struct records){node->records.items + from, node->records.count - from};
    node->is_cut = true;
}

void bundle_limit(struct bundle *bundle, uint64_t bytes_max)
{
    for (size_t i = 0; i < bundle->count; i++) {
        uint64_t share = bytes_max / bundle->count;
        limit_node(&bundle->nodes[i], share - u64_min(share, OVERHEAD_BYTES));
    }
}

static struct str folder_of(const struct bundle *bundle, size_t at, struct arena *arena)
{
    struct str given = bundle->nodes[at].name;
    char name[NAME_BYTES_MAX + 1] = "";
    for (size_t i = 0; i < given.size && i < NAME_BYTES_MAX; i++) {
        char c = given.data[i];
        bool is_plain = (c >= '0' && c <= '9') || ((c | 32) >= 'a' && (c | 32) <= 'z') || c == '-';
        name[i] = is_plain ? c : '_';
    }
    return arena_printf(arena, "nodes/%zu-%s", at + 1, name);
}

static void write_text(struct json_writer *w, const char *key, struct str text)
{
    char clean[TEXT_BYTES_MAX + 4];
    text = str_cut(redact(NULL, text, clean, sizeof(clean)), TEXT_BYTES_MAX);
    jw_put_str(w, key, str_is_utf8(text) ? text : STR("[not UTF-8]"));
}

void bundle_write_manifest(const struct bundle *bundle, struct buf *buf)
{
    struct json_writer w;
    json_writer_init(&w, buf);
    jw_object(&w);
    jw_put_u64(&w, "format", FORMAT);
    write_text(&w, "version", STR(TARN_VERSION));
    jw_put_u64(&w, "taken-ms", bundle->taken_ms);
    jw_put_array(&w, "nodes");
    for (size_t i = 0; i < bundle->count; i++) {
        const struct bundle_node *node = &bundle->nodes[i];
        jw_object(&w);
        write_text(&w, "name", node->name);
        write_text(&w, "source", node->source);
        write_text(&w, "state", str_from(bundle_state_name(node->state)));
        write_text(&w, "problem", node->problem);
        write_text(&w, "folder", folder_of(bundle, i, buf->arena));
        jw_put_u64(&w, "records", node->records.count);
        jw_put_bool(&w, "cut", node->is_cut);
        jw_end(&w);
    }
    jw_end(&w);
    jw_end(&w);
}

static status add_file(struct buf *files, struct str folder, const char *name, struct str bytes,
                       struct diag *diag)
{
    const struct tar_file file = {arena_printf(files->arena, TOP "%.*s%s", STR_ARG(folder), name),
                                  bytes};
    if (file.name.data == NULL)
        return NO_MEMORY(diag);
    if (bytes.size > 0)
        buf_append(files, &file, sizeof(file));
    return OK;
}

static status add_node(struct buf *files, const struct bundle_node *node, struct str folder,
                       struct diag *diag)
{
    static const char *const names[BUNDLE_TEXTS] = {"/cluster.json", "/health.txt", "/metrics.txt"};
    const struct record *about = records_last(node->records, RECORD_ABOUT);
    struct buf records;
    struct buf events;
    buf_init(&records, files->arena, BUNDLE_BYTES_MAX);
    buf_init(&events, files->arena, BUNDLE_BYTES_MAX);
    records_write(node->records, &records);
    for (size_t i = 0; i < node->records.count; i++)
        if (node->records.items[i].kind == RECORD_EVENT)
            buf_str(&events, node->records.items[i].payload);
    TRY(buf_finish(&records, "the records of a node", diag));
    TRY(buf_finish(&events, "the events of a node", diag));
    TRY(add_file(files, folder, "/records", buf_view(&records), diag));
    TRY(add_file(files, folder, "/events.jsonl", buf_view(&events), diag));
    TRY(add_file(files, folder, "/process.json", about == NULL ? STR("") : about->payload, diag));
    for (size_t i = 0; i < BUNDLE_TEXTS; i++)
        TRY(add_file(files, folder, names[i], node->texts[i], diag));
    return OK;
}

status bundle_write(const struct bundle *bundle, struct arena *arena, struct diag *diag,
                    struct str *out)
{
    struct buf manifest;
    struct buf files;
    buf_init(&manifest, arena, BUNDLE_BYTES_MAX);
    buf_init(&files, arena, BUNDLE_BYTES_MAX);
    bundle_write_manifest(bundle, &manifest);
    buf_byte(&manifest, '\n');
    TRY(buf_finish(&manifest, "the manifest", diag));
    TRY(add_file(&files, STR(""), "manifest.json", buf_view(&manifest), diag));
    for (size_t i = 0; i < bundle->count; i++)
        TRY(add_node(&files, &bundle->nodes[i], folder_of(bundle, i, arena), diag));
    TRY(buf_finish(&files, "the list of the bundle's files", diag));
    return tar_write(BUF_ITEMS(files, struct tar_file), BUF_COUNT(files, struct tar_file),
                     bundle->taken_ms / 1000, arena, diag, out);
}

/* --- reading --- */

struct archive {
    struct tar_file *files;
    size_t count;
};

/* By the end of its name, so that an archive may be packed again from another folder. Each file is
 * given out once, which bounds the work for a manifest that names one folder many times. */
static struct str take_file(const struct archive *archive, struct str folder, struct str name)
{
    for (size_t i = 0; i < archive->count; i++) {
        struct tar_file *file = &archive->files[i];
        if (!str_ends(file->name, name) ||
            !str_ends(str_slice(file->name, 0, file->name.size - name.size), folder))
            continue;
        file->name.size = 0;
        return file->bytes;
    }
    return STR("");
}

static struct str text_of(const struct json *object, const char *key)
{
    struct str text = json_text(object, key);
    return str_cut(text, TEXT_BYTES_MAX);
}

static status read_node(const struct archive *archive, const struct json *entry,
                        struct arena *arena, struct diag *diag, struct bundle_node *out)
{
    *out = (struct bundle_node){.name = text_of(entry, "name"),
                                .source = text_of(entry, "source"),
                                .problem = text_of(entry, "problem"),
                                .state = BUNDLE_RUNNING};
    while (out->state != BUNDLE_MISSING &&
           !str_is(text_of(entry, "state"), bundle_state_name(out->state)))
        out->state++;
    (void)json_as_bool(json_get(entry, "cut"), &out->is_cut);
    return records_find(take_file(archive, text_of(entry, "folder"), STR("/records")), arena, diag,
                        &out->records);
}

status bundle_read(struct str bytes, struct arena *arena, struct diag *diag, struct bundle *out)
{
    const struct json_limits limits = json_limits_request();
    const struct json *manifest = NULL;
    const struct json *nodes = NULL;
    struct archive archive;
    int64_t format = 0;
    TRY(tar_read(bytes, BUNDLE_BYTES_MAX, arena, diag, &archive.files, &archive.count));
    struct str text = take_file(&archive, STR(""), STR("manifest.json"));
    if (text.size == 0)
        return FAIL(diag, INVALID, "it is not an archive with a manifest.json");
    TRY(json_parse(arena, text, &limits, diag, &manifest));
    TRY(json_need_i64(manifest, "format", "the manifest", diag, &format));
    if (format != FORMAT)
        return FAIL(diag, INVALID, "it has format %lld, and this version of tarn reads format %d",
                    (long long)format, FORMAT);
    TRY(json_need_array(manifest, "nodes", "the manifest", diag, &nodes));
    if (json_size(nodes) > BUNDLE_NODES_MAX)
        return FAIL(diag, TOO_LARGE, "it has more than %d nodes", BUNDLE_NODES_MAX);
    out->taken_ms = 0;
    (void)json_as_u64(json_get(manifest, "taken-ms"), &out->taken_ms);
    for (out->count = 0; out->count < json_size(nodes); out->count++)
        TRY(read_node(&archive, json_at(nodes, out->count), arena, diag, &out->nodes[out->count]));
    return OK;
}
