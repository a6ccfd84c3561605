/* A chain "drops the rest" by its policy, or by a rule without conditions that drops, or that leads to
 * a chain which does. */
#include "overlaynet/rules/firewall.h"

#include <errno.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <stdlib.h>
#include <string.h>

#include "base/collections/array.h"
#include "base/err.h"
#include "base/text/scan.h"
#include "overlaynet/rules/interfaces.h"

/* Interfaces of the host whose forwarded packets other firewalls must accept, in both directions. */
static const char *const interfaces[] = { EGRESS_BRIDGE, INGRESS_IFNAME_PREFIX "+" };
#define RULES_OF_OURS (2 * ARRAY_LEN(interfaces))

/* --- Tables ---------------------------------------------------------------------------------- */

void firewall_table_deinit(struct firewall_table *t)
{
    for (size_t i = 0; i < t->chain_count; i++) {
        free(t->chains[i].name);
        free(t->chains[i].rules);
    }
    free(t->chains);
    free(t->name);
    *t = (struct firewall_table){ 0 };
}

int firewall_add_chain(struct firewall_table *t, struct slice name, size_t *out)
{
    char *copy;
    int rc;

    for (size_t i = 0; i < t->chain_count; i++)
        if (slice_is(name, t->chains[i].name)) {
            *out = i;
            return 0;
        }
    rc = t->chain_count >= FIREWALL_CHAINS_MAX
             ? ERR_FULL
             : ARRAY_RESERVE(t->chains, t->chain_cap, t->chain_count + 1);
    if (rc < 0)
        return rc;
    copy = malloc(name.len + 1);
    if (copy == NULL)
        return -ENOMEM;
    memcpy(copy, name.ptr, name.len);
    copy[name.len] = '\0';
    t->chains[t->chain_count] = (struct firewall_chain){ .name = copy };
    *out = t->chain_count++;
    return 0;
}

int firewall_add_rule(struct firewall_table *t, size_t chain, const struct firewall_rule *rule)
{
    struct firewall_chain *c = &t->chains[chain];
    int rc = c->rule_count >= FIREWALL_RULES_MAX
                 ? ERR_FULL
                 : ARRAY_RESERVE(c->rules, c->rule_cap, c->rule_count + 1);

    if (rc < 0)
        return rc;
    c->rules[c->rule_count++] = *rule;
    return 0;
}

/* --- The text of iptables -------------------------------------------------------------------- */

static struct slice next_word(struct slice *line)
{
    struct slice word;
    size_t len = 0;
    bool is_quoted = false;

    while (line->len > 0 && line->ptr[0] == ' ')
        *line = slice_of(line->ptr + 1, line->len - 1);
    while (len < line->len && (is_quoted || line->ptr[len] != ' ')) {
        is_quoted ^= line->ptr[len] == '"';
        len++;
    }
    word = slice_of(line->ptr, len);
    *line = slice_of(line->ptr + len, line->len - len);
    return word;
}

/* Targets of iptables; all others are chains, or may decide anything. */
static enum firewall_verdict verdict_of(struct slice target)
{
    static const struct {
        const char *name;
        enum firewall_verdict verdict;
    } targets[] = {
        { "ACCEPT", FIREWALL_ACCEPT },   { "DROP", FIREWALL_DROP },
        { "REJECT", FIREWALL_DROP },     { "RETURN", FIREWALL_RETURN },
        { "LOG", FIREWALL_CONTINUE },    { "NFLOG", FIREWALL_CONTINUE },
        { "ULOG", FIREWALL_CONTINUE },   { "AUDIT", FIREWALL_CONTINUE },
        { "TRACE", FIREWALL_CONTINUE },  { "MARK", FIREWALL_CONTINUE },
        { "TCPMSS", FIREWALL_CONTINUE }, { "CONNMARK", FIREWALL_CONTINUE },
    };

    for (size_t i = 0; i < ARRAY_LEN(targets); i++)
        if (slice_is(target, targets[i].name))
            return targets[i].verdict;
    return FIREWALL_OTHER;
}

enum firewall_verdict firewall_target(const char *name)
{
    return verdict_of(slice_of_str(name));
}

/* `line` follows "-A CHAIN". Options of a target come after it and are no conditions. */
static int parse_rule(struct firewall_table *t, size_t chain, struct slice line)
{
    struct firewall_rule rule = { .verdict = FIREWALL_CONTINUE };
    int rc = 0;

    while (line.len > 0) {
        struct slice word = next_word(&line);
        bool is_goto = slice_is(word, "-g"), is_comment = slice_is(word, "--comment");

        if (is_goto || slice_is(word, "-j")) {
            struct slice target = next_word(&line);

            rule.verdict = verdict_of(target);
            for (size_t i = 0; rule.verdict == FIREWALL_OTHER && i < t->chain_count; i++)
                if (slice_is(target, t->chains[i].name)) {
                    rule.verdict = is_goto ? FIREWALL_GOTO : FIREWALL_JUMP;
                    rule.target = i;
                }
            break;
        }
        if (is_comment)
            (void)next_word(&line);
        else if (!slice_is(word, "-m") && !slice_is(word, "comment") && word.len > 0)
            rule.has_condition = true;
    }
    rc = firewall_add_rule(t, chain, &rule);
    return rc;
}

static int parse_line(struct firewall_table *t, struct slice line)
{
    struct slice command = next_word(&line), name = next_word(&line);
    size_t chain = 0;
    int rc;

    if (name.len == 0 ||
        (!slice_is(command, "-P") && !slice_is(command, "-N") && !slice_is(command, "-A")))
        return 0;
    rc = firewall_add_chain(t, name, &chain);
    if (rc < 0)
        return rc;
    if (slice_is(command, "-A"))
        return parse_rule(t, chain, line);
    if (slice_is(command, "-P")) {
        t->chains[chain].filters_forwarded = slice_is(name, "FORWARD");
        t->chains[chain].drops_rest = slice_is(next_word(&line), "DROP");
    }
    return 0;
}

int firewall_parse_iptables(struct slice text, struct firewall_table *t)
{
    int rc = 0;

    while (rc == 0 && text.len > 0)
        rc = parse_line(t, slice_cut(&text, '\n'));
    return rc;
}

/* --- Where the jump belongs ------------------------------------------------------------------ */

static bool is_our_chain(const struct firewall_chain *c)
{
    return strcmp(c->name, FIREWALL_CHAIN) == 0;
}

static bool is_ours(const struct firewall_table *t, const struct firewall_rule *r)
{
    return r->verdict == FIREWALL_JUMP && is_our_chain(&t->chains[r->target]);
}

/* Chains may be reached in many ways, so what is known of one is kept while a question is answered.
 * Our chain and `chain` are judged as they will be after the change, when both accept some packets:
 * otherwise the change would alter the answer, and the jump would move again. */
static void forget_answers(struct firewall_table *t, size_t chain)
{
    for (size_t i = 0; i < t->chain_count; i++)
        t->chains[i].drops_all = t->chains[i].is_passive =
            i == chain || is_our_chain(&t->chains[i]) ? FIREWALL_NO : FIREWALL_UNKNOWN;
}

static size_t find_drop(struct firewall_table *t, size_t chain);

/* Whether every packet that reaches the rule is dropped. */
static bool drops_all(struct firewall_table *t, const struct firewall_rule *r)
{
    struct firewall_chain *c = &t->chains[r->target];

    if (r->has_condition)
        return false;
    if (r->verdict != FIREWALL_JUMP && r->verdict != FIREWALL_GOTO)
        return r->verdict == FIREWALL_DROP;
    if (c->drops_all == FIREWALL_UNKNOWN) {
        c->drops_all = FIREWALL_NO; /* for circles */
        c->drops_all = find_drop(t, r->target) < c->rule_count ? FIREWALL_YES : FIREWALL_NO;
    }
    return c->drops_all == FIREWALL_YES;
}

/* The index of the first rule that drops all that reach it, or the number of rules. */
static size_t find_drop(struct firewall_table *t, size_t chain)
{
    const struct firewall_chain *c = &t->chains[chain];

    for (size_t i = 0; i < c->rule_count; i++) {
        const struct firewall_rule *r = &c->rules[i];

        if (is_ours(t, r))
            continue;
        if (drops_all(t, r))
            return i;
        if (!r->has_condition && (r->verdict == FIREWALL_ACCEPT || r->verdict == FIREWALL_RETURN ||
                                  r->verdict == FIREWALL_GOTO))
            break; /* no packet gets further */
    }
    return c->rule_count;
}

/* Whether the rule never decides about a packet. */
static bool is_passive(struct firewall_table *t, const struct firewall_rule *r)
{
    struct firewall_chain *c = &t->chains[r->target];

    if (r->verdict != FIREWALL_JUMP)
        return r->verdict == FIREWALL_CONTINUE;
    if (c->is_passive != FIREWALL_UNKNOWN)
        return c->is_passive == FIREWALL_YES;
    c->is_passive = FIREWALL_NO; /* for circles */
    for (size_t i = 0; i < c->rule_count; i++)
        if (!is_passive(t, &c->rules[i]))
            return false;
    c->is_passive = FIREWALL_YES;
    return true;
}

bool firewall_drops(struct firewall_table *t, size_t chain)
{
    forget_answers(t, chain);
    return t->chains[chain].drops_rest || find_drop(t, chain) < t->chains[chain].rule_count;
}

static bool is_complete(const struct firewall_table *t)
{
    for (size_t i = 0; i < t->chain_count; i++)
        if (is_our_chain(&t->chains[i]))
            return t->chains[i].rule_count == RULES_OF_OURS;
    return false;
}

bool firewall_needs_jump(struct firewall_table *t, size_t chain, size_t *before)
{
    const struct firewall_chain *c = &t->chains[chain];
    bool is_right = false;
    size_t at, ours = 0;

    forget_answers(t, chain);
    at = find_drop(t, chain);
    while (at > 0 && (is_ours(t, &c->rules[at - 1]) || is_passive(t, &c->rules[at - 1])))
        at--;
    while (at < c->rule_count && is_ours(t, &c->rules[at])) {
        is_right = true;
        at++;
    }
    for (size_t i = 0; i < c->rule_count; i++)
        ours += is_ours(t, &c->rules[i]);
    *before = at;
    return !is_right || ours != 1 || !is_complete(t);
}

/* --- Changes --------------------------------------------------------------------------------- */

/* In the form that iptables writes too: it shows nothing of a table with other expressions. */
static void accept_interface(struct nft_batch *b, uint32_t key, const char *name)
{
    size_t len = strlen(name);

    nft_rule_begin(b, FIREWALL_CHAIN);
    nft_meta(b, key, NFT_REG_1);
    nft_need_equal(b, NFT_REG_1, name, name[len - 1] == '+' ? len - 1 : len + 1);
    nft_counter(b);
    nft_verdict(b, NF_ACCEPT, NULL);
    nft_rule_end(b);
}

void firewall_write_jump(const struct firewall_table *t, size_t chain, size_t before,
                         struct nft_batch *b)
{
    const struct firewall_chain *c = &t->chains[chain];

    nft_chain_declare(b, FIREWALL_CHAIN);
    nft_chain_flush(b, FIREWALL_CHAIN);
    for (size_t i = 0; i < ARRAY_LEN(interfaces); i++) {
        accept_interface(b, NFT_META_IIFNAME, interfaces[i]);
        accept_interface(b, NFT_META_OIFNAME, interfaces[i]);
    }
    if (before < c->rule_count)
        nft_rule_begin_before(b, c->name, c->rules[before].handle);
    else
        nft_rule_begin(b, c->name);
    nft_counter(b);
    nft_verdict(b, NFT_JUMP, FIREWALL_CHAIN);
    nft_rule_end(b);
    for (size_t i = 0; i < c->rule_count; i++)
        if (is_ours(t, &c->rules[i]))
            nft_rule_delete(b, c->name, c->rules[i].handle);
}

int firewall_write_iptables(const struct firewall_table *t, size_t chain, size_t before,
                            struct buf *out)
{
    const struct firewall_chain *c = &t->chains[chain];
    size_t number = 1; /* of the jump, once the old ones are deleted */
    int rc = buf_append_str(out, "*filter\n:" FIREWALL_CHAIN " - [0:0]\n"); /* flushes it, too */

    for (size_t i = 0; rc == 0 && i < ARRAY_LEN(interfaces); i++)
        rc = buf_printf(
            out, "-A " FIREWALL_CHAIN " -i %s -j ACCEPT\n-A " FIREWALL_CHAIN " -o %s -j ACCEPT\n",
            interfaces[i], interfaces[i]);
    for (size_t i = 0; rc == 0 && i < c->rule_count; i++) {
        if (is_ours(t, &c->rules[i]))
            rc = buf_printf(out, "-D %s -j " FIREWALL_CHAIN "\n", c->name);
        else
            number += i < before;
    }
    if (rc == 0)
        rc = buf_printf(out, "-I %s %zu -j " FIREWALL_CHAIN "\nCOMMIT\n", c->name, number);
    return rc;
}
