/* Checks whether the import copies files that are also mounted by a Docker container outside the
 * imported project. */
#include "node/client/stack/import/sharing.h"

#include "base/err.h"
#include "node/client/stack/file/paths.h"
#include "node/client/stack/import/docker.h"

struct source {
    const char *path, *what;
    bool is_root;
    /* Whether the stack writes to the path. Shared files cause a conflict only if the stack or
     * another container writes to them. */
    bool is_written;
};

static bool is_shared_afterwards(const json_t *other, const json_t *mount)
{
    EACH_FIELD (root, at(other, "Roots")) {
        if (paths_below(text_at(mount, "Source"), root.key) != NULL)
            return true;
    }
    return json_is_true(at(other, "MovesAlong")) && text_is(mount, "Type", "volume");
}

/* Checks whether the container `other` uses the files at s->path, which the import will copy.
 *   - If `other` is running and mounts the path or something inside it, returns ERR_CONFLICT.
 *   - If `other` has such a mount but is stopped, adds a warning to `notes`.
 *   - If `other` mounts a parent folder, only adds a warning, because monitoring tools often mount
 *     the host's whole file system.
 *
 * Files that both the container and the stack only read are ignored. */
static int check_source(const struct source *s, const json_t *other, json_t *notes,
                        struct errmsg *why)
{
    const char *name = text_at(other, "Name") + 1;

    EACH_ITEM (m, at(other, "Mounts")) {
        const char *mounted = text_at(m.value, "Source");

        if (!paths_overlap(mounted, s->path) || is_shared_afterwards(other, m.value) ||
            (!s->is_written && !json_is_true(at(m.value, "RW"))))
            continue;
        if (!docker_is_running(other) || paths_below(mounted, s->path) == NULL)
            (void)json_array_append_new(
                notes,
                json_sprintf("the container %s stays with Docker and mounts %s, where it shares "
                             "files with this project. The stack gets its own copy of those files, "
                             "so the stack and that container will no longer share changes",
                             name, mounted));
        else if (s->is_root)
            return errmsg_set(why, ERR_CONFLICT,
                              "the container %s also uses %s, but the stack will use a separate "
                              "copy of those files; stop that container, make it a service of the "
                              "project, or add `paths: {\"%s\": bind}` to x-shoal",
                              name, s->what, s->what);
        else
            return errmsg_set(
                why, ERR_CONFLICT,
                "the container %s also uses %s, but the stack will use a separate copy of those "
                "files; stop that container, or make it a service of the project",
                name, s->what);
    }
    return 0;
}

void import_find_sharers(const json_t *project, const json_t *roots, json_t *group)
{
    json_auto_t *ignored = json_array();

    EACH_ITEM (other, at(project, "Others")) {
        const char *name = text_at(other.value, "Project");

        EACH_FIELD (root,
                    *name == '\0' || json_is_true(at(other.value, "MovesAlong")) ? NULL : roots) {
            const struct source s = { root.key, text_at(root.value, "Path"), true,
                                      at(root.value, "Volume") != NULL };

            if (check_source(&s, other.value, ignored, &(struct errmsg){ "" }) < 0)
                (void)json_object_set_new(
                    group, name, json_sprintf("%s with %s", root.key, text_at(project, "Name")));
        }
    }
}

int import_check_sharing(const json_t *plan, const json_t *others, json_t *notes,
                         struct errmsg *why)
{
    EACH_ITEM (other, others) {
        EACH_FIELD (root, at(plan, "Roots")) {
            const struct source s = { root.key, text_at(root.value, "Path"), true,
                                      at(root.value, "Volume") != NULL };

            if (check_source(&s, other.value, notes, why) < 0)
                return ERR_CONFLICT;
        }
        EACH_ITEM (copy, at(plan, "Copies")) {
            const struct source s = { text_at(copy.value, "From"), text_at(copy.value, "What"),
                                      false, true };

            if (stack_get(plan, "Roots", s.path) == NULL &&
                check_source(&s, other.value, notes, why) < 0)
                return ERR_CONFLICT;
        }
    }
    return 0;
}
