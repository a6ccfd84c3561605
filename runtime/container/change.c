/* A change is an operation in the container's queue. A thread writes the changed record; only then
 * does the loop change the record in memory. */
#include "runtime/change.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "runtime/container/container.h"
#include "runtime/container/launch.h"
#include "runtime/host/throttle.h"
#include "runtime/spec/names.h"
#include "runtime/spec/resources.h"

/* --- Rename. Meanwhile the container has both names, so that no other one can take either. */

struct rename {
    struct op op;
    char wanted[CONTAINER_NAME_LEN_MAX + 2]; /* one that is too long stays too long */
    char *name;                              /* owned from begin to finish */
};

static int begin_rename(struct op *op)
{
    struct rename *r = CONTAINER_OF(op, struct rename, op);
    struct container *c = op->container;
    int rc;

    if (!name_is_valid(r->wanted))
        return errmsg_set(&op->errmsg, ERR_INVALID,
                          "Invalid container name (%.150s): must be letters, digits and _.-, and "
                          "begin with a letter or digit",
                          r->wanted);
    if (omap_get(&c->rt->by_name, slice_of_str(r->wanted)) == c)
        return errmsg_set(&op->errmsg, ERR_INVALID,
                          "Renaming a container with the same name as its current name");
    rc = container_check_name_free(c->rt, r->wanted, &op->errmsg);
    if (rc < 0)
        return rc;
    r->name = strdup(r->wanted);
    if (r->name != NULL && omap_set(&c->rt->by_name, slice_of_str(r->name), c) == 0)
        return 0;
    free(r->name);
    return errmsg_system(&op->errmsg, -ENOMEM, "container %s", c->record.spec.id);
}

static int run_rename(struct op *op)
{
    struct container_record record = op->container->record; /* borrows */

    record.spec.name = CONTAINER_OF(op, struct rename, op)->name;
    return record_write(op->container->state_dir.text, &record, &op->errmsg);
}

static void finish_rename(struct op *op)
{
    struct rename *r = CONTAINER_OF(op, struct rename, op);
    struct container *c = op->container;
    char *unused = op->err == 0 ? c->record.spec.name : r->name;

    if (op->err == 0)
        c->record.spec.name = r->name;
    if (!str_is_empty(unused))
        (void)omap_remove(&c->rt->by_name, slice_of_str(unused));
    str_clear(&unused);
}

void runtime_container_rename(struct runtime *rt, const char *id, const char *name,
                              runtime_done done, void *owner)
{
    static const struct op_steps steps = { begin_rename, run_rename, finish_rename };
    struct rename *r = calloc(1, sizeof(*r));

    CHECK(r != NULL); /* the promise of `done` needs it */
    r->op = (struct op){ .steps = &steps, .done = done, .owner = owner };
    (void)snprintf(r->wanted, sizeof(r->wanted), "%s", name);
    container_enqueue_steps(rt, id, &r->op);
}

/* --- The network */

struct move {
    struct op op;
    struct container_spec with; /* owned */
    runtime_done done;
    void *owner;
};

static void assign_network(const struct container_spec *from, struct container_spec *to)
{
    to->netns_path = from->netns_path;
    to->hostname = from->hostname;
    to->dns_servers = from->dns_servers;
}

static int run_move(struct op *op)
{
    struct container_record record = op->container->record; /* borrows */

    assign_network(&CONTAINER_OF(op, struct move, op)->with, &record.spec);
    if (fields_validate(&container_spec_type, &record.spec, &op->errmsg) < 0)
        return ERR_INVALID;
    return record_write(op->container->state_dir.text, &record, &op->errmsg);
}

static void finish_move(struct op *op)
{
    struct move *m = CONTAINER_OF(op, struct move, op);
    const struct container_spec old = op->container->record.spec;

    if (op->err < 0)
        return;
    assign_network(&m->with, &op->container->record.spec);
    assign_network(&old, &m->with);
}

static void report_move(void *owner, int err, const char *message)
{
    struct move *m = owner;

    fields_deinit(&container_spec_type, &m->with);
    m->done(m->owner, err, message);
}

static int no_step(UNUSED struct op *op)
{
    return 0;
}

void runtime_container_set_network(struct runtime *rt, const struct container_spec *spec,
                                   runtime_done done, void *owner)
{
    static const struct op_steps steps = { no_step, run_move, finish_move };
    struct move *m = calloc(1, sizeof(*m));

    if (m == NULL || fields_copy(&container_spec_type, spec, &m->with) < 0) {
        free(m);
        runtime_fail_later(rt, done, owner, -ENOMEM, &(struct errmsg){ "out of memory" });
        return;
    }
    m->op = (struct op){ .steps = &steps, .done = report_move, .owner = m };
    m->done = done;
    m->owner = owner;
    container_enqueue_steps(rt, spec->id, &m->op);
}

/* --- Waiting for its turn */

static void no_finish(UNUSED struct op *op)
{
}

void runtime_container_settle(struct runtime *rt, const char *id, runtime_done done, void *owner)
{
    static const struct op_steps steps = { no_step, no_step, no_finish };
    struct op *op = malloc(sizeof(*op));

    if (op == NULL) {
        runtime_fail_later(rt, done, owner, -ENOMEM, &(struct errmsg){ "out of memory" });
        return;
    }
    *op = (struct op){ .steps = &steps, .done = done, .owner = owner };
    container_enqueue_steps(rt, id, op);
}

bool runtime_container_is_starting(struct runtime *rt, const char *id)
{
    const struct container *c = runtime_find_id(rt, id);
    struct list *head = c == NULL ? NULL : list_first(&c->ops);

    return head != NULL && c->busy && CONTAINER_OF(head, struct op, link)->kind == OP_START;
}

/* --- Limits */

#define RESOURCES_JSON_MAX (64 * KIB)

struct update {
    struct op op;
    struct container_limits change, limits;
    char *request; /* NULL: it stays */
    runtime_done done;
    void *owner;
};

static int begin_update(struct op *op)
{
    struct update *u = CONTAINER_OF(op, struct update, op);
    struct container_limits merged =
        resources_merge(&op->container->record.spec.limits, &u->change);

    if (fields_copy(&container_limits_type, &merged, &u->limits) < 0)
        return errmsg_system(&op->errmsg, -ENOMEM, "limits");
    return resources_check(&u->limits, &op->errmsg);
}

/* crun 1.8 cannot remove these two limits: it writes -1 as an unsigned number. So they are removed
 * here, and taken out of `from`. */
static int lift_for_crun(const struct container *c, struct container_limits *from,
                         const struct container_limits *to)
{
    int rc = 0;

    if (resources_have_quota(from) && !resources_have_quota(to))
        rc = cgroup_lift_quota(&c->rt->cgroup, c->cgroup_path);
    if (rc == 0 && from->pids > 0 && to->pids == 0)
        rc = cgroup_lift_pids(&c->rt->cgroup, c->cgroup_path);
    from->nano_cpus = from->cpu_quota_us = from->pids = 0;
    return rc;
}

static int apply_limits(const struct container *c, const struct container_limits *from,
                        const struct container_limits *to, struct errmsg *f)
{
    struct path file = path_of("%s/resources.json", c->run_dir.text);
    struct container_limits before = *from;
    struct spec_input in;
    struct buf text;
    int rc;

    if (c->next.phase != PHASE_RUNNING)
        return 0;
    rc = c->rt->oci.is_crun ? lift_for_crun(c, &before, to) : 0;
    if (rc < 0)
        return errmsg_system(f, rc, "cannot remove a limit");
    launch_throttle(c, from, to);
    launch_spec_input(c, &in);
    buf_init(&text, RESOURCES_JSON_MAX);
    rc = spec_update_json(&in, &before, to, &text, f);
    if (rc == 0) {
        rc = file_write(file.text, buf_slice(&text), 0600);
        rc = rc < 0 ? errmsg_system(f, rc, "%s", file.text)
                    : oci_update(&c->rt->oci, c->record.spec.id, file.text, f);
    }
    buf_deinit(&text);
    return rc;
}

static int run_update(struct op *op)
{
    const struct update *u = CONTAINER_OF(op, struct update, op);
    const struct container *c = op->container;
    struct container_record record = c->record; /* borrows */
    struct errmsg ignored;
    int rc = cgroup_check_cpusets(&u->limits, &op->errmsg);

    if (rc < 0)
        return rc;
    record.spec.limits = u->limits;
    if (u->request != NULL)
        record.spec.request = u->request;
    rc = apply_limits(c, &c->record.spec.limits, &u->limits, &op->errmsg);
    if (rc == 0 || container_has_exited(c)) /* then they are for its next start */
        rc = record_write(c->state_dir.text, &record, &op->errmsg);
    if (rc < 0) /* some of them may be in force */
        IGNORE(apply_limits(c, &u->limits, &c->record.spec.limits, &ignored));
    return rc;
}

static void finish_update(struct op *op)
{
    struct update *u = CONTAINER_OF(op, struct update, op);
    struct container_limits old = op->container->record.spec.limits;

    if (op->err < 0)
        return;
    op->container->record.spec.limits = u->limits;
    u->limits = old;
    if (u->request != NULL) {
        str_clear(&op->container->record.spec.request);
        op->container->record.spec.request = u->request;
        u->request = NULL;
    }
}

static void report_update(void *owner, int err, const char *message)
{
    struct update *u = owner;

    fields_deinit(&container_limits_type, &u->change);
    fields_deinit(&container_limits_type, &u->limits);
    str_clear(&u->request);
    u->done(u->owner, err, message);
}

void runtime_container_update(struct runtime *rt, const char *id,
                              const struct container_limits *change, const char *request,
                              runtime_done done, void *owner)
{
    static const struct op_steps steps = { begin_update, run_update, finish_update };
    struct update *u = calloc(1, sizeof(*u));

    if (u == NULL || (request != NULL && str_set(&u->request, request) < 0) ||
        fields_copy(&container_limits_type, change, &u->change) < 0) {
        if (u != NULL)
            str_clear(&u->request);
        free(u);
        runtime_fail_later(rt, done, owner, -ENOMEM, &(struct errmsg){ "out of memory" });
        return;
    }
    u->op = (struct op){ .steps = &steps, .done = report_update, .owner = u };
    u->done = done;
    u->owner = owner;
    container_enqueue_steps(rt, id, &u->op);
}

int runtime_check_throttles(const struct runtime *rt, const struct container_limits *limits,
                            struct errmsg *why)
{
    return throttle_check(&rt->cgroup, limits, why);
}
