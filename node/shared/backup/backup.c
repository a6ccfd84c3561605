/* node/shared/backup/backup.c - Encodes and decodes a backup of the cluster. Its record is encoded as
 * msgpack, compressed with zstd and encrypted with XChaCha20-Poly1305, after a header that is
 * authenticated with it. */
#include "node/shared/backup/backup.h"

#include <sodium.h>
#include <string.h>
#include <zstd.h>

#include "base/err.h"

#define FORMAT     1
#define KEY_ID_LEN 8
#define TAG_LEN    crypto_aead_xchacha20poly1305_ietf_ABYTES
#define INDEX_MAX  (UINT64_C(1) << 62) /* a log can continue after it */

FIELDS_DEFINE(backup_record, BACKUP_RECORD_FIELDS);

static const uint8_t magic[] = { 'S', 'H', 'O', 'A', 'L', 'B', 'A', 'K' };

struct header {
    uint8_t magic[sizeof(magic)];
    uint8_t format;
    uint8_t key_id[KEY_ID_LEN]; /* distinguishes a wrong key from damage */
    uint8_t nonce[crypto_aead_xchacha20poly1305_ietf_NPUBBYTES];
};
static_assert(sizeof(struct header) == 41, "the file's format");

static void key_id_of(const uint8_t key[BACKUP_KEY_LEN], uint8_t out[KEY_ID_LEN])
{
    static const uint8_t domain[] = "shoal backup key id 1";
    uint8_t hash[crypto_generichash_BYTES];

    (void)crypto_generichash(hash, sizeof(hash), domain, sizeof(domain), key,
                             BACKUP_KEY_LEN); /* valid lengths */
    memcpy(out, hash, KEY_ID_LEN);
}

/* --- Writing */

int backup_draft_init(struct backup_draft *d, const struct store *s, const struct identity *self,
                      uint64_t boot_epoch, wall_ns now, struct errmsg *why)
{
    struct backup_record *r = &d->record;
    struct buf snapshot;
    int rc;

    *r = (struct backup_record){ .created_at = now,
                                 .node = self->cert.node,
                                 .boot_epoch = boot_epoch };
    if (store_node(s, &r->node) == NULL || backup_key_of(store_the_cluster(s), d->key) < 0)
        return errmsg_set(why, ERR_UNAVAILABLE,
                          "this manager has not received the cluster's state yet; try again");
    buf_init(&snapshot, BACKUP_LEN_MAX);
    rc = store_snapshot(s, &snapshot);
    if (rc < 0) {
        buf_wipe(&snapshot);
        backup_draft_deinit(d);
        return errmsg_system(why, rc, "cannot copy the cluster's state (at most 1 GiB)");
    }
    r->snapshot.ptr = buf_take(&snapshot, &r->snapshot.len);
    memcpy(r->node_seed, self->keys.identity_seed, CLUSTER_KEY_LEN);
    memcpy(r->node_seed + CLUSTER_KEY_LEN, self->keys.static_secret, CLUSTER_KEY_LEN);
    return 0;
}

void backup_draft_deinit(struct backup_draft *d)
{
    fields_deinit(&backup_record_type, &d->record);
    sodium_memzero(d, sizeof(*d));
}

static int pack(struct slice record, const uint8_t key[BACKUP_KEY_LEN], struct buf *out)
{
    struct header h = { .format = FORMAT };
    size_t len = ZSTD_compressBound(record.len);
    uint8_t *file, *body;
    int rc = buf_extend(out, sizeof(h) + len + TAG_LEN, &file);

    if (rc < 0)
        return rc;
    body = file + sizeof(h);
    len = ZSTD_compress(body, len, record.ptr, record.len, ZSTD_CLEVEL_DEFAULT);
    if (ZSTD_isError(len)) {
        buf_wipe(out);
        return -ENOMEM; /* the output has enough space */
    }
    memcpy(h.magic, magic, sizeof(magic));
    key_id_of(key, h.key_id);
    randombytes_buf(h.nonce, sizeof(h.nonce));
    memcpy(file, &h, sizeof(h));
    (void)crypto_aead_xchacha20poly1305_ietf_encrypt(body, NULL, body, len, file, sizeof(h), NULL,
                                                     h.nonce, key); /* cannot fail */
    out->len = sizeof(h) + len + TAG_LEN;
    return 0;
}

int backup_encode(const struct backup_draft *d, struct buf *out)
{
    struct buf record;
    int rc;

    buf_init(&record, BACKUP_LEN_MAX);
    rc = fields_encode(&backup_record_type, &d->record, &record, NULL);
    if (rc == 0)
        rc = pack(buf_slice(&record), d->key, out);
    buf_wipe(&record);
    return rc;
}

/* --- Reading */

static int decrypt(struct slice file, const uint8_t key[BACKUP_KEY_LEN], struct buf *out,
                   struct errmsg *why)
{
    uint8_t key_id[KEY_ID_LEN], *plain;
    struct header h;
    int rc;

    if (file.len <= sizeof(h) + TAG_LEN || memcmp(file.ptr, magic, sizeof(magic)) != 0)
        return errmsg_set(why, ERR_MALFORMED, "not a backup made by `shoal backup`");
    memcpy(&h, file.ptr, sizeof(h));
    if (h.format != FORMAT)
        return errmsg_set(
            why, ERR_UNSUPPORTED,
            "backup format %d is not supported; use the version of Shoal that made it", h.format);
    key_id_of(key, key_id);
    if (memcmp(key_id, h.key_id, KEY_ID_LEN) != 0)
        return errmsg_set(
            why, ERR_INVALID,
            "wrong backup key; use the key that the cluster had when the backup was made");
    rc = buf_extend(out, file.len - sizeof(h) - TAG_LEN, &plain);
    if (rc < 0)
        return errmsg_system(why, rc, "cannot decrypt the backup");
    if (crypto_aead_xchacha20poly1305_ietf_decrypt(plain, NULL, NULL, file.ptr + sizeof(h),
                                                   file.len - sizeof(h), file.ptr, sizeof(h),
                                                   h.nonce, key) != 0)
        return errmsg_set(why, ERR_MALFORMED,
                          "the backup is damaged or incomplete; use another copy");
    return 0;
}

static int unpack(struct slice frame, struct backup *out, struct errmsg *why)
{
    unsigned long long len = ZSTD_getFrameContentSize(frame.ptr, frame.len); /* errors are huge */
    struct buf record;
    uint8_t *at = NULL;
    int rc;

    buf_init(&record, BACKUP_LEN_MAX);
    rc = len == 0 || len > BACKUP_LEN_MAX ? ERR_MALFORMED : buf_extend(&record, (size_t)len, &at);
    if (rc == 0 && ZSTD_decompress(at, record.len, frame.ptr, frame.len) != record.len)
        rc = ERR_MALFORMED;
    if (rc == 0)
        rc = backup_decode_record(buf_slice(&record), out);
    buf_wipe(&record);
    if (rc == ERR_MALFORMED)
        return errmsg_set(
            why, rc,
            "cannot read the objects in the backup; use the version of Shoal that made it");
    return rc < 0 ? errmsg_system(why, rc, "cannot read the backup") : 0;
}

int backup_decode(struct slice file, const uint8_t key[BACKUP_KEY_LEN], struct backup *out,
                  struct errmsg *why)
{
    struct buf frame;
    int rc;

    *out = (struct backup){ 0 };
    buf_init(&frame, BACKUP_LEN_MAX);
    rc = decrypt(file, key, &frame, why);
    if (rc == 0)
        rc = unpack(buf_slice(&frame), out, why);
    buf_wipe(&frame);
    return rc;
}

static bool is_restorable(const struct backup *b)
{
    const struct cluster *c = store_the_cluster(b->store);
    const struct node *n = store_node(b->store, &b->node);

    return c != NULL && c->roots.count > 0 && c->roots.items[0].secret_key.len >= CLUSTER_KEY_LEN &&
           n != NULL && memcmp(n->identity_key, b->keys.identity_key, CLUSTER_KEY_LEN) == 0 &&
           store_applied(b->store) <= INDEX_MAX;
}

int backup_decode_record(struct slice record, struct backup *out)
{
    struct backup_record r = { 0 };
    int rc = fields_decode(&backup_record_type, record, &r, NULL);

    *out =
        (struct backup){ .created_at = r.created_at, .node = r.node, .boot_epoch = r.boot_epoch };
    if (rc == 0)
        rc = store_new(&out->store);
    if (rc == 0)
        rc = store_restore(out->store, bytes_slice(&r.snapshot));
    if (rc == 0)
        node_keys_init(&out->keys, r.node_seed);
    fields_deinit(&backup_record_type, &r);
    if (rc == 0 && is_restorable(out))
        return 0;
    backup_deinit(out);
    return rc == -ENOMEM ? rc : ERR_MALFORMED;
}

void backup_deinit(struct backup *b)
{
    store_free(b->store);
    sodium_memzero(b, sizeof(*b));
}
