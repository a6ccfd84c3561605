/* node/daemon/notify/answer.h - Reads what a receiver's server answers, and judges the delivery. Pure. */
#ifndef NODE_DAEMON_NOTIFY_ANSWER_H
#define NODE_DAEMON_NOTIFY_ANSWER_H

#include "base/outside.h"
#include "node/shared/object/receiver.h"

struct delivery_report {
    struct outside_result result;
    /* "" after a success. It is printable, and has nothing of the receiver's URL or addresses. */
    char why[OUTSIDE_WORDS_MAX + 120];
};

struct answer {      /* starts as zeros */
    long status;     /* the last one; 0: none */
    char text[2048]; /* the beginning of the body, or of a mail server's last reply */
    size_t len;
    mono_ns retry_after;

    /* Of mail */
    bool is_continued; /* the reply has more lines */
    bool wants_data;   /* the server has asked for the message */
    bool is_final;     /* it has replied to the message */
};

void answer_take_header(struct answer *a, struct slice line, wall_ns now);
void answer_take_body(struct answer *a, struct slice bytes);
void answer_take_reply(struct answer *a, struct slice line); /* of a mail server */

/* `silence` and `cause` say why the call has ended, and count only if the answer does not. */
struct delivery_report answer_judge(const struct answer *a, const struct receiver *to,
                                    enum outside_silence silence, const char *cause);

#endif /* NODE_DAEMON_NOTIFY_ANSWER_H */
