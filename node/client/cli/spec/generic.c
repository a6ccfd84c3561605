/* Reads the generic resources that each task reserves: KIND=COUNT. */
#include <string.h>

#include "node/client/cli/spec/list.h"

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

const struct spec_entry spec_generic_entry = { .read = read_generic, .key = DISCRETE ".Kind" };
