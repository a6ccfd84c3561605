/* Deals with a container that another process has frozen. */
#include "runtime/fence.h"

#include <unistd.h>

#include "runtime/container/container.h"

static struct path mark_of(const struct container *c)
{
    return path_of("%s/fenced", c->run_dir.text);
}

void runtime_container_fence_paths(struct runtime *rt, const char *id, struct path *out_freezer,
                                   struct path *out_mark)
{
    const struct container *c = runtime_find_id(rt, id);

    *out_freezer = cgroup_freezer(&rt->cgroup, c->cgroup_path);
    *out_mark = mark_of(c);
}

bool container_is_fenced(const struct container *c)
{
    return access(mark_of(c).text, F_OK) == 0;
}

void container_kill_if_fenced(const struct container *c)
{
    if (!container_is_fenced(c))
        return;
    /* If this fails, the container is frozen again, and the next attempt to stop it comes here again. */
    IGNORE(file_write(mark_of(c).text, slice_of_str("killed"), 0600));
    cgroup_kill_frozen(&c->rt->cgroup, c->cgroup_path);
}
