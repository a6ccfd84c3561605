/* node/daemon/member/member_cert.c - Renews this node's certificate.
 *
 * renewal.h decides when a new one is due. A manager has the root CA key and signs its own
 * certificate; a worker requests one from a manager. The old one is used until the new one is on
 * disk and sent to the peers. */
#include <sodium.h>
#include <string.h>

#include "base/err.h"
#include "base/log.h"
#include "base/sys/clock.h"
#include "node/daemon/member/member_impl.h"
#include "node/shared/identity/ca.h"

#define ASKED_MAX 16 /* managers, in one renewal */

/* --- What this node should have */

/* A demoted manager keeps its manager's certificate until raft has removed it. */
static struct renewal_target target_of(const struct member *m)
{
    const struct cert *cert = &m->identity.cert;
    struct renewal_target target = { .is_known = true, .role = cert->role };

    memcpy(target.root, cert->issuer, CLUSTER_KEY_LEN);
    if (m->has_record && !(m->record.role == ROLE_WORKER && m->manager != NULL))
        target.role = m->record.role;
    if (m->has_record && m->record.roots.count > 0)
        memcpy(target.root, m->record.roots.items[0].public_key, CLUSTER_KEY_LEN);
    return target;
}

static mono_ns wait_of(struct member *m)
{
    struct renewal_target target = target_of(m);

    return renewal_wait(&m->renewal, &m->identity.cert, &target, clock_wall(), uv_hrtime());
}

static void failed(struct member *m)
{
    uint64_t jitter;

    randombytes_buf(&jitter, sizeof(jitter));
    renewal_failed(&m->renewal, uv_hrtime(), jitter);
}

/* --- A new certificate */

static void take(struct member *m, const struct cert *cert, const struct trust *trust)
{
    struct renewal_target target = target_of(m);

    if (!renewal_accepts(&m->identity.cert, cert, trust, &target)) {
        failed(m);
        log_warn("member", "rejected a certificate signed by an older root; requesting another");
        cert_check_renewal(m);
        return;
    }
    /* With it, a demoted manager could not hear from raft that it is removed. */
    if (cert->role == ROLE_WORKER && m->manager != NULL &&
        cert_is_in_time(&m->identity.cert, clock_wall(), 0)) {
        failed(m);
        cert_check_renewal(m);
        return;
    }
    m->identity.cert = *cert;
    m->identity.trust = *trust;
    m->has_unused_cert = true;
    saver_request(m, SAVE_WITH_IDENTITY);
}

/* Starts to use this node's certificate and the root CA keys, now that they are on disk. A
 * connection is closed if the root key that signed the peer's certificate is no longer trusted. */
void cert_on_saved(struct member *m, int err)
{
    const struct cert *cert = &m->identity.cert;

    if (err == 0)
        err = links_set_identity(m->links, &m->identity);
    if (!m->has_unused_cert) {
        if (err < 0)
            log_warn("member", "cannot store the cluster's root CA keys");
        role_follow(m);
        return;
    }
    if (err < 0) {
        m->cfg.on_failed(m->cfg.ctx, "cannot save the new certificate");
        return;
    }
    m->has_unused_cert = false;
    member_show_cert(m);
    memcpy(m->description.issuer, cert->issuer, CLUSTER_KEY_LEN);
    m->description.cert_expires_at = cert->not_after;
    traffic_describe(m);
    log_info("member", "received a new certificate with the role %s",
             enum_text(&node_role_names, (int)m->identity.cert.role));
    renewal_done(&m->renewal);
    if (wait_of(m) == 0)
        failed(m); /* the manager that signed it has not applied the latest changes yet */
    role_follow(m);
}

static void on_renewed(void *ctx, const struct enroll_result *result)
{
    struct member *m = ctx;

    if (member_enroll_is_over(m))
        return;
    if (result->status == 0) {
        take(m, &result->grant->cert, &result->grant->trust);
        return;
    }
    failed(m);
    log_warn("member", "cannot renew the certificate: %s; trying again", result->why);
    cert_check_renewal(m);
}

/* Any of them can answer; starting with a random one distributes the load. */
static size_t choose_managers(const struct member *m, const char *out[ASKED_MAX])
{
    size_t known = m->file.manager_addrs.count, count = MIN(known, (size_t)ASKED_MAX);
    size_t first = known == 0 ? 0 : randombytes_uniform((uint32_t)known);

    for (size_t i = 0; i < count; i++)
        out[i] = m->file.manager_addrs.items[(first + i) % known];
    if (!str_is_empty(m->file.entrance_addr)) {
        count = MIN(count + 1, (size_t)ASKED_MAX);
        out[count - 1] = m->file.entrance_addr;
    }
    return count;
}

static int ask(struct member *m)
{
    const char *addresses[ASKED_MAX];
    struct enroll_config cfg = { .kind = ENROLL_RENEW,
                                 .addresses = addresses,
                                 .address_count = choose_managers(m, addresses),
                                 .identity = &m->identity };

    return cfg.address_count == 0 ? ERR_UNAVAILABLE
                                  : enroll_start(m->cfg.loop, &cfg, on_renewed, m, &m->enroll);
}

/* False: this node is not a manager, or has not applied enough of the log to sign. */
static bool sign_own(struct member *m)
{
    const struct store *s = m->manager == NULL ? NULL : manager_store(m->manager);
    const struct cluster *cluster = s == NULL ? NULL : store_the_cluster(s);
    const struct node *n = s == NULL ? NULL : store_node(s, &m->identity.cert.node);
    struct cert cert = m->identity.cert;
    struct trust trust;

    if (cluster == NULL || n == NULL || n->spec.role != ROLE_MANAGER || m->closing_manager)
        return false;
    cert.role = ROLE_MANAGER;
    if (cert_sign(cluster, &cert) < 0)
        return false;
    trust = ca_trust(&m->identity.trust, cluster->roots.items, cluster->roots.count);
    take(m, &cert, &trust);
    return true;
}

static void on_timer(uv_timer_t *timer)
{
    cert_check_renewal(timer->data);
}

void cert_check_renewal(struct member *m)
{
    mono_ns wait;
    int rc;

    if (m->state != MEMBER_ACTIVE || m->is_closing || m->enroll != NULL ||
        m->saver.running == SAVE_WITH_IDENTITY || m->saver.due == SAVE_WITH_IDENTITY)
        return; /* called again when that has changed */
    wait = wait_of(m);
    if (wait == 0 && sign_own(m))
        return;
    if (wait == 0) {
        rc = ask(m);
        if (rc == 0)
            return;
        failed(m);
        log_warn("member", "cannot request a new certificate: %s", err_text(rc));
        wait = wait_of(m);
    }
    (void)uv_timer_start(&m->renew_timer, on_timer, wait / NS_PER_MS + 1, 0); /* an open handle */
}
