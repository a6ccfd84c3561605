/* Opening, second part, on a thread: finds the containers of an earlier daemon.
 *
 *     STATE/containers/ID    with a record: loaded, and its state corrected (launch_recover)
 *                            without one: half created or half removed; removed
 *                            with one that cannot be read: reported and left as it is
 *     RUN/.., exits          without such a container, from a crash during a removal; removed
 *
 * opening.c then reports them on the loop. */
#include <errno.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <linux/magic.h>

#include "base/attr.h"
#include "base/err.h"
#include "base/log.h"
#include "runtime/container/opening.h"
#include "runtime/host/tree.h"

/* Secrets never reach a disk: they are stored on a tmpfs, whatever RUN is. */
static int mount_secrets(struct runtime *rt, struct errmsg *f)
{
    struct path dir = path_of("%s/secrets", rt->run_dir.text);
    struct statfs fs;

    if (statfs(dir.text, &fs) < 0)
        return errmsg_system(f, -errno, "%s", dir.text);
    if (fs.f_type == TMPFS_MAGIC && access(path_of("%s/.mounted", dir.text).text, F_OK) == 0)
        return 0;
    if (mount("tmpfs", dir.text, "tmpfs", MS_NOSUID | MS_NODEV | MS_NOEXEC, "mode=0700") < 0)
        return errmsg_system(f, -errno, "%s: tmpfs", dir.text);
    return file_write(path_of("%s/.mounted", dir.text).text, slice_of_str(""), 0600);
}

/* Many containers share few images, so each image is read once. */
static int load_image(struct opening *o, struct container *c, struct errmsg *f)
{
    struct slice manifest = slice_of_str(c->record.manifest);
    const struct container *first = omap_get(&o->by_manifest, manifest);
    int rc;

    if (first == NULL) {
        rc = launch_load_image(c, f);
        if (rc == 0)
            IGNORE(omap_set(&o->by_manifest, manifest, c)); /* else it is read again */
        return rc;
    }
    rc = fields_copy(&image_config_type, &first->image, &c->image);
    if (rc < 0)
        return errmsg_system(f, rc, "its image");
    c->manifest = first->manifest;
    c->layer_count = first->layer_count;
    memcpy(c->layers, first->layers, c->layer_count * sizeof(*c->layers));
    return 0;
}

static int load_container(struct opening *o, const char *id)
{
    struct runtime *rt = o->rt;
    struct path dir = path_of("%s/containers/%s", rt->state_dir.text, id);
    struct path spec = path_of("%s/spec", dir.text);
    struct container *c;
    enum recovered how;
    struct errmsg f;
    int rc = container_new(rt, &c);

    if (rc < 0)
        return rc;
    container_find_paths(c, id);
    rc = access(spec.text, F_OK) < 0 ? -ENOENT : record_load(dir.text, &c->record, &c->next, &f);
    if (rc == 0 && strcmp(c->record.spec.id, id) != 0)
        rc = errmsg_set(&f, ERR_CORRUPT, "the file %s describes a container with another ID",
                        spec.text);
    if (rc < 0 && rc != -ENOENT) { /* its files may hold data */
        log_error("runtime", "container %s: %s; ignoring it, its files stay in %s", id, f.text,
                  dir.text);
        container_release(c);
        return omap_set(&o->ids, slice_of_str(id), o);
    }
    if (rc < 0) { /* half created or half removed */
        c->record.spec.id = strdup(id);
        if (c->record.spec.id != NULL)
            IGNORE(launch_remove(c, REMOVE_FORCE, &f)); /* logs by itself */
        container_release(c);
        return 0;
    }
    container_find_paths(c, id); /* again: now the spec's cgroup parent is known */
    if (load_image(o, c, &f) < 0)
        log_warn("runtime", "container %s cannot be started again: %s", id, f.text);
    rc = launch_recover(c, &how, &f);
    if (rc < 0) {
        log_error("runtime", "container %s: %s", id, f.text);
        how = RECOVERED_IDLE;
    }
    c->state = c->next;
    c->next = (struct container_state_record){ 0 };
    c->found_ended = how == RECOVERED_ENDED;
    list_push_back(&o->found, &c->link);
    return omap_set(&o->ids, slice_of_str(id), o);
}

static int load_entry(void *arg, UNUSED int dir_fd, const char *name)
{
    if (strlen(name) > CONTAINER_ID_LEN_MAX)
        return 0;
    return load_container(arg, name);
}

/* Bundles and secrets without a container: left by a crash during a removal. */
struct sweep {
    struct opening *opening;
    const char *parent;
};

static int sweep_entry(void *arg, UNUSED int dir_fd, const char *name)
{
    struct sweep *s = arg;
    struct container *c;
    struct path p = path_of("%s/%s", s->parent, name);

    if (name[0] == '.' || strlen(name) > CONTAINER_ID_LEN_MAX ||
        omap_get(&s->opening->ids, slice_of_str(name)) != NULL)
        return 0;
    if (container_new(s->opening->rt, &c) < 0)
        return -ENOMEM;
    c->record.spec.id = strdup(name);
    container_find_paths(c, name);
    if (c->record.spec.id != NULL)
        launch_clean_up(c);
    container_release(c);
    tree_remove_leftover(p.text);
    return 0;
}

/* A conmon may be storing an exit status right now: it writes ID.XXXXXX, and renames that to ID. */
static int sweep_exit(void *arg, int dir_fd, const char *name)
{
    const struct sweep *s = arg;
    const char *dot = strrchr(name, '.');

    if (dot != NULL && omap_get(&s->opening->ids, slice_of(name, (size_t)(dot - name))) != NULL)
        return 0;
    return sweep_entry(arg, dir_fd, name);
}

static int sweep(struct opening *o)
{
    struct runtime *rt = o->rt;
    const struct {
        struct path path;
        int (*each)(void *arg, int dir_fd, const char *name);
    } dirs[] = { { path_of("%s/containers", rt->run_dir.text), sweep_entry },
                 { path_of("%s/secrets", rt->run_dir.text), sweep_entry },
                 { path_of("%s/exits", rt->state_dir.text), sweep_exit } };

    for (size_t i = 0; i < ARRAY_LEN(dirs); i++) {
        struct sweep s = { .opening = o, .parent = dirs[i].path.text };
        int rc = dir_each(s.parent, dirs[i].each, &s);

        if (rc < 0)
            return errmsg_system(&o->errmsg, rc, "%s", s.parent);
    }
    return 0;
}

void opening_find_containers(struct work *w)
{
    struct opening *o = CONTAINER_OF(w, struct opening, work);
    struct path dir = path_of("%s/containers", o->rt->state_dir.text);

    o->err = mount_secrets(o->rt, &o->errmsg);
    if (o->err < 0)
        return;
    omap_init(&o->ids);
    omap_init(&o->by_manifest);
    o->err = dir_each(dir.text, load_entry, o);
    if (o->err < 0)
        errmsg_system(&o->errmsg, o->err, "%s", dir.text);
    else
        o->err = sweep(o);
    omap_deinit(&o->ids);
    omap_deinit(&o->by_manifest);
}
