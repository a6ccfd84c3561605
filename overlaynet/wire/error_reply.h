/* overlaynet/wire/error_reply.h - Builds the replies that tell a container that its packet cannot
 * be delivered. Pure.
 *
 * Each seems to come from the packet's destination: it is on the same segment, there is no router to
 * name. So connections fail at once instead of timing out. */
#ifndef OVERLAYNET_WIRE_ERROR_REPLY_H
#define OVERLAYNET_WIRE_ERROR_REPLY_H

#include <stddef.h>
#include <stdint.h>

#include "overlaynet/wire/frame.h"

#define ERROR_REPLY_LEN_MAX (FRAME_ETH_LEN + 40 + 8 + 64)

/* Both write a frame to the sender of `frame` and return its length; 0 when there must be no reply: to
 * what is not IP, to an error, to a fragment without the header that is needed. */

/* IP packets up to `mtu` fit: RFC 1191 (fragmentation needed), RFC 4443 section 3.2. */
size_t error_reply_too_big(const uint8_t *frame, const struct frame_view *view, uint32_t mtu,
                           uint8_t out[ERROR_REPLY_LEN_MAX]);

/* As a host without a socket there: TCP is reset (RFC 9293 section 3.10.7.1), for the rest the port is
 * unreachable. */
size_t error_reply_refused(const uint8_t *frame, const struct frame_view *view,
                           uint8_t out[ERROR_REPLY_LEN_MAX]);

#endif /* OVERLAYNET_WIRE_ERROR_REPLY_H */
