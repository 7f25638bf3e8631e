/* SPDX-License-Identifier: Apache-2.0 */
/*
 * answer.c - results and exceptions.
 *
 * A1  Hive's client sends a call again after INTERNAL_ERROR. So that is the answer exactly when
 *     nothing has happened and another try may work.
 * A2  An unknown outcome is a MetaException, after which Iceberg's clients look at the table.
 */
#include "server/api/hive/hive_call.h"
#include "state/access/passwords.h"

enum { ANSWER_BYTES_MAX = 256 << 20 };
enum { UNKNOWN_METHOD = 1, INTERNAL_ERROR = 6, INVALID_PROTOCOL = 9 }; /* TApplicationException */

static void begin(struct buf *out, struct arena *arena, const struct hive_message *call,
                  enum hive_message_kind kind)
{
    struct hive_message message = *call;

    message.kind = (uint8_t)kind;
    buf_init(out, arena, ANSWER_BYTES_MAX);
    hive_message_begin(out, &message);
}

void hive__begin_answer(struct hive_call *self)
{
    begin(&self->out, self->arena, &self->message, HIVE_REPLY);
    self->result = (self->method->flags & HIVE_WRAPS) != 0;
    if (self->result != 0)
        hive_put_head(&self->out, HIVE_STRUCT, 0);
}

/* The field of the first of these exceptions that the method has; 0: it has none of them. */
static int field_of(const struct hive_method *method, const char *letters)
{
    for (; method != NULL && *letters != 0; letters++)
        if (str_find(str_from(method->throws), *letters) >= 0)
            return (int)str_find(str_from(method->throws), *letters) + 1;
    return 0;
}

static struct str exception(struct arena *arena, const struct hive_message *call, int field,
                            int type, struct str text)
{
    struct buf out;

    begin(&out, arena, call, field == 0 ? HIVE_EXCEPTION : HIVE_REPLY);
    if (field != 0)
        hive_put_head(&out, HIVE_STRUCT, field);
    hive_put_text(&out, 1, text);
    if (field != 0)
        hive_put_end(&out);
    else
        hive_put_number(&out, HIVE_I32, 2, type);
    hive_message_end(&out, call);
    return buf_view(&out);
}

static const char *letters_of(status result)
{
    switch (result.code) {
    case STATUS_NO_SUCH_WAREHOUSE:
    case STATUS_NO_SUCH_NAMESPACE: return "NDIOM";
    case STATUS_ALREADY_EXISTS: return "AOM";
    case STATUS_NAMESPACE_NOT_EMPTY: return "OM";
    case STATUS_ILLEGAL_ARGUMENT: return "IOM";
    default: return status_class_of(result.code) == CLASS_NOT_FOUND ? "NTLIOM" : "M";
    }
}

static struct str failure(struct hive_call *self, status result)
{
    enum status_class class_ = status_class_of(result.code);
    bool is_passing = (class_ == CLASS_RETRY || class_ == CLASS_CANCELLED) && !self->has_written;
    const char thrown[] = {self->thrown, 'M', 0};
    /* Trino tries another method unless it reads this word. */
    struct str text = arena_printf(
        self->arena, "%s%s%s", class_ == CLASS_DENIED ? "AccessControlException: " : "",
        diag_message(self->diag, result.code),
        self->has_written ? " (a part of the call has been carried out)" : "");

    if (class_ == CLASS_FATAL || class_ == CLASS_UNKNOWN)
        LOG(self->call.api->log, ERROR, "request.failed", "a request failed inside the server",
            TEXT("path", self->call.exchange->path), CSTR("code", status_name(result.code)),
            TEXT("why", text), TEXT("request_id", self->call.exchange->request_id));
    /* Hive's client retries after INTERNAL_ERROR, so send it only if a retry is safe (A1). */
    return exception(self->arena, &self->message,
                     is_passing || self->thrown == 'U'
                         ? 0
                         : field_of(self->method, self->thrown != 0 ? thrown : letters_of(result)),
                     self->method == NULL || self->thrown == 'U' ? UNKNOWN_METHOD
                     : is_passing                                ? INTERNAL_ERROR
                                                                 : INVALID_PROTOCOL,
                     text);
}

static void hide_passwords(struct hive_call *self)
{
    struct hive_message answer;

    if (self->hides_passwords && self->out.failed == STATUS_OK &&
        hive_message_read(buf_view(&self->out), &answer))
        passwords_hide_in_thrift(&self->out, answer.body);
}

void hive__answer(struct hive_call *self, status result)
{
    struct http_response response = {200, STR("application/x-thrift")};

    if (is_ok(result)) {
        if (self->result != 0)
            hive_put_end(&self->out);
        hive_message_end(&self->out, &self->message);
        hide_passwords(self);
        result = self->out.failed != STATUS_TOO_LARGE
                     ? buf_finish(&self->out, "the answer", self->diag)
                     : FAIL(self->diag, TOO_LARGE,
                            "The answer would have more than %d MiB: use a filter, or ask for the "
                            "names and then for some of them at a time",
                            ANSWER_BYTES_MAX >> 20);
    }
    /* Fb303's shutdown, with which Hive's client says that it leaves, has no answer. */
    if (self->message.kind != HIVE_ONE_WAY)
        response.body = is_ok(result) ? buf_view(&self->out) : failure(self, result);
    http_respond(self->call.exchange, &response);
}

struct str hive__refusal(struct str request, const struct http_response *response,
                         struct arena *arena)
{
    struct json_limits limits = json_limits_request();
    int code = response->status_code;
    struct str why = str_from(http_reason(code));
    const struct json *body = NULL;
    struct hive_message call;

    (void)hive_message_read(request.data == NULL ? STR("") : request, &call);
    if (call.kind == HIVE_ONE_WAY)
        return STR("");
    if (is_ok(json_parse(arena, response->body, &limits, NULL, &body)))
        (void)json_as_str(json_get(json_get(body, "error"), "message"), &why);
    if (code == 401)
        why = arena_printf(arena,
                           "AccessControlException: on this port a client needs a certificate, or "
                           "the node --hive.user (%.*s)",
                           STR_ARG(why));
    bool is_passing = code == 429 || code == 503;
    return exception(arena, &call, is_passing ? 0 : field_of(hive__method(call.method), "M"),
                     is_passing ? INTERNAL_ERROR : INVALID_PROTOCOL, why);
}
