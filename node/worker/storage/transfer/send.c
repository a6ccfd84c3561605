/* Sends a volume from its holder. A round sends the files that changes.h finds, then lets rsync compare the whole tree for
 * what has no contents: directories, links, deletions. */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/clock.h"
#include "node/worker/storage/copier_impl.h"
#include "node/worker/storage/freeze.h"
#include "node/worker/storage/queue.h"
#include "node/worker/storage/set.h"
#include "node/worker/storage/staging.h"
#include "node/worker/storage/transfer/rsync.h"
#include "runtime/volume/retired.h"

#define LIVE_ROUNDS_MAX 5
#define SHORT_ROUND_NS  (500 * NS_PER_MS)

/* --- On the loop */

static void set_progress(struct background_job *bg, void *progress)
{
    copy_of(bg)->report.progress = *(struct copy_progress *)progress;
    background_job_return(bg, 0);
}

static void open_relay(struct background_job *bg, void *request)
{
    struct copy *c = copy_of(bg);
    const struct copier_config *cfg = &c->copier->cfg;

    background_job_return(bg, relay_open(cfg->loop, cfg->links, &c->report.command.peer,
                                         PEER_VOLUME_FILES, request, &c->report.progress.sent,
                                         &c->relay, &c->socket));
}

static void close_relay(struct background_job *bg, UNUSED void *arg)
{
    background_job_return(bg, relay_close(copy_of(bg)->relay, 0));
}

static int explain_peer(struct background_job *bg, int err)
{
    if (err == -ENOSPC)
        return errmsg_set(&bg->errmsg, err,
                          "the target has no space left on its disk; make room "
                          "there, or choose another node");
    return errmsg_set(&bg->errmsg, err, "the connection to the target failed: %s", err_text(err));
}

static void on_synced(void *owner, UNUSED const struct id *node, int err, void *answer)
{
    const struct peer_text *why = answer;
    struct copy *c = owner;

    c->question = NULL;
    if (err < 0)
        err = explain_peer(&c->job, err);
    else if (!str_is_empty(why->text))
        err = errmsg_set(&c->job.errmsg, -EIO, "on the target: %s", why->text);
    background_job_return(&c->job, err);
}

static void ask_sync(struct copy *c, const struct volume_sync *request)
{
    int rc = c->job.is_cancelled ? -ECANCELED
                                 : peer_ask(c->copier->cfg.links, &c->report.command.peer,
                                            PEER_VOLUME_SYNC, request, on_synced, c, &c->question);

    if (rc < 0)
        background_job_return(&c->job, explain_peer(&c->job, rc));
}

static void sync_round(struct background_job *bg, UNUSED void *arg)
{
    ask_sync(copy_of(bg), &(struct volume_sync){ .copy_id = copy_of(bg)->id });
}

struct completion {
    struct copy *c;
    struct set_members set;
};

static void on_inspected(void *owner, int err, const char *message, const struct volume_info *v)
{
    const struct completion *done = owner;
    struct copy *c = done->c;
    struct volume_sync request = { .copy_id = c->id,
                                   .taken_at = c->taken_at,
                                   .set = done->set.ids };

    if (err < 0) {
        background_job_on_done(&c->job, err, message);
        return;
    }
    err = copy_labels(v->labels, &request.labels);
    if (err < 0)
        background_job_return(&c->job, err);
    else
        ask_sync(c, &request);
    str_map_clear(&request.labels);
}

static void note_standalone(void *job, const struct container_info *user)
{
    struct background_job *bg = job;
    const char *volume = copy_of(bg)->report.command.volume;

    if ((user->state == CONTAINER_RUNNING || user->state == CONTAINER_PAUSED) &&
        container_mounts_volume(user, volume) &&
        str_map_get(&user->spec->labels, "com.docker.swarm.task.id") == NULL)
        errmsg_set(&bg->errmsg, ERR_IN_USE, "container %s uses volume %s; stop it first",
                   user->spec->name, volume);
}

/* Fails if a standalone container uses the volume. A move stops only tasks, so the final sync
 * would fail later. */
static void refuse_standalone(struct background_job *bg, UNUSED void *arg)
{
    bg->errmsg.text[0] = '\0';
    runtime_container_list(copy_of(bg)->copier->cfg.runtime, note_standalone, bg);
    background_job_return(bg, bg->errmsg.text[0] == '\0' ? 0 : ERR_IN_USE);
}

static void complete_copy(struct background_job *bg, void *completion)
{
    struct copy *c = copy_of(bg);

    runtime_volume_inspect(c->copier->cfg.runtime, c->report.command.volume, on_inspected,
                           completion);
}

/* --- On the thread */

struct sender {
    struct copy *c;
    struct path dir;
    const char *into; /* the mounted image of a conversion; NULL: the copy's own directory */
    struct copy_progress progress;
    bool has_caught_up; /* the last round found no changed file */
};

/* For a backup or a conversion, the copy stays on this node. */
static bool is_local(const struct sender *s)
{
    return s->into != NULL || s->c->report.command.action == COPY_SAVE;
}

static int copy_files(struct sender *s, const struct rsync_pass *pass, uint64_t room)
{
    struct background_job *bg = &s->c->job;
    const struct disk_limit *min_free = &s->c->copier->cfg.min_free;
    int rc = staging_prepare(s->c->dir.text, room, min_free, &bg->errmsg);

    if (rc == 0)
        rc = rsync_copy(bg, s->dir.text, pass, path_of("%s/data", s->c->dir.text).text, min_free);
    return rc != -ENOSPC
               ? rc
               : errmsg_set(
                     &bg->errmsg, rc,
                     "no space left on its disk for a second copy of the volume; make room there");
}

static int send_to_peer(struct sender *s, const struct rsync_pass *pass, uint64_t room)
{
    struct background_job *bg = &s->c->job;
    int rc = background_job_call(bg, open_relay, &(struct volume_files){ s->c->id, room }), outcome;

    if (rc < 0)
        return explain_peer(bg, rc);
    rc = rsync_send(bg, s->dir.text, pass, s->c->socket);
    close(s->c->socket);
    outcome = background_job_call(bg, close_relay, NULL);
    if (rc == -ENOSPC)
        return explain_peer(bg, rc);
    return outcome < 0 && rc != -ENOENT ? explain_peer(bg, outcome) : rc;
}

static int send_files(struct sender *s, const struct rsync_pass *pass, uint64_t room)
{
    if (s->into != NULL)
        return rsync_copy(&s->c->job, s->dir.text, pass, s->into, NULL);
    return (is_local(s) ? copy_files : send_to_peer)(s, pass, room);
}

/* *is_whole: every file that was found has been sent, or has vanished. */
static int send_changes(struct sender *s, const struct changes *found, FILE *list, bool *is_whole)
{
    const struct rsync_pass contents = { .which = found->is_everything ? RSYNC_ALL : RSYNC_LISTED,
                                         .list_fd = fileno(list),
                                         .has_holes = found->has_holes };
    const struct rsync_pass rest = { .which = RSYNC_DIFFERING, .list_fd = -1, .has_holes = true };
    int first = 0, second;

    if (fseek(list, 0, SEEK_SET) < 0)
        return err_errno();
    if (found->is_everything)
        first = send_files(s, &contents, found->bytes);
    else if (found->count > 0)
        first = send_files(s, &contents, 0);
    *is_whole = first == 0 || first == RSYNC_VANISHED;
    if (first < 0 || found->is_everything)
        return first;
    second = send_files(s, &rest, 0);
    return second != 0 ? second : first;
}

/* On disk, because it has a line for each file. */
static FILE *open_list(const struct sender *s)
{
    int fd = open(s->c->copier->volumes_dir.text, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
    FILE *list = fd < 0 ? tmpfile() : fdopen(fd, "w+");

    if (fd >= 0 && list == NULL)
        close(fd);
    return list;
}

static int send_round(struct sender *s, enum changes_use use)
{
    struct background_job *bg = &s->c->job;
    FILE *list = open_list(s);
    bool is_whole = false;
    struct changes found;
    int rc;

    if (list == NULL)
        return errmsg_system(&bg->errmsg, -errno, "cannot make a list of files");
    rc = changes_find(s->dir.text, &s->c->baseline, use, &bg->is_cancelled, list, &found);
    if (rc < 0)
        errmsg_system(&bg->errmsg, rc, "cannot read %s", s->dir.text);
    s->has_caught_up = !found.is_everything && found.count == 0;
    s->progress.round++;
    s->progress.total = found.bytes;
    bg->bytes_total = found.bytes;
    (void)background_job_call(bg, set_progress, &s->progress);
    if (rc == 0)
        rc = send_changes(s, &found, list, &is_whole);
    (void)fclose(list);
    if (rc >= 0 && use == CHANGES_WITH_BASELINE)
        rc = is_local(s) ? 0 : background_job_call(bg, sync_round, NULL);
    changes_end(&found, &s->c->baseline, rc == 0 && is_whole && use == CHANGES_WITH_BASELINE);
    return rc > 0 ? -EIO : rc;
}

/* Sends rounds while the task runs, until a round has no file to send, is short, or is not much
 * shorter than the round before. The final sync will take about as long as that last round, so
 * its duration is reported as the expected pause. */
static int send_live(struct sender *s)
{
    mono_ns before = MONO_NEVER;
    int rc = 0;

    for (int i = 0; i < LIVE_ROUNDS_MAX && rc == 0; i++) {
        mono_ns began = clock_mono(), took;

        rc = send_round(s, CHANGES_WITH_BASELINE);
        took = clock_mono() - began;
        s->progress.pause = (int64_t)took;
        if (s->has_caught_up || took < SHORT_ROUND_NS || took > before / 4 * 3)
            break;
        before = took;
    }
    s->progress.sent = s->progress.total;
    (void)background_job_call(&s->c->job, set_progress, &s->progress);
    return rc;
}

/* The first copy to another node waits for its turn. The tasks run meanwhile. */
static int send_live_in_turn(struct sender *s)
{
    struct queue_turn turn = { .kind = QUEUE_FIRST_COPY, .since = clock_mono() };
    int rc;

    if (is_local(s) || s->c->baseline.time != 0)
        return send_live(s);
    if ((rc = queue_await(&s->c->job, &turn)) < 0)
        return rc;
    rc = send_live(s);
    queue_leave(&turn);
    return rc;
}

static int send_last(void *sender)
{
    return send_round(sender, CHANGES_ONLY);
}

int send_live_into(struct copy *c, const char *into)
{
    return send_live(&(struct sender){
        .c = c, .dir = copy_data_dir(c, c->report.command.volume), .into = into });
}

int send_last_into(struct copy *c, const char *into)
{
    return send_last(&(struct sender){
        .c = c, .dir = copy_data_dir(c, c->report.command.volume), .into = into });
}

/* Asks the target to complete the copy. The target completes a set only with the set's last
 * copy, so each member waits for all the others before it reports success. */
static int complete(struct copy *c)
{
    struct completion done = { .c = c };
    int rc = copy_is_in_set(c) ? set_find_all(c, &done.set) : 0;

    if (rc == 0)
        rc = background_job_call(&c->job, complete_copy, &done);
    fields_deinit(&set_members_type, &done.set);
    return rc < 0 ? rc : set_meet(c);
}

int copy_refuse_standalone(struct copy *c)
{
    return background_job_call(&c->job, refuse_standalone, NULL);
}

int run_send(struct background_job *bg)
{
    struct copy *c = copy_of(bg);
    const struct copy_command *command = &c->report.command;
    struct sender s = { .c = c, .dir = copy_data_dir(c, command->volume) };
    int rc = command->action == COPY_SEND_LIVE ? copy_refuse_standalone(c) : 0;

    /* A disk that is too full or broken for the mark takes no files either, and its volumes must still move. */
    if (command->action == COPY_SEND_LAST)
        IGNORE(withdrawn_mark_set(s.dir.text, c->id.text));
    else if (rc == 0)
        rc = send_live_in_turn(&s);
    /* This volume may have waited for a larger volume of its set. Send what has changed
     * meanwhile, or those changes would lengthen the freeze. */
    if (rc == 0 && copy_is_in_set(c) && (rc = set_meet(c)) == 0)
        rc = send_live(&s);
    if (rc < 0)
        return rc;
    if (command->action == COPY_SEND_LIVE)
        return copy_refuse_standalone(c);
    rc = set_freeze_during(c, send_last, &s);
    return rc < 0 || is_local(&s) ? rc : complete(c);
}
