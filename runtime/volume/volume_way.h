/* runtime/volume/volume_way.h - Decides how a container gets a volume whose stored options may differ from
 * those that its task asks for. A share, which is a volume with options of mount(8), has no data of its own,
 * so the task's spec wins. Local data is never covered by a mount. Pure. */
#ifndef RUNTIME_VOLUME_VOLUME_WAY_H
#define RUNTIME_VOLUME_VOLUME_WAY_H

enum volume_way {
    VOLUME_AS_STORED,
    VOLUME_REDEFINED, /* the task's options, or none, replace the stored ones */
    VOLUME_BESIDE,    /* the share is mounted in another directory, and the volume stays as it is */
    VOLUME_REFUSED,
};

struct volume_case {
    bool is_share, wants_share;
    bool has_same_options;
    bool is_own; /* the task's stack has made the volume, and still defines it */
    /* Versions before 0.14.0 kept a share whose options had left the file. Its tasks must not find an empty
     * directory because of an upgrade. */
    bool follows_specs;
    bool is_in_use;
    bool is_used_as_stored; /* by a container that names no options */
    bool is_mounted_beside; /* with the options that are wanted */
};

enum volume_way volume_way_of(const struct volume_case *c);

#endif /* RUNTIME_VOLUME_VOLUME_WAY_H */
