/* overlaynet/rules/nft_batch.h - Encodes one transaction of nf_tables in the form that the kernel
 * reads. Pure.
 *
 * For tables that are made and changed so often that starting nft(8) each time would be most of
 * the cost: virtual IPs, in every sandbox. And for rules in tables of others, which must have the
 * form that their owner understands. nft_send() in nft.h carries it out. It is about the
 * table that was named last; the first error is returned by nft_batch_end().
 *
 *     nft_batch_begin(&b, "shoal_services", limit)
 *     nft_table_add, nft_set_add, nft_element_add .., nft_chain_add
 *     nft_rule_begin, expressions from left to right, nft_rule_end
 *     nft_batch_end(&b), nft_send(&b, ..), nft_batch_deinit(&b)
 *
 * Expressions pass values in registers of 16 bytes, NFT_REG_1 to 4, which are NFT_REG32_00 to 15
 * in pieces of 4. A value that a test does not find ends the rule. Format: linux/netfilter/
 * nf_tables.h; what a rule looks like: nft --debug=netlink. */
#ifndef OVERLAYNET_RULES_NFT_BATCH_H
#define OVERLAYNET_RULES_NFT_BATCH_H

#include <stddef.h>
#include <stdint.h>

#include "base/attr.h"
#include "base/buf.h"

struct nft_batch {
    struct buf bytes;
    const char *table; /* borrowed */
    uint8_t family;    /* NFPROTO_*; NFPROTO_INET unless it is changed after the beginning */
    uint32_t sequence;
    size_t message_at;         /* the one being written */
    size_t rule_at;            /* its list of expressions */
    const char *elements_of;   /* the set whose elements it lists; NULL = another message */
    unsigned elements_command; /* NFT_MSG_NEWSETELEM or NFT_MSG_DELSETELEM */
    size_t elements_at;        /* their list */
    int err;
};

void nft_batch_begin(struct nft_batch *b, const char *table, size_t limit);
NODISCARD int nft_batch_end(struct nft_batch *b);   /* ERR_TOO_LARGE, -ENOMEM */
bool nft_batch_is_empty(const struct nft_batch *b); /* before its end; then it must not be sent */
void nft_batch_deinit(struct nft_batch *b);
void nft_batch_switch(struct nft_batch *b, const char *table);

void nft_table_declare(struct nft_batch *b); /* unless it exists */
void nft_table_add(struct nft_batch *b);     /* it must not exist */
/* No table of that name, whether there was one or not. */
void nft_table_remove(struct nft_batch *b, const char *table);

/* Types as nft(8) numbers them, so that it can list the rules. */
enum nft_type {
    NFT_TYPE_INTEGER = 4,
    NFT_TYPE_IP4 = 7,
    NFT_TYPE_IP6 = 8,
    NFT_TYPE_PROTOCOL = 12,
    NFT_TYPE_PORT = 13,
};

struct nft_set {
    const char *name;
    uint32_t key_type, key_len;   /* concatenated: types in 6 bits each, the first one highest */
    uint32_t data_type, data_len; /* of a map; 0 = a set */
};
void nft_set_add(struct nft_batch *b, const struct nft_set *set);
void nft_set_flush(struct nft_batch *b, const char *set);
/* `data` NULL: of a set. Elements of one set come one after the other. */
void nft_element_add(struct nft_batch *b, const char *set, const void *key, size_t key_len,
                     const void *data, size_t data_len);
/* It must be there. */
void nft_element_delete(struct nft_batch *b, const char *set, const void *key, size_t key_len);

/* A base chain: `type` is "nat", "filter" or "route"; hooks as in linux/netfilter.h. */
void nft_chain_add(struct nft_batch *b, const char *name, const char *type, uint32_t hook,
                   int32_t priority);

/* A regular chain, unless it exists. */
void nft_chain_declare(struct nft_batch *b, const char *name);
void nft_chain_flush(struct nft_batch *b, const char *name);

void nft_rule_begin(struct nft_batch *b, const char *chain); /* the last of the chain */
void nft_rule_begin_before(struct nft_batch *b, const char *chain, uint64_t handle);
void nft_rule_delete(struct nft_batch *b, const char *chain, uint64_t handle);
void nft_rule_end(struct nft_batch *b);

void nft_meta(struct nft_batch *b, uint32_t key, uint32_t into);
void nft_payload(struct nft_batch *b, uint32_t base, uint32_t offset, uint32_t len, uint32_t into);
void nft_need_equal(struct nft_batch *b, uint32_t reg, const void *value, size_t len);
void nft_need_meta(struct nft_batch *b, uint32_t key, uint8_t value); /* uses NFT_REG_1 */
/* A socket of this namespace must be there to take the packet. Uses NFT_REG_1. */
void nft_need_socket(struct nft_batch *b);
void nft_immediate(struct nft_batch *b, const void *value, size_t len, uint32_t into);
void nft_random(struct nft_batch *b, uint32_t below, uint32_t into);
/* In a set: must be there. In a map: `into` gets what belongs to it (0: a set). */
void nft_lookup(struct nft_batch *b, const char *set, uint32_t reg, uint32_t into);
/* `port_reg` 0: the port stays. */
void nft_dnat(struct nft_batch *b, uint32_t family, uint32_t addr_reg, uint32_t port_reg);
void nft_reject(struct nft_batch *b, uint32_t type, uint8_t icmp_code);
void nft_counter(struct nft_batch *b);
/* NF_ACCEPT, NF_DROP, or NFT_JUMP to a chain. */
void nft_verdict(struct nft_batch *b, int code, const char *chain);

#endif /* OVERLAYNET_RULES_NFT_BATCH_H */
