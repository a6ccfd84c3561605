/* Warns when a task's volumes come back from different moments. */
#include "node/manager/storage/volumes/moments.h"

#include <string.h>

#include "node/manager/claims/recovery.h"
#include "node/manager/claims/task_group.h"

static bool comes_along(const struct store *s, const struct volume *v, const struct volume *other,
                        enum data_change change)
{
    if (change == BEFORE_FAILOVER)
        return id_equal(&v->node_id, &other->node_id) &&
               (volume_prefers_mirror(s, v) || failover_time(s, v) == failover_time(s, other));
    return change == AFTER_RESTORE && !str_is_empty(v->backup.restored_with) &&
           strcmp(v->backup.restored_with, str_or_empty(other->backup.restored_with)) == 0;
}

static const struct volume *find_left_out(struct plan *p, const struct volume *v,
                                          enum data_change change)
{
    const struct group g = group_by_tasks_anywhere(p, v);
    struct store_iter it;

    for (size_t i = 1; i < g.count; i++)
        if (!comes_along(p->store, v, store_volume(p->store, &g.volumes[i]), change))
            return store_volume(p->store, &g.volumes[i]);
    if (g.service_count > 0 || v->backup.good_at == 0 || change == BEFORE_FAILOVER)
        return NULL;
    /* Without its service, a set is known by the time of its last backup. */
    STORE_EACH (&it, p->store, OBJECT_VOLUME, struct volume, other)
        if (other != v && other->backup.good_at == v->backup.good_at &&
            !comes_along(p->store, v, other, change))
            return other;
    return NULL;
}

int moments_warn(const struct store *s, const char *name, enum data_change change,
                 struct str_list *out)
{
    static const char *const ways[] = {
        [BEFORE_ADOPTION] = "adopted the data of both",
        [BEFORE_FAILOVER] = "checked them, or restored a backup of both",
        [AFTER_RESTORE] = "restored both from one moment",
    };
    const struct volume *v = object_volume(store_find_name(s, OBJECT_VOLUME, name)), *other;
    struct errmsg warning;
    struct plan p;
    int rc;

    plan_init(&p, s, (struct control_time){ 0 }, NULL);
    other = v == NULL ? NULL : find_left_out(&p, v, change);
    rc = p.err;
    plan_deinit(&p);
    if (other == NULL)
        return rc;
    errmsg_set(&warning, 0,
               "%svolumes %.200s and %.200s of one task may now be from different moments; if they "
               "must match, keep their service at a scale of 0 until you have %s",
               change == AFTER_RESTORE ? "warning: " : "", name, other->name, ways[change]);
    return str_list_append(out, warning.text);
}
