/* SPDX-License-Identifier: Apache-2.0 */
/*
 * uri.c - the keys of locations.
 *
 * A key has the same bytes as the location: a '%' in a location is a '%' in the key, and becomes
 * %25 in a request. Nothing is decoded, so no byte can become a separator.
 */
#include "io/object_store/uri.h"

enum { KEY_SIZE_MAX = 1024 }; /* S3's, GCS's and Azure's own limit */

/* The text after "scheme://"; empty when there is no scheme. */
static struct str after_scheme(struct str location)
{
    ptrdiff_t colon = str_find(location, ':');
    struct str rest = str_from_pos(location, colon < 0 ? location.size : (size_t)colon + 1);
    return str_starts(rest, STR("//")) ? str_from_pos(rest, 2) : STR("");
}

status uri_root_parse(struct str root, struct diag *diag, struct uri_root *out)
{
    struct uri_root parts = {.account = STR("")};
    struct str rest = after_scheme(root);
    ptrdiff_t slash = str_find(rest, '/');
    parts.bucket = slash < 0 ? rest : str_slice(rest, 0, (size_t)slash);
    parts.prefix = slash < 0 ? STR("") : str_from_pos(rest, (size_t)slash + 1);
    if (str_ends(parts.prefix, STR("/")))
        parts.prefix.size--;
    ptrdiff_t at = str_find(parts.bucket, '@');
    if (at >= 0) {
        parts.account = str_from_pos(parts.bucket, (size_t)at + 1);
        parts.bucket.size = (size_t)at;
    }
    if (parts.bucket.size == 0)
        return FAIL(diag, ILLEGAL_ARGUMENT, "the location %.*s has no bucket", STR_ARG(root));
    *out = parts;
    return OK;
}

static bool has_odd_segment(struct str key)
{
    bool more = true;
    while (more) {
        ptrdiff_t slash = str_find(key, '/');
        struct str segment = slash < 0 ? key : str_slice(key, 0, (size_t)slash);
        if (segment.size == 0 || str_is(segment, ".") || str_is(segment, ".."))
            return true;
        more = slash >= 0;
        key = str_from_pos(key, slash < 0 ? key.size : (size_t)slash + 1);
    }
    return false;
}

static bool has_control(struct str key)
{
    for (size_t i = 0; i < key.size; i++) {
        if ((unsigned char)key.data[i] < 0x20 || key.data[i] == 0x7f)
            return true;
    }
    return false;
}

static bool same_scheme(struct str root, struct str location)
{
    static const char *const s3_names[] = {"s3:", "s3a:", "s3n:"};
    bool root_is_s3 = false;
    bool location_is_s3 = false;
    ptrdiff_t colon = str_find(root, ':');
    for (size_t i = 0; i < COUNTOF(s3_names); i++) {
        root_is_s3 = root_is_s3 || str_starts(root, str_from(s3_names[i]));
        location_is_s3 = location_is_s3 || str_starts(location, str_from(s3_names[i]));
    }
    return (root_is_s3 && location_is_s3) ||
           (colon > 0 && str_starts(location, str_slice(root, 0, (size_t)colon + 1)));
}

status uri_key(struct str root, const struct uri_root *parts, struct str location,
               struct diag *diag, struct str *out)
{
    struct str inside = after_scheme(location);
    struct str wanted = after_scheme(root);
    if (str_ends(wanted, STR("/")))
        wanted.size--;
    bool within = same_scheme(root, location) && str_starts(inside, wanted) &&
                  (inside.size == wanted.size || inside.data[wanted.size] == '/');
    if (!within)
        return FAIL(diag, DENIED, "location %.*s is outside of the warehouse %.*s",
                    STR_ARG(location), STR_ARG(root));
    size_t authority = parts->bucket.size + (parts->account.size > 0 ? parts->account.size + 1 : 0);
    struct str key = str_from_pos(inside, authority + 1);
    if (inside.size <= wanted.size + 1 || key.size > KEY_SIZE_MAX || has_odd_segment(key) ||
        has_control(key))
        return FAIL(diag, DENIED, "location %.*s cannot be an object's key", STR_ARG(location));
    *out = key;
    return OK;
}
