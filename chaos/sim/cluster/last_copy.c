/* chaos/sim/cluster/last_copy.c - No data loses its last copy, unless a user has given it up.
 *
 * Writes form a tree, as a task may continue from an older copy. Whenever a node deletes or overwrites a
 * content, some disk must have that write or one that has followed it. No node can know of a lost disk at
 * once, so that counts for decisions made before the managers have recorded the loss. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/collections/array.h"
#include "chaos/sim/cluster/sim.h"

struct write {
    uint64_t onto;
    bool is_given_up;
    struct id lost_with; /* a node whose loss is not on record yet */
    mono_ns missed_at;   /* when the last such loss was recorded */
};

struct lineage {
    struct write *writes; /* by number; 0 is the empty volume */
    size_t count, cap;
};

void lineage_init(struct world *w)
{
    w->lineage = calloc(1, sizeof(*w->lineage));
    CHECK(w->lineage != NULL);
    (void)lineage_write(w, 0);
}

void lineage_deinit(struct world *w)
{
    free(w->lineage->writes);
    free(w->lineage);
}

uint64_t lineage_write(struct world *w, uint64_t onto)
{
    struct lineage *l = w->lineage;

    CHECK(ARRAY_RESERVE(l->writes, l->cap, l->count + 1) == 0);
    l->writes[l->count] = (struct write){ .onto = onto };
    return l->count++;
}

void lineage_give_up(struct world *w, uint64_t content)
{
    w->lineage->writes[content].is_given_up = true;
}

static bool has_content(const struct computer *c, uint64_t content)
{
    for (size_t i = 0; i < VOLUMES_MAX; i++)
        if (c->volumes[i].content == content)
            return true;
    for (const struct omap_node *n = omap_first(&c->kept); n != NULL; n = omap_next(n))
        if (((const struct sim_kept *)omap_value(n))->content == content)
            return true;
    for (const struct omap_node *n = omap_first(&c->copies); n != NULL; n = omap_next(n)) {
        const struct sim_copy *copy = omap_value(n);

        if (copy->staged == STAGED_COMPLETE && copy->content == content)
            return true;
    }
    return false;
}

void lineage_lose_disk(struct computer *c)
{
    struct lineage *l = c->world->lineage;

    for (size_t i = 0; i < VOLUMES_MAX; i++)
        l->writes[c->volumes[i].content].lost_with = c->cert.node;
    memset(c->volumes, 0, sizeof(c->volumes));
    copies_deinit(c);
    c->world->result.tallies[TALLY_LOST_DISKS]++;
}

void lineage_on_store(struct world *w, const struct store *s)
{
    for (size_t i = 1; i < w->lineage->count; i++) {
        struct write *write = &w->lineage->writes[i];
        const struct node *n;

        if (id_is_none(&write->lost_with))
            continue;
        n = store_node(s, &write->lost_with);
        if (n != NULL && n->status.state == NODE_READY && n->description.volumes.list.count > 0)
            continue;
        write->lost_with = (struct id){ "" };
        write->missed_at = w->clock.now;
    }
}

bool lineage_includes(const struct world *w, uint64_t later, uint64_t content)
{
    while (later > content)
        later = w->lineage->writes[later].onto;
    return later == content;
}

static bool is_evidence(const struct world *w, uint64_t content, mono_ns decided_at)
{
    const struct write *write = &w->lineage->writes[content];

    for (unsigned i = 0; i < w->computer_count; i++)
        if (has_content(&w->computers[i], content))
            return true;
    return write->is_given_up || !id_is_none(&write->lost_with) || decided_at <= write->missed_at;
}

void check_deleted(struct computer *c, const char *what, uint64_t content, mono_ns decided_at)
{
    struct world *w = c->world;

    if (content == 0)
        return;
    w->result.tallies[TALLY_DELETIONS]++;
    for (uint64_t later = content; later < w->lineage->count; later++)
        if (lineage_includes(w, later, content) && is_evidence(w, later, decided_at))
            return;
    world_fail(w, "%u: content %" PRIu64 " loses its last copy with %s", c->index, content, what);
}
