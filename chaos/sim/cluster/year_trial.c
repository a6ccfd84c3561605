/* chaos/sim/cluster/year_trial.c - Switches one machine off in a copy of the world, and finds out which stacks work
 * again. The copy is a child process.
 *
 * A stack works if none of its data was only on that machine, and there is a machine that clients get to, and that
 * reaches a working container of each service. A container works if it has run for a while, has the files that its
 * predecessor had, and its volume acknowledges writes. A schedule works if it starts a run that has its files. */
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/check.h"
#include "chaos/sim/cluster/mirrors.h"
#include "chaos/sim/cluster/year.h"
#include "node/shared/object/stack.h"

#define FIRST_LOOK_NS (15 * NS_PER_S) /* by then the managers have acted on the loss */
#define LAST_LOOK_NS  (75 * NS_PER_S)
#define STEADY_NS     (2 * NS_PER_S)

/* A service, as it was before the loss. */
struct duty {
    struct id id;
    char name[16];
    size_t stack;
    bool is_schedule, has_port;
    bool had_files, has_lost_data;
    bool has_run; /* a schedule, since the loss */
};

struct watch {
    struct world *world;
    struct computer *lost;
    mono_ns lost_at;
    struct duty duties[YEAR_STACKS_MAX * YEAR_SERVICES_MAX];
    size_t count;
};

#define EACH_CONTAINER(k, c)                                                                 \
    LIST_EACH (link, &(c)->containers)                                                       \
        for (const struct sim_container *k = CONTAINER_OF(link, struct sim_container, link); \
             (k) != NULL; (k) = NULL)

/* --- Before the loss */

static void note_container(const struct watch *t, struct duty *d, const struct sim_container *k)
{
    d->has_lost_data =
        d->has_lost_data || (!d->is_schedule && strstr(k->spec.image, IMAGE_WITH_VOLUME) != NULL);
    for (size_t i = 0; i < k->spec.mounts.count; i++) {
        const struct container_mount *m = &k->spec.mounts.items[i];

        if (m->kind != CONTAINER_MOUNT_BIND)
            continue;
        d->had_files = t->lost->machine.has_files;
        d->has_lost_data = d->has_lost_data || !m->read_only;
    }
}

static void list_duties(struct watch *t, const struct store *store)
{
    struct store_iter it;

    STORE_EACH (&it, store, OBJECT_SERVICE, struct service, s) {
        struct duty *d = &t->duties[t->count];

        if (!id_is_none(&s->checks) || s->pending_delete)
            continue;
        CHECK(t->count++ < ARRAY_LEN(t->duties));
        *d = (struct duty){ .id = s->id,
                            .stack = (size_t)(stack_of(&s->spec)[1] - '0'),
                            .is_schedule = service_is_job(&s->spec),
                            .has_port = s->endpoint.ports.count > 0 };
        (void)snprintf(d->name, sizeof(d->name), "%s", s->spec.name);
        EACH_CONTAINER(k, t->lost)
        if (id_equal(&k->service, &s->id) &&
            (d->is_schedule ? k->started != 0 : k->state == CONTAINER_RUNNING))
            note_container(t, d, k);
    }
}

/* --- After it */

static bool mount_works(const struct watch *t, const struct computer *c,
                        const struct container_mount *m)
{
    const char *volume = volume_of_mount(m);

    if (volume == NULL || !volume_is_mirrored_anywhere(t->world, volume))
        return true;
    return mirror_is_mounted(c, volume) &&
           mirrored_of(t->world, volume)->acknowledged_at + STEADY_NS >= t->world->clock.now;
}

static bool works(const struct watch *t, const struct duty *d, const struct computer *c,
                  const struct sim_container *k)
{
    if (!id_equal(&k->service, &d->id) || k->state != CONTAINER_RUNNING ||
        t->world->clock.now < k->started + STEADY_NS ||
        machine_obstacle(c, &k->spec, &(struct start_fault){ 0 }) != NULL ||
        (d->had_files && k->started > t->lost_at && !c->machine.has_files))
        return false;
    for (size_t i = 0; i < k->spec.mounts.count; i++)
        if (!mount_works(t, c, &k->spec.mounts.items[i]))
            return false;
    return true;
}

static bool has_bind(const struct sim_container *k)
{
    for (size_t i = 0; i < k->spec.mounts.count; i++)
        if (k->spec.mounts.items[i].kind == CONTAINER_MOUNT_BIND)
            return true;
    return false;
}

static bool has_files_anywhere(const struct world *w)
{
    for (unsigned i = 0; i < w->computer_count; i++)
        if (!w->computers[i].is_outside && w->computers[i].machine.has_files)
            return true;
    return false;
}

static void note_runs(struct watch *t)
{
    for (struct duty *d = t->duties; d < t->duties + t->count; d++)
        for (unsigned i = 0; i < t->world->computer_count && d->is_schedule; i++)
            EACH_CONTAINER(k, &t->world->computers[i])
    if (id_equal(&k->service, &d->id) && k->started > t->lost_at &&
        (!has_bind(k) || t->world->computers[i].machine.has_files || !has_files_anywhere(t->world)))
        d->has_run = true;
}

static bool is_led(const struct computer *c)
{
    const struct daemon *leader = leading_daemon(c->world);
    const struct member *m = c->daemon == NULL ? NULL : c->daemon->member;

    return leader != NULL && m != NULL && link_is_up(m->links, &leader->computer->cert.node);
}

/* The leader carries the traffic that has no other way. */
static bool are_connected(const struct computer *a, const struct computer *b)
{
    return computer_may_dial(a, b) || computer_may_dial(b, a) || (is_led(a) && is_led(b));
}

static bool routes_to(const struct computer *c, const struct sim_container *k)
{
    const struct omap_node *at = NULL;
    const struct id *backend;

    while ((backend = route_next(c, &k->service, &at)) != NULL)
        if (id_equal(backend, &k->task))
            return true;
    return false;
}

static bool is_served_at(const struct watch *t, const struct duty *d, const struct computer *front)
{
    for (unsigned i = 0; i < t->world->computer_count; i++) {
        const struct computer *c = &t->world->computers[i];

        EACH_CONTAINER(k, c)
        if (works(t, d, c, k) && are_connected(front, c) && (!d->has_port || routes_to(front, k)))
            return true;
    }
    return false;
}

/* Without a floating address or a balancer, clients know the address of one machine, which may be the lost one. */
static bool gets_clients(const struct computer *c)
{
    return c->world->year->has_balancer || lan_gets_answer(c, c);
}

/* Returns the number of the stack's duties that are met at `front`, before the first that is not. */
static size_t count_met(const struct watch *t, size_t stack, const struct computer *front,
                        struct errmsg *why)
{
    size_t met = 0;

    for (const struct duty *d = t->duties; d < t->duties + t->count; d++) {
        const char *failure = d->has_lost_data             ? "has lost data"
                              : d->is_schedule             ? (d->has_run ? NULL : "starts no run")
                              : !is_served_at(t, d, front) ? "does not work"
                              : d->has_port && !gets_clients(front) ? "gets no clients"
                                                                    : NULL;

        if (d->stack != stack)
            continue;
        if (failure != NULL) {
            errmsg_set(why, 0, "%s %s", d->name, failure);
            return met;
        }
        met++;
    }
    *why = (struct errmsg){ "" };
    return SIZE_MAX;
}

/* Tells of the machine from which the most works. */
static struct errmsg failure_of(const struct watch *t, size_t stack)
{
    struct errmsg best = { "no machine is left" }, why;
    size_t most = 0;

    for (unsigned i = 0; i < t->world->computer_count; i++) {
        const struct computer *c = &t->world->computers[i];
        size_t met;

        if (!c->is_outside && c->powered && (met = count_met(t, stack, c, &why)) >= most) {
            most = met;
            best = why;
        }
    }
    return best;
}

static struct trial watch_loss(struct computer *lost)
{
    struct world *w = lost->world;
    struct watch t = { .world = w, .lost = lost, .lost_at = w->clock.now };
    struct trial trial = { 0 };
    bool is_open = true;

    list_duties(&t, leading_store(w));
    drill_switch_off(lost);
    for (size_t i = 0; i < w->year->stack_count; i++)
        trial.failures[i] = (struct errmsg){ "the trial has ended early" };
    while (is_open && !w->result.failed && w->clock.now < t.lost_at + LAST_LOOK_NS) {
        drill_wait(w, NS_PER_S);
        note_runs(&t);
        is_open = w->clock.now < t.lost_at + FIRST_LOOK_NS;
        for (size_t i = 0; i < w->year->stack_count && w->clock.now >= t.lost_at + FIRST_LOOK_NS;
             i++) {
            if (trial.failures[i].text[0] != '\0')
                trial.failures[i] = failure_of(&t, i);
            is_open = is_open || trial.failures[i].text[0] != '\0';
        }
    }
    return trial;
}

/* --- The copy of the world */

struct outcome {
    struct trial trial;
    struct cluster_result result;
};

struct trial trial_of_loss(struct computer *lost)
{
    struct world *w = lost->world;
    struct outcome *out =
        mmap(NULL, sizeof(*out), PROT_READ | PROT_WRITE,
             /* cppcheck-suppress invalidFunctionArg ; an anonymous mapping has no file */
             MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    struct trial trial;
    int status;
    pid_t child;

    (void)fflush(NULL); /* or both processes would write what is buffered */
    child = fork();
    CHECK(out != MAP_FAILED && child >= 0);
    if (child == 0) {
        out->trial = watch_loss(lost);
        out->result = w->result;
        sim_trace_line(&w->trace, w->clock.now, "the trial ends, and the loss of %u is undone",
                       lost->index);
        (void)fflush(NULL);
        _exit(0);
    }
    CHECK(waitpid(child, &status, 0) == child);
    if (status != 0 || out->result.failed)
        world_fail(w, "after the loss of %s: %s", lost->hostname,
                   status != 0 ? "the simulator has crashed" : out->result.violation);
    trial = out->trial;
    CHECK(munmap(out, sizeof(*out)) == 0);
    return trial;
}
