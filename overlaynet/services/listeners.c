#include "overlaynet/listeners.h"

#include <errno.h>

#include "base/fields/fields.h"
#include "overlaynet/control/overlay_impl.h"
#include "overlaynet/control/overlay_op.h"
#include "overlaynet/kernel/sockets.h"

static int add_container(const struct plumb_sandbox *s, const struct overlay_port_set *ports,
                         struct overlay_listeners *out)
{
    for (size_t i = 0; i < s->publish_count; i++) {
        const struct overlay_publish *p = &s->publish[i];
        struct overlay_listener *l;

        if (!overlay_port_set_has(ports, p->host_port))
            continue;
        l = LIST_ADD(&out->all);
        if (l == NULL)
            return -ENOMEM;
        *l = (struct overlay_listener){ .protocol = p->protocol,
                                        .port = p->host_port,
                                        .addr = p->host_addr,
                                        .program = OVERLAY_PROGRAM_CONTAINER };
    }
    return 0;
}

int overlay_listeners_read(const struct overlay *o, const struct overlay_port_set *ports,
                           enum overlay_naming naming, struct overlay_listeners *out)
{
    struct map_iter it = { 0 };
    int rc = sockets_read(ports, out);

    while (rc == 0 && map_next(&o->sandboxes, &it)) {
        const struct sandbox *s = it.value;

        if (s->spec.local && !s->is_gone)
            rc = add_container(&s->spec, ports, out);
    }
    if (rc == 0 && naming == OVERLAY_WITH_NAMES)
        sockets_name(out);
    return rc < 0 || out->all.count == 0 ? rc : sockets_read_addresses(out);
}
