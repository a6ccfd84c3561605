/* Two passes: all chains, which tells the tables that matter; then the rules of these. A rule is
 * reduced to its conditions and its verdict. */
#include "overlaynet/kernel/nft_list.h"

#include <errno.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nf_tables_compat.h>
#include <linux/netfilter/nfnetlink.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/text/scan.h"
#include "overlaynet/kernel/nfnetlink.h"

#define TABLES_MAX 1024

static struct slice text_of(const struct nlattr *a)
{
    return a == NULL ? slice_of("", 0)
                     : slice_of(mnl_attr_get_payload(a),
                                strnlen(mnl_attr_get_payload(a), mnl_attr_get_payload_len(a)));
}

static uint32_t number_of(const struct nlattr *a)
{
    return a == NULL ? 0 : be32toh(mnl_attr_get_u32(a));
}

bool nft_has_table(const char *name)
{
    struct nfnetlink_request r;

    nfnetlink_begin(&r, NFNL_SUBSYS_NFTABLES << 8 | NFT_MSG_GETTABLE, NFPROTO_INET, NLM_F_ACK);
    mnl_attr_put_strz(r.header, NFTA_TABLE_NAME, name);
    return nfnetlink_exchange(&r, NULL, NULL) == 0;
}

static int count_rule(UNUSED const struct nlmsghdr *h, void *ctx)
{
    ++*(int *)ctx;
    return MNL_CB_OK;
}

static int each_rule(const char *table, mnl_cb_t each, void *ctx)
{
    struct nfnetlink_request r;

    nfnetlink_begin(&r, NFNL_SUBSYS_NFTABLES << 8 | NFT_MSG_GETRULE, NFPROTO_INET, NLM_F_DUMP);
    mnl_attr_put_strz(r.header, NFTA_RULE_TABLE, table);
    return nfnetlink_exchange(&r, each, ctx);
}

int nft_count_rules(const char *table)
{
    int count = 0, rc = each_rule(table, count_rule, &count);

    return rc < 0 ? rc : count;
}

static int need_zero(const struct nlattr *a, void *has_counter)
{
    struct nfnetlink_attributes e = nfnetlink_nested(a);
    const struct nlattr *packets =
        nfnetlink_nested(e.items[NFTA_EXPR_DATA]).items[NFTA_COUNTER_PACKETS];

    if (!slice_is(text_of(e.items[NFTA_EXPR_NAME]), "counter"))
        return MNL_CB_OK;
    *(bool *)has_counter = true;
    return packets != NULL && mnl_attr_get_u64(packets) == 0 ? MNL_CB_OK : nfnetlink_fail(-ERANGE);
}

static int need_zeros(const struct nlmsghdr *h, void *has_counter)
{
    const struct nlattr *list = nfnetlink_attributes(h).items[NFTA_RULE_EXPRESSIONS];

    return list == NULL ? MNL_CB_OK : mnl_attr_parse_nested(list, need_zero, has_counter);
}

bool nft_has_counted_nothing(const char *table)
{
    bool has_counter = false;

    return each_rule(table, need_zeros, &has_counter) == 0 && has_counter;
}

bool nft_has_lost_rules(const char *table, int count)
{
    int now = nft_count_rules(table);

    return now >= 0 && (now < count || count < 0);
}

/* --- Elements -------------------------------------------------------------------------------- */

struct element_reader {
    nft_on_counted each;
    void *ctx;
};

static int on_element(const struct nlattr *a, void *ctx)
{
    const struct element_reader *r = ctx;
    struct nfnetlink_attributes element = nfnetlink_nested(a);
    const struct nlattr *key =
        nfnetlink_nested(element.items[NFTA_SET_ELEM_KEY]).items[NFTA_DATA_VALUE];
    const struct nlattr *counter =
        nfnetlink_nested(element.items[NFTA_SET_ELEM_EXPR]).items[NFTA_EXPR_DATA];
    const struct nlattr *packets = nfnetlink_nested(counter).items[NFTA_COUNTER_PACKETS];
    int rc;

    if (key == NULL || packets == NULL || mnl_attr_get_payload_len(packets) != sizeof(uint64_t))
        return MNL_CB_OK;
    rc = r->each(r->ctx, slice_of(mnl_attr_get_payload(key), mnl_attr_get_payload_len(key)),
                 be64toh(mnl_attr_get_u64(packets)));
    return rc < 0 ? nfnetlink_fail(rc) : MNL_CB_OK;
}

static int on_elements(const struct nlmsghdr *h, void *ctx)
{
    const struct nlattr *list = nfnetlink_attributes(h).items[NFTA_SET_ELEM_LIST_ELEMENTS];

    return list == NULL ? MNL_CB_OK : mnl_attr_parse_nested(list, on_element, ctx);
}

int nft_list_counted(const char *table, const char *set, nft_on_counted each, void *ctx)
{
    struct element_reader reader = { each, ctx };
    struct nfnetlink_request r;

    nfnetlink_begin(&r, NFNL_SUBSYS_NFTABLES << 8 | NFT_MSG_GETSETELEM, NFPROTO_INET, NLM_F_DUMP);
    mnl_attr_put_strz(r.header, NFTA_SET_ELEM_LIST_TABLE, table);
    mnl_attr_put_strz(r.header, NFTA_SET_ELEM_LIST_SET, set);
    return nfnetlink_exchange(&r, on_elements, &reader);
}

/* --- Chains ---------------------------------------------------------------------------------- */

static int find_table(struct nft_tables *t, uint8_t family, struct slice name,
                      struct firewall_table **out)
{
    struct firewall_table *items;

    for (size_t i = 0; i < t->count; i++)
        if (t->items[i].family == family && slice_is(name, t->items[i].name)) {
            *out = &t->items[i];
            return 0;
        }
    if (t->count == TABLES_MAX)
        return ERR_FULL;
    items = realloc(t->items, (t->count + 1) * sizeof(*items));
    if (items == NULL)
        return -ENOMEM;
    t->items = items;
    items[t->count] = (struct firewall_table){ .family = family,
                                               .name = strndup((const char *)name.ptr, name.len) };
    if (items[t->count].name == NULL)
        return -ENOMEM;
    *out = &items[t->count++];
    return 0;
}

static int on_chain(const struct nlmsghdr *h, void *ctx)
{
    const struct nfgenmsg *g = mnl_nlmsg_get_payload(h);
    struct nfnetlink_attributes a = nfnetlink_attributes(h),
                                hook = nfnetlink_nested(a.items[NFTA_CHAIN_HOOK]);
    struct firewall_table *table = NULL;
    size_t chain = 0;
    int rc;

    if (g->nfgen_family != NFPROTO_INET && g->nfgen_family != NFPROTO_IPV4 &&
        g->nfgen_family != NFPROTO_IPV6)
        return MNL_CB_OK;
    rc = find_table(ctx, g->nfgen_family, text_of(a.items[NFTA_CHAIN_TABLE]), &table);
    if (rc == 0)
        rc = firewall_add_chain(table, text_of(a.items[NFTA_CHAIN_NAME]), &chain);
    if (rc < 0)
        return nfnetlink_fail(rc);
    if (a.items[NFTA_CHAIN_HOOK] == NULL)
        return MNL_CB_OK;
    table->chains[chain].filters_forwarded =
        number_of(hook.items[NFTA_HOOK_HOOKNUM]) == NF_INET_FORWARD &&
        slice_is(text_of(a.items[NFTA_CHAIN_TYPE]), "filter");
    table->chains[chain].drops_rest =
        a.items[NFTA_CHAIN_POLICY] != NULL && number_of(a.items[NFTA_CHAIN_POLICY]) == NF_DROP;
    return MNL_CB_OK;
}

static bool filters_forwarded(const struct firewall_table *t)
{
    for (size_t i = 0; i < t->chain_count; i++)
        if (t->chains[i].filters_forwarded)
            return true;
    return false;
}

/* --- Rules ----------------------------------------------------------------------------------- */

struct rule_reader {
    struct firewall_table *table;
    struct firewall_rule rule;
};

static void read_verdict(struct rule_reader *r, const struct nlattr *data)
{
    struct nfnetlink_attributes immediate = nfnetlink_nested(data);
    struct nfnetlink_attributes value = nfnetlink_nested(immediate.items[NFTA_IMMEDIATE_DATA]);
    struct nfnetlink_attributes verdict = nfnetlink_nested(value.items[NFTA_DATA_VERDICT]);
    struct slice chain = text_of(verdict.items[NFTA_VERDICT_CHAIN]);

    if (value.items[NFTA_DATA_VERDICT] == NULL)
        return; /* a number for a register */
    r->rule.verdict = FIREWALL_OTHER;
    switch ((int)number_of(verdict.items[NFTA_VERDICT_CODE])) {
    case NF_ACCEPT:
        r->rule.verdict = FIREWALL_ACCEPT;
        return;
    case NF_DROP:
        r->rule.verdict = FIREWALL_DROP;
        return;
    case NFT_RETURN:
        r->rule.verdict = FIREWALL_RETURN;
        return;
    case NFT_CONTINUE:
        r->rule.verdict = FIREWALL_CONTINUE;
        return;
    case NFT_JUMP:
    case NFT_GOTO:
        break;
    default:
        return;
    }
    for (size_t i = 0; i < r->table->chain_count; i++)
        if (slice_is(chain, r->table->chains[i].name)) {
            r->rule.target = i;
            r->rule.verdict = (int)number_of(verdict.items[NFTA_VERDICT_CODE]) == NFT_JUMP
                                  ? FIREWALL_JUMP
                                  : FIREWALL_GOTO;
        }
}

static int on_expression(const struct nlattr *a, void *ctx)
{
    static const char *const passive[] = { "counter", "log", "meta", "payload", "ct", "notrack" };
    static const char *const deciding[] = { "queue", "dup", "fwd", "tproxy", "synproxy", "vmap" };
    struct rule_reader *r = ctx;
    struct nfnetlink_attributes e = nfnetlink_nested(a);
    struct slice name = text_of(e.items[NFTA_EXPR_NAME]);
    struct nfnetlink_attributes data = nfnetlink_nested(e.items[NFTA_EXPR_DATA]);

    if (slice_is(name, "immediate")) {
        read_verdict(r, e.items[NFTA_EXPR_DATA]);
        return MNL_CB_OK;
    }
    if (slice_is(name, "reject")) {
        r->rule.verdict = FIREWALL_DROP;
        return MNL_CB_OK;
    }
    if (slice_is(name, "target")) { /* of iptables */
        char target[64] = "";

        memcpy(target, text_of(data.items[NFTA_TARGET_NAME]).ptr,
               MIN(text_of(data.items[NFTA_TARGET_NAME]).len, sizeof(target) - 1));
        r->rule.verdict = firewall_target(target);
        return MNL_CB_OK;
    }
    if (slice_is(name, "match") && slice_is(text_of(data.items[NFTA_MATCH_NAME]), "comment"))
        return MNL_CB_OK;
    for (size_t i = 0; i < ARRAY_LEN(passive); i++) /* a test of what they load follows */
        if (slice_is(name, passive[i]))
            return MNL_CB_OK;
    for (size_t i = 0; i < ARRAY_LEN(deciding); i++)
        if (slice_is(name, deciding[i]))
            r->rule.verdict = FIREWALL_OTHER;
    if (slice_is(name, "lookup") && data.items[NFTA_LOOKUP_DREG] != NULL &&
        number_of(data.items[NFTA_LOOKUP_DREG]) == NFT_REG_VERDICT)
        r->rule.verdict = FIREWALL_OTHER;
    r->rule.has_condition = true;
    return MNL_CB_OK;
}

static int on_rule(const struct nlmsghdr *h, void *ctx)
{
    struct rule_reader r = { .table = ctx };
    struct nfnetlink_attributes a = nfnetlink_attributes(h);
    struct slice name = text_of(a.items[NFTA_RULE_CHAIN]);
    size_t chain = 0;
    int rc;

    if (a.items[NFTA_RULE_HANDLE] != NULL)
        r.rule.handle = be64toh(mnl_attr_get_u64(a.items[NFTA_RULE_HANDLE]));
    if (a.items[NFTA_RULE_EXPRESSIONS] != NULL)
        IGNORE(mnl_attr_parse_nested(a.items[NFTA_RULE_EXPRESSIONS], on_expression, &r));
    rc = firewall_add_chain(r.table, name, &chain);
    if (rc == 0)
        rc = firewall_add_rule(r.table, chain, &r.rule);
    if (rc < 0)
        return nfnetlink_fail(rc);
    return r.table->chains[chain].extent == FIREWALL_BEGUN && r.rule.verdict != FIREWALL_CONTINUE &&
                   r.rule.verdict != FIREWALL_JUMP
               ? MNL_CB_STOP
               : MNL_CB_OK;
}

/* Also those that it leads to. Of a chain behind a condition it only matters whether it decides anything. Such
 * chains can be long, and the kernel's time for listing one grows with the square of its length. */
static int read_chain(struct firewall_table *t, size_t chain, enum firewall_extent extent)
{
    struct nfnetlink_request r;
    int rc;

    if (t->chains[chain].extent >= extent)
        return 0;
    t->chains[chain].extent = extent;
    t->chains[chain].rule_count = 0;
    nfnetlink_begin(&r, NFNL_SUBSYS_NFTABLES << 8 | NFT_MSG_GETRULE, t->family, NLM_F_DUMP);
    mnl_attr_put_strz(r.header, NFTA_RULE_TABLE, t->name);
    mnl_attr_put_strz(r.header, NFTA_RULE_CHAIN, t->chains[chain].name);
    rc = nfnetlink_exchange(&r, on_rule, t);
    for (size_t i = 0; rc == 0 && i < t->chains[chain].rule_count; i++) {
        const struct firewall_rule rule = t->chains[chain].rules[i];

        if (rule.verdict == FIREWALL_JUMP || rule.verdict == FIREWALL_GOTO)
            rc = read_chain(t, rule.target, rule.has_condition ? FIREWALL_BEGUN : extent);
    }
    return rc;
}

static int read_rules(struct firewall_table *t)
{
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < t->chain_count; i++)
        if (t->chains[i].filters_forwarded || strcmp(t->chains[i].name, FIREWALL_CHAIN) == 0)
            rc = read_chain(t, i, FIREWALL_WHOLE);
    return rc;
}

int nft_list_forwarding(struct nft_tables *out)
{
    struct nfnetlink_request r;
    size_t kept = 0;
    int rc;

    *out = (struct nft_tables){ 0 };
    nfnetlink_begin(&r, NFNL_SUBSYS_NFTABLES << 8 | NFT_MSG_GETCHAIN, NFPROTO_UNSPEC, NLM_F_DUMP);
    rc = nfnetlink_exchange(&r, on_chain, out);
    for (size_t i = 0; i < out->count; i++) {
        if (filters_forwarded(&out->items[i]))
            out->items[kept++] = out->items[i];
        else
            firewall_table_deinit(&out->items[i]);
    }
    out->count = kept;
    for (size_t i = 0; rc == 0 && i < out->count; i++)
        rc = read_rules(&out->items[i]);
    return rc;
}

void nft_tables_deinit(struct nft_tables *t)
{
    for (size_t i = 0; i < t->count; i++)
        firewall_table_deinit(&t->items[i]);
    free(t->items);
    *t = (struct nft_tables){ 0 };
}
