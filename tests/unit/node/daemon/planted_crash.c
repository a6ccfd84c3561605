/* Linked only into shoal_planted, in front of three functions: a service with the variable CRASH=control
 * ends the leader that plans it, one with CRASH=agent the node that creates its container, one with
 * CRASH=api the manager that shows it. */
#include "base/check.h"
#include "node/daemon/api/images/platforms.h"
#include "node/manager/policy/policies.h"
#include "runtime/runtime.h"

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp,readability-identifier-naming): the linker's names */
typeof(policies_reconcile) __real_policies_reconcile, __wrap_policies_reconcile;
typeof(runtime_container_create) __real_runtime_container_create, __wrap_runtime_container_create;
typeof(image_platforms_hide) __real_image_platforms_hide, __wrap_image_platforms_hide;

/* Not SIGSEGV, which a sanitizer would report. */
static void crash_at(const struct str_list *env, const char *variable)
{
    for (size_t i = 0; i < env->count; i++)
        CHECK(strcmp(env->items[i], variable) != 0);
}

void __wrap_policies_reconcile(struct policies *all, struct plan *p, const struct id *service)
{
    const struct service *s = plan_get_service(p, service);

    if (s != NULL)
        crash_at(&s->spec.task.container->env, "CRASH=control");
    __real_policies_reconcile(all, p, service);
}

void __wrap_runtime_container_create(struct runtime *rt, const struct container_spec *spec,
                                     runtime_done done, void *owner)
{
    crash_at(&spec->env, "CRASH=agent");
    __real_runtime_container_create(rt, spec, done, owner);
}

void __wrap_image_platforms_hide(json_t *task)
{
    const json_t *env = json_object_get(json_object_get(task, "ContainerSpec"), "Env");

    CHECK(strcmp(str_or_empty(json_string_value(json_array_get(env, 0))), "CRASH=api") != 0);
    __real_image_platforms_hide(task);
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp,readability-identifier-naming) */
