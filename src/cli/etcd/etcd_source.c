/* SPDX-License-Identifier: Apache-2.0 */
/*
 * etcd_source.c - reads an etcd snapshot from a file or a server. A snapshot comes through etcd's
 * JSON gateway, one line for each piece, into a temporary file without a name.
 */
#include "cli/etcd/etcd_source.h"

#include "base/base64.h"
#include "cli/access/bearer.h"
#include "cli/args.h"
#include "cli/client.h"
#include "io/net/digest.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

enum { LINE_BYTES_MAX = 8 << 20, SHOWN_MAX = 200, DOWNLOAD_MS_MAX = 6 * 3600 * 1000 };
static const uint64_t snapshot_bytes_max = UINT64_C(256) << 30;

static status map_file(int fd, const char *name, struct diag *diag, struct str *out)
{
    struct stat facts;
    if (fstat(fd, &facts) != 0 || !S_ISREG(facts.st_mode) || facts.st_size == 0) {
        status failed = FAIL(diag, INVALID, "%s is empty, or is no file", name);
        (void)FAIL(diag, INVALID, "give a snapshot, or member/snap/db of a stopped etcd");
        return failed;
    }
    void *bytes = mmap(NULL, (size_t)facts.st_size, PROT_READ, MAP_PRIVATE, fd, 0);
    if (bytes == MAP_FAILED)
        return FAIL(diag, IO, "could not map %s: %s", name, strerrordesc_np(errno));
    *out = (struct str){bytes, (size_t)facts.st_size};
    return OK;
}

/* etcd locks its database. Our own lock lasts as long as the map, and keeps etcd from starting. */
static status read_file(const char *path, struct diag *diag, struct str *out)
{
    status result;
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0)
        return FAIL(diag, NOT_FOUND, "could not open %s: %s", path, strerrordesc_np(errno));
    if (flock(fd, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
        result = FAIL(diag, INVALID, "%s is in use by a running etcd", path);
        (void)FAIL(diag, INVALID, "give its URL instead, or stop it");
    } else {
        result = map_file(fd, path, diag, out);
    }
    (void)close(fd);
    return result;
}

/* --- a running etcd --- */

struct download {
    struct cli *cli;
    const char *url;
    struct diag *diag;
    struct transport *transport;
    const char *token; /* NULL: none */
    struct transport_sink sink;
    struct buf line;
    struct arena scratch; /* of one line */
    FILE *file;
    uint64_t bytes;
    status result; /* of the sink */
};

static status refused(const struct download *download, struct str answer)
{
    status failed = FAIL(download->diag, UNAVAILABLE, "%s sends no snapshot: %.*s", download->url,
                         STR_ARG(str_cut(str_trim(answer), SHOWN_MAX)));
    (void)FAIL(download->diag, UNAVAILABLE,
               "give etcd's root user by --from-credential, or import the file of "
               "`etcdctl snapshot save`");
    return failed;
}

static const struct json *parse(struct arena *arena, struct str text)
{
    const struct json *json = NULL;
    return is_ok(json_parse_document(arena, text, NULL, &json)) ? json : NULL;
}

static status take_line(struct download *download)
{
    struct str line = buf_view(&download->line);
    struct str blob;
    TRY(buf_finish(&download->line, "a piece of the snapshot", download->diag));
    arena_reset(&download->scratch);
    const struct json *result = json_get(parse(&download->scratch, line), "result");
    if (result == NULL)
        return refused(download, line);
    TRY(base64_decode(&download->scratch, json_text(result, "blob"), download->diag, &blob));
    download->bytes += blob.size;
    if (download->bytes > snapshot_bytes_max)
        return FAIL(download->diag, TOO_LARGE, "the snapshot is larger than 256 GiB");
    if (blob.size > 0 &&
        (fwrite(blob.data, blob.size, 1, download->file) != 1 || fflush(download->file) != 0))
        return FAIL(download->diag, IO, "could not write the snapshot to a temporary file: %s",
                    strerrordesc_np(errno));
    buf_clear(&download->line);
    return OK;
}

static bool take_bytes(struct transport_sink *sink, struct str bytes)
{
    struct download *download = CONTAINER_OF(sink, struct download, sink);
    while (bytes.size > 0 && is_ok(download->result)) {
        ptrdiff_t end = str_find(bytes, '\n');
        size_t size = end < 0 ? bytes.size : (size_t)end;
        buf_append(&download->line, bytes.data, size);
        bytes = str_from_pos(bytes, size + 1);
        if (end >= 0 || download->line.failed != STATUS_OK)
            download->result = take_line(download);
    }
    return is_ok(download->result);
}

static status post(struct download *download, const char *path, struct str body,
                   struct transport_sink *sink, struct str *out)
{
    struct arena *arena = download->cli->arena;
    const struct http_header headers[] = {{STR("content-type"), STR("application/json")},
                                          {STR("authorization"), str_from(download->token)}};
    const char *slash = str_ends(str_from(download->url), STR("/")) ? "" : "/";
    const struct transport_request request = {
        .method = "POST",
        .url = arena_printf(arena, "%s%sv3/%s", download->url, slash, path).data,
        .headers = headers,
        .header_count = download->token == NULL ? 1 : 2,
        .body = body,
        .answer_bytes_max = LINE_BYTES_MAX,
        .sink = sink};
    struct transport_answer answer;
    enum transport_failure failure;
    struct diag why = {.count = 0};
    if (request.url == NULL)
        return FAIL(download->diag, NOMEM, "memory is exhausted");
    status called = transport_call(download->transport, &request, arena, &why, &answer, &failure);
    TRY(download->result);
    if (!is_ok(called))
        return FAIL(download->diag, UNAVAILABLE, "%s", diag_message(&why, called.code));
    *out = answer.body;
    return answer.status_code == 200 ? OK : refused(download, answer.body);
}

static status log_in(struct download *download, struct str credential)
{
    struct arena *arena = download->cli->arena;
    struct json_writer w;
    struct buf body;
    struct str answer = STR("");
    ptrdiff_t colon = str_find(credential, ':');
    if (colon < 0)
        return FAIL(download->diag, USAGE, "--from-credential must be USER:PASSWORD");
    buf_init(&body, arena, LINE_BYTES_MAX);
    json_writer_init(&w, &body);
    jw_object(&w);
    jw_put_str(&w, "name", str_slice(credential, 0, (size_t)colon));
    jw_put_str(&w, "password", str_from_pos(credential, (size_t)colon + 1));
    jw_end(&w);
    TRY(buf_finish(&body, "the credential", download->diag));
    TRY(post(download, "auth/authenticate", buf_view(&body), NULL, &answer));
    download->token = arena_copy(arena, json_text(parse(arena, answer), "token")).data;
    return OK;
}

static status open_temporary(struct download *download)
{
    const char *folder = getenv("TMPDIR");
    char path[4096];
    (void)snprintf(path, sizeof(path), "%s/tarn-import-XXXXXX",
                   folder == NULL ? "/var/tmp" : folder);
    int fd = mkostemp(path, O_CLOEXEC);
    if (fd < 0)
        return FAIL(download->diag, IO, "could not create %s: %s", path, strerrordesc_np(errno));
    (void)unlink(path);
    download->file = fdopen(fd, "w+b");
    if (download->file != NULL)
        return OK;
    (void)close(fd);
    return FAIL(download->diag, NOMEM, "memory is exhausted");
}

static status fetch(struct download *download, struct str *out)
{
    const struct args *args = download->cli->args;
    struct arena *arena = download->cli->arena;
    const struct transport_config config = {.allow_all = true,
                                            .connect_timeout_ms = 5000,
                                            .timeout_ms = DOWNLOAD_MS_MAX,
                                            .stall_ms = 120000,
                                            .tls = {args_get(args, "from-ca-cert"),
                                                    args_get(args, "from-cert"),
                                                    args_get(args, "from-key")}};
    const char *credential = args_or_env(args, "from-credential", "TARN_FROM_CREDENTIAL");
    struct str none;
    TRY(bearer_secret(arena, args_or_env(args, "from-token", "TARN_FROM_TOKEN"), download->diag,
                      &download->token));
    TRY(bearer_secret(arena, credential, download->diag, &credential));
    TRY(transport_open(&config, download->diag, &download->transport));
    if (credential != NULL)
        TRY(log_in(download, str_from(credential)));
    TRY(open_temporary(download));
    TRY(post(download, "maintenance/snapshot", STR("{}"), &download->sink, &none));
    if (download->line.size > 0)
        TRY(take_line(download));
    if (download->bytes % 512 != DIGEST_SHA256_SIZE)
        return FAIL(download->diag, UNAVAILABLE, "the snapshot of %s is cut off", download->url);
    return map_file(fileno(download->file), download->url, download->diag, out);
}

status etcd_source_read(struct cli *cli, const char *source, struct diag *diag, struct str *out)
{
    struct download download = {.cli = cli, .url = source, .diag = diag, .sink = {take_bytes}};
    if (!str_starts(str_from(source), STR("http://")) &&
        !str_starts(str_from(source), STR("https://")))
        return read_file(source, diag, out);
    buf_init(&download.line, cli->arena, LINE_BYTES_MAX);
    arena_init(&download.scratch, allocator_heap(), 32 * (size_t)LINE_BYTES_MAX);
    status result = fetch(&download, out);
    arena_deinit(&download.scratch);
    transport_close(download.transport);
    if (download.file != NULL)
        (void)fclose(download.file);
    return result;
}
