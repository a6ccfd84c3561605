/* Keeps the last revisions of a service, oldest first. */
#include "node/manager/orchestrator/revisions.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/utf8.h"

const struct revision *revision_find(const struct service *s, uint64_t number)
{
    for (size_t i = s->revisions.count; i-- > 0;)
        if (s->revisions.items[i].number == number)
            return &s->revisions.items[i];
    return NULL;
}

const struct revision *revision_present(const struct service *s)
{
    return revision_find(s, s->spec_version);
}

void revision_mend_text(char *text)
{
    while (!utf8_is_valid(slice_of_str(text)))
        text[strlen(text) - 1] = '\0';
}

/* --- Limits of the history. The last revision that converged is the last to be dropped. */

static const struct revision *last_done(const struct revision_list *all)
{
    for (size_t i = all->count; i-- > 0;)
        if (all->items[i].outcome == OUTCOME_DONE)
            return &all->items[i];
    return NULL;
}

/* Drops the oldest automatic revision (a rotation, or a change of routes), so that automatic
 * changes do not push the users' changes out. If there is none, drops the oldest revision. The
 * newest revision and the last that converged always stay. is_forgotten() in outcome.c relies on
 * this order. */
static void drop_one(struct revision_list *all)
{
    const struct revision *spared = last_done(all);
    size_t at = spared == &all->items[0] ? 1 : 0;

    for (size_t i = all->count - 1; i-- > 0;)
        if (&all->items[i] != spared &&
            (all->items[i].cause == REVISION_ROTATION || all->items[i].cause == REVISION_ROUTES))
            at = i;
    fields_deinit(&revision_type, &all->items[at]);
    all->count--;
    memmove(all->items + at, all->items + at + 1, (all->count - at) * sizeof(*all->items));
}

static void drop_specs(struct revision_list *all)
{
    const struct revision *spared = last_done(all);
    size_t room = REVISION_SPECS_LEN_MAX - (spared == NULL ? 0 : spared->spec.len);

    for (size_t i = all->count; i-- > 0;) {
        struct revision *r = &all->items[i];

        if (r == spared)
            continue;
        if (r->spec.len > room)
            bytes_clear(&r->spec);
        room -= r->spec.len;
    }
}

/* --- A change */

static int keep_spec(const struct service_spec *spec, struct revision *r)
{
    struct service_spec kept = *spec; /* borrows */
    struct buf bytes;
    int rc;

    buf_init(&bytes, REVISION_SPECS_LEN_MAX);
    kept.image_login = (struct bytes){ 0 }; /* a password that was replaced must not stay */
    rc = fields_encode(&service_spec_type, &kept, &bytes, &(struct errmsg){ "" });
    if (rc == 0)
        rc = bytes_set(&r->spec, buf_slice(&bytes));
    buf_deinit(&bytes);
    return rc == -ENOMEM ? rc : 0; /* a spec that is too large is not kept */
}

static int end_present(struct service *s, const struct change_outcome *v, enum revision_cause next)
{
    struct revision *r = revision_present(s) != NULL ? &s->revisions.items[s->revisions.count - 1]
                                                     : LIST_ADD(&s->revisions);
    bool is_open = v->state == OUTCOME_IN_PROGRESS || v->state == OUTCOME_AWAITING_PROMOTION;

    if (r == NULL)
        return -ENOMEM;
    r->number = s->spec_version;
    if (next == REVISION_REVERT || (next == REVISION_ROLLBACK && is_open))
        r->outcome = OUTCOME_ROLLED_BACK;
    else if (v->state == OUTCOME_ROLLED_BACK)
        /* This revision is itself an automatic rollback. "Rolled back" is the outcome of the
         * revision that it has undone, and means that this revision has succeeded. */
        r->outcome = OUTCOME_DONE;
    else
        r->outcome = is_open ? OUTCOME_REPLACED : v->state;
    if (!is_open && r->outcome != OUTCOME_DONE && str_set(&r->reason, v->reason) < 0)
        return -ENOMEM;
    return keep_spec(&s->spec, r);
}

int revision_begin(struct service *s, const struct change_outcome *before,
                   struct revision_start start)
{
    char author[REVISION_AUTHOR_LEN_MAX + 1];
    struct revision *r;

    if (before != NULL && end_present(s, before, start.cause) < 0)
        return -ENOMEM;
    while (s->revisions.count >= REVISIONS_MAX)
        drop_one(&s->revisions);
    drop_specs(&s->revisions);
    r = LIST_ADD(&s->revisions);
    if (r == NULL)
        return -ENOMEM;
    s->spec_version++;
    s->spec_since = s->version.index + 1;
    *r = (struct revision){ .number = s->spec_version,
                            .made_at = start.at,
                            .cause = start.cause,
                            .carries_on = start.carries_on };
    (void)snprintf(author, sizeof(author), "%s", str_or_empty(start.author));
    revision_mend_text(author);
    return str_set(&r->author, author);
}

int revision_spec(const struct service *s, uint64_t number, struct service_spec *out)
{
    const struct revision *r = revision_find(s, number);
    int rc;

    if (number == s->spec_version) {
        rc = fields_copy(&service_spec_type, &s->spec, out);
        if (rc == 0)
            bytes_clear(&out->image_login);
        return rc;
    }
    if (r == NULL || r->spec.len == 0)
        return ERR_NOT_FOUND;
    rc = fields_decode(&service_spec_type, bytes_slice(&r->spec), out, &(struct errmsg){ "" });
    return rc == 0 || rc == -ENOMEM ? rc : ERR_NOT_FOUND;
}
