/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * peer_frame.h - the encoding of what peers send each other. Pure: no socket, no clock.
 */
#include "io/net/peer/peer.h"

enum peer_frame_kind {
    PEER_FRAME_HELLO = 1,   /* from the dialer: its identity, and the node that it wants */
    PEER_FRAME_WELCOME = 2, /* from the dialed node: its identity, and the version to use */
    PEER_FRAME_REFUSE = 3,  /* from either side: a reason; then it closes */
    PEER_FRAME_READY = 4,   /* from the dialer: it accepts, and messages may follow */
    PEER_FRAME_MESSAGE = 5,
    PEER_FRAME_GOODBYE = 6, /* the connection is closed on purpose: no loss */
    PEER_FRAME_PULSE = 7    /* from a leader: its process runs */
};

enum {
    PEER_FRAME_HEADER = 16,
    PEER_FRAME_VERSION_HANDSHAKE = 0, /* handshake frames are the same in every version */
    PEER_HANDSHAKE_MAX = 4096,        /* bytes of a frame's payload before the handshake is over */
    PEER_REASON_MAX = 255
};

struct peer_frame {
    uint8_t version;
    uint8_t kind;
    struct str payload; /* borrowed from the input */
};

/* The header for a payload of these parts, together at most 4 GiB. */
void peer_frame_header(uint8_t version, enum peer_frame_kind kind, const struct str *parts,
                       size_t count, char out[PEER_FRAME_HEADER]);

enum peer_frame_state { PEER_FRAME_INCOMPLETE, PEER_FRAME_COMPLETE, PEER_FRAME_BAD };
/*
 * Reads the first frame of `bytes`. *out_size: its size or, while it is incomplete, how many bytes
 * are needed to continue. BAD: not a frame, larger than payload_max, or damaged.
 */
enum peer_frame_state peer_frame_read(struct str bytes, size_t payload_max, struct peer_frame *out,
                                      size_t *out_size);

struct peer_hello {
    struct peer_info info; /* is_fresh follows from `cluster` */
    enum peer_channel channel;
    uint64_t target_id; /* the node that the dialer wants; 0: any */
    char target_name[PEER_NAME_MAX + 1];
};
enum { PEER_HELLO_MAX = 44 + 2 * (1 + PEER_NAME_MAX) + 2 * (1 + PEER_ADDRESS_MAX) };
/* Returns the size. */
size_t peer_hello_write(const struct peer_hello *hello, char out[PEER_HELLO_MAX]);
/* False: it is not a valid hello. */
bool peer_hello_read(struct str payload, struct peer_hello *out);

/* 1..PEER_NAME_MAX of letters, digits, '.', '-', '_'. */
bool peer_name_is_valid(const char *name);
/* At most PEER_ADDRESS_MAX printable characters without blanks; may be empty. */
bool peer_address_is_valid(const char *address);
