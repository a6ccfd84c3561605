/* Reports a floating address if no node holds it, if another machine uses it too, or if no other
 * node could take it over. */
#include "node/manager/policy/floating.h"
#include "base/hash.h"
#include "node/manager/explain/impl.h"
#include "overlaynet/address/ip.h"

/* The history identifies a finding by the ID of its subject. A floating address has no ID, so
 * derive an ID from the IP address, or from the name in DNS. */
static struct id subject_of(const struct floating_address *a)
{
    struct ip_addr address = { 0 };

    if (ip_parse(slice_of_str(a->address), &address) < 0) {
        const uint64_t hash = hash_bytes(&(struct hash_seed){ 0 }, slice_of_str(a->address));

        for (size_t i = 0; i < sizeof(hash); i++)
            address.bytes[i] = (uint8_t)(hash >> (8 * i));
    }
    return id_from_random(address.bytes);
}

void health_check_floating(const struct store *s, struct cluster_health *out)
{
    const struct cluster *c = store_the_cluster(s);

    for (size_t i = 0; c != NULL && i < c->floating.count; i++) {
        const struct floating_address *a = &c->floating.items[i];
        const struct id subject = subject_of(a);
        struct errmsg why;
        enum outcome_state state = floating_outcome(s, a, &why);

        if (state != OUTCOME_DONE)
            finding_add_with(out, FINDING_ADDRESS_FAILS, &subject, PARTICULARS(a->name),
                             "address %s (%s): %s", a->name, a->address, why.text);
        else if (!floating_has_spare(s, a, &why))
            finding_add(out, FINDING_ADDRESS_STUCK, &subject, "address %s (%s) cannot move: %s",
                        a->name, a->address, why.text);
    }
}
