/* After a restart of the daemon: finds out the real state of a container, which may have changed
 * since its record was written. On a thread. */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/attr.h"
#include "base/log.h"
#include "base/slice.h"
#include "base/sys/process.h"
#include "runtime/container/launch.h"

static void adopt_volume_refs(struct container *c, bool running)
{
    const struct container_spec *spec = &c->record.spec;
    struct errmsg ignored;

    for (size_t i = 0; i < spec->mounts.count; i++) {
        const struct container_mount *m = &spec->mounts.items[i];
        const struct volume_user user = volume_user_of(m->source, spec, m);

        if (m->kind != CONTAINER_MOUNT_VOLUME || str_is_empty(m->source))
            continue;
        IGNORE(volume_ref(&c->rt->volumes, m->source,
                          &ignored)); /* if it is lost, a start reports it */
        if (running)
            volume_adopt_use(&c->rt->volumes, &user);
    }
    for (size_t i = 0; i < c->record.volumes.count; i++) {
        IGNORE(volume_ref(&c->rt->volumes, c->record.volumes.items[i].value, &ignored));
        if (running)
            volume_adopt_use(&c->rt->volumes,
                             &(struct volume_user){ .name = c->record.volumes.items[i].value });
    }
}

/* A start that was interrupted: the OCI runtime knows whether the container is running. */
static void settle_start(struct container *c)
{
    enum oci_status status = oci_status(&c->rt->oci, id_of(c));
    uint32_t code;

    if (status == OCI_RUNNING || status == OCI_PAUSED || launch_read_exit_code(c, &code) == 0) {
        c->next.phase = PHASE_RUNNING;
        c->next.started = clock_wall_exact();
        return;
    }
    launch_mark_exited(c, CONTAINER_EXIT_UNKNOWN,
                       "the daemon was stopped during its start; start it again");
}

/* Usually it is there already. In another group it may be killed together with this daemon. */
static void place_monitor(const struct container *c)
{
    struct errmsg f;
    int rc = conmon_cgroup_add(&c->rt->monitors, (pid_t)c->next.conmon_pid, &f);

    if (rc < 0 && rc != -ESRCH) /* -ESRCH: it has just ended */
        log_warn("runtime", "container %s: %s", id_of(c), f.text);
}

/* A start makes the first of these before all else, and a clean-up removes both last. */
static bool has_traces(const struct container *c)
{
    return access(c->run_dir.text, F_OK) == 0 ||
           access(path_of("%s/%s", c->rt->oci.root.text, id_of(c)).text, F_OK) == 0;
}

int launch_recover(struct container *c, enum recovered *out, struct errmsg *f)
{
    bool same_boot = strcmp(str_or_empty(c->next.boot_id), c->rt->boot_id) == 0;
    uint32_t code;
    int conmon_fd = -1, rc;

    *out = RECOVERED_IDLE;
    if (c->next.phase == PHASE_STARTING) {
        if (same_boot)
            settle_start(c);
        else
            launch_mark_exited(c, CONTAINER_EXIT_UNKNOWN, "the host went down during its start");
        rc = record_write_state(c->state_dir.text, &c->next, f);
        if (rc < 0)
            return rc;
    }
    if (c->next.phase == PHASE_RUNNING) {
        if (same_boot &&
            launch_read_exit_code(c, &code) < 0) /* otherwise conmon is about to exit */
            conmon_fd = process_open((pid_t)c->next.conmon_pid, c->next.conmon_ticks);
        *out = conmon_fd >= 0 ? RECOVERED_RUNNING : RECOVERED_ENDED;
        if (conmon_fd >= 0) {
            place_monitor(c);
            close(conmon_fd);
        }
    }
    adopt_volume_refs(c, *out != RECOVERED_IDLE);
    if (*out == RECOVERED_IDLE && has_traces(c))
        launch_clean_up(c);
    return 0;
}
