/* runtime/volume/impl.h - Declares what volume.c and volume_use.c share. Any number of threads use the
 * volumes. Each volume is in one of three states:
 *
 *     RESERVED --created--> IDLE --removal begins--> RESERVED --> forgotten
 *                           IDLE <--> BUSY    being mounted, filled or unmounted
 *
 * The store's mutex guards the states. In BUSY and RESERVED one thread works on the volume without
 * the mutex, so that a slow file server holds up no other volume. */
#ifndef RUNTIME_VOLUME_IMPL_H
#define RUNTIME_VOLUME_IMPL_H

#include "runtime/volume/volume.h"

/* In any state but the first, one thread works on the volume without the mutex. */
enum volume_state {
    VOLUME_IDLE,
    VOLUME_BUSY,     /* being mounted, filled or unmounted */
    VOLUME_RESERVED, /* being created or removed: only its name is taken */
};

struct volume {
    enum volume_state state;
    char name[CONTAINER_NAME_LEN_MAX + 1];
    struct volume_meta meta;
    struct path mountpoint;
    bool damaged;        /* its meta cannot be read: it is not mounted */
    uint32_t refs;       /* containers */
    uint32_t uses;       /* those containers that are running or about to run */
    uint32_t plain_uses; /* those uses that name no options */
    uint32_t calls;      /* of volume_use() that are under way */
    uint32_t mount_failures;
    int mount_err; /* the latest failure; `mount_error` has its message */
    struct errmsg mount_error;
    struct volume *beside; /* the next share that is mounted beside the volume */
    bool is_beside;
};

/* Also frees the shares beside it. Accepts NULL. */
void volume_free(struct volume *v);

/* Call with the mutex held. Returns NULL if the volume does not exist or is VOLUME_RESERVED. */
struct volume *volume_lookup(struct volume_store *store, const char *name);

/* volume_begin_io() sets the state and releases the mutex. volume_end_io() takes the mutex again
 * and makes the volume idle. */
void volume_begin_io(struct volume_store *store, struct volume *v, enum volume_state state);
void volume_end_io(struct volume_store *store, struct volume *v);

int volume_write_meta(const struct volume_store *store, const char *name,
                      const struct volume_meta *meta);

/* Also true if `b` is NULL or empty, which asks for no particular options. */
bool volume_same_options(const struct str_map *a, const struct str_map *b);

#endif /* RUNTIME_VOLUME_IMPL_H */
