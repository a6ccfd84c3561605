/* node/daemon/member/member_rekey.c - Encrypts a manager's stored state with a new data key. The steps
 * after the change of node/keys can be repeated from the first. */
#include "node/daemon/member/member_rekey.h"

#include <assert.h>
#include <errno.h>
#include <sodium.h>
#include <string.h>
#include <sys/stat.h>

#include "base/err.h"
#include "base/log.h"
#include "base/sys/file.h"
#include "base/sys/state_file.h"
#include "node/daemon/member/migrate/migrate.h"
#include "node/transport/driver/raft_rekey.h"
#include "node/worker/agent/assignment_rekey.h"

#define MARK_FILE "rekey-due" /* in member/ */
#define HASH_FILE "key-hash"  /* in rekey/: of the key of the copies, once they are complete */
#define HASH_LEN  32

static struct path in_copy(const struct member *m, const char *name)
{
    return path_of("%s/" REKEY_DIR "/%s", m->cfg.options->state_dir, name);
}

static int find(struct path path)
{
    struct stat st;

    return lstat(path.text, &st) < 0 ? -errno : 0;
}

static void hash_key(const uint8_t key[DATA_KEY_LEN], uint8_t out[HASH_LEN])
{
    (void)crypto_generichash(out, HASH_LEN, (const uint8_t *)"rekey", 5, key, DATA_KEY_LEN);
}

int rekey_mark(const struct member *m)
{
    return state_file_write(member_path(m, "member").text, MARK_FILE, slice_of_str(""));
}

/* --- Steps that make the copies */

/* A link or a mount point cannot be replaced by its copy. Linux compares the mounts of a rename
 * before it looks for the file. */
static int check_folder(struct rekey *r, const char *name)
{
    const struct path dir = member_path(r->m, name);
    struct stat st;
    int rc = state_dir_make(in_copy(r->m, "").text);

    if (rc == 0 && lstat(dir.text, &st) == 0 && !S_ISDIR(st.st_mode))
        rc = -ENOTDIR;
    if (rc == 0)
        rc = file_rename(in_copy(r->m, "absent").text, path_of("%s/absent", dir.text).text);
    return rc == -ENOENT ? 0 : rc;
}

static int copy_log(struct rekey *r, const char *name)
{
    const struct member *m = r->m;
    const struct path dir = member_path(m, name);
    struct raft_driver_config from = { .loop = m->cfg.loop,
                                       .dir = dir.text,
                                       .cluster = m->identity.cert.cluster,
                                       .id = m->file.raft_id };
    int rc;

    memcpy(from.key, m->data_key, DATA_KEY_LEN);
    rc = raft_rekey(&from, in_copy(m, name).text, r->key);
    sodium_memzero(from.key, sizeof(from.key));
    return rc;
}

static int copy_store(struct rekey *r, const char *name)
{
    const struct member *m = r->m;
    int rc =
        manager_copy_store(m->cfg.options->state_dir, m->data_key, in_copy(m, "").text, r->key);

    return rc < 0 ? rc : dir_sync(in_copy(m, name).text);
}

static int copy_assignment(struct rekey *r, const char *name)
{
    uint8_t from[AGENT_FILE_KEY_LEN], to[AGENT_FILE_KEY_LEN];
    const struct path dir = in_copy(r->m, name);
    int rc = state_dir_make(dir.text);

    member_assignment_key(r->m->data_key, from);
    member_assignment_key(r->key, to);
    if (rc == 0)
        rc = assignment_rekey(member_path(r->m, name).text, from, dir.text, to);
    sodium_memzero(from, sizeof(from));
    sodium_memzero(to, sizeof(to));
    return rc;
}

static int write_hash(struct rekey *r, const char *name)
{
    uint8_t hash[HASH_LEN];
    int rc = dir_sync(r->m->cfg.options->state_dir);

    hash_key(r->key, hash);
    return rc < 0 ? rc
                  : state_file_write(member_path(r->m, name).text, HASH_FILE,
                                     slice_of(hash, HASH_LEN));
}

static int write_keys(struct rekey *r, const char *name)
{
    return identity_lock(member_path(r->m, name).text, &r->m->identity.keys, r->key, r->unlock_key);
}

/* --- Steps that put the copies to use */

static int sync_folder(struct rekey *r, const char *name)
{
    return dir_sync(member_path(r->m, name).text);
}

static int remove_old(struct rekey *r, const char *name)
{
    int rc = find(in_copy(r->m, name));

    if (rc == 0)
        member_remove_dir(r->m, name); /* or the renaming says what is wrong */
    return rc == -ENOENT ? 0 : rc;
}

static int move_copy(struct rekey *r, const char *name)
{
    int rc = find(in_copy(r->m, name));

    if (rc < 0)
        return rc == -ENOENT ? 0 : rc;
    return file_rename(in_copy(r->m, name).text, member_path(r->m, name).text);
}

static int end(struct rekey *r, const char *name)
{
    const struct path member = member_path(r->m, "member");
    int rc = sync_folder(r, "");

    if (rc == 0)
        rc = sync_folder(r, "agent");
    if (rc == 0 || rc == -ENOENT)
        rc = state_file_remove(member.text, MEMBER_DATA_KEY); /* left by a crash while locking */
    if (rc == 0)
        rc = state_file_remove(member.text, MARK_FILE);
    if (rc < 0)
        return rc;
    member_remove_dir(r->m, name);
    log_info("member", "this manager's state is encrypted with a new data key");
    return 0;
}

static const struct {
    int (*run)(struct rekey *r, const char *name);
    const char *name;
} steps[] = {
    { check_folder, "raft" },
    { check_folder, "store" },
    { check_folder, "agent" },
    { copy_log, "raft" },
    { copy_store, "store" },
    { copy_assignment, "agent" },
    { write_hash, REKEY_DIR },
    { write_keys, "node" },
#define STEPS_OF_COPYING 8
    { sync_folder, "node" }, /* the new key is durable before old files go */
    { remove_old, "raft" },
    { move_copy, "raft" },
    { remove_old, "store" },
    { move_copy, "store" },
    { move_copy, "agent/" ASSIGNMENT_FILE },
    { end, REKEY_DIR },
};
static_assert(ARRAY_LEN(steps) == REKEY_STEPS, "tests stop after each");

int rekey_step(struct rekey *r, unsigned step)
{
    return steps[step].run(r, steps[step].name);
}

/* Uses or deletes the copies. It asks node/keys, because a write that failed may have replaced it. */
static int settle(struct rekey *r)
{
    struct member *m = r->m;
    uint8_t hash[HASH_LEN];
    struct buf stored;
    bool is_in_use;
    int rc = identity_unlock(member_path(m, "node").text, r->unlock_key, m->data_key, &m->identity);

    if (rc < 0)
        return rc;
    hash_key(m->data_key, hash);
    buf_init(&stored, HASH_LEN);
    rc = state_file_read(in_copy(m, "").text, HASH_FILE, &stored);
    is_in_use = rc == 0 && slice_equal(buf_slice(&stored), slice_of(hash, HASH_LEN));
    buf_deinit(&stored);
    if (rc < 0 && rc != -ENOENT)
        return rc;
    if (!is_in_use) {
        member_remove_dir(m, REKEY_DIR);
        return 0;
    }
    for (unsigned i = STEPS_OF_COPYING; rc == 0 && i < REKEY_STEPS; i++)
        rc = rekey_step(r, i);
    return rc;
}

static void make_copies(struct rekey *r)
{
    randombytes_buf(r->key, sizeof(r->key));
    for (unsigned i = 0; i < STEPS_OF_COPYING; i++) {
        int rc = rekey_step(r, i);

        if (rc == 0)
            continue;
        log_error("member",
                  "cannot change the data key: %s: %s; nothing is lost, and the next unlock tries "
                  "again",
                  member_path(r->m, steps[i].name).text, err_text(rc));
        return;
    }
}

int rekey_run(struct member *m, const uint8_t unlock_key[UNLOCK_KEY_LEN])
{
    struct rekey r = { .m = m, .unlock_key = unlock_key };
    int rc = settle(&r);

    if (rc == 0)
        rc = migrate_store(m); /* while the key that opens it still exists */
    if (rc < 0 || m->file.raft_id == 0 || find(member_path(m, "member/" MARK_FILE)) < 0)
        return rc;
    make_copies(&r);
    rc = settle(&r);
    sodium_memzero(r.key, sizeof(r.key));
    return rc;
}
