/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * public_id.h - how the management API writes the id of an object: as a UUID, for printf.
 */
#include <stdint.h>

#define PUBLIC_ID_FORMAT "%08x-0000-8000-8000-%012llx"
#define PUBLIC_ID_ARG(warehouse, object)                                                           \
    (unsigned)(warehouse), (unsigned long long)(UINT64_C(0xffffffffffff) & (object))
