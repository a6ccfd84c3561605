/* chaos/sim/cluster/mirror_exits.c - Checks that every operation on a mirrored volume has an exit.
 *
 * The owner begins an operation, some of whose steps fail for good. Meanwhile the holder's daemon or the leader may be
 * killed. The rules, beside those of mirror_rules.c:
 *   - The commands that `doctor` advises end the operation and bring the service back, while the steps still fail.
 *   - The volume then has the backup's files if its restore has succeeded, and otherwise those that it had before. */
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/text/parse.h"
#include "base/unconst.h"
#include "chaos/sim/cluster/mirrors.h"
#include "node/manager/claims/activity.h"
#include "node/manager/explain/health.h"
#include "node/manager/stacks/stacks.h"
#include "node/manager/storage/requests.h"
#include "node/shared/object/volume_mirror.h"

#define LOOKS_MAX 12
#define LOOK_NS   (5 * NS_PER_S)
/* An operation without an error becomes a finding only after hours. They pass on doctor's clock alone. */
#define HOURS_LATER_NS (2 * 3600 * (int64_t)NS_PER_S)

static const struct volume *stored_claim(const struct admit *a)
{
    return object_volume(store_find_name(a->store, OBJECT_VOLUME, MIRRORED_VOLUME));
}

static int change_mirror(struct admit *a, const void *request)
{
    return admit_volume_mirror(a, MIRRORED_VOLUME, request);
}

static int back_up(struct admit *a, UNUSED const void *ctx)
{
    struct backup_settings settings = { .repository = (char[]){ "/backups" },
                                        .password = (char[]){ "password" } };
    struct id job;

    return admit_volume_backup(a, BACKUP_SAVING, MIRRORED_VOLUME,
                               &(struct backup_request){ .settings = &settings }, &job);
}

static int move_to_mirror(struct admit *a, UNUSED const void *ctx)
{
    struct id move;

    return admit_volume_copy(a, REQUEST_MOVE, MIRRORED_VOLUME,
                             stored_claim(a)->mirror->set.mirror.node_id.text, 0, &move);
}

static int go_back(struct admit *a, UNUSED const void *ctx)
{
    struct rewind_target target = { (char[]){ MIRRORED_VOLUME }, a->wall - 1 };
    struct id id;

    return admit_volume_rewind(a, &(struct rewind_request){ .targets = { &target, 1 } }, &id);
}

/* The service keeps its spec, so only the data goes back. */
static int roll_back_with_data(struct admit *a, UNUSED const void *ctx)
{
    const struct stack *st = stack_named(a->store, MIRRORED_STACK);
    struct rewind_target point = { (char[]){ MIRRORED_VOLUME }, a->wall - 1 };
    struct stack_service same = { .name = (char[]){ "db" } };
    char token[32];
    const struct stack_request r = { .services = { &same, 1 },
                                     .token = token,
                                     .rollback_to = &(uint64_t){ 1 },
                                     .rewind = { &point, 1 },
                                     .sequence = st == NULL ? 0 : st->sequence };

    /* The rule for deploys reads the images of the mix's services before the '#'. */
    (void)snprintf(token, sizeof(token), "#%llu", (unsigned long long)r.sequence);
    return admit_stack_deploy(a, MIRRORED_STACK, &r, &(uint64_t){ 0 });
}

static void begin_operation(struct world *w, uint64_t size)
{
    struct mirrors *all = w->mirrors;
    struct prng *p = &all->prng;

    switch (prng_below(p, 12)) {
    case 0:
        drill_request(w, back_up, NULL);
        break;
    case 1:
        drill_request(w, move_to_mirror, NULL);
        break;
    case 2:
        drill_request(w, change_mirror, &(struct mirror_request){ .runs_fsck = true });
        break;
    case 3:
        drill_request(w, change_mirror, &(struct mirror_request){ .size = 2 * size });
        break;
    case 4:
        drill_request(w, go_back, NULL);
        break;
    case 5:
        drill_request(w, change_mirror, &(struct mirror_request){ .verifies = true });
        break;
    case 6:
        all->elsewhere = all->mirror;
        drill_request(w, mirror_request_restore, &all->mirror->cert.node);
        break;
    case 7:
    case 8:
        drill_request(w, roll_back_with_data, NULL);
        break;
    default:
        /* The former files may not fit again either. The owner cannot help that on a disk that allocates nothing. */
        all->backup_size = prng_chance(p, 0.5) ? 2 * size : 0;
        all->former_size = prng_chance(p, 0.3) && !(all->failing & FAILS_ALLOCATION) ? 4 * size : 0;
        drill_request(w, mirror_request_restore, NULL);
    }
}

/* Admits the first command in a finding's way out. */
static int follow_advice(struct admit *a, const void *remedy)
{
    const char *command = strchr(remedy, '`');
    char word[128];
    uint64_t size;

    if (command != NULL && sscanf(command, "`shoal operation cancel %127[^`]", word) == 1)
        return MIN(admit_operation_cancel(a, word, &(enum outcome_state){ OUTCOME_UNKNOWN }), 0);
    if (command != NULL && sscanf(command, "`shoal volume mirror --size %127s", word) == 1 &&
        parse_size(word, &size))
        return change_mirror(a, &(struct mirror_request){ .size = size });
    return errmsg_set(a->err, ERR_UNSUPPORTED, "the owner gives up no healthy machine and no data");
}

static enum reachability assume_reachable(UNUSED void *ctx, UNUSED const struct id *manager)
{
    return REACHABILITY_REACHABLE;
}

/* A refusal is no fault, because the state may have changed since the look. The next look advises again. */
static void ask_doctor(struct world *w)
{
    const struct volume *v = mirror_claim(w);
    struct cluster_health health = { 0 };
    struct errmsg why;

    if (v == NULL)
        return;
    CHECK(health_check(leading_store(w), &(struct health_view){ .reachability = assume_reachable },
                       v->updated_at + HOURS_LATER_NS, &health) == 0);
    for (size_t i = 0; i < health.findings.count; i++) {
        const struct finding *f = &health.findings.items[i];
        bool is_followed;

        if (f->kind != FINDING_OPERATION_STUCK)
            continue;
        is_followed = drill_try(w, follow_advice, f->remedy, &why);
        w->result.tallies[TALLY_EXITS] += is_followed;
        sim_trace_line(&w->trace, w->clock.now, "doctor: %s; %s: %s", f->message, f->remedy,
                       is_followed ? "done" : why.text);
    }
    fields_deinit(&cluster_health_type, &health);
}

static const char *is_unfinished(struct world *w)
{
    const struct volume *v = mirror_claim(w);

    for (enum activity a = 0; v != NULL && a < ACTIVITY_LASTING_COUNT; a++)
        if (volume_is_doing(v, a))
            return "an operation does not end";
    return mirror_unprotected(w);
}

static void kill_a_daemon(struct world *w)
{
    struct prng *p = &w->mirrors->prng;
    const struct daemon *leader = leading_daemon(w);
    struct computer *c =
        leader == NULL || prng_chance(p, 0.5) ? w->mirrors->holder : leader->computer;

    (void)drill_begin_fault(c, "loses its daemon");
    daemon_kill(c, DISK_MEM_KEEP);
    sim_clock_after(&w->clock, prng_range(p, 1, 1000) * NS_PER_MS, adversary_on_restart, c, 0);
}

static uint64_t files_of_holder(struct world *w)
{
    return image_mounted_on(computer_by_id(w, &mirror_claim(w)->node_id), MIRRORED_VOLUME)
        ->cache.files[0];
}

void exits_drill(struct world *w)
{
    struct mirrors *all = w->mirrors;
    const struct id last_restore = mirror_claim(w)->backup.last_restore;
    const uint64_t before = files_of_holder(w);
    const struct volume_backup *b;
    const char *unmet = NULL;

    all->failing = (unsigned)prng_below(&all->prng, FAILS_END);
    /* These two would mostly hide the later steps. */
    if (prng_chance(&all->prng, 0.7))
        all->failing &= ~(unsigned)(FAILS_FETCH | FAILS_UNMOUNT);
    (void)drill_begin_fault(all->holder, "has steps that fail for good");
    begin_operation(w, mirror_claim(w)->mirror->set.size);
    for (unsigned i = 0; i < LOOKS_MAX && !w->result.failed; i++) {
        drill_wait(w, prng_range(&all->prng, 1, LOOK_NS / NS_PER_MS) * NS_PER_MS);
        if (i < 3 && prng_chance(&all->prng, 0.2))
            kill_a_daemon(w);
        drill_wait(w, LOOK_NS);
        if ((unmet = is_unfinished(w)) == NULL)
            break;
        ask_doctor(w);
    }
    if (unmet != NULL)
        world_fail(w, "the owner has done what doctor says, but %s", unmet);
    if (w->result.failed)
        return;
    b = &mirror_claim(w)->backup;
    if ((files_of_holder(w) != before) !=
        (!id_equal(&b->last_restore, &last_restore) && id_equal(&b->last_restore, &b->last_job) &&
         str_is_empty(b->last_job_error)))
        world_fail(w, "the volume has other files than the outcome of its operation says");
    all->failing = 0;
    all->elsewhere = NULL;
    all->backup_size = all->former_size = 0;
}
