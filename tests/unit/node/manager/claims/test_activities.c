/* Every pair of a volume's activities: what the table says, and that the requests do as it says. */
#include "base/err.h"
#include "node/manager/storage/backup/backup_jobs.h"
#include "node/manager/storage/replication/mirror.h"
#include "tests/unit/node/manager/support_sketch.h"

#define SIZE "67108864"

/* v1 is mirrored from h1 to h2, keeps points, and has backups and a standby copy. h3 has the volume `old`. */
#define BASELINE                                                                                  \
    "z1 h1.since=-1h h2 h3" LISTS(                                                                \
        h3, old) "k1.name=word v1.made_at=-1h v1.mirror.size=" SIZE " .is_mounted"                \
                 " v1.set.epoch=1 .version=1 .size=" SIZE " .is_in_sync v1.points.keep=1h"        \
                 " v1.set.holder.id=x5 .node_id=h1 .key=1 v1.set.mirror.id=x6 .node_id=h2 .key=2" \
                 " v1.of_holder.has_checksums" BACKUPS STANDBY

#define STOPS " v1.mirror.phase=stopping "

#define ONE(a) (1u << ACTIVITY_##a)
#define JOBS   (ONE(RESTORE_AS) | ONE(BACKUP) | ONE(LISTING))
#define MOVES  (ONE(MOVE) | ONE(FAILOVER) | ONE(ADOPTION))
/* Those that take the data to another place, or replace it. */
#define UNSETTLED (MOVES | ONE(RESTORE))
#define CHANGES   (ONE(UNMIRRORING) | ONE(GROWTH) | ONE(FSCK))

/* Each activity at its beginning, and once it cannot give way any more; NULL: it has no such stage. */
static const char *const stages[ACTIVITY_LASTING_COUNT][2] = {
    [ACTIVITY_MOVE] = { MOVE ".phase=copying", MOVE ".phase=installing" },
    [ACTIVITY_FAILOVER] = { NULL, MOVE ".phase=installing v1.move.is_failover" },
    [ACTIVITY_ADOPTION] = { MOVE ".phase=stopping v1.move.source=a",
                            MOVE ".phase=installing v1.move.source=a" },
    [ACTIVITY_RESTORE] = { JOB ".step=fetching", JOB ".step=installing" },
    [ACTIVITY_RESTORE_AS] = { JOB ".step=copying" },
    [ACTIVITY_BACKUP] = { JOB ".step=saving" },
    [ACTIVITY_LISTING] = { JOB ".step=listing" },
    [ACTIVITY_TRIAL] = { JOB ".step=trying" },
    [ACTIVITY_REFRESH] = { "v1.standby.copy.phase=copying" },
    [ACTIVITY_MIRRORING] = { NULL, STOPS "v1.set.holder.key=" },
    [ACTIVITY_UNMIRRORING] = { "v1.mirror.size=0", STOPS "v1.mirror.size=0" },
    [ACTIVITY_GROWTH] = { "v1.growth=resizing", STOPS "v1.growth=remounting" },
    [ACTIVITY_FSCK] = { "v1.fsck_due=1", STOPS "v1.fsck_due=1" },
    [ACTIVITY_REWIND] = { "v1.rewind.step=checking", STOPS "v1.rewind.step=writing" },
    [ACTIVITY_VERIFICATION] = { "v1.is_verifying" },
    [ACTIVITY_PIN] = { "v1.points.pins.0.time=-1m" },
    [ACTIVITY_CLONE] = { "v1.clone.action=point" },
};

static const struct {
    unsigned waits_for, displaces, queues_behind;
} rules[ACTIVITY_COUNT] = {
    [ACTIVITY_MOVE] = { .waits_for = ONE(FAILOVER) | ONE(MIRRORING),
                        .displaces = UNSETTLED | ONE(REFRESH) | CHANGES | ONE(REWIND) },
    [ACTIVITY_FAILOVER] = { .waits_for = MOVES, .displaces = ONE(RESTORE) | ONE(REFRESH) },
    [ACTIVITY_ADOPTION] = { .waits_for = UNSETTLED | JOBS | ONE(REWIND),
                            .displaces = ONE(TRIAL) | ONE(REFRESH) },
    [ACTIVITY_RESTORE] = { .waits_for = UNSETTLED | ONE(RESTORE_AS) | ONE(LISTING) | ONE(REWIND),
                           .displaces = ONE(BACKUP) | ONE(TRIAL) | ONE(REFRESH) },
    [ACTIVITY_RESTORE_AS] = { .waits_for = UNSETTLED | JOBS | ONE(REWIND),
                              .displaces = ONE(TRIAL) },
    [ACTIVITY_BACKUP] = { .waits_for = UNSETTLED | JOBS | ONE(REWIND), .displaces = ONE(TRIAL) },
    [ACTIVITY_LISTING] = { .waits_for = ONE(RESTORE) | JOBS, .displaces = ONE(TRIAL) },
    [ACTIVITY_TRIAL] = { .waits_for = ONE(ADOPTION) | ONE(RESTORE) | JOBS | ONE(TRIAL) },
    [ACTIVITY_REFRESH] = { .waits_for = UNSETTLED | ONE(REFRESH) },
    [ACTIVITY_MIRRORING] = { .waits_for = UNSETTLED | ONE(UNMIRRORING) },
    [ACTIVITY_UNMIRRORING] = { .queues_behind = UNSETTLED | ONE(REWIND) | ONE(PIN) },
    [ACTIVITY_GROWTH] = { .waits_for = ONE(MOVE) | ONE(FAILOVER) | ONE(UNMIRRORING),
                          .queues_behind = ONE(REWIND) },
    [ACTIVITY_FSCK] = { .waits_for = UNSETTLED | ONE(UNMIRRORING), .queues_behind = ONE(REWIND) },
    [ACTIVITY_REWIND] = { .waits_for = UNSETTLED | ONE(UNMIRRORING) | ONE(REWIND) },
    [ACTIVITY_PIN] = { .waits_for = ONE(UNMIRRORING) },
    [ACTIVITY_CLONE] = { .waits_for = ~0u },
    [ACTIVITY_UNASKED_MOVE] = { .waits_for = UNSETTLED | ONE(MIRRORING) | ONE(REWIND),
                                .displaces = ONE(REFRESH) | CHANGES },
    [ACTIVITY_AT_REST] = { .waits_for = UNSETTLED },
    [ACTIVITY_LABELLED_SIZE] = { .waits_for = ONE(MOVE) | ONE(FAILOVER),
                                 .queues_behind = ONE(REWIND) },
    [ACTIVITY_STANDBY_CHANGE] = { .waits_for = ONE(FAILOVER), .displaces = ONE(REFRESH) },
    [ACTIVITY_POINTS_CHANGE] = { .waits_for = ONE(REWIND) | ONE(PIN) },
    [ACTIVITY_POINTS_FREEING] = { .waits_for = ONE(REWIND), .queues_behind = ONE(PIN) },
    [ACTIVITY_UNBINDING] = { .waits_for = ONE(ADOPTION), .displaces = ONE(RESTORE) },
};

static enum encounter expected(enum activity wanted, enum activity present, bool is_late)
{
    const unsigned bit = 1u << present;

    /* A volume that is being filled has no data yet. */
    if ((rules[wanted].waits_for & bit) ||
        (present == ACTIVITY_CLONE && wanted != ACTIVITY_LISTING))
        return ENCOUNTER_WAITS;
    if (rules[wanted].displaces & bit)
        return is_late ? ENCOUNTER_WAITS : ENCOUNTER_DISPLACES;
    return rules[wanted].queues_behind & bit ? ENCOUNTER_QUEUED : ENCOUNTER_BESIDE;
}

/* Returns ERR_UNSUPPORTED for an activity that this file does not request. */
static int request(struct plan *p, const struct volume *v, enum activity wanted, struct errmsg *why)
{
    const struct node *h3 = object_node(sketch_get(p, "h3"));
    struct id id = sketch_id("x9");

    switch ((int)wanted) {
    case ACTIVITY_MOVE:
        return move_request(p, v, h3, &id, why);
    case ACTIVITY_ADOPTION:
        return adopt_request(p, "old", h3, v->name, &id, why);
    case ACTIVITY_RESTORE:
        return backup_request_restore(p, v->name, NULL,
                                      &(struct backup_request){ .replaces = true }, why);
    case ACTIVITY_RESTORE_AS:
        return backup_request_copy(p, v->name, NULL,
                                   &(struct backup_request){ .as = (char[]){ "b" } }, why);
    case ACTIVITY_BACKUP:
        return backup_request_save(p, v, &(struct backup_request){ 0 }, why);
    case ACTIVITY_LISTING:
        return backup_request_list(p, v->name, NULL,
                                   &(struct backup_request){ .settings = v->backup.settings }, why);
    case ACTIVITY_MIRRORING:
        return mirror_request(p, v, NULL, &(struct mirror_request){ .min_copies = 1 }, why);
    case ACTIVITY_UNMIRRORING:
        return mirror_request(p, v, NULL, &(struct mirror_request){ .is_off = true }, why);
    case ACTIVITY_FSCK:
        return mirror_request(p, v, NULL, &(struct mirror_request){ .runs_fsck = true }, why);
    case ACTIVITY_REWIND:
        return rewind_request(p, v, STATE_NOW - 1, &id, 1, why);
    case ACTIVITY_STANDBY_CHANGE:
        return standby_request(p, v, NULL, 0, why);
    default:
        return ERR_UNSUPPORTED;
    }
}

static void check_pair(const struct store *s, enum activity wanted, enum activity present,
                       bool is_late)
{
    const struct id id = sketch_id("v1");
    const struct volume *v = store_volume(s, &id);
    const enum encounter rule = expected(wanted, present, is_late);
    struct errmsg why = { "" };
    struct prng rng;
    struct plan p;
    int rc;

    prng_init(&rng, 1);
    plan_init(&p, s, (struct control_time){ .wall = STATE_NOW }, &rng);
    rc = request(&p, v, wanted, &why);
    plan_deinit(&p);
    if (activity_meets(s, v, wanted, present) != rule ||
        volume_may_begin(s, v, wanted) != (rule != ENCOUNTER_WAITS))
        fail_msg("the table is wrong for activity %d beside %s", wanted, stages[present][is_late]);
    /* A backup and a check also need a file system that is mounted, or that exists. */
    if (rc != ERR_UNSUPPORTED && (rc < 0) != (rule == ENCOUNTER_WAITS) &&
        !(rc < 0 && wanted == ACTIVITY_BACKUP && volume_is_unmounted(v)) &&
        !(rc < 0 && wanted == ACTIVITY_FSCK && present == ACTIVITY_MIRRORING))
        fail_msg("the request for activity %d beside %s: %s", wanted, stages[present][is_late],
                 str_or(why.text, "accepted"));
}

TEST(test_each_pair_of_activities_meets_by_its_rule)
{
    for (enum activity present = 0; present < ACTIVITY_LASTING_COUNT; present++) {
        for (int is_late = 0; is_late < 2; is_late++) {
            const struct id id = sketch_id("v1");
            struct sketch sk = { 0 };
            struct store *s;

            if (stages[present][is_late] == NULL)
                continue;
            s = sketch_store(&sk, BASELINE, stages[present][is_late]);
            for (enum activity a = 0; a < ACTIVITY_COUNT; a++) {
                assert_int_equal(volume_is_doing(store_volume(s, &id), a), a == present);
                check_pair(s, a, present, is_late);
            }
            sketch_clear(&sk);
            store_free(s);
        }
    }
}

TEST(test_a_conversion_that_waits_for_a_pin_lets_its_rewind_begin)
{
    const struct id id = sketch_id("v1");
    struct sketch sk = { 0 };
    struct store *s = sketch_store(&sk, BASELINE, "v1.mirror.size=0 v1.points.pins.0.time=-1m");

    assert_true(volume_may_begin(s, store_volume(s, &id), ACTIVITY_REWIND));
    assert_false(volume_may_begin(s, store_volume(s, &id), ACTIVITY_PIN));
    sketch_clear(&sk);
    store_free(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_pair_of_activities_meets_by_its_rule),
        cmocka_unit_test(test_a_conversion_that_waits_for_a_pin_lets_its_rewind_begin),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
