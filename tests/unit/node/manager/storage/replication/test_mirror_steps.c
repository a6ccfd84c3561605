/* Single steps of the managers for a mirrored volume: requests, phases, rewinds, and the place of the mirror. */
#include "node/manager/storage/protection/protection.h"
#include "node/manager/storage/replication/mirror.h"
#include "node/manager/storage/rewind/pins.h"
#include "tests/unit/node/manager/support_mirror_sketch.h"

/* --- Phases */

#define DUE_BESIDE "v2=v1 v2.name=v2 v1.compared_at=-168h "

static void reconcile(struct plan *p)
{
    mirror_reconcile(p, (struct id[]){ sketch_id("v1") });
}

TEST(test_a_pass_takes_the_next_step_and_no_other)
{
    static const struct sketch_case cases[] = {
        { "at rest", "", "" },
        { "a comparison is due after a week", "v1.compared_at=-168h", "v1.is_comparing" },
        { "not before", "v1.compared_at=-167h59m59s .is_comparing", "v1.is_comparing=" },
        { "a user asks for one", "v1.is_verifying", "v1.is_comparing" },
        { "it waits for another on its nodes", DUE_BESIDE "v2.is_comparing", "" },
        { "or on one of them", DUE_BESIDE "v2.is_comparing h3 v2.set.holder.node_id=h3", "" },
        { "not on other nodes",
          DUE_BESIDE "v2.is_comparing h3 h4 v2.set.holder.node_id=h3 v2.set.mirror.node_id=h4",
          "v1.is_comparing" },
        { "nor for one that cannot advance",
          DUE_BESIDE "v2.is_comparing v2.of_holder.is_connected=", "v1.is_comparing" },
        { "it waits for a mirror that is being filled", DUE_BESIDE "v2.set.is_in_sync=", "" },
        { "not for a volume at rest", DUE_BESIDE, "v1.is_comparing" },
        { "one that has begun goes on", DUE_BESIDE "v2.is_comparing v1.is_comparing", "" },
        { "a user's does not wait", DUE_BESIDE "v2.is_comparing v1.is_verifying",
          "v1.is_comparing" },
        { "the holder is alone from now", "v1.set.is_in_sync=", "v1.alone_since=+0s" },
        { "and stays so", ALONE, "" },
        { "until the mirror is back", "v1.alone_since=-1m", "v1.alone_since=" },
        { "the mirror's addresses", "h2.link_addrs.0=a v1.addresses.0=b .1=c",
          "v1.addresses= v1.addresses.0=a" },

        { "growth needs the holder's room", "v1.mirror.size=" LARGER " v1.of_mirror.room=" LARGER,
          "" },
        { "and the mirror's", HOLDER_ROOM, "" },
        { "also of one that catches up", HOLDER_ROOM ALONE, "" },
        { "growth is announced", ROOM, GROWN "v1.growth=announced" },
        { "the file system waits for the mirror", ROOM GROWN "v1.growth=announced", "" },
        { "which knows the size", ROOM GROWN "v1.growth=announced v1.of_mirror.size=" LARGER,
          "v1.growth=resizing" },
        { "or is not connected", ROOM "v1.of_holder.is_connected=", GROWN "v1.growth=resizing" },
        { "an old process must unmount", ROOM "v1.of_holder.has_checksums=", UNMOUNTS },
        { "and grows in a new epoch", ROOM UNMOUNTED "v1.of_holder.has_checksums=",
          GROWN "v1.set.epoch=2 .is_in_sync= v1.mirror.phase=on .alone_since=+0s" },
        { "a remount", "v1.growth=remounting", UNMOUNTS },
        { "that has failed is not repeated", "v1.growth=remounting .failure=no", "" },
        { "the next mount grows", UNMOUNTED "v1.growth=remounting", "v1.growth=resizing" },

        { "a check unmounts", "v1.fsck_due=1", UNMOUNTS },
        { "after the tasks", IN_USE "v1.fsck_due=1", "v1.mirror.phase=stopping" },
        { "not in doubt", IN_DOUBT "v1.fsck_due=1", "" },
        { "nor during a restore", RESTORED "v1.fsck_due=1", "" },
        { "a shutdown unmounts", "h1.is_departing", UNMOUNTS },
        { "and nothing follows", "h1.is_departing" UNMOUNTED, "" },
        { "the reason has gone", UNMOUNTS, "v1.mirror.phase=on" },
        { "the end waits for the unmount", UNMOUNTS "v1.mirror.size=0", "" },
        { "the end waits for a pin", "v1.mirror.size=0 v1.points.pins.0.time=-1m", "" },
        { "also on a node that shuts down",
          UNMOUNTED "h1.is_departing v1.mirror.size=0 v1.points.pins.0.time=-1m", "" },
        { "and then extracts", UNMOUNTED "v1.mirror.size=0",
          "v1.mirror.phase=extracting .alone_since=+0s v1.set.epoch=2 .version=2 .is_in_sync=" },
        { "the holder ends a precopy", UNMADE "v1.is_precopying", "" },
        { "a first image is filled, also in doubt", UNMADE IN_DOUBT "v1.mirror.phase=stopping",
          "v1.mirror.phase=filling" },

        { "the former mirror stays", ALONE "v1.mirror.former.id=x5 .node_id=h3 h3", "" },
        { "unless the holder is lost", ALONE "v1.mirror.former.id=x5 .node_id=h3 h3 h1.state=down",
          "v1.mirror.former=" },
#define TRIED " v1.relayed_nodes.0=h3 "
        { "a direct way ends the search for one", TRIED, "v1.relayed_nodes=" },
        { "once it is in sync", TRIED ALONE, "" },
        { "and connected", TRIED "v1.of_holder.is_connected=", "" },
        { "no node for a mirror", ALONE UNFIT "-h2",
          "v1.of_mirror.error='no node can take its mirror: the cluster has no other node'" },
        { "the holder's addresses", "h1.link_addrs.0=a", "v1.holder_addresses.0=a" },
        { "a mirror that is down holds up growth while it is in sync",
          HOLDER_ROOM UNFIT "h2.state=down", "v1.of_mirror.error='node h2 is down or stopping'" },
        { "one that is not made does not",
          HOLDER_ROOM "v1.set.mirror.key=", GROWN "v1.growth=announced" },
        { "nobody waits for the report of a removed node", IN_DOUBT ALONE UNFIT "-h2",
          "v1.of_mirror.is_in_doubt=" },
        { "only the holder ends the filling",
          UNMADE "v1.mirror.phase=filling h1.lacks_rsync" IN_USE, "" },
        { "a check needs no rsync", IN_USE "v1.fsck_due=1 .phase=stopping h1.lacks_rsync", "" },
#define INSTALLS RESTORED "v1.job.step=stopping "
#define REPLACED PLAIN "v1.mirror.phase=off .failure='its data was abandoned or replaced' "
        { "a restore writes into the image", INSTALLS, "" },
        { "which may grow for it", INSTALLS "v1.growth=remounting", UNMOUNTS },
        { "but not yet", RESTORED "v1.growth=remounting", "" },
        { "one elsewhere may be cancelled", INSTALLS ".node_id=h2", "" },
        { "but ends a conversion", INSTALLS ".node_id=h2 v1.mirror.size=0", REPLACED },
        { "one replaces a missing image",
          INSTALLS "v1.state=missing .made_at=", REPLACED "v1.made_at=1" },
        { "only after the fetch", RESTORED "v1.state=missing", "" },
        { "a failover to a standby copy", MOVE "v1.move.is_failover", REPLACED },
        { "another holder ends the mirror", "v1.node_id=h2 .made_at=",
          PLAIN "v1.mirror.phase=off .failure='its data was abandoned or replaced'" },
    };

    check_effects(MIRRORED, cases, reconcile);
}

/* --- Requests */

static struct mirror_request request;

static void ask(struct plan *p)
{
    const struct node *on = request.node == NULL ? NULL : object_node(sketch_get(p, request.node));
    struct errmsg why = { "" };

    if (mirror_request(p, object_volume(sketch_get(p, "v1")), on, &request, &why) < 0)
        say("%.24s", str_or(why.text, "no reason"));
}

#define REFUSES(change, text, ...)                                        \
    {                                                                     \
        { __VA_ARGS__ }, { #__VA_ARGS__ " " change, change, text }, false \
    }
#define DOES(change, effect, ...)                                          \
    {                                                                      \
        { __VA_ARGS__ }, { #__VA_ARGS__ " " change, change, effect }, true \
    }
#define BLOCKED        ALONE "v1.needs_both"
#define MOVED          "the volume is being move"
#define BEING_RESTORED "the volume is being rest"
#define ENDING         "the volume is being conv"
#define DOUBTED        "the cluster was restored"

/* The holder's process is too old for a spare, so a mirror is replaced at once. test_spare.c has the other way. */
#define WITHOUT_SPARES " v1.of_holder.refuses_spare "

TEST(test_a_request_is_refused_with_its_reason_or_has_its_effect)
{
    static char h1[] = "h1", h2[] = "h2", h3[] = "h3";
    static const struct {
        struct mirror_request request;
        struct sketch_case c;
        bool is_taken;
    } rows[] = {
        DOES("", "", .size = 64 * MIB - MIRROR_EXTENT_LEN + 1),
        REFUSES("", "it cannot shrink; use --", .size = 64 * MIB - MIRROR_EXTENT_LEN),
        REFUSES("v1.reserved=50331648 .is_limited", "it cannot shrink; use --", .size = 40 * MIB),
        DOES("v1.reserved=50331648 .is_limited", "", .size = 48 * MIB),
        DOES("v1.reserved=50331648", "v1.reserved=41943040", .size = 40 * MIB),
        REFUSES("", "the size must be between", .size = MIRROR_SIZE_MIN - 1),
        REFUSES("", "the size must be between", .size = MIRROR_SIZE_MAX + 1),
        DOES("", "v1.mirror.size=8796093022208", .size = MIRROR_SIZE_MAX),
        REFUSES(PLAIN "v1.size=33554432", "give --size, with room t", .size = MIRROR_SIZE_MIN),
        REFUSES("v1.state=missing", "this request needs the v", .min_copies = 1),
        REFUSES(MOVE, MOVED, .min_copies = 1),
        REFUSES(RESTORED, BEING_RESTORED, .min_copies = 1),
        REFUSES("v1.mirror.size=0", ENDING, .min_copies = 1),
        REFUSES(IN_DOUBT, DOUBTED, .min_copies = 1),
        DOES("", "", .min_copies = 1),
        DOES("", "v1.set.needs_both .version=2", .min_copies = 2),
        DOES("v1.needs_both", "v1.set.needs_both= .version=2", .min_copies = 1),
        DOES("v1.needs_both", "v1.mirror.syncs_writes", .writes = WRITES_SYNC),
        DOES("v1.mirror.syncs_writes", "v1.mirror.syncs_writes=", .writes = WRITES_ASYNC),
        DOES("v1.mirror.syncs_writes", "", .min_copies = 1),
#define SYNCED IN_USE "v1.services.0=s1 s1.mounts.0.labels[" LABEL_VOLUME_MIRROR_WRITES "]=sync"
        DOES(SYNCED, "v1.mirror.syncs_writes", .writes = WRITES_SYNC),
        DOES(SYNCED, "", .min_copies = 1),
        DOES("h1.lacks_rsync", "", .min_copies = 1),
        DOES(INSTALLS, "v1.mirror.size=" LARGER, .size = 128 * MIB),
        REFUSES(INSTALLS, BEING_RESTORED, .size = 0),
        REFUSES(INSTALLS, BEING_RESTORED, .size = 128 * MIB, .node = h2),
        REFUSES(INSTALLS, BEING_RESTORED, .size = 128 * MIB, .min_copies = 1),
        REFUSES(INSTALLS, BEING_RESTORED, .size = 128 * MIB, .writes = WRITES_SYNC),
        REFUSES("h3 v1.of_holder.error=a" ALONE, "its holder has a fault, ", .node = h3),
        REFUSES("", "h1 holds it; choose anot", .node = h1),
        DOES("", "", .node = h2),
        REFUSES("h3 v1.of_holder.error=a", "its holder has a fault, ", .node = h3),
        REFUSES("h3 v1.of_holder.error=a .is_behind", "its holder has a fault, ", .node = h3),
        REFUSES("h3 v1.of_holder.error=a .went_back", "its holder has a fault, ", .node = h3),

#define NEW_MIRROR \
    " v1.set.mirror.id=* .node_id=h3 .key= v1.set.version=2 .is_in_sync= v1.of_mirror= "
#define OLD_HOLDER(how) "h3 v1.of_holder.error=a .generation=7 ." how " "
#define ACCEPTED \
    NEW_MIRROR "v1.of_holder.error= .generation=0 .went_back= .is_behind= v1.chosen_in=2"
        DOES("h3 v1.mirror.obstacle=a .is_hindered .remaining=1" UNFIT WITHOUT_SPARES,
             NEW_MIRROR "v1.mirror.former.id=x2 .node_id=h2 .key=2 v1.mirror.obstacle= "
                        ".is_hindered= .remaining=0 .unfit_since=",
             .node = h3),
        DOES(OLD_HOLDER("is_behind") "h2.state=down", ACCEPTED, .node = h3),
        DOES(OLD_HOLDER("is_behind") "-h2 v1.is_relayed v1.points.keep=1h",
             ACCEPTED " v1.is_relayed= .mirror_lacks_past", .node = h3),
        DOES(OLD_HOLDER("is_behind") "-h2", ACCEPTED, .node = h3),
        DOES(OLD_HOLDER("is_behind") "v1.is_misplaced", ACCEPTED, .node = h3),
        DOES(OLD_HOLDER("is_behind") "v1.of_mirror.went_back", ACCEPTED, .node = h3),
        DOES(OLD_HOLDER("went_back") ALONE, ACCEPTED, .node = h3),
        DOES(OLD_HOLDER("went_back") "h2.state=down", ACCEPTED, .node = h3),
        DOES(OLD_HOLDER("went_back") "-h2", ACCEPTED, .node = h3),
        DOES(OLD_HOLDER("went_back") "v1.is_misplaced", ACCEPTED, .node = h3),

        DOES("v1.failure=a v1.needs_both", "v1.mirror.size=0 .failure=", .is_off = true),
        DOES(ALONE, "v1.mirror.size=0", .is_off = true),
        REFUSES(IN_DOUBT, DOUBTED, .is_off = true),
        DOES(MOVE, "v1.mirror.size=0", .is_off = true), /* it is queued */
#define USED     IN_USE "v1.services.0=s1 "
#define LABELLED " .labels[" LABEL_VOLUME_MIRROR "]=64M "
        REFUSES(USED MOUNTS(s1, 0, v1) LABELLED, "service s1 asks for the ", .is_off = true),
        DOES(USED MOUNTS(s1, 1, v2) LABELLED, "v1.mirror.size=0", .is_off = true),
        REFUSES(BLOCKED, "its writes are blocked u", .is_off = true),

        DOES("v1.failure=a v1.needs_both v1.fsck.number=9000000000000000000",
             "v1.fsck_due=9000000000000000001 .is_fsck_forced .failure=", .runs_fsck = true,
             .is_forced = true),
        REFUSES("", "Force needs Fsck", .is_forced = true),
        REFUSES("", "a request with Fsck cann", .runs_fsck = true, .verifies = true),
        REFUSES("", "a request with Fsck cann", .runs_fsck = true, .is_off = true),
        REFUSES(UNMADE, "it is not mirrored, so i", .runs_fsck = true),
        REFUSES(PLAIN, "it is not mirrored, so i", .runs_fsck = true),
        REFUSES(MOVE, MOVED, .runs_fsck = true),
        REFUSES(BLOCKED, "its writes are blocked u", .runs_fsck = true),

        DOES("", "v1.is_verifying .is_comparing .compared_at=-59m59.999999999s", .verifies = true),
        DOES("v1.is_verifying", "", .verifies = true),
#define VERIFIES "v1.is_verifying .is_comparing .compared_at=-59m59.999999999s "
        DOES("v1.failure=a", VERIFIES, .verifies = true),
        DOES("v1.failure='it was cancelled'", VERIFIES ".failure=", .verifies = true),
        REFUSES("", "a request with Verify ca", .verifies = true, .node = h2),
        REFUSES("", "a request with Verify ca", .verifies = true, .size = 1),
        REFUSES("", "a request with Verify ca", .verifies = true, .min_copies = 1),
        REFUSES("", "a request with Verify ca", .verifies = true, .writes = WRITES_SYNC),
        REFUSES(PLAIN, "it is not mirrored, so i", .verifies = true),
        REFUSES(ALONE, "its mirror is not in syn", .verifies = true),
        REFUSES("v1.of_holder.has_checksums=", "its holder has not repor", .verifies = true),
        REFUSES("v1.of_mirror.has_checksums=", "its mirror has not repor", .verifies = true),

        DOES("v1.aside.keep=1h .budget=1", "v1.aside=", .frees_points = true),
        DOES("v1.aside.keep=1h v1.points.pins.0.time=-1m", "v1.aside.until=+0s",
             .frees_points = true),
        REFUSES("", "only points that are set", .frees_points = true),
        REFUSES("", "FreePoints cannot be com", .frees_points = true, .is_off = true),
        REFUSES("", "FreePoints cannot be com", .frees_points = true, .verifies = true),
        REFUSES("", "FreePoints cannot be com", .frees_points = true, .runs_fsck = true),
        REFUSES("", "FreePoints cannot be com", .frees_points = true, .is_forced = true),
        REFUSES(PLAIN, "the volume is not mirror", .frees_points = true),
        REFUSES("v1.rewind.step=checking", "the volume is being rewo", .frees_points = true),
    };
    size_t failures = 0;

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        request = rows[i].request;
        failures += !sketch_passes(MIRRORED, &rows[i].c, rows[i].is_taken ? ask : NULL, ask);
    }
    assert_int_equal(failures, 0);
}

static void tell_write_mode(struct plan *p)
{
    say("%s", enum_text(&write_mode_names,
                        (int)protection_write_mode(p, object_volume(sketch_get(p, "v1")))));
}

TEST(test_the_write_mode_is_the_strictest_of_the_volume_s_own_mounts)
{
#define WRITES(mode) " .labels[" LABEL_VOLUME_MIRROR_WRITES "]=" mode " "
    static const struct sketch_case cases[] = {
        { "no label", MOUNTS(s1, 0, v1), "" },
        { "its own", MOUNTS(s1, 0, v2) MOUNTS(s1, 1, v1) WRITES("async"), "async" },
        { "that of another volume", MOUNTS(s1, 0, v2) WRITES("sync") MOUNTS(s1, 1, v1), "" },
        { "two services", MOUNTS(s1, 0, v1) WRITES("sync") MOUNTS(s2, 0, v1) WRITES("async"),
          "sync" },
    };

    check_answers(MIRRORED "v1.services.0=s1 .1=s2", cases, tell_write_mode);
}

/* --- The place of the mirror */

static void follow_fitness(struct plan *p)
{
    struct volume *v = volume(p);

    if (v == NULL)
        return;
    mirror_follow_fitness(p, v);
    say("h%c%s%s%s", v->mirror->set.mirror.node_id.text[2],
        v->mirror->unfit_since == 0 ? "" : ", unfit",
        id_is_none(&v->mirror->former.id) ? "" : ", keeps one",
        v->leftovers.count == 0 ? "" : ", deletes one");
}

TEST(test_an_unfit_mirror_is_replaced_and_kept_if_it_may_be_whole)
{
#define FAILS " v1.of_mirror.error=a v1.unfit_since=-1h "
    static const struct sketch_case cases[] = {
        { "fit again", UNFIT, "h2" },
        { "it catches up", ALONE, "h2" },
        { "in sync without a connection", "v1.of_mirror.is_connected=", "h2" },
        { "neither", ALONE "v1.of_mirror.is_connected=", "h2, unfit" },
        { "misplaced", "v1.is_misplaced", "h2, unfit" },
        { "hindered", "v1.is_hindered", "h2, unfit" },
        { "down", "h2.state=down", "h2, unfit" },
        { "for long", FAILS, "h3, keeps one" },
        { "the holder has only just returned", FAILS "h1.since=-1s", "h2, unfit" },
        { "the holder is down", FAILS "h1.state=down", "h2, unfit" },
        { "the holder has a fault", FAILS "v1.of_holder.error=a", "h2, unfit" },
        { "in doubt", FAILS IN_DOUBT, "h2, unfit" },
        { "no other node", FAILS "-h3", "h2, unfit" },
        { "partial", FAILS ALONE "v1.of_mirror.is_whole=", "h3, deletes one" },
        { "whole, but behind", FAILS ALONE, "h3, keeps one" },
        { "not known to be partial",
          FAILS ALONE "v1.of_mirror.is_whole= .is_connected=", "h3, keeps one" },
        { "in sync, so not partial", FAILS "v1.of_mirror.is_whole=", "h3, keeps one" },
        { "never made", FAILS "v1.set.mirror.key=", "h3, deletes one" },
        { "an earlier one is kept", FAILS "v1.mirror.former.id=x5 .node_id=h4 h4.state=down",
          "h3, keeps one, deletes one" },
        { "drained", "h2.availability=drain", "h3, keeps one" },
        { "drained, before the mount", "h2.availability=drain v1.is_mounted=", "h2, unfit" },
        { "drained, and writes need both", "h2.availability=drain v1.needs_both", "h2, unfit" },
        { "which wait anyway", "h2.availability=drain" BLOCKED, "h3, keeps one" },
        { "a move takes the mirror along", MOVE "v1.move.copy.node_id=h3 .epoch=1",
          "h3, keeps one" },
        { "not one of an earlier epoch", MOVE "v1.move.copy.node_id=h3 .epoch=0", "h2" },
        { "nor a failover", MOVE "v1.move.copy.node_id=h3 .epoch=1 v1.move.is_failover", "h2" },
#define FETCHES(v) " " #v ".points.keep=1h .holder_lacks_past "
        { "nor while the holder fetches points",
          MOVE "v1.move.copy.node_id=h3 .epoch=1" FETCHES(v1), "h2" },
        { "those of another volume count too", FAILS GROUPED FETCHES(v2), "h2, unfit" },
        { "a plain volume has none", FAILS GROUPED "v2.mirror=", "h3, keeps one" },
#define NO_MIRROR ALONE "v1.set.mirror= "
        { "a first mirror", NO_MIRROR, "h2" },
        { "joins that of its group", GROUPED "v2.set.mirror.node_id=h3" NO_MIRROR, "h3" },
#define FILL(v)  " " #v "=v1 " #v ".name=" #v " " #v ".set.is_in_sync= " #v ".of_mirror.is_whole= "
#define TWO_FILL FILL(v2) FILL(v3)
        { "beside two fills", TWO_FILL FAILS, "h3, keeps one" },
        { "it waits for three", TWO_FILL FILL(v4) FAILS, "h2, unfit" },
        { "and so does a move", TWO_FILL FILL(v4) MOVE "v1.move.copy.node_id=h3 .epoch=1", "h2" },
        { "not for one that fails", TWO_FILL FILL(v4) "v4.of_mirror.error=a" FAILS,
          "h3, keeps one" },
        { "or is cut off", TWO_FILL FILL(v4) "v4.of_mirror.is_connected=" FAILS, "h3, keeps one" },
        { "nor while writes wait", TWO_FILL FILL(v4) FAILS BLOCKED, "h3, keeps one" },
#define RELAYED " v1.is_relayed .relayed_since=-1h h3.disk_room=10000000000 "
        { "relayed", RELAYED, "h3, keeps one" },
        { "beside a plain volume", RELAYED GROUPED "v2.mirror=", "h3, keeps one" },
        { "beside a faulty one", RELAYED GROUPED "v2.of_holder.error=a", "h2" },
        { "one that moves", RELAYED MOVE GROUPED "v1.move=", "h2" },
        { "or fetches points", RELAYED GROUPED FETCHES(v2), "h2" },
        { "too many were tried",
          RELAYED "v1.relayed_nodes.0=x0 .1=x1 .2=x2 .3=x3 .4=x4 .5=x5 .6=x6 .7=x7", "h2" },
        { "a move to the mirror", FAILS MOVE "v1.move.copy.epoch=1", "h2, unfit" },
    };

    check_answers(MIRRORED "h3" WITHOUT_SPARES, cases, follow_fitness);
}

static void choose_successor(struct plan *p)
{
    struct errmsg why = { "" };
    const struct node *n = mirror_choose_successor(p, object_volume(sketch_get(p, "v1")), &why);

    say("%.24s", n == NULL ? why.text : node_name(n));
}

TEST(test_a_drain_says_why_the_mirror_stays)
{
    static const struct sketch_case cases[] = {
        { "it can go", "", "h3" },
        { "to another zone", "h4 h1.spec.labels[" LABEL_ZONE "]=a h3.spec.labels[" LABEL_ZONE "]=a",
          "h4" },
        { "the holder", "h1.state=down", "its holder is down or ha" },
        { "two nodes", "-h3", "the cluster has no third" },
        { "the third is down", "h3.state=down", "no other node can take i" },
        { "the task has a plain volume too",
          IN_USE MOUNTS(
              s1, 1, v2) "t1.volumes.1.id=v2 .name=v2 .epoch=1 v1.services.0=s1 v2.services.0=s1",
          "h3" },
        { "writes need both copies", "v1.needs_both", "h3" },
        { "and would wait", "v1.needs_both" WITHOUT_SPARES, "with --min-copies 2, wri" },
    };

    check_answers(MIRRORED "h3", cases, choose_successor);
}

/* --- Rewinds */

#define KEEPS     " v1.points.keep=24h .kept_since=-48h .oldest=-24h .packs "
#define STEP(s)   " v1.rewind.id=x7 .size=1 .since=-1m .target=-1h .step=" s " "
#define ENTERS(s) " v1.rewind.since=+0s .is_done= .step=" s " "
#define WRITING   STEP("writing") ".undo_point=-2m v1.is_mirror_mixed "

static wall_ns target;

static void request_rewind(struct plan *p)
{
    struct errmsg why = { "" };

    if (rewind_request(p, object_volume(sketch_get(p, "v1")), target,
                       (struct id[]){ sketch_id("x7") }, 1, &why) < 0)
        say("%.24s", why.text);
}

TEST(test_a_rewind_begins_only_at_rest)
{
    static const struct sketch_case begins[] = {
        { "the last one is forgotten", "v1.rewind.error=a .undo_point=-2h v1.needs_both",
          "v1.rewind=" STEP("checking") ".since=+0s .target=+1m" },
        { "without a mirror", ALONE, STEP("checking") ".since=+0s .target=+1m" },
    };
    static const struct sketch_case refusals[] = {
        { "plain", PLAIN, "it keeps no points; to k" },
        { "no points", "v1.points.keep=0", "it keeps no points; to k" },
        { "the holder is down", "h1.state=down", "its holder: node h1 is d" },
        { "a move", MOVE, MOVED },
        { "a restore", RESTORED, BEING_RESTORED },
        { "the mirror ends", "v1.mirror.size=0", ENDING },
        { "in doubt", IN_DOUBT, DOUBTED },
        { "writes wait", BLOCKED, "its writes are blocked u" },
        { "another rewind", STEP("checking"), "the volume is being rewo" },
    };
    static const struct sketch_case undoes[] = {
        { "the holder's clock has dated the undo", "v1.undo_to=+1m1ns", "" },
        { "and the present", "v1.present=+1m1ns", "" },
    };
    static const struct sketch_case wrong_time[] = { { "the time", "",
                                                       "the requested time must " } };

    target = STATE_NOW + POINTS_INTERVAL_NS;
    check_effects(MIRRORED KEEPS, begins, request_rewind);
    check_answers(MIRRORED KEEPS, refusals, request_rewind);
    target++;
    check_answers(MIRRORED KEEPS, undoes, request_rewind);
    check_answers(MIRRORED KEEPS, wrong_time, request_rewind);
    target = 0;
    check_answers(MIRRORED KEEPS, wrong_time, request_rewind);
}

static void step_rewind(struct plan *p)
{
    struct volume *v = volume(p);

    if (v != NULL)
        rewind_reconcile(p, v);
}

TEST(test_a_rewind_goes_from_step_to_step)
{
    static const struct sketch_case cases[] = {
        { "it waits", STEP("checking") ".since=-9m59s", "" },
        { "not for ever", STEP("checking") ".since=-10m",
          ENTERS("none") ".error='volume v1 has not finished checking within ten minutes; see "
                         "`shoal volume status`'" },
        { "except while it writes", WRITING "v1.rewind.since=-1h" IN_DOUBT, "" },
        { "checked", STEP("checking") ".is_done", ENTERS("stopping") },
        { "still mounted", STEP("stopping") UNMOUNTS, "" },
        { "not yet told to unmount", STEP("stopping") "v1.is_mounted=", "" },
        { "the holder has not answered", STEP("stopping") UNMOUNTED, "" },
        { "stopped", STEP("stopping") ".is_done" UNMOUNTED, ENTERS("marking") },
        { "marked", STEP("marking") ".is_done .undo_point=-2m",
          ENTERS("writing") "v1.is_mirror_mixed" },
        { "written", WRITING "v1.rewind.is_done",
          ENTERS("none") "v1.undo_to=-2m .present=-2m .rewound_at=+0s v1.marks.0.time=-1m "
                         ".holder_time=-2m "
                         ".cause=rewind .state=taken .target=-1h .replaced_at=+0s" },
        { "an error before the writing", STEP("marking") ".error=a .undo_point=-2m",
          ENTERS("none") },
        { "an error in it", WRITING "v1.rewind.error=a", ENTERS("writing") ".is_returning" },
        { "the return goes on", WRITING "v1.rewind.error=a .is_returning", "" },
        { "and leaves nothing to undo", WRITING "v1.rewind.error=a .is_returning .is_done",
          ENTERS("none") ".is_returning=" },
        { "a volume has gone", STEP("checking") ".size=2",
          ENTERS(
              "none") ".error='another volume of the rewind was removed or abandoned meanwhile'" },
        { "the mirror is mixed", ALONE "v1.is_mirror_mixed", "" },
        { "until it is in sync", "v1.is_mirror_mixed", "v1.is_mirror_mixed=" },
        { "no rewind mixes nothing", ALONE, "" },
        { "it is no longer at rest", STEP("checking") BLOCKED,
          ENTERS("none") ".error='volume v1: its writes are blocked until a mirror is in sync; run "
                         "`shoal volume mirror` with --min-copies 1 first'" },
#define SECOND(v) " " #v "=v1 " #v ".name=" #v " "
        { "each volume must finish", STEP("checking") ".size=2" SECOND(v2) "v2.rewind.is_done",
          "" },
        { "only the first one steps", STEP("checking") ".size=2 .is_done" SECOND(v0), "" },
        { "other volumes do not count", SECOND(v2) "v3" STEP("checking") ".is_done",
          ENTERS("stopping") },

#define WRITTEN WRITING "v1.rewind.is_done "
#define SUCCEEDS                                                                         \
    ENTERS("none")                                                                       \
    "v1.undo_to=-2m .rewound_at=+0s v1.marks.0.time=-1m .holder_time=-2m .cause=rewind " \
    ".state=taken .target=-1h .replaced_at=+0s "
        { "a search keeps the present", WRITTEN "v1.present=-24h .rewound_at=-2h", SUCCEEDS },
        { "a new one replaces it", WRITTEN "v1.present=-3h .rewound_at=-2h1s",
          SUCCEEDS "v1.present=-2m" },
        { "also if its point is gone", WRITTEN "v1.present=-25h .rewound_at=-2h",
          SUCCEEDS "v1.present=-2m" },
        { "or it is not set", WRITTEN "v1.oldest= .rewound_at=-2h", SUCCEEDS "v1.present=-2m" },
        { "a return to it ends the search", WRITTEN "v1.present=-1h", SUCCEEDS "v1.present=" },
        { "it lasts as long as points do", "v1.present=-25h .rewound_at=-24h", "" },
        { "and no longer", "v1.present=-25h .rewound_at=-24h1s", "v1.present=" },
        { "without an undo, later states are gone",
          WRITTEN ".has_no_undo v1.present=-1h .undo_to=-5m",
          ENTERS("none") "v1.present= .undo_to=" },
        { "earlier ones stay", WRITTEN ".has_no_undo v1.present=-2h", ENTERS("none") },
        { "an error starts no return", WRITING "v1.rewind.has_no_undo .error=a", "" },
        { "but ends it before the writing", STEP("marking") ".has_no_undo .error=a",
          ENTERS("none") },

        { "a new volume packs its points", "v1.packs= .oldest=", "v1.packs" },
        { "and so does one that has points", "v1.packs=", "v1.packs" },

#define ASKED(time) " v1.confirms_marks .mark_at=" time " v1.marks.0.time=" time " "
#define MISSED      " v1.mark_at= v1.marks.0.state=missed "
        { "a mark is awaited", ASKED("+0s"), "" },
        { "not for ever", ASKED("-1h"), MISSED },
        { "nor after the clock was set back", ASKED("+1h"), MISSED },
        { "a failover is awaited", ASKED("+0s") "h1.state=down", "" },
        { "unless the mirror is behind", ASKED("+0s") ALONE "h1.state=down", MISSED },
        { "or down too", ASKED("+0s") "h1.state=down h2.state=down", MISSED },
        { "an old holder keeps its request", ASKED("-1h") "v1.confirms_marks=", "" },
    };

    check_effects(MIRRORED KEEPS, cases, step_rewind);
}

/* v1 and v2 are of one stack, and v3 is of another. */
#define USES(s, v, stack) " " #s ".spec.labels[" STACK_LABEL "]=" stack " " #v ".services.0=" #s " "
#define OF_STACKS \
    " v1.confirms_marks" SECOND(v2) SECOND(v3) USES(s1, v1, "a") USES(s2, v2, "a") USES(s3, v3, "b")
#define GETS_AT(v, time, cause) \
    " " #v ".mark_at=" time " " #v ".marks.0.time=" time " .cause=" cause " "
#define GETS(v, cause) GETS_AT(v, "+1s", cause) /* far enough ahead for the holder to hear of it */
#define ADOPTS         MOVE "v1.move.source=old v1.move.copy.phase=stopping "
#define REPLACES(v)    GETS(v, "restore") ".is_replacing "
#define HAS_POINT(v)   " " #v ".mark_at= " #v ".marks.0.state=taken "

static void ask_whether_held(struct plan *p)
{
    say("%s", marks_hold_installation(p, object_volume(sketch_get(p, "v1"))) ? "waits" : "goes");
}

TEST(test_a_replacement_is_marked_on_all_volumes_of_the_stack)
{
    static const struct sketch_case cases[] = {
        { "not while the backup is fetched", RESTORED, "" },
        { "a restore", INSTALLS, REPLACES(v1) GETS(v2, "restore") ".is_for_other" },
        { "an adoption", ADOPTS,
          REPLACES(v1) ".name=old" GETS(v2, "restore") ".is_for_other .name=old" },
        { "only once", INSTALLS REPLACES(v1), "" },
        { "volumes that are restored together share it",
          INSTALLS GETS(v1, "restore") ".is_for_other", "v1.marks.0.is_for_other= .is_replacing" },
        { "too late", RESTORED "v1.job.step=installing",
          "v1.marks.0.time=+0s .cause=restore .state=missed .is_replacing" },
        { "its end is recorded", REPLACES(v1) HAS_POINT(v1),
          "v1.marks.0.is_replacing= .replaced_at=+0s" },
        { "a rewind of one volume", STEP("marking") ".is_done .undo_point=-2m",
          ENTERS("writing") "v1.is_mirror_mixed" GETS_AT(v2, "+0s",
                                                         "rewind") ".is_for_other .target=-1h" },
    };
    static const struct sketch_case waits[] = {
        { "before the mark", "", "waits" },
        { "for its point", REPLACES(v1), "waits" },
        { "and those of the others", REPLACES(v1) HAS_POINT(v1) GETS(v2, "restore"), "waits" },
        { "all are taken", REPLACES(v1) HAS_POINT(v1) GETS(v2, "restore") HAS_POINT(v2), "goes" },
        { "it keeps no points", "v1.points.keep=0", "goes" },
    };

    check_effects(MIRRORED KEEPS OF_STACKS, cases, step_rewind);
    check_answers(MIRRORED KEEPS OF_STACKS, waits, ask_whether_held);
}

static void check_pin(struct plan *p)
{
    struct errmsg why = { "" };

    if (pin_await_check(p, "v1", (struct id[]){ sketch_id("x7") }, &why) != 0)
        say("%.45s", str_or(why.text, "confirmed"));
}

TEST(test_a_holder_that_cannot_be_asked_for_the_point_fails_the_rollback)
{
    static const struct sketch_case cases[] = {
        { "it is asked", "", "" },
        { "it has answered", "v1.pins.0.node_id=h1", "confirmed" },
    };

    check_answers(MIRRORED KEEPS "v1.pins.0.owner=x7 .time=-1h", cases, check_pin);
}

static struct holder_row {
    struct mirror_status status;
    const char *error;
    struct sketch_case c;
} const *holder_row;

static void follow_holder(struct plan *p)
{
    struct volume *v = volume(p);

    if (v != NULL)
        rewind_follow_holder(p, v, &holder_row->status, holder_row->error);
}

TEST(test_the_holder_s_report_ends_a_step)
{
#define OLDEST(at) .is_serving = true, .points.oldest = (at)
#define SERVES     OLDEST(AGO(24 * 60))
    static const struct holder_row rows[] = {
        { { .is_serving = false }, "", { "it does not serve", STEP("checking"), "" } },
        { { OLDEST(AGO(24 * 60 - 9)) }, "", { "a little later", "v1.is_short", "v1.is_short=" } },
        { { OLDEST(AGO(24 * 60 - 10)) }, "", { "ten minutes later", "", "v1.oldest=-23h50m" } },
        { { OLDEST(AGO(24 * 60 - 11)) }, "", { "too short", "", "v1.oldest=-23h49m .is_short" } },
        { { OLDEST(AGO(24 * 60 + 1)) }, "", { "earlier", "", "v1.oldest=-24h1m" } },
        { { OLDEST(AGO(60)) },
          "",
          { "not asked for earlier", "v1.kept_since=-1h", "v1.oldest=-1h" } },
        { { OLDEST(0) }, "", { "none", "", "v1.oldest= .is_short" } },
        { { OLDEST(0) }, "", { "none are wanted", "v1.points.keep=0 .kept_since=", "v1.oldest=" } },
        { { SERVES, .points.has_target = true },
          "",
          { "checked", STEP("checking"), "v1.rewind.is_done" } },
        { { SERVES, .points.has_target = true, .points.lacks_room = true,
            .points.rewind_len = 3000000 },
          "",
          { "no room", STEP("checking"),
            "v1.rewind.is_done .error='volume v1: node h1 needs 3 MB of free space to make the "
            "rewind "
            "reversible. Free some space, or rewind with --no-undo, which discards the present "
            "data and "
            "the points after the target time'" } },
        { { SERVES, .is_mounted = true },
          "a",
          { "busy", STEP("stopping") UNMOUNTS, "v1.rewind.error='volume v1: a'" } },
        { { SERVES, .is_mounted = true },
          "a",
          { "the first error stays", STEP("stopping") ".error=b" UNMOUNTS, "" } },
        { { SERVES, .is_mounted = true }, "", { "it takes time", STEP("stopping") UNMOUNTS, "" } },
        { { SERVES, .is_mounted = true }, "a", { "the tasks still stop", STEP("stopping"), "" } },
        { { SERVES }, "a", { "an error that is no obstacle", STEP("stopping") UNMOUNTS, "" } },
        { { SERVES },
          "",
          { "no undo point yet", STEP("marking") ".is_done", "v1.rewind.is_done=" } },
        { { SERVES, .points.current = AGO(2), .points.has_target = true },
          "",
          { "marked", STEP("marking"), "v1.rewind.is_done .undo_point=-2m" } },
        { { SERVES, .points.current = AGO(2), .points.has_target = true,
            .points.lacks_room = true },
          "",
          { "checked again", STEP("marking"),
            "v1.rewind.is_done .undo_point=-2m .error='volume v1: node h1 needs 0 MB of free space "
            "to "
            "make "
            "the rewind reversible. Free some space, or rewind with --no-undo, which discards the "
            "present data and the points after the target time'" } },
        { { SERVES }, "a", { "it writes", WRITING, "" } },
#define NO_UNDO " v1.rewind.has_no_undo "
        { { SERVES, .points.has_target = true, .points.lacks_room = true },
          "",
          { "no undo needs no room", STEP("checking") NO_UNDO, "v1.rewind.is_done" } },
        { { SERVES }, "", { "it writes without an undo", WRITING NO_UNDO ".error=a", "" } },
        { { SERVES, .points.outcome = REWIND_WRITTEN },
          "",
          { "which another holder could not", WRITING NO_UNDO ".error=a",
            "v1.rewind.is_done .error=" } },
        { { SERVES, .points.outcome = REWIND_WRITTEN },
          "",
          { "a return keeps its cause", WRITING "v1.rewind.error=a", "v1.rewind.is_done" } },
        { { SERVES, .points.confirms_marks = true },
          "",
          { "it confirms marks", "", "v1.confirms_marks" } },
        { { OLDEST(AGO(24 * 60 - 1)) },
          "",
          { "a marked point has gone", "v1.marks.0.time=-24h", "v1.oldest=-23h59m" } },
        { { OLDEST(AGO(24 * 60 - 1)) }, "", { "long ago", "v1.marks.0.time=-25h", "" } },
        { { SERVES, .points.outcome = REWIND_WRITTEN, .is_attached = true },
          "",
          { "attached", WRITING, "" } },
        { { SERVES, .points.outcome = REWIND_WRITTEN },
          "",
          { "written", WRITING, "v1.rewind.is_done" } },
        { { SERVES, .points.outcome = REWIND_UNREADABLE },
          "a",
          { "unreadable", WRITING, "v1.rewind.error='volume v1: a'" } },
    };
    size_t failures = 0;

    for (holder_row = rows; holder_row < rows + ARRAY_LEN(rows); holder_row++)
        failures += !sketch_passes(MIRRORED KEEPS, &holder_row->c, follow_holder, NULL);
    assert_int_equal(failures, 0);
}

/* --- Exchanges of roles */

static void tell_swap(struct plan *p)
{
    say_whether(
        mirror_can_swap_with(p, object_volume(sketch_get(p, "v1")), &sketch_get(p, "h2")->id));
}

TEST(test_a_volume_swaps_only_with_its_own_trusted_mirror)
{
    static const struct sketch_case cases[] = { { "at rest", "", "yes" },
                                                { "plain", PLAIN, "no" },
                                                { "in doubt", IN_DOUBT, "no" },
                                                { "being unmounted", UNMOUNTED, "no" },
                                                { "another node", "v1.set.mirror.node_id=h3",
                                                  "no" } };

    check_answers(MIRRORED, cases, tell_swap);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_pass_takes_the_next_step_and_no_other),
        cmocka_unit_test(test_a_request_is_refused_with_its_reason_or_has_its_effect),
        cmocka_unit_test(test_the_write_mode_is_the_strictest_of_the_volume_s_own_mounts),
        cmocka_unit_test(test_an_unfit_mirror_is_replaced_and_kept_if_it_may_be_whole),
        cmocka_unit_test(test_a_drain_says_why_the_mirror_stays),
        cmocka_unit_test(test_a_rewind_begins_only_at_rest),
        cmocka_unit_test(test_a_rewind_goes_from_step_to_step),
        cmocka_unit_test(test_the_holder_s_report_ends_a_step),
        cmocka_unit_test(test_a_volume_swaps_only_with_its_own_trusted_mirror),
        cmocka_unit_test(test_a_replacement_is_marked_on_all_volumes_of_the_stack),
        cmocka_unit_test(test_a_holder_that_cannot_be_asked_for_the_point_fails_the_rollback),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
