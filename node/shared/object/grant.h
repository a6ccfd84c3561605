/* node/shared/object/grant.h - A grant gives a role to whoever shows a certificate, an SSH key or a token:
 * docs/formats/store.md. Only a restore and its confirmation change a grant; revoking removes it. */
#ifndef NODE_SHARED_OBJECT_GRANT_H
#define NODE_SHARED_OBJECT_GRANT_H

#include "node/shared/object/common.h"
#include "node/shared/object/role.h"

#define GRANTS_MAX           1024
#define GRANT_AUTHOR_LEN_MAX 100

#define CREDENTIAL_KIND_LIST(E)                 \
    E(CREDENTIAL_CERTIFICATE, 1, "certificate") \
    E(CREDENTIAL_SSH_KEY, 2, "ssh-key")         \
    E(CREDENTIAL_TOKEN, 3, "token")
FIELDS_ENUM(credential_kind, CREDENTIAL_KIND_LIST);

/* What a client has shown. The digest is the SHA-256 of a certificate's DER, of an SSH key's blob, or
 * of a token's text. */
#define CREDENTIAL_FIELDS(X, S)                            \
    X(S, 1, ENUM, credential_kind, kind, "Kind", REQUIRED) \
    X(S, 2, FIXED, SIZE(32), digest, "Digest", SENSITIVE(OPTIONAL))
FIELDS_STRUCT(credential, CREDENTIAL_FIELDS);

/* What a grant is limited to: docs/reference/deploy-role.md. The role `refresh` has only `services`, and
 * `deploy` all others. */
#define SCOPE_NAMES_MAX 256 /* of each kind */
#define SCOPE_FIELDS(X, S)                                                                \
    X(S, 1, LIST_STR, COUNT(SCOPE_NAMES_MAX), services, "Services", OPTIONAL)             \
    X(S, 2, LIST_STR, COUNT(SCOPE_NAMES_MAX), stacks, "Stacks", OPTIONAL)                 \
    X(S, 3, LIST_STR, COUNT(SCOPE_NAMES_MAX), images, "Images", OPTIONAL)                 \
    X(S, 4, LIST_STR, COUNT(SCOPE_NAMES_MAX), builds, "Builds", OPTIONAL)                 \
    X(S, 5, LIST_STR, COUNT(SCOPE_NAMES_MAX), ports, "Ports", OPTIONAL)                   \
    X(S, 6, LIST_STR, COUNT(SCOPE_NAMES_MAX), host_names, "HostNames", OPTIONAL)          \
    X(S, 7, LIST_STR, COUNT(SCOPE_NAMES_MAX), networks, "Networks", OPTIONAL)             \
    X(S, 8, LIST_STR, COUNT(SCOPE_NAMES_MAX), secrets, "Secrets", OPTIONAL)               \
    X(S, 9, LIST_STR, COUNT(SCOPE_NAMES_MAX), configs, "Configs", OPTIONAL)               \
    X(S, 10, LIST_STR, COUNT(SCOPE_NAMES_MAX), volumes, "Volumes", OPTIONAL)              \
    X(S, 11, LIST_STR, COUNT(SCOPE_NAMES_MAX), backup_repositories, "BackupRepositories", \
      OPTIONAL)                                                                           \
    X(S, 12, LIST_STR, COUNT(SCOPE_NAMES_MAX), labels, "Labels", OPTIONAL)
FIELDS_STRUCT(scope, SCOPE_FIELDS);

/* The most that the stacks of a grant with the role `deploy` may ask for together; 0: no limit. */
#define GRANT_LIMITS_FIELDS(X, S)                      \
    X(S, 1, U64, ANY, replicas, "Replicas", OPTIONAL)  \
    X(S, 2, U64, ANY, memory, "MemoryBytes", OPTIONAL) \
    X(S, 3, U64, ANY, disk, "DiskBytes", OPTIONAL)
FIELDS_STRUCT(grant_limits, GRANT_LIMITS_FIELDS);

#define GRANT_FIELDS(X, S)                                                                                \
    OBJECT_HEAD_FIELDS(X, S)                                                                              \
    X(S, 5, STR, LEN(1, OBJECT_NAME_LEN_MAX), name, "Name", REQUIRED)                                     \
    X(S, 6, ENUM, access_role, role, "Role", REQUIRED)                                                    \
    X(S, 7, STRUCT, credential, credential, "Credential", REQUIRED)                                       \
    X(S, 8, TIME, ANY, expires_at, "ExpiresAt", OPTIONAL) /* 0: never */                                  \
    X(S, 9, STR, LEN(GRANT_AUTHOR_LEN_MAX), author, "Author", OPTIONAL)                                   \
    X(S, 10, STRUCT, scope, scope, "Scope", OPTIONAL)                                                     \
    X(S, 11, STRUCT, grant_limits, limits, "Limits", OPTIONAL)                                            \
    /* A suspended grant has expired, so that every release refuses it, and keeps its own expiry here. */ \
    X(S, 12, BOOL, ANY, is_suspended, "Suspended", OPTIONAL)                                              \
    X(S, 13, TIME, ANY, own_expiry, NULL, OPTIONAL)
FIELDS_STRUCT(grant, GRANT_FIELDS);

static inline bool grant_has_limits(const struct grant *g)
{
    return g->limits.replicas != 0 || g->limits.memory != 0 || g->limits.disk != 0;
}

static inline bool grant_is_expired(const struct grant *g, wall_ns now)
{
    return g->expires_at != 0 && now >= g->expires_at;
}

#endif /* NODE_SHARED_OBJECT_GRANT_H */
