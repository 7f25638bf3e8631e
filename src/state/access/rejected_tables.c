/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rejected_tables.c - gives a rejected table the restrictions of its sources.
 *
 * A link is a rejected table with the names of its sources. A source is known by its name, so that
 * a rebuilt table stays one. Usually the pipeline's definition is the link. When it stops being so,
 * because the pipeline goes or one of its tables is renamed, the link is stored as a row:
 *
 *     1 U <name>: {"rejected": {"namespace", "name"}, "sources": [{"namespace", "name"}]}
 *
 * The row has no ids, so a standby can take it as it is. While the rejected table has no name, the
 * row is parked under the table's id, as 1 U 00 <id:u64> with the member "parked-id". So it follows
 * a rename or an undrop, and means nothing for another table that takes the name.
 */
#include "state/access/rejected_tables.h"

#include "state/catalog/ident.h"
#include "state/catalog/rows.h"

/* A job that renames a table every night adds a name every night. The first names always stay. */
enum { SOURCES_MAX = 8192 };

struct link {
    uint64_t parked_id; /* 0: the rejected table has its name */
    struct catalog_ident rejected;
    struct buf sources; /* of struct catalog_ident */
};

static bool is_same_name(const struct catalog_ident *a, const struct catalog_ident *b)
{
    bool is_same = a->level_count == b->level_count && str_eq(a->name, b->name);
    for (size_t i = 0; is_same && i < a->level_count; i++)
        is_same = str_eq(a->levels[i], b->levels[i]);
    return is_same;
}

static bool has_source(const struct link *link, const struct catalog_ident *name)
{
    for (size_t i = 0; i < BUF_COUNT(link->sources, struct catalog_ident); i++)
        if (is_same_name(&BUF_ITEMS(link->sources, struct catalog_ident)[i], name))
            return true;
    return false;
}

static void add_source(struct link *link, const struct catalog_ident *name)
{
    struct catalog_ident *sources = BUF_ITEMS(link->sources, struct catalog_ident);
    if (has_source(link, name))
        return;
    if (BUF_COUNT(link->sources, struct catalog_ident) == SOURCES_MAX) {
        memmove(sources + SOURCES_MAX / 2, sources + SOURCES_MAX / 2 + 1,
                (SOURCES_MAX / 2 - 1) * sizeof(*sources));
        link->sources.size -= sizeof(*sources);
    }
    buf_append(&link->sources, name, sizeof(*name));
}

static status find_table(const struct rejected_tables *self, struct access_context *access,
                         const struct catalog_ident *name, struct access_object *out)
{
    const struct access_object warehouse = access_warehouse_of(self->warehouse);
    return access_find(access, &warehouse, ACCESS_TABLE, name, out);
}

/* --- the rows --- */

static status key_of(const struct rejected_tables *self, const struct link *link, struct key *out)
{
    *out = name_key_parked_link(self->warehouse->id, link->parked_id);
    return link->parked_id != 0
               ? OK
               : name_key_link(&self->now->catalog, self->warehouse->id, &link->rejected, out);
}

static status read_link(struct catalog_context *catalog, const struct json *row, struct link *out)
{
    const struct json *source;
    *out =
        (struct link){.parked_id = json_u64_or(row, "parked-id", 0), .sources = rows__buf(catalog)};
    TRY(catalog_ident_read(json_get(row, "rejected"), "name", "a rejected table", catalog->arena,
                           catalog->diag, &out->rejected));
    for (struct json_iter iter = json_iter(json_get(row, "sources"));
         json_next(&iter, NULL, &source);) {
        struct catalog_ident name;
        TRY(catalog_ident_read(source, "name", "a table", catalog->arena, catalog->diag, &name));
        buf_append(&out->sources, &name, sizeof(name));
    }
    return buf_finish(&out->sources, "the sources of a rejected table", catalog->diag);
}

static status put_link(const struct rejected_tables *self, const struct link *link)
{
    struct catalog_context *catalog = &self->now->catalog;
    struct key key;
    struct buf row = rows__buf(catalog);
    struct json_writer w;
    TRY(buf_finish(&link->sources, "the sources of a rejected table", catalog->diag));
    json_writer_init(&w, &row);
    jw_object(&w);
    if (link->parked_id != 0)
        jw_put_u64(&w, "parked-id", link->parked_id);
    jw_put_object(&w, "rejected");
    catalog_ident_write(&w, &link->rejected, "name");
    jw_end(&w);
    jw_put_array(&w, "sources");
    for (size_t i = 0; i < BUF_COUNT(link->sources, struct catalog_ident); i++) {
        jw_object(&w);
        catalog_ident_write(&w, &BUF_ITEMS(link->sources, struct catalog_ident)[i], "name");
        jw_end(&w);
    }
    jw_end(&w);
    jw_end(&w);
    buf_append(self->restricted, &(struct restricted_table){self->warehouse->id},
               sizeof(struct restricted_table));
    TRY(key_of(self, link, &key));
    return rows__put(catalog, &key, &row);
}

/* Reads and removes the row that `wanted` would be stored in. */
static status take_link(const struct rejected_tables *self, const struct link *wanted,
                        struct link *out, bool *out_found)
{
    struct catalog_context *catalog = &self->now->catalog;
    const struct json *row = NULL;
    struct key key;
    TRY(key_of(self, wanted, &key));
    TRY(rows__get(catalog, &key, &row));
    *out_found = row != NULL;
    if (row == NULL)
        return OK;
    TRY(read_link(catalog, row, out));
    return access__delete(self->now, &key);
}

static status gather_link(struct access_context *access, void *links, struct str rest,
                          struct str value)
{
    const struct json *row = NULL;
    struct link link;
    (void)rest;
    TRY(rows__parse(&access->catalog, value, &row));
    TRY(read_link(&access->catalog, row, &link));
    buf_append(links, &link, sizeof(link));
    return buf_finish(links, "the rejected tables", access->catalog.diag);
}

static status stored_links(const struct rejected_tables *self, struct buf *out)
{
    struct key prefix = name_key_links(self->warehouse->id);
    *out = rows__buf(&self->now->catalog);
    return access__each(self->now, &prefix, gather_link, out);
}

/* --- the links of pipelines --- */

static status link_of(struct pipelines_context *context, const struct pipelines_row *pipeline,
                      struct link *out)
{
    struct catalog_context *catalog = context->catalog;
    struct buf names = rows__buf(catalog);
    *out = (struct link){0, {.name = pipeline->definition.rejected_table}, names};
    TRY(catalog_levels_read(pipeline->definition.namespace, "a namespace", catalog->arena,
                            catalog->diag, &out->rejected));
    TRY(pipelines_table_names(context, pipeline, &names));
    for (size_t i = 0; i < BUF_COUNT(names, struct str); i++) {
        struct catalog_ident source = out->rejected;
        source.name = BUF_ITEMS(names, struct str)[i];
        buf_append(&out->sources, &source, sizeof(source));
    }
    return buf_finish(&out->sources, "the tables of a pipeline", catalog->diag);
}

static status add_links_of_pipelines(const struct rejected_tables *self,
                                     struct access_context *access, struct buf *links)
{
    struct pipelines_context context = {&access->catalog, .warehouse = *self->warehouse};
    struct str *names = NULL;
    size_t count = 0;
    TRY(pipelines_list(&context, &names, &count));
    for (size_t i = 0; i < count; i++) {
        struct pipelines_row pipeline;
        struct link link;
        TRY(pipelines_get(&context, names[i], &pipeline));
        TRY(link_of(&context, &pipeline, &link));
        buf_append(links, &link, sizeof(link));
    }
    return buf_finish(links, "the rejected tables", access->catalog.diag);
}

/* Adds the sources to those that are stored already. */
static status merge(const struct rejected_tables *self, const struct link *link)
{
    struct link stored;
    bool found = false;
    TRY(take_link(self, link, &stored, &found));
    if (!found)
        return put_link(self, link);
    for (size_t i = 0; i < BUF_COUNT(link->sources, struct catalog_ident); i++)
        add_source(&stored, &BUF_ITEMS(link->sources, struct catalog_ident)[i]);
    return put_link(self, &stored);
}

/* Stores the link that a pipeline had before the command. Pipelines may share a rejected table. */
static status store(const struct rejected_tables *self, struct link link)
{
    struct access_object rejected;
    TRY(find_table(self, self->before, &link.rejected, &rejected));
    return rejected.exists ? merge(self, &link) : OK;
}

status rejected_tables_keep(const struct rejected_tables *self, struct str pipeline)
{
    struct pipelines_context context = {&self->before->catalog, .warehouse = *self->warehouse};
    struct pipelines_row row;
    struct link link;
    TRY(pipelines_get(&context, pipeline, &row));
    TRY(link_of(&context, &row, &link));
    return store(self, link);
}

/* --- names --- */

status rejected_tables_keep_name(const struct rejected_tables *self,
                                 const struct catalog_ident *name, bool is_renamed)
{
    struct buf links = rows__buf(&self->now->catalog);
    TRY(add_links_of_pipelines(self, self->before, &links));
    for (size_t i = 0; i < BUF_COUNT(links, struct link); i++) {
        const struct link *link = &BUF_ITEMS(links, struct link)[i];
        if ((is_renamed && has_source(link, name)) || is_same_name(&link->rejected, name))
            TRY(store(self, *link));
    }
    return OK;
}

status rejected_tables_park(const struct rejected_tables *self, const struct catalog_ident *name,
                            uint64_t id)
{
    struct link link;
    bool found = false;
    TRY(take_link(self, &(struct link){.rejected = *name}, &link, &found));
    link.parked_id = id;
    return found ? put_link(self, &link) : OK;
}

status rejected_tables_unpark(const struct rejected_tables *self, const struct catalog_ident *name,
                              uint64_t id)
{
    struct link link;
    bool found = false;
    TRY(take_link(self, &(struct link){.parked_id = id}, &link, &found));
    link.parked_id = 0;
    link.rejected = *name;
    return found ? put_link(self, &link) : OK;
}

status rejected_tables_rename_source(const struct rejected_tables *self,
                                     const struct catalog_ident *from,
                                     const struct catalog_ident *to)
{
    struct buf links;
    TRY(stored_links(self, &links));
    for (size_t i = 0; i < BUF_COUNT(links, struct link); i++) {
        struct link *link = &BUF_ITEMS(links, struct link)[i];
        if (!has_source(link, from))
            continue;
        add_source(link, to);
        TRY(put_link(self, link));
    }
    return OK;
}

/* --- at a standby --- */

status rejected_tables_park_copy(const struct rejected_tables *self,
                                 const struct catalog_ident *name, uint64_t id)
{
    struct catalog_context *catalog = &self->now->catalog;
    struct buf links = rows__buf(catalog);
    const struct json *row = NULL;
    struct link link;
    struct key key;
    TRY(name_key_link(catalog, self->warehouse->id, name, &key));
    TRY(rows__get(catalog, &key, &row));
    if (row != NULL)
        TRY(rejected_tables_park_row(self, row, id));
    TRY(add_links_of_pipelines(self, self->now, &links));
    for (size_t i = 0; i < BUF_COUNT(links, struct link); i++) {
        link = BUF_ITEMS(links, struct link)[i];
        link.parked_id = id;
        if (is_same_name(&link.rejected, name))
            TRY(merge(self, &link));
    }
    return OK;
}

status rejected_tables_park_row(const struct rejected_tables *self, const struct json *row,
                                uint64_t id)
{
    struct link link;
    TRY(read_link(&self->now->catalog, row, &link));
    link.parked_id = id;
    return merge(self, &link);
}

/* --- passing restrictions on --- */

static bool is_restricted(const struct rejected_tables *self, const struct access_object *table)
{
    for (size_t i = 0; i < BUF_COUNT(*self->restricted, struct restricted_table); i++) {
        const struct restricted_table *each =
            &BUF_ITEMS(*self->restricted, struct restricted_table)[i];
        if (each->warehouse == self->warehouse->id &&
            (each->id == 0 || each->id == table->path[table->depth - 1]))
            return true;
    }
    return false;
}

/* The restrictions of a source that is not there wait on its name. */
static status restrict_one(const struct rejected_tables *self, const struct link *link)
{
    struct access_context *access = self->now;
    struct access_object rejected, source;
    struct restrictions restrictions;
    TRY(find_table(self, access, &link->rejected, &rejected));
    if (!rejected.exists || link->parked_id != 0)
        return OK;
    for (size_t i = 0; i < BUF_COUNT(link->sources, struct catalog_ident); i++) {
        TRY(find_table(self, access, &BUF_ITEMS(link->sources, struct catalog_ident)[i], &source));
        if (!is_restricted(self, &source))
            continue;
        bool is_elsewhere =
            source.exists && source.path[source.depth - 2] != rejected.path[rejected.depth - 2];
        TRY(source.exists ? restrictions_of(access, &source, is_elsewhere, &restrictions)
                          : waiting_get(access, &source, &restrictions));
        TRY(restrictions_give(access, &restrictions, &rejected, false));
    }
    return OK;
}

status rejected_tables_restrict(const struct rejected_tables *self,
                                const struct pipelines_row *only)
{
    struct pipelines_context context = {&self->now->catalog, .warehouse = *self->warehouse};
    struct link link;
    struct buf links;
    if (only != NULL) {
        TRY(link_of(&context, only, &link));
        return restrict_one(self, &link);
    }
    TRY(stored_links(self, &links));
    TRY(add_links_of_pipelines(self, self->now, &links));
    for (size_t i = 0; i < BUF_COUNT(links, struct link); i++)
        TRY(restrict_one(self, &BUF_ITEMS(links, struct link)[i]));
    return OK;
}

status rejected_tables_of(const struct rejected_tables *self, const struct catalog_ident *tables,
                          size_t count, struct buf *out, struct buf *out_sources)
{
    struct buf links;
    TRY(stored_links(self, &links));
    TRY(add_links_of_pipelines(self, self->now, &links));
    for (size_t i = 0; i < BUF_COUNT(links, struct link); i++) {
        const struct link *link = &BUF_ITEMS(links, struct link)[i];
        size_t at = 0;
        while (at < count && !has_source(link, &tables[at]))
            at++;
        if (at == count)
            continue;
        buf_append(out, &link->rejected, sizeof(link->rejected));
        buf_append(out_sources, &at, sizeof(at));
    }
    TRY(buf_finish(out, "the rejected tables", self->now->catalog.diag));
    return buf_finish(out_sources, "the rejected tables", self->now->catalog.diag);
}
