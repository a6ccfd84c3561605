/* Connects a replica to the other copy.
 *
 *     holder                                   mirror
 *     "SM", the id of the copy         ->      (read by the daemon)
 *                                      <-      offer: its highest version
 *     answer: the version, the hello   ->
 *                     records: a length of two bytes, and an encrypted message
 *
 * The mirror begins the handshake, because only the second message of KK cannot be replayed. A mirror that dials sends "SH"
 * instead, and first gets a nonce for its offer: else anybody could keep a holder busy with a recorded one. */
#include "mirror/program/network.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string.h>
#include <unistd.h>

#include <sodium.h>

#include "base/byte_order.h"
#include "base/crypto/record.h"
#include "base/err.h"
#include "base/previous/mirror_protocols.h"
#include "base/sys/clock.h"
#include "base/sys/file.h"
#include "base/sys/socket.h"
#include "base/time/backoff.h"
#include "mirror/program/device.h"

#define DAEMON_PORT  2377 /* of an address that names none */
#define OFFER_LEN    (NOISE_KK_OVERHEAD + 1)
#define HANDSHAKE_NS (2 * NS_PER_S)
/* The delay before a redial grows by this much with each attempt, up to a second. */
#define REDIAL_NS (20 * NS_PER_MS)
#define NONCE_LEN 16
/* If a connection that the holder dialled is lost, the holder gets this long to dial again. After
 * that, the mirror starts to dial too. */
#define MIRROR_WAIT_NS NS_PER_S
/* If holder and mirror cannot connect directly, the Shoal daemons relay their traffic. Attempts to
 * connect directly continue meanwhile. The interval between attempts doubles, up to this limit. */
#define DIRECT_RETRY_NS (60 * NS_PER_S)
#define IN_LEN          (256 * KIB)
/* Writes are accepted while the send buffer has less than this. */
#define OUT_FULL_LEN (512 * KIB)
/* The rest is for the last accepted write, for small messages, and for a portion of a point that the holder passes on
 * to its spare: four writes and a record. Memory is used only as far as the buffer has been filled. */
#define OUT_LEN (OUT_FULL_LEN + 7 * DEVICE_IO_LEN_MAX)
/* The limit on unsent bytes in the socket. Without it, a flush request could wait behind megabytes
 * of data on a slow link. The answer would be so late that the mirror would count as hung. */
#define UNSENT_LEN_MAX (int)(128 * KIB)
#define BATCH_LEN      (128 * KIB)

int network_init(struct network *n, struct replica *r, enum replica_link link,
                 const uint8_t *secret)
{
    *n = (struct network){ .replica = r, .link = link, .secret = secret, .fd = -1 };
    for (size_t i = 0; i < WAY_COUNT; i++)
        n->handshakes[i].fd = -1;
    buf_init(&n->in, IN_LEN);
    buf_init(&n->out, OUT_LEN);
    return buf_reserve(&n->in, IN_LEN) < 0 ? -ENOMEM : buf_reserve(&n->out, OUT_LEN);
}

static void end_handshake(struct handshake *h)
{
    fd_close(h->fd);
    sodium_memzero(h, sizeof(*h));
    h->fd = -1;
}

void network_disconnect(struct network *n)
{
    for (size_t i = 0; i < WAY_COUNT; i++)
        end_handshake(&n->handshakes[i]);
    if (n->fd >= 0)
        n->dial_at =
            clock_mono() + (!n->is_of_holder && n->way == WAY_ACCEPTED ? MIRROR_WAIT_NS : 0);
    fd_close(n->fd);
    n->fd = -1;
    n->is_broken = n->is_urgent = false;
    n->attempts = MIN(n->attempts, 10u);
    buf_clear(&n->in);
    buf_clear(&n->out);
}

/* --- Records */

static size_t record_len(struct slice data)
{
    return 2 + REPLICA_HEAD_LEN + data.len + NOISE_TAG_LEN;
}

static int seal(struct noise_cipher *c, const uint8_t head[REPLICA_HEAD_LEN], struct slice data,
                uint8_t *out)
{
    out = be_put(out, record_len(data) - 2, 2);
    memcpy(out, head, REPLICA_HEAD_LEN);
    if (data.len > 0)
        memcpy(out + REPLICA_HEAD_LEN, data.ptr, data.len);
    return record_seal(c, out, REPLICA_HEAD_LEN + data.len);
}

/* Encrypts a message into the send buffer. Large messages are batched, so that the mirror wakes up
 * less often. The buffer is sent when it reaches BATCH_LEN, or when a small message, such as a
 * flush or a ping, is added. */
void network_send(struct network *n, const uint8_t head[REPLICA_HEAD_LEN], struct slice data)
{
    uint8_t *out;

    if (buf_extend(&n->out, record_len(data), &out) < 0 || seal(&n->send, head, data, out) < 0)
        n->is_broken = true;
    n->is_urgent = n->is_urgent || data.len < 4 * KIB || n->out.len >= BATCH_LEN;
}

bool network_can_send(const struct network *n)
{
    return n->out.len < OUT_FULL_LEN;
}

void network_write(struct network *n)
{
    int rc = n->is_broken   ? -EPIPE
             : n->is_urgent ? socket_send(n->fd, buf_slice(&n->out))
                            : ERR_FULL;

    if (rc >= 0) {
        buf_consume(&n->out, (size_t)rc);
        n->is_urgent = n->out.len > 0;
    } else if (rc != ERR_FULL) {
        replica_disconnect(n->replica, n->link);
    }
}

/* Appends received bytes to `bytes`, and adds their number to *in_out_len. */
static int receive(int fd, uint8_t *bytes, size_t *in_out_len, size_t cap)
{
    ssize_t got = recv(fd, bytes + *in_out_len, cap - *in_out_len, MSG_DONTWAIT);

    if (got < 0)
        return errno == EAGAIN ? 0 : -errno;
    *in_out_len += (size_t)got;
    return got == 0 ? -ECONNRESET : 0;
}

static bool has_record_at(const struct network *n, size_t at)
{
    return n->in.len - at >= 2 && n->in.len - at - 2 >= be_get16(n->in.ptr + at);
}

/* Decrypts received messages and passes them to the replica. While the replica's queue is full, the
 * messages pile up in the buffer and then in the socket, which slows the sender. */
static void read_records(struct network *n)
{
    int rc = has_record_at(n, 0) ? 0 : receive(n->fd, n->in.ptr, &n->in.len, IN_LEN);
    size_t at = 0;

    while (rc == 0 && has_record_at(n, at) && replica_can_receive(n->replica)) {
        size_t len = be_get16(n->in.ptr + at);

        rc = record_open(&n->receive, n->in.ptr + at + 2, len);
        if (rc == 0)
            replica_receive(n->replica, n->link, slice_of(n->in.ptr + at + 2, len - NOISE_TAG_LEN));
        if (n->fd < 0)
            return;
        at += 2 + len;
    }
    buf_consume(&n->in, at);
    if (rc < 0)
        replica_disconnect(n->replica, n->link);
}

/* --- Handshakes. Their messages are short, so the socket takes each whole. */

static int send_whole(int fd, const uint8_t *bytes, size_t len)
{
    int rc = socket_send(fd, slice_of(bytes, len));

    return rc < 0 ? rc : (size_t)rc == len ? 0 : -EPIPE;
}

static int open_handshake(struct handshake *h, int fd, bool is_of_holder)
{
    end_handshake(h);
    h->fd = fd;
    h->is_of_holder = is_of_holder;
    h->deadline = clock_mono() + HANDSHAKE_NS;
    if (setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){ 1 }, sizeof(int)) == 0 &&
        setsockopt(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &(int){ UNSENT_LEN_MAX }, sizeof(int)) == 0)
        return 0;
    return errno == EOPNOTSUPP ? 0 : -errno; /* the socket of a relay is not TCP */
}

static int send_handshake(struct handshake *h, struct slice payload)
{
    uint8_t message[NETWORK_ANSWER_LEN];
    size_t len = 0;
    int rc = noise_write(&h->noise, payload, message, sizeof(message), &len);

    return rc < 0 ? rc : send_whole(h->fd, message, len);
}

/* Initialises the Noise handshake. Unless NULL, `nonce` is added to the prologue to prevent
 * replays. */
static int begin_noise(struct network *n, struct handshake *h, const uint8_t *nonce)
{
    static const char name[] = "shoal mirror";
    uint8_t ephemeral[NOISE_KEY_LEN], prologue[sizeof(name) - 1 + NONCE_LEN];
    int rc;

    memcpy(prologue, name, sizeof(name) - 1);
    if (nonce != NULL)
        memcpy(prologue + sizeof(name) - 1, nonce, NONCE_LEN);
    randombytes_buf(ephemeral, sizeof(ephemeral));
    rc = noise_init(&h->noise,
                    &(struct noise_config){
                        NOISE_KK, h->is_of_holder ? NOISE_RESPONDER : NOISE_INITIATOR,
                        slice_of(prologue, sizeof(prologue) - (nonce == NULL ? NONCE_LEN : 0)),
                        n->secret, ephemeral, replica_peer(n->replica, n->link)->key });
    h->len = 0;
    h->stage = h->is_of_holder ? AWAITS_OFFER : AWAITS_ANSWER;
    return rc < 0 || h->is_of_holder
               ? rc
               : send_handshake(h, slice_of(&(uint8_t){ REPLICA_PROTOCOL }, 1));
}

/* Reads a handshake message of `len` bytes. Returns 1 once it is complete, 0 until then, or an
 * error. */
static int read_handshake(struct handshake *h, size_t len, uint8_t *out_payload)
{
    int rc = receive(h->fd, h->received, &h->len, len);

    if (rc < 0 || h->len < len)
        return MIN(rc, 0);
    rc = noise_read(&h->noise, slice_of(h->received, len), out_payload, len - NOISE_KK_OVERHEAD,
                    &len);
    return rc < 0 ? rc : 1;
}

/* Removes a handshake from `n->handshakes` and returns it. This protects the handshake's socket
 * from network_disconnect(), which closes all sockets in that array. */
static struct handshake detach_handshake(struct network *n, enum network_way way)
{
    const struct handshake h = n->handshakes[way];

    n->handshakes[way].fd = -1;
    end_handshake(&n->handshakes[way]);
    return h;
}

static void take_connection(struct network *n, struct handshake *h, enum network_way way)
{
    n->fd = h->fd;
    h->fd = -1;
    n->way = way;
    n->is_of_holder = h->is_of_holder;
    n->is_broken = noise_split(&h->noise, &n->send, &n->receive) < 0;
    n->connected_at = clock_mono();
    n->dial_error = 0;
    if (way == WAY_DIALLED)
        n->attempts =
            (n->attempts - 1) % MAX(n->addresses.count, 1u); /* redial this address first */
}

bool network_is_relayed(const struct network *n)
{
    return n->fd >= 0 && n->way == WAY_RELAYED;
}

static bool holder_takes(const struct network *n, enum network_way way)
{
    return replica_wants_to_dial(n->replica, n->link) ||
           (network_is_relayed(n) && n->is_of_holder && way != WAY_RELAYED);
}

bool network_awaits_call(const struct network *n)
{
    return holder_takes(n, WAY_ACCEPTED);
}

static void begin_accepted(struct network *n, enum network_way way, int fd, bool is_of_holder)
{
    struct handshake *h = &n->handshakes[way];
    const bool sends_nonce = is_of_holder && way == WAY_ACCEPTED;
    uint8_t nonce[NONCE_LEN];

    randombytes_buf(nonce, sizeof(nonce));
    if (open_handshake(h, fd, is_of_holder) < 0 ||
        (sends_nonce && send_whole(fd, nonce, sizeof(nonce)) < 0) ||
        begin_noise(n, h, sends_nonce ? nonce : NULL) < 0)
        end_handshake(h);
}

void network_accept_holder(struct network *n, int fd)
{
    begin_accepted(n, WAY_ACCEPTED, fd, /*is_of_holder=*/false);
}

void network_accept_mirror(struct network *n, int fd)
{
    if (network_awaits_call(n))
        begin_accepted(n, WAY_ACCEPTED, fd, /*is_of_holder=*/true);
    else
        fd_close(fd);
}

void network_accept_relay(struct network *n, int fd)
{
    if ((replica_is_holder(n->replica) || n->link == LINK_SPARE) && !holder_takes(n, WAY_RELAYED))
        fd_close(fd);
    else
        begin_accepted(n, WAY_RELAYED, fd, replica_is_holder(n->replica));
}

static int read_answer(struct network *n, enum network_way way)
{
    uint8_t answer[1 + REPLICA_HELLO_LEN] = { 0 }, refusal[REPLICA_HEAD_LEN];
    uint8_t record[2 + REPLICA_HEAD_LEN + NOISE_TAG_LEN];
    const int rc = read_handshake(&n->handshakes[way], NETWORK_ANSWER_LEN, answer);
    struct noise_cipher send, unused;
    struct handshake h;

    if (rc <= 0)
        return rc;
    if (answer[0] < PREVIOUS_MIRROR_PROTOCOL_MIN || answer[0] > REPLICA_PROTOCOL)
        return ERR_UNSUPPORTED;
    h = detach_handshake(n, way);
    if (replica_accept(n->replica, answer[0], answer + 1, refusal))
        take_connection(n, &h, way);
    else if (noise_split(&h.noise, &send, &unused) == 0 &&
             seal(&send, refusal, slice_of(NULL, 0), record) == 0)
        /* Ignore a failure to send the refusal: the holder or the mirror will dial again. */
        (void)send_whole(h.fd, record, sizeof(record));
    end_handshake(&h);
    return 0;
}

/* On the holder, reads and answers the mirror's first handshake message. If several handshakes run
 * at once, the holder answers only the first to get here. The mirror waits for that answer, so both
 * sides choose the same connection. */
static int read_offer(struct network *n, enum network_way way)
{
    uint8_t answer[1 + REPLICA_HELLO_LEN], salt[REPLICA_SALT_LEN];
    int rc = read_handshake(&n->handshakes[way], OFFER_LEN, answer);
    struct handshake h;

    if (rc <= 0)
        return rc;
    h = detach_handshake(n, way);
    if (holder_takes(n, way)) {
        replica_disconnect(n->replica, n->link);
        answer[0] = (uint8_t)MIN(answer[0], REPLICA_PROTOCOL);
        randombytes_buf(salt, sizeof(salt));
        replica_greet(n->replica, n->link, answer[0], salt, answer + 1);
        rc = send_handshake(&h, slice_of(answer, sizeof(answer)));
        take_connection(n, &h, way);
    }
    end_handshake(&h);
    return MIN(rc, 0);
}

static int dial(struct network *n, mono_ns now)
{
    struct handshake *h = &n->handshakes[WAY_DIALLED];
    struct sockaddr_storage address;
    int rc = socket_address_parse(n->addresses.items[n->attempts % n->addresses.count], DAEMON_PORT,
                                  &address);

    n->attempts++;
    n->dial_at =
        now + (network_is_relayed(n) ? MIN(now - n->connected_at + NS_PER_S, DIRECT_RETRY_NS)
                                     : backoff_linear(REDIAL_NS, NS_PER_S, n->attempts));
    if (rc == 0)
        rc = socket_open(address.ss_family, SOCK_STREAM | SOCK_NONBLOCK);
    if (rc >= 0)
        rc = open_handshake(h, rc, replica_is_holder(n->replica));
    h->stage = AWAITS_CONNECTION;
    return rc == 0 && connect(h->fd, (struct sockaddr *)&address, sizeof(address)) < 0 &&
                   errno != EINPROGRESS
               ? -errno
               : rc;
}

static int send_preface(struct network *n, struct handshake *h)
{
    uint8_t preface[2 + ID_LEN] = { 0 };
    int rc;

    memcpy(be_put(preface, h->is_of_holder ? RECORD_MIRROR_MARK : RECORD_HOLDER_MARK, 2),
           replica_peer(n->replica, n->link)->id.text, ID_LEN);
    rc = send_whole(h->fd, preface, sizeof(preface));
    h->stage = AWAITS_NONCE;
    return rc == 0 && h->is_of_holder ? begin_noise(n, h, NULL) : rc;
}

static int continue_handshake(struct network *n, enum network_way way)
{
    struct handshake *h = &n->handshakes[way];
    int rc;

    switch (h->stage) {
    case AWAITS_CONNECTION:
        return send_preface(n, h);
    case AWAITS_NONCE:
        rc = receive(h->fd, h->received, &h->len, NONCE_LEN);
        return rc < 0 || h->len < NONCE_LEN ? rc : begin_noise(n, h, h->received);
    case AWAITS_OFFER:
        return read_offer(n, way);
    case AWAITS_ANSWER:
        break;
    }
    return read_answer(n, way);
}

/* --- Events */

static bool may_dial(const struct network *n)
{
    return n->handshakes[WAY_DIALLED].fd < 0 && n->addresses.count > 0 &&
           (replica_wants_to_dial(n->replica, n->link) ||
            (n->link == LINK_PEER && replica_misses_holder(n->replica)) || network_is_relayed(n));
}

mono_ns network_prepare(const struct network *n, struct pollfd out[NETWORK_POLLS])
{
    const bool listens = replica_can_receive(n->replica);
    const short events = (short)((listens ? POLLIN : 0) | (n->is_urgent ? POLLOUT : 0));

    out[0] = (struct pollfd){ events == 0 ? -1 : n->fd, events, 0 };
    for (size_t i = 0; i < WAY_COUNT; i++)
        out[1 + i] =
            (struct pollfd){ n->handshakes[i].fd,
                             n->handshakes[i].stage == AWAITS_CONNECTION ? POLLOUT : POLLIN, 0 };
    if (listens && has_record_at(n, 0))
        return 0;
    return may_dial(n) ? n->dial_at : MONO_NEVER;
}

static void fail_handshake(struct network *n, enum network_way way, int err)
{
    if (way == WAY_DIALLED && n->fd < 0)
        n->dial_error = err;
    end_handshake(&n->handshakes[way]);
}

void network_read(struct network *n, const struct pollfd polls[NETWORK_POLLS])
{
    const mono_ns now = clock_mono();
    int rc;

    if (n->fd >= 0 && (polls[0].revents != 0 || has_record_at(n, 0)))
        read_records(n);
    for (enum network_way way = 0; way < WAY_COUNT; way++) {
        const struct handshake *h = &n->handshakes[way];

        if (h->fd < 0)
            continue;
        rc = now > h->deadline             ? -ETIMEDOUT
             : polls[1 + way].revents != 0 ? continue_handshake(n, way)
                                           : 0;
        if (rc < 0)
            fail_handshake(n, way, rc);
    }
    if (may_dial(n) && now >= n->dial_at && (rc = dial(n, now)) < 0)
        fail_handshake(n, WAY_DIALLED, rc);
}
