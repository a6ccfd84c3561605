/* ./dev bench scheduler, or this program with NODES TASKS:
 * the leader's work in large clusters. The real store, control and
 * dispatcher, with agents that report at once; no Raft, no network. Times are processor time. */
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <time.h>

#include "base/check.h"
#include "tests/unit/node_control/support_cluster.h"

#define REPLICAS_MAX 1000 /* of one service */
#define SERVICES_MAX 1000
#define ZONES        10

static struct world w;
static struct id services[SERVICES_MAX];
static size_t service_count, replicas;
static size_t rows; /* sent to nodes since the last line */
static clock_t started, deciding, longest_turn;

static void print_line(const char *what, size_t tasks)
{
    double seconds = (double)(clock() - started) / CLOCKS_PER_SEC;
    struct rusage usage;

    CHECK(getrusage(RUSAGE_SELF, &usage) == 0);
    printf("  %-22s %8.3f s %7.1f us/task (deciding %6.1f) %9zu rows sent, longest turn %4.0f ms, "
           "%4ld MB peak\n",
           what, seconds, seconds * 1e6 / (double)tasks,
           (double)deciding / CLOCKS_PER_SEC * 1e6 / (double)tasks, rows,
           (double)longest_turn / CLOCKS_PER_SEC * 1e3, usage.ru_maxrss / 1024);
    fflush(stdout);
    rows = 0;
    deciding = longest_turn = 0;
    started = clock();
}

static void dispatch(void)
{
    struct dispatcher_output out;

    CHECK(dispatcher_turn(w.dispatcher, w.store, &out) == 0);
    for (size_t i = 0; i < out.count; i++)
        rows += out.items[i].frame.assign->rows.count;
    dispatcher_output_deinit(&out);
}

/* False: nothing was left to decide. */
static bool turn(void)
{
    struct control_output out;
    clock_t begin = clock();
    bool has_plan;

    CHECK(control_turn(w.control, w.store, w.now, &out) == 0);
    deciding += clock() - begin;
    has_plan = out.plan.changes.count > 0;
    if (has_plan)
        world_plan(&w, &out);
    else
        fields_deinit(&transaction_type, &out.plan);
    dispatch();
    longest_turn = MAX(longest_turn, clock() - begin);
    return has_plan || out.deadline_ns <= w.now.mono || dispatcher_is_due(w.dispatcher);
}

static void settle(void)
{
    while (turn())
        continue;
}

/* Tasks on nodes that are up reach their desired state. False: all had. */
static bool report(const struct id *service)
{
    struct store_iter it;
    bool any = false;

    STORE_EACH_OF_SERVICE (&it, w.store, service, t) {
        enum task_state to = MIN(t->desired_state, TASK_SHUTDOWN);

        if (t->status.state >= TASK_ASSIGNED && t->status.state < to &&
            store_node(w.store, &t->node_id)->status.state == NODE_READY) {
            world_report(&w, t, to, 0);
            any = true;
        }
    }
    return any;
}

static void converge(void)
{
    for (size_t i = 0; i < service_count; i++) {
        do
            settle();
        while (report(&services[i]));
        CHECK(world_live(&w, &services[i]) == replicas);
    }
}

static void label_nodes(void)
{
    for (size_t i = 0; i < w.node_count; i++) {
        const struct node *n = store_node(w.store, &w.nodes[i]);
        struct node_spec spec = { .role = n->spec.role };
        char zone[] = { (char)('a' + i % ZONES), '\0' };

        CHECK(str_map_set(&spec.labels, "zone", zone) == 0);
        CHECK(world_apply(
                  &w, admit_node_update(world_admit(&w), &n->id, n->version.index, &spec)) == 0);
        fields_deinit(&node_spec_type, &spec);
    }
}

static void connect_nodes(void)
{
    for (size_t i = 0; i < w.node_count; i++) {
        if (store_node(w.store, &w.nodes[i])->status.state != NODE_READY)
            continue;
        CHECK(dispatcher_hello(w.dispatcher, &w.nodes[i], &(struct hello){ 0 }) == 0);
        CHECK(control_reported(w.control, &w.nodes[i], &(struct report){ 0 }, w.now) == 0);
    }
    settle();
}

static void create_services(void)
{
    char constraint[] = "node.role==worker", zone[] = "node.labels.zone", *constraints = constraint;
    struct placement_preference preference = { .spread = &(struct spread){ .descriptor = zone } };
    struct placement placement = { .constraints = { .items = &constraints, .count = 1 },
                                   .preferences = { .items = &preference, .count = 1 } };

    for (size_t i = 0; i < service_count; i++) {
        char name[32], image[] = "web:1";
        uint64_t count = replicas;
        struct service_spec spec = {
            .name = name,
            .task = { .container = &(struct task_container){ .image = image },
                      .placement = &placement },
            .mode.replicated = &(struct replicated){ .replicas = &count },
            .update = &(struct update_config){ .parallelism = replicas / 2 }
        };

        snprintf(name, sizeof(name), "s%zu", i);
        CHECK(world_apply(&w, admit_service_create(world_admit(&w), &spec, &services[i])) == 0);
        settle();
    }
}

static void lose_nodes(size_t count)
{
    for (size_t i = 1; i <= count; i++) {
        control_heard(w.control, &w.nodes[i], CONTROL_LEFT, w.now);
        dispatcher_reachable(w.dispatcher, &w.nodes[i], CONTROL_LEFT);
        dispatcher_gone(w.dispatcher, &w.nodes[i]);
    }
    settle();
    world_advance(&w, 10 * SECOND); /* the restart delay */
    converge();
}

static void change_images(void)
{
    for (size_t i = 0; i < service_count; i++) {
        const struct service *s = store_service(w.store, &services[i]);
        struct service_spec spec;

        CHECK(fields_copy(&service_spec_type, &s->spec, &spec) == 0);
        CHECK(str_set(&spec.task.container->image, "web:2") == 0);
        CHECK(world_apply(
                  &w, admit_service_update(world_admit(&w), &s->id, s->version.index, &spec)) == 0);
        fields_deinit(&service_spec_type, &spec);
    }
    settle();
}

/* The new leader knows nothing but the store. */
static void change_leader(void)
{
    control_stop(w.control);
    dispatcher_clear(w.dispatcher);
    control_start(w.control, w.store, w.now);
    (void)control_routed(w.control, UINT64_MAX);
    connect_nodes();
}

static bool is_updated(const struct id *service)
{
    const struct update_status *status = store_service(w.store, service)->update_status;

    return status != NULL && status->state == UPDATE_COMPLETED;
}

static void finish_updates(void)
{
    for (size_t i = 0, rounds = 0; i < service_count; i++) {
        while (!is_updated(&services[i])) {
            CHECK(rounds++ < 10);
            world_advance(&w, 6 * SECOND); /* for which an update watches new tasks */
            converge();
        }
    }
}

static void run(size_t nodes, size_t tasks)
{
    printf("%zu nodes, %zu tasks\n", nodes, tasks);
    replicas = MIN(tasks, (size_t)REPLICAS_MAX);
    service_count = tasks / replicas;
    CHECK(nodes <= WORLD_NODES_MAX && service_count <= SERVICES_MAX);
    world_init(&w, nodes);
    CHECK(dispatcher_new(&w.dispatcher) == 0);
    label_nodes();
    settle();
    deciding = longest_turn = 0;
    started = clock();
    create_services();
    print_line("create, place, store", tasks);
    connect_nodes();
    print_line("all nodes connect", tasks);
    converge();
    print_line("all tasks start", tasks);
    lose_nodes(nodes / 24);
    print_line("4 % of nodes are lost", tasks);
    change_images();
    print_line("all begin to update", tasks);
    change_leader();
    print_line("the leader changes", tasks);
    finish_updates();
    print_line("the updates finish", tasks);
    dispatcher_free(w.dispatcher);
    world_deinit(&w);
}

int main(int argc, char **argv)
{
    static const size_t sizes[][2] = {
        { 100, 100 }, { 100, 1000 }, { 100, 10000 }, { 1000, 10000 }, { 2400, 100000 }
    };

    if (argc == 3)
        run(strtoul(argv[1], NULL, 10), strtoul(argv[2], NULL, 10));
    for (size_t i = 0; argc != 3 && i < ARRAY_LEN(sizes); i++)
        run(sizes[i][0], sizes[i][1]);
    return 0;
}
