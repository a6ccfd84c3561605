/* gossip/wire.h - Encodes and decodes gossip packets and their messages, in a compact format.
 *
 * Why not the tagged maps of base/fields/fields.h: a record must be sent as exactly the bytes that were
 * signed, each of thousands of nodes sends a probe more than twice a second, and a packet must fit
 * one datagram. Integers are big-endian and of fixed width. In a packet every message is preceded
 * by its type and length, so that unknown types are skipped and known ones can get more fields at
 * the end. Layout: docs/formats/gossip.md. */
#ifndef GOSSIP_WIRE_H
#define GOSSIP_WIRE_H

#include <stdint.h>

#include "base/slice.h"
#include "gossip/gossip.h"

/* Reads untrusted bytes: past the end everything is zero and `bad` stays set. */
struct reader {
    const uint8_t *ptr;
    size_t left;
    bool bad;
};

/* Writes into memory of a fixed size: what does not fit is not written and `full` stays set. */
struct writer {
    uint8_t *ptr;
    size_t len;
    size_t cap;
    bool full;
};

struct reader reader_of(struct slice bytes);
uint8_t read_u8(struct reader *r);
uint16_t read_u16(struct reader *r);
uint32_t read_u32(struct reader *r);
uint64_t read_u64(struct reader *r);
struct slice read_bytes(struct reader *r, size_t len); /* borrows from the input */
struct slice read_rest(struct reader *r);

struct writer writer_of(uint8_t *ptr, size_t cap);
void write_u8(struct writer *w, uint8_t v);
void write_u16(struct writer *w, uint16_t v);
void write_u32(struct writer *w, uint32_t v);
void write_u64(struct writer *w, uint64_t v);
void write_bytes(struct writer *w, struct slice bytes);
size_t writer_room(const struct writer *w);

/* A node in 8 bytes: the head of BLAKE2b-128 of its id. The member table refuses a second node
 * with the same one. 0 = none. */
typedef uint64_t node_ref;

node_ref node_ref_of(const struct id *id);

/* Numbers are on the wire and never change. */
enum message_type {
    MESSAGE_PING = 1,       /* requests an ACK */
    MESSAGE_ACK = 2,        /* `subject` is alive */
    MESSAGE_PING_REQ = 3,   /* ping `target` for the sender: [SWIM] 3.1 */
    MESSAGE_NACK = 4,       /* the sender is alive, but `target` did not answer: [Lifeguard] IV-A */
    MESSAGE_RECORD = 5,     /* record.h, then metadata or nothing */
    MESSAGE_ACCUSATION = 6, /* record.h */
    MESSAGE_SUMMARY = 7,    /* digest.h */
    MESSAGE_ITEMS = 8,      /* digest.h */
    MESSAGE_WANT = 9,       /* u64 each: node_refs whose records are wanted */
    MESSAGE_HELLO = 10,     /* exchange.h: first on a stream */
    MESSAGE_LIST = 11,      /* exchange.h */
    MESSAGE_END = 12,       /* exchange.h: this side has sent everything of this round */
    MESSAGE_STALE = 13,     /* others have a newer epoch of the receiver: take a higher one */
};

/* X(kind, member), in wire order; each list is struct, encoder and decoder. */
#define PING_FIELDS(X)                                  \
    X(u32, seq)    /* random; repeated in the answer */ \
    X(u64, target) /* 0 = any node at this address */
#define ACK_FIELDS(X) \
    X(u32, seq)       \
    X(u64, subject) /* differs from the sender if a helper forwards it */
#define PING_REQ_FIELDS(X) X(u32, seq) X(u64, target)
#define NACK_FIELDS(X)     X(u32, seq)
#define HELLO_FIELDS(X)                                  \
    X(u8, pull)   /* 1 = only requests, no comparison */ \
    X(u32, count) /* records that the sender holds */
#define STALE_FIELDS(X)                                 \
    X(u64, epoch) /* newest ones of the receiver, .. */ \
    X(u64, salt)  /* .. from another process if the salt differs */

#define MESSAGES(X)                                \
    X(ping, MESSAGE_PING, PING_FIELDS)             \
    X(ack, MESSAGE_ACK, ACK_FIELDS)                \
    X(ping_req, MESSAGE_PING_REQ, PING_REQ_FIELDS) \
    X(nack, MESSAGE_NACK, NACK_FIELDS)             \
    X(hello, MESSAGE_HELLO, HELLO_FIELDS)          \
    X(stale, MESSAGE_STALE, STALE_FIELDS)

typedef uint8_t wire_u8;
typedef uint32_t wire_u32;
typedef uint64_t wire_u64;

#define MESSAGE_MEMBER(kind, member) wire_##kind member;
#define MESSAGE_DECLARE(name, type, fields)                                                   \
    struct message_##name {                                                                   \
        fields(MESSAGE_MEMBER)                                                                \
    };                                                                                        \
    void write_##name(struct writer *w, const struct message_##name *m); /* with its frame */ \
    bool read_##name(struct slice body, struct message_##name *out);
MESSAGES(MESSAGE_DECLARE)
#undef MESSAGE_DECLARE

#define MESSAGE_HEADER_LEN 3 /* type, u16 length of the body */

/* Writes a message whose body the caller has as bytes in two parts. All of it or nothing:
 * false when it does not fit. */
bool write_message(struct writer *w, enum message_type type, struct slice a, struct slice b);

/* The next message of a packet; false at the end, or with r->bad set if it is truncated. */
bool read_message(struct reader *r, uint8_t *out_type, struct slice *out_body);

#endif /* GOSSIP_WIRE_H */
