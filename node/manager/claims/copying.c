/* Records how far a volume's long copy is, and puts that into words. */
#include "node/manager/claims/copying.h"

#include "node/shared/object/text/pace_words.h"

/* A node measures every few seconds. After this long without news, it or its command is gone. */
#define OUTDATED_NS (10 * (int64_t)NS_PER_S)
#define QUEUED_NS   (2 * (int64_t)NS_PER_S)

const struct copy_pace *copying_pace(const struct volume *v, wall_ns now)
{
    return v != NULL && v->copying.pace.rate != 0 && now - OUTDATED_NS < v->copying.advanced_at
               ? &v->copying.pace
               : NULL;
}

bool copying_is_queued(const struct volume *v, wall_ns now)
{
    return v->copying.is_queued && now - OUTDATED_NS < v->copying.advanced_at;
}

bool copying_is_deferred(const struct volume *v, wall_ns now)
{
    return v->copying.deferred_at != 0 &&
           now - FILL_CHECK_NS - OUTDATED_NS < v->copying.deferred_at;
}

void copying_reported(struct plan *p, const struct id *volume, const struct copy_report *r)
{
    const struct volume *seen = plan_get_volume(p, volume);
    const bool is_recorded = id_equal(&seen->copying.copy_id, &r->command.copy_id) &&
                             seen->copying.action == r->command.action;
    const bool is_news = is_recorded ? !fields_equal(&copy_pace_type, &seen->copying.pace, &r->pace)
                                     : r->pace.rate != 0 && copying_pace(seen, p->now.wall) == NULL;
    /* Of the work that a node queues, only a first copy has a time limit. */
    const bool awaits_turn = r->is_queued && r->command.backup == NULL &&
                             p->now.wall - QUEUED_NS >= seen->copying.advanced_at;
    const bool has_got_turn = is_recorded && seen->copying.is_queued && !r->is_queued;
    struct volume *v = is_news || awaits_turn || has_got_turn ? plan_edit_volume(p, volume) : NULL;

    if (v == NULL)
        return;
    v->copying.copy_id = r->command.copy_id;
    v->copying.action = r->command.action;
    v->copying.pace = r->pace;
    v->copying.is_queued = r->is_queued && r->command.backup == NULL;
    if (r->pace.rate != 0 || awaits_turn)
        v->copying.advanced_at = p->now.wall;
}

struct errmsg pace_rate_text(const struct copy_pace *pace)
{
    return pace == NULL ? (struct errmsg){ "" } : pace_rate_words(pace);
}

struct errmsg pace_text(const struct copy_pace *pace)
{
    return pace == NULL ? (struct errmsg){ "" } : pace_words(pace);
}
