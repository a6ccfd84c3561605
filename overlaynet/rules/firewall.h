/* overlaynet/rules/firewall.h - Finds the places where the host's other firewalls must accept
 * containers' traffic. Pure.
 *
 * In netfilter a packet passes only if every chain at a hook accepts it. So our own chains cannot let
 * a packet through a firewall that drops forwarded traffic: the firewall's chain must accept it. It
 * gets a jump to a chain named FIREWALL_CHAIN, which accepts what comes from or goes to the host's
 * interfaces of containers; our own chains decide what that may be (egress.h, ingress.h). The jump is
 * the last rule that can decide anything before the firewall drops the rest: explicit rules of the
 * administrator come first. Rules behind it that only log are skipped too, so that accepted packets
 * are not logged as dropped.
 *
 * Tables come from the kernel (nft_list.h) or from the text of `iptables -S`. */
#ifndef OVERLAYNET_RULES_FIREWALL_H
#define OVERLAYNET_RULES_FIREWALL_H

#include <stddef.h>
#include <stdint.h>

#include "base/attr.h"
#include "base/buf.h"
#include "base/slice.h"
#include "overlaynet/rules/nft_batch.h"

#define FIREWALL_CHAIN      "SHOAL-FORWARD"
#define FIREWALL_CHAINS_MAX 65536
#define FIREWALL_RULES_MAX  1000000

enum firewall_verdict {
    FIREWALL_CONTINUE, /* logs or counts */
    FIREWALL_ACCEPT,
    FIREWALL_DROP, /* or reject */
    FIREWALL_RETURN,
    FIREWALL_JUMP,
    FIREWALL_GOTO,
    FIREWALL_OTHER, /* may decide anything */
};

struct firewall_rule {
    uint64_t handle; /* nf_tables */
    size_t target;   /* JUMP, GOTO: index of the chain */
    enum firewall_verdict verdict;
    bool has_condition;
};

/* How much of a chain was read from the kernel. */
enum firewall_extent {
    FIREWALL_UNREAD,
    FIREWALL_BEGUN, /* up to its first rule that decides something */
    FIREWALL_WHOLE,
};

struct firewall_chain {
    char *name;
    bool filters_forwarded; /* a base chain of type filter at the forward hook */
    bool drops_rest;        /* its policy */
    struct firewall_rule *rules;
    size_t rule_count, rule_cap;
    enum { FIREWALL_UNKNOWN, FIREWALL_NO, FIREWALL_YES } drops_all, is_passive; /* of firewall.c */
    enum firewall_extent extent;
};

struct firewall_table {
    char *name;
    uint8_t family; /* NFPROTO_* */
    struct firewall_chain *chains;
    size_t chain_count, chain_cap;
};

void firewall_table_deinit(struct firewall_table *t);

/* Returns the index of the chain, which is added if needed.  ERR_FULL, -ENOMEM */
NODISCARD int firewall_add_chain(struct firewall_table *t, struct slice name, size_t *out);
NODISCARD int firewall_add_rule(struct firewall_table *t, size_t chain,
                                const struct firewall_rule *rule); /* as above */

/* What a target of iptables does; OTHER for those that are not known. */
enum firewall_verdict firewall_target(const char *name);

/* Adds the chains of `iptables -S`. Unknown lines are ignored.  ERR_FULL, -ENOMEM */
NODISCARD int firewall_parse_iptables(struct slice text, struct firewall_table *t);

/* Whether the chain drops packets that none of its rules mentions. */
bool firewall_drops(struct firewall_table *t, size_t chain);

/* Whether the chain has no jump to ours, or has it at a wrong place, or ours is incomplete. *before is
 * the index of the rule that the jump belongs before, or the number of rules. */
bool firewall_needs_jump(struct firewall_table *t, size_t chain, size_t *before);

/* Writes the change of such a chain of the batch's table. */
void firewall_write_jump(const struct firewall_table *t, size_t chain, size_t before,
                         struct nft_batch *b);
/* The same as text for `iptables-restore --noflush`.  ERR_TOO_LARGE, -ENOMEM */
NODISCARD int firewall_write_iptables(const struct firewall_table *t, size_t chain, size_t before,
                                      struct buf *out);

#endif /* OVERLAYNET_RULES_FIREWALL_H */
