/* chaos/sim/cluster/guard.c - Stands for the process that enforces leases. Like that process it needs power, but no
 * daemon. */
#include "base/check.h"
#include "chaos/sim/cluster/mirrors.h"
#include "node/worker/storage/lease_guard.h"

struct leases lease_guard_found(UNUSED const char *run_dir)
{
    struct leases found;

    CHECK(fields_copy(&leases_type, &running_daemon()->computer->leases, &found) == 0);
    return found;
}

int lease_guard_set(UNUSED struct process_child *guard, struct runtime *runtime,
                    UNUSED const char *run_dir, struct leases *leases, UNUSED struct errmsg *why)
{
    const struct daemon *d = daemon_of_runtime(runtime);

    if (d->loop.dead)
        return 0;
    fields_deinit(&leases_type, &d->computer->leases);
    CHECK(fields_copy(&leases_type, leases, &d->computer->leases) == 0);
    check_slot_writers(d->world);
    return 0;
}

static bool is_cut_off(const struct computer *c, const struct sim_container *k)
{
    for (size_t i = 0; i < k->spec.mounts.count; i++) {
        const char *name = volume_of_mount(&k->spec.mounts.items[i]);
        const struct sim_image *m = name == NULL ? NULL : image_mounted_on(c, name);

        if (m != NULL && replica_is_cut_off(m->replica))
            return true;
    }
    return false;
}

bool container_works(const struct computer *c, const struct sim_container *k)
{
    for (size_t i = 0; i < c->leases.all.count; i++)
        if (id_equal(&c->leases.all.items[i].task_id, &k->task) &&
            lease_freezes(&c->leases.all.items[i], is_cut_off(c, k), c->world->clock.now))
            return false;
    return k->state == CONTAINER_RUNNING;
}
