/* SPDX-License-Identifier: Apache-2.0 */
/*
 * offload_fuzz.c - any bytes as a worker's message, question or result, or as a part of an import.
 */
#include "io/offload/folders.h"
#include "io/offload/foreign.h"
#include "io/offload/message.h"
#include "io/offload/meter/measure.h"
#include "memory_store.h"
#include "table/delta/vector.h"
#include "table/foreign/parts.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct str bytes = {(const char *)data, size};
    struct diag diag = {.count = 0};
    struct memory_store files;
    struct object_page page;
    struct codec readers[4];
    struct buf made;
    memory_store_init(&files, 1);
    for (size_t i = 0; i < COUNTOF(readers); i++)
        readers[i] = codec_reader(bytes, &files.arena);
    (void)offload_code_message(&readers[0], &(struct offload_message){OFFLOAD_OPEN});
    foreign_code_result(&readers[1], &(struct foreign_result){.metadata_location = STR("")});
    measurement_code_result(&readers[2], &(struct measurement){.now_ms = 0},
                            &(struct table_group){NULL});
    if (is_ok(folder_page_read(&readers[3], STR("a"), NULL, &page)))
        for (size_t i = 0; i < page.count; i++)
            ASSERT(str_starts(page.entries[i].location, STR("a")));
    buf_init(&made, &files.arena, SIZE_MAX);
    (void)is_ok(foreign_part_run(&files.base, bytes, delta_vector_read, &diag, &made));
    memory_store_deinit(&files);
    return 0;
}
