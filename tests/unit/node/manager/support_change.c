#include "tests/unit/node/manager/support_change.h"

#include <string.h>

#include "node/manager/explain/health.h"
#include "node/manager/operations/operations.h"
#include "tests/support/unit.h"

static bool has_image(const struct task *t, const char *image)
{
    return strcmp(t->spec.container->image, image) == 0;
}

static void act(struct world *w, const struct task *t)
{
    enum task_state to = MIN(t->desired_state, TASK_SHUTDOWN);

    if (t->status.state < TASK_ASSIGNED || task_state_is_terminal(t->status.state))
        return;
    if (to != TASK_SHUTDOWN && has_image(t, "slow"))
        return;
    if (t->status.state == TASK_RUNNING && has_image(t, "bad"))
        world_report(w, t, TASK_FAILED, 1);
    else if (t->status.state == TASK_RUNNING && to != TASK_SHUTDOWN && has_image(t, "brief"))
        world_report(w, t, TASK_COMPLETE, 0);
    else if (to == TASK_COMPLETE && t->status.state < TASK_RUNNING)
        world_report(w, t, TASK_RUNNING, 0);
    else if (t->status.state < to && !(to == TASK_COMPLETE && has_image(t, "endless")))
        world_report(w, t, to, 0);
}

void change_run(struct world *w, unsigned seconds)
{
    for (unsigned i = 0; i < seconds; i++) {
        struct store_iter it;

        world_advance(w, SECOND);
        STORE_EACH (&it, w->store, OBJECT_TASK, struct task, t)
            act(w, t);
        (void)world_settle(w);
    }
}

struct service_spec change_spec(struct world *w, const struct id *service)
{
    struct service_spec spec;

    assert_int_equal(
        fields_copy(&service_spec_type, &store_service(w->store, service)->spec, &spec), 0);
    return spec;
}

int change_submit(struct world *w, const struct id *service, struct service_spec *spec)
{
    uint64_t version = store_service(w->store, service)->version.index;
    int rc = world_apply(w, admit_service_update(world_admit(w), service, version, spec));

    fields_deinit(&service_spec_type, spec);
    (void)world_settle(w);
    return rc;
}

int change_roll_back(struct world *w, const struct id *service, uint64_t revision)
{
    uint64_t version = store_service(w->store, service)->version.index;
    int rc = world_apply(
        w, revision == 0 ? admit_service_rollback(world_admit(w), service, version)
                         : admit_service_restore(world_admit(w), service, version, revision));

    (void)world_settle(w);
    return rc;
}

struct change_outcome change_outcome_of(struct world *w, const struct id *service,
                                        uint64_t revision)
{
    struct change_outcome v;

    assert_int_equal(
        outcome_read(w->store, w->now.wall, store_service(w->store, service), revision, &v), 0);
    return v;
}

size_t change_running(struct world *w, const struct id *service, const char *image)
{
    struct store_iter it;
    size_t count = 0;

    STORE_EACH_OF_SERVICE (&it, w->store, service, t)
        count += task_is_live(t) && t->status.state == TASK_RUNNING && has_image(t, image);
    return count;
}

static enum reachability reachable(UNUSED void *ctx, UNUSED const struct id *manager)
{
    return REACHABILITY_REACHABLE;
}

bool change_doctor_says(const struct world *w, const char *text)
{
    struct operation_list all;
    struct cluster_health health;
    bool is_found = false;

    assert_int_equal(health_check(w->store, &(struct health_view){ .reachability = reachable },
                                  w->now.wall, &health),
                     0);
    assert_int_equal(operations_list(w->store, w->now.wall, ACCESS_ADMIN, &all), 0);
    assert_int_equal(health_check_operations(w->store, w->now.wall, &all, &health), 0);
    operations_deinit(&all);
    for (size_t i = 0; i < health.findings.count; i++)
        is_found |= strstr(health.findings.items[i].message, text) != NULL;
    fields_deinit(&cluster_health_type, &health);
    return is_found;
}
