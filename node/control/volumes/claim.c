#include "node/control/volumes/claim.h"

#include <errno.h>

#include "node/control/plan/nodes.h"

const struct volume *volume_named(const struct plan *p, const char *name)
{
    return object_volume(plan_find_name(p, OBJECT_VOLUME, name));
}

const struct volume *task_tying_volume(const struct plan *p, const struct task *t)
{
    for (size_t i = 0; i < t->volumes.count; i++) {
        const struct volume *v = plan_get_volume(p, &t->volumes.items[i].id);

        if (v != NULL && !t->volumes.items[i].is_cache && id_equal(&v->node_id, &t->node_id))
            return v;
    }
    return NULL;
}

void volume_hand_over(struct plan *p, struct volume *v, const struct node *n)
{
    v->node_id = n->id;
    v->epoch++;
    v->state = VOLUME_NEW;
    v->size = 0;
    v->made_at = 0;
    if (str_set(&v->node_name, node_name(n)) < 0)
        p->err = -ENOMEM;
}
