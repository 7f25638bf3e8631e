/* SPDX-License-Identifier: Apache-2.0 */
/*
 * verb_cert.c - tarn cert: makes and shows certificates of authorities, nodes and clients.
 *
 * Files are written under another name with mode 0600, and then linked or renamed into place. So a
 * node that reads its certificate again never sees half of one, and without --force no existing
 * file is changed. The key comes first: a certificate that can be seen has its key.
 */
#include "base/timefmt.h"
#include "cli/args.h"
#include "cli/print.h"
#include "io/net/tls_cert.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

enum { PEM_MAX = 1 << 20 };
#define NS_PER_S UINT64_C(1000000000)

static uint64_t now_s(struct cli *cli)
{
    return cli->env->ops->wall_ns(cli->env) / NS_PER_S;
}

/* --- files --- */

static status read_file(struct cli *cli, const char *path, struct diag *diag, struct str *out)
{
    char *data = arena_alloc(cli->arena, PEM_MAX);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0 && errno == ENOENT)
        return FAIL(diag, NOT_FOUND, "there is no file %s", path);
    if (fd < 0)
        return FAIL(diag, IO, "could not open %s: %s", path, strerrordesc_np(errno));
    ssize_t n = data == NULL ? -1 : read(fd, data, PEM_MAX);
    (void)close(fd);
    if (n < 0)
        return FAIL(diag, IO, "could not read %s", path);
    *out = (struct str){data, (size_t)n};
    return OK;
}

static bool write_all(int fd, struct str text)
{
    while (text.size > 0) {
        ssize_t n = write(fd, text.data, text.size);
        if (n <= 0)
            return false;
        text = str_from_pos(text, (size_t)n);
    }
    return fsync(fd) == 0;
}

static status write_file(struct cli *cli, const char *path, struct str text, bool force,
                         struct diag *diag)
{
    const char *draft = arena_printf(cli->arena, "%s.new-%d", path, (int)getpid()).data;
    int fd = open(draft, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, S_IRUSR | S_IWUSR);
    if (fd < 0)
        return FAIL(diag, IO, "could not create %s: %s", draft, strerrordesc_np(errno));
    int error = write_all(fd, text) ? 0 : EIO;
    (void)close(fd);
    if (error == 0)
        error = (force ? rename(draft, path) : link(draft, path)) == 0 ? 0 : errno;
    (void)unlink(draft);
    if (error == EEXIST)
        return FAIL(diag, ALREADY_EXISTS, "%s exists already", path);
    if (error != 0)
        return FAIL(diag, IO, "could not write %s: %s", path, strerrordesc_np(error));
    return OK;
}

static status make_folder(const char *path, struct diag *diag)
{
    if (mkdir(path, S_IRWXU) == 0 || errno == EEXIST)
        return OK;
    return FAIL(diag, IO, "could not create the folder %s: %s", path, strerrordesc_np(errno));
}

static const char *path_in(struct cli *cli, const char *folder, const char *name,
                           const char *ending)
{
    return arena_printf(cli->arena, "%s/%s%s", folder, name, ending).data;
}

/* --- what the commands share --- */

static const char *flag_or(struct cli *cli, const char *name, const char *otherwise)
{
    const char *value = args_get(cli->args, name);
    return value == NULL ? otherwise : value;
}

static status days_of(struct cli *cli, uint32_t otherwise, struct diag *diag, uint32_t *out)
{
    uint64_t days = otherwise;
    TRY(args_u64(cli->args, "days", diag, &days));
    if (days == 0 || days > 36500)
        return FAIL(diag, USAGE, "--days must be 1 to 36500");
    *out = (uint32_t)days;
    return OK;
}

/* Checks both files before it writes either: no key without its certificate. */
static status write_pair(struct cli *cli, const char *folder, const char *name,
                         const struct tls_pair *pair, struct diag *diag)
{
    bool force = args_has(cli->args, "force");
    const char *cert = path_in(cli, folder, name, ".crt");
    const char *key = path_in(cli, folder, name, ".key");
    TRY(make_folder(folder, diag));
    if (!force && (access(cert, F_OK) == 0 || access(key, F_OK) == 0))
        return FAIL(diag, ALREADY_EXISTS, "%s exists already", access(key, F_OK) == 0 ? key : cert);
    TRY(write_file(cli, key, pair->key_pem, force, diag));
    return write_file(cli, cert, pair->cert_pem, force, diag);
}

static int failed(struct cli *cli, status result, const struct diag *diag)
{
    const char *fix = NULL;
    if (result.code == STATUS_ALREADY_EXISTS)
        fix = "choose another folder, or replace it with --force";
    return print_status(cli, result, diag, fix);
}

static void end_date(int64_t unix_s, char out[TIMEFMT_SIZE])
{
    timefmt_rfc3339_ns(unix_s < 0 ? 0 : (uint64_t)unix_s * NS_PER_S, out);
    memcpy(out + 19, "Z", 2);
}

static int print_made(struct cli *cli, const char *folder, const char *name, struct str pem)
{
    struct tls_cert_facts facts = {.is_ca = false};
    struct diag diag = {.count = 0};
    struct buf buf;
    struct json_writer w;
    char end[TIMEFMT_SIZE];
    status read = tls_cert_read(cli->arena, pem, 0, &diag, &facts);
    if (!is_ok(read))
        return print_status(cli, read, &diag, NULL);
    end_date(facts.not_after_s, end);
    const char *cert = path_in(cli, folder, name, ".crt");
    const char *key = path_in(cli, folder, name, ".key");
    if (cli->format != CLI_JSON) {
        fprintf(cli->out, "created %s and %s, valid until %s\n", cert, key, end);
        return CLI_OK;
    }
    buf_init(&buf, cli->arena, SIZE_MAX);
    json_writer_init(&w, &buf);
    jw_object(&w);
    jw_put_cstr(&w, "cert", cert);
    jw_put_cstr(&w, "key", key);
    jw_put_cstr(&w, "not-after", end);
    jw_put_str(&w, "names", facts.names);
    jw_end(&w);
    print_json(cli, buf_view(&buf));
    return CLI_OK;
}

/* --- tarn cert ca --- */

static status make_ca(struct cli *cli, const char *folder, struct tls_pair *pair, struct diag *diag)
{
    uint32_t days;
    TRY(days_of(cli, TLS_CERT_CA_DAYS, diag, &days));
    const char *cluster = flag_or(cli, "cluster-name", "");
    const char *name = cluster[0] == 0
                           ? "tarn cluster CA"
                           : arena_printf(cli->arena, "tarn cluster CA %s", cluster).data;
    TRY(tls_cert_make_ca(cli->arena, name, now_s(cli), days, diag, pair));
    return write_pair(cli, folder, "ca", pair, diag);
}

int cli_cert_ca(struct cli *cli)
{
    struct diag diag = {.count = 0};
    struct tls_pair pair;
    const char *folder = flag_or(cli, "out", ".");
    status made = make_ca(cli, folder, &pair, &diag);
    if (!is_ok(made))
        return failed(cli, made, &diag);
    return print_made(cli, folder, "ca", pair.cert_pem);
}

/* --- tarn cert node, tarn cert client --- */

static status split_hosts(struct cli *cli, const char **hosts, size_t *out_count, struct diag *diag)
{
    struct str rest = str_from(flag_or(cli, "host", ""));
    struct str part;
    while (rest.size > 0 && str_split(&rest, ',', &part)) {
        if (*out_count == TLS_CERT_HOSTS_MAX)
            return FAIL(diag, USAGE, "--host takes at most %d hosts", TLS_CERT_HOSTS_MAX);
        hosts[*out_count] = arena_copy(cli->arena, part).data;
        if (hosts[*out_count] == NULL)
            return NO_MEMORY(diag);
        (*out_count)++;
    }
    return OK;
}

static bool holds_cert(struct cli *cli, struct str pem, struct str fingerprint)
{
    struct tls_cert_facts facts;
    for (size_t i = 0; is_ok(tls_cert_read(cli->arena, pem, i, NULL, &facts)); i++)
        if (str_eq(facts.fingerprint, fingerprint))
            return true;
    return false;
}

/* The node needs the authority's certificate beside its own, but never the authority's key. The
 * certificate of another authority that is there already stays: until all nodes have changed over,
 * both are in use. */
static status keep_authority(struct cli *cli, const char *folder, struct str ca, struct diag *diag)
{
    const char *path = path_in(cli, folder, "ca", ".crt");
    struct tls_cert_facts facts;
    struct str there;
    if (access(path, F_OK) != 0)
        return write_file(cli, path, ca, false, diag);
    TRY(tls_cert_read(cli->arena, ca, 0, diag, &facts));
    TRY(read_file(cli, path, diag, &there));
    if (holds_cert(cli, there, facts.fingerprint))
        return OK;
    bool has_end = there.size == 0 || str_ends(there, STR("\n"));
    struct str both =
        arena_printf(cli->arena, "%.*s%s%.*s", STR_ARG(there), has_end ? "" : "\n", STR_ARG(ca));
    if (both.data == NULL)
        return NO_MEMORY(diag);
    TRY(write_file(cli, path, both, true, diag));
    fprintf(cli->err,
            "note: added the new authority to %s; remove the old one when no node "
            "uses it any more\n",
            path);
    return OK;
}

static status make_signed(struct cli *cli, const char *folder, const char *name, bool is_node,
                          struct tls_pair *pair, struct diag *diag)
{
    const char *hosts[TLS_CERT_HOSTS_MAX];
    const char *ca_folder = flag_or(cli, "ca", folder);
    struct tls_pair ca;
    struct tls_cert_node node = {
        .name = name, .cluster = args_get(cli->args, "cluster-name"), .hosts = hosts};
    if (strchr(name, '/') != NULL || strcmp(name, "ca") == 0)
        return FAIL(diag, INVALID,
                    "cannot use \"%s\" as a name: it is also the name of the files, so it may not "
                    "be \"ca\" or have a slash",
                    name);
    TRY(days_of(cli, TLS_CERT_NODE_DAYS, diag, &node.days));
    TRY(split_hosts(cli, hosts, &node.host_count, diag));
    TRY(read_file(cli, path_in(cli, ca_folder, "ca", ".crt"), diag, &ca.cert_pem));
    TRY(read_file(cli, path_in(cli, ca_folder, "ca", ".key"), diag, &ca.key_pem));
    if (is_node)
        TRY(tls_cert_make_node(cli->arena, &ca, &node, now_s(cli), diag, pair));
    else
        TRY(tls_cert_make_client(cli->arena, &ca, name, node.days, now_s(cli), diag, pair));
    TRY(write_pair(cli, folder, name, pair, diag));
    return keep_authority(cli, folder, ca.cert_pem, diag);
}

static int issue(struct cli *cli, bool is_node)
{
    struct diag diag = {.count = 0};
    struct tls_pair pair;
    const char *folder = flag_or(cli, "out", ".");
    const char *name = args_get(cli->args, "name");
    status made = make_signed(cli, folder, name, is_node, &pair, &diag);
    if (!is_ok(made))
        return failed(cli, made, &diag);
    return print_made(cli, folder, name, pair.cert_pem);
}

int cli_cert_node(struct cli *cli)
{
    if (!args_has(cli->args, "name"))
        return print_problem(cli, CLI_USAGE, "the node's name is missing", NULL,
                             "tarn cert node --ca DIR --name n1 --host HOST --out DIR");
    return issue(cli, true);
}

int cli_cert_client(struct cli *cli)
{
    if (!args_has(cli->args, "name"))
        return print_problem(cli, CLI_USAGE, "the client's name is missing", NULL,
                             "tarn cert client --ca DIR --name etl --out DIR");
    return issue(cli, false);
}

/* --- tarn cert show --- */

struct shown {
    const char *label;
    const char *key;
    struct str value;
};

static void show_text(struct cli *cli, const struct shown *rows, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (rows[i].value.size == 0)
            continue;
        fprintf(cli->out, "%-12s ", rows[i].label);
        print_safe(cli->out, rows[i].value);
        fputc('\n', cli->out);
    }
}

static void show_json(struct json_writer *w, const struct shown *rows, size_t count, bool is_ca,
                      int64_t seconds_left)
{
    jw_object(w);
    for (size_t i = 0; i < count; i++)
        jw_put_str(w, rows[i].key, rows[i].value);
    jw_put_bool(w, "is-ca", is_ca);
    jw_put_i64(w, "seconds-left", seconds_left);
    jw_end(w);
}

static void show_one(struct cli *cli, struct json_writer *w, const struct tls_cert_facts *facts)
{
    char from[TIMEFMT_SIZE];
    char until[TIMEFMT_SIZE];
    int64_t left_s = facts->not_after_s - (int64_t)now_s(cli);
    end_date(facts->not_before_s, from);
    end_date(facts->not_after_s, until);
    bool is_early = facts->not_before_s > (int64_t)now_s(cli);
    const char *state = left_s < 0 ? " (expired)" : is_early ? " (not valid yet)" : "";
    const struct shown rows[] = {
        {"subject", "subject", facts->subject},
        {"issuer", "issuer", facts->issuer},
        {"names", "names", facts->names},
        {"kind", "kind", facts->is_ca ? STR("CA") : str_from(facts->may_serve ? "node" : "client")},
        {"key", "key", facts->key},
        {"valid from", "not-before", str_from(from)},
        {"valid until", "not-after", str_from(until)},
        {"serial", "serial", facts->serial},
        {"SHA-256", "sha256", facts->fingerprint},
    };
    if (cli->format == CLI_JSON) {
        show_json(w, rows, COUNTOF(rows), facts->is_ca, left_s);
        return;
    }
    show_text(cli, rows, COUNTOF(rows));
    fprintf(cli->out, "%-12s %lld%s\n", "days left", (long long)(left_s / 86400), state);
}

int cli_cert_show(struct cli *cli)
{
    struct diag diag = {.count = 0};
    struct buf buf;
    struct json_writer w;
    struct str pem;
    size_t count = 0;
    buf_init(&buf, cli->arena, SIZE_MAX);
    json_writer_init(&w, &buf);
    status result = read_file(cli, cli->args->words[0], &diag, &pem);
    jw_array(&w);
    while (is_ok(result)) {
        struct tls_cert_facts facts;
        result = tls_cert_read(cli->arena, pem, count, &diag, &facts);
        if (!is_ok(result))
            break;
        if (count++ > 0 && cli->format != CLI_JSON)
            fputc('\n', cli->out);
        show_one(cli, &w, &facts);
    }
    jw_end(&w);
    if (count == 0 || result.code != STATUS_NOT_FOUND)
        return print_status(cli, result, &diag, NULL);
    if (cli->format == CLI_JSON)
        print_json(cli, buf_view(&buf));
    return CLI_OK;
}
