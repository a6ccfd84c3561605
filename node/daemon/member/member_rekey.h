/* node/daemon/member/member_rekey.h - Encrypts a manager's stored state with a new data key, while the
 * manager is being unlocked.
 *
 *     rekey_mark()   the present key may be known to others: a file in member/ says so
 *     rekey_run()    copies the state under a new key into rekey/, then replaces the file node/keys,
 *                    which decides; then the copies take the place of the old files
 *
 * After a crash rekey_run() first uses the copies if they belong to the key in node/keys, or else deletes them. */
#ifndef NODE_DAEMON_MEMBER_MEMBER_REKEY_H
#define NODE_DAEMON_MEMBER_MEMBER_REKEY_H

#include "node/daemon/member/member_impl.h"

#define REKEY_DIR   "rekey"
#define REKEY_STEPS 15

struct rekey {
    struct member *m;
    const uint8_t *unlock_key; /* borrowed */
    uint8_t key[DATA_KEY_LEN]; /* the new one */
};

NODISCARD int rekey_mark(const struct member *m); /* negative errno */

/* m has its identity, file and data key, and no part is open. Blocks. If the copies cannot be made, it
 * logs why, keeps the old key and returns 0. After an error the node must stay locked; nothing is lost. */
NODISCARD int rekey_run(struct member *m, const uint8_t unlock_key[UNLOCK_KEY_LEN]);

/* One step of rekey_run(), from 0: tests stop between them. */
NODISCARD int rekey_step(struct rekey *r, unsigned step);

#endif /* NODE_DAEMON_MEMBER_MEMBER_REKEY_H */
