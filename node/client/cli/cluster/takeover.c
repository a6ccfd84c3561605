/* Makes the requests that let the survivor of a two-machine cluster continue alone.
 *
 * If the survivor is a manager, it makes itself the only manager, removes the other node, and fails
 * that node's volumes over to itself.
 *
 * If the survivor is a worker, it leaves the cluster and creates a new one. The node converts its
 * copies of the old volumes to local volumes with new names. The client then restores the original
 * names, as `shoal volume adopt` does.
 *
 * Each step is chosen from the current state, so a second run finishes an interrupted one.
 *
 * The lost machine may return. It must not write to its copy of a mirrored volume, or the two
 * copies would diverge. The safeguard depends on the lost machine's role:
 *   - If it was a worker or one of two managers, it has no quorum.
 *   - If it was the only manager, it waits to hear from its worker after a boot. See
 *     node/manager/control/plan/two_machines.h. */
#include "node/client/cli/cluster/takeover.h"

#include <stdio.h>
#include <string.h>

#include "base/sys/clock.h"
#include "node/client/cli/client/answers.h"
#include "node/client/cli/client/operation_wait.h"
#include "node/client/cli/output/printable.h"
#include "node/client/cli/prompt.h"
#include "node/shared/object/deletion.h"

/* How long to wait for the lost manager's demotion, or for this node to report the state of a
 * mirror. After this time, the takeover tries its next step anyway. */
#define REPORT_WAIT_NS (30 * NS_PER_S)

struct takeover {
    struct invocation *in;
    const json_t *info; /* this node's info, from before any change */
    const char *volume; /* the volume that is being waited for */
    mono_ns deadline;
    json_t *seen; /* the answer to the last poll; owned */
};

static int refuse(const char *why)
{
    (void)fprintf(stderr, "shoal: recover: %s\n", why);
    return EXIT_ERROR;
}

static int await(struct takeover *t, int (*look)(struct waiter *w))
{
    t->deadline = mono_after(clock_mono(), REPORT_WAIT_NS);
    return wait_without_id(&(struct waiter){ .client = t->in->client, .look = look, .ctx = t });
}

/* Stores `answer` in t->seen, which then owns it. Returns false if it is NULL. */
static bool see(struct takeover *t, json_t *answer)
{
    json_decref(t->seen);
    t->seen = answer;
    return answer != NULL;
}

/* --- The cluster */

static bool has_finding(const json_t *health, const char *code)
{
    EACH_ITEM (f, at(health, "Findings"))
        if (text_is(f.value, "Code", code))
            return true;
    return false;
}

/* Checks that the other machine is lost. The cluster's health report must list the problem `code`,
 * such as "node_down". The report must also show no rejected connections between the machines,
 * because those mean that the other machine is still running. */
static int check_lost(struct invocation *in, const char *code)
{
    json_auto_t *health = get_json(in, "/health/cluster");

    if (health == NULL)
        return EXIT_ERROR;
    EACH_ITEM (probe, at(health, "NodeReports"))
        if (json_array_size(at(probe.value, "Report.RefusedLinks")) > 0 ||
            json_is_true(at(probe.value, "Report.RefusedByManagers")))
            return refuse("cannot take over: the other machine is still running. One of the two "
                          "machines rejects the other's connections, which can mean that the other "
                          "machine has already taken over. Run `shoal doctor` for details");
    return has_finding(health, code)
               ? EXIT_OK
               : refuse("cannot take over: the other machine is not reported as down. To move "
                        "tasks and volumes off a machine that is still running, use `shoal node "
                        "update --availability drain NODE`");
}

static bool is_other(const struct takeover *t, const json_t *node)
{
    return !text_is(node, "ID", text_at(t->info, "Swarm.NodeID"));
}

static bool confirm(const struct takeover *t, const char *effect)
{
    printable_printf(stdout,
                     "This machine (%s) will treat the other machine as permanently lost, and "
                     "continue alone with its own copies of the volumes.\n",
                     text_at(t->info, "Name"));
    (void)puts(effect);
    (void)puts("Data that only the other machine has will be missing.\n"
               "Make sure that the other machine is switched off: if it is only disconnected, it "
               "may still accept writes.\n");
    return prompt_confirm(t->in, "Take over?");
}

static int remove_other(const struct takeover *t)
{
    json_auto_t *nodes = get_json(t->in, "/nodes");

    EACH_ITEM (n, nodes) {
        if (!is_other(t, n.value))
            continue;
        if (exit_of(call(t->in, "DELETE", NULL, NULL, "/nodes/%s?force=1",
                         text_at(n.value, "ID"))) != EXIT_OK)
            return EXIT_ERROR;
        printable_printf(stdout, "node %s is removed\n", text_at(n.value, "Description.Hostname"));
    }
    return nodes == NULL ? EXIT_ERROR : EXIT_OK;
}

/* Sets this node's availability to active, because a drained or paused node cannot take over
 * volumes. */
static int activate(const struct takeover *t)
{
    const char *id = text_at(t->info, "Swarm.NodeID");
    json_auto_t *node = get_json(t->in, "/nodes/%s", id);
    json_t *spec = json_object_get(node, "Spec");

    if (text_is(spec, "Availability", "active"))
        return EXIT_OK;
    if (json_object_set_new(spec, "Availability", json_string("active")) < 0 ||
        exit_of(call(t->in, "POST", spec, NULL, "/nodes/%s/update?version=%lld", id,
                     (long long)number_at(node, "Version.Index"))) != EXIT_OK)
        return EXIT_ERROR;
    (void)puts("this node's availability is now set to active");
    return EXIT_OK;
}

/* Polls until the other node is no longer a manager, or until the deadline. A node can be removed
 * only when its demotion is complete. */
static int look_at_managers(struct waiter *w)
{
    struct takeover *t = w->ctx;

    if (!see(t, wait_get(w, "/nodes")))
        return EXIT_ERROR;
    EACH_ITEM (n, t->seen)
        if (is_other(t, n.value) && at(n.value, "ManagerStatus") != NULL &&
            clock_mono() < t->deadline)
            return WAIT_AGAIN;
    return EXIT_OK;
}

static int keep_cluster(struct takeover *t)
{
    json_auto_t *state = get_json(t->in, "/swarm/recovery");
    json_auto_t *body = json_pack("{s:b, s:{}}", "ForceNewCluster", 1, "Spec");
    const bool has_two_managers = json_array_size(at(state, "Managers")) > 1;

    if (state == NULL)
        return EXIT_ERROR;
    if (number_at(state, "Nodes") > 2)
        return refuse("--take-over is for two machines, but this cluster has more than two. If too "
                      "many managers are lost, run `shoal recover` without --take-over. To switch "
                      "a volume to its mirror, run `shoal volume failover`");
    if ((number_at(state, "Nodes") == 2 &&
         check_lost(t->in, has_two_managers ? "no_leader" : "node_down") != EXIT_OK) ||
        !confirm(t, "Stacks, secrets and settings stay."))
        return EXIT_ERROR;
    if (has_two_managers && exit_of(call(t->in, "POST", body, NULL, "/swarm/init")) != EXIT_OK)
        return EXIT_ERROR;
    return await(t, look_at_managers) == EXIT_OK && remove_other(t) == EXIT_OK ? activate(t)
                                                                               : EXIT_ERROR;
}

static int replace_cluster(struct takeover *t)
{
    json_auto_t *body = json_pack("{s:s, s:s, s:{}}", "ListenAddr", "", "AdvertiseAddr",
                                  text_at(t->info, "Swarm.NodeAddr"), "Spec");

    if (json_array_size(at(t->info, "Swarm.RemoteManagers")) > 1)
        return refuse("--take-over is for two machines, but this cluster has at least three: this "
                      "worker and several managers. Run `shoal recover` on one of the managers");
    EACH_ITEM (manager, at(t->info, "Swarm.RemoteManagers"))
        if (text_is(manager.value, "NodeID", text_at(t->info, "Swarm.NodeID")))
            return refuse("this node is a manager, but has not loaded the cluster's state; see "
                          "`shoal doctor`");
    if (check_lost(t->in, "no_manager") != EXIT_OK ||
        !confirm(t, "This node is a worker, so it will stop its tasks and create a new cluster, "
                    "without stacks, secrets or rewind points.\n"
                    "If you have a backup of the cluster, use `shoal restore` instead.") ||
        exit_of(call(t->in, "POST", NULL, NULL, "/swarm/leave?force=1&takeover=1")) != EXIT_OK)
        return EXIT_ERROR;
    if (exit_of(call(t->in, "POST", body, NULL, "/swarm/init")) != EXIT_OK)
        return refuse("this node has left its cluster, but could not create a new one; run `shoal "
                      "init`, then repeat this command");
    (void)puts("this node is the manager of a new cluster");
    return EXIT_OK;
}

/* --- Volumes of the removed node */

static int look_at_mirror(struct waiter *w)
{
    struct takeover *t = w->ctx;

    if (!see(t, wait_get(w, "/cluster/volumes/%s", in_url(t->in, t->volume).text)))
        return EXIT_ERROR;
    return json_is_true(at(t->seen, "Mirror.OfMirror.InDoubt")) && clock_mono() < t->deadline
               ? WAIT_AGAIN
               : EXIT_OK;
}

static int fail_over(struct takeover *t, const char *name)
{
    json_auto_t *begun = NULL;

    t->volume = name;
    if (await(t, look_at_mirror) != EXIT_OK)
        return EXIT_ERROR;
    /* The volumes of a task fail over together, so this volume may already be on this node. */
    if (text_is(t->seen, "NodeID", text_at(t->info, "Swarm.NodeID")))
        return EXIT_OK;
    if (exit_of(call(t->in, "POST", NULL, &begun, "/volumes/%s/failover",
                     in_url(t->in, name).text)) != EXIT_OK)
        return EXIT_ERROR;
    print_warnings(begun);
    /* Do not wait for a volume that is configured to require both copies. It cannot be mounted now,
     * because only one copy is left. check_writable() tells the user what to do. */
    if (json_is_true(at(t->seen, "Mirror.Set.NeedsBoth")))
        return EXIT_OK;
    return operation_wait(t->in, SHOWS_PROGRESS, false, "failover:%s:%s", name,
                          begun_id(begun).text);
}

static int check_writable(struct invocation *in, const char *name)
{
    json_auto_t *v = get_json(in, "/cluster/volumes/%s", in_url(in, name).text);

    if (!json_is_true(at(v, "Mirror.Set.NeedsBoth")))
        return v == NULL ? EXIT_ERROR : EXIT_OK;
    printable_printf(stderr,
                     "shoal: volume %s cannot be used, because it is configured to require two "
                     "copies and only one is left. Add a node for the second copy, or allow a "
                     "single copy with `shoal volume mirror --min-copies 1 %s`\n",
                     name, name);
    return EXIT_ERROR;
}

/* --- Copies from the former cluster */

static int look_at_copies(struct waiter *w)
{
    struct takeover *t = w->ctx;

    if (!see(t, wait_get(w, "/cluster/volumes")))
        return EXIT_ERROR;
    EACH_ITEM (row, t->seen) {
        if (!text_is(row.value, "State", "pending"))
            continue;
        wait_say(w, "waiting for this node to recover the old cluster's volumes from its local "
                    "copies (recovery starts after about 30 seconds)");
        return WAIT_AGAIN;
    }
    return EXIT_OK;
}

/* Restores a volume of the old cluster from `copy`, a local volume that contains its data. Does
 * nothing if the volume already exists. Fails if this node has several copies of the volume,
 * because only the user can choose among them. */
static int adopt(struct invocation *in, const json_t *rows, const char *copy)
{
    const struct kept_name kept = kept_name_of(copy);
    json_auto_t *body = json_pack("{s:s}", "Source", copy), *begun = NULL;
    size_t copies = 0;

    EACH_ITEM (row, rows) {
        const struct kept_name other = kept_name_of(text_at(row.value, "Name"));

        if (text_is(row.value, "Name", kept.of) && !text_is(row.value, "State", "abandoned")) {
            printable_printf(stdout, "volume %s exists, so %s stays unused\n", kept.of, copy);
            return EXIT_OK;
        }
        copies += other.how == KEPT_COPIED && strcmp(other.of, kept.of) == 0;
    }
    if (copies > 1) {
        printable_printf(stderr,
                         "shoal: volume %s was not restored, because this node has several copies "
                         "of its data. Choose one from `shoal volume ls --cluster` and adopt it, "
                         "for example: `shoal volume adopt %s`\n",
                         kept.of, copy);
        return EXIT_ERROR;
    }
    if (exit_of(call(in, "POST", body, &begun, "/volumes/%s/adopt", in_url(in, kept.of).text)) !=
        EXIT_OK)
        return EXIT_ERROR;
    return operation_wait(in, SHOWS_RESULT, false, "move:%s:%s", kept.of, begun_id(begun).text);
}

/* --- The flow */

static int take_volume(struct takeover *t, const json_t *rows, const json_t *row)
{
    const char *name = text_at(row, "Name");

    if (text_is(row, "State", "failed")) {
        printable_printf(
            stderr,
            "shoal: this node could not recover volume %s from its local copy of the data\n", name);
        return EXIT_ERROR;
    }
    if (text_is(row, "State", "local") && kept_name_of(name).how == KEPT_COPIED)
        return adopt(t->in, rows, name);
    if (text_is(row, "State", "orphaned") && fail_over(t, name) != EXIT_OK)
        return EXIT_ERROR;
    return at(row, "Mirror") == NULL ? EXIT_OK : check_writable(t->in, name);
}

/* Puts each volume into service on this node. If one fails, the others are still tried. */
static int take_volumes(struct takeover *t)
{
    json_auto_t *rows = NULL;
    bool has_all = true;

    if (await(t, look_at_copies) != EXIT_OK)
        return EXIT_ERROR;
    rows = json_incref(t->seen);
    EACH_ITEM (row, rows)
        has_all = take_volume(t, rows, row.value) == EXIT_OK && has_all;
    return has_all ? EXIT_OK
                   : refuse("some volumes are not usable yet; `shoal doctor` shows why, and how to "
                            "fix them");
}

int takeover_run(struct invocation *in)
{
    json_auto_t *info = get_json(in, "/info");
    struct takeover t = { .in = in, .info = info };
    const bool is_manager = json_is_true(at(info, "Swarm.ControlAvailable"));
    int status;

    if (info == NULL)
        return EXIT_ERROR;
    if (text_is(info, "Swarm.LocalNodeState", "inactive"))
        return refuse("this node is in no cluster; run `shoal init`, then repeat this command");
    /* A locked manager must not get past this check. The code below would mistake it for a worker
     * and make it leave the cluster, which would delete the cluster's state. */
    if (!text_is(info, "Swarm.LocalNodeState", "active"))
        return refuse("cannot take over, because this node is locked, has failed or is still "
                      "starting. Run `shoal doctor` for details");
    status = is_manager ? keep_cluster(&t) : replace_cluster(&t);
    if (status == EXIT_OK) {
        status = take_volumes(&t);
        (void)printf(
            "\nThis machine has taken over.%s\nIf the lost machine returns, run `shoal leave "
            "--force` there, and then join it to this cluster.\n",
            is_manager ? "" : " Create your secrets and addresses, and deploy your stacks again.");
    }
    json_decref(t.seen);
    return status;
}
