/* Plays the file system, the managers and the faults of a mirrored volume, and checks the rules. */
#include "chaos/sim/mirror/world.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "node/shared/object/volume_mirror.h"

#define SETTLE_STEPS 14000
#define QUIET_STEPS  300
#define FULL_SIZE    (SECTORS * SECTOR_LEN)

void world_demand(struct mirror_world *w, bool holds, const char *violation)
{
    if (!holds && w->violation == NULL)
        w->violation = violation;
}

void world_note(struct host *h, const char *what)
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

        if (write == 0 && w->last_discard[i] >= f->next_write)
            continue;
        if (write != f->view.sectors[i] &&
            (write < f->next_write || write >= w->next_write || w->is_forked[write]))
            return false;
    }
    return true;
}

/* Returns whether the image has every acknowledged write. */
bool world_is_current(const struct mirror_world *w, const struct image *image)
{
    return is_crash_state(w, image, &w->last_flush);
}

static void check_members(struct mirror_world *w)
{
    const struct mirror_set *s = &w->command.set;

    for (struct host *h = w->hosts; h < w->hosts + HOSTS; h++) {
        const bool is_member = h == host_with(w, &s->holder) ||
                               (s->is_in_sync && h == host_with(w, &s->mirror)) ||
                               (s->is_spare_in_sync && h == host_with(w, &s->spare));

        if (is_member && !h->has_gone_back && !h->disk.state.is_behind)
            world_demand(
                w, world_is_current(w, &h->disk.files.image),
                "a member of the in-sync list lacks an acknowledged write, or has a forked one");
    }
}

/* --- The file system */

static void mount(struct host *h, uint64_t epoch)
{
    struct mirror_world *w = h->world;

    for (struct host *other = w->hosts; other < w->hosts + HOSTS; other++) {
        if (other->epoch == 0 || other->has_successor)
            continue;
        world_demand(w, other->epoch < epoch, "an old epoch is mounted");
        other->has_successor = true;
        other->of_successor = h->disk.files.image;
    }
    h->view = host_image(h);
    world_demand(w, w->is_drilling || world_is_current(w, &h->view),
                 "a mount lacks an acknowledged write");
    h->epoch = epoch;
    h->state = NULL;
    points_note_state(h);
    h->has_successor = false;
    world_note(h, "mounts");
}

void world_write(struct host *h, size_t at, size_t count, bool flushes)
{
    struct mirror_world *w = h->world;
    const uint32_t content = w->next_write++,
                   sectors[WRITE_SECTORS] = { content, content, content };
    const uint64_t number =
        replica_write(h->replica, at * SECTOR_LEN, slice_of(sectors, count * SECTOR_LEN));

    w->is_forked[content] = h->has_successor;
    if (number == 0)
        return;
    h->writes[h->write_count++] = (struct open_write){ number, at, count, content, flushes, false };
    if (flushes)
        replica_flush(h->replica);
}

static void discard(struct host *h, size_t at, size_t count)
{
    struct mirror_world *w = h->world;
    const uint64_t before = replica_accepted(h->replica);
    const size_t taken =
        replica_discard(h->replica, at * SECTOR_LEN, count * SECTOR_LEN) / SECTOR_LEN;

    if (replica_accepted(h->replica) == before) {
        for (size_t i = at; i < at + taken; i++)
            world_demand(w, h->view.sectors[i] == 0, "a discard passes over data");
        return;
    }
    w->discards++;
    h->writes[h->write_count++] =
        (struct open_write){ before + 1, at, taken, w->next_write++, true, true };
    replica_flush(h->replica);
}

static void note_applied(struct host *h, const struct open_write *write)
{
    struct mirror_world *w = h->world;

    for (size_t i = write->at; i < write->at + write->count; i++) {
        h->view.sectors[i] = write->is_discard ? 0 : write->content;
        if (write->is_discard && !h->has_successor)
            w->last_discard[i] = write->content;
        /* If this write never reached a mirror whose sector is damaged, neither copy would have the
         * former content. Such a loss is for the drills, so here the damage ends. */
        for (struct host *other = w->hosts; other < w->hosts + HOSTS; other++)
            if (other != h)
                other->disk.damage[i] = DAMAGE_NONE;
    }
    w->is_forked[write->content] = h->has_successor;
    points_note_state(h);
    if (write->flushes && h->flush_count < ARRAY_LEN(h->flushes))
        h->flushes[h->flush_count++] = (struct flush){ write->number, h->view, write->content + 1 };
}

static void note_applied_writes(struct host *h)
{
    while (h->write_count > 0 && h->writes[0].number <= replica_applied(h->replica)) {
        note_applied(h, &h->writes[0]);
        memmove(h->writes, h->writes + 1, --h->write_count * sizeof(*h->writes));
    }
}

/* Now and then a read is given up, so that one which waits for a repair does not keep its place for long. */
static void continue_read(struct host *h, struct replica_read *read)
{
    struct mirror_world *w = h->world;
    const size_t at = read->offset / SECTOR_LEN, count = read->len / SECTOR_LEN;
    struct slice found;
    const int rc = replica_read(h->replica, read, &found);

    if (rc == 0)
        world_demand(w, memcmp(found.ptr, &h->view.sectors[at], found.len) == 0,
                     "a read does not return the last write");
    else if (rc != -EAGAIN && h->epoch != 0)
        world_demand(w, has_damage(h, at, count), "a read fails although no sector is damaged");
    if (rc == -EAGAIN && !prng_chance(&w->random, 0.02))
        return;
    replica_cancel_read(h->replica, read);
    *read = (struct replica_read){ 0 };
}

/* Writes often continue or overlap the previous one. */
static void use_volume(struct host *h)
{
    struct mirror_world *w = h->world;
    /* As after a mount, the holder uses a new size even if the mirror has not learnt of it. */
    const size_t sectors = h->disk.state.set.size / SECTOR_LEN;
    const size_t count = prng_range(&w->random, 1, WRITE_SECTORS);
    const size_t near = h->last_end - MIN(h->last_end, prng_below(&w->random, 3));
    const size_t at = prng_chance(&w->random, 0.5) ? MIN(near, sectors - count)
                                                   : prng_below(&w->random, sectors - count + 1);
    struct replica_read *read = &h->reads[prng_below(&w->random, ARRAY_LEN(h->reads))];

    if (read->len == 0)
        *read = (struct replica_read){ .offset = at * SECTOR_LEN, .len = count * SECTOR_LEN };
    if (prng_chance(&w->random, 0.2))
        return;
    h->last_end = at + count;
    if (host_is_thin(h) && prng_chance(&w->random, 0.25))
        discard(h, at, count);
    else
        world_write(h, at, count, prng_chance(&w->random, 0.4));
}

static void end_flushes(struct host *h)
{
    struct mirror_world *w = h->world;

    while (h->flush_count > 0 && h->flushes[0].number <= replica_flushed(h->replica)) {
        if (h->has_successor)
            world_demand(w, is_crash_state(w, &h->of_successor, &h->flushes[0]),
                         "a former holder acknowledges what its successor lacks");
        else
            w->last_flush = h->flushes[0];
        memmove(h->flushes, h->flushes + 1, --h->flush_count * sizeof(*h->flushes));
        w->acknowledged++;
        world_note(h, "acknowledges a flush");
    }
}

/* --- The managers. Any earlier command or report may come again. */

static void make_copy(struct host *h)
{
    struct mirror_world *w = h->world;

    host_stop_replica(h, /*loses_power=*/false);
    *h =
        (struct host){ .world = w,
                       .disk.state = { .is_partial = true, .summed_extents = REPLICA_ALL_SUMMED } };
    w->generations[h - w->hosts] = 0;
    prng_bytes(&w->random, h->copy.key, sizeof(h->copy.key));
}

void world_replace_mirror(struct host *h)
{
    if (mirror_copy_is_made(&h->world->command.set.spare))
        mirror_set_replace_spare(&h->world->command.set, &(struct mirror_copy){ 0 });
    make_copy(h);
    mirror_set_replace(&h->world->command.set, &h->copy);
}

static void command(struct host *h)
{
    struct mirror_world *w = h->world;
    struct mirror_command *c = &w->commands[prng_below(&w->random, HISTORY_LEN)];
    const uint64_t epoch = h->disk.state.set.epoch;
    struct mirror_command own;

    if (prng_chance(&w->random, 0.7))
        *c = w->command;
    if (h->is_stalled[STALL_COMMANDS])
        return;
    own = *c;
    if (h == host_with(w, &c->set.spare))
        own.set = mirror_set_for_spare(&c->set);
    replica_command(h->replica, &own);
    if (h->log != NULL)
        point_log_set_disk_low(h->log, h->is_disk_low);
    if (h->disk.state.set.epoch != epoch)
        h->began_at = world_wall_time(w);
}

/* Returns whether the copy's present status says that it has gone back. */
static bool follow_generation(struct host *h)
{
    uint64_t *recorded = &h->world->generations[h - h->world->hosts];
    const struct mirror_status s = replica_status(h->replica);
    struct mirror_view view = { .generation = *recorded };

    mirror_view_follow_generation(&view, &s);
    *recorded = view.generation;
    return view.went_back;
}

/* The managers fail over only in answer to a report of the mirror. One in four is delayed, so that the
 * mirror may have left meanwhile. */
static void fail_over(struct mirror_world *w)
{
    struct host *mirror = host_with(w, &w->command.set.mirror);

    if (mirror == NULL)
        return;
    /* The holder is not really lost, so it notices a mirror that has gone back before the managers could. */
    if (mirror->has_gone_back && (mirror->replica == NULL || mirror->snapshot.state.generation >=
                                                                 w->generations[mirror - w->hosts]))
        return;
    if ((mirror->replica != NULL && follow_generation(mirror)) ||
        (mirror->disk.state.is_behind && prng_chance(&w->random, 0.75)))
        return;
    w->promotions += mirror_set_promote(&w->command.set);
}

/* Answers a holder that refuses its new mirror. The former mirror returns if it still exists.
 * Otherwise a user chooses the holder's data. */
static void follow_refusal(struct host *h, const struct mirror_status *s)
{
    struct mirror_command *c = &h->world->command;
    const struct mirror_copy *peer =
        mirror_awaited_peer(&s->set, s->is_behind, &c->set, c->chosen_in);

    if (peer == NULL)
        return;
    world_note(h, "refuses its mirror");
    if (c->set.is_in_sync)
        fail_over(h->world);
    else if (host_with(h->world, peer) == NULL)
        c->chosen_in = ++c->set.version;
    else if (host_with(h->world, peer) == host_with(h->world, &c->set.spare))
        mirror_set_replace_spare(&c->set, &(struct mirror_copy){ 0 });
    else
        mirror_set_replace(&c->set, peer);
}

/* A mirror that lacks space may leave just as its holder goes back. The managers then trust neither copy, whether or
 * not they have swapped the roles, and a user chooses the one that has left. Returns whether that has happened. */
static bool follow_choice(struct mirror_world *w)
{
    struct mirror_command *c = &w->command;
    struct host *holder = host_with(w, &c->set.holder), *mirror = host_with(w, &c->set.mirror);
    struct host *old = holder->has_gone_back ? holder : mirror,
                *chosen = old == holder ? mirror : holder;

    if (mirror == NULL || c->set.is_in_sync || !old->has_gone_back || old->epoch != 0 ||
        !chosen->disk.state.is_behind || chosen->disk.state.is_partial)
        return false;
    world_note(chosen, "is chosen by a user");
    c->set.holder = chosen->copy;
    world_replace_mirror(old);
    mirror_set_begin_epoch(&c->set);
    c->chosen_in = c->set.version;
    return true;
}

static void report(struct host *h)
{
    struct mirror_world *w = h->world;
    struct mirror_status *s = &w->reports[prng_below(&w->random, HISTORY_LEN)];
    const bool is_fresh = prng_chance(&w->random, 0.7);
    bool went_back;

    if (is_fresh)
        *s = replica_status(h->replica);
    if (h->is_stalled[STALL_REPORTS] || follow_choice(w))
        return;
    if (w->ignores_spares)
        s->spare = (struct spare_status){ 0 };
    went_back = is_fresh && follow_generation(h);
    if (is_fresh && h == host_with(w, &w->command.set.mirror) && (went_back || s->is_behind))
        (void)mirror_set_drop(&w->command.set);
    if (!went_back && mirror_set_grant(&w->command.set, s))
        world_note(h, enum_text(&mirror_wish_names, (int)s->wish));
    else if (is_fresh && h == host_with(w, &w->command.set.holder) &&
             (went_back || s->wish == WISH_RESIGN))
        fail_over(w);
    if (is_fresh && !went_back && h == host_with(w, &w->command.set.holder))
        follow_refusal(h, s);
}

/* --- Steps */

bool world_happens(struct host *h, uint64_t chance, const char *what)
{
    bool does = chance > 0 && prng_below(&h->world->random, 10000) < chance;

    if (does && what != NULL)
        world_note(h, what);
    return does;
}

/* Without this condition, replacing the mirror would destroy the only good copy. The holder may be
 * behind, unknown to the managers, as long as `target` is not the peer that it has left. */
static bool can_fill_mirror(struct mirror_world *w, const struct host *target)
{
    for (const struct host *h = w->hosts; h < w->hosts + HOSTS; h++) {
        const struct mirror_set *saved = &h->disk.state.set;
        const bool needs_target =
            target == host_with(w, &saved->holder) || target == host_with(w, &saved->mirror);

        if (h->has_gone_back || has_damage(h, 0, SECTORS) ||
            (needs_target && (h->is_departing || h->disk.state.is_behind)))
            return false;
    }
    return true;
}

void world_replace_spare(struct host *h)
{
    make_copy(h);
    mirror_set_replace_spare(&h->world->command.set, &h->copy);
}

/* A former mirror may stay as the spare, and return. */
static void change_spare(struct mirror_world *w, struct host *h)
{
    struct mirror_set *s = &w->command.set;

    if (h != host_with(w, &s->spare)) {
        if (!host_is_in_pair(h) && can_fill_mirror(w, h) &&
            world_happens(h, w->options.spare, "is the spare"))
            world_replace_spare(h);
    } else if (s->is_spare_in_sync && can_fill_mirror(w, host_with(w, &s->mirror)) &&
               retention_allows_exchange(h) &&
               world_happens(h, 10 * w->options.spare, "takes the mirror's place")) {
        w->exchanges += mirror_set_exchange(s);
    } else if (world_happens(h, w->options.spare / 4, "is given up")) {
        mirror_set_replace_spare(s, &(struct mirror_copy){ 0 });
    } else if (world_happens(h, w->options.spare / 16, "is forgotten")) {
        s->spare = (struct mirror_copy){ 0 };
        s->is_spare_in_sync = false;
    }
}

static void add_faults(struct mirror_world *w, struct host *h)
{
    const struct mirror_options *o = &w->options;
    bool *is_stalled = &h->is_stalled[prng_below(&w->random, STALL_COUNT)];

    if (world_happens(h, o->power, "loses power"))
        host_stop_replica(h, /*loses_power=*/true);
    if (world_happens(h, o->kill, "is killed"))
        host_stop_replica(h, /*loses_power=*/false);
    if (world_happens(h, o->disk_error, "will have an error of its disk"))
        h->good_calls = (unsigned)prng_range(&w->random, 1, 8);
    if (*is_stalled ? !w->keeps_stalls && world_happens(h, 400, "continues")
                    : world_happens(h, o->stall, "stalls"))
        *is_stalled = !*is_stalled;
    if (h->replica != NULL && world_happens(h, o->reset, "loses its connection"))
        replica_disconnect(h->replica, prng_chance(&w->random, 0.7) ? LINK_PEER : LINK_SPARE);
    if (world_happens(h, o->promote, "suspects the holder"))
        fail_over(w);
    if (w->command.set.size < FULL_SIZE && world_happens(h, o->grow, "grows the volume"))
        mirror_set_grow(&w->command.set, w->command.set.size + FULL_SIZE / EXTENTS);
    add_disk_faults(w, h);
    if (h != host_with(w, &w->command.set.holder) && can_fill_mirror(w, h) &&
        retention_allows_replacement(w) && world_happens(h, o->replace, "is the new mirror"))
        world_replace_mirror(h);
    change_spare(w, h);
    if (world_happens(h, o->leap, NULL))
        w->now += prng_below(&w->random, 1500 * NS_PER_MS);
}

void world_step_replica(struct host *h)
{
    struct mirror_status status;

    (void)replica_step(h->replica, h->world->now);
    note_applied_writes(h);
    for (size_t i = 0; i < ARRAY_LEN(h->reads); i++)
        if (h->reads[i].len > 0)
            continue_read(h, &h->reads[i]);
    status = replica_status(h->replica);
    if (status.is_serving && h->epoch == 0)
        mount(h, status.set.epoch);
    end_flushes(h);
}

static void step_host(struct mirror_world *w, struct host *h)
{
    static void (*const events[])(struct host * h) = { host_use_network,
                                                       host_use_network,
                                                       host_use_network,
                                                       host_use_network,
                                                       host_write_back,
                                                       command,
                                                       report };
    struct mirror_status status;

    events[prng_below(&w->random, ARRAY_LEN(events))](h);
    if (h->replica == NULL)
        return;
    host_advance_disk(h);
    if (h->epoch != 0 && replica_can_write(h->replica) && world_happens(h, w->options.writes, NULL))
        use_volume(h);
    if (prng_chance(&w->random, 0.3))
        return; /* more events come in this batch */
    world_step_replica(h);
    status = replica_status(h->replica);
    if (h->log != NULL && status.disk_error == 0 && world_happens(h, 50, NULL))
        points_check(h);
    if (h->log != NULL && point_log_points(h->log)->count + 1 >= POINTS_MAX)
        w->has_lacked_room = true;
    if (status.disk_error < 0 || (h->is_departing && world_happens(h, 200, "has shut down")))
        host_stop_replica(h, prng_chance(&w->random, 0.5));
}

void world_run_steps(struct mirror_world *w, uint64_t count)
{
    for (; count > 0 && w->violation == NULL; count--) {
        struct host *h = &w->hosts[prng_below(&w->random, HOSTS)];

        w->now += 2 + prng_below(&w->random, 20 * NS_PER_MS);
        add_faults(w, h);
        if (h->replica != NULL)
            step_host(w, h);
        else if (world_happens(h, 1000, "starts"))
            host_start_replica(h);
        watch_calm(w);
        if (!w->is_drilling)
            check_members(w);
    }
}

/* The drills are for two copies. */
static void check_settled_spare(struct mirror_world *w, const struct host *holder)
{
    struct host *spare = host_with(w, &w->command.set.spare);

    if (spare == NULL)
        return;
    world_demand(w,
                 w->command.set.is_spare_in_sync &&
                     memcmp(&holder->view, &spare->disk.files.image, sizeof(holder->view)) == 0,
                 "the spare is not in sync after the faults");
    world_demand(w, !replica_status(spare->replica).points.lacks_past,
                 "the spare fetches points for ever");
    points_check(spare);
    mirror_set_replace_spare(&w->command.set, &(struct mirror_copy){ 0 });
}

static bool is_any_fetching(struct mirror_world *w)
{
    const struct mirror_copy *copies[] = { &w->command.set.holder, &w->command.set.mirror,
                                           &w->command.set.spare };

    for (size_t i = 0; i < ARRAY_LEN(copies); i++) {
        const struct host *h = host_with(w, copies[i]);

        if (h != NULL && h->replica != NULL && replica_status(h->replica).points.lacks_past)
            return true;
    }
    return false;
}

/* Points age also in an idle volume, and each removal makes a copy ask once. So one moment proves nothing. */
static void await_quiet(struct mirror_world *w)
{
    size_t quiet = 0;

    for (size_t i = 0; i < SETTLE_STEPS / 4 && quiet < QUIET_STEPS; i++) {
        world_run_steps(w, 1);
        quiet = is_any_fetching(w) ? 0 : quiet + 1;
    }
    world_demand(w, quiet == QUIET_STEPS, "the copies never stop asking for points");
}

static void check_settled(struct mirror_world *w)
{
    struct host *holder = host_with(w, &w->command.set.holder),
                *mirror = host_with(w, &w->command.set.mirror);

    if (holder == NULL || mirror == NULL || holder->epoch == 0 || !w->command.set.is_in_sync) {
        world_demand(w, false, "the volume is not mounted and in sync after the faults");
        return;
    }
    world_demand(w, holder->flush_count + holder->write_count == 0, "a flush waits for ever");
    world_demand(w, memcmp(&holder->view, &mirror->disk.files.image, sizeof(holder->view)) == 0,
                 "the copies differ");
    for (size_t i = 0; i < MARKS_LEN; i++) {
        world_demand(
            w, (holder->disk.bitmaps[BITMAP_MARKS][i] | mirror->disk.bitmaps[BITMAP_MARKS][i]) == 0,
            "a mark stays for ever");
        world_demand(
            w, (holder->disk.bitmaps[BITMAP_DIRTY][i] | mirror->disk.bitmaps[BITMAP_DIRTY][i]) == 0,
            "an extent stays dirty for ever");
    }
    points_check_settled(holder, mirror);
    check_settled_spare(w, holder);
    if (w->violation == NULL)
        run_drills(w);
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
    w->command.set = (struct mirror_set){ .size = w->options.grow == 0 ? FULL_SIZE : FULL_SIZE / 4,
                                          .holder = w->hosts[0].copy,
                                          .needs_both = w->options.needs_both != 0 };
    mirror_set_begin_epoch(&w->command.set);
    w->command.chosen_in = 1;
    w->command.points =
        (struct points_command){ .keep = (int64_t)(2000 * w->options.interval_ms * NS_PER_MS),
                                 .budget = w->options.budget };
    /* No command from before the points were asked for comes again. It would drop them all. */
    for (size_t i = 0; i < HISTORY_LEN; i++)
        w->commands[i].points = w->command.points;
    w->commands[0] = w->command;
    mirror_set_replace(&w->command.set, &w->hosts[1].copy);
    world_run_steps(w, MIN(w->options.steps, STEPS_MAX));
    w->options = (struct mirror_options){ .interval_ms = w->options.interval_ms,
                                          .has_room = w->options.has_room,
                                          .long_steps = w->options.long_steps,
                                          .thin = w->options.thin,
                                          .disk_pace = 100,
                                          .cold = w->options.cold };
    if (w->command.set.size < FULL_SIZE)
        mirror_set_grow(&w->command.set, FULL_SIZE);
    for (size_t i = 0; i < HOSTS; i++) {
        w->hosts[i].good_calls = 0;
        w->hosts[i].is_disk_full = w->hosts[i].is_disk_low = w->hosts[i].is_cramped = false;
        memset(w->hosts[i].is_stalled, 0, sizeof(w->hosts[i].is_stalled));
    }
    world_run_steps(w, SETTLE_STEPS);
    if (w->violation == NULL)
        await_quiet(w);
    if (w->violation == NULL)
        check_settled(w);
    for (size_t i = 0; i < HOSTS; i++)
        host_stop_replica(&w->hosts[i], /*loses_power=*/false);
}
