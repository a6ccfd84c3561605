/* node/daemon/api/system/metrics.c - Serves GET /metrics in the text format of Prometheus.
 *
 * It does not ask the other managers, because figures must also come while there is no leader. */
#include <dirent.h>
#include <inttypes.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/slice.h"
#include "base/sys/clock.h"
#include "base/sys/file.h"
#include "base/text/parse.h"
#include "base/version.h"
#include "node/daemon/api/http/server.h"
#include "node/daemon/api/system/health.h"
#include "node/manager/history/history.h"
#include "node/manager/operations/operations.h"
#include "node/manager/orchestrator/periodic.h"
#include "node/shared/object/backlog.h"
#include "node/shared/report/readings.h"

#define METRICS_LEN_MAX (16 * MIB)

struct metrics {
    struct buf text;
};

#define PRINT(m, ...) buf_putf(&(m)->text, __VA_ARGS__)

static void describe(struct metrics *m, const char *name, const char *type, const char *help)
{
    PRINT(m, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, type);
}

static void gauge(struct metrics *m, const char *name, const char *help, uint64_t value)
{
    describe(m, name, "gauge", help);
    PRINT(m, "%s %" PRIu64 "\n", name, value);
}

static void counter(struct metrics *m, const char *name, const char *help, uint64_t value)
{
    describe(m, name, "counter", help);
    PRINT(m, "%s %" PRIu64 "\n", name, value);
}

/* The value of a label, quoted. */
static void quote(struct metrics *m, const char *text)
{
    PRINT(m, "\"");
    for (const char *at = str_or_empty(text); *at != '\0'; at++)
        if (*at == '\n')
            PRINT(m, "\\n");
        else if (*at == '"' || *at == '\\')
            PRINT(m, "\\%c", *at);
        else
            buf_put_byte(&m->text, (uint8_t)*at);
    PRINT(m, "\"");
}

/* --- The process */

static uint64_t count_descriptors(void)
{
    DIR *dir = opendir("/proc/self/fd");
    uint64_t count = 0;

    while (dir != NULL && readdir(dir) != NULL)
        count++;
    if (dir != NULL)
        (void)closedir(dir);          /* was only read */
    return count < 3 ? 0 : count - 3; /* ".", "..", and the directory itself */
}

static uint64_t resident_bytes(void)
{
    char line[128], *resident;

    IGNORE(file_read_text("/proc/self/statm", line, sizeof(line)));
    resident = strchr(line, ' '); /* the second number */
    return resident == NULL ? 0 : leading_uint(resident) * (uint64_t)sysconf(_SC_PAGESIZE);
}

static void print_process(struct metrics *m)
{
    struct rusage usage = { 0 };

    (void)getrusage(RUSAGE_SELF, &usage); /* cannot fail */
    describe(m, "process_cpu_seconds_total", "counter", "CPU time of the daemon in seconds.");
    PRINT(m, "process_cpu_seconds_total %.3f\n",
          (double)(usage.ru_utime.tv_sec + usage.ru_stime.tv_sec) +
              (double)(usage.ru_utime.tv_usec + usage.ru_stime.tv_usec) / 1e6);
    gauge(m, "process_resident_memory_bytes", "Resident memory of the daemon in bytes.",
          resident_bytes());
    gauge(m, "process_open_fds", "Open file descriptors of the daemon.", count_descriptors());
}

/* --- The node */

struct containers {
    uint64_t all, running;
};

static void count_container(void *owner, const struct container_info *info)
{
    struct containers *c = owner;

    c->all++;
    c->running += info->state == CONTAINER_RUNNING;
}

static void print_node(struct metrics *m, const struct request *r)
{
    struct containers containers = { 0 };
    struct api_status status;

    request_status(r, &status);
    if (r->api->cfg.runtime != NULL)
        runtime_container_list(r->api->cfg.runtime, count_container, &containers);
    describe(m, "shoal_info", "gauge", "The version of the node.");
    PRINT(m, "shoal_info{version=");
    quote(m, shoal_version);
    PRINT(m, ",node_id=\"%s\"} 1\n", status.node_id.text);
    gauge(m, "shoal_member", "1 if the node is an active member of a cluster.",
          status.membership == API_ACTIVE);
    gauge(m, "shoal_manager", "1 if the node is a manager.", status.is_manager);
    if (status.is_manager) {
        gauge(m, "shoal_leader", "1 if the node is the leader.",
              !id_is_none(&status.leader) && id_equal(&status.leader, &status.node_id));
        gauge(m, "shoal_has_leader", "1 if the node knows a leader: changes are possible.",
              !id_is_none(&status.leader));
    }
    gauge(m, "shoal_containers", "Containers of the node.", containers.all);
    gauge(m, "shoal_containers_running", "Running containers of the node.", containers.running);
}

#define READING(member) offsetof(struct container_reading, member)

/* From the last sample, so that a scrape reads no files of containers. */
static void print_containers(struct metrics *m, const struct readings *r)
{
    static const struct {
        const char *name, *help;
        size_t member;
    } columns[] = {
        { "shoal_container_memory_bytes",
          "Memory of a container, without the file cache that can be dropped.",
          READING(memory_bytes) },
        { "shoal_container_memory_limit_bytes",
          "Memory that a container may use; without a limit, that of the machine.",
          READING(memory_limit_bytes) },
        { "shoal_container_cpu_seconds_total", "CPU time of a container.", READING(cpu_ns) },
        { "shoal_container_cpu_throttled_seconds_total",
          "Time that a container has waited because of its CPU limit.", READING(throttled_ns) },
        { "shoal_container_processes", "Processes and threads of a container.",
          READING(processes) },
        { "shoal_container_network_receive_bytes_total",
          "Bytes received in the network namespace of a container.", READING(received_bytes) },
        { "shoal_container_network_transmit_bytes_total",
          "Bytes sent from the network namespace of a container.", READING(sent_bytes) },
        { "shoal_container_disk_read_bytes_total", "Bytes that a container has read from disks.",
          READING(read_bytes) },
        { "shoal_container_disk_written_bytes_total",
          "Bytes that a container has written to disks.", READING(written_bytes) },
    };

    for (size_t i = 0; r != NULL && i < ARRAY_LEN(columns); i++) {
        const char *name = columns[i].name;

        describe(m, name, strstr(name, "_total") != NULL ? "counter" : "gauge", columns[i].help);
        for (size_t k = 0; k < r->container_count; k++) {
            const struct container_reading *c = &r->containers[k];
            uint64_t value = *(const uint64_t *)(const void *)((const char *)c + columns[i].member);

            if (c->read_at == 0)
                continue;
            PRINT(m, "%s{container=", name);
            quote(m, c->name);
            PRINT(m, ",service=");
            quote(m, c->service);
            PRINT(m, ",task_id=\"%s\"", c->task_id.text);
            if (strstr(name, "_seconds") != NULL)
                PRINT(m, "} %.3f\n", (double)value / (double)NS_PER_S);
            else
                PRINT(m, "} %" PRIu64 "\n", value);
        }
    }
}

static void print_https(struct metrics *m, const struct served_name_list *names)
{
    static const char name[] = "shoal_https_certificate_expiry_timestamp_seconds";

    describe(m, name, "gauge",
             "When the certificate that this node's proxy serves expires; 0: it has none.");
    for (size_t i = 0; i < names->count; i++) {
        PRINT(m, "%s{host=", name);
        quote(m, names->items[i].host);
        PRINT(m, ",issuer=");
        quote(m, names->items[i].issuer);
        PRINT(m, "} %" PRIu64 "\n", (uint64_t)names->items[i].end / NS_PER_S);
    }
}

static void print_report(struct metrics *m, const struct node_report *r)
{
    gauge(m, "shoal_disk_size_bytes", "Size of the disk of the state directory.", r->disk);
    gauge(m, "shoal_disk_free_bytes", "Free space on the disk of the state directory.",
          r->disk_free);
    gauge(m, "shoal_nodes_without_path", "Running nodes that this node's containers cannot reach.",
          r->peers_cut);
    counter(m, "shoal_relayed_bytes_total", "Bytes forwarded between other nodes.",
            r->relayed_bytes);
    counter(m, "shoal_relay_refused_packets_total",
            "Packets not forwarded because of --relay-limit.", r->relay_refused);
    if (r->cert_end > 0)
        gauge(m, "shoal_certificate_expiry_timestamp_seconds",
              "When the node's certificate expires.", (uint64_t)r->cert_end / NS_PER_S);
    if (r->applied > 0)
        gauge(m, "shoal_raft_applied_index",
              "Last entry of the cluster's log that this manager has applied.", r->applied);
    if (r->https.names.count > 0)
        print_https(m, &r->https.names);
}

/* --- The cluster, as this manager knows it */

static void print_services(struct metrics *m, const struct store *s)
{
    static const struct {
        const char *name, *help;
        size_t member;
    } columns[] = {
        { "shoal_service_tasks_running", "Running tasks of a service.",
          offsetof(struct service_counts, running) },
        { "shoal_service_tasks_ready", "Running tasks of a service that pass their checks.",
          offsetof(struct service_counts, ready) },
        { "shoal_service_tasks_desired", "Tasks that a service should run now.",
          offsetof(struct service_counts, due) },
    };
    struct service_counts count;
    struct store_iter it;

    for (size_t i = 0; i < ARRAY_LEN(columns); i++) {
        describe(m, columns[i].name, "gauge", columns[i].help);
        STORE_EACH (&it, s, OBJECT_SERVICE, struct service, service) {
            if (service->pending_delete)
                continue; /* a new one may have its name */
            health_count_tasks(s, service, &count);
            PRINT(m, "%s{service=", columns[i].name);
            quote(m, service->spec.name);
            PRINT(m, "} %" PRIu64 "\n",
                  *(const uint64_t *)(const void *)((const char *)&count + columns[i].member));
        }
    }
}

static void print_jobs(struct metrics *m, const struct store *s)
{
    static const char *const columns[][2] = {
        { "shoal_job_last_success_timestamp_seconds",
          "When a run of a scheduled job last completed; 0: never." },
        { "shoal_job_last_run_failed",
          "1 if the last finished run of a scheduled job has failed." },
        { "shoal_job_runs_skipped",
          "Runs of a scheduled job that were skipped because the previous run had not ended." },
    };
    struct store_iter it;

    for (size_t i = 0; i < ARRAY_LEN(columns); i++) {
        describe(m, columns[i][0], "gauge", columns[i][1]);
        STORE_EACH (&it, s, OBJECT_SERVICE, struct service, job) {
            if (job->pending_delete || job->schedule == NULL)
                continue;
            const struct periodic_summary runs = periodic_summarize(job->schedule);
            const uint64_t values[] = { (uint64_t)runs.succeeded_at / NS_PER_S, runs.has_failed,
                                        runs.skipped };

            PRINT(m, "%s{service=", columns[i][0]);
            quote(m, job->spec.name);
            PRINT(m, "} %" PRIu64 "\n", values[i]);
        }
    }
}

static void print_findings(struct metrics *m, const struct cluster_health *health)
{
    uint64_t count[SEVERITY_ERROR + 1] = { 0 };

    for (size_t i = 0; i < health->findings.count; i++)
        count[health->findings.items[i].severity]++;
    describe(m, "shoal_findings", "gauge", "Findings of GET /health on this node.");
    for (unsigned i = 0; i <= SEVERITY_ERROR; i++)
        PRINT(m, "shoal_findings{severity=\"%s\"} %" PRIu64 "\n",
              enum_text(&finding_severity_names, (int)i), count[i]);
}

static void print_cluster(struct metrics *m, const struct store *s,
                          const struct cluster_health *health)
{
    gauge(m, "shoal_nodes", "Nodes of the cluster.", health->nodes);
    gauge(m, "shoal_nodes_ready", "Nodes that are ready.", health->nodes_ready);
    gauge(m, "shoal_managers", "Managers of the cluster.", health->managers);
    gauge(m, "shoal_managers_reachable", "Managers that are reachable.",
          health->managers_reachable);
    gauge(m, "shoal_services", "Services of the cluster.", health->services);
    gauge(m, "shoal_services_converged", "Services whose tasks all run the current spec.",
          health->services_converged);
    gauge(m, "shoal_tasks", "Tasks that the managers store, also stopped ones.",
          store_count(s, OBJECT_TASK));
    print_services(m, s);
    print_jobs(m, s);
}

static void print_backups(struct metrics *m, const struct store *s)
{
    static const char name[] = "shoal_volume_backup_timestamp_seconds";
    struct store_iter it;

    describe(m, name, "gauge", "When the last good backup of a volume was taken; 0: never.");
    STORE_EACH (&it, s, OBJECT_VOLUME, struct volume, v) {
        if (v->backup.settings == NULL)
            continue;
        PRINT(m, "%s{volume=", name);
        quote(m, v->name);
        PRINT(m, "} %" PRIu64 "\n", (uint64_t)v->backup.good_at / NS_PER_S);
    }
}

static void print_trials(struct metrics *m, const struct store *s)
{
    static const char name[] = "shoal_volume_trial_timestamp_seconds";
    struct store_iter it;

    describe(m, name, "gauge", "When a backup of a volume last passed a trial restore; 0: never.");
    STORE_EACH (&it, s, OBJECT_VOLUME, struct volume, v) {
        if (!volume_has_trials(v))
            continue;
        PRINT(m, "%s{volume=", name);
        quote(m, v->name);
        PRINT(m, "} %" PRIu64 "\n", (uint64_t)v->backup.trial.passed_at / NS_PER_S);
    }
}

static void print_protected(struct metrics *m, const struct volume *v, const char *by, bool works)
{
    PRINT(m, "%s{volume=", "shoal_volume_protected");
    quote(m, v->name);
    PRINT(m, ",by=\"%s\"} %d\n", by, works);
}

static void print_counts(struct metrics *m, const struct store *s, const struct events *e,
                         const struct history *h)
{
    static const char *const columns[][3] = {
        { "shoal_task_failures_total", "Tasks that have failed or were rejected.", "failures" },
        { "shoal_task_oom_kills_total", "Tasks that were killed for lack of memory.", "oom_kills" },
        { "shoal_task_restarts_total", "Tasks that were started again by a restart policy.",
          "restarts" },
    };
    struct store_iter it;

    for (size_t i = 0; i < ARRAY_LEN(columns); i++) {
        describe(m, columns[i][0], "counter", columns[i][1]);
        STORE_EACH (&it, s, OBJECT_SERVICE, struct service, service) {
            const json_t *counts = json_object_get(e->task_counts, service->id.text);

            if (service->pending_delete)
                continue; /* a new one may have its name */
            PRINT(m, "%s{service=", columns[i][0]);
            quote(m, service->spec.name);
            PRINT(m, "} %lld\n",
                  (long long)json_integer_value(json_object_get(counts, columns[i][2])));
        }
    }
    counter(m, "shoal_leader_changes_total", "Leaders that this manager has seen elected.",
            h == NULL ? 0 : h->leaders);
}

static void print_protection(struct metrics *m, const struct store *s)
{
    struct store_iter it;

    describe(m, "shoal_volume_protected", "gauge",
             "1 if a volume has its mirror, standby copy or backup, and the last attempt has not "
             "failed.");
    STORE_EACH (&it, s, OBJECT_VOLUME, struct volume, v) {
        if (v->mirror != NULL)
            print_protected(m, v, "mirror", volume_mirror_works(v));
        if (v->standby != NULL)
            print_protected(m, v, "standby", volume_standby_works(v));
        if (v->backup.settings != NULL)
            print_protected(m, v, "backup", volume_backups_work(v));
    }
}

/* These series are older than shoal_operation, and alerts use them. */
static void print_outcomes(struct metrics *m, const struct operation_list *all,
                           enum operation_kind kind, const char *name, const char *label)
{
    for (size_t i = 0; i < all->count; i++) {
        if (all->items[i].kind != kind)
            continue;
        PRINT(m, "%s{%s=", name, label);
        quote(m, all->items[i].target);
        PRINT(m, ",verdict=\"%s\"} 1\n", enum_text(&outcome_state_names, (int)all->items[i].state));
    }
}

/* Every kind is shown whatever the role, because no message is: an alert must see a stopped reboot. */
static int print_operations(struct metrics *m, const struct store *s)
{
    struct operation_list all;
    int rc = operations_list(s, clock_wall(), ACCESS_ADMIN, &all);

    describe(m, "shoal_operation", "gauge",
             "1 for the state of a target's last operation of a kind.");
    for (size_t i = 0; i < all.count; i++) {
        const struct operation *op = &all.items[i];

        PRINT(m, "shoal_operation{kind=\"%s\",target=",
              enum_text(&operation_kind_names, (int)op->kind));
        quote(m, op->target);
        PRINT(m, ",target_id=\"%s\",state=\"%s\"} 1\n", op->target_id.text,
              enum_text(&outcome_state_names, (int)op->state));
    }
    describe(m, "shoal_service_change", "gauge", "1 for the outcome of a service's last change.");
    print_outcomes(m, &all, OPERATION_UPDATE, "shoal_service_change", "service");
    describe(m, "shoal_stack_deploy", "gauge", "1 for the outcome of a stack's last deploy.");
    print_outcomes(m, &all, OPERATION_DEPLOY, "shoal_stack_deploy", "stack");
    operations_deinit(&all);
    return rc;
}

/* --- For tests: is_settled in tests/e2e/lib_cluster.sh reads these */

#ifdef SHOAL_DCHECK
/* Whether the task is still starting or stopping. A task on a node that is down does not count,
 * because it cannot progress until the node returns. */
static bool is_under_way(const struct store *s, const struct task *t)
{
    const struct node *n = store_node(s, &t->node_id);
    const enum task_state state = t->status.state;

    if (n != NULL && node_is_down(n))
        return false;
    return !task_state_is_terminal(state) &&
           (state != TASK_RUNNING || t->desired_state != TASK_RUNNING);
}

static void print_backlog(struct metrics *m, const struct api_backend *b, const struct store *s)
{
    struct backlog backlog;
    struct store_iter it;
    uint64_t tasks = 0;

    if (b->backlog == NULL)
        return;
    b->backlog(b->ctx, &backlog);
    if (s != NULL)
        STORE_EACH (&it, s, OBJECT_TASK, struct task, t)
            tasks += is_under_way(s, t);
    gauge(m, "shoal_test_backlog",
          "Number of busy daemon components, plus tasks that are starting or stopping.",
          tasks + backlog.agent_is_busy + backlog.leader_is_busy);
    gauge(m, "shoal_test_version_held", "Version of the node's assignment.", backlog.version_held);
    gauge(m, "shoal_test_versions_sent",
          "Sum of the assignment versions that this leader has sent.", backlog.versions_sent);
}
#endif

void handle_metrics(struct request *r)
{
    const struct api_backend *b = &r->api->cfg.backend;
    const struct store *store = request_store(r);
    struct cluster_health health = { 0 };
    struct survey self = { 0 };
    struct metrics m = { 0 };
    int rc = health_probe_self(r, &self);

    buf_init(&m.text, METRICS_LEN_MAX);
    if (rc == 0)
        rc = health_collect(r, &self, &health);
    if (rc == 0) {
        print_report(&m, &self.probes.items[0].report);
        print_process(&m);
        print_node(&m, r);
        print_containers(&m, b->readings == NULL ? NULL : b->readings(b->ctx));
        print_findings(&m, &health);
        if (store != NULL) {
            print_cluster(&m, store, &health);
            print_backups(&m, store);
            print_trials(&m, store);
            print_protection(&m, store);
            print_counts(&m, store, &r->api->events, request_history(r));
            rc = print_operations(&m, store);
        }
#ifdef SHOAL_DCHECK
        print_backlog(&m, b, store);
#endif
        buf_put_byte(&m.text, '\0');
        rc = rc < 0 ? rc : buf_error(&m.text);
    }
    if (rc == 0)
        reply_text(r, MHD_HTTP_OK, "text/plain; version=0.0.4; charset=utf-8",
                   (const char *)m.text.ptr);
    else
        reply_error(r, rc, NULL);
    buf_deinit(&m.text);
    fields_deinit(&survey_type, &self);
    fields_deinit(&cluster_health_type, &health);
}
