/* Reads, edits and writes a folder's record of sent names. docs/formats/stack.md has the format. */
#include "runtime/volume/sent_names.h"

#include <errno.h>
#include <sodium.h>
#include <string.h>
#include <sys/xattr.h>

#define NAMES_ATTRIBUTE    "trusted.shoal_names"
#define GONE_ATTRIBUTE     "trusted.shoal_gone"
#define GONE_LEN           1536
#define GONE_BITS_PER_NAME 6

struct name_hash {
    uint8_t bytes[crypto_hash_sha256_BYTES];
};

void sent_names_read(int dir_fd, struct sent_names *out)
{
    const ssize_t len = fgetxattr(dir_fd, NAMES_ATTRIBUTE, &out->record, sizeof(out->record));

    if (len % SENT_NAME_HASH_LEN == 1)
        out->count = (size_t)len / SENT_NAME_HASH_LEN;
    else
        *out = (struct sent_names){ 0 };
}

static bool lacks_room(void)
{
    return errno == ENOSPC || errno == ERANGE || errno == E2BIG;
}

int sent_names_write(int dir_fd, const struct sent_names *names)
{
    if (fsetxattr(dir_fd, NAMES_ATTRIBUTE, &names->record, 1 + names->count * SENT_NAME_HASH_LEN,
                  0) == 0)
        return 0;
    if (!lacks_room())
        return -errno;
    return fremovexattr(dir_fd, NAMES_ATTRIBUTE) < 0 && errno != ENODATA ? -errno : 0;
}

static struct name_hash hash_of(const char *name)
{
    struct name_hash hash;

    (void)crypto_hash_sha256(hash.bytes, (const uint8_t *)name, strlen(name)); /* cannot fail */
    return hash;
}

/* Returns names->count if the name is not recorded. */
static size_t index_of(const struct sent_names *names, const char *name)
{
    const struct name_hash hash = hash_of(name);
    size_t i = 0;

    while (i < names->count && memcmp(names->record.hashes[i], hash.bytes, SENT_NAME_HASH_LEN) != 0)
        i++;
    return i;
}

bool sent_names_have(const struct sent_names *names, const char *name)
{
    return index_of(names, name) < names->count;
}

void sent_names_add(struct sent_names *names, const char *name)
{
    if (sent_names_have(names, name))
        return;
    if (names->count == SENT_NAMES_MAX)
        names->record.is_complete = false;
    else
        memcpy(names->record.hashes[names->count++], hash_of(name).bytes, SENT_NAME_HASH_LEN);
}

void sent_names_remove(struct sent_names *names, const char *name)
{
    const size_t i = index_of(names, name);

    if (i < names->count)
        memmove(names->record.hashes[i], names->record.hashes[--names->count], SENT_NAME_HASH_LEN);
}

/* Reads the folder's filter and adds `name` to it. Returns whether it had the name already. */
static bool read_gone_with(int dir_fd, const char *name, uint8_t filter[GONE_LEN])
{
    const struct name_hash hash = hash_of(name);
    bool had = true;

    if (fgetxattr(dir_fd, GONE_ATTRIBUTE, filter, GONE_LEN) != GONE_LEN)
        memset(filter, 0, GONE_LEN);
    for (size_t i = 0; i < GONE_BITS_PER_NAME; i++) {
        const unsigned bit = (hash.bytes[2 * i] * 256U + hash.bytes[2 * i + 1]) % (8 * GONE_LEN);
        const uint8_t mask = (uint8_t)(1U << bit % 8);

        had = had && (filter[bit / 8] & mask) != 0;
        filter[bit / 8] |= mask;
    }
    return had;
}

int sent_names_note_gone(int dir_fd, const char *name)
{
    uint8_t filter[GONE_LEN];

    return read_gone_with(dir_fd, name, filter) ||
                   fsetxattr(dir_fd, GONE_ATTRIBUTE, filter, GONE_LEN, 0) == 0 || lacks_room()
               ? 0
               : -errno;
}

bool sent_names_is_gone(int dir_fd, const char *name)
{
    uint8_t filter[GONE_LEN];

    return read_gone_with(dir_fd, name, filter);
}
