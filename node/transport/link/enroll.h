/* node/transport/link/enroll.h - Gets this node a certificate from a manager: it joins the cluster with a
 * token, or renews the certificate that it has.
 *
 * Each takes one connection of its own, because the client may have no valid certificate:
 *
 *     joiner                                         manager
 *       | -- TCP, Noise message 1 ------------------> |
 *       | <- Noise message 2: certificate, roots ---- |
 *       |    root digest == token's? signed by it?    |
 *       | -- Noise message 3: "join" ---------------> |
 *       | -- token secret, keys, description -------> |  on_enroll(), answered later
 *       | <- certificate, roots, managers, keys ----- |
 *
 * A renewal shows the present certificate instead, which may have expired within its
 * grace, and proves by the handshake that it holds that certificate's key. */
#ifndef NODE_TRANSPORT_LINK_ENROLL_H
#define NODE_TRANSPORT_LINK_ENROLL_H

#include <errno.h>
#include <stddef.h>
#include <stdint.h>

#include "base/attr.h"
#include "base/slice.h"
#include "node/shared/identity/identity.h"
#include "node/shared/identity/token.h"
#include "node/transport/link/link.h"

#define ENROLL_DESCRIPTION_LEN_MAX 8192
#define ENROLL_LABELS_LEN_MAX      4096
#define ENROLL_GOSSIP_KEYS_LEN_MAX 1024
#define ENROLL_MANAGERS_MAX        16
/* The code of a refusal by a manager that is busy, or whose leader has changed. */
#define ENROLL_TRY_AGAIN   (-EAGAIN)
#define ENROLL_WHY_LEN_MAX 256

enum enroll_kind { ENROLL_JOIN = 1, ENROLL_RENEW = 2 };

/* --- The manager's side --- */

/* A request, lent to links_events.on_enroll. The client has proven that it holds both keys. */
struct link_enrollment {
    uint64_t ticket; /* names the request in the answer */
    enum enroll_kind kind;
    const char *address; /* where the request comes from */
    uint8_t identity_key[CLUSTER_KEY_LEN];
    uint8_t static_key[CLUSTER_KEY_LEN];
    uint8_t secret[TOKEN_SECRET_LEN]; /* JOIN: compare with token_secret_equal() */
    const struct cert *cert;          /* RENEW: signed by a trusted root, in date or in grace */
    struct slice description;         /* of the node, opaque here */
    uint32_t availability;            /* JOIN: what the node asks for; opaque here */
    struct slice labels;              /* likewise */
};

struct enroll_manager {
    struct id node;
    char address[LINK_ADDRESS_LEN];
};

struct enroll_grant {
    struct cert cert;
    struct trust trust;
    struct slice gossip_keys; /* opaque here; secret */
    unsigned data_port;       /* of the cluster's container traffic; 0: not known */
    uint32_t availability;    /* as requested; 0 from a manager that does not know of it */
    bool has_labels;          /* likewise */
    size_t manager_count;
    struct enroll_manager managers[ENROLL_MANAGERS_MAX];
};

/* Answers a request. Copies. ERR_CLOSED (the client has disconnected; drop what was prepared),
 * ERR_INVALID (the grant does not fit the request), ERR_TOO_LARGE */
NODISCARD int link_enrollment_grant(struct links *l, uint64_t ticket,
                                    const struct enroll_grant *grant);

/* The client gets `err` and `why`, a sentence for people. ERR_UNAUTHENTICATED (wrong token) counts
 * against the client's address: after too many it may not join for a while. */
void link_enrollment_refuse(struct links *l, uint64_t ticket, int err, const char *why);

/* --- The client's side: works without a struct links --- */

struct enroll;

struct enroll_config {
    enum enroll_kind kind;
    const char *const
        *addresses; /* "host:2377", tried in turn until one answers; names are resolved */
    size_t address_count;
    const struct identity *identity; /* JOIN: the keys; RENEW: also certificate and roots */
    const struct join_token *token;  /* JOIN only */
    struct slice description;
    uint32_t availability; /* JOIN only */
    struct slice labels;   /* JOIN only */
    mono_ns patience;      /* for so long it asks again while managers are busy; 0: once */
};

struct enroll_result {
    int status;                       /* 0, or the last address's failure */
    const char *why;                  /* for people, names the address; "" on success */
    const struct enroll_grant *grant; /* NULL unless status is 0 */
    const char *local_address;        /* of this node, without port, as the manager reached us: the
                                       * default for an advertised address */
    const char *manager_reached;      /* the same, numeric and with its port */
    struct id manager;                /* who answered there */
};

/* Starts. Copies `cfg`. `done` is called exactly once, from the loop, and borrows the result to the
 * call; after it the handle is gone. Whole flow bounded: 10 s an address, 60 s for the answer.
 *   ERR_INVALID, -ENOMEM */
NODISCARD int enroll_start(struct uv_loop_s *loop, const struct enroll_config *cfg,
                           void (*done)(void *ctx, const struct enroll_result *result), void *ctx,
                           struct enroll **out);

/* Cancels: `done` is called with ERR_CLOSED. */
void enroll_cancel(struct enroll *e);

#endif /* NODE_TRANSPORT_LINK_ENROLL_H */
