/* SPDX-License-Identifier: Apache-2.0 */
/*
 * verb_verify.c - tarn audit verify: checks the hash chain of docs/reference/audit-records.md, on a
 * server or in a file. The first record that is kept cannot be compared with the one before it.
 */
#include "base/hex.h"
#include "cli/access/records.h"
#include "cli/args.h"
#include "cli/machine.h"
#include "io/net/digest.h"

#include <inttypes.h>

#define HASH_KEY ",\"hash\":\""
enum { HASH_SIZE = DIGEST_SHA256_HEX_SIZE, TAIL_SIZE = sizeof(HASH_KEY "\"}") - 1 + HASH_SIZE };
static const size_t line_bytes_max = (size_t)1 << 30;

struct chain {
    struct records *server; /* NULL for a file */
    uint64_t line;          /* of the file */
    uint64_t first;         /* 0: no record is checked yet */
    uint64_t last;
    char hash[HASH_SIZE + 1]; /* of the last record */
};

static int broken(struct cli *cli, const struct chain *chain, uint64_t sequence, const char *what)
{
    struct str place = chain->server == NULL
                           ? arena_printf(cli->arena, " (line %" PRIu64 ")", chain->line)
                           : STR("");
    struct str said =
        arena_printf(cli->arena, "record %" PRIu64 "%s %s", sequence, place.data, what);
    struct str cause =
        chain->first == 0
            ? STR("no record before it could be checked")
            : arena_printf(cli->arena, "records %" PRIu64 " to %" PRIu64 " are intact",
                           chain->first, chain->last);
    return print_problem(cli, CLI_FAILURE, said.data, cause.data,
                         "compare it with another copy of the log");
}

/* The hash that the line should end with; empty when it does not end with it. */
static struct str own_hash(struct arena *arena, struct str line)
{
    unsigned char digest[DIGEST_SHA256_SIZE];
    if (line.size < TAIL_SIZE ||
        !is_ok(digest_sha256(str_slice(line, 0, line.size - TAIL_SIZE), NULL, digest)))
        return STR("");
    struct str hash = hex_encode(arena, digest, sizeof digest);
    struct str tail = arena_printf(arena, HASH_KEY "%.*s\"}", STR_ARG(hash));
    return tail.size == TAIL_SIZE && str_ends(line, tail) ? hash : STR("");
}

static int check(void *context, struct cli *cli, const struct json *record, struct str line)
{
    struct chain *chain = context;
    uint64_t sequence = json_u64_or(record, "sequence", 0);
    struct str hash = own_hash(cli->arena, line);
    if (chain->server != NULL && chain->server->has_missed) {
        chain->server->has_missed = false; /* the server has removed records meanwhile */
        chain->first = 0;
    }
    uint64_t expected = chain->first != 0       ? chain->last + 1
                        : chain->server != NULL ? chain->server->after + 1
                                                : u64_max(sequence, 1);
    if (hash.size == 0)
        return broken(cli, chain, expected, "is changed: its text does not have its hash");
    if (sequence > expected)
        return broken(cli, chain, expected, "is missing");
    if (sequence < expected)
        return broken(cli, chain, sequence, "is repeated, or out of order");
    if (sequence == 1)
        memset(chain->hash, '0', HASH_SIZE);
    if ((chain->first != 0 || sequence == 1) && !str_is(json_text(record, "previous"), chain->hash))
        return broken(cli, chain, sequence, "does not have the hash of the record before it");
    memcpy(chain->hash, hash.data, HASH_SIZE);
    chain->first = chain->first != 0 ? chain->first : sequence;
    chain->last = sequence;
    return CLI_OK;
}

static int check_server(struct cli *cli, struct chain *chain)
{
    struct records records;
    int exit_code = records_open(cli, &records);
    if (exit_code != CLI_OK)
        return exit_code;
    chain->server = &records;
    exit_code = records_read(&records, check, chain);
    if (exit_code == CLI_OK && records.after < records.last)
        exit_code = broken(cli, chain, records.after + 1, "is missing");
    chain->server = NULL;
    records_close(&records);
    return exit_code;
}

static int check_lines(struct cli *cli, FILE *file, struct chain *chain)
{
    struct cli lined = *cli;
    struct arena arena;
    char *text = NULL;
    size_t capacity = 0;
    int exit_code = CLI_OK;
    arena_init(&arena, allocator_heap(), line_bytes_max);
    lined.arena = &arena;
    for (ssize_t size; exit_code == CLI_OK && (size = getline(&text, &capacity, file)) > 0;) {
        struct str line = {text, (size_t)size - (text[size - 1] == '\n' ? 1 : 0)};
        const struct json *record = NULL;
        line = str_trim(line);
        chain->line++;
        if (line.size > 0 && !is_ok(json_parse_document(&arena, line, NULL, &record)))
            exit_code = broken(&lined, chain, chain->last + 1, "is not JSON");
        else if (line.size > 0)
            exit_code = check(chain, &lined, record, line);
        arena_rewind(&arena, 1 << 20);
    }
    mem_free(text);
    arena_deinit(&arena);
    return exit_code;
}

static int check_file(struct cli *cli, const char *path, struct chain *chain)
{
    FILE *file = strcmp(path, "-") == 0 ? cli->in : fopen(path, "rbe");
    int exit_code = file == NULL ? CLI_OK : check_lines(cli, file, chain);
    if (exit_code == CLI_OK && (file == NULL || feof(file) == 0)) {
        const char *why = machine_errno_text();
        exit_code = print_problem(cli, CLI_FAILURE,
                                  arena_printf(cli->arena, "could not read %s", path).data, why,
                                  "`tarn audit tail --after 0 -o json >FILE` writes such a file");
    }
    if (file != NULL && file != cli->in)
        (void)fclose(file);
    if (exit_code == CLI_OK && chain->first == 0)
        return print_problem(cli, CLI_FAILURE, "the file has no records", NULL,
                             "`tarn audit tail --after 0 -o json >FILE` writes them");
    return exit_code;
}

int cli_audit_verify(struct cli *cli)
{
    const char *path = args_get(cli->args, "file");
    struct chain chain = {.server = NULL};
    int exit_code = path != NULL ? check_file(cli, path, &chain) : check_server(cli, &chain);
    if (exit_code != CLI_OK)
        return exit_code;
    if (cli->format == CLI_JSON)
        print_json(cli, arena_printf(cli->arena,
                                     "{\"first\":%" PRIu64 ",\"last\":%" PRIu64 ",\"hash\":\"%s\"}",
                                     chain.first, chain.last, chain.hash));
    else if (chain.first == 0)
        fputs("the audit log has no records\n", cli->out);
    else
        fprintf(cli->out, "records %" PRIu64 " to %" PRIu64 " are intact%s\nlast hash: %s\n",
                chain.first, chain.last,
                chain.first > 1 ? "; earlier ones could not be checked" : "", chain.hash);
    return CLI_OK;
}
