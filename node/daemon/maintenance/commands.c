/* node/daemon/maintenance/commands.c - Answers the commands that managers send to this node during an
 * upgrade or a reboot. All but fetching are carried out on a worker thread, one at a time. */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/unconst.h"
#include "base/utf8.h"
#include "base/version.h"
#include "node/daemon/maintenance/impl.h"
#include "node/manager/role/manager.h"
#include "node/shared/release/release.h"

#define PROVEN_NS \
    (5 * NS_PER_S) /* a daemon that fails at its first assignment has done so by then */
#define MESSAGE_MAX 400

struct duty {
    uv_work_t work;
    struct upgrade_agent *owner;
    struct peer_reply *reply;
    struct maintenance_command command;
    bool is_proven;
    enum command_outcome outcome;
    struct errmsg why;
    char system[MACHINE_TEXT_CAP];
};

static void answer(struct duty *d)
{
    struct upgrade_agent *m = d->owner;
    const struct manager *manager = m->member == NULL ? NULL : member_manager(m->member);
    struct maintenance_answer a = { .run = d->command.run,
                                    .verb = d->command.verb,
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
    fields_deinit(&maintenance_command_type, &d->command);
    free(d);
}

static void obey(uv_work_t *work)
{
    struct duty *d = CONTAINER_OF(work, struct duty, work);
    struct machine *machine = &d->owner->machine;

    if (d->command.verb == COMMAND_DESCRIBE)
        d->outcome = machine_describe(machine, d->command.action, d->system, &d->why);
    else if (d->command.verb == COMMAND_INSTALL)
        d->outcome = machine_install(machine, &d->command, d->is_proven, &d->why);
    else
        d->outcome = machine_reboot(machine, &d->command, &d->why);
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
static bool is_proven(const struct upgrade_agent *m, const struct maintenance_command *command)
{
    struct release_file file;

    return command->is_ready && command->file != NULL &&
           release_file_parse(command->file->name, &file) &&
           strcmp(file.version, shoal_version) == 0 && uv_hrtime() - m->opened_at >= PROVEN_NS;
}

int commands_serve(void *upgrade_agent, const struct peer_call *call)
{
    const struct maintenance_command *command = call->request;
    struct upgrade_agent *m = upgrade_agent;
    struct duty *d;

    if ((command->verb == COMMAND_FETCH || command->verb == COMMAND_INSTALL) &&
        command->file == NULL)
        return ERR_MALFORMED;
    if (m->is_obeying)
        return ERR_UNAVAILABLE;
    d = calloc(1, sizeof(*d));
    if (d == NULL || fields_copy(&maintenance_command_type, command, &d->command) < 0) {
        free(d);
        return -ENOMEM;
    }
    d->owner = m;
    d->reply = call->reply;
    d->is_proven = is_proven(m, command);
    if (command->verb == COMMAND_FETCH) {
        d->outcome = download_advance(m, command, &d->why);
        answer(d);
        return 0;
    }
    m->is_obeying = true;
    m->holds++;
    CHECK(uv_queue_work(m->timer.loop, &d->work, obey, on_obeyed) == 0);
    return 0;
}
