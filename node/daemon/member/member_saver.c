/* node/daemon/member/member_saver.c - Saves the file "member", this node's certificate and the root
 * CA keys. All three can change at any time in a running cluster. A background thread writes them,
 * because the event loop must keep answering other nodes even if the disk stalls.
 *
 * One save runs at a time, from a copy of the state. Requests that arrive meanwhile are combined
 * into the next save.
 *
 * Invariant: a background save never overwrites a file with older contents. To ensure that, code
 * that writes these files directly on the event loop must first call saver_finish(). */
#include "base/check.h"
#include "base/err.h"
#include "base/log.h"
#include "node/daemon/member/member_impl.h"

/* Writes the files of the current save, unless they have been written already. The background
 * thread normally does this, but saver_finish() may get here first from the event loop. */
static void write_once(struct member *m)
{
    struct saver *s = &m->saver;
    char dir[DAEMON_PATH_MAX + 64];

    uv_mutex_lock(&s->mutex);
    if (!s->is_written && s->err == 0)
        s->err = member_write_file(m, &s->file);
    if (!s->is_written && s->err == 0 && s->running == SAVE_WITH_IDENTITY)
        s->err = identity_save_membership(member_dir(m, "node", dir), &s->identity);
    s->is_written = true;
    uv_mutex_unlock(&s->mutex);
}

static void write_on_worker(uv_work_t *work)
{
    write_once(CONTAINER_OF(work, struct member, saver.work));
}

static void on_written(uv_work_t *work, int status);

static void start(struct member *m)
{
    struct saver *s = &m->saver;

    s->running = s->due;
    s->due = SAVE_NOTHING;
    s->is_written = false;
    s->identity = (struct identity){ .is_member = m->identity.is_member,
                                     .cert = m->identity.cert,
                                     .trust = m->identity.trust };
    s->err = fields_copy(&member_file_type, &m->file, &s->file);
    CHECK(uv_mutex_init(&s->mutex) == 0);
    CHECK(uv_queue_work(m->cfg.loop, &s->work, write_on_worker, on_written) == 0);
}

static void on_written(uv_work_t *work, UNUSED int status)
{
    struct member *m = CONTAINER_OF(work, struct member, saver.work);
    struct saver *s = &m->saver;
    const enum save_scope saved = s->running;
    void (*then)(struct member * m) = s->then;

    uv_mutex_destroy(&s->mutex);
    fields_deinit(&member_file_type, &s->file);
    s->running = SAVE_NOTHING;
    if (s->err < 0)
        log_warn("member", "cannot save this node's record of the cluster: %s", err_text(s->err));
    /* If another save was requested meanwhile, run it before the callbacks. The certificate may
     * have changed again, and must be on disk before it is used. */
    if (s->due != SAVE_NOTHING) {
        s->due = MAX(s->due, saved);
        start(m);
        return;
    }
    s->then = NULL;
    if (saved == SAVE_WITH_IDENTITY && !m->is_closing)
        cert_on_saved(m, s->err);
    if (then != NULL)
        then(m);
}

void saver_request(struct member *m, enum save_scope scope)
{
    m->saver.due = MAX(m->saver.due, scope);
    if (!saver_is_busy(m))
        start(m);
}

bool saver_is_busy(const struct member *m)
{
    return m->saver.running != SAVE_NOTHING;
}

void saver_then(struct member *m, void (*then)(struct member *m))
{
    CHECK(saver_is_busy(m) && m->saver.then == NULL);
    m->saver.then = then;
}

void saver_finish(struct member *m)
{
    if (saver_is_busy(m))
        write_once(m);
}
