/* Runs the OCI runtime in the foreground, with the bundle that launch.c would make. */
#include "runtime/container/once.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <unistd.h>

#include "runtime/container/bundle/confinement.h"
#include "runtime/container/launch.h"
#include "runtime/host/tree.h"

int once_open(struct runtime *rt, struct container **out, struct errmsg *f)
{
    uint8_t random[ID_RANDOM_LEN];
    struct container *c;
    int rc = container_new(rt, &c);

    randombytes_buf(random, sizeof(random));
    if (rc == 0 && (rc = str_set(&c->record.spec.id, id_from_random(random).text)) < 0)
        container_release(c);
    if (rc < 0)
        return errmsg_system(f, rc, "its container");
    *out = c;
    container_set_paths(c, id_of(c));
    rc = dir_make(c->state_dir.text, 0700);
    if (rc == 0)
        rc = dir_make(c->run_dir.text, 0711);
    return rc < 0 ? errmsg_system(f, rc, "its container") : 0;
}

int once_prepare(struct container *c, struct errmsg *f)
{
    int rc = container_spec_validate(&c->record.spec, f);

    container_set_paths(c, id_of(c)); /* again: now its cgroup parent is known */
    if (rc == 0)
        rc = cgroup_check_cpusets(&c->record.spec.limits, f);
    if (rc == 0)
        rc = confinement_choose(c, f);
    if (rc == 0)
        rc = launch_write_secrets(c, f);
    if (rc == 0)
        rc = bundle_prepare(c, f);
    if (rc < 0)
        return rc;
    rc = open(path_of("%s/rootfs", c->run_dir.text).text, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (rc < 0)
        return errmsg_system(f, -errno, "root file system");
    return rc;
}

/* A shell that deletes the container if its input ends, as it does when this process is killed. Returns the
 * other end of that input. */
static int start_guard(const struct container *c, pid_t *out)
{
    const struct oci *oci = &c->rt->oci;
    const char *const argv[] = { "sh",
                                 "-c",
                                 "read -r _; exec \"$@\"",
                                 "sh",
                                 oci->runtime.path,
                                 "--root",
                                 oci->root.text,
                                 "delete",
                                 "--force",
                                 id_of(c),
                                 NULL };
    int ends[2], rc;

    if (pipe2(ends, O_CLOEXEC) < 0)
        return -errno;
    rc = process_spawn(argv, "/", NULL, &(struct process_fds){ STDIN_FILENO, ends[0] }, 1, out);
    close(ends[0]);
    if (rc < 0)
        close(ends[1]);
    return rc < 0 ? rc : ends[1];
}

int once_run(struct container *c, process_output on_output, void *arg, struct errmsg *f)
{
    const struct oci *oci = &c->rt->oci;
    const char *const argv[] = { program_to_run(&oci->runtime),
                                 "--root",
                                 oci->root.text,
                                 "run",
                                 "--bundle",
                                 c->run_dir.text,
                                 id_of(c),
                                 NULL };
    pid_t guard = 0;
    int status, rc, alive = start_guard(c, &guard);

    if (alive < 0)
        return errmsg_system(f, alive, "sh");
    rc = process_follow(argv, "/", on_output, arg);
    IGNORE(process_wait(guard, 0, &status)); /* kills it */
    close(alive);
    return rc < 0 ? errmsg_system(f, rc, "%s", oci->runtime.path) : rc;
}

void once_close(struct container *c)
{
    if (c == NULL)
        return;
    launch_clean_up(c);
    tree_remove_leftover(launch_secrets_dir(c).text);
    tree_remove_leftover(c->state_dir.text);
    container_release(c);
}
