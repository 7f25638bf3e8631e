/* SPDX-License-Identifier: Apache-2.0 */
/*
 * page_cluster.c - the cluster as this node sees it: health, members, lag and latency.
 */
#include "server/api/console/chart.h"
#include "server/api/console/pages.h"

#include <inttypes.h>

enum { MEMBERS_MAX = 16, METRIC_BYTES_MAX = 64 << 10 };

static struct str label_of(const struct json *member)
{
    struct str name = html_text_at(member, "name");
    return name.size > 0 ? name : html_text_at(member, "node-id");
}

static const char *state_of(const struct json *member)
{
    if (html_flag_at(member, "too-old"))
        return "too old";
    if (!html_flag_at(member, "connected"))
        return "down";
    if (html_flag_at(member, "disk-full"))
        return "disk full";
    if (html_flag_at(member, "log-stands"))
        return "stalled";
    return html_flag_at(member, "behind") ? "behind" : "up";
}

/* --- health --- */

/* NULL: writes are possible. */
static const char *why_stopped(const struct json *cluster)
{
    if (html_flag_at(cluster, "failed"))
        return "this node cannot write its log; fix its disk and restart it";
    if (html_flag_at(cluster, "diverged"))
        return "this node's state differs from the leader's";
    if (html_flag_at(cluster, "waiting"))
        return "this node is in no cluster yet";
    if (json_is_null(json_get(cluster, "leader-id")))
        return "this node knows no leader";
    if (html_number_at(cluster, "failure-tolerance") < 0)
        return html_flag_at(cluster, "disk-full") ? "the disk is nearly full"
                                                  : "no majority of the voters can write";
    return html_flag_at(cluster, "ready") ? NULL : "this node is not ready";
}

static void write_health(struct buf *out, const struct json *cluster, size_t conditions)
{
    const struct json *members = json_get(cluster, "members");
    const char *stopped = why_stopped(cluster);
    int64_t tolerance = html_number_at(cluster, "failure-tolerance");
    size_t troubled = 0;
    for (size_t i = 0; i < json_size(members); i++)
        troubled += strcmp(state_of(json_at(members, i)), "up") != 0 ? 1 : 0;
    html(out, "<p id=\"health\" class=\"alert %s\">",
         stopped != NULL ? "bad" : (troubled + conditions > 0 ? "warn" : "good"));
    if (stopped != NULL)
        html(out, "<strong>Writes have stopped:</strong> %s", stopped);
    else if (json_size(members) <= 1)
        html(out, "<strong>%s:</strong> this single node takes writes",
             conditions > 0 ? "Degraded" : "Healthy");
    else
        html(out, "<strong>%s:</strong> writes work, and %" PRId64 " more voter%s may fail",
             troubled + conditions > 0 ? "Degraded" : "Healthy", tolerance, plural(tolerance));
    for (size_t i = 0; i < json_size(members); i++) {
        const char *state = state_of(json_at(members, i));
        struct str label = label_of(json_at(members, i));
        if (strcmp(state, "disk full") == 0)
            html(out, "; %.*s has a full disk", STR_ARG(label));
        else if (strcmp(state, "up") != 0)
            html(out, "; %.*s is %s", STR_ARG(label), state);
    }
    if (conditions > 0)
        html(out, "; <a href=\"/console/\">the first page</a> has %zu condition%s", conditions,
             plural((int64_t)conditions));
    html(out, ".</p>\n");
}

static void write_version(struct buf *out, const struct json *cluster)
{
    struct str waits_for = html_text_at(cluster, "version-waits-for");
    int64_t version = html_number_at(cluster, "cluster-version");
    if (version <= 0)
        return;
    html(out, "<p id=\"version\">The cluster has version %" PRId64, version);
    if (waits_for.size > 0)
        html(out, ", not %" PRId64 " yet: %.*s", html_number_at(cluster, "newest-version"),
             STR_ARG(waits_for));
    html(out, ".</p>\n");
}

/* --- members --- */

static void write_members(struct buf *out, const struct json *members)
{
    static const struct html_field fields[] = {{"Member", NULL, AS_TEXT},
                                               {"State", NULL, AS_TEXT},
                                               {"Role", "role", AS_TEXT},
                                               {"Node id", "node-id", AS_CODE},
                                               {"API address", "api-address", AS_CODE},
                                               {"Peer address", "peer-address", AS_CODE},
                                               {"Lag", "lag", AS_COUNT},
                                               {"Silent for", "silent-ms", AS_DURATION},
                                               {"Version", "version", AS_COUNT},
                                               {"Release", "release", AS_TEXT},
                                               {NULL}};
    struct html_table table = {out, "Members", fields};
    const struct json *member;
    html(out, "<h2>Members</h2>");
    for (struct json_iter iter = json_iter(members); json_next(&iter, NULL, &member);) {
        html_row(&table);
        html(out, "<td><strong>%.*s</strong>%s</td><td>", STR_ARG(label_of(member)),
             html_flag_at(member, "is-self") ? " (this node)" : "");
        html_state(out, str_from(state_of(member)));
        if (html_flag_at(member, "is-leader"))
            html_state(out, STR("leader"));
        html(out, "</td>");
        html_cells(&table, member);
    }
    html_table_end(&table, "This node knows no members.");
}

/* Only the leader knows the position of each member. */
static void write_lag(struct visit *visit, const struct json *cluster)
{
    const struct json *members = json_get(cluster, "members");
    struct chart_bar bars[MEMBERS_MAX];
    struct chart chart = {.title = "Lag of followers, in log entries", .bars = bars};
    struct str leader = STR("");
    int64_t most = 0;
    for (size_t i = 0; i < json_size(members) && i < MEMBERS_MAX; i++) {
        const struct json *member = json_at(members, i);
        int64_t lag = html_number_at(member, "lag");
        if (html_flag_at(member, "is-leader"))
            leader = label_of(member);
        else if (html_flag_at(cluster, "is-leader"))
            bars[chart.count++] =
                (struct chart_bar){label_of(member), lag, strcmp(state_of(member), "up") != 0};
        most = lag > most ? lag : most;
    }
    chart.summary = most == 0 ? STR("All followers have the leader's whole log.")
                              : visit_printf(visit, "The last follower lacks %s entries.",
                                             words_of_count(most).text);
    if (chart.count > 0)
        chart_bars(&visit->body, &chart);
    else if (leader.size > 0 && json_size(members) > 1)
        html(&visit->body,
             "<figure><figcaption>%s</figcaption><p>Only the leader knows it. Open the console of "
             "%.*s.</p></figure>",
             chart.title, STR_ARG(leader));
}

/* --- latency --- */

/* The columns of the picture join some buckets of the metric. */
static const struct {
    const char *bound; /* as the metric has it */
    const char *ms;
} columns[] = {{"0.001", "1"},  {"0.0025", "2.5"}, {"0.005", "5"}, {"0.01", "10"},
               {"0.025", "25"}, {"0.05", "50"},    {"0.1", "100"}, {"0.25", "250"},
               {"1.0", "1000"}, {"+Inf", "more"}};
enum { COLUMNS = COUNTOF(columns), SLOW_FROM = 7 };

/* The number behind le="BOUND"} in the text of a histogram. */
static int64_t count_up_to(struct visit *visit, struct str text, const char *bound)
{
    struct str mark = visit_printf(visit, "le=\"%s\"} ", bound);
    const char *at = memmem(text.data, text.size, mark.data, mark.size);
    struct str digits;
    int64_t count = 0;
    if (at == NULL)
        return 0;
    struct str rest = str_from_pos(text, (size_t)(at - text.data) + mark.size);
    return str_split(&rest, '\n', &digits) && str_to_i64(digits, &count) ? count : 0;
}

static struct str within(struct visit *visit, const int64_t *up_to, int64_t percent)
{
    size_t i = 0;
    while (i < COLUMNS - 1 && up_to[i] * 100 < up_to[COLUMNS - 1] * percent)
        i++;
    return i < COLUMNS - 1 ? visit_printf(visit, "within %s ms", columns[i].ms)
                           : STR("in more than a second");
}

static void write_latency(struct visit *visit, const char *title, enum metric_id id, uint32_t label)
{
    struct chart_bar bars[COLUMNS];
    struct chart chart = {
        .title = title, .axis = "milliseconds, up to", .bars = bars, .count = COLUMNS};
    int64_t up_to[COLUMNS];
    struct buf text;
    buf_init(&text, visit->arena, METRIC_BYTES_MAX);
    metric_write_as(visit->api->metrics, id, metric_labels(label, 0, 0),
                    &(const struct metric_alias){"latency", ""}, &text);
    for (size_t i = 0; i < COLUMNS; i++) {
        up_to[i] = count_up_to(visit, buf_view(&text), columns[i].bound);
        bars[i] = (struct chart_bar){str_from(columns[i].ms), up_to[i] - (i > 0 ? up_to[i - 1] : 0),
                                     i >= SLOW_FROM};
    }
    chart.summary =
        up_to[COLUMNS - 1] == 0
            ? STR("None at this node since its start.")
            : visit_printf(visit, "%s since this node's start: half %s, 99 %% %s.",
                           words_of_count(up_to[COLUMNS - 1]).text, within(visit, up_to, 50).data,
                           within(visit, up_to, 99).data);
    chart_columns(&visit->body, &chart);
}

void page_cluster(struct visit *visit)
{
    static const struct html_field tiles[] = {{"Term", "term", AS_COUNT},
                                              {"Committed entry", "commit-index", AS_COUNT},
                                              {"Applied entry", "applied-index", AS_COUNT},
                                              {"Last snapshot", "snapshot-index", AS_COUNT},
                                              {NULL}};
    struct buf *out = &visit->body;
    struct node_status *node = ARENA_NEW(visit->arena, struct node_status);
    const struct json *cluster = visit_get(visit, "/v1/cluster");
    visit->title = STR("Cluster");
    frame_command(visit, "cluster status", STR(""), STR(""));
    if (cluster == NULL) {
        frame_fail(visit);
        return;
    }
    const struct json *conditions = visit_get(visit, "/management/v1/conditions");
    write_health(out, cluster,
                 page_count_conditions(conditions, "critical") +
                     page_count_conditions(conditions, "warning"));
    write_version(out, cluster);
    if (node != NULL)
        node_status(visit->api->node, node);
    if (node != NULL && node->waits_for[0] != '\0')
        html(out, "<p class=\"note\">Why: %s</p>", node->waits_for);
    html_facts(out, "tiles", cluster, tiles);
    write_members(out, json_get(cluster, "members"));
    html(out, "<h2>Latency and lag</h2><div class=\"charts\">");
    write_latency(visit, "Commits to tables", METRIC_CATALOG_OPERATION_DURATION,
                  visit->api->operation_labels[CATALOG_TABLE_COMMIT]);
    write_latency(visit, "Syncs of the log to the disk", METRIC_WAL_FSYNC_DURATION, 0);
    write_lag(visit, cluster);
    html(out, "</div>");
}
