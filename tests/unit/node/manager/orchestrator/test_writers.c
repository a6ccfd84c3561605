/* Start-first never gives a second writer to data that has one. */
#include "node/manager/orchestrator/writers.h"

#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_volume.h"

#define CONTAINER(members) "'TaskTemplate':{'ContainerSpec':{" members "}}"
#define MOUNT(members)     CONTAINER("'Mounts':[{'Target':'/d'," members "}]")
#define VOLUME(name)       MOUNT("'Type':'volume','Source':'" name "'")
#define BIND(path)         MOUNT("'Type':'bind','Source':'" path "'")
#define OPTIONS(options)   MOUNT("'Type':'volume','Source':'v','VolumeOptions':{" options "}")
#define DRIVER(options)    OPTIONS("'DriverConfig':{'Options':{" options "}}")
#define NFS                DRIVER("'type':'nfs','o':'addr=10.0.0.9','device':':/a'")
#define SIDECAR                                                                                  \
    CONTAINER("'Labels':{'" LABEL_SIDECARS "':'[{\\'Name\\':\\'s\\',\\'ContainerSpec\\':{"       \
              "\\'Image\\':\\'i\\',\\'Mounts\\':[{\\'Type\\':\\'volume\\',\\'Source\\':\\'v\\'," \
              "\\'Target\\':\\'/d\\'}]}}]'}")
#define REPLICAS(count) ",'Mode':{'Replicated':{'Replicas':" #count "}}"
#define GLOBAL          ",'Mode':{'Replicated':null,'Global':{}}"
#define START_FIRST                                            \
    ",'UpdateConfig':{'Parallelism':1,'Order':'start-first'}," \
    "'RollbackConfig':{'Parallelism':1,'Order':'start-first'}"
#define FORCED(count) "'TaskTemplate':{'ForceUpdate':" #count "}"

static struct world w;
static struct id service;

static void run(size_t nodes, const char *json)
{
    world_init(&w, nodes);
    assert_int_equal(create_from(&w, json, &service), 0);
    pass(&w, 10);
}

/* Counts the running tasks that have been told to stop. */
static size_t stopping(void)
{
    struct store_iter it;
    size_t count = 0;

    STORE_EACH_OF_SERVICE (&it, w.store, &service, t)
        count += t->status.state == TASK_RUNNING && !task_is_live(t);
    return count;
}

/* Whether a task may start without waiting for the other tasks of its slot. */
static bool has_overlap(void)
{
    const uint64_t version = store_service(w.store, &service)->spec_version;
    struct store_iter it;

    STORE_EACH_OF_SERVICE (&it, w.store, &service, t)
        if (t->spec_version == version && t->sharing == TASK_SHARING_BESIDE)
            return true;
    return false;
}

static bool warns(void)
{
    const struct service_spec *spec = &store_service(w.store, &service)->spec;
    struct str_list texts = {};
    bool has_text;

    assert_int_equal(writers_warn(w.store, spec, spec->update, &texts), 0);
    has_text = texts.count > 0;
    str_list_clear(&texts);
    return has_text;
}

TEST(test_the_only_writer_stops_first_and_the_update_says_so)
{
    static const struct {
        size_t nodes;
        const char *json;
        bool stops_first;
    } rows[] = {
        { 1, VOLUME("v") START_FIRST, true },
        { 1, BIND("/srv") START_FIRST, true },
        { 1, NFS START_FIRST, true },
        { 1, DRIVER("'type':'none','o':'bind','device':'/srv'") START_FIRST, true },
        { 1, SIDECAR START_FIRST, true },
        { 1, VOLUME("v{{.Task.Slot}}") REPLICAS(2) START_FIRST, true },
        { 1, BIND("/srv/{{.Task.Slot}}") REPLICAS(2) START_FIRST, true },
        { 2, VOLUME("v") REPLICAS(2) START_FIRST, true }, /* a directory on each node */
        { 2, VOLUME("v") GLOBAL START_FIRST, true },
        { 1, VOLUME("v") REPLICAS(2) START_FIRST, false },
        { 1, BIND("/srv") REPLICAS(2) START_FIRST, false },
        { 2, NFS REPLICAS(2) START_FIRST, false },
        { 1, VOLUME("v") ",'Labels':{'" LABEL_VOLUME_TWO_WRITERS "':'true'}" START_FIRST, false },
        { 1, MOUNT("'Type':'volume','Source':'v','ReadOnly':true") START_FIRST, false },
        { 1, MOUNT("'Type':'volume'") START_FIRST, false },
        { 1, MOUNT("'Type':'tmpfs'") START_FIRST, false },
        { 1, DRIVER("'type':'tmpfs','device':'tmpfs'") START_FIRST, false },
        { 1, OPTIONS("'Labels':{'" LABEL_VOLUME_CACHE "':'true'}") START_FIRST, false },
        { 1, VOLUME("v{{.Task.ID}}") START_FIRST, false },
        { 1, BIND("/var/run/docker.sock") START_FIRST, false },
        { 1, BIND("/dev/fuse") START_FIRST, false },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        print_message("  %s\n", rows[i].json);
        run(rows[i].nodes, rows[i].json);
        assert_int_equal(warns(), rows[i].stops_first);
        assert_int_equal(update_from(&w, &service, FORCED(1)), 0);
        assert_int_equal(stopping(), rows[i].stops_first);
        assert_int_equal(has_overlap(), !rows[i].stops_first);
        world_deinit(&w);
    }
}

TEST(test_a_rollback_stops_the_only_writer_first)
{
    run(1, VOLUME("v") START_FIRST);
    assert_int_equal(update_from(&w, &service, FORCED(1)), 0);
    pass(&w, 20);
    assert_int_equal(
        world_apply(&w, admit_service_rollback(world_admit(&w), &service,
                                               store_service(w.store, &service)->version.index)),
        0);
    (void)world_settle(&w);
    assert_int_equal(stopping(), 1);
    assert_false(has_overlap());
    world_deinit(&w);
}

TEST(test_a_drain_stops_the_only_writers_first_and_one_at_a_time)
{
    world_init(&w, 2);
    set_node(&w, 0, AVAILABILITY_PAUSE);
    assert_int_equal(create_from(&w,
                                 BIND("/srv/{{.Task.Slot}}") REPLICAS(3) START_FIRST
                                 ",'Labels':{'shoal.mounts':'/srv/{{.Task.Slot}}=share'}",
                                 &service),
                     0);
    pass(&w, 10);
    set_node(&w, 0, AVAILABILITY_ACTIVE);
    set_node(&w, 1, AVAILABILITY_DRAIN);
    assert_int_equal(stopping(), 1);
    world_deinit(&w);
}

TEST(test_the_unproven_task_of_an_earlier_update_counts_as_a_writer)
{
    run(1, FORCED(0) START_FIRST);
    assert_int_equal(update_from(&w, &service, VOLUME("v")), 0);
    assert_true(has_overlap()); /* the old task has no data */
    pass(&w, 1);
    assert_int_equal(update_from(&w, &service, FORCED(1)), 0);
    assert_false(has_overlap());
    world_deinit(&w);
}

/* Its node may still run a task that the managers have given up. */
TEST(test_a_writer_does_not_start_beside_a_task_that_has_no_node)
{
    run(1, BIND("/srv") START_FIRST REPLICAS(0));
    set_node(&w, 0, AVAILABILITY_PAUSE);
    assert_int_equal(update_from(&w, &service, "'Mode':{'Replicated':{'Replicas':1}}"), 0);
    assert_int_equal(update_from(&w, &service, FORCED(1)), 0);
    pass(&w, 10);
    assert_false(has_overlap());
    world_deinit(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_writer_does_not_start_beside_a_task_that_has_no_node),
        cmocka_unit_test(test_the_only_writer_stops_first_and_the_update_says_so),
        cmocka_unit_test(test_a_rollback_stops_the_only_writer_first),
        cmocka_unit_test(test_a_drain_stops_the_only_writers_first_and_one_at_a_time),
        cmocka_unit_test(test_the_unproven_task_of_an_earlier_update_counts_as_a_writer),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
