/* A change is an operation in the container's queue. A thread writes the changed record; only then
 * does the loop change the record in memory. */
#include "runtime/change.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "runtime/container/container.h"
#include "runtime/spec/names.h"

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
        return fault_set(&op->fault, ERR_INVALID,
                         "Invalid container name (%.150s): must be letters, digits and _.-, and "
                         "begin with a letter or digit",
                         r->wanted);
    if (omap_get(&c->rt->by_name, slice_of_str(r->wanted)) == c)
        return fault_set(&op->fault, ERR_INVALID,
                         "Renaming a container with the same name as its current name");
    rc = container_check_name_free(c->rt, r->wanted, &op->fault);
    if (rc < 0)
        return rc;
    r->name = strdup(r->wanted);
    if (r->name != NULL && omap_set(&c->rt->by_name, slice_of_str(r->name), c) == 0)
        return 0;
    free(r->name);
    return fault_system(&op->fault, -ENOMEM, "container %s", c->record.spec.id);
}

static int run_rename(struct op *op)
{
    struct container_record record = op->container->record; /* borrows */

    record.spec.name = CONTAINER_OF(op, struct rename, op)->name;
    return record_write(op->container->state_dir.text, &record, &op->fault);
}

static void finish_rename(struct op *op)
{
    struct rename *r = CONTAINER_OF(op, struct rename, op);
    struct container *c = op->container;
    char *unused = op->err == 0 ? c->record.spec.name : r->name;

    if (op->err == 0)
        c->record.spec.name = r->name;
    if (unused != NULL)
        (void)omap_remove(&c->rt->by_name, slice_of_str(unused));
    free(unused);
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
