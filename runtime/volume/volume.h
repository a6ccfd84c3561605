/* runtime/volume/volume.h - Keeps this host's volumes, the named directories that outlive
 * containers, in STATE/volumes/NAME/.
 *
 *     _data/   what is mounted
 *     meta     labels, options, when created
 *
 * A task gets the options of its own spec (volume_way.h). If the volume keeps others, the task's share is
 * mounted in STATE/shares/.
 *
 * A container refers to its volumes from its creation to its removal, and a volume that is
 * referred to is not removed. Volumes with options of mount(8) are mounted while a container
 * that uses them runs. Any thread. Creating, mounting, filling and removing one volume do not
 * interleave: such calls wait for each other, as long as a file server takes, but never for another volume.
 * volume_each(), volume_find() and volume_unref() do not wait. */
#ifndef RUNTIME_VOLUME_VOLUME_H
#define RUNTIME_VOLUME_VOLUME_H

#include <uv.h>

#include "base/collections/omap.h"
#include "base/errmsg.h"
#include "base/sys/file.h"
#include "runtime/runtime.h"

#define VOLUME_LABELS_MAX 128

#define VOLUME_META_FIELDS(X, S)                                           \
    X(S, 1, MAP_STR, COUNT(VOLUME_LABELS_MAX), labels, "Labels", OPTIONAL) \
    X(S, 2, MAP_STR, COUNT(128), options, "Options", OPTIONAL)             \
    X(S, 3, TIME, ANY, created, "CreatedAt", OPTIONAL)                     \
    X(S, 4, BOOL, ANY, anonymous, "Anonymous", OPTIONAL)                   \
    X(S, 5, BOOL, ANY, follows_specs, NULL, OPTIONAL) /* see volume_way.h */
FIELDS_STRUCT(volume_meta, VOLUME_META_FIELDS);

struct volume_store {
    struct path dir, shares_dir;
    uv_mutex_t mutex;    /* never held during I/O */
    uv_cond_t changed;   /* a volume has become idle, or is gone */
    struct omap volumes; /* name -> struct volume; guarded by the mutex */
};

NODISCARD int volume_store_init(struct volume_store *store, const char *state_dir,
                                struct errmsg *f);
void volume_store_deinit(struct volume_store *store);

/* Gives an anonymous volume a name, while no store has the directory `dir` open. */
NODISCARD int volume_name_offline(const char *dir, const char *from, const char *to);

struct volume_wish {
    const char *name;                       /* "" or NULL: a new anonymous one */
    const struct str_map *labels, *options; /* may be NULL; used when it is created */
    wall_ns now;
    bool must_exist, must_be_unused;
    bool is_kept;             /* its name is from kept_volume_name() */
    bool accepts_others;      /* the volume may have other options than these */
    struct str_list *created; /* may be NULL; gets the name if the volume is new */
};
/* Creates it unless it is there.  ERR_CONFLICT: it is there with other options;
 * ERR_NOT_FOUND: it must exist; ERR_IN_USE: it must be unused */
NODISCARD int volume_ensure(struct volume_store *store, const struct volume_wish *wish,
                            char out_name[CONTAINER_NAME_LEN_MAX + 1], struct errmsg *f);

/* One container more or less refers to it.  ERR_NOT_FOUND */
NODISCARD int volume_ref(struct volume_store *store, const char *name, struct errmsg *f);
void volume_unref(struct volume_store *store, const char *name);

/* What a container asks of a volume. All is borrowed for the call. */
struct volume_user {
    const char *name;
    const struct str_map *options,
        *labels; /* of a task's mount; NULL: it takes the volume as it is */
};
/* `m` is NULL for a VOLUME of the image. */
struct volume_user volume_user_of(const char *name, const struct container_spec *spec,
                                  const struct container_mount *m);

/* Mounted when it has options, and filled from the directory `image_fd` when it is empty and
 * image_fd is not -1; so is its directory `subpath` (may be NULL).  *out is the volume's directory. Unuse once per use. */
NODISCARD int volume_use(struct volume_store *store, const struct volume_user *user, int image_fd,
                         const char *subpath, struct path *out, struct errmsg *f);
void volume_unuse(struct volume_store *store, const struct volume_user *user);
/* A running container that was found uses it already. */
void volume_adopt_use(struct volume_store *store, const struct volume_user *user);

/*   ERR_NOT_FOUND, ERR_IN_USE */
NODISCARD int volume_remove(struct volume_store *store, const char *name, struct errmsg *f);
/* Removes a volume like volume_remove(), but moves its data to `into`, which must be an empty
 * directory. If `into` is NULL, the data is deleted. */
NODISCARD int volume_remove_into(struct volume_store *store, const char *name, const char *into,
                                 struct errmsg *f);
/* Calls `each` under the mutex. */
void volume_each(struct volume_store *store, void (*each)(void *arg, const struct volume_info *v),
                 void *arg);
NODISCARD int volume_find(struct volume_store *store, const char *name,
                          void (*found)(void *arg, const struct volume_info *v), void *arg,
                          struct errmsg *f);

#endif /* RUNTIME_VOLUME_VOLUME_H */
