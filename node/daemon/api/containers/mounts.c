/* node/daemon/api/containers/mounts.c - Reads the mounts of a new container from the request's Binds,
 * Mounts, Tmpfs and Volumes. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/slice.h"
#include "node/daemon/api/containers/create.h"
#include "runtime/spec/carry.h"
#include "runtime/spec/shared_mounts.h"

static int set_mount(struct container_mount *m, const char *source, const char *target)
{
    int rc = m == NULL ? -ENOMEM : str_set(&m->source, source);

    if (rc < 0)
        return rc;
    m->kind = source[0] == '/' ? CONTAINER_MOUNT_BIND : CONTAINER_MOUNT_VOLUME;
    return str_set(&m->target, target);
}

/* --- Binds: "/target", "source:/target", "source:/target:ro,rshared" */

/* One word behind the last colon. */
static bool take_bind_option(struct container_mount *m, const char *word)
{
    /* The default; SELinux labels, which containers do not have; options of Docker Desktop. */
    static const char *const without_effect[] = { "rw",     "z",         "Z",
                                                  "cached", "delegated", "consistent" };
    int value;

    if (strcmp(word, "ro") == 0) {
        m->read_only = true;
        return true;
    }
    if (strcmp(word, "nocopy") == 0) {
        m->no_copy = true;
        return true;
    }
    if (enum_parse(&container_propagation_names, word, &value) == 0) {
        m->propagation = (enum container_propagation)value;
        return true;
    }
    for (size_t i = 0; i < ARRAY_LEN(without_effect); i++) {
        if (strcmp(word, without_effect[i]) == 0)
            return true;
    }
    return false;
}

/* As with -v of Docker's client, a missing source directory is created. */
static int add_bind(struct container_spec *spec, const char *text, struct errmsg *err)
{
    char copy[2 * CONTAINER_PATH_LEN_MAX + 64], *target, *options, *save = NULL;
    struct container_mount *m;
    int rc;

    if (snprintf(copy, sizeof(copy), "%s", text) >= (int)sizeof(copy))
        return errmsg_set(err, ERR_INVALID, "HostConfig.Binds: %.64s..: too long", text);
    target = strchr(copy, ':');
    if (target != NULL)
        *target++ = '\0';
    options = target == NULL ? NULL : strchr(target, ':');
    if (options != NULL)
        *options++ = '\0';
    m = LIST_ADD(&spec->mounts);
    rc = target == NULL ? set_mount(m, "", copy) : set_mount(m, copy, target);
    if (rc < 0)
        return rc;
    m->create_mountpoint = m->kind == CONTAINER_MOUNT_BIND;
    if (options != NULL && strlen(options) < 256 && str_set(&m->words, options) < 0)
        return -ENOMEM;
    for (char *word = options == NULL ? NULL : strtok_r(options, ",", &save); word != NULL;
         word = strtok_r(NULL, ",", &save)) {
        if (!take_bind_option(m, word))
            return errmsg_set(
                err, ERR_INVALID,
                "HostConfig.Binds: option '%.64s': must be ro, rw, nocopy or a kind of "
                "mount propagation",
                word);
    }
    return 0;
}

/* --- Mounts */

static int take_volume_options(struct container_mount *m, const struct create_volume *v,
                               struct errmsg *err)
{
    const char *driver = str_or_empty(v->driver.name);

    if (driver[0] != '\0' && strcmp(driver, "local") != 0)
        return errmsg_set(
            err, ERR_NOT_FOUND,
            "HostConfig.Mounts: plugin \"%.64s\" not found: volume drivers other than local "
            "are not supported",
            driver);
    for (size_t i = 0; i < v->driver.options.count; i++) {
        const struct str_map_item *option = &v->driver.options.items[i];

        if (str_map_set(&m->driver_options, option->key, option->value) < 0)
            return -ENOMEM;
    }
    return CARRY(create_volume, v, container_mount, m, NULL);
}

static int add_mount(struct container_spec *spec, const struct create_mount *from,
                     struct errmsg *err)
{
    struct container_mount *m = LIST_ADD(&spec->mounts);
    int rc = set_mount(m, from->source, from->target), kind;

    if (rc < 0)
        return rc;
    if (enum_parse(&container_mount_kind_names, from->type, &kind) < 0)
        return errmsg_set(err, ERR_INVALID,
                          "HostConfig.Mounts: type '%.32s': must be bind, volume, tmpfs or image",
                          from->type);
    m->kind = (enum container_mount_kind)kind;
    m->read_only = from->read_only;
    m->origin = ORIGIN_LONG;
    if (CARRY(create_bind, &from->bind, container_mount, m, NULL) < 0 ||
        CARRY(tmpfs_options, &from->tmpfs, container_mount, m, NULL) < 0)
        return -ENOMEM;
    if (m->kind == CONTAINER_MOUNT_IMAGE) {
        m->read_only = true;
        return str_set(&m->subpath, from->image.subpath);
    }
    if (!str_is_empty(from->image.subpath))
        return errmsg_set(err, ERR_INVALID,
                          "HostConfig.Mounts: with ImageOptions the type must be image");
    return take_volume_options(m, &from->volume, err);
}

static int add_tmpfs(struct container_spec *spec, const struct str_map_item *from,
                     struct errmsg *err)
{
    struct container_mount *m = LIST_ADD(&spec->mounts);
    char copy[1024], *save = NULL;
    int rc = set_mount(m, "", from->key);

    if (rc < 0)
        return rc;
    m->kind = CONTAINER_MOUNT_TMPFS;
    if ((size_t)snprintf(copy, sizeof(copy), "%s", from->value) >= sizeof(copy))
        return errmsg_set(err, ERR_INVALID,
                          "HostConfig.Tmpfs: the options of %.200s must be at most %zu bytes",
                          from->key, sizeof(copy) - 1);
    for (char *word = strtok_r(copy, ",", &save); rc == 0 && word != NULL;
         word = strtok_r(NULL, ",", &save))
        rc = str_list_append(&m->options, word);
    return rc;
}

int container_create_mounts(const struct container_create *msg, struct container_spec *spec,
                            struct errmsg *err)
{
    const struct create_host *h = &msg->host;
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < h->binds.count; i++)
        rc = add_bind(spec, h->binds.items[i], err);
    for (size_t i = 0; rc == 0 && i < h->mounts.count; i++)
        rc = add_mount(spec, &h->mounts.items[i], err);
    for (size_t i = 0; rc == 0 && i < h->tmpfs.count; i++)
        rc = add_tmpfs(spec, &h->tmpfs.items[i], err);
    for (size_t i = 0; rc == 0 && i < msg->volumes.count; i++) {
        if (container_mount_at(spec, msg->volumes.items[i].key) == NULL)
            rc = set_mount(LIST_ADD(&spec->mounts), "", msg->volumes.items[i].key);
    }
    return rc;
}
