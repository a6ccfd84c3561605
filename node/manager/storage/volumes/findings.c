/* Reports volumes whose data is lost, standby copies that fail, and copies that nodes keep. */
#include "node/manager/storage/volumes/findings.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/time/time_text.h"
#include "node/manager/claims/claim.h"
#include "node/manager/claims/needs.h"
#include "node/manager/claims/recovery.h"
#include "node/manager/claims/stray.h"
#include "node/manager/claims/task_group.h"
#include "node/manager/plan/nodes.h"
#include "node/shared/object/volume_mirror.h"

bool node_holds_volumes(const struct store *s, const struct id *node)
{
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_VOLUME, struct volume, v)
        if (id_equal(&v->node_id, node))
            return true;
    return false;
}

/* --- The size and age of data */

struct data_facts data_facts_of(uint64_t size, const char *event, wall_ns at, wall_ns now)
{
    static const char *const units[] = { "kB", "MB", "GB", "TB" };
    static const struct {
        int64_t seconds;
        const char *name;
    } spans[] = { { 86400, "day" }, { 3600, "hour" }, { 60, "minute" }, { 1, "second" } };
    const int64_t seconds = at <= 0 || at > now ? 0 : (now - at) / (int64_t)NS_PER_S;
    char amount[32] = "empty or not measured yet";
    double scaled = (double)size / 1e3;
    struct data_facts facts;
    size_t unit = 0, span = 0;

    for (; scaled >= 1e3 && unit + 1 < ARRAY_LEN(units); unit++)
        scaled /= 1e3;
    while (seconds < spans[span].seconds && span + 1 < ARRAY_LEN(spans))
        span++;
    if (size > 0)
        (void)snprintf(amount, sizeof(amount), "%.1f %s", MAX(scaled, 0.1), units[unit]);
    if (at <= 0)
        (void)snprintf(facts.text, sizeof(facts.text), "%s", amount);
    else
        (void)snprintf(facts.text, sizeof(facts.text), "%s, %.16s %d %.6s%s ago", amount, event,
                       (int)(seconds / spans[span].seconds), spans[span].name,
                       seconds / spans[span].seconds == 1 ? "" : "s");
    return facts;
}

struct data_facts copy_facts(const struct node_volume *copy, wall_ns now)
{
    return data_facts_of(copy->size, "created", copy->made_at, now);
}

bool claim_is_in_use(const struct store *s, const struct volume *v)
{
    struct store_iter it;

    STORE_EACH_OF_NODE (&it, s, &v->node_id, t)
        if (task_is_live(t) && !task_state_is_terminal(t->status.state) &&
            task_volume_find(&t->volumes, v->name) != NULL)
            return true;
    return false;
}

struct data_facts claim_facts(const struct store *s, const struct volume *v, wall_ns now)
{
    /* Estimate when the data was created. Both of these times can be later than the true one, so
     * take the earlier:
     *   - v->created_at is when the managers first recorded the volume.
     *   - v->made_at is when the volume's present directory was created; a move creates a new one.
     *     v->made_at is 0 or 1 if it is unknown. */
    const wall_ns made_at = v->made_at <= 1 ? v->created_at : MIN(v->made_at, v->created_at);
    struct data_facts facts = data_facts_of(v->size, "created", made_at, now);
    const size_t len = strlen(facts.text);

    if (claim_is_in_use(s, v) && !volume_is_lost(s, v))
        (void)snprintf(facts.text + len, sizeof(facts.text) - len, ", in use");
    return facts;
}

/* --- Findings */

static bool is_named_after(const struct node_volume *kept, const struct volume *v, const char *how)
{
    size_t len = strlen(v->name);

    return !kept->is_removed && strncmp(kept->name, v->name, len) == 0 &&
           strncmp(kept->name + len, how, strlen(how)) == 0;
}

/* Appends a clause for each volume that is called after `v` in that way, as long as whole ones fit. */
static void add_kept(const struct store *s, const struct volume *v, const char *how,
                     const char *what, const char *until, char out[KEPT_TEXT_MAX])
{
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_NODE, struct node, n) {
        const struct node_volume_list *all = &n->description.volumes.list;

        for (size_t i = 0; i < all->count && n->status.state == NODE_READY; i++) {
            size_t len = strlen(out);

            if (is_named_after(&all->items[i], v, how) &&
                (size_t)snprintf(out + len, KEPT_TEXT_MAX - len, "; %s keeps %s %s%s", node_name(n),
                                 what, all->items[i].name, until) >= KEPT_TEXT_MAX - len)
                out[len] = '\0';
        }
    }
}

void volume_kept_text(const struct store *s, const struct volume *v, char out[KEPT_TEXT_MAX])
{
    out[0] = '\0';
    if (!volume_is_lost(s, v))
        return;
    add_kept(s, v, ".copied-", "a copy of it as the volume",
             volume_is_incomplete(s, v) ? ", which may be incomplete" : ", which may be the newest",
             out);
    add_kept(s, v, ".moved-", "the data from before a move as", "", out);
    add_kept(s, v, ".diverged-", "data that was set aside as", "", out);
}

static void check_holder(const struct store *s, const struct volume *v, wall_ns now,
                         struct cluster_health *out)
{
    bool is_removed = store_node(s, &v->node_id) == NULL;
    bool is_down = !is_removed && v->state != VOLUME_MISSING;
    char ways[RECOVERY_TEXT_MAX], kept[KEPT_TEXT_MAX];

    if (!volume_is_lost(s, v))
        return;
    volume_recovery_text(s, v, now, ways);
    volume_kept_text(s, v, kept);
    if (is_down && ways[0] == '\0' && kept[0] == '\0')
        return; /* the node's finding says all */
    finding_add_with(
        out, is_down ? FINDING_VOLUME_DOWN : FINDING_VOLUME_LOST, &v->node_id,
        PARTICULARS(ways, v->name, kept),
        volume_is_incomplete(s, v)
            ? "volume %s is incomplete: %s was removed while it installed a restore or adoption"
        : is_removed ? "volume %s was on %s, which was removed from the cluster"
        : is_down    ? "volume %s is on %s, which is down"
                     : "volume %s is missing on %s",
        v->name, v->node_name);
}

static bool is_safe_on_holder(const struct store *s, const struct volume *v)
{
    const struct node *holder = store_node(s, &v->node_id);

    return holder != NULL && holder->status.state == NODE_READY &&
           node_copy(holder, v->name) != NULL;
}

/* What the holder's machine listed before it joined again is no second copy. */
static bool is_former_self(const struct node *n, const struct volume *v)
{
    return n->status.state != NODE_READY && node_is_called(n, v->node_name);
}

/* Returns a task that is meant to run on node `n` with a volume of that name, or NULL. */
static const struct task *user_on(struct plan *p, const struct node *n, const char *name)
{
    struct store_iter it;

    STORE_EACH_OF_NODE (&it, p->store, &n->id, t)
        if (task_is_live(t) && !task_state_is_terminal(t->status.state) && task_mounts(p, t, name))
            return t;
    return NULL;
}

/* Returns whether a task uses the node's own directory of the name of `v`, and then reports that. */
static bool check_own_directory(const struct store *s, const struct node *n, const struct volume *v,
                                struct cluster_health *out)
{
    const struct task *t;
    struct plan p;

    plan_init(&p, s, (struct control_time){ 0 }, NULL);
    t = user_on(&p, n, v->name);
    if (t != NULL && n->status.state == NODE_READY)
        finding_add_with(
            out, FINDING_OWN_DIRECTORY, &n->id,
            PARTICULARS(t->slot == 0            ? "make the service replicated"
                        : volume_is_mirrored(v) ? TO_JOIN_HOLDER
                                                : TO_MIRROR),
            "volume %s is on %s, and service %s uses another volume of that name on %s", v->name,
            v->node_name, t->service_name, node_name(n));
    if (p.err < 0)
        out->err = p.err;
    plan_deinit(&p);
    return t != NULL && n->status.state == NODE_READY;
}

/* While the copies of a mirrored volume change their roles, a former holder still lists the name. An empty
 * directory of that name is not worth a note. */
static bool is_of_mirror(const struct volume *v, const struct node_volume *listed)
{
    return volume_is_mirrored(v) &&
           (!v->mirror->set.is_in_sync || v->move != NULL || listed->size == 0);
}

static void check_copies(const struct store *s, const struct node *n, wall_ns now,
                         struct cluster_health *out)
{
    const struct node_volume_list *all = &n->description.volumes.list;

    for (size_t i = 0; i < all->count; i++) {
        const char *name = all->items[i].name;
        const struct volume *v = object_volume(store_find_name(s, OBJECT_VOLUME, name));

        if (v == NULL || v->state == VOLUME_UNBOUND || id_equal(&v->node_id, &n->id) ||
            node_copy(n, name) == NULL || is_former_self(n, v) ||
            check_own_directory(s, n, v, out) || is_of_mirror(v, &all->items[i]))
            continue;
        if (is_safe_on_holder(s, v) && (node_is_down(n) || volume_has_leftover_on(v, &n->id)))
            continue; /* it cannot be removed now, or is about to get another name */
        finding_add_with(out,
                         is_safe_on_holder(s, v)   ? FINDING_VOLUME_COPY
                         : all->items[i].size == 0 ? FINDING_EMPTY_COPY
                                                   : FINDING_ONLY_COPY,
                         &n->id,
                         is_safe_on_holder(s, v)
                             ? PARTICULARS(node_name(n), name, name, node_name(n))
                             : PARTICULARS(name, node_name(n)),
                         "volume %s is on %s (%s), and %s has another volume of that name (%s)",
                         name, v->node_name, claim_facts(s, v, now).text, node_name(n),
                         copy_facts(&all->items[i], now).text);
    }
}

static void add_removed_data(const struct node *n, const struct node_volume *kept,
                             struct cluster_health *out)
{
    char until[TIME_TEXT_MAX];

    time_format((wall_ns)(((uint64_t)kept->made_at / NS_PER_S + SET_ASIDE_S) * NS_PER_S), until);
    finding_add_with(out, FINDING_REMOVED_DATA, &n->id, PARTICULARS(kept->name, kept->name),
                     "node %s has set aside the data of a removed volume under the "
                     "name %s. The data will be deleted at %s, or sooner if disk "
                     "space runs low%s",
                     node_name(n), kept->name, until,
                     kept->is_in_image ? ". The files are still in the volume's disk image, and "
                                         "can be adopted once the node has room to copy them out"
                                       : "");
}

static void check_pending_copies(const struct store *s, const struct node *n,
                                 struct cluster_health *out)
{
    const struct pending_copy_list *all = &n->description.volumes.pending;

    for (size_t i = 0; i < all->count && n->status.state == NODE_READY; i++) {
        const struct pending_copy *c = &all->items[i];

        if (copy_is_stray(s, c->name))
            finding_add_with(out, FINDING_PENDING_COPY, &n->id, PARTICULARS(c->name),
                             "node %s has a copy of volume %s that the managers no longer "
                             "track, and it may be the last copy. The node %s%.600s",
                             node_name(n), kept_name_of(c->name).of,
                             str_is_empty(c->error)
                                 ? "is turning that copy into a usable volume"
                                 : "cannot turn that copy into a usable volume: ",
                             str_or_empty(c->error));
    }
}

/* Nothing else tells of them, and each takes the room of a whole volume. */
static void check_kept_copies(const struct store *s, const struct node *n, wall_ns now,
                              struct cluster_health *out)
{
    const struct node_volume_list *all = &n->description.volumes.list;

    check_pending_copies(s, n, out);
    for (size_t i = 0; i < all->count && n->status.state == NODE_READY; i++) {
        const char *name = all->items[i].name;
        const struct kept_name kept = kept_name_of(name);
        const struct volume *v;

        if (all->items[i].is_removed || kept.how == KEPT_NOT ||
            volume_is_superseded(s, &all->items[i]) ||
            store_find_name(s, OBJECT_VOLUME, name) != NULL)
            continue;
        v = object_volume(store_find_name(s, OBJECT_VOLUME, kept.of));
        if (kept.how == KEPT_REMOVED)
            add_removed_data(n, &all->items[i], out);
        else if (v == NULL || v->state == VOLUME_UNBOUND)
            finding_add_with(out, FINDING_KEPT_COPY, &n->id, PARTICULARS(name, name, node_name(n)),
                             "%s keeps the volume %s (%s), which may be the last copy of its data",
                             node_name(n), name, copy_facts(&all->items[i], now).text);
        else
            finding_add_with(out, FINDING_FORMER_DATA, &n->id,
                             PARTICULARS(name, name, node_name(n)),
                             "%s keeps the volume %s (%s); the present data %s on %s (%s)",
                             node_name(n), name, copy_facts(&all->items[i], now).text,
                             volume_is_lost(s, v) ? "is out of reach" : "is", v->node_name,
                             claim_facts(s, v, now).text);
    }
}

static void check_standby(const struct store *s, const struct volume *v, struct cluster_health *out)
{
    const struct volume_copy *copy = &v->standby->copy;
    struct finding *f = NULL;

    if (store_node(s, &copy->node_id) == NULL)
        finding_add_with(out, FINDING_STANDBY_LOST, &v->id, PARTICULARS(v->name),
                         "the standby copy of volume %s is not refreshed: the node was removed",
                         v->name);
    else if (!str_is_empty(copy->error))
        f = finding_add_with(out, FINDING_VOLUME_STANDBY, &copy->node_id, PARTICULARS(v->name),
                             "the standby copy of volume %s is not refreshed: %.600s", v->name,
                             copy->error);
    if (f != NULL)
        f->volume_id = v->id;
}

/* Only the first protected volume by name reports, so that all advice for a set names one node. */
static void check_standby_set(const struct store *s, const struct volume *v,
                              struct cluster_health *out)
{
    char arguments[STANDBY_ARGUMENTS_MAX];
    struct group g;
    struct plan p;

    plan_init(&p, s, (struct control_time){ 0 }, NULL);
    g = group_by_tasks(&p, v);
    for (size_t i = 1; i < g.count; i++) {
        const struct volume *other = store_volume(s, &g.volumes[i]);

        if (other->standby != NULL && strcmp(other->name, v->name) < 0)
            g.count = 0;
    }
    for (size_t i = 1; i < g.count; i++) {
        const struct volume *other = store_volume(s, &g.volumes[i]);

        if (other->standby != NULL &&
            id_equal(&other->standby->copy.node_id, &v->standby->copy.node_id))
            continue;
        standby_arguments(s, other, v, arguments);
        finding_add_with(
            out, FINDING_STANDBY_APART, &other->id, PARTICULARS(arguments),
            "volume %s cannot fail over to its standby copy: its task also mounts volume %s, %s",
            v->name, other->name,
            other->standby == NULL ? "which has none" : "whose copy is on another node");
    }
    if (p.err < 0)
        out->err = p.err;
    plan_deinit(&p);
}

/* The claims of one service follow each other in the order of names, and the first speaks for them. */
static void check_slot_claims(const struct store *s, wall_ns now, struct cluster_health *out)
{
    const int64_t day = 24 * 3600 * (int64_t)NS_PER_S;
    const struct service *told = NULL;
    struct store_iter it;

    for (const struct object *o = store_first_named(s, OBJECT_VOLUME, "", &it); o != NULL;
         o = store_next(&it)) {
        const struct volume *v = object_volume(o);
        uint64_t slot;
        const struct service *service = slot_claims_service(s, v->name, &slot);

        if (service == NULL || v->state == VOLUME_UNBOUND)
            continue;
        if (v->unbound_at != 0 && now - v->unbound_at < day)
            finding_add(out, FINDING_LEFT_BEHIND, &v->id,
                        "replica %u of service %s has started on %s without its former data of %s",
                        (unsigned)slot, service->spec.name, v->node_name, v->name);
        else if (service != told && now - v->created_at < 7 * day &&
                 store_count(s, OBJECT_NODE) > 1)
            finding_add(out, FINDING_TIED, &service->id,
                        "the tasks of service %s stay with their data, such as %s on %s",
                        service->spec.name, v->name, v->node_name);
        told = service;
    }
}

int health_check_volumes(const struct store *s, wall_ns now, struct cluster_health *out)
{
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_VOLUME, struct volume, v)
        check_holder(s, v, now, out);
    STORE_EACH (&it, s, OBJECT_VOLUME, struct volume, v)
        if (v->mirror != NULL)
            health_check_mirror(s, v, out);
    check_slot_claims(s, now, out);
    health_check_balance(s, now, out);
    STORE_EACH (&it, s, OBJECT_VOLUME, struct volume, v)
        health_check_activities(s, v, now, out);
    STORE_EACH (&it, s, OBJECT_VOLUME, struct volume, v)
        if (v->standby != NULL)
            check_standby(s, v, out);
    STORE_EACH (&it, s, OBJECT_VOLUME, struct volume, v)
        if (v->standby != NULL && v->state == VOLUME_BOUND && !volume_is_lost(s, v))
            check_standby_set(s, v, out);
    STORE_EACH (&it, s, OBJECT_NODE, struct node, n)
        check_copies(s, n, now, out);
    STORE_EACH (&it, s, OBJECT_NODE, struct node, n)
        check_kept_copies(s, n, now, out);
    return out->err;
}
