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

        if (!paths_overlap(mounted, s->path) ||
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
