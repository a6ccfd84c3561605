/* Chooses the copies with which the survivor of two machines continues, and makes the requests for that:
 *
 *     remove the lost node -> make the survivor active -> for each chosen copy, a failover or an adoption
 *
 * A volume that fails does not stop the others. */
#include "node/manager/storage/takeover/takeover.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/time/time_text.h"
#include "base/unconst.h"
#include "node/manager/claims/claim.h"
#include "node/manager/claims/recovery.h"
#include "node/manager/plan/nodes.h"
#include "node/shared/object/deletion.h"
#include "node/shared/object/volume_mirror.h"

/* --- May it begin? */

static const struct node *other_node(const struct survivor *s)
{
    struct store_iter it;

    STORE_EACH (&it, s->store, OBJECT_NODE, struct node, n)
        if (!id_equal(&n->id, &s->id))
            return n;
    return NULL;
}

int takeover_check(const struct survivor *s, struct errmsg *why)
{
    const struct node *other = s->store == NULL ? NULL : other_node(s);

    if (s->store != NULL && store_count(s->store, OBJECT_NODE) > 2)
        return errmsg_set(why, ERR_INVALID,
                          "--take-over is for two machines, but this cluster has more than two. If "
                          "too many managers are lost, run `shoal recover` without --take-over. To "
                          "switch a volume to its mirror, run `shoal volume failover`");
    if (s->store == NULL && s->others > 1)
        return errmsg_set(why, ERR_INVALID, TAKEOVER_OF_TOO_MANY);
    if (s->store == NULL && s->has_lost_log)
        return errmsg_set(why, ERR_CONFLICT,
                          "this node is a manager, but has not loaded the cluster's state; see "
                          "`shoal doctor`");
    if (s->store != NULL && other == NULL)
        return 0;
    if (s->meets_refusals)
        return errmsg_set(why, ERR_CONFLICT,
                          "cannot take over: the other machine is still running. One of the two "
                          "machines rejects the other's connections, which can mean that the other "
                          "machine has already taken over. Run `shoal doctor` for details");
    if (s->lacks_leader ||
        (other != NULL && other->spec.role == ROLE_WORKER && node_is_down(other)))
        return 0;
    return errmsg_set(why, ERR_CONFLICT,
                      "cannot take over: the other machine is not reported as down. To move tasks "
                      "and volumes off a machine that is still running, use `shoal node update "
                      "--availability drain NODE`");
}

bool takeover_has_begun(const struct takeover *t, bool lost_was_manager, const struct store *s)
{
    const struct node *lost = store_node(s, &t->lost);

    if (lost == NULL)
        return !id_is_none(&t->lost);
    return lost_was_manager && lost->spec.role != ROLE_MANAGER;
}

/* --- The choice */

/* NULL also for a claim without a holder, as a failed adoption leaves one. */
static const struct volume *claim_of(const struct store *s, const char *name)
{
    const struct volume *v =
        s == NULL ? NULL : object_volume(store_find_name(s, OBJECT_VOLUME, name));

    return v == NULL || v->state == VOLUME_UNBOUND ? NULL : v;
}

static bool is_listed(const struct node_volumes *all, const char *name)
{
    const struct node_volume *v = node_volume_find(all, name);

    return v != NULL && !v->is_removed;
}

static bool has_entry(const struct takeover *t, const char *volume, const char *source)
{
    for (size_t i = 0; i < t->copies.count; i++)
        if (strcmp(t->copies.items[i].volume, volume) == 0 &&
            strcmp(str_or_empty(t->copies.items[i].source), source) == 0)
            return true;
    return false;
}

static int add(struct takeover *t, struct takeover_copy borrowed)
{
    struct takeover_copy *added = LIST_ADD(&t->copies);

    return added == NULL ? -ENOMEM : fields_copy(&takeover_copy_type, &borrowed, added);
}

static int end(struct takeover_copy *c, enum takeover_state state, const char *format, ...)
    PRINTF_LIKE(3, 4);

static int end(struct takeover_copy *c, enum takeover_state state, const char *format, ...)
{
    char text[TAKEOVER_MESSAGE_MAX + 1];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    c->state = state;
    return str_set(&c->message, text);
}

/* NULL: the cluster does not keep that copy. */
static const struct copy_command *command_for(const struct copy_command_list *commands,
                                              const struct id *copy)
{
    for (size_t i = 0; i < commands->count; i++) {
        const struct copy_command *c = &commands->items[i];

        if (id_equal(&c->copy_id, copy) && !c->discards &&
            (c->action <= COPY_RECEIVE || c->action == COPY_INSTALL || c->action == COPY_MIRROR))
            return c;
    }
    return NULL;
}

int takeover_add_copy(struct takeover *t, const struct survivor *s,
                      const struct copy_command_list *commands, const struct disk_copy *copy)
{
    const struct copy_command *command = command_for(commands, &copy->id);
    const struct mirror_command *mirror = command == NULL ? NULL : command->mirror;
    struct takeover_copy c = { .volume = unconst(copy->volume),
                               .source = unconst(copy->source),
                               .time = copy->time,
                               .is_behind = copy->is_behind };

    /* A claim tells more. An image that is being turned into files is found twice. */
    if (claim_of(s->store, copy->volume) != NULL || has_entry(t, copy->volume, copy->source))
        return 0;
    if (command == NULL)
        c.kind = TAKEOVER_LEFTOVER;
    else if (!copy->is_image)
        c.kind = TAKEOVER_STANDBY;
    else if (mirror != NULL && id_equal(&mirror->set.holder.id, &copy->id))
        c.kind = TAKEOVER_HOLDER;
    else
        c.kind = TAKEOVER_MIRROR;
    if (c.kind == TAKEOVER_MIRROR && (mirror == NULL || !mirror->set.is_in_sync))
        c.is_behind = true;
    return add(t, c);
}

/* The copy that a failover of `v` would use. */
static struct takeover_copy describe_claim(const struct store *s, const struct volume *v,
                                           const struct id *self)
{
    struct takeover_copy c = { .volume = v->name, .state = TAKEOVER_CHOSEN };

    if (id_equal(&v->node_id, self)) {
        c.kind = TAKEOVER_HOLDER;
    } else if (volume_is_mirrored(v) && id_equal(&v->mirror->set.mirror.node_id, self) &&
               (v->standby == NULL || volume_prefers_mirror(s, v))) {
        c.kind = TAKEOVER_MIRROR;
        c.is_behind = !v->mirror->set.is_in_sync;
        c.time = c.is_behind ? v->mirror->alone_since : 0;
    } else if (failover_time(s, v) != 0) {
        c.kind = TAKEOVER_STANDBY;
        c.time = failover_time(s, v);
    }
    return c;
}

/* A plain volume on the survivor needs nothing. */
static int add_claims(struct takeover *t, const struct store *s, const struct id *self)
{
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_VOLUME, struct volume, v)
        if (v->state != VOLUME_UNBOUND && (volume_is_mirrored(v) || !id_equal(&v->node_id, self)) &&
            !has_entry(t, v->name, "") && add(t, describe_claim(s, v, self)) < 0)
            return -ENOMEM;
    return 0;
}

/* The copies that have become volumes already. */
static int add_kept(struct takeover *t, const struct survivor *s)
{
    for (size_t i = 0; i < s->volumes->list.count; i++) {
        const struct node_volume *v = &s->volumes->list.items[i];
        struct kept_name kept = kept_name_of(v->name);

        if (kept.how == KEPT_COPIED && !v->is_removed && !v->has_options &&
            claim_of(s->store, kept.of) == NULL && claim_of(s->store, v->name) == NULL &&
            !has_entry(t, kept.of, v->name) &&
            add(t, (struct takeover_copy){ .volume = kept.of,
                                           .kind = TAKEOVER_LEFTOVER,
                                           .source = v->name,
                                           .time = v->made_at }) < 0)
            return -ENOMEM;
    }
    return 0;
}

static int rank_of(const struct takeover_copy *c)
{
    return c->kind == TAKEOVER_MIRROR && c->is_behind ? TAKEOVER_STANDBY : (int)c->kind;
}

static int choose_for(struct takeover *t, struct takeover_copy *first)
{
    struct takeover_copy *best = first;
    size_t count = 0;

    for (struct takeover_copy *c = t->copies.items; c < t->copies.items + t->copies.count; c++) {
        if (strcmp(c->volume, first->volume) != 0)
            continue;
        if (c->state != TAKEOVER_UNUSED)
            return 0; /* it was chosen before */
        count++;
        if (rank_of(c) != rank_of(best) ? rank_of(c) > rank_of(best) : c->time > best->time)
            best = c;
    }
    best->state = TAKEOVER_CHOSEN;
    if (best->kind != TAKEOVER_LEFTOVER || count == 1)
        return 0;
    /* The time of a leftover may be when it was set aside, which says little about its data. */
    return end(best, TAKEOVER_FAILED,
               "volume %s is not restored, because this node has several copies of its data. "
               "Choose one from `shoal volume ls --cluster` and adopt it, for example: `shoal "
               "volume adopt %s`",
               best->volume, best->source);
}

/* The survivor's own volume of that name is in use. While a copy is pending, it may be only the copy's mount point. */
static bool is_superseded(const struct survivor *s, const struct takeover_copy *c)
{
    return c->kind == TAKEOVER_LEFTOVER && is_listed(s->volumes, c->volume) &&
           is_listed(s->volumes, c->source);
}

int takeover_choose(struct takeover *t, const struct survivor *s)
{
    const struct node *other = s->store == NULL ? NULL : other_node(s);
    int rc = add_kept(t, s);

    t->keeps_cluster = s->store != NULL;
    if (other != NULL)
        t->lost = other->id;
    for (size_t i = 0; i < t->copies.count && rc == 0; i++)
        if (!is_superseded(s, &t->copies.items[i]))
            rc = choose_for(t, &t->copies.items[i]);
    return rc == 0 && s->store != NULL ? add_claims(t, s->store, &s->id) : rc;
}

/* --- The steps. Those for one copy return TAKEOVER_WAITS also when they have ended it. */

struct step {
    struct admit *admit;
    const struct node *self;
    bool is_patient;
};

static int requested(struct step *s, struct takeover_copy *c, int rc)
{
    if (rc == 0 || rc == -ENOMEM)
        return rc == 0 ? TAKEOVER_PROPOSES : rc;
    return end(c, TAKEOVER_FAILED, "%s", s->admit->err->text);
}

static int succeed(struct takeover_copy *c, const struct volume *v)
{
    char time[TIME_TEXT_MAX];

    time_format(c->time - c->time % (wall_ns)NS_PER_S, time);
    if (v->mirror != NULL && c->kind != TAKEOVER_HOLDER && !str_is_empty(v->mirror->missing))
        return end(c, TAKEOVER_DONE, "volume %s is on %s; %s may be missing", v->name, v->node_name,
                   v->mirror->missing);
    if (c->is_behind || c->kind == TAKEOVER_STANDBY)
        return end(c, TAKEOVER_DONE,
                   "volume %s is on %s; its copy was behind, and lacks what was written %s%s",
                   v->name, v->node_name, c->time == 0 ? "last" : "after ",
                   c->time == 0 ? "" : time);
    return end(c, TAKEOVER_DONE, "volume %s is on %s", v->name, v->node_name);
}

static int fail_over(struct step *s, struct takeover_copy *c, const struct volume *v)
{
    if (v == NULL)
        return end(c, TAKEOVER_DONE, "volume %s was removed or unbound", c->volume);
    if (id_equal(&v->node_id, &s->self->id))
        return succeed(c, v);
    if (s->is_patient && v->mirror != NULL && v->mirror->of_mirror.is_in_doubt)
        return TAKEOVER_WAITS;
    return requested(s, c, admit_volume_copy(s->admit, REQUEST_FAILOVER, v->name, "", 0, &c->move));
}

static int adopt(struct step *s, struct takeover_copy *c, const struct volume *v)
{
    const struct node_volumes *own = &s->self->description.volumes;

    for (size_t i = 0; i < own->pending.count; i++) {
        const struct pending_copy *p = &own->pending.items[i];

        if (strcmp(p->name, c->source) == 0)
            return str_is_empty(p->error)
                       ? TAKEOVER_WAITS
                       : end(c, TAKEOVER_FAILED,
                             "this node could not recover volume %s from its copy: %s", c->volume,
                             p->error);
    }
    if (is_listed(own, c->source) && (v != NULL || is_listed(own, c->volume)))
        return end(c, TAKEOVER_UNUSED, "volume %s exists, so %s stays unused", c->volume,
                   c->source);
    if (v != NULL)
        return succeed(c, v);
    if (s->is_patient && !is_listed(own, c->source))
        return TAKEOVER_WAITS;
    return requested(
        s, c, admit_volume_adopt(s->admit, c->volume, c->source, s->self->id.text, &c->move));
}

static int advance(struct step *s, struct takeover_copy *c)
{
    const struct store *store = s->admit->store;
    const struct volume *v = object_volume(store_find_name(store, OBJECT_VOLUME, c->volume));
    /* It may have begun with another volume of its tasks, or before a restart of the daemon. */
    const bool is_under_way =
        v != NULL && v->move != NULL && (v->move->is_failover || volume_is_adopting(v));

    if (v != NULL && v->mirror != NULL && v->mirror->set.needs_both &&
        (is_under_way || id_equal(&v->node_id, &s->self->id)))
        return end(c, TAKEOVER_FAILED,
                   "volume %s cannot be used, because it is configured to require two copies and "
                   "only one is left. Add a node for the second copy, or allow a single copy with "
                   "`shoal volume mirror --min-copies 1 %s`",
                   v->name, v->name);
    if (is_under_way) {
        c->move = v->move->id;
        return TAKEOVER_WAITS;
    }
    if (v != NULL && !id_is_none(&c->move) && id_equal(&v->last_move.id, &c->move))
        return str_is_empty(v->last_move.error)
                   ? succeed(c, v)
                   : end(c, TAKEOVER_FAILED, "volume %s is not in service: %s", v->name,
                         v->last_move.error);
    v = claim_of(store, c->volume);
    return str_is_empty(c->source) ? fail_over(s, c, v) : adopt(s, c, v);
}

/* A drained or paused node takes no volume. */
static int activate(struct admit *a, const struct node *n)
{
    struct node_spec spec = n->spec; /* borrows */

    spec.availability = AVAILABILITY_ACTIVE;
    return admit_node_update(a, &n->id, n->version.index, &spec);
}

int takeover_next(struct admit *a, const struct id *self, bool is_patient, struct takeover *t)
{
    const struct node *lost = store_node(a->store, &t->lost);
    struct step s = { a, store_node(a->store, self), is_patient };
    bool waits = false;
    int rc;

    if (s.self == NULL)
        return errmsg_set(a->err, ERR_NOT_FOUND, "this node is no longer in the cluster");
    if (is_patient && lost != NULL && lost->manager != NULL)
        return TAKEOVER_WAITS; /* its demotion is not complete */
    if (lost != NULL || s.self->spec.availability != AVAILABILITY_ACTIVE) {
        rc = lost != NULL ? admit_node_remove(a, &lost->id, ADMIT_FORCE) : activate(a, s.self);
        return rc < 0 ? rc : TAKEOVER_PROPOSES;
    }
    if (is_patient && s.self->status.state != NODE_READY)
        return TAKEOVER_WAITS;
    /* A recovery applies entries of the log that the store lacked at the choice. */
    rc = t->keeps_cluster && store_count(a->store, OBJECT_NODE) == 1 ? add_claims(t, a->store, self)
                                                                     : 0;
    for (size_t i = 0; i < t->copies.count && rc == TAKEOVER_WAITS; i++) {
        struct takeover_copy *c = &t->copies.items[i];

        if (c->state == TAKEOVER_CHOSEN)
            rc = advance(&s, c);
        waits = waits || c->state == TAKEOVER_CHOSEN;
    }
    return rc != TAKEOVER_WAITS || waits ? rc : TAKEOVER_ENDS;
}
