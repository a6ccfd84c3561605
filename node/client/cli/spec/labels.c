/* This file makes options from the rows of the table of labels, and labels from their values. */
#include "node/client/cli/spec/labels.h"

#include <stdio.h>
#include <string.h>

#include "node/client/cli/output/printable.h"

static const struct option_def no_options[] = { OPTIONS_END };

/* A row without an option for these places includes an empty table, so it adds nothing. */
#define AS_OPTION(wanted, key, places, fallback, option, value, sentence, ...)        \
    { .name = (option),                                                               \
      .kind = sizeof(value) > 1 ? OPTION_TEXT : OPTION_FLAG,                          \
      .placeholder = sizeof(value) > 1 ? (value) : NULL,                              \
      .help = sizeof(fallback) > 1 ? sentence " (default " fallback ")" : (sentence), \
      .include = sizeof(option) > 1 && ((places) & (wanted)) != 0 ? NULL : no_options },
#define FOR_SERVICE(...) AS_OPTION(LABEL_ON_SERVICE | LABEL_ON_CONTAINER, __VA_ARGS__)
#define FOR_CLUSTER(...) AS_OPTION(LABEL_ON_CLUSTER, __VA_ARGS__)
#define FOR_PROXY(...)   AS_OPTION(LABEL_ON_PROXY, __VA_ARGS__)

const struct option_def service_label_options[] = {
    LABEL_TABLE(FOR_SERVICE){
        .name = "no-autoscale", .kind = OPTION_FLAG, .help = "remove all autoscaling settings" },
    OPTIONS_END,
};
const struct option_def cluster_label_options[] = { LABEL_TABLE(FOR_CLUSTER) OPTIONS_END };
const struct option_def proxy_label_options[] = { LABEL_TABLE(FOR_PROXY) OPTIONS_END };

/* NULL: the row has no option for this place, or it was not given. */
static const char *given(const struct args *a, const struct label_def *d, enum label_place place)
{
    if ((d->places & place) == 0 || d->option[0] == '\0' || !args_given(a, d->option))
        return NULL;
    if (d->placeholder[0] == '\0')
        return args_flag(a, d->option) ? str_or(d->on, "true") : "false";
    return args_text(a, d->option, NULL);
}

static bool removes(const struct label_def *d, const char *value)
{
    if (d->off != NULL)
        return strcmp(value, d->off) == 0;
    return value[0] == '\0' && d->type != LABEL_CHOICE &&
           ((d->places & (LABEL_ON_SERVICE | LABEL_ON_CONTAINER)) != 0 ||
            (d->places == LABEL_ON_CLUSTER && d->type == LABEL_TEXT));
}

static void remove_family(json_t *object, const char *family)
{
    for (const struct label_def *d = label_defs; d->key != NULL; d++)
        if (strncmp(d->key, family, strlen(family)) == 0)
            (void)json_object_del(spec_at(object, "Labels"), d->key); /* it may be absent */
}

static int set_label(json_t *object, const struct label_def *d, const char *value)
{
    char why[128];

    if (d->type == LABEL_CHOICE && !label_accepts(d, value)) {
        (void)snprintf(why, sizeof(why), "must be %s%s%s", d->values, d->off == NULL ? "" : " or ",
                       str_or_empty(d->off));
        return spec_refuse(d->option, value, why);
    }
    if (json_object_set_new(spec_object(object, "Labels"), d->key, json_string(value)) < 0)
        return spec_refuse(d->option, NULL, "must be text in UTF-8");
    return 0;
}

int spec_labels_apply(const struct args *a, enum label_place place, json_t *object)
{
    int rc = 0;

    if (place == LABEL_ON_SERVICE && args_flag(a, "no-autoscale"))
        remove_family(object, LABEL_AUTOSCALE);
    /* The row that removes a family is its first, so the values of the others are set afterwards. */
    for (const struct label_def *d = label_defs; d->key != NULL && rc == 0; d++) {
        const char *value = given(a, d, place);

        if (value == NULL)
            continue;
        if (!removes(d, value))
            rc = set_label(object, d, value);
        else if (d->family != NULL)
            remove_family(object, d->family);
        else
            (void)json_object_del(spec_at(object, "Labels"), d->key); /* it may be absent */
    }
    return rc;
}

void spec_labels_warn(const struct str_list *pairs, enum label_place place)
{
    for (size_t i = 0; i < pairs->count; i++) {
        struct errmsg warning;
        char key[128];

        (void)snprintf(key, sizeof(key), "%.*s", (int)strcspn(pairs->items[i], "="),
                       pairs->items[i]);
        if (label_warning(key, place, &warning))
            printable_printf(stderr, "shoal: warning: %s\n", warning.text);
    }
}
