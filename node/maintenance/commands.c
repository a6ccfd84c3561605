/* node/maintenance/commands.c - Answers the commands that managers send to this node during an
 * upgrade or a reboot. All but fetching are carried out on a worker thread, one at a time. */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/unconst.h"
#include "base/utf8.h"
#include "base/version.h"
#include "node/maintenance/impl.h"
#include "node/manager/manager.h"
#include "node/release/release.h"

#define PROVEN_NS \
    (5 * NS_PER_S) /* a daemon that fails at its first assignment has done so by then */
#define MESSAGE_MAX 400

struct duty {
    uv_work_t work;
    struct upgrade_agent *owner;
    struct peer_reply *reply;
    struct maintenance_order order;
    bool is_proven;
    enum order_outcome outcome;
    struct fault why;
    char system[MACHINE_TEXT_CAP];
};

static void answer(struct duty *d)
{
    struct upgrade_agent *m = d->owner;
    const struct manager *manager = m->member == NULL ? NULL : member_manager(m->member);
    struct maintenance_answer a = { .run = d->order.run,
                                    .verb = d->order.verb,
                                    .outcome = d->outcome,
                                    .message = d->why.text,
                                    .version = unconst(shoal_version),
                                    .boot_id = m->machine.boot_id,
                                    .machine = d->system };

    d->why.text[MESSAGE_MAX] = '\0';
    utf8_repair(d->why.text);
    utf8_repair(d->system);
    if (manager != NULL)
        a.applied = store_applied(manager_store(manager));
    peer_reply(d->reply, 0, &a);
    fields_deinit(&maintenance_order_type, &d->order);
    free(d);
}

static void obey(uv_work_t *work)
{
    struct duty *d = CONTAINER_OF(work, struct duty, work);
    struct machine *machine = &d->owner->machine;

    if (d->order.verb == ORDER_DESCRIBE)
        d->outcome = machine_describe(machine, d->order.action, d->system, &d->why);
    else if (d->order.verb == ORDER_INSTALL)
        d->outcome = machine_install(machine, &d->order, d->is_proven, &d->why);
    else
        d->outcome = machine_reboot(machine, &d->order, &d->why);
}

static void on_obeyed(uv_work_t *work, UNUSED int status)
{
    struct duty *d = CONTAINER_OF(work, struct duty, work);
    struct upgrade_agent *m = d->owner;

    m->is_obeying = false;
    answer(d);
    upgrade_agent_release(m);
}

/* The leader sees this node ready, and this process is the new version and has lasted. */
static bool is_proven(const struct upgrade_agent *m, const struct maintenance_order *order)
{
    struct release_file file;

    return order->is_ready && order->file != NULL && release_file_parse(order->file->name, &file) &&
           strcmp(file.version, shoal_version) == 0 && uv_hrtime() - m->opened_at >= PROVEN_NS;
}

int orders_serve(void *upgrade_agent, const struct peer_call *call)
{
    const struct maintenance_order *order = call->request;
    struct upgrade_agent *m = upgrade_agent;
    struct duty *d;

    if ((order->verb == ORDER_FETCH || order->verb == ORDER_INSTALL) && order->file == NULL)
        return ERR_MALFORMED;
    if (m->is_obeying)
        return ERR_UNAVAILABLE;
    d = calloc(1, sizeof(*d));
    if (d == NULL || fields_copy(&maintenance_order_type, order, &d->order) < 0) {
        free(d);
        return -ENOMEM;
    }
    d->owner = m;
    d->reply = call->reply;
    d->is_proven = is_proven(m, order);
    if (order->verb == ORDER_FETCH) {
        d->outcome = download_advance(m, order, &d->why);
        answer(d);
        return 0;
    }
    m->is_obeying = true;
    m->holds++;
    CHECK(uv_queue_work(m->timer.loop, &d->work, obey, on_obeyed) == 0);
    return 0;
}
