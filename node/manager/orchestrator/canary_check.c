/* Runs the command that checks the canaries of an update.
 * The check is a job with the canaries' image, networks and secrets. As an object in the store it has
 * logs and an outcome, and outlasts a change of leader. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/unconst.h"
#include "node/manager/orchestrator/canary.h"
#include "node/manager/orchestrator/one_off.h"
#include "node/manager/orchestrator/revisions.h"
#include "node/manager/plan/nodes.h"

/* The check is a service of its own, so the end of its task does not wake the service that waits
 * for it. That service polls instead. */
#define POLL_NS   ((int64_t)NS_PER_S)
#define LINGER_NS (3600 * (int64_t)NS_PER_S)

/* Returns the task's address on the service's first network, or "" if it has none. */
static const char *address_of(const struct service *s, const struct task *t)
{
    for (size_t i = 0; s->spec.task.networks.count > 0 && i < t->attachments.count; i++)
        if (strcmp(t->attachments.items[i].network_id.text,
                   s->spec.task.networks.items[0].target) == 0)
            return str_or(t->attachments.items[i].addr,
                          str_or_empty(t->attachments.items[i].addr6));
    return "";
}

static int name_canaries(struct plan *p, const struct service *s, const struct slots *canaries,
                         struct str_list *env)
{
    const char *separator = "";
    struct buf text;
    int rc;

    buf_init(&text, TASK_ARGUMENT_LEN_MAX + 1); /* enough for CANARY_CHECKED_MAX */
    buf_put_str(&text, CANARY_ADDRESSES_VARIABLE "=");
    for (size_t i = 0; i < canaries->count; i++) {
        const char *address = address_of(s, plan_get_task(p, &canaries->items[i].live));

        if (address[0] == '\0')
            continue;
        buf_putf(&text, "%s%.*s", separator, (int)strcspn(address, "/"), address);
        separator = " ";
    }
    buf_put_byte(&text, '\0');
    rc = buf_error(&text);
    if (rc == 0)
        rc = str_list_append(env, (const char *)text.ptr);
    buf_deinit(&text);
    return rc;
}

/* Makes the spec of the check's job from the service's spec. The labels are dropped, so the job
 * has no sidecars and no readiness check. The network aliases are dropped, so the job gets none
 * of the service's requests. */
static int make_spec(const struct service *s, const struct id *id, struct service_spec *out)
{
    char name[OBJECT_NAME_LEN_MAX + 1], shell[] = "/bin/sh", option[] = "-c", none[] = "NONE";
    char *words[] = { shell, option, unconst(str_map_get(&s->spec.labels, LABEL_CANARY_CHECK)) };
    char *test[] = { none };
    uint64_t one = 1;
    struct task_container c = *s->spec.task.container; /* all of this borrows */
    struct service_spec spec = {
        .name = name,
        .task = { .container = &c,
                  .restart = &(struct restart_policy){ .condition = RESTART_NONE },
                  .placement = s->spec.task.placement,
                  .networks = s->spec.task.networks },
        .mode.replicated_job = &(struct replicated_job){ &one, &one },
        .image_login = s->spec.image_login,
    };
    int rc;

    (void)snprintf(name, sizeof(name), "%.40s-check-%.12s", s->spec.name, id->text);
    c.labels = (struct str_map){ 0 };
    c.command = (struct str_list){ words, ARRAY_LEN(words) };
    c.args = (struct str_list){ 0 };
    c.health = &(struct health_config){ .test = { test, 1 } };
    c.env.count = MIN(c.env.count, OBJECT_LIST_MAX - 1U); /* room for the addresses */
    rc = fields_copy(&service_spec_type, &spec, out);
    if (rc == 0)
        one_off_drop_files_of_sidecars(out->task.container);
    for (size_t i = 0; rc == 0 && i < out->task.networks.count; i++)
        str_list_clear(&out->task.networks.items[i].aliases);
    return rc;
}

static void start(struct plan *p, const struct service *s, const struct slots *canaries)
{
    struct service *job = plan_create_service(p), *edited = plan_edit_service(p, &s->id);

    if (job == NULL || edited == NULL)
        return;
    edited->canary->check_id = job->id;
    job->checks = s->id;
    job->job_status = calloc(1, sizeof(*job->job_status));
    if (job->job_status == NULL || make_spec(s, &job->id, &job->spec) < 0 ||
        name_canaries(p, s, canaries, &job->spec.task.container->env) < 0 ||
        revision_begin(job, NULL,
                       (struct revision_start){ .cause = REVISION_CREATE, .at = p->now.wall }) < 0)
        p->err = -ENOMEM;
    else
        job->job_status->last_execution = p->now.wall;
}

/* Returns a canary that was running when its node went down, or NULL. */
static const struct task *find_lost_canary(struct plan *p, const struct service *s)
{
    struct tasks_view tasks = plan_tasks_of_service(p, &s->id);

    for (size_t i = 0; i < tasks.count; i++) {
        const struct task *t = tasks.items[i];
        const struct node *n = plan_get_node(p, &t->node_id);

        if (t->spec_version > s->canary->base_version && t->status.state == TASK_RUNNING &&
            n != NULL && node_is_down(n))
            return t;
    }
    return NULL;
}

static void fail(struct plan *p, const struct service *s, const struct service *job,
                 const char *why)
{
    struct service *edited = plan_edit_service(p, &s->id);
    const struct task *lost = find_lost_canary(p, s);
    char cause[200], loss[128] = "";

    if (edited == NULL)
        return;
    /* Forget the job, so that it is not removed with the canaries, and users can read its logs. */
    edited->canary->check_id = (struct id){ "" };
    if (lost != NULL)
        (void)snprintf(loss, sizeof(loss),
                       "the canary %.63s.%" PRIu64 " was lost with its node, and ", s->spec.name,
                       lost->slot);
    (void)snprintf(cause, sizeof(cause), "because %sthe check %s failed: %s", loss, job->spec.name,
                   why);
    revision_mend_text(cause);
    update_fail(p, edited, FAILURE_ROLLBACK, cause);
}

void canary_check(struct plan *p, const struct service *s, const struct slots *canaries)
{
    const struct service *job = plan_get_service(p, &s->canary->check_id);
    struct change_outcome v;
    struct service *edited;
    wall_ns began;

    plan_wake_at(p, p->now.wall + POLL_NS);
    if (job == NULL) {
        start(p, s, canaries);
        return;
    }
    v = service_outcome(p, job);
    began = job->job_status->last_execution;
    if (v.state == OUTCOME_FAILED)
        fail(p, s, job, v.reason);
    else if (v.state != OUTCOME_DONE && update_deadline(s) != 0 &&
             p->now.wall >= update_later(began, update_deadline(s)))
        fail(p, s, job, "it did not end within the deadline");
    if (v.state != OUTCOME_DONE)
        return;
    edited = plan_edit_service(p, &s->id);
    if (edited != NULL && canary_promote(edited, p->now.wall) < 0)
        p->err = -ENOMEM;
}

void canary_check_remove(struct plan *p, const struct service *s)
{
    if (plan_get_service(p, &s->canary->check_id) != NULL)
        plan_remove(p, OBJECT_SERVICE, &s->canary->check_id);
}

void canary_check_expire(struct plan *p, const struct service *check)
{
    const struct service *s = plan_get_service(p, &check->checks);
    bool is_awaited = s != NULL && s->canary != NULL && id_equal(&s->canary->check_id, &check->id);
    wall_ns end = check->job_status->last_execution + LINGER_NS;

    if (s == NULL || (!is_awaited && p->now.wall >= end))
        plan_remove(p, OBJECT_SERVICE, &check->id);
    else
        plan_wake_at(p, end > p->now.wall ? end : p->now.wall + LINGER_NS);
}
