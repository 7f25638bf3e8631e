/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node_group_test.c - two nodes with their threads and sockets: what readers on other threads may
 * believe while the group grows.
 */
#include "replica/node/node_internal.h"
#include "replica/raft/raft.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

enum { NODES = 2, SLOW_US = 80000 };

/* The real disk, whose writes may take long. */
struct slow_env {
    struct env env;
    struct env_ops ops;
    atomic_bool is_slow;
};

struct group {
    struct slow_env slow; /* of the first node */
    char folder[64];
    char data[NODES][80];
    char address[NODES][32];
    char peers[96];
    struct node *nodes[NODES];
    struct node_listener listener; /* on the first one */
    atomic_bool has_grown;
    atomic_bool is_stale; /* a read would not have asked the other one */
};

static status slow_write(struct env *self, struct env_file *file, uint64_t offset, const void *data,
                         size_t size, struct diag *diag)
{
    const struct slow_env *slow = CONTAINER_OF(self, struct slow_env, env);
    if (atomic_load(&slow->is_slow))
        (void)usleep(SLOW_US);
    return env_linux()->ops->file_write(env_linux(), file, offset, data, size, diag);
}

/* A port that was free a moment ago. */
static unsigned free_port(void)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof(address);
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    assert_true(fd >= 0);
    assert_int_equal(bind(fd, (const struct sockaddr *)&address, sizeof(address)), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&address, &size), 0);
    (void)close(fd);
    return ntohs(address.sin_port);
}

static void open_node(struct group *group, size_t at)
{
    struct diag diag = {0};
    struct node_options options = node_options_default();
    options.data_dir = str_from(group->data[at]);
    options.name = at == 0 ? STR("n0") : STR("n1");
    options.peers = str_from(group->peers);
    options.peer_listen = str_from(group->address[at]);
    options.segment_size_bytes = 1 << 20;
    options.map_size_bytes = 64 << 20;
    options.election_timeout_ns = UINT64_C(2000000000); /* a busy machine deposes nobody */
    struct env *env = at == 0 ? &group->slow.env : env_linux();
    status result = node_open(env, &options, NULL, NULL, &diag, &group->nodes[at]);
    if (!is_ok(result))
        fail_msg("%s", diag_message(&diag, result.code));
}

static int setup(void **state)
{
    struct group *group = calloc(1, sizeof(*group));
    assert_non_null(group);
    group->slow.ops = *env_linux()->ops;
    group->slow.ops.file_write = slow_write;
    group->slow.env.ops = &group->slow.ops;
    (void)snprintf(group->folder, sizeof(group->folder), "/tmp/tarn-group-XXXXXX");
    assert_non_null(mkdtemp(group->folder));
    for (size_t i = 0; i < NODES; i++) {
        (void)snprintf(group->data[i], sizeof(group->data[i]), "%s/%zu", group->folder, i);
        (void)snprintf(group->address[i], sizeof(group->address[i]), "127.0.0.1:%u", free_port());
    }
    (void)snprintf(group->peers, sizeof(group->peers), "n0=%s,n1=%s", group->address[0],
                   group->address[1]);
    *state = group;
    return 0;
}

static int teardown(void **state)
{
    struct group *group = *state;
    char command[128];
    for (size_t i = 0; i < NODES; i++)
        node_close(group->nodes[i]);
    (void)snprintf(command, sizeof(command), "rm -rf '%s'", group->folder);
    int outcome = system(command);
    free(group);
    return outcome;
}

/* On the core thread, in the middle of its work: whoever reads on another thread sees the same. */
static void look(struct node_listener *self)
{
    struct group *group = CONTAINER_OF(self, struct group, listener);
    struct node *node = group->nodes[0];
    const struct raft_config *config = raft_config_now(replica_raft(node->replica));
    struct node_read read = {.consistency = NODE_LINEARIZABLE};
    struct kv_snapshot *snapshot = NULL;
    size_t voters = 0;
    for (size_t i = 0; i < config->count; i++)
        voters += (config->members[i].roles & RAFT_VOTER) != 0 ? 1 : 0;
    if (voters < NODES)
        return;
    if (node_read_now(node, &read, &snapshot)) {
        kv_snapshot_close(snapshot);
        atomic_store(&group->is_stale, true);
    }
    atomic_store(&group->has_grown, true);
}

/* The change of members is proposed, written slowly, answered by the other node and applied without
 * a pause of the core. From then on the other one may lead. */
static void a_second_voter_ends_reads_without_a_question(void **state)
{
    struct group *group = *state;
    open_node(group, 0);
    group->listener.applied = look;
    node_listen(group->nodes[0], NODE_LISTENER_PUBLISHER, &group->listener);
    atomic_store(&group->slow.is_slow, true);
    open_node(group, 1);
    for (int i = 0; i < 6000 && !atomic_load(&group->has_grown); i++)
        (void)usleep(10000);
    atomic_store(&group->slow.is_slow, false);
    assert_true(atomic_load(&group->has_grown));
    assert_false(atomic_load(&group->is_stale));
}

/* The core may be busy for long: then what it has noted down is told. */
static void a_busy_node_says_what_it_waits_for(void **state)
{
    struct group *group = *state;
    struct node_status *seen = calloc(1, sizeof(*seen));
    assert_non_null(seen);
    open_node(group, 0);
    struct node *node = group->nodes[0];
    pthread_mutex_lock(&node->core_lock);
    node_status(node, seen);
    node__unlock_core(node);
    if (strstr(seen->waits_for, "n1 (") == NULL)
        fail_msg("\"%s\" does not name the other node", seen->waits_for);
    free(seen);
}

/* A node that starts alone votes at once, and its core waits for the disk meanwhile. */
static void a_node_knows_its_members_before_its_first_round(void **state)
{
    struct group *group = *state;
    struct node_status *seen = calloc(1, sizeof(*seen));
    assert_non_null(seen);
    (void)snprintf(group->peers, sizeof(group->peers), "n0=%s", group->address[0]);
    open_node(group, 0);
    while (!atomic_load(&group->nodes[0]->is_leader))
        (void)usleep(1000);
    pthread_mutex_lock(&group->nodes[0]->core_lock);
    node_status(group->nodes[0], seen);
    node__unlock_core(group->nodes[0]);
    assert_true(seen->is_leader);
    node_close(group->nodes[0]);

    atomic_store(&group->slow.is_slow, true);
    open_node(group, 0);
    pthread_mutex_lock(&group->nodes[0]->status_lock);
    size_t member_count = group->nodes[0]->seen.member_count;
    pthread_mutex_unlock(&group->nodes[0]->status_lock);
    atomic_store(&group->slow.is_slow, false);
    assert_int_equal(member_count, 1);
    free(seen);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_second_voter_ends_reads_without_a_question, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(a_busy_node_says_what_it_waits_for, setup, teardown),
        cmocka_unit_test_setup_teardown(a_node_knows_its_members_before_its_first_round, setup,
                                        teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
