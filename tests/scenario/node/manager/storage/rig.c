/* Builds a store from settings, calls one public function of copies/ on it, and prints the plan. No other
 * reconciler runs, so a row can state any combination of conditions. */
#include "tests/scenario/node/manager/storage/rig.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/time/time_text.h"
#include "node/manager/claims/claim.h"
#include "node/manager/plan/invariants.h"
#include "node/manager/storage/backup/backup_jobs.h"
#include "node/manager/storage/protection/protection.h"
#include "node/manager/storage/volumes/copies.h"
#include "tests/support/oom.h"

/* --- The objects */

static const struct {
    const char *name;
    unsigned kind;
} cast[] = {
    { "cluster", OBJECT_CLUSTER }, { "boss", OBJECT_NODE },   { "h1", OBJECT_NODE },
    { "h2", OBJECT_NODE },         { "h3", OBJECT_NODE },     { "h4", OBJECT_NODE },
    { "pw", OBJECT_SECRET },       { "keys", OBJECT_SECRET }, { "app", OBJECT_SERVICE },
    { "db", OBJECT_SERVICE },      { "web", OBJECT_SERVICE }, { "a", OBJECT_VOLUME },
    { "b", OBJECT_VOLUME },        { "c", OBJECT_VOLUME },    { "t1", OBJECT_TASK },
    { "t2", OBJECT_TASK },         { "t3", OBJECT_TASK },
};

/* What an object has when a setting first names it. */
static const struct {
    const struct fields *type;
    const char *settings;
} kinds[OBJECT_KIND_MAX + 1] = {
    [OBJECT_CLUSTER] = { &cluster_type, "subnet_size=24" },
    [OBJECT_NODE] = { &node_type, "hostname=$ status{state=ready since=now-24h}" },
    [OBJECT_SECRET] = { &secret_type, "name=$" },
    [OBJECT_SERVICE] = { &service_type, "name=$ replicated.replicas=1 container.image=i" },
    [OBJECT_VOLUME] = { &volume_type, "name=$ node_id=h1 node_name=h1 epoch=3 state=held" },
    [OBJECT_TASK] = { &task_type, "service_id=db service_name=db slot=1 node_id=h1 state=running "
                                  "desired_state=running spec.container.image=i" },
};

#define CLUSTER                                                         \
    "cluster boss{spec.role=manager availability=pause} h1 h2 h3 pw a " \
    "db.mounts.0{volume source=a} t1{mounts.0{volume source=a} claims-a} "

void rig_define_terms(void)
{
    static const char *const terms[][2] = {
        { "down", "status{state=down since=now-1m}" },
        { "drained", "availability=drain" },
        { "bad-disk", "conditions.0.kind=\"disk fails\"" },
        { "volume", "type=volume target=/data" },
        { "cache", "labels.shoal.volume.cache=true" },
        { "mounts-a", "mounts.0{volume source=a}" },
        { "claims-a", "volumes.0{id=a name=a epoch=3}" },
        { "with-b", "b db.mounts.1{volume source=b}" },
        { "abandoned", "state=abandoned !node_id unbound_at=now-1h" },
        { "moving", "move{id=m copy{id=m$ node_id=h2 phase=copying since=now-1s epoch=3}}" },
        { "adopting", "moving move{source=old phase=stopping paused_at=now-1s}" },
        { "has-standby", "standby{interval=5m taken_at=now-1m "
                         "copy{id=s$ node_id=h2 since=now-1m epoch=3}}" },
        { "has-former", "standby.former{id=f$ node_id=h3 taken_at=now-1h}" },
        { "repo", "settings{repository=/r password=pw}" },
        { "saving", "job{id=j$ node_id=h1 epoch=3 command{repo password_id=pw}}" },
        { "listing", "saving job.step=listing" },
        { "fetching", "saving job.step=fetching" },
        { "installing", "saving job.step=installing" },
        { "trying", "saving job{step=trying node_id=h2}" },
        { "mirrored", "mirror{size=67108864 is_mounted compared_at=now set{epoch=1 version=1 "
                      "size=67108864 is_in_sync holder{id=i$ node_id=h1 key=1} "
                      "mirror{id=k$ node_id=h2 key=2}}}" },
    };

    for (size_t i = 0; i < ARRAY_LEN(terms); i++)
        term_define(terms[i][0], terms[i][1]);
}

struct rig {
    struct object *objects[ARRAY_LEN(cast)]; /* owned; NULL: absent */
    bool is_leaving[ARRAY_LEN(cast)];        /* the plan has removed it already */
    struct store *store;
    char words[4][64]; /* of the action */
    struct backup_request request;
    struct copy_report report;
    bool has_command;
};

static void set_in_object(void *ctx, const char *name, const char *path, const char *value)
{
    struct rig *r = ctx;
    size_t i = 0;

    if (strcmp(name, "r") == 0)
        return;
    while (i < ARRAY_LEN(cast) && strcmp(cast[i].name, name) != 0)
        i++;
    if (i == ARRAY_LEN(cast))
        give_up("there is no object or term %s", name);
    if (r->objects[i] == NULL) {
        char settings[256];

        r->objects[i] = object_new(cast[i].kind);
        CHECK(r->objects[i] != NULL);
        (void)snprintf(settings, sizeof(settings), "%s{id=$ %s}", name,
                       kinds[cast[i].kind].settings);
        settings_read(settings, set_in_object, r);
    }
    if (*path == '\0' && value == NULL) {
        object_free(cast[i].kind, r->objects[i]);
        r->objects[i] = NULL;
    } else if (strcmp(path, "leaving") == 0) {
        r->is_leaving[i] = true;
    } else if (*path != '\0') {
        member_set(kinds[cast[i].kind].type, r->objects[i], path, value);
    }
}

static void add_to_store(struct store *s, unsigned kind, const struct object *o)
{
    struct transaction t = { .at = o->created_at != 0 ? o->created_at : NOW };
    struct store_changes changes;
    struct errmsg why = { "" };

    if (fields_validate(kinds[kind].type, o, &why) < 0 || transaction_create(&t, kind, o) < 0 ||
        store_apply(s, store_applied(s) + 1, &t, &changes, &why) < 0)
        give_up("the store refuses the %s: %s", object_kind_text(kind), why.text);
    fields_deinit(&transaction_type, &t);
}

/* --- The request or report */

static bool is_action(const struct rig *r, const char *verb)
{
    return strcmp(r->words[0], verb) == 0;
}

static void set_in_request(void *ctx, const char *name, const char *path, const char *value)
{
    struct rig *r = ctx;

    if (strcmp(name, "r") == 0 && is_action(r, "report"))
        member_set(&copy_report_type, &r->report, path, value);
    else if (strcmp(name, "r") == 0)
        member_set(&backup_request_type, &r->request, path, value);
}

/* Takes the first command that the action `report VOLUME NODE ACTION` names. */
static void repeat_command(void *ctx, const struct id *node, const struct copy_command *command)
{
    struct rig *r = ctx;
    const struct id wanted = id_named(r->words[2]);

    if (r->has_command || !id_equal(node, &wanted) ||
        strstr(enum_text(&copy_action_names, (int)command->action), r->words[3]) == NULL)
        return;
    CHECK(fields_copy(&copy_command_type, command, &r->report.command) == 0);
    r->has_command = true;
}

static void rig_init(struct rig *r, const char *settings, const char *action)
{
    *r = (struct rig){ 0 };
    if (sscanf(action, "%63s %63s %63s %63s", r->words[0], r->words[1], r->words[2], r->words[3]) <
        1)
        give_up("the row has no action");
    settings_read(CLUSTER, set_in_object, r);
    settings_read(settings, set_in_object, r);
    CHECK(store_new(&r->store) == 0);
    for (size_t i = 0; i < ARRAY_LEN(cast); i++) {
        if (r->objects[i] != NULL)
            add_to_store(r->store, cast[i].kind, r->objects[i]);
        object_free(cast[i].kind, r->objects[i]);
    }
    if (is_action(r, "report")) {
        const struct id id = id_named(r->words[1]);

        volume_each_command(store_volume(r->store, &id), repeat_command, r);
        if (!r->has_command)
            give_up("%s has no command to %s", r->words[2], r->words[3]);
    }
    settings_read(settings, set_in_request, r);
}

static void rig_deinit(struct rig *r)
{
    fields_deinit(&backup_request_type, &r->request);
    fields_deinit(&copy_report_type, &r->report);
    store_free(r->store);
}

/* --- Actions */

struct result {
    const char *answer; /* NULL: the function has none */
    struct id id;
    struct errmsg why;
};

static int ask_about_labels(const struct rig *r, struct plan *p, struct result *out)
{
    const struct id first = id_named(r->words[1]), second = id_named(r->words[2]);
    const struct service *s = store_service(p->store, &first);

    if (is_action(r, "check"))
        return protection_check(p, s, &out->why);
    if (is_action(r, "differs"))
        out->answer =
            protection_differs(&s->spec, &store_service(p->store, &second)->spec) ? "yes" : "no";
    else if (is_action(r, "uses"))
        out->answer = protection_uses_secret(p->store, &s->spec, r->words[2]) ? "yes" : "no";
    else
        give_up("there is no action %s", r->words[0]);
    return 0;
}

/* Cancels the first activity whose operation has that kind. */
static int cancel(struct plan *p, const struct volume *v, const char *kind, struct result *out)
{
    for (enum activity a = 0; a < ACTIVITY_OPERATION_COUNT; a++) {
        if (volume_is_doing(v, a) && strncmp(activity_id(v, a).text, kind, strlen(kind)) == 0) {
            const int rc = activity_cancel(p, v, a, &out->why);

            out->answer = rc == 1 ? "a node undoes it" : NULL;
            return MIN(rc, 0);
        }
    }
    return removal_cancel(p, v, &out->why);
}

static int act(const struct rig *r, struct plan *p, struct result *out)
{
    const char *name = r->words[1];
    const struct id volume = id_named(name), node = id_named(r->words[2]);
    const struct volume *v = store_volume(p->store, &volume);
    const struct node *on = store_node(p->store, &node);
    struct errmsg *why = &out->why;
    int step;

    if (is_action(r, "move"))
        return move_request(p, v, on, &out->id, why);
    if (is_action(r, "failover"))
        return failover_request(p, v, &out->id, why);
    if (is_action(r, "adopt"))
        return adopt_request(p, r->words[3], on, name, &out->id, why);
    if (is_action(r, "standby"))
        return standby_request(p, v, on, 600 * (int64_t)NS_PER_S, why);
    if (is_action(r, "save"))
        return backup_request_save(p, v, &r->request, why);
    if (is_action(r, "list"))
        return backup_request_list(p, name, on, &r->request, why);
    if (is_action(r, "restore"))
        return backup_request_restore(p, name, on, &r->request, why);
    if (is_action(r, "copy"))
        return backup_request_copy(p, name, on, &r->request, why);
    if (is_action(r, "check-settings"))
        return backup_check_settings(p, r->request.settings, why);
    if (is_action(r, "cancel"))
        return cancel(p, v, r->words[2], out);
    if (is_action(r, "protect"))
        return protection_request(p, v, why);
    if (is_action(r, "pass")) {
        out->answer = copies_reconcile(p) ? "tasks are concerned" : NULL;
    } else if (is_action(r, "report")) {
        copies_reported(p, &node, &r->report);
    } else if (is_action(r, "configure")) {
        struct volume *edited = plan_edit_volume(p, &volume);

        if (edited != NULL)
            backup_configure(p, edited, r->request.settings);
    } else if (is_action(r, "before-standby")) {
        protection_before_standby(p, v);
    } else if (is_action(r, "before") && enum_parse(&backup_step_names, r->words[2], &step) == 0) {
        protection_before_backup(p, v, (enum backup_step)step, &r->request);
    } else {
        return ask_about_labels(r, p, out);
    }
    return 0;
}

/* --- The outcome */

/* Leaves out of a new job what nearly every job has, and would only lengthen the tables. */
static void shorten_job(const struct plan *p, struct volume *v, struct text *remarks)
{
    struct backup_command *c = &v->backup.job->command;
    const struct id password = id_named("pw");

    CHECK(id_equal(&c->cluster_id, &store_the_cluster(p->store)->id));
    CHECK(id_equal(&c->password_id, &password));
    c->cluster_id = c->password_id = (struct id){ "" };
    if (c->trial != NULL) {
        const struct service *s = store_service(p->store, &c->trial->service_id);
        struct trial_task plain = { .spec = s->spec.task, /* borrows */
                                    .service_id = s->id,
                                    .service_name = s->spec.name,
                                    .labels = s->spec.labels,
                                    .slot = c->trial->slot };

        CHECK(fields_equal(&trial_task_type, &plain, c->trial));
        text_add(remarks, " (runs %s.%u)", s->spec.name, (unsigned)plain.slot);
        member_set(&backup_command_type, c, "trial", NULL);
    }
    if (v->backup.settings != NULL) {
        struct backup_settings own = *v->backup.settings; /* borrows */

        own.trial = NULL;
        if (fields_equal(&backup_settings_type, &own, &c->settings))
            fields_deinit(&backup_settings_type, &c->settings);
    }
}

static void print_volume(const struct plan *p, const struct volume *planned, struct text *out)
{
    const struct volume *stored = store_volume(p->store, &planned->id);
    const struct backup_job *old = stored == NULL ? NULL : stored->backup.job;
    struct text changes = { 0 }, remarks = { 0 };
    struct volume before = stored == NULL ? (struct volume){ 0 } : *stored; /* borrows */
    struct errmsg why;
    struct volume v;

    if (fields_validate(&volume_type, planned, &why) < 0)
        give_up("the plan cannot be stored: %s", why.text);
    CHECK(fields_copy(&volume_type, planned, &v) == 0);
    if (v.backup.job != NULL && (old == NULL || !id_equal(&old->id, &v.backup.job->id))) {
        text_add(&remarks, " (begins %s)", enum_text(&backup_step_names, (int)v.backup.job->step));
        v.backup.job->step = 0;
        before.backup.job = NULL;
        shorten_job(p, &v, &remarks);
    }
    if (members_print(&changes, &volume_type, &before, &v) > 0)
        text_add(out, "%s%s: %s\n", v.name, remarks.chars, changes.chars);
    fields_deinit(&volume_type, &v);
}

static const char *word_for(int rc)
{
    return rc == ERR_CONFLICT    ? "conflict"
           : rc == ERR_INVALID   ? "invalid"
           : rc == ERR_NOT_FOUND ? "not found"
                                 : err_text(rc);
}

static void print_plan(const struct rig *r, struct plan *p, const struct result *result,
                       struct text *out)
{
    const struct objects_view volumes = plan_all(p, OBJECT_VOLUME);

    plan_check_invariants(p);
    CHECK(p->err == 0);
    for (size_t i = 0; i < volumes.count; i++)
        print_volume(p, object_volume(volumes.items[i]), out);
    for (size_t i = 0; i < ARRAY_LEN(cast); i++) {
        const struct id id = id_named(cast[i].name);

        if (!r->is_leaving[i] && store_get(p->store, cast[i].kind, &id) != NULL &&
            plan_get(p, cast[i].kind, &id) == NULL)
            text_add(out, "%s is removed\n", cast[i].name);
    }
    if (out->len == 0 && result->answer == NULL)
        text_add(out, "%s\n", strncmp(r->words[0], "check", 5) == 0 ? "accepted" : "no change");
    if (result->answer != NULL)
        text_add(out, "%s\n", result->answer);
    if (!id_is_none(&result->id)) {
        text_add(out, "operation ");
        id_print(out, &result->id);
        text_add(out, "\n");
    }
    if (p->deadline != MONO_NEVER) {
        text_add(out, "next pass in ");
        duration_print(out, (int64_t)p->deadline);
        text_add(out, "\n");
    }
}

/* Lets allocation number `failing` fail, unless that is 0. Returns whether the action has got that far. `out`
 * stays empty if the action has then reported an error. */
static bool run(const struct rig *r, unsigned failing, struct text *out)
{
    struct result result = { 0 };
    bool has_failed;
    struct prng rng;
    struct plan p;
    int rc;

    prng_init(&rng, 1);
    plan_init(&p, r->store, (struct control_time){ .wall = NOW }, &rng);
    for (size_t i = 0; i < ARRAY_LEN(cast); i++) {
        const struct id id = id_named(cast[i].name);

        if (r->is_leaving[i])
            plan_remove(&p, cast[i].kind, &id);
    }
    oom_fail_at(failing);
    rc = act(r, &p, &result);
    has_failed = oom_has_failed();
    out->len = 0;
    id_forget_new();
    if (rc == 0 && p.err == 0)
        print_plan(r, &p, &result, out);
    else if (!has_failed)
        text_add(out, "%s: %s\n", word_for(rc != 0 ? rc : p.err), result.why.text);
    plan_deinit(&p);
    return has_failed;
}

void rig_run(const char *settings, const char *action, struct text *out)
{
    struct rig r;

    rig_init(&r, settings, action);
    (void)run(&r, 0, out);
    rig_deinit(&r);
}

void rig_run_without_memory(const char *settings, const char *action, const char *expected)
{
    struct text out;
    struct rig r;

    rig_init(&r, settings, action);
    for (unsigned n = 1; run(&r, n, &out); n++)
        if (out.len > 0 && strcmp(out.chars, expected) != 0)
            give_up("allocation %u fails unnoticed, and the outcome is: %s", n, out.chars);
    rig_deinit(&r);
}
