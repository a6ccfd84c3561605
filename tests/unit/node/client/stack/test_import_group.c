/* Which Compose projects move together, and for which host names their proxy is asked. */
#include <stdlib.h>

#include "node/client/stack/import/group.h"
#include "node/client/stack/import/host_names.h"
#include "tests/support/unit.h"

/* JSON has ' for " in this file. */
#define IN(project, state, more)                                                           \
    "{'Names':['/c'],'State':'" state "','Labels':{'com.docker.compose.project':'" project \
    "'}," more "}"
#define RUNS(project, more) IN(project, "running", more)
#define ON(networks)        "'NetworkSettings':{'Networks':{" networks "}}"
#define USES(volume)        "'Mounts':[{'Type':'volume','Name':'" volume "'}]"

static json_t *parse(const char *text)
{
    char *copy = strdup(text);
    json_t *json;

    for (char *c = copy; (c = strchr(c, '\'')) != NULL;)
        *c = '"';
    json = json_loads(copy, 0, NULL);
    free(copy);
    assert_non_null(json);
    return json;
}

static void assert_keys(const json_t *object, const char *expected)
{
    char keys[256] = "";

    EACH_FIELD (m, object)
        (void)snprintf(keys + strlen(keys), sizeof(keys) - strlen(keys), "%s ", m.key);
    assert_string_equal(keys, expected);
}

TEST(test_projects_that_share_a_network_or_a_volume_move_together)
{
    static const struct {
        const char *containers, *group; /* NULL: it is refused */
        size_t notes;
    } rows[] = {
        { "[" RUNS("a", ON("'a':{}")) "," RUNS("b", ON("'b':{}")) "]", "a ", 0 },
        { "[" RUNS("a", ON("'bridge':{},'host':{}")) "," RUNS("b", ON("'bridge':{},'host':{}")) "]",
          "a ", 0 },
        { "[" RUNS("c", ON("'y':{}")) "," RUNS("a", ON("'x':{}")) "," RUNS("b",
                                                                           ON("'x':{},'y':{}")) "]",
          "a b c ", 0 },
        { "[" RUNS("a", ON("'x':{}")) "," IN("b", "exited", ON("'x':{}")) "]", "a ", 0 },
        { "[" RUNS("a", USES("v")) "," RUNS("b", USES("v")) "," RUNS("c", USES("w")) "]", "a b ",
          0 },
        { "[" RUNS("a", ON("'x':{}")) "," RUNS("", ON("'x':{}")) "]", "a ", 1 },
        { "[" RUNS("a", ON("'x':{}")) "," RUNS("", ON("'x':{}") ",'Ports':[{'PublicPort':80}]") "]",
          NULL, 0 },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct errmsg why = { "" };
        json_auto_t *all = parse(rows[i].containers), *first = parse("{'a':''}"),
                    *group = import_group_find(all, first, &why);
        json_auto_t *notes = import_group_notes(all, group, "a");

        if (rows[i].group == NULL) {
            assert_null(group);
            assert_non_null(strstr(why.text, "--alone"));
            continue;
        }
        assert_keys(group, rows[i].group);
        assert_int_equal(json_array_size(notes), rows[i].notes);
    }
}

TEST(test_host_names_are_read_from_the_settings_of_three_proxies)
{
    json_auto_t *
        names = json_object(),
       *container =
           parse("{'Config':{'Env':['VIRTUAL_HOST=e.test,*.test,f.test','OTHER=no.test'],'Labels':{"
                 "'traefik.http.routers.r.rule':'host(`a.test`, `b.test`) && PathPrefix(`/x`) || "
                 "HostRegexp(`no.test`)',"
                 "'caddy_0':'https://c.test:8443 "
                 "d.test','caddy.reverse_proxy':'no.test','other':'Host(`no.test`)'}}}");

    import_add_host_names(container, names);
    assert_keys(names, "a.test b.test c.test d.test e.test f.test ");
}

TEST(test_host_names_are_guessed_from_a_default_rule)
{
    static const char *const rows[][2] = {
        { "--providers.docker.defaultrule=Host(`{{ normalize .Name }}.test`)",
          "web-my-shop.test front.test web.test " },
        { "TRAEFIK_PROVIDERS_DOCKER_DEFAULTRULE=Host(`{{ (split \"-\" .Name)._0 }}`)",
          "web-my-shop front web " },
        { "docker:\n  defaultRule: >-\n    Host(`{{ index .Labels `com.docker.compose.service` "
          "}}.test`)\n  x: Host(`no`)",
          "web.test " },
        { "defaultRule = \"Host(`{{ index .Labels \\\"com.docker.compose.service\\\" }}.{{ index "
          ".Labels \\\"com.docker.compose.project\\\" }}`)\"",
          "web.my_shop " },
        { "defaultRule: Host(`{{ .Name", "" },
        { "rule: Host(`{{ .Name }}`)", "" },
    };
    json_auto_t *container = parse("{'Name':'/front','Config':{'Labels':{"
                                   "'com.docker.compose.service':'web',"
                                   "'com.docker.compose.project':'my_shop'}}}");

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        json_auto_t *rules = json_array(), *names = json_object();

        import_find_default_rules(rows[i][0], rules);
        EACH_ITEM (rule, rules)
            import_add_default_names(json_string_value(rule.value), container, names);
        assert_keys(names, rows[i][1]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_projects_that_share_a_network_or_a_volume_move_together),
        cmocka_unit_test(test_host_names_are_read_from_the_settings_of_three_proxies),
        cmocka_unit_test(test_host_names_are_guessed_from_a_default_rule),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
