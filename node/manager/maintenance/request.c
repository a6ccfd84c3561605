/* Checks users' requests to begin and to stop an upgrade or a reboot of the cluster. */
#include "node/manager/maintenance/request.h"

#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/text/digest.h"
#include "base/version.h"
#include "node/manager/admission/impl.h"
#include "node/manager/maintenance/impl.h"
#include "node/shared/release/release.h"

FIELDS_DEFINE(maintenance_request, MAINTENANCE_REQUEST_FIELDS);

const struct maintenance *maintenance_last(const struct store *s)
{
    struct store_iter it;

    return object_maintenance(store_first(s, OBJECT_MAINTENANCE, &it));
}

const struct maintenance *maintenance_in_progress(const struct store *s)
{
    const struct maintenance *m = maintenance_last(s);

    return m != NULL && m->state <= MAINTENANCE_RUNNING ? m : NULL;
}

int maintenance_check_idle(const struct store *s, struct errmsg *why)
{
    const struct maintenance *m = maintenance_in_progress(s);

    if (m == NULL)
        return 0;
    return errmsg_set(why, ERR_IN_USE,
                      "%s is in progress; `shoal %s` follows it, and the option --stop ends it",
                      m->action == MAINTENANCE_UPGRADE ? "an upgrade" : "a reboot of nodes",
                      m->action == MAINTENANCE_UPGRADE ? "upgrade" : "node reboot");
}

/* --- What is asked for */

static int take_files(struct admit *a, const struct maintenance_request *r, struct maintenance *m)
{
    if (r->files.count == 0 || r->nodes.count > 0)
        return refuse(a, ERR_INVALID, "an upgrade needs Files, and takes no Nodes");
    for (size_t i = 0; i < r->files.count; i++) {
        const struct maintenance_file *f = &r->files.items[i];
        struct maintenance_file *copy;
        struct release_file parsed;
        struct digest digest;

        if (strchr(f->name, '/') != NULL || !release_file_parse(f->name, &parsed) ||
            digest_parse(slice_of_str(f->digest), &digest) < 0)
            return refuse(a, ERR_INVALID, "Files: %s is not a release file with its digest",
                          f->name);
        if (i > 0 && strcmp(parsed.version, m->target) != 0)
            return refuse(a, ERR_INVALID,
                          "the files are of versions %s and %s; name only those of one version",
                          m->target, parsed.version);
        copy = LIST_ADD(&m->files);
        if (copy == NULL || fields_copy(&maintenance_file_type, f, copy) < 0 ||
            str_set(&m->target, parsed.version) < 0)
            return -ENOMEM;
    }
    return 0;
}

static int take_nodes(struct admit *a, const struct maintenance_request *r, struct maintenance *m)
{
    struct store_iter it;
    int rc = 0;

    if (r->action == MAINTENANCE_REBOOT &&
        (r->files.count > 0 || r->is_for_all == (r->nodes.count > 0)))
        return refuse(a, ERR_INVALID, "a reboot needs either Nodes or All, and takes no Files");
    for (size_t i = 0; i < r->nodes.count && rc == 0; i++) {
        const struct object *n;

        rc = admit_resolve(a->store, OBJECT_NODE, r->nodes.items[i], &n, a->err);
        if (rc == 0 && node_step_find(m, &n->id) == NULL &&
            node_step_add(m, object_node(n)) == NULL)
            rc = -ENOMEM;
    }
    if (r->nodes.count > 0)
        return rc;
    if (store_count(a->store, OBJECT_NODE) > MAINTENANCE_NODES_MAX)
        return refuse(a, ERR_INVALID, "one run covers at most %d nodes", MAINTENANCE_NODES_MAX);
    STORE_EACH (&it, a->store, OBJECT_NODE, struct node, n)
        if (node_step_add(m, n) == NULL)
            return -ENOMEM;
    return 0;
}

/* --- Whether it can work */

static int check_not_older(struct admit *a, const struct maintenance *m)
{
    struct store_iter it;

    STORE_EACH (&it, a->store, OBJECT_NODE, struct node, n) {
        const char *version = str_or_empty(n->description.engine.version);

        if (version_compare(m->target, version) < 0)
            return refuse(a, ERR_CONFLICT,
                          "version %s is older than %s, which %s runs, and may be unable to read "
                          "its state; use the files of %s or a later version",
                          m->target, version, node_name(n), version);
    }
    return 0;
}

/* A release shares a cluster only with the one before it. */
static int check_next(struct admit *a, const struct maintenance *m)
{
    const release_number target = release_of(m->target), present = release_current();

    if (release_skips(present, target))
        return refuse(a, ERR_CONFLICT,
                      "an upgrade from %s to %s would skip a release; upgrade to %s first",
                      shoal_version, m->target, release_name(present + 1).text);
    if (target > present && cluster_version(a->store) < present)
        return refuse(a, ERR_CONFLICT,
                      "the upgrade to %s is not complete, so the next one cannot begin; "
                      "`shoal doctor` names what is left to do",
                      release_name(present).text);
    return 0;
}

static int check_majority(struct admit *a, const struct maintenance *m)
{
    size_t managers = nodes_count_managers(a->store);

    for (size_t i = 0; i < m->steps.count && managers < MANAGERS_TO_SPARE_ONE && !m->is_forced; i++)
        if (node_manages(store_node(a->store, &m->steps.items[i].node_id)))
            return refuse(a, ERR_CONFLICT,
                          "while manager %s reboots, the cluster has no majority of its %zu "
                          "manager%s: it accepts no changes and replaces no tasks. Use --force to "
                          "accept that, or name only workers",
                          m->steps.items[i].name, managers, managers == 1 ? "" : "s");
    return 0;
}

/* --- Requests */

int admit_maintenance(struct admit *a, const struct maintenance_request *r, const struct id *source,
                      struct id *out_run)
{
    const struct maintenance *last = maintenance_last(a->store);
    const struct cluster *cluster = store_the_cluster(a->store);
    struct maintenance m = { .action = r->action, .is_forced = r->is_forced, .source = *source };
    bool is_upgrade = r->action == MAINTENANCE_UPGRADE;
    int rc;

    if (cluster == NULL)
        return refuse(a, ERR_UNAVAILABLE, "this manager has not received the cluster's state yet");
    if (maintenance_check_idle(a->store, a->err) < 0)
        return ERR_IN_USE;
    m.id = cluster->id;
    m.epoch = cluster->epoch;
    m.run = *out_run = admit_fresh_id(a);
    if (last != NULL)
        m.version = last->version;
    rc = is_upgrade ? take_files(a, r, &m) : 0;
    if (rc == 0)
        rc = take_nodes(a, r, &m);
    if (rc == 0)
        rc = is_upgrade ? check_not_older(a, &m) : check_majority(a, &m);
    if (rc == 0 && is_upgrade)
        rc = check_next(a, &m);
    if (rc == 0)
        rc = (last == NULL ? transaction_create : transaction_update)(a->out, OBJECT_MAINTENANCE,
                                                                      maintenance_object(&m));
    fields_deinit(&maintenance_type, &m);
    return rc;
}

int admit_maintenance_stop(struct admit *a)
{
    const struct maintenance *m = maintenance_in_progress(a->store);
    char reason[] = "a user has stopped the run";
    struct maintenance stopped;

    if (m == NULL)
        return refuse(a, ERR_CONFLICT, "no upgrade or reboot is in progress");
    stopped = *m; /* borrows */
    if (str_is_empty(m->message))
        stopped.message = reason;
    return transaction_update(a->out, OBJECT_MAINTENANCE, maintenance_object(&stopped));
}
