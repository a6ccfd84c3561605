/* Decides when each tag is checked. */
#include <errno.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/outside.h"
#include "node/manager/images/follow/impl.h"
#include "node/manager/orchestrator/kept_volumes.h"

#define BATCH_LEN_MAX (256 * KIB) /* of the statuses in one log entry */
#define HOLD_MAX_S    (OUTSIDE_WAIT_MAX_NS / NS_PER_S)

void follower_init(struct follower *f, uint64_t seed)
{
    *f = (struct follower){ 0 };
    omap_init(&f->tags);
    prng_init(&f->jitter, seed);
}

static void forget_services(struct follower *f)
{
    for (const struct omap_node *n = omap_first(&f->tags); n != NULL; n = omap_next(n)) {
        struct followed_tag *t = omap_value(n);

        t->interval = 0;
        t->needs_volumes = t->is_awaited = t->is_news = false;
    }
}

static void drop_unused(struct follower *f)
{
    for (const struct omap_node *n = omap_first(&f->tags), *next; n != NULL; n = next) {
        struct followed_tag *t = omap_value(n);

        next = omap_next(n);
        if (t->interval != 0 || t->is_being_checked)
            continue;
        str_list_clear(&t->volumes);
        free(omap_remove(&f->tags, omap_key(n)));
    }
}

void follower_clear(struct follower *f)
{
    forget_services(f);
    drop_unused(f);
}

static bool share_registry(const struct followed_tag *a, const struct followed_tag *b)
{
    return slice_equal(reference_registry(a->name), reference_registry(b->name));
}

/* NULL: no memory. */
static struct followed_tag *find_or_add(struct follower *f, const char *name, struct slice login)
{
    uint8_t bytes[crypto_generichash_BYTES + REFERENCE_TEXT_MAX];
    const struct slice key = slice_of(bytes, crypto_generichash_BYTES + strlen(name));
    struct followed_tag *t;

    (void)crypto_generichash(bytes, crypto_generichash_BYTES, login.ptr, login.len, NULL, 0);
    memcpy(bytes + crypto_generichash_BYTES, name, strlen(name) + 1);
    t = omap_get(&f->tags, key);
    if (t != NULL)
        return t;
    t = calloc(1, sizeof(*t));
    if (t == NULL || omap_set(&f->tags, key, t) < 0) {
        free(t);
        return NULL;
    }
    memcpy(t->name, name, strlen(name) + 1);
    for (const struct omap_node *n = omap_first(&f->tags); n != NULL; n = omap_next(n)) {
        const struct followed_tag *other = omap_value(n);

        if (other->held_until > t->held_until && share_registry(t, other))
            t->held_until = other->held_until;
    }
    return t;
}

/* A request for later has taken the place of one that was due, perhaps before any pass saw that. */
static wall_ns last_refresh(const struct follow_status *status, wall_ns now)
{
    return status->refresh_at - (status->refresh_at > now ? (int64_t)FOLLOW_GAP_NS : 0);
}

/* *len counts the bytes in a->out. */
static int visit(struct follower *f, struct admit *a, const struct service *s, mono_ns now,
                 size_t *len)
{
    size_t count = a->out->changes.count;
    struct follow_rule rule;
    struct followed_tag *t;
    int rc;

    if (!follow_is_wanted(&s->spec) || follow_read(&s->spec, &rule, a->err) < 0)
        return 0; /* it was stored without a check; `service why` tells */
    t = find_or_add(f, rule.tag, bytes_slice(&s->spec.image_login));
    if (t == NULL)
        return -ENOMEM;
    t->service = s->id;
    t->spec_version = s->spec_version;
    t->needs_volumes |= kept_volumes_need_paths(a->store, s, &s->spec);
    if (t->interval == 0 || (mono_ns)rule.interval < t->interval)
        t->interval = (mono_ns)rule.interval;
    if (s->follow != NULL)
        t->refresh_at = MAX(t->refresh_at, last_refresh(s->follow, a->wall));
    if (*len >= BATCH_LEN_MAX || t->ended_at == 0 || t->is_being_checked)
        return 0;
    rc = follow_decide(a, s, t, now);
    if (a->out->changes.count > count)
        *len += rc == 1 ? BATCH_LEN_MAX : a->out->changes.items[count].object.len;
    return MIN(rc, 0);
}

int follower_pass(struct follower *f, struct admit *a, mono_ns now)
{
    struct store_iter it;
    size_t len = 0;
    int rc = 0;

    a->author = FOLLOW_AUTHOR;
    forget_services(f);
    STORE_EACH (&it, a->store, OBJECT_SERVICE, struct service, s)
        if (rc == 0)
            rc = visit(f, a, s, now, &len);
    drop_unused(f);
    return rc;
}

static mono_ns due_at(const struct followed_tag *t)
{
    mono_ns wait = t->interval;

    if (t->ended_at == 0 || t->refresh_at != t->refreshed_for)
        return MAX(t->ended_at, t->held_until);
    if (t->failures > 0)
        wait = follow_back_off(wait, t->failures);
    else if (t->is_awaited)
        wait = MIN(wait, FOLLOW_GAP_NS);
    return MAX(t->ended_at + wait / 100 * t->percent, t->held_until);
}

static bool is_registry_busy(const struct follower *f, const struct followed_tag *t)
{
    for (size_t i = 0; i < FOLLOW_CHECKS_MAX; i++)
        if (f->checks[i].tag != NULL && share_registry(f->checks[i].tag, t))
            return true;
    return false;
}

/* NULL: the service has changed since the pass, and its login may be for another registry. */
static const struct bytes *login_of(const struct store *store, const struct followed_tag *t)
{
    const struct service *s = store_service(store, &t->service);

    return s != NULL && s->spec_version == t->spec_version ? &s->spec.image_login : NULL;
}

struct tag_check *follower_begin_check(struct follower *f, const struct store *s, mono_ns now)
{
    struct followed_tag *first = NULL;
    struct tag_check *slot = NULL;
    const struct bytes *login;

    for (size_t i = 0; i < FOLLOW_CHECKS_MAX; i++)
        if (f->checks[i].tag == NULL)
            slot = &f->checks[i];
    for (const struct omap_node *n = omap_first(&f->tags); n != NULL; n = omap_next(n)) {
        struct followed_tag *t = omap_value(n);

        if (!t->is_news && (first == NULL ? due_at(t) <= now : due_at(t) < due_at(first)) &&
            !is_registry_busy(f, t) && login_of(s, t) != NULL)
            first = t;
    }
    if (slot == NULL || first == NULL || (login = login_of(s, first)) == NULL)
        return NULL;
    first->is_being_checked = true;
    first->index = store_applied(s);
    first->refreshed_for = first->refresh_at;
    *slot = (struct tag_check){ first, first->name, bytes_slice(login),
                                first->needs_volumes ? first->described.text : NULL };
    return slot;
}

/* Caches `volumes`, the VOLUME paths of the image that the tag now refers to. Returns false if out
 * of memory. */
static bool note_volumes(struct followed_tag *t, const struct str_list *volumes)
{
    if (strcmp(t->described.text, t->digest.text) == 0)
        return true;
    str_list_clear(&t->volumes);
    t->described = (struct digest){ "" };
    for (size_t i = 0; volumes != NULL && i < volumes->count; i++)
        if (str_list_append(&t->volumes, volumes->items[i]) < 0)
            return false;
    if (volumes != NULL)
        t->described = t->digest;
    return true;
}

void follower_end_check(struct follower *f, struct tag_check *check, struct tag_answer answer,
                        mono_ns now)
{
    struct followed_tag *t = check->tag;
    bool is_good = digest_parse(slice_of_str(str_or_empty(answer.digest)), &t->digest) == 0 &&
                   note_volumes(t, answer.volumes);

    *check = (struct tag_check){ 0 };
    t->is_being_checked = t->is_refused = false;
    t->is_news = true;
    t->ended_at = now;
    t->percent = (unsigned)prng_range(&f->jitter, 100, 110);
    t->failures = is_good ? 0 : t->failures + 1;
    (void)snprintf(t->error, sizeof(t->error), "%s", str_or_empty(answer.error));
    for (const struct omap_node *n = omap_first(&f->tags); n != NULL; n = omap_next(n)) {
        struct followed_tag *other = omap_value(n);

        if (answer.retry_after_s > 0 && share_registry(t, other))
            other->held_until = now + MIN(answer.retry_after_s, HOLD_MAX_S) * NS_PER_S;
    }
}

/* However often the webhook is called, it costs one log entry and one check in FOLLOW_GAP_NS. */
int admit_follow_refresh(struct admit *a, const struct service *s, wall_ns *out_at)
{
    struct follow_status status = s->follow != NULL ? *s->follow : (struct follow_status){ 0 };
    struct service next = *s; /* both borrow */
    const int64_t gap = (int64_t)FOLLOW_GAP_NS;

    if (!follow_is_wanted(&s->spec))
        return errmsg_set(a->err, ERR_CONFLICT,
                          "service %s does not follow its tag; update it with --follow",
                          s->spec.name);
    *out_at = status.refresh_at;
    if (status.refresh_at > a->wall && status.refresh_at <= a->wall + gap)
        return 0;
    *out_at = status.refresh_at = MAX(a->wall, MIN(status.refresh_at, a->wall) + gap);
    next.follow = &status;
    return transaction_update(a->out, OBJECT_SERVICE, service_object(&next));
}
