/* node/daemon/member/member_own_images.c - Reports this node's images to the managers, and fetches
 * the images that the leader wants this node to keep.
 *
 * Whenever the local images change, the node lists them, and reports the list if it has changed. If
 * a wanted image is missing, the node fetches it, tags it if the leader asks for that, and lists
 * the images again. It fetches one image at a time.
 *
 * This module saves no state, because the wanted images are part of the assignment that the
 * managers send to the node. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/collections/omap_records.h"
#include "base/err.h"
#include "base/log.h"
#include "base/time/backoff.h"
#include "base/utf8.h"
#include "node/daemon/member/member_impl.h"
#include "node/manager/storage/takeover/takeover.h"
#include "node/worker/agent/image_report.h"

#define RESOLVED_MAX 256
#define RETRY_NS     NS_PER_S
#define RETRY_NS_MAX (300 * NS_PER_S)
/* The node tells the managers that it cannot fetch an image only after this many failures in a row.
 * A single failure may be just a brief network outage. */
#define FAILURES_TO_REPORT 3

struct image_call {
    struct member *member; /* NULL if own_images_close() ran during the call */
    struct image_report report;
    char reference[KEPT_IMAGE_LEN_MAX + 1];
};

struct retry {
    char reference[KEPT_IMAGE_LEN_MAX + 1];
    uint64_t failures;
    mono_ns at;
    char message[IMAGE_FAILURE_LEN_MAX + 1];
};

static struct image_call *call_new(struct member *m)
{
    struct image_call *c = calloc(1, sizeof(*c));

    if (c != NULL)
        c->member = m;
    return c;
}

static bool lists(const struct member *m, uint64_t key)
{
    return node_image_find(&m->description.images, key) != NULL;
}

/* Returns whether this node still has to fetch or tag the image `kept`. Tagging is needed only if
 * the leader asks for it (`takes_tag`) and no local image has the tag. A tag is never taken away
 * from another image. */
static bool is_lacking(const struct member *m, const struct kept_image *kept)
{
    return !lists(m, image_key(kept->reference)) ||
           (kept->takes_tag && !lists(m, image_tag_key(kept->reference)));
}

/* --- Listing */

static int add_failures(const struct member *m, struct node_images *out)
{
    for (const struct omap_node *e = omap_first(&m->own_images.retries); e != NULL;
         e = omap_next(e)) {
        const struct retry *retry = omap_value(e);
        struct image_failure *f;

        if (retry->failures < FAILURES_TO_REPORT || out->failures.count == IMAGE_FAILURES_MAX)
            continue;
        f = LIST_ADD(&out->failures);
        if (f == NULL || str_set(&f->message, retry->message) < 0)
            return -ENOMEM;
        f->key = image_key(retry->reference);
    }
    return 0;
}

static int describe(struct member *m, struct image_report *r)
{
    const struct node_images before = m->description.images;
    int rc = image_report_finish(r);

    for (size_t i = 0; rc == 0 && i < m->own_images.resolved.count; i++)
        rc = image_keys_add(&r->images.in_registry, m->own_images.resolved.items[i]);
    if (rc == 0)
        rc = add_failures(m, &r->images);
    if (rc < 0 || fields_equal(&node_images_type, &before, &r->images))
        return rc;
    m->description.images = r->images;
    r->images = before;
    traffic_describe(m);
    return 0;
}

static void on_image(void *owner, const struct image_info *image)
{
    struct image_call *c = owner;

    if (c->member != NULL)
        image_report_add(&c->report, image, &c->member->record.kept_images);
}

static void fetch_next(struct member *m);

static void on_listed(void *owner, int err, UNUSED const char *message)
{
    struct image_call *c = owner;
    struct member *m = c->member;

    if (m != NULL) {
        m->own_images.listing = NULL;
        if (err < 0 || describe(m, &c->report) < 0)
            m->own_images.is_outdated = true; /* the next tick tries again */
        else
            fetch_next(m);
    }
    image_report_deinit(&c->report);
    free(c);
}

static bool is_outdated(const struct member *m)
{
    return m->own_images.is_outdated ||
           m->own_images.generation != runtime_image_generation(m->cfg.runtime);
}

static void list(struct member *m)
{
    struct own_images *own = &m->own_images;

    own->listing = call_new(m);
    if (own->listing == NULL)
        return;
    own->is_outdated = false;
    own->generation = runtime_image_generation(m->cfg.runtime);
    runtime_image_list(m->cfg.runtime, on_image, on_listed, own->listing);
}

/* --- Fetching */

/* Records an attempt to fetch an image, and delays the next one. Every attempt is added to
 * `failures`, whatever its result. Otherwise, a fetch that reports success but leaves no image
 * would be repeated in a tight loop. */
static void note_attempt(struct member *m, const char *reference, int err, const char *message)
{
    struct retry *retry =
        omap_open_record(&m->own_images.retries, slice_of_str(reference), sizeof(*retry));

    if (retry == NULL)
        return;
    retry->failures++;
    retry->at = uv_hrtime() + backoff_doubling(RETRY_NS, RETRY_NS_MAX, retry->failures);
    /* Once a failure has been reported to the managers, do not update its text, because each update
     * would cost an entry in the Raft log. */
    if (retry->failures > FAILURES_TO_REPORT)
        return;
    (void)snprintf(retry->reference, sizeof(retry->reference), "%s", reference);
    (void)snprintf(retry->message, sizeof(retry->message), "%s",
                   err == 0 ? "the image is still missing after a successful download"
                            : str_or(message, err_text(err)));
    utf8_repair(retry->message);
    if (retry->failures == FAILURES_TO_REPORT)
        log_warn("images", "cannot keep a copy of image %s: %s", reference, retry->message);
}

static void on_fetched(void *owner, int err, const char *message)
{
    struct image_call *c = owner;
    struct member *m = c->member;

    if (m != NULL) {
        m->own_images.fetching = NULL;
        note_attempt(m, c->reference, err, message);
        m->own_images.is_outdated = true;
        own_images_turn(m);
    }
    free(c);
}

static void on_tagged(void *owner, int err, const char *message,
                      UNUSED const struct image_info *image)
{
    on_fetched(owner, err, message);
}

/* Tags the fetched image, without recording when. If a tag names different images on different
 * nodes, the cluster uses the image that was tagged last. With a timestamp, this automatic tag
 * could therefore win over one that a user has set. */
static void tag(struct member *m, struct image_call *c)
{
    const char *digest = strchr(c->reference, '@');
    char name[sizeof(c->reference)];

    (void)snprintf(name, sizeof(name), "%.*s", (int)(digest - c->reference), c->reference);
    runtime_image_register(m->cfg.runtime, name, digest + 1, NULL, on_tagged, c);
}

static void forget_retries(struct member *m)
{
    for (const struct omap_node *e = omap_first(&m->own_images.retries); e != NULL;) {
        struct retry *retry = omap_value(e);
        const struct kept_image *kept = kept_image_find(&m->record.kept_images, retry->reference);

        e = omap_next(e);
        if (kept != NULL && is_lacking(m, kept))
            continue;
        m->own_images.is_outdated |= retry->failures >= FAILURES_TO_REPORT;
        free(omap_remove(&m->own_images.retries, slice_of_str(retry->reference)));
    }
}

static void fetch_next(struct member *m)
{
    struct own_images *own = &m->own_images;

    if (own->fetching != NULL || is_outdated(m))
        return;
    forget_retries(m);
    for (size_t i = 0; i < m->record.kept_images.count; i++) {
        const struct kept_image *kept = &m->record.kept_images.items[i];
        const struct retry *retry = omap_get(&own->retries, slice_of_str(kept->reference));

        if (!is_lacking(m, kept) || (retry != NULL && uv_hrtime() < retry->at))
            continue;
        own->fetching = call_new(m);
        if (own->fetching == NULL)
            return;
        (void)snprintf(own->fetching->reference, sizeof(own->fetching->reference), "%s",
                       kept->reference);
        if (lists(m, image_key(kept->reference)) && strchr(kept->reference, '@') != NULL)
            tag(m, own->fetching);
        else
            images_fetch(m->images, kept->reference, NULL, NULL, on_fetched, own->fetching);
        return;
    }
}

bool own_images_take_tags(struct member *m)
{
    enum takeover_tag tags[NODE_IMAGES_MAX];
    bool has_all = true;

    takeover_choose_tags(&m->record.kept_images, &m->description.images, tags);
    for (size_t i = 0; i < m->record.kept_images.count; i++) {
        m->record.kept_images.items[i].takes_tag = tags[i] == TAKEOVER_TAG_GIVEN;
        has_all = has_all && tags[i] != TAKEOVER_TAG_GIVEN;
    }
    own_images_turn(m);
    return has_all && m->own_images.listing == NULL;
}

/* --- Life */

void own_images_turn(struct member *m)
{
    if (!m->own_images.is_open || m->own_images.listing != NULL)
        return;
    if (is_outdated(m))
        list(m);
    else
        fetch_next(m);
}

void own_images_on_registry_answer(void *member, const char *image)
{
    struct member *m = member;
    struct u64_list *resolved = &m->own_images.resolved;
    const uint64_t key = image_registry_key(image);

    if (!m->own_images.is_open || image_keys_have(resolved, key))
        return;
    if (resolved->count == RESOLVED_MAX)
        memmove(resolved->items, resolved->items + 1, --resolved->count * sizeof(key));
    /* If memory runs out, the node merely fails to report that a registry has the image. */
    IGNORE(image_keys_add(resolved, key));
    m->own_images.is_outdated = true;
    own_images_turn(m);
}

void own_images_open(struct member *m)
{
    m->own_images.is_open = m->own_images.is_outdated = true;
    m->description.images.listing = IMAGES_PENDING;
    own_images_turn(m);
}

void own_images_close(struct member *m)
{
    struct own_images *own = &m->own_images;

    if (own->listing != NULL)
        own->listing->member = NULL;
    if (own->fetching != NULL)
        own->fetching->member = NULL;
    free(own->resolved.items);
    omap_free_records(&own->retries);
    *own = (struct own_images){ .is_open = false };
}
