/* Reads, edits and writes a folder's record of sent names. docs/formats/stack.md has the format. */
#include "runtime/volume/sent_names.h"

#include <errno.h>
#include <sodium.h>
#include <string.h>
#include <sys/xattr.h>

#define NAMES_ATTRIBUTE "trusted.shoal_names"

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

int sent_names_write(int dir_fd, const struct sent_names *names)
{
    if (fsetxattr(dir_fd, NAMES_ATTRIBUTE, &names->record, 1 + names->count * SENT_NAME_HASH_LEN,
                  0) == 0)
        return 0;
    if (errno != ENOSPC && errno != ERANGE && errno != E2BIG)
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
