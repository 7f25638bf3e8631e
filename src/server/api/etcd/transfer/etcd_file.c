/* SPDX-License-Identifier: Apache-2.0 */
/*
 * etcd_file.c - etcd's buckets. Numbers in keys are big-endian.
 *
 *   key     revision u64, '_', sub u64, ['t' for a deletion] -> mvccpb.KeyValue
 *   lease   id u64 -> leasepb.Lease
 *   meta    "finishedCompactRev", "scheduledCompactRev" -> a revision in the form above
 *   authRoles, authUsers   name -> authpb.Role, authpb.User
 *
 * The newest revision is not stored. It is that of the last change, or the compacted one.
 */
#include "server/api/etcd/transfer/etcd_file.h"

#include "io/net/digest.h"
#include "server/api/etcd/users/etcd_password.h"
#include "server/api/etcd/wire/etcd_proto.h"
#include "state/kv/keys.h"

enum { REVISION_SIZE = 17, STEP_BYTES = 1 << 20, MEMORY_BYTES = 128 << 20 };

#define WIRE_TYPE struct keyspace_lease
static const struct wire_message lease_message =
    WIRE_TABLE("leasepb.Lease", WIRE_FIELD(1, INT64, id, "ID"), WIRE_FIELD(2, INT64, ttl, "TTL"));
#undef WIRE_TYPE

#define WIRE_TYPE struct etcd_file_role
static const struct wire_message role_message =
    WIRE_TABLE("authpb.Role", WIRE_FIELD(1, BYTES, name, "name"),
               WIRE_SUB(2, REPEATED, permissions, "keyPermission", etcd_permission));
#undef WIRE_TYPE

#define WIRE_TYPE struct etcd_file_user
static const struct wire_message user_message =
    WIRE_TABLE("authpb.User", WIRE_FIELD(1, BYTES, name, "name"),
               WIRE_FIELD(2, BYTES, bcrypt, "password"), WIRE_FIELD(3, TEXTS, roles, "roles"),
               WIRE_SUB(4, MESSAGE, options, "options", etcd_user_options));
#undef WIRE_TYPE

/* --- reading --- */

struct reading {
    struct etcd_file_visitor *visitor;
    struct arena arena; /* stays empty: these messages have no lists */
    struct diag *diag;
};

static status damaged(struct diag *diag, const char *what)
{
    return FAIL(diag, INVALID, "the file is damaged: %s cannot be read", what);
}

static status read_record(void *context, struct str key, struct str value)
{
    struct reading *reading = context;
    struct keyspace_record record = {.is_deletion = key.size == REVISION_SIZE + 1};
    bool has_form = record.is_deletion ? key.data[REVISION_SIZE] == 't' : key.size == REVISION_SIZE;
    if (!has_form || key.data[8] != '_' || key_read_u64(key, 9) > UINT32_MAX ||
        !is_ok(wire_decode(&etcd_key_value, value, &reading->arena, NULL, &record.kv)))
        return damaged(reading->diag, "a change");
    int64_t revision = (int64_t)key_read_u64(key, 0);
    if (!record.is_deletion && record.kv.mod_revision != revision)
        return damaged(reading->diag, "the revision of a change");
    record.kv.mod_revision = revision;
    record.kv.sub = (uint32_t)key_read_u64(key, 9);
    return reading->visitor->record(reading->visitor, &record);
}

static status read_lease(void *context, struct str key, struct str value)
{
    struct reading *reading = context;
    struct keyspace_lease lease;
    if (!is_ok(wire_decode(&lease_message, value, &reading->arena, NULL, &lease)) ||
        key.size != 8 || key_read_u64(key, 0) != (uint64_t)lease.id || lease.id == 0)
        return damaged(reading->diag, "a lease");
    return reading->visitor->lease(reading->visitor, lease);
}

status etcd_file_each(const struct etcd_file *file, struct etcd_file_visitor *visitor,
                      struct diag *diag)
{
    struct reading reading = {.visitor = visitor, .diag = diag};
    arena_init(&reading.arena, allocator_heap(), 0);
    TRY(bolt_each(&file->bolt, STR("key"), read_record, &reading, diag));
    return bolt_each(&file->bolt, STR("lease"), read_lease, &reading, diag);
}

struct auth_reading {
    struct etcd_file_auth_visitor *visitor;
    struct arena arena; /* of one message */
    struct diag *diag;
};

static status read_role(void *context, struct str key, struct str value)
{
    struct auth_reading *reading = context;
    struct etcd_file_role role;
    arena_reset(&reading->arena);
    if (!is_ok(wire_decode(&role_message, value, &reading->arena, NULL, &role)) ||
        !str_eq(key, role.name))
        return damaged(reading->diag, "a role");
    return reading->visitor == NULL ? OK : reading->visitor->role(reading->visitor, &role);
}

static status read_user(void *context, struct str key, struct str value)
{
    struct auth_reading *reading = context;
    struct etcd_file_user user;
    arena_reset(&reading->arena);
    if (!is_ok(wire_decode(&user_message, value, &reading->arena, NULL, &user)) ||
        !str_eq(key, user.name))
        return damaged(reading->diag, "a user");
    return reading->visitor == NULL ? OK : reading->visitor->user(reading->visitor, &user);
}

status etcd_file_each_auth(const struct etcd_file *file, struct etcd_file_auth_visitor *visitor,
                           struct diag *diag)
{
    struct auth_reading reading = {.visitor = visitor, .diag = diag};
    arena_init(&reading.arena, allocator_heap(), MEMORY_BYTES);
    status result = bolt_each(&file->bolt, STR("authRoles"), read_role, &reading, diag);
    if (is_ok(result))
        result = bolt_each(&file->bolt, STR("authUsers"), read_user, &reading, diag);
    arena_deinit(&reading.arena);
    return result;
}

struct survey {
    struct etcd_file_visitor visitor;
    struct etcd_file file;
    struct keyspace_context context;
};

static status survey_record(struct etcd_file_visitor *self, const struct keyspace_record *record)
{
    struct survey *survey = CONTAINER_OF(self, struct survey, visitor);
    survey->file.records++;
    survey->file.revision = record->kv.mod_revision;
    return keyspace_import_check(&survey->context, record);
}

static status survey_lease(struct etcd_file_visitor *self, struct keyspace_lease lease)
{
    (void)lease;
    CONTAINER_OF(self, struct survey, visitor)->file.leases++;
    return OK;
}

/* A compaction holds as soon as it is scheduled. */
static status survey_meta(void *context, struct str key, struct str value)
{
    struct survey *survey = context;
    if (!str_is(key, "finishedCompactRev") && !str_is(key, "scheduledCompactRev"))
        return OK;
    if (value.size != REVISION_SIZE || key_read_u64(value, 0) > INT64_MAX / 2)
        return damaged(survey->context.diag, "the compacted revision");
    survey->file.compacted =
        (int64_t)u64_max((uint64_t)survey->file.compacted, key_read_u64(value, 0));
    return OK;
}

static status survey_auth(void *context, struct str key, struct str value)
{
    *(bool *)context |= str_is(key, "authEnabled") && str_is(value, "\1");
    return OK;
}

static status count(void *context, struct str key, struct str value)
{
    (void)key;
    (void)value;
    ++*(uint64_t *)context;
    return OK;
}

/* The file has whole pages, so its size tells whether a checksum follows. */
static status take_checksum(struct str *bytes, struct diag *diag, bool *out_found)
{
    unsigned char sum[DIGEST_SHA256_SIZE];
    *out_found = bytes->size % 512 == sizeof(sum);
    if (!*out_found)
        return bytes->size % 512 == 0 ? OK : FAIL(diag, INVALID, "the file is cut off");
    bytes->size -= sizeof(sum);
    TRY(digest_sha256(*bytes, diag, sum));
    if (memcmp(sum, bytes->data + bytes->size, sizeof(sum)) != 0)
        return FAIL(diag, INVALID, "the file is damaged: its checksum is wrong");
    return OK;
}

status etcd_file_open(struct str bytes, struct diag *diag, struct etcd_file *out)
{
    struct survey survey = {{survey_record, survey_lease}, {.revision = 1}, {.diag = diag}};
    struct etcd_file *file = &survey.file;
    TRY(bolt_open(bytes, diag, &file->bolt));
    TRY(take_checksum(&bytes, diag, &file->has_checksum));
    TRY(etcd_file_each(file, &survey.visitor, diag));
    TRY(bolt_each(&file->bolt, STR("meta"), survey_meta, &survey, diag));
    TRY(bolt_each(&file->bolt, STR("auth"), survey_auth, &file->has_auth, diag));
    TRY(bolt_each(&file->bolt, STR("authUsers"), count, &file->users, diag));
    TRY(bolt_each(&file->bolt, STR("authRoles"), count, &file->roles, diag));
    if (file->revision < file->compacted)
        file->revision = file->compacted;
    *out = *file;
    return OK;
}

/* --- writing: once to learn the shape of the file, and once more to hand it out --- */

enum stage { STAGE_BEGIN, STAGE_RECORDS, STAGE_LEASES, STAGE_CHECKSUM };

struct etcd_file_writer {
    struct arena arena; /* of one pass */
    struct keyspace_context context;
    struct keyspace_dump dump;
    enum stage stage;
    struct bolt_writer *bolt;
    struct buf pages;
    struct buf message;
    struct bolt_shape shape; /* no pages: this is the first pass */
    uint64_t remaining;
    struct digest_stream *digest;
    unsigned char sum[DIGEST_SHA256_SIZE];
};

status etcd_file_writer_open(struct kv_reader *view, struct diag *diag,
                             struct etcd_file_writer **out)
{
    struct etcd_file_writer *writer = mem_zalloc(sizeof(*writer));
    if (writer == NULL)
        return FAIL(diag, NOMEM, "could not allocate the writer of a snapshot");
    arena_init(&writer->arena, allocator_heap(), MEMORY_BYTES);
    writer->context =
        (struct keyspace_context){.view = view, .arena = &writer->arena, .diag = diag};
    status result = digest_stream_open(diag, &writer->digest);
    if (is_ok(result))
        *out = writer;
    else
        etcd_file_writer_close(writer);
    return result;
}

void etcd_file_writer_close(struct etcd_file_writer *writer)
{
    if (writer == NULL)
        return;
    kv_close(writer->dump.cursor);
    digest_stream_close(writer->digest);
    arena_deinit(&writer->arena);
    mem_free(writer);
}

static struct key revision_key(int64_t revision, uint32_t sub)
{
    struct key key = {.size = 0};
    key_u64(&key, (uint64_t)revision);
    key_byte(&key, '_');
    key_u64(&key, sub);
    return key;
}

static status put_message(struct etcd_file_writer *writer, const struct key *key,
                          const struct wire_message *message, const void *from)
{
    size_t size = wire_size(message, from);
    char *room = buf_reserve(&writer->message, size + 1);
    TRY(buf_finish(&writer->message, "a change", writer->context.diag));
    wire_encode(message, from, room + size);
    bolt_put(writer->bolt, key_str(key), (struct str){room, size});
    return OK;
}

static void end_list(struct etcd_file_writer *writer, struct str bucket, enum stage next)
{
    bolt_end_bucket(writer->bolt, bucket);
    kv_close(writer->dump.cursor);
    writer->dump.cursor = NULL;
    writer->stage = next;
}

static status begin_pass(struct etcd_file_writer *writer)
{
    static const char *const empty[] = {"alarm", "auth", "authRoles", "authUsers", "cluster"};
    arena_reset(&writer->arena);
    buf_init(&writer->pages, &writer->arena, MEMORY_BYTES);
    buf_init(&writer->message, &writer->arena, MEMORY_BYTES);
    writer->bolt = bolt_writer_create(&writer->arena, &writer->pages);
    if (writer->bolt == NULL)
        return FAIL(writer->context.diag, NOMEM, "could not allocate the writer of a snapshot");
    bolt_write_head(writer->shape, &writer->pages);
    for (size_t i = 0; i < COUNTOF(empty); i++)
        bolt_end_bucket(writer->bolt, str_from(empty[i]));
    writer->stage = STAGE_RECORDS;
    return OK;
}

static status write_record(struct etcd_file_writer *writer)
{
    struct keyspace_record record;
    bool found = false;
    TRY(keyspace_dump_record(&writer->context, &writer->dump, &record, &found));
    if (!found) {
        end_list(writer, STR("key"), STAGE_LEASES);
        return OK;
    }
    struct key key = revision_key(record.kv.mod_revision, record.kv.sub);
    if (record.is_deletion) {
        key_byte(&key, 't');
        record.kv = (struct keyspace_kv){.key = record.kv.key};
    }
    return put_message(writer, &key, &etcd_key_value, &record.kv);
}

/* Changes that are compacted and not yet cleaned stay in the file until etcd compacts again. */
static status write_rest(struct etcd_file_writer *writer)
{
    struct keyspace_revisions state;
    TRY(keyspace_revisions(writer->context.view, writer->context.diag, &state));
    struct key compacted = revision_key(state.compacted, 0);
    bolt_end_bucket(writer->bolt, STR("members"));
    bolt_end_bucket(writer->bolt, STR("members_removed"));
    if (state.compacted > 0) {
        bolt_put(writer->bolt, STR("finishedCompactRev"), key_str(&compacted));
        bolt_put(writer->bolt, STR("scheduledCompactRev"), key_str(&compacted));
    }
    bolt_end_bucket(writer->bolt, STR("meta"));
    struct bolt_shape shape = bolt_end(writer->bolt);
    if (writer->shape.pages == 0) {
        writer->remaining = shape.pages * BOLT_PAGE_SIZE;
        writer->stage = STAGE_BEGIN;
    }
    writer->shape = shape;
    return OK;
}

static status write_lease(struct etcd_file_writer *writer)
{
    struct keyspace_lease lease;
    struct key key = {.size = 0};
    bool found = false;
    TRY(keyspace_dump_lease(&writer->context, &writer->dump, &lease, &found));
    if (!found) {
        end_list(writer, STR("lease"), STAGE_CHECKSUM);
        return write_rest(writer);
    }
    key_u64(&key, (uint64_t)lease.id);
    return put_message(writer, &key, &lease_message, &lease);
}

status etcd_file_writer_step(struct etcd_file_writer *writer, struct etcd_file_piece *out)
{
    struct diag *diag = writer->context.diag;
    bool measures = writer->shape.pages == 0;
    *out = (struct etcd_file_piece){.is_last = writer->stage == STAGE_CHECKSUM};
    if (out->is_last) {
        out->bytes = (struct str){(const char *)writer->sum, sizeof(writer->sum)};
        return digest_stream_end(writer->digest, diag, writer->sum);
    }
    writer->pages.size = 0;
    if (writer->stage == STAGE_BEGIN)
        TRY(begin_pass(writer));
    while ((writer->stage == STAGE_RECORDS || writer->stage == STAGE_LEASES) &&
           writer->pages.size < STEP_BYTES && writer->pages.failed == STATUS_OK)
        TRY(writer->stage == STAGE_RECORDS ? write_record(writer) : write_lease(writer));
    TRY(buf_finish(&writer->pages, "a part of a snapshot", diag));
    if (measures)
        return OK;
    ASSERT(writer->pages.size <= writer->remaining);
    writer->remaining -= writer->pages.size;
    out->bytes = buf_view(&writer->pages);
    out->remaining = writer->remaining;
    return digest_stream_add(writer->digest, out->bytes, diag);
}
