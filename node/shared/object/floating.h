/* node/shared/object/floating.h - These types record the floating addresses of a cluster, and what each node
 * says of them: docs/reference/floating-addresses.md. */
#ifndef NODE_SHARED_OBJECT_FLOATING_H
#define NODE_SHARED_OBJECT_FLOATING_H

#include "base/fields/fields.h"

#define FLOATING_MAX          64
#define FLOATING_NAME_LEN_MAX 32
#define FLOATING_TEXT_MAX     1024

#define FLOATING_ADDRESS_FIELDS(X, S)                                       \
    X(S, 1, STR, LEN(1, FLOATING_NAME_LEN_MAX), name, "Name", REQUIRED)     \
    X(S, 2, STR, LEN(1, 64), address, "Address", REQUIRED)                  \
    X(S, 3, LIST_STR, COUNT(32), constraints, "Constraints", OPTIONAL)      \
    X(S, 4, BOOL, ANY, has_hook, "Hook", OPTIONAL)                          \
    /* The managers set the rest. */                                        \
    X(S, 5, ID, ANY, node_id, NULL, OPTIONAL)                               \
    X(S, 6, U64, ANY, epoch, NULL, OPTIONAL)   /* grows with each holder */ \
    X(S, 7, BOOL, ANY, is_new, NULL, OPTIONAL) /* its first holder has yet to find it free */
FIELDS_STRUCT(floating_address, FLOATING_ADDRESS_FIELDS);

#define FLOATING_STATUS_FIELDS(X, S)                                                    \
    X(S, 1, STR, LEN(64), address, NULL, OPTIONAL)                                      \
    X(S, 2, U64, ANY, epoch, NULL, OPTIONAL) /* in which it holds it; 0: it does not */ \
    X(S, 3, STR, LEN(FLOATING_TEXT_MAX), obstacle, NULL, OPTIONAL) /* why it cannot */  \
    X(S, 4, STR, LEN(32), rival, NULL,                                                  \
      OPTIONAL) /* the MAC address of another machine that has it */                    \
    X(S, 5, BOOL, ANY, hook_fails, NULL, OPTIONAL) /* though it holds it */
FIELDS_STRUCT(floating_status, FLOATING_STATUS_FIELDS);

#endif /* NODE_SHARED_OBJECT_FLOATING_H */
