#include "overlaynet/kernel/firewalls.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/netfilter.h>
#include <string.h>
#include <unistd.h>

#include "base/sys/file.h"
#include "overlaynet/kernel/command.h"
#include "overlaynet/kernel/nft.h"
#include "overlaynet/kernel/nft_list.h"
#include "overlaynet/rules/interfaces.h"

#define IPTABLES_TEXT_MAX (16u << 20)
#define BATCH_MAX         65536
#define LIST_TRIES        5
#define FIREWALLD         "firewalld" /* its table */
#define CONFIG            "/etc/firewalld"
#define ZONE              "shoal"
#define POLICY            "shoal-out"

/* --- nf_tables ------------------------------------------------------------------------------- */

static int accept_in_chain(struct firewall_table *t, size_t chain, unsigned *changes,
                           struct errmsg *why)
{
    struct nft_batch b;
    size_t before;
    int rc;

    if (!t->chains[chain].filters_forwarded || !firewall_drops(t, chain) ||
        !firewall_needs_jump(t, chain, &before))
        return 0;
    nft_batch_begin(&b, t->name, BATCH_MAX);
    b.family = t->family;
    firewall_write_jump(t, chain, before, &b);
    rc = nft_finish(&b);
    if (rc < 0)
        return errmsg_system(
            why, rc, "chain %s of table %s drops containers' traffic, and cannot be changed",
            t->chains[chain].name, t->name);
    (*changes)++;
    return 0;
}

/* The index of our chain, or the number of chains. */
static size_t find_our_chain(const struct firewall_table *t)
{
    size_t i = 0;

    while (i < t->chain_count && strcmp(t->chains[i].name, FIREWALL_CHAIN) != 0)
        i++;
    return i;
}

/* The commands of nft, or of iptables-restore for a table that has no name, which delete our chain. */
static int write_withdrawal(const struct firewall_table *t, size_t ours, struct buf *out)
{
    const char *family = t->family == NFPROTO_IPV4   ? "ip"
                         : t->family == NFPROTO_IPV6 ? "ip6"
                                                     : "inet";
    int rc = t->name == NULL ? buf_append_str(out, "*filter\n") : 0;

    for (const struct firewall_chain *c = t->chains; c < t->chains + t->chain_count; c++) {
        for (size_t i = 0; rc == 0 && i < c->rule_count; i++) {
            if (c->rules[i].verdict != FIREWALL_JUMP || c->rules[i].target != ours)
                continue;
            rc = t->name == NULL ? buf_printf(out, "-D %s -j " FIREWALL_CHAIN "\n", c->name)
                                 : buf_printf(out, "delete rule %s %s %s handle %" PRIu64 "\n",
                                              family, t->name, c->name, c->rules[i].handle);
        }
    }
    if (rc == 0 && t->name == NULL)
        rc = buf_append_str(out, "-F " FIREWALL_CHAIN "\n-X " FIREWALL_CHAIN "\nCOMMIT\n");
    else if (rc == 0)
        rc = buf_printf(
            out, "flush chain %s %s " FIREWALL_CHAIN "\ndelete chain %s %s " FIREWALL_CHAIN "\n",
            family, t->name, family, t->name);
    return rc < 0 ? rc : buf_append_byte(out, '\0');
}

static int withdraw_from_table(const struct firewall_table *t, struct errmsg *why)
{
    size_t ours = find_our_chain(t);
    struct buf change;
    int rc;

    if (ours == t->chain_count)
        return 0;
    buf_init(&change, BATCH_MAX);
    rc = write_withdrawal(t, ours, &change);
    if (rc == 0)
        rc = nft_load((const char *)change.ptr, why);
    buf_deinit(&change);
    return rc < 0 ? errmsg_prefix(why, rc, "rules of table %s", t->name) : 0;
}

static bool is_own(const struct firewall_table *t)
{
    return strncmp(t->name, "shoal_", 6) == 0;
}

static bool is_firewalld(const struct firewall_table *t)
{
    return t->family == NFPROTO_INET && strcmp(t->name, FIREWALLD) == 0;
}

/* --- iptables-legacy ------------------------------------------------------------------------- */

struct legacy {
    const char *names; /* lists the tables that are in use: asking for another one creates it */
    const char *tool, *restore;
};

static const struct legacy legacy[] = {
    { "/proc/thread-self/net/ip_tables_names", "iptables-legacy", "iptables-legacy-restore" },
    { "/proc/thread-self/net/ip6_tables_names", "ip6tables-legacy", "ip6tables-legacy-restore" },
};

static bool has_filter_table(const struct legacy *l)
{
    char names[256];
    int fd = open(l->names, O_RDONLY | O_CLOEXEC);
    ssize_t n = fd < 0 ? 0 : read(fd, names, sizeof(names) - 1);

    fd_close(fd);
    names[n < 0 ? 0 : n] = '\0';
    return strstr(names, "filter\n") != NULL;
}

static int run(const char *const *argv, const char *input, struct buf *output, struct errmsg *why)
{
    char words[8][64], *copy[9] = { NULL }; /* posix_spawn wants them writable */

    for (size_t i = 0; i < ARRAY_LEN(words) && argv[i] != NULL; i++) {
        (void)strncpy(words[i], argv[i], sizeof(words[i]) - 1);
        words[i][sizeof(words[i]) - 1] = '\0';
        copy[i] = words[i];
    }
    return command_run(copy, input, output, why);
}

static int read_legacy(const struct legacy *l, struct buf *text, struct firewall_table *t,
                       struct errmsg *why)
{
    const char *const list[] = { l->tool, "-w", "-t", "filter", "-S", NULL };
    int rc = run(list, NULL, text, why);

    return rc < 0 ? rc : firewall_parse_iptables(buf_slice(text), t);
}

static int change_legacy(const struct legacy *l, const struct buf *change, struct buf *output,
                         struct errmsg *why)
{
    const char *const restore[] = { l->restore, "-w", "--noflush", NULL };

    return run(restore, (const char *)change->ptr, output, why);
}

static int accept_in_legacy(const struct legacy *l, unsigned *changes, struct errmsg *why)
{
    struct firewall_table t = { 0 };
    struct buf text, change;
    size_t before;
    int rc;

    if (!has_filter_table(l))
        return 0;
    buf_init(&text, IPTABLES_TEXT_MAX);
    buf_init(&change, IPTABLES_TEXT_MAX);
    rc = read_legacy(l, &text, &t, why);
    for (size_t i = 0; rc == 0 && i < t.chain_count; i++) {
        if (!t.chains[i].filters_forwarded || !firewall_needs_jump(&t, i, &before))
            continue;
        rc = firewall_write_iptables(&t, i, before, &change);
        if (rc == 0)
            rc = buf_append_byte(&change, '\0');
        if (rc == 0)
            rc = change_legacy(l, &change, &text, why);
        *changes += rc == 0;
    }
    if (rc < 0)
        (void)errmsg_prefix(why, rc, "rules of %s", l->tool);
    firewall_table_deinit(&t);
    buf_deinit(&text);
    buf_deinit(&change);
    return rc;
}

static int withdraw_from_legacy(const struct legacy *l, struct errmsg *why)
{
    struct firewall_table t = { 0 };
    struct buf text, change;
    int rc;

    if (!has_filter_table(l))
        return 0;
    buf_init(&text, IPTABLES_TEXT_MAX);
    buf_init(&change, IPTABLES_TEXT_MAX);
    rc = read_legacy(l, &text, &t, why);
    if (rc == 0 && find_our_chain(&t) < t.chain_count) {
        rc = write_withdrawal(&t, find_our_chain(&t), &change);
        if (rc == 0)
            rc = change_legacy(l, &change, &text, why);
    }
    firewall_table_deinit(&t);
    buf_deinit(&text);
    buf_deinit(&change);
    return rc < 0 ? errmsg_prefix(why, rc, "rules of %s", l->tool) : 0;
}

/* --- firewalld ------------------------------------------------------------------------------- */

static int firewall_cmd(const char *const *options, struct buf *output, struct errmsg *why)
{
    const char *argv[8] = { "firewall-cmd" };

    for (size_t i = 0; options[i] != NULL && i + 2 < ARRAY_LEN(argv); i++)
        argv[i + 1] = options[i];
    return run(argv, NULL, output, why);
}

/* Its rules name the zones that have interfaces. */
static bool has_zone(const struct firewall_table *t)
{
    for (size_t i = 0; i < t->chain_count; i++)
        if (strcmp(t->chains[i].name, "filter_FWD_" ZONE) == 0)
            return true;
    return false;
}

static int write_file(const char *path, const char *text, struct errmsg *why)
{
    int rc = file_write(path, slice_of_str(text), 0644);

    return rc < 0 ? errmsg_system(why, rc, "cannot write %s", path) : 0;
}

/* Packets of the zone may go anywhere but to this host itself. */
static int make_zone(unsigned *changes, struct errmsg *why)
{
    static const char *const which[] = { "--get-zone-of-interface=" EGRESS_BRIDGE, NULL };
    static const char *const reload[] = { "--reload", NULL };
    struct buf output;
    int rc;

    buf_init(&output, 4096);
    if (firewall_cmd(which, &output, why) == 0) {
        rc = 0; /* the administrator's choice */
        goto out;
    }
    rc = write_file(CONFIG "/zones/" ZONE ".xml",
                    "<?xml version=\"1.0\" encoding=\"utf-8\"?>\n"
                    "<zone>\n"
                    "  <description>Containers of Shoal</description>\n"
                    "  <interface name=\"" EGRESS_BRIDGE "\"/>\n"
                    "</zone>\n",
                    why);
    if (rc == 0)
        rc = write_file(CONFIG "/policies/" POLICY ".xml",
                        "<?xml version=\"1.0\" encoding=\"utf-8\"?>\n"
                        "<policy target=\"ACCEPT\">\n"
                        "  <description>External connectivity of Shoal's containers</description>\n"
                        "  <ingress-zone name=\"" ZONE "\"/>\n"
                        "  <egress-zone name=\"ANY\"/>\n"
                        "</policy>\n",
                        why);
    if (rc == 0)
        rc = firewall_cmd(reload, &output, why);
    if (rc < 0)
        (void)errmsg_prefix(why, rc, "firewalld drops containers' traffic");
    *changes += rc == 0;
out:
    buf_deinit(&output);
    return rc;
}

/* --- All of them ----------------------------------------------------------------------------- */

static int accept_in_table(struct firewalls *f, struct firewall_table *t, unsigned *changes,
                           struct errmsg *why)
{
    int rc = 0;

    if (is_firewalld(t)) {
        if (!f->has_firewalld_zone && !has_zone(t))
            rc = make_zone(changes, why);
        f->has_firewalld_zone = rc == 0;
        return rc;
    }
    for (size_t i = 0; rc == 0 && i < t->chain_count; i++)
        rc = accept_in_chain(t, i, changes, why);
    return rc;
}

/* The first error stays; its successors say no more. */
static void keep_first(int *first, int rc, struct errmsg *why, const struct errmsg *reason)
{
    if (*first == 0 && rc < 0) {
        *first = rc;
        *why = *reason;
    }
}

static int list_tables(struct nft_tables *out, struct errmsg *why)
{
    int rc = nft_list_forwarding(out);

    for (int tries = 1; rc == -EINTR && tries < LIST_TRIES; tries++) {
        nft_tables_deinit(out);
        rc = nft_list_forwarding(out);
    }
    return rc < 0 ? errmsg_system(why, rc, "cannot read the rules of other firewalls") : 0;
}

int firewalls_accept(struct firewalls *f, unsigned *changes, struct errmsg *why)
{
    struct nft_tables tables;
    struct errmsg reason = { "" };
    bool has_firewalld = false;
    int rc = list_tables(&tables, why), first = rc;

    for (size_t i = 0; rc == 0 && i < tables.count; i++) {
        has_firewalld = has_firewalld || is_firewalld(&tables.items[i]);
        if (!is_own(&tables.items[i]))
            keep_first(&first, accept_in_table(f, &tables.items[i], changes, &reason), why,
                       &reason);
    }
    nft_tables_deinit(&tables);
    f->has_firewalld_zone = f->has_firewalld_zone && has_firewalld;
    for (size_t i = 0; i < ARRAY_LEN(legacy); i++)
        keep_first(&first, accept_in_legacy(&legacy[i], changes, &reason), why, &reason);
    return first;
}

int firewalls_withdraw(struct errmsg *why)
{
    struct nft_tables tables;
    struct errmsg reason = { "" };
    int rc = list_tables(&tables, why), first = rc;

    for (size_t i = 0; rc == 0 && i < tables.count; i++)
        keep_first(&first, withdraw_from_table(&tables.items[i], &reason), why, &reason);
    nft_tables_deinit(&tables);
    for (size_t i = 0; i < ARRAY_LEN(legacy); i++)
        keep_first(&first, withdraw_from_legacy(&legacy[i], &reason), why, &reason);
    return first;
}
