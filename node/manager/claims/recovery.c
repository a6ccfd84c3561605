/* Tells users how to get back the data of a volume whose holder is lost. */
#include "node/manager/claims/recovery.h"

#include <stdio.h>

#include "base/time/time_text.h"
#include "node/manager/claims/task_group.h"
#include "node/manager/plan/nodes.h"
#include "node/shared/object/volume_mirror.h"

#define WHEN_MAX 64

bool volume_is_lost(const struct store *s, const struct volume *v)
{
    const struct node *holder = store_node(s, &v->node_id);

    return v->state != VOLUME_UNBOUND &&
           (v->state == VOLUME_MISSING || holder == NULL || node_is_down(holder));
}

bool volume_is_rewritten(const struct volume *v)
{
    const struct id *node = NULL;

    if (v->backup.job != NULL && v->backup.job->step == BACKUP_INSTALLING)
        node = &v->backup.job->node_id;
    else if (volume_is_adopting(v) && v->move->copy.phase == PHASE_INSTALLING)
        node = &v->move->copy.node_id;
    return node != NULL && (id_is_none(&v->node_id) || id_equal(node, &v->node_id));
}

/* Recognizes a volume whose node was removed in the middle of installing a restore or an
 * adoption (copies_note_lost_install()). Only that case leaves a plain volume missing with
 * `made_at` 0: otherwise a volume becomes missing only after its holder has listed it. */
bool volume_is_incomplete(const struct store *s, const struct volume *v)
{
    return v->state == VOLUME_MISSING && v->made_at == 0 && !volume_is_mirrored(v) &&
           store_node(s, &v->node_id) == NULL;
}

const char *volume_restore_option(const struct store *s, const struct volume *v)
{
    return v->state != VOLUME_MISSING && store_node(s, &v->node_id) != NULL ? "--replace " : "";
}

void standby_arguments(const struct store *s, const struct volume *v, const struct volume *like,
                       char out[STANDBY_ARGUMENTS_MAX])
{
    const struct node *n = store_node(s, &like->standby->copy.node_id);
    char every[DURATION_TEXT_MAX];

    duration_format((v->standby != NULL ? v : like)->standby->interval, every);
    (void)snprintf(out, STANDBY_ARGUMENTS_MAX, "--every %s %.253s %.64s", every, v->name,
                   n == NULL || id_equal(&n->id, &v->node_id) ? "NODE" : node_name(n));
}

static const struct id *failover_node(const struct volume_standby *standby)
{
    return standby->taken_at != 0 ? &standby->copy.node_id : &standby->former.node_id;
}

wall_ns failover_time(const struct store *s, const struct volume *v)
{
    const struct volume_standby *standby = v->standby;
    const struct node *n;

    if (standby == NULL)
        return 0;
    n = store_node(s, failover_node(standby));
    if (n == NULL || n->status.state != NODE_READY || id_equal(&n->id, &v->node_id))
        return 0;
    return standby->taken_at != 0 ? standby->taken_at : standby->former.taken_at;
}

bool volume_prefers_mirror(const struct store *s, const struct volume *v)
{
    const struct volume_mirror *m = v->mirror;
    const struct node *n = volume_is_mirrored(v) ? store_node(s, &m->set.mirror.node_id) : NULL;

    return n != NULL && n->status.state == NODE_READY &&
           (m->set.is_in_sync || (m->of_mirror.is_whole && m->alone_since > failover_time(s, v)));
}

/* Returns whether all volumes that tasks mount together with `v` have their standby copies on the
 * node that has the standby copy of `v`, so that they can fail over together. */
static bool is_set_whole(const struct store *s, const struct volume *v)
{
    bool is_whole = true;
    struct group g;
    struct plan p;

    if (store_volume(s, &v->id) == NULL) /* the claim is not stored yet */
        return true;
    plan_init(&p, s, (struct control_time){ 0 }, NULL);
    g = group_by_tasks(&p, v);
    for (size_t i = 1; i < g.count && is_whole; i++) {
        const struct volume *other = store_volume(s, &g.volumes[i]);

        is_whole = other->standby != NULL &&
                   id_equal(failover_node(other->standby), failover_node(v->standby));
    }
    plan_deinit(&p);
    return is_whole;
}

static const char *when(wall_ns taken, wall_ns now, char out[WHEN_MAX])
{
    const int64_t second = (int64_t)NS_PER_S;
    char text[WHEN_MAX];

    if (now == 0)
        time_format(taken / second * second, text);
    else
        duration_format(MAX(now - taken, 0) / second * second, text);
    (void)snprintf(out, WHEN_MAX, "%.40s%s", text, now == 0 ? "" : " ago");
    return out;
}

void volume_recovery_text(const struct store *s, const struct volume *v, wall_ns now,
                          char out[RECOVERY_TEXT_MAX])
{
    char text[WHEN_MAX];
    size_t len = 0;

    out[0] = '\0';
    if (!volume_is_lost(s, v))
        return;
    if (volume_is_rewritten(v)) {
        (void)snprintf(out, RECOVERY_TEXT_MAX,
                       "give up the restore or adoption that it was installing with `shoal node rm "
                       "%.64s` and repeat that on another node, or ",
                       v->node_name);
        return;
    }
    if (volume_prefers_mirror(s, v))
        len = (size_t)snprintf(
            out, RECOVERY_TEXT_MAX, "use its mirror%s%s: `shoal volume failover %.253s`, or ",
            v->mirror->set.is_in_sync ? "" : ", losing the commits since ",
            v->mirror->set.is_in_sync ? "" : when(v->mirror->alone_since, now, text), v->name);
    else if (failover_time(s, v) != 0 && !is_set_whole(s, v))
        len = (size_t)snprintf(out, RECOVERY_TEXT_MAX,
                               "use the standby copy of %s as docs/reference/volume-copies.md "
                               "describes for an incomplete set, or ",
                               when(failover_time(s, v), now, text));
    else if (failover_time(s, v) != 0)
        len = (size_t)snprintf(out, RECOVERY_TEXT_MAX,
                               "use the standby copy of %s: `shoal volume failover %.253s`, or ",
                               when(failover_time(s, v), now, text), v->name);
    if (v->backup.settings != NULL && v->backup.good_at != 0)
        (void)snprintf(out + len, RECOVERY_TEXT_MAX - len,
                       "use the backup of %s: `shoal volume restore %s%.253s`, or ",
                       when(v->backup.good_at, now, text), volume_restore_option(s, v), v->name);
    else if (volume_is_incomplete(s, v))
        (void)snprintf(out + len, RECOVERY_TEXT_MAX - len,
                       "use a backup: `shoal volume restore %.253s` with --repository and "
                       "--password-secret, or ",
                       v->name);
}
