/* overlaynet/names/dns_message.h - Reads questions and writes addresses in DNS messages: the part
 * of the DNS that a forwarding resolver needs. Pure. RFC 1035 section 4; EDNS: RFC 6891. */
#ifndef OVERLAYNET_NAMES_DNS_MESSAGE_H
#define OVERLAYNET_NAMES_DNS_MESSAGE_H

#include <stddef.h>
#include <stdint.h>

#include "base/attr.h"
#include "base/slice.h"
#include "overlaynet/address/ip.h"

#define DNS_HEADER_LEN      12
#define DNS_NAME_TEXT_MAX   254   /* with the NUL */
#define DNS_MESSAGE_MAX     65535 /* over TCP */
#define DNS_TCP_PREFIX      2     /* the length of a message, before it */
#define DNS_UDP_MAX         4096  /* largest datagram: clients are on the same loopback interface */
#define DNS_UDP_DEFAULT_MAX 512   /* to clients that do not announce a larger size */

enum {
    DNS_TYPE_A = 1,
    DNS_TYPE_PTR = 12,
    DNS_TYPE_AAAA = 28,
    DNS_TYPE_OPT = 41,
    DNS_TYPE_ANY = 255
};
enum { DNS_CLASS_IN = 1 };
enum dns_rcode {
    DNS_NOERROR = 0,
    DNS_FORMERR = 1,
    DNS_SERVFAIL = 2,
    DNS_NXDOMAIN = 3,
    DNS_NOTIMP = 4,
    DNS_REFUSED = 5
};

struct dns_query {
    uint16_t id, type, class;
    uint8_t opcode;
    bool has_question; /* exactly one, which could be read; else the three below are empty */
    size_t question_len;
    char name[DNS_NAME_TEXT_MAX]; /* without the last dot; "" also for labels that are no text */
    bool has_edns;
    uint16_t udp_size; /* what the client takes in one datagram, at least 512 */
};

/* Reads a query.  ERR_MALFORMED: not one that could be answered at all (too short, a reply) */
NODISCARD int dns_query_read(struct slice message, struct dns_query *out);

struct dns_reply {
    uint8_t *out;
    size_t len, max;
    uint16_t answers;
    bool is_truncated, has_edns;
};

/* Starts the reply to a query at `out`, which has at least DNS_UDP_DEFAULT_MAX bytes. */
void dns_reply_start(struct dns_reply *r, struct slice query, const struct dns_query *q,
                     uint8_t *out, size_t max);
/* Adds an address of the name that was asked for; what does not fit marks it as truncated. */
void dns_reply_add(struct dns_reply *r, const struct ip_addr *addr, uint32_t ttl_s);
size_t dns_reply_finish(struct dns_reply *r, enum dns_rcode rcode); /* its length */

/* Adds a name for the address that was asked for: labels of 1 to 63 characters. */
void dns_reply_add_name(struct dns_reply *r, const char *name, uint32_t ttl_s);

/* The address that a reverse lookup asks for ("5.1.0.10.in-addr.arpa", "..ip6.arpa"); none for other
 * names. */
struct ip_addr dns_reverse_address(struct slice name);

/* Extracts up to `max` IPv4 addresses from `reply`, the answer to the query `q`. Stores them in
 * `out`, and returns their number. Stops at the first record that cannot be parsed. */
size_t dns_reply_addresses(struct slice reply, const struct dns_query *q, struct ip_addr *out,
                           size_t max);

enum dns_outcome {
    DNS_NO_REPLY, /* the message is not a reply to this query */
    DNS_FOUND,    /* it has records, is truncated, or knows the name but no IPv6 address */
    DNS_DENIED,   /* there is no such name or record, or the query is at fault */
    DNS_FAILED    /* this server cannot tell, but another may */
};

/* What `message` says about `query`, which dns_query_read() has read into `q`. */
enum dns_outcome dns_outcome_of(struct slice message, struct slice query,
                                const struct dns_query *q);

/* True when the reply does not have all records: they are to be asked for over TCP. */
bool dns_is_truncated(struct slice reply);

/* Sets the id of a message of at least DNS_HEADER_LEN bytes. */
void dns_set_id(uint8_t *message, uint16_t id);

#endif /* OVERLAYNET_NAMES_DNS_MESSAGE_H */
