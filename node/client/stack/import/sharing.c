/* Checks whether the import copies files that are also mounted by a Docker container outside the
 * imported project. */
#include "node/client/stack/import/sharing.h"

#include "base/err.h"
#include "node/client/stack/file/paths.h"
#include "node/client/stack/import/docker.h"

struct source {
    const char *path, *what;
    bool is_root;
    /* Whether the stack writes to the path. If neither the stack nor the other container writes
     * to it, the copied files stay equal to the originals, and there is no conflict. */
    bool is_written;
};

/* The import will copy s->path. Checks whether another container, `other`, shares those files:
 *   - If it is running and mounts the path or something inside it, returns ERR_CONFLICT.
 *   - If it has such a mount but is stopped, adds a line to `notes`.
 *   - If it mounts a parent folder, adds a line to `notes`. This is not an error, because
 *     monitoring tools often mount the host's whole file system.
 *
 * A mount is ignored if neither the container nor the stack can write to the files. */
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
