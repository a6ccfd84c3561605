/* Turns the events that the observer has found into notices of the history. */
#include "node/manager/history/step.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/invariant.h"
#include "base/unconst.h"
#include "base/utf8.h"

/* `last` is the newest notice of the same code and subject, or NULL. */
static void check_invariants(const struct event *e, const struct notice *last)
{
    bool begins = strcmp(e->kind, NOTICE_BEGAN) == 0, ends = strcmp(e->kind, NOTICE_ENDED) == 0;
    bool is_incident = strcmp(e->kind, NOTICE_INCIDENT) == 0;

    if (!DCHECK_IS_ON)
        return;
    /* An open finding begins again only with a higher severity, or for the people who have not got it. */
    CHECK(IMPLIES(begins && notice_is(last, NOTICE_BEGAN),
                  e->mark > last->mark || (last->memo.is_symptom && e->audience == TO_PEOPLE)));
    CHECK(IMPLIES(ends, notice_is(last, NOTICE_BEGAN)));
    CHECK(IMPLIES(strcmp(e->kind, NOTICE_OPERATION) == 0 && last != NULL, e->mark != last->mark));
    CHECK(IMPLIES(is_incident && last != NULL && last->memo.since == e->memo.since,
                  e->mark > last->mark));
}

static bool receives(const struct receiver *r, enum audience audience)
{
    return r->format != RECEIVER_HEARTBEAT &&
           (audience & (r->format == RECEIVER_WEBHOOK ? TO_PROGRAMS : TO_PEOPLE)) != 0;
}

/* Returns the ID for a new notice. A leader that is cut off and its successor may both record
 * the same notice. So the ID is derived from the event and from the previous notice, where
 * possible: the two notices then merge, and receivers get only one. */
static struct id id_for(const struct step *s, const struct event *e, const struct notice *last)
{
    const struct notice_list *all = &s->o->history->notices;
    bool is_unique = e->audience != TO_NOBODY && e->merges_ns == 0;
    uint8_t random[ID_RANDOM_LEN];
    char text[256];
    struct id id;

    /* A first notice has no predecessor to derive its ID from. Including the day keeps it from
     * repeating the ID of an earlier first notice, which has expired. */
    (void)snprintf(text, sizeof(text), "%s %s %s %s %" PRId64 " %" PRId64, e->kind, e->code,
                   e->subject.text, last == NULL ? "" : last->id.text, e->mark,
                   last == NULL ? s->seen->now / HOURS(24) : 0);
    id = notice_subject(&store_the_cluster(s->seen->store)->id, text);
    for (size_t i = 0; is_unique && i < all->count; i++)
        is_unique = !id_equal(&all->items[i].id, &id);
    /* A full history may have dropped such an earlier first notice on the same day, so a random
     * ID is used then. */
    if (is_unique && (last != NULL || all->count < NOTICES_MAX))
        return id;
    prng_bytes(&s->o->random, random, sizeof(random));
    return id_from_random(random);
}

void step_record(const struct step *s, struct event *e)
{
    const struct receiver_list *receivers = &store_the_cluster(s->seen->store)->receivers;
    struct history *h = s->o->history;
    const struct notice *last = history_newest(h, e->code, &e->subject);
    uint64_t owed[RECEIVERS_MAX];
    struct notice n = { .at = e->at,
                        .kind = unconst(e->kind),
                        .code = unconst(e->code),
                        .subject = e->subject,
                        .severity = unconst(enum_text(&finding_severity_names, (int)e->severity)),
                        .message = e->message.text,
                        .remedy = e->remedy.text,
                        .count = MAX(e->count, 1u),
                        .last_at = e->at,
                        .mark = e->mark,
                        .owed.items = owed,
                        .memo = e->memo };

    check_invariants(e, last);
    utf8_repair(n.remedy);
    utf8_repair(n.message);
    n.id = id_for(s, e, last);
    /* The new notice must sort after all known notices, even if this manager's clock is behind. */
    n.order = MAX((uint64_t)MAX(s->seen->now, 0),
                  h->notices.count == 0 ? 0 : h->notices.items[h->notices.count - 1].order + 1);
    for (size_t i = 0; i < receivers->count; i++)
        if (receives(&receivers->items[i], e->audience))
            owed[n.owed.count++] = receivers->items[i].number;
    /* Reusing the ID updates the previous notice. Otherwise a frequent event, such as a task that
     * keeps crashing, would push everything else out of the history. */
    if (last != NULL && e->merges_ns != 0 && last->at > e->at - e->merges_ns &&
        strcmp(last->severity, n.severity) == 0) {
        n.id = last->id;
        n.count += last->count;
    }
    IGNORE(history_merge(h, &n)); /* out of memory: the next step finds the event again */
}

bool step_has_passed(const struct step *s, wall_ns from, int64_t length)
{
    const wall_ns latest = s->seen->now - length;

    if (from > latest && from <= latest + (int64_t)OBSERVER_PAUSE_MAX_NS)
        s->o->is_waiting = true;
    return from <= latest;
}
