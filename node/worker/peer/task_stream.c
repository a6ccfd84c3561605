/* node/worker/peer/task_stream.c - Sends a command's input, output and result to another node as
 * frames. */
#include "node/worker/peer/task_stream.h"

/* `rc` is that of filling `frames`, which is freed. */
static bool send_frames(struct peer_stream *s, struct buf *frames, int rc)
{
    bool is_open = rc == 0 && peer_stream_send(s, slice_of("", 0), buf_slice(frames));

    buf_deinit(frames);
    if (rc < 0)
        peer_stream_abort(s, rc);
    return is_open;
}

bool task_stream_send(struct peer_stream *s, enum exec_frame_kind kind, struct slice bytes)
{
    struct buf frames;
    int rc;

    buf_init(&frames, PEER_BACKLOG_MAX);
    do {
        size_t len = MIN(bytes.len, EXEC_FRAME_LEN_MAX);

        rc = exec_frame_put(&frames, kind, slice_of(bytes.ptr, len));
        bytes = slice_of(bytes.ptr + len, bytes.len - len);
    } while (rc == 0 && bytes.len > 0);
    return send_frames(s, &frames, rc);
}

bool task_stream_send_message(struct peer_stream *s, enum exec_frame_kind kind,
                              const struct fields *type, const void *message)
{
    struct buf frame;

    buf_init(&frame, PEER_BACKLOG_MAX);
    return send_frames(s, &frame, exec_frame_put_message(&frame, kind, type, message));
}
