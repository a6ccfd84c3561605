/* Checks the labels for backups, standby copies and mirrors when a service is admitted. */
#include "node/manager/storage/protection/protection.h"
#include "node/manager/storage/requests.h"

/* A service whose labels an older version has stored unchecked can still be scaled and updated. */
int check_protection_labels(struct admit *a, const struct service *s)
{
    struct plan p;
    int rc;

    if (!protection_is_asked(&s->spec) ||
        (s->previous_spec != NULL && !protection_differs(s->previous_spec, &s->spec)))
        return 0;
    plan_init(&p, a->store, (struct control_time){ .wall = a->wall }, NULL);
    rc = protection_check(&p, s, a->err);
    rc = p.err < 0 ? p.err : rc;
    plan_deinit(&p);
    return rc;
}
