/* Judges whether a service could run on another node if its own node were lost. Uses the nodes'
 * reports to check for the images, paths, devices and network shares that the service needs. */
#include <errno.h>
#include <string.h>

#include "node/manager/images/image_needs.h"
#include "node/manager/images/image_sources.h"
#include "node/manager/plan/nodes.h"
#include "node/manager/storage/survival/survival_impl.h"
#include "node/shared/object/compose_view.h"
#include "node/shared/object/sources.h"
#include "node/shared/object/stack.h"

struct judgement {
    struct rehearsal *r;
    const struct service *s;
    const struct node *from, *to;
    struct verdict worst;
};

static void add(struct judgement *j, struct verdict v)
{
    if (verdict_rank(&v) + v.may_repeat > verdict_rank(&j->worst) + j->worst.may_repeat)
        j->worst = v;
}

/* Returns `v`, with `may_repeat` set if `v` is an outage. The flag means that the scheduler may
 * keep retrying the task on the node where it fails, even if another node would work. That can
 * happen if the node lacks a device or cannot reach a file server. It does not happen for a missing
 * image or bind-mount path, because the scheduler then avoids the node. */
static struct verdict repeating(struct verdict v)
{
    v.may_repeat = v.cost == COST_OUTAGE;
    return v;
}

static struct verdict judge_sources(struct judgement j,
                                    void (*judge)(void *, const struct source *))
{
    if (sources_each(&j.s->spec.task, judge, &j) < 0)
        j.r->p.err = -ENOMEM;
    return j.worst;
}

static const char *shown_name(const struct source *source)
{
    return source->kind == SOURCE_IS_SERVER ? strchr(source->name, ' ') + 1 : source->name;
}

/* --- On another node */

/* Picks a node that shows what `source`, such as a host path, should look like on a task's new
 * node. Normally the task's current node serves for that comparison, but a job has no node between
 * its runs. Prefers a node where the path has content. Returns NULL if no node has reported on
 * `source`. */
static const struct node *find_model(const struct store *s, const struct source *source)
{
    const struct node *best = NULL;
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_NODE, struct node, n)
        if (source_on(n, source->name) != NULL &&
            (best == NULL ||
             source_on(n, source->name)->state > source_on(best, source->name)->state))
            best = n;
    return best;
}

static struct verdict judge_path(const struct judgement *j, const struct source *source,
                                 const struct source_report *here,
                                 const struct source_report *there)
{
    const char *service = j->s->spec.name, *to = node_name(j->to);
    const char *remedy = source->kind == SOURCE_IS_BIND
                             ? "copy that path to a second node, or replace the bind mount with a "
                               "config or a named volume"
                             : "make that device available on a second node";

    /* The node makes such a task a socket of its own. */
    if (view_is_socket(source->name) && label_is_true(&j->s->spec.labels, LABEL_SURVIVE) &&
        !service_is_global(&j->s->spec) && stack_of(&j->s->spec)[0] != '\0')
        return (struct verdict){ .cost = COST_NOTHING };
    if (there->state == SOURCE_MISSING && !source->is_made)
        return verdict_costing(COST_OUTAGE, remedy, "service %s needs %.300s, which %s lacks",
                               service, source->name, to);
    /* Check whether the task's current files would be missing on the new node. */
    if ((here->state > SOURCE_EMPTY && there->state != here->state) ||
        (source->keeps_data &&
         (strcmp(str_or_empty(here->server), str_or_empty(there->server)) != 0 ||
          (str_is_empty(here->server) && here->is_shared != there->is_shared))))
        return verdict_costing(
            COST_DATA, remedy,
            "service %s would start on %s without the files that it now has in %.300s", service, to,
            source->name);
    return (struct verdict){ .cost = COST_NOTHING };
}

static void judge_on_node(void *judgement, const struct source *source)
{
    struct judgement *j = judgement;
    const struct node *from = j->from != NULL ? j->from : find_model(j->r->p.store, source);
    const struct source_report *here = source_on(from, source->name),
                               *there = source_on(j->to, source->name);

    if (source->kind == SOURCE_IS_OTHER)
        add(j, verdict_not_known("service %s mounts %.300s, and Shoal cannot check whether that "
                                 "mount would work on node %s. Use a named volume, an NFS or CIFS "
                                 "share, or an absolute path that has no {{...}} placeholder",
                                 j->s->spec.name, source->name, node_name(j->to)));
    else if (here == NULL || there == NULL)
        add(j, verdict_not_known("node %s has not reported whether it can access %.300s; try again "
                                 "in a moment",
                                 node_name(there == NULL ? j->to : from), shown_name(source)));
    else if (source->kind == SOURCE_IS_BIND)
        add(j, judge_path(j, source, here, there));
    else if (source->kind != SOURCE_IS_SERVER)
        add(j, repeating(judge_path(j, source, here, there)));
    else if (there->state == SOURCE_MISSING && here->state == SOURCE_MISSING)
        add(j, verdict_not_known("the file server %.255s, which service %s uses, cannot be reached "
                                 "over TCP. Check that the server is up and that the mount "
                                 "options are correct",
                                 shown_name(source), j->s->spec.name));
    else if (there->state == SOURCE_MISSING)
        add(j, repeating(verdict_costing(
                   COST_OUTAGE, "make that file server reachable from a second node",
                   "service %s mounts a share from the file server %.255s, which "
                   "node %s cannot reach",
                   j->s->spec.name, shown_name(source), node_name(j->to))));
}

/* Judges those volumes of the service that were created by `volume create` with driver options. The
 * options are stored on the node and not in the spec, so another node may lack them. */
static void judge_volumes_with_options(struct judgement *j)
{
    const struct task_container *c = j->s->spec.task.container;

    for (size_t i = 0; c != NULL && j->from != NULL && i < c->mounts.count; i++) {
        const struct mount *m = &c->mounts.items[i];
        const struct node_volume *here =
            mount_is_named_volume(m) ? node_volume_find(&j->from->description.volumes, m->source)
                                     : NULL;
        const struct node_volume *there =
            here == NULL ? NULL : node_volume_find(&j->to->description.volumes, m->source);

        if (here == NULL || !here->has_options ||
            (m->volume_options != NULL && m->volume_options->driver_config != NULL &&
             m->volume_options->driver_config->options.count > 0))
            continue;
        if (there == NULL || !there->has_options)
            add(j,
                verdict_costing(COST_DATA, "set the volume's driver options in the service's mount",
                                "service %s would start on %s with an empty volume %s, because "
                                "the volume's driver options are not set on that node",
                                j->s->spec.name, node_name(j->to), m->source));
        else
            add(j, verdict_not_known(
                       "volume %s may have different data on another node, because each node has "
                       "its own driver options for the volume (from `volume create`). Set the "
                       "options in the mount of service %s instead, so that Shoal can check them",
                       m->source, j->s->spec.name));
    }
}

static bool stays_in_touch(void *rehearsal, const struct node *a, const struct node *b)
{
    const struct rehearsal *r = rehearsal;

    return reach_has(&r->reach, a) && reach_has(&r->reach, b);
}

static void judge_images(struct judgement *j)
{
    struct str_list images = { 0 };

    if (image_needs_of_task(&j->s->spec.task, &images) < 0)
        j->r->p.err = -ENOMEM;
    for (size_t i = 0; i < images.count; i++) {
        const struct image_outlook outlook =
            image_outlook(j->r->p.store, &(struct image_question){ images.items[i], j->r->lost,
                                                                   j->to, stays_in_touch, j->r });

        if (outlook.standing == IMAGE_NOT_KNOWN || outlook.is_being_copied)
            add(j, verdict_not_known("%s", outlook.why.text));
        else if (outlook.standing == IMAGE_MISSING)
            add(j, verdict_costing(COST_OUTAGE, outlook.why.text,
                                   "node %s would be unable to get an image that service %s needs",
                                   node_name(j->to), j->s->spec.name));
    }
    str_list_clear(&images);
}

struct verdict needs_on_node(struct rehearsal *r, const struct service *s, const struct node *from,
                             const struct node *to)
{
    struct judgement j = { .r = r, .s = s, .from = from, .to = to };

    judge_images(&j);
    judge_volumes_with_options(&j);
    return judge_sources(j, judge_on_node);
}

static void note_found(void *is_found, UNUSED const struct source *source)
{
    *(bool *)is_found = true;
}

bool needs_differ_by_node(struct rehearsal *r, const struct service *s)
{
    bool has_source = false;

    if (sources_each(&s->spec.task, note_found, &has_source) < 0)
        r->p.err = -ENOMEM;
    return has_source;
}

/* --- Shares that the lost node serves */

/* Returns whether `source`, something that a service mounts, is a network share served by the lost
 * node. Every node's report is consulted, because any node may run the service later. If the result
 * is false, *out_is_known says whether any node has reported on `source`. */
static bool is_served_by_lost(const struct rehearsal *r, const struct source *source,
                              bool *out_is_known)
{
    struct store_iter it;

    *out_is_known = false;
    STORE_EACH (&it, r->p.store, OBJECT_NODE, struct node, n) {
        const struct source_report *found = source_on(n, source->name);

        if (found != NULL && node_has_address(r->lost, str_or_empty(found->server)))
            return true;
        *out_is_known = *out_is_known || found != NULL;
    }
    return false;
}

static void judge_server(void *judgement, const struct source *source)
{
    struct judgement *j = judgement;
    bool is_known;

    if (source->kind != SOURCE_IS_BIND && source->kind != SOURCE_IS_SERVER)
        return;
    if (is_served_by_lost(j->r, source, &is_known))
        add(j, verdict_costing(
                   source->keeps_data ? COST_DATA : COST_OUTAGE,
                   "move those files to a named volume, or to a server outside the cluster",
                   "service %s mounts a network share (%.300s) whose file server is "
                   "node %s",
                   j->s->spec.name, shown_name(source), node_name(j->r->lost)));
    else if (!is_known && source->kind == SOURCE_IS_SERVER)
        add(j,
            verdict_not_known(
                "service %s mounts a share from the file server %.255s. Shoal cannot tell whether "
                "that server is one of the nodes, because no node has reported the server's "
                "address. Try again in a moment",
                j->s->spec.name, shown_name(source)));
}

struct verdict needs_from_lost_server(struct rehearsal *r, const struct service *s)
{
    return judge_sources((struct judgement){ .r = r, .s = s }, judge_server);
}
