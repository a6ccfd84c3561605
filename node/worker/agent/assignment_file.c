/* node/worker/agent/assignment_file.c - Saves and loads this node's assignment, the rows in which the
 * managers say what it must run.
 *
 * The file is a nonce, then one ASSIGN frame encrypted with XChaCha20-Poly1305. It has all rows but
 * those of secrets, which stay in memory: the key is on the same disk. A file that cannot be
 * decrypted is renamed; the managers send everything again. */
#include <errno.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "base/sys/state_file.h"
#include "node/shared/object/assignment.h"
#include "node/worker/agent/agent_driver_impl.h"
#include "node/worker/agent/assignment_rekey.h"

#define NONCE_LEN          crypto_aead_xchacha20poly1305_ietf_NPUBBYTES
#define TAG_LEN            crypto_aead_xchacha20poly1305_ietf_ABYTES
#define ASSIGNMENT_LEN_MAX (512 * MIB)

/* Encoded as an ASSIGN, but not limited to the rows of one message. */
#define SAVED_ASSIGNMENT_FIELDS(X, S)                           \
    X(S, 2, U64, ANY, version, NULL, REQUIRED)                  \
    X(S, 3, LIST, OF(assigned, ROWS_MAX), rows, NULL, OPTIONAL) \
    X(S, 20, OPT, saved_ports, ports, NULL, OPTIONAL) /* absent: all ports of the rows are open */
FIELDS_STRUCT(saved_assignment, SAVED_ASSIGNMENT_FIELDS);
FIELDS_DEFINE(saved_assignment, SAVED_ASSIGNMENT_FIELDS);

static const char domain[] = "shoal assignment 1";

/* Decrypts in place; the buffer is wiped afterwards. */
static int decrypt(const struct agent_driver *d, struct buf *encrypted, struct assign *out)
{
    uint8_t *text = encrypted->ptr + NONCE_LEN;
    struct saved_assignment saved = { 0 };
    unsigned long long plain_len;
    int rc;

    if (encrypted->len < NONCE_LEN + TAG_LEN)
        return ERR_CORRUPT;
    if (crypto_aead_xchacha20poly1305_ietf_decrypt(
            text, &plain_len, NULL, text, encrypted->len - NONCE_LEN, (const uint8_t *)domain,
            sizeof(domain), encrypted->ptr, d->cfg.file_key) != 0)
        return ERR_CORRUPT;
    rc = fields_decode(&saved_assignment_type, slice_of(text, (size_t)plain_len), &saved, NULL);
    if (rc == 0 && saved.ports != NULL)
        rc = ports_load(d->ports, saved.ports, uv_hrtime());
    if (rc == 0) {
        *out = (struct assign){ .version = saved.version, .rows = saved.rows };
        saved.rows = (struct assigned_list){ 0 };
    }
    fields_deinit(&saved_assignment_type, &saved);
    sodium_memzero(encrypted->ptr, encrypted->len);
    return rc == ERR_MALFORMED || rc == ERR_TOO_LARGE ? ERR_CORRUPT : rc;
}

int assignment_load(const struct agent_driver *d, struct assign *out)
{
    char path[4096], aside[4200];
    struct buf encrypted;
    int rc;

    buf_init(&encrypted, ASSIGNMENT_LEN_MAX);
    rc = state_file_read(d->cfg.state_dir, ASSIGNMENT_FILE, &encrypted);
    if (rc == 0)
        rc = decrypt(d, &encrypted, out);
    buf_deinit(&encrypted);
    if (rc == ERR_CORRUPT) {
        (void)snprintf(path, sizeof(path), "%s/" ASSIGNMENT_FILE, d->cfg.state_dir);
        (void)snprintf(aside, sizeof(aside), "%s.corrupt", path);
        IGNORE(file_rename(path, aside)); /* kept for analysis */
    }
    return rc;
}

/* Rows are borrowed by the frame that is encoded, not copied. */
static int gather(const struct agent_driver *d, struct saved_assignment *all)
{
    size_t count = agent_row_count(d->agent), i = 0;
    const struct assigned *row;

    all->version = agent_version(d->agent);
    all->rows.items = calloc(count + 1, sizeof(*all->rows.items));
    if (all->rows.items == NULL)
        return -ENOMEM;
    for (row = agent_next_row(d->agent, NULL); row != NULL && i < count;
         row = agent_next_row(d->agent, row->key))
        if (row->secret == NULL)
            all->rows.items[i++] = *row;
    all->rows.count = i;
    return 0;
}

int assignment_encrypt(const struct agent_driver *d, uint8_t **out, size_t *out_len)
{
    struct saved_ports ports = { 0 };
    struct saved_assignment all = { .ports = &ports };
    uint8_t *encrypted = NULL;
    struct buf plain;
    int rc;

    buf_init(&plain, ASSIGNMENT_LEN_MAX);
    rc = gather(d, &all);
    if (rc == 0)
        rc = ports_save(d->ports, &ports);
    if (rc == 0)
        rc = fields_encode(&saved_assignment_type, &all, &plain, NULL);
    if (rc == 0 && (encrypted = malloc(NONCE_LEN + plain.len + TAG_LEN)) == NULL)
        rc = -ENOMEM;
    if (encrypted != NULL) {
        unsigned long long encrypted_len;

        randombytes_buf(encrypted, NONCE_LEN);
        (void)crypto_aead_xchacha20poly1305_ietf_encrypt(
            encrypted + NONCE_LEN, &encrypted_len, plain.ptr, plain.len, (const uint8_t *)domain,
            sizeof(domain), NULL, encrypted, d->cfg.file_key); /* cannot fail */
        *out = encrypted;
        *out_len = NONCE_LEN + (size_t)encrypted_len;
    }
    free(all.rows.items); /* the rows are the agent's */
    fields_deinit(&saved_ports_type, &ports);
    buf_wipe(&plain);
    return rc;
}

int assignment_write(const char *state_dir, const uint8_t *bytes, size_t len)
{
    return state_file_write(state_dir, ASSIGNMENT_FILE, slice_of(bytes, len));
}

int assignment_rekey(const char *from_dir, const uint8_t *from_key, const char *to_dir,
                     const uint8_t *to_key)
{
    struct buf file;
    int rc;

    buf_init(&file, ASSIGNMENT_LEN_MAX);
    rc = state_file_read(from_dir, ASSIGNMENT_FILE, &file);
    if (rc == 0 && file.len >= NONCE_LEN + TAG_LEN &&
        crypto_aead_xchacha20poly1305_ietf_decrypt(
            file.ptr + NONCE_LEN, NULL, NULL, file.ptr + NONCE_LEN, file.len - NONCE_LEN,
            (const uint8_t *)domain, sizeof(domain), file.ptr, from_key) == 0) {
        randombytes_buf(file.ptr, NONCE_LEN);
        (void)crypto_aead_xchacha20poly1305_ietf_encrypt(
            file.ptr + NONCE_LEN, NULL, file.ptr + NONCE_LEN, file.len - NONCE_LEN - TAG_LEN,
            (const uint8_t *)domain, sizeof(domain), NULL, file.ptr, to_key); /* cannot fail */
        rc = assignment_write(to_dir, file.ptr, file.len);
    } else if (rc == -ENOENT) {
        rc = 0;
    }
    buf_deinit(&file);
    return rc;
}
