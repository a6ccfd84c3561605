/* Collects the needed images from all service specs in the store. An old revision that cannot be
 * decoded is skipped, because no task can run from it. */
#include "node/manager/images/image_needs.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/collections/omap_records.h"
#include "node/shared/object/image_name.h"
#include "node/shared/object/project_files.h"
#include "node/shared/object/sidecar.h"
#include "node/shared/object/stack.h"

int image_needs_of_task(const struct task_spec *task, struct str_list *out)
{
    struct sidecar_list sidecars;
    int rc;

    if (task->container == NULL)
        return 0;
    rc = sidecars_read(task, &sidecars, &(struct errmsg){ "" });
    if (rc != -ENOMEM)
        rc = container_list_images(task->container, out);
    for (size_t i = 0; rc == 0 && i < sidecars.count; i++)
        rc = container_list_images(&sidecars.items[i].container, out);
    sidecars_clear(&sidecars);
    return rc;
}

static int add(struct omap *all, const char *reference, const char *service, uint64_t base_of,
               enum kept_use use)
{
    const size_t len = strlen(reference);
    struct needed_image *need = omap_get(all, slice_of(reference, len));

    if (need != NULL && use == KEPT_USE_CURRENT)
        need->use = use;
    if (len == 0 || len > KEPT_IMAGE_LEN_MAX || need != NULL)
        return 0;
    need = omap_add_record(all, slice_of(reference, len), sizeof(*need) + len + 1);
    if (need == NULL)
        return -ENOMEM;
    need->key = image_key(reference);
    need->base_of = base_of;
    need->use = use;
    (void)snprintf(need->service, sizeof(need->service), "%s", service);
    memcpy(need->reference, reference, len + 1);
    return 0;
}

static int add_first_fills(struct omap *all, const struct store *s, const struct task_spec *task,
                           const char *service, enum kept_use use)
{
    struct str_map fills = { 0 };
    int rc = task_list_first_fills(task, &fills);

    for (size_t i = 0; rc == 0 && i < fills.count; i++) {
        const struct volume *v =
            object_volume(store_find_name(s, OBJECT_VOLUME, fills.items[i].key));

        if (v == NULL || !v->is_filled)
            rc = add(all, fills.items[i].value, service, 0, use);
    }
    str_map_clear(&fills);
    return rc;
}

static int add_spec(struct omap *all, const struct store *store, const struct service_spec *spec,
                    const char *service, enum kept_use use)
{
    struct str_list images = { 0 };
    int rc = spec == NULL ? 0 : image_needs_of_task(&spec->task, &images);

    for (size_t i = 0; rc == 0 && i < images.count; i++)
        rc = add(all, images.items[i], service, 0, use);
    str_list_clear(&images);
    return rc < 0 || spec == NULL ? rc : add_first_fills(all, store, &spec->task, service, use);
}

static int add_revision(struct omap *all, const struct store *store,
                        const struct revision *revision, const char *service)
{
    struct service_spec spec = { 0 };
    int rc;

    if (revision->spec.len == 0)
        return 0;
    rc = fields_decode(&service_spec_type, bytes_slice(&revision->spec), &spec, NULL);
    if (rc == 0)
        rc = add_spec(all, store, &spec, service, KEPT_USE_FORMER);
    fields_deinit(&service_spec_type, &spec);
    return rc == -ENOMEM ? rc : 0;
}

static int add_service(struct omap *all, const struct store *store, const struct service *s)
{
    const char *name = str_or_empty(s->spec.name);
    int rc = add_spec(all, store, &s->spec, name, KEPT_USE_CURRENT);

    if (rc == 0)
        rc = add_spec(all, store, s->previous_spec, name, KEPT_USE_FORMER);
    for (size_t i = 0; rc == 0 && i < s->revisions.count; i++)
        rc = add_revision(all, store, &s->revisions.items[i], name);
    return rc;
}

/* Looks for the base images of `image` in two places:
 *   - The nodes' reports. A node reports a base only if it has both the base and `image`.
 *   - The images that the leader has told the nodes to keep (`kept_images`). A base that was
 *     reported once is still found there after the reporting node has left the cluster. */
int image_needs_bases(const struct store *s, const char *image, struct str_list *out)
{
    const uint64_t key = image_key(image);
    struct store_iter it;
    int rc = 0;

    if (!image_name_is_built(image))
        return 0;
    STORE_EACH (&it, s, OBJECT_NODE, struct node, n) {
        const struct node_image *listed = node_image_find(&n->description.images, key);

        for (size_t i = 0; rc == 0 && listed != NULL && i < listed->bases.count; i++)
            rc = str_list_append(out, listed->bases.items[i]);
        for (size_t i = 0; rc == 0 && i < n->kept_images.count; i++)
            if (n->kept_images.items[i].base_of == key)
                rc = str_list_append(out, n->kept_images.items[i].reference);
    }
    return rc;
}

static int add_bases(struct omap *all, const struct store *s, const struct needed_image *built)
{
    struct str_list bases = { 0 };
    int rc = image_needs_bases(s, built->reference, &bases);

    for (size_t i = 0; rc == 0 && i < bases.count; i++)
        rc = add(all, bases.items[i], built->service, built->key, built->use);
    str_list_clear(&bases);
    return rc;
}

int image_needs_read(const struct store *s, struct omap *out)
{
    struct store_iter it;
    int rc = 0;

    STORE_EACH_STORED (&it, s, OBJECT_SERVICE, struct service, service)
        if (rc == 0 && !service->pending_delete)
            rc = add_service(out, s, service);
    STORE_EACH (&it, s, OBJECT_STACK_CONTENT, struct stack_content, c)
        for (size_t i = 0; rc == 0 && i < c->services.count; i++)
            rc = add_spec(out, s, c->services.items[i].spec, c->services.items[i].name,
                          KEPT_USE_FORMER);
    for (const struct omap_node *e = omap_first(out); e != NULL; e = omap_next(e)) {
        const struct needed_image *need = omap_value(e);

        if (rc == 0 && need->base_of == 0)
            rc = add_bases(out, s, need);
    }
    return rc;
}
