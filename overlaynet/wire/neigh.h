/* overlaynet/wire/neigh.h - Answers a container's question "who has this address?" (ARP, RFC 826;
 * neighbour solicitation, RFC 4861) from the endpoint table instead of the wire. Pure. */
#ifndef OVERLAYNET_WIRE_NEIGH_H
#define OVERLAYNET_WIRE_NEIGH_H

#include <stddef.h>
#include <stdint.h>

#include "overlaynet/address/ip.h"
#include "overlaynet/wire/frame.h"

#define NEIGH_REPLY_LEN_MAX 86

/* The address that the frame asks for; none when it is no question. The frame has passed
 * guard_check() with GUARD_RESOLVE. */
struct ip_addr neigh_question(const uint8_t *frame, const struct frame_view *view);

/* Writes the answer to the frame's question: the address is at `mac`. Returns its length. */
size_t neigh_answer(const uint8_t *frame, const struct frame_view *view,
                    const uint8_t mac[FRAME_MAC_LEN], uint8_t out[NEIGH_REPLY_LEN_MAX]);

/* Writes what corrects the sender's neighbour table after it sent an IP packet to a MAC that its
 * destination no longer has: the address is at `mac` now. Returns its length. */
size_t neigh_correct(const uint8_t *frame, const struct frame_view *view,
                     const uint8_t mac[FRAME_MAC_LEN], uint8_t out[NEIGH_REPLY_LEN_MAX]);

/* --- For an address of the host on its LAN. Both write a frame to all, and return its length. */

size_t neigh_announce(const struct ip_addr *a, const uint8_t mac[FRAME_MAC_LEN],
                      uint8_t out[NEIGH_REPLY_LEN_MAX]);

/* Asks who has it, and changes nobody's table: RFC 5227 2.1.1, RFC 4862 5.4.2. */
size_t neigh_probe(const struct ip_addr *a, const uint8_t mac[FRAME_MAC_LEN],
                   uint8_t out[NEIGH_REPLY_LEN_MAX]);

enum neigh_claim { NEIGH_NO_CLAIM, NEIGH_USE, NEIGH_ANNOUNCEMENT };

/* Whether the sender of any frame says that it has the address. */
enum neigh_claim neigh_claim_of(struct slice frame, const struct ip_addr *a);

#endif /* OVERLAYNET_WIRE_NEIGH_H */
