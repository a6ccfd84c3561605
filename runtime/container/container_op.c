/* The calls of runtime.h that change a container. They check their arguments and queue an operation
 * for container_queue.c. */
#include <errno.h>
#include <signal.h>
#include <stdlib.h>

#include "base/attr.h"
#include "base/err.h"
#include "base/slice.h"
#include "runtime/container/container.h"
#include "runtime/container/launch.h"

static void fail(struct runtime *rt, runtime_done done, void *owner, int err, const char *id)
{
    struct errmsg f;

    if (err == ERR_NOT_FOUND)
        errmsg_set(&f, err, "No such container: %.80s", id);
    else
        errmsg_system(&f, err, "container %.80s", id);
    runtime_fail_later(rt, done, owner, err, &f);
}

/* The container and a new operation; NULL: `done` will report why. */
static struct op *new_op(struct runtime *rt, const char *id, enum container_op kind,
                         runtime_done done, void *owner, struct container **out)
{
    struct op *op;

    *out = runtime_find_id(rt, id);
    if (*out == NULL || !rt->is_ready || atomic_load(&rt->closing)) {
        fail(rt, done, owner, atomic_load(&rt->closing) ? ERR_CLOSED : ERR_NOT_FOUND, id);
        return NULL;
    }
    op = calloc(1, sizeof(*op));
    if (op == NULL) {
        fail(rt, done, owner, -ENOMEM, id);
        return NULL;
    }
    op->kind = kind;
    op->done = done;
    op->owner = owner;
    return op;
}

void container_enqueue_steps(struct runtime *rt, const char *id, struct op *op)
{
    struct container *c = runtime_find_id(rt, id);

    op->kind = OP_STEPS;
    if (!rt->is_ready || atomic_load(&rt->closing)) {
        op->err = errmsg_set(&op->errmsg, ERR_CLOSED, "the runtime is not open");
    } else if (c == NULL) {
        op->err = errmsg_set(&op->errmsg, ERR_NOT_FOUND, "No such container: %.80s", id);
    } else {
        container_enqueue(c, op);
        return;
    }
    op->later.run = container_finish_op;
    runtime_later(rt, &op->later);
}

int container_check_name_free(const struct runtime *rt, const char *name, struct errmsg *f)
{
    const struct container *holder = omap_get(&rt->by_name, slice_of_str(name));

    if (holder == NULL)
        return 0;
    return errmsg_set(f, ERR_EXISTS,
                      "Conflict. The container name \"/%s\" is already in use by container "
                      "\"%s\". You have to remove (or rename) that container to be able to reuse "
                      "that name.",
                      name, holder->record.spec.id);
}

static int check_new(struct runtime *rt, const struct container_spec *spec, struct errmsg *f)
{
    const char *name = str_or_empty(spec->name);
    struct errmsg error;
    int rc;

    if (atomic_load(&rt->closing) || !rt->is_ready)
        return errmsg_set(f, ERR_CLOSED, "container: the runtime is not open");
    rc = container_spec_validate(spec, &error);
    if (rc < 0)
        return errmsg_set(f, rc, "%s", error.text);
    if (runtime_find_id(rt, spec->id) != NULL)
        return errmsg_set(f, ERR_EXISTS, "container %s already exists", spec->id);
    rc = container_check_name_free(rt, name, f);
    if (rc < 0)
        return rc;
    if (rt->container_count >= CONTAINER_COUNT_MAX)
        return errmsg_set(f, ERR_FULL,
                          "container %s: this node has %d containers already; remove some",
                          spec->id, CONTAINER_COUNT_MAX);
    if (spec->init && rt->init_path[0] == '\0')
        return errmsg_set(f, ERR_UNSUPPORTED,
                          "Init: no init program on this host; install tini or catatonit");
    return 0;
}

void runtime_container_create(struct runtime *rt, const struct container_spec *spec,
                              runtime_done done, void *owner)
{
    static const struct str_map no_volumes;
    struct container *c = NULL;
    struct errmsg f = { "" };
    struct op *op = calloc(1, sizeof(*op));
    int rc = op == NULL ? -ENOMEM : container_new(rt, &c);

    if (rc < 0)
        goto fail;
    rc = fields_copy(&container_spec_type, spec, &c->record.spec);
    if (rc < 0)
        goto fail;
    rc = container_spec_normalize(&c->record.spec);
    if (rc < 0)
        goto fail;
    rc = check_new(rt, &c->record.spec, &f);
    if (rc < 0)
        goto fail;
    if (rt->logs_json && !spec->log_none && str_is_empty(spec->log_driver))
        c->record.spec.log_json = true;
    container_set_paths(c, spec->id);
    c->state.phase = PHASE_CREATED;
    c->record.created = clock_wall_exact();
    rc = container_list(c); /* now, so that a second one with that name is refused */
    if (rc < 0)
        goto fail;
    container_refresh(c);
    c->info.volumes = &no_volumes; /* until the thread has filled the record's */
    atomic_store(&c->is_resolving_image, true);
    op->kind = OP_CREATE;
    op->done = done;
    op->owner = owner;
    container_enqueue(c, op);
    return;
fail:
    if (f.text[0] == '\0')
        errmsg_system(&f, rc, "container %.64s", str_or_empty(spec->id));
    if (c != NULL)
        container_release(c);
    free(op);
    runtime_fail_later(rt, done, owner, rc, &f);
}

void runtime_container_start(struct runtime *rt, const char *id, runtime_done done, void *owner)
{
    struct container *c;
    struct op *op = new_op(rt, id, OP_START, done, owner, &c);

    if (op != NULL)
        container_enqueue(c, op);
}

int runtime_container_set_hosts(struct runtime *rt, const char *id, struct slice lines)
{
    struct container *c = runtime_find_id(rt, id);
    struct list *head;
    int rc;

    if (c == NULL)
        return ERR_NOT_FOUND;
    head = list_first(&c->ops);
    if (head != NULL && CONTAINER_OF(head, struct op, link)->kind == OP_START)
        return ERR_CONFLICT;
    if (slice_equal(bytes_slice(&c->more_hosts), lines))
        return 0;
    rc = c->info.pid == 0 ? 0 : bundle_update_hosts(c, lines);
    return rc < 0 ? rc : bytes_set(&c->more_hosts, lines);
}

static void enqueue_stop(struct container *c, struct op *op, int signal, uint64_t grace_ns)
{
    op->signal = signal > 0 ? signal : c->info.stop_signal;
    op->grace_ns = grace_ns != UINT64_MAX ? grace_ns : spec_stop_grace_ns(&c->record.spec);
    container_enqueue(c, op);
}

void runtime_container_stop(struct runtime *rt, const char *id, int signal, uint64_t grace_ns,
                            runtime_done done, void *owner)
{
    struct container *c;
    struct op *op = new_op(rt, id, OP_STOP, done, owner, &c);

    if (op != NULL)
        enqueue_stop(c, op, signal, grace_ns);
}

void runtime_container_stop_to_restart(struct runtime *rt, const char *id, int signal,
                                       uint64_t grace_ns, runtime_done done, void *owner)
{
    struct container *c;
    struct op *op = new_op(rt, id, OP_STOP, done, owner, &c);

    if (op == NULL)
        return;
    op->to_restart = true;
    enqueue_stop(c, op, signal, grace_ns);
}

void runtime_container_pause(struct runtime *rt, const char *id, runtime_done done, void *owner)
{
    struct container *c;
    struct op *op = new_op(rt, id, OP_PAUSE, done, owner, &c);

    if (op != NULL)
        container_enqueue(c, op);
}

void runtime_container_pause_briefly(struct runtime *rt, const char *id, runtime_done done,
                                     void *owner)
{
    struct container *c;
    struct op *op = new_op(rt, id, OP_PAUSE, done, owner, &c);

    if (op == NULL)
        return;
    op->is_brief = true;
    container_enqueue(c, op);
}

void runtime_container_unpause(struct runtime *rt, const char *id, runtime_done done, void *owner)
{
    struct container *c;
    struct op *op = new_op(rt, id, OP_UNPAUSE, done, owner, &c);

    if (op != NULL)
        container_enqueue(c, op);
}

bool container_is_stopping(const struct container *c)
{
    struct list *head = list_first(&c->ops);

    return c->busy && head != NULL && CONTAINER_OF(head, struct op, link)->kind == OP_STOP;
}

/* The removal that follows reports what has gone wrong. */
static void on_killed_to_remove(UNUSED void *owner, UNUSED int err, UNUSED const char *message)
{
}

void runtime_container_remove(struct runtime *rt, const char *id, enum container_remove how,
                              runtime_done done, void *owner)
{
    struct container *c;
    struct op *op = new_op(rt, id, OP_REMOVE, done, owner, &c);

    if (op == NULL)
        return;
    op->how = how;
    if (how >= REMOVE_FORCE || !container_is_running(c)) {
        atomic_store(&c->removing, true);
        c->info.is_removing = true;
    }
    /* A stop in progress need not wait for its grace period any more. */
    if (how >= REMOVE_FORCE && container_is_running(c) && container_is_stopping(c) &&
        !container_is_paused(c))
        container_force(c);
    if (how >= REMOVE_FORCE && container_is_paused(c)) /* this thaws it too */
        runtime_container_kill(rt, id, SIGKILL, on_killed_to_remove, NULL);
    container_enqueue(c, op);
}

void runtime_container_kill(struct runtime *rt, const char *id, int signal, runtime_done done,
                            void *owner)
{
    struct container *c;
    struct op *op = new_op(rt, id, OP_UNPAUSE, done, owner, &c);

    if (op == NULL)
        return;
    op->container = c;
    if (!container_is_running(c) || c->init_fd < 0)
        op->err = errmsg_set(&op->errmsg, ERR_CONFLICT, "container %s is not running", id);
    else
        op->err = container_signal(c, signal);
    if (op->err == -ESRCH)
        op->err = errmsg_set(&op->errmsg, ERR_CONFLICT, "container %s is not running", id);
    else if (op->err < 0 && op->errmsg.text[0] == '\0')
        errmsg_system(&op->errmsg, op->err, "container %s: signal %d", id, signal);
    if (op->err == 0 && signal == SIGKILL)
        container_kill_if_fenced(c);
    if (op->err == 0 && signal == c->info.stop_signal)
        attach_before_stop(c);
    if (op->err == 0 && signal == SIGKILL &&
        container_is_paused(c)) { /* frozen, it could not die */
        container_enqueue(c, op);
        return;
    }
    op->later.run = container_finish_op;
    runtime_later(rt, &op->later);
}

void runtime_container_wait(struct runtime *rt, const char *id, runtime_done done, void *owner)
{
    struct container *c = runtime_find_id(rt, id);
    struct waiter *w = c == NULL ? NULL : calloc(1, sizeof(*w));

    if (w == NULL) {
        fail(rt, done, owner, c == NULL ? ERR_NOT_FOUND : -ENOMEM, id);
        return;
    }
    w->done = done;
    w->owner = owner;
    list_init(&w->link);
    list_push_back(&c->waiters, &w->link);
    if (!container_is_running(c) && !c->collecting && list_is_empty(&c->ops))
        container_wake_waiters(c);
}
