/* node/daemon/api/buildkit/files_archive.c - Sends an archive to a client, which answers only by ending the call. */
#include <stdlib.h>
#include <unistd.h>

#include "base/err.h"
#include "node/daemon/api/buildkit/files.h"

#define PIECE_LEN (32 * KIB)
#define STEP_LEN  (512 * KIB)

/* The last message is empty. */
static int produce(struct files *f)
{
    while (f->has_more && f->out.len < STEP_LEN && buf_error(&f->out) == 0) {
        Bk__Bytes message = BK__BYTES__INIT;
        uint8_t piece[PIECE_LEN];
        ssize_t len = pread(f->root_fd, piece, sizeof(piece), (off_t)f->data_len);

        if (len < 0)
            return errmsg_system(&f->why, err_errno(), "cannot read the archive");
        message.data = message_bytes(slice_of(piece, (size_t)len));
        message_frame(&f->out, &message);
        f->data_len += (size_t)len;
        f->has_more = len > 0;
        f->is_complete = len == 0;
    }
    return buf_error(&f->out);
}

static int take(UNUSED struct files *f, UNUSED const Bk__Packet *p)
{
    return ERR_MALFORMED;
}

static void deinit(UNUSED struct files *f)
{
}

struct files *files_archive_sender(int fd)
{
    struct files *f = malloc(sizeof(*f));

    if (f == NULL)
        return NULL;
    *f = (struct files){
        .take = take, .produce = produce, .deinit = deinit, .root_fd = fd, .has_more = true
    };
    buf_init(&f->out, 2 * STEP_LEN);
    return f;
}
