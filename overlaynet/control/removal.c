/* The files in RUN/netns name Shoal's interfaces on the host, and are the evidence that there is
 * something to undo. So they go last. */
#include "overlaynet/removal.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <unistd.h>

#include "base/log.h"
#include "base/sys/file.h"
#include "overlaynet/control/succession.h"
#include "overlaynet/kernel/firewalls.h"
#include "overlaynet/kernel/forwarding.h"
#include "overlaynet/kernel/netns.h"
#include "overlaynet/kernel/nft.h"
#include "overlaynet/kernel/nft_list.h"
#include "overlaynet/kernel/plumb_impl.h"
#include "overlaynet/kernel/settings.h"
#include "overlaynet/rules/egress.h"
#include "overlaynet/rules/firewall.h"
#include "overlaynet/rules/ingress.h"

#define BATCH_MAX 4096

static int remove_tables(void)
{
    static const char *const tables[] = { INGRESS_TABLE, EGRESS_TABLE };
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < ARRAY_LEN(tables); i++) {
        struct nft_batch b;

        if (!nft_has_table(tables[i])) /* the kernel may have no nf_tables at all */
            continue;
        nft_batch_begin(&b, tables[i], BATCH_MAX);
        nft_table_remove(&b, tables[i]);
        rc = nft_finish(&b);
    }
    return rc;
}

struct namespaces {
    struct path dir;
    struct netlink *nl;
};

static int delete_link(struct netlink *nl, const char *name)
{
    uint32_t index = netlink_index(nl, name);

    return index == 0 ? 0 : netlink_delete_link(nl, index);
}

static int unmount_namespace(void *arg, UNUSED int dir_fd, const char *name)
{
    const struct namespaces *n = arg;

    (void)umount2(path_of("%s/%s", n->dir.text, name).text, MNT_DETACH); /* checked below */
    return 0;
}

/* Its interfaces on the host would go with it, but later, and only if no process is in it. */
static int remove_namespace(void *arg, UNUSED int dir_fd, const char *name)
{
    const struct namespaces *n = arg;
    char link[OVERLAY_IFNAME_MAX];
    struct id id;
    int rc = 0;

    if (strncmp(name, "net-", 4) == 0 && id_parse(slice_of_str(name + 4), &id) == 0) {
        plumb_gateway_name(&id, link);
        rc = delete_link(n->nl, link);
        (void)snprintf(link, sizeof(link), INGRESS_IFNAME_FORMAT, id.text);
        if (rc == 0)
            rc = delete_link(n->nl, link);
    } else if (id_parse(slice_of_str(name), &id) == 0) {
        uplink_port_name(&id, link);
        rc = delete_link(n->nl, link);
    }
    return rc < 0 ? rc : netns_delete(path_of("%s/%s", n->dir.text, name).text);
}

static int remove_interfaces(struct namespaces *n)
{
    int rc = netlink_open(&n->nl);

    /* All at once: the kernel then removes their interfaces together, which is much faster. */
    if (rc == 0)
        rc = dir_each(n->dir.text, unmount_namespace, n);
    if (rc == 0)
        rc = delete_link(n->nl, EGRESS_BRIDGE);
    if (rc == 0)
        rc = dir_each(n->dir.text, remove_namespace, n);
    if (rc == 0)
        IGNORE(netlink_prune_subnet_rules(n->nl)); /* what stays has no effect */
    if (rc == 0 && rmdir(n->dir.text) < 0)
        rc = -errno;
    netlink_close(n->nl);
    return rc;
}

int overlay_remove_from_host(const char *state_dir, const char *run_dir, struct errmsg *why)
{
    struct namespaces namespaces = { .dir = path_of("%s/netns", run_dir) };
    struct errmsg other = { "" };
    int rc = succession_end(state_dir, why); /* that process would restore the rules */

    if (rc < 0)
        return rc;
    if (access(namespaces.dir.text, F_OK) < 0) {
        settings_forget(run_dir);
        return 0;
    }
    if (settings_are_of_other_namespace(run_dir)) {
        log_warn("overlay",
                 "the networks of %s are in another network namespace, and were not removed; run "
                 "this command in that namespace",
                 run_dir);
        return 0;
    }
    rc = forwarding_restore(run_dir);
    if (rc < 0)
        return errmsg_system(why, rc, "cannot restore the settings in /proc/sys/net");
    rc = remove_tables();
    if (rc < 0)
        return errmsg_system(why, rc, "cannot delete the tables " INGRESS_TABLE ", " EGRESS_TABLE);
    if (firewalls_withdraw(&other) < 0) /* the chain accepts only for interfaces that go next */
        log_warn("overlay", "%s; if there is a chain " FIREWALL_CHAIN ", delete it", other.text);
    rc = remove_interfaces(&namespaces);
    if (rc < 0)
        return errmsg_system(why, rc, "cannot remove the networks in %s", namespaces.dir.text);
    settings_forget(run_dir);
    return 0;
}
