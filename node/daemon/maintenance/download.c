/* node/daemon/maintenance/download.c - Fetches a release file for an upgrade from the manager that has it,
 * and serves such files to other nodes.
 *
 * A file travels in pieces, one request each, so a source that is away for a moment costs nothing:
 * the leader's next command continues where it has stopped. It is stored only if it has the
 * command's digest. */
#include <stdlib.h>

#include "base/check.h"
#include "base/err.h"
#include "node/daemon/maintenance/impl.h"
#include "node/daemon/maintenance/package_cache/package_cache.h"
#include "node/shared/release/release.h"

/* --- Fetching */

static void ask_piece(struct upgrade_agent *m);

void download_deinit(struct download *d)
{
    fields_deinit(&maintenance_command_type, &d->command);
    buf_deinit(&d->bytes);
}

static void on_worked(uv_work_t *work, UNUSED int status)
{
    struct upgrade_agent *m = work->data;
    struct download *d = &m->download;
    bool has_fetched = d->bytes.len > 0;

    d->is_busy = false;
    buf_deinit(&d->bytes);
    if (d->err == 0 || has_fetched)
        d->outcome = d->err == 0 ? COMMAND_DONE : COMMAND_FAILED;
    else
        ask_piece(m);
    upgrade_agent_release(m);
}

static void look(uv_work_t *work)
{
    struct upgrade_agent *m = work->data;

    m->download.err = package_cache_verify(m->state_dir, m->download.command.file);
}

static void store(uv_work_t *work)
{
    struct upgrade_agent *m = work->data;
    struct download *d = &m->download;

    d->err = package_cache_put(m->state_dir, d->command.file, buf_slice(&d->bytes), &d->why);
}

static void start_work(struct upgrade_agent *m, uv_work_cb what)
{
    m->download.is_busy = true;
    m->download.work.data = m;
    m->holds++;
    CHECK(uv_queue_work(m->timer.loop, &m->download.work, what, on_worked) == 0);
}

static void note_error(struct download *d, int err)
{
    (void)errmsg_system(&d->why, err,
                        "the node cannot fetch %s from the manager to which the file was uploaded",
                        d->command.file->name);
    if (err == ERR_NOT_FOUND || err == ERR_TOO_LARGE)
        d->outcome = COMMAND_FAILED;
}

static void on_piece(void *owner, UNUSED const struct id *node, int err, void *answer)
{
    const struct piece_answer *piece = answer;
    struct upgrade_agent *m = owner;
    struct download *d = &m->download;

    d->is_busy = false;
    if (err == 0)
        err = buf_append_slice(&d->bytes, bytes_slice(&piece->bytes));
    if (err == 0 && d->bytes.len == 0)
        err = ERR_NOT_FOUND; /* an empty file */
    if (err < 0)
        note_error(d, err);
    else if (piece->bytes.len > 0)
        ask_piece(m);
    else
        start_work(m, store);
    upgrade_agent_release(m);
}

static void ask_piece(struct upgrade_agent *m)
{
    struct download *d = &m->download;
    struct links *links = m->member == NULL ? NULL : member_links(m->member);
    const struct piece_request request = { .name = d->command.file->name, .offset = d->bytes.len };
    int rc = links == NULL
                 ? ERR_CLOSED
                 : peer_ask(links, &d->command.source, PEER_PIECE, &request, on_piece, m, NULL);

    if (rc < 0) {
        note_error(d, rc);
        return;
    }
    d->is_busy = true;
    m->holds++;
}

enum command_outcome download_advance(struct upgrade_agent *m,
                                      const struct maintenance_command *command, struct errmsg *why)
{
    struct download *d = &m->download;

    if (m->machine.declines_upgrades)
        return machine_decline(MAINTENANCE_UPGRADE, why);
    if (d->is_busy)
        return COMMAND_PENDING;
    if (!id_equal(&d->command.run, &command->run)) {
        download_deinit(d);
        *d = (struct download){ 0 };
        buf_init(&d->bytes, RELEASE_FILE_MAX);
        if (fields_copy(&maintenance_command_type, command, &d->command) == 0)
            start_work(m, look);
        return COMMAND_PENDING;
    }
    *why = d->why;
    if (d->outcome == COMMAND_PENDING)
        ask_piece(m);
    return d->outcome;
}

/* --- Serving */

struct reading {
    uv_work_t work;
    struct upgrade_agent *owner;
    struct peer_reply *reply;
    struct piece_request request;
    struct piece_answer piece;
    int err;
};

static void read_piece(uv_work_t *work)
{
    struct reading *r = CONTAINER_OF(work, struct reading, work);

    r->err = package_cache_read(r->owner->state_dir, r->request.name, r->request.offset,
                                FILE_PIECE_MAX, &r->piece.bytes);
}

static void on_read(uv_work_t *work, UNUSED int status)
{
    struct reading *r = CONTAINER_OF(work, struct reading, work);

    peer_reply(r->reply, r->err, &r->piece);
    fields_deinit(&piece_request_type, &r->request);
    fields_deinit(&piece_answer_type, &r->piece);
    upgrade_agent_release(r->owner);
    free(r);
}

int pieces_serve(void *upgrade_agent, const struct peer_call *call)
{
    struct upgrade_agent *m = upgrade_agent;
    struct reading *r = calloc(1, sizeof(*r));

    if (r == NULL || fields_copy(&piece_request_type, call->request, &r->request) < 0) {
        free(r);
        return -ENOMEM;
    }
    r->owner = m;
    r->reply = call->reply;
    m->holds++;
    CHECK(uv_queue_work(m->timer.loop, &r->work, read_piece, on_read) == 0);
    return 0;
}
