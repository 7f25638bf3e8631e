/* SPDX-License-Identifier: Apache-2.0 */
/*
 * peer_frame_fuzz.c - any bytes from another node. The first byte chooses: a stream of frames, read
 * inside its bounds, where what is accepted has the header that we would write; the payload of a
 * handshake, which encodes to itself again; or such a payload in a frame of ours, which must be
 * accepted whole and refused with any bit changed.
 */
#include "io/net/peer/peer_frame.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void read_stream(struct str bytes)
{
    struct peer_frame frame;
    char again[PEER_FRAME_HEADER];
    size_t needed;
    while (peer_frame_read(bytes, 1 << 16, &frame, &needed) == PEER_FRAME_COMPLETE) {
        ASSERT(needed <= bytes.size && needed == PEER_FRAME_HEADER + frame.payload.size);
        peer_frame_header(frame.version, (enum peer_frame_kind)frame.kind, &frame.payload, 1,
                          again);
        ASSERT(memcmp(again, bytes.data, sizeof(again)) == 0);
        bytes = str_from_pos(bytes, needed);
    }
}

static void read_hello(struct str bytes)
{
    struct peer_hello hello;
    char again[PEER_HELLO_MAX];
    if (!peer_hello_read(bytes, &hello))
        return;
    size_t size = peer_hello_write(&hello, again);
    ASSERT(size <= bytes.size && memcmp(again, bytes.data, size) == 0);
}

static void read_framed(struct str bytes)
{
    char copy[PEER_FRAME_HEADER + 1024];
    struct peer_frame frame;
    size_t needed;
    if (bytes.size < 2 || bytes.size > 1024)
        return;
    peer_frame_header(1, PEER_FRAME_MESSAGE, &bytes, 1, copy);
    memcpy(copy + PEER_FRAME_HEADER, bytes.data, bytes.size);
    struct str framed = {copy, PEER_FRAME_HEADER + bytes.size};
    ASSERT(peer_frame_read(framed, 1024, &frame, &needed) == PEER_FRAME_COMPLETE);
    ASSERT(str_eq(frame.payload, bytes));
    unsigned bit = (unsigned char)bytes.data[0] | (unsigned)(unsigned char)bytes.data[1] << 8;
    bit %= (unsigned)framed.size * 8;
    copy[bit / 8] = (char)(copy[bit / 8] ^ (char)(1u << (bit % 8)));
    ASSERT(peer_frame_read(framed, 1024, &frame, &needed) != PEER_FRAME_COMPLETE);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size == 0)
        return 0;
    struct str bytes = {(const char *)data + 1, size - 1};
    switch (data[0] % 3) {
    case 0: read_stream(bytes); break;
    case 1: read_hello(bytes); break;
    default: read_framed(bytes); break;
    }
    return 0;
}
