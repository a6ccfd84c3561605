/* Connects the holder and the mirror of a volume. On each of the two nodes, a server process
 * outside the daemon handles the volume.
 *
 * Normally, one server connects directly to the other node's daemon. That daemon hands the socket
 * to the server on its own node. If neither server can connect, the two daemons relay the
 * traffic. */
#include <unistd.h>

#include "base/err.h"
#include "mirror/control.h"
#include "node/worker/storage/replication/mirror.h"

static const struct mirror_command *command_of(const struct copy *c)
{
    return c != NULL && c->is_wanted && c->wanted.action == COPY_MIRROR ? c->wanted.mirror : NULL;
}

void copier_pass_connection(struct copier *c, const struct id *copy, bool is_from_holder, int fd)
{
    const struct copy *found = copier_find(c, copy);

    if (command_of(found) != NULL)
        IGNORE(mirror_control_tell(mirror_dir(found).text,
                                   is_from_holder ? MIRROR_CONNECTION : MIRROR_CALL_BACK,
                                   fd)); /* it dials again */
}

/* Hands the local socket of a relayed connection to the volume's server process on this node. The
 * relay lasts until the server on either node closes its socket. */
static void pass_relay(const struct copy *c, enum mirror_packet_kind kind, struct relay *relay,
                       int socket)
{
    /* If this fails, the daemon that has opened the relay tries again. */
    IGNORE(mirror_control_tell(mirror_dir(c).text, kind, socket));
    close(socket);
    relay_release(relay);
}

int mirror_accept_relay(const struct peer_call *call)
{
    const struct copy *c =
        copier_find(call->server->copier, &((const struct volume_files *)call->request)->copy_id);
    const struct mirror_command *m = command_of(c);
    struct relay *relay;
    int socket, rc;

    if (m == NULL || !id_equal(&m->set.mirror.id, &c->id) ||
        !id_equal(&m->set.holder.node_id, call->from))
        return ERR_FORBIDDEN;
    rc = relay_accept(c->copier->cfg.loop, call->stream, &relay, &socket);
    if (rc == 0)
        pass_relay(c, MIRROR_RELAY, relay, socket);
    return rc;
}

static void open_relay(struct background_job *bg, void *state)
{
    const struct copy *c = copy_of(bg);
    const struct mirror_set *set = &c->report.command.mirror->set;
    const bool is_spare = state == &c->to_spare;
    const struct mirror_copy *mirror = is_spare ? &set->spare : &set->mirror;
    struct relay *relay;
    int socket;

    if (!bg->is_cancelled &&
        relay_open(c->copier->cfg.loop, c->copier->cfg.links, &mirror->node_id, PEER_MIRROR,
                   &(struct volume_files){ .copy_id = mirror->id }, NULL, &relay, &socket) == 0)
        pass_relay(c, is_spare ? MIRROR_RELAY_SPARE : MIRROR_RELAY, relay, socket);
    background_job_return(bg, 0);
}

/* How long the holder and the mirror try to connect directly before the daemons relay their
 * traffic. In this time, each node can try nearly all of the other node's addresses. */
#define DIRECT_TRIAL_NS (4 * NS_PER_S)
#define RELAY_RETRY_NS  (3 * NS_PER_S)

static void follow_link(struct copy *c, struct relay_state *state, const struct spare_status *link,
                        mono_ns now)
{
    if (link->is_connected || link->dial_error == 0) {
        state->was_relayed = link->is_connected ? link->is_relayed : state->was_relayed;
        state->at = 0;
    } else if (state->at == 0 && !state->was_relayed) {
        state->at = now + DIRECT_TRIAL_NS;
    } else if (now >= state->at) {
        state->at = now + RELAY_RETRY_NS;
        (void)background_job_call(&c->job, open_relay, state);
    }
}

void mirror_relay_if_cut_off(struct copy *c, const struct mirror_status *s, mono_ns now)
{
    const struct spare_status to_mirror = { .is_connected = s->is_connected,
                                            .dial_error = s->is_serving ? s->dial_error : 0,
                                            .is_relayed = s->is_relayed };

    follow_link(c, &c->to_mirror, &to_mirror, now);
    follow_link(c, &c->to_spare, &s->spare, now);
}
