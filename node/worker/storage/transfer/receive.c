/* Receives the copy of a volume: answers the requests of its holder. */
#include <errno.h>
#include <unistd.h>

#include "base/err.h"
#include "base/log.h"
#include "node/worker/storage/copier_impl.h"
#include "node/worker/storage/replication/mirror.h"
#include "node/worker/storage/staging.h"
#include "node/worker/storage/transfer/rsync.h"

int run_check(struct background_job *bg)
{
    struct copy *c = copy_of(bg);
    int rc = staging_describe(c->dir.text, NULL, &(struct errmsg){ "" });

    c->lacks_copy = rc == 0 || rc == ERR_NOT_FOUND;
    return 0;
}

int run_prepare(struct background_job *bg)
{
    struct copy *c = copy_of(bg);
    const char *refusal = deletion_refusal(&(struct deletion){ .cause = DELETION_COMMANDED,
                                                               .own = staging_epoch(c->dir.text),
                                                               .other = c->report.command.epoch });
    int rc;

    c->lacks_copy = refusal != NULL;
    if (refusal != NULL)
        return errmsg_set(&bg->errmsg, ERR_CONFLICT, "this node's copy is kept: %s", refusal);
    /* If a user has removed the volume, its data must be kept for a day. So even when told to
     * discard the disk image, only stop serving it. copier.c later saves its files as another
     * volume. They are not saved here, because the managers could cancel this job halfway. */
    if (c->report.command.discards && mirror_is_removed(c))
        return mirror_release(c);
    if (c->report.command.discards)
        return mirror_discard(c) < 0 ? -EIO : staging_discard(c->dir.text, &bg->errmsg);
    rc = rsync_check(&bg->errmsg);
    if (rc == 0)
        rc = staging_prepare(c->dir.text, 0, NULL, &bg->errmsg);
    if (rc == 0)
        rc = staging_set_epoch(c->dir.text, c->report.command.epoch, &bg->errmsg);
    return rc < 0 ? rc : staging_set_name(c->dir.text, c->report.command.volume, &bg->errmsg);
}

static int run_files(struct background_job *bg)
{
    const struct copy *c = copy_of(bg);
    int rc = staging_prepare(c->dir.text, c->room, &c->copier->cfg.min_free, &bg->errmsg);

    if (rc == 0)
        rc = rsync_receive(bg, c->dir.text, c->socket, &c->copier->cfg.min_free);
    if (rc == -ENOSPC)
        staging_drop_partial(c->dir.text);
    return rc;
}

/* The stream is closed only after the job has ended, so that the sender's next request does not
 * find the copy busy. */
static void on_files_done(struct background_job *bg, int err)
{
    struct copy *c = copy_of(bg);

    if (err < 0 && !bg->is_cancelled)
        log_warn("volumes", "copy of volume %s: %s", c->report.command.volume, bg->errmsg.text);
    close(c->socket);
    (void)relay_close(c->relay, err == -EIO ? 0 : MIN(err, 0)); /* rsync has told the sender */
    copy_ended(c);
}

static int serve_files(struct copy *c, const struct peer_call *call)
{
    int rc = relay_accept(c->copier->cfg.loop, call->stream, &c->relay, &c->socket);

    if (rc < 0)
        return rc;
    c->room = ((const struct volume_files *)call->request)->room;
    rc = copy_start(c, run_files, on_files_done);
    if (rc < 0) {
        close(c->socket);
        (void)relay_close(c->relay, rc);
    }
    return 0;
}

static int run_sync(struct background_job *bg)
{
    return staging_sync(copy_of(bg)->dir.text, &copy_of(bg)->sync, &bg->errmsg);
}

static void on_sync_done(struct background_job *bg, UNUSED int err)
{
    struct copy *c = copy_of(bg);

    fields_deinit(&volume_sync_type, &c->sync);
    peer_reply(c->reply, 0, &(struct peer_text){ bg->errmsg.text });
    copy_ended(c);
}

static int serve_sync(struct copy *c, const struct peer_call *call)
{
    int rc = fields_copy(&volume_sync_type, call->request, &c->sync);

    c->reply = call->reply;
    if (rc == 0)
        rc = copy_start(c, run_sync, on_sync_done);
    if (rc < 0)
        fields_deinit(&volume_sync_type, &c->sync);
    return rc;
}

int copier_serve(const struct peer_call *call)
{
    const struct volume_files *files = call->reply == NULL ? call->request : NULL;
    const struct volume_sync *sync = call->request;
    struct copy *c =
        copier_find(call->server->copier, files != NULL ? &files->copy_id : &sync->copy_id);

    if (call->kind == PEER_MIRROR)
        return mirror_accept_relay(call);
    if (c == NULL || !c->is_wanted || c->wanted.action != COPY_RECEIVE ||
        !id_equal(&c->wanted.peer, call->from))
        return ERR_FORBIDDEN;
    if (c->is_busy)
        return ERR_IN_USE;
    return files != NULL ? serve_files(c, call) : serve_sync(c, call);
}
