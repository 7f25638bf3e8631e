/* SPDX-License-Identifier: Apache-2.0 */
/*
 * etcd_file_fuzz.c - any bytes as a database of etcd: refused, or imported. What was imported is
 * written as a snapshot, which must have the same revisions.
 */
#include "io/net/bcrypt.h"
#include "server/api/etcd/transfer/etcd_file.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct import {
    struct etcd_file_visitor visitor;
    struct keyspace_context context;
    struct keyspace_import step;
};

static status send_step(struct import *import)
{
    bool again = false;
    status result = keyspace_import(&import->context, &import->step, &again);
    import->step.step++;
    import->step.records.count = import->step.leases.count = 0;
    return result;
}

static status add_record(struct etcd_file_visitor *self, const struct keyspace_record *record)
{
    struct import *import = CONTAINER_OF(self, struct import, visitor);
    import->step.records.items[import->step.records.count++] = *record;
    return send_step(import);
}

static status add_lease(struct etcd_file_visitor *self, struct keyspace_lease lease)
{
    struct import *import = CONTAINER_OF(self, struct import, visitor);
    import->step.leases.items[import->step.leases.count++] = lease;
    return send_step(import);
}

static status see_role(struct etcd_file_auth_visitor *self, const struct etcd_file_role *role)
{
    (void)self, (void)role;
    return OK;
}

static status see_user(struct etcd_file_auth_visitor *self, const struct etcd_file_user *user)
{
    struct str setting;
    struct str digest;
    (void)self;
    if (bcrypt_split(user->bcrypt, &setting, &digest))
        ASSERT(setting.size == BCRYPT_SETTING_SIZE && digest.size == BCRYPT_DIGEST_SIZE);
    return OK;
}

static status import_file(const struct etcd_file *file, struct arena *arena, struct kv_batch *batch)
{
    struct keyspace_record record;
    struct keyspace_lease lease;
    struct import import = {{add_record, add_lease},
                            {.batch = batch, .arena = arena},
                            {1, 0, file->revision, file->compacted, {&record, 0}, {&lease, 0}}};
    (void)is_ok(
        etcd_file_each_auth(file, &(struct etcd_file_auth_visitor){see_role, see_user}, NULL));
    TRY(send_step(&import));
    TRY(etcd_file_each(file, &import.visitor, NULL));
    import.step.is_last = true;
    return send_step(&import);
}

static void check_snapshot(const struct etcd_file *source, struct arena *arena,
                           struct kv_batch *batch)
{
    struct etcd_file_writer *writer = NULL;
    struct etcd_file_piece piece = {.is_last = false};
    struct etcd_file copy;
    struct buf bytes;
    buf_init(&bytes, arena, SIZE_MAX);
    ASSERT(is_ok(etcd_file_writer_open(kv_batch_reader(batch), NULL, &writer)));
    while (!piece.is_last) {
        ASSERT(is_ok(etcd_file_writer_step(writer, &piece)));
        buf_str(&bytes, piece.bytes);
    }
    etcd_file_writer_close(writer);
    ASSERT(is_ok(etcd_file_open(buf_view(&bytes), NULL, &copy)) && copy.has_checksum);
    ASSERT(copy.revision == source->revision && copy.compacted == source->compacted);
    ASSERT(copy.leases == source->leases && copy.records <= source->records);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct arena arena;
    struct etcd_file file;
    struct kv_batch *batch = NULL;
    arena_init(&arena, allocator_heap(), 1 << 30);
    if (is_ok(etcd_file_open((struct str){(const char *)data, size}, NULL, &file)) &&
        is_ok(kv_batch_create(&arena, NULL, NULL, &batch)) &&
        is_ok(import_file(&file, &arena, batch)))
        check_snapshot(&file, &arena, batch);
    arena_deinit(&arena);
    return 0;
}
