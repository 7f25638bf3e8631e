/* SPDX-License-Identifier: Apache-2.0 */
/*
 * access_fuzz.c - lines of requests by an administrator and by a user without grants on a.t. The
 * first byte of a line chooses the request, and the rest is its body. Nothing may reach an
 * assertion. As long as the administrator has changed nothing, the user must not get at the table.
 */
#include "access_fixture.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { LINES_MAX = 16 };

/* Capital letters are the administrator's. */
static bool send(struct access_fixture *fixture, char choice, struct str body)
{
    static const enum access_rule_id routes[] = {RULE_ACCESS_CHANGE, RULE_ACCESS_LIST,
                                                 RULE_ACCESS_EXPLAIN, RULE_ACCESS_WHO_CAN};
    static const struct {
        enum catalog_op op;
        const char *name;
    } requests[] = {{CATALOG_TABLE_COMMIT, "a.t"},       {CATALOG_TRANSACTION_COMMIT, ""},
                    {CATALOG_TABLE_RENAME, ""},          {CATALOG_TABLE_CREATE, "b"},
                    {CATALOG_NAMESPACE_CREATE, ""},      {CATALOG_TABLE_DROP, "a.t"},
                    {CATALOG_NAMESPACE_DROP, "a"},       {CATALOG_TABLE_COMMIT, "b.u"},
                    {CATALOG_NAMESPACE_PROPERTIES, "b"}, {CATALOG_VIEW_CREATE, "b"}};
    bool is_admin = (choice & 0x20) == 0;
    size_t at = (size_t)((choice - 1) & 0x1f) % (COUNTOF(routes) + COUNTOF(requests));
    const char *user = is_admin ? "admin" : "x~bob";
    status result = at < COUNTOF(routes)
                        ? access_fixture_manage(fixture, user, routes[at], body)
                        : access_fixture_request(fixture, user, requests[at - COUNTOF(routes)].op,
                                                 requests[at - COUNTOF(routes)].name, body);
    ASSERT(status_class_of(result.code) != CLASS_FATAL);
    return is_admin && is_ok(result);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct access_fixture fixture;
    struct str rest = {(const char *)data, size};
    struct str line;
    bool admin_has_acted = false;
    struct access_caller caller;
    struct arena arena;
    arena_init(&arena, allocator_heap(), 1 << 20);
    (void)is_ok(access_caller_decode(rest, &arena, NULL, &caller));
    arena_deinit(&arena);
    access_fixture_open(&fixture);
    ASSERT(send(&fixture, 'A',
                STR("{'changes':[{'action':'grant','subject':'x~bob','privileges':['own'],"
                    "'on':{'type':'namespace','namespace':['b']}}]}")));
    for (int i = 0; i < LINES_MAX && rest.size > 0 && str_split(&rest, '\n', &line); i++)
        if (line.size > 0)
            admin_has_acted |= send(&fixture, line.data[0], str_from_pos(line, 1));
    if (!admin_has_acted) {
        ASSERT(access_fixture_request(&fixture, "x~bob", CATALOG_TABLE_LOAD, "a.t", STR("")).code !=
               STATUS_OK);
        ASSERT(
            is_ok(access_fixture_request(&fixture, "admin", CATALOG_TABLE_LOAD, "a.t", STR(""))));
    }
    access_fixture_close(&fixture);
    return 0;
}
