/* Sandboxes and their interfaces, which are endpoints of this node for as long as they exist. */
#include <errno.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "overlaynet/control/overlay_op.h"

/* --- Interfaces ------------------------------------------------------------------------------ */

/* The network of an interface that counts: it cannot be removed meanwhile. */
static struct net *network_of(const struct overlay *o, const struct plumb_interface *iface)
{
    struct net *n = overlay_find_net(o, &iface->network_id);

    CHECK(n != NULL);
    return n;
}

static int set_endpoint(struct overlay *o, const struct plumb_interface *iface, uint64_t generation)
{
    struct overlay_endpoint e = {
        .network_id = iface->network_id,
        .endpoint_id = iface->endpoint_id,
        .node_id = o->cfg.node_id,
        .ip4 = iface->ip4,
        .ip6 = iface->ip6,
        .generation = generation,
        .gateway = iface->gateway,
    };

    if (network_of(o, iface)->spec.local)
        return 0; /* the table is for data-path threads and peers */
    memcpy(e.mac, iface->mac, OVERLAY_MAC_LEN);
    return overlay_endpoint_set(o, &e);
}

static void remove_endpoint(struct overlay *o, const struct plumb_interface *iface)
{
    overlay_endpoint_remove(o, &iface->network_id, &iface->endpoint_id);
}

static bool has_interface(const struct plumb_sandbox *s, const struct plumb_interface *iface)
{
    for (size_t i = 0; i < s->interface_count; i++)
        if (id_equal(&s->interfaces[i].network_id, &iface->network_id) &&
            id_equal(&s->interfaces[i].endpoint_id, &iface->endpoint_id))
            return true;
    return false;
}

static bool is_ifname(const char *name)
{
    size_t len = strnlen(name, OVERLAY_IFNAME_MAX);

    return len > 0 && len < OVERLAY_IFNAME_MAX && strpbrk(name, "/: %\t\n") == NULL &&
           strcmp(name, ".") != 0 && strcmp(name, "..") != 0 && strcmp(name, "lo") != 0;
}

/* --- Specs ----------------------------------------------------------------------------------- */

static int fill_interface(struct overlay *o, const struct overlay_attachment *a,
                          struct plumb_interface *out, struct errmsg *why)
{
    const struct net *n = overlay_find_net(o, &a->network_id);

    if (n == NULL)
        return errmsg_set(why, ERR_NOT_FOUND, "network %.25s is not known on this node",
                          a->network_id.text);
    if (!is_ifname(a->ifname))
        return errmsg_set(why, ERR_INVALID, "'%.15s' is not a valid interface name", a->ifname);
    *out = (struct plumb_interface){
        .network_id = a->network_id,
        .endpoint_id = a->endpoint_id,
        .ip4 = a->ip4,
        .ip6 = a->ip6,
        .bits4 = n->spec.subnet4.bits,
        .bits6 = n->spec.subnet6.bits,
        .mtu = overlay_net_mtu(o, n),
        .gateway = a->gateway,
        .is_isolated = n->spec.isolates,
    };
    memcpy(out->mac, a->mac, OVERLAY_MAC_LEN);
    memcpy(out->ifname, a->ifname, OVERLAY_IFNAME_MAX);
    return 0;
}

static int copy_ports(const struct overlay_publish *ports, size_t count, struct plumb_sandbox *out)
{
    out->publish = NULL;
    out->publish_count = count;
    if (count == 0)
        return 0;
    out->publish = malloc(count * sizeof(*ports));
    if (out->publish == NULL)
        return -ENOMEM;
    memcpy(out->publish, ports, count * sizeof(*ports));
    return 0;
}

static int fill_ports(const struct overlay_sandbox *s, struct plumb_sandbox *out,
                      struct errmsg *why)
{
    if (s->publish_count > 0 && !s->egress)
        return errmsg_set(why, ERR_INVALID,
                          "published ports need a sandbox with external connectivity");
    if (!s->local && s->publish_count > OVERLAY_PUBLISH_MAX)
        return errmsg_set(why, ERR_INVALID, "%zu published ports: must be at most %d",
                          s->publish_count, OVERLAY_PUBLISH_MAX);
    for (size_t i = 0; i < s->publish_count; i++) {
        const struct overlay_publish *port = &s->publish[i];

        if ((port->protocol != IPPROTO_TCP && port->protocol != IPPROTO_UDP) ||
            port->host_port == 0 || port->target_port == 0)
            return errmsg_set(why, ERR_INVALID,
                              "published port %u: must be TCP or UDP, from 1 to 65535",
                              port->host_port);
    }
    return copy_ports(s->publish, s->publish_count, out);
}

static bool is_all_internal(struct overlay *o, const struct overlay_sandbox *s)
{
    for (size_t i = 0; i < s->attachment_count; i++) {
        const struct net *n = overlay_find_net(o, &s->attachments[i].network_id);

        if (n == NULL || !n->spec.internal)
            return false;
    }
    return s->attachment_count > 0;
}

static int fill_spec(struct overlay *o, const struct overlay_sandbox *s, struct plumb_sandbox *out,
                     struct errmsg *why)
{
    int rc;

    *out = (struct plumb_sandbox){
        .id = s->id, .local = s->local, .in_host = s->in_host, .egress = s->egress
    };
    if (id_is_none(&s->id))
        return errmsg_set(why, ERR_INVALID, "a sandbox must have an id");
    if (s->attachment_count > OVERLAY_ATTACHMENTS_MAX)
        return errmsg_set(why, ERR_INVALID, "%zu networks: must be at most %d", s->attachment_count,
                          OVERLAY_ATTACHMENTS_MAX);
    if (s->in_host && s->egress)
        return errmsg_set(why, ERR_INVALID,
                          "a sandbox in the host's namespace cannot have external connectivity "
                          "of its own");
    if (s->egress && !s->local && is_all_internal(o, s))
        return errmsg_set(why, ERR_INVALID,
                          "a sandbox with only internal networks has no external connectivity");
    rc = fill_ports(s, out, why);
    for (size_t i = 0; rc == 0 && i < s->attachment_count; i++) {
        rc = fill_interface(o, &s->attachments[i], &out->interfaces[i], why);
        out->interface_count++;
    }
    return rc;
}

/* Makes endpoints of all interfaces; on failure those that `was` did not have are removed again. */
static int set_endpoints(struct overlay *o, const struct overlay_sandbox *s,
                         const struct plumb_sandbox *spec, const struct plumb_sandbox *was,
                         struct errmsg *why)
{
    for (size_t i = 0; i < spec->interface_count; i++) {
        int rc = set_endpoint(o, &spec->interfaces[i], s->attachments[i].generation);

        if (rc == 0)
            continue;
        for (size_t k = 0; k < i; k++)
            if (was == NULL || !has_interface(was, &spec->interfaces[k]))
                remove_endpoint(o, &spec->interfaces[k]);
        return errmsg_set(why, rc, "endpoint %s: %s", spec->interfaces[i].endpoint_id.text,
                          rc == ERR_CONFLICT ? "its address belongs to another endpoint"
                                             : err_text(rc));
    }
    return 0;
}

/* --- Sandboxes ------------------------------------------------------------------------------- */

static struct sandbox *find_sandbox(const struct overlay *o, const struct id *id)
{
    return map_get(&o->sandboxes, id_slice(id));
}

bool overlay_sandbox_submit(struct overlay *o, struct sandbox *s, enum op_kind kind,
                            overlay_done done, void *ctx)
{
    struct op *op = overlay_op_new(o, kind);

    if (op == NULL)
        return false;
    op->record = s;
    op->sandbox = s->spec;
    if (copy_ports(s->spec.publish, s->spec.publish_count, &op->sandbox) < 0) {
        free(op);
        return false;
    }
    op->done = done;
    op->ctx = ctx;
    s->pending++;
    work_submit(o->worker, POOL_QUICK, &op->work);
    return true;
}

/* Calls `done` on a later turn of the loop, as if the worker had been asked. */
static void complete_later(struct overlay *o, int rc, const char *why, overlay_done done, void *ctx)
{
    struct op *op = overlay_op_new(o, OP_COMPLETE);

    if (op == NULL) { /* without memory to wait in, the answer comes at once */
        done(ctx, rc, why);
        return;
    }
    op->rc = rc;
    op->done = done;
    op->ctx = ctx;
    (void)errmsg_set(&op->why, rc, "%s", why);
    work_submit(o->worker, POOL_QUICK, &op->work);
}

static void free_sandbox(struct sandbox *s)
{
    free(s->spec.publish);
    free(s);
}

static void forget_sandbox(struct overlay *o, struct sandbox *s)
{
    for (size_t i = 0; i < s->spec.interface_count; i++) {
        remove_endpoint(o, &s->spec.interfaces[i]);
        network_of(o, &s->spec.interfaces[i])->interface_count--;
    }
    s->spec.interface_count = 0;
    o->local_sandbox_count -= s->spec.local;
    s->is_gone = true;
    (void)map_remove(&o->sandboxes, id_slice(&s->spec.id)); /* `s` itself */
}

static int make_sandbox(struct overlay *o, const struct plumb_sandbox *spec, struct sandbox **out)
{
    struct sandbox *s = calloc(1, sizeof(*s));
    int rc;

    if (s == NULL)
        return -ENOMEM;
    s->spec.id = spec->id;
    rc = map_set(&o->sandboxes, id_slice(&spec->id), s);
    if (rc < 0) {
        free(s);
        return rc;
    }
    *out = s;
    return 0;
}

/* Replaces the desired state; interfaces that are no longer part of it stop being endpoints. */
static void change_spec(struct overlay *o, struct sandbox *s, struct plumb_sandbox *spec)
{
    for (size_t i = 0; i < spec->interface_count; i++)
        network_of(o, &spec->interfaces[i])->interface_count++;
    for (size_t i = 0; i < s->spec.interface_count; i++) {
        const struct plumb_interface *iface = &s->spec.interfaces[i];

        if (!has_interface(spec, iface))
            remove_endpoint(o, iface);
        network_of(o, iface)->interface_count--;
    }
    o->local_sandbox_count -= s->spec.local;
    o->local_sandbox_count += spec->local;
    free(s->spec.publish);
    s->spec = *spec;
    spec->publish = NULL; /* taken */
}

static void start_networks(struct overlay *o, const struct plumb_sandbox *spec)
{
    for (size_t i = 0; i < spec->interface_count; i++) {
        struct net *n = network_of(o, &spec->interfaces[i]);

        if (n->state == NET_DOWN || n->state == NET_FAILED)
            overlay_net_submit(o, n, OP_NETWORK_UP);
    }
}

void overlay_sandbox_create(struct overlay *o, const struct overlay_sandbox *sandbox,
                            overlay_done done, void *ctx)
{
    struct plumb_sandbox spec = { 0 };
    struct errmsg why = { "" };
    struct sandbox *s = find_sandbox(o, &sandbox->id);
    int rc = o->is_closing ? ERR_CLOSED : fill_spec(o, sandbox, &spec, &why);

    if (rc < 0)
        goto out;
    rc = set_endpoints(o, sandbox, &spec, s == NULL ? NULL : &s->spec, &why);
    if (rc < 0)
        goto out;
    if (s == NULL)
        rc = make_sandbox(o, &spec, &s);
    if (rc < 0) {
        for (size_t i = 0; i < spec.interface_count; i++)
            remove_endpoint(o, &spec.interfaces[i]);
        goto out;
    }
    s->is_kept = false;
    change_spec(o, s, &spec);
    start_networks(o, &spec);
    if (!overlay_sandbox_submit(o, s, OP_SANDBOX_UP, done, ctx))
        rc = -ENOMEM;
out:
    free(spec.publish);
    if (rc < 0)
        complete_later(o, rc, why.text[0] == '\0' ? err_text(rc) : why.text, done, ctx);
}

int overlay_sandbox_keep(struct overlay *o, const struct id *sandbox_id)
{
    struct plumb_sandbox spec = { .id = *sandbox_id, .local = true };
    struct sandbox *s = find_sandbox(o, sandbox_id);
    int rc;

    if (s != NULL)
        return 0;
    rc = make_sandbox(o, &spec, &s);
    if (rc < 0)
        return rc;
    change_spec(o, s, &spec);
    s->is_up = s->is_kept = true;
    return 0;
}

void overlay_sandbox_destroy(struct overlay *o, const struct id *sandbox_id, overlay_done done,
                             void *ctx)
{
    struct sandbox *s = find_sandbox(o, sandbox_id);

    if (s == NULL)
        complete_later(o, 0, "", done, ctx);
    else if (o->is_closing)
        complete_later(o, ERR_CLOSED, err_text(ERR_CLOSED), done, ctx);
    else if (!overlay_sandbox_submit(o, s, OP_SANDBOX_DOWN, done, ctx))
        complete_later(o, -ENOMEM, err_text(-ENOMEM), done, ctx);
    else
        forget_sandbox(o, s);
}

/* The others disappear with the namespaces of their networks. */
static void keep_local_interfaces(struct overlay *o, struct sandbox *s)
{
    size_t kept = 0;

    for (size_t i = 0; i < s->spec.interface_count; i++) {
        struct net *n = network_of(o, &s->spec.interfaces[i]);

        if (n->spec.local)
            s->spec.interfaces[kept++] = s->spec.interfaces[i];
        else
            n->interface_count--;
    }
    s->spec.interface_count = kept;
}

void overlay_destroy_cluster_sandboxes(struct overlay *o)
{
    struct map_iter it = { 0 };

    while (map_next(&o->sandboxes, &it)) {
        struct sandbox *s = it.value;

        if (s->spec.local) {
            keep_local_interfaces(o, s);
            continue;
        }
        (void)overlay_sandbox_submit(o, s, OP_SANDBOX_DOWN, NULL, NULL); /* or purged later */
        forget_sandbox(o, s);
        if (s->pending == 0)
            free_sandbox(s);
    }
}

struct ip_addr overlay_sandbox_egress(const struct overlay *o, const struct id *sandbox_id)
{
    const struct sandbox *s = find_sandbox(o, sandbox_id);

    return s == NULL ? (struct ip_addr){ 0 } : s->egress4;
}

void overlay_sandbox_netns(const struct overlay *o, const struct id *sandbox_id,
                           char out[OVERLAY_PATH_MAX])
{
    plumb_sandbox_path(o->run_dir, sandbox_id, out);
}

void overlay_sandbox_done(struct overlay *o, struct op *op, bool is_cancelled)
{
    struct sandbox *s = op->record;

    if (op->kind == OP_SANDBOX_CHECK && op->rc == 0 && !is_cancelled && !s->is_gone)
        overlay_count_drift(o, &s->spec.id, op->changes);
    if (op->kind == OP_SANDBOX_UP && op->rc == 0 && !is_cancelled) {
        s->is_up = true;
        s->egress4 = op->egress4;
    }
    if (op->kind == OP_SANDBOX_UP && op->rc < 0 && !is_cancelled && !s->is_up && !s->is_gone &&
        s->pending == 1) {
        /* It never came up: remove what was made. The answer is the first error. */
        (void)overlay_sandbox_submit(o, s, OP_SANDBOX_DOWN, NULL, NULL);
        forget_sandbox(o, s);
    }
    if (--s->pending == 0 && s->is_gone)
        free_sandbox(s);
}

void overlay_free_sandboxes(struct overlay *o)
{
    struct map_iter it = { 0 };

    while (map_next(&o->sandboxes, &it))
        free_sandbox(it.value);
    map_deinit(&o->sandboxes);
}
