/* Says which points the labels of services ask of a volume. */
#include "node/shared/object/points_wish.h"

#include "node/shared/object/labels.h"

struct points_wish points_wish_of(const struct str_map *service_labels)
{
    return (struct points_wish){
        .is_to_survive = label_is_true(service_labels, LABEL_SURVIVE),
        .has_rewind_label = str_map_get(service_labels, LABEL_VOLUME_REWIND) != NULL,
        .rewind = label_number(service_labels, LABEL_VOLUME_REWIND),
        .space = (uint64_t)label_number(service_labels, LABEL_VOLUME_REWIND_SPACE),
    };
}

struct points_wish points_wish_merge(struct points_wish a, struct points_wish b)
{
    return (struct points_wish){ .is_to_survive = a.is_to_survive || b.is_to_survive,
                                 .has_rewind_label = a.has_rewind_label || b.has_rewind_label,
                                 .rewind = MAX(a.rewind, b.rewind),
                                 .space = MAX(a.space, b.space) };
}

int64_t points_wish_keep(struct points_wish w)
{
    /* The label overrides `survive`, so that `0s` can turn the points off. */
    if (w.has_rewind_label)
        return w.rewind;
    return w.is_to_survive ? POINTS_OF_SURVIVOR_NS : 0;
}

uint64_t points_wish_space(struct points_wish w, uint64_t volume_size)
{
    if (points_wish_keep(w) == 0)
        return 0;
    return w.space != 0 ? w.space : volume_size;
}

int64_t points_rounded_reach(int64_t reach)
{
    const int64_t minute = 60 * (int64_t)NS_PER_S, hour = 60 * minute;
    const int64_t unit = reach >= 3 * hour ? hour : reach >= minute ? minute : (int64_t)NS_PER_S;

    return MAX(reach - reach % unit, unit);
}
