/* node/daemon/member/member_files.c - Reads, writes and deletes the files that this node has as a member
 * of a cluster. They are below <state_dir>:
 *
 *     node/     identity: keys, certificate, roots (identity.h); file "keys-for"
 *     member/   file "member" (struct member_file) and its spare, file "data-key" (with autolock: in node/)
 *     raft/ store/   of a manager     agent/   the assignment     overlay/   its epoch
 *     takeover  a file of member_takeover.c, which outlasts the membership, as does migrate/format.h's
 *
 * A node is a member if its identity has a certificate. It is written last at init and join, and
 * removed first when the node leaves. */
#include "node/daemon/member/member_impl.h"

#include <errno.h>
#include <ftw.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "base/log.h"
#include "base/sys/file.h"
#include "base/sys/state_file.h"
#include "node/daemon/member/member_rekey.h"
#include "node/daemon/member/migrate/migrate.h"
#include "runtime/volume/stranded.h"

#define MEMBER_FILE_LEN_MAX 65536
#define KEYS_FOR            "keys-for" /* a file in node/: a hash of the join that made the keys */

FIELDS_DEFINE(member_file, MEMBER_FILE_FIELDS);

const char *member_dir(const struct member *m, const char *name, char out[DAEMON_PATH_MAX + 64])
{
    (void)snprintf(out, DAEMON_PATH_MAX + 64, "%s/%s", m->cfg.options->state_dir, name);
    return out;
}

struct path member_path(const struct member *m, const char *name)
{
    return path_of("%s/%s", m->cfg.options->state_dir, name);
}

bool member_has(const struct member *m, const char *name)
{
    return access(member_path(m, name).text, F_OK) == 0;
}

/* Gossip needs this at each start, also on a full disk. The spare may keep the previous version, so
 * the file must hold no secret. */
int member_write_file(const struct member *m, const struct member_file *file)
{
    char dir[DAEMON_PATH_MAX + 64];
    struct buf bytes;
    int rc;

    buf_init(&bytes, MEMBER_FILE_LEN_MAX);
    rc = state_dir_make(member_dir(m, "member", dir));
    if (rc == 0)
        rc = fields_encode(&member_file_type, file, &bytes, NULL);
    if (rc == 0)
        rc = state_file_write_with_spare(path_of("%s/member", dir).text, buf_slice(&bytes));
    buf_deinit(&bytes);
    return rc;
}

int member_save_file(struct member *m)
{
    saver_finish(m);
    return member_write_file(m, &m->file);
}

int member_save(struct member *m)
{
    char dir[DAEMON_PATH_MAX + 64];
    int rc = member_save_file(m);

    return rc < 0 ? rc : identity_save_membership(member_dir(m, "node", dir), &m->identity);
}

int member_read_file(struct member *m)
{
    char dir[DAEMON_PATH_MAX + 64];
    struct buf bytes;
    int rc;

    buf_init(&bytes, MEMBER_FILE_LEN_MAX);
    rc = state_file_read(member_dir(m, "member", dir), "member", &bytes);
    if (rc == 0 && fields_decode(&member_file_type, buf_slice(&bytes), &m->file, NULL) < 0)
        rc = ERR_CORRUPT;
    buf_deinit(&bytes);
    return rc < 0 ? rc : migrate_member_file(m);
}

int member_save_data_key(const struct member *m)
{
    char dir[DAEMON_PATH_MAX + 64];

    return state_file_write(member_dir(m, "member", dir), MEMBER_DATA_KEY,
                            slice_of(m->data_key, DATA_KEY_LEN));
}

/* The key that encrypts this node's state on disk. Created on first use. */
int member_read_data_key(struct member *m)
{
    char dir[DAEMON_PATH_MAX + 64];
    struct buf bytes;
    int rc;

    buf_init(&bytes, DATA_KEY_LEN);
    rc = state_dir_make(member_dir(m, "member", dir));
    if (rc == 0)
        rc = state_file_read(dir, MEMBER_DATA_KEY, &bytes);
    if (rc == 0 && bytes.len != DATA_KEY_LEN)
        rc = ERR_CORRUPT;
    if (rc == 0)
        memcpy(m->data_key, bytes.ptr, DATA_KEY_LEN);
    if (rc == -ENOENT) {
        randombytes_buf(m->data_key, DATA_KEY_LEN);
        rc = member_save_data_key(m);
    }
    buf_wipe(&bytes);
    return rc;
}

void member_assignment_key(const uint8_t data_key[DATA_KEY_LEN], uint8_t out[AGENT_FILE_KEY_LEN])
{
    (void)crypto_generichash(out, AGENT_FILE_KEY_LEN, (const uint8_t *)"assignment", 10, data_key,
                             DATA_KEY_LEN); /* cannot fail */
}

int member_read_identity(struct member *m)
{
    char dir[DAEMON_PATH_MAX + 64];
    int rc = identity_load(member_dir(m, "node", dir), &m->identity);

    return rc == -ENOENT ? 0 : rc;
}

/* Keys that are on the disk already may have come with a machine image, so others may have them. */
int member_make_keys(struct member *m)
{
    uint8_t seed[NODE_KEYS_SEED_LEN];
    char dir[DAEMON_PATH_MAX + 64];

    randombytes_buf(seed, sizeof(seed));
    node_keys_init(&m->identity.keys, seed);
    sodium_memzero(seed, sizeof(seed));
    member_remove_dir(m, "node");
    return identity_save(member_dir(m, "node", dir), &m->identity);
}

static void hash_join(const struct member *m, const char *token,
                      uint8_t out[crypto_generichash_BYTES])
{
    crypto_generichash_state h;

    /* None of these can fail. */
    (void)crypto_generichash_init(&h, m->identity.keys.identity_key, CLUSTER_KEY_LEN,
                                  crypto_generichash_BYTES);
    (void)crypto_generichash_update(&h, (const uint8_t *)token, strlen(token) + 1);
    (void)crypto_generichash_update(&h, (const uint8_t *)m->file.advertise,
                                    strlen(m->file.advertise));
    (void)crypto_generichash_final(&h, out, crypto_generichash_BYTES);
}

/* The managers may have admitted this node just before it crashed. They know the repeated request by
 * its keys; with new ones they would add a second node, or refuse a single-use token. */
int member_make_keys_to_join(struct member *m, const char *token)
{
    uint8_t hash[crypto_generichash_BYTES];
    char dir[DAEMON_PATH_MAX + 64];
    struct buf stored;
    bool is_repeated;
    int rc;

    hash_join(m, token, hash);
    buf_init(&stored, sizeof(hash));
    is_repeated = state_file_read(member_dir(m, "node", dir), KEYS_FOR, &stored) == 0 &&
                  slice_equal(buf_slice(&stored), slice_of(hash, sizeof(hash)));
    buf_deinit(&stored);
    if (is_repeated)
        return 0;
    rc = member_make_keys(m);
    if (rc < 0)
        return rc;
    hash_join(m, token, hash);
    return state_file_write(dir, KEYS_FOR, slice_of(hash, sizeof(hash)));
}

static int remove_entry(const char *path, UNUSED const struct stat *st, UNUSED int flag,
                        UNUSED struct FTW *ftw)
{
    return remove(path);
}

void member_remove_dir(const struct member *m, const char *name)
{
    char dir[DAEMON_PATH_MAX + 64];

    (void)nftw(member_dir(m, name, dir), remove_entry, 16, FTW_DEPTH | FTW_PHYS);
}

/* Deletes the state of a cluster that this node has left, with the node's keys: the cluster may
 * still list the old node, and two nodes with one key could not be distinguished. */
void member_wipe(struct member *m)
{
    static const char *const dirs[] = { "member", "raft", "store", "agent", REKEY_DIR, "node" };
    char dir[DAEMON_PATH_MAX + 64];
    int rc;

    if (m->abandoned == 0) /* else an init or join has failed */
        stranded_set_all(member_dir(m, "runtime/volumes", dir));
    m->identity.is_member = false;
    rc = identity_save_membership(member_dir(m, "node", dir), &m->identity); /* goes first */
    if (rc < 0 && rc != -ENOENT)
        log_error("member", "%s: cannot remove this node's record of its cluster membership", dir);
    for (size_t i = 0; i < ARRAY_LEN(dirs); i++)
        member_remove_dir(m, dirs[i]);
    if (m->overlay == NULL) /* ends the traffic process of a locked node */
        member_remove_dir(m, "overlay");
    identity_deinit(&m->identity);
    fields_deinit(&member_file_type, &m->file);
    fields_deinit(&cluster_record_type, &m->record);
    m->has_record = m->has_unlock_key = m->has_unused_cert = false;
    m->problems.duplicate_until = 0;
    sodium_memzero(m->data_key, sizeof(m->data_key));
    sodium_memzero(m->unlock_key, sizeof(m->unlock_key));
}
