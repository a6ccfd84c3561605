/* overlaynet/kernel/guard_bpf.h - Builds the eBPF program that drops, at one port of a bridge, the
 * frames that a container may not send. guard.h has the rules.
 *
 * Made for one identity, with its addresses as constants, so nothing is looked up and no table has
 * to be kept; it runs on every frame that a container sends, also to its neighbours on the same
 * host, and keeps running when this process does not. */
#ifndef OVERLAYNET_KERNEL_GUARD_BPF_H
#define OVERLAYNET_KERNEL_GUARD_BPF_H

#include <stddef.h>

#include "base/attr.h"
#include "overlaynet/wire/guard.h"

#define GUARD_BPF_LEN_MAX 128 /* instructions */

struct bpf_insn;

/* Loads it; returns a descriptor for netlink_set_ingress_program() that the caller closes.
 *   -EPERM, -ENOSYS, other errors of bpf(2) */
NODISCARD int guard_bpf_load(const struct guard_identity *who, uint32_t receiver);

#endif /* OVERLAYNET_KERNEL_GUARD_BPF_H */
