/* node/api/container_change.c - Requests that change an existing container. */
#include <stdio.h>

#include "node/api/api_impl.h"
#include "runtime/change.h"

struct change {
    char id[CONTAINER_ID_LEN_MAX + 1];
    char old_name[CONTAINER_NAME_LEN_MAX + 2];
};

/* NULL: answered. */
static const struct change *begin_change(struct request *r)
{
    const struct container_info *info = request_container(r);
    struct change *c = info == NULL ? NULL : request_state(r, sizeof(*c));

    if (c == NULL)
        return NULL;
    (void)snprintf(c->id, sizeof(c->id), "%s", info->spec->id);
    (void)snprintf(c->old_name, sizeof(c->old_name), "/%s",
                   info->spec->name != NULL ? info->spec->name : info->spec->id);
    return c;
}

static void on_renamed(void *owner, int err, const char *message)
{
    struct request *r = owner;
    const struct change *c = r->state;
    const struct container_info *info = runtime_container_inspect(r->api->cfg.runtime, c->id);

    if (err == 0 && info != NULL)
        events_container(r->api, "rename", info, "oldName", c->old_name);
    reply_result_empty(r, err, message, MHD_HTTP_NO_CONTENT);
}

void handle_container_rename(struct request *r)
{
    const struct change *c = begin_change(r);
    const char *name = request_query(r, "name");

    if (c == NULL)
        return;
    name = name == NULL ? "" : name + (name[0] == '/');
    request_hold(r);
    runtime_container_rename(r->api->cfg.runtime, c->id, name, on_renamed, r);
}
