/* Validates and starts the restore of a stack from a backup's manifest. Each step creates one
 * object that the cluster lacks, so repeating an interrupted request continues where it stopped.
 * The last step begins a deploy, which fetches the volumes (see data.c).
 *
 * Invariant: a restore changes no existing network, secret, config or volume, except those left by
 * a failed restore. replace.c has the restore that a user asks to replace a stack's data. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/time/time_text.h"
#include "base/unconst.h"
#include "base/utf8.h"
#include "node/manager/admission/impl.h"
#include "node/manager/claims/claim.h"
#include "node/manager/claims/owner.h"
#include "node/manager/stacks/backup/impl.h"
#include "node/manager/storage/backup/stack_parts.h"
#include "node/manager/storage/protection/protection.h"
#include "node/shared/object/text/template.h"

/* For this long after a restore has succeeded, a request for the same restore counts as a retry by
 * a client that was interrupted. A later request counts as a new restore. */
#define REPEATED_WITHIN_NS (3600 * (int64_t)NS_PER_S)

/* --- Preparing */

static int warn(struct restore *r, const struct errmsg *text)
{
    return str_list_append(&r->answer->warnings, text->text);
}

/* Detects whether this request is a retry of a restore that has already begun. Returns the stack
 * revision of that restore, or NULL.
 *
 * A retry normally selects the same backup as the first request. The exception is a request for the
 * newest backup (`time` is 0). Suppose that it restored backup A, and the restored stack has since
 * made backup B. The same request now selects B, but still counts as a retry. */
static const struct stack_revision *find_begun(const struct admit *a, const struct restore *r)
{
    const struct stack *st = stack_named(a->store, r->answer->stack);
    const struct stack_revision *last = st == NULL ? NULL : stack_last(st);

    if (last == NULL || strcmp(last->backup_of, r->manifest->stack) != 0 ||
        (last->data_at != r->manifest->taken_at &&
         (r->request->time != 0 || st->backups.good_at != r->manifest->taken_at)))
        return NULL;
    return stack_is_deploying(st) ||
                   (last->state == OUTCOME_DONE && a->wall - last->ended_at < REPEATED_WITHIN_NS &&
                    stack_has_services(a->store, st->name))
               ? last
               : NULL;
}

static bool is_mounted_everywhere(struct plan *p, const struct service *s, const char *volume)
{
    return service_is_global(&s->spec) &&
           task_mounts(p, &(struct task){ .service_id = s->id, .spec = s->spec.task }, volume);
}

/* Returns another stack that keeps real data in the volume, or NULL. The volume of a stack that was
 * merely deployed on a new cluster is empty, and has neither been restored nor backed up. */
static const char *find_sharer(struct plan *p, const char *stack, const char *volume)
{
    const struct volume *v = volume_named(p, volume);
    struct store_iter it;

    if (v == NULL || v->state != VOLUME_BOUND || v->protection.awaits_restore ||
        (v->backup.restored_from == 0 && v->backup.good_at == 0 && v->protection.own_epoch == 0))
        return NULL;
    STORE_EACH (&it, p->store, OBJECT_SERVICE, struct service, s)
        if (!str_is_empty(stack_of(&s->spec)) && strcmp(stack_of(&s->spec), stack) != 0 &&
            (protection_has_data_in(p, s, v) || is_mounted_everywhere(p, s, volume)))
            return stack_of(&s->spec);
    return NULL;
}

/* Whether `source` is that name, or a template that begins like it. */
static bool may_give_name(const char *source, const char *name)
{
    const char *open = strstr(source, "{{");

    return open == NULL ? strcmp(source, name) == 0
                        : strncmp(source, name, (size_t)(open - source)) == 0;
}

/* Returns the spec's mount of the volume, preferring one that writes, or NULL. */
static const struct mount *find_mount(const struct service_spec *spec, const char *volume)
{
    const struct task_container *c = spec->task.container;
    const struct mount *found = NULL;

    for (size_t i = 0; c != NULL && i < c->mounts.count; i++) {
        const struct mount *m = &c->mounts.items[i];

        if (m->type == MOUNT_VOLUME && may_give_name(str_or_empty(m->source), volume) &&
            (found == NULL || !m->read_only))
            found = m;
    }
    return found;
}

/* How the services of a manifest use a volume. */
struct use {
    bool writes;
    bool follows_claim; /* or --replace leaves the volume as it is */
};

static struct use use_of(const struct stack_manifest *m, const struct saved_volume *part)
{
    struct use use = { 0 };

    for (size_t i = 0; i < m->services.count; i++) {
        const struct service_spec *spec = m->services.items[i].spec;
        const struct mount *mount = find_mount(spec, part->name);

        if (mount == NULL)
            continue;
        use.writes = use.writes || !mount->read_only;
        if (!service_is_global(spec) && (id_is_none(&part->stand_in) || parts_slots_of(spec) == 1))
            use.follows_claim = true;
    }
    return use;
}

/* Returns the time of the backup that has filled the volume. Returns 0 if none has, or if this cluster
 * has saved `part` since, and so from the present data. */
static wall_ns filled_from(struct plan *p, const struct stack_manifest *m,
                           const struct saved_volume *part)
{
    const struct volume_backup *b = &volume_named(p, part->name)->backup;

    return b->filled_at < m->taken_at && store_node(p->store, &part->node_id) != NULL
               ? 0
               : MAX(b->filled_from, b->restored_from);
}

#define BACKUPS_ARE_HELD \
    ", so this stack makes no scheduled backup until you replace its data or back it up yourself"

/* Returns the repository to which the restored stack will back up, or NULL. */
static const char *next_repository(const struct stack_manifest *m)
{
    const char *place = NULL;

    for (size_t i = 0; place == NULL && i < m->services.count; i++)
        place = str_map_get(&m->services.items[i].spec->labels, LABEL_BACKUP_REPOSITORY);
    return place;
}

/* Whether the stack's next backup would follow the restored one, with what the stack writes to `part`. */
static bool would_supersede(const struct restore *r, const struct saved_volume *part)
{
    return use_of(r->manifest, part).writes &&
           strcmp(str_or_empty(next_repository(r->manifest)), r->request->repository) == 0;
}

/* A replacement stops only the tasks that have a claim, and fails while another uses the volume. */
static int warn_if_global(struct restore *r, const struct service_spec *spec, const char *volume)
{
    struct errmsg text;

    if (!service_is_global(spec) || find_mount(spec, volume) == NULL)
        return 0;
    errmsg_set(&text, 0,
               "a global service mounts volume %s. Stop it before that command with `shoal service "
               "update --constraint-add node.id==none %s`, and start it afterwards with `shoal "
               "service rollback %s`",
               volume, spec->name, spec->name);
    return warn(r, &text);
}

static int warn_of_globals(const struct store *s, struct restore *r, const char *volume)
{
    struct store_iter it;
    int rc = 0;

    STORE_EACH (&it, s, OBJECT_SERVICE, struct service, each)
        if (rc == 0)
            rc = warn_if_global(r, &each->spec, volume);
    for (size_t i = 0; rc == 0 && i < r->manifest->services.count; i++)
        rc = warn_if_global(r, r->manifest->services.items[i].spec, volume);
    return rc;
}

/* The next backup of a stack that writes to the volume would make older data the newest, so it waits for
 * the user. A reader's does not: its backup is often newer by seconds, and the writer's has the data. */
static int warn_of_shared(struct plan *p, struct restore *r, const struct saved_volume *part,
                          const char *sharer)
{
    struct stack_manifest *m = r->manifest;
    const char *volume = part->name;
    const wall_ns from = filled_from(p, m, part);
    const struct use use = use_of(m, part);
    const bool is_older = from != 0 && from < m->taken_at;
    const bool holds_backups = is_older && would_supersede(r, part);
    const char *age = is_older             ? ". It was restored from an older backup than this one"
                      : from > m->taken_at ? ". It was restored from a newer backup than this one"
                                           : "";
    char time[TIME_TEXT_MAX];
    struct errmsg text, advice;

    if (holds_backups && str_list_append(&m->outdated, volume) < 0)
        return -ENOMEM;
    time_format(m->taken_at, time);
    if (!use.follows_claim)
        errmsg_set(&advice, 0,
                   "`shoal stack restore --as NAME --at %.19sZ %s` makes a copy of the stack with "
                   "this backup's data",
                   time, m->stack);
    else
        errmsg_set(&advice, 0,
                   "To put this backup's data into it, run `shoal stack restore --replace --at "
                   "%.19sZ %s`, which returns all volumes of the stack to that time",
                   time, m->stack);
    errmsg_set(&text, 0, "volume %s stays as it is, because stack %s uses it%s%s. %s", volume,
               sharer, age, holds_backups ? BACKUPS_ARE_HELD : "", advice.text);
    if (warn(r, &text) < 0)
        return -ENOMEM;
    return use.follows_claim ? warn_of_globals(p->store, r, volume) : 0;
}

/* Whether the part was saved without a claim, and the cluster has a volume of its name. Such a
 * volume is often made by hand or shared, so it does not stand in the way of the restore. */
static bool is_here_without_claim(struct plan *p, const char *stack,
                                  const struct saved_volume *part)
{
    return !id_is_none(&part->stand_in) &&
           part_check_target(p, part->name, stack, &(struct errmsg){ "" }) < 0;
}

/* Nothing records what a volume without a claim has. It is the saved one only if its node has saved that. */
static int warn_of_unclaimed(const struct store *s, struct restore *r,
                             const struct saved_volume *part)
{
    const struct node *n = store_node(s, &part->node_id);
    const struct node_volume *copy = n == NULL ? NULL : node_copy(n, part->name);
    const bool holds_backups =
        (copy == NULL || copy->made_at > r->manifest->taken_at) && would_supersede(r, part);
    struct errmsg text;

    if (holds_backups && str_list_append(&r->manifest->outdated, part->name) < 0)
        return -ENOMEM;
    r->answer->is_partial = r->answer->is_partial || use_of(r->manifest, part).writes;
    errmsg_set(&text, 0,
               "volume %s exists, and stays as it is; to get the backup's data, remove the "
               "stack and that volume, and restore again%s",
               part->name,
               holds_backups ? ". The backup may be of another volume" BACKUPS_ARE_HELD : "");
    return warn(r, &text);
}

/* Takes the volumes out of the manifest that the cluster has already and that are to stay. */
static int leave_shared_volumes(struct admit *a, struct restore *r)
{
    struct saved_volume_list *all = &r->manifest->volumes;
    size_t kept = 0;
    struct plan p;
    int rc = 0;

    admit_plan_begin(a, &p);
    for (size_t i = 0; i < all->count; i++) {
        const char *name = all->items[i].name, *sharer = find_sharer(&p, r->answer->stack, name);

        if (sharer == NULL && !is_here_without_claim(&p, r->answer->stack, &all->items[i])) {
            all->items[kept++] = all->items[i];
            continue;
        }
        if (rc == 0)
            rc = sharer == NULL ? warn_of_unclaimed(a->store, r, &all->items[i])
                                : warn_of_shared(&p, r, &all->items[i], sharer);
        fields_deinit(&saved_volume_type, &all->items[i]);
    }
    all->count = kept;
    rc = p.err < 0 ? p.err : rc;
    plan_deinit(&p);
    return rc;
}

struct mount_search {
    struct template_context context;
    const char *volume;
    bool is_found;
};

static int match_mount(void *search, const struct mount *m)
{
    struct mount_search *q = search;
    struct buf name;
    int rc;

    buf_init(&name, VOLUME_NAME_LEN_MAX);
    rc = template_expand(&q->context, slice_of_str(m->source), &name, &(struct errmsg){ "" });
    if (rc == 0 && slice_equal(buf_slice(&name), slice_of_str(q->volume)))
        q->is_found = true;
    buf_deinit(&name);
    return 0;
}

/* Whether a task would mount the volume on its home, or without one on any node. False if out of memory. */
static bool is_mounted_at_home(const struct store *s, const struct stack_manifest *m,
                               const struct saved_volume *v)
{
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_NODE, struct node, n) {
        struct mount_search q = { { .node_id = &n->id, .node = &n->description }, v->name, false };

        if (!id_is_none(&v->home) && !id_equal(&v->home, &n->id))
            continue;
        for (size_t i = 0; !q.is_found && i < m->services.count; i++) {
            const struct service_spec *spec = m->services.items[i].spec;
            const struct task next = { .service_name = spec->name, /* borrows */
                                       .labels = spec->labels,
                                       .slot = service_is_global(spec) ? 0 : 1 };

            q.context.task = &next;
            if (spec->task.container != NULL &&
                volumes_each_mount(&spec->task, match_mount, &q) < 0)
                return false;
        }
        if (!q.is_found)
            return false;
    }
    return true;
}

/* Says how to mount a restored volume where it was. Has placeholders if that place is in doubt. */
static struct errmsg how_to_adopt(const struct stack_manifest *m, const struct saved_volume *v)
{
    const char *service = "", *target = "";
    bool is_read_only = false;
    struct errmsg text;
    size_t found = 0;

    for (size_t i = 0; i < m->services.count; i++) {
        const struct service_spec *spec = m->services.items[i].spec;
        const struct task_container *c = spec->task.container;

        for (size_t k = 0; c != NULL && k < c->mounts.count; k++) {
            const struct mount *mount = &c->mounts.items[k];

            if (mount->type != MOUNT_VOLUME ||
                !may_give_name(str_or_empty(mount->source), str_or(v->copy_of, v->name)))
                continue;
            found++;
            service = spec->name;
            target = mount->target;
            is_read_only = mount->read_only;
        }
    }
    errmsg_set(
        &text, 0,
        "To use its data, run `shoal service update --mount-add "
        "type=volume,source=%s,target=%.200s%s %s`, and name that volume in the Compose file",
        v->name, found == 1 ? target : "PATH", found == 1 && is_read_only ? ",readonly" : "",
        found == 1 ? service : "SERVICE");
    return text;
}

static size_t count_copies(const struct saved_volume_list *all, const char *name)
{
    size_t count = 1;

    for (size_t i = 0; i < all->count; i++)
        count += strcmp(str_or_empty(all->items[i].installed_as), name) == 0;
    return count;
}

/* Says what becomes of folders, and of the volumes of which each node had its own. */
static int warn_of_copies(const struct store *s, struct restore *r)
{
    const struct saved_volume_list *all = &r->manifest->volumes;
    struct errmsg text;
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < all->count; i++) {
        const struct saved_volume *v = &all->items[i];
        const char *source = str_or(v->folder, v->copy_of), *node = str_or_empty(v->node_name);

        if (saved_volumes_have(all, str_or_empty(v->installed_as)))
            continue;
        if (str_is_empty(v->copy_of) && !v->is_share &&
            (str_is_empty(v->folder)
                 ? v->is_per_node && !id_is_none(&v->home) && !is_mounted_at_home(s, r->manifest, v)
                 : v->services.count == 0))
            r->answer->is_partial = true;
        if (!str_is_empty(source) && v->services.count > 0)
            errmsg_set(&text, 0,
                       "%s of %s%s is restored as the volume %s, which its services mount in its "
                       "place, also after later deploys",
                       source, count_copies(all, v->name) > 1 ? "each node" : "node ",
                       count_copies(all, v->name) > 1 ? "" : node, v->name);
        else if (!str_is_empty(v->folder))
            errmsg_set(
                &text, 0,
                "%s of node %s is restored as the volume %s, which no service mounts; `shoal "
                "volume extract` copies its files out",
                source, node, v->name);
        else if (!str_is_empty(v->copy_of))
            errmsg_set(&text, 0,
                       "several nodes had a volume %s. That of node %s is restored as %s, which "
                       "no service mounts. %s",
                       v->copy_of, node, v->name, how_to_adopt(r->manifest, v).text);
        else if (v->is_per_node && !is_mounted_at_home(s, r->manifest, v))
            errmsg_set(&text, 0,
                       "volume %s is named after a node or task, so the restored tasks may get "
                       "empty volumes instead. %s",
                       v->name, how_to_adopt(r->manifest, v).text);
        else if (v->is_per_node && v->slots.count == 0 &&
                 store_count(s, OBJECT_NODE) > count_copies(all, v->name))
            errmsg_set(&text, 0,
                       "the backup has volume %s for %zu of this cluster's nodes; tasks on other "
                       "nodes get an empty one",
                       v->name, count_copies(all, v->name));
        else
            continue;
        utf8_repair(text.text);
        rc = warn(r, &text);
    }
    return rc;
}

static int check_volumes(struct admit *a, const struct restore *r)
{
    const struct saved_volume_list *all = &r->manifest->volumes;
    struct str_map names = { 0 };
    struct plan p;
    int rc = 0;

    admit_plan_begin(a, &p);
    for (size_t i = 0; rc == 0 && i < all->count; i++) {
        const struct saved_volume *v = &all->items[i];

        rc = check_name_up_to(a, "volume", v->name, VOLUME_NAME_LEN_MAX);
        if (rc == 0 && str_map_get(&names, v->name) != NULL)
            rc = refuse(a, ERR_INVALID,
                        "--as renames the stack's volumes, and volumes %s and %s would both get "
                        "the same new name. Restore the stack without --as",
                        v->source, str_map_get(&names, v->name));
        if (rc == 0)
            rc = part_check_target(&p, v->name, r->answer->stack, a->err);
        if (rc == 0)
            rc = str_map_set(&names, v->name, v->source);
    }
    plan_deinit(&p);
    str_map_clear(&names);
    return rc;
}

static bool is_same(const struct manifest_part *part, const struct object *o)
{
    if (part->kind == OBJECT_NETWORK)
        return ((const struct network_spec *)part->spec)->internal ==
               object_network(o)->spec.internal;
    return slice_equal(bytes_slice(part->data),
                       bytes_slice(part->kind == OBJECT_SECRET ? &object_secret(o)->spec.data
                                                               : &object_config(o)->spec.data));
}

/* Checks a network, secret or config from the backup against an existing one of the same name. Of a
 * network, only the `internal` setting is compared.
 *   - If the object belongs to the stack, the existing one must be equal and belong to the stack
 *     too. Otherwise the restore fails.
 *   - If the object is external, other stacks may share it. The existing one is then used, with a
 *     warning if it differs. */
static int check_part(struct admit *a, struct restore *r, const struct manifest_part *part)
{
    const struct object *o = store_find_name(a->store, part->kind, *part->name);
    const char *stack = r->answer->stack;
    const bool is_own = is_of_stack(part->labels, stack);
    struct errmsg text;

    if (o == NULL ||
        (is_same(part, o) && (!is_own || is_of_stack(part_labels(part->kind, o), stack))))
        return 0;
    errmsg_set(&text, 0,
               "%s %s already exists in the cluster and differs from the one in the backup; %s",
               object_kind_text(part->kind), *part->name,
               is_own ? "remove it, or choose another name for the stack with --as"
                      : "the restored stack will use the one in the cluster");
    return is_own ? refuse(a, ERR_CONFLICT, "%s", text.text) : warn(r, &text);
}

/* Adds a temporary secret to the manifest, and writes its name to `name`. The secret holds the
 * repository's password or credentials, so that the nodes can fetch the volumes.
 *
 * A successful deploy deletes the stack's secrets that its request does not list. begin_deploy()
 * does not list this secret, so it needs no other cleanup. The secret stays only if the restored
 * stack uses it for its own backups; see prefer_given_keys(). */
static int add_key(struct admit *a, struct restore *r, const struct bytes *data,
                   char name[sizeof(r->password)])
{
    struct str_map_item label = { unconst(STACK_LABEL), r->answer->stack };

    if (data->len == 0)
        return 0;
    (void)snprintf(name, sizeof(r->password), "restore-key-%s", admit_fresh_id(a).text);
    return manifest_add_part(
        r->manifest, OBJECT_SECRET,
        &(struct secret_spec){ .name = name, .labels = { &label, 1 }, .data = *data });
}

int restore_add_keys(struct admit *a, struct restore *r)
{
    const int rc = add_key(a, r, &r->request->password, r->password);

    return rc < 0 ? rc : add_key(a, r, &r->request->credentials, r->credentials);
}

struct backup_settings restore_settings(struct restore *r)
{
    return (struct backup_settings){ .repository = r->request->repository,
                                     .password = r->password,
                                     .credentials = r->credentials,
                                     .host_key = r->request->host_key };
}

static size_t skip_space(const struct bytes *b, size_t at)
{
    while (at < b->len && b->ptr[at] <= ' ')
        at++;
    return at;
}

bool restore_is_same_key(const struct bytes *a, const struct bytes *b)
{
    size_t i = skip_space(a, 0), k = skip_space(b, 0);

    while (i < a->len && k < b->len && a->ptr[i] == b->ptr[k]) {
        i = skip_space(a, i + 1);
        k = skip_space(b, k + 1);
    }
    return i == a->len && k == b->len;
}

static int prefer_key(const struct stack_manifest *m, struct str_map *labels, const char *label,
                      const struct bytes *given, const char *secret)
{
    for (size_t i = 0; i < m->secrets.count; i++)
        if (strcmp(m->secrets.items[i].name, str_or_empty(str_map_get(labels, label))) == 0 &&
            !restore_is_same_key(&m->secrets.items[i].data, given))
            return str_map_set(labels, label, secret);
    return 0;
}

/* Makes the restored service use the password and credentials that the user gave for the restore.
 * They are known to work, whereas those saved in the backup may have been revoked. Does nothing if
 * the service backs up to a different repository. */
static int prefer_given_keys(const struct restore *r, struct service_spec *spec)
{
    const struct catalog_request *given = r->request;
    struct str_map *labels = &spec->labels;

    if (!protection_is_of_stack(spec) ||
        strcmp(str_or_empty(str_map_get(labels, LABEL_BACKUP_REPOSITORY)), given->repository) != 0)
        return 0;
    if (prefer_key(r->manifest, labels, LABEL_BACKUP_PASSWORD_SECRET, &given->password,
                   r->password) < 0 ||
        prefer_key(r->manifest, labels, LABEL_BACKUP_CREDENTIALS_SECRET, &given->credentials,
                   r->credentials) < 0)
        return -ENOMEM;
    return str_is_empty(given->host_key)
               ? 0
               : str_map_set(labels, LABEL_BACKUP_HOST_KEY, given->host_key);
}

static int warn_of_other_repository(struct restore *r)
{
    const char *place = next_repository(r->manifest);
    struct errmsg text;

    if (place == NULL || strcmp(place, r->request->repository) == 0)
        return 0;
    errmsg_set(
        &text, 0,
        "the restored stack is configured to back up to %.400s, not to the repository that "
        "you restored from. To back up elsewhere, change `repository` under `x-shoal` in the "
        "Compose file and deploy the stack",
        place);
    utf8_repair(text.text);
    return warn(r, &text);
}

static int adapt(struct admit *a, struct restore *r)
{
    struct stack_manifest *m = r->manifest;
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < m->omissions.count; i++)
        rc = str_list_append(&r->answer->warnings, m->omissions.items[i]);
    for (size_t i = 0; rc == 0 && i < m->volumes.count; i++)
        rc = str_set(&m->volumes.items[i].source, m->volumes.items[i].name);
    if (rc == 0)
        rc = homes_choose(a->store, m);
    if (rc == 0)
        rc = adapt_mounts(r, a->err);
    if (rc == 0)
        rc = strcmp(r->answer->stack, m->stack) != 0 ? adapt_to_copy(r, a->err)
                                                     : leave_shared_volumes(a, r);
    for (size_t i = 0; i < m->volumes.count; i++)
        m->volumes.items[i].job = m->volumes.items[i].node_id = (struct id){ "" };
    if (rc == 0)
        rc = warn_of_copies(a->store, r);
    if (rc == 0)
        rc = warn_of_other_repository(r);
    if (rc == 0)
        rc = restore_add_keys(a, r);
    for (size_t i = 0; rc == 0 && i < m->services.count; i++)
        rc = prefer_given_keys(r, m->services.items[i].spec);
    return rc < 0 ? rc : adapt_to_nodes(a->store, r);
}

static bool is_deploying(const struct admit *a, const char *name)
{
    const struct stack *st = stack_named(a->store, name);

    return st != NULL && stack_is_deploying(st);
}

int restore_check_gap(struct admit *a, const struct restore *r)
{
    char time[TIME_TEXT_MAX];

    if (str_is_empty(r->manifest->gap) || r->request->time != 0)
        return 0;
    time_format(r->manifest->taken_at, time);
    return refuse(
        a, ERR_CONFLICT,
        "the newest backup lacks some data: %.600s. `--at %.19sZ` restores it all the same, "
        "and `shoal stack backups` shows the earlier ones",
        r->manifest->gap, time);
}

int admit_restore_begin(struct admit *a, struct restore *r)
{
    const struct stack_revision *begun;
    struct manifest_part part;
    int rc = str_set(&r->answer->stack, str_or(r->request->as, r->manifest->stack));

    if (rc < 0 || (rc = check_stack_name(a, r->answer->stack)) < 0)
        return rc;
    begun = find_begun(a, r);
    r->replaces = r->request->replaces && (begun == NULL || begun->state == OUTCOME_DONE) &&
                  check_stack_is_new(a, r->answer->stack) == ERR_CONFLICT;
    if (r->replaces)
        return restore_begin_replacing(a, r);
    if (begun != NULL) {
        r->answer->revision = begun->number;
        r->answer->time = begun->data_at;
        return begun->state == OUTCOME_DONE
                   ? warn(r,
                          &(struct errmsg){
                              "this stack was already restored within the last hour, so the "
                              "restore was not repeated and no data was changed" })
                   : 0;
    }
    r->answer->time = r->manifest->taken_at;
    rc = check_stack_is_new(a, r->answer->stack);
    if (rc == ERR_CONFLICT && str_is_empty(r->request->as) && !is_deploying(a, r->answer->stack))
        return refuse(a, rc,
                      "stack %s exists; --replace puts the backup's data into its volumes, and "
                      "--as restores a copy under another name",
                      r->answer->stack);
    if (rc == 0)
        rc = restore_check_gap(a, r);
    if (rc == 0)
        rc = adapt(a, r);
    for (size_t i = 0; rc == 0 && manifest_part_at(r->manifest, i, &part); i++)
        rc = check_part(a, r, &part);
    return rc < 0 ? rc : check_volumes(a, r);
}

/* --- The steps */

/* Begins the deploy of the restored stack. Automatic rollback is turned off, because the stack has
 * no earlier services to return to. If one service failed, a rollback would remove all restored
 * services, including those that work. */
static int begin_deploy(struct admit *a, struct restore *r)
{
    const char *name = r->answer->stack;
    const struct stack *st = stack_named(a->store, name);
    struct backup_settings keys = restore_settings(r);
    const struct clone_source source = {
        .stack = r->manifest->stack,
        .fetch = &(struct stack_fetch){ .settings = &keys,
                                        .volumes = r->manifest->volumes,
                                        .completed = r->manifest->completed,
                                        .outdated = r->manifest->outdated,
                                        .skips_damaged = r->request->skips_damaged },
        .taken_at = r->manifest->taken_at,
        .is_trial = !str_is_empty(r->request->trial_of)
    };
    struct stack_request request = {
        .services = r->manifest->services,
        .settings = { .prunes = true, .keeps_failure = true, .timeout = r->request->timeout },
        .sequence = st == NULL ? 0 : st->sequence
    };
    struct manifest_part part;
    int rc = check_stack_is_new(a, name);

    for (size_t i = 0; rc == 0 && manifest_part_at(r->manifest, i, &part); i++)
        if (is_of_stack(part.labels, name) && strcmp(*part.name, r->password) != 0 &&
            strcmp(*part.name, r->credentials) != 0)
            rc = parts_add(&request.parts, part.kind, *part.name);
    if (rc == 0)
        rc = rehearse(a, name, &request);
    if (rc == 0)
        rc = request_begin(a, name, &request, &source, &r->answer->revision);
    parts_clear(&request.parts);
    free(request.parts.items);
    return rc;
}

int admit_restore_step(struct admit *a, struct restore *r)
{
    const struct stack_revision *begun = find_begun(a, r);
    struct manifest_part part;
    struct id id;
    int rc;

    if (r->replaces)
        return restore_step_replacing(a, r);
    r->answer->revision = begun == NULL ? 0 : begun->number;
    if (begun != NULL) /* an earlier, identical request has begun the deploy */
        return 0;
    for (size_t i = 0; manifest_part_at(r->manifest, i, &part); i++) {
        if (store_find_name(a->store, part.kind, *part.name) != NULL)
            continue;
        rc = part.kind == OBJECT_NETWORK ? admit_network_create(a, part.spec, &id)
                                         : admit_data_create(a, part.kind, part.spec, &id);
        return rc < 0 ? errmsg_prefix(a->err, rc, "%s %s", object_kind_text(part.kind), *part.name)
                      : 0;
    }
    rc = r->manifest->proxy == NULL ? 0 : proxy_restore(a, r);
    return rc < 0 || a->out->changes.count > 0 ? rc : begin_deploy(a, r);
}
