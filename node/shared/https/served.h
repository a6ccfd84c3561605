/* node/shared/https/served.h - This type describes the certificate that a task of the HTTPS proxy presents for a host
 * name. */
#ifndef NODE_SHARED_HTTPS_SERVED_H
#define NODE_SHARED_HTTPS_SERVED_H

#include "base/fields/fields.h"
#include "node/shared/https/hosts.h"

#define HTTPS_HOSTS_MAX      200 /* of a cluster: their routes fit into one variable */
#define HTTPS_ISSUER_LEN_MAX 64

/* Without an end: it has no certificate for that name. */
#define SERVED_NAME_FIELDS(X, S)                                        \
    X(S, 1, STR, LEN(HTTPS_HOST_LEN_MAX), host, "Host", ALWAYS)         \
    X(S, 2, STR, LEN(HTTPS_ISSUER_LEN_MAX), issuer, "Issuer", OPTIONAL) \
    X(S, 3, TIME, ANY, start, "NotBefore", OPTIONAL)                    \
    X(S, 4, TIME, ANY, end, "NotAfter", OPTIONAL)
FIELDS_STRUCT(served_name, SERVED_NAME_FIELDS);

/* Nothing is known of a name that is not listed. */
#define SERVED_FIELDS(X, S) X(S, 1, LIST, OF(served_name, HTTPS_HOSTS_MAX), names, "Names", ALWAYS)
FIELDS_STRUCT(served, SERVED_FIELDS);

#endif /* NODE_SHARED_HTTPS_SERVED_H */
