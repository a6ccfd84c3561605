/* node/shared/remote/issue.h - Makes the certificates for access to the API over TLS, as tls.h reads them.
 * It blocks, so it is for the command line only. */
#ifndef NODE_SHARED_REMOTE_ISSUE_H
#define NODE_SHARED_REMOTE_ISSUE_H

#include "base/errmsg.h"
#include "base/fields/fields.h"
#include "node/shared/remote/credential.h"

enum issue_use {
    ISSUE_CA,
    ISSUE_NODE,
    ISSUE_CLIENT,  /* an admin on every node that trusts the CA */
    ISSUE_GRANTEE, /* has the role of its grant, and nothing without one: see TLS_GRANT_MARK */
};

struct issue_order {
    const char *name;
    enum issue_use use;
    const struct str_list *hosts; /* ISSUE_NODE: its names and IP addresses */
    wall_ns from, until;
    const char *ca_dir; /* has cert.pem and key.pem; unused for ISSUE_CA */
};

/* Creates `dir` with ca.pem, cert.pem and key.pem. After an error there is none.
 *   -EEXIST and other errors of files, ERR_INVALID */
NODISCARD int issue_certificate(const struct issue_order *order, const char *dir,
                                struct errmsg *why);
void issue_undo(const char *dir);

/* The digest and the end of a certificate in a PEM file.
 *   ERR_INVALID: it is none, or one that does not need a grant */
NODISCARD int issue_read_grantee(const char *path, uint8_t out_digest[CREDENTIAL_DIGEST_LEN],
                                 wall_ns *out_until, struct errmsg *why);

#endif /* NODE_SHARED_REMOTE_ISSUE_H */
