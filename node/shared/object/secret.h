/* node/shared/object/secret.h - Secrets and configs are bytes that tasks get as files. */
#ifndef NODE_SHARED_OBJECT_SECRET_H
#define NODE_SHARED_OBJECT_SECRET_H

#include "node/shared/object/common.h"

#define SECRET_DATA_LEN_MAX (500 * 1024)
#define CONFIG_DATA_LEN_MAX (1000 * 1024)
#define FILE_DIGEST_LEN     32

/* Data never changes: its next version is a new object that takes over the name. */
#define ROTATION_FIELDS(X, S)                                                                 \
    X(S, 1, U64, ANY, count, "Count", OPTIONAL)                /* versions before this one */ \
    X(S, 2, STR, LEN(64), replaced_by, "ReplacedBy", OPTIONAL) /* the name that it had */     \
    X(S, 3, BOOL, ANY, is_removed, NULL, OPTIONAL)             /* kept only for a rollback */
FIELDS_STRUCT(rotation, ROTATION_FIELDS);

/* Data is written by clients and never given back to them.
 *
 * After a rotation, `file_digest` is the BLAKE2b digest of the data that a deploy last sent, by which the
 * next deploy recognizes an unchanged file. No client sees it, because a weak password could be guessed from
 * it. It is empty before the first rotation, and after a rotation by version 0.16 or earlier. */
#define SECRET_SPEC_FIELDS(X, S)                                             \
    X(S, 1, STR, LEN(1, 64), name, "Name", REQUIRED)                         \
    X(S, 2, MAP_STR, COUNT(OBJECT_LABELS_MAX), labels, "Labels", ALWAYS)     \
    X(S, 3, BYTES, LEN(SECRET_DATA_LEN_MAX), data, "Data", SECRET(OPTIONAL)) \
    X(S, 4, OPT, driver, driver, "Driver", OPTIONAL)                         \
    X(S, 5, OPT, driver, templating, "Templating", OPTIONAL)                 \
    X(S, 6, BYTES, LEN(FILE_DIGEST_LEN), file_digest, NULL, SECRET(OPTIONAL))
FIELDS_STRUCT(secret_spec, SECRET_SPEC_FIELDS);

#define SECRET_FIELDS(X, S)                            \
    OBJECT_HEAD_FIELDS(X, S)                           \
    X(S, 5, STRUCT, secret_spec, spec, "Spec", ALWAYS) \
    X(S, 44, STRUCT, rotation, rotation, "Rotation", OPTIONAL)
FIELDS_STRUCT(secret, SECRET_FIELDS);

#define CONFIG_SPEC_FIELDS(X, S)                                                \
    X(S, 1, STR, LEN(1, 64), name, "Name", REQUIRED)                            \
    X(S, 2, MAP_STR, COUNT(OBJECT_LABELS_MAX), labels, "Labels", ALWAYS)        \
    X(S, 3, BYTES, LEN(CONFIG_DATA_LEN_MAX), data, "Data", SENSITIVE(OPTIONAL)) \
    X(S, 4, OPT, driver, templating, "Templating", OPTIONAL)                    \
    X(S, 5, BYTES, LEN(FILE_DIGEST_LEN), file_digest, NULL, SECRET(OPTIONAL))
FIELDS_STRUCT(config_spec, CONFIG_SPEC_FIELDS);

#define CONFIG_FIELDS(X, S)                            \
    OBJECT_HEAD_FIELDS(X, S)                           \
    X(S, 5, STRUCT, config_spec, spec, "Spec", ALWAYS) \
    X(S, 44, STRUCT, rotation, rotation, "Rotation", OPTIONAL)
FIELDS_STRUCT(config, CONFIG_FIELDS);

#endif /* NODE_SHARED_OBJECT_SECRET_H */
