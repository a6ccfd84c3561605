/* node/daemon/backend.c - Implements the API's table of functions by calling this node's membership of the
 * cluster. It is an adapter without decisions of its own. */
#include "node/daemon/backend.h"

#include <stdio.h>

#include "base/err.h"
#include "node/daemon/member/leave/member_hand_over.h"
#include "node/daemon/member/member_grants.h"
#include "node/daemon/member/member_report.h"
#include "node/manager/allocator/claims.h"
#include "node/manager/role/manager.h"
#include "node/worker/agent/agent_driver.h"
#include "node/worker/local/local.h"
#include "node/worker/peer/task_exec.h"
#include "node/worker/peer/task_files.h"
#include "node/worker/peer/task_logs.h"
#include "node/worker/storage/copier.h"
#include "node/worker/task_api/task_api.h"

static void status(void *ctx, struct api_status *out)
{
    static const enum api_membership membership[] = {
        [MEMBER_NONE] = API_INACTIVE, [MEMBER_PENDING] = API_PENDING,
        [MEMBER_ACTIVE] = API_ACTIVE, [MEMBER_LEAVING] = API_PENDING,
        [MEMBER_LOCKED] = API_LOCKED, [MEMBER_ERROR] = API_ERROR,
    };
    const struct member *m = ctx;
    const struct manager *manager = member_manager(m);
    const struct id *leader = manager == NULL ? NULL : manager_leader(manager);
    struct store_iter it;

    out->membership = membership[member_state(m)];
    out->is_manager = manager != NULL;
    (void)snprintf(out->error, sizeof(out->error), "%s", member_error(m));
    (void)snprintf(out->addr, sizeof(out->addr), "%s", member_address(m));
    if (member_node_id(m) != NULL)
        out->node_id = *member_node_id(m);
    if (leader != NULL)
        out->leader = *leader;
    if (manager == NULL) {
        out->remote_count = member_remotes(m, out->remotes, API_REMOTES_MAX);
        return;
    }
    STORE_EACH (&it, manager_store(manager), OBJECT_NODE, struct node, n)
        if (n->spec.role == ROLE_MANAGER && n->description.link_addrs.count > 0 &&
            out->remote_count < API_REMOTES_MAX) {
            struct remote_manager *r = &out->remotes[out->remote_count++];

            r->node_id = n->id;
            (void)snprintf(r->addr, sizeof(r->addr), "%s", n->description.link_addrs.items[0]);
        }
}

static const struct node_description *description(void *ctx)
{
    return member_description(ctx);
}

static const struct task *local_task(void *ctx, const char *container)
{
    const struct agent_driver *agent = member_agent(ctx);

    return agent == NULL ? NULL : agent_driver_task(agent, container);
}

static const struct network *assigned_network(void *ctx, const struct id *network)
{
    const struct agent_driver *agent = member_agent(ctx);

    return agent == NULL ? NULL : agent_driver_network(agent, network);
}

static const struct store *store(void *ctx)
{
    const struct manager *manager = member_manager(ctx);

    return manager == NULL ? NULL : manager_store(manager);
}

static enum reachability reachability(void *ctx, const struct id *node)
{
    const struct manager *manager = member_manager(ctx);

    return manager == NULL ? REACHABILITY_UNKNOWN : manager_reachability(manager, node);
}

static void refuse_proposal(api_proposed done, void *owner)
{
    const struct errmsg why = { "This node is not a swarm manager." };

    done(owner, ERR_UNAVAILABLE, &why);
}

static void read_barrier(void *ctx, api_proposed done, void *owner)
{
    struct manager *manager = member_manager(ctx);

    if (manager == NULL)
        refuse_proposal(done, owner);
    else
        manager_read(manager, done, owner);
}

static void admit(void *ctx, struct admit *a, struct transaction *out, struct errmsg *err)
{
    manager_admit(member_manager(ctx), a, out, err);
}

static void propose(void *ctx, struct transaction *t, api_proposed done, void *owner)
{
    struct manager *manager = member_manager(ctx);

    if (manager == NULL) {
        fields_deinit(&transaction_type, t);
        refuse_proposal(done, owner);
    } else {
        manager_propose(manager, t, done, owner);
    }
}

static void init(void *ctx, const struct init_params *request, api_done done, void *owner)
{
    member_init(ctx, request, done, owner);
}

static void join(void *ctx, const struct join_params *request, api_done done, void *owner)
{
    member_join(ctx, request, done, owner);
}

static void leave(void *ctx, enum api_leave how, api_done done, void *owner)
{
    if (how == API_LEAVE_FORCED)
        member_leave(ctx, LEAVE_FORCED, done, owner);
    else
        member_leave_unless_needed(ctx, done, owner);
}

static void unlock(void *ctx, const char *key, api_done done, void *owner)
{
    member_unlock(ctx, key, done, owner);
}

static int draft_backup(void *ctx, struct backup_draft *out, struct errmsg *why)
{
    return member_draft_backup(ctx, out, why);
}

static void restore(void *ctx, struct backup *backup, const char *advertise, api_done done,
                    void *owner)
{
    member_restore(ctx, backup, advertise, done, owner);
}

static void *logs_open(void *ctx, const struct task *task, const struct logs_options *options,
                       const struct task_log_callbacks *callbacks)
{
    struct links *links = member_links(ctx);

    return links == NULL ? NULL : task_logs_open(links, task, options, callbacks);
}

static int exec_open(void *ctx, const struct task_command *exec,
                     const struct stream_callbacks *callbacks, void **out)
{
    struct links *links = member_links(ctx);
    struct task_exec *process = NULL;
    int rc = links == NULL ? ERR_UNAVAILABLE : task_exec_open(links, exec, callbacks, &process);

    *out = process;
    return rc;
}

static int task_files(void *ctx, const struct id *node, const struct id *container,
                      const struct files_call *call)
{
    struct links *links = member_links(ctx);

    if (links != NULL && call->kind >= FILES_LIST_POINTS && id_equal(node, member_node_id(ctx)))
        return copier_read_points(member_copier(ctx), container, call);
    return links == NULL ? ERR_UNAVAILABLE : task_files_call(links, node, container, call);
}

static int ask_volume(void *ctx, const struct id *node, const struct volume_question *question,
                      peer_answered done, void *owner)
{
    struct links *links = member_links(ctx);

    return links == NULL ? ERR_UNAVAILABLE
                         : peer_ask(links, node, PEER_VOLUME, question, done, owner, NULL);
}

static int ask_to_leave(void *ctx, const struct id *node, peer_answered done, void *owner)
{
    struct links *links = member_links(ctx);

    return links == NULL ? ERR_UNAVAILABLE
                         : peer_ask(links, node, PEER_LEAVE, NULL, done, owner, NULL);
}

static void fetch_image(void *ctx, const char *reference, const struct registry_auth *auth,
                        runtime_progress on_progress, api_done done, void *owner)
{
    member_fetch_image(ctx, reference, auth, on_progress, done, owner);
}

static void resolve_image(void *ctx, const char *reference, const char *present,
                          const struct registry_auth *auth, api_image_resolved done, void *owner)
{
    member_resolve_image(ctx, reference, present, auth, done, owner);
}

void backend_init(struct api_backend *out, struct member *m)
{
    *out = (struct api_backend){ .ctx = m,
                                 .status = status,
                                 .description = description,
                                 .local_task = local_task,
                                 .local_network = assigned_network,
                                 .find_grant = member_find_grant,
                                 .store = store,
                                 .reachability = reachability,
                                 .read = read_barrier,
                                 .admit = admit,
                                 .propose = propose,
                                 .report = member_report,
                                 .survey = member_survey,
                                 .init = init,
                                 .join = join,
                                 .leave = leave,
                                 .take_over = member_take_over,
                                 .unlock = unlock,
                                 .history = member_history,
                                 .readings = member_readings,
                                 .backlog = member_backlog,
                                 .draft_backup = draft_backup,
                                 .restore = restore,
                                 .logs_open = logs_open,
                                 .logs_ops = &task_logs_ops,
                                 .exec_open = exec_open,
                                 .exec_ops = &task_exec_ops,
                                 .task_files = task_files,
                                 .ask_volume = ask_volume,
                                 .ask_to_leave = ask_to_leave,
                                 .fetch_image = fetch_image,
                                 .share_image = member_share_image,
                                 .service_images = member_find_service_images,
                                 .volume_needs = member_find_volume_needs,
                                 .resolve_image = resolve_image };
}

static int open_networks(void *ctx, struct overlay **out_overlay,
                         struct overlay_services **out_services, struct errmsg *why)
{
    return member_networks(ctx, out_overlay, out_services, why);
}

static int attachable_network(void *ctx, const char *key, const struct network **out,
                              struct errmsg *why)
{
    *out = NULL;
    if (member_answers(ctx) == NULL)
        return errmsg_set(why, ERR_NOT_FOUND, "network %s not found", key);
    return store(ctx) == NULL ? 0 : claims_network(store(ctx), key, out, why);
}

static int claim(void *ctx, struct claim_list *claims)
{
    return member_claim(ctx, claims);
}

static const struct claim_list *answers(void *ctx)
{
    return member_answers(ctx);
}

void backend_init_local(struct local_config *out, struct member *m)
{
    out->ctx = m;
    out->open_networks = open_networks;
    out->attachable_network = attachable_network;
    out->claim = claim;
    out->answers = answers;
    out->assigned_network = assigned_network;
}

void backend_describe_cluster(const struct member *m, struct task_api_cluster *out)
{
    const struct manager *manager = member_manager(m);

    out->links = member_links(m);
    out->leader = member_leader(m);
    if (member_node_id(m) != NULL)
        out->self = *member_node_id(m);
    if (manager != NULL && manager_leader(manager) != NULL)
        out->store = manager_store(manager);
}
