/* Encodes and encrypts records, and the reverse. What records mean is in wal_recover.c.
 *
 * header, 128 bytes:
 *   0 magic  4 payload_len  8 seq  16 synced_seq  24 first_index  32 last_index  40 last_term
 *   48 term  56 vote  64 nonce[24]  88 prev_tag[16]  104 tag[16]  120 check
 * payload: state[64], configuration, then per entry: term 8, type 4, length 4, session 8,
 * sequence 8, data; zeros up to a multiple of 16
 *
 * The associated data is the record's position (cluster, node, segment, offset) and the header up
 * to the tag. The check, a SipHash, covers the same and the tag. */
#include "raft/wal_record.h"

#include <assert.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "base/byte_order.h"
#include "base/check.h"
#include "base/err.h"
#include "base/text/parse.h"

#define RECORD_MAGIC        UINT32_C(0x31574853)         /* "SHW1" */
#define MANIFEST_MAGIC      UINT64_C(0x314e414d4c414853) /* "SHALMAN1" */
#define AD_PLACE_BYTES      (WAL_CLUSTER_BYTES + 24u)    /* cluster, node, segment, offset */
#define AD_HEADER_BYTES     104u                         /* the header before its tag */
#define AD_BYTES            (AD_PLACE_BYTES + AD_HEADER_BYTES)
#define MANIFEST_MAC_OFFSET 104u

static_assert(WAL_HEADER_BYTES == AD_HEADER_BYTES + WAL_TAG_BYTES + 8, "header layout");
static_assert(WAL_HEADER_BYTES % WAL_ALIGN_BYTES == 0 && WAL_STATE_BYTES % WAL_ALIGN_BYTES == 0,
              "every part of a record fills whole alignment units");

void wal_keys_derive(const struct wal_config *cfg, struct wal_keys *out)
{
    static const char context[crypto_kdf_CONTEXTBYTES] = { 's', 'h', 'o', 'a', 'l', 'w', 'a', 'l' };
    uint8_t identity[WAL_CLUSTER_BYTES + 8];
    uint8_t root[crypto_kdf_KEYBYTES];

    memcpy(out->cluster, cfg->cluster, WAL_CLUSTER_BYTES);
    out->node = cfg->node;
    memcpy(identity, cfg->cluster, WAL_CLUSTER_BYTES);
    le_put(identity + WAL_CLUSTER_BYTES, cfg->node, 8);
    /* None of these can fail for lengths within their constant limits. */
    (void)crypto_generichash(root, sizeof(root), identity, sizeof(identity), cfg->key,
                             WAL_KEY_BYTES);
    (void)crypto_kdf_derive_from_key(out->record, sizeof(out->record), 1, context, root);
    (void)crypto_kdf_derive_from_key(out->check, sizeof(out->check), 2, context, root);
    (void)crypto_kdf_derive_from_key(out->manifest, sizeof(out->manifest), 3, context, root);
    (void)crypto_kdf_derive_from_key(out->snapshot, sizeof(out->snapshot), 4, context, root);
    sodium_memzero(root, sizeof(root));
}

void wal_keys_wipe(struct wal_keys *k)
{
    sodium_memzero(k, sizeof(*k));
}

uint64_t wal_next_offset(uint64_t offset)
{
    uint64_t aligned = (offset + WAL_ALIGN_BYTES - 1) / WAL_ALIGN_BYTES * WAL_ALIGN_BYTES;
    uint64_t in_sector = aligned % DISK_SECTOR_BYTES;

    if (in_sector > DISK_SECTOR_BYTES - WAL_HEADER_BYTES)
        aligned += DISK_SECTOR_BYTES - in_sector;
    return aligned;
}

static void write_associated_data(const struct wal_keys *k, struct wal_place at,
                                  const uint8_t *header, uint8_t *out)
{
    memcpy(out, k->cluster, WAL_CLUSTER_BYTES);
    le_put(out + 16, k->node, 8);
    le_put(out + 24, at.segment, 8);
    le_put(out + 32, at.offset, 8);
    memcpy(out + AD_PLACE_BYTES, header, AD_HEADER_BYTES);
}

static void header_check(const struct wal_keys *k, const uint8_t ad[AD_BYTES],
                         const uint8_t tag[WAL_TAG_BYTES], uint8_t out[crypto_shorthash_BYTES])
{
    uint8_t all[AD_BYTES + WAL_TAG_BYTES];

    memcpy(all, ad, AD_BYTES);
    memcpy(all + AD_BYTES, tag, WAL_TAG_BYTES);
    (void)crypto_shorthash(out, all, sizeof(all), k->check); /* always 0 */
}

void wal_record_seal(const struct wal_keys *k, struct wal_place at, struct wal_header *h,
                     uint8_t *record)
{
    uint8_t ad[AD_BYTES];
    uint8_t *payload = record + WAL_HEADER_BYTES;

    CHECK(h->payload_len % WAL_ALIGN_BYTES == 0);
    le_put(record, RECORD_MAGIC, 4);
    le_put(record + 4, h->payload_len, 4);
    le_put(record + 8, h->seq, 8);
    le_put(record + 16, h->synced_seq, 8);
    le_put(record + 24, h->first_index, 8);
    le_put(record + 32, h->last_index, 8);
    le_put(record + 40, h->last_term, 8);
    le_put(record + 48, h->term, 8);
    le_put(record + 56, h->vote, 8);
    memcpy(record + 64, h->nonce, WAL_NONCE_BYTES);
    memcpy(record + 88, h->prev_tag, WAL_TAG_BYTES);
    write_associated_data(k, at, record, ad);
    (void)crypto_aead_xchacha20poly1305_ietf_encrypt_detached(
        payload, h->tag, NULL, payload, h->payload_len, ad, sizeof(ad), NULL, h->nonce, k->record);
    memcpy(record + 104, h->tag, WAL_TAG_BYTES);
    header_check(k, ad, h->tag, record + 120);
}

bool wal_header_read(const struct wal_keys *k, struct wal_place at, const uint8_t *bytes,
                     size_t len, struct wal_header *out)
{
    uint8_t ad[AD_BYTES];
    uint8_t check[crypto_shorthash_BYTES];

    if (len < WAL_HEADER_BYTES || (uint32_t)le_get(bytes, 4) != RECORD_MAGIC)
        return false;
    write_associated_data(k, at, bytes, ad);
    header_check(k, ad, bytes + 104, check);
    if (sodium_memcmp(check, bytes + 120, sizeof(check)) != 0)
        return false;
    out->payload_len = (uint32_t)le_get(bytes + 4, 4);
    out->seq = le_get(bytes + 8, 8);
    out->synced_seq = le_get(bytes + 16, 8);
    out->first_index = le_get(bytes + 24, 8);
    out->last_index = le_get(bytes + 32, 8);
    out->last_term = le_get(bytes + 40, 8);
    out->term = le_get(bytes + 48, 8);
    out->vote = le_get(bytes + 56, 8);
    memcpy(out->nonce, bytes + 64, WAL_NONCE_BYTES);
    memcpy(out->prev_tag, bytes + 88, WAL_TAG_BYTES);
    memcpy(out->tag, bytes + 104, WAL_TAG_BYTES);
    return out->payload_len % WAL_ALIGN_BYTES == 0 && out->payload_len >= WAL_STATE_BYTES &&
           out->payload_len <= len - WAL_HEADER_BYTES;
}

bool wal_payload_open(const struct wal_keys *k, struct wal_place at, const struct wal_header *h,
                      const uint8_t *bytes, uint8_t *out)
{
    uint8_t ad[AD_BYTES];

    write_associated_data(k, at, bytes, ad);
    return crypto_aead_xchacha20poly1305_ietf_decrypt_detached(
               out, NULL, bytes + WAL_HEADER_BYTES, h->payload_len, h->tag, ad, sizeof(ad),
               h->nonce, k->record) == 0;
}

void wal_state_write(const struct wal_state *s, uint8_t out[WAL_STATE_BYTES])
{
    le_put(out, s->commit, 8);
    le_put(out + 8, s->base.index, 8);
    le_put(out + 16, s->base.term, 8);
    le_put(out + 24, s->rewinds, 8);
    le_put(out + 32, s->acknowledged.index, 8);
    le_put(out + 40, s->acknowledged.term, 8);
    le_put(out + 48, s->conf_len, 8);
    le_put(out + 56, s->entry_count, 8);
}

void wal_state_read(const uint8_t in[WAL_STATE_BYTES], struct wal_state *out)
{
    out->commit = le_get(in, 8);
    out->base.index = le_get(in + 8, 8);
    out->base.term = le_get(in + 16, 8);
    out->rewinds = le_get(in + 24, 8);
    out->acknowledged.index = le_get(in + 32, 8);
    out->acknowledged.term = le_get(in + 40, 8);
    out->conf_len = le_get(in + 48, 8);
    out->entry_count = le_get(in + 56, 8);
}

void wal_entry_write_head(const struct raft_entry *e, uint8_t out[WAL_ENTRY_OVERHEAD])
{
    le_put(out, e->id.term, 8);
    le_put(out + 8, (uint32_t)e->type, 4);
    le_put(out + 12, (uint32_t)e->data.len, 4);
    le_put(out + 16, e->session, 8);
    le_put(out + 24, e->sequence, 8);
}

bool wal_entry_read(struct slice payload, size_t *cursor, struct raft_entry *out)
{
    const uint8_t *head;
    size_t left = payload.len - *cursor;
    uint32_t len;

    if (left < WAL_ENTRY_OVERHEAD)
        return false;
    head = payload.ptr + *cursor;
    len = (uint32_t)le_get(head + 12, 4);
    if (len > left - WAL_ENTRY_OVERHEAD)
        return false;
    memset(out, 0, sizeof(*out));
    out->id.term = le_get(head, 8);
    out->type = (enum raft_entry_type)(uint32_t)le_get(head + 8, 4);
    out->session = le_get(head + 16, 8);
    out->sequence = le_get(head + 24, 8);
    out->data = slice_of(head + WAL_ENTRY_OVERHEAD, len);
    *cursor += WAL_ENTRY_OVERHEAD + (size_t)len;
    return true;
}

/* 0 magic  8 cluster  24 node  32 counter  40 synced_seq  48 term  56 vote  64 commit
 * 72 last index  80 last term  88 base index  96 base term  104 mac[32], rest zero */
void wal_manifest_write(const struct wal_keys *k, const struct wal_manifest *m,
                        uint8_t out[WAL_MANIFEST_SLOT_BYTES])
{
    memset(out, 0, WAL_MANIFEST_SLOT_BYTES);
    le_put(out, MANIFEST_MAGIC, 8);
    memcpy(out + 8, k->cluster, WAL_CLUSTER_BYTES);
    le_put(out + 24, k->node, 8);
    le_put(out + 32, m->counter, 8);
    le_put(out + 40, m->synced_seq, 8);
    le_put(out + 48, m->hard_state.term, 8);
    le_put(out + 56, m->hard_state.vote, 8);
    le_put(out + 64, m->hard_state.commit, 8);
    le_put(out + 72, m->last.index, 8);
    le_put(out + 80, m->last.term, 8);
    le_put(out + 88, m->base.index, 8);
    le_put(out + 96, m->base.term, 8);
    (void)crypto_generichash(out + MANIFEST_MAC_OFFSET, 32, out, MANIFEST_MAC_OFFSET, k->manifest,
                             sizeof(k->manifest)); /* lengths are within its limits */
}

int wal_manifest_read(const struct wal_keys *k, const uint8_t in[WAL_MANIFEST_SLOT_BYTES],
                      struct wal_manifest *out)
{
    uint8_t mac[32];

    if (le_get(in, 8) != MANIFEST_MAGIC)
        return ERR_NOT_FOUND;
    (void)crypto_generichash(mac, sizeof(mac), in, MANIFEST_MAC_OFFSET, k->manifest,
                             sizeof(k->manifest)); /* lengths are within its limits */
    if (sodium_memcmp(mac, in + MANIFEST_MAC_OFFSET, sizeof(mac)) != 0) {
        bool is_ours =
            memcmp(in + 8, k->cluster, WAL_CLUSTER_BYTES) == 0 && le_get(in + 24, 8) == k->node;

        return is_ours ? ERR_NOT_FOUND : ERR_WRONG_CLUSTER;
    }
    out->counter = le_get(in + 32, 8);
    out->synced_seq = le_get(in + 40, 8);
    out->hard_state.term = le_get(in + 48, 8);
    out->hard_state.vote = le_get(in + 56, 8);
    out->hard_state.commit = le_get(in + 64, 8);
    out->last.index = le_get(in + 72, 8);
    out->last.term = le_get(in + 80, 8);
    out->base.index = le_get(in + 88, 8);
    out->base.term = le_get(in + 96, 8);
    return 0;
}

void wal_segment_name(uint64_t segment, char out[DISK_NAME_CAP])
{
    (void)snprintf(out, DISK_NAME_CAP, "%020llu.wal",
                   (unsigned long long)segment); /* always fits */
}

bool wal_segment_of_name(const char *name, uint64_t *out)
{
    const char *at = name;
    uint64_t segment;
    char again[DISK_NAME_CAP];

    if (!take_uint(&at, 1, UINT64_MAX, &segment))
        return false;
    wal_segment_name(segment, again);
    if (strcmp(again, name) != 0)
        return false;
    *out = segment;
    return true;
}

bool wal_is_zero(const uint8_t *bytes, size_t len)
{
    return len == 0 || (bytes[0] == 0 && memcmp(bytes, bytes + 1, len - 1) == 0);
}
