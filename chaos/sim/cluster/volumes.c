/* chaos/sim/cluster/volumes.c - Volumes without files, and their rule: no task starts without the data
 * that its predecessors have written, unless a user has unbound it.
 *
 * The rule also holds for a volume without a name and for a host's folder, from the moment at which a node's report of
 * its files has reached the leader. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/collections/omap_records.h"
#include "base/err.h"
#include "chaos/sim/cluster/sim.h"
#include "node/shared/object/deletion.h"
#include "node/shared/object/sources.h"
#include "runtime/spec/names.h"
#include "runtime/volume/retired.h"
#include "runtime/volume/stranded.h"

#define LISTING_NS (2 * NS_PER_MS)

/* Names end with "v" and one digit. */
unsigned volume_number(const char *name)
{
    const char *end = name + strlen(name) - 2;

    CHECK(end >= name && end[0] == 'v' && end[1] >= '0' && end[1] < '0' + VOLUMES_MAX);
    return (unsigned)(end[1] - '0');
}

static bool is_named_by_user(const char *name)
{
    return name[0] == 'v';
}

const char *volume_of_mount(const struct container_mount *m)
{
    if (m->kind == CONTAINER_MOUNT_BIND)
        return strcmp(m->source, SIM_DATA_FOLDER) == 0 ? m->source : NULL;
    return m->kind == CONTAINER_MOUNT_VOLUME && m->driver_options.count == 0 ? m->source : NULL;
}

struct sim_volume *volume_on(struct computer *c, const char *name)
{
    return &c->volumes[volume_number(name)];
}

static bool exists(const struct sim_volume *v)
{
    return v->made_at != 0 && !v->is_vacant;
}

static void tell_watcher(const struct computer *c)
{
    if (c->daemon != NULL && c->daemon->on_volumes != NULL)
        c->daemon->on_volumes(c->daemon->volumes_owner);
}

static bool mounts(const struct sim_container *k, const char *name)
{
    for (size_t i = 0; i < k->spec.mounts.count; i++)
        if (strcmp(k->spec.mounts.items[i].source, name) == 0)
            return true;
    return false;
}

/* NULL: none. */
static const struct sim_container *find_user(const struct computer *c, const char *name,
                                             bool must_run)
{
    LIST_EACH (link, &c->containers) {
        const struct sim_container *k = CONTAINER_OF(link, struct sim_container, link);

        if (mounts(k, name) && (!must_run || k->state == CONTAINER_RUNNING))
            return k;
    }
    return NULL;
}

bool volume_is_written(const struct computer *c, const char *name)
{
    return find_user(c, name, /*must_run=*/true) != NULL;
}

void volume_make(struct computer *c, const char *name)
{
    struct sim_volume *v = volume_on(c, name);

    if (exists(v))
        return;
    if (v->made_at == 0)
        v->made_at = (wall_ns)c->world->clock.now;
    v->is_vacant = false;
    (void)snprintf(v->name, sizeof(v->name), "%s", name);
    tell_watcher(c);
}

void volume_vacate(struct computer *c, const char *name)
{
    struct sim_volume *v = volume_on(c, name);

    if (find_user(c, name, /*must_run=*/false) == NULL)
        v->made_at = 0;
    v->content = 0;
    v->is_vacant = true;
    tell_watcher(c);
}

bool volume_is_mounted(const struct computer *c, const char *name)
{
    return find_user(c, name, /*must_run=*/false) != NULL;
}

int kept_add(struct computer *c, const char *name, uint64_t content)
{
    struct sim_kept *kept = omap_open_record(&c->kept, slice_of_str(name), sizeof(*kept));

    CHECK(kept != NULL);
    if (kept->content != 0)
        return -ENOTEMPTY;
    *kept = (struct sim_kept){ .content = content, .made_at = (wall_ns)c->world->clock.now };
    (void)snprintf(kept->name, sizeof(kept->name), "%s", name);
    tell_watcher(c);
    return 0;
}

uint64_t volume_take(struct computer *c, const char *name)
{
    struct sim_kept *kept = omap_remove(&c->kept, slice_of_str(name));
    uint64_t content = kept == NULL ? 0 : kept->content;

    if (kept_name_of(name).how == KEPT_NOT) {
        content = volume_on(c, name)->content;
        volume_vacate(c, name);
    }
    free(kept);
    tell_watcher(c);
    return content;
}

int volumes_attach(struct computer *c, struct container_spec *spec)
{
    for (size_t i = 0; i < spec->mounts.count; i++) {
        struct container_mount *m = &spec->mounts.items[i];

        if (m->kind == CONTAINER_MOUNT_VOLUME &&
            str_is_empty(m->source)) { /* as the runtime does */
            CHECK(!str_is_empty(spec->volume_prefix));
            CHECK(str_set(&m->source,
                          kept_volume_name(spec->volume_prefix, slice_of_str(m->target)).text) ==
                  0);
            m->must_exist = str_list_has(&spec->awaited_volumes, m->source);
        }
        if (volume_of_mount(m) == NULL)
            continue;
        if (m->must_exist && !exists(volume_on(c, m->source)))
            return ERR_NOT_FOUND;
        volume_make(c, m->source);
    }
    return 0;
}

/* --- The rule */

void volumes_unbound(struct world *w, const struct volume *v)
{
    struct sim_data *data = &w->data[volume_number(v->name)];

    data->unbound_epoch = MAX(data->unbound_epoch, v->epoch);
}

static bool is_unbound(const struct sim_data *data, uint64_t epoch)
{
    return epoch != 0 && epoch <= data->unbound_epoch;
}

bool volumes_were_unbound(const struct world *w, const char *name, uint64_t epoch)
{
    return is_unbound(&w->data[volume_number(name)], epoch);
}

/* The task's node was cut off, and has not heard that others go on without it. A task that has no claim, and
 * is older than the last writer, was placed before its slot had any data. */
static bool is_superseded(const struct sim_data *data, const struct computer *c,
                          const struct sim_container *k)
{
    return (k->epoch < data->epoch && is_unbound(data, k->epoch)) ||
           (k->epoch == 0 && data->at != c && data->is_reported &&
            k->task_made_at < data->task_made_at);
}

static void write_to(struct computer *c, const char *name, const struct sim_container *k)
{
    struct sim_data *data = &c->world->data[volume_number(name)];

    volume_on(c, name)->content = lineage_write(c->world, volume_on(c, name)->content);
    sim_trace_line(&c->world->trace, c->world->clock.now, "%u: content %llu in %s", c->index,
                   (unsigned long long)volume_on(c, name)->content, name);
    if (is_superseded(data, c, k))
        return;
    data->content = volume_on(c, name)->content;
    /* A task gets the claim on its slot's data only after its start. */
    data->epoch =
        k->epoch == 0 && data->at == c && !is_named_by_user(name) ? data->epoch : k->epoch;
    data->is_reported = data->is_reported && data->at == c;
    data->at = c;
    data->task_made_at = k->task_made_at;
}

static bool runs_only_on(const struct store *s, const struct id *service, const struct node *n)
{
    struct store_iter it;
    bool runs = false;

    STORE_EACH_OF_SERVICE (&it, s, service, t) {
        if (t->desired_state > TASK_RUNNING)
            continue;
        if (!id_equal(&t->node_id, &n->id) || n->status.state != NODE_READY)
            return false;
        runs = runs || t->status.state == TASK_RUNNING;
    }
    return runs;
}

void volumes_on_store(struct world *w, const struct store *s)
{
    struct sim_data *data = &w->data[0];
    const char *name = data->at == NULL ? "v0" : data->at->volumes[0].name;
    const struct node *n = is_named_by_user(name) ? NULL : store_node(s, &data->at->cert.node);
    const struct node_volume *listed =
        n == NULL ? NULL : node_volume_find(&n->description.volumes, name);
    const struct source_report *folder = source_on(n, name);
    const struct sim_container *writer =
        n == NULL ? NULL : find_user(data->at, name, /*must_run=*/true);
    struct store_iter it;

    if (!data->is_reported && ((listed != NULL && listed->size > 0) ||
                               (folder != NULL && folder->state == SOURCE_FOLDER)))
        data->is_reported = writer != NULL && runs_only_on(s, &writer->service, n);
    STORE_EACH (&it, s, OBJECT_VOLUME, struct volume, v)
        if (n != NULL && data->epoch == 0 && id_equal(&v->node_id, &n->id))
            data->epoch = v->epoch;
}

/* A container that runs writes again at once, so what was read is out of date. */
int volume_read(struct computer *c, const char *name, uint64_t *content)
{
    const struct sim_container *writer = find_user(c, name, /*must_run=*/true);

    if (volume_on(c, name)->made_at == 0)
        return ERR_NOT_FOUND;
    *content = volume_on(c, name)->content;
    if (writer != NULL)
        write_to(c, name, writer);
    return 0;
}

static void check_plain_start(struct computer *c, const struct sim_container *k, const char *name)
{
    struct world *w = c->world;
    const struct sim_data *data = &w->data[volume_number(name)];
    uint64_t content = volume_on(c, name)->content;

    if (data->at != NULL && content == data->content)
        w->result.tallies[TALLY_MOVED_STARTS] += data->at != c;
    else if (data->at != NULL && w->recovery == NULL && !w->is_split &&
             !is_superseded(data, c, k) && !is_unbound(data, data->epoch) &&
             (is_named_by_user(name) || data->is_reported))
        world_fail(w, "%u: task %.6s starts with %s %s, which was last written on %u", c->index,
                   k->task.text, content == 0 ? "an empty" : "an old copy of", name,
                   data->at->index);
    write_to(c, name, k);
}

void check_volumes(struct computer *c, const struct sim_container *k)
{
    for (size_t i = 0; i < k->spec.mounts.count; i++) {
        const char *name = volume_of_mount(&k->spec.mounts.items[i]);

        if (name == NULL)
            continue;
        if (volume_is_mirrored_anywhere(c->world, name))
            check_mirrored_start(c, k, name);
        else
            check_plain_start(c, k, name);
        c->world->result.volume_starts++;
    }
}

const char *volumes_unsettled(const struct store *s)
{
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_VOLUME, struct volume, v)
        if (v->move != NULL || v->leftovers.count > 0)
            return v->move != NULL ? "the move of a volume does not end"
                                   : "a node does not put its old copy of a volume aside";
    STORE_EACH (&it, s, OBJECT_NODE, struct node, n)
        if (n->description.volumes.is_stale)
            return "a node does not list its volumes again";
    return NULL;
}

/* --- runtime.h */

#define NOWHERE "/dev/null/volume/_data" /* no file can be there */

struct listing {
    uv_work_t req;
    struct sim_volume volumes[VOLUMES_MAX];
    const struct computer *computer;
    void (*each)(void *owner, const struct volume_info *volume);
    runtime_done done;
    void *owner;
};

static void nothing(UNUSED uv_work_t *req)
{
}

static void on_listed(uv_work_t *req, UNUSED int status)
{
    struct listing *l = CONTAINER_OF(req, struct listing, req);

    for (unsigned i = 0; i < VOLUMES_MAX; i++)
        if (exists(&l->volumes[i]) && l->volumes[i].name[0] != '/')
            l->each(l->owner, &(struct volume_info){ .name = l->volumes[i].name,
                                                     .mountpoint = NOWHERE,
                                                     .created = l->volumes[i].made_at });
    for (const struct omap_node *n = omap_first(&l->computer->kept); n != NULL; n = omap_next(n)) {
        const struct sim_kept *kept = omap_value(n);

        l->each(l->owner, &(struct volume_info){ .name = kept->name,
                                                 .mountpoint = NOWHERE,
                                                 .created = kept->made_at });
    }
    l->done(l->owner, 0, "");
    free(l);
}

/* The simulated disks have no directories of volumes. */
void stranded_set_all(UNUSED const char *volumes_dir)
{
}

/* The real one would look at this machine's files. Vacant volumes are not listed. */
bool retired_is_vacant(UNUSED const char *mountpoint)
{
    return false;
}

void runtime_volume_list(struct runtime *rt,
                         void (*each)(void *owner, const struct volume_info *volume),
                         runtime_done done, void *owner)
{
    struct daemon *d = daemon_of_runtime(rt);
    struct listing *l = calloc(1, sizeof(*l));

    CHECK(l != NULL);
    *l = (struct listing){ .computer = d->computer, .each = each, .done = done, .owner = owner };
    memcpy(l->volumes, d->computer->volumes, sizeof(l->volumes));
    loop_work(&d->loop, LISTING_NS, &l->req, nothing, on_listed);
}

void runtime_volume_sizes(UNUSED struct runtime *rt,
                          UNUSED void (*each)(void *owner, const char *name, uint64_t bytes),
                          runtime_done done, void *owner)
{
    done(owner, 0, "");
}

void runtime_volume_watch(struct runtime *rt, void (*changed)(void *owner), void *owner)
{
    daemon_of_runtime(rt)->on_volumes = changed;
    daemon_of_runtime(rt)->volumes_owner = owner;
}

void runtime_volume_find_filled(struct runtime *rt, struct str_list *names,
                                void (*each)(void *owner, const char *name, uint64_t bytes),
                                runtime_done done, void *owner)
{
    const struct sim_volume *v = &daemon_of_runtime(rt)->computer->volumes[0];

    if (exists(v) && v->content != 0 && str_list_has(names, v->name))
        each(owner, v->name, 1);
    done(owner, 0, "");
}
