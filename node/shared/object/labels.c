/* This file reads and checks labels by the table in labels.h, and words the warnings about the others. */
#include "node/shared/object/labels.h"

#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/text/distance.h"
#include "base/text/parse.h"
#include "base/time/time_text.h"
#include "base/utf8.h"
#include "node/shared/object/service.h"
#include "node/shared/object/sidecar.h"

#define KEY_LEN_MAX 100 /* that is shown and compared */

static_assert(SERVICE_TASKS_MAX == 65536, "LABEL_IS_REPLICAS spells the number out");

#define AS_DEF(k, p, f, o, h, s, ...) \
    { .key = (k),                     \
      .places = (p),                  \
      .fallback = (f),                \
      .option = (o),                  \
      .placeholder = (h),             \
      .sentence = (s),                \
      __VA_ARGS__ },
const struct label_def label_defs[] = { LABEL_TABLE(AS_DEF){ .key = NULL } };

static bool begins(const char *key, const char *prefix)
{
    return strncmp(key, prefix, strlen(prefix)) == 0;
}

/* A family that ends with a dot does not include its own name. */
static bool is_in_family(const char *key, const char *family)
{
    size_t len = strlen(family);

    return begins(key, family) && (family[len - 1] == '.' || key[len] == '\0' || key[len] == '.');
}

const struct label_def *label_find(const char *key, unsigned places)
{
    if (!begins(key, LABEL_PREFIX))
        return NULL;
    for (const struct label_def *d = label_defs; d->key != NULL; d++)
        if ((d->places & places) != 0 &&
            (d->prefix != NULL ? begins(key, d->prefix) : strcmp(key, d->key) == 0))
            return d;
    return NULL;
}

bool label_protects(const struct label_def *def)
{
    return def->topic == TOPIC_PROTECTION;
}

bool label_is_backup_command(const char *key)
{
    return strcmp(key, LABEL_BACKUP_HOOK) == 0 || strcmp(key, LABEL_BACKUP_TRIAL_CMD) == 0;
}

/* --- Values */

struct value {
    int64_t number; /* for a choice, the position of the word, from 1 */
    double amount;
};

static bool parse(const struct label_def *d, const char *text, struct value *out)
{
    *out = (struct value){ 0 };
    switch (d->type) {
    case LABEL_TEXT:
        return true;
    case LABEL_CHOICE:
        while (out->number < (int64_t)ARRAY_LEN(d->words) && d->words[out->number] != NULL)
            if (strcmp(text, d->words[out->number++]) == 0)
                return true;
        return false;
    case LABEL_COUNT:
    case LABEL_INTEGER:
        return (d->type == LABEL_INTEGER || text[strspn(text, "0123456789")] == '\0') &&
               parse_int(text, (int64_t)d->min, (int64_t)d->max, &out->number);
    case LABEL_AMOUNT:
        return parse_real(text, d->min, d->max, &out->amount);
    case LABEL_SIZE:
        return parse_size(text, (uint64_t *)&out->number) && (double)out->number >= d->min &&
               (double)out->number <= d->max;
    case LABEL_TIME:
        return duration_parse(slice_of_str(text), &out->number) == 0 &&
               (double)out->number >= d->min && (double)out->number <= d->max;
    }
    UNREACHABLE("every type has a case");
}

bool label_accepts(const struct label_def *def, const char *text)
{
    return parse(def, text, &(struct value){ 0 });
}

static struct value value_of(const struct str_map *labels, const char *key)
{
    const struct label_def *d = label_find(key, LABEL_ANYWHERE);
    const char *text = str_map_get(labels, key);
    struct value v;

    CHECK(d != NULL);
    return (text != NULL && parse(d, text, &v)) || parse(d, d->fallback, &v) ? v
                                                                             : (struct value){ 0 };
}

int64_t label_number(const struct str_map *labels, const char *key)
{
    return value_of(labels, key).number;
}

double label_amount(const struct str_map *labels, const char *key)
{
    return value_of(labels, key).amount;
}

bool label_is_true(const struct str_map *labels, const char *key)
{
    return label_number(labels, key) == 1;
}

const char *labels_first_of(const struct str_map *labels, const char *family)
{
    for (size_t i = 0; i < labels->count; i++)
        if (is_in_family(labels->items[i].key, family))
            return labels->items[i].key;
    return NULL;
}

bool labels_have_topic(const struct str_map *labels, unsigned places, enum label_topic topic)
{

    for (size_t i = 0; i < labels->count; i++) {
        const struct label_def *d = label_find(labels->items[i].key, places);

        if (d != NULL && d->topic == topic)
            return true;
    }
    return false;
}

/* --- Checks */

#define FOR_SERVICE   "use --allow, or `labels` inside `deploy` in a stack file"
#define FOR_CONTAINER "use --container-label, or `labels` outside `deploy` in a stack file"
#define NOT_MAIN      (LABEL_ON_SERVICE | LABEL_ON_SIDECAR)

/* Released versions refuse these keys where they have no row. The list must not grow: a request that an
 * older version accepts gets a warning. */
static const struct {
    unsigned places;
    bool are_families;
    const char *keys[7], *why;
} refusals[] = {
    { LABEL_ON_SERVICE | LABEL_ON_CLUSTER,
      true,
      { LABEL_REBALANCE, LABEL_SCHEDULE, LABEL_AUTOSCALE },
      "unknown setting; docs/reference/labels.md lists them" },
    { LABEL_ON_SERVICE,
      true,
      { LABEL_CANARY },
      "unknown setting; docs/reference/labels.md lists them" },
    { LABEL_ON_SERVICE,
      true,
      { LABEL_ALLOW },
      "unknown setting; there are " LABEL_ALLOW " and " LABEL_ALLOW_MODE },
    { LABEL_ON_CONTAINER,
      true,
      { LABEL_READINESS_PREFIX },
      "unknown setting; must be cmd, interval, timeout or retries" },
    { LABEL_ON_CONTAINER | LABEL_ON_SIDECAR,
      true,
      { LABEL_ALLOW },
      "must be a label of the service: " FOR_SERVICE },
    { NOT_MAIN,
      true,
      { LABEL_READINESS_PREFIX, LABEL_PUBLISH_PREFIX },
      "must be a label of the main container: " FOR_CONTAINER },
    { NOT_MAIN,
      false,
      { LABEL_SIDECARS, LABEL_PRIVILEGED, LABEL_DEVICES, LABEL_API_ACCESS, LABEL_PRIMARY_CMD,
        LABEL_IDENTITY },
      "must be a label of the main container: " FOR_CONTAINER },
};

static const char *refusal_of(const char *key, unsigned places)
{
    for (size_t i = 0; i < ARRAY_LEN(refusals); i++)
        for (const char *const *k = refusals[i].keys; *k != NULL; k++)
            if ((refusals[i].places & places) != 0 &&
                (refusals[i].are_families ? is_in_family(key, *k) : strcmp(key, *k) == 0))
                return refusals[i].why;
    return NULL;
}

/* Old stored services may have any value in this label, so a wrong one gets a warning. */
static bool is_lenient(const char *key)
{
    return strcmp(key, LABEL_TAKE_PORTS) == 0;
}

int labels_check_values(const struct str_map *labels, unsigned places, const char *prefix,
                        struct errmsg *why)
{
    for (size_t i = 0; i < labels->count; i++) {
        const char *key = labels->items[i].key;
        const struct label_def *d = begins(key, prefix) ? label_find(key, places) : NULL;

        if (d == NULL || is_lenient(key) || label_protects(d) ||
            label_accepts(d, str_or_empty(labels->items[i].value)))
            continue;
        /* Released versions take an empty value of this one for "false". */
        if (str_is_empty(labels->items[i].value) && strcmp(key, LABEL_PRIVILEGED) == 0)
            continue;
        if (d->names_option)
            return errmsg_set(why, ERR_INVALID, "label %s (--%s): must be %s", key, d->option,
                              d->values);
        return errmsg_set(why, ERR_INVALID, "label %s: must be %s", key, d->values);
    }
    return 0;
}

int labels_check(const struct str_map *labels, unsigned places, struct errmsg *why)
{
    for (size_t i = 0; i < labels->count; i++) {
        const char *key = labels->items[i].key, *refusal = refusal_of(key, places);

        if (refusal != NULL && label_find(key, places) == NULL)
            return errmsg_set(why, ERR_INVALID, "label %.*s: %s", KEY_LEN_MAX, key, refusal);
    }
    return labels_check_values(labels, places, LABEL_PREFIX, why);
}

/* --- Warnings */

/* Of a pattern, only the prefix counts. */
static size_t distance(const char *key, const struct label_def *d)
{
    const char *valid = str_or(d->prefix, d->key);
    size_t len = MIN(strlen(key), d->prefix != NULL ? strlen(valid) : KEY_LEN_MAX);

    return text_distance(slice_of(key, len), valid);
}

const struct label_def *label_nearest(const char *key, unsigned places)
{
    const struct label_def *best = label_defs;
    size_t least = SIZE_MAX;

    for (const struct label_def *d = label_defs; d->key != NULL; d++) {
        size_t cost = 2 * distance(key, d) + ((d->places & places) == 0);

        if (cost < least && !d->is_written_by_shoal) {
            least = cost;
            best = d;
        }
    }
    return best;
}

/* Continues "a label of". A service comes first, since most labels are set there. */
static const char *place_of(const struct label_def *d)
{
    if (label_find(d->key, LABEL_ON_SERVICE) != NULL)
        return "a service: use --label, or `labels` inside `deploy` in a stack file";
    if ((d->places & LABEL_ON_CONTAINER) != 0)
        return "a service's container: " FOR_CONTAINER;
    if ((d->places & LABEL_ON_MOUNT) != 0)
        return "a service's mount: use --mount with volume-label=, or `labels` of the volume in a "
               "stack file";
    return (d->places & LABEL_ON_PROXY) != 0 ? "the HTTPS proxy: see `shoal https enable --help`"
                                             : "the cluster: see `shoal update --help`";
}

bool label_warning(const char *key, unsigned places, struct errmsg *out)
{
    const struct label_def *d = label_find(key, LABEL_ANYWHERE);

    if (!begins(key, LABEL_PREFIX) || label_find(key, places) != NULL)
        return false;
    if (d != NULL && !d->is_written_by_shoal) {
        (void)errmsg_set(out, 0, "label %.*s has no effect here: it is a label of %s", KEY_LEN_MAX,
                         key, place_of(d));
    } else {
        bool is_here = ((d = label_nearest(key, places))->places & places) != 0;

        (void)errmsg_set(out, 0, "label %.*s has no effect: no such setting; the nearest is %s%s%s",
                         KEY_LEN_MAX, key, d->key, is_here ? "" : ", a label of ",
                         is_here ? "" : place_of(d));
    }
    utf8_repair(out->text); /* the key may be cut within a character */
    return true;
}

static bool value_warning(const char *key, const char *value, unsigned places, struct errmsg *out)
{
    const struct label_def *d = is_lenient(key) ? label_find(key, places) : NULL;

    if (d == NULL || str_is_empty(value) || label_accepts(d, value))
        return false;
    (void)errmsg_set(out, 0, "label %s has no effect: it must be %s", key, d->values);
    return true;
}

/* Leaves out the keys that differ by more than `edits_max` from each label of Shoal. */
static int collect(const struct str_map *labels, unsigned places, size_t edits_max,
                   struct str_list *out)
{
    struct errmsg warning;
    int rc = 0;

    for (size_t i = 0; i < labels->count && out->count < LABEL_WARNINGS_MAX && rc == 0; i++)
        if ((label_warning(labels->items[i].key, places, &warning) &&
             distance(labels->items[i].key, label_nearest(labels->items[i].key, places)) <=
                 edits_max) ||
            value_warning(labels->items[i].key, labels->items[i].value, places, &warning))
            rc = str_list_append(out, warning.text);
    return rc;
}

int labels_warn(const struct str_map *labels, unsigned places, struct str_list *out)
{
    return collect(labels, places, SIZE_MAX, out);
}

static int warn_of_container(const struct task_container *c, unsigned place, size_t edits_max,
                             struct str_list *out)
{
    int rc = collect(&c->labels, place, edits_max, out);

    for (size_t i = 0; i < c->mounts.count && rc == 0; i++)
        if (c->mounts.items[i].volume_options != NULL)
            rc =
                collect(&c->mounts.items[i].volume_options->labels, LABEL_ON_MOUNT, edits_max, out);
    return rc;
}

static int collect_of_service(const struct service_spec *spec, size_t edits_max,
                              struct str_list *out)
{
    bool is_proxy = strcmp(str_or_empty(spec->name), HTTPS_PROXY) == 0;
    int rc =
        collect(&spec->labels, LABEL_ON_SERVICE | (is_proxy ? LABEL_ON_PROXY : 0), edits_max, out);
    struct sidecar_list sidecars;

    if (rc < 0 || spec->task.container == NULL)
        return rc;
    rc = warn_of_container(spec->task.container, LABEL_ON_CONTAINER, edits_max, out);
    IGNORE(sidecars_read(&spec->task, &sidecars, &(struct errmsg){ "" })); /* then there are none */
    for (size_t i = 0; i < sidecars.count && rc == 0; i++)
        rc = warn_of_container(&sidecars.items[i].container, LABEL_ON_SIDECAR, edits_max, out);
    sidecars_clear(&sidecars);
    return rc;
}

int labels_warn_of_service(const struct service_spec *spec, struct str_list *out)
{
    return collect_of_service(spec, SIZE_MAX, out);
}

int labels_check_new(const struct service_spec *now, const struct service_spec *spec,
                     struct errmsg *why)
{
    struct str_list known = { 0 }, found = { 0 };
    int rc = collect_of_service(spec, 2, &found);

    if (rc == 0 && now != NULL)
        rc = collect_of_service(now, 2, &known);
    for (size_t i = 0; rc == 0 && i < found.count; i++)
        if (!str_list_has(&known, found.items[i]))
            rc = errmsg_set(why, ERR_INVALID, "service %s: %s", str_or_empty(spec->name),
                            found.items[i]);
    str_list_clear(&known);
    str_list_clear(&found);
    return rc;
}
