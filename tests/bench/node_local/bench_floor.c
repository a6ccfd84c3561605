/* What no engine can avoid: starts copies of a container with conmon and crun alone, in the fastest
 * way that Shoal knows. Each has an overlay as its root and two interfaces on a bridge, as a task with one
 * network has. It needs a network namespace of its own, and leaves the containers running.
 * tests/bench/cluster/lib_floor.sh runs it.
 *
 *     bench_node_local_floor CONFIG LOWER_DIRS DISK_DIR RUN_DIR CGROUP COUNT */
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <unistd.h>

#include <jansson.h>

#include "base/text/parse.h"
#include "overlaynet/kernel/netlink.h"
#include "overlaynet/kernel/netns.h"
#include "runtime/host/oci.h"

#define THREADS 8

static const char *lower_dirs, *disk_dir, *run_dir, *cgroup;
static char *model; /* the rest of config.json, from within its member "linux" */
static struct oci oci;
static atomic_int left;
static uint32_t bridge;

static void need(int rc, const char *what)
{
    if (rc >= 0)
        return;
    (void)fprintf(stderr, "bench_node_local_floor: failed: %s\n", what);
    _exit(1);
}

static void mount_root(const char *id, const char *root)
{
    struct path upper = path_of("%s/%s/upper", disk_dir, id);
    struct path work = path_of("%s/%s/work", disk_dir, id);
    char options[4096];

    need(dir_make(upper.text, 0755), upper.text);
    need(dir_make(work.text, 0700), work.text);
    need(dir_make(root, 0755), root);
    (void)snprintf(options, sizeof(options), "upperdir=%.1000s,workdir=%.1000s,lowerdir=%.2000s",
                   upper.text, work.text, lower_dirs);
    need(mount("overlay", root, "overlay", 0, options), options);
}

static void write_config(const char *id, const char *bundle, const char *root)
{
    struct path head = path_of("{\"root\":{\"path\":\"%s\"},\"linux\":{\"cgroupsPath\":\"%s/%s\",",
                               root, cgroup, id);
    struct path path = path_of("%s/config.json", bundle);
    FILE *file = fopen(path.text, "we");

    need(file == NULL ? -1 : fprintf(file, "%s%s", head.text, model), path.text);
    need(fclose(file), path.text);
}

static void add_interfaces(pid_t pid, int number)
{
    const int netns = netns_open_existing(path_of("/proc/%d/ns/net", (int)pid).text);
    struct netlink *outside, *inside;
    int home;

    need(netns, "the container's network namespace");
    need(netlink_open(&outside), "netlink");
    need(netns_enter(netns, &home), "the container's network namespace");
    need(netlink_open(&inside), "netlink");
    netns_leave(home);
    need(
        netlink_set_link(inside, netlink_index(inside, "lo"), &(struct netlink_link){ .up = true }),
        "lo");
    for (uint8_t i = 0; i < 2; i++) {
        const struct path port = path_of("p%d.%d", number, i), name = path_of("eth%d", i);
        const struct ip_addr addr = { .len = IP4_LEN, .bytes = { 10, i, 0, (uint8_t)number } };
        uint32_t index;

        need(netlink_add_veth(
                 outside, &(struct netlink_link){ .name = port.text, .master = bridge, .up = true },
                 &(struct netlink_link){ .name = name.text }, netns),
             port.text);
        index = netlink_index(inside, name.text);
        need(netlink_set_link(inside, index, &(struct netlink_link){ .up = true }), name.text);
        need(netlink_set_addr(inside, index, &addr, 16), name.text);
    }
    netlink_close(inside);
    netlink_close(outside);
    fd_close(netns);
}

static void add_bridge(void)
{
    struct netlink *nl;

    need(netlink_open(&nl), "netlink");
    need(netlink_add_bridge(nl, &(struct netlink_link){ .name = "floor", .up = true }),
         "the bridge");
    bridge = netlink_index(nl, "floor");
    netlink_close(nl);
}

static void start_one(int number)
{
    static const struct conmon_cgroup stays = { .parent = "" };
    struct path id = path_of("floor%d", number), bundle = path_of("%s/%s", run_dir, id.text);
    struct path root = path_of("%s/rootfs", bundle.text);
    struct path log = path_of("%s/%s/log", disk_dir, id.text);
    struct oci_create args = { .id = id.text,
                               .bundle = bundle.text,
                               .log_path = log.text,
                               .log_bytes_max = 1 << 20,
                               .exit_dir = run_dir,
                               .lock_fd = STDIN_FILENO,
                               .monitors = &stays };
    struct oci_created created;
    struct errmsg f = { "" };

    mount_root(id.text, root.text);
    write_config(id.text, bundle.text, root.text);
    need(oci_create(&oci, &args, &created, &f), f.text);
    add_interfaces(created.pid, number);
    need(oci_start(&oci, id.text, &f), f.text);
}

static void *start_some(UNUSED void *arg)
{
    for (int number; (number = atomic_fetch_sub(&left, 1)) > 0;)
        start_one(number);
    return NULL;
}

/* The model has joined the network namespace of its sandbox. */
static void read_model(const char *path)
{
    json_t *config = json_load_file(path, 0, NULL),
           *linux_object = json_object_get(config, "linux");
    json_t *namespaces = json_object_get(linux_object, "namespaces");
    char *inner, *outer;

    for (size_t i = 0; i < json_array_size(namespaces); i++)
        (void)json_object_del(json_array_get(namespaces, i), "path"); /* the others have none */
    need(json_object_del(linux_object, "cgroupsPath"), path);
    inner = json_dumps(linux_object, JSON_COMPACT);
    need(json_object_del(config, "linux"), path);
    need(json_object_del(config, "root"), path);
    outer = json_dumps(config, JSON_COMPACT);
    need(inner == NULL || outer == NULL ? -1 : asprintf(&model, "%s,%s", inner + 1, outer + 1),
         path);
    free(outer);
    free(inner);
    json_decref(config);
}

int main(int argc, char **argv)
{
    pthread_t threads[THREADS];
    struct errmsg f = { "" };

    need(argc == 7 ? 0 : -1, "arguments: CONFIG LOWER_DIRS DISK_DIR RUN_DIR CGROUP COUNT");
    read_model(argv[1]);
    add_bridge();
    lower_dirs = argv[2];
    disk_dir = argv[3];
    run_dir = argv[4];
    cgroup = argv[5];
    left = (int)leading_uint(argv[6]);
    need(oci_init(&oci, NULL, NULL, run_dir, &f), f.text);
    for (size_t i = 0; i < THREADS; i++)
        need(-pthread_create(&threads[i], NULL, start_some, NULL), "threads");
    for (size_t i = 0; i < THREADS; i++)
        need(-pthread_join(threads[i], NULL), "threads");
    oci_deinit(&oci);
    free(model);
    return 0;
}
