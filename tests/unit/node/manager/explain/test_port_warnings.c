/* Which nodes are asked about the ports of a spec, and how their answers are put. */
#include "node/manager/explain/node_report.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_cluster.h"

static struct world w;

TEST(test_nodes_are_asked_for_the_ports_that_they_would_open)
{
    struct port ports[] = {
        { .target_port = 1, .published_port = 20 },
        { .target_port = 1, .published_port = 21 },
        { .target_port = 1, .published_port = 22, .publish_mode = PUBLISH_HOST },
        { .target_port = 1 },
    };
    struct placement placement = { .constraints = { (char *[]){ (char[]){ "node.hostname==h2" } },
                                                    1 } };
    const struct service_spec spec = { .task.placement = &placement,
                                       .endpoint =
                                           &(struct endpoint_spec){ .ports = { ports, 4 } } };
    struct survey survey = { 0 };

    world_init(&w, 2);
    assert_int_equal(survey_plan_ports(w.store, NULL, &(struct service_spec){ 0 }, &survey), 0);
    assert_int_equal(survey_plan_ports(w.store, &(struct service){ .spec = spec }, &spec, &survey),
                     0);
    assert_int_equal(survey.probes.count, 0);
    assert_int_equal(survey_plan_ports(w.store, NULL, &spec, &survey), 0);
    assert_int_equal(survey.probes.count, 2);
    for (size_t i = 0; i < 2; i++) {
        const struct port_range_list *asked = &survey.probes.items[i].wants_ports->ranges;

        assert_int_equal(asked->count, strcmp(survey.probes.items[i].name, "h2") == 0 ? 2 : 1);
        assert_int_equal(asked->items[0].first.published_port, 20);
        assert_int_equal(asked->items[0].others, 1);
    }
    fields_deinit(&survey_type, &survey);
    world_deinit(&w);
}

TEST(test_the_same_conflict_on_many_nodes_is_one_warning)
{
    char name[] = "h", git[] = "git", sshd[] = "sshd";
    struct port_conflict both[] = {
        { .service = git, .port = 22, .use = PORT_LEFT, .program = sshd },
        { .service = git, .port = 80, .use = PORT_LEFT }
    };
    struct node_probe probes[6];
    struct str_list warnings = { 0 };

    for (size_t i = 0; i < ARRAY_LEN(probes); i++)
        probes[i] = (struct node_probe){ .name = name, .report.ports = { both, i == 5 ? 2 : 1 } };
    assert_int_equal(survey_warn_of_ports(&(struct survey){ { probes, 6 } }, &warnings), 0);
    assert_int_equal(warnings.count, 2);
    assert_non_null(
        strstr(warnings.items[0],
               "service git on nodes h, h, h, h and 2 more: port 22/tcp is left to sshd"));
    assert_non_null(strstr(warnings.items[1], "on node h: port 80/tcp is left to a program"));
    assert_non_null(strstr(warnings.items[1], LABEL_TAKE_PORTS "=true"));
    str_list_clear(&warnings);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_nodes_are_asked_for_the_ports_that_they_would_open),
        cmocka_unit_test(test_the_same_conflict_on_many_nodes_is_one_warning),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
