/* node/client/stack/file/paths.h - Decides how the cluster stores each path that a Compose project
 * bind-mounts, and rewrites the stack's specs accordingly. It makes no request and touches no file.
 *
 * A root is a file or folder of the project that is stored as one unit. If a root has a volume,
 * bind mounts of paths inside that root normally use the same volume. `roots` maps the absolute
 * path of each root to an object with these members:
 *
 *   - "Path": the path as shown in labels and messages, such as "./data".
 *   - "Use": "read-only"; "data", which belongs to the application; or
 *     "settings", which are writable but mostly the user's. See project_files.h.
 *   - "Volume": the volume that stores the root; absent if the root is read-only.
 *   - "Name": if the root is a single file, its name in that volume.
 *   - "Sends": true if all of the client's files can be packed into an image and sent.
 *   - "Caution": an enum sent_caution. If it is there, the files are compared with those that were
 *     sent before, and only the user's changes are sent. "Sends" then applies if that is impossible.
 *   - "IsSentOnce": true if a root of data gets no updates: it is declared as data, or imported.
 *   - "Hollow": the subfolders that have their own volumes, and so are packed without contents.
 *   - "Links": some bind mounts reach this root through a symbolic link. This maps their source
 *     paths to the real paths.
 *   - "Image": the image in which the cluster has the root's files, if any.
 *   - "Whole": for a large folder of data, the image that fills a new volume; see project_files.h.
 *   - "Bytes", "HasFiles": the root's approximate size when it got its volume, and whether it had
 *     files when last sent.
 *   - "NewParts": subfolders such as "/a" that a writer now mounts in place of another part of the root.
 *   - "SharedWith": the stack whose volume this deploy takes for the root.
 *   - "IsNew": true if the cluster does not have this root yet.
 *   - "SeenAt": one place where the root is mounted, as "SERVICE:TARGET". */
#ifndef NODE_CLIENT_STACK_FILE_PATHS_H
#define NODE_CLIENT_STACK_FILE_PATHS_H

#include "node/client/stack/file/stack.h"
#include "runtime/spec/names.h"

#define PATH_BYTES_MAX (16 * GIB) /* the size limit of one path sent by a deploy */
/* The size above which `stack import` copies a read-only bind mount directly into a volume. Smaller
 * ones are packed into an image. */
#define PATH_BYTES_TO_COPY GIB

struct path_facts {
    enum {
        PATH_MISSING,
        PATH_FILE,
        PATH_FOLDER,
        PATH_SPECIAL
    } kind;              /* PATH_SPECIAL is a socket or a device, for example */
    uint64_t bytes;      /* the space on disk; counting may stop above PATH_BYTES_MAX */
    uint64_t file_count; /* the number of files, not counting dot files such as .gitkeep */
    /* True if a binary file suggests application data, such as a database. Pictures, fonts, UTF-16
     * text, and hidden entries such as .git do not count. */
    bool has_binary;
};

struct path_planner {
    /* The stack read from the files, with Compose semantics. Its "OtherStacks" maps the name of each other
     * stack to its deployed services. Its "NodePaths" is the answer of POST /stacks/paths, if there is one.
     * Its "ClusterVolumes" is then that of GET /cluster/volumes. */
    const json_t *stack;
    /* The stack's deployed services: name -> spec. May be NULL. */
    const json_t *services;
    /* Returns the facts about a local path. The keys of `skipped`, which may be NULL, are absolute
     * paths to leave out. */
    struct path_facts (*examine)(const char *path, const json_t *skipped);
    /* The size limit of one "data" root; other roots are always limited to PATH_BYTES_MAX. A deploy
     * passes PATH_BYTES_MAX here too. `stack import` sets no limit, because it copies data directly
     * into volumes. */
    uint64_t bytes_max;
    /* Resolves the symbolic links in `path`, and returns the result (owned). Returns NULL if there
     * are no links or the result is outside `dir`. This callback is optional. */
    json_t *(*follow)(const char *path, const char *dir);
};

/* Returns the real path of a bind mount's `source`, if "Links" in `roots` lists it as a symbolic
 * link. Any other path is returned unchanged. The result is borrowed. */
const char *paths_followed(const json_t *roots, const char *source);

/* Decides how each bind-mounted path is stored. Returns the `roots` map; see the top of this file.
 * The caller owns the map. On failure, prints the errors and returns NULL.
 *
 * A path belongs to the project if it is inside the project directory or is written as a relative
 * path, such as ../data. Any other path normally remains a bind mount. This causes a warning,
 * because the files would be lost with their machine. There is no warning for a system path, or for
 * a path that x-shoal declares as "bind". A path that exists nowhere yet belongs to the project too. */
json_t *stack_paths_decide(const struct path_planner *p);

/* Returns an owned array of the paths outside the project that Compose would create, and that no service binds
 * yet. The nodes have to be asked whether they have them. */
json_t *stack_paths_to_ask(const struct path_planner *p);

/* Replaces the bind mounts in the stack's specs. `roots` is the result of stack_paths_decide(). A
 * path that is stored in a volume becomes a volume mount. Each container also gets a label that
 * lists its replaced paths and the images with their files. */
void stack_paths_apply(json_t *stack, const json_t *roots);

/* After that. A new volume stays on the node of its first task, so that node must have the paths that remain binds.
 * The first returns those paths as an owned array. With "NodePaths" for them, the second sets
 * COMPOSE_AVOID_LABEL on new services. A constraint would not do, because it also forbids a mirror. */
json_t *stack_paths_beside_volumes(const json_t *stack, const json_t *services);
void stack_paths_avoid_nodes(json_t *stack, const json_t *services);

/* After that: records the project's folder, by which other stacks find the paths that they share with it. */
void stack_paths_record_folder(json_t *stack, const json_t *services, const json_t *roots);

/* Finds the deployed services whose writable bind mounts are about to become new volumes. Returns a
 * map from name to spec, which the caller owns. Call this before stack_paths_apply().
 *
 * Each such root gets the array "Binds". An item has the deployed mount's "Service", "Source" and
 * "Target". "IsSamePath" is true if the Compose files name that source too, and "IsWhole" if the
 * service's main container has all of the root there. */
json_t *stack_paths_find_writers(const json_t *stack, const json_t *services, json_t *roots);

/* A removed stack has no task through which the files of its binds could be fetched. Returns false after printing
 * an error, if one of them would become an empty volume. `roots` must have no "Binds" yet. */
bool stack_paths_check_former_binds(const json_t *stack, const json_t *roots);

/* Decides where the files of a root with "Binds" come from. `places` maps each writer to the "NodeID",
 * "Node" and "Task" that have its files. Unless those are the local files of this `host`, the root
 * gets "From": one of its binds, with that "Node" and "Task". `is_listed`: x-shoal sets its use.
 * Returns false after printing an error. */
bool stack_paths_choose_origin(const json_t *places, const char *host, bool is_listed,
                               json_t *root);

/* Whether a deploy copies project files into `volume`. Call it after stack_paths_apply(). */
bool stack_paths_fill(const json_t *stack, const char *volume);

/* Returns a line for the printed plan that says how `root` is stored. The caller owns it. */
json_t *stack_paths_describe(const json_t *root);

#endif /* NODE_CLIENT_STACK_FILE_PATHS_H */
