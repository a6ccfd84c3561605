/* Keeps the published ports of each sandbox for rules/entrance.h, and reads the sandbox's listening sockets for it. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "overlaynet/kernel/netns.h"
#include "overlaynet/kernel/sockets.h"
#include "overlaynet/services/services_impl.h"

/* The host name has the addresses of all networks but ingress ones, and programs take the first. */
static void find_interfaces(const struct overlay_services *s, const struct overlay_sandbox *sandbox,
                            struct entrance *out)
{
    const struct overlay_attachment *ingress = NULL;

    for (size_t i = sandbox->attachment_count; i-- > 0;) {
        const struct overlay_attachment *a = &sandbox->attachments[i];

        if (services_is_ingress(s, &a->network_id)) {
            ingress = a;
            continue;
        }
        out->own4 = ip_is_none(&a->ip4) ? out->own4 : a->ip4;
        out->own6 = ip_is_none(&a->ip6) ? out->own6 : a->ip6;
    }
    if (ingress == NULL)
        return;
    memcpy(out->ingress, ingress->ifname, OVERLAY_IFNAME_MAX);
    if (ip_is_none(&out->own4))
        out->own4 = ingress->ip4;
}

int services_keep_entrance(struct rule_target *target, const struct overlay_sandbox *sandbox)
{
    const size_t bytes = sandbox->open_port_count * sizeof(*sandbox->open_ports);

    free(target->entrance);
    target->entrance = bytes == 0 ? NULL : calloc(1, sizeof(*target->entrance) + bytes);
    if (target->entrance == NULL)
        return bytes == 0 ? 0 : -ENOMEM;
    target->entrance->port_count = sandbox->open_port_count;
    memcpy(target->entrance->ports, sandbox->open_ports, bytes);
    find_interfaces(target->services, sandbox, target->entrance);
    (void)snprintf(target->owner, sizeof(target->owner), "%s", str_or_empty(sandbox->owner));
    target->is_local = sandbox->local;
    target->is_served = false;
    return 0;
}

/* The table changes only when the sandbox is attached. The periodic check restores it if it is missing. */
int services_write_entrance(const struct rule_target *target, struct rules_op *op)
{
    op->apply.replaces_entrance = op->done != NULL;
    if (target->entrance == NULL || (!op->apply.replaces_entrance && !target->is_check_due))
        return 0;
    op->apply.entrance = &op->contents;
    nft_batch_begin(&op->contents, ENTRANCE_TABLE, SERVICES_RULES_MAX);
    entrance_write_table(target->entrance, &op->contents);
    return nft_batch_end(&op->contents);
}

static int read_listeners(const struct rule_target *target, struct overlay_listeners *out)
{
    struct overlay_port_set all = { .has_udp = false };
    char path[OVERLAY_PATH_MAX];
    int netns, home, rc;

    memset(all.bits, 0xff, sizeof(all.bits));
    overlay_sandbox_netns(target->services->cfg.overlay, &target->id, path);
    netns = netns_open_existing(path);
    if (netns < 0)
        return netns;
    rc = netns_enter(netns, &home);
    if (rc == 0) {
        rc = sockets_read(&all, out);
        netns_leave(home);
    }
    (void)close(netns);
    return rc;
}

static bool is_misdirected(struct rule_target *target, struct overlay_misdirected *out)
{
    enum entrance_verdict verdict = ENTRANCE_UNDECIDED;
    const struct overlay_listener *listener = NULL;
    struct overlay_listeners found = { 0 };

    if (read_listeners(target, &found) == 0)
        verdict = entrance_check(target->entrance, &found, &out->port, &listener);
    target->is_served = verdict == ENTRANCE_SERVED;
    if (verdict == ENTRANCE_LOOPBACK || verdict == ENTRANCE_OTHER_PORT) {
        out->owner = target->owner;
        out->is_local = target->is_local;
        out->listens_at = (struct ip_endpoint){ listener->addr, listener->port };
    }
    free(found.all.items);
    return verdict == ENTRANCE_LOOPBACK || verdict == ENTRANCE_OTHER_PORT;
}

/* Reading the sockets takes up to a few milliseconds of the loop. So a call reads those of few sandboxes, and
 * of one for each owner, and never again those that were found to serve. */
size_t overlay_services_misdirected(struct overlay_services *s,
                                    struct overlay_misdirected out[OVERLAY_MISDIRECTED_MAX])
{
    const char *seen[OVERLAY_MISDIRECTED_MAX];
    size_t count = 0, seen_count = 0;
    struct map_iter it = { 0 };

    while (seen_count < ARRAY_LEN(seen) && map_next(&s->targets, &it)) {
        struct rule_target *target = it.value;
        bool is_skipped = target->entrance == NULL || target->is_served;

        for (size_t i = 0; !is_skipped && i < seen_count; i++)
            is_skipped = strcmp(seen[i], target->owner) == 0;
        if (is_skipped)
            continue;
        seen[seen_count++] = target->owner;
        count += is_misdirected(target, &out[count]);
    }
    return count;
}
