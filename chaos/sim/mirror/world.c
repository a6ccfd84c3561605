/* Plays the file system, the managers and the faults of a mirrored volume, and checks the rules. */
#include "chaos/sim/mirror/world.h"

#include <inttypes.h>
#include <string.h>

#define SETTLE_STEPS 6000

static void demand(struct mirror_world *w, bool holds, const char *violation)
{
    if (!holds && w->violation == NULL)
        w->violation = violation;
}

static void note(struct host *h, const char *what)
{
    struct mirror_world *w = h->world;
    const struct mirror_set *s = &w->command.set;

    sim_trace_number(&w->trace, w->now + s->version);
    sim_trace_line(&w->trace, w->now, "host %td %s; epoch %" PRIu64 ", version %" PRIu64 ", %s",
                   h - w->hosts, what, s->epoch, s->version, s->is_in_sync ? "in sync" : "alone");
}

static bool is_crash_state(const struct mirror_world *w, const struct image *image,
                           const struct flush *f)
{
    for (size_t i = 0; i < SECTORS; i++) {
        uint32_t write = image->sectors[i];

        if (write != f->view.sectors[i] && (write < f->next_write || w->is_forked[write]))
            return false;
    }
    return true;
}

static void check_members(struct mirror_world *w)
{
    const struct mirror_set *s = &w->command.set;

    for (struct host *h = w->hosts; h < w->hosts + HOSTS; h++)
        if (h == host_with(w, &s->holder) || (s->is_in_sync && h == host_with(w, &s->mirror)))
            demand(w, is_crash_state(w, &h->disk, &w->last_flush),
                   "a member of the in-sync set lacks an acknowledged write, or has a forked one");
}

/* --- The file system */

static void mount(struct host *h, uint64_t epoch)
{
    struct mirror_world *w = h->world;

    for (struct host *other = w->hosts; other < w->hosts + HOSTS; other++) {
        if (other->epoch == 0 || other->has_successor)
            continue;
        demand(w, other->epoch < epoch, "an old epoch is mounted");
        other->has_successor = true;
        other->of_successor = h->disk;
    }
    demand(w, is_crash_state(w, &h->cache, &w->last_flush), "a mount lacks an acknowledged write");
    h->epoch = epoch;
    h->view = h->cache;
    h->has_successor = false;
    note(h, "mounts");
}

static void use_volume(struct host *h)
{
    struct mirror_world *w = h->world;
    size_t count = prng_range(&w->random, 1, 3), at = prng_below(&w->random, SECTORS - count + 1);
    uint32_t *sectors = &h->view.sectors[at];
    uint8_t found[3 * SECTOR_LEN];

    if (replica_read(h->replica, at * SECTOR_LEN, found, count * SECTOR_LEN) < 0)
        return;
    demand(w, memcmp(found, sectors, count * SECTOR_LEN) == 0,
           "a read does not return the last write");
    for (size_t i = 0; i < count; i++)
        sectors[i] = w->next_write;
    w->is_forked[w->next_write++] = h->has_successor;
    if (replica_write(h->replica, at * SECTOR_LEN, slice_of(sectors, count * SECTOR_LEN)) == 0 &&
        h->flush_count < ARRAY_LEN(h->flushes) && prng_chance(&w->random, 0.4))
        h->flushes[h->flush_count++] =
            (struct flush){ replica_flush(h->replica), h->view, w->next_write };
}

static void end_flushes(struct host *h)
{
    struct mirror_world *w = h->world;

    while (h->flush_count > 0 && h->flushes[0].number <= replica_flushed(h->replica)) {
        if (h->has_successor)
            demand(w, is_crash_state(w, &h->of_successor, &h->flushes[0]),
                   "a former holder acknowledges what its successor lacks");
        else
            w->last_flush = h->flushes[0];
        memmove(h->flushes, h->flushes + 1, --h->flush_count * sizeof(*h->flushes));
        w->acknowledged++;
        note(h, "acknowledges a flush");
    }
}

/* --- The managers. Any earlier command or report may come again. */

static void make_copy(struct host *h)
{
    struct mirror_world *w = h->world;

    host_stop_replica(h, /*loses_power=*/false);
    *h = (struct host){ .world = w, .state.is_partial = true };
    prng_bytes(&w->random, h->copy.key, sizeof(h->copy.key));
}

static void command(struct host *h)
{
    struct mirror_world *w = h->world;
    struct mirror_command *c = &w->commands[prng_below(&w->random, HISTORY_LEN)];

    if (prng_chance(&w->random, 0.7))
        *c = w->command;
    if (!h->is_stalled[STALL_COMMANDS])
        replica_command(h->replica, c);
}

static void report(struct host *h)
{
    struct mirror_world *w = h->world;
    struct mirror_status *s = &w->reports[prng_below(&w->random, HISTORY_LEN)];

    if (prng_chance(&w->random, 0.7))
        *s = replica_status(h->replica);
    if (!h->is_stalled[STALL_REPORTS] && mirror_set_grant(&w->command.set, s))
        note(h, enum_text(&mirror_wish_names, (int)s->wish));
}

/* --- Steps */

static bool happens(struct host *h, uint64_t chance, const char *what)
{
    bool does = chance > 0 && prng_below(&h->world->random, 10000) < chance;

    if (does && what != NULL)
        note(h, what);
    return does;
}

static void add_faults(struct mirror_world *w, struct host *h)
{
    const struct mirror_options *o = &w->options;
    bool *is_stalled = &h->is_stalled[prng_below(&w->random, STALL_COUNT)];

    if (happens(h, o->power, "loses power"))
        host_stop_replica(h, /*loses_power=*/true);
    if (happens(h, o->kill, "is killed"))
        host_stop_replica(h, /*loses_power=*/false);
    if (happens(h, o->disk_error, "will have an error of its disk"))
        h->good_calls = (unsigned)prng_range(&w->random, 1, 8);
    if (*is_stalled ? happens(h, 400, "continues") : happens(h, o->stall, "stalls"))
        *is_stalled = !*is_stalled;
    if (h->replica != NULL && happens(h, o->reset, "loses its connection"))
        replica_disconnect(h->replica);
    if (happens(h, o->promote, "suspects the holder"))
        w->promotions += mirror_set_promote(&w->command.set);
    if (h != host_with(w, &w->command.set.holder) && happens(h, o->replace, "is the new mirror")) {
        make_copy(h);
        mirror_set_replace(&w->command.set, &h->copy);
    }
    if (happens(h, o->leap, NULL))
        w->now += prng_below(&w->random, 1500 * NS_PER_MS);
}

static void step_host(struct mirror_world *w, struct host *h)
{
    static void (*const events[])(
        struct host * h) = { host_use_network, host_use_network, host_use_network, host_use_network,
                             host_end_sync,    host_write_back,  command,          report };
    struct mirror_status status;

    events[prng_below(&w->random, ARRAY_LEN(events))](h);
    if (h->epoch != 0 && replica_can_write(h->replica) && happens(h, w->options.writes, NULL))
        use_volume(h);
    if (prng_chance(&w->random, 0.3))
        return; /* more events come in this batch */
    replica_step(h->replica, w->now);
    status = replica_status(h->replica);
    if (status.is_serving && h->epoch == 0)
        mount(h, status.set.epoch);
    end_flushes(h);
    if (status.disk_error < 0)
        host_stop_replica(h, prng_chance(&w->random, 0.5));
}

static void run_steps(struct mirror_world *w, uint64_t count, bool checks_members)
{
    for (; count > 0 && w->violation == NULL; count--) {
        struct host *h = &w->hosts[prng_below(&w->random, HOSTS)];

        w->now += prng_below(&w->random, 20 * NS_PER_MS);
        add_faults(w, h);
        if (h->replica != NULL)
            step_host(w, h);
        else if (happens(h, 1000, "starts"))
            host_start_replica(h);
        if (checks_members)
            check_members(w);
    }
}

static void check_settled(struct mirror_world *w)
{
    struct host *holder = host_with(w, &w->command.set.holder),
                *mirror = host_with(w, &w->command.set.mirror);

    if (holder == NULL || mirror == NULL || holder->epoch == 0 || !w->command.set.is_in_sync) {
        demand(w, false, "the volume is not mounted and in sync after the faults");
        return;
    }
    demand(w, holder->flush_count == 0, "a flush waits for ever");
    demand(w, memcmp(&holder->view, &mirror->disk, sizeof(mirror->disk)) == 0, "the copies differ");
    for (size_t i = 0; i < MARKS_LEN; i++)
        demand(w, (holder->saved_marks[i] | mirror->saved_marks[i]) == 0, "a mark stays for ever");
    mirror->cache.sectors[prng_below(&w->random, SECTORS)]++;
    mirror->disk = mirror->cache;
    w->command.comparison = 1;
    run_steps(w, SETTLE_STEPS / 3, /*checks_members=*/false);
    demand(w,
           memcmp(&holder->view, &mirror->disk, sizeof(mirror->disk)) == 0 &&
               replica_status(holder->replica).mended == 2 * SECTOR_LEN,
           "a comparison does not mend a damaged block");
}

void mirror_world_run(struct mirror_world *w, uint64_t seed, FILE *text)
{
    prng_init(&w->random, seed);
    sim_trace_init(&w->trace, text);
    w->next_write = w->last_flush.next_write = 1;
    for (size_t i = 0; i < HOSTS; i++) {
        w->hosts[i].world = w;
        make_copy(&w->hosts[i]);
    }
    w->command.set = (struct mirror_set){ .size = SECTORS * SECTOR_LEN,
                                          .holder = w->hosts[0].copy,
                                          .needs_both = w->options.needs_both != 0 };
    mirror_set_begin_epoch(&w->command.set);
    w->commands[0] = w->command;
    mirror_set_replace(&w->command.set, &w->hosts[1].copy);
    run_steps(w, MIN(w->options.steps, STEPS_MAX), /*checks_members=*/true);
    w->options = (struct mirror_options){ 0 };
    for (size_t i = 0; i < HOSTS; i++) {
        w->hosts[i].good_calls = 0;
        memset(w->hosts[i].is_stalled, 0, sizeof(w->hosts[i].is_stalled));
    }
    run_steps(w, 2 * SETTLE_STEPS, /*checks_members=*/true);
    if (w->violation == NULL)
        check_settled(w);
    for (size_t i = 0; i < HOSTS; i++)
        host_stop_replica(&w->hosts[i], /*loses_power=*/false);
}
