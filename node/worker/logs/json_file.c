#include "node/worker/logs/json_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <uv.h>

#include "base/err.h"
#include "base/log.h"
#include "node/worker/logs/message.h"

#define BYTES_DEFAULT (10 * MIB)
#define COUNT_DEFAULT 3
#define BATCH_BYTES   (256 * KIB)

struct json_file {
    struct json_file_config cfg;
    uv_work_t work;
    bool is_working;
    struct buf batch; /* a copy of the queue's first packets, for the thread */
    size_t batch_count;
    int err;
    void (*on_closed)(void *owner); /* set once it closes */
    void *owner;
};

struct path json_file_path(const char *state_dir, const struct container_info *info)
{
    return path_of("%s/containers/%s/%s-json.log", state_dir, info->long_id, info->long_id);
}

/* --- On the thread */

/* Shippers follow a file that is renamed, and miss lines of one that is emptied. */
static int rotate(const struct json_file_config *cfg)
{
    for (uint32_t i = cfg->count_max - 1; i > 1; i--)
        IGNORE(file_rename(path_of("%s.%u", cfg->path.text, i - 1).text,
                           path_of("%s.%u", cfg->path.text, i).text));
    if (cfg->count_max == 1)
        return unlink(cfg->path.text) < 0 ? err_errno() : 0;
    return file_rename(cfg->path.text, path_of("%s.1", cfg->path.text).text);
}

static int append(const struct json_file_config *cfg, struct slice lines)
{
    struct path dir = cfg->path;
    struct stat st;
    int fd, rc = 0;

    *strrchr(dir.text, '/') = '\0';
    if (stat(cfg->path.text, &st) < 0) {
        st.st_size = 0;
        rc = dir_make(dir.text, 0710);
    } else if (st.st_size > 0 && (uint64_t)st.st_size + lines.len > cfg->bytes_max) {
        st.st_size = 0;
        rc = rotate(cfg);
    }
    if (rc < 0)
        return rc;
    fd = open(cfg->path.text, O_WRONLY | O_CREAT | O_APPEND | O_NOFOLLOW | O_CLOEXEC, 0640);
    if (fd < 0)
        return err_errno();
    rc = file_write_all(fd, lines);
    if (rc < 0) /* half a line would spoil the next one too */
        IGNORE(ftruncate(fd, st.st_size));
    fd_close(fd);
    return rc;
}

static void run(uv_work_t *work)
{
    struct json_file *f = CONTAINER_OF(work, struct json_file, work);

    f->err = append(&f->cfg, buf_slice(&f->batch));
}

/* --- On the loop */

static void on_written(uv_work_t *work, UNUSED int status)
{
    struct json_file *f = CONTAINER_OF(work, struct json_file, work);

    if (f->err < 0)
        log_warn_limited(f->cfg.path.text, "logs", "cannot write %s: %s; it will lack lines",
                         f->cfg.path.text, err_text(f->err));
    for (; f->batch_count > 0; f->batch_count--)
        log_queue_pop(f->cfg.queue);
    buf_deinit(&f->batch);
    f->is_working = false;
    if (f->on_closed == NULL || log_queue_first(f->cfg.queue) != NULL) {
        json_file_poke(f);
        return;
    }
    f->on_closed(f->owner);
    free(f);
}

static void start(struct json_file *f)
{
    const uint64_t bytes_max = MIN(BATCH_BYTES, f->cfg.bytes_max);

    buf_init(&f->batch, BATCH_BYTES + LOG_MESSAGE_MAX);
    LIST_EACH (it, &f->cfg.queue->packets) {
        const struct log_packet *p = CONTAINER_OF(it, struct log_packet, link);

        if (f->batch_count > 0 && f->batch.len + p->len > bytes_max)
            break;
        if (buf_append(&f->batch, p->bytes, p->len) < 0)
            f->cfg.queue->dropped++;
        f->batch_count++;
    }
    f->is_working = true;
    (void)uv_queue_work(f->cfg.loop, &f->work, run, on_written); /* fails only without a function */
}

int json_file_open(const struct json_file_config *config, struct json_file **out)
{
    struct json_file *f = calloc(1, sizeof(*f));

    if (f == NULL)
        return -ENOMEM;
    f->cfg = *config;
    f->cfg.bytes_max = config->bytes_max != 0 ? config->bytes_max : BYTES_DEFAULT;
    f->cfg.count_max = config->count_max != 0 ? config->count_max : COUNT_DEFAULT;
    start(f); /* so the file exists also for a container that prints nothing */
    *out = f;
    return 0;
}

void json_file_poke(struct json_file *f)
{
    if (!f->is_working && log_queue_first(f->cfg.queue) != NULL)
        start(f);
}

void json_file_close(struct json_file *f, void (*on_closed)(void *owner), void *owner)
{
    f->on_closed = on_closed;
    f->owner = owner;
    if (!f->is_working)
        start(f); /* also with nothing to write, to call back from the loop */
}

/* --- The files of removed containers */

struct sweep {
    bool (*is_wanted)(void *arg, const char *long_id);
    void *arg;
    const char *dir;
};

static int remove_file(UNUSED void *arg, int dir_fd, const char *name)
{
    (void)unlinkat(dir_fd, name, 0); /* the next sweep tries again */
    return 0;
}

static int sweep_one(void *sweep, int dir_fd, const char *name)
{
    const struct sweep *s = sweep;

    if (strlen(name) != CONTAINER_LONG_ID_LEN || s->is_wanted(s->arg, name))
        return 0;
    IGNORE(dir_each(path_of("%s/%s", s->dir, name).text, remove_file, NULL));
    (void)unlinkat(dir_fd, name, AT_REMOVEDIR);
    return 0;
}

void json_file_sweep(const char *state_dir, bool (*is_wanted)(void *arg, const char *long_id),
                     void *arg)
{
    const struct path dir = path_of("%s/containers", state_dir);

    IGNORE(dir_each(dir.text, sweep_one,
                    &(struct sweep){ is_wanted, arg, dir.text })); /* it may not exist */
}
