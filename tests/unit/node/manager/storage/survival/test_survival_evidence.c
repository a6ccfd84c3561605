/* "Survives" needs evidence from the nodes: of links, sources, images, room, and the way in. */
#include <stdio.h>

#include "base/err.h"
#include "base/unconst.h"
#include "node/manager/admission/admit.h"
#include "node/manager/storage/volumes/last_copies.h"
#include "tests/unit/node/manager/support_survival.h"

#define NOT_H3 ON("node.hostname!=h3")
#define SHARE(options)                          \
    "{'Type':'volume','Source':'n','Target':'/" \
    "n','VolumeOptions':{'DriverConfig':{'Options':{" options "}}}}"
#define NFS     SHARE("'type':'nfs','device':':/x','o':'addr=nas'")
#define MADE    ",'BindOptions':{'CreateMountpoint':true}"
#define NIGHTLY ",'" LABEL_SCHEDULE "':'0 3 1 6 *'"
#define RO      ",'ReadOnly':true"

enum { SILENT = -1 }; /* in place of a source's state */

/* Returns "VERDICT: FIRST DOUBT". */
static struct errmsg verdict(void)
{
    struct survival all = rehearse();
    const struct stack_survival *stack = &all.stacks.items[0];
    struct errmsg text;

    errmsg_set(&text, 0, "%s: %s", enum_text(&survival_verdict_names, (int)stack->verdict),
               stack->unknown.count == 0 ? "" : stack->unknown.items[0]);
    fields_deinit(&survival_type, &all);
    return text;
}

static void expect_verdict(const char *beginning)
{
    const struct errmsg text = verdict();

    if (strncmp(text.text, beginning, strlen(beginning)) != 0)
        fail_msg("\"%s\" does not begin with \"%s\"", text.text, beginning);
}

/* Lets the service start on h1, although other nodes would suit it too. */
static struct id add_on_first(struct part part)
{
    struct id id;

    set_down(&t.l, 1, true);
    set_down(&t.l, 2, true);
    id = stack_add(part);
    set_down(&t.l, 1, false);
    set_down(&t.l, 2, false);
    stack_run(1);
    assert_int_equal(node_of(&id), 0);
    return id;
}

/* --- Links */

/* `ways` has a letter for each node: d for direct, r for relayed, and anything else for no report. */
static void report_ways(size_t node, const char *ways)
{
    struct node_description d = description_of(node);
    struct id direct[NODES], relayed[NODES];

    d.observed.direct = (struct id_list){ direct, 0 };
    d.observed.relayed = (struct id_list){ relayed, 0 };
    for (size_t i = 0; i < NODES; i++) {
        struct id_list *list = ways[i] == 'd' ? &d.observed.direct : &d.observed.relayed;

        if (ways[i] == 'd' || ways[i] == 'r')
            list->items[list->count++] = t.l.w.nodes[i];
    }
    describe_as(node, &d);
}

TEST(test_the_quorum_needs_a_link_between_the_other_managers)
{
    static const struct {
        const char *second, *third, *cost;
    } rows[] = {
        { "d-d", "dd-", "seconds: " },
        { "d-d", "---", "seconds: " },
        { "d-r", "dr-", "outage: the other managers reach each other only through h1" },
        { "d--", "dr-", "outage: the other managers reach each other only through h1" },
        { "d--", "d--", "not known: node h3 has not reported if it reaches manager h2" },
        { "d-d", "dr-", "not known: " },
    };

    begin_reported();
    (void)add_on_first((struct part){ .name = "s" });
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        report_ways(1, rows[i].second);
        report_ways(2, rows[i].third);
        expect_loss(0, rows[i].cost);
    }
    expect_verdict("not known: node h3 has not reported");
}

TEST(test_a_manager_whose_daemon_is_stopped_may_not_vote)
{
    struct node_description d;

    begin_reported();
    (void)add_on_first((struct part){ .name = "s" });
    d = description_of(2);
    d.stopped = true;
    describe_as(2, &d);
    expect_loss(0, "not known: the manager h3 may be unable to vote");
}

/* --- Sources */

static void report_source(size_t node, const char *name, int state, const char *server)
{
    struct node_description d = description_of(node);
    struct source_report report = { .name = unconst(name),
                                    .state = (uint32_t)state,
                                    .server = unconst(server) };

    d.observed.sources = (struct source_report_list){ &report, state != SILENT };
    describe_as(node, &d);
}

TEST(test_another_node_must_have_the_sources)
{
    static const struct {
        const char *task, *name;
        int states[NODES];
        const char *cost;
    } rows[] = {
        { MOUNTS(BIND("/f", RO)), "/f", { SOURCE_FILE, SOURCE_FILE, SOURCE_FILE }, "seconds: " },
        { MOUNTS(BIND("/f", RO)),
          "/f",
          { SOURCE_FILE, SOURCE_MISSING, SOURCE_MISSING },
          "outage: service s needs /f, which h" },
        { MOUNTS(BIND("/f", RO)),
          "/f",
          { SOURCE_FILE, SOURCE_MISSING, SOURCE_FILE },
          "seconds: service s restarts on h3" },
        { MOUNTS(BIND("/f", RO)),
          "/f",
          { SOURCE_FILE, SOURCE_FILE, SOURCE_MISSING },
          "seconds: service s restarts on h2" },
        { MOUNTS(BIND("/f", RO)) ",'RestartPolicy':{'Condition':'none'}",
          "/f",
          { SOURCE_FILE, SOURCE_MISSING, SOURCE_FILE },
          "not known: the scheduler might choose an unsuitable node: service s needs /f, which h2 "
          "lacks" },
        { MOUNTS(BIND("/f", RO)),
          "/f",
          { SOURCE_FILE, SILENT, SILENT },
          "not known: node h3 has not reported whether it can access /f" },
        { MOUNTS(BIND("/f", RO)),
          "/f",
          { SILENT, SOURCE_FILE, SOURCE_FILE },
          "not known: node h1 has not reported" },
        { MOUNTS(BIND("/f", RO)),
          "/f",
          { SOURCE_FOLDER, SOURCE_EMPTY, SOURCE_EMPTY },
          "data: service s would start on h" },
        { MOUNTS(BIND("/f", RO)),
          "/f",
          { SOURCE_FOLDER, SOURCE_MISSING, SOURCE_EMPTY },
          "data: service s would start on h3" },
        { MOUNTS(BIND("/f", RO MADE)),
          "/f",
          { SOURCE_FOLDER, SOURCE_MISSING, SOURCE_MISSING },
          "data: " },
        { MOUNTS(BIND("/f", RO MADE)),
          "/f",
          { SOURCE_EMPTY, SOURCE_MISSING, SOURCE_MISSING },
          "seconds: " },
        { MOUNTS(BIND("/run/x.sock", "")),
          "/run/x.sock",
          { SOURCE_FILE, SOURCE_MISSING, SOURCE_MISSING },
          "outage: " },
        { MOUNTS(BIND("/{{.Node.ID}}", RO)),
          "",
          { SILENT, SILENT, SILENT },
          "not known: service s mounts /{{" },
        { MOUNTS(NFS), "2049 nas", { SOURCE_SERVER, SOURCE_SERVER, SOURCE_SERVER }, "seconds: " },
        { MOUNTS(NFS),
          "2049 nas",
          { SOURCE_SERVER, SOURCE_MISSING, SOURCE_MISSING },
          "outage: service s mounts a share from the file server nas" },
        { MOUNTS(NFS),
          "2049 nas",
          { SOURCE_SERVER, SOURCE_MISSING, SOURCE_SERVER },
          "not known: the scheduler might choose an unsuitable node" },
        { MOUNTS(NFS),
          "2049 nas",
          { SOURCE_SERVER, SOURCE_SERVER, SOURCE_MISSING },
          "not known: the scheduler might choose an unsuitable node" },
        { MOUNTS(NFS),
          "2049 nas",
          { SOURCE_MISSING, SOURCE_MISSING, SOURCE_MISSING },
          "not known: the file server nas" },
        { MOUNTS(SHARE("'type':'ext4','device':'/dev/sdb'")),
          "/dev/sdb",
          { SOURCE_FILE, SOURCE_FILE, SOURCE_FILE },
          "data: service s writes to the host's path /dev/sdb" },
        { MOUNTS(SHARE("'type':'tmpfs','device':'tmpfs'")),
          "",
          { SILENT, SILENT, SILENT },
          "seconds: " },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        begin_reported();
        (void)add_on_first((struct part){ .name = "s", .task = rows[i].task });
        for (size_t node = 0; node < NODES; node++)
            report_source(node, rows[i].name, rows[i].states[node], "");
        expect_loss(0, rows[i].cost);
        (void)end(NULL);
    }
    begin_reported();
}

static void give_address(size_t node, const char *address)
{
    struct node_description d = description_of(node);
    char *text = unconst(address);

    d.host_networks = (struct str_list){ &text, 1 };
    describe_as(node, &d);
}

TEST(test_a_share_is_lost_with_the_node_that_serves_it)
{
    begin_reported();
    (void)add_on_first((struct part){ .name = "s", .task = MOUNTS(BIND("/mnt/nas", "")) });
    for (size_t node = 0; node < NODES; node++)
        report_source(node, "/mnt/nas", SOURCE_FOLDER, "192.0.2.9");
    expect_verdict("survives");
    give_address(2, "192.0.2.9");
    expect_loss(2,
                "data: service s mounts a network share (/mnt/nas) whose file server is node h3");
    report_source(1, "/mnt/nas", SOURCE_FOLDER, "");
    expect_loss(0,
                "not known: the scheduler might choose an unsuitable node: service s would start "
                "on h2 without the files");
    report_source(2, "/mnt/nas", SOURCE_FOLDER, "");
    expect_loss(0, "data: service s would start on h3 without the files");
}

/* --- Containers and images */

static void report_container(const struct id *service, struct container_status status)
{
    struct task task = *world_task(&t.l.w, service, 1); /* borrows */

    task.status.container = &status;
    store_as(OBJECT_TASK, task_object(&task));
}

TEST(test_a_volume_that_only_an_image_declares_is_data)
{
    struct str_map_item volume = { unconst("/var/lib/db"), unconst("0123") };
    struct id id;

    begin_reported();
    id = add_on_first((struct part){ .name = "s" });
    expect_verdict("survives");
    report_container(&id,
                     (struct container_status){ .has_volumes = true, .volumes = { &volume, 1 } });
    expect_loss(0, "data: the image of service s declares a volume at /var/lib/db");
    report_container(&id, (struct container_status){ .has_volumes = true });
    expect_loss(0, "data: an image of service s declares a volume");
    report_container(&id, (struct container_status){ .sidecar_has_volumes = true });
    expect_loss(0, "data: an image of service s declares a volume");
    expect_verdict("depends");
}

TEST(test_an_image_that_no_node_has_reported_is_not_known)
{
    stack_begin();
    for (size_t node = 0; node < NODES; node++)
        report_ways(node, "ddd");
    (void)add_on_first((struct part){ .name = "s" });
    expect_loss(0, "not known: image web:1");
}

TEST(test_a_version_that_has_never_run_is_not_known)
{
    struct service s;
    struct id id;

    begin_reported();
    id = add_on_first(
        (struct part){ .name = "s", .more = ",'UpdateConfig':{'Order':'start-first'}" });
    s = *store_service(t.l.w.store, &id); /* borrows */
    s.spec.task.force_update++;
    assert_int_equal(world_apply(&t.l.w, admit_service_update(world_admit(&t.l.w), &id,
                                                              s.version.index, &s.spec)),
                     0);
    expect_verdict("not known: the newest version of service s is not running");
    stack_run(12);
    expect_verdict("survives");
}

TEST(test_a_schedule_needs_a_quorum_and_another_node)
{
    begin_reported();
    (void)stack_add((struct part){ .name = "nightly",
                                   NIGHTLY,
                                   ON("node.hostname==h2"),
                                   .more = ",'Mode':{'ReplicatedJob':{}}" });
    expect_loss(0, "nothing");
    expect_loss(1, "outage: service nightly could run nowhere else");
    set_down(&t.l, 2, true);
    expect_loss(0, "outage: the managers would have no quorum, so the schedule of nightly");
}

TEST(test_a_global_schedule_needs_another_node)
{
    begin_reported();
    (void)stack_add((struct part){
        .name = "nightly", NIGHTLY, ON("node.hostname==h2"), .more = ",'Mode':{'GlobalJob':{}}" });
    expect_loss(0, "nothing");
    expect_loss(1, "outage: the global job nightly could run on no other node");
}

TEST(test_what_a_schedule_writes_to_its_host_counts_between_runs)
{
    begin_reported();
    (void)stack_add((struct part){ .name = "dump",
                                   NIGHTLY,
                                   MOUNTS(BIND("/dumps", "")),
                                   .more = ",'Mode':{'ReplicatedJob':{}}" });
    expect_loss(1, "data: service dump writes to the host's path /dumps");
}

static void set_availability(size_t node, enum availability availability)
{
    set_node(&t.l.w, node, availability);
    stack_run(20);
}

/* --- Room */

TEST(test_a_volume_that_cannot_grow_is_not_known)
{
    struct node_description d;
    char expected[100];

    begin_reported();
    (void)stack_add((struct part){ .name = "db", SURVIVES, MOUNTS(MOUNT("a")) });
    d = description_of(mirror_node("a"));
    d.disk_room = 10 * MIB;
    describe_as(mirror_node("a"), &d);
    t.says[holder_of("a")].used_percent = 45;
    stack_run(3);
    expect_verdict("survives");
    t.says[holder_of("a")].used_percent = 60;
    stack_run(3);
    (void)snprintf(expected, sizeof(expected),
                   "not known: volume a is 60 %% full and cannot grow, because node h%zu ",
                   mirror_node("a") + 1);
    expect_verdict(expected);
}

/* --- The way in */

static void declare(const char *way)
{
    struct cluster c = *store_the_cluster(t.l.w.store); /* borrows */
    struct str_map_item label = { unconst(LABEL_WAY_IN), unconst(way) };

    c.spec.labels = (struct str_map){ &label, 1 };
    store_as(OBJECT_CLUSTER, cluster_object(&c));
}

static void hold_address(size_t holder)
{
    struct cluster c = *store_the_cluster(t.l.w.store); /* borrows */
    struct floating_address a = { .name = unconst("front"),
                                  .address = unconst("192.0.2.7"),
                                  .node_id = t.l.w.nodes[holder],
                                  .epoch = 1 };

    c.floating = (struct floating_address_list){ &a, 1 };
    store_as(OBJECT_CLUSTER, cluster_object(&c));
    for (size_t node = 0; node < NODES; node++) {
        struct node_description d = description_of(node);
        struct floating_status status = { .address = a.address, .epoch = node == holder };

        d.problems.floating = (struct floating_status_list){ &status, 1 };
        describe_as(node, &d);
    }
}

static struct errmsg first_entrance(void)
{
    struct survival all = rehearse();
    const struct stack_entrance_list *entrances = &all.stacks.items[0].entrances;
    struct errmsg text;

    assert_true(entrances->count > 0);
    errmsg_set(&text, 0, "%s: %s", entrances->items[0].name, entrances->items[0].way);
    fields_deinit(&survival_type, &all);
    return text;
}

#define ONLY_ON(address) \
    "'ContainerSpec':{'Labels':{'" LABEL_PUBLISH_PREFIX "80.tcp':'" address "'}}"
#define IN_HOST_MODE \
    ",'EndpointSpec':{'Ports':[{'TargetPort':80,'PublishedPort':80,'PublishMode':'host'}]}"

TEST(test_clients_need_a_way_past_the_lost_node)
{
    static const struct {
        struct part part;
        bool has_address;
        const char *declared, *entrance, *verdict;
    } rows[] = {
        { { "s", .more = PUBLISHES },
          false,
          "none",
          "80/tcp: not known",
          "not known: the cluster has no floating" },
        { { "s", .more = PUBLISHES },
          true,
          "none",
          "80/tcp: the floating address 192.0.2.7",
          "survives" },
        { { "s", .more = PUBLISHES }, false, "dns", "80/tcp: your own DNS", "survives" },
        { { "s", .more = IN_HOST_MODE },
          true,
          "none",
          "80/tcp: not known",
          "not known: service s publishes a port in host mode" },
        { { "s", .more = IN_HOST_MODE },
          true,
          "balancer",
          "80/tcp: your own balancer",
          "survives" },
        { { "s", .more = IN_HOST_MODE GLOBAL },
          true,
          "none",
          "80/tcp: the floating address 192.0.2.7",
          "survives" },
        { { "s", .task = ONLY_ON("127.0.0.1"), .more = PUBLISHES },
          true,
          "none",
          "127.0.0.1:80/tcp: not known",
          "not known: service s binds a port only to 127.0.0.1" },
        { { "s", .task = ONLY_ON("127.0.0.1"), .more = PUBLISHES },
          false,
          "tunnel",
          "127.0.0.1:80/tcp: your own tunnel",
          "survives" },
        { { "s", .task = ONLY_ON("192.0.2.7"), .more = PUBLISHES },
          true,
          "none",
          "192.0.2.7:80/tcp: the floating address 192.0.2.7",
          "survives" },
        { { "s", .task = ONLY_ON("192.0.2.1"), .more = PUBLISHES },
          true,
          "dns",
          "192.0.2.1:80/tcp: your own DNS",
          "depends" },
        { { "s", .task = ONLY_ON("2001:db8::1"), .more = PUBLISHES },
          true,
          "dns",
          "2001:db8::1:80/tcp: not known",
          "not known: service s binds a port only to 2001:db8::1, an address that may" },
        { { "s", .task = "'Networks':[{'Target':'host'}]", .more = GLOBAL },
          false,
          "none",
          "the host's network: not known",
          "not known: the cluster has no floating" },
        { { "s", .task = "'Networks':[{'Target':'host'}]", .more = GLOBAL },
          true,
          "none",
          "the host's network: the floating address 192.0.2.7",
          "survives" },
        { { "s", .task = "'Networks':[{'Target':'host'}]" },
          true,
          "none",
          "the host's network: not known",
          "not known: service s uses the network of its host" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        begin_reported();
        give_address(0, "192.0.2.1");
        declare(rows[i].declared);
        if (rows[i].has_address)
            hold_address(0);
        (void)stack_add(rows[i].part);
        assert_string_equal(first_entrance().text, rows[i].entrance);
        expect_verdict(rows[i].verdict);
        (void)end(NULL);
    }
    begin_reported();
}

TEST(test_a_loopback_port_beside_a_public_one_needs_no_way)
{
    begin_reported();
    hold_address(0);
    (void)stack_add((struct part){ "admin", .task = ONLY_ON("127.0.0.1"), .more = PUBLISHES });
    expect_verdict("not known");
    (void)stack_add((struct part){
        "web", .more = ",'EndpointSpec':{'Ports':[{'TargetPort':81,'PublishedPort':81}]}" });
    expect_verdict("survives");
}

TEST(test_an_address_may_move_to_a_paused_node_that_has_no_global_task)
{
    begin_reported();
    hold_address(0);
    set_availability(2, AVAILABILITY_PAUSE);
    (void)stack_add((struct part){ "s", .more = IN_HOST_MODE GLOBAL });
    expect_verdict("not known: service s publishes a port in host mode");
    set_availability(2, AVAILABILITY_ACTIVE);
    expect_verdict("survives");
}

TEST(test_only_an_address_that_clients_are_known_to_use_costs_an_outage)
{
    struct cluster c;
    struct floating_address both[2];

    begin_reported();
    hold_address(0);
    (void)stack_add((struct part){ "s", .task = NOT_H3, .more = PUBLISHES });
    c = *store_the_cluster(t.l.w.store); /* borrows */
    both[0] = c.floating.items[0];
    both[1] = (struct floating_address){ .name = unconst("back"),
                                         .address = unconst("192.0.2.8"),
                                         .node_id = t.l.w.nodes[2],
                                         .epoch = 1 };
    c.floating = (struct floating_address_list){ both, 2 };
    store_as(OBJECT_CLUSTER, cluster_object(&c));
    expect_loss(2, "not known: clients that use the address 192.0.2.8 would be cut off");
}

TEST(test_an_address_moves_only_to_a_node_that_has_reported_on_it)
{
    begin_reported();
    hold_address(2);
    (void)stack_add((struct part){ "s", .task = NOT_H3, .more = PUBLISHES });
    expect_loss(2, "seconds: the address 192.0.2.7 moves");
    for (size_t node = 0; node < 2; node++) {
        struct node_description d = description_of(node);

        d.problems.floating = (struct floating_status_list){ 0 };
        describe_as(node, &d);
    }
    expect_loss(2, "outage: the address 192.0.2.7 could not move");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_the_quorum_needs_a_link_between_the_other_managers, end),
        cmocka_unit_test_teardown(test_a_manager_whose_daemon_is_stopped_may_not_vote, end),
        cmocka_unit_test_teardown(test_another_node_must_have_the_sources, end),
        cmocka_unit_test_teardown(test_a_share_is_lost_with_the_node_that_serves_it, end),
        cmocka_unit_test_teardown(test_a_volume_that_only_an_image_declares_is_data, end),
        cmocka_unit_test_teardown(test_an_image_that_no_node_has_reported_is_not_known, end),
        cmocka_unit_test_teardown(test_a_version_that_has_never_run_is_not_known, end),
        cmocka_unit_test_teardown(test_a_schedule_needs_a_quorum_and_another_node, end),
        cmocka_unit_test_teardown(test_a_global_schedule_needs_another_node, end),
        cmocka_unit_test_teardown(test_what_a_schedule_writes_to_its_host_counts_between_runs, end),
        cmocka_unit_test_teardown(test_a_volume_that_cannot_grow_is_not_known, end),
        cmocka_unit_test_teardown(test_clients_need_a_way_past_the_lost_node, end),
        cmocka_unit_test_teardown(test_a_loopback_port_beside_a_public_one_needs_no_way, end),
        cmocka_unit_test_teardown(test_an_address_may_move_to_a_paused_node_that_has_no_global_task,
                                  end),
        cmocka_unit_test_teardown(
            test_only_an_address_that_clients_are_known_to_use_costs_an_outage, end),
        cmocka_unit_test_teardown(test_an_address_moves_only_to_a_node_that_has_reported_on_it,
                                  end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
