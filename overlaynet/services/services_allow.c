/* Who may connect to a sandbox: keeps its rules, and writes them for the worker. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "overlaynet/services/services_impl.h"

/* The members of an overlay_allow follow it in one allocation. */
int services_keep_allow(struct rule_target *target, const struct overlay_allow *allow)
{
    struct overlay_allow *copy = NULL;

    if (allow != NULL) {
        size_t rules_len = allow->rule_count * sizeof(*allow->rules);
        size_t ports_len = allow->port_count * sizeof(*allow->ports);
        struct overlay_open_port *ports;
        struct overlay_rule *rules;

        copy = malloc(sizeof(*copy) + rules_len + ports_len);
        if (copy == NULL)
            return -ENOMEM;
        *copy = *allow;
        copy->rules = rules = (void *)(copy + 1);
        copy->ports = ports = (void *)(rules + allow->rule_count);
        for (size_t i = 0; i < allow->rule_count; i++)
            rules[i] = allow->rules[i];
        for (size_t i = 0; i < allow->port_count; i++)
            ports[i] = allow->ports[i];
        services_watch_refusals(target->services);
    }
    free(target->allow);
    target->allow = copy;
    return 0;
}

/* With the rules themselves: a new table forgets what was refused under the former ones. */
static uint64_t hash_table(const struct rule_target *target, const struct buf *text)
{
    const struct hash_seed *seed = &target->services->seed;
    uint64_t hash = hash_bytes(seed, buf_slice(text));

    for (size_t i = 0; i < target->allow->rule_count; i++) {
        const struct overlay_rule *r = &target->allow->rules[i];
        const uint64_t parts[] = { hash, hash_bytes(seed, slice_of_str(r->source)), r->protocol,
                                   r->port };

        hash = hash_bytes(seed, slice_of(parts, sizeof(parts)));
    }
    return hash;
}

static int write_table(const struct rule_target *target, struct rules_op *op)
{
    const struct overlay_services *s = target->services;
    struct allow_interface interfaces[OVERLAY_ATTACHMENTS_MAX];
    const struct allow_sandbox sandbox = { target->allow, interfaces, target->network_count };
    int rc;

    for (size_t i = 0; i < target->network_count; i++) {
        interfaces[i].network_id = target->networks[i];
        interfaces[i].is_ingress = services_is_ingress(s, &target->networks[i]);
        memcpy(interfaces[i].ifname, target->ifnames[i], OVERLAY_IFNAME_MAX);
    }
    rc = allow_write_table(&sandbox, &op->allow_text);
    if (rc == 0)
        rc = allow_plan_make(&s->table, &sandbox, &op->allowed);
    if (rc < 0)
        return rc;
    op->allow_hash = hash_table(target, &op->allow_text);
    op->hash ^= op->allow_hash ^
                hash_bytes(&s->seed, slice_of(op->allowed.items,
                                              op->allowed.count * sizeof(*op->allowed.items)));
    return 0;
}

int services_write_allow(const struct rule_target *target, struct rules_op *op)
{
    int rc = target->allow == NULL ? 0 : write_table(target, op);

    op->apply.allow_text = target->allow == NULL ? NULL : &op->allow_text;
    op->apply.allowed = &op->allowed;
    op->apply.allowed_before =
        target->loaded != 0 && op->allow_hash == target->loaded_allow ? &target->allowed : NULL;
    return rc;
}
