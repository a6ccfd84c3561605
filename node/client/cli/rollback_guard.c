/* Refuses a rollback that would delete the points to which its data is to return. */
#include "node/client/cli/rollback_guard.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/sys/clock.h"
#include "node/client/cli/spec/moment.h"
#include "node/client/stack/file/stack.h"
#include "node/shared/object/volume.h"

/* --- What a spec asks of a volume */

/* The managers ignore the labels of a service that has not used the volume yet: volume_serves(). */
static bool is_served(const json_t *row, const char *service)
{
    const size_t count = json_array_size(at(row, "Services"));

    EACH_ITEM (user, at(row, "Services")) {
        if (text_is(user.value, "", service))
            return true;
    }
    return count == 0 || count == VOLUME_SERVICES_MAX;
}

/* A source with placeholders stands for each name that has the text before and after them. */
static bool fits_template(const char *source, const char *name)
{
    const char *first = strstr(source, "{{"), *last = strrchr(source, '}');
    size_t head, tail;

    if (first == NULL || last == NULL)
        return false;
    head = (size_t)(first - source);
    tail = strlen(last + 1);
    return strlen(name) >= head + tail && strncmp(name, source, head) == 0 &&
           strcmp(name + strlen(name) - tail, last + 1) == 0;
}

struct mounting {
    bool is_mounted;
    bool is_data; /* one of the mounts is not marked as a cache */
    bool has_size;
};

static void add_mounts(struct mounting *m, const json_t *container, const char *volume,
                       bool is_user)
{
    EACH_ITEM (mount, at(container, "Mounts")) {
        const char *source = text_at(mount.value, "Source");
        const json_t *options = at(mount.value, "VolumeOptions");

        if (!text_is(mount.value, "Type", "volume") ||
            (strcmp(source, volume) != 0 && !(is_user && fits_template(source, volume))))
            continue;
        m->is_mounted = true;
        m->is_data = m->is_data || strcmp(stack_label(options, LABEL_VOLUME_CACHE), "true") != 0;
        m->has_size = m->has_size || stack_label(options, LABEL_VOLUME_MIRROR)[0] != '\0';
    }
}

/* `spec` is NULL for a service that does not exist.  -ENOMEM */
static int read_use(const json_t *spec, const json_t *row, struct volume_use *out)
{
    const bool is_user = is_served(row, text_at(spec, "Name"));
    json_auto_t *sidecars = stack_get_sidecars(spec);
    struct str_map labels = { 0 };
    struct mounting m = { 0 };
    int rc = 0;

    *out = (struct volume_use){ 0 };
    /* A global service has a volume of its own on each node, and no say in the claim. */
    if (at(spec, "Mode.Global") != NULL || at(spec, "Mode.GlobalJob") != NULL)
        return 0;
    add_mounts(&m, at(spec, STACK_CONTAINER), text_at(row, "Name"), is_user);
    EACH_ITEM (sidecar, sidecars)
        add_mounts(&m, at(sidecar.value, "ContainerSpec"), text_at(row, "Name"), is_user);
    out->is_mounted = m.is_mounted;
    /* The labels of a service do not apply to its caches. */
    if (!m.is_data)
        return 0;
    EACH_FIELD (label, at(spec, "Labels")) {
        if (rc == 0)
            rc = str_map_set(&labels, label.key, text_at(label.value, ""));
    }
    out->points = points_wish_of(&labels);
    out->asks_for_mirror = m.has_size || out->points.is_to_survive ||
                           str_map_get(&labels, LABEL_VOLUME_MIRROR) != NULL;
    str_map_clear(&labels);
    return rc;
}

static int read_change(const char *name, const json_t *before, const json_t *after,
                       const json_t *row, struct service_change *out)
{
    int rc = read_use(before, row, &out->before);

    out->name = name;
    if (rc == 0)
        rc = read_use(after, row, &out->after);
    /* A service that has not used the volume counts only once its task is placed, which may be late
     * or never. So its labels can cause a loss, but cannot prevent one. */
    if (!is_served(row, name)) {
        out->before = (struct volume_use){ 0 };
        if (before == after)
            out->after = out->before;
    }
    return rc;
}

/* --- One volume */

static struct points_limits limits_of(const json_t *claim)
{
    const json_int_t budget = number_at(claim, "Mirror.Points.Budget");

    return (struct points_limits){
        .keep = number_at(claim, "Mirror.Points.Keep"),
        .space = (uint64_t)(budget != 0 ? budget : number_at(claim, "Mirror.Size")),
    };
}

/* The older labels never have to give more time or space than the volume has now. */
static struct points_need need_of(const struct guarded_volume *v)
{
    const struct points_limits needed =
        points_limits_needed(limits_of(v->claim), v->age, v->points_size);

    return (struct points_need){
        .keep = needed.keep,
        .space = needed.space,
        .volume_size = (uint64_t)number_at(v->claim, "Mirror.Size"),
        .needs_mirror_label = text_is(v->claim, "Protection.Mirror", "labels"),
    };
}

static const json_t *item_with(const json_t *list, const char *path, const char *text)
{
    EACH_ITEM (item, list) {
        if (text_is(item.value, path, text))
            return item.value;
    }
    return NULL;
}

int rollback_loss_of(const struct guarded_volume *v, const json_t *services, const json_t *revision,
                     const char **out_service)
{
    const json_t *older = at(revision, "services");
    const struct points_need need = need_of(v);
    struct service_change *all =
        calloc(json_array_size(services) + json_object_size(older) + 1, sizeof(*all));
    size_t count = 0;
    int rc = 0;

    if (all == NULL)
        return -ENOMEM;
    /* The rollback replaces or removes each service of the stack, and leaves the others as they are. */
    EACH_ITEM (s, services) {
        const json_t *spec = at(s.value, "Spec");
        const char *name = text_at(spec, "Name");
        const bool is_own = text_is(revision, "Name", stack_label(spec, STACK_LABEL));

        if (rc == 0)
            rc = read_change(name, spec, is_own ? json_object_get(older, name) : spec, v->row,
                             &all[count++]);
    }
    EACH_FIELD (s, older) {
        if (rc == 0 && item_with(services, "Spec.Name", s.key) == NULL)
            rc = read_change(s.key, NULL, s.value, v->row, &all[count++]);
    }
    if (rc == 0)
        rc = (int)points_loss_of(all, count, &need, out_service);
    free(all);
    return rc;
}

/* --- Requests */

/* The list also has rows for plain volumes of the same name on other nodes. */
static const json_t *row_of_claim(const json_t *rows, const char *volume)
{
    EACH_ITEM (row, rows) {
        if (text_is(row.value, "Name", volume) && at(row.value, "Services") != NULL)
            return row.value;
    }
    return NULL;
}

static void warn_of(unsigned risks, const char *stack, const char *volume)
{
    if ((risks & RISK_OF_EXPIRY) != 0)
        (void)stack_report(
            "warning: the point of volume %s may expire during the rollback of the services; to "
            "rewind the data before it expires, run `shoal stack rewind %s --to TIME` first",
            volume, stack);
    if ((risks & RISK_OF_EVICTION) != 0)
        (void)stack_report("warning: the points of volume %s nearly fill their space, so writes "
                           "may delete the oldest points during the rollback of the services",
                           volume);
}

static bool check_volume(struct invocation *in, const struct rewind_target *t, const json_t *rows,
                         const json_t *services, const json_t *revision, unsigned *risks)
{
    static const char *const causes[] = {
        [LOSS_OF_POINTS] = "keeps no points",
        [LOSS_OF_MIRROR] = "asks for no mirror",
        [LOSS_OF_TIME] = "keeps points for too short a time",
        [LOSS_OF_SPACE] = "gives the points too little space",
    };
    json_auto_t *claim = get_json(in, "/cluster/volumes/%s", in_url(in, t->volume).text);
    struct guarded_volume v = { .row = row_of_claim(rows, t->volume),
                                .claim = claim,
                                .age = clock_wall_exact() - t->time };
    struct point_spans points = { 0 };
    const bool is_read = claim != NULL && points_fetch(in, t->volume, &points);
    const int64_t age = point_age_of(&points, t->time);
    const char *service = "";
    int loss;

    v.age = MAX(v.age, age); /* this computer's clock may be behind the holder's */
    v.points_size = points.size;
    fields_deinit(&point_spans_type, &points);
    if (!is_read)
        return false;
    if (t->time != 0 && age < 0)
        return stack_report("volume %s no longer has its point of %s, so nothing has been "
                            "changed; `shoal volume points` lists the times that it has",
                            t->volume, moment_show(t->time).text);
    /* These managers set the points aside again, if the rollback lowers a label. */
    if (at(claim, "Mirror.Points.SetAside") != NULL)
        return true;
    loss = rollback_loss_of(&v, services, revision, &service);
    if (loss < 0)
        return stack_report("out of memory");
    if (loss == LOSS_OF_NOTHING && t->time != 0) {
        const unsigned found = points_risks_of(limits_of(claim), age, v.points_size);

        warn_of(found & ~*risks, text_at(revision, "Name"), t->volume);
        *risks |= found;
    }
    return loss == LOSS_OF_NOTHING ||
           stack_report(
               "the rollback could delete the points of volume %s before its data is rewound, "
               "because service %s %s; run `shoal stack rewind %s --to TIME`, then deploy the "
               "older compose file with the current labels or `survive: true`",
               t->volume, service, causes[loss], text_at(revision, "Name"));
}

bool rollback_check_points(struct invocation *in, const struct rewind_plan *plan,
                           const json_t *revision, struct rollback_risks *risks)
{
    json_auto_t *services = get_json(in, "/services");
    json_auto_t *rows = services == NULL ? NULL : get_json(in, "/cluster/volumes");
    bool is_good = rows != NULL;

    if (plan->request.targets.count > REWIND_VOLUMES_MAX)
        return stack_report("at most %d volumes can go back together", REWIND_VOLUMES_MAX);
    for (size_t i = 0; i < plan->request.targets.count && is_good; i++)
        is_good = check_volume(in, &plan->request.targets.items[i], rows, services, revision,
                               &risks->of_volume[i]);
    return is_good;
}
