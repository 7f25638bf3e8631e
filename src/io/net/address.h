/* SPDX-License-Identifier: Apache-2.0 */
#pragma once
/*
 * address.h - which network addresses a store may be reached at. Pure.
 *
 * A user configures the endpoint, and may control its DNS name. Without a rule, an endpoint could
 * make the server send requests into its own network, or to the metadata service of its machine.
 */
#include "base/base.h"

struct sockaddr;

enum address_class {
    ADDRESS_PUBLIC,
    /* loopback, RFC 1918, RFC 6598, unique local: only if the operator allows it */
    ADDRESS_PRIVATE,
    ADDRESS_FORBIDDEN /* link-local (metadata services), multicast, unspecified, reserved */
};
/* An IPv4 address inside an IPv6 one (mapped, NAT64, 6to4) has the class of that IPv4 address. */
enum address_class address_class_of(const struct sockaddr *address);
