/* node/worker/peer/images/images_resolve.c - Finds the digest that an image's reference means, by asking its
 * registry and, at the same time, all nodes.
 *
 *     the registry answers             its answer counts
 *     it fails                         the latest answer of the nodes counts, once all have answered
 *     it is silent for a short while   the same, if a node has the image and none has pulled it
 *     it is silent for its full time   it has failed
 *
 * A registry on the loopback address gets its full time: no firewall keeps it silent.
 *
 * If a worker's answer would replace the digest that a service has, all nodes are asked a second time:
 * whether they have pulled that digest. image_fallback.h decides whether the answer of the nodes comes
 * with the registry's error.
 *
 * registry_silence.h sets both times. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/attr.h"
#include "base/err.h"
#include "base/slice.h"
#include "base/text/reference.h"
#include "node/worker/peer/images/image_answer.h"
#include "node/worker/peer/images/image_fallback.h"
#include "node/worker/peer/images/images_impl.h"

struct resolution {
    struct list link;
    struct images *images; /* NULL: `done` was called */
    char reference[IMAGES_REFERENCE_MAX];
    char present[IMAGES_REFERENCE_MAX + IMAGES_DIGEST_MAX +
                 1];        /* name@digest of the service; or "" */
    bool is_asking_present; /* `nodes` and `has_own_answer` are about it */
    char registry[256];
    images_resolved done;
    images_keeper_found on_keeper; /* instead of `done`: images_find_keeper() */
    bool wants_source;
    void *owner;
    unsigned calls; /* that will come back, with this as their owner */

    bool is_registry_silent; /* it has not answered yet, or never will */
    struct registry_wait wait;
    struct image_fallback fallback;
    char registry_message[512];

    struct image_search nodes;
    bool has_own_answer;
    char own_digest[IMAGES_DIGEST_MAX + 1];
    struct image_answer best; /* `digest` is empty: none */
    struct id best_node;
};

/* --- Registries that do not answer */

/* "host:5000/a/b:1" names its registry; "a/b" means Docker's. */
static void registry_of(const char *reference, char *out, size_t cap)
{
    struct slice name = reference_registry(reference);

    (void)snprintf(out, cap, "%.*s", (int)MIN(name.len, cap), (const char *)name.ptr);
}

static bool is_loopback(const char *registry)
{
    return slice_equal(slice_of(registry, strcspn(registry, ":")), slice_of_str("localhost")) ||
           strncmp(registry, "[::1]", 5) == 0 ||
           (strncmp(registry, "127.", 4) == 0 &&
            registry[strspn(registry, "0123456789.:")] == '\0');
}

/* --- The end */

static void free_if_over(struct resolution *r)
{
    if (r->images != NULL || r->calls > 0)
        return;
    image_search_deinit(&r->nodes);
    fields_deinit(&image_answer_type, &r->best);
    free(r);
}

static void end(struct resolution *r, int err, const char *message,
                const struct distribution_info *info)
{
    struct images *im = r->images;

    list_remove(&r->link);
    r->images = NULL;
    images_run_timer(im);
    if (r->on_keeper != NULL)
        r->on_keeper(r->owner, err, (enum image_origin)r->best.origin);
    else
        r->done(r->owner, err, message, info);
    free_if_over(r);
}

/* "" for the usual case of a cluster without a registry: an image that this node has too. */
static void describe_best(const struct resolution *r, char *out, size_t cap)
{
    const struct images_config *cfg = &r->images->cfg;
    bool is_own = strcmp(r->own_digest, r->best.digest) == 0,
         is_usual = image_fallback_is_usual(&r->fallback);
    char source[360] = "this node";

    if (!is_own)
        (void)snprintf(source, sizeof(source), "node %.256s",
                       cfg->host_name(cfg->ctx, &r->best_node));
    if (!image_fallback_is_allowed(&r->fallback))
        (void)snprintf(out, cap, "%.400s; %s has the image with the digest %.80s",
                       r->registry_message, source, r->best.digest);
    else if (r->fallback.has_digest || (is_usual && is_own))
        out[0] = '\0';
    else if (is_usual)
        (void)snprintf(out, cap, "image %.300s: using the copy on %s", r->reference, source);
    else
        (void)snprintf(out, cap, "%.400s; using the image of %s", r->registry_message, source);
}

static int error_of(const struct resolution *r)
{
    return r->fallback.err == -EREMOTEIO ? ERR_UNAVAILABLE : r->fallback.err;
}

static void end_with_best(struct resolution *r)
{
    const char **platforms = calloc(r->best.platforms.count + 1, sizeof(*platforms));
    struct distribution_info info = { .digest = r->best.digest,
                                      .media_type = r->best.media_type,
                                      .size = r->best.size,
                                      .namer = r->best.namer,
                                      .is_unchecked = r->fallback.is_pulled &&
                                                      !r->fallback.has_digest &&
                                                      r->fallback.err != ERR_NOT_FOUND &&
                                                      r->best.origin != IMAGE_LOCAL,
                                      .platforms = platforms,
                                      .volumes = r->best.knows_volumes ? &r->best.volumes : NULL };
    char text[900];

    if (platforms == NULL) {
        end(r, -ENOMEM, "out of memory", NULL);
        return;
    }
    for (size_t i = 0; i < r->best.platforms.count; i++)
        platforms[i] = r->best.platforms.items[i];
    describe_best(r, text, sizeof(text));
    end(r, image_fallback_is_allowed(&r->fallback) ? 0 : error_of(r), text, &info);
    free(platforms);
}

static void end_with_nothing(struct resolution *r)
{
    size_t silent = image_search_silent_count(&r->nodes);
    char text[640];

    if (r->fallback.err == ERR_INVALID) /* the reference itself is wrong */
        (void)snprintf(text, sizeof(text), "%s", r->registry_message);
    else if (silent == 0)
        (void)snprintf(text, sizeof(text), "no node of the cluster has it, and %.500s",
                       r->registry_message);
    else
        (void)snprintf(text, sizeof(text), "%zu nodes did not answer, no other has it, and %.500s",
                       silent, r->registry_message);
    end(r, r->fallback.err, text, NULL);
}

static void advance(struct resolution *r);

/* --- Answers */

static bool is_source(const struct image_answer *a)
{
    return !str_is_empty(a->digest) &&
           (a->origin == IMAGE_LOCAL || a->origin == IMAGE_FROM_REGISTRY);
}

static bool is_better(const struct resolution *r, const struct id *node,
                      const struct image_answer *a)
{
    if (r->on_keeper == NULL)
        return str_is_empty(r->best.digest) || a->named_at > r->best.named_at;
    return is_source(a) || (a->origin == IMAGE_FROM_PEER && id_cmp(node, &r->images->cfg.self) < 0);
}

/* Moves the image's VOLUME paths from one answer to another, unless `to` already has them.
 * A node may not know these paths. Both answers must describe the same image. */
static void move_volumes(struct image_answer *from, struct image_answer *to)
{
    if (to->knows_volumes)
        return;
    str_list_clear(&to->volumes);
    to->volumes = from->volumes;
    to->knows_volumes = from->knows_volumes;
    from->volumes = (struct str_list){ 0 };
}

/* May take the contents of `a`. */
static void consider(struct resolution *r, const struct id *node, struct image_answer *a)
{
    const bool is_same = strcmp(str_or_empty(r->best.digest), a->digest) == 0;

    r->fallback.is_pulled |= a->origin == IMAGE_FROM_REGISTRY;
    /* Only the node that has built an image knows for whom, and a copy of it may have been named later. */
    if (is_same && (r->best.namer == IMAGE_NAMER_UNKNOWN || a->namer == IMAGE_NAMER_ADMIN))
        r->best.namer = a->namer;
    if (is_same)
        a->namer = r->best.namer;
    if (is_same)
        move_volumes(is_better(r, node, a) ? &r->best : a, is_better(r, node, a) ? a : &r->best);
    if (is_better(r, node, a)) {
        r->best_node = *node;
        fields_deinit(&image_answer_type, &r->best);
        r->best = *a;
        *a = (struct image_answer){ 0 };
    }
}

static void on_own_answer(void *owner, int err, const struct image_answer *answer)
{
    struct resolution *r = owner;
    struct image_answer copy;

    r->calls--;
    if (r->images == NULL) {
        free_if_over(r);
        return;
    }
    r->has_own_answer = true;
    if (r->is_asking_present) {
        r->fallback.is_present_pulled |= err == 0 && answer->origin == IMAGE_FROM_REGISTRY;
    } else if (err == 0 && fields_copy(&image_answer_type, answer, &copy) == 0) {
        (void)snprintf(r->own_digest, sizeof(r->own_digest), "%s", copy.digest);
        consider(r, &r->images->cfg.self, &copy);
        fields_deinit(&image_answer_type, &copy);
    }
    advance(r);
}

/* Calls `on_registry_answer` after a registry has resolved a tag. Does nothing if the reference
 * already had a digest, because the runtime may then have answered without asking a registry. */
static void note_resolved(const struct resolution *r, const char *digest)
{
    char pinned[sizeof(r->present)];

    if (r->fallback.has_digest)
        return;
    (void)snprintf(pinned, sizeof(pinned), "%s@%.*s", r->reference, IMAGES_DIGEST_MAX, digest);
    r->images->cfg.on_registry_answer(r->images->cfg.ctx, pinned);
}

static void on_registry(void *owner, int err, const char *message,
                        const struct distribution_info *info)
{
    struct resolution *r = owner;
    struct images *im = r->images;

    r->calls--;
    if (im == NULL) {
        free_if_over(r);
        return;
    }
    r->is_registry_silent = false;
    registry_silence_note(&im->silence, r->registry,
                          err == ERR_UNAVAILABLE || err == ERR_TIMEOUT ? REGISTRY_SILENT
                                                                       : REGISTRY_ANSWERED,
                          uv_hrtime());
    if (err == 0) {
        note_resolved(r, info->digest);
        end(r, 0, "", info);
        return;
    }
    r->fallback.err = err;
    (void)snprintf(r->registry_message, sizeof(r->registry_message), "%s", message);
    advance(r);
}

static void take_answer(struct resolution *r, bool is_of_present, const struct id *node, int reason,
                        struct image_answer *a)
{
    bool has_answered = reason == 0 || reason == ERR_NOT_FOUND;

    r->calls--;
    if (r->images == NULL || is_of_present != r->is_asking_present) { /* too late */
        free_if_over(r);
        return;
    }
    if (reason == 0 && is_of_present)
        r->fallback.is_present_pulled |= a->origin == IMAGE_FROM_REGISTRY;
    else if (reason == 0)
        consider(r, node, a);
    image_search_answer(&r->nodes, node, has_answered ? ANSWER_NO : ANSWER_NONE);
    advance(r);
}

static void on_answer(void *owner, const struct id *node, int reason, void *answer)
{
    take_answer(owner, false, node, reason, answer);
}

static void on_present_answer(void *owner, const struct id *node, int reason, void *answer)
{
    take_answer(owner, true, node, reason, answer);
}

/* --- Questions */

static void ask_self(struct resolution *r, const char *reference)
{
    r->images->cfg.on_name_asked(r->images->cfg.ctx);
    r->has_own_answer = image_answer_find(r->images->cfg.runtime, reference, on_own_answer, r) < 0;
    r->calls += !r->has_own_answer;
}

static int ask(struct resolution *r, const struct id *node)
{
    int rc = peer_ask(r->images->cfg.links, node, PEER_RESOLVE,
                      &(struct peer_text){ r->is_asking_present ? r->present : r->reference },
                      r->is_asking_present ? on_present_answer : on_answer, r, NULL);

    if (rc == 0)
        r->calls++;
    return rc;
}

/* True: all nodes have answered, or did not in time. */
static bool ask_nodes(struct resolution *r)
{
    struct id node;

    for (;;) {
        switch (image_search_next(&r->nodes, uv_hrtime(), &node)) {
        case SEARCH_ASK:
            if (ask(r, &node) < 0)
                image_search_answer(&r->nodes, &node, ANSWER_NONE);
            break;
        case SEARCH_FETCH: /* never: answers are compared, not used at once */
        case SEARCH_PULL:  /* never: not allowed */
        case SEARCH_WAIT:
            return false;
        case SEARCH_NONE:
            return true;
        }
    }
}

static bool is_best_trusted(const struct resolution *r)
{
    const struct images_config *cfg = &r->images->cfg;

    return !str_is_empty(r->best.digest) &&
           (strcmp(r->own_digest, r->best.digest) == 0 || cfg->is_manager(cfg->ctx, &r->best_node));
}

static bool must_ask_present(const struct resolution *r)
{
    const char *at = strchr(r->present, '@');

    return at != NULL && !r->is_asking_present && !r->fallback.is_trusted &&
           r->fallback.err != ERR_NOT_FOUND && !str_is_empty(r->best.digest) &&
           strcmp(at + 1, r->best.digest) != 0;
}

/* This node's answer comes later, and goes on with the others. */
static void ask_present(struct resolution *r)
{
    struct image_search nodes;

    if (images_list_candidates(r->images, &nodes) < 0) {
        end(r, -ENOMEM, "out of memory", NULL);
        return;
    }
    image_search_deinit(&r->nodes);
    r->nodes = nodes;
    r->is_asking_present = true;
    ask_self(r, r->present);
}

static void advance(struct resolution *r)
{
    if (r->on_keeper != NULL) {
        bool has_keeper = !str_is_empty(r->best.digest);

        if ((r->wants_source ? is_source(&r->best) : has_keeper) || ask_nodes(r))
            end(r, has_keeper ? 0 : ERR_NOT_FOUND, "", NULL);
        return;
    }
    if (!ask_nodes(r) || !r->has_own_answer)
        return;
    r->fallback.is_trusted = is_best_trusted(r);
    if (must_ask_present(r)) {
        ask_present(r);
        return;
    }
    if (r->is_registry_silent) {
        bool is_needed = str_is_empty(r->best.digest) || is_loopback(r->registry) ||
                         r->fallback.is_present_pulled ||
                         (r->fallback.is_pulled && !r->fallback.has_digest);

        if (uv_hrtime() < (is_needed ? r->wait.give_up_at : r->wait.patience_end))
            return;
        registry_silence_note(&r->images->silence, r->registry,
                              is_needed ? REGISTRY_SILENT : REGISTRY_SLOW, uv_hrtime());
        r->fallback.err = ERR_TIMEOUT;
        (void)snprintf(r->registry_message, sizeof(r->registry_message),
                       "registry %s: does not answer", r->registry);
    }
    if (!str_is_empty(r->best.digest))
        end_with_best(r);
    else
        end_with_nothing(r);
}

void images_resolve_tick(struct images *im)
{
    LIST_EACH_SAFE (link, &im->resolutions)
        advance(CONTAINER_OF(link, struct resolution, link));
}

void images_resolve_close(struct images *im)
{
    struct list *link;

    while ((link = list_first(&im->resolutions)) != NULL)
        end(CONTAINER_OF(link, struct resolution, link), ERR_CLOSED, "this node is stopping", NULL);
}

void images_find_keeper(struct images *im, const char *reference, bool wants_source,
                        images_keeper_found done, void *owner)
{
    struct resolution *r = calloc(1, sizeof(*r));

    if (r == NULL || images_list_candidates(im, &r->nodes) < 0) {
        free(r);
        done(owner, -ENOMEM, IMAGE_LOCAL);
        return;
    }
    r->images = im;
    r->on_keeper = done;
    r->wants_source = wants_source;
    if (wants_source)
        image_search_stay_near(&r->nodes);
    r->owner = owner;
    (void)snprintf(r->reference, sizeof(r->reference), "%s", reference); /* cut: not found */
    list_push_back(&im->resolutions, &r->link);
    images_run_timer(im);
    advance(r);
}

void images_resolve(struct images *im, const char *reference, const char *present,
                    const struct registry_auth *auth, images_resolved done, void *owner)
{
    struct resolution *r;

    if (strlen(reference) >= IMAGES_REFERENCE_MAX) {
        done(owner, ERR_TOO_LARGE, "the image name is longer than 4095 bytes", NULL);
        return;
    }
    r = calloc(1, sizeof(*r));
    if (r == NULL || images_list_candidates(im, &r->nodes) < 0) {
        free(r);
        done(owner, -ENOMEM, "out of memory", NULL);
        return;
    }
    r->images = im;
    r->done = done;
    r->owner = owner;
    r->is_registry_silent = true;
    (void)snprintf(r->reference, sizeof(r->reference), "%s", reference); /* length checked */
    if (present[0] != '\0')
        (void)snprintf(r->present, sizeof(r->present), "%s@%s", reference, present);
    registry_of(reference, r->registry, sizeof(r->registry));
    r->fallback.is_hub = strcmp(r->registry, "docker.io") == 0;
    r->fallback.has_digest = strchr(reference, '@') != NULL;
    r->fallback.has_login =
        auth != NULL && !(str_is_empty(auth->username) && str_is_empty(auth->identity_token) &&
                          str_is_empty(auth->registry_token));
    r->wait = registry_silence_wait(&im->silence, r->registry, uv_hrtime());
    list_push_back(&im->resolutions, &r->link);
    images_run_timer(im);
    if (auth != NULL) {
        r->calls++;
        runtime_image_distribution(im->cfg.runtime, reference, auth, on_registry, r);
    } else {
        r->is_registry_silent = false;
        r->fallback.err = ERR_NOT_FOUND;
    }
    ask_self(r, reference);
    advance(r);
}
