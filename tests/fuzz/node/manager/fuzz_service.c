/* From a service's JSON to the OCI config: what is admitted is not refused later. */
#include <string.h>

#include "node/manager/admission/admit.h"
#include "tests/unit/node/manager/support_oci_config.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

/* The store has none, so admission refuses every reference. */
static const struct object *find_nothing(UNUSED void *owner, UNUSED unsigned kind,
                                         UNUSED const char *id)
{
    return NULL;
}

static bool is_admitted(const struct service_spec *spec, struct id *id)
{
    struct transaction changes = { 0 };
    struct store *store;
    struct prng ids;
    struct errmsg why = { "" };
    int rc;

    CHECK(store_new(&store) == 0);
    prng_init(&ids, 1);
    rc = admit_service_create(
        &(struct admit){ .store = store, .ids = &ids, .out = &changes, .err = &why }, spec, id);
    fields_deinit(&transaction_type, &changes);
    store_free(store);
    return rc == 0;
}

/* Templates about the node or the task are not judged. */
static bool may_vary(const struct service_spec *spec)
{
    struct buf text;
    bool found;

    buf_init(&text, 64 * MIB);
    CHECK(fields_encode(&service_spec_type, spec, &text, NULL) == 0);
    found =
        memmem(text.ptr, text.len, "{{", 2) != NULL || memmem(text.ptr, text.len, "\\u", 2) != NULL;
    buf_deinit(&text);
    return found;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    static const struct node_description node;
    char name[] = "web";
    struct service_spec spec;
    struct task task = { .slot = 1, .service_name = name };
    struct errmsg why = { "" };

    if (fields_from_json_text(&service_spec_type, slice_of(data, len), FIELDS_JSON_PLAIN, &spec,
                              &why) < 0)
        return 0;
    if (is_admitted(&spec, &task.service_id)) {
        const struct translate_input in = {
            .context = { .task = &task, .node_id = &task.id, .node = &node }, .find = find_nothing
        };
        struct resource_requirements limits = { 0 }; /* a scheduler assigns what is reserved */

        task.id = task.service_id;
        task.labels = spec.labels;
        task.spec = spec.task;
        if (spec.task.resources != NULL)
            limits.limits = spec.task.resources->limits;
        task.spec.resources = &limits;
        CHECK(oci_config_of_task(in, &why) == 0 || may_vary(&spec));
    }
    fields_deinit(&service_spec_type, &spec);
    return 0;
}
