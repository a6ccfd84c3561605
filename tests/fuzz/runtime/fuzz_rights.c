/* What describes a container's limits and rights: each input is given to all parsers. */
#include <stdlib.h>
#include <string.h>

#include <jansson.h>

#include "base/check.h"
#include "runtime/host/cdi_file.h"
#include "runtime/spec/access.h"
#include "runtime/spec/resources.h"
#include "runtime/spec/seccomp_profile.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static void check_cdi(struct slice text)
{
    struct device_edits edits = { 0 };
    struct cdi_file file;
    struct errmsg f;

    if (cdi_file_parse(text, &file, &f) < 0)
        return;
    CHECK(!str_is_empty(file.kind));
    CHECK(device_edits_merge(&edits, &file.edits) == 0);
    CHECK(device_edits_merge(&edits, &file.edits) == 0);
    CHECK(edits.hooks.count <= file.edits.hooks.count);
    fields_deinit(&device_edits_type, &edits);
    fields_deinit(&cdi_file_type, &file);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    char *text = strndup(len == 0 ? "" : (const char *)data, len);
    struct device_rule rule;
    json_t *profile = NULL;
    struct errmsg f;

    CHECK(text != NULL);
    check_cdi(slice_of(data, len));
    if (resources_cpuset_within(text, "0-3,8"))
        CHECK(resources_cpuset_within(text, text));
    if (access_parse_rule(text, &rule))
        CHECK(rule.major >= -1 && rule.permissions[0] != '\0');
    if (seccomp_profile_resolve(text, 0xff, 6001, &profile, &f) == 0)
        CHECK(json_object_get(json_array_get(json_object_get(profile, "syscalls"), 0),
                              "includes") == NULL);
    json_decref(profile);
    free(text);
    return 0;
}
