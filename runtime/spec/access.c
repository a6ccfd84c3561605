#include "runtime/spec/access.h"

#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/text/parse.h"
#include "runtime/spec/names.h"

bool access_mode_is(const char *mode, const char *name)
{
    return mode != NULL && strcmp(mode, name) == 0;
}

const char *access_joined(const char *mode)
{
    size_t len = strlen(ACCESS_JOIN_PREFIX);

    return mode != NULL && strncmp(mode, ACCESS_JOIN_PREFIX, len) == 0 && name_is_valid(mode + len)
               ? mode + len
               : NULL;
}

static bool parse_number(const char *text, int64_t *out)
{
    *out = strcmp(text, "*") == 0 ? -1 : leading_int(text);
    return *out < 0 || strchr(text, '*') == NULL;
}

bool access_parse_rule(const char *text, struct device_rule *out)
{
    char major[8], minor[8], more;

    return sscanf(text, "%1[abc] %7[0-9*]:%7[0-9*] %3[rwm]%c", out->type, major, minor,
                  out->permissions, &more) == 4 &&
           parse_number(major, &out->major) && parse_number(minor, &out->minor);
}

static int check_devices(const struct container_access *a, struct errmsg *f)
{
    struct device_rule rule;

    for (size_t i = 0; i < a->devices.count; i++) {
        const struct container_device *d = &a->devices.items[i];

        if (d->source[0] != '/' || (!str_is_empty(d->target) && d->target[0] != '/'))
            return errmsg_set(f, ERR_INVALID, "Devices: \"%.150s\": both paths must be absolute",
                              d->source);
        if (!str_is_empty(d->permissions) &&
            strspn(d->permissions, "rwm") != strlen(d->permissions))
            return errmsg_set(f, ERR_INVALID, "Devices: permissions \"%s\": must be letters of rwm",
                              d->permissions);
    }
    for (size_t i = 0; i < a->device_rules.count; i++) {
        if (!access_parse_rule(a->device_rules.items[i], &rule))
            return errmsg_set(f, ERR_INVALID,
                              "DeviceCgroupRules: \"%s\": must be a rule such as \"c 188:* rwm\"",
                              a->device_rules.items[i]);
    }
    return 0;
}

static bool is_default_or_host(const char *mode)
{
    return str_is_empty(mode) || strcmp(mode, "host") == 0;
}

static int bad_mode(struct errmsg *f, const char *field, const char *mode, const char *valid)
{
    return errmsg_set(f, ERR_INVALID, "invalid %s: %.100s: must be %s", field, mode, valid);
}

/* Clients compare the whole message. */
static int bad_namespace(struct errmsg *f, const char *kind, const char *mode)
{
    return errmsg_set(f, ERR_INVALID, "invalid %s mode: %.100s", kind, mode);
}

int access_check(const struct container_spec *spec, struct errmsg *f)
{
    const struct container_access *a = &spec->access;
    char parent[NORMAL_PATH_MAX];

    if (!is_default_or_host(a->pid_mode) && access_joined(a->pid_mode) == NULL)
        return bad_namespace(f, "PID", a->pid_mode);
    if (!is_default_or_host(a->ipc_mode) && access_joined(a->ipc_mode) == NULL &&
        !access_mode_is(a->ipc_mode, "private") && !access_mode_is(a->ipc_mode, "shareable") &&
        !access_mode_is(a->ipc_mode, "none"))
        return bad_namespace(f, "IPC", a->ipc_mode);
    if (!is_default_or_host(a->cgroup_mode) && !access_mode_is(a->cgroup_mode, "private"))
        return bad_mode(f, "cgroup namespace mode", a->cgroup_mode, "host or private");
    if (!path_normalize(str_or_empty(spec->cgroup_parent), PATH_REFUSE_PARENTS, parent) ||
        strpbrk(parent, "\r\n") != NULL)
        return bad_mode(f, "CgroupParent", spec->cgroup_parent, "a path without \"..\"");
    if (!is_default_or_host(a->uts_mode))
        return bad_namespace(f, "UTS", a->uts_mode);
    if (!str_is_empty(a->uts_mode) &&
        (!str_is_empty(spec->hostname) || !str_is_empty(spec->domainname)))
        return errmsg_set(f, ERR_INVALID, "conflicting options: hostname and the UTS mode");
    return check_devices(a, f);
}
