/* node/shared/object/deletion.h - Decides whether a node may delete a volume, a copy or a backup:
 * docs/decisions/volume-sets.md. Pure.
 *
 * Deleting needs evidence: a user's command, or a newer whole copy that was seen. Every zero in these
 * records means "not known", and keeps the data. */
#ifndef NODE_SHARED_OBJECT_DELETION_H
#define NODE_SHARED_OBJECT_DELETION_H

#include "node/shared/object/volume.h"

/* How long a node keeps a volume's old data, under another name, after a move, a restore or a
 * removal. */
#define SET_ASIDE_S (UINT64_C(24) * 3600)

/* What a volume of one node is to the cluster. */
#define VOLUME_NEED_FIELDS(X, S)                                                                   \
    X(S, 1, STR, LEN(1, VOLUME_NAME_LEN_MAX), name, NULL, REQUIRED)                                \
    X(S, 2, BOOL, ANY, has_service, NULL, OPTIONAL)                                                \
    X(S, 3, BOOL, ANY, has_standby, NULL, OPTIONAL)                                                \
    X(S, 4, BOOL, ANY, has_backups, NULL, OPTIONAL)                                                \
    X(S, 7, BOOL, ANY, has_mirror, NULL, OPTIONAL)                                                 \
    /* The ID of the disk image that stores a mirrored volume. It is set only for the volume's */  \
    /* holder (the node on which the volume is in use). */                                         \
    X(S, 8, ID, ANY, image, NULL, OPTIONAL)                                                        \
    /* True if this node may have the last copy of the data, which must then neither be pruned */  \
    /* nor expire. There are two cases: */                                                         \
    /* - This node has a local volume of this name, but does not hold the cluster's volume. The */ \
    /*   local data is different, and may exist nowhere else. */                                   \
    /* - A move, backup or restore is in progress, and may need this node's data. */               \
    X(S, 5, BOOL, ANY, may_be_last, NULL, OPTIONAL)                                                \
    /* This is old data, and a newer copy is in use on the volume's holder. */                     \
    X(S, 6, BOOL, ANY, is_superseded, NULL, OPTIONAL)
FIELDS_STRUCT(volume_need, VOLUME_NEED_FIELDS);

/* The leader's answer. It omits the volumes of which nothing is true. If the question names a volume,
 * the answer has no list, and says which other node has that volume, and whether by a claim. */
#define VOLUME_NEEDS_FIELDS(X, S)                                           \
    X(S, 1, LIST, OF(volume_need, COPY_COMMANDS_MAX), list, NULL, OPTIONAL) \
    X(S, 2, STR, LEN(256), other_node, NULL, OPTIONAL)                      \
    X(S, 3, BOOL, ANY, is_claimed, NULL, OPTIONAL)
FIELDS_STRUCT(volume_needs, VOLUME_NEEDS_FIELDS);

/* `needs` is borrowed for the call; NULL: no leader has answered. */
typedef void (*volume_needs_found)(void *owner, const struct volume_needs *needs);

enum deletion_cause {
    /* The managers no longer tell this node to keep the data. */
    DELETION_UNWANTED,
    DELETION_NAMED,  /* by a user */
    DELETION_PRUNED, /* a user has asked to remove all unused volumes */
    /* The data was set aside, and has been kept for SET_ASIDE_S seconds. The data of a removed
     * volume expires earlier if the disk is full. */
    DELETION_EXPIRED,
    DELETION_COMMANDED, /* the managers have a copy discarded or overwritten */
    DELETION_REPLACED,  /* by the next copy or backup of the same data */
};

struct deletion {
    enum deletion_cause cause;
    bool is_worthless; /* it is empty, incomplete, or fetched from a repository that has it */

    const char *volume;               /* pruned, expired */
    const struct volume_needs *needs; /* the same; may be NULL */

    /* Commanded: the epochs of the data and of the command, which may be 0.
     * Replaced: the times of the data and of the newest whole copy. */
    uint64_t own, other;
};

/* NULL: the data may be deleted. Otherwise why it stays, as a clause; static. */
const char *deletion_refusal(const struct deletion *d);

/* What ends with the removal of that volume, such as "its backups"; static. NULL: nothing is known. */
const char *volume_protection(const struct volume_needs *needs, const char *volume);

/* The parsed name of a volume that was set aside. To set aside the old data of volume NAME, a node
 * renames it to NAME.moved-ID, NAME.diverged-ID, NAME.copied-ID or NAME.removed-ID. */
struct kept_name {
    enum { KEPT_NOT, KEPT_MOVED, KEPT_DIVERGED, KEPT_COPIED, KEPT_REMOVED } how;
    char of[VOLUME_NAME_LEN_MAX + 1]; /* NAME; for any other volume, its own name */
};
struct kept_name kept_name_of(const char *volume);

/* After volume NAME is removed, its data is kept as "NAME.removed-ID". removed_name_of() returns
 * that string, or "" if `id` is empty. */
struct removed_name {
    char text[VOLUME_NAME_LEN_MAX + 1];
};
struct removed_name removed_name_of(const char *volume, const struct id *id);

/* Returns the name under which the data of a mirrored volume is kept after its removal. The ID in
 * the name is that of the volume's disk image. Returns "" if the volume is not mirrored. */
struct removed_name removed_name_of_image(const struct volume_needs *needs, const char *volume);

#endif /* NODE_SHARED_OBJECT_DELETION_H */
