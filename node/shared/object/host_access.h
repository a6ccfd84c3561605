/* node/shared/object/host_access.h - A task can get parts of its host: privileges, devices, and ports on one address
 * or interface (docs/guides/special-containers.md). Pure.
 *
 * They are labels of the container, because Docker's clients drop fields that they do not know: an
 * update with one of them would open a port on all addresses. */
#ifndef NODE_SHARED_OBJECT_HOST_ACCESS_H
#define NODE_SHARED_OBJECT_HOST_ACCESS_H

#include "node/shared/object/labels.h"
#include "node/shared/object/node.h"
#include "node/shared/object/task_spec.h"

#define PUBLISH_LABEL_MAX   32
#define DEVICE_NAME_LEN_MAX 255

/* Checks the devices in the container's labels.  ERR_INVALID */
NODISCARD int host_access_check(const struct task_container *c, struct errmsg *err);
/* Whether a container of the task has one of the labels, a privileged hook or a seccomp mode. */
bool host_access_is_used(const struct task_spec *spec);

bool host_access_is_privileged(const struct task_container *c);

struct device_text {
    struct slice source, target, permissions; /* the last two may be empty */
    bool is_cdi;
};

/* Reads one of LABEL_DEVICES and advances *at, which may be NULL. False: there are no more. */
bool host_access_next_device(const char **at, struct device_text *out);

const char *host_access_port_label(uint32_t published, const char *protocol,
                                   char out[PUBLISH_LABEL_MAX]);
/* "": the port is open on all addresses. */
const char *host_access_port_address(const struct task_spec *spec, const struct port *port);

/* --- What a node allows: entries among the plugins of its engine */

/* A device's path or CDI name, or the beginning of one and a star. */
bool host_access_is_pattern(const char *text);
/* `devices` may be NULL.  -ENOMEM */
NODISCARD int host_access_announce(bool privileged, const struct str_list *devices,
                                   struct node_description *out);

/* Whether the node's daemon lacks an option for the task; `out` gets it, as "--allow-device /dev/fuse". */
#define ALLOW_OPTION_MAX (DEVICE_NAME_LEN_MAX + 32)
bool host_access_is_denied(const struct task_spec *spec, const struct node_description *node,
                           char out[ALLOW_OPTION_MAX]);

/* Whether every host has this path of its own accord, so that a bind of it holds no data of the application. */
bool host_access_is_system_path(const char *path);

#endif /* NODE_SHARED_OBJECT_HOST_ACCESS_H */
