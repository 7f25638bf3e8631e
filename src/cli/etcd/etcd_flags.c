/* SPDX-License-Identifier: Apache-2.0 */
/*
 * etcd_flags.c - reads etcd's three sources as etcd does: a flag has one dash or two, a switch
 * takes a value only after '=', and a configuration file replaces both other sources.
 */
#include "cli/etcd/etcd_flags.h"

#include <ctype.h>
#include <errno.h>
#include <unistd.h>
#include <yaml.h>

enum takes { VALUE, SWITCH };
enum use { MAPPED, IGNORED, REFUSED };
static const struct row {
    const char *name;
    enum takes takes;
    enum use use;
    const char *text;
} rows[] = {
#define ETCD_FLAG(...) {__VA_ARGS__},
#include "cli/etcd/etcd_flags.def"
#undef ETCD_FLAG
};
_Static_assert(COUNTOF(rows) <= ETCD_FLAGS_MAX, "a value for each row");

static const struct row *find(struct str name)
{
    if (str_starts(name, STR("experimental-")))
        name = str_from_pos(name, sizeof("experimental-") - 1);
    for (size_t i = 0; i < COUNTOF(rows); i++)
        if (str_is(name, rows[i].name))
            return &rows[i];
    return NULL;
}

const char *etcd_flag(const struct etcd_flags *flags, const char *name)
{
    const struct row *row = find(str_from(name));
    ASSERT(row != NULL);
    const char *value = flags->values[row - rows];
    return value == NULL || value[0] == 0 ? NULL : value;
}

static bool is_word(const char *value, const char *word)
{
    return str_eq_nocase(str_from(value), str_from(word));
}

static bool is_true(const char *value)
{
    return is_word(value, "true") || is_word(value, "t") || is_word(value, "1");
}

static bool is_false(const char *value)
{
    return is_word(value, "false") || is_word(value, "f") || is_word(value, "0");
}

bool etcd_flag_is_on(const struct etcd_flags *flags, const char *name)
{
    return is_true(etcd_flag(flags, name));
}

static void note(struct etcd_flags *flags, struct str name)
{
    buf_printf(&flags->ignored, "%s%.*s", flags->ignored.size == 0 ? "" : " ", STR_ARG(name));
}

void etcd_flag_ignore(struct etcd_flags *flags, const char *name)
{
    if (etcd_flag(flags, name) != NULL)
        note(flags, str_from(name));
}

static status set(struct etcd_flags *flags, const struct row *row, const char *value)
{
    if (value == NULL)
        return NO_MEMORY(flags->diag);
    if (row->takes == SWITCH && value[0] != 0 && !is_true(value) && !is_false(value))
        return FAIL(flags->diag, USAGE, "--%s is true or false, not '%s'", row->name, value);
    flags->values[row - rows] = value;
    return OK;
}

/* --- the command line and the environment --- */

static status read_words(struct etcd_flags *flags, char **words)
{
    for (; *words != NULL; words++) {
        const char *word = strcmp(*words, "-h") == 0 ? "--help" : *words;
        const char *start = word + strspn(word, "-");
        const struct str name = {start, strcspn(start, "=")};
        const struct row *row = start == word ? NULL : find(name);
        if (row == NULL) {
            status failed =
                FAIL(flags->diag, USAGE, "etcd has no flag '%.*s'", (int)strcspn(word, "="), word);
            (void)FAIL(flags->diag, USAGE,
                       "see `tarn etcd --help`; tarn's own settings go into TARN_ variables");
            return failed;
        }
        const char *value = start[name.size] == '=' ? start + name.size + 1
                            : row->takes == SWITCH  ? "true"
                                                    : *++words;
        if (value == NULL)
            return FAIL(flags->diag, USAGE, "--%s needs a value", row->name);
        TRY(set(flags, row, value));
    }
    return OK;
}

static status read_variable(struct etcd_flags *flags, const char *entry)
{
    char name[SETTINGS_NAME_MAX];
    const struct str whole = {entry, strcspn(entry, "=")};
    const struct str rest = str_from_pos(whole, sizeof("ETCD_") - 1);
    if (!str_starts(whole, STR("ETCD_")) || entry[whole.size] != '=' || rest.size > sizeof(name))
        return OK;
    for (size_t i = 0; i < rest.size; i++)
        name[i] = (char)(rest.data[i] == '_' ? '-' : tolower((unsigned char)rest.data[i]));
    const struct row *row = find((struct str){name, rest.size});
    /* Images of etcd often have the number of its release in ETCD_VERSION. */
    if (row != NULL && !str_is(rest, "VERSION"))
        return set(flags, row, entry + whole.size + 1);
    note(flags, whole);
    return OK;
}

/* --- the file --- */

static struct str scalar(const yaml_node_t *node)
{
    return (struct str){(const char *)node->data.scalar.value, node->data.scalar.length};
}

/* A list becomes one text with commas. NULL: it is neither a text nor a list of texts. */
static const char *text_of(struct etcd_flags *flags, yaml_document_t *document,
                           const yaml_node_t *node)
{
    struct buf text;
    if (node->type == YAML_SCALAR_NODE)
        return str_is(scalar(node), "null") || str_is(scalar(node), "~")
                   ? ""
                   : arena_copy(flags->arena, scalar(node)).data;
    if (node->type != YAML_SEQUENCE_NODE)
        return NULL;
    buf_init(&text, flags->arena, SETTINGS_VALUE_MAX);
    for (yaml_node_item_t *at = node->data.sequence.items.start; at < node->data.sequence.items.top;
         at++) {
        const yaml_node_t *item = yaml_document_get_node(document, *at);
        if (item->type != YAML_SCALAR_NODE)
            return NULL;
        buf_printf(&text, "%s%.*s", text.size == 0 ? "" : ",", STR_ARG(scalar(item)));
    }
    return text.failed == STATUS_OK ? arena_copy(flags->arena, buf_view(&text)).data : NULL;
}

enum section { TOP, CLIENT_SECURITY, PEER_SECURITY };

static struct str flag_of_key(struct arena *arena, enum section section, struct str key)
{
    const char *prefix = section == PEER_SECURITY ? "peer-" : "";
    if (section != TOP && str_starts(key, STR("allowed-")))
        prefix = section == PEER_SECURITY ? "peer-cert-" : "client-cert-";
    return arena_printf(arena, "%s%.*s", prefix, STR_ARG(key));
}

static status read_mapping(struct etcd_flags *flags, yaml_document_t *document,
                           const yaml_node_t *node, enum section section)
{
    if (node == NULL || (node->type == YAML_SCALAR_NODE && scalar(node).size == 0))
        return OK;
    if (node->type != YAML_MAPPING_NODE)
        return FAIL(flags->diag, USAGE, "line %zu of the configuration file must be `key: value`",
                    node->start_mark.line + 1);
    for (yaml_node_pair_t *pair = node->data.mapping.pairs.start;
         pair < node->data.mapping.pairs.top; pair++) {
        const yaml_node_t *key = yaml_document_get_node(document, pair->key);
        const yaml_node_t *value = yaml_document_get_node(document, pair->value);
        struct str name = key->type == YAML_SCALAR_NODE ? scalar(key) : STR("");
        const struct row *row = find(flag_of_key(flags->arena, section, name));
        const char *text = text_of(flags, document, value);
        if (section == TOP && str_is(name, "client-transport-security"))
            TRY(read_mapping(flags, document, value, CLIENT_SECURITY));
        else if (section == TOP && str_is(name, "peer-transport-security"))
            TRY(read_mapping(flags, document, value, PEER_SECURITY));
        else if (row != NULL && text != NULL)
            TRY(set(flags, row, text));
        else if ((row == NULL && section == TOP) || (row != NULL && row->use == IGNORED))
            note(flags, name);
        else if (text == NULL || text[0] != 0)
            return FAIL(flags->diag, USAGE,
                        "cannot use '%.*s' in line %zu of the configuration file", STR_ARG(name),
                        key->start_mark.line + 1);
    }
    return OK;
}

static status parse_file(struct etcd_flags *flags, const char *path, FILE *file)
{
    yaml_parser_t parser;
    yaml_document_t document;
    status result;
    if (yaml_parser_initialize(&parser) == 0)
        return NO_MEMORY(flags->diag);
    yaml_parser_set_input_file(&parser, file);
    if (yaml_parser_load(&parser, &document) == 0) {
        result =
            FAIL(flags->diag, USAGE, "%s:%zu: not YAML: %s", path, parser.problem_mark.line + 1,
                 parser.problem == NULL ? "it cannot be read" : parser.problem);
    } else {
        result = read_mapping(flags, &document, yaml_document_get_root_node(&document), TOP);
        yaml_document_delete(&document);
    }
    yaml_parser_delete(&parser);
    return result;
}

static status read_file(struct etcd_flags *flags, const char *path)
{
    const char *given[ETCD_FLAGS_MAX];
    FILE *file = fopen(path, "rbe");
    if (file == NULL)
        return FAIL(flags->diag, USAGE, "could not read the configuration file %s: %s", path,
                    strerrordesc_np(errno));
    memcpy(given, flags->values, sizeof(given));
    memset(flags->values, 0, sizeof(given));
    for (size_t i = 0; i < COUNTOF(rows); i++)
        if (given[i] != NULL && given[i] != path)
            note(flags, str_from(rows[i].name));
    status result = parse_file(flags, path, file);
    (void)fclose(file);
    return result;
}

status etcd_flags_read(struct arena *arena, char **words, struct diag *diag, struct etcd_flags *out)
{
    *out = (struct etcd_flags){.arena = arena, .diag = diag};
    buf_init(&out->ignored, arena, SETTINGS_VALUE_MAX);
    for (char **entry = environ; entry != NULL && *entry != NULL; entry++)
        TRY(read_variable(out, *entry));
    TRY(read_words(out, words));
    const char *path = etcd_flag(out, "config-file");
    bool only_asks = etcd_flag_is_on(out, "version") || etcd_flag_is_on(out, "help");
    return path == NULL || only_asks ? OK : read_file(out, path);
}

status etcd_flags_sort_out(struct etcd_flags *flags)
{
    for (size_t i = 0; i < COUNTOF(rows); i++) {
        const char *value = etcd_flag(flags, rows[i].name);
        if (rows[i].use == IGNORED)
            etcd_flag_ignore(flags, rows[i].name);
        if (rows[i].use != REFUSED || value == NULL || is_false(value) || is_word(value, "off"))
            continue;
        status failed = FAIL(flags->diag, USAGE, "tarn cannot follow --%s", rows[i].name);
        (void)FAIL(flags->diag, USAGE, "%s", rows[i].text);
        return failed;
    }
    return OK;
}

void etcd_flags_print(FILE *out)
{
    fputs("usage: tarn etcd [FLAG...]\n\nRuns a node with etcd's flags "
          "(docs/reference/etcd-flags.md).\n\n",
          out);
    for (size_t i = 0; i < COUNTOF(rows); i++)
        if (rows[i].use != IGNORED)
            fprintf(out, "  --%-32s%s%s\n", rows[i].name, rows[i].use == REFUSED ? "refused; " : "",
                    rows[i].text);
    fputs("\netcd's other flags are accepted, have no effect, and are named in the log.\n", out);
}
