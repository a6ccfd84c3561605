/* overlaynet/names/lookup.h - Decides for one forwarded query when to ask which name server, and
 * whose reply the container gets. Pure.
 *
 * A container has the host's timeout, but only one server: this node. So a lookup must reach all
 * of the host's servers within the time that the host gives to one of them.
 *
 *   - Servers are asked in their order. The next one is asked as soon as the last has failed, or
 *     after a head start. Those that were asked before may still reply.
 *   - A reply waits for the servers before it, as the host would: a company's slow server knows names
 *     that a public one denies, or has other addresses for. It does not wait for a server that is
 *     known to be silent, and it reaches the container just before the container's timeout. */
#ifndef OVERLAYNET_NAMES_LOOKUP_H
#define OVERLAYNET_NAMES_LOOKUP_H

#include "overlaynet/names/dns_message.h"
#include "overlaynet/names/resolv_conf.h"

#define LOOKUP_HEAD_START_NS (400 * NS_PER_MS) /* less if there are many servers */
#define LOOKUP_REPEAT_NS     (2 * NS_PER_S)    /* then a server is asked a second time */
#define LOOKUP_MARGIN_NS     (500 * NS_PER_MS) /* before the timeout; less if that is short */
#define LOOKUP_NS_MIN        (6 * NS_PER_S)    /* a container may wait longer than its host */

#define SILENCE_MISSES    3
#define SILENCE_REPEAT_NS (30 * NS_PER_S) /* then the same name counts as a further miss */

/* What earlier lookups have shown of a server; zeroed at first. A sound server leaves some names
 * unanswered, and clients ask for such a name several times at once and in a row. So a server is
 * silent only after SILENCE_MISSES, each of a lookup that began after the previous miss or reply. */
struct server_silence {
    unsigned misses;
    mono_ns since;                /* the last reply, or the last miss that counted */
    char name[DNS_NAME_TEXT_MAX]; /* of that miss */
};

void server_silence_note_reply(struct server_silence *s, mono_ns now);
void server_silence_note_miss(struct server_silence *s, const struct dns_query *query,
                              mono_ns asked_at, mono_ns now);
bool server_silence_is_known(const struct server_silence *s);

struct lookup {
    struct {
        size_t index; /* in the resolv_conf */
        unsigned sends;
        mono_ns asked_at;
        enum dns_outcome outcome;
        bool is_silent;
    } servers[NAME_SERVERS_MAX]; /* in the order of asking; `server` below is a place here */
    size_t server_count;
    mono_ns head_start;
    mono_ns reply_due, deadline;
};

/* `silences` has an entry for each server of `conf`. `number` counts the lookups. */
void lookup_init(struct lookup *l, const struct resolv_conf *conf,
                 const struct server_silence *silences, size_t number, mono_ns now);

/* Notes what a server has replied; DNS_FAILED also if it cannot be reached. */
void lookup_note(struct lookup *l, size_t server, enum dns_outcome outcome);

struct lookup_step {
    enum lookup_action {
        LOOKUP_ASK,    /* send the query to `server`, and call again */
        LOOKUP_WAIT,   /* call again at `until`, or after lookup_note() */
        LOOKUP_ANSWER, /* with the reply of `server` */
        LOOKUP_FAIL
    } action;
    size_t server;
    mono_ns until;
};

struct lookup_step lookup_next(struct lookup *l, mono_ns now);

/* Whether the server was asked, and has not replied. */
bool lookup_awaits(const struct lookup *l, size_t server);

#endif /* OVERLAYNET_NAMES_LOOKUP_H */
