/* node/shared/object/volume.h - These types record which node has the data of a named volume: docs/guides/volumes.md.
 *
 * A struct volume is the managers' claim: one node, the holder, has the data of that name. A node lists
 * its own volumes in its description (node_volume). A task has the claims that it was placed by
 * (task_volume). Tags from 20 are for moves, backups and standby copies. */
#ifndef NODE_SHARED_OBJECT_VOLUME_H
#define NODE_SHARED_OBJECT_VOLUME_H

#include "node/shared/object/labels.h"
#include "node/shared/object/volume_copy.h"

#define VOLUME_NAME_LEN_MAX  253
#define NODE_VOLUMES_MAX     1024 /* that a node lists */
#define VOLUME_SERVICES_MAX  32   /* that a claim remembers */
#define VOLUME_ANCESTORS_MAX 32   /* the same */

#define VOLUME_STATE_LIST(E)                                                           \
    E(VOLUME_NEW, 0, "new")           /* its first task is placed, and may have run */ \
    E(VOLUME_BOUND, 1, "held")        /* the holder has data */                        \
    E(VOLUME_MISSING, 2, "missing")   /* the holder had it, and nobody removed it */   \
    E(VOLUME_UNBOUND, 3, "abandoned") /* no holder: the next task that is placed decides */
FIELDS_ENUM(volume_state, VOLUME_STATE_LIST);

#define PROTECTION_ORIGIN_LIST(E)                        \
    E(ORIGIN_NONE, 0, "none") /* no label asks for it */ \
    E(ORIGIN_LABELS, 1, "labels")                        \
    E(ORIGIN_COMMAND, 2, "command") /* it overrides the labels */
FIELDS_ENUM(protection_origin, PROTECTION_ORIGIN_LIST);

/* Tracks the test that follows a change of the backup password or credentials, together called
 * "keys". The test opens the backup repository with the new keys. Until it passes, the old keys
 * stay in use. If the user also switches to another repository, the old keys are no fallback, so
 * the test is skipped. `accepted` is the hash of the keys in use; see backup_keys_hash(). */
#define KEYS_TEST_FIELDS(X, S)                                                                \
    X(S, 1, U64, ANY, accepted, NULL, OPTIONAL)                                               \
    /* The hash of the new keys that have to be tested, or 0 if the keys have not changed. */ \
    X(S, 2, U64, ANY, wanted, NULL, OPTIONAL)                                                 \
    X(S, 3, TIME, ANY, failed_at, NULL, OPTIONAL)                                             \
    X(S, 4, STR, LEN(BACKUP_ERROR_MAX), error, NULL, OPTIONAL)
FIELDS_STRUCT(keys_test, KEYS_TEST_FIELDS);

/* What the labels of its services have done to a volume: docs/formats/volume-copies.md. */
#define VOLUME_PROTECTION_FIELDS(X, S)                                                             \
    X(S, 1, ENUM, protection_origin, backups, "Backups", OPTIONAL)                                 \
    X(S, 2, ENUM, protection_origin, standby, "Standby", OPTIONAL)                                 \
    X(S, 3, ENUM, protection_origin, mirror, "Mirror", OPTIONAL)                                   \
    X(S, 4, STR, LEN(BACKUP_ERROR_MAX), problem, "Problem", OPTIONAL)                              \
    X(S, 5, BOOL, ANY, awaits_restore, "AwaitsRestore", OPTIONAL)                                  \
    /* The ID of the job that lists the backups in the repository. It runs to find earlier */      \
    /* backups, or to test a changed password or changed credentials. */                           \
    X(S, 6, ID, ANY, listing_id, NULL, OPTIONAL)                                                   \
    X(S, 7, TIME, ANY, listed_at, NULL, OPTIONAL)                                                  \
    X(S, 8, STR, LEN(BACKUP_ERROR_MAX), listing_error, NULL, OPTIONAL)                             \
    /* The repository that is known to hold backups of this volume's data. This field is valid */  \
    /* only while `own_epoch` equals the volume's `epoch`, a counter that rises when the volume */ \
    /* gets a new holder. */                                                                       \
    X(S, 9, STR, LEN(1024), own_repository, NULL, SENSITIVE(OPTIONAL))                             \
    X(S, 11, STRUCT, keys_test, keys, NULL, OPTIONAL)                                              \
    /* Of the volume's own backups, after their labels were removed. */                            \
    X(S, 13, STRUCT, backup_life, former_life, NULL, OPTIONAL)                                     \
    /* An import is filling it, and no service has asked for its mirror yet. */                    \
    X(S, 14, BOOL, ANY, awaits_label, "AwaitsLabel", OPTIONAL)                                     \
    X(S, 12, BOOL, ANY, is_saved_with_stack, "SavedWithStack", OPTIONAL)                           \
    X(S, 10, U64, ANY, own_epoch, NULL, OPTIONAL)
FIELDS_STRUCT(volume_protection, VOLUME_PROTECTION_FIELDS);

#define VOLUME_FIELDS(X, S)                                                                       \
    OBJECT_HEAD_FIELDS(X, S)                                                                      \
    X(S, 5, STR, LEN(1, VOLUME_NAME_LEN_MAX), name, "Name", REQUIRED)                             \
    X(S, 6, ID, ANY, node_id, "NodeID", OPTIONAL)       /* the holder; it may be removed */       \
    X(S, 7, STR, LEN(256), node_name, "Node", OPTIONAL) /* of the present or last holder */       \
    X(S, 8, U64, ANY, epoch, "Epoch", ALWAYS)           /* from 1; grows with each new holder */  \
    X(S, 9, ENUM, volume_state, state, "State", ALWAYS)                                           \
    X(S, 10, U64, ANY, size, "Size", OPTIONAL)   /* as the holder has listed it last */           \
    X(S, 11, TIME, ANY, made_at, NULL, OPTIONAL) /* the same; 0: it has not listed it yet */      \
    X(S, 12, TIME, ANY, unbound_at, "AbandonedAt", OPTIONAL) /* last; by a user, or as a cache */ \
    /* by name: those that have used it since then */                                             \
    X(S, 13, LIST_STR, COUNT(VOLUME_SERVICES_MAX), services, NULL, OPTIONAL)                      \
    /* that has used it first, if it is named after that stack: node/manager/claims/owner.c */    \
    X(S, 14, STR, LEN(OBJECT_NAME_LEN_MAX), stack, "Stack", OPTIONAL)                             \
    /* A task has put a project's files into it, and its mirror had them: project_files.h */      \
    X(S, 15, BOOL, ANY, is_filled, "Filled", OPTIONAL)                                            \
    X(S, 20, OPT, volume_move, move, "Move", OPTIONAL)                                            \
    X(S, 21, STRUCT, move_outcome, last_move, "LastMove", OPTIONAL)                               \
    X(S, 22, OPT, volume_standby, standby, "Standby", OPTIONAL)                                   \
    X(S, 23, LIST, OF(volume_leftover, COPY_COMMANDS_MAX), leftovers, NULL, OPTIONAL)             \
    X(S, 51, STRUCT, leftover_obstacle, leftover_obstacle, NULL, OPTIONAL)                        \
    X(S, 24, OPT, volume_mirror, mirror, "Mirror", OPTIONAL)                                      \
    /* the ids of the copies by which the present data has moved here */                          \
    X(S, 28, LIST_STR, COUNT(VOLUME_ANCESTORS_MAX), ancestors, NULL, OPTIONAL)                    \
    X(S, 40, STRUCT, volume_backup, backup, "Backup", OPTIONAL)                                   \
    X(S, 60, STRUCT, volume_clone, clone, "Clone", OPTIONAL)                                      \
    X(S, 70, STRUCT, volume_copying, copying, NULL, OPTIONAL)                                     \
    X(S, 50, STRUCT, volume_protection, protection, "Protection", OPTIONAL)
FIELDS_STRUCT(volume, VOLUME_FIELDS);

/* A named volume on a node's disk. */
#define NODE_VOLUME_FIELDS(X, S)                                                                     \
    X(S, 1, STR, LEN(1, VOLUME_NAME_LEN_MAX), name, NULL, REQUIRED)                                  \
    X(S, 2, TIME, ANY, made_at, NULL, OPTIONAL)     /* tells it from others of that name */          \
    X(S, 3, U64, ANY, size, NULL, OPTIONAL)         /* bytes; may be minutes old */                  \
    X(S, 4, BOOL, ANY, has_options, NULL, OPTIONAL) /* of mount(8): the data is elsewhere */         \
    X(S, 5, BOOL, ANY, is_removed, NULL, OPTIONAL)  /* on request, since the daemon's start */       \
    X(S, 6, STR, LEN(OBJECT_NAME_LEN_MAX), stack, NULL,                                              \
      OPTIONAL) /* or Compose project, by its label */                                               \
    /* NAME.removed-ID, whose files have not been copied out of the image. `size` is the image's. */ \
    X(S, 7, BOOL, ANY, is_in_image, NULL, OPTIONAL)                                                  \
    /* It has got a file since it was measured as empty. */                                          \
    X(S, 8, BOOL, ANY, has_new_files, NULL, OPTIONAL)
FIELDS_STRUCT(node_volume, NODE_VOLUME_FIELDS);

/* Describes leftover volume data on a node's disk, such as a mirror from a former cluster. Data
 * counts as leftover if the managers have sent no command for it since the node joined or started.
 * The node tries to turn it into an ordinary local volume, and reports this record until it
 * succeeds. */
#define PENDING_COPY_FIELDS(X, S)                                                            \
    X(S, 1, STR, LEN(1, VOLUME_NAME_LEN_MAX), name, NULL, REQUIRED) /* NAME.copied-ID */     \
    /* Why the node's last attempt to turn this leftover data into a local volume failed. */ \
    X(S, 2, STR, LEN(COPY_ERROR_MAX), error, NULL, OPTIONAL)
FIELDS_STRUCT(pending_copy, PENDING_COPY_FIELDS);

#define NODE_VOLUMES_FIELDS(X, S)                                                           \
    X(S, 1, LIST, OF(node_volume, NODE_VOLUMES_MAX), list, NULL, OPTIONAL) /* by name */    \
    /* True if `list` includes every volume that exists on the node. */                     \
    X(S, 2, BOOL, ANY, is_complete, NULL, OPTIONAL)                                         \
    X(S, 4, LIST, OF(pending_copy, COPY_COMMANDS_MAX), pending, NULL, OPTIONAL)             \
    /* The managers set this if `list` may be outdated: the node sent the list before an */ \
    /* outage, or before the cluster was restored. */                                       \
    X(S, 3, BOOL, ANY, is_stale, NULL, OPTIONAL)
FIELDS_STRUCT(node_volumes, NODE_VOLUMES_FIELDS);

/* A claim as it was when the task got its node, or was found running there. */
#define TASK_VOLUME_FIELDS(X, S)                                                              \
    X(S, 1, ID, ANY, id, NULL, REQUIRED)                                                      \
    X(S, 2, STR, LEN(1, VOLUME_NAME_LEN_MAX), name, NULL, REQUIRED)                           \
    X(S, 3, U64, ANY, epoch, NULL, REQUIRED)                                                  \
    X(S, 4, BOOL, ANY, must_exist, NULL, OPTIONAL) /* the node does not create it */          \
    X(S, 5, BOOL, ANY, is_cache, NULL, OPTIONAL)   /* the slot may go elsewhere without it */ \
    X(S, 6, BOOL, ANY, is_filled, NULL, OPTIONAL)
FIELDS_STRUCT(task_volume, TASK_VOLUME_FIELDS);

/* Both borrow; NULL: none. The first also finds one that is_removed. */
const struct node_volume *node_volume_find(const struct node_volumes *volumes, const char *name);
const struct task_volume *task_volume_find(const struct task_volume_list *list, const char *name);

#endif /* NODE_SHARED_OBJECT_VOLUME_H */
