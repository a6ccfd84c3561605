/* Checks each kind of repair on a volume that has settled, one fault at a time. */
#include <errno.h>
#include <string.h>

#include "chaos/sim/mirror/world.h"

#define DRILL_STEPS 2500 /* 25 s */

static struct host *holder_of(struct mirror_world *w)
{
    return host_with(w, &w->command.set.holder);
}

static struct host *mirror_of(struct mirror_world *w)
{
    return host_with(w, &w->command.set.mirror);
}

static size_t any_sector(struct mirror_world *w)
{
    return prng_below(&w->random, SECTORS);
}

static void damage(struct host *h, size_t sector)
{
    h->disk.damage[sector] = prng_chance(&h->world->random, 0.5) ? DAMAGE_ROT : DAMAGE_UNREADABLE;
}

/* Returns 0 if the read gives the last write, and -EBADMSG if it gives anything else. */
static int read_sector(struct mirror_world *w, size_t sector)
{
    struct host *h = holder_of(w);
    struct replica_read read = { .offset = sector * SECTOR_LEN, .len = SECTOR_LEN };
    struct slice found;

    for (int i = 0; i < DRILL_STEPS && h->replica != NULL; i++) {
        const int rc = h->write_count > 0 ? -EAGAIN : replica_read(h->replica, &read, &found);

        if (rc != -EAGAIN)
            return rc == 0 && memcmp(found.ptr, &h->view.sectors[sector], SECTOR_LEN) != 0
                       ? -EBADMSG
                       : rc;
        world_run_steps(w, 1);
    }
    if (h->replica != NULL)
        replica_cancel_read(h->replica, &read);
    return -EAGAIN;
}

static bool is_healthy(struct mirror_world *w)
{
    const struct host *holder = holder_of(w), *mirror = mirror_of(w);

    return holder->epoch != 0 && holder->write_count == 0 && w->command.set.is_in_sync &&
           !has_damage(holder, 0, SECTORS) && !has_damage(mirror, 0, SECTORS) &&
           memcmp(&holder->view, &holder->disk.files.image, sizeof(holder->view)) == 0 &&
           memcmp(&holder->view, &mirror->disk.files.image, sizeof(holder->view)) == 0;
}

static void await_health(struct mirror_world *w, const char *violation)
{
    for (int i = 0; i < DRILL_STEPS && !is_healthy(w); i += 10)
        world_run_steps(w, 10);
    world_demand(w, is_healthy(w), violation);
}

static void compare_in_full(struct mirror_world *w)
{
    const struct host *h = holder_of(w);

    w->command.comparison++;
    for (size_t i = 0; i < HISTORY_LEN; i++)
        w->commands[i] = w->command;
    for (int i = 0;
         i < DRILL_STEPS && replica_status(h->replica).comparison != w->command.comparison; i += 10)
        world_run_steps(w, 10);
    world_demand(w, replica_status(h->replica).comparison == w->command.comparison,
                 "a comparison does not end");
}

static void drill_read(struct mirror_world *w)
{
    const size_t sector = any_sector(w);
    const uint64_t repaired = replica_status(holder_of(w)->replica).repaired;

    damage(holder_of(w), sector);
    world_demand(w, read_sector(w, sector) == 0,
                 "a read does not get a damaged sector from the mirror");
    await_health(w, "a read does not repair a damaged sector");
    world_run_steps(w, 100);
    world_demand(w, replica_status(holder_of(w)->replica).repaired == repaired + SECTOR_LEN,
                 "a repaired sector is not read back");
}

/* The two damaged sectors may be in one block. */
static void drill_comparison(struct mirror_world *w)
{
    const size_t sector = any_sector(w);

    damage(holder_of(w), sector);
    damage(mirror_of(w), (sector + 1) % SECTORS);
    compare_in_full(w);
    await_health(w, "a comparison does not repair both copies");
    world_demand(w, replica_status(holder_of(w)->replica).undecided == 0,
                 "a comparison counts a damaged block as undecided");
}

/* Neither disk stores one sector, however often it is written. */
static void drill_permanent_damage(struct mirror_world *w)
{
    const size_t sector = any_sector(w), other = (sector + SECTORS / 2) % SECTORS;
    struct host *holder = holder_of(w), *mirror = mirror_of(w);
    struct mirror_status status;

    holder->disk.damage[sector] = mirror->disk.damage[other] = DAMAGE_PERMANENT;
    world_demand(w, read_sector(w, sector) == 0,
                 "a read does not get the mirror's data of a sector that cannot be repaired");
    world_write(holder, sector, 1, /*flushes=*/true);
    world_run_steps(w, 200);
    world_demand(w, read_sector(w, sector) == 0,
                 "a read gets a substitute that a write has outdated");
    compare_in_full(w);
    status = replica_status(holder->replica);
    world_demand(w, status.repaired == 0 && status.mended == 0,
                 "a repair that the disk has not stored is counted");
    world_demand(w, status.unrepaired == SECTOR_LEN && status.unmended == 2 * SECTOR_LEN,
                 "a repair that the disk has not stored is not reported");
    holder->disk.damage[sector] = mirror->disk.damage[other] = DAMAGE_UNREADABLE;
    compare_in_full(w);
    await_health(w, "a comparison does not try a failed repair again");
    status = replica_status(holder->replica);
    world_demand(w,
                 status.repaired == SECTOR_LEN && status.mended == 2 * SECTOR_LEN &&
                     status.unrepaired + status.unmended == 0,
                 "a repair that the disk has stored is not counted");
}

/* The mirror has other data with a right checksum, which only the comparison can find. */
static void drill_undecided(struct mirror_world *w)
{
    struct host *mirror = mirror_of(w);
    const size_t sector = any_sector(w);
    const uint64_t kept_before = mirror->kept_count;

    if (mirror->cache.image.sectors[sector] == 0)
        return;
    mirror->cache.image.sectors[sector] = mirror->cache.checksums.sectors[sector] = 0;
    mirror->disk.files = mirror->syncing = mirror->cache;
    compare_in_full(w);
    await_health(w, "a comparison does not make the copies equal");
    world_demand(
        w,
        mirror->kept_count == kept_before + 1 &&
            replica_status(holder_of(w)->replica).mended == 2 * SECTOR_LEN &&
            replica_status(holder_of(w)->replica).undecided == 2 * SECTOR_LEN,
        "a comparison that cannot decide does not keep and count the block that it replaces");
}

/* A sector that both copies have lost stays an error, also on a copy that gets it anew. */
static void drill_loss(struct mirror_world *w)
{
    const size_t sector = any_sector(w);
    struct host *holder = holder_of(w), *mirror = mirror_of(w);
    struct mirror_status status;

    damage(holder, sector);
    mirror->cache.image.sectors[sector] ^= 0x100000;
    mirror->disk.files = mirror->syncing = mirror->cache;
    damage(mirror, sector ^ 1);
    world_demand(w, read_sector(w, sector) == -EIO,
                 "a sector that both copies have lost can be read");
    world_demand(w, read_sector(w, sector ^ 1) == 0,
                 "a lost sector makes its neighbour unreadable");
    compare_in_full(w);
    world_run_steps(w, 100);
    w->promotions += mirror_set_promote(&w->command.set);
    world_run_steps(w, DRILL_STEPS / 2);
    world_demand(w, holder_of(w) == mirror && mirror->epoch != 0, "a lost sector stops the volume");
    if (w->violation != NULL)
        return;
    world_demand(w, read_sector(w, sector) == -EIO, "a lost sector can be read after a failover");
    status = replica_status(mirror->replica);
    world_demand(w, !mirror_losses_are_none(&status.losses), "a lost sector is not reported");
    world_write(mirror, sector, 1, /*flushes=*/true);
    await_health(w, "a write does not end the loss of a sector");
    status = replica_status(mirror->replica);
    world_demand(w, mirror_losses_are_none(&status.losses),
                 "an overwritten sector is still reported");
}

/* A loss in an extent that is being written must not become data when the checksums are computed again. */
static void drill_loss_and_crash(struct mirror_world *w)
{
    const size_t sector = any_sector(w);
    struct host *holder = holder_of(w), *mirror = mirror_of(w);

    holder->cache.image.sectors[sector] ^= 0x100000;
    mirror->cache.image.sectors[sector] ^= 0x200000;
    holder->disk.files = holder->syncing = holder->cache;
    mirror->disk.files = mirror->syncing = mirror->cache;
    world_demand(w, read_sector(w, sector) == -EIO,
                 "a sector that both copies have lost can be read");
    world_write(holder, sector ^ 1, 1, /*flushes=*/true);
    world_run_steps(w, 500);
    host_stop_replica(holder, /*loses_power=*/true);
    world_run_steps(w, DRILL_STEPS / 2);
    world_demand(w, holder->epoch != 0 && read_sector(w, sector) == -EIO,
                 "a crash turns a lost sector into data");
}

/* The mirror lacks the last write to a lost sector, and the checksum on the holder's disk may still be that of
 * the mirror's data. */
static void drill_loss_and_outdated_mirror(struct mirror_world *w)
{
    const size_t sector = any_sector(w);
    struct host *holder = holder_of(w);

    world_write(holder, sector, 1, /*flushes=*/true);
    world_run_steps(w, 3 * DRILL_STEPS);
    w->keeps_stalls = holder->is_stalled[STALL_NETWORK] = true;
    replica_disconnect(holder->replica, LINK_PEER);
    /* A read waits five minutes for a mirror. They pass before the write, whose checksum a sweep would save. */
    w->now += 300 * NS_PER_S;
    world_run_steps(w, 200);
    world_write(holder, sector, 1, /*flushes=*/true);
    world_run_steps(w, 500);
    holder->disk.damage[sector] = DAMAGE_UNREADABLE;
    world_demand(w, read_sector(w, sector) == -EIO,
                 "a damaged sector can be read without a mirror");
    world_run_steps(w, 200);
    host_stop_replica(holder, /*loses_power=*/true);
    holder->disk.damage[sector] = DAMAGE_UNREADABLE;
    holder->is_stalled[STALL_NETWORK] = false;
    world_run_steps(w, DRILL_STEPS);
    world_demand(w, holder->epoch != 0 && read_sector(w, sector) == -EIO,
                 "a lost sector gets the data of an outdated mirror");
}

/* A database takes an error in its log for the end of that log, so the read must wait for the machine. */
static void drill_damage_and_reboot(struct mirror_world *w)
{
    const size_t sector = any_sector(w);
    struct host *holder = holder_of(w);

    w->keeps_stalls = holder->is_stalled[STALL_NETWORK] = true;
    replica_disconnect(holder->replica, LINK_PEER);
    damage(holder, sector);
    world_demand(w, read_sector(w, sector) == -EAGAIN,
                 "a read does not wait for a mirror that reboots");
    w->keeps_stalls = holder->is_stalled[STALL_NETWORK] = false;
    world_demand(w, read_sector(w, sector) == 0,
                 "a mirror that has returned does not supply a sector");
    await_health(w, "a mirror that has returned does not catch up");
}

static void drill_exit(struct mirror_world *w)
{
    struct host *h = prng_chance(&w->random, 0.5) ? holder_of(w) : mirror_of(w);

    world_write(holder_of(w), any_sector(w), 1, /*flushes=*/true);
    world_run_steps(w, 200);
    replica_close(h->replica);
    for (int i = 0; i < 12; i++) {
        world_step_replica(h);
        if (replica_is_closed(h->replica))
            break;
        host_finish_requests(h);
    }
    for (size_t i = 0; i < MARKS_LEN; i++)
        world_demand(w, replica_is_closed(h->replica) && h->disk.bitmaps[BITMAP_DIRTY][i] == 0,
                     "a clean exit leaves checksums that the next process cannot trust");
    host_stop_replica(h, /*loses_power=*/true);
    world_run_steps(w, 100);
    await_health(w, "the volume does not return after a clean exit");
}

/* The network delivers a greeting of the holder's previous process after the next has connected. */
static void drill_late_greeting(struct mirror_world *w)
{
    struct host *holder = holder_of(w);
    uint8_t hello[REPLICA_HELLO_LEN], refusal[REPLICA_HEAD_LEN];

    memcpy(hello, holder->links[LINK_PEER].hello, sizeof(hello));
    host_stop_replica(holder, /*loses_power=*/false);
    world_run_steps(w, 100);
    await_health(w, "the volume does not return after a restart of its holder");
    world_demand(w, !replica_accept(mirror_of(w)->replica, REPLICA_PROTOCOL, hello, refusal),
                 "the mirror accepts a holder of an earlier epoch");
}

/* The copy misses a write whose marks are cleared since, so only its generation shows that. */
static void drill_snapshot(struct mirror_world *w, struct host *h)
{
    struct image before;

    h->snapshot = h->disk;
    h->has_snapshot = false;
    world_write(holder_of(w), any_sector(w), 1, /*flushes=*/true);
    world_run_steps(w, prng_chance(&w->random, 0.5) ? 600 : 3 * DRILL_STEPS);
    before = holder_of(w)->view;
    restore_snapshot(h);
    world_run_steps(w, 100);
    await_health(w, "a copy that has gone back does not catch up");
    world_demand(w, memcmp(&before, &holder_of(w)->view, sizeof(before)) == 0,
                 "a copy that has gone back replaces newer data");
}

/* No manager answers, as when all machines shut down at once. */
static void drill_shutdown(struct mirror_world *w)
{
    struct host *holder = holder_of(w), *mirror = mirror_of(w);

    w->keeps_stalls = true;
    for (struct host *h = w->hosts; h < w->hosts + HOSTS; h++)
        h->is_stalled[STALL_REPORTS] = true;
    world_run_steps(w, 300);
    replica_depart(holder->replica);
    replica_depart(mirror->replica);
    world_run_steps(w, 200);
    host_stop_replica(mirror, /*loses_power=*/true);
    mirror->is_stalled[STALL_NETWORK] = true;
    world_write(holder, any_sector(w), 1, /*flushes=*/true);
    world_run_steps(w, 300);
    world_demand(w, holder->flush_count + holder->write_count == 0,
                 "a flush waits for a mirror that has shut down");
    host_stop_replica(holder, /*loses_power=*/true);
    /* The managers may promote the mirror, since they have not heard that it has left. */
    if (prng_chance(&w->random, 0.5))
        w->promotions += mirror_set_promote(&w->command.set);
    /* They may even replace the only copy that has the last write. */
    for (struct host *h = w->hosts; h < w->hosts + HOSTS; h++)
        if (h != holder && h != mirror && holder_of(w) == mirror && prng_chance(&w->random, 0.6))
            world_replace_mirror(h);
    for (struct host *h = w->hosts; h < w->hosts + HOSTS; h++)
        memset(h->is_stalled, 0, sizeof(h->is_stalled));
    await_health(w, "the volume does not return after a shutdown of both nodes");
}

/* The copies part as equal, and the holder writes on. After the failover only it knows of that write. */
static void drill_write_after_parting(struct mirror_world *w)
{
    struct host *holder = holder_of(w), *mirror = mirror_of(w);

    w->keeps_stalls = true;
    holder->is_stalled[STALL_NETWORK] = holder->is_stalled[STALL_REPORTS] = true;
    replica_disconnect(holder->replica, LINK_PEER);
    replica_disconnect(mirror->replica, LINK_PEER);
    world_write(holder, any_sector(w), 1, /*flushes=*/false);
    world_run_steps(w, 50);
    w->promotions += mirror_set_promote(&w->command.set);
    world_run_steps(w, 100);
    holder->is_stalled[STALL_NETWORK] = holder->is_stalled[STALL_REPORTS] = false;
    await_health(w, "a former holder keeps a write that its successor lacks");
}

static struct host *add_spare(struct mirror_world *w)
{
    struct host *spare = w->hosts;

    while (spare == holder_of(w) || spare == mirror_of(w))
        spare++;
    world_replace_spare(spare);
    return spare;
}

/* The mirror is replaced while only it has the points, and connections break meanwhile. */
static void drill_low_holder(struct mirror_world *w)
{
    struct mirror_set *s = &w->command.set;
    struct host *holder = holder_of(w), *spare;
    bool is_ready = false;

    holder->is_disk_low = true;
    world_run_steps(w, prng_below(&w->random, 500));
    spare = add_spare(w);
    w->options.reset = prng_below(&w->random, 100);
    world_run_steps(w, prng_below(&w->random, 1000));
    w->options.reset = 0;
    for (int i = 0; i < 4 * DRILL_STEPS && !is_ready; i++) {
        world_run_steps(w, 1);
        is_ready = s->is_spare_in_sync && retention_allows_exchange(spare);
    }
    world_demand(w, is_ready, "a spare never gets the points of a holder whose disk is low");
    w->exchanges += mirror_set_exchange(s);
    mirror_set_replace_spare(s, &(struct mirror_copy){ 0 });
    holder->is_disk_low = false;
    world_run_steps(w, 4 * DRILL_STEPS);
    points_check_settled(holder, spare);
}

/* Managers of an older release drop the spare from the set, and ignore every wish about it. */
static void drill_forgotten_spare(struct mirror_world *w)
{
    struct mirror_set *s = &w->command.set;
    struct host *holder = holder_of(w);

    (void)add_spare(w);
    for (int i = 0; i < DRILL_STEPS && !s->is_spare_in_sync; i += 10)
        world_run_steps(w, 10);
    world_demand(w, s->is_spare_in_sync, "a spare does not catch up");
    world_run_steps(w, 300);
    w->ignores_spares = true;
    s->spare = (struct mirror_copy){ 0 };
    s->is_spare_in_sync = false;
    world_write(holder, any_sector(w), 1, /*flushes=*/true);
    world_run_steps(w, 500);
    world_write(holder, any_sector(w), 1, /*flushes=*/true);
    world_run_steps(w, 500);
    world_demand(w, holder->flush_count + holder->write_count == 0,
                 "a flush waits for a spare that the managers have forgotten");
}

void run_drills(struct mirror_world *w)
{
    compare_in_full(w);
    await_health(w, "a comparison leaves a damaged sector");
    if (w->violation != NULL)
        return;
    if (w->options.has_room != 0 && prng_chance(&w->random, 0.3)) {
        drill_low_holder(w);
        return;
    }
    switch (prng_below(&w->random, 13)) {
    case 0:
        drill_read(w);
        drill_damage_and_reboot(w);
        break;
    case 1:
        drill_comparison(w);
        drill_permanent_damage(w);
        break;
    case 2:
        w->is_drilling = true;
        drill_undecided(w);
        break;
    case 3:
        w->is_drilling = true;
        drill_loss(w);
        break;
    case 4:
        drill_snapshot(w, holder_of(w));
        break;
    case 5:
        drill_snapshot(w, mirror_of(w));
        break;
    case 6:
        w->is_drilling = true;
        drill_loss_and_crash(w);
        break;
    case 7:
        drill_exit(w);
        break;
    case 8:
        w->is_drilling = true;
        drill_loss_and_outdated_mirror(w);
        break;
    case 9:
        drill_late_greeting(w);
        break;
    case 10:
        drill_write_after_parting(w);
        break;
    case 11:
        drill_forgotten_spare(w);
        break;
    default:
        drill_shutdown(w);
    }
}
