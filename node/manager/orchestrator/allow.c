/* Gives each task the rules that say who may connect to it. */
#include "node/manager/orchestrator/allow.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/buf.h"
#include "base/previous/previous.h"
#include "node/manager/allocator/allocate.h"
#include "node/manager/plan/leave.h"
#include "node/manager/plan/nodes.h"
#include "node/shared/https/hosts.h"
#include "node/shared/https/proxy.h"
#include "node/shared/object/allow.h"
#include "node/shared/store/survey.h"

/* The reason of an outcome has room for this many node names of this length. */
#define NAMED_NODES_MAX 4
#define NAMED_LEN_MAX   40

#define RULES_TEXT_MAX ((ALLOW_RULES_MAX + HTTPS_HOSTS_MAX + 1) * ALLOW_RULE_TEXT_MAX + 1)
/* The number of labels that set_wanted() may put on a task. */
#define TASK_LABELS 3

const struct id *allow_isolated_network(const struct store *store)
{
    const struct service *s = object_service(store_find_name(store, OBJECT_SERVICE, HTTPS_PROXY));
    const struct object *network;

    if (s == NULL || !https_is_proxy(&s->spec) || !allow_isolates(&s->spec.labels))
        return NULL;
    network = store_find_name(store, OBJECT_NETWORK, HTTPS_PROXY);
    return network == NULL ? NULL : &network->id;
}

bool allow_uses_network(const struct task_spec *spec, const struct id *network)
{
    return network != NULL && network_targets_have(&spec->networks, network->text);
}

/* --- What a service's tasks are to have */

struct wanted {
    enum allow_mode mode;
    struct buf rules; /* ends with NUL, unless the mode is off */
    const struct id *isolated;
    char only[sizeof(struct id) + sizeof(":" HTTPS_PROXY ",") + OBJECT_NAME_LEN_MAX];
};

static void put_rule(const struct allow_rule *r, struct buf *out)
{
    char text[ALLOW_RULE_TEXT_MAX];

    buf_putf(out, "%s%s", out->len == 0 ? "" : ",", allow_format(r, text));
}

/* A wrong rule, which was stored without a check, allows nothing. */
static void put_own_rules(const struct str_map *labels, struct buf *out)
{
    const char *at = str_map_get(labels, LABEL_ALLOW);
    struct errmsg ignored;
    struct allow_rule r;
    int rc;

    for (size_t i = 0; i < ALLOW_RULES_MAX && (rc = allow_next(&at, &r, &ignored)) != 0; i++)
        if (rc > 0 && allow_resolve(&r, labels))
            put_rule(&r, out);
}

/* `check` is the service that checks the canaries, or NULL. */
static void put_implied_rules(const struct service *s, const struct service *check, struct buf *out)
{
    const char *at = str_map_get(&s->spec.labels, LABEL_HTTPS_HOSTS);
    struct allow_rule r = { .source = HTTPS_PROXY, .is_full_name = true };
    struct https_host host;
    struct errmsg ignored;

    for (size_t i = 0; i < HTTPS_HOSTS_MAX && https_hosts_next(&at, &host, &ignored) > 0; i++) {
        if (host.port == r.port)
            continue;
        r.port = (uint16_t)host.port;
        put_rule(&r, out);
    }
    if (check == NULL)
        return;
    r.port = 0;
    (void)snprintf(r.source, sizeof(r.source), "%s", check->spec.name);
    put_rule(&r, out);
}

/* Computes the mode and the rules that the service's tasks are to have. Returns false if memory
 * runs out. The caller frees out->rules in either case. */
static bool find_wanted(struct plan *p, const struct service *s, struct wanted *out)
{
    const struct service *check =
        s->canary == NULL ? NULL : plan_get_service(p, &s->canary->check_id);
    /* The last release reads only one name, and would refuse the proxy too. */
    const bool names_check = check != NULL && !previous_may_run(cluster_version(p->store));

    *out = (struct wanted){ .mode = allow_mode_of(&s->spec.labels),
                            .isolated = allow_isolated_network(p->store) };
    buf_init(&out->rules, RULES_TEXT_MAX);
    if (out->isolated != NULL)
        (void)snprintf(out->only, sizeof(out->only), "%s:" HTTPS_PROXY "%s%s", out->isolated->text,
                       names_check ? "," : "", names_check ? check->spec.name : "");
    if (out->mode == ALLOW_OFF)
        return true;
    put_own_rules(&s->spec.labels, &out->rules);
    put_implied_rules(s, check, &out->rules);
    buf_put_byte(&out->rules, '\0');
    if (buf_error(&out->rules) < 0)
        p->err = -ENOMEM;
    return buf_error(&out->rules) == 0;
}

static const char *rules_of(const struct wanted *w)
{
    return w->mode == ALLOW_OFF ? NULL : (const char *)w->rules.ptr;
}

static const char *only_of(const struct wanted *w, const struct task *t)
{
    return allow_uses_network(&t->spec, w->isolated) ? w->only : NULL;
}

static bool has_label(const struct task *t, const char *key, const char *value)
{
    return strcmp(str_or_empty(str_map_get(&t->labels, key)), str_or_empty(value)) == 0;
}

static bool has_wanted(const struct wanted *w, const struct task *t)
{
    return allow_mode_of(&t->labels) == w->mode && has_label(t, LABEL_ALLOW, rules_of(w)) &&
           has_label(t, LABEL_ALLOW_ONLY, only_of(w, t));
}

/* Makes room in a task's labels for those that set_wanted() adds. The task's labels are a copy of
 * the service's, which may have the maximum number already; the last labels are then dropped. */
static void make_room(struct str_map *labels)
{
    str_map_remove(labels, LABEL_ALLOW);
    str_map_remove(labels, LABEL_ALLOW_MODE);
    str_map_remove(labels, LABEL_ALLOW_ONLY);
    while (labels->count > OBJECT_LABELS_MAX - TASK_LABELS)
        str_map_remove(labels, labels->items[labels->count - 1].key);
}

/* Writes the mode and the rules into the task's labels. The label of the mode is set even if the
 * rules are removed, because the nodes have to confirm the removal too. */
static void set_wanted(struct plan *p, const struct wanted *w, struct task *t)
{
    make_room(&t->labels);
    if (str_map_set(&t->labels, LABEL_ALLOW_MODE, allow_mode_text(w->mode)) < 0 ||
        (rules_of(w) != NULL && str_map_set(&t->labels, LABEL_ALLOW, rules_of(w)) < 0) ||
        (only_of(w, t) != NULL && str_map_set(&t->labels, LABEL_ALLOW_ONLY, only_of(w, t)) < 0))
        p->err = -ENOMEM;
}

void allow_give(struct plan *p, const struct service *s, struct task *t)
{
    struct wanted w;

    if (find_wanted(p, s, &w) && !has_wanted(&w, t))
        set_wanted(p, &w, t);
    buf_deinit(&w.rules);
}

static void reconcile_task(struct plan *p, const struct wanted *w, const struct task *t)
{
    const struct id id = t->id;
    struct task *edited = has_wanted(w, t) ? NULL : plan_edit_task(p, &id);

    if (edited != NULL)
        set_wanted(p, w, edited);
}

bool allow_concerns_task(const struct store *store, const struct task *t)
{
    return allow_concerns(&t->labels) ||
           allow_uses_network(&t->spec, allow_isolated_network(store));
}

void allow_reconcile(struct plan *p, const struct service *s)
{
    struct tasks_view tasks = plan_tasks_in_focus(p, &s->id);
    struct wanted w;

    if (find_wanted(p, s, &w))
        for (size_t i = 0; i < tasks.count; i++)
            if (!task_state_is_terminal(tasks.items[i]->status.state))
                reconcile_task(p, &w, tasks.items[i]);
    buf_deinit(&w.rules);
}

/* --- Waiting for nodes */

bool allow_share_network(const struct task_spec *a, const struct task_spec *b)
{
    for (size_t i = 0; i < a->networks.count; i++)
        if (network_targets_have(&b->networks, a->networks.items[i].target))
            return true;
    return false;
}

bool allow_delays_start(const struct store *store, const struct service *s)
{
    struct store_iter it;

    if (s->spec.task.networks.count == 0)
        return false;
    for (const struct object *o = store_first_with_rules(store, &it); o != NULL;
         o = store_next(&it))
        if (allow_share_network(&s->spec.task, &object_service(o)->spec.task))
            return true;
    return allow_uses_network(&s->spec.task, allow_isolated_network(store));
}

static bool has_confirmed(struct plan *p, const struct service *s, const struct task *t)
{
    const struct task *stored = store_task(p->store, &t->id);

    if (!allow_concerns(&t->labels) && allow_mode_of(&s->spec.labels) == ALLOW_OFF)
        return true;
    return p->awaiting != NULL && stored != NULL && allow_equal(&stored->labels, &t->labels) &&
           task_is_known(p, t);
}

bool allow_is_in_force(struct plan *p, const struct service *s)
{
    struct tasks_view tasks = plan_tasks_in_focus(p, &s->id);

    for (size_t i = 0; i < tasks.count; i++)
        if (task_is_live(tasks.items[i]) && !task_is_dead(p, tasks.items[i]) &&
            !has_confirmed(p, s, tasks.items[i]))
            return false;
    return true;
}

/* Returns whether the task's node has not confirmed the task's rules, and the wait for that is
 * over. A task on a node that is down counts too, because it may still run. */
static bool is_unconfirmed(struct plan *p, const struct task *t)
{
    const struct task *stored = store_task(p->store, &t->id);
    const struct confirmations *c = &p->confirmations;

    if (c->routed_by == NULL || stored == NULL || !allow_concerns(&t->labels) ||
        t->status.state <= TASK_ASSIGNED || task_state_is_terminal(t->status.state))
        return false;
    return c->routed_by(c->ctx, &t->node_id) < stored->version.index &&
           (task_is_dead(p, t) || task_is_known(p, t));
}

void allow_name_unconfirmed(struct plan *p, const struct service *s, char *out, size_t cap)
{
    struct tasks_view tasks = plan_tasks_in_focus(p, &s->id);
    const struct node *named[NAMED_NODES_MAX];
    char names[NAMED_NODES_MAX * (NAMED_LEN_MAX + 2)];
    size_t count = 0, len = 0;
    bool has_more = false;

    for (size_t i = 0; i < tasks.count && !has_more; i++) {
        const struct task *t = tasks.items[i];
        const struct node *n = is_unconfirmed(p, t) ? plan_get_node(p, &t->node_id) : NULL;
        size_t k = 0;

        while (k < count && named[k] != n)
            k++;
        if (n == NULL || k < count)
            continue;
        has_more = count == NAMED_NODES_MAX;
        if (!has_more)
            named[count++] = n;
    }
    for (size_t k = 0; k < count; k++)
        len += (size_t)snprintf(names + len, sizeof(names) - len, "%s%.*s", k == 0 ? "" : ", ",
                                NAMED_LEN_MAX, node_name(named[k]));
    out[0] = '\0';
    if (count > 0)
        (void)snprintf(out, cap,
                       "its network rules were not confirmed by %s%s; when the change ended, tasks "
                       "on those nodes may still have had the old rules",
                       names, has_more ? " and others" : "");
}
