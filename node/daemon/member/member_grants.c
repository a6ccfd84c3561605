/* node/daemon/member/member_grants.c - Looks up the grant of a client's credential, as the leader has
 * it. */
#include "node/daemon/member/member_grants.h"

#include <stdlib.h>

#include "base/err.h"
#include "base/sys/clock.h"
#include "node/daemon/member/member_impl.h"

struct reading {
    struct member *member;
    struct credential credential;
    grant_found done;
    void *owner;
};

static void on_read(void *owner, int err, UNUSED const struct errmsg *why)
{
    struct reading *r = owner;
    const struct manager *manager = member_manager(r->member);
    const struct grant *g = NULL;

    if (err == 0 && manager == NULL)
        err = ERR_UNAVAILABLE;
    if (err == 0)
        g = store_find_grant(manager_store(manager), &r->credential);
    if (err == 0 && (g == NULL || grant_is_expired(g, clock_wall())))
        err = ERR_NOT_FOUND;
    r->done(r->owner, err, err < 0 ? NULL : g);
    free(r);
}

void member_read_grant(void *member, const struct credential *credential, grant_found done,
                       void *owner)
{
    struct manager *manager = member_manager(member);
    struct reading *r = manager == NULL ? NULL : malloc(sizeof(*r));

    if (r == NULL) {
        done(owner, manager == NULL ? ERR_UNAVAILABLE : -ENOMEM, NULL);
        return;
    }
    *r = (struct reading){
        .member = member, .credential = *credential, .done = done, .owner = owner
    };
    manager_read(manager, on_read, r);
}

void member_find_grant(void *member, const struct credential *credential, grant_found done,
                       void *owner)
{
    struct member *m = member;
    struct id manager = finder_leader(&m->finder);

    if (m->state == MEMBER_NONE)
        done(owner, ERR_NOT_FOUND, NULL);
    else if (member_manager(m) != NULL)
        member_read_grant(m, credential, done, owner);
    else if (member_links(m) == NULL || id_is_none(&manager))
        done(owner, ERR_UNAVAILABLE, NULL);
    else
        grants_ask(m->cfg.loop, member_links(m), &manager, credential, done, owner);
}
