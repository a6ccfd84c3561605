/* node/shared/object/catalog.h - Declares the manifest of a stack backup, and the requests to list
 * and restore backups. The manifests are stored in a repository called the catalog. See
 * docs/formats/stack-backups.md. */
#ifndef NODE_SHARED_OBJECT_CATALOG_H
#define NODE_SHARED_OBJECT_CATALOG_H

#include "node/shared/object/network.h"
#include "node/shared/object/secret.h"
#include "node/shared/object/stack.h"

/* The name of the restic repository that holds the manifests. It lies beside the volumes'
 * repositories, which are named after their volumes. The names cannot clash, because a volume's
 * name never begins with "_". */
#define CATALOG_NAME     "_stacks"
#define MANIFEST_FORMAT  1
#define MANIFEST_LEN_MAX (256 * MIB)
/* The maximum total size of the HTTPS certificates in a backup. They are passed to the proxy in a
 * single environment variable, and must fit into it. */
#define SAVED_CERTIFICATES_LEN_MAX (120 * 1024)

#define CATALOG_IMAGE_FIELDS(X, S)                                                 \
    /* The image's name, as written in the service's spec. */                      \
    X(S, 1, STR, LEN(1, 1024), reference, "Reference", REQUIRED)                   \
    /* The digest of the saved image; "" if the image is not in the backup. */     \
    X(S, 2, STR, LEN(80), digest, "Digest", OPTIONAL)                              \
    /* For a multi-platform image: its OCI image index, whose hash is `digest`. */ \
    X(S, 3, BYTES, LEN(4 * MIB), index, NULL, OPTIONAL)
FIELDS_STRUCT(catalog_image, CATALOG_IMAGE_FIELDS);

/* A volume without a claim whose data an earlier backup has; see node/daemon/catalog/missing.h. */
#define MISSING_VOLUME_FIELDS(X, S)                                                           \
    X(S, 1, STRUCT, saved_volume, part, "Volume", OPTIONAL) /* as in that backup */           \
    X(S, 2, TIME, ANY, last_at, "LastAt", OPTIONAL)         /* the time of that backup */     \
    X(S, 3, TIME, ANY, until, "KeptUntil", OPTIONAL)        /* 0: its node may yet save it */ \
    /* It is still saved, but a restore mounts another node's volume in its place. */         \
    X(S, 4, BOOL, ANY, is_displaced, NULL, OPTIONAL)
FIELDS_STRUCT(missing_volume, MISSING_VOLUME_FIELDS);

#define STACK_MANIFEST_FIELDS(X, S)                                                                \
    X(S, 1, U32, ANY, format, "Format", REQUIRED)                                                  \
    X(S, 2, STR, LEN(1, OBJECT_NAME_LEN_MAX), stack, "Stack", REQUIRED)                            \
    X(S, 3, TIME, ANY, taken_at, "Time", REQUIRED)                                                 \
    X(S, 4, LIST, OF(stack_service, STACK_SERVICES_MAX), services, "Services", OPTIONAL)           \
    X(S, 5, LIST, OF(network_spec, STACK_PARTS_MAX), networks, "Networks", OPTIONAL)               \
    X(S, 6, LIST, OF(secret_spec, STACK_PARTS_MAX), secrets, "Secrets", OPTIONAL)                  \
    X(S, 7, LIST, OF(config_spec, STACK_PARTS_MAX), configs, "Configs", OPTIONAL)                  \
    X(S, 8, LIST, OF(saved_volume, SAVED_VOLUMES_MAX), volumes, "Volumes", OPTIONAL)               \
    X(S, 9, LIST, OF(catalog_image, STACK_PARTS_MAX), images, "Images", OPTIONAL)                  \
    X(S, 10, STR, LEN(64), images_snapshot, "ImagesSnapshot", OPTIONAL)                            \
    /* The spec of the HTTPS proxy, if the proxy serves this stack. */                             \
    X(S, 11, OPT, service_spec, proxy, "Proxy", OPTIONAL)                                          \
    X(S, 12, STR, LEN(SAVED_CERTIFICATES_LEN_MAX), certificates, "Certificates", SECRET(OPTIONAL)) \
    X(S, 13, LIST_STR, COUNT(STACK_PARTS_MAX), omissions, "Omissions", OPTIONAL) /* sentences */   \
    /* The services that had run to their end, and that a restore must not run again. */           \
    X(S, 14, LIST_STR, COUNT(STACK_SERVICES_MAX), completed, "Completed", OPTIONAL)                \
    X(S, 15, LIST, OF(missing_volume, STACK_PARTS_MAX), missing, "Missing", OPTIONAL)              \
    /* The volumes without a claim that the stack has, and that their nodes have not saved. */     \
    X(S, 16, LIST, OF(saved_volume, STACK_PARTS_MAX), unsaved, NULL, OPTIONAL)                     \
    /* As in stack_fetch. A restore sets it, and no repository has it. */                          \
    X(S, 17, LIST_STR, COUNT(SAVED_VOLUMES_MAX), outdated, NULL, OPTIONAL)                         \
    /* The first omission that no user has asked for. A backup that has one has failed. */         \
    X(S, 18, STR, LEN(BACKUP_ERROR_MAX), gap, "Gap", OPTIONAL)
FIELDS_STRUCT(stack_manifest, STACK_MANIFEST_FIELDS);

/* Decodes a manifest and validates it, including the rules that STACK_MANIFEST_FIELDS cannot
 * express. The caller owns *out, also after an error.
 * ERR_MALFORMED, ERR_UNSUPPORTED (a later format), -ENOMEM */
NODISCARD int stack_manifest_read(struct slice bytes, struct stack_manifest *out,
                                  struct errmsg *why);

/* Records an omission, and with `is_gap` that the backup has failed.  -ENOMEM */
NODISCARD int stack_manifest_omit(struct stack_manifest *m, const char *sentence, bool is_gap);

/* Copies `part` into `m->unsaved`, if there is room.  -ENOMEM */
NODISCARD int stack_manifest_add_unsaved(struct stack_manifest *m, const struct saved_volume *part);

/* --- POST /stacks/backups and /stacks/restore */

/* A request to list or restore stack backups. If `repository` is empty, the stack's own backup
 * settings and secrets are used. */
#define CATALOG_REQUEST_FIELDS(X, S)                                                               \
    X(S, 1, STR, LEN(1024), repository, "Repository", SENSITIVE(OPTIONAL))                         \
    X(S, 2, BYTES, LEN(SECRET_DATA_LEN_MAX), password, "Password", SECRET(OPTIONAL))               \
    X(S, 3, BYTES, LEN(SECRET_DATA_LEN_MAX), credentials, "Credentials", SECRET(OPTIONAL))         \
    X(S, 4, STR, LEN(2048), host_key, "HostKey", OPTIONAL)                                         \
    /* The name of the stack whose backups to list or restore. If it is empty, a listing covers */ \
    /* all stacks, and a restore requires that the backups all belong to one stack. */             \
    X(S, 5, STR, LEN(OBJECT_NAME_LEN_MAX), stack, "Stack", OPTIONAL)                               \
    /* Selects the last backup at or before this time; 0: the newest backup. */                    \
    X(S, 6, TIME, ANY, time, "Time", OPTIONAL)                                                     \
    X(S, 7, STR, LEN(OBJECT_NAME_LEN_MAX), as, "As", OPTIONAL) /* an isolated copy */              \
    X(S, 8, BOOL, ANY, keeps_egress, "Egress", OPTIONAL)                                           \
    X(S, 9, BOOL, ANY, keeps_schedules, "Schedules", OPTIONAL)                                     \
    X(S, 10, DURATION, RANGE(0, INT64_MAX), timeout, "Timeout", OPTIONAL)                          \
    /* The leader tests a backup by restoring it. In such a request, this names the restic */      \
    /* snapshot to restore. In other requests it is empty. */                                      \
    X(S, 11, STR, LEN(64), trial_of, NULL, OPTIONAL)                                               \
    /* If the stack exists, only the data of its volumes is replaced. */                           \
    X(S, 12, BOOL, ANY, replaces, "Replace", OPTIONAL)                                             \
    /* Of a damaged backup, all that can be read is restored. */                                   \
    X(S, 13, BOOL, ANY, skips_damaged, "SkipDamaged", OPTIONAL)                                    \
    /* A replacement goes on although it cannot reach some of the backup's data. */                \
    X(S, 14, BOOL, ANY, is_partial, "Partial", OPTIONAL)
FIELDS_STRUCT(catalog_request, CATALOG_REQUEST_FIELDS);

/* Validates the address of the backup repository, and the fields that depend on its kind:
 * - `credentials` is required for S3 and SFTP, and must be empty for a directory.
 * - `host_key` is required for SFTP, and must be empty otherwise.
 * Returns 0 or ERR_INVALID. */
NODISCARD int catalog_request_check(const struct catalog_request *r, struct errmsg *why);

#define CATALOG_ROW_FIELDS(X, S)                               \
    X(S, 1, STR, LEN(64), id, "ID", ALWAYS)                    \
    X(S, 2, STR, ANY, stack, "Stack", ALWAYS)                  \
    X(S, 3, TIME, ANY, time, "Time", ALWAYS)                   \
    /* The total size of the files in the backup's volumes. */ \
    X(S, 4, U64, ANY, size, "Size", ALWAYS)                    \
    X(S, 5, BOOL, ANY, is_incomplete, "Incomplete", OPTIONAL)
FIELDS_STRUCT(catalog_row, CATALOG_ROW_FIELDS);

#define CATALOG_ANSWER_FIELDS(X, S)                                                             \
    X(S, 1, LIST, OF(catalog_row, INT32_MAX), backups, "Backups", ALWAYS) /* oldest first */    \
    /* For a restore: the stack that is being deployed. */                                      \
    X(S, 2, STR, ANY, stack, "Stack", OPTIONAL)                                                 \
    X(S, 3, U64, ANY, revision, "Revision", OPTIONAL)                                           \
    /* For a restore: the time of the chosen backup. */                                         \
    X(S, 4, TIME, ANY, time, "Time", OPTIONAL)                                                  \
    X(S, 5, LIST_STR, COUNT(INT32_MAX), warnings, "Warnings", OPTIONAL)                         \
    /* If data is replaced: each volume's restore, instead of a revision. They end together. */ \
    X(S, 6, LIST_STR, COUNT(SAVED_VOLUMES_MAX), operations, "Operations", OPTIONAL)             \
    /* For a restore: the volumes that it fills. */                                             \
    X(S, 7, LIST_STR, COUNT(SAVED_VOLUMES_MAX), volumes, "Volumes", OPTIONAL)                   \
    /* For a restore: some task will not get its data of the backup. A warning says which. */   \
    X(S, 8, BOOL, ANY, is_partial, "Partial", OPTIONAL)
FIELDS_STRUCT(catalog_answer, CATALOG_ANSWER_FIELDS);

enum catalog_use { CATALOG_LIST, CATALOG_RESTORE };
/* Called when a catalog request has finished. `answer` is valid only during the call. */
typedef void (*catalog_done)(void *owner, int err, const char *why,
                             const struct catalog_answer *answer);

#endif /* NODE_SHARED_OBJECT_CATALOG_H */
