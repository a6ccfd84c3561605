/* overlaynet/kernel/nft_list.h - Reads nf_tables rules in the thread's network namespace. */
#ifndef OVERLAYNET_KERNEL_NFT_LIST_H
#define OVERLAYNET_KERNEL_NFT_LIST_H

#include "base/attr.h"
#include "overlaynet/rules/firewall.h"

struct nft_tables {
    struct firewall_table *items;
    size_t count;
};

/* Reads all tables that have a base chain of type filter at the forward hook, with the rules that
 * firewall.h needs. The caller owns *out: nft_tables_deinit(), also after an error.
 *   -EINTR (they changed meanwhile: try again), -ENOMEM, ERR_FULL, errors of the kernel */
NODISCARD int nft_list_forwarding(struct nft_tables *out);
void nft_tables_deinit(struct nft_tables *t);

/* Whether there is a table of that name in the family inet. */
bool nft_has_table(const char *name);

/* The number of rules in that table; 0 if there is none.  -EINTR (as above), errors of the kernel */
int nft_count_rules(const char *table);

/* Whether it has fewer than `count`, the result of nft_count_rules() after it was loaded; true if that
 * was an error. False while it cannot be read. */
bool nft_has_lost_rules(const char *table, int count);

/* Whether the rules of that table have counters, and all are at zero. */
bool nft_has_counted_nothing(const char *table);

/* Calls `each` for the elements of a set that have a counter; `key` is borrowed.
 *   -ENOENT (no such set), -EINTR (as above), errors of the kernel and of `each` */
typedef int (*nft_on_counted)(void *ctx, struct slice key, uint64_t packets);
NODISCARD int nft_list_counted(const char *table, const char *set, nft_on_counted each, void *ctx);

#endif /* OVERLAYNET_KERNEL_NFT_LIST_H */
