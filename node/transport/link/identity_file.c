/* node/transport/link/identity_file.c - Loads and saves this node's keys, its certificate and the root keys
 * that it trusts, as node/shared/identity/identity.h declares. */
#include <assert.h>
#include <errno.h>
#include <string.h>

#include <sodium.h>

#include "base/err.h"
#include "base/fields/fields.h"
#include "base/sys/state_file.h"
#include "node/shared/identity/identity.h"
#include "node/transport/link/msg.h"

#define KEYS_NAME       "keys"
#define MEMBERSHIP_NAME "membership"
#define FILE_LEN_MAX    4096

/* One object in one file. The object is the caller's to free. */
static int read_object(const char *dir, const char *name, const struct fields *type, void *obj)
{
    struct errmsg err;
    struct buf bytes;
    int rc;

    buf_init(&bytes, FILE_LEN_MAX);
    rc = buf_reserve(&bytes, FILE_LEN_MAX); /* no copy is left behind by growing */
    if (rc == 0)
        rc = state_file_read(dir, name, &bytes);
    if (rc == ERR_TOO_LARGE)
        rc = ERR_CORRUPT;
    if (rc == 0 && fields_decode(type, buf_slice(&bytes), obj, &err) < 0)
        rc = ERR_CORRUPT;
    buf_wipe(&bytes);
    return rc;
}

static int write_object(const char *dir, const char *name, const struct fields *type,
                        const void *obj)
{
    struct errmsg err;
    struct buf bytes;
    int rc;

    buf_init(&bytes, FILE_LEN_MAX);
    rc = buf_reserve(&bytes, FILE_LEN_MAX);
    if (rc == 0)
        rc = fields_encode(type, obj, &bytes, &err);
    if (rc == 0)
        rc = state_file_write(dir, name, buf_slice(&bytes));
    buf_wipe(&bytes);
    return rc;
}

static int load_keys(const char *dir, struct node_keys *out)
{
    struct node_secrets secrets = { 0 };
    struct locked_keys locked = { 0 };
    uint8_t seed[NODE_KEYS_SEED_LEN];
    int rc = read_object(dir, KEYS_NAME, &node_secrets_type, &secrets);

    if (rc == ERR_CORRUPT && read_object(dir, KEYS_NAME, &locked_keys_type, &locked) == 0)
        rc = ERR_LOCKED;
    if (rc < 0)
        return rc;
    memcpy(seed, secrets.identity_seed, CLUSTER_KEY_LEN);
    memcpy(seed + CLUSTER_KEY_LEN, secrets.static_secret, CLUSTER_KEY_LEN);
    node_keys_init(out, seed);
    sodium_memzero(seed, sizeof(seed));
    fields_deinit(&node_secrets_type, &secrets);
    return 0;
}

static int load_membership(const char *dir, struct identity *id)
{
    struct membership m = { 0 };
    int rc = read_object(dir, MEMBERSHIP_NAME, &membership_type, &m);

    if (rc == -ENOENT)
        return 0; /* not a member yet */
    if (rc < 0)
        return rc;
    id->is_member = true;
    id->cert = m.cert;
    trust_from_roots(&m.roots, &m.cert.cluster, &id->trust);
    fields_deinit(&membership_type, &m);
    if (memcmp(id->cert.identity_key, id->keys.identity_key, CLUSTER_KEY_LEN) != 0 ||
        memcmp(id->cert.static_key, id->keys.static_key, CLUSTER_KEY_LEN) != 0)
        return ERR_CORRUPT; /* one of the two files is another node's */
    return 0;
}

int identity_load(const char *dir, struct identity *out)
{
    struct identity id = { 0 };
    int rc = load_keys(dir, &id.keys);

    if (rc == 0)
        rc = load_membership(dir, &id);
    if (rc == 0)
        *out = id;
    identity_deinit(&id);
    return rc;
}

static int write_membership(const char *dir, const struct identity *id)
{
    struct membership m = { .cert = id->cert };
    int rc = trust_to_roots(&id->trust, &m.roots);

    if (rc == 0)
        rc = write_object(dir, MEMBERSHIP_NAME, &membership_type, &m);
    fields_deinit(&membership_type, &m);
    return rc;
}

int identity_save_membership(const char *dir, const struct identity *id)
{
    return id->is_member ? write_membership(dir, id) : state_file_remove(dir, MEMBERSHIP_NAME);
}

int identity_save(const char *dir, const struct identity *id)
{
    struct node_secrets secrets = { 0 };
    int rc = state_dir_make(dir);

    if (rc < 0)
        return rc;
    memcpy(secrets.identity_seed, id->keys.identity_seed, CLUSTER_KEY_LEN);
    memcpy(secrets.static_secret, id->keys.static_secret, CLUSTER_KEY_LEN);
    rc = write_object(dir, KEYS_NAME, &node_secrets_type, &secrets);
    fields_deinit(&node_secrets_type, &secrets);
    return rc < 0 ? rc : identity_save_membership(dir, id);
}

/* --- Autolock: XChaCha20-Poly1305 under the unlock key */

#define NONCE_LEN crypto_aead_xchacha20poly1305_ietf_NPUBBYTES

static const char domain[] = "shoal locked keys 1";

struct plain_keys {
    uint8_t seed[NODE_KEYS_SEED_LEN];
    uint8_t data_key[CLUSTER_KEY_LEN];
};
static_assert(NONCE_LEN + sizeof(struct plain_keys) + crypto_aead_xchacha20poly1305_ietf_ABYTES ==
                  LOCKED_KEYS_LEN,
              "the file's format");

int identity_lock(const char *dir, const struct node_keys *keys,
                  const uint8_t data_key[CLUSTER_KEY_LEN],
                  const uint8_t unlock_key[CLUSTER_KEY_LEN])
{
    struct locked_keys locked;
    struct plain_keys plain;

    memcpy(plain.seed, keys->identity_seed, CLUSTER_KEY_LEN);
    memcpy(plain.seed + CLUSTER_KEY_LEN, keys->static_secret, CLUSTER_KEY_LEN);
    memcpy(plain.data_key, data_key, CLUSTER_KEY_LEN);
    randombytes_buf(locked.encrypted, NONCE_LEN);
    (void)crypto_aead_xchacha20poly1305_ietf_encrypt(
        locked.encrypted + NONCE_LEN, NULL, (const uint8_t *)&plain, sizeof(plain),
        (const uint8_t *)domain, sizeof(domain), NULL, locked.encrypted,
        unlock_key); /* cannot fail */
    sodium_memzero(&plain, sizeof(plain));
    return write_object(dir, KEYS_NAME, &locked_keys_type, &locked);
}

int identity_unlock(const char *dir, const uint8_t unlock_key[CLUSTER_KEY_LEN],
                    uint8_t data_key[CLUSTER_KEY_LEN], struct identity *out)
{
    struct identity id = { 0 };
    struct locked_keys locked = { 0 };
    struct plain_keys plain;
    int rc = read_object(dir, KEYS_NAME, &locked_keys_type, &locked);

    if (rc < 0)
        return rc;
    if (crypto_aead_xchacha20poly1305_ietf_decrypt(
            (uint8_t *)&plain, NULL, NULL, locked.encrypted + NONCE_LEN,
            LOCKED_KEYS_LEN - NONCE_LEN, (const uint8_t *)domain, sizeof(domain), locked.encrypted,
            unlock_key) != 0)
        return ERR_UNAUTHENTICATED;
    node_keys_init(&id.keys, plain.seed);
    rc = load_membership(dir, &id);
    if (rc == 0) {
        memcpy(data_key, plain.data_key, CLUSTER_KEY_LEN);
        *out = id;
    }
    sodium_memzero(&plain, sizeof(plain));
    identity_deinit(&id);
    return rc;
}
