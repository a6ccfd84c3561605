/* node/worker/peer/images/images_fetch.c - Fetches an image from other nodes, or else from its registry, in these
 * steps:
 *
 *     search    which node has the reference?                          image_search.h
 *     missing   which blobs of its manifest are not on this node?
 *     blobs     one after the other from that node, and from other nodes that have the image
 *     register  the layers, unpacked as they arrived, are checked; the image is named
 *     pull      from a registry, if no node has it; in a large cluster also during the search
 *
 * An error of the other node leads back to the search, an error of this one ends the fetch. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/log.h"
#include "base/text/digest.h"
#include "node/worker/agent/login.h"
#include "node/worker/peer/images/image_search.h"
#include "node/worker/peer/images/images_impl.h"

#define FAR_NS      (50 * NS_PER_MS)
#define FAR_FACTOR  4
#define SENDERS_MAX 4 /* nodes that send blobs of one image at once */
/* The longest time that the transfer of a blob may go without receiving a byte. */
#define BLOB_STALL_NS (15 * NS_PER_S)

struct waiting {
    struct list link;
    runtime_progress on_progress; /* or NULL */
    agent_image_done done;
    void *owner;
};

/* To one node. Kept after a good answer, because it has the digest. */
struct question {
    struct list link;    /* in fetch.questions */
    struct fetch *fetch; /* NULL: over */
    struct id node;
    char digest[IMAGES_DIGEST_MAX];
    bool is_open;    /* the stream is */
    bool has_failed; /* to send a blob */
};

/* One blob from one node. */
struct transfer {
    struct fetch *fetch;
    struct blob_flow *blob; /* NULL: unused */
    struct question *source;
    char digest[IMAGES_DIGEST_MAX];
    uint64_t size; /* 0: unknown */
};

struct fetch {
    struct list link;
    struct images *images; /* NULL: over, freed when its last call has returned */
    struct list waiting;
    char reference[IMAGES_REFERENCE_MAX];
    const char *pinned; /* the reference's own digest, or NULL */
    struct image_search candidates;
    struct list questions;
    bool is_search_over; /* no node has it: the pull decides */
    bool is_pulling;
    bool is_calling;  /* another call of the runtime is in progress ... */
    bool is_outdated; /* ... and a transfer has ended since it began */
    struct transfer transfers[SENDERS_MAX];
    size_t transfer_count;
    int err;                 /* ends the use of the present source, once the transfers have ended */
    struct question *source; /* the present one ... */
    char digest[IMAGES_DIGEST_MAX];
    struct image_arrival *arrival; /* of that digest, or NULL */
    char failure[160];             /* of the last source; "" = none has failed */
    struct image_login login;
};

static void search(struct fetch *f);

static bool is_busy(const struct fetch *f)
{
    return f->is_calling || f->transfer_count > 0;
}

/* --- Completion */

static void free_if_idle(struct fetch *f)
{
    if (!is_busy(f) && !f->is_pulling)
        free(f);
}

static void drop_questions(struct fetch *f)
{
    struct list *link;

    while ((link = list_pop_front(&f->questions)) != NULL) {
        struct question *q = CONTAINER_OF(link, struct question, link);

        q->fetch = NULL;
        if (!q->is_open)
            free(q);
    }
}

static void end(struct fetch *f, int err, const char *message)
{
    struct images *im = f->images;
    struct list *link;

    list_remove(&f->link);
    im->fetch_count--;
    images_run_timer(im);
    f->images = NULL;
    runtime_arrival_close(f->arrival);
    fields_deinit(&image_login_type, &f->login);
    drop_questions(f);
    image_search_deinit(&f->candidates);
    while ((link = list_pop_front(&f->waiting)) != NULL) {
        struct waiting *w = CONTAINER_OF(link, struct waiting, link);

        w->done(w->owner, err, message);
        free(w);
    }
    free_if_idle(f);
}

/* The call in progress has returned. False: nothing is left to do. */
static bool is_wanted(struct fetch *f)
{
    f->is_calling = false;
    if (f->images != NULL)
        return true;
    free_if_idle(f);
    return false;
}

/* --- pull */

static void explain_missing(const struct fetch *f, int err, const char *registry, char *out,
                            size_t len)
{
    size_t silent = image_search_silent_count(&f->candidates);

    if (f->failure[0] != '\0')
        (void)snprintf(out, len, "image %.120s: %s, and %.200s", f->reference, f->failure,
                       registry);
    else if (silent == 0 && (err == ERR_UNAUTHENTICATED || err == ERR_FORBIDDEN)) /* it may exist */
        (void)snprintf(out, len,
                       "pull access denied for %.120s: no node of the cluster has it, and %.300s",
                       f->reference, registry);
    else if (silent == 0)
        (void)snprintf(out, len, "No such image: %.120s: no node of the cluster has it, and %.300s",
                       f->reference, registry);
    else
        (void)snprintf(out, len,
                       "No such image: %.120s: %zu nodes did not answer, no other has it, and "
                       "%.300s",
                       f->reference, silent, registry);
}

static void on_pulled(void *owner, int err, const char *message,
                      UNUSED const struct image_info *image)
{
    struct fetch *f = owner;
    char text[512];

    f->is_pulling = false;
    if (f->images == NULL) {
        free_if_idle(f);
        return;
    }
    image_search_pull_ended(&f->candidates);
    if (is_busy(f))
        return; /* a node was found meanwhile, and that transfer continues */
    if (err == 0 || err == -ENOSPC) {
        end(f, err, message);
        return;
    }
    if (!f->is_search_over) {
        search(f);
        return;
    }
    explain_missing(f, err, message, text, sizeof(text));
    end(f, image_search_silent_count(&f->candidates) > 0 ? ERR_UNAVAILABLE : err, text);
}

static void report_progress(void *owner, const struct pull_progress *progress)
{
    struct fetch *f = owner;

    LIST_EACH (link, &f->waiting) {
        const struct waiting *w = CONTAINER_OF(link, struct waiting, link);

        if (w->on_progress != NULL)
            w->on_progress(w->owner, progress);
    }
}

static void on_pull_progress(void *owner, const struct pull_progress *progress)
{
    struct fetch *f = owner;

    if (progress->current > 0)
        image_search_pull_progressed(&f->candidates);
    report_progress(f, progress);
}

static void pull(struct fetch *f)
{
    const struct registry_auth auth = login_auth(&f->login);

    if (f->is_pulling)
        return;
    f->is_pulling = true;
    runtime_image_pull(f->images->cfg.runtime, f->reference, &auth, on_pull_progress, on_pulled, f);
}

/* --- missing, blobs, register */

static bool is_of_this_node(int err)
{
    return err == -ENOSPC || err == -EDQUOT || err == -EROFS || err == -EIO || err == -ENOMEM;
}

static void on_source_failed(struct fetch *f, int err, const char *message)
{
    const char *why = message[0] != '\0' ? message
                      : err == ERR_CORRUPT
                          ? "its copy is corrupt (remove the image there and load it again)"
                          : err_text(err);
    char text[512];

    if (is_of_this_node(err)) {
        (void)snprintf(text, sizeof(text), "image %.120s: cannot store it on this node: %.300s%s",
                       f->reference, why,
                       err == -ENOSPC ? "; free space with `docker image prune`" : "");
        log_error("images", "%s", text);
        end(f, err, text);
        return;
    }
    log_warn("images", "%s: cannot use the image of node %s: %s", f->reference,
             f->source->node.text, why);
    (void)snprintf(f->failure, sizeof(f->failure), "cannot fetch it from node %s: %.100s",
                   f->source->node.text, why);
    search(f);
}

static void on_registered(void *owner, int err, const char *message,
                          UNUSED const struct image_info *image)
{
    struct fetch *f = owner;

    if (!is_wanted(f))
        return;
    if (err < 0)
        on_source_failed(f, err, message);
    else
        end(f, 0, "");
}

static void report_blob(struct fetch *f, enum pull_phase phase, const char *digest,
                        uint64_t current, uint64_t size)
{
    if (size > 0)
        report_progress(f,
                        &(struct pull_progress){
                            .phase = phase, .digest = digest, .current = current, .total = size });
}

static void ask_missing(struct fetch *f);

/* A failure of an additional source only excludes that node. */
static void note_failure(struct fetch *f, struct question *source, int err)
{
    source->has_failed = true;
    if (is_of_this_node(err) || (source == f->source && f->err == 0))
        f->err = err;
}

static void on_blob(void *owner, int err)
{
    struct transfer *t = owner;
    struct fetch *f = t->fetch;

    t->blob = NULL;
    f->transfer_count--;
    if (f->images == NULL) {
        free_if_idle(f);
        return;
    }
    if (err == 0)
        report_blob(f, PULL_VERIFYING, t->digest, t->size, t->size);
    else
        note_failure(f, t->source, err);
    if (f->is_calling)
        f->is_outdated = true;
    else
        ask_missing(f);
}

static bool is_arriving(const struct fetch *f, const char *digest)
{
    for (size_t i = 0; i < SENDERS_MAX; i++)
        if (f->transfers[i].blob != NULL && strcmp(f->transfers[i].digest, digest) == 0)
            return true;
    return false;
}

static bool is_sending(const struct fetch *f, const struct question *q)
{
    for (size_t i = 0; i < SENDERS_MAX; i++)
        if (f->transfers[i].blob != NULL && f->transfers[i].source == q)
            return true;
    return false;
}

/* The nearest node that has the same image as the present source and is sending nothing; or NULL. A much
 * nearer one is worth waiting for. */
static struct question *idle_source(struct fetch *f)
{
    mono_ns of_idle = UINT64_MAX, of_busy = UINT64_MAX;
    struct question *idle = NULL;

    LIST_EACH (link, &f->questions) {
        struct question *q = CONTAINER_OF(link, struct question, link);
        mono_ns distance = images_distance(f->images, &q->node);

        if (is_sending(f, q)) {
            of_busy = MIN(of_busy, distance);
        } else if (distance < of_idle && !q->is_open && !q->has_failed &&
                   strcmp(q->digest, f->source->digest) == 0) {
            of_idle = distance;
            idle = q;
        }
    }
    return of_idle > FAR_NS && of_idle < DISTANCE_UNKNOWN && of_idle / FAR_FACTOR > of_busy ? NULL
                                                                                            : idle;
}

/* Does nothing while all sources are busy. */
static void start_transfer(struct fetch *f, const struct blob_need *need)
{
    struct question *source;

    while (f->err == 0 && f->transfer_count < SENDERS_MAX && (source = idle_source(f)) != NULL) {
        struct transfer *t = f->transfers;
        int rc;

        while (t->blob != NULL)
            t++;
        *t = (struct transfer){ .fetch = f, .source = source, .size = need->size };
        (void)snprintf(t->digest, sizeof(t->digest), "%s", need->digest);
        rc = blob_fetch(f->images, &source->node, t->digest, t->size, f->arrival, on_blob, t,
                        &t->blob);
        if (rc == 0) {
            f->transfer_count++;
            return;
        }
        note_failure(f, source, rc);
    }
}

static void on_missing(void *owner, int err, const char *message, const struct blob_need *needs,
                       size_t count)
{
    struct fetch *f = owner;

    if (!is_wanted(f))
        return;
    if (f->is_outdated) {
        ask_missing(f);
        return;
    }
    for (size_t i = 0; i < count; i++) {
        if (is_arriving(f, needs[i].digest))
            continue;
        report_blob(f, PULL_DOWNLOADING, needs[i].digest, 0, needs[i].size);
        start_transfer(f, &needs[i]);
    }
    if (is_busy(f))
        return; /* on_blob() asks again */
    if (err < 0 || count > 0) {
        on_source_failed(f, err < 0 ? err : f->err, message);
        return;
    }
    f->is_calling = true;
    runtime_image_register(f->images->cfg.runtime, f->reference, f->digest, report_progress,
                           on_registered, f);
}

static void ask_missing(struct fetch *f)
{
    f->is_calling = true;
    f->is_outdated = false;
    runtime_image_missing(f->images->cfg.runtime, f->digest, on_missing, f);
}

static void fetch_from(struct fetch *f, const struct id *node)
{
    struct image_arrival *before = f->arrival;

    LIST_EACH (link, &f->questions) {
        struct question *q = CONTAINER_OF(link, struct question, link);

        if (id_equal(&q->node, node))
            f->source = q;
    }
    f->err = 0;
    f->source->has_failed = false;
    memmove(f->digest, f->pinned != NULL ? f->pinned : f->source->digest, DIGEST_TEXT_LEN + 1);
    f->arrival = runtime_arrival_open(f->images->cfg.runtime, f->digest);
    runtime_arrival_close(before); /* if it is the same image, its layers stay */
    log_info("images", "fetching %s from node %s", f->reference, node->text);
    ask_missing(f);
}

static void check_transfer(struct transfer *t)
{
    if (t->blob == NULL)
        return;
    report_blob(t->fetch, PULL_DOWNLOADING, t->digest, blob_received(t->blob), t->size);
    if (uv_hrtime() > mono_after(blob_last_progress(t->blob), BLOB_STALL_NS))
        blob_cancel(t->blob, ERR_TIMEOUT);
}

/* --- search */

/* "sha256:" and 64 hexadecimal digits. */
static bool is_digest(const char *text)
{
    return strncmp(text, "sha256:", 7) == 0 && strlen(text) == 71 &&
           strspn(text + 7, "0123456789abcdef") == 64;
}

static enum candidate_answer answer_of(const struct question *q, int reason)
{
    if (reason == 0)
        return is_digest(q->digest) ? ANSWER_YES : ANSWER_NO;
    return reason == ERR_NOT_FOUND ? ANSWER_NO : ANSWER_NONE;
}

static void on_answer(void *owner, UNUSED const struct id *node, int err, void *digest)
{
    struct question *q = owner;
    struct fetch *f = q->fetch;
    enum candidate_answer answer;

    if (err == 0)
        (void)snprintf(q->digest, sizeof(q->digest), "%s",
                       str_or_empty(((struct peer_text *)digest)->text));
    answer = answer_of(q, err);
    q->is_open = false;
    if (f == NULL) {
        free(q);
        return;
    }
    image_search_answer(&f->candidates, &q->node, answer);
    if (answer != ANSWER_YES) {
        list_remove(&q->link);
        free(q);
    }
    search(f);
}

static int ask(struct fetch *f, const struct id *node)
{
    struct question *q = calloc(1, sizeof(*q));
    int rc;

    if (q == NULL)
        return -ENOMEM;
    rc = peer_ask(f->images->cfg.links, node, PEER_IMAGE, &(struct peer_text){ f->reference },
                  on_answer, q, NULL);
    if (rc < 0) {
        free(q);
        return rc;
    }
    q->fetch = f;
    q->node = *node;
    q->is_open = true;
    list_push_back(&f->questions, &q->link);
    return 0;
}

static void search(struct fetch *f)
{
    struct id node;

    while (!is_busy(f) && !f->is_search_over) {
        switch (image_search_next(&f->candidates, uv_hrtime(), &node)) {
        case SEARCH_ASK:
            if (ask(f, &node) < 0)
                image_search_answer(&f->candidates, &node, ANSWER_NONE);
            break;
        case SEARCH_FETCH:
            fetch_from(f, &node);
            return;
        case SEARCH_PULL:
            pull(f);
            return;
        case SEARCH_WAIT:
            return; /* an answer or the next tick continues */
        case SEARCH_NONE:
            f->is_search_over = true;
            pull(f);
            return;
        }
    }
}

void images_fetch_tick(struct images *im)
{
    LIST_EACH_SAFE (link, &im->fetches) {
        struct fetch *f = CONTAINER_OF(link, struct fetch, link);

        for (size_t i = 0; i < SENDERS_MAX; i++)
            check_transfer(&f->transfers[i]);
        search(f);
    }
}

/* --- Requests */

static struct fetch *find_fetch(struct images *im, const char *reference)
{
    LIST_EACH (link, &im->fetches) {
        struct fetch *f = CONTAINER_OF(link, struct fetch, link);

        if (strcmp(f->reference, reference) == 0)
            return f;
    }
    return NULL;
}

static struct fetch *new_fetch(struct images *im, const char *reference)
{
    struct fetch *f = calloc(1, sizeof(*f));
    const char *at;

    if (f == NULL || images_list_candidates(im, &f->candidates) < 0) {
        free(f);
        return NULL;
    }
    f->images = im;
    list_init(&f->waiting);
    list_init(&f->questions);
    (void)snprintf(f->reference, sizeof(f->reference), "%s", reference);
    at = strrchr(f->reference, '@');
    f->pinned = at != NULL && is_digest(at + 1) ? at + 1 : NULL;
    if (f->pinned != NULL)
        image_search_allow_pull(&f->candidates);
    list_push_back(&im->fetches, &f->link);
    im->fetch_count++;
    images_run_timer(im);
    return f;
}

/* A later request may have the credentials that the first did not have. */
static int keep_login(struct fetch *f, const struct registry_auth *auth)
{
    const struct image_login none = { 0 };

    return auth == NULL || !fields_equal(&image_login_type, &f->login, &none)
               ? 0
               : login_set(&f->login, auth);
}

void images_fetch(struct images *im, const char *reference, const struct registry_auth *auth,
                  runtime_progress on_progress, agent_image_done done, void *owner)
{
    struct fetch *f = find_fetch(im, reference);
    struct waiting *w;
    bool is_new = f == NULL;

    if (strlen(reference) >= IMAGES_REFERENCE_MAX) {
        done(owner, ERR_TOO_LARGE, "the image name is longer than 4095 bytes");
        return;
    }
    if (is_new && im->fetch_count >= IMAGES_FETCHES_MAX) {
        done(owner, ERR_FULL, "64 other images are being fetched; try again later");
        return;
    }
    w = calloc(1, sizeof(*w));
    if (w != NULL && is_new)
        f = new_fetch(im, reference);
    if (w == NULL || f == NULL) {
        free(w);
        done(owner, -ENOMEM, "out of memory");
        return;
    }
    *w = (struct waiting){ .on_progress = on_progress, .done = done, .owner = owner };
    list_push_back(&f->waiting, &w->link);
    if (keep_login(f, auth) < 0 && is_new) {
        end(f, -ENOMEM, "out of memory");
        return;
    }
    if (is_new)
        search(f);
}

void images_fetch_close(struct images *im)
{
    struct list *link;

    while ((link = list_first(&im->fetches)) != NULL)
        end(CONTAINER_OF(link, struct fetch, link), ERR_CLOSED, "this node is stopping");
}
