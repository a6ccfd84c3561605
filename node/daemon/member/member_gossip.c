/* node/daemon/member/member_gossip.c - Configures this node's gossip with its keys, certificate and boot
 * epoch, and acts on gossip's notices about other nodes. */
#include <sodium.h>
#include <string.h>

#include "base/err.h"
#include "base/log.h"
#include "base/sys/clock.h"
#include "node/daemon/member/member_impl.h"
#include "node/daemon/member/member_strain.h"

#define DUPLICATE_SHOWN_NS (180 * NS_PER_S) /* gossip repeats its notice before that */

/* A node that is not in the assignment yet has its certificate in its metadata. If only the
 * assignment can admit it, gossip gets no answer, and so keeps its record until then. */
static void judge_candidate(struct member *m, const struct gossip_notice *notice)
{
    enum node_role role = ROLE_WORKER;
    struct cert cert;
    int rc = ERR_MALFORMED;

    if (cert_decode(notice->meta, &cert) == 0 && id_equal(&cert.node, &notice->id))
        rc = role_admit(m, &cert, &role);
    if (rc == ERR_UNAVAILABLE)
        return;
    if (rc == 0 && cert_check(&cert, &m->identity.trust, clock_wall(), 0) == 0)
        gossip_driver_trust(m->gossip, &notice->id, cert.identity_key);
    else
        gossip_driver_forget(m->gossip, &notice->id);
}

/* Gossip knows a node's new address before the managers do, and when they have moved themselves. */
static void learn_address(struct member *m, const struct gossip_notice *notice)
{
    char text[GOSSIP_ADDR_TEXT_LEN];

    gossip_addr_format(&notice->addr, text);
    link_learn_host(m->links, &notice->id, text);
}

/* All nodes on this node's network; false if it is on none with its address. */
static bool add_neighbours(const struct member *m, struct gossip_contact *out)
{
    char address[HOST_ADDRESS_LEN], text[HOST_ADDRESS_LEN];

    if (host_address_broadcast(m->file.advertise, address) < 0) {
        log_warn("member",
                 "no manager answers, and no interface has this node's address %s: if the machine "
                 "has moved, set advertise in /etc/shoal/daemon.conf and restart the daemon",
                 m->file.advertise);
        return false;
    }
    host_address_with_port(address, m->cfg.options->gossip, GOSSIP_PORT, text);
    log_info("gossip", "no manager answers; looking for other nodes at %s", text);
    *out = (struct gossip_contact){ .id = { "" } };
    return gossip_addr_parse(text, &out->addr) == 0;
}

void member_set_contacts(struct member *m)
{
    struct gossip_contact contacts[ARRAY_LEN(m->contacts) + 1];
    size_t count = m->contact_count;

    if (m->gossip == NULL)
        return;
    memcpy(contacts, m->contacts, count * sizeof(contacts[0]));
    for (size_t i = 0; i < count; i++)
        detour_begin(m, &contacts[i].id, &contacts[i].addr);
    if (m->is_searching && add_neighbours(m, &contacts[count]))
        count++;
    gossip_driver_contacts(m->gossip, contacts, count);
}

static bool is_starved(const struct member *m)
{
    return m->gossip != NULL && gossip_is_starved(gossip_driver_core(m->gossip));
}

static void on_notice(void *ctx, const struct gossip_notice *notice)
{
    struct member *m = ctx;

    if (strain_allows_detour(notice, m->members.rows.count, is_starved(m)))
        detour_begin(m, &notice->id, &notice->addr);
    switch (notice->kind) {
    case GOSSIP_NOTICE_JOINED:
        learn_address(m, notice);
        if (notice->status == GOSSIP_ALIVE)
            traffic_report_reachable(m, &notice->id, CONTROL_ALIVE);
        break;
    case GOSSIP_NOTICE_ALIVE:
        log_info("gossip", "node %s is alive", notice->id.text);
        learn_address(m, notice);
        traffic_report_reachable(m, &notice->id, CONTROL_ALIVE);
        break;
    case GOSSIP_NOTICE_UNREACHABLE:
        log_warn("gossip", "node %s is unreachable", notice->id.text);
        traffic_report_reachable(m, &notice->id, CONTROL_UNREACHABLE);
        break;
    case GOSSIP_NOTICE_LEFT:
        log_info("gossip", "node %s has left", notice->id.text);
        traffic_report_reachable(m, &notice->id, CONTROL_LEFT);
        break;
    case GOSSIP_NOTICE_CANDIDATE:
        judge_candidate(m, notice);
        break;
    case GOSSIP_NOTICE_EPOCH:
        m->file.boot_epoch = notice->incarnation.epoch;
        saver_request(m, SAVE_FILE);
        break;
    case GOSSIP_NOTICE_CONFLICT:
        gossip_addr_format(&notice->addr, m->duplicate);
        m->duplicate_at = uv_hrtime();
        m->problems.duplicate_until = uv_hrtime() + DUPLICATE_SHOWN_NS;
        log_error("gossip", "another daemon runs with this node's identity: one of the two daemons "
                            "must leave the cluster and join it again");
        break;
    case GOSSIP_NOTICE_ADDR:
        learn_address(m, notice);
        break;
    case GOSSIP_NOTICE_SUSPECT:
        traffic_suspect(m, &notice->id, /*suspect=*/true);
        break;
    case GOSSIP_NOTICE_META:
    case GOSSIP_NOTICE_DONE:
        break;
    }
}

static void on_strain(void *ctx, mono_ns strain)
{
    const struct member *m = ctx;

    links_set_strain(m->links, strain);
    if (m->manager != NULL && !m->closing_manager && is_starved(m))
        manager_starved(m->manager);
}

/* A new epoch must be on disk before it is used. */
static int next_boot_epoch(struct member *m)
{
    m->file.boot_epoch++;
    return member_save_file(m);
}

static size_t copy_keys(const struct cluster_record *record, struct gossip_key *out)
{
    size_t count = 0;

    for (size_t i = 0; i < record->gossip_keys.count && count < GOSSIP_KEYS_MAX; i++) {
        const struct gossip_secret *secret = &record->gossip_keys.items[i];

        if (secret->key.len != GOSSIP_KEY_LEN)
            continue;
        out[count].epoch = (uint32_t)secret->epoch;
        memcpy(out[count].bytes, secret->key.ptr, GOSSIP_KEY_LEN);
        count++;
    }
    return count;
}

/* Secret: the caller wipes *core. */
static int fill_config(struct member *m, const struct cluster_record *record,
                       struct gossip_config *core, struct buf *meta)
{
    int rc;

    gossip_config_init(core);
    core->id = m->identity.cert.node;
    core->cluster = m->identity.cert.cluster;
    memcpy(core->secret_key, m->identity.keys.identity_seed, CLUSTER_KEY_LEN);
    memcpy(core->secret_key + CLUSTER_KEY_LEN, m->identity.keys.identity_key, CLUSTER_KEY_LEN);
    core->key_count = copy_keys(record, core->keys);
    rc = gossip_addr_parse(m->description.gossip_addr, &core->addr);
    if (rc == 0)
        rc = cert_encode(&m->identity.cert, meta);
    if (rc < 0)
        return rc;
    core->meta = buf_slice(meta);
    rc = next_boot_epoch(m);
    core->boot_epoch = m->file.boot_epoch;
    return core->key_count == 0 ? ERR_INVALID : rc;
}

void member_show_cert(struct member *m)
{
    struct buf meta;

    if (m->gossip == NULL)
        return;
    buf_init(&meta, CERT_LEN_MAX);
    if (cert_encode(&m->identity.cert, &meta) == 0)
        gossip_driver_meta(m->gossip, buf_slice(&meta));
    buf_deinit(&meta);
}

/* Managers rotate the keys when all nodes have reported the next one. */
static void tell_keys(struct member *m, const struct cluster_record *record)
{
    struct node_description *d = &m->description;
    uint64_t first = 0, newest = 0;

    for (size_t i = 0; i < record->gossip_keys.count; i++) {
        first = i == 0 ? record->gossip_keys.items[i].epoch : first;
        newest = MAX(newest, record->gossip_keys.items[i].epoch);
    }
    if (d->gossip_key == first && d->gossip_key_newest == newest &&
        m->gossip_key_count == record->gossip_keys.count)
        return;
    m->gossip_key_count = record->gossip_keys.count;
    d->gossip_key = first;
    d->gossip_key_newest = newest;
    log_info("gossip", "gossip encryption key %llu in use (%s)", (unsigned long long)first,
             record->gossip_keys.count == 1 ? "only key"
             : newest > first               ? "will be replaced"
                                            : "new key");
    traffic_describe(m);
}

void member_open_gossip(struct member *m, const struct cluster_record *record)
{
    struct gossip_driver_config cfg = {
        .loop = m->cfg.loop,
        .bind = m->cfg.options->gossip,
        .transport = gossip_link_transport(m->gossip_link),
        .ctx = m,
        .on_notice = on_notice,
        .also_send = detour_send,
        .on_strain = on_strain,
    };
    struct gossip_key keys[GOSSIP_KEYS_MAX];
    char both_families[HOST_ADDRESS_LEN];
    struct gossip_config core;
    struct buf meta;
    int rc;

    if (m->gossip != NULL) {
        gossip_driver_keys(m->gossip, keys, copy_keys(record, keys));
        sodium_memzero(keys, sizeof(keys));
        tell_keys(m, record);
        return;
    }
    buf_init(&meta, CERT_LEN_MAX);
    rc = fill_config(m, record, &core, &meta);
    cfg.core = &core;
    if (strchr(m->file.advertise, ':') != NULL && strncmp(cfg.bind, "0.0.0.0:", 8) == 0) {
        host_address_with_port("::", cfg.bind, GOSSIP_PORT, both_families);
        cfg.bind = both_families;
    }
    if (rc == 0)
        rc = gossip_driver_open(&cfg, &m->gossip);
    sodium_memzero(&core, sizeof(core));
    buf_deinit(&meta);
    if (rc < 0) {
        if (rc != m->gossip_error)
            log_error("gossip", "cannot start on %s: %s; trying again", m->cfg.options->gossip,
                      err_text(rc));
        m->gossip_error = rc;
        return;
    }
    if (m->gossip_error != 0)
        log_info("gossip", "started on %s", m->cfg.options->gossip);
    m->gossip_error = 0;
    tell_keys(m, record);
    gossip_link_attach(m->gossip_link, m->gossip);
    member_set_contacts(m);
}
