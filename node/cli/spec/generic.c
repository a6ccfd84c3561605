/* Generic resources that each task reserves: KIND=COUNT. */
#include <string.h>

#include "node/cli/spec/list.h"

#define DISCRETE "DiscreteResourceSpec"

static int read_generic(const struct spec_names *names, const char *option, const char *text,
                        json_t *out)
{
    const struct spec_row count = { option, OPTION_COUNT, DISCRETE ".Value" };
    size_t len = strcspn(text, "=");
    json_t *entry = json_pack("{s:{s:s%}}", DISCRETE, "Kind", text, len);
    const char *expected;
    bool ok = entry != NULL && len > 0 && text[len] == '=' &&
              spec_value_set(&count, text + len + 1, entry, &expected) == 0 &&
              json_array_append(out, entry) == 0;

    (void)names;
    json_decref(entry);
    return ok ? 0 : spec_refuse(option, text, "must be KIND=COUNT, such as gpu=1");
}

static const json_t *kind_of(const json_t *entry)
{
    return json_object_get(json_object_get(entry, DISCRETE), "Kind");
}

static bool is_kind(const json_t *entry, const json_t *kind)
{
    return json_equal(kind_of(entry), kind) != 0;
}

static bool is_same(const json_t *entry, const json_t *added)
{
    return is_kind(entry, kind_of(added));
}

const struct spec_entry spec_generic_entry = { read_generic, is_same, NULL, is_kind };
