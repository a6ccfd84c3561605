/* node/daemon/member/join/member_join.c - Joins a cluster: it requests a certificate with a token, then opens
 * the parts of the daemon that exist only in a cluster. */
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/log.h"
#include "node/daemon/member/member_impl.h"
#include "node/shared/identity/token.h"

#define JOIN_PATIENCE_NS (60 * NS_PER_S)

static int keep_grant(struct member *m, const struct enroll_grant *grant)
{
    int rc = 0;

    m->identity.cert = grant->cert;
    m->identity.trust = grant->trust;
    m->identity.is_member = true;
    m->file.data_port = grant->data_port;
    str_list_clear(&m->file.managers);
    str_list_clear(&m->file.manager_addrs);
    for (size_t i = 0; i < grant->manager_count && rc == 0; i++) {
        rc = str_list_append(&m->file.managers, grant->managers[i].node.text);
        if (rc == 0)
            rc = str_list_append(&m->file.manager_addrs, grant->managers[i].address);
    }
    return rc;
}

/* Behind NAT, a manager does not know the address at which others reach it. */
static int keep_entrance(struct member *m, const struct enroll_result *result)
{
    const struct enroll_grant *grant = result->grant;

    str_clear(&m->file.entrance_addr);
    m->file.entrance = result->manager;
    for (size_t i = 0; i < grant->manager_count; i++)
        if (strcmp(grant->managers[i].address, result->manager_reached) == 0)
            return 0;
    return str_set(&m->file.entrance_addr, result->manager_reached);
}

int join_set_peer(struct member *m, const struct id *node, struct link_peer_hint hint)
{
    const char *addresses[LINK_ADDRESSES_MAX] = { m->file.entrance_addr };

    if (!str_is_empty(m->file.entrance_addr) && id_equal(node, &m->file.entrance)) {
        hint.address_count = MIN(hint.address_count + 1, ARRAY_LEN(addresses));
        for (size_t i = 1; i < hint.address_count; i++)
            addresses[i] = hint.addresses[i - 1];
        hint.addresses = addresses;
    }
    return link_set_peer(m->links, node, &hint);
}

static void on_granted(void *ctx, const struct enroll_result *result)
{
    struct member *m = ctx;
    int rc;

    if (member_enroll_is_over(m))
        return;
    if (result->status < 0) {
        (void)snprintf(m->error, sizeof(m->error), "%s", result->why);
        member_abandon(m, result->status);
        return;
    }
    rc = keep_grant(m, result->grant);
    if (rc == 0)
        rc = keep_entrance(m, result);
    if (rc == 0)
        rc = member_resolve_addresses(m); /* the cluster's data port is known now */
    if (rc == 0)
        rc = member_save(m);
    if (rc == 0)
        rc = member_activate(m);
    if (rc < 0) {
        member_abandon(m, rc);
        return;
    }
    m->state = MEMBER_ACTIVE;
    log_info("member", "joined cluster %s as node %s", m->identity.cert.cluster.text,
             m->identity.cert.node.text);
    finder_redirect(&m->finder, &result->manager, uv_hrtime()); /* the others may be down */
    member_serve(m);
    if (result->grant->availability != (uint32_t)m->joins_as)
        member_finish(
            m, ERR_UNSUPPORTED,
            "This node joined, but is active: the manager's version ignores --availability. Set "
            "the availability with `shoal node update --availability`.");
    else if (m->joins_with_labels && !result->grant->has_labels)
        member_finish(m, ERR_UNSUPPORTED,
                      "This node joined, but has no labels: the manager's version ignores --label. "
                      "Set them with `shoal node update --label-add`.");
}

/* A recovery is the only other request that waits while the node is active. */
static bool is_joining(const struct member *m)
{
    return m->done != NULL && m->state == MEMBER_ACTIVE && !m->recovery.is_demoting &&
           !m->file.recovers;
}

void join_on_contact(struct member *m)
{
    const struct id *self = &m->identity.cert.node;
    const struct manager *manager = member_manager(m);

    if (!is_joining(m) || !m->has_record)
        return;
    if (m->identity.cert.role != ROLE_MANAGER ||
        (manager != NULL && manager_leader(manager) != NULL &&
         store_get(manager_store(manager), OBJECT_NODE, self) != NULL))
        member_finish(m, 0, str_or_empty(m->record.overlap));
}

static void fail_without_contact(struct member *m)
{
    const struct str_list *managers = &m->file.manager_addrs;
    char list[256] = "", why[512];
    size_t used = 0;

    for (size_t i = 0; i < managers->count && used < sizeof(list); i++)
        used += (size_t)snprintf(list + used, sizeof(list) - used, "%s%s", i == 0 ? "" : ", ",
                                 managers->items[i]);
    (void)snprintf(why, sizeof(why),
                   "This node joined, but is not ready: the leading manager does not answer at its "
                   "advertised address (managers: %s, TCP). Open that port, or let the manager "
                   "advertise an address that this node can reach. This node keeps trying.",
                   list);
    member_finish(m, ERR_TIMEOUT, why);
}

void join_is_late(struct member *m)
{
    if (is_joining(m) && !m->has_record)
        fail_without_contact(m);
    else if (is_joining(m))
        member_finish(m, ERR_TIMEOUT,
                      "This node joined and is being promoted to manager in the background. Check "
                      "progress with `shoal info`.");
}

static int start_join(struct member *m, const struct join_params *join)
{
    struct node_description description;
    struct join_token token;
    struct buf bytes, labels;
    int rc = token_parse(slice_of_str(join->token), &token);

    if (rc < 0) {
        (void)snprintf(m->error, sizeof(m->error),
                       "invalid join token: it must begin with SHTKN-1-; `shoal token` on a "
                       "manager prints it");
        return ERR_INVALID;
    }
    buf_init(&bytes, ENROLL_DESCRIPTION_LEN_MAX);
    buf_init(&labels, ENROLL_LABELS_LEN_MAX);
    if (join->labels.count > 0)
        rc = fields_encode(&node_spec_type, &(struct node_spec){ .labels = join->labels }, &labels,
                           NULL);
    if (rc == ERR_TOO_LARGE)
        (void)snprintf(m->error, sizeof(m->error),
                       "the labels exceed %d bytes; add the others later with `shoal node update`",
                       ENROLL_LABELS_LEN_MAX);
    if (rc == 0)
        rc = member_describe(m, &description);
    if (rc == 0) {
        rc = fields_encode(&node_description_type, &description, &bytes, NULL);
        fields_deinit(&node_description_type, &description);
    }
    if (rc == 0)
        rc = enroll_start(m->cfg.loop,
                          &(struct enroll_config){ .kind = ENROLL_JOIN,
                                                   .addresses = join->remotes,
                                                   .address_count = join->remote_count,
                                                   .identity = &m->identity,
                                                   .token = &token,
                                                   .availability = join->availability,
                                                   .labels = buf_slice(&labels),
                                                   .patience = JOIN_PATIENCE_NS,
                                                   .description = buf_slice(&bytes) },
                          on_granted, m, &m->enroll);
    buf_deinit(&bytes);
    buf_deinit(&labels);
    sodium_memzero(&token, sizeof(token));
    return rc;
}

void member_join(struct member *m, const struct join_params *join, member_done done, void *owner)
{
    int rc;

    if (member_begin(m, done, owner) < 0)
        return;
    m->file.raft_id = 0;
    m->joins_as = join->availability;
    m->joins_with_labels = join->labels.count > 0;
    rc = member_set_addresses(m, &(struct member_address_request){ .advertise = join->advertise,
                                                                   .listen = join->listen,
                                                                   .data_addr = join->data_addr });
    if (rc == 0)
        rc = member_make_keys_to_join(m, join->token);
    if (rc == 0)
        rc = member_read_data_key(m);
    if (rc == 0)
        rc = start_join(m, join);
    if (rc < 0)
        member_abandon(m, rc);
}
