/* SPDX-License-Identifier: Apache-2.0 */
/*
 * passwords.c - finds passwords in a whole answer, so that no route and no field can be forgotten.
 *
 * These forms are known:
 *   scheme://user:PASSWORD@host      jdbc:oracle:thin:user/PASSWORD@host
 *   ...?password=PASSWORD&...        ...;pwd=PASSWORD;...
 *   the whole value of a property with a name like "password"
 *
 * No form reaches beyond a quote, so the structure of JSON stays.
 */
#include "state/access/passwords.h"

/* It bounds the work for a text that has many beginnings of URLs and no end. */
enum { URL_SIZE_MAX = 2048, NAME_SIZE_MAX = 128 };

static const struct {
    const char *ending;
    bool is_only_in_urls; /* as the name of a property, it has other meanings too */
} names[] = {{"password"},          {"passwd"},          {"pwd"},          {"secret"},
             {"secret.key"},        {"secret-key"},      {"secret_key"},   {"secret-access-key"},
             {"secret_access_key"}, {"access-token"},    {"access_token"}, {"api-token"},
             {"api_token"},         {"api.token"},       {"apikey"},       {"api_key"},
             {"api-key"},           {"auth.user.info"},  {"token", true},  {"signature", true},
             {"sig", true},         {"accountkey", true}};

static bool ends_with_name(struct str before, bool is_in_url)
{
    for (size_t i = 0; i < COUNTOF(names); i++) {
        struct str ending = str_from(names[i].ending);
        if ((is_in_url || !names[i].is_only_in_urls) && before.size >= ending.size &&
            str_eq_nocase(str_from_pos(before, before.size - ending.size), ending))
            return true;
    }
    /* Hadoop's name for a key of Azure ends with the account's host. */
    struct str tail = str_from_pos(before, before.size - u64_min(before.size, NAME_SIZE_MAX));
    tail = str_from_pos(tail, (size_t)(str_rfind(tail, '"') + 1));
    return !is_in_url && str_starts(tail, STR("fs.azure.account.key."));
}

/* The text up to the end of its string, or to one of `ends`. JSON's escapes stay whole. */
static struct str until(struct str text, const char *ends)
{
    size_t size = 0;
    while (size < text.size && (unsigned char)text.data[size] >= ' ' && text.data[size] != '"' &&
           strchr(ends, text.data[size]) == NULL) {
        bool escapes = text.data[size] == '\\' && size + 1 < text.size &&
                       (unsigned char)text.data[size + 1] >= ' ';
        size += escapes ? 2 : 1;
    }
    return str_slice(text, 0, size);
}

/* `rest` begins with a user's name. A password may have a slash or an '@', but a port has
 * neither. */
static struct str behind_user(struct str rest, char separator)
{
    struct str url = until(str_slice(rest, 0, u64_min(rest.size, URL_SIZE_MAX)), " ");
    struct str authority = until(url, separator == '/' ? "" : "/?#;,");
    ptrdiff_t start = str_find(until(authority, "["), separator);
    ptrdiff_t end = str_rfind(authority, '@');
    uint64_t port = 0;
    if (start >= 0 && end < start && !str_to_u64(str_from_pos(authority, (size_t)start + 1), &port))
        end = str_rfind(url, '@');
    return start >= 0 && end > start ? str_slice(url, (size_t)start + 1, (size_t)end) : STR("");
}

/* `rest` follows the name. SQL Server and ODBC put a value with a semicolon into braces. */
static struct str behind_equals(struct str rest)
{
    struct str value = str_from_pos(rest, 1);
    return until(value, str_starts(value, STR("{")) ? "}" : "&; ");
}

/* `rest` follows a member's name. Inside a text that is JSON itself, the rest of it is hidden. */
static struct str behind_name(struct str before, struct str rest)
{
    static const char *const gaps[] = {"\":\"", "\": \"", "\\\":\\\"", "\\\": \\\""};
    for (size_t i = 0; i < COUNTOF(gaps); i++)
        if (str_starts(rest, str_from(gaps[i])) && ends_with_name(before, false))
            return until(str_from_pos(rest, strlen(gaps[i])), "");
    return STR("");
}

/* The password that the byte at this position announces; empty: none. */
static struct str password_at(struct str text, size_t at)
{
    struct str before = str_slice(text, 0, at), rest = str_from_pos(text, at);
    switch (text.data[at]) {
    case ':':
        if (str_starts(rest, STR("://")))
            return behind_user(str_from_pos(rest, 3), ':');
        if (str_ends(before, STR("oracle:thin")) || str_ends(before, STR("oracle:oci")))
            return behind_user(str_from_pos(rest, 1), '/');
        return STR("");
    case '=': return ends_with_name(before, true) ? behind_equals(rest) : STR("");
    case '"':
    case '\\': return behind_name(before, rest);
    default: return STR("");
    }
}

bool passwords_hide_in_json(char *text, size_t size)
{
    bool has_one = false;
    for (size_t at = 0; at < size; at++) {
        struct str password = password_at((struct str){text, size}, at);
        if (password.size > 0)
            memset(text + (password.data - text), '*', password.size);
        has_one |= password.size > 0;
    }
    return has_one;
}

static char *writable(struct buf *whole, struct str part)
{
    return whole->data + (part.data - whole->data);
}

/* The depth is bounded, since only messages of at most HIVE_DEPTH_MAX levels are stored. */
void passwords_hide_in_thrift(struct buf *whole, struct hive_value container)
{
    struct hive_value item;
    for (struct hive_iter iter = hive_iter(container); hive_next(&iter, &item);) {
        struct str text = hive_as_text(item);
        if (item.type >= HIVE_STRUCT)
            passwords_hide_in_thrift(whole, item);
        else if (!iter.is_map || text.size == 0)
            continue;
        else if (ends_with_name(hive_as_text(iter.key), false))
            memset(writable(whole, text), '*', text.size);
        else
            (void)passwords_hide_in_json(writable(whole, text), text.size);
    }
}
