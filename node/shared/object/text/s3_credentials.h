/* node/shared/object/text/s3_credentials.h - Reads the keys from a user's AWS credentials file, and writes a
 * new file that has nothing else. Pure.
 *
 * The format can also name a program, which restic would run as root. So restic never gets the user's file. */
#ifndef NODE_SHARED_OBJECT_TEXT_S3_CREDENTIALS_H
#define NODE_SHARED_OBJECT_TEXT_S3_CREDENTIALS_H

#include "base/buf.h"
#include "base/errmsg.h"

/* All borrow from the file. */
struct s3_credentials {
    struct slice key_id, secret_key;
    struct slice session_token; /* may be empty */
};

/* Reads the profile [default], and skips other profiles and settings. A file without both keys is refused,
 * because restic would then look for the node's own credentials. The error names the secret `name`, and
 * quotes nothing of the file.  ERR_INVALID */
NODISCARD int s3_credentials_parse(const char *name, struct slice file, struct s3_credentials *out,
                                   struct errmsg *why);

/* Appends the file for restic. `c` comes from s3_credentials_parse(). Fails as buf_reserve(). */
NODISCARD int s3_credentials_write(const struct s3_credentials *c, struct buf *out);

/* Appends the certificates that the file has in PEM form, if any, and nothing else of it. They are the
 * authorities for the storage's own certificate. Fails as buf_reserve(). */
NODISCARD int s3_credentials_write_authorities(struct slice file, struct buf *out);

#endif /* NODE_SHARED_OBJECT_TEXT_S3_CREDENTIALS_H */
