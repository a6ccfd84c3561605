/* gossip/dissemination.h - Queues the records and accusations that this node has to spread, and
 * builds the packets that carry them.
 *
 * An item is sent in 4 * ceil(log10(n + 1)) packets and then removed: [SWIM] 4.1. The least-sent
 * items go first, the oldest first among equals, so many new items never keep an old one waiting;
 * this node's own record goes before all. Refutations and accusations have a higher priority, which
 * gets at most two thirds of a packet while others wait. */
#ifndef GOSSIP_DISSEMINATION_H
#define GOSSIP_DISSEMINATION_H

#include "gossip/state.h"

#define META_INLINE_MAX 512 /* metadata sent with its record; larger ones are requested */

enum queued_kind { QUEUED_RECORD, QUEUED_ACCUSATION };

/* A packet that is being built; all its parts share one limit. */
struct draft {
    uint8_t buf[GOSSIP_PACKET_LEN_MAX];
    struct writer body;
    struct gossip_addr to;
};

/* Starts a packet with the sender and the digest of its view. */
void draft_begin(struct gossip *g, struct draft *d, const struct gossip_addr *to);

/* Encrypts and sends the packet. With `piggyback`, queued items fill the rest of it first. `to` is
 * the member that will receive it, or NULL; its own record is left out. */
void draft_send(struct gossip *g, struct draft *d);
void draft_send_piggyback(struct gossip *g, struct draft *d, const struct member *to);

/* Appends a record, with its metadata if present, requested and small enough. False: no room. */
bool write_member_record(struct writer *w, const struct member *m, size_t meta_len_max);
bool write_accusation(struct writer *w, const struct accused_by *by);

void queue_init(struct queue *q);
void queue_record(struct gossip *g, struct member *m, enum priority priority, bool with_meta);
void queue_accusation(struct gossip *g, struct accused_by *by);
void queue_remove(struct gossip *g, struct queued *item);

/* Another member sent the item too. After a few transmissions of our own this counts as one of them
 * ("feedback": Demers et al. 1987, 1.4), so that a large group stops repeating an item sooner. */
void queue_repeated(struct gossip *g, struct queued *item);

void dissemination_run(struct gossip *g);
mono_ns dissemination_deadline(const struct gossip *g);

#endif /* GOSSIP_DISSEMINATION_H */
