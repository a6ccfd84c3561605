/* node/worker/agent/agent_driver_allow.c - Tells the overlay network who may connect to a task, from the
 * labels in the task's row of the assignment. */
#include <errno.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/shared/object/allow.h"
#include "node/worker/agent/agent_driver_impl.h"

/* With the arrays that it points to. */
struct task_allow {
    struct overlay_allow allow; /* first: the caller frees it */
    struct overlay_open_port ports[OBJECT_LIST_MAX];
    struct overlay_rule rules[];
};

/* `out` NULL: it only counts them. A wrong rule allows nothing. */
static size_t read_rules(const struct str_map *labels, struct overlay_rule *out)
{
    const char *at = str_map_get(labels, LABEL_ALLOW);
    struct errmsg ignored;
    struct allow_rule r;
    size_t count = 0;
    int rc;

    while ((rc = allow_next(&at, &r, &ignored)) != 0) {
        if (rc < 0 || !allow_resolve(&r, labels))
            continue;
        if (out != NULL) {
            out[count].protocol = r.is_udp ? IPPROTO_UDP : IPPROTO_TCP;
            out[count].port = r.port;
            (void)snprintf(out[count].source, sizeof(out[count].source), "%s", r.source);
        }
        count++;
    }
    return count;
}

static void read_isolation(const struct str_map *labels, struct overlay_allow *out)
{
    const char *text = str_or_empty(str_map_get(labels, LABEL_ALLOW_ONLY));
    const char *colon = strchr(text, ':');
    const char *comma = strchrnul(text, ',');

    if (colon == NULL || id_parse(slice_of(text, (size_t)(colon - text)), &out->isolated) < 0)
        return;
    (void)snprintf(out->only, sizeof(out->only), "%.*s", (int)(comma - colon - 1), colon + 1);
    (void)snprintf(out->check, sizeof(out->check), "%s", comma + (*comma == ','));
}

size_t open_ports_of_task(const struct task *task, struct overlay_open_port out[OBJECT_LIST_MAX])
{
    const size_t count = MIN(task->ports.count, OBJECT_LIST_MAX);

    for (size_t i = 0; i < count; i++) {
        const struct port *p = &task->ports.items[i];

        out[i] = (struct overlay_open_port){
            .protocol = p->protocol == PORT_UDP ? IPPROTO_UDP : IPPROTO_TCP,
            .port = (uint16_t)p->target_port,
            .is_host_mode = p->publish_mode == PUBLISH_HOST,
        };
    }
    return count;
}

int allow_of_task(const struct task *task, struct overlay_allow **out)
{
    static const enum overlay_allow_mode modes[] = {
        [ALLOW_OFF] = OVERLAY_OPEN, [ALLOW_ENFORCE] = OVERLAY_ENFORCE, [ALLOW_AUDIT] = OVERLAY_AUDIT
    };
    struct task_allow *a;

    *out = NULL;
    if (!allow_is_used(&task->labels))
        return 0;
    a = calloc(1, sizeof(*a) + read_rules(&task->labels, NULL) * sizeof(a->rules[0]));
    if (a == NULL)
        return -ENOMEM;
    (void)snprintf(a->allow.service, sizeof(a->allow.service), "%s",
                   str_or_empty(task->service_name));
    a->allow.mode = modes[allow_mode_of(&task->labels)];
    a->allow.rules = a->rules;
    a->allow.rule_count = read_rules(&task->labels, a->rules);
    read_isolation(&task->labels, &a->allow);
    a->allow.ports = a->ports;
    a->allow.port_count = open_ports_of_task(task, a->ports);
    *out = &a->allow;
    return 0;
}

int allow_update(struct agent_driver *d, const struct task *task)
{
    struct overlay_allow *allow;
    int rc = allow_of_task(task, &allow);

    if (rc == 0 && d->cfg.services != NULL)
        rc = overlay_services_allow(d->cfg.services, &task->id, allow);
    free(allow);
    return rc;
}
