/* node/daemon/member/member.c - Sets up this node's membership at the start of the program, whether or not
 * the node is in a cluster already, and has the functions that read it. A node becomes a member in
 * member_init.c or member_join.c, and leaves in member_leave.c. */
#include "node/daemon/member/member.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/err.h"
#include "base/log.h"
#include "node/daemon/member/member_impl.h"
#include "node/daemon/member/migrate/migrate.h"
#include "node/worker/host/memory.h"
#include "node/worker/peer/images/images.h"
#include "node/worker/peer/one_off_process.h"
#include "node/worker/storage/copier.h"
#include "node/worker/task_tokens/task_tokens.h"

void member_serve(struct member *m)
{
    m->serving = true;
    (void)problems_describe(m); /* the first HELLO follows */
    volumes_open(m);
    own_images_open(m);
    leases_start_agent(m);
    m->finder.deadline = 0;
    traffic_turn(m);
    cert_check_renewal(m);
    takeover_resume(m);
}

/* --- Start of the program */

int member_new(const struct member_config *cfg, struct member **out)
{
    struct member *m = calloc(1, sizeof(*m));
    int rc;

    if (m == NULL)
        return -ENOMEM;
    m->cfg = *cfg;
    finder_init(&m->finder);
    member_list_init(&m->members);
    CHECK(uv_timer_init(cfg->loop, &m->timer) == 0); /* cannot fail */
    CHECK(uv_timer_init(cfg->loop, &m->renew_timer) == 0);
    CHECK(uv_timer_init(cfg->loop, &m->settle_timer) == 0);
    CHECK(uv_timer_init(cfg->loop, &m->departure.timer) == 0);
    CHECK(uv_timer_init(cfg->loop, &m->recovery.timer) == 0);
    CHECK(uv_timer_init(cfg->loop, &m->takeover.timer) == 0);
    m->timer.data = m;
    m->takeover.timer.data = m;
    m->recovery.timer.data = m;
    m->departure.timer.data = m;
    m->renew_timer.data = m;
    m->settle_timer.data = m;
    takeover_read(m);
    rc = member_read_identity(m);
    if (rc == 0 && m->identity.is_member)
        rc = member_read_file(m);
    if (rc == 0 && m->identity.is_member)
        rc = member_read_data_key(m);
    if (rc == ERR_LOCKED) {
        m->state = MEMBER_LOCKED;
        lock_finish(m);
        log_warn("member", "locked: run `shoal unlock` and enter the unlock key");
    } else if (rc < 0) {
        m->state = MEMBER_ERROR;
        (void)snprintf(m->error, sizeof(m->error),
                       "%s: cannot read this node's cluster identity: %s", cfg->options->state_dir,
                       err_text(rc));
    }
    *out = m;
    return 0;
}

static void adopt(void *owner, const struct container_info *info)
{
    struct member *m = owner;

    agent_driver_container_found(m->agent, info);
}

void member_start(struct member *m)
{
    int rc;

    m->is_runtime_ready = true;
    if (m->state == MEMBER_NONE && !m->identity.is_member && m->overlay != NULL)
        overlay_settle(m->overlay); /* no agent will */
    if (m->state == MEMBER_NONE && !m->identity.is_member)
        takeover_resume(m);
    if (m->state == MEMBER_ERROR || m->state == MEMBER_LOCKED || !m->identity.is_member)
        return;
    rc = migrate_store(m);
    if (rc == 0)
        rc = member_resolve_addresses(m);
    if (rc == 0)
        rc = member_activate(m);
    if (rc == 0 && m->file.raft_id != 0)
        rc = damage_start_manager(m);
    if (rc < 0) {
        m->state = MEMBER_ERROR;
        log_error("member", "%s", m->error);
        m->cfg.on_failed(m->cfg.ctx, m->error);
        return;
    }
    m->state = MEMBER_ACTIVE;
    lock_follow(m);
    runtime_container_list(m->cfg.runtime, adopt, m);
    member_serve(m);
}

void member_fetch_image(struct member *m, const char *reference, const struct registry_auth *auth,
                        runtime_progress on_progress, member_done done, void *owner)
{
    if (m->images == NULL)
        done(owner, ERR_UNAVAILABLE, "this node is in no cluster");
    else
        images_fetch(m->images, reference, auth, on_progress, done, owner);
}

void member_resolve_image(struct member *m, const char *reference, const char *present,
                          const struct registry_auth *auth, member_image_resolved done, void *owner)
{
    if (m->images == NULL)
        done(owner, ERR_UNAVAILABLE, "this node is in no cluster", NULL);
    else
        images_resolve(m->images, reference, present, auth, done, owner);
}

struct id member_leader(const struct member *m)
{
    return finder_leader(&m->finder);
}

void member_container(struct member *m, enum container_event_kind kind,
                      const struct container_info *info)
{
    one_off_processes_on_container(&m->peer_server, kind, info);
    if (m->serving)
        agent_driver_container_event(m->agent, kind, info);
    if (info->event_volumes != NULL && info->event_volumes->count > 0)
        volumes_changed(m);
    fence_on_container(m, info);
}

void member_find_image_keeper(struct member *m, const char *reference, bool wants_source,
                              member_keeper_found done, void *owner)
{
    if (m->images == NULL || m->is_closing)
        done(owner, ERR_UNAVAILABLE, IMAGE_LOCAL);
    else
        images_find_keeper(m->images, reference, wants_source, done, owner);
}

void member_set_disk(struct member *m, bool is_full, uint64_t room)
{
    m->problems.disk_room = MAX(room, 1); /* 0 would mean "unknown" */
    m->problems.is_disk_full = is_full;
}

void member_tick(struct member *m)
{
    if (m->state != MEMBER_ACTIVE)
        return;
    if (m->gossip == NULL && m->has_record && !m->is_closing) /* its start has failed */
        member_open_gossip(m, &m->record);
    if (m->manager == NULL && !m->closing_manager && m->file.raft_id != 0 &&
        m->file.raft_id == m->record.raft_id) /* its promotion has failed */
        role_follow(m);
    lock_follow(m);
    paths_tick(m);
    if (m->serving)
        task_tokens_tick(m->tokens);
    IGNORE(process_child_poll(&m->guard, &(struct errmsg){})); /* it exits after the last lease */
    problems_tick(m);
    volumes_tick(m);
    observed_tick(m);
    fence_tick(m);
    own_images_turn(m);
    restore_call_workers(m);
    hand_over_tick(m);
    if (++m->active_ticks == 2) /* everything has been opened by now */
        memory_drop_start_pages();
}

void member_shut_down(struct member *m)
{
    /* Also if nothing was drained: else its goodbye starts a failover before the last flush. */
    if (m->peer_server.copier != NULL && copier_holds_mirrored(m->peer_server.copier)) {
        m->description.is_departing = true;
        traffic_describe(m);
    }
    if (m->agent != NULL)
        agent_driver_shut_down(m->agent);
}

bool member_announce_stop(struct member *m, void (*done)(void *ctx), void *ctx)
{
    if (m->state != MEMBER_ACTIVE || !m->serving || m->finder.state == FINDER_IDLE)
        return false;
    if (m->manager != NULL && !m->closing_manager)
        manager_retire(m->manager);
    m->description.stopped = true;
    m->on_announced = done;
    m->announced_ctx = ctx;
    traffic_describe(m);
    return true;
}

/* --- One init, join or leave at a time */

int member_begin(struct member *m, member_done done, void *owner)
{
    static const char joining[] = "This node is already joining a swarm.";
    static const char leaving[] = "This node is leaving a swarm: try again when it has left.";
    static const char broken[] =
        "This node cannot read its cluster identity. Unless the node has the last copy of the "
        "cluster's state, use \"docker swarm leave --force\" to delete the identity and the state.";
    static const char locked[] =
        "Swarm is encrypted and needs to be unlocked before it can be used. Please use \"docker "
        "swarm unlock\" to unlock it.";
    static const char active[] = "This node is already part of a swarm. Use \"docker swarm leave\" "
                                 "to leave this swarm and join another one.";

    if (m->state != MEMBER_NONE) {
        done(owner, ERR_EXISTS,
             m->state == MEMBER_PENDING   ? joining
             : m->state == MEMBER_LEAVING ? leaving
             : m->state == MEMBER_LOCKED  ? locked
             : m->state == MEMBER_ERROR   ? broken
                                          : active);
        return ERR_EXISTS;
    }
    m->state = MEMBER_PENDING;
    m->error[0] = '\0';
    member_remove_dir(m, "raft"); /* of an init that was interrupted */
    member_remove_dir(m, "store");
    member_remove_dir(m, "agent");
    member_remove_dir(m,
                      "member"); /* with the data key, which copies of this machine would share */
    m->done = done;
    m->done_owner = owner;
    return 0;
}

void member_finish(struct member *m, int err, const char *why)
{
    member_done done = m->done;

    m->done = NULL;
    if (done != NULL)
        done(m->done_owner, err, why);
}

/* --- Reading */

enum member_state member_state(const struct member *m)
{
    return m->state;
}

const char *member_error(const struct member *m)
{
    return m->error;
}

const struct id *member_node_id(const struct member *m)
{
    return m->state == MEMBER_ACTIVE ? &m->identity.cert.node : NULL;
}

const char *member_address(const struct member *m)
{
    return m->state == MEMBER_ACTIVE ? str_or_empty(m->file.advertise) : "";
}

struct manager *member_manager(const struct member *m)
{
    return m->closing_manager || m->state != MEMBER_ACTIVE ? NULL : m->manager;
}

uint64_t member_raft_id_in(const struct member *m, const struct store *s)
{
    const struct node *n = store_node(s, &m->identity.cert.node);

    return n == NULL || n->manager == NULL ? 0 : n->manager->raft_id;
}

struct links *member_links(const struct member *m)
{
    return m->links;
}

struct copier *member_copier(const struct member *m)
{
    return m->peer_server.copier;
}

struct agent_driver *member_agent(const struct member *m)
{
    return m->agent;
}

const struct node_description *member_description(const struct member *m)
{
    return &m->description;
}

size_t member_remotes(const struct member *m, struct remote_manager *out, size_t max)
{
    size_t count = 0;

    for (size_t i = 0; i < m->file.managers.count && i < m->file.manager_addrs.count && count < max;
         i++) {
        if (id_parse(slice_of_str(m->file.managers.items[i]), &out[count].node_id) < 0)
            continue;
        (void)snprintf(out[count].addr, sizeof(out[count].addr), "%s",
                       m->file.manager_addrs.items[i]);
        count++;
    }
    return count;
}
