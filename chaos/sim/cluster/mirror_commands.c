/* chaos/sim/cluster/mirror_commands.c - Carries out the managers' commands for a mirrored volume, in the
 * order of node/worker/storage/replication/mirror.c: passes each to the process, reports its status, and mounts the
 * volume while the process serves. It also installs restored files on that mount. */
#include <errno.h>
#include <string.h>

#include "base/err.h"
#include "base/hash.h"
#include "base/unconst.h"
#include "chaos/sim/cluster/mirrors.h"
#include "mirror/protocol/mounting.h"

#define DISK_RETRY_NS (10 * NS_PER_S)
#define KILLED        137

static void kill_users(const struct sim_image *m)
{
    LIST_EACH (link, &m->computer->containers) {
        struct sim_container *k = CONTAINER_OF(link, struct sim_container, link);

        for (size_t i = 0; i < k->spec.mounts.count; i++)
            if (strcmp(k->spec.mounts.items[i].source, m->volume) == 0)
                container_exit(m->computer, k, KILLED);
    }
}

static void leave_name(struct sim_image *m)
{
    if (!m->has_name)
        return;
    kill_users(m);
    volume_vacate(m->computer, m->volume);
    m->has_name = m->has_mount = false;
}

static void mount_image(struct sim_image *m)
{
    struct world *w = m->computer->world;

    kill_users(m);
    volume_make(m->computer, m->volume);
    m->has_name = m->has_mount = m->is_attached = true;
    sim_trace_line(&w->trace, w->clock.now, "%u: mounts %s with content %llu in epoch %llu",
                   m->computer->index, m->volume, (unsigned long long)m->cache.content,
                   (unsigned long long)m->state.set.epoch);
}

/* Mounting never fails here, and no file system has errors. */
static void follow_status(struct sim_image *m, const struct mirror_command *command,
                          const struct mirror_status *status)
{
    const enum mount_action action =
        mounting_decide(&(struct mounting){ 0 }, command, status,
                        id_equal(&command->set.holder.id, &m->id), m->has_mount);

    if (action == ACTION_KILL_AND_UNMOUNT) {
        kill_users(m);
        m->has_mount = false;
    } else if (action == ACTION_UNMOUNT) {
        if (m->flush == 0 && !volume_is_written(m->computer, m->volume) &&
            !(m->computer->world->mirrors->failing & FAILS_UNMOUNT))
            m->has_mount = m->is_attached = false;
    } else if (action == ACTION_LEAVE_NAME) {
        leave_name(m);
    } else if (action == ACTION_MOUNT) {
        mount_image(m);
    }
}

/* A process whose disk has failed is ended, and not started again for a while. */
static int ask(struct sim_image *m, const struct mirror_command *command, struct mirror_status *out)
{
    mono_ns now = m->computer->world->clock.now;

    if (now < m->restart_at)
        return -EIO;
    image_command(m, command);
    *out = replica_status(m->replica);
    out->set.size = command->set.size;
    if (out->disk_error == 0)
        return 0;
    image_stop(m);
    m->restart_at = now + DISK_RETRY_NS;
    return -EIO;
}

static int allocate(struct sim_image *m, const struct mirror_command *command)
{
    const uint64_t wanted = MAX(command->room, command->set.size);

    if (m->computer->world->mirrors->failing & FAILS_ALLOCATION &&
        m->computer == m->computer->world->mirrors->mirror && wanted > command->set.size)
        return 0;
    if (wanted > m->allocated && wanted - m->allocated > mirrors_room(m->computer))
        return -ENOSPC;
    m->allocated = wanted;
    return 0;
}

static void describe_file_system(const struct sim_image *m, const struct mirror_command *command,
                                 struct mirror_status *out)
{
    struct sim_mirrored *v = mirrored_of(m->computer->world, m->volume);

    if (v->size == 0 || command->grows)
        v->size = command->set.size;
    out->has_grown = v->size == command->set.size;
    out->used_percent = (uint32_t)(MIN(v->files, v->size) * 100 / v->size);
}

/* Points have no data here; chaos/sim/mirror has that. So a rewind has only its steps. */
static int describe_rewind(const struct sim_image *m, const struct mirror_command *command,
                           struct mirror_status *out)
{
    const struct mirrors *all = m->computer->world->mirrors;
    const struct points_command *c = &command->points;

    out->points = (struct points_status){ .has_target = c->step != REWIND_NONE,
                                          .has_undo_point = c->step == REWIND_WRITING,
                                          .current = c->step >= REWIND_MARKING,
                                          .confirms_marks = true,
                                          .mark_served = c->mark_at,
                                          .mark_time = c->mark_at };
    if (c->step != REWIND_WRITING || !out->is_serving)
        return 0;
    if (c->target != c->undo_point ? all->failing & FAILS_REWIND
                                   : all->failing & FAILS_RETURN && m->computer == all->holder)
        return -EIO;
    out->points.outcome = REWIND_WRITTEN;
    return 0;
}

int mirror_round(struct computer *c, const struct copy_command *command, struct mirror_status *out)
{
    const struct mirror_set *set = &command->mirror->set;
    bool holds = id_equal(&set->holder.id, &command->copy_id);
    struct sim_image *m = image_find(c, &command->copy_id);
    int rc, space;

    *out = (struct mirror_status){ 0 };
    if (m == NULL && disk_fails(c))
        return -EIO;
    if (m == NULL)
        m = image_make(c, command);
    space = allocate(m, command->mirror);
    if (!mirror_copy_is_made(holds ? &set->holder : &set->mirror)) {
        memcpy(out->key, m->key, sizeof(out->key));
        return space;
    }
    rc = ask(m, command->mirror, out);
    if (rc < 0)
        *out = (struct mirror_status){ .wish = WISH_RESIGN };
    out->is_attached = out->is_mounted = m->is_attached;
    out->room = m->allocated;
    if (c->world->mirrors->failing & FAILS_COMPARISON)
        out->comparison = 0;
    if (m->is_attached)
        describe_file_system(m, command->mirror, out);
    if (rc == 0)
        rc = describe_rewind(m, command->mirror, out);
    if (command->mirror->fsck != 0 && !m->is_attached && !(c->world->mirrors->failing & FAILS_FSCK))
        out->fsck = (struct fsck_result){ command->mirror->fsck, FSCK_CLEAN };
    follow_status(m, command->mirror, out);
    return rc < 0 ? rc : space;
}

void mirrors_release(struct computer *c, const struct copy_command_list *commands)
{
    struct sim_image *m = c->world->mirrors == NULL ? NULL : c->world->mirrors->images;

    for (; m != NULL; m = m->next) {
        bool is_wanted = false;

        for (size_t i = 0; i < commands->count; i++)
            is_wanted = is_wanted || (commands->items[i].action == COPY_MIRROR &&
                                      id_equal(&commands->items[i].copy_id, &m->id));
        if (m->computer != c || is_wanted)
            continue;
        image_stop(m);
        leave_name(m);
        m->allocated = 0;
    }
}

bool mirror_is_mounted(const struct computer *c, const char *name)
{
    return image_mounted_on(c, name) != NULL;
}

/* Returns the restore whose files the command puts into the image. */
static uint64_t files_to_write(const struct sim_image *m, const struct copy_command *restore)
{
    struct mirrors *all = m->computer->world->mirrors;

    if (!id_equal(&all->installed, &restore->copy_id))
        all->former = m->cache.files[0];
    all->installed = restore->copy_id;
    return restore->action == COPY_UNINSTALL
               ? all->former
               : hash_bytes(&(struct hash_seed){ 0 }, id_slice(&restore->copy_id));
}

int mirror_install(struct computer *c, struct copy_report *r)
{
    const struct copy_command *restore = &r->command;
    const struct mirrors *all = c->world->mirrors;
    const bool undoes = restore->action == COPY_UNINSTALL;
    const uint64_t needed = undoes ? all->former_size : all->backup_size;
    struct sim_image *m = image_mounted_on(c, restore->volume);
    uint64_t number;

    /* A success on another computer would end the mirror, so installing always fails there. */
    if (all->elsewhere == c) {
        r->obstacle = undoes ? NULL : unconst(err_text(-EIO));
        return undoes ? 0 : -EINPROGRESS;
    }
    if (m == NULL || m->flush != 0 || volume_is_written(c, m->volume))
        return -EINPROGRESS;
    number = files_to_write(m, restore);
    r->obstacle = NULL;
    r->needed_size = 0;
    for (size_t i = 0; i < IMAGE_FILES; i++) {
        if (m->cache.files[i] == number)
            continue;
        if (i > 0 && needed > mirrored_of(c->world, m->volume)->size) {
            r->obstacle = unconst("the volume is too small");
            r->needed_size = needed;
        } else if (i == IMAGE_FILES - 1 && !undoes && all->failing & FAILS_INSTALL) {
            r->obstacle = unconst(err_text(-EIO));
        } else {
            image_write(m, &m->cache.files[i], number);
        }
        return -EINPROGRESS;
    }
    c->world->result.tallies[TALLY_VOLUME_RESTORES] += !undoes;
    return 0;
}

bool mirror_job_hangs(const struct world *w, const struct copy_command *job)
{
    return w->mirrors != NULL && w->mirrors->failing & (job->action == COPY_FETCH   ? FAILS_FETCH
                                                        : job->action == COPY_POINT ? FAILS_POINT
                                                                                    : FAILS_SAVE);
}
