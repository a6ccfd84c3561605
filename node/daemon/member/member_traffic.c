/* node/daemon/member/member_traffic.c - Passes the frames of the dispatch channel between agents and
 * managers, and handles the events of this node's links to other nodes. */
#include <errno.h>
#include <stdio.h>

#include "base/err.h"
#include "base/log.h"
#include "node/daemon/member/member_impl.h"
#include "node/daemon/member/member_strain.h"
#include "node/worker/storage/copier.h"

#define FRAME_LEN_MAX (4 * MIB)

/* --- The agent's side of dispatch */

static void on_timer(uv_timer_t *timer)
{
    traffic_turn(timer->data);
}

static void set_timer(struct member *m)
{
    uint64_t now = uv_hrtime();

    if (!m->serving || m->finder.manager_count == 0 || m->finder.deadline == MONO_NEVER)
        return; /* traffic_turn() is called when that changes */
    (void)uv_timer_start(&m->timer, on_timer,
                         m->finder.deadline <= now ? 0 : (m->finder.deadline - now) / NS_PER_MS + 1,
                         0); /* fails only for a closing handle */
}

/* Starts a search for the managers when none has answered for a while, because they may have moved.
 * Ends the search once a manager answers. */
static void note_lost(struct member *m)
{
    mono_ns now = uv_hrtime();
    mono_ns strain = m->gossip == NULL ? 0 : gossip_strain(gossip_driver_core(m->gossip));
    bool was_searching = m->is_searching;

    if (m->finder.state == FINDER_SERVED)
        m->lost_since = 0;
    else if (m->lost_since == 0)
        m->lost_since = now;
    m->is_searching =
        m->lost_since != 0 && strain_allows_search(now - m->lost_since, strain, was_searching);
    if (m->is_searching != was_searching)
        member_set_contacts(m);
}

void traffic_turn(struct member *m)
{
    struct link_info link;

    if (m->state != MEMBER_ACTIVE && m->state != MEMBER_PENDING)
        return;
    if (m->links != NULL && m->finder.state == FINDER_ASKING &&
        link_get_info(m->links, &m->finder.target, &link) == 0)
        finder_measured(&m->finder, link.delay);
    if (m->serving && finder_turn(&m->finder, uv_hrtime()))
        agent_driver_connected(m->agent);
    else if (m->serving && m->finder.state == FINDER_IDLE)
        agent_driver_disconnected(m->agent);
    if (m->links != NULL && m->finder.state == FINDER_SERVED)
        links_set_hub(m->links, &m->finder.target);
    note_lost(m);
    set_timer(m);
}

static int send_frame(struct member *m, const struct id *to, const struct dispatch *frame)
{
    struct buf bytes;
    struct errmsg err = { "" };
    int rc;

    buf_init(&bytes, FRAME_LEN_MAX);
    rc = fields_encode(&dispatch_type, frame, &bytes, &err);
    if (rc == 0)
        rc = link_send(m->links, to, LINK_DISPATCH, buf_slice(&bytes));
    if (rc < 0)
        log_debug("dispatch", "cannot send a frame to %s: %s %s", to->text, err_text(rc), err.text);
    buf_deinit(&bytes);
    return rc;
}

void traffic_send(void *ctx, const struct dispatch *frame)
{
    struct member *m = ctx;

    if (!id_is_none(&m->finder.target) && send_frame(m, &m->finder.target, frame) < 0)
        finder_lost(&m->finder, &m->finder.target, uv_hrtime());
}

/* A node that misses a frame would stay behind unnoticed. So its link is closed: when it
 * reconnects, its HELLO has the version that it needs a difference to. */
void traffic_dispatch_to(void *ctx, const struct id *node, const struct dispatch *frame)
{
    struct member *m = ctx;

    if (send_frame(m, node, frame) < 0 && link_is_up(m->links, node))
        link_drop(m->links, node, ERR_FULL);
}

void traffic_dispatch_encoded(void *ctx, const struct id *node, struct rope *frame)
{
    struct member *m = ctx;
    int rc = link_send_rope(m->links, node, LINK_DISPATCH, frame);

    if (rc == 0)
        return;
    log_debug("dispatch", "cannot send a frame to %s: %s", node->text, err_text(rc));
    if (link_is_up(m->links, node))
        link_drop(m->links, node, ERR_FULL);
}

/* Passes on all that gossip knows when this manager has become the leader. */
static void report_all_reachable(struct member *m)
{
    struct gossip_member_info info;
    size_t cursor = 0;

    while (m->gossip != NULL && gossip_member_next(gossip_driver_core(m->gossip), &cursor, &info)) {
        if (info.status == GOSSIP_UNREACHABLE)
            traffic_report_reachable(m, &info.id, CONTROL_UNREACHABLE);
        else if (info.status == GOSSIP_LEFT)
            traffic_report_reachable(m, &info.id, CONTROL_LEFT);
        else
            traffic_report_reachable(m, &info.id, CONTROL_ALIVE);
    }
}

/* Agents that this manager served in an earlier term still wait for it: they need to send HELLO
 * again. */
static void redirect_agents_here(struct member *m)
{
    struct redirect r = { .leader = m->identity.cert.node };
    const struct dispatch frame = { .kind = DISPATCH_REDIRECT, .redirect = &r };
    struct store_iter it;

    STORE_EACH (&it, manager_store(m->manager), OBJECT_NODE, struct node, n)
        if (!id_equal(&n->id, &m->identity.cert.node) && link_is_up(m->links, &n->id))
            traffic_dispatch_to(m, &n->id, &frame);
}

void traffic_on_leader(void *ctx, const struct id *leader)
{
    struct member *m = ctx;

    if (leader == NULL)
        return;
    member_list_set_leader(&m->members, leader);
    finder_redirect(&m->finder, leader, uv_hrtime());
    traffic_turn(m);
    if (m->manager != NULL && manager_is_leader(m->manager)) {
        report_all_reachable(m);
        redirect_agents_here(m);
    }
}

void traffic_describe(struct member *m)
{
    if (m->serving && m->agent != NULL && m->finder.state != FINDER_IDLE)
        agent_driver_described(m->agent); /* else with the next HELLO */
}

/* An agent that takes this node for the leading manager would wait for an answer. */
static void redirect(struct member *m, const struct id *agent)
{
    struct redirect r = { .leader = finder_leader(&m->finder) };

    r.link_addrs = managers_address(m, &r.leader);
    traffic_dispatch_to(m, agent, &(struct dispatch){ .kind = DISPATCH_REDIRECT, .redirect = &r });
}

static void follow_redirect(struct member *m, const struct redirect *r)
{
    for (size_t i = r->link_addrs.count; i > 0; i--) /* the best one last: it is tried first */
        link_learn(m->links, &r->leader, r->link_addrs.items[i - 1]);
    if (!id_is_none(&r->leader)) {
        member_list_set_leader(&m->members, &r->leader);
        link_check(m->links, &r->leader);
    }
    finder_redirect(&m->finder, &r->leader, uv_hrtime());
}

/* Whether the frame's sender is the manager that this node follows, and still is a manager. */
static bool is_followed(const struct member *m, const struct link_peer *from)
{
    return from->role == ROLE_MANAGER && id_equal(&from->node, &m->finder.target);
}

/* It was demoted while this node was away, and may be its only way to the present managers. It gains
 * nothing by that: this node would still accept its former certificate. */
static bool is_still_listed(const struct member *m, const struct link_peer *from)
{
    enum node_role role = ROLE_MANAGER;

    return id_equal(&from->node, &m->finder.target) &&
           member_list_admit(&m->members, &from->node, &role) == 0 && role == ROLE_MANAGER;
}

/* From the manager that this node follows, or from a new leader itself. */
static void take_redirect(struct member *m, const struct link_peer *from, const struct redirect *r)
{
    bool is_new_leader = from->role == ROLE_MANAGER && id_equal(&from->node, &r->leader);

    if (is_new_leader || is_followed(m, from) || is_still_listed(m, from))
        follow_redirect(m, r);
    else if (id_equal(&from->node, &m->finder.target)) /* it was demoted */
        finder_lost(&m->finder, &from->node, uv_hrtime());
}

static void take_frame(struct member *m, const struct link_peer *from, const struct dispatch *frame)
{
    int rc = 0;

    switch (frame->kind) {
    case DISPATCH_HELLO:
    case DISPATCH_REPORT:
        if (m->manager != NULL && !m->closing_manager)
            rc = manager_dispatch_frame(m->manager, &from->node, frame);
        else
            redirect(m, &from->node);
        break;
    case DISPATCH_ASSIGN:
    case DISPATCH_ACK:
        if (m->agent == NULL || m->state == MEMBER_LEAVING || !is_followed(m, from))
            return;
        finder_served(&m->finder, &from->node);
        member_list_set_leader(&m->members, &from->node);
        if (m->manager != NULL && !m->closing_manager)
            manager_served_by(m->manager, &from->node);
        rc = agent_driver_frame(m->agent, frame);
        break;
    case DISPATCH_REDIRECT:
        if (frame->redirect == NULL)
            rc = ERR_MALFORMED;
        else
            take_redirect(m, from, frame->redirect);
        break;
    }
    if (rc < 0)
        link_drop(m->links, &from->node, rc);
    traffic_turn(m);
}

static void on_dispatch(void *ctx, const struct link_peer *from, UNUSED enum link_channel channel,
                        struct slice message)
{
    struct member *m = ctx;
    struct dispatch frame = { 0 };
    struct errmsg err;

    if (fields_decode(&dispatch_type, message, &frame, &err) < 0) {
        log_warn_limited(from->node.text, "dispatch",
                         "malformed frame from %s: %s; closing the link", from->node.text,
                         err.text);
        link_drop(m->links, &from->node, ERR_MALFORMED);
        return;
    }
    take_frame(m, from, &frame);
    fields_deinit(&dispatch_type, &frame);
}

/* --- Links */

void traffic_suspect(struct member *m, const struct id *id, bool suspect)
{
    if (m->services != NULL)
        overlay_services_suspect(m->services, id,
                                 suspect && !member_list_is_stopped(&m->members, id));
}

void traffic_report_reachable(struct member *m, const struct id *id, enum control_hearing what)
{
    traffic_suspect(m, id,
                    what != CONTROL_ALIVE); /* also while managers still list it as reachable */
    if (m->manager != NULL && !m->closing_manager &&
        (what != CONTROL_UNREACHABLE || !link_is_up(m->links, id)))
        manager_heard(m->manager, id, what);
    if (m->agent != NULL) /* it is closed before gossip */
        agent_driver_reachable(m->agent, id,
                               what == CONTROL_ALIVE || member_list_is_stopped(&m->members, id));
}

static bool gossip_says(const struct member *m, const struct id *id, enum gossip_status status)
{
    struct gossip_member_info info;

    return m->gossip != NULL && gossip_member_get(gossip_driver_core(m->gossip), id, &info) == 0 &&
           info.status == status;
}

static bool gossip_knows(const struct member *m, const struct id *id)
{
    struct gossip_member_info info;

    return m->gossip != NULL && gossip_member_get(gossip_driver_core(m->gossip), id, &info) == 0;
}

static void on_peer_up(void *ctx, const struct link_peer *peer)
{
    struct member *m = ctx;

    log_debug("link", "link to %s (%s) is up", peer->node.text, peer->address);
    if (m->gossip != NULL) {
        gossip_driver_trust(m->gossip, &peer->node, peer->identity_key);
        gossip_driver_link_alive(m->gossip, &peer->node);
    }
    if (m->manager != NULL && !m->closing_manager)
        manager_heard(m->manager, &peer->node, CONTROL_ALIVE);
}

static void on_peer_down(void *ctx, const struct link_peer *peer, int reason)
{
    struct member *m = ctx;

    /* Idle links close after a minute, and open again when they are needed. */
    LOG_AT(reason == ERR_CLOSED ? LOG_LEVEL_DEBUG : LOG_LEVEL_INFO, "link", NULL,
           "link to %s is down: %s", peer->node.text, err_text(reason));
    if (m->gossip != NULL)
        gossip_driver_link_lost(m->gossip, &peer->node);
    if (m->manager != NULL && !m->closing_manager)
        manager_link_down(m->manager, &peer->node);
    /* The live link overruled gossip until now. */
    if (gossip_says(m, &peer->node, GOSSIP_UNREACHABLE))
        traffic_report_reachable(m, &peer->node, CONTROL_UNREACHABLE);
    else if (gossip_says(m, &peer->node, GOSSIP_LEFT))
        traffic_report_reachable(m, &peer->node, CONTROL_LEFT);
    else if (!gossip_knows(m, &peer->node) && !link_is_up(m->links, &peer->node) &&
             m->manager != NULL && !m->closing_manager) /* only the link said that it is alive */
        manager_heard(m->manager, &peer->node, CONTROL_UNREACHABLE);
    finder_lost(&m->finder, &peer->node, uv_hrtime());
    traffic_turn(m);
}

static void on_refused(UNUSED void *ctx, const char *address, int reason, const char *what)
{
    log_warn_limited(address, "link", "refused a connection from %s: %s (%s)", address,
                     err_text(reason), what);
}

static void on_mirror(void *ctx, const struct id *copy, bool is_from_holder, int fd)
{
    const struct member *m = ctx;

    if (m->peer_server.copier != NULL)
        copier_pass_connection(m->peer_server.copier, copy, is_from_holder, fd);
}

int traffic_open_links(struct member *m)
{
    struct links_config cfg = {
        .identity = &m->identity,
        .events = { .ctx = m,
                    .admit = role_admit,
                    .on_peer_up = on_peer_up,
                    .on_peer_down = on_peer_down,
                    .on_enroll = enroll_on_request,
                    .on_refused = on_refused,
                    .on_mirror = on_mirror,
                    .on_datagram = paths_on_datagram,
                    .may_forward = paths_may_forward },
    };
    int rc = links_new(m->cfg.loop, &cfg, &m->links);

    if (rc < 0)
        return rc;
    rc = gossip_link_new(m->links, &m->gossip_link);
    if (rc < 0)
        return rc;
    links_handle(m->links, LINK_DISPATCH,
                 &(struct link_handler){ .ctx = m, .on_message = on_dispatch });
    rc = links_listen(m->links, m->listen);
    if (rc < 0)
        (void)snprintf(m->error, sizeof(m->error), "cannot listen on %s: %s", m->listen,
                       rc == -EADDRINUSE ? "address already in use; stop the other program, or "
                                           "choose another port with --listen-addr"
                                         : err_text(rc));
    return rc;
}

/* Gossip keeps trying to reach managers, even after long failures. */
static void add_contact(struct member *m, const struct peer *peer)
{
    struct gossip_contact contact = { .id = peer->id };
    size_t i = 0;

    if (str_is_empty(peer->gossip_addr) || gossip_addr_parse(peer->gossip_addr, &contact.addr) < 0)
        return;
    while (i < m->contact_count && !id_equal(&m->contacts[i].id, &peer->id))
        i++;
    if (i == ARRAY_LEN(m->contacts))
        return;
    m->contacts[i] = contact;
    m->contact_count = MAX(m->contact_count, i + 1);
    member_set_contacts(m);
}

/* If this node follows it, another manager must confirm first that it still leads. */
static void remove_manager(struct member *m, const struct id *node)
{
    managers_remove(m, node);
    if (id_equal(node, &m->finder.target)) {
        member_list_set_leader(&m->members, &(struct id){ "" });
        finder_lost(&m->finder, node, uv_hrtime());
        set_timer(m);
    }
    finder_remove(&m->finder, node);
}

static void remove_peer(struct member *m, const struct id *node)
{
    member_list_remove(&m->members, node);
    traffic_suspect(m, node, /*suspect=*/false);
    remove_manager(m, node);
    detour_end(m, node);
    link_forget(m->links, node);
    if (m->gossip != NULL)
        gossip_driver_forget(m->gossip, node);
}

static void set_link(struct member *m, const struct peer *peer)
{
    struct link_peer_hint hint = { .addresses = (const char *const *)peer->link_addrs.items,
                                   .address_count =
                                       MIN(peer->link_addrs.count, (size_t)LINK_ADDRESSES_MAX),
                                   .want = LINK_ON_DEMAND };
    int rc;

    if (peer->role == ROLE_MANAGER && m->manager != NULL)
        hint.want = LINK_WANTED; /* managers keep links to each other */
    rc = join_set_peer(m, &peer->id, hint);
    if (rc < 0)
        log_warn("link", "no usable address for node %s: %s", peer->id.text, err_text(rc));
    link_check(m->links, &peer->id); /* its role may have changed */
}

void traffic_on_peer(void *ctx, const struct peer *peer, bool gone)
{
    struct member *m = ctx;

    /* A node that leaves gives itself an empty assignment to stop its tasks: no peer was removed. */
    if (id_equal(&peer->id, &m->identity.cert.node) || m->state == MEMBER_LEAVING)
        return;
    images_peer(m->images, &peer->id, gone);
    if (gone) {
        remove_peer(m, &peer->id);
        return;
    }
    if (member_list_set(&m->members, peer) < 0)
        log_warn("member", "cannot admit node %s: out of memory", peer->id.text);
    if (peer->stopped != member_list_is_stopped(&m->members, &peer->id)) {
        member_list_set_stopped(&m->members, &peer->id, peer->stopped);
        if (m->agent != NULL)
            agent_driver_reachable(m->agent, &peer->id,
                                   peer->stopped || !gossip_says(m, &peer->id, GOSSIP_UNREACHABLE));
    }
    if (peer->role == ROLE_MANAGER) {
        managers_add(m, peer);
        finder_add(&m->finder, &peer->id);
        add_contact(m, peer);
    } else {
        remove_manager(m, &peer->id);
    }
    set_link(m, peer);
    if (m->gossip != NULL)
        gossip_driver_trust(m->gossip, &peer->id, peer->identity_key);
}
