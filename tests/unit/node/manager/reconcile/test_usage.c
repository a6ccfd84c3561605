/* The recent CPU and memory of tasks. */
#include <stdio.h>

#include "base/buf.h"
#include "node/shared/report/usage.h"
#include "tests/support/unit.h"

#define SECOND ((wall_ns)NS_PER_S)

static struct id id_of(unsigned number)
{
    struct id id;

    (void)snprintf(id.text, sizeof(id.text), "%025u", number);
    return id;
}

/* The task started at second 100. Those with even numbers belong to one service. */
static void add(struct node_usage *u, unsigned task, wall_ns second, uint64_t cpu_ms,
                uint64_t memory)
{
    const struct usage_sample sample = { .task_id = id_of(task),
                                         .service_id = id_of(task % 2 + 1),
                                         .started_at = 100 * SECOND,
                                         .read_at = second * SECOND,
                                         .cpu_ns = cpu_ms * NS_PER_MS,
                                         .memory_bytes = memory };

    assert_int_equal(usage_add(u, &sample), 0);
}

TEST(test_cpu_is_the_mean_since_the_sample_before)
{
    struct node_usage u = { 0 };
    const struct u64_list *cpu;

    add(&u, 1, 110, 5000, 2 * MIB);
    add(&u, 1, 120, 25000, MIB);
    add(&u, 1, 90, 26000, MIB); /* the clock went back */
    add(&u, 1, 100, 0, MIB);    /* the counter did */
    add(&u, 1, 110, 100, MIB);
    cpu = &u.tasks.items[0].milli_cpus;
    assert_int_equal(cpu->count, 3);
    assert_memory_equal(cpu->items, ((uint64_t[]){ 500, 2000, 10 }), 3 * sizeof(uint64_t));
    assert_int_equal(u.tasks.items[0].memory_kib.items[0], 2048);
    fields_deinit(&node_usage_type, &u);
}

TEST(test_old_samples_and_tasks_are_dropped)
{
    struct node_usage u = { 0 };

    add(&u, 1, 101, 0, 0);
    for (unsigned i = 1; i <= USAGE_SAMPLES_MAX + 5; i++)
        add(&u, 2, 100 + i, 0, i * KIB);
    assert_int_equal(u.tasks.items[1].memory_kib.count, USAGE_SAMPLES_MAX);
    assert_int_equal(u.tasks.items[1].memory_kib.items[0], 6);
    usage_expire(&u, 1001 * SECOND);
    assert_int_equal(u.tasks.count, 2);
    usage_expire(&u, 1002 * SECOND);
    assert_int_equal(u.tasks.count, 1);
    for (unsigned i = 0; i < USAGE_TASKS_MAX; i++)
        add(&u, 3 + i, 1003, 0, 0);
    assert_int_equal(u.tasks.count, USAGE_TASKS_MAX);
    assert_string_equal(u.tasks.items[0].task_id.text, id_of(3).text);
    fields_deinit(&node_usage_type, &u);
}

TEST(test_an_answer_has_the_latest_tasks_of_the_service_and_fits_a_reply)
{
    struct node_usage u = { 0 }, answer = { 0 };
    struct buf bytes;

    for (unsigned i = 1; i <= USAGE_SAMPLES_MAX; i++)
        for (unsigned task = 1; task <= 200; task++)
            add(&u, task, 100 + i, i * UINT64_C(10000000000), UINT64_MAX);
    assert_int_equal(usage_select(NULL, &(struct usage_request){ 0 }, &answer), 0);
    assert_int_equal(usage_select(&u, &(struct usage_request){ id_of(2) }, &answer), 0);
    assert_int_equal(answer.tasks.count, USAGE_ANSWER_MAX);
    assert_string_equal(answer.tasks.items[0].task_id.text, id_of(199).text);
    assert_string_equal(answer.tasks.items[1].task_id.text, id_of(197).text);
    buf_init(&bytes, 64 * KIB);
    assert_int_equal(fields_encode(&node_usage_type, &answer, &bytes, NULL), 0);
    buf_deinit(&bytes);
    fields_deinit(&node_usage_type, &answer);
    fields_deinit(&node_usage_type, &u);
}

TEST(test_the_encoding_of_usage_stays)
{
    static const char golden[] =
        "\x81\x01\x91\x86\x01\xb9"
        "0000000000000000000000001"
        "\x02\xb9"
        "0000000000000000000000002"
        "\x03\xcf\x00\x00\x00\x17\x84\x11\xb2\x00\x04\xce\x00\x0f\x42\x40\x05\x91\x01\x06\x91\x02";
    struct node_usage u = { 0 };
    struct buf bytes;

    add(&u, 1, 101, 1, 2 * KIB);
    buf_init(&bytes, KIB);
    assert_int_equal(fields_encode(&node_usage_type, &u, &bytes, NULL), 0);
    assert_int_equal(bytes.len, sizeof(golden) - 1);
    assert_memory_equal(bytes.ptr, golden, bytes.len);
    buf_deinit(&bytes);
    fields_deinit(&node_usage_type, &u);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_cpu_is_the_mean_since_the_sample_before),
        cmocka_unit_test(test_old_samples_and_tasks_are_dropped),
        cmocka_unit_test(test_an_answer_has_the_latest_tasks_of_the_service_and_fits_a_reply),
        cmocka_unit_test(test_the_encoding_of_usage_stays),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
