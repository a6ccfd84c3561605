/* node/worker/peer/images/images_keep.c - Copies a built image to the nodes that the caller has chosen, so
 * that it outlives the node that has built it. Each fetches it and gives it its tag, which also
 * keeps it from being removed as an unused copy. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/text/cluster_registry.h"
#include "base/text/reference.h"
#include "base/unconst.h"
#include "node/worker/peer/images/images_impl.h"

static bool is_built_image(const char *text)
{
    struct reference ref;
    struct errmsg ignored;

    return strlen(text) < REFERENCE_TEXT_MAX && reference_parse(text, &ref, &ignored) == 0 &&
           strcmp(ref.registry, CLUSTER_REGISTRY) == 0 && ref.tag[0] != '\0' &&
           ref.digest.text[0] != '\0';
}

static void announce(struct images *im, const char *reference)
{
    IGNORE(service_images_add(&im->announced, reference)); /* a new image stays without that */
}

struct service_images images_take_announced(struct images *im)
{
    struct service_images taken = im->announced;

    im->announced = (struct service_images){ 0 };
    return taken;
}

/* --- Serving */

struct keeping {
    struct runtime *runtime;
    struct peer_reply *reply;
    uint64_t namer;
    char reference[REFERENCE_TEXT_MAX];
};

static void on_kept(void *owner, int err, const char *message)
{
    struct keeping *k = owner;
    char why[512];

    (void)snprintf(why, sizeof(why), "%s", err < 0 ? str_or(message, err_text(err)) : "");
    peer_reply(k->reply, 0, &(struct peer_text){ why });
    free(k);
}

static void on_fetched(void *owner, int err, const char *message)
{
    struct keeping *k = owner;
    char tag[REFERENCE_TEXT_MAX];

    (void)snprintf(tag, sizeof(tag), "%.*s", (int)strcspn(k->reference, "@"), k->reference);
    if (err < 0)
        on_kept(k, err, message);
    else
        runtime_image_tag(k->runtime, k->reference, tag, k->namer, on_kept, k);
}

int images_serve_keep(const struct peer_call *call)
{
    const struct keep_request *request = call->request;
    const char *reference = str_or_empty(request->reference);
    struct keeping *k;

    if (!is_built_image(reference))
        return ERR_INVALID;
    k = malloc(sizeof(*k));
    if (k == NULL)
        return -ENOMEM;
    *k = (struct keeping){ .runtime = call->server->runtime,
                           .reply = call->reply,
                           .namer = request->namer };
    (void)snprintf(k->reference, sizeof(k->reference), "%s", reference);
    announce(call->server->images, reference);
    images_fetch(call->server->images, reference, NULL, NULL, on_fetched, k);
    return 0;
}

/* --- Asking. A fetch that stalls ends by itself, and so does a link to a node that is gone. */

struct sharing {
    agent_image_done done; /* NULL: it was called */
    void *owner;
    size_t open; /* questions, and one while they are being asked */
    int err;
    struct errmsg why;
};

static void note_failure(struct sharing *s, const struct id *node, const char *why)
{
    s->err =
        errmsg_set(&s->why, ERR_UNAVAILABLE,
                   "no other manager has stored a copy of the image; node %s: %s", node->text, why);
}

static void close_question(struct sharing *s)
{
    if (--s->open > 0)
        return;
    if (s->done != NULL)
        s->done(s->owner, s->err, s->why.text);
    free(s);
}

static void on_answer(void *owner, const struct id *node, int err, void *answer)
{
    struct sharing *s = owner;
    const char *why = err < 0 ? err_text(err) : ((const struct peer_text *)answer)->text;

    if (!str_is_empty(why)) {
        note_failure(s, node, why);
    } else if (s->done != NULL) {
        s->done(s->owner, 0, "");
        s->done = NULL;
    }
    close_question(s);
}

void images_share(struct images *im, const char *reference, uint64_t namer,
                  const struct id *keepers, size_t keeper_count, agent_image_done done, void *owner)
{
    struct sharing *s;

    if (!is_built_image(reference)) {
        done(owner, ERR_INVALID, "the image must be named " CLUSTER_REGISTRY "/NAME:TAG@DIGEST");
        return;
    }
    s = malloc(sizeof(*s));
    if (s == NULL) {
        done(owner, -ENOMEM, "out of memory");
        return;
    }
    announce(im, reference);
    *s = (struct sharing){ .done = done, .owner = owner, .open = 1 };
    for (size_t i = 0; i < keeper_count; i++) {
        const struct id *node = &keepers[i];
        const int rc =
            peer_ask(im->cfg.links, node, PEER_KEEP,
                     &(struct keep_request){ unconst(reference), namer }, on_answer, s, NULL);

        if (rc < 0)
            note_failure(s, node, err_text(rc));
        else
            s->open++;
    }
    close_question(s);
}
