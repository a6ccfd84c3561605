/* node/worker/agent/ports.c - Decides which published ports this node serves and which stay with the
 * host. */
#include "node/worker/agent/ports.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/collections/omap_records.h"

#define PROTOCOL_TCP 6
#define PROTOCOL_UDP 17
#define KEY_MAX      192

FIELDS_DEFINE(saved_port, SAVED_PORT_FIELDS);
FIELDS_DEFINE(saved_ports, SAVED_PORTS_FIELDS);

struct port_entry {
    bool is_judged;
    enum port_use use;
    char program[PORT_PROGRAM_LEN_MAX + 1];
    bool is_host_mode;

    bool is_wanted;    /* by the present rows; the members below are known only then */
    mono_ns wanted_at; /* when it last was */
    struct id service_id;
    char service[OBJECT_NAME_LEN_MAX + 1];
    enum port_protocol protocol;
    uint16_t port;
    struct ip_addr addr;             /* none = all */
    char ifname[OVERLAY_IFNAME_MAX]; /* "" = all */
    bool is_overridden;
    bool was_taken; /* by the label, the last time that it was wanted */

    bool is_elsewhere; /* another node has its address; it may move here */
    bool has_stopped;  /* the program did not listen at the last check, nor at any since ... */
    mono_ns stopped_at;
    mono_ns handover_until; /* not saved: after a boot the container may start late */
    bool is_withheld;       /* from the overlay, wholly or on loopback */
};

void ports_init(struct ports *p)
{
    *p = (struct ports){ .check_at = MONO_NEVER };
    omap_init(&p->by_key);
}

void ports_deinit(struct ports *p)
{
    omap_free_records(&p->by_key);
}

static struct slice key_of(const struct port_wish *w, char out[KEY_MAX])
{
    (void)snprintf(out, KEY_MAX, "%.63s/%05" PRIu32 "/%s/%.64s",
                   str_or(w->service_id.text, str_or_empty(w->service)), w->port->published_port,
                   w->port->protocol == PORT_UDP ? "udp" : "tcp", str_or_empty(w->address));
    return slice_of_str(out);
}

static struct port_entry *find(const struct ports *p, const struct port_wish *w)
{
    char key[KEY_MAX];

    return omap_get(&p->by_key, key_of(w, key));
}

static void set_result(struct port_entry *e, enum port_use use, const char *program)
{
    e->is_judged = true;
    e->use = use;
    e->has_stopped = false;
    (void)snprintf(e->program, sizeof(e->program), "%s", program);
}

/* --- On disk */

int ports_load(struct ports *p, const struct saved_ports *saved, mono_ns now)
{
    p->is_loaded = true;
    for (size_t i = 0; i < saved->ports.count; i++) {
        const struct saved_port *s = &saved->ports.items[i];
        struct port_entry *e = omap_open_record(&p->by_key, slice_of_str(s->key), sizeof(*e));

        if (e == NULL)
            return -ENOMEM;
        set_result(e, s->use > PORT_LEFT_ON_LOOPBACK ? PORT_LEFT : (enum port_use)s->use,
                   str_or_empty(s->program));
        e->is_host_mode = s->is_host_mode;
        e->wanted_at = now;
    }
    return 0;
}

int ports_save(const struct ports *p, struct saved_ports *out)
{
    *out = (struct saved_ports){ 0 };
    for (const struct omap_node *n = omap_first(&p->by_key); n != NULL; n = omap_next(n)) {
        const struct port_entry *e = omap_value(n);
        struct saved_port *s;
        char key[KEY_MAX];

        if (!e->is_judged)
            continue;
        (void)snprintf(key, sizeof(key), "%.*s", (int)omap_key(n).len,
                       (const char *)omap_key(n).ptr);
        s = LIST_ADD(&out->ports);
        if (s == NULL || str_set(&s->key, key) < 0 || str_set(&s->program, e->program) < 0)
            return -ENOMEM;
        s->use = e->use;
        s->is_host_mode = e->is_host_mode;
    }
    return 0;
}

/* --- What the rows want */

void ports_begin(struct ports *p, mono_ns now)
{
    for (const struct omap_node *n = omap_first(&p->by_key); n != NULL; n = omap_next(n)) {
        struct port_entry *e = omap_value(n);

        if (e->is_wanted)
            e->wanted_at = now;
        e->is_wanted = e->is_overridden = false;
    }
}

static bool has_expired(const struct port_entry *e, mono_ns now)
{
    return !e->is_wanted && now - e->wanted_at > PORT_KEEP_NS;
}

int ports_want(struct ports *p, const struct port_wish *wish, mono_ns now)
{
    const char *address = str_or_empty(wish->address);
    char key[KEY_MAX];
    struct port_entry *e = omap_open_record(&p->by_key, key_of(wish, key), sizeof(*e));

    if (e == NULL)
        return -ENOMEM;
    if (has_expired(e, now))
        *e = (struct port_entry){ 0 };
    e->is_wanted = true;
    e->is_overridden = e->is_overridden || wish->is_overridden;
    e->is_host_mode = wish->port->publish_mode == PUBLISH_HOST;
    if (e->is_host_mode && e->use == PORT_LEFT_ON_LOOPBACK)
        e->use = PORT_HIDING; /* its mode has changed */
    e->service_id = wish->service_id;
    e->protocol = wish->port->protocol;
    e->port = (uint16_t)wish->port->published_port;
    (void)snprintf(e->service, sizeof(e->service), "%s", str_or_empty(wish->service));
    if (ip_parse(slice_of_str(address), &e->addr) < 0)
        (void)snprintf(e->ifname, sizeof(e->ifname), "%.15s", address);
    return 0;
}

static bool is_watched(const struct port_entry *e)
{
    return e->is_wanted && (!e->is_judged || e->use == PORT_RESERVED ||
                            (e->use != PORT_SERVED && !e->is_overridden));
}

void ports_end(struct ports *p, bool has_ingress, mono_ns now)
{
    const struct omap_node *n = omap_first(&p->by_key);
    mono_ns due = p->check_at == MONO_NEVER ? now : p->check_at;

    p->check_at = MONO_NEVER;
    while (n != NULL) {
        struct port_entry *e = omap_value(n);
        struct slice key = omap_key(n);

        n = omap_next(n);
        if (e->is_wanted) {
            if (e->was_taken && !e->is_overridden)
                e->is_judged = false; /* nobody has watched its program meanwhile */
            e->was_taken = e->is_overridden && e->use == PORT_LEFT;
        }
        if (is_watched(e))
            p->check_at = MIN(p->check_at, e->is_judged ? due : now);
        else
            e->has_stopped = false; /* only checks without a gap count */
        if (has_expired(e, now) || (!e->is_wanted && !e->is_host_mode && has_ingress))
            free(omap_remove(&p->by_key, key));
    }
}

void ports_inherit(struct ports *p, const struct ports *from)
{
    for (const struct omap_node *n = omap_first(&p->by_key); n != NULL; n = omap_next(n)) {
        const struct port_entry *known = omap_get(&from->by_key, omap_key(n));

        if (known != NULL && known->is_judged && !known->was_taken)
            set_result(omap_value(n), known->use, known->program);
    }
}

void ports_adopt(struct ports *p)
{
    for (const struct omap_node *n = omap_first(&p->by_key); n != NULL; n = omap_next(n))
        set_result(omap_value(n), PORT_SERVED, "");
}

/* --- Listeners */

bool ports_to_check(const struct ports *p, struct overlay_port_set *out,
                    enum overlay_naming *naming)
{
    bool has_any = false;

    *naming = OVERLAY_WITHOUT_NAMES;
    for (const struct omap_node *n = omap_first(&p->by_key); n != NULL; n = omap_next(n)) {
        const struct port_entry *e = omap_value(n);

        if (!is_watched(e))
            continue;
        overlay_port_set_add(out, e->port);
        out->has_udp = out->has_udp || e->protocol == PORT_UDP;
        has_any = true;
        if (!e->is_judged)
            *naming = OVERLAY_WITH_NAMES;
    }
    return has_any;
}

/* `ifname` NULL: on any interface. */
static bool host_has(const struct overlay_listeners *found, const struct ip_addr *addr,
                     const char *ifname)
{
    for (size_t i = 0; i < found->addresses.count; i++) {
        const struct overlay_host_address *a = &found->addresses.items[i];

        if (ip_equal(&a->addr, addr) && (ifname == NULL || strcmp(a->ifname, ifname) == 0))
            return true;
    }
    return false;
}

/* The rules can spare only loopback, and only in ingress mode. Where the program has only clients on this
 * node, closing the port to all others would do more harm than hiding it. */
static enum port_use use_beside(const struct port_entry *e, const struct overlay_listener *l,
                                const struct overlay_listeners *found)
{
    bool is_on_all = ip_is_unspecified(&l->addr);

    if (l->port != e->port ||
        l->protocol != (e->protocol == PORT_UDP ? PROTOCOL_UDP : PROTOCOL_TCP))
        return PORT_SERVED;
    if (!ip_is_none(&e->addr) && !ip_is_none(&l->addr) && l->addr.len != e->addr.len)
        return PORT_SERVED;
    if (!ip_is_unspecified(&e->addr))
        return is_on_all || ip_equal(&l->addr, &e->addr) ? PORT_LEFT : PORT_SERVED;
    if (is_on_all)
        return PORT_LEFT;
    if (ip_is_loopback(&l->addr) && !e->is_host_mode)
        return PORT_LEFT_ON_LOOPBACK;
    if (ip_is_loopback(&l->addr)) /* ports in host mode do not answer at ::1 */
        return l->addr.len == IP6_LEN ? PORT_SERVED : PORT_HIDING;
    return e->ifname[0] == '\0' || host_has(found, &l->addr, e->ifname) ? PORT_LEFT : PORT_HIDING;
}

/* As for a port that is new. */
static enum port_use judge(const struct port_entry *e, const struct overlay_listeners *found,
                           const struct cluster_ports *own, const char **program)
{
    enum port_use worst = PORT_SERVED;

    *program = "";
    if (e->protocol == PORT_UDP ? e->port == own->gossip || e->port == own->data
                                : e->port == own->link)
        return PORT_RESERVED;
    for (size_t i = 0; i < found->all.count && worst != PORT_LEFT; i++) {
        enum port_use use = use_beside(e, &found->all.items[i], found);

        if (use == PORT_LEFT || use == PORT_LEFT_ON_LOOPBACK ||
            (use == PORT_HIDING && worst == PORT_SERVED)) {
            worst = use;
            *program = found->all.items[i].program;
        }
    }
    return worst;
}

static bool is_served_beside_program(const struct port_entry *e)
{
    return e->use == PORT_HIDING || e->use == PORT_LEFT_ON_LOOPBACK;
}

/* True: its result has changed. */
static bool check_port(struct port_entry *e, const struct overlay_listeners *found,
                       const struct cluster_ports *own, mono_ns now)
{
    const char *program;
    enum port_use use = judge(e, found, own, &program);

    e->is_elsewhere = use == PORT_LEFT && !ip_is_unspecified(&e->addr) &&
                      !ip_is_loopback(&e->addr) && !host_has(found, &e->addr, NULL);
    if (e->is_judged && (use == e->use || (is_served_beside_program(e) && use != PORT_SERVED))) {
        e->has_stopped = false;
        return false;
    }
    if (!e->is_judged && e->is_host_mode && strcmp(program, OVERLAY_PROGRAM_CONTAINER) == 0)
        e->handover_until = mono_after(now, PORT_HANDOVER_NS);
    if (e->is_judged && e->use != PORT_RESERVED && now >= e->handover_until) {
        if (!e->has_stopped)
            e->stopped_at = now;
        e->has_stopped = true;
        if (now - e->stopped_at < PORT_RELEASE_NS)
            return false;
    }
    set_result(e, use, program);
    e->was_taken = e->is_overridden && use == PORT_LEFT;
    return true;
}

static bool is_open(const struct port_entry *e, bool is_overridden)
{
    return e != NULL && e->is_judged && e->use != PORT_RESERVED &&
           (e->use != PORT_LEFT || is_overridden);
}

static mono_ns next_check(const struct port_entry *e, mono_ns now)
{
    return mono_after(now, now < e->handover_until ? PORT_HANDOVER_CHECK_NS : PORT_CHECK_NS);
}

bool ports_check(struct ports *p, const struct overlay_listeners *found,
                 const struct cluster_ports *own, mono_ns now)
{
    bool has_changed = false;

    p->check_at = MONO_NEVER;
    for (const struct omap_node *n = omap_first(&p->by_key); n != NULL; n = omap_next(n)) {
        struct port_entry *e = omap_value(n);

        if (found == NULL) {
            e->has_stopped = false;
        } else if (is_watched(e) && check_port(e, found, own, now)) {
            has_changed = true;
            p->has_released = p->has_released || e->is_withheld;
        }
        if (is_watched(e))
            p->check_at = MIN(p->check_at, next_check(e, now));
    }
    return has_changed;
}

/* --- For the overlay */

bool ports_spares_loopback(const struct ports *p, const struct port_wish *wish)
{
    const struct port_entry *e = find(p, wish);

    return e != NULL && e->use == PORT_LEFT_ON_LOOPBACK && !wish->is_overridden;
}

bool ports_admit(struct ports *p, const struct port_wish *wish)
{
    struct port_entry *e = find(p, wish);

    if (e != NULL && (!is_open(e, wish->is_overridden) || ports_spares_loopback(p, wish)))
        e->is_withheld = true;
    return is_open(e, wish->is_overridden);
}

bool ports_is_released(const struct ports *p, const struct port_wish *wish)
{
    const struct port_entry *e = find(p, wish);

    return is_open(e, wish->is_overridden) && e->is_withheld;
}

void ports_released_are_open(struct ports *p)
{
    p->has_released = false;
    for (const struct omap_node *n = omap_first(&p->by_key); n != NULL; n = omap_next(n)) {
        struct port_entry *e = omap_value(n);

        e->is_withheld = e->is_withheld &&
                         (!is_open(e, /*is_overridden=*/false) || e->use == PORT_LEFT_ON_LOOPBACK);
    }
}

/* --- For people */

static bool is_like(const struct port_conflict *c, const struct port_entry *e)
{
    return c->use == e->use && c->protocol == e->protocol && c->has_stopped == e->has_stopped &&
           strcmp(str_or_empty(c->service), e->service) == 0 &&
           strcmp(str_or_empty(c->program), e->program) == 0;
}

static int add_conflict(const struct port_entry *e, struct port_conflict_list *out)
{
    struct port_conflict *c;

    for (size_t i = 0; i < out->count; i++)
        if (is_like(&out->items[i], e)) {
            out->items[i].others++;
            return 0;
        }
    if (out->count >= PORT_CONFLICTS_MAX)
        return 0;
    c = LIST_ADD(out);
    if (c == NULL)
        return -ENOMEM;
    *c = (struct port_conflict){ .service_id = e->service_id,
                                 .protocol = e->protocol,
                                 .port = e->port,
                                 .use = e->use,
                                 .has_stopped = e->has_stopped };
    return str_set(&c->service, e->service) < 0 ? -ENOMEM : str_set(&c->program, e->program);
}

int ports_conflicts(const struct ports *p, struct port_conflict_list *out)
{
    if (p->check_at == MONO_NEVER)
        return 0;
    for (const struct omap_node *n = omap_first(&p->by_key); n != NULL; n = omap_next(n)) {
        const struct port_entry *e = omap_value(n);

        if (is_watched(e) && e->is_judged && !e->is_elsewhere &&
            !(e->use == PORT_HIDING && e->has_stopped) && add_conflict(e, out) < 0)
            return -ENOMEM;
    }
    return 0;
}
