/* node/shared/object/project_files.h - Describes the files and folders of a Compose project that a
 * container mounts, such as "./data". Pure.
 *
 * The client packs each such file or folder into an image. That image is distributed to the nodes
 * and kept for rollbacks, like any built image. A container label lists the paths as JSON. The next
 * deploy reads the label to find out whether each path was mounted read-only or copied into a
 * volume. */
#ifndef NODE_SHARED_OBJECT_PROJECT_FILES_H
#define NODE_SHARED_OBJECT_PROJECT_FILES_H

#include "node/shared/object/labels.h"
#include "node/shared/object/task_spec.h"

#define PROJECT_FILES_MAX     256
#define PROJECT_FILES_LEN_MAX (128 * 1024) /* of the label */
/* The name of the packed file or folder in the root directory of its image. */
#define PROJECT_FILES_ENTRY "files"

/* How a project's file or folder is provided to the container. With FILES_DATA and FILES_SETTINGS,
 * the spec must also mount a volume at the entry's `target`. */
#define PROJECT_FILE_USE_LIST(E)                                                                   \
    /* The image that holds the files is mounted directly. */                                      \
    E(FILES_READ_ONLY, 0, "read-only")                                                             \
    /* The files are copied from their image into the volume once. If the entry names no image, */ \
    /* the volume starts empty. */                                                                 \
    E(FILES_DATA, 1, "data")                                                                       \
    /* The files are copied into the volume. Later deploys update those that the */                \
    /* application has not changed. */                                                             \
    E(FILES_SETTINGS, 2, "settings")
FIELDS_ENUM(project_file_use, PROJECT_FILE_USE_LIST);

#define PROJECT_FILE_FIELDS(X, S)                                                       \
    X(S, 1, STR, LEN(1, OBJECT_TEXT_LEN_MAX), target, "Target", REQUIRED)               \
    /* The path within the project, such as "./data". */                                \
    X(S, 2, STR, LEN(1, OBJECT_TEXT_LEN_MAX), path, "Path", REQUIRED)                   \
    X(S, 3, ENUM, project_file_use, use, "Use", ALWAYS)                                 \
    X(S, 4, STR, LEN(OBJECT_TEXT_LEN_MAX), image, "Image", OPTIONAL)                    \
    /* If `path` is a single file: its name in the volume. "" if `path` is a folder. */ \
    X(S, 5, STR, LEN(255), name, "Name", OPTIONAL)                                      \
    /* The size of the volume's initial contents. */                                    \
    X(S, 6, U64, ANY, bytes, "Bytes", OPTIONAL)                                         \
    /* The image has at least one file whose name does not begin with a dot. */         \
    X(S, 7, BOOL, ANY, has_files, "HasFiles", OPTIONAL)
FIELDS_STRUCT(project_file, PROJECT_FILE_FIELDS);

/* Parses the container's label into *out, which the caller frees with project_files_clear().
 * *out is empty if there is no label, and after an error. `c` may be NULL.
 *   ERR_INVALID, -ENOMEM */
NODISCARD int project_files_read(const struct task_container *c, struct project_file_list *out,
                                 struct errmsg *err);
void project_files_clear(struct project_file_list *list);

/* Appends to `out` the container's own image, and then the images that hold its project files. If
 * the label that lists those files is invalid, their images are skipped, because such a container
 * never runs. -ENOMEM */
NODISCARD int container_list_images(const struct task_container *c, struct str_list *out);

#endif /* NODE_SHARED_OBJECT_PROJECT_FILES_H */
