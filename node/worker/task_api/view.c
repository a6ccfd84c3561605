/* node/worker/task_api/view.c - Keeps the view of a task that mounts docker.sock up to date, and reports its
 * changes. The task's node asks, and the leader answers.
 *
 * While no leader answers, the last view stays: the containers in it do not need a manager either. */
#include <errno.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/collections/map.h"
#include "base/err.h"
#include "base/log.h"
#include "base/unconst.h"
#include "node/shared/store/store.h"
#include "node/worker/peer/requests.h"
#include "node/worker/task_api/impl.h"

/* --- On the leader */

static const struct network *find_network(void *store, const struct id *id)
{
    return store_network(store, id);
}

enum view_access view_access_in(const struct store *store, const struct task *viewer,
                                const struct task *target)
{
    const struct node *n = store_node(store, &viewer->node_id);

    return view_access_of(viewer, n != NULL && n->spec.role == ROLE_MANAGER, target);
}

static int add_container(const struct task *t, struct view_container *c, struct compose_view *out)
{
    struct view_container *added;

    if (!task_is_live(t))
        return out->former.count < VIEW_FORMER_MAX ? str_map_set(&out->former, c->long_id, c->name)
                                                   : 0;
    added = LIST_ADD(&out->containers);
    if (added == NULL)
        return -ENOMEM;
    *added = *c;
    *c = (struct view_container){ 0 };
    return 0;
}

static int add_task(const struct store *store, const struct task *viewer, const struct task *t,
                    struct compose_view *out)
{
    const struct node *node = store_node(store, &t->node_id);
    char long_id[CONTAINER_LONG_ID_LEN + 1];
    struct view_source from = { .task = t,
                                .access = view_access_in(store, viewer, t),
                                .takes_orders = view_takes_orders(viewer, t),
                                .long_id = long_id,
                                .exposed = t->status.container == NULL
                                               ? NULL
                                               : t->status.container->exposed,
                                .node_addr = node == NULL ? NULL : node->status.addr,
                                .network = find_network,
                                .ctx = unconst(store) };
    int rc = 0;

    for (; rc == 0; from.number++, from.exposed = NULL) {
        struct view_container c;

        container_long_id(task_container_id(&t->id, from.number).text, long_id);
        rc = view_describe(&from, &c);
        if (rc == 0)
            rc = add_container(t, &c, out);
        fields_deinit(&view_container_type, &c);
    }
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

int view_serve(const struct store *store, const struct peer_call *call)
{
    const struct view_request *asked = call->request;
    const struct task *viewer = store_task(store, &asked->viewer_id);
    struct compose_view view = { .applied = store_applied(store) };
    struct store_iter it;
    int rc = 0;

    if (!view_is_granted(viewer, call->from))
        return ERR_FORBIDDEN;
    if (asked->applied != view.applied) {

        STORE_EACH (&it, store, OBJECT_TASK, struct task, t) {
            if (rc == 0 && (task_is_live(t) || t->order != TASK_ORDER_NONE) &&
                !id_is_none(&t->node_id) && view_shows(t))
                rc = add_task(store, viewer, t, &view);
        }
    }
    if (rc == 0)
        peer_reply(call->reply, 0, &view);
    fields_deinit(&compose_view_type, &view);
    return rc;
}

/* --- On the task's node */

/* This node's runtime reports on its own containers. */
static void report(const struct task_socket *s, const struct view_container *old,
                   const struct view_container *new)
{
    const struct task_api_config *cfg = &s->owner->cfg;
    const struct view_container *c = new != NULL ? new : old;
    const char *actions[VIEW_ACTIONS_MAX];
    const size_t count = view_actions(old, new, actions);
    const struct id self = task_api_cluster_now(s->owner).self;

    for (size_t i = 0; i < count && !id_equal(&c->node_id, &self); i++)
        cfg->on_view_event(cfg->ctx, &s->container, actions[i], c);
}

/* Without memory for an entry, its container is reported as gone or as new. */
static void index_by_id(const struct compose_view *v, struct map *out)
{
    map_init(out, &(struct hash_seed){ 0 }, v->containers.count); /* the keys are digests */
    for (size_t i = 0; i < v->containers.count; i++)
        IGNORE(map_set(out, slice_of_str(v->containers.items[i].long_id), &v->containers.items[i]));
}

/* A container goes before its successor comes, since both have the same name. */
static void report_changes(const struct task_socket *s, const struct compose_view *old)
{
    struct map before, after;

    index_by_id(old, &before);
    index_by_id(&s->view, &after);
    for (size_t i = 0; i < old->containers.count; i++) {
        const struct view_container *c = &old->containers.items[i];

        if (map_get(&after, slice_of_str(c->long_id)) == NULL)
            report(s, c, NULL);
    }
    for (size_t i = 0; i < s->view.containers.count; i++) {
        const struct view_container *c = &s->view.containers.items[i];

        report(s, map_get(&before, slice_of_str(c->long_id)), c);
    }
    map_deinit(&before);
    map_deinit(&after);
}

static void on_view(void *owner, UNUSED const struct id *node, int err, void *answer)
{
    struct task_socket *s = owner;
    struct compose_view old = s->view, *new = answer;

    s->question = NULL;
    if (err == 0 || err == ERR_UNSUPPORTED)
        s->answered = s->questions;
    if (err == ERR_TOO_LARGE)
        log_warn_limited("view", "task-api", "task %s: the list of containers has over %zu MiB",
                         s->task.text, VIEW_LEN_MAX / MIB);
    if (err < 0 || new->applied == old.applied)
        return;
    s->view = *new;
    *new = (struct compose_view){ 0 };
    if (s->was_seen)
        report_changes(s, &old);
    fields_deinit(&compose_view_type, &old);
}

/* A question to a leader that was lost may never end. */
void view_refresh(struct task_socket *s)
{
    const struct task_api_cluster cluster = task_api_cluster_now(s->owner);

    if (s->question != NULL && !id_equal(&s->asked, &cluster.leader))
        peer_stream_abort(s->question, ERR_CLOSED);
    if (s->question != NULL || cluster.links == NULL || id_is_none(&cluster.leader))
        return;
    s->asked = cluster.leader;
    s->questions++;
    IGNORE(peer_ask(cluster.links, &cluster.leader, PEER_VIEW,
                    &(struct view_request){ .viewer_id = s->task, .applied = s->view.applied },
                    on_view, s, &s->question)); /* else at the next time */
}

void view_discard(struct task_socket *s)
{
    if (s->question != NULL)
        peer_stream_abort(s->question, ERR_CLOSED);
    CHECK(s->question == NULL);
    fields_deinit(&compose_view_type, &s->view);
}

const struct compose_view *task_api_view(const struct task_api *t, const struct id *viewer)
{
    LIST_EACH (it, &t->sockets) {
        const struct task_socket *s = CONTAINER_OF(it, struct task_socket, link);

        if (s->has_view && id_equal(&s->container, viewer))
            return &s->view;
    }
    return NULL;
}
