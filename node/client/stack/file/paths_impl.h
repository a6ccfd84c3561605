/* node/client/stack/file/paths_impl.h - What the files named paths*.c share. */
#ifndef NODE_CLIENT_STACK_FILE_PATHS_IMPL_H
#define NODE_CLIENT_STACK_FILE_PATHS_IMPL_H

#include "node/client/stack/file/paths.h"

/* Finds the entry of `roots` (see paths.h) that stores the path `source`. That is the entry for
 * `source` itself, or else for the nearest enclosing folder that has a volume. Returns the entry's
 * key (an absolute path, borrowed), or NULL if there is no such entry. */
const char *paths_root_of(const json_t *roots, const char *source);

/* Adds the paths that the deployed `services` have recorded to `record`, each with its "Volume" if it has one. */
void paths_read_record(json_t *record, const json_t *services);

/* Returns owned: a recorded path of a project in `dir`, made absolute. NULL: it begins with "~". */
json_t *paths_absolute(const char *dir, const char *path);

/* Returns owned: what stands for a recorded path in the name of its volume. */
json_t *paths_words_of(const char *path);

/* Returns an owned map of all containers of `services`, by their names. */
json_t *paths_containers_of(const json_t *services);

/* paths_absent.c. Whether `source`, a path outside the project, exists nowhere. `recorded`: its entry, if an earlier
 * deploy has found that; else NULL. */
bool paths_is_absent(const struct path_planner *in, const char *source, const json_t *recorded);
/* Warns if a node has got such a path after it was given an empty volume. */
void paths_warn_of_arrival(const struct path_planner *in, const char *source,
                           const json_t *recorded);
/* Returns false after printing an error, if such a path is new in `roots`, and a removed stack's volume has it. */
bool paths_check_removed(const struct path_planner *in, const json_t *roots);

/* paths_nodes.c. Returns an item of "ClusterVolumes" that ties a deployed service with the recorded `path` to a
 * node that lacks its `source`, or NULL. */
const json_t *paths_find_volume_apart(const struct path_planner *in, const char *source,
                                      const char *path);

/* paths_left.c. `record` is as below, after the moves. Returns false after printing an error. */
bool paths_check_left(const struct path_planner *in, const json_t *record, const json_t *roots);

/* paths_shared.c. Returns the folder of the project that `stack` was first deployed from, or "". */
const char *paths_folder_of(const json_t *services, const char *stack);
/* Counts the services of `stack` that the stack `other` has too, among its deployed `services`. */
size_t paths_count_common(const json_t *stack, const char *other, const json_t *services);
/* Warns where one stack's writes to a folder do not reach another. `roots` are final. */
void paths_warn_of_unshared(const struct path_planner *in, const json_t *roots);
/* Returns owned: the roots of other stacks that `binds` overlap, and that this stack is to mount.
 * `own` has its roots with a volume. All three have absolute paths as keys. */
json_t *paths_find_shared(const struct path_planner *in, const json_t *binds, const json_t *own);

/* --- paths_moves.c. `record` maps each path of an earlier deploy to its entry in LABEL_FILES, with
 * its "Volume" and its absolute "Source". */

/* What is known of a mount that had the volume of an old path, and now names a new path. */
struct path_move_facts {
    bool fits;            /* the mount shows the same part of the new folder as of the old one */
    bool is_old_mounted;  /* another mount keeps the old path's volume */
    bool has_old_locally; /* the old path exists on the client */
    bool has_new_files;   /* the new path has files on the client */
    bool is_new_listed;   /* under `paths` in x-shoal */
    bool is_data;         /* the old path's use */
    bool is_written;      /* by this mount */
};

enum path_move {
    PATH_FOLLOWS,     /* the new path gets the old one's volume */
    PATH_BEGINS_ANEW, /* the user has asked for other files */
    PATH_IS_IN_DOUBT, /* the user has to choose */
};
enum path_move paths_judge_move(struct path_move_facts f);

/* Renames the paths in `record` that the project has moved. `binds` maps the absolute paths that it
 * mounts now to objects with a "Path". Returns false after printing an error. */
bool paths_follow_moves(const struct path_planner *in, const json_t *binds, json_t *record);

/* A path that has moved keeps the name of its volume, also after `stack rm`. `former` is the record of
 * the removed stack. The first gives the new `root` the "Volume" and "Name" that its path had there.
 * The second says whether no other path or declared volume has those of `root`. */
void paths_take_former_name(const json_t *former, json_t *root);
bool paths_is_free(const json_t *stack, const json_t *record, const json_t *former,
                   const json_t *root);

#endif /* NODE_CLIENT_STACK_FILE_PATHS_IMPL_H */
