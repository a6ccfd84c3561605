/* Validates and starts the replacement of a running stack's data by a backup. The services stay as
 * they are. The volumes' jobs are one set, so backup_jobs.c stops the tasks only when all data is
 * fetched, and lets none start before all is installed.
 *
 * Invariant: only volumes in which the stack's present services keep data are replaced. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "node/manager/admission/impl.h"
#include "node/manager/claims/claim.h"
#include "node/manager/claims/slot_claims.h"
#include "node/manager/stacks/backup/impl.h"
#include "node/manager/storage/backup/local_copies.h"
#include "node/manager/storage/backup/stack_parts.h"
#include "node/manager/storage/protection/protection.h"
#include "runtime/spec/names.h"

static int warn(struct restore *r, const char *volume, const char *reason)
{
    struct errmsg text;

    errmsg_set(&text, 0, "volume %s %s, and stays as it is", volume, reason);
    return str_list_append(&r->answer->warnings, text.text);
}

/* Returns a node on which the stack has data without a claim in place of the part's, or NULL. */
static const struct node *node_in_use(struct plan *p, const char *stack,
                                      const struct saved_volume *part)
{
    struct local_copies all = { 0 };
    const struct node *found = NULL;
    struct store_iter it;

    STORE_EACH (&it, p->store, OBJECT_SERVICE, struct service, s)
        if (strcmp(stack_of(&s->spec), stack) == 0)
            local_copies_add(p, s, &all);
    for (size_t i = 0; i < all.count; i++)
        if (strcmp(all.items[i].name, str_or(part->copy_of, part->name)) == 0)
            found = all.items[i].node;
    free(all.items);
    return found;
}

static int leave_local(struct admit *a, struct plan *p, struct restore *r,
                       const struct saved_volume *part)
{
    const char *what = str_or(part->folder, str_or(part->path, str_or(part->copy_of, part->name)));
    struct errmsg text;

    if (part->form == SAVED_NOTHING)
        return 0;
    if (!r->request->is_partial && node_in_use(p, r->answer->stack, part) != NULL)
        return refuse(a, ERR_CONFLICT,
                      "the backup has %.300s of node %s, and --replace reaches only volumes that "
                      "have a claim of their own. Add --partial to leave such data as it is, or "
                      "restore everything as a copy with --as",
                      what, str_or_empty(part->node_name));
    errmsg_set(&text, 0, "%s on node %s stays as it is; --as can restore it", what,
               str_or_empty(part->node_name));
    return str_list_append(&r->answer->warnings, text.text);
}

static bool is_used_by(struct plan *p, const char *stack, const struct volume *v)
{
    const struct service *owner = slot_claims_service(p->store, v->name, &(uint64_t){ 0 });
    struct store_iter it;

    if (owner != NULL && !volume_is_folder(v) && strcmp(stack_of(&owner->spec), stack) == 0)
        return v->state != VOLUME_UNBOUND;
    STORE_EACH (&it, p->store, OBJECT_SERVICE, struct service, s)
        if (strcmp(stack_of(&s->spec), stack) == 0 && protection_has_data_in(p, s, v))
            return true;
    return false;
}

/* A volume without a name is replaced where its slot now keeps that path. Without a claim it is empty there. */
static int find_in_slot(struct plan *p, const char *stack, struct saved_volume *part)
{
    struct slot_name service;
    const uint64_t slot = slot_of_name(str_or_empty(part->anonymous), &service);
    const struct service *s = slot == 0 ? NULL : service_named(p->store, service.text);
    struct kept_volume_name name;

    if (s == NULL || !str_is_empty(part->source) || volume_named(p, part->name) != NULL)
        return 0;
    name = kept_volume_name(slot_volume_prefix(service.text, s->id.text, slot, NULL).text,
                            slice_of_str(part->path));
    if (volume_named(p, name.text) == NULL) {
        const struct node *n = node_in_use(p, stack, part);

        part->form = part->files == 0 ? SAVED_NOTHING : part->form;
        if (n == NULL || part->files == 0)
            return 0;
        part->home = n->id;
    }
    return str_set(&part->source, part->name) < 0 ? -ENOMEM : str_set(&part->name, name.text);
}

/* Reduces the manifest's volumes to those that the stack uses, and names all others. */
static int choose_volumes(struct admit *a, struct plan *p, struct restore *r)
{
    struct saved_volume_list *all = &r->manifest->volumes;
    struct store_iter it;
    size_t kept = 0;
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < all->count; i++)
        rc = find_in_slot(p, r->answer->stack, &all->items[i]);
    STORE_EACH (&it, p->store, OBJECT_VOLUME, struct volume, v)
        if (rc == 0 && !saved_volumes_have(all, v->name) && is_used_by(p, r->answer->stack, v))
            rc = warn(r, v->name, "is not in that backup");
    for (size_t i = 0; i < all->count; i++) {
        struct saved_volume *part = &all->items[i];
        const struct volume *v = volume_named(p, part->name),
                            unclaimed = { .name = part->name, .state = VOLUME_UNBOUND };
        /* Only a claim stops a volume's tasks, and says which node's volume is meant. */
        const bool is_local = !id_is_none(&part->stand_in);

        if (!str_is_empty(part->source) ||
            ((v != NULL || !is_local) &&
             is_used_by(p, r->answer->stack, v != NULL ? v : &unclaimed))) {
            all->items[kept++] = *part;
            continue;
        }
        if (rc == 0)
            rc = is_local ? leave_local(a, p, r, part)
                          : warn(r, part->name, "is no longer used by the stack");
        fields_deinit(&saved_volume_type, part);
    }
    all->count = kept;
    return rc;
}

/* Names the jobs in the answer, if each volume is being replaced from this backup. */
static int name_operations(const struct plan *p, struct restore *r)
{
    const struct saved_volume_list *all = &r->manifest->volumes;
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < all->count; i++) {
        const struct volume *v = volume_named(p, all->items[i].name);
        const struct backup_job *job = v == NULL ? NULL : v->backup.job;
        struct errmsg id;

        if (job == NULL || !part_replaces(job) || job->installation.is_cancelled ||
            job->command.part.taken_at != r->manifest->taken_at) {
            str_list_clear(&r->answer->operations);
            break;
        }
        errmsg_set(&id, 0, "restore:%s:%s", v->name, job->id.text);
        rc = str_list_append(&r->answer->operations, id.text);
    }
    return rc;
}

/* Plans the jobs, or with NULL for `settings` checks them. An interrupted client may have begun
 * the same jobs already. */
static int plan_jobs(struct admit *a, struct plan *p, struct restore *r,
                     const struct backup_settings *settings)
{
    const struct stack *st = stack_named(a->store, r->answer->stack);
    int rc;

    str_list_clear(&r->answer->operations);
    if ((rc = name_operations(p, r)) < 0 || restore_has_begun(r))
        return rc;
    if (st != NULL && stack_is_deploying(st))
        return check_stack_is_new(a, st->name); /* refuses, and names the deploy */
    rc = parts_replace(p, &r->manifest->volumes, r->manifest->taken_at, settings,
                       r->request->skips_damaged, a->err);
    return rc < 0 ? rc : name_operations(p, r);
}

/* Returns the stack's backup settings if they lead to the request's repository, or NULL. */
static const struct backup_settings *own_settings(const struct admit *a, const struct restore *r)
{
    const struct stack *st = stack_named(a->store, r->answer->stack);
    struct catalog_request own = { 0 };
    const bool is_same =
        st != NULL && st->backups.settings != NULL &&
        catalog_request_take_keys(a->store, st->backups.settings, &own, &(struct errmsg){ "" }) ==
            0 &&
        strcmp(own.repository, r->request->repository) == 0 &&
        strcmp(str_or_empty(own.host_key), str_or_empty(r->request->host_key)) == 0 &&
        restore_is_same_key(&own.password, &r->request->password) &&
        restore_is_same_key(&own.credentials, &r->request->credentials);

    fields_deinit(&catalog_request_type, &own);
    return is_same ? st->backups.settings : NULL;
}

int restore_begin_replacing(struct admit *a, struct restore *r)
{
    struct plan p;
    int rc = restore_check_gap(a, r);

    r->answer->time = r->manifest->taken_at;
    for (size_t i = 0; rc == 0 && i < r->manifest->omissions.count; i++)
        rc = str_list_append(&r->answer->warnings, r->manifest->omissions.items[i]);
    admit_plan_begin(a, &p);
    if (rc == 0)
        rc = choose_volumes(a, &p, r);
    if (rc == 0 && r->manifest->volumes.count == 0)
        rc = refuse(a, ERR_CONFLICT,
                    "that backup has no volume that stack %s uses; restore it as a copy with --as",
                    r->answer->stack);
    if (rc == 0)
        rc = plan_jobs(a, &p, r, NULL);
    rc = p.err < 0 ? p.err : rc;
    plan_deinit(&p);
    return rc < 0 || own_settings(a, r) != NULL ? rc : restore_add_keys(a, r);
}

int restore_step_replacing(struct admit *a, struct restore *r)
{
    const struct secret_spec_list *secrets = &r->manifest->secrets;
    const struct backup_settings given = restore_settings(r),
                                 *settings = r->password[0] != '\0' ? &given : own_settings(a, r);
    struct plan p;

    if (settings == NULL)
        return refuse(a, ERR_CONFLICT, "the stack's backup settings have just changed; try again");
    for (const struct secret_spec *s = secrets->items; s < secrets->items + secrets->count; s++)
        if ((strcmp(s->name, r->password) == 0 || strcmp(s->name, r->credentials) == 0) &&
            store_find_name(a->store, OBJECT_SECRET, s->name) == NULL)
            return admit_data_create(a, OBJECT_SECRET, s, &(struct id){ "" });
    admit_plan_begin(a, &p);
    return admit_plan_end(a, &p, plan_jobs(a, &p, r, settings));
}
