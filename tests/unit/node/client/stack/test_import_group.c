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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_projects_that_share_a_network_or_a_volume_move_together),
        cmocka_unit_test(test_host_names_are_read_from_the_settings_of_three_proxies),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
