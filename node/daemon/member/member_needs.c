/* Asks the leader what this node's volumes are to the cluster, and answers that question. */
#include <stdlib.h>

#include "base/check.h"
#include "base/err.h"
#include "node/daemon/member/member_impl.h"
#include "node/manager/control/volumes/needs.h"

#define WAIT_MS 10000

struct question {
    uv_timer_t deadline;
    struct peer_stream *stream;
    volume_needs_found done;
    void *owner;
};

int member_list_volume_needs(void *member, const struct id *node, struct volume_needs *out)
{
    const struct manager *manager = member_manager(member);

    return manager == NULL || !manager_is_leader(manager)
               ? ERR_UNAVAILABLE
               : volume_needs_of_node(manager_store(manager), node, out);
}

static void on_closed(uv_handle_t *handle)
{
    free(handle->data);
}

static void on_answer(void *owner, UNUSED const struct id *node, UNUSED int err, void *answer)
{
    struct question *q = owner;

    uv_close((uv_handle_t *)&q->deadline, on_closed);
    q->done(q->owner, answer);
}

static void on_deadline(uv_timer_t *timer)
{
    const struct question *q = timer->data;

    peer_stream_abort(q->stream, ERR_TIMEOUT);
}

static bool ask_leader(struct member *m, volume_needs_found done, void *owner)
{
    const struct id leader = finder_leader(&m->finder);
    struct question *q =
        member_links(m) == NULL || id_is_none(&leader) || id_equal(&leader, &m->identity.cert.node)
            ? NULL
            : calloc(1, sizeof(*q));

    if (q == NULL || peer_ask(member_links(m), &leader, PEER_VOLUME_NEEDS, NULL, on_answer, q,
                              &q->stream) != 0) {
        free(q);
        return false;
    }
    q->done = done;
    q->owner = owner;
    q->deadline.data = q;
    CHECK(uv_timer_init(m->cfg.loop, &q->deadline) == 0);
    CHECK(uv_timer_start(&q->deadline, on_deadline, WAIT_MS, 0) == 0);
    return true;
}

void member_find_volume_needs(void *member, volume_needs_found done, void *owner)
{
    struct member *m = member;
    struct volume_needs needs = { 0 };

    if (m->state == MEMBER_NONE || member_list_volume_needs(m, &m->identity.cert.node, &needs) == 0)
        done(owner, &needs);
    else if (!ask_leader(m, done, owner))
        done(owner, NULL);
    fields_deinit(&volume_needs_type, &needs);
}
