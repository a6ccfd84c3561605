/* Decides which names a grant may use: the names that its scope lists, and the names that belong to
 * its stacks. A volume that exists belongs to its recorded owner (claims/owner.c), whatever its name.
 *
 * Terms:
 *   - A grant gives a role to a credential. Its scope lists stacks, and further names that the
 *     grant may use, such as images, ports and host names.
 *   - `struct scope_check` is the context of one check against one grant.
 *   - The stack `shop` claims the object names `shop_*` and the images `shoal.alt/shop-*`. The
 *     length of a claim is the length of the prefix that matches.
 *   - An overlapping stack is a stack outside the grant that may claim some of the same names. Such
 *     stacks exist because a stack's name may itself contain '_' or '-': both `shop` and `shop_eu`
 *     claim `shop_eu_db`.
 *
 * Invariants:
 *   - A name belongs to the stack with the longest claim. If an overlapping stack's claim is as long
 *     as the grant's, the grant does not get the name.
 *   - A volume or image that a service outside the grant uses does not belong to the grant,
 *     whatever its name. The grant may use it only if the scope lists it. The exception is an image of the
 *     grant that the other service has pinned to a digest, as a clone has: no build changes what that service runs. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/err.h"
#include "base/text/cluster_registry.h"
#include "base/text/parse.h"
#include "base/text/reference.h"
#include "node/manager/claims/claims.h"
#include "node/manager/scope/impl.h"
#include "node/shared/object/image_volumes.h"
#include "node/shared/object/sidecar.h"

#define SLOT "{{.Task.Slot}}"

int scope_refuse_unlisted(const struct scope_check *sc, const char *option, const char *name)
{
    return errmsg_set(sc->why, ERR_FORBIDDEN, SCOPE_LACKS, sc->grant->name, option, name);
}

int scope_refuse_always(const struct scope_check *sc, const char *what, const char *name)
{
    return errmsg_set(
        sc->why, ERR_FORBIDDEN,
        "%s %.200s needs the role admin; remove it, or have an admin deploy it in another stack",
        what, name);
}

/* --- Names that the grant lists */

/* A pattern has at most one '*', which stands for any text. */
static bool matches(const char *pattern, const char *name)
{
    size_t head = strcspn(pattern, "*"), len = strlen(name), tail;

    if (pattern[head] == '\0')
        return strcmp(pattern, name) == 0;
    tail = strlen(pattern + head + 1);
    return len >= head + tail && strncmp(pattern, name, head) == 0 &&
           strcmp(pattern + head + 1, name + len - tail) == 0;
}

bool scope_lists(const struct str_list *patterns, const char *name)
{
    for (size_t i = 0; i < patterns->count; i++)
        if (matches(patterns->items[i], name))
            return true;
    return false;
}

static bool read_ports(const char *text, uint64_t *first, uint64_t *last)
{
    return take_range(&text, UINT16_MAX, first, last) && *text == '\0';
}

bool scope_lists_port(const struct scope *scope, uint32_t port)
{
    uint64_t first, last;

    for (size_t i = 0; i < scope->ports.count; i++)
        if (read_ports(scope->ports.items[i], &first, &last) && port >= first && port <= last)
            return true;
    return false;
}

bool scope_has_stack(const struct grant *g, const char *stack)
{
    return scope_lists(&g->scope.stacks, stack);
}

static bool is_plain(const char *name)
{
    return name[strspn(name, SCOPE_LETTERS "_.")] == '\0';
}

/* Validates one entry of `list`, which is one of the lists in `s`. Returns NULL if the entry is
 * valid, or else the rest of a sentence that begins with "must". */
static const char *fault_of(const struct scope *s, const struct str_list *list, const char *name)
{
    const char *last_part = str_or(strrchr(name, '/'), name);
    uint64_t first, last;

    if (name[0] == '\0' || strlen(name) > UINT8_MAX || strchr(name, '*') != strrchr(name, '*') ||
        strpbrk(name, ", \t\r\n") != NULL)
        return "be one name of up to 255 bytes, with at most one '*'";
    if (list == &s->stacks && (!is_plain(name) || strlen(name) > OBJECT_NAME_LEN_MAX))
        return "be the whole name of a stack";
    if (list == &s->ports && !read_ports(name, &first, &last))
        return "be a published port or a range, such as 8080 or 8000-8099";
    if ((list == &s->images || list == &s->builds) && strpbrk(last_part, ":@") != NULL)
        return "have no tag or digest";
    if (list == &s->host_names && strpbrk(name, ":/ABCDEFGHIJKLMNOPQRSTUVWXYZ") != NULL)
        return "be a host name in lower case, without a port";
    /* A repository may not be given as a pattern. It is a path, so a name with ".." could match the
     * pattern and still lead to another directory. */
    if (list == &s->backup_repositories && strchr(name, '*') != NULL)
        return "be a whole repository";
    /* The host's network would give tasks access to the node itself. */
    if (list == &s->networks && strcmp(name, "host") == 0)
        return "be an overlay network";
    return NULL;
}

int scope_check_grant(const struct grant *g, struct errmsg *why)
{
    const struct scope *s = &g->scope;

    if (g->role == ACCESS_DEPLOY && s->stacks.count == 0)
        return errmsg_set(why, ERR_INVALID, "Scope.Stacks: the role deploy needs a --stack");
    if (g->role == ACCESS_REFRESH && s->services.count == 0)
        return errmsg_set(why, ERR_INVALID, "Scope.Services: the role refresh needs a --service");
    if (g->role != ACCESS_DEPLOY && grant_has_limits(g))
        return errmsg_set(why, ERR_INVALID, "Limits: are supported only for the role deploy");
    for (const struct field *f = scope_type.rows; f < scope_type.rows + scope_type.count; f++) {
        /* Every field of a scope is a list of strings. */
        const struct str_list *list = (const void *)((const char *)s + f->offset);
        enum access_role role = list == &s->services ? ACCESS_REFRESH : ACCESS_DEPLOY;

        if (list->count > 0 && g->role != role)
            return errmsg_set(why, ERR_INVALID, "Scope.%s: is supported only for the role %s",
                              f->json, enum_text(&access_role_names, (int)role));
        for (size_t i = 0; i < list->count; i++)
            if (fault_of(s, list, list->items[i]) != NULL)
                return errmsg_set(why, ERR_INVALID, "Scope.%s: '%.100s' must %s", f->json,
                                  list->items[i], fault_of(s, list, list->items[i]));
    }
    return 0;
}

/* --- Names that belong to the grant's stacks */

/* Returns the length of the stack's claim to the name, or 0 if the stack has no claim. */
typedef size_t (*name_claim)(const char *stack, const char *name);

/* The comparison ignores case, because services are resolved through DNS, which ignores case. */
size_t claim_to_object(const char *stack, const char *name)
{
    size_t len = strlen(stack);

    return strncasecmp(stack, name, len) == 0 && name[len] == '_' ? len : 0;
}

static size_t claim_to_image(const char *stack, const char *repository)
{
    const struct cluster_repository own = cluster_repository_of(stack);
    size_t len = strlen(own.text);

    return strncmp(own.text, repository, len) == 0 &&
                   (repository[len] == '-' || repository[len] == '\0')
               ? len
               : 0;
}

static size_t own_claim(const struct scope_check *sc, name_claim claim, const char *name)
{
    size_t longest = 0;

    for (size_t i = 0; i < sc->grant->scope.stacks.count; i++)
        longest = MAX(longest, claim(sc->grant->scope.stacks.items[i], name));
    return longest;
}

static bool owns(const struct scope_check *sc, name_claim claim, const char *name)
{
    size_t own = own_claim(sc, claim, name);

    for (size_t i = 0; i < sc->overlapping.count; i++)
        if (claim(sc->overlapping.items[i].key, name) >= own)
            return false;
    return own > 0;
}

bool scope_owns_name(const struct scope_check *sc, const char *name)
{
    /* A name with other characters could be a template, which might expand to another stack's name. */
    return is_plain(name) && owns(sc, claim_to_object, name);
}

/* Returns whether the grant owns the name of an object. An object that exists already keeps
 * belonging to the grant, even if a stack that appears later has a longer claim to its name.
 * Otherwise the grant could not even remove its own object. */
bool scope_owns_object_name(const struct scope_check *sc, unsigned kind, const char *name)
{
    const struct object *stored = store_find_name(sc->store, kind, name);

    return scope_owns_name(sc, name) ||
           (stored != NULL && is_plain(name) && own_claim(sc, claim_to_object, name) > 0 &&
            scope_has_stack(sc->grant, scope_stack_of(sc->store, kind, stored)));
}

static int read_repository(const char *image, char out[REFERENCE_TEXT_MAX], struct errmsg *why)
{
    struct reference r;
    int rc = reference_parse(str_or_empty(image), &r, why);

    if (rc == 0)
        reference_format_repository(&r, out);
    return rc;
}

/* An image has a full name and a short name, such as docker.io/library/redis and redis. The scope
 * may list either. */
static bool lists_image(const struct str_list *patterns, const char *repository)
{
    for (size_t i = 0; i < patterns->count; i++)
        if (matches(patterns->items[i], repository) ||
            strcmp(reference_familiar(patterns->items[i]), reference_familiar(repository)) == 0)
            return true;
    return scope_lists(patterns, reference_familiar(repository));
}

/* Returns whether a node could read `image` as an image ID. A node that has no image of that name
 * uses any image whose ID begins with the text, which could be another stack's private image. */
static bool may_be_id(const char *image)
{
    return strncmp(image, "sha256:", strlen("sha256:")) == 0 ||
           (strlen(image) >= 4 && image[strspn(image, "0123456789abcdef")] == '\0');
}

int scope_check_image_name(const struct scope_check *sc, const char *image, enum image_use use)
{
    const struct scope *s = &sc->grant->scope;
    char name[REFERENCE_TEXT_MAX];

    if (read_repository(image, name, sc->why) != 0)
        return ERR_FORBIDDEN;
    if (may_be_id(image))
        return errmsg_set(sc->why, ERR_FORBIDDEN,
                          "%.100s could be an image ID; give a name with its tag", image);
    /* Permission to build an image includes permission to run it, but not the reverse: a build
     * replaces what the name means for every service that runs the image. */
    if (lists_image(&s->builds, name) || (use == IMAGE_TO_RUN && lists_image(&s->images, name)) ||
        (owns(sc, claim_to_image, name) && str_map_get(&sc->taken, name) == NULL))
        return 0;
    /* The image is refused. For a name in the cluster's own registry, suggest the option
     * --build. */
    if (slice_equal(reference_registry(name), slice_of_str(CLUSTER_REGISTRY)))
        use = IMAGE_TO_BUILD;
    if (owns(sc, claim_to_image, name))
        return errmsg_set(sc->why, ERR_FORBIDDEN,
                          "a service outside your stacks (%s) uses this image, so you need "
                          "explicit permission for the image. Your " SCOPE_LACKS,
                          str_map_get(&sc->taken, name), sc->grant->name, "build", name);
    return scope_refuse_unlisted(sc, use == IMAGE_TO_RUN ? "image" : "build",
                                 reference_familiar(name));
}

static bool claims_from_outside(const struct scope_check *sc, const char *stack, const char *name)
{
    return stack[0] != '\0' && claim_to_object(stack, name) > 0 &&
           !scope_has_stack(sc->grant, stack);
}

/* Returns whether a stack outside the grant has a claim to the name, even a shorter claim than the
 * grant's. */
static bool is_claimed_outside(const struct scope_check *sc, const char *name)
{
    struct store_iter it;

    STORE_EACH (&it, sc->store, OBJECT_SERVICE, struct service, s)
        if (claims_from_outside(sc, stack_of(&s->spec), name))
            return true;
    STORE_EACH (&it, sc->store, OBJECT_STACK, struct stack, st)
        if (claims_from_outside(sc, st->name, name))
            return true;
    STORE_EACH (&it, sc->store, OBJECT_GRANT, struct grant, g)
        for (size_t i = 0; i < g->scope.stacks.count; i++)
            if (claims_from_outside(sc, g->scope.stacks.items[i], name))
                return true;
    return false;
}

/* Checks the source of a volume mount. The only template allowed is the task's slot at the end of
 * the name, because any other template could expand to the name of another stack's volume. */
static int check_volume(const struct scope_check *sc, const char *source)
{
    char name[OBJECT_TEXT_LEN_MAX + 1];
    size_t len = strcspn(source, "{");
    bool has_slot = strcmp(source + len, SLOT) == 0, is_own;
    struct volume_owner owner;

    if (scope_lists(&sc->grant->scope.volumes, source))
        return 0;
    (void)snprintf(name, sizeof(name), "%.*s", (int)(has_slot ? len : strlen(source)), source);
    if (volume_find_owner(sc->store, source, &sc->grant->scope.stacks, &owner) < 0)
        return -ENOMEM;
    /* The grant keeps a volume that it owns or uses already, even if a stack that appears later has
     * a longer claim to the name. A name with a template does not get this exception, because it
     * could later expand to a volume of that other stack. */
    is_own = owner.other == NULL && scope_owns_name(sc, name);
    if (!is_own && owner.other == NULL && is_plain(source)) {
        int rc = owner.is_own ? 1 : volume_is_used_by(sc->store, source, &sc->grant->scope.stacks);

        if (rc < 0)
            return rc;
        is_own = rc == 1;
    }
    /* A volume that was mounted as `external` has no label that names its stack. So although the
     * stack `shop_eu` has the longest claim to shop_eu_db, the data may belong to the stack `shop`.
     * The grant gets such a volume only if its stacks use the volume already. */
    if (is_own && !owner.is_own && owner.has_unlabelled_copy && is_claimed_outside(sc, name)) {
        int rc = volume_is_used_by(sc->store, source, &sc->grant->scope.stacks);

        if (rc < 0)
            return rc;
        is_own = rc == 1;
    }
    /* Refuse a name that could be the same as a volume of a service outside the grant. If either
     * name has a template, only the text before the template can be compared. */
    for (size_t i = 0; is_own && i < sc->taken.count; i++) {
        const char *other = sc->taken.items[i].key;
        size_t fixed = strchr(other, '{') != NULL ? strcspn(other, "{") : sizeof(name);

        is_own = strncmp(name, other, has_slot ? MIN(len, fixed) : fixed) != 0;
    }
    return is_own ? 0 : scope_refuse_unlisted(sc, "volume", source);
}

/* Checks that the client may use the volume name `source`. If `source` ends in the template
 * IMAGE_VOLUME_OF_SLOT, each replica gets its own volume: NAME, NAME-2, NAME-3 and so on. The
 * client then needs permission for both NAME and the numbered names. */
int scope_check_volume(const struct scope_check *sc, const char *source)
{
    const size_t len = strcspn(source, "{");
    char name[OBJECT_TEXT_LEN_MAX + sizeof("-" SLOT)];
    int rc;

    if (strcmp(source + len, IMAGE_VOLUME_OF_SLOT) != 0)
        return check_volume(sc, source);
    (void)snprintf(name, sizeof(name), "%.*s", (int)len, source);
    rc = check_volume(sc, name);
    (void)snprintf(name, sizeof(name), "%.*s-" SLOT, (int)len, source);
    return rc < 0 ? rc : check_volume(sc, name);
}

/* --- Collecting the overlapping stacks, and the volumes and images that other services use */

/* Records `stack` if its claims may overlap with those of the grant. Only the claims to image names
 * are compared. An image name has '-' where an object name has '_', so every overlap of object
 * names is also an overlap of image names. */
static int note_stack(struct scope_check *sc, const char *stack)
{
    if (scope_has_stack(sc->grant, stack) ||
        own_claim(sc, claim_to_image, cluster_repository_of(stack).text) == 0)
        return 0;
    return str_map_set(&sc->overlapping, stack, "");
}

/* Returns whether `spec` is a clone of one of the client's own services. A clone is recognized by
 * its network alias. For example, cloning the stack "shop" as "test" creates the service "test_web"
 * with the alias "shop_web". */
static bool is_clone(const struct scope_check *sc, const struct service_spec *spec)
{
    const size_t stack_len = claim_to_object(stack_of(spec), spec->name);

    for (size_t i = 0; stack_len > 0 && i < spec->task.networks.count; i++) {
        const struct str_list *aliases = &spec->task.networks.items[i].aliases;

        for (size_t k = 0; k < aliases->count; k++) {
            const size_t len = own_claim(sc, claim_to_object, aliases->items[k]);

            if (len > 0 && strcmp(aliases->items[k] + len, spec->name + stack_len) == 0)
                return true;
        }
    }
    return false;
}

struct survey {
    struct scope_check *sc;
    /* The image repositories that the client's own services use. */
    struct str_map own_images;
};

typedef int (*visit_container)(struct survey *s, const struct service_spec *spec,
                               const struct task_container *c);

static int each_container(struct survey *s, const struct service_spec *spec, visit_container visit)
{
    struct sidecar_list sidecars;
    /* Any error other than -ENOMEM means that the sidecars are invalid. Invalid sidecars never run,
     * so they use no volume or image. */
    int rc = sidecars_read(&spec->task, &sidecars, &(struct errmsg){ "" }) == -ENOMEM ? -ENOMEM : 0;

    if (rc == 0 && spec->task.container != NULL)
        rc = visit(s, spec, spec->task.container);
    for (size_t i = 0; rc == 0 && i < sidecars.count; i++)
        rc = visit(s, spec, &sidecars.items[i].container);
    sidecars_clear(&sidecars);
    return rc;
}

static bool read_claimed_image(const struct scope_check *sc, const struct task_container *c,
                               char out[REFERENCE_TEXT_MAX])
{
    return read_repository(c->image, out, &(struct errmsg){ "" }) == 0 &&
           own_claim(sc, claim_to_image, out) > 0;
}

static int note_own(struct survey *s, UNUSED const struct service_spec *spec,
                    const struct task_container *c)
{
    char image[REFERENCE_TEXT_MAX];

    return read_claimed_image(s->sc, c, image) ? str_map_set(&s->own_images, image, "") : 0;
}

/* A client may normally use images and volumes that are named after its own stacks. But `spec`, a
 * service of another owner, may already use such a name for private data. This function bars the
 * client from those names, by adding them to sc->taken.
 *
 * An image stays allowed if both of these conditions hold:
 *   - `spec` pins the image by digest, so the client's builds cannot change what `spec` runs.
 *   - The image is evidently the client's own: a service of the client uses the same repository, or
 *     `spec` is a clone of a service of the client. */
static int note_other(struct survey *s, const struct service_spec *spec,
                      const struct task_container *c)
{
    struct scope_check *sc = s->sc;
    char image[REFERENCE_TEXT_MAX];
    int rc = 0;

    if (read_claimed_image(sc, c, image) &&
        !(strchr(c->image, '@') != NULL &&
          (str_map_get(&s->own_images, image) != NULL || is_clone(sc, spec))))
        rc = str_map_set(&sc->taken, image, spec->name);
    for (size_t i = 0; rc == 0 && i < c->mounts.count; i++)
        if (own_claim(sc, claim_to_object, c->mounts.items[i].source) > 0)
            rc = str_map_set(&sc->taken, c->mounts.items[i].source, spec->name);
    return rc;
}

static int note_services(struct scope_check *sc)
{
    struct survey survey = { .sc = sc };
    struct store_iter it;
    int rc = 0;

    STORE_EACH (&it, sc->store, OBJECT_SERVICE, struct service, s)
        if (rc == 0 && scope_sees(sc->store, sc->grant, OBJECT_SERVICE, service_object(s)))
            rc = each_container(&survey, &s->spec, note_own);
    STORE_EACH (&it, sc->store, OBJECT_SERVICE, struct service, s) {
        if (rc < 0 || scope_sees(sc->store, sc->grant, OBJECT_SERVICE, service_object(s)))
            continue;
        rc = note_stack(sc, stack_of(&s->spec));
        if (rc == 0)
            rc = each_container(&survey, &s->spec, note_other);
    }
    str_map_clear(&survey.own_images);
    return rc;
}

int scope_check_init(struct scope_check *sc)
{
    struct store_iter it;
    int rc = note_services(sc);

    STORE_EACH (&it, sc->store, OBJECT_STACK, struct stack, st)
        if (rc == 0)
            rc = note_stack(sc, st->name);
    /* A stack that another grant names counts as overlapping before its first deploy. Otherwise this
     * grant could occupy that stack's names in advance. */
    STORE_EACH (&it, sc->store, OBJECT_GRANT, struct grant, g)
        for (size_t i = 0; rc == 0 && i < g->scope.stacks.count; i++)
            rc = note_stack(sc, g->scope.stacks.items[i]);
    return rc;
}

void scope_check_deinit(struct scope_check *sc)
{
    str_map_clear(&sc->overlapping);
    str_map_clear(&sc->taken);
}

int scope_check_image(const struct store *s, const struct grant *g, const char *image,
                      enum image_use use, struct errmsg *why)
{
    struct scope_check sc = { .store = s, .grant = g, .why = why };
    int rc = scope_check_init(&sc);

    if (rc == 0)
        rc = scope_check_image_name(&sc, image, use);
    scope_check_deinit(&sc);
    return rc;
}
