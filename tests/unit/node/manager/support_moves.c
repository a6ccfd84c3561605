/* Plays the nodes that carry out the commands for copies. */
#include "tests/unit/node/manager/support_moves.h"

#include <string.h>

#include "tests/support/unit.h"

const char *const names[] = { "a", "b" };

size_t number_of(const struct lab *l, const struct id *node)
{
    for (size_t i = 0; i < NODES; i++)
        if (id_equal(&l->w.nodes[i], node))
            return i;
    fail_msg("no such node");
    return 0;
}

void obey(void *ctx, const struct id *node, const struct copy_command *command)
{
    struct lab *l = ctx;
    struct copy_report r = { .command = *command, .has_ended = true, .taken_at = l->w.now.wall };
    size_t at = number_of(l, node);
    struct disk *own = &l->disks[at][l->volume];
    char error[600] = "x";

    if (l->is_down[at] || command->action == COPY_KEEP)
        return;
    for (size_t i = 1; i + 2 < sizeof(error); i += 2) /* the managers cut it inside a character */
        memcpy(error + i, "\xc3\xa4", 3);
    r.progress.pause = l->pause;
    own->discards += r.command.discards;
    if (at == l->failing)
        r.error = error;
    else if (command->action >= COPY_SEND_LIVE && command->action <= COPY_SEND_FROZEN)
        l->disks[number_of(l, &command->peer)][l->volume].staged = own->named;
    else if (command->action == COPY_INSTALL)
        own->named = own->staged;
    else if (command->action != COPY_RECEIVE)
        own->named = 0;
    assert_int_equal(
        control_reported(l->w.control, node, &(struct report){ .copies = { &r, 1 } }, l->w.now), 0);
}

/* Every task that runs writes to the volumes of its node, which must have all earlier writes. */
static void write_once(struct lab *l)
{
    struct store_iter it;
    size_t writers = 0;

    STORE_EACH_OF_SERVICE (&it, l->w.store, &l->service, t) {
        if (t->status.state != TASK_RUNNING || l->is_down[number_of(l, &t->node_id)])
            continue;
        assert_int_equal(++writers, 1);
        for (size_t i = 0; i < ARRAY_LEN(names); i++)
            assert_int_equal(l->disks[number_of(l, &t->node_id)][i].named++, l->writes);
        l->writes++;
    }
}

void step(struct lab *l)
{
    for (l->volume = 0; l->volume < ARRAY_LEN(names); l->volume++)
        volume_each_command(claim_of(&l->w, names[l->volume]), obey, l);
    write_once(l);
    (void)world_settle(&l->w);
    write_once(l);
    assert_string_equal(claim_of(&l->w, "a")->node_id.text, claim_of(&l->w, "b")->node_id.text);
    world_advance(&l->w, SECOND);
    if (l->w.now.wall / SECOND % 2 == 0) /* tasks are slower than copies */
        world_agents(&l->w);
}

void steps(struct lab *l, int count)
{
    for (int i = 0; i < count; i++)
        step(l);
}

void set_down(struct lab *l, size_t node, bool is_down)
{
    l->is_down[node] = is_down;
    control_heard(l->w.control, &l->w.nodes[node], is_down ? CONTROL_LEFT : CONTROL_ALIVE,
                  l->w.now);
    (void)world_settle(&l->w);
}

size_t holder(const struct lab *l)
{
    return number_of(l, &claim_of(&l->w, "a")->node_id);
}

int request(struct lab *l, enum copy_request what, const char *name, size_t node)
{
    struct id move;

    return world_apply(&l->w, admit_volume_copy(world_admit(&l->w), what, name,
                                                l->w.nodes[node].text, 5 * SECOND, &move));
}

void lab_init(struct lab *l)
{
    memset(l, 0, sizeof(*l));
    l->failing = NODES;
    world_init(&l->w, NODES);
    assert_int_equal(create_from(&l->w,
                                 "'Name':'db','TaskTemplate':{'ContainerSpec':{'Mounts':[" MOUNT(
                                     "a") "," MOUNT("b") "]}}",
                                 &l->service),
                     0);
    pass(&l->w, 2);
    step(l);
}

void assert_settled_on(struct lab *l, size_t node)
{
    uint64_t writes;

    steps(l, 25);
    writes = l->writes;
    step(l);
    assert_true(l->writes > writes);
    assert_int_equal(holder(l), node);
    for (size_t v = 0; v < ARRAY_LEN(names); v++) {
        assert_null(claim_of(&l->w, names[v])->move);
        assert_int_equal(claim_of(&l->w, names[v])->leftovers.count, 0);
        for (size_t i = 0; i < NODES; i++)
            assert_int_equal(l->disks[i][v].named, i == node ? l->writes : 0);
    }
}

enum copy_phase phase(const struct lab *l)
{
    const struct volume_move *m = claim_of(&l->w, "a")->move;

    return m == NULL ? PHASE_IDLE : m->copy.phase;
}
