/* SPDX-License-Identifier: Apache-2.0 */
/*
 * folders.c - the folders and files of Hive tables, which engines leave to the Metastore.
 */
#include "server/api/hive/hive_call.h"

status hive__spell(struct hive_call *self, struct str location, struct str *out)
{
    bool is_local = str_starts(self->warehouse.location, STR("file:"));

    while (location.size > 1 && str_ends(location, STR("/")))
        location.size--;
    if (str_starts(location, STR("file:///")))
        location = arena_printf(self->arena, "file:%.*s", STR_ARG(str_from_pos(location, 7)));
    else if (is_local && str_starts(location, STR("/")))
        location = arena_printf(self->arena, "file:%.*s", STR_ARG(location));
    else
        location = arena_copy(self->arena, location.data == NULL ? STR("") : location);
    *out = location;
    return location.data != NULL ? OK : hive__no_memory(self);
}

bool hive__is_inside(struct str location, struct str folder)
{
    return folder.size > 0 && location.size > folder.size + 1 && str_starts(location, folder) &&
           location.data[folder.size] == '/';
}

status hive__store(struct hive_call *self, struct object_store **out)
{
    return stores_get(self->call.api->stores, &self->warehouse, self->diag, out);
}

static status canonical(struct hive_call *self, struct str folder, struct diag *diag,
                        struct str *out)
{
    return catalog_file_check(self->arena, &self->warehouse, folder, "The folder", diag, out);
}

void hive__make_folder(struct hive_call *self, struct str folder)
{
    struct object_store *store;

    if (!is_ok(canonical(self, folder, NULL, &folder)) || str_eq(folder, self->warehouse.location))
        return;
    status made = hive__store(self, &store);
    if (is_ok(made))
        made = store->ops->prepare(store, folder, self->diag);
    if (!is_ok(made))
        LOG(self->call.api->log, WARN, "table.folder.failed", "a folder could not be made",
            TEXT("folder", folder), CSTR("why", diag_message(self->diag, made.code)));
    diag_reset(self->diag);
}

void hive__remove_folder(struct hive_call *self, struct str folder, struct str top)
{
    struct object_store *store;
    struct str path;

    if (!is_ok(stores_get(self->call.api->stores, &self->warehouse, NULL, &store)) ||
        store->ops->remove_folder == NULL)
        return;
    for (bool is_first = true; is_first || hive__is_inside(folder, top); is_first = false) {
        if (!is_ok(canonical(self, folder, NULL, &path)) ||
            !is_ok(store->ops->remove_folder(store, path, is_first && top.data != NULL, NULL)))
            return;
        folder.size = (size_t)str_rfind(folder, '/');
    }
}

static bool is_marker(const struct object_entry *entry)
{
    return str_ends(entry->location, STR("/"));
}

status hive__list_files(struct hive_call *self, struct str folder, struct hive_files *out)
{
    struct object_page page = {.next = {"", 0}};
    struct object_store *store;

    *out = (struct hive_files){.entries = hive__buf(self)};
    TRY(canonical(self, folder, self->diag, &out->folder));
    TRY(hive__store(self, &store));
    do {
        TRY(store->ops->list(store, out->folder, page.next, self->arena, self->diag, &page));
        buf_append(&out->entries, page.entries, page.count * sizeof(*page.entries));
        for (size_t i = 0; i < page.count; i++)
            out->has_files |= !is_marker(&page.entries[i]);
    } while (page.next.size > 0);
    return buf_finish(&out->entries, "the list of a table's files", self->diag);
}

status hive__delete_files(struct hive_call *self, const struct hive_files *files)
{
    const struct object_entry *entries = BUF_ITEMS(files->entries, struct object_entry);
    size_t count = BUF_COUNT(files->entries, struct object_entry);
    struct str batch[OBJECT_PAGE_MAX];
    struct object_store *store;
    status result = hive__store(self, &store);

    for (size_t done = 0, size = 0; is_ok(result) && done < count; done += size) {
        for (size = 0; size < COUNTOF(batch) && done + size < count; size++)
            batch[size] = entries[done + size].location;
        result = store->ops->remove_many(store, batch, size, self->diag);
    }
    if (is_ok(result))
        return OK;
    struct str why = arena_copy(self->arena, str_from(diag_message(self->diag, result.code)));
    diag_reset(self->diag);
    return FAIL(self->diag, INVALID, "Old files stay in %.*s, and must be deleted by hand: %.*s",
                STR_ARG(str_cut(files->folder, 200)), STR_ARG(why));
}

static status copy_files(struct hive_call *self, const struct hive_files *from,
                         struct hive_files *to)
{
    const struct object_entry *entries = BUF_ITEMS(from->entries, struct object_entry);
    struct buf locations = hive__buf(self);
    struct object_store *store;

    TRY(hive__store(self, &store));
    for (size_t i = 0; i < BUF_COUNT(from->entries, struct object_entry); i++) {
        if (is_marker(&entries[i]))
            continue;
        const struct object_part whole = {entries[i].location, 0, entries[i].bytes};
        const struct object_entry copy = {
            arena_printf(self->arena, "%.*s%.*s", STR_ARG(to->folder),
                         STR_ARG(str_from_pos(whole.source, from->folder.size)))};
        struct object_text nothing = object_text(STR(""));
        if (copy.location.data == NULL)
            return hive__no_memory(self);
        TRY(whole.size == 0 ? store->ops->put_new(store, copy.location, &nothing.base, self->diag)
                            : store->ops->compose(store, copy.location, &whole, 1, self->diag));
        buf_append(&to->entries, &copy, sizeof(copy));
        buf_append(&locations, &copy.location, sizeof(copy.location));
    }
    TRY(buf_finish(&locations, "the list of a table's files", self->diag));
    return locations.size == 0 ? OK
                               : store->ops->sync(store, BUF_ITEMS(locations, struct str),
                                                  BUF_COUNT(locations, struct str), self->diag);
}

status hive__submit_move(struct hive_call *self, const struct catalog_request *request,
                         struct str from, struct str to)
{
    struct hive_files old, new;

    TRY(hive__try(self, request));
    TRY(hive__list_files(self, to, &new));
    if (new.has_files)
        return THROW(self, 'O', "The new location already exists, and has files: %.*s",
                     STR_ARG(str_cut(to, 300)));
    TRY(hive__list_files(self, from, &old));
    status result = copy_files(self, &old, &new);
    if (is_ok(result))
        result = hive__submit(self, request);
    if (is_ok(result)) {
        hive__make_folder(self, to);
        return self->hive.shares_files ? OK : hive__delete_files(self, &old);
    }
    struct diag why = *self->diag;
    if (result.code != STATUS_COMMIT_UNKNOWN && is_ok(hive__delete_files(self, &new)))
        hive__remove_folder(self, to, STR(""));
    *self->diag = why;
    return result;
}
