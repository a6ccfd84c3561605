/* Reads the config in which a stack without a history has its state before the last change. */
#include "node/client/stack/plan/record.h"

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
