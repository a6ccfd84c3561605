/* What nodes may do that were removed or demoted, but still have the certificate of before: nothing more
 * than the cluster's list of members allows them, on every node. */
#include <stdio.h>

#include "base/err.h"
#include "node/daemon/member/member_impl.h"
#include "node/manager/role/manager_impl.h"
#include "node/worker/peer/task_logs.h"
#include "support_hosts.h"
#include "tests/support/unit.h"

/* Managers 0 and 1, worker 2. */
static struct hosts hosts;

static int open_cluster(UNUSED void **state)
{
    hosts_open(&hosts, 3);
    assert_int_equal(host_init(&hosts.nodes[0]), 0);
    assert_int_equal(host_join(&hosts.nodes[1], &hosts.nodes[0], ROLE_MANAGER), 0);
    assert_int_equal(host_join(&hosts.nodes[2], &hosts.nodes[0], ROLE_WORKER), 0);
    HOSTS_UNTIL(&hosts, hosts.nodes[2].member->members.is_complete);
    return 0;
}

static int close_cluster(UNUSED void **state)
{
    for (size_t i = 0; i < hosts.count; i++)
        hosts.nodes[i].member->is_closing = false;
    hosts_close(&hosts);
    return 0;
}

/* --- A stream that reports its end */

struct probe {
    bool has_data, is_closed;
    int reason;
};

static void on_data(void *ctx, struct link_stream *s, struct slice data)
{
    ((struct probe *)ctx)->has_data = true;
    link_stream_consume(s, data.len);
}

static void on_finish(void *ctx, struct link_stream *s, int status)
{
    (void)ctx;
    (void)status;
    link_stream_finish(s, 0);
}

static void on_closed(void *ctx, struct link_stream *s, int reason)
{
    struct probe *p = ctx;

    (void)s;
    p->is_closed = true;
    p->reason = reason;
}

static void open_stream(const struct host_node *from, const struct host_node *to,
                        enum link_channel channel, struct slice header, struct probe *p)
{
    static const struct link_stream_callbacks callbacks = { .on_data = on_data,
                                                            .on_finish = on_finish,
                                                            .on_closed = on_closed };
    struct link_stream *s;
    int rc;

    *p = (struct probe){ .is_closed = false };
    link_learn(member_links(from->member), host_id(to), to->listen);
    rc = link_stream_open(member_links(from->member), host_id(to), channel, header, &callbacks, p,
                          &s);
    if (rc < 0) {
        p->is_closed = true;
        p->reason = rc;
    }
}

static bool has_sent_all(const struct host_node *from, const struct host_node *to)
{
    struct link_info info;

    return link_get_info(member_links(from->member), host_id(to), &info) == 0 && info.queued == 0;
}

/* What `at` lets `peer` do. */
static int role_at(const struct host_node *at, const struct host_node *peer)
{
    enum node_role role = ROLE_MANAGER;
    int rc = member_list_admit(&at->member->members, host_id(peer), &role);

    return rc < 0 ? rc : (int)role;
}

/* The leader may change a node at the same moment: then the request is repeated. */
static void set_role(struct host_node *by, const struct id *node, enum node_role role)
{
    int rc = ERR_STALE;

    while (rc == ERR_STALE)
        rc = host_set_role(by, node, role);
    assert_int_equal(rc, 0);
}

/* From now on the node ignores what the cluster decides about it, and keeps its certificate. */
static void ignore_cluster(struct host_node *n)
{
    n->member->is_closing = true;
}

/* --- Removed */

/* Opens a stream whenever the last one has ended: after a failure it takes a while until the removed
 * node really dials. */
static bool has_refused(const struct host_node *by, const struct host_node *removed,
                        struct probe *p)
{
    if (p->is_closed && !p->has_data)
        open_stream(removed, by, LINK_BLOBS, slice_of_str("image web:1"), p);
    return links_counters(member_links(by->member))->refused_removed > 0;
}

TEST(test_a_removed_manager_gets_no_link_to_any_node)
{
    struct host_node *removed = &hosts.nodes[1];
    int rc = ERR_STALE;
    struct probe p;

    ignore_cluster(removed);
    set_role(&hosts.nodes[0], host_id(removed), ROLE_WORKER);
    HOSTS_UNTIL(&hosts, manager_voter_count(host_manager(&hosts.nodes[0])) == 1);
    while (rc == ERR_STALE)
        rc = host_remove(&hosts.nodes[0], host_id(removed));
    assert_int_equal(rc, 0);
    for (size_t i = 0; i < 3; i += 2) {
        const struct links *links = member_links(hosts.nodes[i].member);

        print_message("  node %zu\n", i);
        HOSTS_UNTIL(&hosts, !link_is_up(links, host_id(removed)));
        p = (struct probe){ .is_closed = true };
        HOSTS_UNTIL(&hosts, has_refused(&hosts.nodes[i], removed, &p));
        HOSTS_UNTIL(&hosts, p.is_closed);
        assert_false(p.has_data);
        assert_false(link_is_up(links, host_id(removed)));
    }
}

/* What a former manager can sign: it has the CA's key, but not the keys of other nodes. */
TEST(test_a_certificate_counts_only_with_the_keys_and_id_of_a_member)
{
    const struct cert *real = &hosts.nodes[1].member->identity.cert;

    HOSTS_UNTIL(&hosts, hosts.nodes[0].member->finder.state == FINDER_SERVED);
    for (size_t i = 0; i < 3; i += 2) {
        struct member *at = hosts.nodes[i].member;
        struct cert other_identity = *real, other_static = *real, other_id = *real;
        enum node_role role = ROLE_MANAGER;

        other_identity.identity_key[0] ^= 1;
        other_static.static_key[0] ^= 1;
        other_id.node = (struct id){ "0123456789abcdefghijklmno" };
        HOSTS_UNTIL(&hosts, role_at(&hosts.nodes[i], &hosts.nodes[1]) == ROLE_MANAGER &&
                                member_list_has(&at->members, &real->node));
        assert_int_equal(role_admit(at, real, &role), 0);
        assert_int_equal(role_admit(at, &other_identity, &role), ERR_FORBIDDEN);
        assert_int_equal(role_admit(at, &other_static, &role), ERR_FORBIDDEN);
        assert_int_equal(role_admit(at, &other_id, &role), ERR_UNAVAILABLE);
    }
}

/* --- Strangers */

TEST(test_tokens_that_look_wrong_wait_for_a_shared_read)
{
    struct member *m = hosts.nodes[0].member;
    const struct link_enrollment request = { .kind = ENROLL_JOIN, .ticket = UINT64_MAX };

    for (int i = 0; i < 100; i++)
        enroll_on_request(m, &request);
    assert_true(m->doubted.is_reading);
    assert_int_equal(m->doubted.count, 64); /* the rest is told to try again */
    HOSTS_UNTIL(&hosts, !m->doubted.is_reading);
    assert_int_equal(m->doubted.count, 0);
}

/* --- Demoted */

TEST(test_a_demoted_manager_may_not_read_logs_on_workers)
{
    const struct log_request request = { .task_id = { "0123456789abcdefghijklmno" }, .out = true };
    struct host_node *demoted = &hosts.nodes[1], *w = &hosts.nodes[2];
    struct buf header;
    struct probe p;

    buf_init(&header, LINK_HEADER_LEN_MAX);
    assert_int_equal(fields_encode(&log_request_type, &request, &header, NULL), 0);
    ignore_cluster(demoted);
    open_stream(demoted, w, LINK_LOGS, buf_slice(&header), &p);
    HOSTS_UNTIL(&hosts, p.is_closed);
    assert_int_equal(p.reason, 0); /* served, though there is no such task */
    set_role(&hosts.nodes[0], host_id(demoted), ROLE_WORKER);
    HOSTS_UNTIL(&hosts, role_at(w, demoted) == ROLE_WORKER);
    open_stream(demoted, w, LINK_LOGS, buf_slice(&header), &p);
    HOSTS_UNTIL(&hosts, p.is_closed);
    assert_int_equal(p.reason, ERR_FORBIDDEN);
    buf_deinit(&header);
}

/* --- Assignments */

TEST(test_an_assignment_from_a_worker_is_ignored)
{
    struct host_node *w = &hosts.nodes[2], *other = &hosts.nodes[1];
    struct assign nothing = { .version = 1000 };
    struct dispatch frame = { .kind = DISPATCH_ASSIGN, .assign = &nothing };
    struct finder *finder = &w->member->finder;
    struct probe p;

    ignore_cluster(other);
    set_role(&hosts.nodes[0], host_id(other), ROLE_WORKER);
    HOSTS_UNTIL(&hosts, role_at(w, other) == ROLE_WORKER);
    open_stream(other, w, LINK_BLOBS, slice_of_str("image web:1"), &p); /* makes a link */
    HOSTS_UNTIL(&hosts, p.is_closed);
    finder->target = *host_id(other); /* as if this node followed it */
    finder->state = FINDER_ASKING;
    finder->deadline = MONO_NEVER;
    traffic_dispatch_to(other->member, host_id(w), &frame);
    HOSTS_UNTIL(&hosts, has_sent_all(other, w));
    open_stream(other, w, LINK_BLOBS, slice_of_str("image web:1"), &p); /* arrives after it */
    HOSTS_UNTIL(&hosts, p.is_closed);
    assert_int_not_equal(finder->state, FINDER_SERVED);
}

/* --- Raft */

TEST(test_raft_messages_with_another_member_s_number_are_dropped)
{
    struct host_node *from = &hosts.nodes[1], *to = &hosts.nodes[0];
    struct {
        raft_node_id sender;
        char bytes[8];
    } message = { .sender = to->member->file.raft_id, .bytes = "rubbish" };
    struct probe p;

    HOSTS_UNTIL(&hosts, manager_voter_count(host_manager(to)) == 2);
    assert_int_equal(link_send(member_links(from->member), host_id(to), LINK_RAFT,
                               slice_of(&message, sizeof(message))),
                     0);
    HOSTS_UNTIL(&hosts, has_sent_all(from, to));
    open_stream(from, to, LINK_BLOBS, slice_of_str("image web:1"), &p); /* arrives after it */
    HOSTS_UNTIL(&hosts, p.is_closed);
    assert_null(
        map_get_u64(&host_manager(to)->routes, message.sender)); /* as if it came from there */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_removed_manager_gets_no_link_to_any_node,
                                        open_cluster, close_cluster),
        cmocka_unit_test_setup_teardown(
            test_a_certificate_counts_only_with_the_keys_and_id_of_a_member, open_cluster,
            close_cluster),
        cmocka_unit_test_setup_teardown(test_tokens_that_look_wrong_wait_for_a_shared_read,
                                        open_cluster, close_cluster),
        cmocka_unit_test_setup_teardown(test_a_demoted_manager_may_not_read_logs_on_workers,
                                        open_cluster, close_cluster),
        cmocka_unit_test_setup_teardown(test_raft_messages_with_another_member_s_number_are_dropped,
                                        open_cluster, close_cluster),
        cmocka_unit_test_setup_teardown(test_an_assignment_from_a_worker_is_ignored, open_cluster,
                                        close_cluster),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
