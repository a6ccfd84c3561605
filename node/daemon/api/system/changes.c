/* node/daemon/api/system/changes.c - Passes changes of the store and of containers on to events, logs and waits. */
#include <stdio.h>

#include "node/daemon/api/containers/containers.h"
#include "node/daemon/api/containers/exec.h"
#include "node/daemon/api/containers/logs.h"
#include "node/daemon/api/containers/mounts_json.h"
#include "node/daemon/api/containers/networks.h"
#include "node/daemon/api/containers/wait.h"
#include "node/daemon/api/http/server.h"

void api_on_changed(struct api *api, const struct store_changes *changes)
{
    for (size_t i = 0; i < changes->count; i++) {
        const struct store_change *c = &changes->items[i];

        if (c->kind == OBJECT_TASK && c->after != NULL)
            logs_on_task(api, object_task(c->after));
        events_object(api, c);
    }
}

static const char *container_action(enum container_event_kind kind,
                                    const struct container_info *info)
{
    switch (kind) {
    case CONTAINER_EVENT_FOUND:
        return NULL; /* nothing happened */
    case CONTAINER_EVENT_CREATED:
        return "create";
    case CONTAINER_EVENT_STARTED:
        return "start";
    case CONTAINER_EVENT_EXITED:
        return "die";
    case CONTAINER_EVENT_PAUSED:
        return "pause";
    case CONTAINER_EVENT_UNPAUSED:
        return "unpause";
    case CONTAINER_EVENT_REMOVED:
        return "destroy";
    case CONTAINER_EVENT_READINESS:
        return info->readiness == HEALTH_HEALTHY     ? "readiness: ready"
               : info->readiness == HEALTH_UNHEALTHY ? "readiness: not ready"
                                                     : NULL;
    case CONTAINER_EVENT_PRIMARY:
        return info->primary == HEALTH_HEALTHY     ? "role: primary"
               : info->primary == HEALTH_UNHEALTHY ? "role: replica"
                                                   : NULL;
    case CONTAINER_EVENT_POST_START:
        return info->hook_error[0] != '\0' ? "post_start: failed" : NULL;
    case CONTAINER_EVENT_PRE_STOP:
        return info->hook_error[0] != '\0' ? "pre_stop: failed" : NULL;
    case CONTAINER_EVENT_HEALTH:
        return info->health == HEALTH_HEALTHY     ? "health_status: healthy"
               : info->health == HEALTH_UNHEALTHY ? "health_status: unhealthy"
                                                  : NULL;
    }
    return NULL;
}

static void publish_volumes(struct api *api, enum container_event_kind kind,
                            const struct container_info *info)
{
    for (size_t i = 0; info->event_volumes != NULL && i < info->event_volumes->count; i++)
        events_volume(api, container_action(kind, info), info->event_volumes->items[i]);
    if (kind == CONTAINER_EVENT_STARTED)
        events_mounts(api, "mount", info, mounts_json(info));
    else if (kind == CONTAINER_EVENT_EXITED)
        events_mounts(api, "unmount", info, mounts_json(info));
}

void api_on_container(struct api *api, enum container_event_kind kind,
                      const struct container_info *info)
{
    const char *action = container_action(kind, info);
    char code[16];

    if (kind == CONTAINER_EVENT_STARTED || kind == CONTAINER_EVENT_EXITED)
        networks_publish(api, kind == CONTAINER_EVENT_STARTED ? "connect" : "disconnect", info);
    publish_volumes(api, kind, info);
    execs_on_container(api, kind, info);
    if (kind == CONTAINER_EVENT_EXITED)
        containers_auto_remove(api, info);
    waits_on_container(api, kind, info);
    (void)snprintf(code, sizeof(code), "%d", info->exit_code);
    if (kind == CONTAINER_EVENT_EXITED && info->oom_killed)
        events_container(api, "oom", info, NULL, NULL);
    if (action != NULL)
        events_container(api, action, info, kind == CONTAINER_EVENT_EXITED ? "exitCode" : NULL,
                         code);
}
