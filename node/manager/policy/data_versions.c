/* Tracks which services and tasks use each version of a secret or config, so that a replaced
 * version can be removed once it is unused. */
#include "node/manager/policy/data_versions.h"

#include <errno.h>
#include <string.h>

#include "node/manager/orchestrator/service.h"

bool data_reference_at(const struct task_spec *spec, unsigned kind, size_t index,
                       struct data_reference *out)
{
    const struct task_container *c = spec->container;

    if (c == NULL || index >= (kind == OBJECT_SECRET ? c->secrets.count : c->configs.count))
        return false;
    if (kind == OBJECT_SECRET)
        *out = (struct data_reference){ &c->secrets.items[index].secret_id,
                                        &c->secrets.items[index].secret_name };
    else
        *out = (struct data_reference){ &c->configs.items[index].config_id,
                                        &c->configs.items[index].config_name };
    return true;
}

bool data_is_used_by(const struct task_spec *spec, unsigned kind, const struct id *id)
{
    struct data_reference ref;

    for (size_t i = 0; data_reference_at(spec, kind, i, &ref); i++)
        if (strcmp(*ref.id, id->text) == 0)
            return true;
    return false;
}

static const struct object *referenced(const struct store *s, unsigned kind,
                                       struct data_reference ref)
{
    struct id id;

    return id_parse(slice_of_str(*ref.id), &id) < 0 ? NULL : store_get(s, kind, &id);
}

/* Returns the name by which users know the secret or config. A replaced version has another name
 * of its own, and stores the users' name in `replaced_by`. */
static const char *name_of(unsigned kind, const struct object *o)
{
    return str_or(rotation_of(kind, o)->replaced_by, object_name(kind, o));
}

/* Returns the version of `name` that the spec `present` uses. After a failed rotation, that is
 * not the newest version. If the spec uses no version, returns the newest, or NULL if there is
 * none. */
static const struct object *version_in_use(const struct store *s, unsigned kind,
                                           const struct task_spec *present, const char *name)
{
    struct data_reference ref;

    for (size_t i = 0; data_reference_at(present, kind, i, &ref); i++) {
        const struct object *o = referenced(s, kind, ref);

        if (o != NULL && strcmp(name_of(kind, o), name) == 0)
            return o;
    }
    return store_find_name(s, kind, name);
}

int data_catch_up(const struct store *s, unsigned kind, const struct task_spec *present,
                  struct task_spec *earlier)
{
    struct data_reference ref;

    for (size_t i = 0; data_reference_at(earlier, kind, i, &ref); i++) {
        const struct object *had = referenced(s, kind, ref);
        const struct object *has;

        if (had == NULL || data_is_used_by(present, kind, &had->id))
            continue;
        has = version_in_use(s, kind, present, name_of(kind, had));
        if (has != NULL && rotation_of(kind, has)->count > rotation_of(kind, had)->count &&
            (str_set(ref.id, has->id.text) < 0 || str_set(ref.name, name_of(kind, has)) < 0))
            return -ENOMEM;
    }
    return 0;
}

/* Services are checked first because that is cheaper: during an update the previous spec needs
 * the version, and the walk over all tasks is skipped. */
bool data_is_needed(struct plan *p, unsigned kind, const struct id *id)
{
    struct store_iter it;

    STORE_EACH_STORED (&it, p->store, OBJECT_SERVICE, struct service, stored) {
        const struct service *s =
            object_service(plan_current(p, OBJECT_SERVICE, service_object(stored)));

        if (s != NULL &&
            (data_is_used_by(&s->spec.task, kind, id) ||
             (s->previous_spec != NULL && data_is_used_by(&s->previous_spec->task, kind, id) &&
              update_is_unfinished(p, s))))
            return true;
    }
    STORE_EACH (&it, p->store, OBJECT_TASK, struct task, t) {
        bool may_run =
            data_is_used_by(&t->spec, kind, id) && !task_state_is_terminal(t->status.state);

        if (may_run &&
            (task_is_live(t) || (t->status.state >= TASK_ASSIGNED && !task_is_dead(p, t))))
            return true;
    }
    return false;
}
