/* What `shoal doctor` says about a mirrored volume, and about a stack that is to survive. */
#include "node/manager/explain/impl.h"
#include "node/manager/storage/volumes/findings.h"
#include "tests/unit/node/manager/support_mirror_sketch.h"

struct row {
    const char *change;
    const char *phrase; /* of the only finding's message or remedy; NULL: there is no finding */
    enum finding_kind kind;
    const char *subject; /* NULL: v1 */
};

#define SAYS(change, name, phrase)           \
    {                                        \
        change, phrase, FINDING_##name, NULL \
    }
#define SILENT(text)   \
    {                  \
        .change = text \
    }

static bool matches(const struct row *row, const struct finding *f)
{
    const struct id subject = sketch_id(str_or(row->subject, "v1"));
    char text[2048];

    (void)snprintf(text, sizeof(text), "%s\n%s", f->message, f->remedy);
    return f->kind == row->kind && id_equal(&f->subject, &subject) &&
           strstr(text, row->phrase) != NULL;
}

static void check(const char *baseline, const struct row *rows, size_t count,
                  void (*examine)(const struct store *, wall_ns, struct cluster_health *))
{
    size_t failures = 0;

    for (const struct row *row = rows; row < rows + count; row++) {
        struct sketch sk = { 0 };
        struct store *s = sketch_store(&sk, baseline, row->change);
        struct cluster_health h = { 0 };

        examine(s, STATE_NOW, &h);
        assert_int_equal(h.err, 0);
        if (row->phrase == NULL ? h.findings.count != 0
                                : h.findings.count != 1 || !matches(row, h.findings.items)) {
            failures++;
            print_error("%s:\n", row->change);
            for (size_t i = 0; i < h.findings.count; i++)
                print_error("  %s\n", h.findings.items[i].message);
        }
        fields_deinit(&cluster_health_type, &h);
        sketch_clear(&sk);
        store_free(s);
    }
    assert_int_equal(failures, 0);
}

static void examine_mirror(const struct store *s, UNUSED wall_ns now, struct cluster_health *out)
{
    health_check_mirror(s, object_volume(store_find_name(s, OBJECT_VOLUME, "v1")), out);
}

#define ASKS " s1.spec.labels[" LABEL_SURVIVE "]=true "

TEST(test_a_volume_without_a_working_mirror_says_why)
{
#define CUT       ALONE "v1.of_holder.is_connected= "
#define CANCELLED " v1.failure='it was cancelled' "
#define DRAINED   " h2.spec.availability=drain v1.unfit_since=1 "
    static const struct row rows[] = {
        SILENT(""),
        SAYS("v1.failure=a", MIRROR_FAILED, "stays as it was: a"),
        SILENT(CANCELLED),
        SAYS(CANCELLED "v1.mirror.phase=off", MIRROR_FAILED, "is not mirrored"),
        SILENT("v1.is_mounted="),
        SILENT("v1.of_holder.error=a"),
        SAYS("v1.is_mounted= v1.of_holder.error=a", MIRROR_STOPPED, "not mounted: a"),
        SAYS(ALONE, MIRROR_BEHIND, "on h2 is catching up"),
        SAYS(ALONE "-h2", MIRROR_BEHIND, "no node has its mirror"),
        SAYS(ALONE "v1.of_mirror.error=a", MIRROR_BEHIND, "one copy: a"),
        SAYS(ALONE "v1.needs_both", MIRROR_STOPPED, "writes wait"),
        SAYS(CUT, MIRROR_BEHIND, "h2 at any address\n"),
        SAYS(CUT "v1.addresses.0=a .1=b v1.dial_error=-111ns", MIRROR_BEHIND,
             "h2 at a: Connection refused"),
        SILENT(ALONE "v1.mirror.size=0"),
        SILENT(ALONE "v1.set.epoch=0"),
        SILENT(ALONE "h1.state=down"),
        SILENT(DRAINED),
        SAYS(DRAINED "h2.state=down", MIRROR_BEHIND, "takes no tasks"),
        SAYS(DRAINED "v1.is_misplaced", MIRROR_BEHIND, "cannot fail over"),
        SAYS(DRAINED "v1.mirror.obstacle=a", MIRROR_BEHIND, "cannot fail over: a"),
        SAYS(DRAINED "v1.of_mirror.error=a", MIRROR_BEHIND, "cannot fail over: a"),
        SAYS(DRAINED ALONE, MIRROR_BEHIND, "only one copy"),
        SAYS(DRAINED IN_DOUBT, MIRROR_STOPPED, "which copy is newer"),
        SAYS("v1.mirror.obstacle=a h2.spec.role=manager", MIRROR_BEHIND, "cannot fail over: a"),
        SAYS("h2.spec.role=manager", MIRROR_ON_QUORUM, "while h2 is down"),
        SILENT("-h2"),
        SAYS(IN_DOUBT, MIRROR_STOPPED, "which copy is newer"),
        SAYS(IN_DOUBT "h3 h2.state=down", MIRROR_STOPPED, "which copy is newer"),
        SAYS(IN_DOUBT "h2.state=down", MAYBE_TAKEN_OVER, "waits for node h2"),
        SAYS(UNFIT "h2.state=down", MIRROR_BEHIND, "takes no tasks"),
    };

    check(MIRRORED "h1.spec.role=manager", rows, ARRAY_LEN(rows), examine_mirror);
}

TEST(test_damage_and_a_lack_of_space_are_named)
{
#define GROWS IN_USE ASKS "v1.services.0=s1 v1.used_percent=51 "
    static const struct row rows[] = {
        SAYS("v1.lost_files=/a", MIRROR_DAMAGED, "in /a"),
        SAYS("v1.unmended_on=h2", MIRROR_UNREPAIRED, "disk on the mirror node"),
        SAYS("v1.undecided=4000 .mended=8000", MIRROR_UNDECIDED, "in 4 kB"),
        SAYS("v1.mended=4000", MIRROR_MENDED, " 4 kB on its mirror"),
        SAYS("v1.repaired=4000", MIRROR_MENDED, " 4 kB were repaired"),
        SAYS("v1.damaged=1", MIRROR_MENDED, "points of volume v1"),
        SAYS("v1.went_back_on=h2", MIRROR_WENT_BACK, "on h2 had"),
        SILENT("v1.went_back_on=h1 v1.of_holder.went_back"),
        SAYS("v1.was_fs_repaired", MIRROR_FS_REPAIRED, "e2fsck"),
        SAYS("v1.of_holder.has_old_mount", MIRROR_OLD_MOUNT, "can also deadlock it"),
        SAYS("v1.of_holder.refuses_spare", MIRROR_OLD_MOUNT,
             "keeps the cluster's version from rising"),
        SAYS("v1.of_holder.refuses_spare", MIRROR_OLD_MOUNT, "run `shoal volume fsck v1`"),
        SAYS("v1.of_holder.lacks_reservation", MIRROR_UNRESERVED, "node h1 has too little"),
        SAYS("v1.of_mirror.lacks_reservation", MIRROR_UNRESERVED, "node h2 has too little"),
        SAYS("v1.of_holder.lacks_limit", MIRROR_UNLIMITED, "daemon on h1"),
        SAYS("v1.not_flushed_on=h7", MIRROR_NOT_FLUSHED, "h7"),
        SILENT("v1.used_percent=75 .size=" SIZE),
        SAYS("v1.used_percent=76", MIRROR_FULL, "76% of its 64 MiB"),
        SILENT("v1.set.size=104857600 v1.size=78643200"),
        SAYS("v1.set.size=104857600 v1.size=78643201", MIRROR_FULL, "75 of its 100 MiB"),
        SILENT("v1.set.size=0 v1.size=1"),
        SAYS(GROWS "h2.disk_room=1", MIRROR_CRAMPED, "64 MiB and cannot grow, because node h2"),
        SILENT(GROWS "h2.disk_room=1" MOVE),
        SILENT(GROWS "h2.disk_room=1 s1.mounts.0.labels[" LABEL_VOLUME_MIRROR "]=64M"),
        SILENT(GROWS "v1.refused_size=" LARGER),
    };

    check(MIRRORED, rows, ARRAY_LEN(rows), examine_mirror);
}

TEST(test_points_that_fall_short_are_named_with_the_cause)
{
#define OLD_PROCESS " v1.of_holder.is_whole .has_checksums= "
#define NO_ROOM     " v1.set.spare.id=v9 .node_id=h3 v1.set.is_spare_in_sync v1.needs_mirror "
#define LOW_HOLDER  " v1.of_holder.points_shortage=disk "
#define YIELDED     " v1.set.spare.id=v9 .node_id=h3 v1.spare.cause=return "
    static const struct row rows[] = {
        SILENT("-h1"),
        SAYS(OLD_PROCESS "v1.of_holder.has_old_mount", MIRROR_OLD_MOUNT,
             "no checksums and no points"),
        SAYS("v1.reach=4h30m", POINTS_LACK_DISK, "about 4h0m"),
        SAYS("v1.reach=1h", POINTS_LACK_DISK, "for 24h"),
        SAYS("v1.points.reach=1h .budget=1 .needed=2500000", POINTS_LACK_SPACE, "to 3m"),
        SAYS("v1.is_short", POINTS_SHORT, "24h0m0s, but has no points\n"),
        SAYS("v1.is_short .oldest=1000000000", POINTS_SHORT, "only to 1970-01-01T00:00:01Z"),
        SILENT("v1.is_short .holder_lacks_past"),
        SAYS("v1.is_short .holder_lacks_past v1.of_holder.is_connected=", POINTS_SHORT,
             "no points"),
        SAYS(DRAINED NO_ROOM, POINTS_KEEP_MIRROR, "drained node h2"),
        SAYS(DRAINED NO_ROOM, POINTS_KEEP_MIRROR,
             "space on h1. Or `shoal volume mirror --drop-points v1 "),
        SILENT(NO_ROOM),
        SAYS(DRAINED LOW_HOLDER, POINTS_KEEP_MIRROR, "drained node h2"),
        SILENT(DRAINED LOW_HOLDER "v1.of_mirror.points_shortage=disk"),
        SILENT(DRAINED LOW_HOLDER "v1.set.spare.id=v9 .node_id=h3"),
        SILENT(DRAINED LOW_HOLDER "v1.points.keep=0"),
        SILENT(LOW_HOLDER),
        SAYS("z1" YIELDED "v1.needs_mirror h3.state=down", POINTS_AWAY,
             "only on node h3, which is down. They are awaited for 10m"),
        SAYS("z1" YIELDED "v1.needs_mirror h3 v1.spare.view.error=full", POINTS_AWAY,
             "only on node h3, whose copy has a fault"),
        SILENT(YIELDED "v1.needs_mirror h3"),
        SILENT(YIELDED "v1.needs_mirror"),
        SILENT(YIELDED "h3.state=down"),
        SAYS("v1.aside.keep=1h .until=1200000000", POINTS_ASIDE, "deleted at 1970-01-01T00:00:01Z"),
    };

    check(MIRRORED "v1.points.keep=24h", rows, ARRAY_LEN(rows), examine_mirror);
}

TEST(test_only_a_user_who_has_asked_for_protection_is_told_of_its_gaps)
{
#define MANAGER(h, a, b) " " #h ".spec.role=manager " #h ".direct.0=" #a " .1=" #b " "
#define IN_STACK         " s1.spec.labels[com.docker.stack.namespace]=a1 "
#define USES(i, v)       MOUNTS(s1, i, v) " " #v ".services.0=s1 "
#define RECORD           " a1.revisions.0.number=1 .state=done "
#define SECOND           USES(0, v1) USES(1, v2)
#define FLOATING         " z1.floating.0.address=10.0.0.9 .name=f "
    static const struct row rows[] = {
        SILENT(ASKS "t1 t2.node_id=h2 .slot=2"),
        SILENT(ASKS IN_STACK RECORD "s1.replicas=0"),
        { ASKS USES(0, v1) "s0", "service s1 would not survive the loss of h1",
          FINDING_WOULD_NOT_SURVIVE, "s1" },
        { ASKS IN_STACK SECOND STANDBY "v2.node_id=h2", "stack a1 would not survive the loss of h1",
          FINDING_WOULD_NOT_SURVIVE, "s1" },
        { ASKS "t1.image=web h3.state=down" USES(0, v1) "v1.node_id=h2", "loss of h2",
          FINDING_WOULD_NOT_SURVIVE, "s1" },
        { ASKS IN_STACK RECORD "t1 h3.state=down", "no quorum", FINDING_WOULD_NOT_SURVIVE, "a1" },
        { ASKS USES(0, v1) "s0 h3.spec.role=worker", "would not survive the loss of h1",
          FINDING_CANNOT_SURVIVE, "s1" },
        SILENT(ASKS IN_STACK RECORD ".state=in_progress t1 h3.state=down"),
        { ASKS IN_STACK RECORD MIRRORED USES(0, v1) "s1.replicas=0", "no backup",
          FINDING_STACK_NO_BACKUP, "a1" },
        { ASKS "s1.endpoint.ports.0.target_port=1 .published_port=1", "unreachable",
          FINDING_SURVIVAL_UNKNOWN, "s1" },
        { ASKS, "not known whether service s1 would survive", FINDING_SURVIVAL_UNKNOWN, "s1" },
        SILENT(IN_STACK SECOND),
        { SECOND STANDBY, "lost with h1", FINDING_SINGLE_COPY, "v2" },
        { SECOND BACKUPS, "lost with h1", FINDING_SINGLE_COPY, "v2" },
        { SECOND MIRRORED, "lost with h1", FINDING_SINGLE_COPY, "v2" },
        SILENT(SECOND BACKUPS "v2.state=missing"),
        SAYS(IN_STACK USES(0, v1) FLOATING, SINGLE_COPY, "lost with h1"),
        SILENT(USES(0, v1) FLOATING),
    };

    check("z1" MANAGER(h1, h2, h3) MANAGER(h2, h1, h3) MANAGER(h3, h1, h2), rows, ARRAY_LEN(rows),
          health_check_survival);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_volume_without_a_working_mirror_says_why),
        cmocka_unit_test(test_damage_and_a_lack_of_space_are_named),
        cmocka_unit_test(test_points_that_fall_short_are_named_with_the_cause),
        cmocka_unit_test(test_only_a_user_who_has_asked_for_protection_is_told_of_its_gaps),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
