#include "overlaynet/names/lookup.h"

#include <string.h>

#include "base/check.h"

void server_silence_note_reply(struct server_silence *s, mono_ns now)
{
    s->misses = 0;
    s->since = now;
}

void server_silence_note_miss(struct server_silence *s, const struct dns_query *query,
                              mono_ns asked_at, mono_ns now)
{
    const bool is_repeated = s->misses > 0 && strcmp(s->name, query->name) == 0;

    if (server_silence_is_known(s) || asked_at < s->since + (is_repeated ? SILENCE_REPEAT_NS : 0))
        return;
    s->misses++;
    s->since = now;
    memcpy(s->name, query->name, sizeof(s->name));
}

bool server_silence_is_known(const struct server_silence *s)
{
    return s->misses >= SILENCE_MISSES;
}

void lookup_init(struct lookup *l, const struct resolv_conf *conf,
                 const struct server_silence *silences, size_t number, mono_ns now)
{
    const mono_ns patience = conf->timeout - MIN(LOOKUP_MARGIN_NS, conf->timeout / 4);

    CHECK(conf->server_count > 0);
    *l = (struct lookup){ .server_count = conf->server_count,
                          .head_start = MIN(LOOKUP_HEAD_START_NS, patience / conf->server_count),
                          .reply_due = now + patience,
                          .deadline = now + MAX(conf->timeout * conf->attempts, LOOKUP_NS_MIN) };
    for (size_t i = 0; i < l->server_count; i++) {
        l->servers[i].index = conf->rotates ? (number + i) % l->server_count : i;
        l->servers[i].is_silent = server_silence_is_known(&silences[l->servers[i].index]);
    }
}

void lookup_note(struct lookup *l, size_t server, enum dns_outcome outcome)
{
    CHECK(lookup_awaits(l, server));
    l->servers[server].outcome = outcome;
}

bool lookup_awaits(const struct lookup *l, size_t server)
{
    return l->servers[server].sends > 0 && l->servers[server].outcome == DNS_NO_REPLY;
}

/* Returns the number of servers if none has that outcome. */
static size_t first_with(const struct lookup *l, enum dns_outcome outcome)
{
    size_t i = 0;

    while (i < l->server_count && l->servers[i].outcome != outcome)
        i++;
    return i;
}

static bool may_be_overruled(const struct lookup *l, size_t replier, mono_ns now)
{
    for (size_t i = 0; i < replier && now < l->reply_due; i++)
        if (lookup_awaits(l, i) && !l->servers[i].is_silent)
            return true;
    return false;
}

static mono_ns next_send(const struct lookup *l, size_t server, mono_ns now)
{
    if (l->servers[server].sends > 0)
        return l->servers[server].sends == 1 && lookup_awaits(l, server)
                   ? l->servers[server].asked_at + LOOKUP_REPEAT_NS
                   : MONO_NEVER;
    if (server == 0 || l->servers[server - 1].outcome == DNS_FAILED)
        return now;
    return lookup_awaits(l, server - 1) ? l->servers[server - 1].asked_at + l->head_start
                                        : MONO_NEVER;
}

struct lookup_step lookup_next(struct lookup *l, mono_ns now)
{
    const size_t replier = MIN(first_with(l, DNS_FOUND), first_with(l, DNS_DENIED));
    mono_ns until = replier < l->server_count ? l->reply_due : l->deadline;

    if (replier < l->server_count && !may_be_overruled(l, replier, now))
        return (struct lookup_step){ .action = LOOKUP_ANSWER, .server = replier };
    if (now >= l->deadline || first_with(l, DNS_NO_REPLY) == l->server_count)
        return (struct lookup_step){ .action = LOOKUP_FAIL };
    for (size_t i = 0; i < replier; i++) {
        const mono_ns due = next_send(l, i, now);

        if (due <= now) {
            if (l->servers[i].sends++ == 0)
                l->servers[i].asked_at = now;
            return (struct lookup_step){ .action = LOOKUP_ASK, .server = i };
        }
        until = MIN(until, due);
    }
    return (struct lookup_step){ .action = LOOKUP_WAIT, .until = until };
}
