/* node/shared/store/store_disk.h - Keeps an encrypted copy of a manager's store of objects on disk, in
 * LMDB.
 *
 * The log is authoritative; the copy shortens its replay. The loop's thread encodes changes into a
 * batch; a worker commits it with the applied index in one transaction, because LMDB binds a
 * transaction to its thread. Values are encrypted with XChaCha20-Poly1305 under the node's data key,
 * with kind and id as associated data: damaged or exchanged values are detected.
 *
 *     store_disk_open(path, key, &d, ..)
 *     store_disk_load(d, store)              objects and applied index
 *     store_batch_add(b, changes, applied)   after each store_apply, on the loop
 *     store_disk_commit(d, b)                on a worker; one at a time
 */
#ifndef NODE_SHARED_STORE_STORE_DISK_H
#define NODE_SHARED_STORE_STORE_DISK_H

#include "node/shared/store/store.h"

#define STORE_DISK_KEY_LEN 32

struct store_disk;
struct store_batch;

/* `path` is a directory, made if needed; blocks.  ERR_CORRUPT (also: another key), errno, -ENOMEM
 */
NODISCARD int store_disk_open(const char *path, const uint8_t key[STORE_DISK_KEY_LEN],
                              struct store_disk **out, struct errmsg *why);
void store_disk_close(struct store_disk *d); /* accepts NULL; wipes the key */

/* Fills an empty store. `why` names the object that cannot be decrypted.  ERR_CORRUPT, -ENOMEM */
NODISCARD int store_disk_load(struct store_disk *d, struct store *s, struct errmsg *why);

/* --- Batches: changes in order, on the loop's thread until committed. */
NODISCARD int store_batch_new(struct store_batch **out); /* -ENOMEM */
void store_batch_free(struct store_batch *b);            /* accepts NULL; wipes */

/* Appends the changes of one applied entry; the batch is then at `applied`.  -ENOMEM */
NODISCARD int store_batch_add(struct store_batch *b, const struct store_changes *changes,
                              uint64_t applied);
/* Discards what was added: the batch replaces everything by the store's current content. -ENOMEM */
NODISCARD int store_batch_replace(struct store_batch *b, const struct store *s);
bool store_batch_is_empty(const struct store_batch *b);
uint64_t store_batch_applied(const struct store_batch *b);

/* One durable transaction. The map grows as needed.  ERR_FULL (disk), errno: the copy is unchanged,
 * and the log must not be compacted further */
NODISCARD int store_disk_commit(struct store_disk *d, const struct store_batch *b);

#endif /* NODE_SHARED_STORE_STORE_DISK_H */
