/* node/daemon/member/member_lock.c - Implements autolock, which protects a manager's state on disk. While
 * it is on, a manager's keys are encrypted on disk with the cluster's unlock key, which is in the
 * store and in the memory of managers only. After a start the node is locked: it runs the
 * containers that it has, and does nothing else until a user brings the key.
 *
 *     the file node/keys     the node's own keys, and the data key, encrypted with the unlock key
 *     the data key           encrypts Raft's log, the store with the CA key, the saved assignment
 *
 * Each manager follows the cluster's setting when it is committed. The encrypted file has everything,
 * and replaces the plain one in one step, so a crash in between leaves a node that can start.
 * After a crash the store may be older than the keys. So the member's file gets the log index of a
 * setting before the keys follow it, and older states of the store are ignored.
 *
 * The data key changes at the next unlock (member_rekey.h). To change it at once, all managers would
 * close their logs at the same moment, just when the user asks for the new unlock key. */
#include <sodium.h>
#include <string.h>

#include "base/err.h"
#include "base/log.h"
#include "base/sys/file.h"
#include "base/sys/state_file.h"
#include "node/daemon/member/member_rekey.h"

static int lock(struct member *m, const uint8_t key[UNLOCK_KEY_LEN])
{
    char dir[DAEMON_PATH_MAX + 64];
    int rc = rekey_mark(m);

    if (rc == 0)
        rc = identity_lock(member_dir(m, "node", dir), &m->identity.keys, m->data_key, key);
    return rc < 0 ? rc : state_file_remove(member_dir(m, "member", dir), MEMBER_DATA_KEY);
}

static int unlock(struct member *m)
{
    char dir[DAEMON_PATH_MAX + 64];
    int rc = member_save_data_key(m);

    return rc < 0 ? rc : identity_save(member_dir(m, "node", dir), &m->identity);
}

static int save_index(struct member *m, uint64_t index)
{
    uint64_t before = m->file.lock_index;
    int rc;

    m->file.lock_index = index;
    rc = index == before ? 0 : member_save_file(m);
    if (rc < 0)
        m->file.lock_index = before;
    return rc;
}

/* NULL: off. */
static void set(struct member *m, const uint8_t *key, uint64_t index)
{
    int rc;

    if (key == NULL ? !m->has_unlock_key
                    : m->has_unlock_key && sodium_memcmp(key, m->unlock_key, UNLOCK_KEY_LEN) == 0) {
        if (key != NULL && m->file.lock_index == 0) /* the file has none yet */
            (void)save_index(m, index);
        return;
    }
    saver_finish(m);
    rc = save_index(m, index);
    if (rc == 0)
        rc = key == NULL ? unlock(m) : lock(m, key);
    if (rc < 0) { /* tried again with the next tick */
        log_warn_limited("lock", "member", "cannot write this node's keys for autolock: %s",
                         err_text(rc));
        return;
    }
    m->has_unlock_key = key != NULL;
    if (key != NULL)
        memcpy(m->unlock_key, key, UNLOCK_KEY_LEN);
    else
        sodium_memzero(m->unlock_key, UNLOCK_KEY_LEN);
    log_info("member", key != NULL
                           ? "autolock: this manager needs the unlock key after a restart, and "
                             "then gets a new data key"
                           : "autolock is off: this node starts without an unlock key");
}

void lock_follow(struct member *m)
{
    const struct cluster *c;
    const struct store *s;

    if (m->manager == NULL || m->closing_manager || m->is_closing)
        return;
    s = manager_store(m->manager);
    c = store_the_cluster(s);
    /* A new manager also replays the keys from before its promotion, which users have discarded. */
    if (c == NULL || store_applied(s) < m->file.lock_index ||
        member_raft_id_in(m, s) != m->file.raft_id)
        return;
    if (!c->spec.encryption.auto_lock)
        set(m, NULL, store_applied(s));
    else if (c->unlock_key.len == UNLOCK_KEY_LEN)
        set(m, c->unlock_key.ptr, store_applied(s));
}

void lock_release(struct member *m)
{
    set(m, NULL, 0);
}

void lock_finish(const struct member *m)
{
    char dir[DAEMON_PATH_MAX + 64];
    int rc = dir_sync(member_dir(m, "node", dir)); /* which has the only other copy */

    if (rc == 0)
        rc = state_file_remove(member_dir(m, "member", dir), MEMBER_DATA_KEY);
    if (rc < 0)
        log_warn("member", "%s: cannot remove the unencrypted data key: %s", dir, err_text(rc));
}

void member_unlock(struct member *m, const char *text, member_done done, void *owner)
{
    uint8_t key[UNLOCK_KEY_LEN];
    char dir[DAEMON_PATH_MAX + 64];
    int rc;

    if (m->state != MEMBER_LOCKED) {
        done(owner, ERR_CONFLICT, "swarm is not locked");
        return;
    }
    rc = unlock_key_parse(text, key);
    if (rc == 0)
        rc = identity_unlock(member_dir(m, "node", dir), key, m->data_key, &m->identity);
    if (rc == ERR_MALFORMED || rc == ERR_UNAUTHENTICATED) {
        done(owner, ERR_UNAUTHENTICATED, "swarm could not be unlocked: invalid key provided");
        return;
    }
    if (rc == 0)
        rc = member_read_file(m);
    if (rc < 0) {
        done(owner, rc, "the key is right, but this node's cluster state cannot be read");
        return;
    }
    rc = rekey_run(m, key);
    if (rc < 0) {
        struct errmsg why;

        fields_deinit(&member_file_type, &m->file); /* the next attempt reads it again */
        sodium_memzero(key, sizeof(key));
        errmsg_set(&why, rc,
                   "the key is right, but the change of the data key cannot be finished in %s: %s; "
                   "correct the error and unlock again",
                   m->cfg.options->state_dir, err_text(rc));
        done(owner, rc, why.text);
        return;
    }
    memcpy(m->unlock_key, key, UNLOCK_KEY_LEN);
    sodium_memzero(key, sizeof(key));
    m->has_unlock_key = true;
    m->state = MEMBER_NONE;
    m->error[0] = '\0';
    log_info("member", "unlocked");
    if (m->is_runtime_ready)
        member_start(m);
    done(owner, m->state == MEMBER_ERROR ? ERR_CORRUPT : 0, m->error);
}
