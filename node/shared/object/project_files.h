/* node/shared/object/project_files.h - Describes mounts whose source lies in the folder of a
 * Compose project, such as "./data". Pure.
 *
 * The client packs the mounted file or folder into a container image. Like any built image, it is
 * distributed to the nodes and kept for rollbacks.
 *
 * A label on the container lists these mounts as JSON. It tells the next deploy which paths were
 * mounted read-only, and which were copied into a volume. */
#ifndef NODE_SHARED_OBJECT_PROJECT_FILES_H
#define NODE_SHARED_OBJECT_PROJECT_FILES_H

#include "node/shared/object/labels.h"
#include "node/shared/object/task_spec.h"

#define PROJECT_FILES_MAX     256
#define PROJECT_FILES_LEN_MAX (128 * 1024) /* of the label */
/* When a file or folder is packed into an image, it is stored there as "/files". */
#define PROJECT_FILES_ENTRY "files"

/* The ways in which a container can get a file or folder of the project. FILES_DATA and
 * FILES_SETTINGS need a volume, which the container's spec must mount at project_file.target. */
#define PROJECT_FILE_USE_LIST(E)                                                                  \
    /* The image that holds the files is mounted directly. */                                     \
    E(FILES_READ_ONLY, 0, "read-only")                                                            \
    /* The files are copied into a volume once, from the container image that they were packed */ \
    /* into. If there is no such image, the volume starts empty. */                               \
    E(FILES_DATA, 1, "data")                                                                      \
    /* The files are copied into a volume. Each later deploy updates them, except for files */    \
    /* that the application has changed. */                                                       \
    E(FILES_SETTINGS, 2, "settings")
FIELDS_ENUM(project_file_use, PROJECT_FILE_USE_LIST);

#define PROJECT_FILE_FIELDS(X, S)                                                                    \
    X(S, 1, STR, LEN(1, OBJECT_TEXT_LEN_MAX), target, "Target", REQUIRED)                            \
    /* The path within the project, such as "./data". */                                             \
    X(S, 2, STR, LEN(1, OBJECT_TEXT_LEN_MAX), path, "Path", REQUIRED)                                \
    X(S, 3, ENUM, project_file_use, use, "Use", ALWAYS)                                              \
    X(S, 4, STR, LEN(OBJECT_TEXT_LEN_MAX), image, "Image", OPTIONAL)                                 \
    /* If `path` is a single file: its name in the volume. "" if `path` is a folder. */              \
    X(S, 5, STR, LEN(255), name, "Name", OPTIONAL)                                                   \
    /* The size of the volume's initial contents, rounded down to a multiple of 1 MiB. */            \
    X(S, 6, U64, ANY, bytes, "Bytes", OPTIONAL)                                                      \
    /* True if `path` contained files when it was uploaded. Hidden files such as .gitkeep, and */    \
    /* files in hidden folders, do not count. If this is true and a later deploy finds the */        \
    /* folder empty, as in a fresh Git checkout, the services keep the uploaded files. */            \
    X(S, 7, BOOL, ANY, has_files, "HasFiles", OPTIONAL)                                              \
    /* For a large folder of data: an image with all its files, most of which `image` only lists. */ \
    /* Only a new volume needs it. */                                                                \
    X(S, 8, STR, LEN(OBJECT_TEXT_LEN_MAX), whole, "Whole", OPTIONAL)
FIELDS_STRUCT(project_file, PROJECT_FILE_FIELDS);

/* Parses the container's label into *out, which the caller frees with project_files_clear().
 * *out is empty if there is no label, and after an error. `c` may be NULL.
 *   ERR_INVALID, -ENOMEM */
NODISCARD int project_files_read(const struct task_container *c, struct project_file_list *out,
                                 struct errmsg *err);
void project_files_clear(struct project_file_list *list);

/* Appends to `out` the names of all images that the container needs. The image that it runs
 * comes first. Then come the images that hold files mounted from the Compose project, as listed
 * in the label LABEL_FILES. If that label is invalid, they are omitted, because the container
 * will never run. Returns 0 or -ENOMEM. */
NODISCARD int container_list_images(const struct task_container *c, struct str_list *out);

/* Adds the images that only a new volume needs to `out`, each with the name of that volume as its
 * key. Returns 0 or -ENOMEM. */
NODISCARD int container_list_first_fills(const struct task_container *c, struct str_map *out);
/* The same for all containers of a task. */
NODISCARD int task_list_first_fills(const struct task_spec *spec, struct str_map *out);

/* Whether a container of the task has such an image. It parses no label. */
bool task_has_first_fill(const struct task_spec *spec);

#endif /* NODE_SHARED_OBJECT_PROJECT_FILES_H */
