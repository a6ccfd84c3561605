/* Carries out what holding.h decides for each floating address. */
#include "node/worker/floating/floating.h"

#include <errno.h>
#include <ifaddrs.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/log.h"
#include "node/worker/floating/holding.h"
#include "node/worker/floating/hook.h"
#include "node/worker/floating/lan.h"
#include "overlaynet/kernel/netlink.h"

#define LOOPBACK_INDEX 1
#define TEXT_MAX       65
#define REFUSED_NS     (60 * NS_PER_S) /* after an error of the kernel, another node should try */

struct description {
    uint64_t epoch;
    const char *obstacle;
    char rival[18];
    bool hook_fails;
};

struct entry {
    struct entry *next;
    struct ip_addr address; /* unset if the floating address is a name in DNS */
    char text[TEXT_MAX];
    bool is_listed, has_hook;
    struct holding_input wanted; /* what the managers say */
    struct address_holding holding;
    struct address_hook hook;
    int socket;
    unsigned socket_index;
    uint8_t rival[FRAME_MAC_LEN];
    mono_ns refused_until;
    struct description told;
};

struct floating {
    struct floating_config cfg;
    uv_timer_t timer;
    struct netlink *netlink;
    struct ifaddrs *interfaces;
    mono_ns interfaces_until;
    char public_address[IP_TEXT_MAX]; /* this node's public IP address; "" if unknown */
    struct entry *entries;
};

static const char *obstacle_of(const struct floating *f, const struct entry *e,
                               const struct lan *lan, bool is_leased)
{
    if (lan->has_address && !is_leased && e->holding.state != HOLDING_HELD)
        return "the address is that machine's own";
    if (lan->is_reserved)
        return "it is the network or broadcast address of its subnet";
    if (e->has_hook && f->cfg.hook == NULL)
        return "the node's daemon was started without --address-hook";
    if (lan->index == 0)
        return e->has_hook ? NULL : "it has no Ethernet interface on that subnet";
    return lan->has_carrier ? NULL : "its interface on that subnet has no carrier";
}

static int follow_interface(struct entry *e, const struct lan *lan)
{
    unsigned index = e->holding.state == HOLDING_IDLE ? 0 : lan->index;

    if (index == e->socket_index)
        return 0;
    fd_close(e->socket);
    e->socket = index == 0 ? -1 : lan_open(lan, &e->address);
    e->socket_index = e->socket < 0 ? 0 : index;
    return index == 0 ? 0 : MIN(e->socket, 0);
}

/* Carries out one decision of holding.c. Errors in sending a frame are ignored, because the LAN
 * may lose frames anyway. */
static int act(struct floating *f, struct entry *e, const struct lan *lan, unsigned leased_on,
               struct holding_output out)
{
    const unsigned index = lan->index == 0 ? LOOPBACK_INDEX : lan->index;
    uint8_t frame[NEIGH_REPLY_LEN_MAX];
    int rc = follow_interface(e, lan);

    if (out.releases || (leased_on != 0 && leased_on != index)) {
        /* If the deletion fails, the lease still expires by itself. */
        IGNORE(
            netlink_delete_addr(f->netlink, leased_on, &e->address, (uint8_t)(8 * e->address.len)));
        f->interfaces_until = 0;
        log_info("floating", "this node has given up %s", e->text);
    }
    if (rc == 0 && out.renews)
        rc = netlink_lease_addr(f->netlink, index, &e->address, HOLDING_LEASE_S);
    if (rc == 0 && out.renews && leased_on == 0)
        log_info("floating", "this node holds %s", e->text);
    if (rc == 0 && e->socket >= 0 && out.announces)
        (void)send(e->socket, frame, neigh_announce(&e->address, lan->mac, frame), 0);
    if (rc == 0 && e->socket >= 0 && out.probes &&
        !e->has_hook) /* a cloud's network answers probes for any address */
        (void)send(e->socket, frame, neigh_probe(&e->address, lan->mac, frame), 0);
    return rc;
}

/* Updates what the node reports about the address, and returns whether the report has changed. */
static bool describe(struct entry *e, const char *obstacle, mono_ns now)
{
    const struct description before = e->told;
    const uint8_t *mac = e->rival;

    e->told = (struct description){ .obstacle = obstacle, .hook_fails = e->hook.schedule.fails };
    if (now < e->hook.schedule.unfit_until)
        e->told.obstacle = "its hook fails; the node's log has the output";
    if (now < e->refused_until)
        e->told.obstacle = "its kernel refuses the address; the node's log has the error";
    if (e->holding.state == HOLDING_HELD && e->told.obstacle == NULL)
        e->told.epoch = e->has_hook ? e->hook.schedule.acquired : e->holding.epoch;
    if (e->holding.state != HOLDING_IDLE && now < e->holding.conflict_until)
        (void)snprintf(e->told.rival, sizeof(e->told.rival), "%02x:%02x:%02x:%02x:%02x:%02x",
                       mac[0], mac[1], mac[2], mac[3], mac[4], mac[5]);
    return before.epoch != e->told.epoch || before.obstacle != e->told.obstacle ||
           before.rival[0] != e->told.rival[0] || before.hook_fails != e->told.hook_fails;
}

static void step_hook(struct floating *f, struct entry *e, bool has_leader, mono_ns now)
{
    address_hook_step(
        &e->hook, f->cfg.hook, f->cfg.hook_limit, e->text, f->public_address,
        e->has_hook && has_leader && e->holding.state == HOLDING_HELD ? e->wanted.epoch : 0, now);
}

/* Handles a floating address that is a DNS name. The --address-hook script does all the work of
 * directing the name to this node. Unlike an IP address, a name is not assigned to an interface,
 * and cannot conflict with another machine on the LAN. */
static bool step_name(struct floating *f, struct entry *e, bool has_leader, mono_ns now)
{
    const char *obstacle = f->cfg.hook == NULL
                               ? "the node's daemon was started without --address-hook"
                           : f->public_address[0] == '\0'
                               ? "no interface has a public address, and the daemon was started "
                                 "without --public-address"
                               : NULL;
    const struct holding_input in = { .epoch = e->wanted.epoch,
                                      .is_assigned = e->wanted.is_assigned,
                                      .has_leader = has_leader,
                                      .has_carrier = obstacle == NULL,
                                      .is_leased = e->holding.state == HOLDING_HELD };

    (void)holding_step(&e->holding, &in, now);
    step_hook(f, e, has_leader, now);
    return describe(e, obstacle, now);
}

static bool step_address(struct floating *f, struct entry *e, bool has_leader, mono_ns now)
{
    const struct lan lan = lan_find(f->interfaces, &e->address);
    const unsigned leased_on = lan.has_address || e->holding.state == HOLDING_HELD
                                   ? netlink_find_lease(f->netlink, &e->address)
                                   : 0;
    const char *obstacle = obstacle_of(f, e, &lan, leased_on != 0);
    enum neigh_claim claim =
        e->socket < 0 ? NEIGH_NO_CLAIM : lan_read(e->socket, f->interfaces, &e->address, e->rival);
    struct holding_input in = e->wanted;
    int rc;

    in.has_leader = has_leader;
    in.has_carrier = obstacle == NULL;
    in.is_leased = leased_on != 0;
    in.was_claimed = claim >= (e->has_hook ? NEIGH_ANNOUNCEMENT : NEIGH_USE);
    in.was_announced = claim == NEIGH_ANNOUNCEMENT;
    rc = act(f, e, &lan, leased_on, holding_step(&e->holding, &in, now));
    if (rc < 0) {
        log_warn_limited(e->text, "floating", "cannot hold %s: %s", e->text, err_text(rc));
        e->refused_until = now + REFUSED_NS;
    }
    step_hook(f, e, has_leader, now);
    return describe(e, obstacle, now);
}

static bool is_floating(void *floating, const struct ip_addr *address)
{
    for (const struct entry *e = ((const struct floating *)floating)->entries; e != NULL;
         e = e->next)
        if (ip_equal(&e->address, address))
            return true;
    return false;
}

static void find_public_address(struct floating *f)
{
    const struct ip_addr found = lan_public_address(f->interfaces, is_floating, f);
    char text[IP_TEXT_MAX];

    (void)snprintf(
        f->public_address, sizeof(f->public_address), "%s",
        str_or(f->cfg.public_address, ip_is_none(&found) ? "" : ip_format(&found, text)));
}

static void read_interfaces(struct floating *f, mono_ns now)
{
    struct ifaddrs *all;

    if (now < f->interfaces_until || getifaddrs(&all) < 0)
        return;
    if (f->interfaces != NULL)
        freeifaddrs(f->interfaces);
    f->interfaces = all;
    f->interfaces_until = now + NS_PER_S;
    find_public_address(f);
}

static void on_step(uv_timer_t *timer)
{
    struct floating *f = timer->data;
    bool has_leader = f->cfg.ctx != NULL && f->cfg.has_leader(f->cfg.ctx), has_changed = false;
    const mono_ns now = uv_hrtime();

    read_interfaces(f, now);
    for (struct entry **at = &f->entries, *e; (e = *at) != NULL;) {
        bool is_new = e->holding.epoch == 0;

        has_changed = (ip_is_none(&e->address) ? step_name : step_address)(f, e, has_leader, now) ||
                      is_new || !e->is_listed || has_changed;
        if (e->is_listed || (e->hook.child.pid != 0 && f->cfg.ctx != NULL)) {
            at = &e->next;
        } else {
            *at = e->next;
            process_child_forget(&e->hook.child);
            free(e);
        }
    }
    if (f->entries == NULL)
        (void)uv_timer_stop(timer); /* always 0 */
    if (has_changed && f->cfg.ctx != NULL)
        f->cfg.on_change(f->cfg.ctx);
}

/* Returns the entry for a floating address or DNS name, and creates it if needed. Comparing the
 * text is enough, because the managers store addresses and names in canonical form. */
static struct entry *find_or_add(struct floating *f, const char *text)
{
    struct entry *e = f->entries;

    while (e != NULL && strcmp(e->text, text) != 0)
        e = e->next;
    if (e == NULL && (e = malloc(sizeof(*e))) != NULL) {
        *e = (struct entry){ .next = f->entries, .socket = -1 };
        if (ip_parse(slice_of_str(text), &e->address) < 0)
            e->address = (struct ip_addr){ 0 };
        (void)snprintf(e->text, sizeof(e->text), "%s", text);
        f->entries = e;
    }
    return e;
}

void floating_command(struct floating *f, const struct floating_address_list *all)
{
    for (struct entry *e = f->entries; e != NULL; e = e->next)
        e->is_listed = e->wanted.is_assigned = false;
    for (size_t i = 0; i < all->count; i++) {
        const struct floating_address *a = &all->items[i];
        struct entry *e = find_or_add(f, a->address);

        if (e == NULL)
            /* Without an entry the node does not report on the address, so the managers do not
             * choose this node. */
            continue;
        e->is_listed = true;
        e->has_hook = a->has_hook;
        e->wanted = (struct holding_input){ .epoch = a->epoch,
                                            .is_assigned = id_equal(&a->node_id, &f->cfg.self),
                                            .is_new = a->is_new };
    }
    CHECK(uv_timer_start(&f->timer, on_step, 0, HOLDING_STEP_MS) == 0);
}

int floating_describe(const struct floating *f, struct floating_status_list *out)
{
    for (const struct entry *e = f == NULL ? NULL : f->entries; e != NULL; e = e->next) {
        struct floating_status *s;

        if (!e->is_listed || e->holding.epoch == 0)
            continue;
        s = LIST_ADD(out);
        if (s == NULL || str_set(&s->address, e->text) < 0 ||
            str_set(&s->obstacle, e->told.obstacle) < 0 || str_set(&s->rival, e->told.rival) < 0)
            return -ENOMEM;
        s->epoch = e->told.epoch;
        s->hook_fails = e->told.hook_fails;
    }
    return 0;
}

int floating_open(const struct floating_config *cfg, struct floating **out)
{
    struct floating *f = calloc(1, sizeof(*f));
    int rc = f == NULL ? -ENOMEM : netlink_open(&f->netlink);

    if (rc < 0) {
        free(f);
        return rc;
    }
    f->cfg = *cfg;
    CHECK(uv_timer_init(cfg->loop, &f->timer) == 0);
    f->timer.data = f;
    *out = f;
    return 0;
}

void floating_leave(struct floating *f)
{
    if (f == NULL)
        return;
    f->cfg.ctx = NULL;
    on_step(&f->timer);
    for (struct entry *e = f->entries; e != NULL; e = e->next)
        process_child_forget(&e->hook.child); /* the hook is not a child of the forked process */
}

static void on_closed(uv_handle_t *timer)
{
    free(timer->data);
}

void floating_close(struct floating *f)
{
    if (f == NULL)
        return;
    floating_command(f, &(struct floating_address_list){ 0 });
    floating_leave(f);
    if (f->interfaces != NULL)
        freeifaddrs(f->interfaces);
    netlink_close(f->netlink);
    uv_close((uv_handle_t *)&f->timer, on_closed);
}
