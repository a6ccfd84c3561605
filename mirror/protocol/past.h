/* mirror/protocol/past.h - The messages by which one copy fetches points from the other. See past.c.
 *
 * Once the mirror has caught up, either copy can ask the other for one point at a time. The point
 * is sent in small portions, so that it does not hold up flushes on the same connection:
 *   - The receiver requests the point with ASK.
 *   - The sender replies with one portion: some RECORD messages, and then an ANSWER.
 *   - If the ANSWER says "paused", the receiver requests the next portion with MORE.
 *
 * Between distant nodes that ANSWER comes early in the portion, so that the link is not idle until MORE arrives.
 * And if a point ends within a portion, the sender goes on with the point before it. A mirror takes that one only
 * if its own next request is the same; it reads no message until it has stored the former point, and knows.
 *
 * A spare asks the holder too, which passes the request on to the mirror where its own points may have a gap. The
 * holder sends one point at a time, and the mirror comes first. */
#ifndef MIRROR_PROTOCOL_PAST_H
#define MIRROR_PROTOCOL_PAST_H

#include "mirror/points/transfer.h"
#include "mirror/protocol/impl.h"

#define NAME_LEN    16
#define REQUEST_LEN (3 * NAME_LEN)
#define ANSWER_LEN  28
#define COUNT_BITS  8

enum { ASK_TAKES_PACKED = 1, ASK_TAKES_NEXT = 2, ASK_IS_RELAYED = 4 };
#define SENT_AND_NEXT (POINT_PAUSED + 1) /* as POINT_SENT, and the next point follows unasked */

static inline struct point_request request_after(const struct point_request *q,
                                                 const struct point *sent)
{
    const struct point_name name = { sent->since, sent->epoch };

    return (struct point_request){ name, name, q->after };
}

/* past_asking.c. Here and below, false means that the message violates the protocol. */
void past_ask(struct replica *r);
void past_send_request(struct replica *r, const struct point_request *q, unsigned flags);
bool past_receive_record(struct replica *r, struct session *s, const struct message *m);
bool past_receive_answer(struct replica *r, struct session *s, const struct message *m);

/* past_answering.c */
bool past_receive_request(struct replica *r, struct session *s, const struct message *m);
bool past_receive_more(struct replica *r, struct session *s, const struct message *m);
void past_send_portion(struct replica *r, struct session *s);
/* Answers the spare's request from the holder's points, after the mirror had no better one. */
void past_answer_alone(struct replica *r, struct session *s);

/* past_relay.c */
bool past_relay_is_needed(const struct replica *r, const struct session *s,
                          const struct point_request *q);
/* `own` is the point that the holder could send, or NULL. False: the mirror cannot be asked now. */
bool past_relay_begin(struct replica *r, const struct point *own);
void past_relay_more(struct replica *r);
/* Returns whether a valid record or answer is for the spare. */
bool past_relay_takes(const struct replica *r, const struct session *s, const struct message *m);
void past_relay_pass_on(struct replica *r, const struct message *m);
void past_relay_step(struct replica *r);

#endif /* MIRROR_PROTOCOL_PAST_H */
