/* chaos/lab/lab.c - One run, from top to bottom. */
#include "chaos/lab/lab.h"

#include <curl/curl.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/clock.h"
#include "chaos/lab/lab_impl.h"
#include "chaos/lab/sites/sites.h"
#include "chaos/lab/zone.h"
#include "chaos/scenario/judge.h"
#include "chaos/scenario/sweep/sweep.h"

enum {
    START_S = 60,     /* without progress */
    HEALTHY_S = 900,  /* for the first health check of a task to succeed */
    PROGRESS_S = 10,  /* between two lines that say what is missing */
    IMAGE_GROWTH = 5, /* an archive is kept, and unpacked from perhaps a quarter of its size */
};

static volatile sig_atomic_t interrupted;

static void on_interrupt(UNUSED int number)
{
    interrupted = 1;
}

bool lab_is_interrupted(void)
{
    return interrupted != 0;
}

void lab_progress(const struct lab *lab, const char *format, ...)
{
    char text[400], line[480];
    va_list args;

    if (lab->options->progress == NULL)
        return;
    va_start(args, format);
    (void)vsnprintf(text, sizeof(text), format, args); /* cut is fine */
    va_end(args);
    (void)snprintf(line, sizeof(line), "%6.1f s  %s", record_seconds(lab->record, clock_mono()),
                   text);
    lab->options->progress(line);
}

void lab_sleep(struct lab *lab, mono_ns time)
{
    mono_ns until = mono_after(clock_mono(), time), now;

    while ((now = clock_mono()) < until && !lab->stopping) {
        mono_ns part = MIN(until - now, 100 * NS_PER_MS);
        struct timespec t = { .tv_nsec = (long)part };

        (void)nanosleep(&t, NULL);
    }
}

int lab_thread(struct lab *lab, void *(*run)(void *ctx), void *ctx)
{
    int rc;

    if (lab->thread_count == LAB_THREADS_MAX)
        return ERR_FULL;
    rc = -pthread_create(&lab->threads[lab->thread_count], NULL, run, ctx);
    lab->thread_count += rc == 0;
    return rc;
}

/* --- Making it */

static int check_machine(struct errmsg *why)
{
    static const char *const programs[] = { "nft", "conmon", "crun" };
    char path[128];

    if (geteuid() != 0)
        return errmsg_set(why, ERR_UNSUPPORTED, "a lab makes network namespaces: run it as root");
    for (size_t i = 0; i < ARRAY_LEN(programs); i++) {
        (void)snprintf(path, sizeof(path), "/usr/sbin/%s", programs[i]);
        if (access(path, X_OK) == 0)
            continue;
        (void)snprintf(path, sizeof(path), "/usr/bin/%s", programs[i]);
        if (access(path, X_OK) < 0)
            return errmsg_set(why, ERR_UNSUPPORTED, "%s is not installed, which nodes need",
                              programs[i]);
    }
    return 0;
}

static int start_keeper(struct lab *lab, struct keeper_config *config, struct errmsg *why)
{
    config->nodes = lab->node_count;
    for (size_t i = 0; i < lab->node_count; i++)
        (void)snprintf(config->addresses[i], sizeof(config->addresses[i]), "%s",
                       lab->nodes[i].address);
    return keeper_start(config, &lab->keeper, why);
}

static uint64_t room_for_images(const struct str_list *archives)
{
    uint64_t room = 0;
    struct stat st;

    for (size_t i = 0; i < archives->count; i++) {
        if (stat(archives->items[i], &st) == 0)
            room += IMAGE_GROWTH * (uint64_t)st.st_size;
    }
    return room;
}

static int find_program(const char *given, char *out, size_t len, struct errmsg *why)
{
    const char *path = given == NULL ? "/proc/self/exe" : given;
    char *found = realpath(path, NULL);
    int rc = found == NULL || access(found, X_OK) < 0 ? err_errno() : 0;

    if (rc == 0 && (size_t)snprintf(out, len, "%s", found) >= len)
        rc = -ENAMETOOLONG;
    free(found);
    return rc == 0 ? 0 : errmsg_system(why, rc, "cannot run %s on the nodes", path);
}

/* A write cache costs processor time, and shows only in a power cut. */
static bool wants_disk_cache(const struct lab *lab)
{
    bool cuts_power = lab->options->steer != NULL || lab->record->sweep != NULL;

    for (size_t i = 0; i < lab->scenario->fault_count; i++)
        cuts_power |= lab->scenario->faults[i].kind == FAULT_POWER;
    if (cuts_power && access("/dev/fuse", W_OK) < 0) {
        (void)fputs("shoal: warning: this machine has no /dev/fuse, so a power cut keeps direct "
                    "writes that were not flushed; try `modprobe fuse`\n",
                    stderr);
        return false;
    }
    return cuts_power;
}

static int start_machines(struct lab *lab, struct errmsg *why)
{
    struct keeper_config config = { .disk = lab->scenario->disk,
                                    .disk_speed = { lab->scenario->disk_latency,
                                                    lab->scenario->disk_bandwidth } };
    int rc = find_program(lab->options->program, config.program, sizeof(config.program), why);

    if (rc == 0)
        rc = lab_dir_make(&lab->dir, why);
    if (rc < 0)
        return rc;
    config.dir = lab->dir;
    config.disk += room_for_images(&lab->options->images);
    config.disks_have_cache = wants_disk_cache(lab);
    config.topology = lab->scenario->topology;
    config.daemon_options = lab->scenario->daemon_options;
    for (size_t i = 0; i < lab->scenario->fault_count; i++)
        config.preload |= lab->scenario->faults[i].kind == FAULT_CLOCK ||
                          lab->scenario->faults[i].kind == FAULT_DISK_SLOW ||
                          lab->scenario->faults[i].kind == FAULT_DISK_HANG ||
                          lab->scenario->faults[i].kind == FAULT_BAD_SECTORS ||
                          lab->scenario->faults[i].kind == FAULT_DISK_ERROR;
    for (size_t i = 0; i < lab->node_count; i++) {
        struct ip_addr address = topology_address(&config.topology, i);

        (void)lab_path(&lab->dir, i, "run/shoal.sock", lab->nodes[i].socket, SOCKET_MAX);
        (void)ip_format(&address, lab->nodes[i].address);
    }
    rc = zone_make(lab, &config, why);
    if (rc == 0)
        rc = start_keeper(lab, &config, why);
    while (rc == 0 && !lab->is_ready) {
        if (lab_is_interrupted())
            return -EINTR;
        rc = events_take(lab, LAB_LOOK_MS, why);
    }
    return rc;
}

/* Large images and slow starts take their time, so the limit is on the time without progress. */
static int wait_for_services(struct lab *lab, struct errmsg *why)
{
    mono_ns began = clock_mono(), moved = began;
    char missing[300] = "";
    uint64_t best = 0;

    while (settle(lab, PROGRESS_S * NS_PER_S, 0, missing, sizeof(missing)) == 0) {
        bool is_starting;
        uint64_t points = start_progress(lab, &is_starting);

        if (lab_is_interrupted())
            return -EINTR;
        if (points > best || (is_starting && clock_mono() - began < HEALTHY_S * NS_PER_S))
            moved = clock_mono();
        best = MAX(best, points);
        if (clock_mono() - moved > START_S * NS_PER_S)
            return errmsg_set(why, ERR_UNAVAILABLE,
                              "the services do not start (--image FILE loads a missing image, "
                              "--keep leaves the lab to look at): %s",
                              missing);
        lab_progress(lab, "waiting: %s", missing);
    }
    return 0;
}

static int make(struct lab *lab, struct errmsg *why)
{
    char missing[300] = "";
    int rc = start_machines(lab, why);

    if (rc == 0)
        rc = cluster_make(lab, why);
    if (rc < 0)
        return rc;
    if (settle(lab, START_S * NS_PER_S, 0, missing, sizeof(missing)) == 0)
        return errmsg_set(why, ERR_UNAVAILABLE, "the cluster is not ready: %s", missing);
    lab->record->ready_in = clock_mono() - lab->record->began;
    lab_progress(lab, "%u managers and %u workers are ready", lab->scenario->managers,
                 lab->scenario->workers);
    if (lab->scenario->has_owner)
        rc = owner_start(lab, why);
    if (rc == 0)
        rc = services_make(lab, why);
    if (rc == 0)
        rc = wait_for_services(lab, why);
    if (rc == 0 && (lab->scenario->service_count > 0 || lab->options->stack != NULL))
        lab_progress(lab, "the services run");
    return rc;
}

/* Whether the last request of each client of a service was answered. */
static bool clients_are_served(struct lab *lab)
{
    uint64_t served = 0, wanted = 0;

    (void)pthread_mutex_lock(&lab->lock);
    for (size_t i = 0; i < lab->record->op_count; i++) {
        const struct record_op *op = &lab->record->ops[i];
        uint64_t bit = UINT64_C(1) << op->probe;

        served = op->outcome == ANSWER_OK ? served | bit : served & ~bit;
    }
    (void)pthread_mutex_unlock(&lab->lock);
    for (size_t i = 0; i < lab->scenario->probe_count; i++)
        wanted |= lab->scenario->probes[i].kind < PROBE_WRITES ? UINT64_C(1) << i : 0;
    return (served & wanted) == wanted;
}

/* A server needs a moment after its container runs. */
static int wait_for_clients(struct lab *lab, struct errmsg *why)
{
    mono_ns until = mono_after(clock_mono(), START_S * NS_PER_S);

    while (!clients_are_served(lab) && !lab_is_interrupted()) {
        if (clock_mono() > until)
            return errmsg_set(why, ERR_UNAVAILABLE,
                              "a service does not answer its clients, before any fault");
        lab_sleep(lab, LAB_LOOK_MS * NS_PER_MS);
    }
    return 0;
}

/* --- All of it */

static void end_threads(struct lab *lab)
{
    lab->stopping = true;
    members_end(lab);
    for (size_t i = 0; i < lab->thread_count; i++)
        (void)pthread_join(lab->threads[i], NULL); /* cannot fail for a thread of ours */
    lab->thread_count = 0;
}

/* Takes part in a running cluster instead of making one. */
static int join_running(struct lab *lab, struct errmsg *why)
{
    struct keeper_config config = { .attached = true };
    char missing[300] = "";
    int rc = attach(lab, why);

    lab->record->nodes = lab->node_count;
    for (size_t i = 0; i < lab->node_count; i++)
        lab->record->managers |= lab->nodes[i].manages ? UINT64_C(1) << i : 0;
    if (rc == 0)
        rc = start_keeper(lab, &config, why);
    /* Long enough for a task that is just being stopped. */
    if (rc == 0 && settle(lab, START_S * NS_PER_S, 0, missing, sizeof(missing)) == 0)
        rc = errmsg_set(why, ERR_UNAVAILABLE, "the cluster is not well before any fault: %s",
                        missing);
    return rc;
}

/* For the rules whose findings were recorded as they happened. */
static void note_checks(struct lab *lab)
{
    struct record *r = lab->record;
    size_t phases = r->phase_count - (lab_is_interrupted() && r->phase_count > 0), requests = 0;

    if (phases > 0)
        record_checked(r, RULE_RECOVERY, "after %zu phase%s", phases, phases == 1 ? "" : "s");
    if (lab->addresses_compared > 1)
        record_checked(r, RULE_ADDRESSES, "up to %zu tasks at once", lab->addresses_compared);
    if (lab->options->attach == NULL)
        record_checked(r, RULE_CRASH, "daemons: %zu", lab->node_count);
    else if (r->service_count > 0)
        record_checked(r, RULE_TASKS, "only by the managers' list of tasks");
    for (size_t i = 0; i < r->op_count; i++)
        requests += lab->scenario->probes[r->ops[i].probe].kind == PROBE_HTTP &&
                    r->ops[i].outcome == ANSWER_OK;
    if (requests == 0 || lab->node_count == 1) /* the listener knows only HTTP */
        r->checked &= ~(1U << RULE_ENCRYPTED);
    if (r->checked >> RULE_ENCRYPTED & 1)
        record_checked(r, RULE_ENCRYPTED, "during %zu HTTP requests", requests);
}

/* From the logs, because the API does not show that the same manager was elected again. */
static size_t count_elections(const struct lab *lab)
{
    char path[LAB_PATH_MAX + 32], line[1024];
    size_t count = 0;

    for (size_t i = 0; i < lab->node_count && lab->scenario->elections >= 0; i++) {
        FILE *in = fopen(lab_path(&lab->dir, i, "log", path, sizeof(path)), "re");

        if (in == NULL)
            continue;
        while (fgets(line, sizeof(line), in) != NULL)
            count += strstr(line, "became leader") != NULL;
        (void)fclose(in); /* read only */
    }
    return count;
}

static int run(struct lab *lab, struct errmsg *why)
{
    struct record *r = lab->record;
    size_t elections;
    bool own = lab->options->attach == NULL;
    struct usage before;
    int rc = own ? make(lab, why) : join_running(lab, why);

    if (rc == 0 && lab->options->steer != NULL) {
        lab->options->steer(lab);
        end_threads(lab);
        return 0;
    }
    if (rc == 0)
        rc = names_check(lab, why);
    if (rc == 0)
        rc = watch_start(lab);
    if (rc == 0)
        rc = opinions_start(lab);
    if (rc == 0)
        rc = data_start(lab, why);
    if (rc == 0)
        rc = probes_start(lab);
    if (rc == 0)
        rc = wait_for_clients(lab, why);
    if (rc == 0 && own)
        rc = wire_start(lab);
    if (rc == 0 && own)
        usage_begin(lab, &before);
    elections = count_elections(lab);
    if (rc == 0 && elections == 0 && lab->scenario->elections >= 0)
        rc = errmsg_set(why, ERR_INVALID,
                        "'expect elections=' needs daemons with the log level info");
    if (rc == 0)
        rc = (r->sweep == NULL ? phases_run : sweep_run)(lab, why);
    if (rc == 0 && lab->scenario->has_owner)
        rc = owner_wait(lab, why);
    r->ended = clock_mono();
    end_threads(lab);
    for (size_t i = 0; i < ARRAY_LEN(lab->steps); i++)
        lab_command_deinit(&lab->steps[i].command);
    if (rc < 0)
        return rc;
    if (own)
        usage_check(lab, &before);
    loads_verify(lab);
    judge_replicas(r);
    judge_requests(r);
    judge_runs(r);
    judge_health(r);
    judge_owner(r);
    note_checks(lab);
    judge_count(r, "elections", count_elections(lab) - elections, lab->scenario->elections);
    judge_count(r, "nodes reported as down", lab->downs, lab->scenario->down);
    rc = data_verify(lab, why);
    if (r->sweep != NULL)
        judge_sweep(r);
    return rc;
}

static void describe(struct lab *lab)
{
    struct record *r = lab->record;

    r->scenario = lab->scenario;
    r->seed = lab->options->seed;
    r->wall = clock_wall_exact();
    r->began = clock_mono();
    r->nodes = lab->node_count;
    r->managers = (UINT64_C(1) << lab->manager_count) - 1;
}

static void wait_for_user(struct lab *lab)
{
    char text[200];

    (void)snprintf(text, sizeof(text),
                   "The lab stays until Ctrl-C. Its first manager: shoal --socket %s node ls",
                   lab->nodes[manager_at(lab, 0)].socket);
    if (lab->options->progress != NULL)
        lab->options->progress(text);
    while (!lab_is_interrupted())
        (void)pause();
}

static void save_logs(const struct lab *lab)
{
    char from[LAB_PATH_MAX + 32], to[512], part[65536];

    (void)mkdir(lab->options->logs, 0777); /* it may exist; other errors show below */
    for (size_t i = 0; i < lab->node_count; i++) {
        FILE *in = fopen(lab_path(&lab->dir, i, "log", from, sizeof(from)), "re"), *out;
        size_t len;

        (void)snprintf(to, sizeof(to), "%s/h%zu.log", lab->options->logs, i + 1);
        out = in == NULL ? NULL : fopen(to, "we");
        while (out != NULL && (len = fread(part, 1, sizeof(part), in)) > 0)
            (void)fwrite(part, 1, len, out); /* checked when it is closed */
        if (in != NULL)
            (void)fclose(in); /* read only */
        if (in != NULL && (out == NULL || fclose(out) != 0))
            (void)fprintf(stderr, "shoal: cannot write %s\n", to);
    }
}

int lab_run(const struct lab_options *options, struct record *record, struct errmsg *why)
{
    struct sigaction ending = { .sa_handler = on_interrupt };
    struct lab *lab;
    int rc = options->attach == NULL ? check_machine(why) : 0;

    if (rc < 0)
        return rc;
    lab = calloc(1, sizeof(*lab));
    record->sweep = options->sweep == NULL ? NULL : calloc(1, sizeof(*record->sweep));
    if (record->sweep != NULL)
        record->sweep->text = *options->sweep;
    if (lab == NULL || (options->sweep != NULL && record->sweep == NULL) ||
        curl_global_init(CURL_GLOBAL_DEFAULT) != 0) {
        free(lab);
        return errmsg_system(why, -ENOMEM, "lab");
    }
    (void)sigaction(SIGINT, &ending, NULL);
    (void)sigaction(SIGTERM, &ending, NULL);
    (void)sigaction(SIGHUP, &ending, NULL);
    (void)signal(SIGPIPE, SIG_IGN);
    (void)pthread_mutex_init(&lab->lock, NULL);
    lab->options = options;
    lab->scenario = options->scenario;
    lab->record = record;
    lab->askable = 1;
    if (options->attach == NULL) {
        const unsigned members = lab->scenario->managers + lab->scenario->workers;

        lab->node_count = members + lab->scenario->spares;
        lab->manager_count = lab->scenario->managers;
        lab->askable = (UINT64_C(1) << lab->manager_count) - 1;
        lab->spares = ((UINT64_C(1) << lab->scenario->spares) - 1) << members;
    }
    describe(lab);
    rc = sites_judge_start(lab, run(lab, why), why);
    record->incomplete |= lab_is_interrupted();
    if (options->logs != NULL && options->attach == NULL)
        save_logs(lab);
    if (options->keep && lab->keeper != NULL && !lab_is_interrupted()) {
        options->on_kept(options->ctx, rc);
        wait_for_user(lab);
    }
    keeper_stop(lab->keeper);
    if (lab->dir.path[0] != '\0') {
        IGNORE(lab_dir_remove(&lab->dir)); /* the keeper has done it, unless it was killed */
        (void)close(lab->dir.lock);        /* more labs may follow in this process */
    }
    if (interrupted && !options->keep)
        rc = -EINTR;
    for (size_t i = 0; i < ARRAY_LEN(lab->ledgers); i++)
        ledger_deinit(&lab->ledgers[i]);
    aims_deinit(&lab->aims);
    (void)pthread_mutex_destroy(&lab->lock);
    free(lab);
    return rc;
}
