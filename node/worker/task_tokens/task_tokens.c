/* Keeps one record for each task with tokens. It has at most one question to the leader in progress. */
#include "node/worker/task_tokens/task_tokens.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "base/check.h"
#include "base/collections/omap_records.h"
#include "base/err.h"
#include "base/log.h"
#include "base/sys/clock.h"
#include "base/sys/file.h"
#include "base/time/backoff.h"
#include "node/shared/object/audience.h"
#include "node/shared/oidc/issuer.h"
#include "node/worker/peer/requests.h"
#include "runtime/host/tree.h"
#include "runtime/runtime.h"

#define ANSWER_WAIT_NS (10 * NS_PER_S)
#define RETRY_MAX_S    30u
#define RENEWALS_MAX   32 /* in progress */
#define FAILURES_QUIET 2u /* in a row; an election is no problem of a service */

struct task_tokens {
    struct task_tokens_config cfg;
    struct path dir;
    struct omap holders; /* id of a task -> struct holder */
};

struct holder {
    struct task_tokens *all;
    struct id task;
    struct peer_stream *question; /* NULL: none */
    mono_ns due_at;               /* of the answer, or else of the next question */
    wall_ns due_by_wall;          /* the same: the other clock stops while a machine is suspended */
    wall_ns usable_until;         /* a container may start with the present files */
    unsigned failures;
    struct errmsg why;     /* of the last one */
    task_tokens_done done; /* NULL: no start waits */
    void *owner;
};

static struct holder *open_holder(struct task_tokens *t, const struct id *task)
{
    struct holder *h = omap_open_record(&t->holders, id_slice(task), sizeof(*h));

    if (h != NULL) {
        h->all = t;
        h->task = *task;
    }
    return h;
}

static const struct task *task_of(const struct holder *h)
{
    return h->all->cfg.find_task(h->all->cfg.ctx, h->task.text);
}

static void set_due(struct holder *h, mono_ns delay)
{
    h->due_at = mono_after(uv_hrtime(), delay);
    h->due_by_wall = clock_wall() + (wall_ns)delay;
}

/* --- Files */

static struct path dir_of(const struct holder *h)
{
    return path_of("%s/%s", h->all->dir.text, h->task.text);
}

/* The mode is set before the rename, whatever the daemon's umask is. */
static int write_token(const char *dir, const char *name, const char *token)
{
    const struct path next = path_of("%s/.next", dir);
    int rc = token == NULL ? ERR_MALFORMED : file_write(next.text, slice_of_str(token), 0600);

    if (rc == 0 && chmod(next.text, 0444) < 0)
        rc = err_errno();
    return rc < 0 ? rc : file_rename(next.text, path_of("%s/%s", dir, name).text);
}

/* Every user of the container may read them; on the host, only root passes the parent directory. */
static int write_tokens(const struct holder *h, const struct str_map *tokens, struct errmsg *why)
{
    const struct task *task = task_of(h);
    const struct path dir = dir_of(h);
    struct audiences all;
    int rc;

    if (task == NULL)
        return errmsg_set(why, ERR_NOT_FOUND, "the task is removed");
    rc = audiences_read(&task->spec, &all, why);
    if (rc < 0)
        return rc;
    rc = dir_make(dir.text, 0700);
    if (rc == 0 && chmod(dir.text, 0755) < 0)
        rc = err_errno();
    for (size_t i = 0; rc == 0 && i < all.count; i++)
        rc = write_token(dir.text, all.items[i].name, str_map_get(tokens, all.items[i].name));
    return rc < 0 ? errmsg_system(why, rc, "cannot write to %s", h->all->dir.text) : 0;
}

/* --- Asking */

static const char *describe_failure(int err)
{
    if (err == ERR_FULL)
        return "too many requests wait for the leading manager";
    return "no manager answers this node; `shoal doctor` there shows why";
}

static void note_failure(struct holder *h, const char *cause)
{
    const struct id leader = h->all->cfg.leader(h->all->cfg.ctx);

    errmsg_set(&h->why, ERR_UNAVAILABLE, "%s for --identity: %.300s",
               h->done != NULL ? "cannot get the token" : ISSUER_CANNOT_RENEW, cause);
    if (h->failures++ == FAILURES_QUIET)
        log_warn("tokens", "task %s: %s", h->task.text, h->why.text);
    set_due(h, id_is_none(&leader) ? NS_PER_S
                                   : backoff_linear(NS_PER_S, RETRY_MAX_S * NS_PER_S, h->failures));
}

static void renew_due(struct task_tokens *t);

static void end_question(struct holder *h, int err, const struct issued_tokens *issued)
{
    task_tokens_done done = h->done;
    struct errmsg why = { "" };

    if (issued == NULL) {
        note_failure(h, describe_failure(err));
    } else if (!str_is_empty(issued->refusal)) {
        note_failure(h, issued->refusal);
    } else if (write_tokens(h, &issued->tokens, &why) < 0) {
        note_failure(h, why.text);
    } else {
        h->failures = 0;
        h->why.text[0] = '\0';
        set_due(h, (mono_ns)issued->lifetime / 2);
        h->usable_until = clock_wall() + MIN(issued->lifetime, ISSUER_LIFETIME_MAX_NS) / 4 * 3;
    }
    h->question = NULL;
    h->done = NULL;
    if (done != NULL)
        done(h->owner, h->failures > 0 ? ERR_UNAVAILABLE : 0, h->why.text);
}

static void on_answer(void *owner, UNUSED const struct id *node, int err, void *answer)
{
    struct holder *h = owner;

    end_question(h, err, answer);
    if (answer != NULL) /* else the leader is busy or gone, or this node has aborted */
        renew_due(h->all);
}

static void ask(struct holder *h)
{
    const struct task_tokens_config *cfg = &h->all->cfg;
    const struct id leader = cfg->leader(cfg->ctx);
    int rc = ERR_UNAVAILABLE;

    set_due(h, ANSWER_WAIT_NS);
    if (!id_is_none(&leader))
        rc = peer_ask(cfg->links, &leader, PEER_TASK_TOKENS,
                      &(struct task_api_request){ .task_id = h->task }, on_answer, h, &h->question);
    if (rc < 0)
        end_question(h, rc, NULL);
}

void task_tokens_fetch(struct task_tokens *t, const struct id *task, task_tokens_done done,
                       void *owner)
{
    struct holder *h = open_holder(t, task);

    if (h == NULL) {
        done(owner, -ENOMEM, err_text(-ENOMEM));
        return;
    }
    CHECK(h->done == NULL);
    if (clock_wall() < h->usable_until) {
        done(owner, 0, "");
        return;
    }
    h->done = done;
    h->owner = owner;
    if (h->question == NULL)
        ask(h);
}

/* --- Renewal */

static bool needs_tokens(const struct holder *h)
{
    const struct container_info *c = runtime_container_inspect(h->all->cfg.runtime, h->task.text);

    return c != NULL && c->finished == 0 && tokens_are_granted(task_of(h), &h->all->cfg.self);
}

/* NULL: none is due, or there is no room. */
static struct holder *next_to_renew(const struct task_tokens *t, mono_ns now)
{
    struct holder *first = NULL;
    size_t asking = 0;

    for (const struct omap_node *n = omap_first(&t->holders); n != NULL; n = omap_next(n)) {
        struct holder *h = omap_value(n);

        if (h->question != NULL)
            asking++;
        else if (h->due_at <= (first == NULL ? now : first->due_at) && needs_tokens(h))
            first = h;
    }
    return asking < RENEWALS_MAX ? first : NULL;
}

static void renew_due(struct task_tokens *t)
{
    const mono_ns now = uv_hrtime();
    struct holder *h;

    while ((h = next_to_renew(t, now)) != NULL)
        ask(h);
}

static void drop_holder(struct holder *h)
{
    if (h->question != NULL)
        peer_stream_abort(h->question, ERR_CLOSED);
    omap_remove(&h->all->holders, id_slice(&h->task));
    free(h);
}

void task_tokens_tick(struct task_tokens *t)
{
    const mono_ns now = uv_hrtime();
    const struct omap_node *next;

    for (const struct omap_node *n = omap_first(&t->holders); n != NULL; n = next) {
        struct holder *h = omap_value(n);
        bool is_due = now >= h->due_at || clock_wall() >= h->due_by_wall;

        next = omap_next(n);
        if (runtime_container_inspect(t->cfg.runtime, h->task.text) == NULL) {
            tree_remove_leftover(dir_of(h).text);
            drop_holder(h);
        } else if (is_due && h->question != NULL) {
            peer_stream_abort(h->question, ERR_TIMEOUT);
        } else if (is_due) {
            h->due_at = MIN(h->due_at, now);
        }
    }
    renew_due(t);
}

static bool is_listed(const struct holder *h, const struct service_problem_list *list, size_t from)
{
    for (size_t i = from; i < list->count; i++)
        if (id_equal(&list->items[i].service_id, &task_of(h)->service_id))
            return true;
    return false;
}

int task_tokens_problems(const struct task_tokens *t, struct service_problem_list *out)
{
    const struct omap_node *n = t == NULL ? NULL : omap_first(&t->holders);
    const size_t from = out->count;

    for (; n != NULL && out->count < SERVICE_PROBLEMS_MAX; n = omap_next(n)) {
        const struct holder *h = omap_value(n);
        struct service_problem *p;

        if (h->failures <= FAILURES_QUIET || !needs_tokens(h) || is_listed(h, out, from))
            continue;
        p = LIST_ADD(out);
        if (p == NULL || str_set(&p->message, h->why.text) < 0)
            return -ENOMEM;
        p->service_id = task_of(h)->service_id;
    }
    return 0;
}

/* --- Opening */

static int adopt(void *arg, UNUSED int dir_fd, const char *name)
{
    struct id task;

    return id_parse(slice_of_str(name), &task) == 0 && open_holder(arg, &task) == NULL ? -ENOMEM
                                                                                       : 0;
}

int task_tokens_open(const struct task_tokens_config *cfg, const char *run_dir,
                     struct task_tokens **out)
{
    struct task_tokens *t = malloc(sizeof(*t));
    int rc;

    if (t == NULL)
        return -ENOMEM;
    t->cfg = *cfg;
    t->dir = path_of("%s/task-tokens", run_dir);
    omap_init(&t->holders);
    rc = dir_each(t->dir.text, adopt, t);
    if (rc < 0 && rc != -ENOENT)
        log_error("tokens", "cannot read %s: %s; running tasks get no new tokens", t->dir.text,
                  err_text(rc));
    *out = t;
    return 0;
}

void task_tokens_free(struct task_tokens *t)
{
    while (t != NULL && omap_first(&t->holders) != NULL)
        drop_holder(omap_value(omap_first(&t->holders)));
    free(t);
}

void task_tokens_delete(const struct task_tokens *t)
{
    tree_remove_leftover(t->dir.text);
}

const char *task_tokens_dir(const struct task_tokens *t)
{
    return t->dir.text;
}
