/* Validates and starts a clone: a deploy whose services and data are those of another stack at a
 * past time. Name conflicts, missing secrets and invalid specs are reported here, before anything
 * is copied. data.c then copies the volumes. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/unconst.h"
#include "node/manager/admission/impl.h"
#include "node/manager/plan/nodes.h"
#include "node/manager/policy/data_versions.h"
#include "node/manager/policy/removed.h"
#include "node/manager/stacks/impl.h"
#include "node/manager/storage/rewind/pins.h"
#include "node/shared/object/answers.h"
#include "node/shared/object/stack_clone.h"
#include "node/shared/object/volume_mirror.h"

struct cloning {
    struct admit *a;
    struct stack_clone names;
    wall_ns time;
    struct stack_content original, clone; /* both are owned */
    struct rewind_request copied;         /* the points; owned */
    struct stack_part_list created;       /* owned */
    struct clone_answer *answer;
};

/* Checks that a clone or restore may use the stack name `name`. A stack left by a failed clone or
 * restore may be replaced, so that the user can try again. That exception ends once a user has
 * repaired the stack's services. */
int check_stack_is_new(struct admit *a, const char *name)
{
    const struct stack *st = stack_named(a->store, name);
    bool is_partial = false;

    if (st != NULL && stack_is_deploying(st))
        return refuse(a, ERR_CONFLICT,
                      "stack %s exists and is being deployed. To wait for that deploy to "
                      "finish, run `shoal operation wait deploy:%s`",
                      name, name);
    if (st != NULL && st->good == 0 &&
        !str_is_empty(str_or(stack_last(st)->clone_of, stack_last(st)->backup_of)) &&
        stack_is_partial(a->store, st, a->wall, &is_partial) < 0)
        return -ENOMEM;
    return is_partial || !stack_has_services(a->store, name)
               ? 0
               : refuse(a, ERR_CONFLICT,
                        "stack %s exists; remove it and its volumes, or choose another name", name);
}

static int choose_networks(struct cloning *k)
{
    for (size_t i = 0; i < k->clone.parts.count; i++) {
        const char *name = k->clone.parts.items[i].name;
        const struct object *n = store_find_name(k->a->store, OBJECT_NETWORK, name);
        int rc = check_name(k->a, "network", name);

        if (rc == 0 && n != NULL && !is_of_stack(part_labels(OBJECT_NETWORK, n), k->names.to))
            rc = refuse(k->a, ERR_CONFLICT,
                        "network %s exists; remove it, or choose another name for the clone", name);
        if (rc == 0)
            rc = parts_add(&k->created, OBJECT_NETWORK, name);
        if (rc < 0 || (rc = str_list_append(&k->answer->networks, name)) < 0)
            return rc;
    }
    return 0;
}

/* --- Secrets and configs */

/* Recreates a deleted secret or config for the clone, under the name `name`. `kept` is the store's
 * saved copy of the deleted object. The new object belongs to the clone, so removing the clone
 * removes it too. An object left by an earlier attempt at this clone is reused. */
static int copy_data(struct cloning *k, unsigned kind, const struct object *kept, char *name)
{
    const struct object *left = store_find_name(k->a->store, kind, name);
    struct str_map_item label = { unconst(STACK_LABEL), unconst(k->names.to) };
    struct secret_spec secret; /* `secret` and `config` borrow their contents */
    struct config_spec config;
    struct id id;

    if (parts_have(&k->created, kind, name))
        return 0;
    if (parts_add(&k->created, kind, name) < 0)
        return -ENOMEM;
    if (left != NULL && strcmp(data_stack(kind, left), k->names.to) == 0)
        return 0;
    if (kind == OBJECT_SECRET) {
        secret = object_secret(kept)->spec;
        secret.name = name;
        secret.labels = (struct str_map){ &label, 1 };
        return admit_data_create(k->a, kind, &secret, &id);
    }
    config = object_config(kept)->spec;
    config.name = name;
    config.labels = (struct str_map){ &label, 1 };
    return admit_data_create(k->a, kind, &config, &id);
}

/* Chooses the secret or config that the clone uses for `*name`. Normally the clone shares the
 * existing object of that name.
 *
 * The source stack may have had an object A of that name, which was deleted but is still saved in
 * the store. The clone gets a copy of A, and `*name` is set to the copy's name, in two cases:
 *   - No object has the name now.
 *   - An object B has the name, but was created after k->time, the time of the cloned data. B is
 *     avoided because a later password, for example, might not open the cloned database. */
static int choose_data(struct cloning *k, const char *service, unsigned kind, char **name)
{
    const struct object *live = store_find_name(k->a->store, kind, *name),
                        *kept = removed_find_name(k->a->store, kind, *name);
    struct clone_name copy = stack_clone_name(&k->names, *name);
    int rc;

    if (kept != NULL && strcmp(data_stack(kind, kept), k->names.from) == 0 &&
        (live == NULL || live->created_at > k->time)) {
        rc = copy_data(k, kind, kept, copy.text);
        return rc < 0 ? rc : str_set(name, copy.text);
    }
    return live != NULL ? 0
                        : refuse(k->a, ERR_INVALID,
                                 "%s %.64s not found, but the cloned service %s needs it. Create "
                                 "it again, or choose another time with --at",
                                 object_kind_text(kind), *name, service);
}

static int choose_all_data(struct cloning *k)
{
    struct data_reference ref;
    int rc = 0;

    for (size_t i = 0; i < k->clone.services.count; i++) {
        const struct service_spec *spec = k->clone.services.items[i].spec;

        for (unsigned kind = OBJECT_SECRET; kind <= OBJECT_CONFIG; kind++)
            for (size_t n = 0; rc == 0 && data_reference_at(&spec->task, kind, n, &ref); n++)
                rc = choose_data(k, spec->name, kind, ref.name);
    }
    return rc;
}

/* --- Volumes */

static bool has_failed_before(const struct store *s, const char *stack)
{
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_VOLUME, struct volume, v)
        if (clone_has_left(s, v, stack))
            return true;
    return false;
}

/* Warns that the data of the source volume `v` cannot be cloned. The clone will mount a volume
 * called `name` in its place, which should start empty.
 *
 * Fails if `name` exists already, because the clone would then start with unrelated data. To allow
 * retries, a volume left by a failed attempt at this clone is accepted. */
static int add_uncopied(const struct cloning *k, const struct volume *v, const char *name,
                        const char *reason)
{
    const struct volume *taken = object_volume(store_find_name(k->a->store, OBJECT_VOLUME, name));
    struct errmsg text;

    if (taken != NULL &&
        (strcmp(taken->stack, k->names.to) != 0 || !has_failed_before(k->a->store, k->names.to)))
        return refuse(k->a, ERR_CONFLICT,
                      "volume %s exists; remove it with `shoal volume rm`, or choose another name "
                      "for the clone",
                      name);
    errmsg_set(&text, 0, "volume %s %s, so its clone %s", v->name, reason,
               taken == NULL ? "starts empty"
                             : "gets no data from it, and may still contain data from an earlier, "
                               "failed `shoal stack clone`");
    return str_list_append(&k->answer->warnings, text.text);
}

static int add_volume(struct cloning *k, const struct volume *v)
{
    const struct clone_name name = stack_clone_name(&k->names, v->name);
    const struct volume *taken =
        object_volume(store_find_name(k->a->store, OBJECT_VOLUME, name.text));
    struct rewind_target *point;
    int rc;

    if (!volume_is_mirrored(v) || !points_are_kept(&v->mirror->points))
        return add_uncopied(k, v, name.text, "keeps no points");
    if (v->created_at > k->time)
        return add_uncopied(k, v, name.text, "did not exist then");
    if (str_map_get(&k->answer->volumes, name.text) != NULL)
        return refuse(k->a, ERR_INVALID,
                      "volumes %s and %s would get the same name in the clone; rename one", v->name,
                      str_map_get(&k->answer->volumes, name.text));
    rc = taken != NULL && clone_has_left(k->a->store, taken, k->names.to)
             ? 0
             : admit_volume_name(k->a, name.text);
    if (rc < 0)
        return rc;
    if ((point = LIST_ADD(&k->copied.targets)) == NULL || str_set(&point->volume, v->name) < 0)
        return -ENOMEM;
    point->time = k->time;
    return str_map_set(&k->answer->volumes, name.text, v->name);
}

static int choose_volumes(struct cloning *k)
{
    struct store_iter it;
    int rc = 0;

    STORE_EACH (&it, k->a->store, OBJECT_VOLUME, struct volume, v)
        if (rc == 0 && content_has_used(&k->original, v))
            rc = add_volume(k, v);
    if (rc == 0 && k->copied.targets.count == 0)
        return refuse(k->a, ERR_CONFLICT,
                      "no volume of stack %s has a point at that time; choose a later time. If the "
                      "stack does not save points yet, deploy it with `x-shoal: "
                      "{survive: true}`",
                      k->names.from);
    return rc;
}

/* --- The request */

static int read_services(struct cloning *k)
{
    struct clone_answer *answer = k->answer;
    int rc = past_read(k->a->store, k->names.from, k->time, &k->original, &answer->warnings);

    if (rc == 0 && k->original.services.count == 0)
        return refuse(k->a, ERR_NOT_FOUND, "stack %s not found; `shoal stack ls` lists the stacks",
                      k->names.from);
    if (rc == 0)
        rc = stack_clone_content(&k->names, &k->original, &k->clone, &answer->warnings, k->a->err);
    for (size_t i = 0; rc == 0 && i < k->clone.services.count; i++)
        rc = str_list_append(&answer->services, k->clone.services.items[i].name);
    return rc;
}

/* Begins the clone's deploy. The clone is kept even if its services fail, because the user may only
 * want to read old data, for example from its database. */
static int begin(const struct cloning *k, char *token)
{
    const struct stack *st = stack_named(k->a->store, k->names.to);
    const struct stack_request r = {
        .services = k->clone.services,
        .parts = k->clone.parts,
        .created = k->created,
        .settings = { .prunes = true, .keeps_failure = true, .timeout = TIMEOUT_DEFAULT_NS },
        .sequence = st == NULL ? 0 : st->sequence,
        .token = token,
    };
    const struct clone_source source = { .stack = k->names.from,
                                         .points = k->copied.targets,
                                         .has_egress = k->names.keeps_egress };
    const int rc = request_begin(k->a, k->names.to, &r, &source, &k->answer->revision);

    return rc < 0 ? rc : rehearse(k->a, k->names.to, &r);
}

int admit_stack_clone(struct admit *a, const char *name, const struct clone_request *r,
                      struct clone_answer *out)
{
    const struct stack *stored = stack_named(a->store, name);
    const struct stack_revision *repeated = request_find_token(stored, r->token);
    struct cloning k = { .a = a,
                         .names = { r->from, name, r->keeps_egress, r->keeps_schedules },
                         .time = r->time,
                         .answer = out };
    int rc;

    *out = (struct clone_answer){ .revision = repeated == NULL ? 0 : repeated->number };
    /* A retry of a request that has already begun the clone has nothing to change. Write the stack
     * back unchanged, because a transaction must not be empty. */
    if (repeated != NULL)
        return history_write(a, stored, stored);
    rc = check_stack_name(a, name);
    if (rc == 0)
        rc = check_stack_is_new(a, name);
    if (rc == 0)
        rc = read_services(&k);
    if (rc == 0)
        rc = choose_volumes(&k);
    if (rc == 0)
        rc = choose_networks(&k);
    if (rc == 0)
        rc = choose_all_data(&k);
    if (rc == 0)
        rc = begin(&k, r->token);
    fields_deinit(&stack_content_type, &k.original);
    fields_deinit(&stack_content_type, &k.clone);
    fields_deinit(&rewind_request_type, &k.copied);
    parts_clear(&k.created);
    free(k.created.items);
    return rc;
}
