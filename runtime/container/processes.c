/* The processes of a container, as the host's ps shows them. */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/sys/process.h"
#include "base/text/parse.h"
#include "runtime/container/job.h"

#define TABLE_BYTES_MAX (4 * MIB) /* of all processes of the host */
#define ARGUMENTS_MAX   32
#define TIMEOUT_MS      10000

struct listing {
    struct job job;
    char cgroup_path[384];
    char *arguments;
    struct buf table; /* the result */
    void (*done)(void *owner, int err, const char *message, const char *table);
    void *owner;
};

struct pids {
    pid_t *items;
    size_t count;
    int rc;
};

static void add_pid(void *arg, pid_t pid)
{
    struct pids *p = arg;
    pid_t *items = p->rc == 0 ? realloc(p->items, (p->count + 1) * sizeof(*items)) : NULL;

    if (items == NULL) {
        p->rc = -ENOMEM;
        return;
    }
    p->items = items;
    items[p->count++] = pid;
}

static bool has_pid(const struct pids *p, long pid)
{
    for (size_t i = 0; i < p->count; i++)
        if (p->items[i] == pid)
            return true;
    return false;
}

/* The start of word `n` of a line, or the end of the line. */
static const char *word_at(const char *line, size_t n)
{
    line += strspn(line, " \t");
    for (; n > 0 && *line != '\0'; n--) {
        line += strcspn(line, " \t");
        line += strspn(line, " \t");
    }
    return line;
}

static size_t pid_column(const char *heading)
{
    size_t column = 0;
    const char *word = word_at(heading, 0);

    while (*word != '\0' &&
           (strncmp(word, "PID", 3) != 0 || (word[3] != '\0' && !isspace(word[3]))))
        word = word_at(heading, ++column);
    return *word == '\0' ? SIZE_MAX : column;
}

/* The heading and the lines of these processes. */
static int select_lines(struct listing *l, char *all, const struct pids *pids)
{
    char *save = NULL, *line = strtok_r(all, "\n", &save);
    size_t column = line == NULL ? SIZE_MAX : pid_column(line);
    int rc;

    if (column == SIZE_MAX)
        return errmsg_set(&l->job.errmsg, ERR_INVALID,
                          "ps %s: its output has no column PID; add it, or omit the options",
                          l->arguments);
    rc = buf_append_str(&l->table, line);
    while (rc == 0 && (line = strtok_r(NULL, "\n", &save)) != NULL)
        if (has_pid(pids, leading_int(word_at(line, column))))
            rc = buf_printf(&l->table, "\n%s", line);
    if (rc == 0)
        rc = buf_append_byte(&l->table, '\0');
    return rc < 0 ? errmsg_system(&l->job.errmsg, rc, "ps") : 0;
}

static int run_ps(struct listing *l, struct buf *all)
{
    const char *argv[ARGUMENTS_MAX + 2] = { "ps" };
    char *words = strdup(l->arguments), *save = NULL;
    size_t count = 1;
    int status = 0, rc;

    if (words == NULL)
        return errmsg_system(&l->job.errmsg, -ENOMEM, "ps");
    for (char *word = strtok_r(words, " \t", &save); word != NULL;
         word = strtok_r(NULL, " \t", &save)) {
        if (count > ARGUMENTS_MAX) {
            free(words);
            return errmsg_set(&l->job.errmsg, ERR_INVALID, "ps takes at most %d arguments",
                              ARGUMENTS_MAX);
        }
        argv[count++] = word;
    }
    rc = process_run(argv, NULL, -1, TIMEOUT_MS, all, &status);
    free(words);
    if (rc == 0)
        rc = buf_append_byte(all, '\0');
    if (rc == -ENOENT)
        return errmsg_set(&l->job.errmsg, ERR_UNSUPPORTED,
                          "this host has no ps; install it (package procps)");
    if (rc < 0)
        return errmsg_system(&l->job.errmsg, rc, "ps %s", l->arguments);
    if (status != 0)
        return errmsg_set(&l->job.errmsg, ERR_INVALID, "ps %s: %.300s", l->arguments,
                          (const char *)all->ptr);
    return 0;
}

static int run(struct job *job)
{
    struct listing *l = CONTAINER_OF(job, struct listing, job);
    struct pids pids = { 0 };
    struct buf all;
    int rc;

    buf_init(&all, TABLE_BYTES_MAX);
    rc = run_ps(l, &all); /* first: its own lines are none of the container's */
    if (rc == 0) {
        cgroup_each_process(&job->rt->cgroup, l->cgroup_path, add_pid, &pids);
        rc = pids.rc < 0 ? errmsg_system(&job->errmsg, pids.rc, "ps")
                         : select_lines(l, (char *)all.ptr, &pids);
    }
    free(pids.items);
    buf_deinit(&all);
    return rc;
}

static void report(struct job *job)
{
    struct listing *l = CONTAINER_OF(job, struct listing, job);

    l->done(l->owner, job->err, job_message(job),
            job->err == 0 ? (const char *)l->table.ptr : NULL);
    buf_deinit(&l->table);
    free(l->arguments);
    free(l);
}

void runtime_container_processes(struct runtime *rt, const char *id, const char *arguments,
                                 void (*done)(void *owner, int err, const char *message,
                                              const char *table),
                                 void *owner)
{
    struct listing *l = job_new(rt, sizeof(*l), run, report);
    const struct container *c = runtime_find_id(rt, id);

    l->done = done;
    l->owner = owner;
    buf_init(&l->table, TABLE_BYTES_MAX);
    l->arguments = strdup(arguments);
    if (l->arguments == NULL)
        l->job.err = errmsg_system(&l->job.errmsg, -ENOMEM, "ps");
    else if (c == NULL)
        l->job.err = errmsg_set(&l->job.errmsg, ERR_NOT_FOUND, "No such container: %.80s", id);
    else if (c->info.pid == 0)
        l->job.err = errmsg_set(&l->job.errmsg, ERR_CONFLICT, "container %s is not running", id);
    else
        memcpy(l->cgroup_path, c->cgroup_path, sizeof(l->cgroup_path)); /* the same size */
    job_start(&l->job, POOL_QUICK);
}
