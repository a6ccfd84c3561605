/* What the owner reads about faults and planned work, from the state of the cluster to the text. */
#include <fnmatch.h>

#include "node/manager/history/observer.h"
#include "node/manager/operations/operations.h"
#include "node/manager/orchestrator/followed.h"
#include "tests/unit/node/manager/support_sketch.h"

#define SECOND ((int64_t)NS_PER_S)

enum { PHONE = 1, PROGRAM = 2 };

#define SETTLED(s) " " #s ".revisions.0.number=1 .cause=create .outcome=done .made_at=-1h "
#define OF_BLOG(s) " " #s ".spec.labels[" STACK_LABEL "]=blog "
#define STARTS(t, s, node, at) \
    " " #t ".service_id=" #s " .node_id=" #node " .created_at=" at " .running_since=" at " "
#define GOES_DOWN(h, at) " " #h ".status.state=down .since=" at " "
#define RETURNS(h, at)   " " #h ".status.state=ready .since=" at " "
#define ENDS(t, how, at) \
    " " #t ".desired_state=shutdown .status.state=" #how " .healthy= .timestamp=" at " "
#define WAITS(t, s, h) " " #t ".service_id=" #s " .node_id=" #h " .status.state=starting .healthy= "

/* The stack blog has a web server on h1 and h2, and a database on h2. */
static const char baseline[] =
    "z1.subnet_size=24 z1.receivers.0.name=phone .format=ntfy .url=http://a .number=1 "
    "z1.receivers.1.name=program .format=webhook .url=http://a .number=2 "
    "h1.status.since=-1h h2.status.since=-1h "
    "s1.name=web .replicas=2 s1.spec.labels[" LABEL_HTTPS_HOSTS
    "]=blog.example.com s2.name=db" OF_BLOG(s1) OF_BLOG(s2) SETTLED(s1) SETTLED(s2)
        STARTS(t1, s1, h1, "-1h") STARTS(t2, s1, h2, "-1h") ".slot=2" STARTS(t3, s2, h2, "-1h");

static struct {
    struct sketch sketch;
    struct store *store;
    struct history history;
    struct observer observer;
    struct survey survey;
    int second;
    struct buf got[PROGRAM + 1]; /* a line for each notice */
} w;

static void change(const char *words)
{
    store_free(w.store);
    w.store = sketch_store(&w.sketch, "", words);
}

static void begin(void)
{
    memset(&w, 0, sizeof(w));
    w.observer.history = &w.history;
    prng_init(&w.observer.random, 1);
    buf_init(&w.got[PHONE], MIB);
    buf_init(&w.got[PROGRAM], MIB);
    change(baseline);
}

static void end(void)
{
    buf_deinit(&w.got[PHONE]);
    buf_deinit(&w.got[PROGRAM]);
    observer_deinit(&w.observer);
    fields_deinit(&history_type, &w.history);
    fields_deinit(&survey_type, &w.survey);
    sketch_clear(&w.sketch);
    store_free(w.store);
}

static enum reachability is_reachable(UNUSED void *ctx, const struct id *manager)
{
    return node_is_down(store_node(w.store, manager)) ? REACHABILITY_UNREACHABLE
                                                      : REACHABILITY_REACHABLE;
}

static void deliver(void)
{
    for (size_t i = 0; i < w.history.notices.count; i++) {
        const struct notice *n = &w.history.notices.items[i];

        if (notice_is_owed(n, PHONE))
            buf_putf(&w.got[PHONE], "%d %s: %s%s%s\n", w.second,
                     notice_is(n, NOTICE_ENDED) ? "over" : n->severity, n->message,
                     notice_is(n, NOTICE_INCIDENT) && !str_is_empty(n->remedy) ? " / " : "",
                     notice_is(n, NOTICE_INCIDENT) ? n->remedy : "");
        if (notice_is_owed(n, PROGRAM))
            buf_putf(&w.got[PROGRAM], "%d %s %s\n", w.second, n->kind, n->code);
        history_delivered(&w.history, &n->id, PHONE);
        history_delivered(&w.history, &n->id, PROGRAM);
    }
}

/* As the daemon does, this steps only if the observer has asked for it, or at the longest pause. */
static void run_until(int second)
{
    for (int stepped = -100; w.second < second; w.second++) {
        const struct health_view view = { .reachability = is_reachable };
        struct cluster_health health = { 0 };
        struct observation seen = { w.store,
                                    sketch_id("h1"),
                                    STATE_NOW + w.second * SECOND,
                                    SKETCH_MONO + (mono_ns)(w.second * SECOND),
                                    .leads = true,
                                    .survey = &w.survey };

        if (!w.observer.is_waiting &&
            (w.second - stepped) * SECOND < (int64_t)OBSERVER_PAUSE_MAX_NS)
            continue;
        stepped = w.second;
        assert_int_equal(observer_collect(&w.observer, view, &seen, &health), 0);
        observer_step(&w.observer, &seen);
        operations_deinit(&seen.operations);
        fields_deinit(&cluster_health_type, &health);
        deliver();
    }
}

/* A new leader has the history, and nothing else. */
static void change_leader(void)
{
    observer_deinit(&w.observer);
}

/* Borrows. */
static const char *text_for(unsigned receiver)
{
    assert_int_equal(buf_append_byte(&w.got[receiver], 0), 0);
    w.got[receiver].len--;
    return (const char *)w.got[receiver].ptr;
}

static size_t count_in(const char *text, const char *part)
{
    size_t count = 0;

    for (const char *at = text; (at = strstr(at, part)) != NULL; at++)
        count++;
    return count;
}

/* In `expected`, a star stands for a part of a line. */
static bool has_got(unsigned receiver, const char *expected)
{
    const char *got = text_for(receiver);
    const bool is_equal =
        fnmatch(expected, got, 0) == 0 && count_in(got, "\n") == count_in(expected, "\n");

    if (!is_equal)
        print_error("the receiver has got:\n%s", got);
    return is_equal;
}

struct story {
    const char *why;
    struct {
        int second;
        const char *words; /* NULL: the leader changes */
    } events[6];
    const char *phone, *program; /* NULL: not judged */
};

static void check_stories(const struct story *all, size_t count)
{
    size_t failures = 0;

    for (const struct story *s = all; s < all + count; s++) {
        begin();
        for (size_t i = 0; i < ARRAY_LEN(s->events) && s->events[i].second != 0; i++) {
            run_until(s->events[i].second);
            if (s->events[i].words != NULL)
                change(s->events[i].words);
            else
                change_leader();
        }
        run_until(1500);
        if (!has_got(PHONE, s->phone) || (s->program != NULL && !has_got(PROGRAM, s->program))) {
            print_error("in the story: %s\n\n", s->why);
            failures++;
        }
        end();
    }
    assert_int_equal(failures, 0);
}

/* --- Lost nodes */

#define H2_FAILS     GOES_DOWN(h2, "+14s") "t2.desired_state=shutdown t3.desired_state=shutdown "
#define WEB_MOVES    STARTS(t4, s1, h1, "+15s") ".slot=2 "
#define DB_MOVES(at) " -t5 " STARTS(t5, s2, h1, at)
#define H2_RETURNS(at) \
    RETURNS(h2, at) ENDS(t2, failed, at) ".cause=21" ENDS(t3, failed, at) ".cause=21 "
#define NOTHING_TO_DO " / Nothing to do now. If h2 is lost for good, run `shoal node rm h2`.\n"

TEST(test_a_lost_node_is_one_incident_that_begins_with_its_effect)
{
    static const struct story stories[] = {
        { "the database moves within seconds",
          { { 14, H2_FAILS WEB_MOVES }, { 17, DB_MOVES("+17s") }, { 300, H2_RETURNS("+300s") } },
          .phone =
              "24 warning: h2 is down. Service db of blog.example.com was away for about 7 s, and "
              "works again." NOTHING_TO_DO "310 note: h2 is back after 4 min.\n",
          "24 incident node_lost\n24 began node_down\n310 incident node_lost\n310 ended "
          "node_down\n" },
        { "the leader changes before and after the message",
          { { 14, H2_FAILS WEB_MOVES }, { 17, DB_MOVES("+17s") }, { 20, NULL }, { 60, NULL } },
          .phone =
              "24 warning: h2 is down. Service db of blog.example.com was away for about 7 s, and "
              "works again." NOTHING_TO_DO },
        { "its volume fails over",
          { { 14, H2_FAILS WEB_MOVES },
            { 17, DB_MOVES("+17s") CLAIMS(
                      t3, v1) "v1.last_move.id=x1 .node_id=h1 .ended_at=+15s .is_failover" } },
          .phone =
              "24 warning: h2 is down. Service db of blog.example.com was away for about 7 s, and "
              "works again. "
              "Volume v1 has failed over to h1." NOTHING_TO_DO },
        { "the database needs two minutes to start",
          { { 14, H2_FAILS WEB_MOVES WAITS(t5, s2, h1) }, { 138, DB_MOVES("+138s") } },
          .phone = "35 error: h2 is down. Service db of blog.example.com is away. / Bring h2 back, "
                   "or see `shoal service why db`. It says: service db: *\n"
                   "143 warning: h2 is down. Service db of blog.example.com was away for about 2 "
                   "min, and works again. / Nothing to do now. *\n" },
        { "the database waits for its node",
          { { 14, H2_FAILS WEB_MOVES WAITS(t5, s2, h2) },
            { 900, H2_RETURNS("+900s") },
            { 903, " -t5 " STARTS(t5, s2, h2, "+903s") } },
          .phone = "35 error: h2 is down. Service db of blog.example.com is away. / Bring h2 back, "
                   "or see `shoal service why db`. It says: service db: *\n"
                   "910 note: h2 is back after 14 min. Service db of blog.example.com was away for "
                   "about 14 min, and works again.\n" },
        { "the database does not start when its node is back",
          { { 14, H2_FAILS WEB_MOVES WAITS(t5, s2, h2) }, { 100, H2_RETURNS("+100s") } },
          .phone = "35 error: h2 is down. Service db of blog.example.com is away. / Bring h2 back, "
                   "or see `shoal service why db`. It says: service db: *\n"
                   "125 error: h2 is back after 90 s. Service db of blog.example.com is away. / "
                   "See `shoal service why db`. *\n"
                   "220 error: service db is unreachable: *\n" },
        { "a replica is still missing long after the node's return",
          { { 1, "t3.node_id=h1" },
            { 14, GOES_DOWN(h2, "+14s") "t2.desired_state=shutdown" WAITS(t4, s1, h1) "t4.slot=2" },
            { 100, RETURNS(h2, "+100s") ENDS(t2, shutdown, "+100s") } },
          .phone = "24 warning: h2 is down. No service has lost all of its tasks. / Nothing to do "
                   "now. While h2 is away, 1 service lacks tasks. *\n"
                   "110 note: h2 is back after 90 s.\n"
                   "230 warning: service web: 1 of 2 tasks has not converged: *\n",
          "24 incident node_lost\n"
          "24 began node_down\n"
          "24 began service_not_converged\n"
          "110 incident node_lost\n"
          "110 ended node_down\n" },
        { "the node is back within seconds, and has interrupted the database",
          { { 14, H2_FAILS WEB_MOVES DB_MOVES("+15s") }, { 16, H2_RETURNS("+16s") } },
          .phone = "26 warning: h2 is back after 6 s. Service db of blog.example.com was away for "
                   "about 5 "
                   "s, and works again.\n" },
        { "the node is back within seconds, and has interrupted nothing",
          { { 1, "t3.node_id=h1" }, { 14, GOES_DOWN(h2, "+14s") }, { 16, RETURNS(h2, "+16s") } },
          .phone = "",
          "" },
        { "the task of the lost node is deleted while the database is still away",
          { { 14, H2_FAILS WEB_MOVES WAITS(t5, s2, h1) },
            { 100, "-t3" },
            { 300, DB_MOVES("+300s") } },
          .phone = "35 error: h2 is down. Service db of blog.example.com is away. *\n"
                   "300 warning: h2 is down. All services work again. *\n" },
        { "the database serves for a moment only",
          { { 14, H2_FAILS WEB_MOVES WAITS(t5, s2, h1) },
            { 60, DB_MOVES("+60s") },
            { 63, ENDS(t5, failed, "+63s") } },
          .phone = "35 error: h2 is down. *\n68 error: service db is unreachable*\n" },
        { "the database starts a minute after its node",
          { { 14, H2_FAILS WEB_MOVES WAITS(t5, s2, h2) },
            { 100, H2_RETURNS("+100s") },
            { 160, " -t5 " STARTS(t5, s2, h2, "+160s") } },
          .phone = "35 error: h2 is down. *\n125 error: h2 is back after 90 s. *\n"
                   "165 note: h2 is back after 90 s. Service db of blog.example.com was away for "
                   "about 2 min, and works again.\n" },
        { "a node that was lost long ago explains no later problem",
          { { 1, "t3.node_id=h1 h3.status.since=-1h" },
            { 2, GOES_DOWN(h3, "+2s") },
            { 400,
              GOES_DOWN(h2, "+400s") "t2.desired_state=shutdown" WAITS(t4, s1, h1) "t4.slot=2" },
            { 500, RETURNS(h2, "+500s") ENDS(t2, shutdown, "+500s") } },
          .phone = "12 warning: h3 is down. *\n410 warning: h2 is down. *\n510 note: h2 is back "
                   "*\n630 warning: service web: *\n" },
        { "more stacks are away than a message names",
          { { 1, SETTLED(s3) SETTLED(s4) SETTLED(s5) STARTS(t6, s3, h2, "-1h")
                     STARTS(t7, s4, h2, "-1h") STARTS(t8, s5, h2, "-1h") },
            { 14, H2_FAILS WEB_MOVES } },
          .phone = "35 error: h2 is down. Service * is away. Service * is away. Service * is away. "
                   "1 more stacks or services were interrupted. *\n" },
        { "the database's task outlives the loss",
          { { 14, GOES_DOWN(h2, "+14s") }, { 18, RETURNS(h2, "+18s") } },
          .phone = "28 warning: h2 is back after 8 s. Service db of blog.example.com was away for "
                   "about 8 s, and works again.\n" },
        { "the web server runs for 9 s more on another node, which is lost too",
          { { 1, "t3.node_id=h1 t1.node_id=h3 h3.status.since=-1h" },
            { 14, GOES_DOWN(h2, "+14s") "t2.desired_state=shutdown" },
            { 23, GOES_DOWN(h3, "+23s") "t1.desired_state=shutdown" },
            { 26, STARTS(t4, s1, h1, "+26s") STARTS(t5, s1, h1, "+26s") ".slot=2" } },
          .phone = "*h2 is down. Service web of blog.example.com was away for about 7 s, *\n"
                   "*h3 is down. Service web of blog.example.com was away for about 7 s, *\n" },
        { "the node flaps",
          { { 1, "t3.node_id=h1 -t2 s1.replicas=1" },
            { 14, GOES_DOWN(h2, "+14s") },
            { 20, RETURNS(h2, "+20s") },
            { 26, GOES_DOWN(h2, "+26s") },
            { 32, RETURNS(h2, "+32s") },
            { 38, GOES_DOWN(h2, "+38s") } },
          .phone = "38 warning: h2 is down. *\n" },
        { "the disk of the lost node is still full",
          { { 1, "t3.node_id=h1 -t2 s1.replicas=1 h2.disk_full" }, { 14, GOES_DOWN(h2, "+14s") } },
          .phone = "11 error: node h2 gets no new tasks*\n24 warning: h2 is down. *\n" },
        { "the node is lost twice",
          { { 1, "t3.node_id=h1 -t2 s1.replicas=1" },
            { 14, GOES_DOWN(h2, "+14s") },
            { 60, RETURNS(h2, "+60s") },
            { 80, GOES_DOWN(h2, "+80s") } },
          .phone = "24 warning: h2 is down. *\n"
                   "70 note: h2 is back *\n"
                   "90 warning: h2 is down. *\n" },
        { "its daemon is stopped for 20 s",
          { { 10, "h2.stopped h2.updated_at=+10s" }, { 30, "h2.stopped= h2.updated_at=+30s" } },
          .phone = "20 warning: The daemon of h2 is stopped. Its containers keep running for now. "
                   "/ Nothing to do now. *\n"
                   "40 note: h2 is back after 20 s.\n" },
        { "its daemon is restarted",
          { { 10, "h2.stopped h2.updated_at=+10s" }, { 14, "h2.stopped= h2.updated_at=+14s" } },
          .phone = "",
          "" },
        { "its daemon stays stopped, and the database cannot move",
          { { 10, "h2.stopped h2.updated_at=+10s" },
            { 40,
              GOES_DOWN(h2, "+40s") "t2.desired_state=shutdown t3.desired_state=shutdown" STARTS(
                  t4, s1, h1, "+41s") ".slot=2" WAITS(t5, s2, h2) } },
          .phone = "20 warning: The daemon of h2 is stopped. *\n"
                   "65 error: h2 is down. Service db of blog.example.com is away. *\n" },
    };

    check_stories(stories, ARRAY_LEN(stories));
}

TEST(test_a_loss_that_has_cost_the_quorum_began_when_the_leader_was_lost)
{
    const struct notice leaderless = { .id = sketch_id("x1"),
                                       .at = STATE_NOW + 10 * SECOND,
                                       .kind = unconst(NOTICE_BEGAN),
                                       .code = unconst("no_leader"),
                                       .subject = sketch_id("h1"),
                                       .last_at = STATE_NOW };

    begin();
    run_until(100);
    assert_int_equal(history_merge(&w.history, &leaderless), 0);
    change(GOES_DOWN(h2, "+100s") "t2.desired_state=shutdown t3.desired_state=shutdown" STARTS(
        t4, s1, h1, "+100s") ".slot=2" DB_MOVES("+100s"));
    run_until(200);
    assert_int_equal(count_in(text_for(PHONE), "db of blog.example.com was away for about 90 s"),
                     1);
    end();
}

/* --- Planned work, and changes that fail */

#define DRAINED                                                                                    \
    "h2.availability=drain t2.node_id=h1 t3.node_id=h1 h1.spec.role=manager h2.spec.role=manager " \
    "h3.spec.role=manager "
#define UPDATED(s, at)                                                                     \
    " " #s ".spec_version=2 " #s ".revisions.1.number=2 .cause=update .made_at=" at " " #s \
    ".update_status.state=updating "
#define DB_RESTARTS \
    UPDATED(s2, "+10s") ENDS(t3, shutdown, "+10s") WAITS(t5, s2, h1) "t5.spec_version=2 "
#define DB_IS_UPDATED(at) \
    DB_MOVES(at) ".spec_version=2 s2.update_status.state=completed s2.revisions.1.outcome=done "
#define DEPLOY(i, number, how, at)                                      \
    " a1.name=blog a1.revisions." #i ".number=" #number " .state=" #how \
    " .made_at=+5s .ended_at=" at " "

TEST(test_planned_work_is_not_told_unless_it_goes_wrong)
{
    static const struct story stories[] = {
        { "a drained manager is rebooted",
          { { 1, DRAINED }, { 14, GOES_DOWN(h2, "+14s") }, { 200, RETURNS(h2, "+200s") } },
          .phone = "",
          "" },
        { "a drained manager does not return",
          { { 1, DRAINED }, { 14, GOES_DOWN(h2, "+14s") } },
          .phone = "610 warning: h2 is down. No service has lost all of its tasks. / Nothing to do "
                   "now. While h2 is away, the loss of another manager would stop all changes. *\n",
          "610 incident node_lost\n"
          "* began *\n"
          "* began *\n" },
        { "an update stops the database for 30 s",
          { { 10, DB_RESTARTS }, { 40, DB_IS_UPDATED("+40s") } },
          .phone = "",
          "" },
        { "an update stops the database for two minutes",
          { { 10, DB_RESTARTS }, { 138, DB_IS_UPDATED("+138s") } },
          .phone = "55 error: service db is unreachable: none of its tasks serves; waiting *\n"
                   "148 over: service db is unreachable: *\n" },
        { "the next deploy follows a failed one at once",
          { { 20, DEPLOY(0, 1, done, "+5s")
                      DEPLOY(1, 2, rolled_back,
                             "+19s") ".reason='web: unhealthy'" DEPLOY(2, 3, done, "+20s") } },
          .phone = "20 warning: deploy of blog: rolled_back: web: unhealthy\n" },
        { "the next deploy begins while a failed one is undone",
          { { 20, "s1.spec_version=3 s1.revisions.1.number=2 .cause=update .outcome=rolled_back "
                  ".reason=unhealthy "
                  "s1.revisions.2.number=3 .cause=automatic_rollback .outcome=done "
                  ".made_at=+15s" DEPLOY(0, 1, done, "+5s") DEPLOY(1, 2, in_progress, "") },
            { 30, DEPLOY(1, 2, replaced, "+30s") DEPLOY(2, 3, done, "+30s") } },
          .phone = "30 warning: update of web: rolled_back: unhealthy\n" },
        { "a followed image still cannot be downloaded",
          { { 20, "s1.spec_version=3 s1.revisions.1.number=2 .cause=update .outcome=rolled_back "
                  ".author='" FOLLOW_AUTHOR "' "
                  "s1.revisions.2.number=3 .cause=automatic_rollback .outcome=done .made_at=+15s "
                  "s1.follow.fetch_failures=2" } },
          .phone = "" },
        { "the next update follows a failed one at once",
          { { 20, "s1.spec_version=4 s1.revisions.1.number=2 .cause=update .outcome=rolled_back "
                  ".reason=unhealthy "
                  "s1.revisions.2.number=3 .cause=automatic_rollback .outcome=done .made_at=+15s "
                  "s1.revisions.3.number=4 .cause=update .outcome=done .made_at=+20s" } },
          .phone = "20 warning: update of web: rolled_back: unhealthy\n" },
        { "a failed deploy is told once, and not by its service too",
          { { 20, "s1.spec_version=3 s1.revisions.1.number=2 .cause=update .outcome=rolled_back "
                  ".reason=unhealthy "
                  "s1.revisions.2.number=3 .cause=automatic_rollback .outcome=done "
                  ".made_at=+15s" DEPLOY(0, 1, done, "+5s")
                      DEPLOY(1, 2, rolled_back, "+19s") ".reason='web: unhealthy'" },
            { 60, DEPLOY(2, 3, done, "+60s") } },
          .phone = "20 warning: deploy of blog: rolled_back: web: unhealthy\n" },
    };

    check_stories(stories, ARRAY_LEN(stories));
}

/* --- Crashes */

/* The database's task fails, and a new one starts after the delay. */
static void crash(const char *error, int delay)
{
    char words[512];

    (void)snprintf(
        words, sizeof(words),
        "t6=t3" ENDS(t6, failed, "+%ds") ".err='%s' .last_words='last lines: oops' "
                                         "t3.status.state=ready .healthy= t3.running_since=",
        w.second, error);
    change(words);
    run_until(w.second + delay);
    (void)snprintf(words, sizeof(words), "t3.status.state=running .healthy t3.running_since=+%ds",
                   w.second);
    change(words);
}

static size_t count_lines(const char *part)
{
    return count_in(text_for(PHONE), part);
}

TEST(test_a_crash_loop_is_told_once_and_is_over_only_after_a_quiet_time)
{
    static const int lives[] = { 1, 15, 70, 600 };

    for (size_t i = 0; i < ARRAY_LEN(lives); i++) {
        int last = 0;

        print_message("  lives of %d s\n", lives[i]);
        begin();
        /* As restart.c does, the delay doubles after a short life. */
        for (int delay = 5; w.second < 2 * 3600; delay = lives[i] < 60 ? MIN(2 * delay, 300) : 5) {
            run_until(w.second + lives[i]);
            last = w.second;
            crash("non-zero exit (1)", delay);
            if (w.second > 3000)
                change_leader();
        }
        assert_int_equal(count_lines("service db keeps failing, three times in"), 1);
        assert_int_equal(count_lines("non-zero exit (1); last lines: oops"), 1);
        assert_int_equal(count_lines("is unreachable"), lives[i] < 60);
        assert_int_equal(count_lines("\n"), lives[i] < 60 ? 2 : 1);
        run_until(last + 15 * 60);
        assert_int_equal(count_lines("over:"), 0);
        run_until(last + 32 * 60);
        assert_int_equal(2 * count_lines("over:"), count_lines("\n"));
        end();
    }
}

TEST(test_each_outage_of_a_service_is_told_and_ends_two_minutes_after_its_crash)
{
    begin();
    for (int i = 0; i < 3; i++) {
        run_until(10 + 400 * i);
        crash("non-zero exit (1)", 60);
    }
    assert_int_equal(count_lines("error: service db is unreachable"), 3);
    assert_int_equal(count_lines("over: service db is unreachable"), 2);
    assert_int_equal(count_lines("190 over:"), 1);
    end();
}

TEST(test_a_server_that_keeps_exiting_with_0_is_told_unless_it_is_meant_to)
{
    static const struct {
        const char *spec;
        int life;
        size_t told;
    } cases[] = { { "", 10, 1 }, { "", 120, 0 }, { "s2.restart.condition=any .delay=30s", 10, 0 } };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        begin();
        change(cases[i].spec);
        for (int k = 0; k < 4; k++) {
            char words[256];

            (void)snprintf(words, sizeof(words),
                           "t6=t3 t6.running_since=+%ds" ENDS(t6, complete, "+%ds"), w.second,
                           w.second + cases[i].life);
            run_until(w.second + cases[i].life);
            change(words);
        }
        run_until(w.second + 60);
        assert_int_equal(count_lines("keeps failing"), cases[i].told);
        end();
    }
}

TEST(test_one_kill_for_lack_of_memory_is_told_but_not_two_other_failures)
{
    begin();
    run_until(10);
    crash("non-zero exit (1)", 5);
    run_until(100);
    crash("non-zero exit (1)", 5);
    run_until(4000);
    assert_true(has_got(PHONE, ""));
    crash("non-zero exit (137): killed, out of memory", 5);
    run_until(4000 + 3599);
    assert_true(has_got(PHONE, "4011 warning: service db has failed: non-zero exit (137): killed, "
                               "out of memory; last lines: oops\n"));
    run_until(4000 + 3700);
    assert_int_equal(count_lines("over:"), 1);
    end();
}

TEST(test_tasks_that_were_killed_while_their_node_was_away_do_not_keep_failing)
{
    begin();
    for (int i = 0; i < 3; i++) {
        char words[128];

        run_until(10 + 100 * i);
        (void)snprintf(words, sizeof(words), GOES_DOWN(h2, "+%ds"), w.second);
        change(words);
        run_until(w.second + 30);
        (void)snprintf(words, sizeof(words), RETURNS(h2, "+%ds"), w.second);
        change(words);
        run_until(w.second + 1);
        crash("non-zero exit (137)", 1);
    }
    run_until(1000);
    assert_int_equal(count_lines("keeps failing"), 0);
    end();
}

TEST(test_the_failures_of_a_change_that_was_undone_do_not_count)
{
    begin();
    change(UPDATED(s2, "+1s") "t3.spec_version=2");
    for (int i = 0; i < 3; i++) {
        run_until(w.second + 2);
        crash("non-zero exit (1)", 5);
    }
    change("s2.spec_version=3 s2.revisions.2.number=3 .cause=rollback .outcome=done .made_at=+21s "
           "s2.update_status=");
    run_until(1000);
    assert_int_equal(count_lines("keeps failing"), 0);
    end();
}

TEST(test_a_task_from_before_a_rollback_counts_and_a_dead_service_is_not_called_over)
{
    begin();
    change("s2.spec_version=3 s2.revisions.1.number=2 .cause=update .outcome=rolled_back "
           "s2.revisions.2.number=3 .cause=rollback .outcome=done .made_at=-1m");
    run_until(10);
    change(ENDS(t3, failed, "+10s") ".err='killed, out of memory'");
    run_until(2 * 3600);
    assert_int_equal(count_lines("service db has failed: killed, out of memory"), 1);
    assert_int_equal(count_lines("over:"), 0);
    end();
}

/* The node's clock is an hour ahead. */
static void report_crash(bool is_out_of_memory)
{
    struct node_probe *p =
        w.survey.probes.count == 0 ? LIST_ADD(&w.survey.probes) : w.survey.probes.items;

    p->node = sketch_id("h2");
    p->result = PROBE_ANSWERED;
    p->answered_at = STATE_NOW + w.second * SECOND;
    p->report.time = p->answered_at + 3600 * SECOND;
    assert_int_equal(str_set(&p->name, "h2"), 0);
    assert_int_equal(
        crashed_containers_add(&p->report.crashed, "cache", p->report.time, 3, is_out_of_memory),
        0);
}

TEST(test_a_standalone_container_is_judged_like_a_service)
{
    begin();
    for (int i = 1; i <= 5; i++) {
        run_until(70 * i);
        report_crash(/*is_out_of_memory=*/false);
    }
    run_until(351);
    /* Its daemon restarts, and forgets the failures. */
    fields_deinit(&survey_type, &w.survey);
    w.survey = (struct survey){ 0 };
    run_until(350 + 899);
    assert_true(has_got(PHONE, "90 warning: node h2: its clock is *\n221 warning: container cache "
                               "on h2 exited with 3, and keeps "
                               "failing, three times in 2 min\n"));
    run_until(5000);
    assert_int_equal(count_lines("over: container"), 1);
    report_crash(/*is_out_of_memory=*/true);
    run_until(5100);
    assert_int_equal(count_lines("warning: container cache on h2 ran out of memory\n"), 1);
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_lost_node_is_one_incident_that_begins_with_its_effect),
        cmocka_unit_test(test_a_loss_that_has_cost_the_quorum_began_when_the_leader_was_lost),
        cmocka_unit_test(test_planned_work_is_not_told_unless_it_goes_wrong),
        cmocka_unit_test(test_a_crash_loop_is_told_once_and_is_over_only_after_a_quiet_time),
        cmocka_unit_test(
            test_each_outage_of_a_service_is_told_and_ends_two_minutes_after_its_crash),
        cmocka_unit_test(test_a_server_that_keeps_exiting_with_0_is_told_unless_it_is_meant_to),
        cmocka_unit_test(test_one_kill_for_lack_of_memory_is_told_but_not_two_other_failures),
        cmocka_unit_test(test_tasks_that_were_killed_while_their_node_was_away_do_not_keep_failing),
        cmocka_unit_test(test_the_failures_of_a_change_that_was_undone_do_not_count),
        cmocka_unit_test(
            test_a_task_from_before_a_rollback_counts_and_a_dead_service_is_not_called_over),
        cmocka_unit_test(test_a_standalone_container_is_judged_like_a_service),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
