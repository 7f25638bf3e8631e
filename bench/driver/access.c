/* SPDX-License-Identifier: Apache-2.0 */
/*
 * access.c - tarn bench access: commits with TLS, tokens, grants and audit records, beside commits
 * without.
 */
#include "bench.h"
#include "cli/machine.h"
#include "io/net/tls_cert.h"

enum { PLAIN, SECURED, KINDS };
enum { CLIENTS_MAX = 64 };

static status write_pem(const char *path, struct str text, struct diag *diag)
{
    FILE *file = fopen(path, "we");
    bool is_written = file != NULL && fwrite(text.data, 1, text.size, file) == text.size;
    if (file != NULL && fclose(file) == 0 && is_written)
        return OK;
    return FAIL(diag, IO, "could not write %s: %s", path, machine_errno_text());
}

/* The node and its clients use the same certificate. */
static status make_files(struct bench *bench, struct diag *diag, struct tls_files *out)
{
    const struct tls_cert_node node = {.name = "bench", .days = 1};
    uint64_t now_s = bench->env->ops->wall_ns(bench->env) / 1000000000;
    struct tls_pair ca;
    struct tls_pair own;
    *out = (struct tls_files){.ca = bench_text(bench, "%s/ca.crt", bench->folder).data,
                              .cert = bench_text(bench, "%s/bench.crt", bench->folder).data,
                              .key = bench_text(bench, "%s/bench.key", bench->folder).data};
    TRY(tls_cert_make_ca(bench->arena, "bench CA", now_s, 1, diag, &ca));
    TRY(tls_cert_make_node(bench->arena, &ca, &node, now_s, diag, &own));
    TRY(write_pem(out->ca, ca.cert_pem, diag));
    TRY(write_pem(out->cert, own.cert_pem, diag));
    return write_pem(out->key, own.key_pem, diag);
}

static status ask(struct bench_target *target, const char *path, const char *body,
                  struct diag *diag, struct bench_answer *out)
{
    TRY(bench_http_call(target->http, "POST", str_from(path), STR(""), str_from(body),
                        target->bench->arena, target->bench->deadline_ns, diag, out));
    if (out->status_code == 200)
        return OK;
    return FAIL(diag, INVALID, "%s answered %d: %.*s", path, out->status_code, STR_ARG(out->body));
}

/* Uses the token at the beginning of `text` from now on. */
static void log_in(struct bench_target *target, const char *text)
{
    bench_http_add_header(target->http, bench_text(target->bench, "authorization: Bearer %.*s\r\n",
                                                   (int)strcspn(text, "\"\n"), text));
}

static status make_token(struct bench_target *target, const char *path, const char *body,
                         struct diag *diag)
{
    struct bench_answer answer;
    TRY(ask(target, path, body, diag, &answer));
    const char *token = strstr(arena_copy(target->bench->arena, answer.body).data, "tarn_");
    if (token == NULL)
        return FAIL(diag, INVALID, "%s answered without a token", path);
    log_in(target, token);
    return OK;
}

/* The clients are a user with a role, which may create tables in the namespace. */
static status turn_access_on(struct bench_target *target, struct diag *diag)
{
    struct bench_answer answer;
    char first[128] = {0};
    const char *path =
        bench_text(target->bench, "%s/data/bootstrap.token", target->server->data).data;
    FILE *file = fopen(path, "re");
    if (file == NULL)
        return FAIL(diag, IO, "could not read %s: %s", path, machine_errno_text());
    first[fread(first, 1, sizeof(first) - 1, file)] = '\0';
    (void)fclose(file);
    log_in(target, first);
    TRY(make_token(target, "/management/v1/access/init", "{}", diag));
    TRY(ask(target, "/management/v1/access/changes",
            "{\"changes\":[{\"action\":\"create-role\",\"role\":\"writers\"},"
            "{\"action\":\"add-member\",\"role\":\"writers\",\"subject\":\"etl\"},"
            "{\"action\":\"grant\",\"subject\":\"role:writers\",\"privileges\":[\"create\"],\"on\":"
            "{\"type\":\"namespace\",\"warehouse\":\"sync\",\"namespace\":[\"bench\"]}}]}",
            diag, &answer));
    return make_token(target, "/management/v1/access/tokens", "{\"user\":\"etl\"}", diag);
}

/* The nodes take turns in being the first, because the disk is slower after a case. */
static status measure_pair(struct bench_target targets[KINDS], size_t clients, uint32_t round,
                           struct diag *diag)
{
    static const char *const names[KINDS] = {"plain", "secured"};
    struct bench *bench = targets[PLAIN].bench;
    struct bench_commit_result results[KINDS];
    struct str load = bench_text(bench, "%zu client%s", clients, clients == 1 ? "" : "s");
    for (uint32_t i = 0; i < KINDS; i++) {
        uint32_t kind = (round + i) % KINDS;
        struct str name = bench_text(bench, "%s, %s", names[kind], load.data);
        bench_progress(bench, "%s", name.data);
        TRY(bench_measure_commits(&targets[kind], clients, false, bench->seconds, diag,
                                  &results[kind]));
        bench_record_commits(bench, name, false, &results[kind]);
        bench_settle(bench, targets[kind].server);
    }
    if (results[PLAIN].commits_per_second > 0)
        bench_record(bench, load, "commits_ratio_secured",
                     results[SECURED].commits_per_second / results[PLAIN].commits_per_second,
                     "ratio");
    return OK;
}

int bench_access(struct bench *bench)
{
    struct bench_server servers[KINDS] = {{.pid = 0}};
    struct bench_target targets[KINDS] = {{.http = NULL}};
    struct tls_context *client = NULL;
    struct tls_files files;
    struct diag diag = {.count = 0};
    status result;
    TRY_OUT(result, bench_measure_decisions(bench, &diag));
    TRY_OUT(result, make_files(bench, &diag, &files));
    TRY_OUT(result, tls_context_open(&files, TLS_PEER, NULL, &diag, &client));
    TRY_OUT(result, bench_start_tarn(bench, "plain", &diag, &servers[PLAIN]));
    TRY_OUT(result,
            bench_start_secured(bench, "secured", &files, client, &diag, &servers[SECURED]));
    for (size_t i = 0; i < KINDS; i++)
        TRY_OUT(result,
                bench_target_open(bench, &servers[i], "sync", CLIENTS_MAX, &diag, &targets[i]));
    TRY_OUT(result, turn_access_on(&targets[SECURED], &diag));
    for (uint32_t round = 0; round < bench->repeat; round++) {
        TRY_OUT(result, measure_pair(targets, 1, round, &diag));
        TRY_OUT(result, measure_pair(targets, CLIENTS_MAX, round, &diag));
    }
out:
    for (size_t i = 0; i < KINDS; i++) {
        bench_target_close(&targets[i]);
        bench_stop(bench, &servers[i]);
    }
    tls_context_close(client);
    return is_ok(result) ? CLI_OK : bench_failed(bench, result, &diag);
}
