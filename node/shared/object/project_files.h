/* node/shared/object/project_files.h - The paths of a Compose project that a container mounts. Pure.
 *
 * The client packs each path into an image, so its files reach the nodes, and stay for a rollback, as a built
 * image does. A label of the container lists the paths as JSON. That label is also the record from which the next
 * deploy learns what has become of each path. */
#ifndef NODE_SHARED_OBJECT_PROJECT_FILES_H
#define NODE_SHARED_OBJECT_PROJECT_FILES_H

#include "node/shared/object/labels.h"
#include "node/shared/object/task_spec.h"

#define PROJECT_FILES_MAX     256
#define PROJECT_FILES_LEN_MAX (128 * 1024) /* of the label */
#define PROJECT_FILES_ENTRY   "files"      /* the file or folder, at the top of its image */

/* How a path reaches the container. FILES_DATA and FILES_SETTINGS need a volume mounted at the
 * same target. */
#define PROJECT_FILE_USE_LIST(E)                                                      \
    E(FILES_READ_ONLY, 0, "read-only") /* the image is mounted */                     \
    /* The image fills the volume once. Without an image, the volume starts empty. */ \
    E(FILES_DATA, 1, "data")                                                          \
    /* Each new image updates the files that the application has not changed. */      \
    E(FILES_SETTINGS, 2, "settings")
FIELDS_ENUM(project_file_use, PROJECT_FILE_USE_LIST);

#define PROJECT_FILE_FIELDS(X, S)                                                      \
    X(S, 1, STR, LEN(1, OBJECT_TEXT_LEN_MAX), target, "Target", REQUIRED)              \
    /* The path within the project, such as "./data". */                               \
    X(S, 2, STR, LEN(1, OBJECT_TEXT_LEN_MAX), path, "Path", REQUIRED)                  \
    X(S, 3, ENUM, project_file_use, use, "Use", ALWAYS)                                \
    X(S, 4, STR, LEN(OBJECT_TEXT_LEN_MAX), image, "Image", OPTIONAL)                   \
    /* For a single file: its name in the volume. "": the path is the whole volume. */ \
    X(S, 5, STR, LEN(255), name, "Name", OPTIONAL)                                     \
    /* The size of the volume's initial contents. */                                   \
    X(S, 6, U64, ANY, bytes, "Bytes", OPTIONAL)                                        \
    /* The image has at least one file whose name does not begin with a dot. */        \
    X(S, 7, BOOL, ANY, has_files, "HasFiles", OPTIONAL)
FIELDS_STRUCT(project_file, PROJECT_FILE_FIELDS);

/* Parses the container's label into *out, which the caller frees with project_files_clear().
 * *out is empty if there is no label, and after an error. `c` may be NULL.
 *   ERR_INVALID, -ENOMEM */
NODISCARD int project_files_read(const struct task_container *c, struct project_file_list *out,
                                 struct errmsg *err);
void project_files_clear(struct project_file_list *list);

/* Appends the images that a container needs: its own first, and then those of its files. An invalid label adds none,
 * because such a container never runs.  -ENOMEM */
NODISCARD int container_list_images(const struct task_container *c, struct str_list *out);

#endif /* NODE_SHARED_OBJECT_PROJECT_FILES_H */
