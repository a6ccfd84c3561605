/* node/shared/object/image_login.h - The cluster keeps the credentials for the registry of a service's image in this
 * form.
 *
 * Clients send them when they create or update the service. The service's spec has them encoded; a
 * node that runs one of its tasks gets them as a secret whose id is that of the service. */
#ifndef NODE_SHARED_OBJECT_IMAGE_LOGIN_H
#define NODE_SHARED_OBJECT_IMAGE_LOGIN_H

#include "node/shared/object/common.h"

#define IMAGE_LOGIN_LEN_MAX (32 * 1024) /* encoded */

/* Either user and password, or one of the tokens. */
#define IMAGE_LOGIN_FIELDS(X, S)                                                       \
    X(S, 1, STR, LEN(1024), username, NULL, SECRET(OPTIONAL))                          \
    X(S, 2, STR, LEN(16384), password, NULL, SECRET(OPTIONAL))                         \
    X(S, 3, STR, LEN(16384), identity_token, NULL, SECRET(OPTIONAL)) /* for refresh */ \
    X(S, 4, STR, LEN(16384), registry_token, NULL, SECRET(OPTIONAL)) /* a bearer token */
FIELDS_STRUCT(image_login, IMAGE_LOGIN_FIELDS);

#endif /* NODE_SHARED_OBJECT_IMAGE_LOGIN_H */
