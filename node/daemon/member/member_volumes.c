/* node/daemon/member/member_volumes.c - Keeps the list of this node's named volumes in its description.
 * They are listed when one is created or removed, and measured now and then; the runtime does both
 * on its threads. */
#include <stdlib.h>
#include <string.h>

#include "base/unconst.h"
#include "node/daemon/member/member_impl.h"
#include "node/shared/object/slot_data.h"
#include "node/shared/object/stack.h"
#include "node/worker/storage/copier.h"
#include "runtime/volume/mirrored.h"
#include "runtime/volume/retired.h"

#define MEASURE_NS_MIN (60 * NS_PER_S)
#define MEASURE_NS_MAX \
    (3600 * NS_PER_S)     /* a walk that has waited for a disk must not end the measuring */
#define MEASURE_SHARE 100 /* the pause is this many times as long as measuring took */
#define SIZE_STEP_MIN (64 * KIB)

/* One call of the runtime. It may outlive the membership. */
struct volume_call {
    struct member *member; /* NULL: nobody waits for it */
    struct node_volumes found;
    mono_ns began;
    wall_ns drain; /* that a search answers */
    bool has_changed, has_failed;
};

static struct volume_call *call_new(struct member *m)
{
    struct volume_call *c = calloc(1, sizeof(*c));

    if (c != NULL)
        *c = (struct volume_call){ .member = m, .found.is_complete = true, .began = uv_hrtime() };
    return c;
}

static void call_free(struct volume_call *c)
{
    fields_deinit(&node_volumes_type, &c->found);
    free(c);
}

/* --- Sizes */

/* Each change is an entry in the managers' log, so small ones are left out. */
static void on_size(void *owner, const char *name, uint64_t bytes)
{
    struct volume_call *c = owner;
    struct node_volumes *all = c->member == NULL ? NULL : &c->member->description.volumes;
    const struct node_volume *v = all == NULL ? NULL : node_volume_find(all, name);
    uint64_t step;

    if (v == NULL || v->is_in_image)
        return;
    step = v->size == 0 ? 1 : MAX(v->size / 8, (uint64_t)SIZE_STEP_MIN);
    if (MAX(bytes, v->size) - MIN(bytes, v->size) < step)
        return;
    all->list.items[v - all->list.items].size = bytes;
    c->has_changed = true;
}

static void on_measured(void *owner, UNUSED int err, UNUSED const char *message)
{
    struct volume_call *c = owner;
    struct member *m = c->member;
    mono_ns now = uv_hrtime();

    if (m != NULL) {
        m->volumes.measuring = NULL;
        m->volumes.measure_at =
            now + MAX(MIN(MEASURE_SHARE * (now - c->began), MEASURE_NS_MAX), MEASURE_NS_MIN);
        if (c->has_changed)
            traffic_describe(m);
    }
    call_free(c);
}

static void measure(struct member *m)
{
    if (m->volumes.measuring != NULL || uv_hrtime() < m->volumes.measure_at ||
        m->description.volumes.list.count == 0)
        return;
    m->volumes.measuring = call_new(m);
    if (m->volumes.measuring != NULL)
        runtime_volume_sizes(m->cfg.runtime, on_size, on_measured, m->volumes.measuring);
}

static bool seems_empty(const struct node_volume *v)
{
    return v->size == 0 && !v->has_new_files && !v->is_removed && !v->is_in_image &&
           !v->has_options;
}

/* A volume without a name gets its claim as soon as it has a size. */
static void on_filled(void *owner, const char *name, uint64_t bytes)
{
    struct volume_call *c = owner;
    struct node_volumes *all = c->member == NULL ? NULL : &c->member->description.volumes;
    const struct node_volume *v = all == NULL ? NULL : node_volume_find(all, name);

    if (v == NULL || bytes == 0 || !seems_empty(v))
        return;
    if (slot_service_id(name, &(struct slot_name){}) != NULL)
        all->list.items[v - all->list.items].size = bytes;
    else
        all->list.items[v - all->list.items].has_new_files = true;
    c->has_changed = true;
}

static void on_searched(void *owner, int err, UNUSED const char *message)
{
    struct volume_call *c = owner;

    if (c->member != NULL)
        c->member->volumes.searching = NULL;
    if (c->member != NULL && c->has_changed)
        traffic_describe(c->member);
    if (c->member != NULL && err == 0 && c->member->volumes.searched_for != c->drain) {
        c->member->volumes.searched_for = c->drain;
        observed_update(c->member);
    }
    call_free(c);
}

/* The first file in a volume may tie a slot to this node, so the managers must hear of it soon. */
static void search_first_files(struct member *m)
{
    const struct node_volume_list *all = &m->description.volumes.list;
    /* A listing in progress may bring further volumes. */
    const wall_ns drain =
        m->volumes.listing == NULL ? m->record.drained_at : m->volumes.searched_for;
    struct str_list names = {};
    bool may_begin = m->volumes.searching == NULL; /* or else the next tick tries again */

    for (size_t i = 0; i < all->count && may_begin; i++)
        may_begin =
            !seems_empty(&all->items[i]) || str_list_append(&names, all->items[i].name) == 0;
    if (may_begin && names.count == 0) {
        m->volumes.searched_for = drain;
    } else if (may_begin && (m->volumes.searching = call_new(m)) != NULL) {
        m->volumes.searching->drain = drain;
        runtime_volume_find_filled(m->cfg.runtime, &names, on_filled, on_searched,
                                   m->volumes.searching);
    }
    str_list_clear(&names);
}

/* --- The list */

static void add(struct volume_call *c, const char *name, struct node_volume v)
{
    struct node_volume *added = LIST_ADD(&c->found.list);
    const char *stack = v.stack;

    v.name = v.stack = NULL;
    if (added != NULL)
        *added = v;
    if (added == NULL || str_set(&added->name, name) < 0 || str_set(&added->stack, stack) < 0)
        c->has_failed = true;
}

/* Borrows the name of the stack or the Compose project that has made the volume; NULL: none. */
static char *stack_of_volume(const struct volume_info *v)
{
    const char *stack = v->labels == NULL
                            ? NULL
                            : str_or(str_map_get(v->labels, STACK_LABEL),
                                     str_map_get(v->labels, "com.docker.compose.project"));

    return stack == NULL || strlen(stack) > OBJECT_NAME_LEN_MAX ? NULL : unconst(stack);
}

static void on_volume(void *owner, const struct volume_info *v)
{
    struct volume_call *c = owner;
    const struct node_volume *known;
    uint64_t size = 0;
    bool is_in_image;

    if (c->member == NULL || v->anonymous)
        return;
    if (retired_is_vacant(v->mountpoint)) { /* no user has removed it */
        c->has_failed = str_map_set(&c->member->volumes.put_away, v->name, "") < 0 || c->has_failed;
        return;
    }
    if (c->found.list.count == NODE_VOLUMES_MAX) {
        c->found.is_complete = false;
        return;
    }
    known = node_volume_find(&c->member->description.volumes, v->name);
    is_in_image = mirrored_is_stand_in(v->mountpoint);
    if (is_in_image)
        size = mirrored_image_len(v->mountpoint);
    else if (known != NULL && known->made_at == v->created && !known->is_in_image)
        size = known->size;
    add(c, v->name,
        (struct node_volume){ .made_at = v->created,
                              .stack = stack_of_volume(v),
                              .size = size,
                              .is_in_image = is_in_image,
                              .has_new_files = known != NULL && known->made_at == v->created &&
                                               known->has_new_files,
                              .has_options = v->options != NULL && v->options->count > 0 });
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(((const struct node_volume *)a)->name, ((const struct node_volume *)b)->name);
}

static void sort(struct node_volume_list *list)
{
    if (list->count > 1)
        qsort(list->items, list->count, sizeof(*list->items), compare_names);
}

/* The runtime forgets a volume only when it is asked to remove it. Older removals get the room that is
 * left, up to half of the list. */
static void add_removed(struct volume_call *c, const struct node_volume_list *before, bool are_new)
{
    size_t count = c->found.list.count, max = NODE_VOLUMES_MAX / (are_new ? 1u : 2u);

    for (size_t i = 0; i < before->count && c->found.list.count < max && !c->has_failed; i++) {
        const struct node_volume *v = &before->items[i];
        const struct node_volumes sorted = { .list = { .items = c->found.list.items,
                                                       .count = count } };

        if (v->is_removed != are_new && node_volume_find(&sorted, v->name) == NULL &&
            str_map_get(&c->member->volumes.put_away, v->name) == NULL)
            add(c, v->name, (struct node_volume){ .made_at = v->made_at, .is_removed = true });
    }
    if (!c->has_failed)
        sort(&c->found.list);
}

static void describe(struct member *m, struct volume_call *c)
{
    struct node_volumes before = m->description.volumes;

    sort(&c->found.list);
    if (c->found.is_complete) {
        add_removed(c, &before.list, /*are_new=*/true);
        add_removed(c, &before.list, /*are_new=*/false);
    }
    if (c->has_failed || fields_equal(&node_volumes_type, &before, &c->found))
        return;
    m->description.volumes = c->found;
    c->found = before;
    traffic_describe(m);
}

/* Managers that have gone back to a backup would take these removals for a user's, and delete the copies. */
static void note_put_away(struct member *m, const struct copy_command_list *commands)
{
    for (size_t i = 0; i < commands->count; i++) {
        const struct copy_command *c = &commands->items[i];

        if (c->action >= COPY_UNINSTALL && c->action <= COPY_DIVERGE)
            IGNORE(
                str_map_set(&m->volumes.put_away, c->volume, "")); /* repeated with each record */
    }
}

void volumes_commanded(struct member *m, const struct copy_command_list *commands)
{
    if (m->volumes.put_away.count > 0)
        volumes_changed(m);
    else if (commands->count >
             0) /* a former holder gives up its volume without telling the runtime */
        m->volumes.is_outdated = true;
    if (m->volumes.is_open)
        note_put_away(m, commands);
}

static void on_listed(void *owner, int err, UNUSED const char *message)
{
    struct volume_call *c = owner;
    struct member *m = c->member;

    c->has_failed = c->has_failed || err < 0;
    if (m != NULL) {
        m->volumes.listing = NULL;
        if (!c->has_failed)
            describe(m, c);
        if (!c->has_failed && !m->volumes.is_outdated) {
            str_map_clear(&m->volumes.put_away);
            note_put_away(m, &m->record.copy_commands);
            search_first_files(m); /* a volume may have arrived with its files */
        }
        if (c->has_failed)
            m->volumes.is_outdated = true; /* the next tick tries again */
        else if (m->volumes.is_outdated)
            volumes_changed(m);
    }
    call_free(c);
}

/* Lists the pending copies on this disk. A pending copy is volume data that the managers have not
 * asked this node to store, such as a mirror from a former cluster.
 *
 * Call this before listing the ordinary volumes. A pending copy may become an ordinary volume
 * between the two listings. If the volumes were listed first, it would be in neither list. */
static void find_pending(struct member *m, struct volume_call *c)
{
    if (!m->volumes.may_have_pending)
        return;
    c->has_failed = copier_list_pending(m->peer_server.copier, m->cfg.options->state_dir,
                                        &c->found.pending) < 0;
    m->volumes.may_have_pending = c->has_failed || c->found.pending.count > 0;
}

void volumes_changed(void *member)
{
    struct member *m = member;

    m->volumes.is_outdated = true;
    if (m->volumes.listing != NULL || !m->volumes.is_open)
        return;
    m->volumes.listing = call_new(m);
    if (m->volumes.listing == NULL)
        return;
    m->volumes.is_outdated = false;
    find_pending(m, m->volumes.listing);
    runtime_volume_list(m->cfg.runtime, on_volume, on_listed, m->volumes.listing);
}

/* --- Life */

void volumes_open(struct member *m)
{
    m->volumes.is_open = m->volumes.may_have_pending = true;
    runtime_volume_watch(m->cfg.runtime, volumes_changed, m);
    volumes_changed(m);
}

void volumes_tick(struct member *m)
{
    if (m->volumes.is_open && !m->volumes.is_outdated) {
        measure(m);
        search_first_files(m);
    }
    if (m->volumes.is_outdated || (m->volumes.may_have_pending && m->volumes.listing == NULL))
        volumes_changed(m);
}

void volumes_close(struct member *m)
{
    if (m->volumes.is_open)
        runtime_volume_watch(m->cfg.runtime, NULL, NULL);
    if (m->volumes.listing != NULL)
        m->volumes.listing->member = NULL;
    if (m->volumes.measuring != NULL)
        m->volumes.measuring->member = NULL;
    if (m->volumes.searching != NULL)
        m->volumes.searching->member = NULL;
    str_map_clear(&m->volumes.put_away);
    m->volumes = (struct own_volumes){ .is_open = false };
}
