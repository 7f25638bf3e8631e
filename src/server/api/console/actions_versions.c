/* SPDX-License-Identifier: Apache-2.0 */
/*
 * actions_versions.c - rolls a table back, and sets and drops its tags.
 */
#include "server/api/console/action.h"
#include "table/iceberg/ref_moves.h"

#include <inttypes.h>

/* Sets the target, and reads the history. */
static bool open_table(struct action *action, struct table_history *out)
{
    struct visit *visit = action->visit;
    struct name name;
    if (!is_ok(name_parse_object(visit->arena, action->query->name, NULL, &name)))
        return action__refuse(visit, 400, "the address has no table");
    action->target = str_from(visit_object_path(visit, "/v1", "tables", &name));
    const struct json *loaded = visit_get(visit, "%s", action->target.data);
    return loaded != NULL &&
           (is_ok(table_history_read(json_get(loaded, "metadata"), visit->arena, NULL, out)) ||
            action__refuse(visit, 503, "the node lacks memory"));
}

static const struct history_entry *find(const struct table_history *history, struct str text)
{
    int64_t id = 0;
    return str_to_i64(text, &id) ? table_history_find(history, id) : NULL;
}

static struct str describe(struct visit *visit, const struct history_entry *entry)
{
    return visit_printf(visit, "snapshot %" PRId64 " of %s", entry->id,
                        words_of_time(html_number_at(entry->snapshot, "timestamp-ms")).text);
}

static void write_moves(struct action *action, const struct table_history *history,
                        const struct ref_move *moves, size_t count)
{
    struct env *env = env_linux();
    ref_moves_write(history, moves, count, env->ops->wall_ns(env) / 1000000, &action->body);
}

/* `value` is the snapshot. `id` is the one that was current on the visitor's page. */
bool action__plan_rollback(struct action *action)
{
    struct visit *visit = action->visit;
    struct table_history history;
    struct str column;
    action->what = visit_printf(visit, "Roll %.*s back", STR_ARG(action->query->name));
    if (!open_table(action, &history))
        return false;
    const struct history_entry *to = find(&history, action->query->value);
    const struct history_entry *head = table_history_of_ref(&history, STR("main"));
    if (to == NULL || head == NULL || head != find(&history, action->query->id))
        return action__refuse(visit, 409,
                              "the table has changed meanwhile; look at its history again");
    if (!is_ok(ref_moves_unsafe_column(&history, to, visit->arena, NULL, &column)))
        return action__refuse(visit, 503, "the table's schemas cannot be read");
    if (column.data != NULL)
        return action__refuse(visit, 409,
                              visit_printf(visit,
                                           "that snapshot may have NULLs in the required column "
                                           "%.*s; make the column optional first",
                                           STR_ARG(column))
                                  .data);
    const struct ref_move moves[] = {
        {STR("main"), "branch", to},
        {visit_printf(visit, REF_UNDO_TAG, head->id), "tag", head, REF_UNDO_MS}};
    action->what = visit_printf(visit, "%s to %s", action->what.data, describe(visit, to).data);
    size_t undone = table_history_fork(&history, head, to, visit->arena).count;
    action->means =
        visit_printf(visit,
                     "It undoes %zu commit%s. Readers then see the rows of that snapshot, and the "
                     "table keeps its "
                     "present columns. For 7 days the tag %s keeps the present snapshot, "
                     "so that you can return to it.",
                     undone, plural((int64_t)undone), moves[1].ref.data)
            .data;
    write_moves(action, &history, moves, COUNTOF(moves));
    return true;
}

/* `value` is the snapshot, and `subject` the tag's name. */
bool action__plan_tag(struct action *action)
{
    struct visit *visit = action->visit;
    struct table_history history;
    action->what = visit_printf(visit, "Tag a snapshot of %.*s", STR_ARG(action->query->name));
    if (!open_table(action, &history))
        return false;
    const struct ref_move move = {str_trim(action->query->subject), "tag",
                                  find(&history, action->query->value)};
    if (move.to == NULL)
        return action__refuse(visit, 409, "the table no longer has this snapshot");
    if (action->acts && move.ref.size == 0)
        return action__refuse(visit, 400, "give the tag a name");
    if (str_is(move.ref, "main") || table_history_of_ref(&history, move.ref) != NULL)
        return action__refuse(visit, 409, "the table has a branch or tag of this name already");
    action->what = visit_printf(visit, "Tag %s in %.*s", describe(visit, move.to).data,
                                STR_ARG(action->query->name));
    action->means = "The tag keeps the snapshot and its files until the tag is dropped.";
    action->asks = "Name of the tag";
    write_moves(action, &history, &move, 1);
    return true;
}

/* `subject` is the branch or tag, and `id` its snapshot. */
bool action__plan_drop_ref(struct action *action)
{
    struct visit *visit = action->visit;
    struct str ref = action->query->subject;
    struct name name;
    int64_t id = 0;
    action->what = visit_printf(visit, "Drop the branch or tag %.*s of %.*s", STR_ARG(ref),
                                STR_ARG(action->query->name));
    action->means = "The next expiry deletes the snapshots and files that only it has kept.";
    if (!is_ok(name_parse_object(visit->arena, action->query->name, NULL, &name)) ||
        !str_to_i64(action->query->id, &id) || str_is(ref, "main"))
        return action__refuse(visit, 400, "the address has no branch or tag that can be dropped");
    action->target = str_from(visit_object_path(visit, "/v1", "tables", &name));
    action__add_text(action,
                     "{\"requirements\":[{\"type\":\"assert-ref-snapshot-id\",\"ref\":", ref);
    buf_printf(&action->body, ",\"snapshot-id\":%" PRId64 "}]", id);
    action__add_text(action,
                     ",\"updates\":[{\"action\":\"remove-snapshot-ref\",\"ref-name\":", ref);
    buf_str(&action->body, STR("}]}"));
    return true;
}
