#include "runtime/container/bundle/confinement.h"

#include <errno.h>
#include <string.h>

#include "base/log.h"
#include "runtime/host/apparmor.h"

static bool is_named(const char *profile, const char *name)
{
    return profile != NULL && strcmp(profile, name) == 0;
}

void confinement_open(struct runtime *rt)
{
    struct errmsg f;

    if (!apparmor_is_enabled())
        return;
    rt->has_apparmor = apparmor_load_default(rt->run_dir.text, &f) == 0;
    if (!rt->has_apparmor)
        log_warn("runtime", "containers run without an AppArmor profile: %s", f.text);
}

int confinement_choose(struct container *c, struct errmsg *f)
{
    const char *profile = c->record.spec.apparmor;

    if (is_named(profile, "unconfined") ||
        (str_is_empty(profile) && c->record.spec.access.privileged))
        return 0;
    if (str_is_empty(profile) || is_named(profile, "docker-default"))
        profile = APPARMOR_DEFAULT;
    if (str_set(&c->record.apparmor_profile, profile) < 0)
        return errmsg_system(f, -ENOMEM, "AppArmor profile");
    return confinement_check(c, f);
}

/* crun ignores a profile on a host without AppArmor. */
int confinement_check(const struct container *c, struct errmsg *f)
{
    const char *profile = confinement_profile(c);
    int rc = profile == NULL ? 0 : apparmor_check_loaded(profile, f);

    if (rc < 0 && c->rt->has_apparmor && is_named(profile, APPARMOR_DEFAULT))
        return apparmor_load_default(c->state_dir.text, f); /* aa-remove-unknown unloads it */
    return rc;
}

const char *confinement_profile(const struct container *c)
{
    bool is_wanted = c->rt->has_apparmor || !str_is_empty(c->record.spec.apparmor);

    return is_wanted ? str_or(c->record.apparmor_profile, NULL) : NULL;
}
