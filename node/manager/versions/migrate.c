/* Brings the objects that earlier releases have stored to today's form. Each step can be repeated. */
#include "node/manager/versions/migrate.h"

#include <errno.h>
#include <string.h>

#include "node/manager/orchestrator/periodic.h"

/* The subnet "-" stands for none. */
static bool is_placeholder(const struct subnet_config *c)
{
    return strcmp(str_or_empty(c->subnet), "-") == 0;
}

static void drop_placeholders(struct plan *p, const struct network *seen)
{
    for (size_t i = seen->subnets.count; i-- > 0;) {
        struct network *n =
            is_placeholder(&seen->subnets.items[i]) ? plan_edit_network(p, &seen->id) : NULL;

        if (n == NULL)
            continue;
        fields_deinit(&subnet_config_type, &n->subnets.items[i]);
        memmove(&n->subnets.items[i], &n->subnets.items[i + 1],
                (--n->subnets.count - i) * sizeof(n->subnets.items[0]));
    }
}

/* A job that has the label of a schedule, but no status for it, was run as an ordinary job. So its
 * present iteration is over. */
static void begin_schedule(struct plan *p, const struct service *seen)
{
    struct service *s;

    if (seen->schedule != NULL || seen->job_status == NULL || !periodic_is_wanted(&seen->spec))
        return;
    s = plan_edit_service(p, &seen->id);
    if (s == NULL)
        return;
    s->job_status->iteration.index++;
    if (periodic_admit(s, p->now.wall) < 0)
        p->err = -ENOMEM;
}

/* A held update may name its obstacle only in its message. */
static void locate_obstacle(struct plan *p, const struct service *seen)
{
    static const char words[] = "; the old tasks keep running, because a new one would have ";
    const struct update_status *u = seen->update_status;
    const char *held =
        u == NULL || u->obstacle_at != 0 ? NULL : strstr(str_or_empty(u->message), words);
    struct service *s = held == NULL ? NULL : plan_edit_service(p, &seen->id);

    if (s != NULL)
        s->update_status->obstacle_at = (uint32_t)((size_t)(held - u->message) + strlen(words));
}

void objects_migrate(struct plan *p)
{
    struct store_iter it;

    STORE_EACH (&it, p->store, OBJECT_NETWORK, struct network, n)
        drop_placeholders(p, n);
    STORE_EACH_STORED (&it, p->store, OBJECT_SERVICE, struct service, s) {
        begin_schedule(p, s);
        locate_obstacle(p, s);
    }
}
