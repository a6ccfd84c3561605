/* node/daemon/member/member_images.c - Finds out which images the cluster's services need, from the store
 * of this manager, or from the manager that serves this worker. */
#include "node/daemon/member/member_images.h"

#include <errno.h>
#include <stdlib.h>

#include "base/err.h"
#include "node/daemon/member/member_impl.h"
#include "node/shared/object/project_files.h"
#include "node/shared/object/sidecar.h"
#include "node/shared/object/stack.h"

static int add_container(struct service_images *set, const struct task_container *c)
{
    struct str_list images = { 0 };
    int rc = container_list_images(c, &images);

    for (size_t i = 0; rc == 0 && i < images.count; i++)
        rc = service_images_add(set, images.items[i]);
    str_list_clear(&images);
    return rc;
}

static int add_spec(struct service_images *set, const struct service_spec *spec)
{
    struct sidecar_list sidecars;
    struct errmsg ignored;
    int rc;

    if (spec == NULL || spec->task.container == NULL)
        return 0;
    rc = sidecars_read(&spec->task, &sidecars, &ignored);
    if (rc == 0)
        rc = add_container(set, spec->task.container);
    for (size_t i = 0; rc == 0 && i < sidecars.count; i++)
        rc = add_container(set, &sidecars.items[i].container);
    sidecars_clear(&sidecars);
    return rc;
}

static int add_revision(struct service_images *set, const struct revision *revision)
{
    struct service_spec spec = { 0 };
    int rc = 0;

    if (revision->spec.len > 0)
        rc = fields_decode(&service_spec_type, slice_of(revision->spec.ptr, revision->spec.len),
                           &spec, NULL);
    if (rc == 0)
        rc = add_spec(set, &spec);
    fields_deinit(&service_spec_type, &spec);
    return rc;
}

int member_list_service_images(void *member, struct service_images *out)
{
    const struct manager *manager = member_manager(member);
    struct store_iter it;

    if (manager == NULL)
        return ERR_UNAVAILABLE;
    STORE_EACH_STORED (&it, manager_store(manager), OBJECT_SERVICE, struct service, s) {
        int rc = add_spec(out, &s->spec);

        if (rc == 0)
            rc = add_spec(out, s->previous_spec); /* for a rollback */
        for (size_t i = 0; rc == 0 && i < s->revisions.count; i++)
            rc = add_revision(out, &s->revisions.items[i]);
        if (rc < 0)
            return rc;
    }
    STORE_EACH (&it, manager_store(manager), OBJECT_STACK_CONTENT, struct stack_content, c) {
        for (size_t i = 0; i < c->services.count; i++) { /* a rollback may bring one back */
            int rc = add_spec(out, c->services.items[i].spec);

            if (rc < 0)
                return rc;
        }
    }
    return 0;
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

struct service_images member_take_announced_images(void *member)
{
    const struct member *m = member;

    return m->images == NULL ? (struct service_images){ 0 } : images_take_announced(m->images);
}
