/* The sources that a sandbox's rules let in. What the kernel does with them: tests/e2e/rules. */
#include <stdlib.h>

#include "overlaynet/rules/allow.h"
#include "tests/support/unit.h"
#include "tests/unit/overlaynet/support_services.h"

/* Its MAC ends with its `generation`. */
static void add_task(struct services_table *t, const char *network, const char *service,
                     const char *addr, uint8_t generation)
{
    const struct overlay_backend b = { .network_id = services_id(network),
                                       .endpoint_id = services_id(service),
                                       .service_id = services_id(service),
                                       .service_name = slice_of_str(service),
                                       .ip4 = services_ip(addr),
                                       .mac = { 2, 0, 0, 0, 0, generation } };

    assert_int_equal(services_table_set_backend(t, &b), 1);
}

static struct allow_plan plan_of(const struct services_table *t)
{
    static const struct overlay_rule rules[] = {
        { "web", 6, 80 }, { "web", 6, 80 }, { "web", 17, 53 }, { "admin", 0, 0 }, { "none", 6, 1 }
    };
    const struct allow_interface interfaces[] = { { services_id("ingress"), "eth0", true },
                                                  { services_id("blue"), "eth1", false } };
    const struct overlay_allow allow = { .rules = rules, .rule_count = ARRAY_LEN(rules) };
    struct allow_plan plan;

    assert_int_equal(allow_plan_make(t, &(struct allow_sandbox){ &allow, interfaces, 2 }, &plan),
                     0);
    return plan;
}

TEST(test_sources_count_only_on_the_networks_that_they_share)
{
    struct services_table t;
    struct allow_plan plan;
    struct buf text;

    services_table_init(&t, &(struct hash_seed){ 0 });
    add_task(&t, "blue", "web", "10.0.0.1", 1); /* neither ready nor stated */
    add_task(&t, "blue", "admin", "10.0.0.2", 2);
    add_task(&t, "blue", "webs", "10.0.0.3", 3);
    add_task(&t, "red", "web", "10.0.1.1", 4);
    add_task(&t, "ingress", "web", "10.0.2.1", 5);
    plan = plan_of(&t);
    buf_init(&text, 4096);
    assert_int_equal(allow_write_elements(&plan, &text), 0);
    assert_int_equal(buf_append_byte(&text, '\0'), 0);
    assert_string_equal(text.ptr, "add element inet shoal_allow ports4 {\n"
                                  "  02:00:00:00:00:01 . 10.0.0.1 . 6 . 80,\n"
                                  "  02:00:00:00:00:01 . 10.0.0.1 . 17 . 53\n}\n"
                                  "add element inet shoal_allow all4 {\n"
                                  "  02:00:00:00:00:02 . 10.0.0.2\n}\n");
    buf_deinit(&text);
    free(plan.items);
    services_table_deinit(&t);
}

static size_t changes_len(const struct allow_plan *before, const struct allow_plan *after)
{
    struct nft_batch b;
    size_t len;

    nft_batch_begin(&b, "other", 4096);
    len = b.bytes.len;
    allow_write_changes(before, after, &b);
    len = b.bytes.len - len;
    nft_batch_deinit(&b);
    return len;
}

TEST(test_the_next_holder_of_an_address_is_another_source)
{
    struct allow_plan first, next;
    struct services_table t;

    services_table_init(&t, &(struct hash_seed){ 0 });
    add_task(&t, "blue", "admin", "10.0.0.2", 1);
    first = plan_of(&t);
    add_task(&t, "blue", "admin", "10.0.0.2", 2);
    next = plan_of(&t);
    assert_int_equal(changes_len(&first, &first), 0);
    assert_int_equal(changes_len(&first, &next), 2 * changes_len(&(struct allow_plan){ 0 }, &next));
    free(first.items);
    free(next.items);
    services_table_deinit(&t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_sources_count_only_on_the_networks_that_they_share),
        cmocka_unit_test(test_the_next_holder_of_an_address_is_another_source),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
