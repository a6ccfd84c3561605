/* Whatever iptables lists: once the jump is where it belongs, it belongs nowhere else. Otherwise it would
 * be moved forever. */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "overlaynet/rules/firewall.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* What the change that firewall_write_iptables() writes does. */
static void move_jump(struct firewall_table *t, size_t chain, size_t before)
{
    struct firewall_rule jump = { .verdict = FIREWALL_JUMP };
    struct firewall_rule accept = { .verdict = FIREWALL_ACCEPT, .has_condition = true };
    struct firewall_chain *c;
    size_t old_count, kept = 0;

    CHECK(firewall_add_chain(t, slice_of_str(FIREWALL_CHAIN), &jump.target) == 0);
    t->chains[jump.target].rule_count = 0;
    for (int i = 0; i < 4; i++)
        CHECK(firewall_add_rule(t, jump.target, &accept) == 0);
    c = &t->chains[chain];
    old_count = c->rule_count;
    CHECK(before <= old_count && firewall_add_rule(t, chain, &jump) == 0);
    memmove(&c->rules[before + 1], &c->rules[before], (old_count - before) * sizeof(jump));
    c->rules[before] = jump;
    for (size_t i = 0; i <= old_count; i++) {
        bool is_old = i != before && c->rules[i].verdict == FIREWALL_JUMP &&
                      c->rules[i].target == jump.target;

        if (!is_old)
            c->rules[kept++] = c->rules[i];
    }
    c->rule_count = kept;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct firewall_table t = { 0 };
    struct buf text;

    buf_init(&text, 1 << 20);
    if (size > 4096 || firewall_parse_iptables(slice_of(data, size), &t) < 0)
        goto out;
    for (size_t i = 0; i < t.chain_count; i++) {
        size_t before = 0;

        if (!t.chains[i].filters_forwarded || strcmp(t.chains[i].name, FIREWALL_CHAIN) == 0)
            continue;
        (void)firewall_drops(&t, i);
        if (!firewall_needs_jump(&t, i, &before))
            continue;
        CHECK(firewall_write_iptables(&t, i, before, &text) == 0);
        move_jump(&t, i, before);
        CHECK(!firewall_needs_jump(&t, i, &before));
    }
out:
    buf_deinit(&text);
    firewall_table_deinit(&t);
    return 0;
}
