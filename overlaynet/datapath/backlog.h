/* overlaynet/datapath/backlog.h - Holds Ethernet frames while they wait for a handshake with their
 * destination's node.
 *
 * One for each data-path thread, oldest first. When it is full, a new frame replaces the oldest ones, so a node
 * that never answers cannot keep frames for others out. */
#ifndef OVERLAYNET_DATAPATH_BACKLOG_H
#define OVERLAYNET_DATAPATH_BACKLOG_H

#include "base/collections/list.h"
#include "base/slice.h"
#include "base/units.h"
#include "overlaynet/wire/segment.h"

#define BACKLOG_BYTES_MAX (512 * KIB)    /* the first packets to some thousand nodes */
#define BACKLOG_WAIT_NS   (1 * NS_PER_S) /* by then TCP has sent its SYN again */

struct waiting_frame {
    struct list link;
    mono_ns expires;
    uint32_t vni;
    struct vnet_header vnet;
    size_t len;
    uint8_t bytes[];
};

struct backlog {
    struct list frames;
    size_t bytes;
};

void backlog_init(struct backlog *b);
void backlog_deinit(struct backlog *b);

/* Copies the frame. False: no memory. */
bool backlog_add(struct backlog *b, uint32_t vni, const struct vnet_header *vnet,
                 struct slice frame, mono_ns now);
void backlog_remove(struct backlog *b, struct waiting_frame *f); /* frees it */

/* The oldest frame if it has expired or does not fit any more; else NULL. */
struct waiting_frame *backlog_surplus(const struct backlog *b, mono_ns now);

#endif /* OVERLAYNET_DATAPATH_BACKLOG_H */
