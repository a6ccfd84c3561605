/* node/manager/dispatcher/rows.c - Derives the rows of the nodes' assignments from the store. */
#include "node/manager/dispatcher/rows.h"
#include "base/previous/announce.h"
#include "node/manager/allocator/host_networks.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/collections/omap_records.h"
#include "base/slice.h"
#include "node/manager/claims/claims.h"
#include "node/shared/https/proxy.h"
#include "node/shared/object/port_conflict.h"
#include "node/shared/object/readiness.h"
#include "node/shared/object/sources.h"
#include "node/shared/object/stack.h"
#include "node/shared/object/text/template.h"
#include "node/shared/object/work.h"
#include "node/shared/store/acts_as.h"

#define HOSTNAME_TEXT_MAX 254

static void offer(const struct derivation *d, const struct assigned *row)
{
    d->on_row(d->ctx, row);
}

/* --- Of tasks: itself, what it refers to, the networks it is on */

/* Nodes keep secrets only as long as a task needs them. */
static bool needs_secrets(const struct task *t)
{
    return !task_state_is_terminal(t->status.state) && t->desired_state < TASK_SHUTDOWN;
}

static const struct bytes *image_login_for(const struct derivation *d, const struct task *t)
{
    const struct service *s = store_service(d->store, &t->service_id);

    return s == NULL || s->spec.image_login.len == 0 || !needs_secrets(t) ? NULL
                                                                          : &s->spec.image_login;
}

static void offer_task(const struct derivation *d, const struct task *t)
{
    char key[DISPATCHER_KEY_MAX];

    (void)snprintf(key, sizeof(key), "task/%s", t->id.text);
    offer(d, &(struct assigned){ .key = key,
                                 .task = task_borrowed(t),
                                 .has_image_login = image_login_for(d, t) != NULL });
}

static void offer_image_login(const struct derivation *d, const struct task *t)
{
    static char name[] = "registry";
    const struct bytes *login = image_login_for(d, t);
    char key[DISPATCHER_KEY_MAX];
    struct secret row = { .id = t->service_id };

    if (login == NULL)
        return;
    row.spec.name = name;
    row.spec.data = *login;
    (void)snprintf(key, sizeof(key), "secret/%s", t->service_id.text);
    offer(d, &(struct assigned){ .key = key, .secret = &row });
}

static void offer_secret(const struct derivation *d, const char *id_text)
{
    char key[DISPATCHER_KEY_MAX];
    struct id id;
    const struct secret *secret;

    if (id_parse(slice_of_str(id_text), &id) < 0)
        return;
    secret = store_secret(d->store, &id);
    (void)snprintf(key, sizeof(key), "secret/%s", id.text);
    if (secret != NULL)
        offer(d, &(struct assigned){ .key = key, .secret = secret_borrowed(secret) });
}

static void offer_config(const struct derivation *d, const char *id_text)
{
    char key[DISPATCHER_KEY_MAX];
    struct id id;
    const struct config *config;

    if (id_parse(slice_of_str(id_text), &id) < 0)
        return;
    config = store_config(d->store, &id);
    (void)snprintf(key, sizeof(key), "config/%s", id.text);
    if (config != NULL)
        offer(d, &(struct assigned){ .key = key, .config = config_borrowed(config) });
}

static void offer_references(const struct derivation *d, const struct task *t)
{
    const struct task_container *c = t->spec.container;

    for (size_t i = 0; c != NULL && needs_secrets(t) && i < c->secrets.count; i++)
        offer_secret(d, c->secrets.items[i].secret_id);
    for (size_t i = 0; c != NULL && i < c->configs.count; i++)
        offer_config(d, c->configs.items[i].config_id);
}

/* A node has them only while it works with the repository, or tries a backup. */
static void offer_backup_secrets(const struct derivation *d)
{
    struct store_iter it;

    STORE_EACH (&it, d->store, OBJECT_VOLUME, struct volume, v) {
        const struct backup_command *job = volume_job_on(v, d->node);

        if (job == NULL)
            continue;
        if (job->trial != NULL) {
            const struct task t = { .spec = job->trial->spec,
                                    .service_id = job->trial->service_id };

            offer_references(d, &t);
            offer_image_login(d, &t);
        }
        offer_secret(d, job->password_id.text);
        offer_secret(d, job->credentials_id.text);
    }
}

/* --- Of networks: itself, every endpoint, every service on it */

/* While a daemon is stopped for a moment, gossip does not reach it, but its containers' traffic continues. */
static bool is_up(const struct derivation *d, const struct id *node)
{
    const struct node *n = store_node(d->store, node);

    return n != NULL && n->status.state == NODE_READY &&
           (n->description.stopped || omap_get(d->unreachable, id_slice(node)) == NULL);
}

/* A node that may be down gets no connections from others, but its own clients still reach its own
 * tasks: a node that receives this row is up. */
static bool is_reachable(const struct derivation *d, const struct task *t)
{
    return task_is_live(t) && (id_equal(&t->node_id, d->node) || is_up(d, &t->node_id));
}

static bool is_ready(const struct derivation *d, const struct task *t)
{
    return t->status.state == TASK_RUNNING && t->status.healthy && is_reachable(d, t);
}

/* Not one that waits for its predecessor to stop: its peers would count the slot twice. */
static bool is_starting(const struct derivation *d, const struct task *t)
{
    return t->desired_state >= TASK_RUNNING && !is_ready(d, t) && is_reachable(d, t);
}

/* While its hook hands over to the task's peers, they may connect to it by its name. */
static bool hands_over(const struct derivation *d, const struct task *t)
{
    return !task_is_live(t) && t->status.state == TASK_RUNNING && t->spec.container != NULL &&
           str_map_get(&t->spec.container->labels, LABEL_PRE_STOP) != NULL && is_up(d, &t->node_id);
}

/* Whether task `t` may get traffic on `network` before it is healthy. This applies only while its
 * service has no ready task. It also requires a stack with Compose semantics, because it imitates
 * Compose. Without such traffic, two services whose health checks call each other could never
 * become healthy.
 *
 * Traffic from published ports never goes to such a task. Tasks with a readiness check or primary
 * check are excluded too. For them, the user's check command decides when they get traffic. */
static bool is_fallback(const struct derivation *d, const struct task *t, const struct id *network)
{
    const struct network *n;

    if (t->status.state != TASK_STARTING || str_map_get(&t->labels, LABEL_STACK_READING) == NULL ||
        t->spec.container == NULL || !is_starting(d, t) || primary_check_is_used(&t->spec) ||
        !str_is_empty(str_map_get(&t->spec.container->labels, LABEL_READINESS_CMD)))
        return false;
    n = store_network(d->store, network);
    return n != NULL && !n->spec.ingress;
}

/* "": the spec has none, or one that its node will refuse. */
static void find_hostname(const struct derivation *d, const struct task *t,
                          char out[HOSTNAME_TEXT_MAX])
{
    struct template_context context = { .task = t, .node_id = &t->node_id };
    const struct node *n;
    struct buf text;

    out[0] = '\0';
    if (t->spec.container == NULL || str_is_empty(t->spec.container->hostname))
        return;
    n = store_node(d->store, &t->node_id);
    if (n == NULL)
        return;
    context.node = &n->description;
    buf_init(&text, HOSTNAME_TEXT_MAX - 1);
    if (template_expand(&context, slice_of_str(t->spec.container->hostname), &text,
                        &(struct errmsg){ "" }) == 0 &&
        text.len > 0)
        (void)snprintf(out, HOSTNAME_TEXT_MAX, "%.*s", (int)text.len, (const char *)text.ptr);
    buf_deinit(&text);
}

/* Others forget its address, and so reset the connections that would wait for it for ever. */
static bool is_given_up(const struct derivation *d, const struct task *t)
{
    const struct node *n = store_node(d->store, &t->node_id);

    return !id_equal(&t->node_id, d->node) &&
           (n == NULL || (!task_is_live(t) && n->status.state == NODE_DOWN));
}

/* A port that the task's spec does not publish leads to it if the spec publishes the same target. */
static uint32_t target_in(const struct task *t, const struct port *port)
{
    uint32_t target = 0;

    for (size_t i = 0; i < t->ports.count; i++) {
        const struct port *own = &t->ports.items[i];

        if (own->protocol != port->protocol)
            continue;
        if (own->published_port == port->published_port)
            return own->target_port;
        if (own->target_port == port->target_port)
            target = own->target_port;
    }
    return target;
}

/* Lists the ports of the service that lead elsewhere in this task. `out` has room for all. */
static void find_targets(const struct derivation *d, const struct task *t,
                         const struct id *network_id, struct port_target_list *out)
{
    const struct service *s = store_service(d->store, &t->service_id);
    const struct network *n = store_network(d->store, network_id);

    if (s == NULL || n == NULL || !n->spec.ingress)
        return;
    for (size_t i = 0; i < MIN(s->endpoint.ports.count, OBJECT_LIST_MAX); i++) {
        const struct port *port = &s->endpoint.ports.items[i];
        uint32_t target;

        if (port->publish_mode != PUBLISH_INGRESS ||
            (i < t->ports.count && fields_equal(&port_type, port, &t->ports.items[i])))
            continue;
        target = target_in(t, port);
        if (target != port->target_port)
            out->items[out->count++] = (struct port_target){ .protocol = port->protocol,
                                                             .published_port = port->published_port,
                                                             .target_port = target };
    }
}

static void offer_endpoint(const struct derivation *d, const struct task *t,
                           const struct attachment *at)
{
    char key[DISPATCHER_KEY_MAX], name[256], hostname[HOSTNAME_TEXT_MAX];
    struct port_target targets[OBJECT_LIST_MAX];
    struct endpoint e = { .id = t->id,
                          .network_id = at->network_id,
                          .node_id = t->node_id,
                          .addr = at->addr,
                          .addr6 = at->addr6,
                          .generation = at->generation,
                          .service_id = t->service_id,
                          .slot = t->slot,
                          .task_name = name,
                          .hostname = hostname,
                          .ready = is_ready(d, t),
                          .starting = is_starting(d, t) || hands_over(d, t),
                          .fallback = is_fallback(d, t, &at->network_id),
                          .primary = t->status.primary,
                          .replica = !t->status.primary && primary_check_is_used(&t->spec),
                          .aliases = at->aliases,
                          .targets.items = targets };

    if (is_given_up(d, t))
        return;
    if (e.replica && e.ready) {
        e.ready = false;
        e.starting = e.replica_ready = true;
    }
    find_hostname(d, t, hostname);
    find_targets(d, t, &at->network_id, &e.targets);
    if (t->slot != 0)
        (void)snprintf(name, sizeof(name), "%s.%llu.%s", task_acts_as(d->store, t),
                       (unsigned long long)t->slot, t->id.text);
    else
        (void)snprintf(name, sizeof(name), "%s.%s.%s", t->service_name, t->node_id.text,
                       t->id.text);
    (void)snprintf(key, sizeof(key), "port/%s/%s", t->id.text, at->network_id.text);
    offer(d, &(struct assigned){ .key = key, .endpoint = &e });
}

static size_t endpoint_count(const struct task *t)
{
    return task_state_is_terminal(t->status.state) || t->status.state < TASK_ASSIGNED
               ? 0
               : t->attachments.count;
}

static void offer_endpoints(const struct derivation *d, const struct task *t)
{
    for (size_t i = 0; i < endpoint_count(t); i++)
        offer_endpoint(d, t, &t->attachments.items[i]);
}

static void offer_gateways(const struct derivation *d, const struct node *n)
{
    for (size_t i = 0; i < n->gateways.count; i++) {
        const struct attachment_ref *g = &n->gateways.items[i];
        struct endpoint e = { .id = n->id,
                              .network_id = g->network_id,
                              .node_id = n->id,
                              .addr = g->addr,
                              .addr6 = g->addr6,
                              .generation = g->generation,
                              .gateway = true };
        char key[DISPATCHER_KEY_MAX];

        if (store_network(d->store, &g->network_id) == NULL) /* an ingress network: all are on it */
            continue;
        (void)snprintf(key, sizeof(key), "port/%s/%s", n->id.text, g->network_id.text);
        offer(d, &(struct assigned){ .key = key, .endpoint = &e });
    }
}

/* Their keys begin with the node: they change with it. The other ids are
 * cut, because a key has at most 64 characters. */
static void offer_claims(const struct derivation *d, const struct node *n)
{
    for (size_t i = 0; i < n->claims.count; i++) {
        const struct claim *c = &n->claims.items[i], *asked;
        struct endpoint e = { .id = c->id,
                              .network_id = c->network_id,
                              .node_id = n->id,
                              .addr = c->addr,
                              .addr6 = c->addr6,
                              .generation = c->generation };
        char key[DISPATCHER_KEY_MAX];

        if (!str_is_empty(c->refusal))
            continue;
        asked = claim_find(&n->description.claims, &c->id, c->generation);
        if (asked == NULL || store_network(d->store, &c->network_id) == NULL)
            continue;
        e.aliases = asked->names;
        e.ready = id_equal(&n->id, d->node) || is_up(d, &n->id);
        (void)snprintf(key, sizeof(key), "port/%s/%.16s/%.16s", n->id.text, c->id.text,
                       c->network_id.text);
        offer(d, &(struct assigned){ .key = key, .endpoint = &e });
    }
}

static void offer_network(const struct derivation *d, const struct network *n)
{
    char key[DISPATCHER_KEY_MAX];

    (void)snprintf(key, sizeof(key), DISPATCHER_NETWORK_PREFIX "%s", n->id.text);
    offer(d, &(struct assigned){ .key = key, .network = network_borrowed(n) });
}

/* Aliases that the service's spec gives on that network. */
static struct str_list aliases_on(const struct service *s, const struct id *network)
{
    const struct network_target_list *targets = service_networks(&s->spec);

    for (size_t i = 0; i < targets->count; i++)
        if (strcmp(targets->items[i].target, network->text) == 0)
            return targets->items[i].aliases;
    return (struct str_list){ 0 };
}

static bool is_on_ingress(const struct service *s)
{
    for (size_t i = 0; i < s->endpoint.ports.count; i++)
        if (s->endpoint.ports.items[i].publish_mode == PUBLISH_INGRESS)
            return true;
    return false;
}

/* Only those of ingress. Both lists borrow `room`, which borrows from `all`. */
static void split_ports(const struct port_list *all, struct port room[OBJECT_LIST_MAX],
                        struct service_record *r)
{
    size_t count = MIN(all->count, OBJECT_LIST_MAX);

    r->ports.items = room;
    for (size_t i = 0; i < count; i++)
        if (str_is_empty(all->items[i].address) && all->items[i].publish_mode == PUBLISH_INGRESS)
            r->ports.items[r->ports.count++] = all->items[i];
    r->bound_ports.items = room + r->ports.count;
    for (size_t i = 0; i < count; i++)
        if (!str_is_empty(all->items[i].address) && all->items[i].publish_mode == PUBLISH_INGRESS)
            r->bound_ports.items[r->bound_ports.count++] = all->items[i];
}

/* The label counts only in a new service, so that a rollback to its first spec does not close the ports again. */
static bool has_closed_ports(const struct store *store, const struct service *s)
{
    return (s->spec_version <= 1 && label_is_true(&s->spec.labels, LABEL_PORTS_CLOSED)) ||
           stack_is_being_restored(
               object_stack(store_find_name(store, OBJECT_STACK, stack_of(&s->spec))));
}

/* The HTTPS proxy balances the requests itself, and each of its tasks has its own certificates. */
static bool prefers_local(const struct service *s)
{
    return str_map_get(&s->spec.labels, LABEL_PREFER_LOCAL) == NULL
               ? https_is_proxy(&s->spec)
               : label_is_true(&s->spec.labels, LABEL_PREFER_LOCAL);
}

static void offer_service(const struct derivation *d, const struct service *s,
                          const struct network *n)
{
    char key[DISPATCHER_KEY_MAX], vip[64] = "", stack[OBJECT_NAME_LEN_MAX + 1];
    struct port ports[OBJECT_LIST_MAX];
    struct service_record r = { .service_id = s->id,
                                .network_id = n->id,
                                .name = s->spec.name,
                                .aliases = aliases_on(s, &n->id),
                                .mode = s->endpoint.spec.mode,
                                .prefers_local = prefers_local(s) };

    for (size_t i = 0; i < s->endpoint.virtual_ips.count; i++) {
        const struct virtual_ip *v = &s->endpoint.virtual_ips.items[i];

        if (id_equal(&v->network_id, &n->id) && !str_is_empty(v->addr)) {
            (void)snprintf(vip, sizeof(vip), "%.*s", (int)strcspn(v->addr, "/"), v->addr);
            r.vip = vip;
        }
    }
    if (snprintf(stack, sizeof(stack), "%s", stack_of(&s->spec)) < (int)sizeof(stack))
        r.stack = stack;
    if (n->spec.ingress && !has_closed_ports(d->store, s)) {
        split_ports(&s->endpoint.ports, ports, &r);
        r.takes_ports = port_conflict_is_overridden(&s->spec.task);
    }
    (void)snprintf(key, sizeof(key), "service/%s/%s", s->id.text, n->id.text);
    offer(d, &(struct assigned){ .key = key, .service = &r });
}

static void offer_service_on_networks(const struct derivation *d, const struct service *s)
{
    const struct network_target_list *targets = service_networks(&s->spec);
    struct store_iter it;

    for (size_t i = 0; i < targets->count; i++) {
        const struct network *n = NULL;
        struct id id;

        if (id_parse(slice_of_str(targets->items[i].target), &id) == 0)
            n = store_network(d->store, &id);
        if (n != NULL && n->vni != 0 && !n->spec.ingress)
            offer_service(d, s, n);
    }
    if (is_on_ingress(s))
        STORE_EACH (&it, d->store, OBJECT_NETWORK, struct network, n)
            if (n->vni != 0 && n->spec.ingress)
                offer_service(d, s, n);
}

static bool has_networks(const struct service *s)
{
    return s != NULL &&
           s->spec.task.networks.count + s->spec.networks.count + s->endpoint.ports.count > 0;
}

/* What rows have of the spec; borrowed. */
static struct service_spec dispatched_part(const struct service *s)
{
    return (struct service_spec){ .name = s->spec.name,
                                  .networks = s->spec.networks,
                                  .task.networks = s->spec.task.networks,
                                  .image_login = s->spec.image_login };
}

bool dispatcher_service_differs(const struct service *before, const struct service *after)
{
    struct service_spec a, b;

    if (sources_differ(before == NULL ? NULL : &before->spec.task,
                       after == NULL ? NULL : &after->spec.task))
        return true;
    if (before == NULL || after == NULL)
        return has_networks(before) || has_networks(after) ||
               (before != NULL && before->spec.image_login.len > 0);
    a = dispatched_part(before);
    b = dispatched_part(after);
    return !fields_equal(&service_spec_type, &a, &b) ||
           strcmp(stack_of(&before->spec), stack_of(&after->spec)) != 0 ||
           prefers_local(before) != prefers_local(after) ||
           port_conflict_is_overridden(&before->spec.task) !=
               port_conflict_is_overridden(&after->spec.task) ||
           !fields_equal(&service_endpoint_type, &before->endpoint, &after->endpoint);
}

/* --- Of the cluster */

struct commands_of_node {
    const struct id *node;
    struct copy_command_list list; /* the items borrow */
    bool has_failed;
};

static void add_command(void *ctx, const struct id *node, const struct copy_command *command)
{
    struct commands_of_node *all = ctx;
    struct copy_command *added;

    if (!id_equal(node, all->node) || all->list.count == COPY_COMMANDS_MAX)
        return;
    added = LIST_ADD(&all->list);
    if (added == NULL || fields_copy(&copy_command_type, command, added) < 0)
        all->has_failed = true;
}

static void find_overlap(const struct derivation *d, const struct node *n, char *out, size_t len)
{
    struct store_iter it;

    out[0] = '\0';
    if (n->gateways.count > 0)
        return;
    STORE_EACH (&it, d->store, OBJECT_NETWORK, struct network, network) {
        struct host_overlap found;

        if (!network->spec.ingress || network->pending_delete)
            continue;
        found = host_overlap_find(n, network);
        if (found.kind == HOST_OVERLAP_ADDRESS)
            (void)snprintf(out, len,
                           "this node's address %s is in the ingress network (%s), so published "
                           "ports are closed here; on a manager, " HOST_OVERLAP_REMEDY,
                           found.hosts, found.subnet);
    }
}

static void offer_cluster(const struct derivation *d)
{
    const struct cluster *c = store_the_cluster(d->store);
    const struct node *n = store_node(d->store, d->node);
    struct ca_root roots[4];
    struct commands_of_node commands = { .node = d->node };
    struct store_iter it;
    struct cluster_record r;
    char key[DISPATCHER_KEY_MAX], overlap[384];

    if (c == NULL || n == NULL)
        return;
    r = (struct cluster_record){ .id = c->id,
                                 .gossip_keys = c->gossip_keys,
                                 .role = n->spec.role,
                                 .data_port = c->data_port,
                                 .oldest_release = c->oldest_release,
                                 .claims = n->claims,
                                 .floating = c->floating,
                                 .kept_images = n->kept_images,
                                 .raft_id = n->manager == NULL ? 0 : n->manager->raft_id,
                                 .drained_at =
                                     n->spec.availability == AVAILABILITY_DRAIN ? n->drained_at : 0,
                                 .stopped = n->description.stopped };
    if (two_machines_rival(d->store) != NULL)
        r.floating.count = 0;
    find_overlap(d, n, overlap, sizeof(overlap));
    r.overlap = overlap;
    r.roots.items = roots;
    for (size_t i = 0; i < c->roots.count && i < ARRAY_LEN(roots); i++) {
        roots[i] = c->roots.items[i];
        roots[i].secret_key = (struct bytes){ 0 }; /* managers have it from the log */
        r.roots.count++;
    }
    (void)snprintf(key, sizeof(key), "cluster/%s", c->id.text);
    STORE_EACH (&it, d->store, OBJECT_VOLUME, struct volume, v)
        volume_each_command(v, add_command, &commands);
    r.copy_commands = commands.list;
    STORE_EACH (&it, d->store, OBJECT_SERVICE, struct service, s)
        commands.has_failed =
            sources_add_names(&s->spec.task, &r.sources) < 0 || commands.has_failed;
    /* A node deletes a copy for which it has no command. */
    offer(d, commands.has_failed ? NULL : &(struct assigned){ .key = key, .cluster = &r });
    str_list_clear(&r.sources);
    for (size_t i = 0; i < commands.list.count; i++)
        fields_deinit(&copy_command_type, &commands.list.items[i]);
    free(commands.list.items);
    offer_backup_secrets(d);
}

/* A demoted leader leads until another manager can take over. Workers that forgot it before that
 * would not hear who does. */
static enum node_role listed_role(const struct derivation *d, const struct node *n)
{
    return id_equal(&n->id, d->leader) ? ROLE_MANAGER : n->spec.role;
}

static void offer_peer(const struct derivation *d, const struct node *n)
{
    struct peer r = { .id = n->id,
                      .hostname = n->description.hostname,
                      .link_addrs = n->description.link_addrs,
                      .gossip_addr = n->description.gossip_addr,
                      .data_addrs = n->description.data_addrs,
                      .role = listed_role(d, n),
                      .reachable = is_up(d, &n->id),
                      .stopped = n->description.stopped,
                      .has_paths = PREVIOUS_EXPECTS };
    char key[DISPATCHER_KEY_MAX];

    memcpy(r.identity_key, n->identity_key, sizeof(r.identity_key));
    memcpy(r.static_key, n->static_key, sizeof(r.static_key));
    (void)snprintf(key, sizeof(key), "peer/%s", n->id.text);
    offer(d, &(struct assigned){ .key = key, .peer = &r });
}

/* --- Shared rows */

size_t dispatcher_shared_rows_of_node(const struct derivation *d, const struct node *n)
{
    struct store_iter it;
    size_t count = 0;

    offer_peer(d, n);
    offer_gateways(d, n);
    offer_claims(d, n);
    STORE_EACH_OF_NODE (&it, d->store, &n->id, t) {
        offer_endpoints(d, t);
        count++;
    }
    return count;
}

void dispatcher_shared_rows_of_task(const struct derivation *d, const struct task *t)
{
    offer_endpoints(d, t);
}

void dispatcher_shared_rows_of_service(const struct derivation *d, const struct service *s)
{
    if (work_begin(WORK_DISPATCH, &s->id, s->spec_version))
        offer_service_on_networks(d, s);
    work_end();
}

/* --- A node's own rows */

/* A task is the node's until it has stopped and the managers have forgotten it. */
static bool concerns_node(const struct task *t)
{
    return t->status.state >= TASK_ASSIGNED;
}

static struct slice key_of(char out[DISPATCHER_KEY_MAX], const char *prefix, const char *id)
{
    size_t len = strlen(prefix), id_len = MIN(strlen(id), DISPATCHER_KEY_MAX - 1 - len);

    memcpy(out, prefix, len + 1);
    memcpy(out + len, id, id_len);
    out[len + id_len] = '\0';
    return slice_of(out, len + id_len);
}

/* This function must name every row that offer_task_rows() may offer as a reference. */
void dispatcher_each_need(const struct task *t, void (*on_key)(void *ctx, struct slice key),
                          void *ctx)
{
    const struct task_container *c = t->spec.container;
    char key[DISPATCHER_KEY_MAX];

    if (!concerns_node(t))
        return;
    for (size_t i = 0; !task_state_is_terminal(t->status.state) && i < t->attachments.count; i++)
        on_key(ctx,
               key_of(key, DISPATCHER_NETWORK_PREFIX, t->attachments.items[i].network_id.text));
    if (work_begin(WORK_DISPATCH, &t->service_id, t->spec_version)) {
        if (needs_secrets(t)) /* the login for its image */
            on_key(ctx, key_of(key, "secret/", t->service_id.text));
        for (size_t i = 0; c != NULL && needs_secrets(t) && i < c->secrets.count; i++)
            on_key(ctx, key_of(key, "secret/", c->secrets.items[i].secret_id));
        for (size_t i = 0; c != NULL && i < c->configs.count; i++)
            on_key(ctx, key_of(key, "config/", c->configs.items[i].config_id));
    }
    work_end();
}

/* Without its spec the node can keep it running and stop it, but not start it. */
static void offer_quarantined(const struct derivation *d, const struct task *t)
{
    struct task bare = *t; /* borrowed */

    bare.spec = (struct task_spec){ 0 };
    if (t->status.state >= TASK_RUNNING || t->desired_state >= TASK_SHUTDOWN)
        offer_task(d, &bare);
}

enum references { WITHOUT_REFERENCES, WITH_REFERENCES };

static void offer_task_rows(const struct derivation *d, const struct task *t, enum references which)
{
    if (!concerns_node(t))
        return;
    offer_endpoints(d, t);
    if (work_begin(WORK_DISPATCH, &t->service_id, t->spec_version)) {
        if (which == WITH_REFERENCES) {
            offer_references(d, t);
            offer_image_login(d, t);
        }
        offer_task(d, t);
    } else {
        offer_quarantined(d, t);
    }
    work_end();
}

void dispatcher_network_rows(const struct derivation *d)
{
    for (const struct omap_node *e = omap_first(d->networks); e != NULL; e = omap_next(e)) {
        struct id id = omap_key_id(e);
        const struct network *n = store_network(d->store, &id);

        if (n != NULL && n->vni != 0)
            offer_network(d, n);
    }
}

void dispatcher_rows(const struct derivation *d)
{
    const struct node *n = store_node(d->store, d->node);
    struct store_iter it;

    offer_cluster(d);
    dispatcher_network_rows(d);
    if (n != NULL) {
        offer_gateways(d, n);
        offer_claims(d, n);
    }
    STORE_EACH_OF_NODE (&it, d->store, d->node, t)
        offer_task_rows(d, t, WITH_REFERENCES);
    d->on_complete(d->ctx, "");
}

static void complete_each(const struct derivation *d, const char *prefix, const struct omap *keys)
{
    char text[DISPATCHER_KEY_MAX];

    for (const struct omap_node *e = omap_first(keys); e != NULL; e = omap_next(e)) {
        struct slice key = omap_key(e);

        (void)snprintf(text, sizeof(text), "%s%.*s", prefix, (int)key.len, (const char *)key.ptr);
        d->on_complete(d->ctx, text);
    }
}

void dispatcher_changed_rows(const struct derivation *d, const struct omap *tasks,
                             const struct omap *needs)
{
    if (needs->count > 0) /* a backup may need a secret that the last task has given up */
        offer_backup_secrets(d);
    for (const struct omap_node *e = omap_first(tasks); e != NULL; e = omap_next(e)) {
        struct id id = omap_key_id(e);
        const struct task *t = store_task(d->store, &id);

        if (t != NULL && id_equal(&t->node_id, d->node))
            offer_task_rows(d, t, needs->count > 0 ? WITH_REFERENCES : WITHOUT_REFERENCES);
    }
    complete_each(d, "", needs);
    complete_each(d, "port/", tasks);
    complete_each(d, "task/", tasks);
}
