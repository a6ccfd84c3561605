/* Reports where volumes are not protected as the labels of their services say. */
#include "node/manager/storage/protection/protection.h"

#include "base/utf8.h"
#include "node/manager/storage/hooks.h"

static void check_volume(const struct volume *v, struct cluster_health *out)
{
    const struct volume_protection *own = &v->protection;
    bool backups = own->backups == ORIGIN_COMMAND, standby = own->standby == ORIGIN_COMMAND;

    if (!str_is_empty(own->problem))
        finding_add(out, FINDING_PROTECTION_LABELS, &v->id, "volume %s: %.640s", v->name,
                    own->problem);
    if (own->awaits_restore)
        finding_add_with(out, FINDING_AWAITS_RESTORE, &v->id, PARTICULARS(v->name, v->name),
                         "volume %s is not backed up: its repository has backups of earlier data",
                         v->name);
    if (backups || standby)
        finding_add_with(out, FINDING_PROTECTION_OVERRIDDEN, &v->id, PARTICULARS(v->name),
                         "volume %s: a command overrides the labels for its %s", v->name,
                         !standby  ? "backups"
                         : backups ? "backups and standby copy"
                                   : "standby copy");
}

void health_check_protection(const struct store *s, wall_ns now, struct cluster_health *out)
{
    struct store_iter it;
    struct errmsg why;
    struct plan p;

    plan_init(&p, s, (struct control_time){ .wall = now }, NULL);
    STORE_EACH (&it, s, OBJECT_SERVICE, struct service, service) {
        if (!id_is_none(&service->checks) || !protection_is_asked(&service->spec) ||
            protection_check(&p, service, &why) == 0)
            continue;
        utf8_repair(why.text); /* a value may be cut within a character */
        finding_add(out, FINDING_PROTECTION_LABELS, &service->id, "service %s: %s",
                    service->spec.name, why.text);
    }
    if (p.err < 0)
        out->err = p.err;
    plan_deinit(&p);
    STORE_EACH (&it, s, OBJECT_VOLUME, struct volume, v)
        check_volume(v, out);
}
