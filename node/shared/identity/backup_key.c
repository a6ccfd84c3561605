/* node/shared/identity/backup_key.c - Derives, prints and parses the key that encrypts backups. */
#include "node/shared/identity/backup_key.h"

#include <sodium.h>
#include <string.h>

#include "base/err.h"

#define PREFIX     "SHOALKEY-1-"
#define PREFIX_LEN (sizeof(PREFIX) - 1)
#define HEX_LEN    ((size_t)2 * BACKUP_KEY_LEN)

static_assert(PREFIX_LEN + HEX_LEN + 1 == BACKUP_KEY_TEXT_LEN, "the text's length");

int backup_key_of(const struct cluster *c, uint8_t out[BACKUP_KEY_LEN])
{
    static const uint8_t domain[] = "shoal backup key 1";

    if (c != NULL && c->backup_key.len == BACKUP_KEY_LEN) {
        memcpy(out, c->backup_key.ptr, BACKUP_KEY_LEN);
        return 0;
    }
    if (c == NULL || c->roots.count == 0 || c->roots.items[0].secret_key.len < BACKUP_KEY_LEN)
        return ERR_UNAVAILABLE;
    (void)crypto_generichash(out, BACKUP_KEY_LEN, domain, sizeof(domain),
                             c->roots.items[0].secret_key.ptr, BACKUP_KEY_LEN); /* valid lengths */
    return 0;
}

void backup_key_format(const uint8_t key[BACKUP_KEY_LEN], char out[BACKUP_KEY_TEXT_LEN])
{
    memcpy(out, PREFIX, sizeof(PREFIX));
    (void)sodium_bin2hex(out + PREFIX_LEN, HEX_LEN + 1, key, BACKUP_KEY_LEN); /* its argument */
}

int backup_key_parse(const char *text, uint8_t out[BACKUP_KEY_LEN])
{
    static const char spaces[] = " \t\r\n";
    const char *end;
    size_t len;

    text += strspn(text, spaces);
    if (strncmp(text, PREFIX, PREFIX_LEN) != 0)
        return ERR_MALFORMED;
    text += PREFIX_LEN;
    if (sodium_hex2bin(out, BACKUP_KEY_LEN, text, strlen(text), NULL, &len, &end) != 0 ||
        len != BACKUP_KEY_LEN || end[strspn(end, spaces)] != '\0')
        return ERR_MALFORMED;
    return 0;
}
