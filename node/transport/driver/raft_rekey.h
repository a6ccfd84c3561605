/* node/transport/driver/raft_rekey.h - Copies a closed Raft log, and encrypts the copy with another data
 * key. */
#ifndef NODE_TRANSPORT_DRIVER_RAFT_REKEY_H
#define NODE_TRANSPORT_DRIVER_RAFT_REKEY_H

#include "node/transport/driver/raft_driver.h"

/* Writes what a start would find in from->dir, with the installed snapshot, to the new directory `dir`,
 * and reads it back. Uses loop, dir, key, cluster and id of `from`, and changes nothing there. Blocks.
 * After an error `dir` is of no use.
 *   ERR_CORRUPT (also: the log is missing or waits for a repair), -ENOSPC, errors of wal_open() */
NODISCARD int raft_rekey(const struct raft_driver_config *from, const char *dir,
                         const uint8_t key[RAFT_DRIVER_KEY_LEN]);

#endif /* NODE_TRANSPORT_DRIVER_RAFT_REKEY_H */
