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
static void pass_relay(const struct copy *c, struct relay *relay, int socket)
{
    /* If this fails, the daemon that has opened the relay tries again. */
    IGNORE(mirror_control_tell(mirror_dir(c).text, MIRROR_RELAY, socket));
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
        pass_relay(c, relay, socket);
    return rc;
}

static void open_relay(struct background_job *bg, UNUSED void *arg)
{
    const struct copy *c = copy_of(bg);
    const struct mirror_copy *mirror = &c->report.command.mirror->set.mirror;
    struct relay *relay;
    int socket;

    if (!bg->is_cancelled &&
        relay_open(c->copier->cfg.loop, c->copier->cfg.links, &mirror->node_id, PEER_MIRROR,
                   &(struct volume_files){ .copy_id = mirror->id }, NULL, &relay, &socket) == 0)
        pass_relay(c, relay, socket);
    background_job_return(bg, 0);
}

/* How long the holder and the mirror try to connect directly before the daemons relay their
 * traffic. In this time, each node can try nearly all of the other node's addresses. */
#define DIRECT_TRIAL_NS (4 * NS_PER_S)
#define RELAY_RETRY_NS  (3 * NS_PER_S)

void mirror_relay_if_cut_off(struct copy *c, const struct mirror_status *s, mono_ns now)
{
    if (s->is_connected || !s->is_serving || s->dial_error == 0) {
        c->was_relayed = s->is_connected ? s->is_relayed : c->was_relayed;
        c->relay_at = 0;
    } else if (c->relay_at == 0 && !c->was_relayed) {
        c->relay_at = now + DIRECT_TRIAL_NS;
    } else if (now >= c->relay_at) {
        c->relay_at = now + RELAY_RETRY_NS;
        (void)background_job_call(&c->job, open_relay, NULL);
    }
}
