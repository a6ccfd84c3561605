/* node/daemon/api/buildkit/files.c - Has what the sender and the receiver of files share. */
#include "node/daemon/api/buildkit/files.h"

#include <stdlib.h>

#include "base/err.h"

/* On the wire a mode is that of Go's package io/fs. */
static const struct {
    unsigned bit;
    mode_t mask, value;
} mode_bits[] = {
    { 31, S_IFMT, S_IFDIR },  { 27, S_IFMT, S_IFLNK },  { 26, S_IFMT, S_IFBLK },
    { 25, S_IFMT, S_IFIFO },  { 23, S_ISUID, S_ISUID }, { 22, S_ISGID, S_ISGID },
    { 20, S_ISVTX, S_ISVTX },
};

mode_t files_mode_from_wire(uint32_t wire)
{
    mode_t mode = S_IFREG | (wire & 0777);

    for (size_t i = 0; i < ARRAY_LEN(mode_bits); i++)
        if ((wire >> mode_bits[i].bit & 1) != 0)
            mode = (mode & ~mode_bits[i].mask) | mode_bits[i].value;
    return mode;
}

uint32_t files_mode_to_wire(mode_t mode)
{
    uint32_t wire = mode & 0777;

    for (size_t i = 0; i < ARRAY_LEN(mode_bits); i++)
        if ((mode & mode_bits[i].mask) == mode_bits[i].value)
            wire |= 1u << mode_bits[i].bit;
    return wire;
}

int64_t files_time(const struct stat *st)
{
    return (int64_t)((uint64_t)st->st_mtim.tv_sec * NS_PER_S + (uint64_t)st->st_mtim.tv_nsec);
}

static int is_child(const struct dirent *e)
{
    return strcmp(e->d_name, ".") != 0 && strcmp(e->d_name, "..") != 0;
}

static int by_name(const struct dirent **a, const struct dirent **b)
{
    return strcmp((*a)->d_name, (*b)->d_name);
}

int files_names_read(int dir_fd, struct files_names *out)
{
    out->items = NULL;
    out->count = scandirat(dir_fd, ".", &out->items, is_child, by_name);
    return out->count < 0 ? err_errno() : 0;
}

void files_names_free(struct files_names *names)
{
    for (int i = 0; i < names->count; i++)
        free(names->items[i]);
    free(names->items);
}

void files_put(struct files *f, uint32_t kind, uint32_t number, struct slice data)
{
    Bk__Packet p = BK__PACKET__INIT;

    p.kind = kind;
    p.number = number;
    p.data = message_bytes(data);
    message_frame(&f->out, &p);
}

static int take(struct files *f, struct slice bytes)
{
    Bk__Packet *p = MESSAGE_UNPACK(packet, bytes);
    int rc;

    if (p == NULL)
        return ERR_MALFORMED;
    if (p->kind == PACKET_ERROR && p->data.len > 0)
        rc = errmsg_set(&f->why, -EREMOTEIO, "%.*s", (int)p->data.len, (const char *)p->data.data);
    else
        rc = f->take(f, p);
    message_free(p);
    return rc;
}

int files_step(struct files *f, struct slice frames)
{
    struct slice bytes;
    int rc = 0;

    while (rc == 0 && !f->is_complete && (rc = message_next(&frames, &bytes)) > 0)
        rc = take(f, bytes);
    if (rc == 0 && !f->is_complete)
        rc = f->produce(f);
    return rc < 0 ? rc : buf_error(&f->out);
}

void files_free(struct files *f)
{
    if (f == NULL)
        return;
    f->deinit(f);
    buf_deinit(&f->out);
    free(f);
}
