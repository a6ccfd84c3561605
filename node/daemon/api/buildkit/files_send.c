/* node/daemon/api/buildkit/files_send.c - Sends the files of a directory to a client. Devices and sockets are left out. */
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/collections/array.h"
#include "base/err.h"
#include "base/sys/file.h"
#include "node/daemon/api/buildkit/files.h"

#define PIECE_LEN (32 * KIB)
#define STEP_LEN  (512 * KIB)

struct offer {
    size_t path_at; /* in `paths` */
    bool has_data;  /* that was not asked for yet */
};

struct sender {
    struct files files;
    bool is_listed;
    char path[PATH_MAX], link[PATH_MAX]; /* of the entry that is being listed */
    struct buf paths;
    struct offer *offers; /* by number */
    size_t offer_count, offer_cap;
    uint32_t *wanted;
    size_t wanted_count, wanted_cap, sent_count;
    int fd; /* of wanted[sent_count], or negative */
};

static int offer(struct sender *s, int dir_fd, const char *name, const struct stat *st)
{
    ssize_t link_len =
        S_ISLNK(st->st_mode) ? readlinkat(dir_fd, name, s->link, sizeof(s->link) - 1) : 0;
    Bk__Packet p = BK__PACKET__INIT;
    Bk__Entry e = BK__ENTRY__INIT;

    if (link_len < 0)
        return err_errno();
    if (ARRAY_RESERVE(s->offers, s->offer_cap, s->offer_count + 1) < 0)
        return -ENOMEM;
    s->offers[s->offer_count++] = (struct offer){ s->paths.len, S_ISREG(st->st_mode) };
    s->link[link_len] = '\0';
    e.path = s->path;
    e.link = s->link;
    e.mode = files_mode_to_wire(st->st_mode);
    e.size = S_ISDIR(st->st_mode) ? 0 : st->st_size;
    e.modified = files_time(st);
    p.entry = &e;
    message_frame(&s->files.out, &p);
    return buf_append(&s->paths, s->path, strlen(s->path) + 1);
}

/* NOLINTNEXTLINE(misc-no-recursion): to FILES_DEPTH_MAX */
static int list(struct sender *s, int parent_fd, const char *directory, unsigned depth)
{
    int fd = openat(parent_fd, directory, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    size_t len = strlen(s->path), room = sizeof(s->path) - len;
    struct files_names names = { 0 };
    int rc = fd < 0 ? err_errno() : files_names_read(fd, &names);

    for (int i = 0; rc == 0 && i < names.count; i++) {
        const char *name = names.items[i]->d_name;
        struct stat st;

        if (depth == FILES_DEPTH_MAX || s->offer_count == FILES_COUNT_MAX)
            rc = ERR_TOO_LARGE;
        else if ((size_t)snprintf(s->path + len, room, "%s%s", len > 0 ? "/" : "", name) >= room)
            rc = -ENAMETOOLONG;
        else if (fstatat(fd, name, &st, AT_SYMLINK_NOFOLLOW) < 0)
            rc = err_errno();
        else if (!S_ISCHR(st.st_mode) && !S_ISBLK(st.st_mode) && !S_ISSOCK(st.st_mode))
            rc = offer(s, fd, name, &st);
        if (rc == 0 && S_ISDIR(st.st_mode))
            rc = list(s, fd, name, depth + 1);
    }
    files_names_free(&names);
    fd_close(fd);
    return rc;
}

static int send_piece(struct sender *s)
{
    uint32_t number = s->wanted[s->sent_count];
    const char *path = (const char *)s->paths.ptr + s->offers[number].path_at;
    uint8_t piece[PIECE_LEN];
    ssize_t len;

    if (s->fd < 0)
        s->fd = file_open_in_root(s->files.root_fd, path, O_RDONLY | O_NOFOLLOW, 0);
    len = s->fd < 0 ? -1 : read(s->fd, piece, sizeof(piece));
    if (len < 0)
        return errmsg_system(&s->files.why, err_errno(), "%.400s", path);
    files_put(&s->files, PACKET_DATA, number, slice_of(piece, (size_t)len));
    s->files.data_len += (size_t)len;
    if (len == 0) {
        fd_close(s->fd);
        s->fd = -1;
        s->sent_count++;
    }
    return buf_error(&s->files.out);
}

static int produce(struct files *f)
{
    struct sender *s = (struct sender *)f;
    int rc = 0;

    if (!s->is_listed) {
        rc = list(s, f->root_fd, ".", 0);
        if (rc < 0)
            return errmsg_system(&f->why, rc, "cannot list the files at /%.400s", s->path);
        files_put(f, PACKET_ENTRY, 0, slice_of("", 0));
        s->is_listed = true;
    }
    while (rc == 0 && s->sent_count < s->wanted_count && f->out.len < STEP_LEN)
        rc = send_piece(s);
    f->has_more = s->sent_count < s->wanted_count;
    return rc;
}

static int take(struct files *f, const Bk__Packet *p)
{
    struct sender *s = (struct sender *)f;

    if (p->kind == PACKET_END) {
        files_put(f, PACKET_END, 0, slice_of("", 0));
        f->is_complete = true;
        return 0;
    }
    if (p->kind != PACKET_WANT || p->number >= s->offer_count || !s->offers[p->number].has_data)
        return ERR_MALFORMED;
    if (ARRAY_RESERVE(s->wanted, s->wanted_cap, s->wanted_count + 1) < 0)
        return -ENOMEM;
    s->offers[p->number].has_data = false;
    s->wanted[s->wanted_count++] = p->number;
    return 0;
}

static void deinit(struct files *f)
{
    struct sender *s = (struct sender *)f;

    fd_close(s->fd);
    buf_deinit(&s->paths);
    free(s->offers);
    free(s->wanted);
}

struct files *files_sender(int root_fd)
{
    struct sender *s = calloc(1, sizeof(*s));

    if (s == NULL)
        return NULL;
    s->files = (struct files){
        .take = take, .produce = produce, .deinit = deinit, .root_fd = root_fd, .has_more = true
    };
    buf_init(&s->files.out, FILES_LIST_MAX);
    buf_init(&s->paths, FILES_LIST_MAX);
    s->fd = -1;
    return &s->files;
}
