/* Admits requests about a volume's points. */
#include <errno.h>

#include "base/err.h"
#include "node/manager/storage/requests.h"
#include "node/manager/storage/volumes/copies.h"
#include "node/shared/object/volume_mirror.h"

int admit_volume_with_points(const struct store *s, const char *name, const struct volume **out,
                             struct errmsg *why)
{
    *out = object_volume(store_find_name(s, OBJECT_VOLUME, name));
    if (*out == NULL)
        return errmsg_set(
            why, ERR_NOT_FOUND,
            "volume %.100s has no claim; `shoal volume ls --cluster` lists all volumes", name);
    return volume_check_points(s, *out, why) < 0
               ? errmsg_prefix(why, ERR_CONFLICT, "volume %.100s", name)
               : 0;
}

/* Implements --no-undo. A rewind normally saves the data that it overwrites, and this option turns
 * that off. */
static int forgo_undo(struct plan *p, const struct volume *seen)
{
    struct volume *v = plan_edit_volume(p, &seen->id);

    if (v == NULL)
        return -ENOMEM;
    v->mirror->points.rewind.has_no_undo = true;
    return 0;
}

int admit_volume_rewind(struct admit *a, const struct rewind_request *r, struct id *out_id)
{
    int rc = r->targets.count == 0 ? refuse(a, ERR_INVALID, "Volumes: name at least one") : 0;
    struct plan p;

    *out_id = admit_fresh_id(a);
    admit_plan_begin(a, &p);
    for (size_t i = 0; i < r->targets.count && rc == 0; i++) {
        const struct rewind_target *t = &r->targets.items[i];
        const struct volume *v;

        rc = admit_volume_with_points(a->store, t->volume, &v, a->err);
        if (rc == 0 && (rc = rewind_request(&p, plan_get_volume(&p, &v->id), t->time, out_id,
                                            (uint32_t)r->targets.count, a->err)) < 0)
            errmsg_prefix(a->err, rc, "volume %.100s", t->volume);
        if (rc == 0 && r->has_no_undo)
            rc = forgo_undo(&p, v);
    }
    return admit_plan_end(a, &p, rc);
}
