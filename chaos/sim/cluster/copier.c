/* chaos/sim/cluster/copier.c - Carries out the commands for copies as node/worker/storage does, without files.
 *
 * A command has a beginning and, a random time later, an end. Faults come in between, and the adversary
 * also aims at that time. A pass carries what the volume had at its beginning. Commands are lost with the
 * daemon; struct sim_copy stays. Only a mirrored volume is backed up or restored:
 * mirror_commands.c has the work for that volume. */
#include "node/worker/storage/copier.h"

#include <errno.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/collections/omap_records.h"
#include "base/err.h"
#include "base/sys/clock.h"
#include "base/sys/file.h"
#include "base/unconst.h"
#include "chaos/sim/cluster/sim.h"
#include "node/shared/object/volume_mirror.h"

#define TICK_NS       NS_PER_S
#define ROUND_NS      (250 * NS_PER_MS) /* of a mirrored volume */
#define PASS_MS_MAX   800
#define RENAME_MS_MAX 100
#define STRIKE_CHANCE 0.08

struct job {
    struct list link;
    struct copy_report report;   /* owns its command, and borrows its error */
    struct mirror_status mirror; /* the report borrows it */
    uint64_t serial;             /* among those of the daemon */
    uint64_t content;            /* that a pass carries */
    int err;                     /* of its beginning */
    bool is_wanted;
};

struct copier {
    struct copier_config cfg;
    struct daemon *daemon;
    struct computer *computer;
    struct list jobs;
};

static struct job *job_of_copy(const struct copier *c, const struct id *copy_id)
{
    LIST_EACH (link, &c->jobs) {
        struct job *j = CONTAINER_OF(link, struct job, link);

        if (id_equal(&j->report.command.copy_id, copy_id))
            return j;
    }
    return NULL;
}

static struct sim_copy *copy_on(struct computer *c, const struct id *id)
{
    struct sim_copy *copy = omap_open_record(&c->copies, id_slice(id), sizeof(*copy));

    CHECK(copy != NULL);
    copy->id = *id;
    return copy;
}

/* --- The work: send.c, receive.c and names.c of node/worker/storage */

static int send_pass(const struct copier *c, const struct job *j)
{
    const struct copy_command *command = &j->report.command;
    struct computer *to = computer_by_id(c->computer->world, &command->peer);
    const struct copier *other = to == NULL || to->daemon == NULL ? NULL : to->daemon->copier;
    const struct job *receiver = other == NULL ? NULL : job_of_copy(other, &command->copy_id);
    struct sim_copy *copy;
    uint64_t before;

    if (other == NULL || !computer_reaches(c->computer, to) || !computer_reaches(to, c->computer))
        return ERR_UNAVAILABLE;
    if (receiver == NULL || receiver->report.command.action != COPY_RECEIVE ||
        !id_equal(&receiver->report.command.peer, &c->computer->cert.node))
        return ERR_FORBIDDEN;
    if (disk_fails(to))
        return -ENOSPC;
    if (command->action == COPY_SEND_LIVE)
        return 0; /* the final sync replaces all of it */
    copy = copy_on(to, &command->copy_id);
    before = copy->staged == STAGED_COMPLETE && !copy->is_given_up ? copy->content : 0;
    copy->staged = STAGED_COMPLETE;
    copy->content = j->content;
    to->world->result.tallies[TALLY_REFRESHES] += command->action == COPY_SEND_FROZEN;
    check_deleted(to, "a copy that is overwritten", before, to->world->clock.now);
    return 0;
}

static struct path kept_name(const struct sim_copy *copy, const char *how)
{
    return path_of("%s.%s-%.8s", copy->volume, how, copy->id.text);
}

static int set_aside(struct computer *c, const struct sim_copy *copy, const char *how)
{
    struct sim_volume *v = volume_on(c, copy->volume);
    int rc = v->content == 0 ? 0 : kept_add(c, kept_name(copy, how).text, v->content);

    if (rc == 0)
        v->content = 0;
    return rc;
}

static int keep_staged(struct computer *c, struct sim_copy *copy)
{
    int rc = kept_add(c, kept_name(copy, "copied").text, copy->content);

    if (rc == 0)
        copy->staged = STAGED_INSTALLED;
    return rc;
}

static int install(struct computer *c, const char *name, struct sim_copy *copy)
{
    struct sim_volume *v = volume_on(c, name);
    int rc;

    if (copy->staged == STAGED_INSTALLED)
        return 0;
    rc = volume_is_written(c, name) ? ERR_IN_USE : set_aside(c, copy, "diverged");
    if (rc < 0)
        return rc;
    v->content = copy->content;
    copy->staged = STAGED_INSTALLED;
    return 0;
}

static int uninstall(struct computer *c, const char *name, struct sim_copy *copy)
{
    if (copy->staged != STAGED_INSTALLED)
        return 0;
    if (volume_is_written(c, name))
        return ERR_IN_USE;
    copy->staged = STAGED_COMPLETE;
    copy->content = volume_on(c, name)->content;
    volume_vacate(c, name);
    c->world->result.tallies[TALLY_UNINSTALLS]++;
    return 0;
}

static int retire(struct computer *c, const struct copy_command *command, struct sim_copy *copy)
{
    bool diverges = command->action == COPY_DIVERGE;

    if (diverges && copy->staged == STAGED_COMPLETE)
        return keep_staged(c, copy);
    if (diverges && omap_get(&c->kept, slice_of_str(kept_name(copy, "copied").text)) != NULL)
        return 0;
    if (volume_is_written(c, command->volume))
        return ERR_IN_USE;
    if (set_aside(c, copy, diverges ? "diverged" : "moved") == 0)
        volume_vacate(c, command->volume);
    return 0;
}

static bool sends(const struct copy_command *command)
{
    return command->action >= COPY_SEND_LIVE && command->action <= COPY_SEND_FROZEN;
}

static int begin_work(struct computer *c, struct job *j)
{
    const struct copy_command *command = &j->report.command;
    struct sim_copy *copy = copy_on(c, &command->copy_id);

    (void)snprintf(copy->volume, sizeof(copy->volume), "%s", command->volume);
    if (command->discards && copy->condemned_at == 0)
        copy->condemned_at = c->world->clock.now;
    if (!str_is_empty(command->source) && copy->staged == STAGED_NOTHING) {
        if (volume_is_written(c, command->source))
            return ERR_IN_USE;
        copy->content = volume_take(c, command->source);
        copy->staged = copy->content == 0 ? STAGED_NOTHING : STAGED_COMPLETE;
    }
    if (command->action == COPY_SEND_LAST && volume_is_written(c, command->volume))
        return ERR_IN_USE;
    if (sends(command))
        return volume_read(c, command->volume, &j->content);
    if (command->backup != NULL)
        return 0;
    if (command->action == COPY_INSTALL && copy->staged == STAGED_NOTHING)
        return ERR_NOT_FOUND;
    if (command->action == COPY_INSTALL && copy->staged == STAGED_COMPLETE)
        volume_make(c, command->volume);
    return 0;
}

static void delete_copy(struct computer *c, struct sim_copy *copy, mono_ns decided_at)
{
    bool counts = copy->staged == STAGED_COMPLETE && !copy->is_given_up;

    copy->staged = STAGED_NOTHING;
    check_deleted(c, "a copy", counts ? copy->content : 0, decided_at);
}

static int prepare(struct computer *c, struct copy_report *r, struct sim_copy *copy)
{
    r->lacks_copy =
        deletion_refusal(&(struct deletion){
            .cause = DELETION_COMMANDED, .own = copy->epoch, .other = r->command.epoch }) != NULL;
    if (r->lacks_copy)
        return ERR_CONFLICT;
    if (!r->command.discards)
        copy->epoch = MAX(copy->epoch, r->command.epoch);
    else if (copy->staged == STAGED_COMPLETE)
        delete_copy(c, copy, copy->condemned_at);
    return 0;
}

static void sweep(struct computer *c, struct sim_copy *copy)
{
    if (deletion_refusal(&(struct deletion){ .is_worthless = copy->staged != STAGED_COMPLETE }) !=
            NULL &&
        keep_staged(c, copy) < 0)
        return;
    delete_copy(c, copy, c->world->clock.now);
    *copy = (struct sim_copy){ .id = copy->id, .is_given_up = copy->is_given_up };
}

static int end_work(const struct copier *c, struct job *j)
{
    const struct copy_command *command = &j->report.command;
    struct sim_copy *copy = copy_on(c->computer, &command->copy_id);

    if (sends(command))
        return send_pass(c, j);
    if (command->action == COPY_KEEP) {
        j->report.lacks_copy = copy->staged != STAGED_COMPLETE;
        return 0;
    }
    if (command->action == COPY_FETCH || command->action == COPY_SAVE ||
        command->action == COPY_POINT)
        return mirror_job_hangs(c->computer->world, command) ? -EINPROGRESS : 0;
    if (command->backup != NULL)
        return mirror_install(c->computer, &j->report);
    if (disk_fails(c->computer))
        return -EIO;
    if (command->action == COPY_RECEIVE)
        return prepare(c->computer, &j->report, copy);
    if (command->action == COPY_INSTALL)
        return install(c->computer, command->volume, copy);
    if (command->action == COPY_UNINSTALL)
        return uninstall(c->computer, command->volume, copy);
    CHECK(command->action == COPY_RETIRE || command->action == COPY_DIVERGE);
    return retire(c->computer, command, copy);
}

/* --- Commands and reports */

static void finish(const struct copier *c, struct job *j)
{
    const struct copy_command *command = &j->report.command;
    struct world *w = c->computer->world;
    int rc = j->err < 0 ? j->err : end_work(c, j);

    sim_trace_line(&w->trace, w->clock.now, "%u: copy %.6s of %s, %s: %s", c->computer->index,
                   command->copy_id.text, command->volume,
                   enum_text(&copy_action_names, (int)command->action),
                   rc == 0 ? "done" : err_text(rc));
    if (rc == -EINPROGRESS || (rc < 0 && command->action >= COPY_UNINSTALL))
        return; /* managers wait for these to succeed */
    j->report.has_ended = true;
    j->report.taken_at =
        command->action == COPY_SEND_FROZEN || command->action == COPY_FETCH ? clock_wall() : 0;
    j->report.error = unconst(rc == 0 ? "" : err_text(rc));
}

/* The command for a copy of a mirrored volume never ends. */
static void run_round(const struct copier *c, struct job *j)
{
    int rc = mirror_round(c->computer, &j->report.command, &j->mirror);

    j->report.mirror = &j->mirror;
    j->report.error = unconst(rc == 0 ? "" : err_text(rc));
}

static void on_tick(void *ctx, uint64_t serial)
{
    struct daemon *d = ctx;
    struct copier *c = d->copier;

    if (c == NULL || d->world->over)
        return;
    LIST_EACH (link, &c->jobs) {
        struct job *j = CONTAINER_OF(link, struct job, link);
        struct report report = { .copies = { &j->report, 1 } };

        if (j->serial != serial)
            continue;
        if (j->report.command.action == COPY_MIRROR)
            run_round(c, j);
        else if (!j->report.has_ended)
            finish(c, j);
        loop_after(&d->loop, j->report.mirror != NULL ? ROUND_NS : TICK_NS, on_tick, d, serial);
        c->cfg.send(c->cfg.ctx, &(struct dispatch){ .kind = DISPATCH_REPORT, .report = &report });
        return;
    }
}

/* At this node, its peer or the leader; some time before or just after the command's end. */
static void invite_fault(const struct copier *c, const struct copy_command *command, mono_ns takes)
{
    struct world *w = c->computer->world;
    struct prng *p = &c->computer->prng;
    const struct daemon *leader = leading_daemon(w);
    struct computer *victims[] = { c->computer, computer_by_id(w, &command->peer),
                                   leader == NULL ? NULL : leader->computer };
    struct computer *victim = victims[prng_below(p, ARRAY_LEN(victims))];

    if (victim != NULL && w->options.scenario == NULL && prng_chance(p, STRIKE_CHANCE))
        adversary_strike(victim,
                         prng_chance(p, 0.5)
                             ? prng_below(p, takes)
                             : takes + prng_below(p, 4 * w->options.delay_us + 1) * NS_PER_US);
}

static void begin(struct copier *c, const struct copy_command *command)
{
    struct job *j = calloc(1, sizeof(*j));
    mono_ns takes =
        prng_range(&c->computer->prng, 1, sends(command) ? PASS_MS_MAX : RENAME_MS_MAX) * NS_PER_MS;

    CHECK(j != NULL);
    CHECK(fields_copy(&copy_command_type, command, &j->report.command) == 0);
    j->serial = ++c->daemon->copy_jobs;
    j->is_wanted = true;
    list_push_back(&c->jobs, &j->link);
    if (command->action == COPY_KEEP && command->epoch == 0)
        return;
    j->err = begin_work(c->computer, j);
    loop_after(&c->daemon->loop, takes, on_tick, c->daemon, j->serial);
    invite_fault(c, command, takes);
}

static void job_free(struct job *j)
{
    list_remove(&j->link);
    fields_deinit(&copy_command_type, &j->report.command);
    free(j);
}

static void drop_unwanted(struct copier *c)
{
    for (struct list *link = c->jobs.next, *next; link != &c->jobs; link = next) {
        struct job *j = CONTAINER_OF(link, struct job, link);

        next = link->next;
        if (j->is_wanted)
            j->is_wanted = false; /* until the next commands say otherwise */
        else
            job_free(j);
    }
}

void copier_command(struct copier *c, const struct copy_command_list *commands)
{
    if (c->daemon->loop.dead)
        return;
    for (size_t i = 0; i < commands->count; i++) {
        struct job *j = job_of_copy(c, &commands->items[i].copy_id);

        if (j != NULL && fields_equal(&copy_command_type, &j->report.command, &commands->items[i]))
            j->is_wanted = true;
        else
            begin(c, &commands->items[i]);
    }
    drop_unwanted(c);
    mirrors_release(c->computer, commands);
    for (const struct omap_node *n = omap_first(&c->computer->copies); n != NULL;
         n = omap_next(n)) {
        struct sim_copy *copy = omap_value(n);

        if (job_of_copy(c, &copy->id) == NULL)
            sweep(c->computer, copy);
    }
}

/* --- Life */

int copier_open(const struct copier_config *cfg, struct copier **out)
{
    struct daemon *d = daemon_of_loop(cfg->loop);
    struct copier *c = malloc(sizeof(*c));

    if (c == NULL)
        return -ENOMEM;
    *c = (struct copier){ .cfg = *cfg, .daemon = d, .computer = d->computer };
    list_init(&c->jobs);
    *out = d->copier = c;
    return 0;
}

void copier_close(struct copier *c, void (*on_closed)(void *ctx), void *ctx)
{
    drop_unwanted(c);
    c->daemon->copier = NULL;
    free(c);
    on_closed(ctx);
}

void copier_pass_connection(UNUSED struct copier *c, UNUSED const struct id *copy,
                            UNUSED bool is_from_holder, UNUSED int fd)
{
}

void copier_describe_left(UNUSED const char *state_dir, struct errmsg *out)
{
    *out = (struct errmsg){ "" };
}

int copier_serve(UNUSED const struct peer_call *call)
{
    return ERR_UNSUPPORTED; /* passes do not use the links */
}

void copies_deinit(struct computer *c)
{
    omap_free_records(&c->copies);
    omap_free_records(&c->kept);
}

/* The simulated copies keep no points; chaos/sim/mirror has those. */
int copier_read_points(UNUSED struct copier *c, UNUSED const struct id *copy,
                       UNUSED const struct files_call *call)
{
    return ERR_UNAVAILABLE;
}

int copier_list_pending(UNUSED struct copier *c, UNUSED const char *state_dir,
                        UNUSED struct pending_copy_list *out)
{
    return 0;
}

int copier_each_copy(UNUSED const char *state_dir,
                     int (*each)(void *ctx, const struct disk_copy *copy), void *ctx)
{
    const struct computer *c = running_daemon()->computer;
    int rc = 0;

    for (const struct omap_node *n = omap_first(&c->copies); n != NULL && rc == 0;
         n = omap_next(n)) {
        const struct sim_copy *copy = omap_value(n);
        const struct path source = kept_name(copy, "copied");

        if (copy->staged == STAGED_COMPLETE)
            rc = each(ctx, &(struct disk_copy){
                               .id = copy->id, .volume = copy->volume, .source = source.text });
    }
    return rc;
}

bool copier_holds_mirrored(struct copier *c)
{
    LIST_EACH (link, &c->jobs) {
        const struct copy_command *command = &CONTAINER_OF(link, struct job, link)->report.command;

        if (command->mirror != NULL && id_equal(&command->mirror->set.holder.id, &command->copy_id))
            return true;
    }
    return false;
}
