/* Gives stable names to the volumes that would otherwise be recreated for each task. */
#include "node/shared/object/image_volumes.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/shared/object/project_files.h"
#include "node/shared/object/sources.h"
#include "node/shared/object/stack.h"

#define ENDING       "_volume"
#define NAME_MAX_LEN 255

/* The context for naming the volumes of one container of a service. */
struct naming {
    const struct image_volumes *in;
    const struct service_spec *spec;
    struct str_list *taken;
    /* The prefix of the generated volume names: the service's name, or "<stack>_<sidecar>" for a
     * sidecar. */
    char owner[2 * (OBJECT_NAME_LEN_MAX + 1)];
    const struct task_container *now; /* may be NULL */
    /* The task's main container, if `container` is a sidecar and inherits mounts from it. Otherwise
     * NULL. */
    const struct task_container *main;
    struct task_container *container;
};

/* --- Names */

void path_words(const char *path, char out[PATH_WORDS_MAX])
{
    size_t len = 0;

    for (const char *c = path + strlen(path) - MIN(strlen(path), PATH_WORDS_MAX - 1); *c != '\0';
         c++)
        if (isalnum((unsigned char)*c) || (len > 0 && out[len - 1] != '-'))
            out[len++] = isalnum((unsigned char)*c) ? *c : '-';
    out[len] = '\0';
}

bool image_volumes_is_name(const char *source)
{
    size_t len = strcspn(source, "{");

    while (len > 0 && isdigit((unsigned char)source[len - 1]))
        len--;
    return len > strlen(ENDING) && memchr(source, '-', len) != NULL &&
           strncmp(source + len - strlen(ENDING), ENDING, strlen(ENDING)) == 0;
}

static bool is_among(const struct str_list *names, const char *name)
{
    for (size_t i = 0; names != NULL && i < names->count; i++)
        if (slice_equal(slice_of(names->items[i], strcspn(names->items[i], "{")),
                        slice_of_str(name)))
            return true;
    return false;
}

/* Writes the default name of the volume at `path`, and returns the name's length. */
static size_t usual_name(const struct naming *n, const char *path, char out[NAME_MAX_LEN + 1])
{
    char words[PATH_WORDS_MAX];
    size_t len;

    path_words(path, words);
    len = strlen(words);
    if (len > 0 && words[len - 1] == '-')
        words[len - 1] = '\0';
    return (size_t)snprintf(out, NAME_MAX_LEN + 1, "%s-%s" ENDING, n->owner, words);
}

static int choose_name(const struct naming *n, const char *path, char **out)
{
    char name[NAME_MAX_LEN + 1];
    const size_t len = usual_name(n, path, name);

    for (unsigned number = 2; is_among(n->taken, name) || is_among(n->in->taken, name); number++)
        (void)snprintf(name + len, sizeof(name) - len, "%u", number);
    return str_list_append(n->taken, name) < 0 ? -ENOMEM : str_set(out, name);
}

/* --- Mounts */

/* "data//a/" is "/data/a". */
static bool is_same_path(const char *a, const char *b)
{
    for (;;) {
        size_t len;

        a += strspn(a, "/");
        b += strspn(b, "/");
        len = strcspn(a, "/");
        if (len != strcspn(b, "/") || strncmp(a, b, len) != 0)
            return false;
        if (len == 0)
            return true;
        a += len;
        b += len;
    }
}

struct mount *task_mount_at(const struct task_container *c, const char *path)
{
    for (size_t i = 0; c != NULL && i < c->mounts.count; i++)
        if (is_same_path(str_or_empty(c->mounts.items[i].target), path))
            return &c->mounts.items[i];
    return NULL;
}

/* Returns 1 if files of the Compose project are mounted at `path` in the container, 0 if not, or
 * -ENOMEM. */
static int has_files_at(const struct task_container *c, const char *path)
{
    struct project_file_list files;
    int rc = project_files_read(c, &files, &(struct errmsg){ "" }) == -ENOMEM ? -ENOMEM : 0;

    for (size_t i = 0; rc == 0 && i < files.count; i++)
        rc = is_same_path(files.items[i].target, path);
    project_files_clear(&files);
    return rc;
}

static bool is_named(const struct mount *m)
{
    return m != NULL && m->type == MOUNT_VOLUME && !str_is_empty(m->source);
}

static struct str_map *labels_of(struct mount *m)
{
    if (m->volume_options == NULL)
        m->volume_options = calloc(1, sizeof(*m->volume_options));
    return m->volume_options == NULL ? NULL : &m->volume_options->labels;
}

static int name_mount(const struct naming *n, struct mount *m)
{
    const struct mount *held = task_mount_at(n->now, m->target);
    struct str_map *labels = labels_of(m);

    if (labels == NULL || str_map_set(labels, STACK_LABEL, stack_of(n->spec)) < 0 ||
        (label_is_true(labels, LABEL_VOLUME_CACHE) &&
         !label_is_true(&n->spec->labels, LABEL_SURVIVE) &&
         str_map_set(labels, LABEL_VOLUME_CACHE_OWN, "true") < 0))
        return -ENOMEM;
    return is_named(held) ? str_set(&m->source, held->source)
                          : choose_name(n, m->target, &m->source);
}

/* Mounts a named volume at `path`. If the service already has one there, that volume is reused. */
static int add_mount(const struct naming *n, const char *path)
{
    const char *survives = str_or_empty(str_map_get(&n->spec->labels, LABEL_SURVIVE));
    const struct mount *held = task_mount_at(n->now, path);
    struct mount *m = LIST_ADD(&n->container->mounts);
    int rc;

    if (m == NULL)
        return -ENOMEM;
    if (is_named(held)) {
        rc = fields_copy(&mount_type, held, m);
        if (rc == 0 && m->volume_options != NULL) /* the mount that had the user's label is gone */
            str_map_remove(&m->volume_options->labels, LABEL_VOLUME_CACHE_OWN);
        if (rc == 0 && m->volume_options != NULL && strcmp(survives, "true") == 0 &&
            !label_is_true(&n->in->now->labels, LABEL_SURVIVE))
            str_map_remove(&m->volume_options->labels, LABEL_VOLUME_CACHE);
        return rc;
    }
    m->type = MOUNT_VOLUME;
    rc = str_set(&m->target, path);
    return rc < 0 ? rc : name_mount(n, m);
}

static int keep_declared(const struct naming *n, const char *path)
{
    int rc;

    if (task_mount_at(n->container, path) != NULL || task_mount_at(n->main, path) != NULL)
        return 0;
    rc = has_files_at(n->container, path);
    if (rc == 0)
        rc = has_files_at(n->main, path);
    return rc == 0 ? add_mount(n, path) : MIN(rc, 0);
}

static bool has_several_slots(const struct service_spec *spec)
{
    const struct replicated_job *job = spec->mode.replicated_job;
    const uint64_t *count = job != NULL                     ? job->total_completions
                            : spec->mode.replicated != NULL ? spec->mode.replicated->replicas
                                                            : NULL;

    return (count != NULL && *count > 1) || str_map_get(&spec->labels, LABEL_AUTOSCALE_MAX) != NULL;
}

static bool is_with_number(const char *source, const char *name)
{
    const size_t len = strlen(name);

    return strncmp(source, name, len) == 0 &&
           source[len + strspn(source + len, "0123456789")] == '\0';
}

/* Whether `source` was generated for the same path of a service that has been renamed since. `ending`
 * is the part of its name that the path decides. A volume that another service mounts too has come by
 * `volumes_from` instead. */
static bool is_inherited(const struct naming *n, const char *source, const char *ending)
{
    const struct str_list *taken = n->in->taken;
    const char *stack = stack_of(n->spec), *at = strstr(source, ending);
    size_t uses = 0;

    for (size_t i = 0; taken != NULL && i < taken->count; i++)
        uses += strncmp(taken->items[i], source, strlen(source)) == 0;
    return uses == 1 && at != NULL && is_with_number(at, ending) &&
           strncmp(source, stack, strlen(stack)) == 0;
}

/* Appends a template to the volume name in `m`, so that the service's replicas get separate
 * volumes: NAME, NAME-2 and so on. This is done only if Shoal generated the name for an
 * anonymous volume, because replicas must not share those. A name that the user chose is
 * unchanged. */
static int divide_among_slots(const struct naming *n, struct mount *m)
{
    char name[NAME_MAX_LEN + sizeof(IMAGE_VOLUME_OF_SLOT)];

    (void)usual_name(n, str_or_empty(m->target), name);
    if (!is_named(m) ||
        !(is_with_number(m->source, name) || is_inherited(n, m->source, name + strlen(n->owner))))
        return 0;
    (void)snprintf(name, sizeof(name), "%.255s" IMAGE_VOLUME_OF_SLOT, m->source);
    return str_set(&m->source, name);
}

static bool has_path(const struct str_list *paths, const char *path)
{
    for (size_t i = 0; i < paths->count; i++)
        if (is_same_path(paths->items[i], path))
            return true;
    return false;
}

bool task_has_source(const struct task_container *c, const char *source)
{
    for (size_t i = 0; i < c->mounts.count; i++)
        if (strcmp(str_or_empty(c->mounts.items[i].source), source) == 0)
            return true;
    return false;
}

/* Whether the data in `held` would go unused, because the image no longer declares its path. `added` is a
 * new and empty volume of the image, or NULL. If the former image is unknown, it is taken to have declared the
 * volumes that no file names, and those below the new one. */
static bool is_left_behind(const struct naming *n, size_t index, const struct mount *held,
                           const struct mount *added)
{
    const struct str_list *formerly = n->in->formerly[index];
    const bool is_unnamed = is_named(held) && image_volumes_is_name(held->source);

    if (mount_place(&n->spec->labels, held, NULL) == DATA_NOWHERE ||
        has_path(n->in->declared[index], held->target))
        return false;
    if (formerly != NULL)
        return has_path(formerly, held->target) &&
               (added != NULL || (is_unnamed && !task_has_source(n->container, held->source)));
    return added != NULL &&
           (is_unnamed ||
            (is_named(held) && strncmp(held->target, added->target, strlen(added->target)) == 0 &&
             held->target[strlen(added->target)] == '/'));
}

/* The mounts from `first` on are those that the image has added. */
static void note_move(const struct naming *n, size_t index, size_t first)
{
    const struct mount_list *mounts = &n->container->mounts;
    const struct mount *added = NULL;

    for (size_t i = first; i < mounts->count; i++)
        if (!is_named(task_mount_at(n->now, mounts->items[i].target)))
            added = &mounts->items[i];
    for (size_t i = 0; i < n->now->mounts.count; i++) {
        const struct mount *held = &n->now->mounts.items[i];

        if (is_left_behind(n, index, held, added))
            errmsg_set(n->in->moved, 0,
                       "service %s would start without its data, which is in %.*s: the new image "
                       "declares %s%.100s instead of the VOLUME %.100s. Mount that data where the "
                       "image expects it, or " TO_START_EMPTY,
                       n->spec->name, (int)MIN(strcspn(str_or_empty(held->source), "{"), 253u),
                       str_or_empty(held->source), added == NULL ? "nothing" : "",
                       added == NULL ? "" : added->target, held->target, n->spec->name);
    }
}

static int name_container(const struct naming *n, size_t index)
{
    const struct str_list *declared = n->in->declared[index];
    const struct mount_list *mounts = &n->container->mounts;
    const size_t given = mounts->count;
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < mounts->count; i++)
        if (mounts->items[i].type == MOUNT_VOLUME && str_is_empty(mounts->items[i].source))
            rc = name_mount(n, &mounts->items[i]);
    for (size_t i = 0; rc == 0 && declared != NULL && i < declared->count; i++)
        rc = keep_declared(n, declared->items[i]);
    for (size_t i = 0; rc == 0 && has_several_slots(n->spec) && i < mounts->count; i++)
        rc = divide_among_slots(n, &mounts->items[i]);
    if (rc == 0 && declared != NULL && n->now != NULL && n->in->moved != NULL)
        note_move(n, index, given);
    return rc;
}

/* --- Services */

static int list_container(const struct task_container *c, struct str_list *out)
{
    int rc = 0;

    for (size_t i = 0; rc == 0 && c != NULL && i < c->mounts.count; i++)
        if (is_named(&c->mounts.items[i]))
            rc = str_list_append(out, c->mounts.items[i].source);
    return rc;
}

int image_volumes_list(const struct service_spec *spec, struct str_list *out)
{
    struct sidecar_list sidecars;
    int rc = sidecars_read(&spec->task, &sidecars, &(struct errmsg){ "" }) == -ENOMEM
                 ? -ENOMEM
                 : list_container(spec->task.container, out);

    for (size_t i = 0; rc == 0 && i < sidecars.count; i++)
        rc = list_container(&sidecars.items[i].container, out);
    sidecars_clear(&sidecars);
    return rc;
}

int image_volumes_choose(const struct service_spec *spec, const char *path, struct str_list *taken)
{
    struct naming n = { .in = &(struct image_volumes){ 0 }, .taken = taken };
    char *name = NULL;
    int rc;

    (void)snprintf(n.owner, sizeof(n.owner), "%s", spec->name);
    rc = choose_name(&n, path, &name);
    str_clear(&name);
    return rc;
}

int image_volumes_mount(struct service_spec *spec, const char *path, const char *source)
{
    struct mount *m = task_mount_at(spec->task.container, path);
    struct str_map *labels;

    if (m == NULL &&
        ((m = LIST_ADD(&spec->task.container->mounts)) == NULL || str_set(&m->target, path) < 0))
        return -ENOMEM;
    m->type = MOUNT_VOLUME;
    if ((labels = labels_of(m)) == NULL || str_map_set(labels, STACK_LABEL, stack_of(spec)) < 0 ||
        str_map_set(labels, LABEL_VOLUME_CACHE, "true") < 0)
        return -ENOMEM;
    return str_set(&m->source, source);
}

static int name_sidecars(struct naming *n, struct service_spec *spec, struct errmsg *why)
{
    struct sidecar_list sidecars, held = { 0 };
    int rc = sidecars_read(&spec->task, &sidecars, why);

    if (rc == 0 && n->in->now != NULL)
        rc = sidecars_read(&n->in->now->task, &held, why);
    for (size_t i = 0; rc == 0 && i < sidecars.count; i++) {
        struct sidecar *s = &sidecars.items[i];
        const struct sidecar *now =
            sidecars_get(&held, sidecars_find(&held, slice_of_str(s->name)));

        (void)snprintf(n->owner, sizeof(n->owner), "%s_%s", stack_of(spec), s->name);
        n->now = now == NULL ? NULL : &now->container;
        n->main = s->no_volumes ? NULL : spec->task.container;
        n->container = &s->container;
        rc = name_container(n, i + 1);
    }
    if (rc == 0 && sidecars.count > 0)
        rc = sidecars_write(&sidecars, &spec->task);
    sidecars_clear(&held);
    sidecars_clear(&sidecars);
    return rc;
}

int image_volumes_name(const struct image_volumes *in, struct service_spec *spec,
                       struct errmsg *why)
{
    struct str_list taken = { 0 };
    struct naming n = { .in = in,
                        .spec = spec,
                        .taken = &taken,
                        .now = in->now == NULL ? NULL : in->now->task.container,
                        .container = spec->task.container };
    int rc;

    if (!service_is_read_as_compose(spec) || spec->task.container == NULL)
        return 0;
    (void)snprintf(n.owner, sizeof(n.owner), "%s", str_or_empty(spec->name));
    rc = image_volumes_list(spec, &taken);
    if (rc == 0 && in->now != NULL)
        rc = image_volumes_list(in->now, &taken);
    if (rc == 0)
        rc = name_container(&n, MAIN_CONTAINER);
    if (rc == 0)
        rc = name_sidecars(&n, spec, why);
    str_list_clear(&taken);
    return rc;
}
