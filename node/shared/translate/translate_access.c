/* node/shared/translate/translate_access.c - Translates a task's privileges, devices and seccomp profile
 * for the runtime. */
#include "node/shared/translate/translate_access.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "node/shared/object/host_access.h"

/* Returns owned; NULL: no memory. */
static char *text_of(struct slice bytes)
{
    char *text = calloc(1, bytes.len + 1);

    return text == NULL ? NULL : memcpy(text, bytes.ptr, bytes.len);
}

static int set_text(char **member, struct slice text)
{
    char *copy = text_of(text);
    int rc = copy == NULL ? -ENOMEM : str_set(member, copy);

    free(copy);
    return rc;
}

static int add_cdi_device(struct slice name, struct container_access *out)
{
    char *copy = text_of(name);
    int rc = copy == NULL ? -ENOMEM : str_list_append(&out->cdi_devices, copy);

    free(copy);
    return rc;
}

static int add_device(const struct device_text *d, struct container_access *out)
{
    struct container_device *device = LIST_ADD(&out->devices);
    int rc = device == NULL ? -ENOMEM : set_text(&device->source, d->source);

    if (rc == 0)
        rc = set_text(&device->target, d->target.len > 0 ? d->target : d->source);
    return rc < 0 ? rc
                  : set_text(&device->permissions,
                             d->permissions.len > 0 ? d->permissions : slice_of_str("rwm"));
}

static int translate_seccomp(const struct seccomp_options *o, struct container_spec *out)
{
    static const enum container_seccomp modes[] = {
        [SECCOMP_OPTION_DEFAULT] = CONTAINER_SECCOMP_DEFAULT,
        [SECCOMP_OPTION_UNCONFINED] = CONTAINER_SECCOMP_UNCONFINED,
        [SECCOMP_OPTION_CUSTOM] = CONTAINER_SECCOMP_CUSTOM,
    };

    out->seccomp = modes[o->mode];
    return o->profile.len == 0 ? 0 : set_text(&out->seccomp_profile, bytes_slice(&o->profile));
}

int translate_access(const struct task_container *c, struct container_spec *out)
{
    const char *at = str_map_get(&c->labels, LABEL_DEVICES);
    struct device_text d;
    int rc = c->privileges == NULL ? 0 : translate_seccomp(&c->privileges->seccomp, out);

    out->access.privileged = host_access_is_privileged(c);
    while (rc == 0 && host_access_next_device(&at, &d))
        rc = d.is_cdi ? add_cdi_device(d.source, &out->access) : add_device(&d, &out->access);
    return rc;
}
