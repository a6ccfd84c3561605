/* node/daemon/member/member_images.c - Finds out which images the cluster's services need, from the store
 * of this manager, or from the manager that serves this worker. */
#include "node/daemon/member/member_images.h"

#include <errno.h>
#include <stdlib.h>

#include "base/collections/omap_records.h"
#include "base/err.h"
#include "node/daemon/member/member_impl.h"
#include "node/manager/images/image_keepers.h"
#include "node/worker/peer/images/images.h"

int member_list_service_images(void *member, struct service_images *out)
{
    const struct manager *manager = member_manager(member);
    struct omap needs = { 0 };
    int rc = manager == NULL ? ERR_UNAVAILABLE : image_needs_read(manager_store(manager), &needs);

    for (const struct omap_node *e = omap_first(&needs); e != NULL && rc == 0; e = omap_next(e))
        rc = service_images_add(out, ((const struct needed_image *)omap_value(e))->reference);
    omap_free_records(&needs);
    return rc;
}

void member_each_kept_image(void *member, void (*on_image)(void *ctx, const char *image), void *ctx)
{
    const struct member *m = member;

    for (size_t i = 0; i < m->record.kept_images.count; i++)
        on_image(ctx, m->record.kept_images.items[i].reference);
}

void member_find_service_images(void *member, service_images_found done, void *owner)
{
    struct member *m = member;
    struct service_images set = { 0 };
    struct id manager = finder_leader(&m->finder);

    if (m->state == MEMBER_NONE)
        done(owner, 0, &set);
    else if (member_manager(m) != NULL)
        done(owner, member_list_service_images(m, &set), &set);
    else if (member_links(m) == NULL || id_is_none(&manager))
        done(owner, ERR_UNAVAILABLE, NULL);
    else
        service_images_ask(m->cfg.loop, member_links(m), &manager, done, owner);
    fields_deinit(&service_images_type, &set);
}

struct confirmation {
    void *member;
    service_images_found done;
    void *owner;
};

static void on_store_refreshed(void *owner, int err, UNUSED const struct errmsg *why)
{
    const struct confirmation c = *(struct confirmation *)owner;
    struct service_images set = { 0 };

    free(owner);
    c.done(c.owner, err < 0 ? err : member_list_service_images(c.member, &set), &set);
    fields_deinit(&service_images_type, &set);
}

void member_confirm_service_images(void *member, service_images_found done, void *owner)
{
    const struct member *m = member;
    struct manager *manager = member_manager(member);
    struct confirmation *c = manager == NULL || m->state == MEMBER_NONE ? NULL : malloc(sizeof(*c));

    if (m->state == MEMBER_NONE) {
        done(owner, ERR_UNAVAILABLE, NULL);
    } else if (manager == NULL) {
        member_find_service_images(member, done, owner);
    } else if (c == NULL) {
        done(owner, -ENOMEM, NULL);
    } else {
        *c = (struct confirmation){ member, done, owner };
        manager_read(manager, on_store_refreshed, c);
    }
}

void member_share_image(void *member, const char *reference, uint64_t namer, member_done done,
                        void *owner)
{
    const struct member *m = member;
    const struct manager *manager = member_manager(member);
    struct id keepers[IMAGE_KEEPERS];
    size_t count;

    if (m->images == NULL || manager == NULL) {
        done(owner, ERR_UNAVAILABLE, "this node is not a manager");
        return;
    }
    count = image_first_keepers(manager_store(manager), reference, member_node_id(m), keepers);
    images_share(m->images, reference, namer, keepers, count, done, owner);
}

struct service_images member_take_announced_images(void *member)
{
    const struct member *m = member;

    return m->images == NULL ? (struct service_images){ 0 } : images_take_announced(m->images);
}
