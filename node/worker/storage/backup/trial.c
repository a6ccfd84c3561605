/* Runs a service's container on the backups that the jobs of a trial have fetched, until it is healthy.
 * The container is named after the job, by which the next daemon finds it after a crash. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "base/time/time_text.h"
#include "node/shared/translate/translate_trial.h"
#include "node/worker/agent/login.h"
#include "node/worker/peer/images/images.h"
#include "node/worker/storage/set.h"
#include "runtime/copy/walk.h"

#define POLL_US    100000
#define LAST_LINES 4
#define WAITS      1

/* A fetch cannot be cancelled, so it may outlast the trial. Whichever ends later frees this. */
struct fetch {
    int result; /* or WAITS */
    bool is_abandoned;
    struct errmsg why;
};

struct trial {
    struct copy *c;
    struct container_spec spec;
    struct fetch *fetch;
    mono_ns deadline;
    char output[360]; /* the end of it */
};

static struct runtime *runtime_of(struct background_job *bg)
{
    return copy_of(bg)->copier->cfg.runtime;
}

static struct path name_of(const struct copy *c)
{
    return path_of("shoal-trial-%s", c->id.text);
}

/* --- On the loop */

static void translate(struct background_job *bg, void *trial)
{
    struct trial *t = trial;
    const struct copier_config *cfg = &t->c->copier->cfg;
    const struct translate_input in = { .context = { .node_id = &cfg->node_id,
                                                     .node = cfg->description },
                                        .find = cfg->find_data,
                                        .owner = cfg->ctx };
    uint8_t random[ID_RANDOM_LEN];
    struct id id;
    int rc;

    randombytes_buf(random, sizeof(random));
    id = id_from_random(random);
    rc = translate_trial(t->c->report.command.backup, &id, &in, &t->spec, &bg->errmsg);
    background_job_return(bg, rc < 0 ? rc : str_set(&t->spec.name, name_of(t->c).text));
}

static void on_fetched(void *fetch, int err, const char *message)
{
    struct fetch *f = fetch;

    f->result = errmsg_set(&f->why, err, "%s", str_or_empty(message));
    if (f->is_abandoned)
        free(f);
}

static void begin_fetch(struct background_job *bg, void *trial)
{
    struct trial *t = trial;
    const struct copier_config *cfg = &t->c->copier->cfg;
    const struct secret *s = object_secret(cfg->find_data(
        cfg->ctx, OBJECT_SECRET, t->c->report.command.backup->trial->service_id.text));
    struct image_login login = { 0 };
    int rc =
        s == NULL ? 0 : fields_decode(&image_login_type, bytes_slice(&s->spec.data), &login, NULL);
    const struct registry_auth auth = login_auth(&login);

    if (bg->is_cancelled) /* `images` may be closed */
        rc = -ECANCELED;
    if (rc == 0 && (t->fetch = calloc(1, sizeof(*t->fetch))) == NULL)
        rc = -ENOMEM;
    if (rc == 0) {
        t->fetch->result = WAITS;
        images_fetch(cfg->images, t->spec.image, &auth, NULL, on_fetched, t->fetch);
    }
    fields_deinit(&image_login_type, &login);
    background_job_return(bg, rc);
}

static void look_at_fetch(struct background_job *bg, void *trial)
{
    struct fetch *f = ((struct trial *)trial)->fetch;
    int rc = f->result;

    bg->errmsg = f->why;
    if (rc != WAITS) {
        free(f);
    } else if (bg->is_cancelled) {
        f->is_abandoned = true;
        rc = -ECANCELED;
    }
    background_job_return(bg, rc);
}

static void create(struct background_job *bg, void *spec)
{
    runtime_container_create(runtime_of(bg), spec, background_job_on_done, bg);
}

static void start(struct background_job *bg, void *id)
{
    runtime_container_start(runtime_of(bg), id, background_job_on_done, bg);
}

/* backup_error_outline() knows the beginnings of these texts. */
static int judge(struct trial *t, const struct container_info *info, struct errmsg *why)
{
    char limit[DURATION_TEXT_MAX];

    if (info == NULL)
        return errmsg_set(why, ERR_NOT_FOUND, "its container was removed");
    if (info->was_shut_down) /* the managers repeat it elsewhere */
        return WAITS;
    if (info->state == CONTAINER_EXITED)
        return errmsg_set(why, -ECHILD, "the service exited on the restored data, with code %d",
                          info->exit_code);
    if (info->health == HEALTH_NONE)
        return errmsg_set(
            why, ERR_INVALID,
            "the service has no health check; add one, or set a command for trial restores");
    if (info->health == HEALTH_HEALTHY)
        return 0;
    if (uv_hrtime() < t->deadline)
        return WAITS;
    if (info->health_log_count > 0)
        process_keep_tail(
            t->output, sizeof(t->output),
            slice_of_str(str_or_empty(info->health_log[info->health_log_count - 1].output)));
    duration_format(trial_timeout_of(&t->c->report.command.backup->settings), limit);
    return errmsg_set(why, -ETIMEDOUT, "the check did not pass on the restored data within %s",
                      limit);
}

static void look_at_container(struct background_job *bg, void *trial)
{
    struct trial *t = trial;

    background_job_return(
        bg, bg->is_cancelled
                ? -ECANCELED
                : judge(t, runtime_container_inspect(runtime_of(bg), t->spec.id), &bg->errmsg));
}

static void on_line(void *trial, UNUSED enum stream_source source, UNUSED wall_ns time,
                    struct slice text, UNUSED bool partial)
{
    struct trial *t = trial;

    process_keep_tail(t->output, sizeof(t->output), text);
}

static void on_log_read(void *trial, int err, UNUSED const char *message)
{
    background_job_return(&((struct trial *)trial)->c->job, err);
}

static void read_log(struct background_job *bg, void *trial)
{
    struct trial *t = trial;

    (void)runtime_logs_open(runtime_of(bg), t->spec.id,
                            &(struct logs_options){ .tail = LAST_LINES }, on_line, on_log_read, t);
}

static void remove_container(struct background_job *bg, UNUSED void *arg)
{
    const struct container_info *info =
        runtime_container_inspect(runtime_of(bg), name_of(copy_of(bg)).text);

    if (info == NULL)
        background_job_return(bg, 0);
    else
        runtime_container_remove(runtime_of(bg), info->spec->id, REMOVE_FORCE_VOLUMES,
                                 background_job_on_done, bg);
}

/* --- On the thread */

int trial_clear(struct copy *c)
{
    return copy_is_fetched(c->dir.text) ? background_job_call(&c->job, remove_container, NULL) : 0;
}

static int poll_until_decided(struct trial *t, void (*look)(struct background_job *bg, void *trial))
{
    int rc;

    while ((rc = background_job_call(&t->c->job, look, t)) == WAITS)
        (void)usleep(POLL_US);
    return rc;
}

/* Sets `out` to the path in the fetched data that the mount stands for, or to "" if the trial
 * has no data for the mount. No container has that data yet, so no symbolic link can change
 * after this check. */
static int find_data(struct copy *c, const struct set_members *all, const struct container_mount *m,
                     char out[PATH_MAX])
{
    out[0] = '\0';
    for (size_t i = 0; m->kind == CONTAINER_MOUNT_VOLUME && i < all->ids.count; i++) {
        const struct path dir =
            path_of("%s/%s", c->copier->copies_dir.text, all->ids.items[i].text);
        char root[PATH_MAX];
        struct path inside;

        if (strcmp(all->volumes.items[i], str_or_empty(m->source)) != 0 ||
            !copy_is_fetched(dir.text))
            continue;
        if (realpath(dir.text, root) == NULL ||
            realpath(path_of("%s/data/%s", root, str_or_empty(m->subpath)).text, out) == NULL)
            return errmsg_system(&c->job.errmsg, -errno,
                                 "cannot find the data for %s in the backup", m->target);
        inside = path_of("%s/data/", root);
        if (strncmp(path_of("%s/", out).text, inside.text, strlen(inside.text)) != 0)
            return errmsg_set(&c->job.errmsg, ERR_INVALID,
                              "the subpath %s is a link that leads out of the backup", m->subpath);
    }
    return 0;
}

/* A socket, FIFO or device can be written to although it is mounted read-only. */
static int check_file(void *job, const struct walk_entry *entry)
{
    const struct background_job *bg = job;
    mode_t mode = entry->st.st_mode;

    if (bg->is_cancelled)
        return -ECANCELED;
    if (S_ISDIR(mode))
        return walk_is_kernel_file(entry->fd) ? -EPERM : 0; /* the walk would not look inside */
    return S_ISREG(mode) || S_ISLNK(mode) ? 0 : -EPERM;
}

/* Makes sure that the trial cannot write to the host through a bind mount. Returns false if the
 * mount has to be left out. */
static bool make_harmless(struct copy *c, struct container_mount *m)
{
    int fd, rc;

    if (m->kind != CONTAINER_MOUNT_BIND)
        return true;
    if (!m->read_only || (fd = open(m->source, O_PATH | O_CLOEXEC)) < 0)
        return false;
    m->non_recursive = true; /* mounts below it may stay writable */
    rc = walk_tree(fd, check_file, &c->job, &(struct errmsg){ "" });
    fd_close(fd);
    return rc == 0;
}

/* Without a source, it becomes an anonymous volume. */
static int redirect(struct container_mount *m, const char *source)
{
    struct container_mount before = *m;

    *m = (struct container_mount){ .kind = source[0] == '\0' ? CONTAINER_MOUNT_VOLUME
                                                             : CONTAINER_MOUNT_BIND,
                                   .target = before.target,
                                   .read_only = before.read_only && source[0] != '\0' };
    before.target = NULL;
    fields_deinit(&container_mount_type, &before);
    return str_set(&m->source, source);
}

/* The container must reach none of the application's data. */
static int replace_mounts(struct copy *c, struct container_mount_list *mounts)
{
    struct set_members all = { 0 };
    size_t kept = 0, restored = 0;
    int rc = set_find_all(c, &all);

    for (size_t i = 0; i < mounts->count; i++)
        if (make_harmless(c, &mounts->items[i]))
            mounts->items[kept++] = mounts->items[i];
        else
            fields_deinit(&container_mount_type, &mounts->items[i]);
    mounts->count = kept;
    if (c->job.is_cancelled)
        rc = -ECANCELED;
    for (size_t i = 0; rc == 0 && i < mounts->count; i++) {
        char source[PATH_MAX];

        rc = find_data(c, &all, &mounts->items[i], source);
        if (rc == 0 && mounts->items[i].kind == CONTAINER_MOUNT_VOLUME)
            rc = redirect(&mounts->items[i], source);
        restored += source[0] != '\0';
    }
    fields_deinit(&set_members_type, &all);
    return rc < 0 || restored > 0
               ? rc
               : errmsg_set(
                     &c->job.errmsg, ERR_INVALID,
                     "only a sidecar mounts the volume, and a trial restore runs no sidecars");
}

static int create_with_image(struct trial *t)
{
    struct background_job *bg = &t->c->job;
    int rc = background_job_call(bg, create, &t->spec);

    if (rc != ERR_NOT_FOUND)
        return rc;
    rc = background_job_call(bg, begin_fetch, t);
    if (rc == 0)
        rc = poll_until_decided(t, look_at_fetch);
    return rc < 0 ? rc : background_job_call(bg, create, &t->spec);
}

static int run_container(struct trial *t)
{
    struct background_job *bg = &t->c->job;
    int rc = background_job_call(bg, translate, t);

    if (rc == 0)
        rc = replace_mounts(t->c, &t->spec.mounts);
    if (rc == 0)
        rc = create_with_image(t);
    if (rc == 0)
        rc = background_job_call(bg, start, t->spec.id);
    if (rc < 0)
        return errmsg_prefix(&bg->errmsg, rc, "the service cannot be started");
    t->deadline = uv_hrtime() + (mono_ns)trial_timeout_of(&t->c->report.command.backup->settings);
    rc = poll_until_decided(t, look_at_container);
    if ((rc == -ECHILD || rc == -ETIMEDOUT) && t->output[0] == '\0')
        (void)background_job_call(bg, read_log, t);
    return rc;
}

int trial_run(struct copy *c)
{
    struct trial t = { .c = c };
    struct errmsg why;
    int rc;

    if (c->report.command.backup->is_companion)
        return set_meet(c);
    rc = run_container(&t);
    why = c->job.errmsg;
    IGNORE(trial_clear(c)); /* the sweep repeats it */
    fields_deinit(&container_spec_type, &t.spec);
    return rc == 0 ? set_meet(c)
                   : errmsg_set(&c->job.errmsg, rc, "%.270s%s%s", why.text,
                                t.output[0] == '\0' ? "" : ": ", t.output);
}
