/* SPDX-License-Identifier: Apache-2.0 */
/*
 * outlook_test.c - what the next loss would do, as a table.
 *
 * A member a letter: v votes and works, f its disk is full, s its log stands, b is far behind,
 * d is down, l is a learner. After a blank the voters of before, of a joint configuration.
 */
#include "replica/node/outlook.h"

#include "replica/raft/raft_config.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

static struct node_status *group_of(const char *members)
{
    static struct node_status node;
    uint8_t role = strchr(members, ' ') != NULL ? RAFT_VOTER : RAFT_VOTER | RAFT_VOTER_BEFORE;
    bool is_joint = strchr(members, ' ') != NULL;
    memset(&node, 0, sizeof(node));
    for (const char *at = members; *at != '\0'; at++) {
        if (*at == ' ') {
            role = RAFT_VOTER_BEFORE;
            continue;
        }
        node.members[node.member_count++] =
            (struct node_member_status){.roles = *at == 'l' ? RAFT_LEARNER
                                                 : is_joint ? role
                                                            : RAFT_VOTER,
                                        .connected = *at != 'd',
                                        .disk_full = *at == 'f',
                                        .log_stands = *at == 's',
                                        .is_behind = *at == 'b'};
    }
    return &node;
}

static void tolerance_is_what_may_be_lost(void **state)
{
    static const struct {
        const char *members;
        int tolerance;
    } table[] = {{"v", 0},       {"f", -1},       {"vv", 0},     {"vvv", 1},   {"vvd", 0},
                 {"vdd", -1},    {"vvf", 1},      {"vff", 0},    {"fff", -1},  {"vvs", 0},
                 {"vvb", 0},     {"vss", -1},     {"ffd", -1},   {"vvvvv", 2}, {"vvvvf", 2},
                 {"vvfff", 1},   {"vffff", 0},    {"vvvl", 1},   {"vvl", 0},   {"vvvdd", 0},
                 {"vvv vvv", 1}, {"vvv vdd", -1}, {"vvv vvd", 0}};
    (void)state;
    for (size_t i = 0; i < COUNTOF(table); i++) {
        int tolerance = outlook_tolerance(group_of(table[i].members));
        if (tolerance != table[i].tolerance)
            fail_msg("%s: %d, not %d", table[i].members, tolerance, table[i].tolerance);
    }
}

static void critical_are_those_whose_loss_stops_writes(void **state)
{
    static const struct {
        const char *members;
        const char *critical;
    } table[] = {{"v", "x"},     {"vvv", "---"},   {"vvd", "xx-"}, {"vff", "x--"},
                 {"vvl", "xx-"}, {"vvvl", "----"}, {"fff", "xxx"}, {"vvfff", "-----"}};
    (void)state;
    for (size_t i = 0; i < COUNTOF(table); i++) {
        const struct node_status *node = group_of(table[i].members);
        for (size_t at = 0; at < node->member_count; at++)
            if (outlook_is_critical(node, at) != (table[i].critical[at] == 'x'))
                fail_msg("%s: member %zu", table[i].members, at);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(tolerance_is_what_may_be_lost),
        cmocka_unit_test(critical_are_those_whose_loss_stops_writes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
