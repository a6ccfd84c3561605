/* node/worker/agent/exclusive_resources.c - Finds a task's exclusive resources, and whether another task's overlap
 * them. */
#include "node/worker/agent/exclusive_resources.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "node/shared/object/host_access.h"
#include "node/shared/object/sidecar.h"
#include "node/shared/object/slot_data.h"
#include "node/shared/object/text/template.h"

/* A name that cannot be expanded is left out: its task is rejected. */
static int add_source(const struct template_context *context, const char *source,
                      struct str_list *out)
{
    struct buf name;
    int rc;

    buf_init(&name, OBJECT_TEXT_LEN_MAX);
    rc = template_expand(context, slice_of_str(source), &name, &(struct errmsg){ "" });
    if (rc == 0)
        rc = buf_append_byte(&name, 0);
    if (rc == 0)
        rc = str_list_append(out, (const char *)buf_slice(&name).ptr);
    buf_deinit(&name);
    return rc == -ENOMEM ? rc : 0;
}

static int add_mounts(const struct template_context *context, const struct task_container *c,
                      struct exclusive_resources *out)
{
    int rc = 0;

    for (size_t i = 0; c != NULL && i < c->mounts.count && rc == 0; i++) {
        const struct mount *m = &c->mounts.items[i];

        if (mount_is_named_volume(m) && !m->read_only)
            rc = add_source(context, m->source, &out->volumes);
        else if (m->type == MOUNT_BIND && !m->read_only &&
                 !host_access_is_system_path(str_or_empty(m->source)))
            rc = add_source(context, str_or_empty(m->source), &out->binds);
    }
    return rc;
}

static int add_host_ports(const struct task *t, struct port_list *out)
{
    for (size_t i = 0; i < t->ports.count; i++) {
        const struct port *p = &t->ports.items[i];
        struct port *copy;

        if (p->publish_mode != PUBLISH_HOST || p->published_port == 0)
            continue;
        copy = LIST_ADD(out);
        if (copy == NULL)
            return -ENOMEM;
        *copy = (struct port){ .publish_mode = PUBLISH_HOST,
                               .protocol = p->protocol,
                               .published_port = p->published_port };
    }
    return 0;
}

int exclusive_resources_read(const struct task *t, const struct id *node_id,
                             struct exclusive_resources *out)
{
    static char same[] = ""; /* for all tasks of this node, so it tells no names apart */
    const struct node_description node = { .hostname = same,
                                           .platform = { .architecture = same, .os = same } };
    const struct template_context context = { .task = t, .node_id = node_id, .node = &node };
    struct exclusive_resources f = { .is_known = true,
                                     .service_id = t->service_id,
                                     .slot = t->slot };
    struct sidecar_list sidecars;
    int rc = sidecars_read(&t->spec, &sidecars, &(struct errmsg){ "" });

    if (rc != -ENOMEM)
        rc = add_mounts(&context, t->spec.container, &f);
    for (size_t i = 0; i < sidecars.count && rc == 0; i++)
        rc = add_mounts(&context, &sidecars.items[i].container, &f);
    sidecars_clear(&sidecars);
    if (rc == 0)
        rc = add_host_ports(t, &f.host_ports);
    if (rc < 0)
        exclusive_resources_deinit(&f);
    else
        *out = f;
    return rc;
}

void exclusive_resources_deinit(struct exclusive_resources *f)
{
    str_list_clear(&f->volumes);
    str_list_clear(&f->binds);
    free(f->host_ports.items);
    f->host_ports = (struct port_list){ 0 };
}

static bool overlap(const struct str_list *a, const struct str_list *b)
{
    for (size_t i = 0; i < a->count; i++)
        for (size_t k = 0; k < b->count; k++)
            if (strcmp(a->items[i], b->items[k]) == 0)
                return true;
    return false;
}

bool exclusive_resources_must_wait(const struct task *t, const struct exclusive_resources *own,
                                   const struct exclusive_resources *other,
                                   enum other_task_state state)
{
    const bool is_same_service = id_equal(&own->service_id, &other->service_id);
    const bool has_same_slot = is_same_service && own->slot == other->slot;
    /* A service that a rollback has brought back has the volumes without a name of the removed service. */
    const bool has_same_volumes =
        own->slot == other->slot &&
        strncmp(own->service_id.text, other->service_id.text, SLOT_ID_LEN) == 0;

    if (t->sharing == TASK_SHARING_BESIDE)
        return false;
    if (!other->is_known) /* its row was gone before this daemon started */
        return true;
    if (state == OTHER_TASK_STOPS)
        return has_same_volumes || overlap(&own->volumes, &other->volumes) ||
               (!is_same_service && overlap(&own->binds, &other->binds));
    return has_same_slot && t->sharing == TASK_SHARING_ALONE;
}
