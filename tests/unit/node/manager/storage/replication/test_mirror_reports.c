/* What the managers make of a single report about a mirrored volume, and when they fail over. */
#include "node/manager/storage/replication/mirror.h"
#include "tests/unit/node/manager/support_mirror_sketch.h"

static struct row {
    struct mirror_status status;
    const char *error;
    struct sketch_case c;
} const *row;

static const char *reporter; /* the ID of its copy */

/* The node is connected, and has the managers' set. A row's `set.version` says by how many versions it lags. */
static void report(struct plan *p)
{
    const struct volume *v = object_volume(sketch_get(p, "v1"));
    struct mirror_status s = row->status;
    const struct copy_report r = { .command = { .copy_id = sketch_id(reporter),
                                                .mirror = &(struct mirror_command){ .room = 0 } },
                                   .mirror = &s };

    s.set = v->mirror->set;
    s.set.version -= row->status.set.version;
    s.is_connected = s.spare.is_supported = true;
    s.protocol = s.protocol != 0 ? s.protocol : 4;
    s.room = 64 * MIB;
    assert_true(mirror_reported(p, v, &r, row->error));
}

static void check_reports(const char *copy, const struct row *rows, size_t count)
{
    size_t failures = 0;

    reporter = copy;
    for (row = rows; row < rows + count; row++)
        failures +=
            !sketch_passes(MIRRORED "v1.of_holder.is_whole .size=" SIZE, &row->c, report, NULL);
    assert_int_equal(failures, 0);
}

TEST(test_what_the_managers_keep_of_the_holder_s_report)
{
#define UP       .is_serving = true, .is_mounted = true
#define COMPARED .comparison = AGO(60)
#define WARNED                                                                            \
    " v1.is_comparing .went_back_on=h1 .not_flushed_on=h1 .undecided=1 .was_fs_repaired " \
    ".unmended_on=h2 "
#define REFUSED_CHECK " v1.mirror.failure=a v1.fsck.number=5 .outcome=failed "
    static const struct row rows[] = {
        { { UP }, "", { "nothing new", "", "" } },
        { { UP, .protocol = 3 }, "", { "mounted by 0.14.0", "", "v1.of_holder.has_old_mount" } },
        { { UP },
          "",
          { "mounted again", "v1.of_holder.has_old_mount", "v1.of_holder.has_old_mount=" } },
        { { UP, .dial_error = 5, .lag_s = 1, .syncs_writes = true },
          "",
          { "plain facts", "v1.follows_failed_mount",
            "v1.dial_error=5 .follows_failed_mount= v1.of_holder.lag_s=1 .syncs_writes" } },
        { { .used_percent = 50 },
          "",
          { "they count only while it is mounted", "v1.of_holder.lag_s=1 v1.repaired=1",
            "v1.is_mounted=" } },
        { { .cannot_mount = true },
          "",
          { "it cannot mount", "v1.is_mounted=", "v1.resigns v1.of_holder.cannot_mount" } },
        { { .cannot_mount = true },
          "",
          { "nor could the other", "v1.is_mounted= .follows_failed_mount",
            "v1.of_holder.cannot_mount" } },
        { { UP, .was_not_flushed = true }, "", { "a hard shutdown", "", "v1.not_flushed_on=h1" } },
        { { UP, .points.oldest = AGO(1) },
          "",
          { "the points that were set aside are gone", "v1.aside.since=-2m v1.oldest=-1m",
            "v1.of_holder.lacks_points_before=-2m" } },
        { { UP, .points.oldest = AGO(2) },
          "",
          { "they are not", "v1.aside.since=-2m v1.oldest=-2m", "" } },

        { { UP, .repaired = 1, .unrepaired = 1, .lost_files = "/a" },
          "",
          { "damage", "", "v1.repaired=1 .unrepaired_on=h1 .lost_files=/a" } },
        { { UP },
          "",
          { "it is over", "v1.repaired=1 .unrepaired_on=h1 .lost_files=/a",
            "v1.repaired=0 .unrepaired_on= .lost_files=" } },
        { { UP, .is_relayed = true, .remaining = 1 },
          "",
          { "it copies through a relay", "", "v1.is_relayed .remaining=1" } },
        { { UP, .wish = WISH_RESIGN }, "", { "it resigns", "", "v1.resigns" } },
        { { UP }, "", { "a rewind makes it resign", "v1.leaves_holder", "v1.resigns" } },
        { { UP }, "", { "a command without points ends no step", "v1.rewind.step=checking", "" } },
        { { UP, .key = { 1 }, .generation = 3 },
          "",
          { "its generation", "", "v1.of_holder.generation=3" } },
#define RESET                                                                                      \
    " v1.resigns .went_back_on=h1 v1.of_holder.went_back .error='the disk of h1 has gone back to " \
    "an earlier state; continue from the mirror with `shoal volume failover --yes v1`, or keep "   \
    "the earlier state with `shoal volume mirror v1 NODE`' "
        { { .went_back = true },
          "",
          { "it has met a newer mirror", ALONE "v1.is_mounted=", RESET } },
        { { .went_back = true, .set.version = 1 },
          "",
          { "under an earlier set", "v1.is_mounted= v1.set.version=2", "" } },
        { { UP, .went_back = true },
          "",
          { "after it has served", ALONE,
            "v1.went_back_on=h1 .of_mirror= v1.set.version=2 v1.set.mirror.id=* .key=" } },
        { { UP, .went_back = true }, "", { "a mirror in sync is not given up", "", "" } },
        { { UP, .went_back = true },
          "a",
          { "nor one of a faulty holder", ALONE, "v1.of_holder.error=a" } },
        { { UP, .generation = 3 },
          "",
          { "old data is all there is", "v1.of_holder.went_back v1.set.mirror.key=",
            "v1.went_back_on=h1 v1.of_holder.went_back= .generation=3" } },
        { { UP, .is_behind = true, .wish = WISH_RESIGN },
          "",
          { "it lacks writes that the mirror has", ALONE "h3",
            "v1.resigns v1.of_holder.is_behind v1.set.is_in_sync .version=2" } },
        { { UP, .is_behind = true, .wish = WISH_RESIGN },
          "",
          { "or had", ALONE "h3 v1.of_mirror.went_back", "v1.resigns v1.of_holder.is_behind" } },
        { { UP, .wish = WISH_DROP },
          "",
          { "such a mirror is dropped", "h3 v1.of_mirror.went_back",
            "v1.set.is_in_sync= .version=2" } },
        { { UP },
          "",
          { "its room and size", "v1.of_holder.room=0 .size=0 v1.mirror.size=0",
            "v1.of_holder.room=" SIZE " .size=" SIZE } },
        { { UP }, "", { "its points are gone", "v1.oldest=-1h", "v1.oldest=" } },
        { { UP }, "", { "old data waits for a decision", "v1.of_holder.went_back", RESET } },
        { { UP },
          "a",
          { "a busy mount fails the end", UNMOUNTS "v1.mirror.size=0",
            "v1.of_holder.error=a v1.mirror.phase=on .failure=a .size=" SIZE } },
        { { UP }, "", { "an unmount takes time", UNMOUNTS "v1.fsck_due=5", "" } },
        { { .is_serving = true },
          "a",
          { "an error after it", UNMOUNTED "v1.fsck_due=5", "v1.of_holder.error=a" } },
        { { UP, COMPARED, .points.damaged = 2 },
          "",
          { "damaged points", "v1.is_comparing", "v1.compared_at=+0s v1.damaged=2" } },
        { { UP }, "", { "a comparison runs", WARNED, "" } },
        { { UP, COMPARED }, "", { "none was asked for", "", "" } },
        { { UP, COMPARED, .mended = 3, .undecided = 2 },
          "",
          { "a weekly one ends", WARNED,
            "v1.compared_at=+0s .mended=3 .undecided=3 .went_back_on= .unmended_on=" } },
        { { UP, COMPARED, .unmended = 1 },
          "",
          { "a user's ends", WARNED "v1.is_verifying .unmended_on=",
            "v1.compared_at=+0s .verified_at=+0s .is_verifying= .undecided=0 .went_back_on= "
            ".not_flushed_on= "
            ".was_fs_repaired= .unmended_on=h2" } },

        { { UP, .has_grown = true },
          "",
          { "grown", "v1.growth=resizing .failure=a", "v1.growth=none .failure=" } },
        { { UP, .has_grown = true },
          "",
          { "by a mount", "v1.growth=remounting", "v1.growth=none" } },
        { { .is_serving = true, .has_grown = true },
          "",
          { "it ends only with that mount", "v1.growth=resizing v1.is_mounted=", "" } },
        { { UP, .has_grown = true, .cannot_grow_mounted = true },
          "",
          { "an earlier growth", "v1.growth=announced", "" } },
        { { UP }, "", { "it grows", "v1.growth=resizing", "" } },
        { { UP, .cannot_grow_mounted = true },
          "",
          { "not while mounted", "v1.growth=resizing", "v1.growth=remounting" } },
        { { .is_serving = true, .cannot_grow_mounted = true },
          "",
          { "one remount is enough", "v1.growth=resizing v1.is_mounted=", "" } },
        { { UP, .used_percent = 52 },
          "",
          { "a little fuller", "v1.used_percent=50 .refused_size=1", "" } },
        { { UP, .used_percent = 53 },
          "",
          { "fuller", "v1.used_percent=50 .refused_size=1",
            "v1.used_percent=53 .refused_size=0" } },
        { { UP, .used_percent = 47 },
          "",
          { "emptier", "v1.used_percent=50 .refused_size=1", "v1.used_percent=47" } },
        { { UP, .used_percent = 53 },
          "",
          { "with an old mirror",
            "v1.refused_size=1 v1.of_mirror.has_checksums=", "v1.used_percent=53" } },

        { { UP, .fsck = { 5, FSCK_REPAIRED } },
          "",
          { "its own check", "", "v1.was_fs_repaired v1.fsck.number=5 .outcome=repaired" } },
        { { UP, .fsck = { 5, FSCK_REPAIRED } },
          "",
          { "is noted once", "v1.fsck.number=5 .outcome=repaired", "" } },
        { { UP, .fsck = { 5, FSCK_CLEAN } },
          "",
          { "a clean one", "", "v1.fsck.number=5 .outcome=clean" } },
        { { UP, .fsck = { 5, FSCK_FAILED } }, "", { "a failed one", "", "" } },
        { { UP, .fsck = { 5, FSCK_FAILED } },
          "",
          { "a user's", "v1.fsck_due=5 .was_fs_repaired",
            "v1.fsck_due=0 .was_fs_repaired= v1.fsck.number=5 .outcome=failed" } },
        { { UP }, "", { "no check", "v1.fsck.number=5 .outcome=clean", "" } },
        { { UP, .fsck = { 4, FSCK_CLEAN } }, "", { "one before a refusal", REFUSED_CHECK, "" } },
        { { UP, .fsck = { 6, FSCK_CLEAN } },
          "",
          { "one after it", REFUSED_CHECK, "v1.fsck.number=6 .outcome=clean" } },
        { { UP, .fsck = { 4, FSCK_CLEAN } },
          "",
          { "the refusal is forgotten",
            REFUSED_CHECK "v1.mirror.failure=", "v1.fsck.number=4 .outcome=clean" } },
        { { UP, .fsck = { 4, FSCK_CLEAN } },
          "",
          { "another failure", REFUSED_CHECK ".outcome=clean", "v1.fsck.number=4" } },

        { { UP },
          "a",
          { "a busy mount fails a check", UNMOUNTS "v1.fsck_due=5",
            REFUSED_CHECK "v1.of_holder.error=a v1.mirror.phase=on .fsck_due=0" } },
        { { UP },
          "a",
          { "and a remount", UNMOUNTS "v1.growth=remounting",
            "v1.of_holder.error=a v1.mirror.phase=on .failure=a" } },
        { { UP }, "a", { "but no shutdown", UNMOUNTS, "v1.of_holder.error=a" } },
        { { UP },
          "a",
          { "nor a check that waits for tasks", "v1.fsck_due=5", "v1.of_holder.error=a" } },
        { { UP },
          "a",
          { "no room to grow", ROOM,
            "v1.of_holder.error=a .room=" SIZE " v1.of_mirror.room=" SIZE " v1.mirror.size=" SIZE
            " .refused_size=" LARGER " .failure=a" } },
    };

    check_reports("x1", rows, ARRAY_LEN(rows));
}

TEST(test_what_the_managers_keep_of_the_mirror_s_report)
{
#define DROPPED " v1.set.is_in_sync= .version=2 "
    static const struct row rows[] = {
        { { .is_serving = false },
          "",
          { "it is fit again", "v1.mirror.obstacle=a .is_hindered .is_misplaced .images.0=a",
            "v1.mirror.obstacle= .is_hindered= .is_misplaced= .images=" } },
        { { .points.has_undo_point = true },
          "",
          { "it has the undo point", "", "v1.mirror_has_undo_point" } },
        { { .is_serving = false },
          "",
          { "it fetches the images of the tasks", IN_USE "v1.services.0=s1",
            "v1.mirror.images.0=web" } },
        { { .is_serving = false }, "", { "it is behind", ALONE, "" } },
        { { .is_behind = true },
          "",
          { "no drop in doubt", "v1.of_holder.is_in_doubt", "v1.of_mirror.is_behind" } },
        { { .has_refused_holder = true },
          "",
          { "it refuses a faulty holder", ALONE "v1.of_holder.error=a", "" } },
        { { .set.version = 1 }, "", { "it has seen no set", "", "v1.of_mirror.is_whole=" } },
        { { .is_partial = true }, "", { "it catches up", "", "v1.of_mirror.is_whole=" } },
        { { .was_not_flushed = true }, "", { "a hard shutdown", "", "v1.not_flushed_on=h2" } },
        { { .is_behind = true }, "", { "it has left", "", DROPPED "v1.of_mirror.is_behind" } },
        { { .went_back = true },
          "",
          { "it has gone back", "", DROPPED "v1.of_mirror.went_back v1.went_back_on=h2" } },
        { { .has_refused_holder = true, .set.version = 1 },
          "",
          { "it has refused under an earlier set", ALONE "v1.set.version=2", "" } },
        { { .has_refused_holder = true },
          "",
          { "it refuses a holder that has waited for it", "", "" } },
        { { .has_refused_holder = true },
          "",
          { "or that has not served", ALONE "v1.is_mounted=", "" } },
        { { .has_refused_holder = true },
          "",
          { "both have writes of their own", ALONE,
            "v1.went_back_on=h1 .of_mirror= v1.set.version=2 v1.set.mirror.id=* .key=" } },
        { { .is_serving = false },
          "a",
          { "its error fails no check", UNMOUNTS "v1.fsck_due=5", "v1.of_mirror.error=a" } },
    };

    check_reports("x2", rows, ARRAY_LEN(rows));
}

static void try_failover(struct plan *p)
{
    const struct volume *v = volume(p);

    say_whether(v != NULL && mirror_rehearse_failover(p, v, &(struct errmsg){ "" }) == 0);
}

TEST(test_an_old_fault_of_the_only_worker_causes_no_failover_after_a_start)
{
    static const struct sketch_case cases[] = {
        { "it has reported", "", "yes" },
        { "it may have taken over since", "h1.status.message=unconfirmed", "no" },
    };

    check_answers(MIRRORED "h2.spec.role=manager v1.resigns", cases, try_failover);
}

#define LOST      " h1.state=down "
#define SHUT_DOWN " h1.is_departing v1.is_mounted= "

TEST(test_a_failover_needs_the_whole_group_and_waits_after_a_common_outage)
{
    static const struct sketch_case cases[] = {
        { "the holder is lost", LOST, "yes" },
        { "so is the mirror", LOST "h2.state=down", "no" },
        { "which has just returned", LOST "h2.since=+0s", "no" },
        { "ten seconds ago", LOST "h2.since=-10s", "yes" },
        { "by a clock that was ahead", LOST "h2.since=+1s", "yes" },
        { "not after the holder was lost", LOST "h2.since=+0s h1.since=+0s", "yes" },
        { "the holder has shut down", LOST SHUT_DOWN "h2.since=+0s", "yes" },
        { "a rewind writes", LOST "v1.rewind.step=writing", "no" },
        { "two volumes", LOST GROUPED, "yes" },
        { "one is plain", LOST GROUPED "v2.mirror=", "no" },
        { "or mirrored elsewhere", LOST GROUPED "v2.set.mirror.node_id=h3", "no" },
        { "or still mounted", SHUT_DOWN GROUPED "v1.is_mounted", "no" },
    };

    check_answers(MIRRORED "h2.since=-2h h3.since=-2h", cases, try_failover);
}

static void tell_failover(struct plan *p)
{
    const struct volume *v = volume(p);
    const struct volume_mirror *m;

    if (v == NULL || mirror_rehearse_failover(p, v, &(struct errmsg){ "" }) < 0 || p->err != 0)
        return;
    m = v->mirror;
    assert_int_equal(v->state, VOLUME_BOUND);
    assert_int_equal(m->of_holder.generation, 2);
    assert_int_equal(m->of_mirror.generation, 1);
    assert_int_equal(m->remaining + m->relayed_nodes.count, 0);
    assert_false(m->points.rewind.is_done || m->points.rewind.leaves_holder ||
                 m->points.rewind.mirror_has_undo_point);
    assert_true(m->is_mounted);
    say("%s%s%s", enum_text(&mirror_phase_names, (int)m->phase),
        str_is_empty(m->missing) ? "" : ", may lack writes",
        m->follows_failed_mount ? ", second try" : "");
}

TEST(test_a_new_holder_starts_afresh_and_knows_whether_writes_are_missing)
{
    static const struct sketch_case cases[] = {
        { "a shutdown", SHUT_DOWN UNMOUNTS, "on" },
        { "that did not unmount", SHUT_DOWN LOST "v1.is_mounted", "on, may lack writes" },
        { "with a failing disk", SHUT_DOWN "v1.resigns", "on, may lack writes" },
        { "a crash", LOST "v1.is_mounted= v1.state=missing", "on, may lack writes" },
        { "a rewind stops the tasks", SHUT_DOWN "v1.rewind.step=stopping", "on" },
        { "and has done so", SHUT_DOWN "v1.rewind.step=marking", "unmounting" },
        { "a failed mount", SHUT_DOWN GROUPED "v1.of_holder.cannot_mount", "on, second try" },
    };

    check_answers(
        MIRRORED
        "h2.since=-2h h3 v1.of_holder.generation=1 v1.of_mirror.generation=2 v1.remaining=1 "
        "v1.relayed_nodes.0=h3 v1.rewind.is_done .leaves_holder .mirror_has_undo_point",
        cases, tell_failover);
}

static void tell_obstacle(struct plan *p)
{
    report(p);
    say("%.24s", str_or_empty(object_volume(sketch_get(p, "v1"))->mirror->obstacle));
}

TEST(test_a_holder_that_the_quorum_needs_is_an_obstacle)
{
#define MANAGERS " h2.spec.role=manager h3.spec.role=manager "
    static const struct sketch_case cases[] = {
        { "the only manager", "", "the managers have no quo" },
        { "one of three", MANAGERS, "" },
        { "another is down", MANAGERS "h3.state=down", "while another manager is" },
        { "it links the others", MANAGERS "h3.relayed.0=h2", "the other managers reach" },
    };
    static const struct row quiet = { .error = "" };

    reporter = "x2";
    row = &quiet;
    check_answers(MIRRORED "h1.spec.role=manager", cases, tell_obstacle);
}

static void force_failover(struct plan *p)
{
    struct errmsg why = { "" };
    struct id id;

    say_whether(mirror_force_failover(p, object_volume(sketch_get(p, "v1")), &id, &why) == 0);
}

TEST(test_no_failover_is_forced_past_new_data_or_without_the_group)
{
    static const struct sketch_case cases[] = {
        { "a restore elsewhere fetches", RESTORED ".node_id=h3", "yes" },
        { "and installs", RESTORED ".node_id=h3 .step=installing", "no" },
        { "an adoption", MOVE "v1.move.source=a", "no" },
        { "a rewind writes", "v1.rewind.step=writing", "no" },
        { "another volume is mirrored elsewhere", GROUPED "v2.set.mirror.node_id=h3", "no" },
    };

    check_answers(MIRRORED LOST "h3", cases, force_failover);
}

static const struct ending {
    struct copy_report report;
    const char *error;
    struct sketch_case c;
} * ending;

static void tell_ending(struct plan *p)
{
    struct copy_report r = ending->report;
    const struct volume *v = volume(p);

    r.has_ended = true;
    r.command.copy_id = sketch_id("x1");
    r.command.mirror = &(struct mirror_command){ .precopies = true };
    if (v == NULL || !mirror_reported(p, v, &r, ending->error) || v->mirror == NULL)
        return;
    say("%u MiB%s%s%s: %s", volume_is_mirrored(v) ? (unsigned)(v->mirror->size / MIB) : 0,
        v->made_at == 0 ? ", new" : "",
        v->mirror->set.needs_both && v->mirror->syncs_writes ? ", strict" : "",
        str_is_empty(v->mirror->of_holder.error) ? "" : ", faulty",
        str_or_empty(v->mirror->failure));
}

TEST(test_a_conversion_that_ends_leaves_what_the_user_wants)
{
#define EXTRACTION                     \
    {                                  \
        .command.action = COPY_INSTALL \
    }
#define AUTOMATIC UNMADE IN_USE "v1.services.0=s1 s1.spec.labels[" LABEL_SURVIVE "]=true"
    static const struct ending rows[] = {
        { EXTRACTION, "a", { "it has failed", "v1.mirror.size=0", "64 MiB, faulty: a" } },
        { EXTRACTION, "a", { "it was cancelled", "", "64 MiB: it was cancelled" } },
        { EXTRACTION,
          "",
          { "too late", "v1.needs_both v1.mirror.syncs_writes",
            "64 MiB, new, strict: it was cancelled" } },
        { { .needed_size = 128 * MIB }, "a", { "the files do not fit", AUTOMATIC, "256 MiB: " } },
        { { .needed_size = 128 * MIB }, "a", { "into a fixed size", UNMADE, "0 MiB: a" } },
        { { .needed_size = MIRROR_SIZE_MAX + 1 }, "a", { "or into any", AUTOMATIC, "0 MiB: a" } },
        { { .needed_size = 64 * MIB }, "a", { "another failure", AUTOMATIC, "0 MiB: a" } },
    };
    size_t failures = 0;

    for (ending = rows; ending < rows + ARRAY_LEN(rows); ending++)
        failures += !sketch_passes(MIRRORED, &ending->c, NULL, tell_ending);
    assert_int_equal(failures, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_what_the_managers_keep_of_the_holder_s_report),
        cmocka_unit_test(test_what_the_managers_keep_of_the_mirror_s_report),
        cmocka_unit_test(test_an_old_fault_of_the_only_worker_causes_no_failover_after_a_start),
        cmocka_unit_test(test_a_failover_needs_the_whole_group_and_waits_after_a_common_outage),
        cmocka_unit_test(test_a_new_holder_starts_afresh_and_knows_whether_writes_are_missing),
        cmocka_unit_test(test_a_holder_that_the_quorum_needs_is_an_obstacle),
        cmocka_unit_test(test_no_failover_is_forced_past_new_data_or_without_the_group),
        cmocka_unit_test(test_a_conversion_that_ends_leaves_what_the_user_wants),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
