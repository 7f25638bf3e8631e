/* SPDX-License-Identifier: Apache-2.0 */
/*
 * location.c - canonical locations: one spelling for one place, and nothing outside the warehouse.
 *
 * Form: <scheme>://<authority>/<segment>/<segment>. The bytes of segments are kept as they are. A
 * segment that is dangerous in any reading is refused, not repaired.
 *
 * L1  Canonicalising a canonical location changes nothing.
 * L2  No segment is empty, "." or "..". Percent-decoding a segment, any number of times, does not
 *     make it so, and adds no separator and no control character. So a program that decodes the
 *     location later also stays inside the warehouse. Names of files have partition values,
 *     percent-encoded: "tz=America%2FNew_York". Decoding them may add a separator, but must not
 *     lead to a folder above.
 * L3  Containment is a prefix on a segment boundary: "/lake/tbl" does not contain "/lake/tbl2".
 * L4  A file location has no authority: /x, file:/x and file:///x are one; file://host/x is
 *     refused, since a reader may take "host" for a folder or for a machine.
 */
#include "base/percent.h"
#include "state/catalog/catalog_internal.h"

enum {
    LOCATION_SIZE_MAX = 4096,
    LOCATION_SHOWN_MAX = 200,
    SEGMENT_SIZE_MAX = 1024,
    DECODE_ROUNDS_MAX = 4 /* names that are encoded more often are refused */
};

enum authority { AUTHORITY_NONE, AUTHORITY_BUCKET, AUTHORITY_ACCOUNT };

struct scheme {
    const char *name;
    enum authority authority;
    const char *canonical;
};

static const struct scheme schemes[] = {
    {"file", AUTHORITY_NONE, "file"},      {"s3", AUTHORITY_BUCKET, "s3"},
    {"s3a", AUTHORITY_BUCKET, "s3"}, /* Hadoop's names for the same bucket */
    {"s3n", AUTHORITY_BUCKET, "s3"},       {"gs", AUTHORITY_BUCKET, "gs"},
    {"abfss", AUTHORITY_ACCOUNT, "abfss"}, /* container@account.dfs.core.windows.net */
    {"abfs", AUTHORITY_ACCOUNT, "abfss"},
};

static char lower(char c)
{
    return (char)(c >= 'A' && c <= 'Z' ? c | 0x20 : c);
}

static const char *bytes_defect(struct str segment)
{
    if (segment.size == 0)
        return "it has an empty segment";
    if (str_is(segment, ".") || str_is(segment, ".."))
        return "it has a segment that is '.' or '..'";
    for (size_t i = 0; i < segment.size; i++) {
        unsigned char c = (unsigned char)segment.data[i];
        if (c < 0x20 || c == 0x7f)
            return "it has a control character";
        if (c == '/' || c == '\\')
            return "it has a hidden separator";
    }
    return NULL;
}

/* Finds ".." among the pieces of a decoded segment. A "." inside a partition value such as "a/./b"
 * leads to no other folder, but a leading one would spell the name of another file. */
static const char *steps_defect(struct str text)
{
    size_t from = 0;
    for (size_t i = 0; i <= text.size; i++) {
        if (i < text.size && text.data[i] != '/' && text.data[i] != '\\')
            continue;
        struct str piece = str_slice(text, from, i);
        if ((from == 0 && str_is(piece, ".")) || str_is(piece, ".."))
            return "it has a hidden '.' or '..'";
        from = i + 1;
    }
    return NULL;
}

/* Why a segment is refused, or NULL (L2). */
static const char *segment_defect(struct str segment, bool of_file)
{
    char decoded[SEGMENT_SIZE_MAX];
    if (segment.size > sizeof(decoded))
        return "it has a segment of more than 1024 bytes";
    for (size_t i = 0; i < segment.size; i++) {
        if (segment.data[i] == '?' || segment.data[i] == '#')
            return "it has a query or a fragment";
    }
    const char *defect = bytes_defect(segment);
    memcpy(decoded, segment.data, segment.size);
    size_t size = segment.size;
    for (int round = 0; defect == NULL; round++) {
        size_t shorter = percent_decode_in_place(decoded, size);
        if (shorter == size)
            return NULL;
        size = shorter;
        struct str text = {decoded, size};
        defect = round == DECODE_ROUNDS_MAX ? "its percent-escapes are nested too deeply"
                 : of_file                  ? steps_defect(text)
                                            : bytes_defect(text);
    }
    return defect;
}

static bool is_host_byte(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '-' || c == '.' || c == '_';
}

static bool host_is_valid(struct str host)
{
    if (host.size == 0 || host.data[0] == '.' || host.data[0] == '-')
        return false;
    for (size_t i = 0; i < host.size; i++) {
        bool dots = host.data[i] == '.' && i + 1 < host.size && host.data[i + 1] == '.';
        if (!is_host_byte(host.data[i]) || dots)
            return false;
    }
    return true;
}

static bool authority_is_valid(enum authority kind, struct str authority)
{
    if (kind == AUTHORITY_NONE)
        return authority.size == 0;
    if (kind == AUTHORITY_BUCKET)
        return host_is_valid(authority);
    struct str account = authority;
    struct str container = {"", 0};
    return str_split(&account, '@', &container) && host_is_valid(container) &&
           host_is_valid(account);
}

static const struct scheme *scheme_find(struct str name)
{
    for (size_t i = 0; i < COUNTOF(schemes); i++) {
        if (str_eq_nocase(name, str_from(schemes[i].name)))
            return &schemes[i];
    }
    return NULL;
}

/* Cuts "scheme:rest". A text without a scheme is the path of a file (L4). NULL: unknown scheme. */
static const struct scheme *split_scheme(struct str location, struct str *out_rest)
{
    ptrdiff_t colon = str_starts(location, STR("/")) ? -1 : str_find(location, ':');
    *out_rest = str_from_pos(location, (size_t)(colon + 1));
    if (colon < 0)
        return str_starts(location, STR("/")) ? scheme_find(STR("file")) : NULL;
    return scheme_find(str_slice(location, 0, (size_t)colon));
}

/* What follows "scheme:": "//authority/path", or "/path" for a file. */
static bool split_authority(const struct scheme *scheme, struct str rest, struct str *out_authority,
                            struct str *out_path)
{
    *out_authority = (struct str){"", 0};
    *out_path = rest;
    if (!str_starts(rest, STR("//")))
        return scheme->authority == AUTHORITY_NONE && str_starts(rest, STR("/"));
    rest = str_from_pos(rest, 2);
    ptrdiff_t slash = str_find(rest, '/');
    size_t end = slash < 0 ? rest.size : (size_t)slash;
    *out_authority = str_slice(rest, 0, end);
    *out_path = str_from_pos(rest, end);
    return true;
}

/* Appends "/a/b" without its trailing slash; returns why it cannot, or NULL. */
static const char *path_append(struct buf *buf, struct str path, bool of_file)
{
    if (str_ends(path, STR("/")))
        path.size--;
    if (path.size == 0)
        return NULL;
    ASSERT(path.data[0] == '/');
    size_t from = 1;
    while (from <= path.size) {
        ptrdiff_t slash = str_find(str_from_pos(path, from), '/');
        size_t to = slash < 0 ? path.size : from + (size_t)slash;
        const char *defect = segment_defect(str_slice(path, from, to), of_file);
        if (defect != NULL)
            return defect;
        from = to + 1;
    }
    buf_str(buf, path);
    return NULL;
}

static const char *canonical_append(struct buf *buf, struct str location, bool of_file)
{
    if (location.size == 0)
        return "it is empty";
    if (location.size > LOCATION_SIZE_MAX)
        return "it is longer than 4096 bytes";
    if (!str_is_utf8(location))
        return "it is not valid UTF-8";
    struct str rest = {"", 0};
    const struct scheme *scheme = split_scheme(location, &rest);
    if (scheme == NULL)
        return "its scheme is not one of file, s3, gs and abfss";
    struct str authority = {"", 0};
    struct str path = {"", 0};
    if (!split_authority(scheme, rest, &authority, &path))
        return "it is not an absolute location";
    buf_printf(buf, "%s://", scheme->canonical);
    size_t at = buf->size;
    for (size_t i = 0; i < authority.size; i++)
        buf_byte(buf, lower(authority.data[i]));
    if (buf->failed != STATUS_OK)
        return NULL;
    if (!authority_is_valid(scheme->authority, str_from_pos(buf_view(buf), at)))
        return scheme->authority == AUTHORITY_NONE ? "a file location cannot name a host"
                                                   : "its bucket or account is not valid";
    const char *defect = path_append(buf, path, of_file);
    bool is_root = scheme->authority == AUTHORITY_NONE && buf->size == at;
    return defect == NULL && is_root && buf->failed == STATUS_OK ? "it is the root folder" : defect;
}

/* The beginning of an invalid text, for a message. Ends with a whole character. */
static struct str shown(struct str text)
{
    return str_is_utf8(text) ? str_cut(text, LOCATION_SHOWN_MAX) : STR("(not UTF-8)");
}

static status location_canonical(struct arena *arena, struct str location, bool of_file,
                                 const char *what, struct diag *diag, struct str *out)
{
    struct buf buf;
    buf_init(&buf, arena, LOCATION_SIZE_MAX + 64);
    const char *defect = canonical_append(&buf, location, of_file);
    if (defect != NULL) {
        struct str text = shown(location);
        return FAIL(diag, ILLEGAL_ARGUMENT, "%s is not valid: %s: %.*s", what, defect,
                    STR_ARG(text));
    }
    TRY(buf_finish(&buf, "a location", diag));
    *out = buf_view(&buf);
    return OK;
}

status catalog__location_canonical(struct catalog_context *context, struct str location,
                                   struct str *out)
{
    return location_canonical(context->arena, location, false, "The location", context->diag, out);
}

bool catalog__location_within(struct str location, struct str root)
{
    if (!str_starts(location, root))
        return false;
    return location.size == root.size || location.data[root.size] == '/';
}

static status must_be_within(struct str canonical, const struct catalog_warehouse *warehouse,
                             const char *what, struct diag *diag)
{
    struct str text = shown(canonical);
    struct str root = shown(warehouse->location);
    if (catalog__location_within(canonical, warehouse->location))
        return OK;
    return FAIL(diag, ILLEGAL_ARGUMENT, "%s %.*s is outside of the location %.*s of warehouse %.*s",
                what, STR_ARG(text), STR_ARG(root), STR_ARG(warehouse->name));
}

status catalog_location_check(struct arena *arena, const struct catalog_warehouse *warehouse,
                              struct str location, const char *what, struct diag *diag,
                              struct str *out)
{
    struct str canonical = {"", 0};
    TRY(location_canonical(arena, location, false, what, diag, &canonical));
    TRY(must_be_within(canonical, warehouse, what, diag));
    *out = canonical;
    return OK;
}

status catalog_file_check(struct arena *arena, const struct catalog_warehouse *warehouse,
                          struct str location, const char *what, struct diag *diag, struct str *out)
{
    struct str canonical = {"", 0};
    TRY(location_canonical(arena, location, true, what, diag, &canonical));
    TRY(must_be_within(canonical, warehouse, what, diag));
    *out = canonical;
    return OK;
}

bool catalog_file_canonical(struct arena *arena, struct str location, struct str *out)
{
    return is_ok(location_canonical(arena, location, true, "File", NULL, out));
}

bool catalog_location_within(struct str location, struct str root)
{
    return catalog__location_within(location, root);
}

bool catalog_file_is_elsewhere(struct arena *arena, const struct catalog_warehouse *warehouse,
                               struct str location)
{
    struct diag ignored = {.count = 0};
    struct str canonical;
    /* A file without a scheme is in the default file system of its writer, which may be this
     * store. */
    if (str_starts(location, STR("/")) && !str_starts(warehouse->location, STR("file:")))
        return false;
    if (is_ok(location_canonical(arena, location, true, "File", &ignored, &canonical)))
        return !catalog__location_within(canonical, warehouse->location);
    ptrdiff_t colon = str_find(location, ':');
    struct str name = str_slice(location, 0, colon < 0 ? 0 : (size_t)colon);
    if (name.size == 0 || str_find(name, '/') >= 0 || str_starts(name, STR("wasb")))
        return false; /* Azure's older name for the same objects */
    const struct scheme *scheme = scheme_find(name);
    return scheme == NULL || !str_starts(warehouse->location, str_from(scheme->canonical));
}

status catalog__location_check(struct catalog_context *context,
                               const struct catalog_warehouse *warehouse, struct str location,
                               const char *what, struct str *out)
{
    return catalog_location_check(context->arena, warehouse, location, what, context->diag, out);
}
