/* node/shared/identity/backup_key.h - Derives, prints and parses the key that encrypts a cluster's
 * backups. Pure.
 *
 * A cluster that stores none derives it from its root CA key. So every cluster has one without a change
 * of its state, also when its managers have no majority. It is stored before that root is replaced. */
#ifndef NODE_SHARED_IDENTITY_BACKUP_KEY_H
#define NODE_SHARED_IDENTITY_BACKUP_KEY_H

#include "node/shared/object/cluster.h"

#define BACKUP_KEY_LEN      32
#define BACKUP_KEY_TEXT_LEN 76 /* "SHOALKEY-1-", 64 hexadecimal digits, NUL */

/* ERR_UNAVAILABLE: `c` is NULL or has no root CA key */
NODISCARD int backup_key_of(const struct cluster *c, uint8_t out[BACKUP_KEY_LEN]);

void backup_key_format(const uint8_t key[BACKUP_KEY_LEN], char out[BACKUP_KEY_TEXT_LEN]);

/* Spaces around it are ignored.  ERR_MALFORMED */
NODISCARD int backup_key_parse(const char *text, uint8_t out[BACKUP_KEY_LEN]);

#endif /* NODE_SHARED_IDENTITY_BACKUP_KEY_H */
