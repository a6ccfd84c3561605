/* Header: id, flags, four counts. A name is labels with their lengths; in records it may end in a
 * pointer, which is never followed here: only its end is needed. */
#include "overlaynet/names/dns_message.h"

#include <string.h>
#include <strings.h>

#include "base/byte_order.h"
#include "base/check.h"
#include "base/err.h"
#include "base/text/parse.h"
#include "base/text/scan.h"

#define FLAG_QR    0x8000u
#define FLAG_AA    0x0400u
#define FLAG_TC    0x0200u
#define FLAG_RD    0x0100u
#define FLAG_RA    0x0080u
#define OPCODE(f)  (((f) >> 11) & 15u)
#define RCODE(f)   ((f)&15u)
#define LABEL_MAX  63
#define NAME_MAX_  255 /* as bytes, with lengths and the root */
#define OPT_LEN    11
#define RECORD_LEN 10 /* type, class, TTL, length of data */

void dns_set_id(uint8_t *message, uint16_t id)
{
    be_put(message, id, 2);
}

static bool is_text(const uint8_t *label, size_t len)
{
    for (size_t i = 0; i < len; i++)
        if (label[i] <= ' ' || label[i] >= 0x7f || label[i] == '.')
            return false;
    return true;
}

/* The name of the question, which has no pointers. Returns its length in bytes. */
static int read_name(struct slice m, size_t at, struct dns_query *q)
{
    size_t start = at, text = 0;
    bool plain = true;

    for (;;) {
        size_t len;

        if (at >= m.len)
            return ERR_MALFORMED;
        len = m.ptr[at++];
        if (len > LABEL_MAX || len > m.len - at || at + len - start >= NAME_MAX_)
            return ERR_MALFORMED;
        if (len == 0)
            break;
        plain = plain && is_text(m.ptr + at, len);
        if (text > 0)
            q->name[text++] = '.';
        memcpy(q->name + text, m.ptr + at, len); /* fits: the name's bytes count one more each */
        text += len;
        at += len;
    }
    q->name[plain ? text : 0] = '\0';
    return (int)(at - start);
}

/* The end of a record's name; 0 = beyond the message. */
static size_t skip_name(struct slice m, size_t at)
{
    while (at < m.len) {
        size_t len = m.ptr[at];

        if (len >= 0xc0)
            return at + 2;
        if (len > LABEL_MAX)
            return 0;
        at += len + 1;
        if (len == 0)
            return at;
    }
    return 0;
}

static void read_edns(struct slice m, size_t at, unsigned records, struct dns_query *q)
{
    for (unsigned i = 0; i < records; i++) {
        size_t name = at;

        at = skip_name(m, at);
        if (at == 0 || at > m.len || m.len - at < RECORD_LEN)
            return;
        if (be_get16(m.ptr + at) == DNS_TYPE_OPT && m.ptr[name] == 0) {
            uint16_t size = be_get16(m.ptr + at + 2);

            q->has_edns = true;
            q->udp_size = size < DNS_UDP_DEFAULT_MAX ? DNS_UDP_DEFAULT_MAX : size;
            return;
        }
        at += RECORD_LEN + be_get16(m.ptr + at + 8);
    }
}

size_t dns_reply_addresses(struct slice reply, const struct dns_query *q, struct ip_addr *out,
                           size_t max)
{
    size_t at = DNS_HEADER_LEN + q->question_len, count = 0;

    for (unsigned left = reply.len < at ? 0 : be_get16(reply.ptr + 6); left > 0 && count < max;
         left--) {
        size_t len;

        at = skip_name(reply, at);
        if (at == 0 || at > reply.len || reply.len - at < RECORD_LEN)
            break;
        len = be_get16(reply.ptr + at + 8);
        if (be_get16(reply.ptr + at) == DNS_TYPE_A && len == IP4_LEN &&
            reply.len - at - RECORD_LEN >= len)
            out[count++] = ip4_of_u32((uint32_t)be_get(reply.ptr + at + RECORD_LEN, IP4_LEN));
        at += RECORD_LEN + len;
    }
    return count;
}

int dns_query_read(struct slice message, struct dns_query *out)
{
    unsigned records, flags;
    size_t at;
    int len;

    *out = (struct dns_query){ .udp_size = DNS_UDP_DEFAULT_MAX };
    if (message.len < DNS_HEADER_LEN || message.len > DNS_MESSAGE_MAX)
        return ERR_MALFORMED;
    flags = be_get16(message.ptr + 2);
    if ((flags & FLAG_QR) != 0)
        return ERR_MALFORMED; /* answering answers is how loops start */
    out->id = be_get16(message.ptr);
    out->opcode = (uint8_t)OPCODE(flags);
    if (be_get16(message.ptr + 4) != 1)
        return 0;
    len = read_name(message, DNS_HEADER_LEN, out);
    if (len < 0 || message.len - DNS_HEADER_LEN - (size_t)len < 4) {
        out->name[0] = '\0';
        return 0;
    }
    at = DNS_HEADER_LEN + (size_t)len;
    out->type = be_get16(message.ptr + at);
    out->class = be_get16(message.ptr + at + 2);
    out->question_len = (size_t)len + 4;
    out->has_question = true;
    records = (unsigned)be_get16(message.ptr + 6) + be_get16(message.ptr + 8) +
              be_get16(message.ptr + 10);
    read_edns(message, at + 4, records, out);
    return 0;
}

void dns_reply_start(struct dns_reply *r, struct slice query, const struct dns_query *q,
                     uint8_t *out, size_t max)
{
    unsigned flags = be_get16(query.ptr + 2);

    CHECK(max >= DNS_UDP_DEFAULT_MAX);
    *r = (struct dns_reply){ .out = out, .max = max, .has_edns = q->has_edns };
    if (q->has_edns)
        r->max -= OPT_LEN;
    memset(out, 0, DNS_HEADER_LEN);
    be_put(out, q->id, 2);
    be_put(out + 2, (uint16_t)((flags & (FLAG_RD | 15u << 11)) | FLAG_QR | FLAG_RA), 2);
    r->len = DNS_HEADER_LEN;
    if (!q->has_question)
        return;
    be_put(out + 4, 1, 2);
    memcpy(out + r->len, query.ptr + DNS_HEADER_LEN, q->question_len); /* <= 259 bytes */
    r->len += q->question_len;
}

static void add_record(struct dns_reply *r, uint16_t type, struct slice data, uint32_t ttl_s)
{
    uint8_t *p = r->out + r->len;
    size_t len = 2 + RECORD_LEN + data.len;

    if (r->max - r->len < len || r->answers == UINT16_MAX) {
        r->is_truncated = true;
        return;
    }
    be_put(p, 0xc000 | DNS_HEADER_LEN, 2); /* the name is that of the question */
    be_put(p + 2, type, 2);
    be_put(p + 4, DNS_CLASS_IN, 2);
    be_put(p + 6, (uint16_t)(ttl_s >> 16), 2);
    be_put(p + 8, (uint16_t)ttl_s, 2);
    be_put(p + 10, (uint16_t)data.len, 2);
    memcpy(p + 12, data.ptr, data.len);
    r->len += len;
    r->answers++;
}

void dns_reply_add(struct dns_reply *r, const struct ip_addr *addr, uint32_t ttl_s)
{
    add_record(r, addr->len == IP4_LEN ? DNS_TYPE_A : DNS_TYPE_AAAA,
               slice_of(addr->bytes, addr->len), ttl_s);
}

void dns_reply_add_name(struct dns_reply *r, const char *name, uint32_t ttl_s)
{
    uint8_t data[NAME_MAX_];
    size_t at = 0;

    while (*name != '\0') {
        struct slice label = slice_of(name, strcspn(name, "."));

        if (label.len == 0 || label.len > LABEL_MAX || at + label.len + 2 > sizeof(data))
            return;
        data[at++] = (uint8_t)label.len;
        memcpy(data + at, label.ptr, label.len);
        at += label.len;
        name += label.len + (name[label.len] == '.');
    }
    data[at++] = 0;
    add_record(r, DNS_TYPE_PTR, slice_of(data, at), ttl_s);
}

static bool ends_with(struct slice name, const char *suffix)
{
    size_t len = strlen(suffix);

    return name.len > len && strncasecmp((const char *)name.ptr + name.len - len, suffix, len) == 0;
}

/* "5.1.0.10": the last byte first. */
static struct ip_addr read_reversed4(struct slice digits)
{
    struct ip_addr a = { .len = IP4_LEN };
    size_t at = 0;

    for (size_t i = IP4_LEN; i-- > 0;) {
        uint64_t value;
        size_t n = leading_digits(slice_of(digits.ptr + at, digits.len - at), 3, &value);

        at += n;
        if (n == 0 || value > 255 || (i > 0 && (at == digits.len || digits.ptr[at++] != '.')))
            return (struct ip_addr){ 0 };
        a.bytes[i] = (uint8_t)value;
    }
    return at == digits.len ? a : (struct ip_addr){ 0 };
}

/* "9.0.0.0. .. .d.f": the last half byte first. */
static struct ip_addr read_reversed6(struct slice digits)
{
    struct ip_addr a = { .len = IP6_LEN };

    if (digits.len != 4 * IP6_LEN - 1)
        return (struct ip_addr){ 0 };
    for (size_t i = 0; i < 2 * IP6_LEN; i++) {
        int value = hex_value(digits.ptr[2 * i]);

        if (value < 0 || (i > 0 && digits.ptr[2 * i - 1] != '.'))
            return (struct ip_addr){ 0 };
        a.bytes[IP6_LEN - 1 - i / 2] |= (uint8_t)(value << (i % 2 * 4));
    }
    return a;
}

struct ip_addr dns_reverse_address(struct slice name)
{
    static const char of_ip4[] = ".in-addr.arpa", of_ip6[] = ".ip6.arpa";

    if (ends_with(name, of_ip4))
        return read_reversed4(slice_of(name.ptr, name.len - strlen(of_ip4)));
    if (ends_with(name, of_ip6))
        return read_reversed6(slice_of(name.ptr, name.len - strlen(of_ip6)));
    return (struct ip_addr){ 0 };
}

static bool repeats_question(struct slice message, struct slice query, const struct dns_query *q)
{
    const size_t end = DNS_HEADER_LEN + q->question_len;

    if (message.len < end)
        return false;
    for (size_t i = DNS_HEADER_LEN; i < end; i++)
        if (ascii_lower((char)message.ptr[i]) != ascii_lower((char)query.ptr[i]))
            return false;
    return true;
}

enum dns_outcome dns_outcome_of(struct slice message, struct slice query, const struct dns_query *q)
{
    unsigned flags;

    if (message.len < DNS_HEADER_LEN || be_get16(message.ptr) != q->id)
        return DNS_NO_REPLY;
    flags = be_get16(message.ptr + 2);
    if ((flags & FLAG_QR) == 0)
        return DNS_NO_REPLY;
    /* Some servers send these errors without the question. */
    if (RCODE(flags) == DNS_SERVFAIL || RCODE(flags) == DNS_NOTIMP || RCODE(flags) == DNS_REFUSED)
        return DNS_FAILED;
    if (RCODE(flags) == DNS_FORMERR)
        return DNS_DENIED;
    if (!repeats_question(message, query, q))
        return DNS_NO_REPLY;
    if (RCODE(flags) != DNS_NOERROR)
        return DNS_DENIED;
    if (be_get16(message.ptr + 6) > 0 || (flags & FLAG_TC) != 0)
        return DNS_FOUND;
    /* glibc too passes over the empty reply of a server that neither has the zone nor recurses. */
    if ((flags & (FLAG_AA | FLAG_RA)) == 0 && be_get16(message.ptr + 10) == 0)
        return DNS_FAILED;
    /* Most names have no IPv6 address, and getaddrinfo() waits to hear that. */
    return q->type == DNS_TYPE_AAAA ? DNS_FOUND : DNS_DENIED;
}

bool dns_is_truncated(struct slice reply)
{
    return reply.len >= DNS_HEADER_LEN && (be_get16(reply.ptr + 2) & FLAG_TC) != 0;
}

size_t dns_reply_finish(struct dns_reply *r, enum dns_rcode rcode)
{
    unsigned flags = be_get16(r->out + 2);

    be_put(r->out + 2, (uint16_t)(flags | (unsigned)rcode | (r->is_truncated ? FLAG_TC : 0)), 2);
    be_put(r->out + 6, r->answers, 2);
    if (r->has_edns) {
        uint8_t *p = r->out + r->len;

        memset(p, 0, OPT_LEN);
        be_put(p + 1, DNS_TYPE_OPT, 2);
        be_put(p + 3, DNS_UDP_MAX, 2);
        be_put(r->out + 10, 1, 2);
        r->len += OPT_LEN;
    }
    return r->len;
}
