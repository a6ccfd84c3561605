/* runtime/spec/names.h - Checks the names of containers and volumes, and brings paths to one form.
 * Pure.
 *
 * Paths come from users, images and archives in many spellings: "/data/", "//data", "/data/.".
 * Whatever compares paths first brings them to one form. */
#ifndef RUNTIME_SPEC_NAMES_H
#define RUNTIME_SPEC_NAMES_H

#include "base/slice.h"

/* The kernel's PATH_MAX and NAME_MAX, which strict C does not declare. */
#define NORMAL_PATH_MAX 4096
#define NORMAL_PART_MAX 255

/* Of a container or volume: [a-zA-Z0-9][a-zA-Z0-9_.-]*, at most CONTAINER_NAME_LEN_MAX. */
bool name_is_valid(const char *name);

/* Whether a ".." follows one of its slashes as a whole part. */
bool path_has_parent(const char *path);

enum path_parents {
    PATH_REFUSE_PARENTS,  /* a ".." is an error */
    PATH_RESOLVE_PARENTS, /* "a/../b" is "b"; an error is only a ".." that leads out */
};

/* "./a//b/" -> "a/b", "/a" -> "a", "/" -> "". False: a ".." as above, or a part or path that is
 * too long for the kernel. */
bool path_normalize(const char *path, enum path_parents parents, char out[NORMAL_PATH_MAX]);

/* The same for a path in a container, with a "/" in front: "//a/" -> "/a", "a" -> "/a". False also
 * for the root itself. */
bool path_normalize_in_root(const char *path, enum path_parents parents, char out[NORMAL_PATH_MAX]);

/* Returns the part of `path` that follows the directory `dir`; the result is borrowed. Returns ""
 * if the two paths are equal, and NULL if `path` is outside `dir`. */
const char *paths_below(const char *path, const char *dir);
/* Returns whether two paths are equal, or one is below the other. */
bool paths_overlap(const char *a, const char *b);

/* The label of a service that marks paths as caches or shares. */
#define LABEL_MOUNTS "shoal.mounts"
/* The label with the paths that an image must declare, if the managers could not inspect it. */
#define LABEL_EXPECTED_VOLUMES "shoal.expected-volumes"
/* Whether `list`, which has commas between its items and may be NULL, has that name or path. */
bool name_is_listed(const char *list, const char *name);

/* The name of the volume that successive containers with one `volume_prefix` have at a path, if they mount no named
 * volume there. It is the prefix, and the path with "-" for each slash, and with other signs in hexadecimal. */
struct kept_volume_name {
    char text[201];
};
struct kept_volume_name kept_volume_name(const char *prefix, struct slice path);
/* The reverse. Returns false if `name` has another prefix, or was too long to hold its whole path. */
bool kept_volume_path(const char *prefix, const char *name, char out[NORMAL_PATH_MAX]);

#endif /* RUNTIME_SPEC_NAMES_H */
