/* SPDX-License-Identifier: Apache-2.0 */
/*
 * actions.c - asks a console user to confirm a change, then sends it to the API.
 */
#include "server/api/console/actions.h"

#include "io/net/digest.h"
#include "server/api/console/action.h"
#include "server/api/console/frame.h"
#include "server/api/console/login.h"
#include "state/pipelines/pipelines.h"

#include <inttypes.h>

enum { BODY_BYTES_MAX = 1 << 20 };

/* Names the one statement that is revoked. Its link has these members in `id` (page_grants.c). */
static void add_identity(struct action *action)
{
    struct visit *visit = action->visit;
    const struct json *identity = NULL;
    struct buf condition;
    action->means = "It ends under all of its conditions.";
    if (!is_ok(json_parse_document(visit->arena, action->query->id, NULL, &identity)) ||
        !json_is(json_get(identity, "condition"), JSON_OBJECT))
        return;
    buf_init(&condition, visit->arena, BODY_BYTES_MAX);
    json_write(&condition, json_get(identity, "condition"));
    buf_printf(&action->body, ",\"grant-option\":%s,\"condition\":%.*s",
               json_bool_or(identity, "grant-option", false) ? "true" : "false",
               STR_ARG(buf_view(&condition)));
    if (json_size(json_get(identity, "condition")) > 0)
        action->what = visit_printf(visit, "%.*s, with the condition %.*s", STR_ARG(action->what),
                                    STR_ARG(buf_view(&condition)));
    action->means = "Other grants and forbids stay, also those of the same privilege.";
}

static bool plan_grant(struct action *action)
{
    const struct visit_query *query = action->query;
    struct visit *visit = action->visit;
    bool grants = str_is(query->kind, "grant");
    struct str privileges = query->value, one;
    struct str subject = str_trim(query->subject);
    action->what = visit_printf(
        visit, "%s %.*s on %.*s %.*s%s%.*s %s %.*s",
        grants                          ? "Grant"
        : str_is(query->kind, "revoke") ? "Revoke"
                                        : "End the forbid of",
        STR_ARG(privileges), STR_ARG(query->type.size > 0 ? query->type : STR("table")),
        STR_ARG(query->warehouse), query->warehouse.size > 0 && query->name.size > 0 ? ": " : "",
        STR_ARG(query->name), grants ? "to" : "from", STR_ARG(subject));
    action->means = "The grant applies to everything below the object too.";
    action->target = STR("/management/v1/access/changes");
    action__add_text(action, "{\"changes\":[{\"action\":", query->kind);
    action__add_text(action, ",\"subject\":", subject);
    if (!grants)
        add_identity(action);
    for (const char *before = ",\"privileges\":["; str_split(&privileges, ',', &one); before = ",")
        action__add_text(action, before, one);
    buf_printf(&action->body, "],\"on\":%.*s}]}",
               STR_ARG(visit_object(visit, query->type, query->warehouse, query->name)));
    return (subject.size > 0 && query->value.size > 0) ||
           action__refuse(visit, 400, "name a subject and a privilege");
}

static bool plan_restore(struct action *action)
{
    struct visit *visit = action->visit;
    const char *warehouse = visit_encoded(visit, action->query->warehouse);
    action->what = visit_printf(visit, "Restore %.*s in %.*s", STR_ARG(action->query->name),
                                STR_ARG(action->query->warehouse));
    action->means = "It comes back under its old name, with its snapshots and its grants.";
    action->target =
        visit_printf(visit, "/management/v1/warehouse/%s/deleted-tabulars/undrop", warehouse);
    action__add_text(action, "{\"targets\":[{\"id\":", action->query->id);
    buf_str(&action->body, STR("}]}"));
    return true;
}

static struct str after_compact(struct action *action, const struct json *answer)
{
    return arena_printf(action->visit->exchange->arena, "/console/task?name=%" PRId64,
                        html_number_at(answer, "id"));
}

static bool plan_compact(struct action *action)
{
    struct visit *visit = action->visit;
    struct name name;
    if (!is_ok(name_parse_object(visit->arena, action->query->name, NULL, &name)))
        return action__refuse(visit, 400, "the address has no table");
    action->what = visit_printf(visit, "Compact %.*s in %.*s", STR_ARG(action->query->name),
                                STR_ARG(action->query->warehouse));
    action->means = "A worker merges its small files and applies its deletes. The old files stay "
                    "until their snapshots expire.";
    action->target = STR("/management/v1/tasks");
    action->leads_to = after_compact;
    action__add_text(
        action,
        "{\"kind\":\"compact\",\"queue\":\"tables\",\"band\":\"interactive\",\"input\":{"
        "\"warehouse\":",
        action->query->warehouse);
    for (size_t i = 0; i + 1 < name.count; i++)
        action__add_text(action, i == 0 ? ",\"namespace\":[" : ",", name.levels[i]);
    action__add_text(action, "],\"table\":", name.levels[name.count - 1]);
    buf_str(&action->body, STR("}}"));
    return true;
}

static struct str pipeline_path(struct action *action)
{
    struct visit *visit = action->visit;
    return visit_printf(visit, "/management/v1/warehouse/%s/pipelines/%s",
                        visit_encoded(visit, action->query->warehouse),
                        visit_encoded(visit, action->query->name));
}

/* Of a pipeline, or without a warehouse of a job. */
static bool plan_pause(struct action *action)
{
    struct visit *visit = action->visit;
    bool pauses = str_is(action->query->kind, "pause");
    bool is_job = action->query->warehouse.size == 0;
    struct str path = is_job ? visit_printf(visit, "/management/v1/jobs/%s",
                                            visit_encoded(visit, action->query->name))
                             : pipeline_path(action);
    action->what = visit_printf(visit, "%s the %s %.*s", pauses ? "Pause" : "Resume",
                                is_job ? "job" : "pipeline", STR_ARG(action->query->name));
    action->means = !pauses  ? "It continues where it stopped."
                    : is_job ? "It creates no tasks until it is resumed."
                             : "It reads nothing until it is resumed. The brokers may delete old "
                               "messages meanwhile.";
    action->target = visit_printf(visit, "%s/%s", path.data, pauses ? "pause" : "resume");
    buf_str(&action->body, STR("{}"));
    return true;
}

static bool plan_retry(struct action *action)
{
    struct visit *visit = action->visit;
    action->what = visit_printf(visit, "Retry task %.*s", STR_ARG(action->query->name));
    action->means = "It runs again, with the same input.";
    action->target = visit_printf(visit, "/management/v1/tasks/%s/retry",
                                  visit_encoded(visit, action->query->name));
    buf_str(&action->body, STR("{}"));
    return true;
}

struct str action_question_id(struct visit *visit, const struct json *pipeline)
{
    struct buf text;
    buf_init(&text, visit->arena, BODY_BYTES_MAX);
    if (json_get(pipeline, "question") != NULL)
        json_write(&text, json_get(pipeline, "question"));
    return visit_printf(visit, "%016" PRIx64, str_hash(buf_view(&text)));
}

static bool plan_answer(struct action *action)
{
    struct visit *visit = action->visit;
    struct str path = pipeline_path(action);
    const struct json *pipeline = visit_get(visit, "%s", path.data);
    action->what = visit_printf(visit, "Answer “%.*s” to the pipeline %.*s",
                                STR_ARG(action->query->value), STR_ARG(action->query->name));
    for (const struct pipelines_answer *at = NULL;
         (at = pipelines_next_answer(pipeline, at)) != NULL;)
        if (str_is(action->query->value, at->from))
            action->means = visit_printf(visit, "This answer means: %s.", at->effect).data;
    if (pipeline == NULL)
        return false;
    if (action->means == NULL || !str_eq(action_question_id(visit, pipeline), action->query->id))
        return action__refuse(visit, 409,
                              "the pipeline no longer has this question; look at it again");
    html(&visit->body, "<p class=\"alert warn\">%.*s</p>",
         STR_ARG(html_text_at(pipeline, "question/text")));
    action->target = visit_printf(visit, "%s/resume", path.data);
    action__add_text(action, "{\"from\":", action->query->value);
    buf_byte(&action->body, '}');
    return true;
}

/* `subject` is the snapshot. */
static bool plan_rewind(struct action *action)
{
    struct visit *visit = action->visit;
    int64_t id = 0;
    action->what = visit_printf(visit, "Rewind the pipeline %.*s", STR_ARG(action->query->name));
    action->means =
        "Its tables and its offsets go back to a snapshot that it has committed, and it "
        "reads the later messages again. After a rollback, name the current snapshot.";
    action->asks = "Id of the snapshot";
    action->target = visit_printf(visit, "%s/rewind", pipeline_path(action).data);
    if (action->acts && !str_to_i64(str_trim(action->query->subject), &id))
        return action__refuse(visit, 400,
                              "the id of a snapshot is a number from the table's history");
    buf_printf(&action->body, "{\"to-snapshot\":%" PRId64 "}", id);
    return true;
}

static bool plan(struct action *action)
{
    static const struct {
        const char *kind;
        bool (*plan)(struct action *action);
    } kinds[] = {{"grant", plan_grant},
                 {"revoke", plan_grant},
                 {"unforbid", plan_grant},
                 {"restore", plan_restore},
                 {"compact", plan_compact},
                 {"pause", plan_pause},
                 {"resume", plan_pause},
                 {"retry", plan_retry},
                 {"answer", plan_answer},
                 {"rewind", plan_rewind},
                 {"rollback", action__plan_rollback},
                 {"tag", action__plan_tag},
                 {"drop-ref", action__plan_drop_ref},
                 {"create-policy", action__plan_create_policy},
                 {"attach", action__plan_attach},
                 {"detach", action__plan_attach},
                 {"drop-policy", action__plan_drop_policy},
                 {"create-point", action__plan_create_point},
                 {"drop-point", action__plan_drop_point},
                 {"restore-to", action__plan_restore_to}};
    for (size_t i = 0; i < COUNTOF(kinds); i++)
        if (str_is(action->query->kind, kinds[i].kind))
            return kinds[i].plan(action);
    return action__refuse(action->visit, 404, "the console has no such action");
}

static void write_confirmation(const struct action *action)
{
    const struct visit_query *query = action->query;
    struct buf *out = &action->visit->body;
    const struct {
        const char *key;
        struct str value;
    } fields[] = {{"kind", query->kind},
                  {"type", query->type},
                  {"warehouse", query->warehouse},
                  {"name", query->name},
                  {"subject", query->subject},
                  {"value", query->value},
                  {"id", query->id},
                  {"next", query->next},
                  {"text", query->text},
                  {"proof", action->visit->proof}};
    html(out,
         "<form class=\"confirm\" method=\"post\" "
         "action=\"/console/act\"><p><strong>%.*s?</strong></p><p>%s</p>",
         STR_ARG(action->what), action->means);
    for (size_t i = 0; i < COUNTOF(fields); i++)
        if (action->asks == NULL || strcmp(fields[i].key, "subject") != 0)
            frame_hidden(out, fields[i].key, fields[i].value);
    if (action->asks != NULL)
        html(out, "<p><label>%s <input name=\"subject\" required value=\"%.*s\"></label></p>",
             action->asks, STR_ARG(query->subject));
    html(out,
         "<p class=\"actions\"><button>Confirm</button><a class=\"button\" "
         "href=\"%.*s\">Cancel</a></p></form>",
         STR_ARG(login_next(query->next)));
}

static bool act(struct action *action)
{
    struct visit *visit = action->visit;
    if (visit->proof.size == 0 || !digest_secrets_equal(visit->proof, action->query->proof))
        return action__refuse(
            visit, 403, "nothing was done: the form is not from this login; open the page again");
    if (action->body.failed != STATUS_OK)
        return action__refuse(visit, 503, "nothing was done: the node lacks memory");
    const struct json *answer =
        visit_change(visit, action->method, action->target, buf_view(&action->body));
    if (answer == NULL && visit->refusal_code >= 500)
        visit->refusal =
            visit_printf(visit, "%.*s. It may have been done; look before you repeat it.",
                         STR_ARG(visit->refusal));
    if (answer == NULL)
        return false;
    visit->location = action->leads_to != NULL ? action->leads_to(action, answer)
                                               : login_next(action->query->next);
    return true;
}

void action_page(struct visit *visit)
{
    bool acts = visit->exchange->method == HTTP_METHOD_POST;
    struct action action = {visit, &visit->query, acts, .method = HTTP_METHOD_POST};
    buf_init(&action.body, visit->arena, BODY_BYTES_MAX);
    visit->title = STR("Please confirm");
    bool has_failed = !plan(&action) || (acts && !act(&action));
    if (has_failed) {
        visit->title = action.what.size > 0 ? action.what : STR("No such action");
        frame_fail(visit);
    }
    if (has_failed && acts && action.plans_again && visit->refusal_code == 409) {
        action.acts = acts = false;
        buf_clear(&action.body);
        has_failed = !plan(&action);
    }
    if (has_failed || action.is_needless) {
        html(&visit->body, "<p><a class=\"button\" href=\"%.*s\">Back</a></p>",
             STR_ARG(login_next(visit->query.next)));
    } else if (!acts) {
        write_confirmation(&action);
    }
}
