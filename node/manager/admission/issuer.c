/* Admits the issuer's settings and keys, and the services that ask for its tokens. */
#include "node/manager/admission/issuer.h"

#include <ctype.h>
#include <string.h>

#include "base/err.h"
#include "base/text/scan.h"
#include "node/manager/admission/impl.h"
#include "node/shared/object/audience.h"
#include "node/shared/oidc/issuer.h"
#include "runtime/spec/names.h"

/* `changed` is borrowed; NULL removes the issuer. */
static int store_issuer(struct admit *a, struct issuer *changed)
{
    const struct cluster *c = store_the_cluster(a->store);
    struct cluster copy; /* borrows */

    if (c == NULL)
        return refuse(a, ERR_UNAVAILABLE, "the cluster is not initialised yet");
    copy = *c;
    copy.issuer = changed;
    return transaction_update(a->out, OBJECT_CLUSTER, cluster_object(&copy));
}

/* Verifiers compare it as text, and append paths to it. */
static bool is_issuer_url(struct slice url)
{
    if (!slice_strip(&url, "https://") || url.len == 0)
        return false;
    for (size_t i = 0; i < url.len; i++)
        if (!isalnum(url.ptr[i]) && strchr("-._~:/[]%", url.ptr[i]) == NULL)
            return false;
    return url.ptr[0] != '/' && url.ptr[url.len - 1] != '/';
}

int admit_issuer_enable(struct admit *a, const struct issuer *asked, const struct issuer_key *fresh)
{
    struct issuer_key first = *fresh; /* both borrow */
    struct issuer changed = { .lifetime = ISSUER_LIFETIME_MAX_NS, .keys = { &first, 1 } };

    if (issuer_of(a->store) != NULL)
        changed = *issuer_of(a->store);
    changed.url = asked->url;
    if (asked->lifetime != 0)
        changed.lifetime = asked->lifetime;
    if (!is_issuer_url(slice_of_str(changed.url)))
        return refuse(
            a, ERR_INVALID,
            "the issuer's URL must be https://HOST[/PATH], without a query or a final slash");
    if (changed.lifetime < ISSUER_LIFETIME_MIN_NS || changed.lifetime > ISSUER_LIFETIME_MAX_NS)
        return refuse(a, ERR_INVALID, "the lifetime of a token must be from 10s to 1h");
    return store_issuer(a, &changed);
}

/* An update may still roll back after its last old task has stopped. */
static bool old_spec_needs_tokens(const struct store *store, const struct service *s)
{
    struct store_iter it;

    STORE_EACH_OF_SERVICE (&it, store, &s->id, t)
        if (tokens_are_granted(t, &t->node_id))
            return true;
    return s->update_status != NULL && s->update_status->state == UPDATE_UPDATING &&
           s->previous_spec != NULL && tokens_are_wanted(&s->previous_spec->task);
}

int admit_issuer_disable(struct admit *a)
{
    struct store_iter it;

    STORE_EACH (&it, a->store, OBJECT_SERVICE, struct service, s) {
        if (tokens_are_wanted(&s->spec.task))
            return refuse(a, ERR_IN_USE,
                          "service %s uses task identity; first run `shoal service update "
                          "--identity-rm NAME %s`",
                          s->spec.name, s->spec.name);
        if (old_spec_needs_tokens(a->store, s))
            return refuse(a, ERR_IN_USE,
                          "service %s uses task identity until its update is complete; see `shoal "
                          "service why %s`",
                          s->spec.name, s->spec.name);
    }
    return store_issuer(a, NULL);
}

/* --- Rotation */

/* Borrows from the store. */
struct key_change {
    struct issuer issuer;
    struct issuer_key keys[ISSUER_KEYS_MAX]; /* those that are still needed */
    bool has_next;
};

static int read_keys(struct admit *a, struct key_change *out)
{
    const struct issuer *stored = issuer_of(a->store);
    size_t count = 0;

    if (stored == NULL)
        return refuse(a, ERR_NOT_FOUND, ISSUER_IS_OFF);
    for (size_t i = 0; i < stored->keys.count; i++)
        if (issuer_key_is_needed(&stored->keys.items[i], a->wall))
            out->keys[count++] = stored->keys.items[i];
    out->issuer = *stored;
    out->issuer.keys = (struct issuer_key_list){ out->keys, count };
    out->has_next = count > 1 && out->keys[count - 2].secret_key.len > 0;
    return 0;
}

int admit_issuer_rotate(struct admit *a, const struct issuer_key *fresh)
{
    struct key_change c = { 0 };
    int rc = read_keys(a, &c);

    if (rc < 0)
        return rc;
    if (c.has_next)
        return refuse(a, ERR_CONFLICT,
                      "a rotation is in progress; publish `shoal identity keys`, then run `shoal "
                      "identity rotate --finish`");
    if (c.issuer.keys.count == ISSUER_KEYS_MAX)
        return refuse(
            a, ERR_CONFLICT,
            "%d keys may still have valid tokens, which is the limit; try again in 65 minutes",
            ISSUER_KEYS_MAX);
    c.keys[c.issuer.keys.count++] = *fresh;
    return store_issuer(a, &c.issuer);
}

int admit_issuer_finish(struct admit *a)
{
    struct key_change c = { 0 };
    struct issuer_key *old;
    int rc = read_keys(a, &c);

    if (rc < 0)
        return rc;
    if (!c.has_next)
        return refuse(a, ERR_CONFLICT,
                      "no rotation is in progress; begin one with `shoal identity rotate`");
    old = &c.keys[c.issuer.keys.count - 2];
    old->secret_key = (struct bytes){ 0 };
    old->retired_at = a->wall;
    return store_issuer(a, &c.issuer);
}

/* --- Services */

static bool hides_tokens(const struct mount *m)
{
    char path[NORMAL_PATH_MAX];
    struct slice rest;

    if (!path_normalize_in_root(str_or_empty(m->target), PATH_RESOLVE_PARENTS, path))
        return false;
    rest = slice_of_str(path);
    return slice_strip(&rest, TOKENS_TARGET) && (rest.len == 0 || rest.ptr[0] == '/');
}

int admit_audiences(struct admit *a, const struct service_spec *spec)
{
    const struct mount_list *mounts = &spec->task.container->mounts;
    struct audiences all;
    int rc = audiences_read(&spec->task, &all, a->err);

    if (rc < 0 || all.count == 0)
        return rc;
    for (size_t i = 0; i < mounts->count; i++)
        if (hides_tokens(&mounts->items[i]))
            return refuse(
                a, ERR_INVALID,
                "mount %.200s: --identity needs that path for the task's tokens; remove the mount",
                mounts->items[i].target);
    return issuer_check_service(a->store, spec, a->err);
}
