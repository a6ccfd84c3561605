/* chaos/lab/aim.c - Where replicas, primaries and volumes are.
 *
 * The lab runs a primary check itself, also the service's own. So it finds the primary while the managers
 * are out of reach, and notices a former primary that has not stepped down. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/lab/api.h"
#include "chaos/lab/lab_impl.h"

enum { CHECK_MS = 5000 };

static bool has_text(const json_t *json, const char *path, const char *text)
{
    return strcmp(api_text(json, path), text) == 0;
}

/* NULL: there is none. */
static const json_t *find(const json_t *list, const char *path, const char *text)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        if (has_text(json_array_get(list, i), path, text))
            return json_array_get(list, i);
    return NULL;
}

static void refresh(struct lab *lab, json_t **kept, const char *url)
{
    json_t *answer = cluster_get(lab, url);

    if (answer == NULL)
        return;
    json_decref(*kept);
    *kept = answer;
}

static void add(struct lab *lab, struct placed p, const char *node_id, const char *name,
                const char *full_name)
{
    (void)pthread_mutex_lock(&lab->lock);
    p.node = node_by_id(lab, node_id);
    (void)pthread_mutex_unlock(&lab->lock);
    if (p.node == lab->node_count)
        return;
    /* The managers need a moment to notice that a container or its node is gone. */
    if (p.kind == PLACED_REPLICA && lab->options->attach == NULL &&
        container_process(lab, p.node, p.container) == 0)
        return;
    if (lab->aims.placed_count == PLACED_MAX) {
        lab->record->incomplete = true;
        return;
    }
    (void)snprintf(p.name, sizeof(p.name), "%s", name);
    (void)snprintf(p.full_name, sizeof(p.full_name), "%s", full_name);
    lab->aims.placed[lab->aims.placed_count++] = p;
}

static bool is_live(const json_t *task)
{
    return has_text(task, "Status.State", "running") && has_text(task, "DesiredState", "running");
}

static void add_replica(struct lab *lab, const json_t *task)
{
    const json_t *service = find(lab->aims.services, "ID", api_text(task, "ServiceID"));
    const char *full = api_text(service, "Spec.Name"), *title = service_title(lab->record, full);
    struct placed p = { .kind = PLACED_REPLICA, .slot = (unsigned)api_number(task, "Slot") };

    (void)snprintf(p.container, sizeof(p.container), "%s",
                   api_text(task, "Status.ContainerStatus.ContainerID"));
    if (service != NULL && is_live(task))
        add(lab, p, api_text(task, "NodeID"), service_prefix(lab, title)[0] == '\0' ? full : title,
            full);
}

/* Whether a service with several replicas has made the name from a template. */
static bool is_of_slot(const json_t *services, const json_t *volume)
{
    const json_t *service =
        find(services, "Spec.Name",
             str_or_empty(json_string_value(json_array_get(api_at(volume, "Services"), 0))));
    const json_t *mounts = api_at(service, "Spec.TaskTemplate.ContainerSpec.Mounts");

    return api_number(service, "Spec.Mode.Replicated.Replicas") > 1 &&
           find(mounts, "Source", api_text(volume, "Name")) == NULL;
}

static void add_volume(struct lab *lab, const json_t *volume)
{
    const char *name = api_text(volume, "Name");
    const struct placed p = {
        .kind =
            api_text(volume, "Mirror.NodeID")[0] == '\0' ? PLACED_VOLUME : PLACED_MIRRORED_VOLUME,
        .is_of_slot = is_of_slot(lab->aims.services, volume),
    };

    if (has_text(volume, "State", "held") || has_text(volume, "State", "new"))
        add(lab, p, api_text(volume, "NodeID"), service_title(lab->record, name), name);
}

static int by_name(const void *a, const void *b)
{
    const struct placed *x = a, *y = b;
    const int order = strcmp(x->name, y->name);

    return order != 0 ? order : (x->slot > y->slot) - (x->slot < y->slot);
}

void aims_look(struct lab *lab)
{
    struct lab_aims *a = &lab->aims;

    refresh(lab, &a->services, "/services");
    refresh(lab, &a->tasks, "/tasks");
    refresh(lab, &a->volumes, "/cluster/volumes");
    a->placed_count = 0;
    a->victim = NULL;
    for (size_t i = 0; i < json_array_size(a->tasks); i++)
        add_replica(lab, json_array_get(a->tasks, i));
    for (size_t i = 0; i < json_array_size(a->volumes); i++)
        add_volume(lab, json_array_get(a->volumes, i));
    qsort(a->placed, a->placed_count, sizeof(*a->placed), by_name);
}

struct cluster_view aims_view(struct lab *lab)
{
    struct cluster_view view = { .count = lab->node_count,
                                 .spares = lab->spares,
                                 .placed = lab->aims.placed,
                                 .placed_count = lab->aims.placed_count };

    (void)pthread_mutex_lock(&lab->lock);
    for (size_t i = 0; i < lab->node_count; i++) {
        view.nodes[i].manager = lab->nodes[i].manages;
        view.nodes[i].leader = lab->nodes[i].leads;
    }
    (void)pthread_mutex_unlock(&lab->lock);
    return view;
}

void aims_deinit(struct lab_aims *a)
{
    json_decref(a->services);
    json_decref(a->tasks);
    json_decref(a->volumes);
}

/* --- Primaries */

static bool is_primary_needed(const struct lab *lab, const struct placed *p)
{
    const struct scenario *s = lab->scenario;
    bool is_needed = lab->record->sweep != NULL;

    for (const struct scenario_fault *f = s->faults; f < s->faults + s->fault_count; f++) {
        const struct aim *aims[FAULT_AIMS_MAX];

        for (size_t i = 0, count = fault_aims(f, aims); i < count; i++)
            is_needed |=
                (aims[i]->kind == AIM_PRIMARY || aims[i]->kind == AIM_SECONDARY) &&
                (strcmp(aims[i]->name, p->name) == 0 || strcmp(aims[i]->name, p->full_name) == 0);
    }
    return is_needed && p->kind == PLACED_REPLICA;
}

/* The command that succeeds only in the primary; without a word if none is known or needed. */
static struct arguments check_of(const struct lab *lab, const struct placed *p)
{
    const json_t *service = find(lab->aims.services, "Spec.Name", p->full_name);
    const json_t *labels = api_at(service, "Spec.TaskTemplate.ContainerSpec.Labels");
    const char *label = json_string_value(json_object_get(labels, "shoal.primary.cmd"));
    const char *line = str_or(scenario_primary_command(lab->scenario, p->name),
                              scenario_primary_command(lab->scenario, p->full_name));
    json_auto_t *words = line != NULL || label == NULL ? NULL : json_loads(label, 0, NULL);
    struct arguments check = {};

    if (!is_primary_needed(lab, p) || (line == NULL && label == NULL))
        return check;
    for (size_t i = 0; i < json_array_size(words); i++)
        arguments_add(&check, "%s", str_or_empty(json_string_value(json_array_get(words, i))));
    return check.count > 0 ? check : shell_command(str_or(line, label));
}

static size_t count_primaries(const struct lab_aims *a, const struct placed *of)
{
    size_t count = 0;

    for (const struct placed *p = a->placed; p < a->placed + a->placed_count; p++)
        count += p->is_primary && strcmp(p->full_name, of->full_name) == 0;
    return count;
}

static void ask(struct lab *lab, struct placed *p)
{
    struct arguments check = check_of(lab, p);
    const pid_t process = check.count == 0 ? 0 : container_process(lab, p->node, p->container);
    [[gnu::cleanup(buf_deinit)]] struct buf output;

    buf_init(&output, MIB);
    p->is_primary = process > 0 && container_run(process, /*has_its_network=*/true, &check,
                                                 &(struct arguments){}, CHECK_MS, &output) == 0;
}

/* A replica on a node with a fault may hang, or may have been replaced as the primary. */
void aims_ask_for_primaries(struct lab *lab)
{
    const uint64_t faulted = faulted_nodes(lab);
    struct lab_aims *a = &lab->aims;

    for (struct placed *p = a->placed; p < a->placed + a->placed_count; p++)
        if ((faulted >> p->node & 1) == 0)
            ask(lab, p);
    for (struct placed *p = a->placed; p < a->placed + a->placed_count; p++)
        if (faulted >> p->node & 1 && count_primaries(a, p) == 0)
            ask(lab, p);
}

/* --- Before a fault */

static bool is_behind(const struct lab *lab, char *why, size_t len)
{
    const struct lab_aims *a = &lab->aims;

    for (size_t i = 0; i < json_array_size(a->tasks); i++) {
        const json_t *task = json_array_get(a->tasks, i);
        const json_t *service = find(a->services, "ID", api_text(task, "ServiceID"));

        if (is_live(task) && has_text(task, "Status.Message", "not ready"))
            return (void)snprintf(why, len, "%s.%d is not ready: %s",
                                  service_title(lab->record, api_text(service, "Spec.Name")),
                                  (int)api_number(task, "Slot"), api_text(task, "Status.Err")),
                   true;
    }
    for (size_t i = 0; i < json_array_size(a->volumes); i++) {
        const json_t *v = json_array_get(a->volumes, i);

        if (has_text(v, "Mirror.State", "behind") || has_text(v, "Mirror.State", "catching_up"))
            return (void)snprintf(why, len, "the mirror of %s is not in sync",
                                  service_title(lab->record, api_text(v, "Name"))),
                   true;
    }
    return false;
}

bool aims_are_unsettled(struct lab *lab, char *why, size_t len)
{
    const struct lab_aims *a = &lab->aims;
    const struct aim *aims[FAULT_AIMS_MAX];
    bool is_aimed = lab->record->sweep != NULL;

    for (size_t i = 0; i < lab->scenario->fault_count; i++)
        is_aimed |= fault_aims(&lab->scenario->faults[i], aims) > 0;
    if (!is_aimed)
        return false;
    aims_look(lab);
    if (lab->record->sweep != NULL && is_behind(lab, why, len))
        return true;
    aims_ask_for_primaries(lab);
    for (const struct placed *p = a->placed; p < a->placed + a->placed_count; p++)
        if (check_of(lab, p).count > 0 && count_primaries(a, p) != 1)
            return (void)snprintf(why, len, "%s: the primary check passes in %zu replicas", p->name,
                                  count_primaries(a, p)),
                   true;
    return false;
}
