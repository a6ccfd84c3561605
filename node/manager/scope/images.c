/* Decides whether an image that was built in the cluster may run, by who has given it its name.
 *
 * A name says nothing about the content: a grant may give any content any of its names, and its key may
 * have leaked. So each node records the namer of an image, which is an admin or one grant. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/text/cluster_registry.h"
#include "base/text/reference.h"
#include "node/manager/scope/impl.h"
#include "node/shared/object/project_files.h"
#include "node/shared/object/sidecar.h"

/* Returns the text that identifies the grant as a namer, or "" for an admin (`g` is NULL). It
 * includes the grant's index, because a key that is revoked and granted again has the same ID. */
struct tenant scope_tenant(const struct grant *g)
{
    struct tenant t = { "" };

    if (g != NULL)
        (void)snprintf(t.text, sizeof(t.text), "%s %" PRIu64, g->id.text, g->version.index);
    return t;
}

static bool is_built(const char *image)
{
    return slice_equal(reference_registry(image), slice_of_str(CLUSTER_REGISTRY));
}

/* --- Whether the cluster has had a grant of the role `deploy` */

/* Returns whether the author of a revision is a grant that no longer exists. Revisions do not
 * record a grant's role, so any revoked grant may have had the role `deploy`. */
static bool is_by_revoked_grant(const struct store *s, const char *author)
{
    const size_t len = strlen(SCOPE_AUTHOR);

    return strncmp(str_or_empty(author), SCOPE_AUTHOR, len) == 0 &&
           store_find_name(s, OBJECT_GRANT, author + len) == NULL;
}

/* Returns whether the cluster has, or may have had, a grant of the role `deploy`. Old stored state
 * lacks `had_pipeline`, so the grants and the authors of revisions are searched too. */
static bool has_had_pipeline(const struct store *s)
{
    struct store_iter it;

    if (store_the_cluster(s) != NULL && store_the_cluster(s)->had_pipeline)
        return true;
    STORE_EACH (&it, s, OBJECT_GRANT, struct grant, g)
        if (g->role == ACCESS_DEPLOY)
            return true;
    STORE_EACH (&it, s, OBJECT_STACK, struct stack, st)
        for (size_t i = 0; i < st->revisions.count; i++)
            if (is_by_revoked_grant(s, st->revisions.items[i].author))
                return true;
    STORE_EACH (&it, s, OBJECT_SERVICE, struct service, service)
        for (size_t i = 0; i < service->revisions.count; i++)
            if (is_by_revoked_grant(s, service->revisions.items[i].author))
                return true;
    return false;
}

/* --- Deploys */

bool scope_distrusts_image(const struct store *s, const struct grant *g, struct named_image image)
{
    if (!is_built(image.name))
        return false;
    if (image.namer == 0)
        return has_had_pipeline(s);
    return image.namer != image.namer_of("") && image.namer != image.namer_of(scope_tenant(g).text);
}

/* --- Rollbacks */

static int note_image(const struct task_container *c, struct str_map *images)
{
    struct str_list needed = { 0 };
    int rc = container_list_images(c, &needed);

    for (size_t i = 0; rc == 0 && i < needed.count; i++)
        if (is_built(needed.items[i]))
            rc = str_map_set(images, needed.items[i], "");
    str_list_clear(&needed);
    return rc;
}

static int note_images(const struct task_spec *task, struct str_map *images)
{
    struct sidecar_list sidecars;
    int rc = sidecars_read(task, &sidecars, &(struct errmsg){ "" });

    /* Other errors mean that the sidecars are invalid. Such sidecars never run. */
    if (rc != -ENOMEM)
        rc = note_image(task->container, images);
    for (size_t i = 0; rc == 0 && i < sidecars.count; i++)
        rc = note_image(&sidecars.items[i].container, images);
    sidecars_clear(&sidecars);
    return rc;
}

/* Adds to `out` the built images that a rollback to `spec` would bring back. An image that the
 * service already uses is left out, so that it cannot block a rollback of other settings. */
static int note_restored(const struct store *s, const struct service_spec *spec,
                         struct str_map *out)
{
    const struct service *live = object_service(store_find_name(s, OBJECT_SERVICE, spec->name));
    struct str_map wanted = { 0 }, present = { 0 };
    int rc = note_images(&spec->task, &wanted);

    if (rc == 0 && live != NULL)
        rc = note_images(&live->spec.task, &present);
    for (size_t i = 0; rc == 0 && i < wanted.count; i++)
        if (str_map_get(&present, wanted.items[i].key) == NULL)
            rc = str_map_set(out, wanted.items[i].key, spec->name);
    str_map_clear(&wanted);
    str_map_clear(&present);
    return rc;
}

/* Decodes the object of a change. The caller frees *out, also after an error. */
static int decode(const struct change *c, struct object **out)
{
    *out = object_new(c->kind);
    return *out == NULL ? -ENOMEM
                        : fields_decode(object_kind_type(c->kind), bytes_slice(&c->object), *out,
                                        &(struct errmsg){ "" });
}

/* If the stack's last revision is a rollback, adds the images that it brings back to `out`. The
 * revision's specs are created by the same transaction; a repeated request has no such change, and
 * adds nothing. */
static int note_stack(const struct store *s, const struct transaction *t, const struct stack *st,
                      struct str_map *out)
{
    const struct stack_revision *last = stack_last(st);
    int rc = 0;

    for (size_t i = 0; rc == 0 && last->cause == STACK_ROLLBACK && i < t->changes.count; i++) {
        const struct change *c = &t->changes.items[i];
        struct object *o;

        if (c->op != CHANGE_CREATE || !id_equal(&c->id, &last->content))
            continue;
        rc = decode(c, &o);
        for (size_t k = 0; rc == 0 && k < object_stack_content(o)->services.count; k++)
            if (object_stack_content(o)->services.items[k].spec != NULL)
                rc = note_restored(s, object_stack_content(o)->services.items[k].spec, out);
        object_free(c->kind, o);
    }
    return rc;
}

static int note_service(const struct store *s, const struct service *next, struct str_map *out)
{
    const struct revision_list *all = &next->revisions;

    return all->count > 0 && all->items[all->count - 1].cause == REVISION_ROLLBACK
               ? note_restored(s, &next->spec, out)
               : 0;
}

int scope_find_restored_images(const struct store *s, const struct transaction *t,
                               struct str_map *out)
{
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < t->changes.count; i++) {
        const struct change *c = &t->changes.items[i];
        struct object *o;

        if (c->op == CHANGE_REMOVE || (c->kind != OBJECT_SERVICE && c->kind != OBJECT_STACK))
            continue;
        rc = decode(c, &o);
        if (rc == 0)
            rc = c->kind == OBJECT_STACK ? note_stack(s, t, object_stack(o), out)
                                         : note_service(s, object_service(o), out);
        object_free(c->kind, o);
    }
    /* Asking the nodes for the images' namers takes time, so skip it in a cluster that has never
     * had a grant of the role `deploy`. */
    if (out->count > 0 && !has_had_pipeline(s))
        str_map_clear(out);
    return rc;
}

/* Fails if a revoked grant has named the image. An image without a namer passes, or no rollback
 * could return to an image that an earlier version of Shoal has built. */
int scope_check_restored_image(const struct store *s, const char *service, struct named_image image,
                               struct errmsg *why)
{
    struct store_iter it;

    if (image.namer == 0 || image.namer == image.namer_of(""))
        return 0;
    STORE_EACH (&it, s, OBJECT_GRANT, struct grant, g)
        if (image.namer == image.namer_of(scope_tenant(g).text))
            return 0;
    return errmsg_set(why, ERR_CONFLICT,
                      "cannot roll back %s: a revoked grant has built its earlier image %.200s; "
                      "deploy the earlier sources instead, or, if you trust that image, set it "
                      "with `shoal service update --image`",
                      service, image.name);
}
