/* Keeps what a stack was before its last change, in a config of the stack. */
#include "node/client/stack/plan/record.h"

#include <stdlib.h>
#include <string.h>

#include "base/text/parse.h"
#include "node/shared/object/secret.h"

#define RECORD_FORMAT 1

static unsigned long long number_of(const json_t *config)
{
    return leading_uint(stack_label(config, LABEL_STACK_RECORD));
}

static json_t *newest(const json_t *current)
{
    json_t *found = NULL;

    EACH_FIELD (config, at(current, "configs")) {
        if (number_of(config.value) > number_of(found))
            found = config.value;
    }
    return found;
}

bool stack_record_exists(const json_t *current)
{
    return newest(current) != NULL;
}

json_t *stack_record_of(const struct stack_plan *plan)
{
    json_t *record = stack_new(text_at(plan->current, "Name"));

    EACH_FIELD (objects, plan->current) {
        EACH_FIELD (m, objects.value)
            (void)json_object_set_new(spec_at(record, objects.key), m.key, json_object());
    }
    spec_put(record, "services", json_deep_copy(at(plan->current, "services")));
    spec_put(record, "After", json_deep_copy(at(plan->wanted, "After")));
    spec_put(record, "Format", json_integer(RECORD_FORMAT));
    return record;
}

static bool store(struct stack_api *api, const json_t *current, const char *text)
{
    const char *stack = text_at(current, "Name");
    char base[OBJECT_NAME_LEN_MAX + 1];
    json_t *name, *labels;
    json_auto_t *spec = NULL;

    if (strlen(text) > CONFIG_DATA_LEN_MAX)
        return stack_report(
            "stack %s: its services need %zu bytes to record, the limit is %d; split the stack",
            stack, strlen(text), CONFIG_DATA_LEN_MAX);
    (void)snprintf(base, sizeof(base), "%.50s.rollback", stack);
    name = stack_api_free_name(api, "configs", base);
    if (name == NULL)
        return false;
    labels = json_pack("{s:s, s:o}", STACK_LABEL, stack, LABEL_STACK_RECORD,
                       json_sprintf("%llu", number_of(newest(current)) + 1));
    spec = json_pack("{s:o, s:o, s:o}", "Name", name, "Labels", labels, "Data",
                     base64_of(slice_of_str(text)));
    return stack_api_create(api, "configs", spec);
}

bool stack_record_write(struct stack_api *api, const struct stack_plan *plan)
{
    json_auto_t *record = NULL;
    char *text;
    bool is_stored;

    if (json_object_size(at(plan->current, "services")) == 0)
        return true;
    record = stack_record_of(plan);
    text = json_dumps(record, JSON_COMPACT);
    is_stored = text == NULL ? stack_report("out of memory") : store(api, plan->current, text);
    free(text);
    return is_stored;
}

json_t *stack_record_read(const json_t *current)
{
    json_t *config = newest(current), *record = NULL;
    const char *stack = text_at(current, "Name");
    struct config_spec spec;
    struct errmsg why;

    if (config == NULL) {
        (void)stack_report(
            "stack %s has no earlier version: `shoal stack deploy` has not changed it yet", stack);
        return NULL;
    }
    if (fields_from_json(&config_spec_type, config, FIELDS_JSON_PLAIN, &spec, &why) == 0) {
        record = json_loadb((const char *)spec.data.ptr, spec.data.len, 0, NULL);
        fields_deinit(&config_spec_type, &spec);
    }
    if (number_at(record, "Format") == RECORD_FORMAT && text_is(record, "Name", stack) &&
        json_object_size(at(record, "services")) > 0)
        return record;
    json_decref(record);
    (void)stack_report("cannot read the config %s: it is damaged or from a newer version of shoal; "
                       "deploy the earlier files instead",
                       text_at(config, "Name"));
    return NULL;
}
