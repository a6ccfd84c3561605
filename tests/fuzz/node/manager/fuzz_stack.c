/* From the JSON of a deploy to its outcome: without nodes nothing runs, but it must end. */
#include "base/check.h"
#include "node/manager/stacks/stacks.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static void apply(struct store *store, struct transaction *t, wall_ns now)
{
    struct store_changes changes;

    t->at = now;
    CHECK(store_apply(store, store_applied(store) + 1, t, &changes, NULL) == 0);
    fields_deinit(&transaction_type, t);
}

static void run(struct store *store, struct prng *ids, size_t services)
{
    struct control_time now = { 0 };
    struct stacks leader;

    stacks_start(&leader, 0);
    for (size_t i = 0; stack_is_deploying(stack_named(store, "s")); i++) {
        struct transaction t = { 0 };

        CHECK(i < 10 + 10 * services);
        now.mono += 60 * NS_PER_S;
        now.wall += 60 * (wall_ns)NS_PER_S;
        CHECK(stacks_pass(&leader, store, now, ids, &t) == 0);
        apply(store, &t, now.wall);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct transaction t = { 0 };
    struct errmsg why = { "" };
    struct stack_request request;
    struct store *store;
    struct prng ids;
    uint64_t revision;

    if (fields_from_json_text(&stack_request_type, slice_of(data, len), FIELDS_JSON_PLAIN, &request,
                              &why) < 0)
        return 0;
    CHECK(store_new(&store) == 0);
    prng_init(&ids, 1);
    request.settings.timeout = 1;
    if (admit_stack_deploy(&(struct admit){ .store = store, .ids = &ids, .out = &t, .err = &why },
                           "s", &request, &revision) == 0) {
        apply(store, &t, 0);
        run(store, &ids, request.services.count);
    }
    fields_deinit(&transaction_type, &t);
    fields_deinit(&stack_request_type, &request);
    store_free(store);
    return 0;
}
