/* Collects the cluster's timeline of usage on a manager, and keeps it on disk.
 *
 * Once in each slot it asks every node to which it has a link for what has changed. The leader has links to all, and
 * the other managers get the rest from it. Asking again does no harm, so what was asked is not saved. */
#include "node/daemon/timeline_keeper.h"

#include <errno.h>
#include <stdlib.h>

#include "base/collections/omap_records.h"
#include "base/err.h"
#include "base/log.h"
#include "base/sys/clock.h"
#include "base/sys/state_file.h"
#include "base/threads/background_job.h"
#include "node/manager/role/manager.h"
#include "node/shared/report/readings.h"
#include "node/worker/peer/requests.h"

#define FILE_NAME        "timeline"
#define FILE_LEN_MAX     (16 * MIB)
#define ASK_AFTER_S      4 /* into a slot, when the nodes have taken their samples */
#define SAVE_MIN_S       60
#define SAVE_MAX_S       600  /* within what the nodes keep */
#define SAVE_BYTES_PER_S 2048 /* spares memory cards */

/* What is asked of one node: its own frames, or as a manager those of the cluster. */
struct cursor {
    struct timeline_keeper *keeper;
    struct timeline_question question;
    bool is_asked;
};

struct source {
    struct cursor own, cluster;
};

struct timeline_keeper {
    uv_loop_t *loop;
    const char *state_dir;
    struct member *member; /* NULL while it closes */
    struct readings *readings;
    struct omap sources;
    uint64_t own_change;
    int64_t asked_slot;

    struct background_job saving;
    struct buf file, next_file; /* the second is written after the first, at the end */
    uint64_t saved_change;
    mono_ns save_at;
    bool is_saving;

    unsigned calls; /* that have not returned */
    void (*on_closed)(void *ctx);
    void *closed_ctx;
};

static int64_t seconds_now(void)
{
    return clock_wall() / (wall_ns)NS_PER_S;
}

static void end_call(struct timeline_keeper *k)
{
    if (--k->calls > 0 || k->member != NULL)
        return;
    k->on_closed(k->closed_ctx);
    omap_free_records(&k->sources);
    free(k);
}

/* --- The file */

static int write_file(struct background_job *bg)
{
    const struct timeline_keeper *k = CONTAINER_OF(bg, struct timeline_keeper, saving);

    return state_file_write(k->state_dir, FILE_NAME, buf_slice(&k->file));
}

static void write_next(struct timeline_keeper *k)
{
    if (k->is_saving || k->next_file.len == 0)
        return;
    k->file = k->next_file;
    buf_init(&k->next_file, FILE_LEN_MAX);
    k->is_saving = background_job_start(&k->saving, k->loop) == 0;
    k->calls += k->is_saving;
    if (!k->is_saving)
        buf_deinit(&k->file);
}

static void on_saved(struct background_job *bg, int err)
{
    struct timeline_keeper *k = CONTAINER_OF(bg, struct timeline_keeper, saving);

    if (err < 0)
        log_warn_limited(FILE_NAME, "usage", "cannot save the figures of usage: %s; retrying later",
                         err_text(err));
    buf_deinit(&k->file);
    k->is_saving = false;
    write_next(k);
    end_call(k);
}

static void save(struct timeline_keeper *k)
{
    const struct timeline *t = &k->readings->cluster;

    if (id_is_none(&t->cluster_id) || k->saved_change == t->change)
        return;
    buf_clear(&k->next_file);
    if (fields_encode(&timeline_type, t, &k->next_file, NULL) < 0)
        buf_clear(&k->next_file);
    k->saved_change = t->change;
    k->save_at = clock_mono() +
                 MIN(MAX(k->next_file.len / SAVE_BYTES_PER_S, SAVE_MIN_S), SAVE_MAX_S) * NS_PER_S;
    write_next(k);
}

static void load(struct timeline_keeper *k, const struct id *cluster)
{
    struct timeline *t = &k->readings->cluster, stored = { 0 };
    struct buf bytes;
    int rc;

    fields_deinit(&timeline_type, t);
    *t = (struct timeline){ .cluster_id = *cluster, .change = (uint64_t)clock_wall() };
    buf_init(&bytes, FILE_LEN_MAX);
    rc = state_file_read(k->state_dir, FILE_NAME, &bytes);
    if (rc == 0)
        rc = fields_decode(&timeline_type, buf_slice(&bytes), &stored, NULL);
    buf_deinit(&bytes);
    if (rc == 0 && id_equal(&stored.cluster_id, cluster))
        rc = timeline_restore(t, &stored, seconds_now());
    if (rc < 0 && rc != -ENOENT)
        log_warn("usage", "cannot read %s/" FILE_NAME ": %s; copying it from the other managers",
                 k->state_dir, err_text(rc));
    fields_deinit(&timeline_type, &stored);
    k->saved_change = t->change;
    k->save_at = clock_mono() + SAVE_MIN_S * NS_PER_S;
    k->own_change = 0;
    for (const struct omap_node *n = omap_first(&k->sources); n != NULL; n = omap_next(n)) {
        struct source *s = omap_value(n);

        s->own.question.change = s->cluster.question.change = 0;
    }
}

/* --- The other nodes */

static void ask(struct cursor *c, const struct id *node);

/* A manager whose clock differs has the same figures in other slots, where they would count twice. When
 * the clocks agree again, everything is copied anew, because a clock that was ahead has dropped figures as too old. */
static void on_page(void *owner, const struct id *node, int err, void *answer)
{
    struct cursor *c = owner;
    struct timeline_keeper *k = c->keeper;
    const struct timeline *page = answer;

    c->is_asked = false;
    if (err == 0 && k->member != NULL && !id_is_none(&k->readings->cluster.cluster_id)) {
        struct timeline *t = &k->readings->cluster;
        int64_t now = seconds_now(), shift = timeline_shift(page, now);
        bool fits = !c->question.is_for_cluster ||
                    (shift == 0 && id_equal(&page->cluster_id, &t->cluster_id));

        if (!fits) {
            c->question.change = 0;
        } else if (timeline_merge(t, page, shift, now) == 0) {
            bool has_advanced = page->change > c->question.change;

            c->question.change = page->change;
            if (page->has_more && has_advanced)
                ask(c, node);
        }
    }
    end_call(k);
}

/* Closing the links ends a question. */
static void ask(struct cursor *c, const struct id *node)
{
    struct links *links = member_links(c->keeper->member);

    if (c->is_asked || links == NULL || !link_is_up(links, node))
        return;
    c->is_asked = peer_ask(links, node, PEER_TIMELINE, &c->question, on_page, c, NULL) == 0;
    c->keeper->calls += c->is_asked;
}

/* An answer that is still to come needs its cursor. */
static void forget_removed(struct timeline_keeper *k, const struct store *store)
{
    for (const struct omap_node *n = omap_first(&k->sources), *next; n != NULL; n = next) {
        const struct source *s = omap_value(n);
        const struct id node = omap_key_id(n);

        next = omap_next(n);
        if (!s->own.is_asked && !s->cluster.is_asked && store_node(store, &node) == NULL)
            free(omap_remove(&k->sources, id_slice(&node)));
    }
}

static void ask_all(struct timeline_keeper *k, const struct store *store)
{
    struct store_iter it;

    forget_removed(k, store);
    STORE_EACH (&it, store, OBJECT_NODE, struct node, other) {
        struct source *s;

        if (id_equal(&other->id, member_node_id(k->member)) ||
            (s = omap_open_record(&k->sources, id_slice(&other->id), sizeof(*s))) == NULL)
            continue;
        s->own.keeper = s->cluster.keeper = k;
        s->cluster.question.is_for_cluster = true;
        ask(&s->own, &other->id);
        if (other->manager != NULL)
            ask(&s->cluster, &other->id);
    }
}

static void take_own(struct timeline_keeper *k, int64_t now)
{
    struct timeline_frame room[TIMELINE_PAGE_LEN];
    const struct timeline page = timeline_page(&k->readings->own, k->own_change, now, room);

    if (timeline_merge(&k->readings->cluster, &page, 0, now) == 0)
        k->own_change = page.change;
}

/* --- Life */

void timeline_keeper_tick(struct timeline_keeper *k)
{
    const struct manager *m = member_manager(k->member);
    const struct cluster *cluster =
        m == NULL || member_node_id(k->member) == NULL ? NULL : store_the_cluster(manager_store(m));
    struct timeline *t = &k->readings->cluster;
    int64_t now = seconds_now(), slot = (now - ASK_AFTER_S) / TIMELINE_SLOT_S;

    if (cluster == NULL) {
        save(k);
        fields_deinit(&timeline_type, t);
        return;
    }
    if (!id_equal(&t->cluster_id, &cluster->id))
        load(k, &cluster->id);
    take_own(k, now);
    if (slot != k->asked_slot) {
        k->asked_slot = slot;
        IGNORE(timeline_age(t, now, TIMELINE_KEPT_S)); /* the next slot tries again */
        ask_all(k, manager_store(m));
    }
    if (clock_mono() >= k->save_at)
        save(k);
}

int timeline_keeper_open(uv_loop_t *loop, const char *state_dir, struct member *member,
                         struct readings *readings, struct timeline_keeper **out)
{
    struct timeline_keeper *k = calloc(1, sizeof(*k));

    if (k == NULL)
        return -ENOMEM;
    k->loop = loop;
    k->state_dir = state_dir;
    k->member = member;
    k->readings = readings;
    k->saving.run = write_file;
    k->saving.done = on_saved;
    buf_init(&k->next_file, FILE_LEN_MAX);
    *out = k;
    return 0;
}

void timeline_keeper_close(struct timeline_keeper *k, void (*on_closed)(void *ctx), void *ctx)
{
    if (!id_is_none(&k->readings->cluster.cluster_id))
        take_own(k, seconds_now());
    save(k);
    k->member = NULL;
    k->readings = NULL;
    k->on_closed = on_closed;
    k->closed_ctx = ctx;
    k->calls++;
    end_call(k);
}
