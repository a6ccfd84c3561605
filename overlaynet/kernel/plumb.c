/* The worker's kernel objects: opening, paths and names, left-overs. Networks are in
 * plumb_network.c, sandboxes in plumb_sandbox.c, external connectivity in uplink.c. */
#include "overlaynet/kernel/plumb_impl.h"

#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/err.h"
#include "overlaynet/kernel/netns.h"
#include "overlaynet/rules/interfaces.h"

void plumb_sandbox_path(const char *run_dir, const struct id *id, char out[OVERLAY_PATH_MAX])
{
    (void)snprintf(out, OVERLAY_PATH_MAX, "%s/netns/%s", run_dir, id->text);
}

void plumb_network_path(const struct plumb *p, const struct id *id, char out[OVERLAY_PATH_MAX])
{
    (void)snprintf(out, OVERLAY_PATH_MAX, "%.200s/netns/net-%s", p->run_dir, id->text);
}

void plumb_gateway_name(const struct id *network_id, char out[OVERLAY_IFNAME_MAX])
{
    (void)snprintf(out, OVERLAY_IFNAME_MAX, LOCAL_IFNAME_PREFIX "%.12s", network_id->text);
}

/* --- Life ------------------------------------------------------------------------------------ */

int plumb_new(const struct plumb_config *cfg, struct plumb **out, struct errmsg *why)
{
    struct plumb *p = calloc(1, sizeof(*p));
    char path[OVERLAY_PATH_MAX];
    int rc;

    if (p == NULL)
        return errmsg_set(why, -ENOMEM, "out of memory");
    list_init(&p->networks);
    (void)snprintf(p->run_dir, sizeof(p->run_dir), "%s", cfg->run_dir);
    (void)snprintf(path, sizeof(path), "%.200s/netns", cfg->run_dir);
    if ((mkdir(cfg->run_dir, 0755) < 0 && errno != EEXIST) ||
        (mkdir(path, 0755) < 0 && errno != EEXIST)) {
        rc = errmsg_set(why, -errno, "cannot create %s: %s", path, strerror(errno));
        goto fail;
    }
    rc = netlink_open(&p->host);
    if (rc < 0) {
        (void)errmsg_set(why, rc, "cannot open a netlink socket: %s", err_text(rc));
        goto fail;
    }
    if (!cfg->no_egress) {
        struct uplink_config uplink = { .run_dir = cfg->run_dir,
                                        .netns_dir = path,
                                        .egress4 = cfg->egress4,
                                        .egress6 = cfg->egress6,
                                        .last4 = cfg->last_egress4 };

        rc = uplink_new(p->host, &uplink, &p->uplink, why);
        if (rc < 0)
            goto fail;
    }
    *out = p;
    return 0;
fail:
    plumb_free(p);
    return rc;
}

void plumb_free(struct plumb *p)
{
    if (p == NULL)
        return;
    LIST_EACH_SAFE (it, &p->networks)
        plumb_forget_network(CONTAINER_OF(it, struct wired_network, link));
    uplink_free(p->uplink);
    netlink_close(p->host);
    free(p);
}

struct ip_prefix plumb_egress4(const struct plumb *p)
{
    return p->uplink == NULL ? (struct ip_prefix){ 0 } : uplink_subnet4(p->uplink);
}

int plumb_host_check(struct plumb *p, unsigned *changes, struct errmsg *why)
{
    return p->uplink == NULL ? 0 : uplink_check(p->uplink, changes, why);
}

/* --- Left-overs ------------------------------------------------------------------------------ */

static bool is_kept(const struct id *keep, size_t count, const char *name)
{
    const char *text = strncmp(name, "net-", 4) == 0 ? name + 4 : name;

    for (size_t i = 0; i < count; i++)
        if (strcmp(keep[i].text, text) == 0)
            return true;
    return false;
}

void plumb_purge(struct plumb *p, const struct id *keep, size_t count)
{
    char path[OVERLAY_PATH_MAX + NAME_MAX];
    struct dirent *entry;
    struct id id;
    DIR *dir;

    (void)snprintf(path, sizeof(path), "%.200s/netns", p->run_dir);
    dir = opendir(path);
    while (dir != NULL && (entry = readdir(dir)) != NULL) {
        if (entry->d_name[0] == '.' || is_kept(keep, count, entry->d_name))
            continue;
        (void)snprintf(path, sizeof(path), "%.200s/netns/%s", p->run_dir, entry->d_name);
        if (p->uplink != NULL && id_parse(slice_of_str(entry->d_name), &id) == 0)
            uplink_disconnect(p->uplink, &id);
        if (strncmp(entry->d_name, "net-", 4) == 0 &&
            id_parse(slice_of_str(entry->d_name + 4), &id) == 0)
            plumb_network_down(p, &id);
        (void)netns_delete(path); /* busy ones are tried again at the next start */
    }
    if (dir != NULL)
        (void)closedir(dir);
    if (p->uplink != NULL)
        uplink_settle(p->uplink);
}
