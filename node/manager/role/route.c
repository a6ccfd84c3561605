/* node/manager/role/route.c - Sends and receives Raft's messages on the links between managers. Raft
 * identifies members by a number, links by the node's id: that id is the member's context in Raft's
 * configuration. Messages carry the sender's number, because a new manager gets messages of the
 * leader before it has the configuration. */
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/log.h"
#include "base/previous/previous.h"
#include "node/manager/plan/nodes.h"
#include "node/manager/role/manager_impl.h"

#define ROUTE_LEN 8 /* the sender's raft id before each raft message on a link */

const struct id *route_to(const struct manager *m, raft_node_id to)
{
    const struct raft_member *member = raft_conf_find(raft_driver_conf(m->raft), to);
    static struct id from_context;

    if (member != NULL &&
        id_parse(slice_of(member->context, member->context_len), &from_context) == 0)
        return &from_context;
    return map_get_u64(&m->routes, to);
}

/* All voters that it knows may have been replaced while it was away. Then only the leader that serves
 * its agent can tell it that Raft has removed it. */
static bool needs_refusal(const struct manager *m)
{
    const struct raft_conf *conf = raft_driver_conf(m->raft);

    if (!m->is_demoted || id_is_none(&m->served_by))
        return false;
    for (uint32_t i = 0; i < conf->member_count; i++)
        if ((conf->members[i].flags & (RAFT_VOTER | RAFT_VOTER_OLD)) != 0 &&
            slice_equal(slice_of(conf->members[i].context, conf->members[i].context_len),
                        id_slice(&m->served_by)))
            return false;
    return true;
}

/* A manager that has gone back to an earlier release would drop what it cannot read from the log's
 * entries. So it gets none of them, and no vote. */
static bool is_too_old(const struct manager *m, const struct id *node)
{
    return link_is_up(m->cfg.links, node) &&
           release_or_previous(link_release(m->cfg.links, node)) < cluster_version(m->store);
}

void route_send(void *ctx, raft_node_id to, struct slice bytes)
{
    struct manager *m = ctx;
    const struct id *node = m->raft == NULL ? NULL : route_to(m, to);
    struct buf framed;
    int rc;

    if (node == NULL || m->is_dismissed || is_too_old(m, node))
        return;
    buf_init(&framed, LINK_MESSAGE_LEN_MAX);
    rc = buf_append(&framed, &m->cfg.raft_id, ROUTE_LEN);
    if (rc == 0)
        rc = buf_append_slice(&framed, bytes);
    if (rc == 0 && needs_refusal(m))
        IGNORE(
            link_send(m->cfg.links, &m->served_by, LINK_RAFT, buf_slice(&framed))); /* repeated */
    if (rc == 0)
        rc = link_send(m->cfg.links, node, LINK_RAFT, buf_slice(&framed));
    if (rc < 0)
        log_debug("raft", "dropped a message to %s: %s", node->text, err_text(rc));
    buf_deinit(&framed);
}

mono_ns route_round_trip(void *ctx, raft_node_id to)
{
    struct manager *m = ctx;
    const struct id *node = m->raft == NULL || m->closing ? NULL : route_to(m, to);

    if (node == NULL)
        return 0;
    return MAX(
        link_delay(m->cfg.links, node),
        raft_lateness_delay(&m->lateness, node, store_count(m->store, OBJECT_NODE), uv_hrtime()));
}

static void learn_route(struct manager *m, raft_node_id raft_id, const struct id *node)
{
    struct id *known = map_get_u64(&m->routes, raft_id);

    if (known != NULL) {
        *known = *node;
        return;
    }
    known = malloc(sizeof(*known));
    if (known == NULL)
        return;
    *known = *node;
    if (map_set_u64(&m->routes, raft_id, known) < 0)
        free(known);
}

/* A member's number belongs to the node that raft's configuration has for it. Numbers that are not in
 * this manager's configuration may be newer than that, so their messages must pass. */
static bool is_of_sender(const struct manager *m, raft_node_id raft_id, const struct id *sender)
{
    const struct raft_member *member = raft_conf_find(raft_driver_conf(m->raft), raft_id);

    return member == NULL ||
           slice_equal(slice_of(member->context, member->context_len), id_slice(sender));
}

void route_on_message(void *ctx, const struct link_peer *from, UNUSED enum link_channel channel,
                      struct slice message)
{
    struct manager *m = ctx;
    raft_node_id raft_id;

    if (m->raft == NULL || message.len < ROUTE_LEN || is_too_old(m, &from->node))
        return;
    memcpy(&raft_id, message.ptr, ROUTE_LEN);
    if (!is_of_sender(m, raft_id, &from->node)) {
        log_warn_limited(from->node.text, "raft",
                         "dropped a message from node %s: it has another member's number",
                         from->node.text);
        return;
    }
    learn_route(m, raft_id, &from->node);
    if (id_equal(&from->node, &m->leader))
        raft_lateness_heard(&m->lateness, &from->node, uv_hrtime());
    if (raft_driver_receive(m->raft, raft_id,
                            slice_of(message.ptr + ROUTE_LEN, message.len - ROUTE_LEN)) < 0)
        log_warn_limited(from->node.text, "raft", "malformed message from %s", from->node.text);
}
