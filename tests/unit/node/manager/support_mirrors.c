/* Plays the nodes that carry out the commands for mirrored volumes. */
#include "tests/unit/node/manager/support_mirrors.h"

#include <string.h>

#include "base/unconst.h"
#include "node/manager/storage/volumes/findings.h"
#include "tests/support/unit.h"

struct mirror_lab t;

const struct volume_mirror *mirror_of(const char *name)
{
    return claim_of(&t.l.w, name)->mirror;
}

size_t mirror_node(const char *name)
{
    return number_of(&t.l, &mirror_of(name)->set.mirror.node_id);
}

static bool is_up(const struct id *node)
{
    return !id_is_none(node) && !t.l.is_down[number_of(&t.l, node)];
}

static void stay_behind(const struct mirror_command *c, struct mirror_status *s)
{
    struct mirror_set *saved = &t.left_in[t.l.volume];

    if (c->chosen_in == 0 || c->chosen_in > saved->version) {
        *saved = (struct mirror_set){ 0 };
        return;
    }
    s->is_behind = true;
    s->is_serving = s->is_mounted = s->is_connected = false;
    s->wish = WISH_RESIGN;
    if (mirror_awaited_peer(saved, true, &c->set, c->chosen_in) != NULL)
        s->set = *saved;
}

static void answer(void *lab, const struct id *node, const struct copy_command *command)
{
    const struct mirror_command *c = command->mirror;
    struct mirror_status s = t.says[number_of(lab, node)];
    struct copy_report r = { .command = *command,
                             .mirror = &s,
                             .pace = t.paces[number_of(lab, node)] };

    if (c == NULL && !(t.never_installs && command->action == COPY_INSTALL))
        obey(lab, node, command);
    if (c == NULL || !is_up(node) || t.is_silent[number_of(lab, node)])
        return;
    s.set = s.set.version > c->set.version && t.l.volume == 0 ? s.set : c->set;
    memcpy(s.key, command->copy_id.text, ID_LEN);
    s.is_connected = !t.is_cut[t.l.volume] && mirror_copy_is_made(&s.set.mirror) &&
                     is_up(&s.set.mirror.node_id) && is_up(&s.set.holder.node_id);
    s.is_mounted = !c->unmounts && !t.is_unmounted[t.l.volume];
    s.syncs_writes = c->syncs_writes;
    s.comparison = c->comparison;
    s.room = s.room != 0 ? s.room : c->room;
    s.has_grown = c->grows && !s.cannot_grow_mounted;
    if (c->fsck != 0 && t.finds != FSCK_NONE)
        s.fsck = (struct fsck_result){ c->fsck, t.finds };
    r.error = unconst(t.errors[number_of(lab, node)]);
    if (c->unmounts && t.never_unmounts) {
        s.is_mounted = true;
        r.error = unconst("container x uses the volume; stop it first");
    }
    s.is_serving = s.is_serving || (id_equal(node, &s.set.holder.node_id) &&
                                    s.wish != WISH_RESTART && s.wish != WISH_RESIGN);
    if (s.wish == WISH_NONE && s.is_connected != s.set.is_in_sync)
        s.wish = s.is_connected ? WISH_ADD : WISH_DROP;
    if (id_equal(&command->copy_id, &t.left_in[t.l.volume].mirror.id))
        stay_behind(c, &s);
    assert_int_equal(
        control_reported(t.l.w.control, node, &(struct report){ .copies = { &r, 1 } }, t.l.w.now),
        0);
}

void answer_all(void)
{
    for (t.l.volume = 0; t.l.volume < ARRAY_LEN(names); t.l.volume++)
        volume_each_command(claim_of(&t.l.w, names[t.l.volume]), answer, &t.l);
}

void answer_for(const struct volume *v)
{
    t.l.volume = 0;
    volume_each_command(v, answer, &t.l);
}

void run(int seconds)
{
    for (int i = 0; i < seconds; i++) {
        answer_all();
        pass(&t.l.w, 1);
    }
}

int ask(const char *name, struct mirror_request r)
{
    return world_apply(&t.l.w, admit_volume_mirror(world_admit(&t.l.w), name, &r));
}

bool doctor_says(const char *text)
{
    struct cluster_health health = { 0 };
    bool is_found = false;

    assert_int_equal(health_check_volumes(t.l.w.store, t.l.w.now.wall, &health), 0);
    for (size_t i = 0; i < health.findings.count; i++)
        is_found = is_found || strstr(health.findings.items[i].message, text) != NULL ||
                   strstr(str_or_empty(health.findings.items[i].remedy), text) != NULL;
    fields_deinit(&cluster_health_type, &health);
    return is_found;
}

void begin(size_t mirrored)
{
    begin_plain();
    mirror_volumes(mirrored);
}

void mirror_volumes(size_t count)
{
    for (size_t i = 0; i < count; i++)
        assert_int_equal(ask(names[i], (struct mirror_request){ .size = 64 * MIB }), 0);
    run(10);
    t.holder = holder(&t.l);
    t.mirror = mirror_node("a");
    t.third = NODES - t.holder - t.mirror;
}

int end(UNUSED void **state)
{
    world_deinit(&t.l.w);
    return 0;
}

void assert_held_by(size_t node)
{
    run(10);
    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        assert_int_equal(number_of(&t.l, &claim_of(&t.l.w, names[i])->node_id), node);
}

void begin_plain(void)
{
    memset(&t, 0, sizeof(t));
    lab_init(&t.l);
    t.holder = holder(&t.l);
    t.mirror = (t.holder + 1) % NODES;
    t.third = (t.holder + 2) % NODES;
}

void remove_node(size_t node)
{
    assert_int_equal(world_apply(&t.l.w, admit_node_remove(world_admit(&t.l.w), &t.l.w.nodes[node],
                                                           ADMIT_FORCE)),
                     0);
}

struct node_description description_of(size_t node)
{
    return store_node(t.l.w.store, &t.l.w.nodes[node])->description;
}

void describe_as(size_t node, struct node_description *d)
{
    struct world *w = &t.l.w;

    assert_int_equal(
        control_reported(w->control, &w->nodes[node], &(struct report){ .description = d }, w->now),
        0);
    (void)world_settle(w);
}

void store_as(unsigned kind, const struct object *o)
{
    assert_int_equal(world_apply(&t.l.w, transaction_update(world_admit(&t.l.w)->out, kind, o)), 0);
    (void)world_settle(&t.l.w);
}

void set_role(size_t node, enum node_role role)
{
    struct node n = *store_node(t.l.w.store, &t.l.w.nodes[node]); /* borrows */

    n.spec.role = role;
    store_as(OBJECT_NODE, node_object(&n));
}

void make_all_managers(void)
{
    for (size_t i = 0; i < NODES; i++)
        set_role(i, ROLE_MANAGER);
}

struct id db_task(void)
{
    return world_task(&t.l.w, &t.l.service, 1)->id;
}

bool db_still_runs(struct id task)
{
    const struct task *seen = store_task(t.l.w.store, &task);

    return seen != NULL && task_is_live(seen) && seen->status.state == TASK_RUNNING;
}

bool is_protected(void)
{
    return volume_mirror_works(claim_of(&t.l.w, "a"));
}
