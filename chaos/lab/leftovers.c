/* chaos/lab/leftovers.c - What the nodes use, counted before the first fault and after the last:
 * whatever grows with each fault ends in an outage. */
#include <dirent.h>
#include <fcntl.h>
#include <ftw.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/id.h"
#include "base/sys/clock.h"
#include "base/sys/process.h"
#include "chaos/lab/api.h"
#include "chaos/lab/lab_impl.h"
#include "overlaynet/kernel/netns.h"

/* Brief work, such as a health check, also holds descriptors, and often on all nodes at once. An
 * excess therefore counts as a leak only if it lasts through this many further counts. */
enum { RECOUNTS_MAX = 20, RECOUNT_PAUSE_US = 250000 };

static size_t count_lines(FILE *f)
{
    size_t count = 0;
    int c;

    while (f != NULL && (c = getc(f)) != EOF)
        count += c == '\n';
    return count;
}

static size_t count_lines_of(pid_t pid, const char *name)
{
    char path[64];
    size_t count;
    FILE *f;

    (void)snprintf(path, sizeof(path), "/proc/%d/%s", (int)pid, name);
    f = fopen(path, "re");
    count = count_lines(f);
    if (f != NULL)
        (void)fclose(f); /* read only */
    return count;
}

/* Connections come and go with clients; everything else belongs to the node and its containers. */
static void count_descriptors(pid_t pid, size_t *sockets, size_t *files)
{
    char path[64], target[32];
    const struct dirent *e;
    DIR *d;

    (void)snprintf(path, sizeof(path), "/proc/%d/fd", (int)pid);
    d = opendir(path);
    while (d != NULL && (e = readdir(d)) != NULL) { /* NOLINT(concurrency-mt-unsafe) */
        ssize_t len = readlinkat(dirfd(d), e->d_name, target, sizeof(target));

        if (len > 7 && memcmp(target, "socket:", 7) == 0)
            ++*sockets;
        else if (len > 0)
            ++*files;
    }
    if (d != NULL)
        (void)closedir(d); /* read only */
}

static size_t memory_mib(pid_t pid)
{
    char path[64];
    unsigned long all = 0, resident = 0;
    FILE *f;

    (void)snprintf(path, sizeof(path), "/proc/%d/statm", (int)pid);
    f = fopen(path, "re");
    if (f != NULL && fscanf(f, "%lu %lu", &all, &resident) != 2) /* NOLINT(cert-err34-c) */
        resident = 0;
    if (f != NULL)
        (void)fclose(f); /* read only */
    return resident * (size_t)sysconf(_SC_PAGESIZE) >> 20;
}

static size_t count_rules(pid_t pid, size_t *routing)
{
    char path[64];
    size_t count = 0;
    int home, fd, status;
    struct buf rules;

    (void)snprintf(path, sizeof(path), "/proc/%d/ns/net", (int)pid);
    fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd >= 0 && netns_enter(fd, &home) == 0) {
        buf_init(&rules, 64 << 20);
        if (process_run((const char *[]){ "nft", "list", "ruleset", NULL }, process_inherit, -1,
                        60000, &rules, &status) == 0 &&
            status == 0)
            for (size_t i = 0; i < rules.len; i++)
                count += rules.ptr[i] == '\n';
        *routing += count > 0 &&
                    memmem(rules.ptr, rules.len, "shoal_ingress", strlen("shoal_ingress")) != NULL;
        buf_deinit(&rules);
        netns_leave(home);
    }
    if (fd >= 0)
        (void)close(fd); /* a handle only */
    return count;
}

static size_t groups; /* nftw has no argument for its callback; only the main thread counts */

static int count_group(const char *path, UNUSED const struct stat *st, int type, struct FTW *at)
{
    /* Those of containers: a node makes their parents for its first task, and keeps them. */
    groups += type == FTW_D && strlen(path + at->base) >= ID_LEN;
    return 0;
}

static void count_groups(UNUSED void *ctx, const char *path)
{
    (void)nftw(path, count_group, 16, FTW_PHYS | FTW_MOUNT); /* NOLINT(concurrency-mt-unsafe) */
}

static size_t count_tasks(struct lab *lab)
{
    json_t *tasks = cluster_get(lab, "/tasks");
    size_t count = 0;

    for (size_t t = 0; t < json_array_size(tasks); t++) {
        const json_t *task = json_array_get(tasks, t);

        count += strcmp(api_text(task, "Status.State"), "running") == 0 &&
                 strcmp(api_text(task, "DesiredState"), "running") == 0;
    }
    json_decref(tasks);
    return count;
}

static void usage_measure(struct lab *lab, struct usage *out)
{
    *out = (struct usage){ .tasks = count_tasks(lab),
                           .members = lab->node_count - (size_t)__builtin_popcountll(lab->spares),
                           .managers = manager_count(lab) };
    for (size_t i = 0; i < lab->node_count; i++) {
        const struct machine *m = keeper_machine(lab->keeper, i);

        if (m->daemon <= 0 || lab->spares >> i & 1)
            continue;
        count_descriptors(m->daemon, &out->items[USAGE_SOCKETS], &out->items[USAGE_FILES]);
        out->items[USAGE_MEMORY] += memory_mib(m->daemon);
        out->items[USAGE_MOUNTS] += count_lines_of(m->process_one, "mounts");
        out->items[USAGE_INTERFACES] += count_lines_of(m->process_one, "net/dev");
        out->items[USAGE_RULES] += count_rules(m->process_one, &out->routing);
    }
    groups = 0;
    lab_each_group(lab->dir.group, count_groups, NULL);
    out->items[USAGE_GROUPS] = groups;
}

/* A node is ready a moment before it has the rules of the routing mesh. */
void usage_begin(struct lab *lab, struct usage *out)
{
    usage_measure(lab, out);
    for (int i = 0; i < RECOUNTS_MAX && out->routing < out->members; i++) {
        (void)usleep(RECOUNT_PAUSE_US);
        usage_measure(lab, out);
    }
}

/* Tasks may be on other nodes than before, so the sums over all nodes are compared, with a margin. */
static const struct {
    const char *name;
    size_t spare, percent; /* by how much it may be more */
} limits[USAGE_COUNT] = {
    [USAGE_SOCKETS] = { "sockets", 60, 30 },
    [USAGE_FILES] = { "open files", 5, 1 },
    [USAGE_MEMORY] = { "MiB of memory", 100, 100 },
    [USAGE_MOUNTS] = { "mounts", 12, 10 },
    [USAGE_INTERFACES] = { "network interfaces", 4, 10 },
    [USAGE_RULES] = { "lines of firewall rules", 60, 10 },
    [USAGE_GROUPS] = { "control groups", 40, 10 },
};

static bool has_grown(const struct usage *before, const struct usage *after, size_t item)
{
    const size_t old = before->items[item];

    return after->items[item] > old + limits[item].spare + old * limits[item].percent / 100;
}

static void lower_by_recount(struct lab *lab, struct usage *least)
{
    struct usage now;

    (void)usleep(RECOUNT_PAUSE_US);
    usage_measure(lab, &now);
    for (size_t i = 0; i < USAGE_COUNT; i++)
        least->items[i] = MIN(least->items[i], now.items[i]);
}

void usage_check(struct lab *lab, const struct usage *before)
{
    struct usage after;
    int recounts = 0;

    usage_measure(lab, &after);
    if (before->tasks != after.tasks || before->members != after.members ||
        before->managers != after.managers)
        return;
    record_checked(lab->record, RULE_LEFTOVERS,
                   "sockets, files, memory, mounts, interfaces, firewall, control groups");
    for (size_t i = 0; i < USAGE_COUNT; i++) {
        for (; recounts < RECOUNTS_MAX && has_grown(before, &after, i); recounts++)
            lower_by_recount(lab, &after);
        if (has_grown(before, &after, i))
            record_finding(lab->record, RULE_LEFTOVERS, clock_mono(), "%s: %zu before, %zu after",
                           limits[i].name, before->items[i], after.items[i]);
    }
}
