/* The table of labels decides values, refusals and warnings, and the manual's page equals it. */
#include <source_dir.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/utf8.h"
#include "node/shared/object/labels.h"
#include "node/shared/object/service.h"
#include "tests/support/generated.h"
#include "tests/support/unit.h"

#define PAGE SOURCE_DIR "/docs/reference/labels.md"
#define MARK "test_labels.c. -->\n"

static void assert_has(const char *text, const char *part)
{
    if (strstr(text, part) == NULL)
        fail_msg("'%s' lacks '%s'", text, part);
}

TEST(test_each_row_is_found_and_accepts_its_default)
{
    for (const struct label_def *d = label_defs; d->key != NULL; d++) {
        assert_ptr_equal(label_find(d->key, d->places), d);
        assert_int_equal(label_find(d->key, LABEL_ANYWHERE)->type, d->type);
        assert_true(d->fallback[0] == '\0' || label_accepts(d, d->fallback));
        assert_false(label_warning(d->key, d->places, &(struct errmsg){ "" }));
    }
}

TEST(test_an_absent_or_wrong_value_reads_as_the_default)
{
    struct str_map labels = { 0 };

    assert_int_equal(label_number(&labels, LABEL_VOLUME_MAX_PAUSE), 30000000000);
    assert_int_equal(str_map_set(&labels, LABEL_VOLUME_MAX_PAUSE, "1m"), 0);
    assert_int_equal(label_number(&labels, LABEL_VOLUME_MAX_PAUSE), 60000000000);
    assert_int_equal(str_map_set(&labels, LABEL_VOLUME_MAX_PAUSE, "25h"), 0);
    assert_int_equal(label_number(&labels, LABEL_VOLUME_MAX_PAUSE), 30000000000);
    assert_int_equal(str_map_set(&labels, LABEL_HTTPS_ISOLATE, "no"), 0);
    assert_true(label_is_true(&labels, LABEL_HTTPS_ISOLATE));
    assert_false(labels_have_topic(&labels, LABEL_ANYWHERE, TOPIC_PROTECTION));
    assert_int_equal(str_map_set(&labels, LABEL_CANARY, "0"), 0);
    assert_int_equal(label_number(&labels, LABEL_CANARY), 0);
    assert_int_equal(str_map_set(&labels, LABEL_PRIVILEGED, "true"), 0);
    assert_true(labels_have_topic(&labels, LABEL_ON_CONTAINER, TOPIC_HOST_ACCESS));
    assert_false(labels_have_topic(&labels, LABEL_ON_SERVICE, TOPIC_HOST_ACCESS));
    str_map_clear(&labels);
}

TEST(test_only_what_released_versions_refuse_is_refused)
{
    static const struct {
        unsigned place;
        const char *key, *value, *refusal;
    } rows[] = {
        { LABEL_ON_SERVICE, "shoal.canary", "65536", NULL },
        { LABEL_ON_SERVICE, "shoal.canary", "+1",
          "label shoal.canary: must be a number from 1 to 65536" },
        { LABEL_ON_SERVICE, "shoal.autoscale.cpu", "0", "must be a number from 0.001 to 1000000" },
        { LABEL_ON_SERVICE, "shoal.volume.max-pause", "24h", NULL },
        { LABEL_ON_SERVICE, "shoal.volume.max-pause", "999ms", "must be a time from 1s to 24h" },
        { LABEL_ON_SERVICE, "shoal.allow.mode", "",
          "(--allow-mode): must be enforce, audit or off" },
        { LABEL_ON_SERVICE, "shoal.autoscale", "1", "labels.md lists them" },
        { LABEL_ON_SERVICE, "shoal.rebalance.delay", "1m", "labels.md lists them" },
        { LABEL_ON_SERVICE, "shoal.canary.cheque", "x", "labels.md lists them" },
        { LABEL_ON_SERVICE, "shoal.publish.80.tcp", "lo", "must be a label of the main container" },
        { LABEL_ON_SERVICE, "shoal.privileged", "true", "must be a label of the main container" },
        { LABEL_ON_SERVICE, "shoal.privileged.x", "true", NULL },
        { LABEL_ON_SERVICE, "shoal.autoscaling.max", "3", NULL },
        { LABEL_ON_SERVICE, "shoal.volume.cache", "maybe", NULL },
        { LABEL_ON_CLUSTER, "shoal.schedule", "@daily", "labels.md lists them" },
        { LABEL_ON_CLUSTER, "shoal.rebalance", "no", "must be true or false" },
        { LABEL_ON_CLUSTER, "shoal.canary", "x", NULL },
        { LABEL_ON_CONTAINER, "shoal.readiness.retries", "+1", NULL },
        { LABEL_ON_CONTAINER, "shoal.readiness", "x", NULL },
        { LABEL_ON_CONTAINER, "shoal.autoscale.max", "many", NULL },
        { LABEL_ON_CONTAINER, "shoal.take-ports", "", NULL },
        { LABEL_ON_SIDECAR, "shoal.privileged", "", NULL },
        { LABEL_ON_MOUNT, "shoal.volume.cache", "", "must be true or false" },
        { LABEL_ON_SIDECAR, "shoal.devices", "/dev/a", NULL },
        { LABEL_ON_SIDECAR, "shoal.allow.mode", "off", "must be a label of the service" },
        { LABEL_ON_MOUNT, "shoal.volume.cache", "maybe", "must be true or false" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct str_map labels = { 0 };
        struct errmsg why = { "" };

        assert_int_equal(str_map_set(&labels, rows[i].key, rows[i].value), 0);
        assert_int_equal(labels_check(&labels, rows[i].place, &why),
                         rows[i].refusal == NULL ? 0 : ERR_INVALID);
        assert_has(why.text, str_or_empty(rows[i].refusal));
        str_map_clear(&labels);
    }
}

TEST(test_a_warning_names_the_nearest_key_or_the_right_place)
{
    static const struct {
        unsigned place;
        const char *key, *ending;
    } rows[] = {
        { LABEL_ON_SERVICE, "shoal.alow", "nearest is shoal.allow" },
        { LABEL_ON_SERVICE, "shoal.https.host", "nearest is shoal.https.hosts" },
        { LABEL_ON_SERVICE, "shoal.autoscaling.max", "nearest is shoal.autoscale.max" },
        { LABEL_ON_SERVICE, "shoal.https.email", "`shoal https enable --help`" },
        { LABEL_ON_SERVICE, "shoal.takeports", "outside `deploy` in a stack file" },
        { LABEL_ON_CLUSTER, "shoal.rebalanse", "nearest is shoal.rebalance" },
        { LABEL_ON_CONTAINER, "shoal.sidecar", "nearest is shoal.sidecars" },
        { LABEL_ON_CONTAINER, "shoal.publsh.80.tcp", "nearest is shoal.publish.PORT.PROTOCOL" },
        { LABEL_ON_CONTAINER, "shoal.rebalance", "inside `deploy` in a stack file" },
        { LABEL_ON_VOLUME, "shoal.volume.cache", "`labels` of the volume in a stack file" },
        { LABEL_ON_NODE, "shoal.rebalance.delay", "`shoal update --help`" },
    };
    char long_key[300] = "shoal.x";
    struct errmsg w;

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        assert_true(label_warning(rows[i].key, rows[i].place, &w));
        assert_has(w.text, rows[i].key);
        assert_string_equal(w.text + strlen(w.text) - strlen(rows[i].ending), rows[i].ending);
    }
    assert_false(label_warning("com.example.shoal.alow", LABEL_ON_SERVICE, &w));
    assert_false(label_warning("shoal", LABEL_ON_SERVICE, &w));
    assert_false(label_warning("shoal.publish.80.tcp", LABEL_ON_CONTAINER, &w));
    for (size_t i = strlen(long_key); i + 2 < sizeof(long_key); i += 2) {
        long_key[i] = '\xc3';
        long_key[i + 1] = '\xa4';
    }
    assert_true(label_warning(long_key, LABEL_ON_SERVICE, &w));
    assert_true(utf8_is_valid(slice_of_str(w.text)));
}

TEST(test_all_labels_of_a_service_are_read_and_the_warnings_are_bounded)
{
    char name[] = "web", proxy[] = HTTPS_PROXY, key[32];
    struct volume_options options = { 0 };
    struct task_container c = { .mounts = { &(struct mount){ .volume_options = &options }, 1 } };
    struct service_spec spec = { .name = proxy, .task.container = &c };
    struct str_list texts = { 0 };

    assert_int_equal(str_map_set(&spec.labels, LABEL_HTTPS_ACME, "off"), 0);
    assert_int_equal(labels_warn_of_service(&spec, &texts), 0);
    assert_int_equal(texts.count, 0);
    spec.name = name;
    assert_int_equal(str_map_set(&c.labels, LABEL_SCHEDULE, "@daily"), 0);
    assert_int_equal(str_map_set(&options.labels, "shoal.volume.cash", "true"), 0);
    assert_int_equal(str_map_set(&c.labels, LABEL_SIDECARS,
                                 "[{\"Name\":\"a\",\"ContainerSpec\":{\"Image\":\"a\",\"Labels\":{"
                                 "\"shoal.device\":\"\"}}}]"),
                     0);
    assert_int_equal(labels_warn_of_service(&spec, &texts), 0);
    assert_int_equal(texts.count, 4);
    assert_has(texts.items[0], LABEL_HTTPS_ACME);
    assert_has(texts.items[1], LABEL_SCHEDULE);
    assert_has(texts.items[2], LABEL_VOLUME_CACHE);
    assert_has(texts.items[3], LABEL_DEVICES);
    for (int i = 0; i < LABEL_WARNINGS_MAX; i++) {
        (void)snprintf(key, sizeof(key), "shoal.%d", i);
        assert_int_equal(str_map_set(&spec.labels, key, ""), 0);
    }
    assert_int_equal(labels_warn_of_service(&spec, &texts), 0);
    assert_int_equal(texts.count, LABEL_WARNINGS_MAX);
    str_list_clear(&texts);
    str_map_clear(&spec.labels);
    str_map_clear(&c.labels);
    str_map_clear(&options.labels);
}

/* --- The page */

static void put_section(struct buf *page, const char *title, unsigned places, bool is_for_users)
{
    buf_putf(page, "\n## %s\n\n| label |%s meaning | value |%s\n|---|---|---|%s\n", title,
             is_for_users ? " option |" : "", is_for_users ? " default |" : "",
             is_for_users ? "---|---|" : "");
    for (const struct label_def *d = label_defs; d->key != NULL; d++) {
        const char *option = places == LABEL_ON_SIDECAR ? "" : str_or(d->own_option, d->option);

        if ((d->places & places) == 0 || d->is_written_by_shoal == is_for_users)
            continue;
        if (is_for_users)
            buf_putf(page, "| `%s` | %s%s%s | %s | %s | %s |\n", d->key,
                     *option == '\0' ? "" : "`--", option, *option == '\0' ? "" : "`", d->sentence,
                     d->values, d->fallback);
        else
            buf_putf(page, "| `%s` | %s | %s |\n", d->key, d->sentence, d->values);
    }
}

TEST(test_the_manual_has_the_table)
{
    struct buf page;

    buf_init(&page, MIB);
    put_section(&page, "On a service", LABEL_ON_SERVICE, true);
    put_section(&page, "On a service's container", LABEL_ON_CONTAINER, true);
    put_section(&page, "On a sidecar", LABEL_ON_SIDECAR, true);
    put_section(&page, "On the volume of a mount", LABEL_ON_MOUNT, true);
    put_section(&page, "On the HTTPS proxy", LABEL_ON_PROXY, true);
    put_section(&page, "On a node", LABEL_ON_NODE, true);
    put_section(&page, "On the cluster", LABEL_ON_CLUSTER, true);
    put_section(&page, "Written by Shoal", LABEL_ANYWHERE, false);
    assert_generated(PAGE, MARK, buf_slice(&page));
    for (const struct label_def *d = label_defs; d->key != NULL; d++) {
        char cell[128];

        (void)snprintf(cell, sizeof(cell), "| `%s` |", d->key);
        assert_non_null(
            memmem(page.ptr, page.len, cell, strlen(cell))); /* its place has a section */
    }
    buf_deinit(&page);
}

TEST(test_a_wrong_label_for_taking_ports_gets_only_a_warning)
{
    static const struct {
        unsigned place;
        const char *value, *warning;
    } rows[] = {
        { LABEL_ON_CONTAINER, "true", NULL },
        { LABEL_ON_CONTAINER, "22", "has no effect: it must be true or false" },
        { LABEL_ON_SERVICE, "true", "use --container-label" },
        { LABEL_ON_SIDECAR, "true", "use --container-label" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct str_map labels = { 0 };
        struct str_list texts = { 0 };

        assert_int_equal(str_map_set(&labels, LABEL_TAKE_PORTS, rows[i].value), 0);
        assert_int_equal(labels_check(&labels, rows[i].place, &(struct errmsg){ "" }), 0);
        assert_int_equal(labels_warn(&labels, rows[i].place, &texts), 0);
        assert_int_equal(texts.count, rows[i].warning != NULL);
        if (rows[i].warning != NULL)
            assert_has(texts.items[0], rows[i].warning);
        str_list_clear(&texts);
        str_map_clear(&labels);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_row_is_found_and_accepts_its_default),
        cmocka_unit_test(test_an_absent_or_wrong_value_reads_as_the_default),
        cmocka_unit_test(test_only_what_released_versions_refuse_is_refused),
        cmocka_unit_test(test_a_warning_names_the_nearest_key_or_the_right_place),
        cmocka_unit_test(test_all_labels_of_a_service_are_read_and_the_warnings_are_bounded),
        cmocka_unit_test(test_the_manual_has_the_table),
        cmocka_unit_test(test_a_wrong_label_for_taking_ports_gets_only_a_warning),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
