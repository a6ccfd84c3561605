/* gossip/exchange.h - Synchronises all that two members know about the group over a stream: for
 * joining, for healing a partition, and for large metadata.
 *
 *     opener     HELLO, own RECORD, LIST of (ref, version).., END
 *     responder  WANT.., RECORD and ACCUSATION that the opener lacks or has otherwise.., END
 *     opener     RECORD and ACCUSATION wanted.., END
 *
 * With HELLO.pull the opener sends WANT.. instead of LIST and the answer ends the exchange. Every
 * frame is encrypted like a packet and preceded by its length (u32). An exchange that takes longer
 * than EXCHANGE_TIME is closed. */
#ifndef GOSSIP_EXCHANGE_H
#define GOSSIP_EXCHANGE_H

#include "gossip/state.h"

#define EXCHANGE_TIME (20 * NS_PER_S)

/* Opens an exchange with `m`, or with m NULL with the node at `addr`. Does nothing if one with the
 * same peer or too many are open. `id` may be none. */
void exchange_open(struct gossip *g, const struct member *m, const struct id *id,
                   const struct gossip_addr *addr);
void exchange_open_pull(struct gossip *g, const struct member *m, const node_ref *wants,
                        size_t count);

int exchange_on_inbound(struct gossip *g, uint64_t stream);
void exchange_on_data(struct gossip *g, uint64_t stream, struct slice bytes);
void exchange_on_writable(struct gossip *g, uint64_t stream);
void exchange_on_closed(struct gossip *g, uint64_t stream);

void exchange_run(struct gossip *g);
mono_ns exchange_deadline(const struct gossip *g);
void exchanges_deinit(struct gossip *g);

#endif /* GOSSIP_EXCHANGE_H */
