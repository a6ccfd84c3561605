/* What no engine can avoid: starts copies of a container with conmon and crun alone, in the fastest
 * way that Shoal knows. Each has an overlay as its root and an empty network namespace. It leaves them
 * running. tests/bench/cluster/lib_floor.sh runs it.
 *
 *     bench_runtime_floor CONFIG LOWER_DIRS DISK_DIR RUN_DIR CGROUP COUNT */
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <unistd.h>

#include <jansson.h>

#include "base/text/parse.h"
#include "runtime/host/oci.h"

#define THREADS 8

static const char *lower_dirs, *disk_dir, *run_dir, *cgroup;
static char *model; /* the rest of config.json, from within its member "linux" */
static struct oci oci;
static atomic_int left;

static void need(int rc, const char *what)
{
    if (rc >= 0)
        return;
    (void)fprintf(stderr, "bench_runtime_floor: failed: %s\n", what);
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
