/* Waits for services by what `shoal service why` says of them. */
#include "node/client/cli/client/ready_wait.h"

#include <string.h>

#include "base/sys/clock.h"
#include "base/sys/file.h"
#include "node/client/cli/client/answers.h"
#include "node/client/cli/output/printable.h"
#include "node/client/cli/output/shortfall.h"

#define SILENT_NS  (3 * NS_PER_S)
#define MONITOR_NS (5 * NS_PER_S)

/* --- The policy */

static enum readiness readiness_of_slot(const json_t *slot, enum ready_aim aim)
{
    if (text_is(slot, "Code", "outdated"))
        return aim == READY_WITH_ANY_SPEC ? READY_NOW : READY_STARTING;
    if (text_is(slot, "Code", "given_up"))
        return READY_NEVER;
    /* The error of a task that is not ready is only the output of its check. */
    if (text_is(slot, "Code", "not_ready") || text_is(slot, "Code", "waits_for_health"))
        return READY_STARTING;
    /* A task that starts after a failure may well succeed, so it has its time. */
    return text_is(slot, "Code", "waits_for_node") || text_is(slot, "Code", "waits_for_sidecar") ||
                   text_is(slot, "Code", "waits_for_predecessor") ||
                   text_is(slot, "Code", "waits_for_managers")
               ? READY_STARTING
               : READY_BLOCKED;
}

/* With start-first, an old task serves beside its ready successor until the monitor time is over. */
static bool may_have_old_tasks(const json_t *reason)
{
    return text_is(reason, "Code", "updating") || text_is(reason, "Code", "rolling_back") ||
           text_is(reason, "Code", "update_monitored") || text_is(reason, "Code", "stopping");
}

static enum readiness readiness_of_service(const json_t *reason, enum ready_aim aim)
{
    return text_is(reason, "Code", "waits_for_managers") ||
                   (aim == READY_WITH_PRESENT_SPEC && may_have_old_tasks(reason))
               ? READY_STARTING
               : READY_NOW;
}

enum readiness readiness_of(const json_t *why, enum ready_aim aim, const char **out_cause)
{
    enum readiness worst = READY_NOW;

    *out_cause = "";
    EACH_ITEM (slot, at(why, "Places"))
        if (readiness_of_slot(slot.value, aim) > worst) {
            worst = readiness_of_slot(slot.value, aim);
            *out_cause = text_at(slot.value, "Message");
        }
    EACH_ITEM (reason, at(why, "Reasons"))
        if (readiness_of_service(reason.value, aim) > worst) {
            worst = readiness_of_service(reason.value, aim);
            *out_cause = text_at(reason.value, "Message");
        }
    return worst;
}

bool readiness_is_awaited(enum readiness r, mono_ns waited)
{
    return (r == READY_STARTING && waited < READY_PATIENCE_NS) ||
           (r == READY_BLOCKED && waited < READY_BLOCKED_PATIENCE_NS);
}

/* --- Waiting */

struct awaited {
    struct invocation *in;
    const char *service;
    enum ready_aim aim;
    mono_ns began;           /* the wait for the first service, since all start at the same time */
    mono_ns monitored_until; /* 0: it may take its time. Otherwise it must be ready until then. */
    bool is_announced;
};

static int look(struct waiter *w)
{
    struct awaited *a = w->ctx;
    json_auto_t *why = NULL;
    const int status = wait_try(
        w, path_of("/services/%.1024s/why", in_url(a->in, a->service).text).text, 404, &why);
    const mono_ns waited = clock_mono() - a->began;
    const char *cause;
    enum readiness r;

    if (exit_of(status) != EXIT_OK)
        return status == 404 ? EXIT_OK : EXIT_ERROR; /* 404: the service was removed */
    r = readiness_of(why, a->aim, &cause);
    if (r == READY_NOW)
        return clock_mono() < a->monitored_until ? WAIT_AGAIN : EXIT_OK;
    if (a->monitored_until != 0 || !readiness_is_awaited(r, waited)) {
        shortfall_note(path_of("the data is in place, but service %.100s is not ready: %.600s; "
                               "`shoal service why %.100s` follows it",
                               a->service, cause, a->service)
                           .text);
        return EXIT_OK;
    }
    if (waited > SILENT_NS && !a->is_announced) {
        printable_printf(stderr, "waiting for service %s to become ready\n", a->service);
        a->is_announced = true;
    }
    return WAIT_AGAIN;
}

static void note_unknown(void)
{
    shortfall_note("the data is in place, but it is not known whether the tasks are "
                   "ready; see `shoal service ls`");
}

/* False: the managers have not answered. */
static bool await_service(struct awaited a)
{
    (void)fflush(stdout);
    return wait_without_id(&(struct waiter){ .client = a.in->client, .look = look, .ctx = &a }) ==
           EXIT_OK;
}

void ready_await_updated(struct invocation *in, const char *service)
{
    if (!await_service(
            (struct awaited){ in, service, READY_WITH_PRESENT_SPEC, .began = clock_mono() }))
        note_unknown();
}

/* A mount's name may be a template, so the claims tell more. But a volume that a restore has just
 * created has no users yet. */
static bool is_user(const struct service_spec *spec, const struct volume_rows *claims,
                    const struct str_list *volumes)
{
    const struct task_container *c = spec->task.container;

    for (size_t i = 0; i < claims->list.count; i++)
        if (str_list_has(volumes, claims->list.items[i].name) &&
            str_list_has(&claims->list.items[i].services, spec->name))
            return true;
    for (size_t i = 0; c != NULL && i < c->mounts.count; i++)
        if (str_list_has(volumes, str_or_empty(c->mounts.items[i].source)))
            return true;
    return false;
}

/* As in a deploy, a service without a health check must outlive its monitor time. */
static mono_ns monitor_of(const struct service_spec *spec)
{
    const struct task_container *c = spec->task.container;

    if (spec->update != NULL && spec->update->monitor != NULL && *spec->update->monitor != 0)
        return MIN((mono_ns)*spec->update->monitor, READY_BLOCKED_PATIENCE_NS);
    return c != NULL && c->health != NULL && c->health->test.count > 1 ? 0 : MONITOR_NS;
}

void ready_await_users(struct invocation *in, const struct str_list *volumes)
{
    const mono_ns began = clock_mono();
    json_auto_t *services = wait_get(&(struct waiter){ .client = in->client }, "/services");
    struct volume_rows claims = { 0 };
    struct service_rows all;
    bool is_known = answer_read(&service_rows_type, services, &all) && get_volume_rows(in, &claims);

    for (int is_monitoring = 0; is_monitoring < 2; is_monitoring++) {
        const mono_ns now = clock_mono();

        for (size_t i = 0; is_known && i < all.list.count; i++) {
            const struct service_spec *spec = &all.list.items[i].spec;

            if (!service_is_job(spec) && is_user(spec, &claims, volumes))
                is_known = await_service((struct awaited){
                    in, spec->name, READY_WITH_ANY_SPEC, .began = began,
                    .monitored_until = is_monitoring ? now + monitor_of(spec) : 0 });
        }
    }
    if (!is_known)
        note_unknown();
    fields_deinit(&service_rows_type, &all);
    fields_deinit(&volume_rows_type, &claims);
}
