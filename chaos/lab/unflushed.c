/* chaos/lab/unflushed.c - Saves each block once, before its first change after a flush. */
#include "chaos/lab/unflushed.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"

enum { BLOCK_LEN = 4096 };

struct saved_block {
    struct saved_block *next;
    uint64_t offset;
    size_t len;
    bool was_zero; /* as most are; then it has no `bytes` */
    uint8_t bytes[];
};

static const uint8_t zeros[BLOCK_LEN];

int unflushed_init(struct unflushed *u, int file)
{
    const off_t size = lseek(file, 0, SEEK_END);

    if (size < 0)
        return err_errno();
    *u = (struct unflushed){ .file = file, .size = (uint64_t)size };
    u->is_saved = calloc((size_t)(size / BLOCK_LEN) + 1, sizeof(*u->is_saved));
    return u->is_saved == NULL ? -ENOMEM : 0;
}

void unflushed_deinit(struct unflushed *u)
{
    unflushed_keep(u);
    free(u->is_saved);
}

static int save(struct unflushed *u, uint64_t offset)
{
    uint8_t bytes[BLOCK_LEN];
    const ssize_t len = pread(u->file, bytes, sizeof(bytes), (off_t)offset);
    struct saved_block *block;
    bool is_zero;

    if (len < 0)
        return err_errno();
    is_zero = memcmp(bytes, zeros, (size_t)len) == 0;
    block = malloc(sizeof(*block) + (is_zero ? 0 : (size_t)len));
    if (block == NULL)
        return -ENOMEM;
    *block = (struct saved_block){
        .next = u->saved, .offset = offset, .len = (size_t)len, .was_zero = is_zero
    };
    if (!is_zero)
        memcpy(block->bytes, bytes, block->len);
    u->saved = block;
    u->is_saved[offset / BLOCK_LEN] = true;
    return 0;
}

int unflushed_add(struct unflushed *u, uint64_t offset, uint64_t len)
{
    int rc = offset > u->size || len > u->size - offset ? -ENOSPC : 0;

    for (uint64_t at = offset - offset % BLOCK_LEN; at < offset + len && rc == 0; at += BLOCK_LEN)
        if (!u->is_saved[at / BLOCK_LEN])
            rc = save(u, at);
    return rc;
}

void unflushed_keep(struct unflushed *u)
{
    while (u->saved != NULL) {
        struct saved_block *block = u->saved;

        u->saved = block->next;
        u->is_saved[block->offset / BLOCK_LEN] = false;
        free(block);
    }
}

int unflushed_lose(struct unflushed *u)
{
    for (const struct saved_block *b = u->saved; b != NULL; b = b->next)
        if (pwrite(u->file, b->was_zero ? zeros : b->bytes, b->len, (off_t)b->offset) !=
            (ssize_t)b->len)
            return -EIO;
    unflushed_keep(u);
    return 0;
}
