/* overlaynet/rules/allow.h - Builds the nf_tables rules inside a sandbox that say who may connect
 * to it. Pure.
 *
 * Every packet that is no reply is looked up in sets of sources, so the number of rules does not
 * matter, and a connection ends when its rule goes. A source is its MAC and its address. The port
 * guard vouches for both, and the MAC differs for each holder of an address: a set that is out of date
 * never lets the next holder in. Why so: docs/decisions/network-rules.md.
 *
 * The chains seldom change, and are text for nft. The elements change with every task of a source;
 * only their differences are sent, so that the others are never missing for a moment. */
#ifndef OVERLAYNET_RULES_ALLOW_H
#define OVERLAYNET_RULES_ALLOW_H

#include "base/buf.h"
#include "base/hash.h"
#include "overlaynet/names/services_table.h"
#include "overlaynet/rules/nft_batch.h"

#define ALLOW_TABLE "shoal_allow"

/* An interface of the sandbox. */
struct allow_interface {
    struct id network_id;
    char ifname[OVERLAY_IFNAME_MAX];
    bool is_ingress;
};

/* All is borrowed. */
struct allow_sandbox {
    const struct overlay_allow *allow;
    const struct allow_interface *interfaces;
    size_t interface_count;
};

enum allow_set { ALLOW_SET_PORTS, ALLOW_SET_ALL, ALLOW_SET_ONLY };

/* Without padding: it is compared and hashed as bytes. */
struct allow_element {
    uint8_t set; /* enum allow_set; with the family of `addr`, it names one in the kernel */
    struct ip_addr addr;
    uint8_t mac[OVERLAY_MAC_LEN];
    uint8_t protocol, port[2]; /* only in ALLOW_SET_PORTS; network order */
};

struct allow_plan {
    struct allow_element *items; /* sorted, each once; the owner frees it */
    size_t count;
};

/* The tasks that the table has of the rules' sources.  -ENOMEM */
NODISCARD int allow_plan_make(const struct services_table *table, const struct allow_sandbox *s,
                              struct allow_plan *out);

/* Appends a table with empty sets, which replaces the one before.  ERR_TOO_LARGE, -ENOMEM */
NODISCARD int allow_write_table(const struct allow_sandbox *s, struct buf *out);
/* Appends the elements, for the same transaction.  Errors as above */
NODISCARD int allow_write_elements(const struct allow_plan *p, struct buf *out);
/* Writes what turns the sets in force into those of `after`. */
void allow_write_changes(const struct allow_plan *before, const struct allow_plan *after,
                         struct nft_batch *b);

/* The sets in which the kernel counts what no rule allows: TCP and UDP, for a day after the last packet. */
struct allow_record {
    const char *set;
    uint8_t family; /* IP4_LEN or IP6_LEN */
    bool is_audit;
};
extern const struct allow_record allow_records[4];

/* Reads a key of such a set. False: it is none. */
bool allow_read_key(const struct allow_record *r, struct slice key, struct allow_element *out);

#endif /* OVERLAYNET_RULES_ALLOW_H */
