/* A service that is read as Compose does keeps its host name and the volumes that its files do not name. */
#include <stdlib.h>

#include "node/client/stack/plan/diff.h"
#include "node/client/stack/plan/kept.h"
#include "node/shared/object/image_volumes.h"
#include "node/shared/object/service.h"
#include "node/shared/object/slot_name.h"
#include "tests/support/unit.h"

#define LABELS(more)           "'Labels':{'" STACK_LABEL "':'s','" LABEL_STACK_READING "':'compose'" more "}"
#define VOLUME(source, target) "{'Type':'volume','Source':'" source "','Target':'" target "'}"
#define MOUNTS(list)           "'Mounts':[" list "]"
#define FILES_AT(target) \
    "'Labels':{'" LABEL_FILES "':'[{`Target`:`" target "`,`Path`:`./a`,`Image`:`a`}]'}"
#define SIDECAR(more) \
    "'Labels':{'" LABEL_SIDECARS "':'[{`Name`:`side`,`ContainerSpec`:{`Image`:`i`}" more "}]'}"

/* JSON with ' for ", and ` for a quote within a text. */
static json_t *parse(const char *text)
{
    char json[4096], *out = json;
    json_t *parsed;

    for (; *text != '\0'; text++) {
        if (*text == '`')
            *out++ = '\\';
        *out++ = *text == '\'' || *text == '`' ? '"' : *text;
    }
    *out = '\0';
    parsed = json_loads(json, 0, NULL);
    assert_non_null(parsed);
    return parsed;
}

/* `more` has members of the spec. NULL for `container`: there is no such service. */
static json_t *service(const char *container, const char *more)
{
    char text[2048];
    json_t *spec;

    if (container == NULL)
        return NULL;
    (void)snprintf(
        text, sizeof(text),
        "{'Name':'s_db'," LABELS(
            "") ",'Mode':{'Replicated':{'Replicas':1}},"
                "'TaskTemplate':{'Networks':[{'Target':'s_default'},{'Target':'shared'}],"
                "'ContainerSpec':{'Image':'i'%s%s}}%s%s}",
        *container == '\0' ? "" : ",", container, more == NULL ? "" : ",", str_or_empty(more));
    spec = parse(text);
    assert_int_equal(stack_normalize(&service_spec_type, spec, &(struct errmsg){ "" }), 0);
    return spec;
}

/* Takes `held`, which may be NULL. */
static struct stack_plan plan_with(json_t *held)
{
    struct stack_plan plan = { .wanted = parse("{'DeclaredVolumes':{'s_db-own_volume':true},"
                                               "'networks':{'s_default':{}}}"),
                               .current = stack_new("s"),
                               .notes = json_array() };

    spec_put(plan.current, "services.s_db", held);
    return plan;
}

/* "SOURCE:TARGET .." of all containers, with "(cache)" and "(ro)". */
static const char *mounts_of(const json_t *spec)
{
    static char text[1024];
    json_auto_t *sidecars = stack_get_sidecars(spec), *all = json_array();
    size_t len = 0;

    text[0] = '\0';
    (void)json_array_extend(all, unconst(at(spec, STACK_CONTAINER ".Mounts")));
    EACH_ITEM (s, sidecars)
        (void)json_array_extend(all, spec_at(s.value, "ContainerSpec.Mounts"));
    EACH_ITEM (m, all)
        len += (size_t)snprintf(
            text + len, sizeof(text) - len, "%s%s:%s%s%s", len == 0 ? "" : " ",
            text_at(m.value, "Source"), text_at(m.value, "Target"),
            json_object_get(at(m.value, "VolumeOptions.Labels"), LABEL_VOLUME_CACHE) == NULL
                ? ""
                : "(cache)",
            json_is_true(at(m.value, "ReadOnly")) ? "(ro)" : "");
    return text;
}

TEST(test_each_volume_that_no_file_names_is_kept)
{
    static const struct {
        const char *why, *given, *declared, *mounts;
        const char *note; /* a part of the first; NULL: there is none */
        const char *held, *more;
    } rows[] = {
        { .why = "of the image",
          "",
          "[['/var/lib/db']]",
          "s_db-var-lib-db_volume:/var/lib/db",
          "+ path s_db:/var/lib/db is declared as a VOLUME by the image" },
        { .why = "anonymous",
          MOUNTS(VOLUME("", "/a/")),
          "[['/a']]",
          "s_db-a_volume:/a/",
          "is an anonymous volume" },
        { .why = "mounted over",
          MOUNTS(VOLUME("v", "/a/") ",{'Type':'tmpfs','Target':'/b'}"),
          "[['/a','/b']]",
          "v:/a/ :/b" },
        { .why = "with files of the project", FILES_AT("/a"), "[['/a']]", "" },
        { .why = "below a mount, where a node would add an anonymous one",
          MOUNTS(VOLUME("v", "/a")),
          "[['/a/b']]",
          "v:/a s_db-a-b_volume:/a/b",
          "/a/b" },
        { .why = "paths with the same words",
          "",
          "[['/a/b','/a-b']]",
          "s_db-a-b_volume:/a/b s_db-a-b_volume2:/a-b",
          "/a/b" },
        { .why = "a name of the files", "", "[['/own']]", "s_db-own_volume2:/own", "/own" },
        { .why = "held under any name",
          "",
          "[['/a']]",
          "old:/a",
          NULL,
          MOUNTS(VOLUME("old", "/a")) },
        { .why = "anonymous, and held",
          MOUNTS(VOLUME("", "/a")),
          "[[]]",
          "old:/a",
          NULL,
          MOUNTS(VOLUME("old", "/a")) },
        { .why = "held, while the image is unknown",
          "",
          "[null]",
          "s_db-a_volume:/a",
          NULL,
          MOUNTS(VOLUME("s_db-a_volume", "/a") "," VOLUME("s_gone", "/b")) },
        { .why = "no longer declared",
          "",
          "[[]]",
          "",
          "stays in the volume s_db-a_volume;",
          MOUNTS(VOLUME("s_db-a_volume", "/a")) },
        { .why = "moved",
          "",
          "[['/a-b']]",
          "s_db-a-b_volume2:/a-b",
          "+ path s_db:/a-b",
          MOUNTS(VOLUME("s_db-a-b_volume", "/a/b")) },
        { .why = "of replicas",
          MOUNTS(VOLUME("s_all", "/b")),
          "[['/a']]",
          "s_all:/b s_db-a_volume" IMAGE_VOLUME_OF_SLOT ":/a",
          "further replicas",
          NULL,
          "'Mode':{'Replicated':{'Replicas':2}}" },
        { .why = "declared in the files, and shared by replicas",
          MOUNTS(VOLUME("s_db-own_volume", "/b")),
          "[[]]",
          "s_db-own_volume:/b",
          NULL,
          NULL,
          "'Mode':{'Replicated':{'Replicas':2}}" },
        { .why = "of a sidecar",
          SIDECAR(",`NoVolumes`:true"),
          "[['/a'],['/a']]",
          "s_db-a_volume:/a s_side-a_volume:/a",
          "s_db:/a" },
        { .why = "that a sidecar gets from its main service",
          SIDECAR(""),
          "[['/a'],['/a']]",
          "s_db-a_volume:/a",
          "s_db:/a" },
        { .why = "of a service that has opted out",
          "",
          "[['/a']]",
          "s_db-a_volume:/a(cache)",
          "/a",
          NULL,
          LABELS(",'" LABEL_SURVIVE "':'false'") },
        { .why = "but not with Swarm's meaning",
          MOUNTS(VOLUME("", "/a")),
          "[['/b']]",
          ":/a",
          NULL,
          NULL,
          "'Labels':{}" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct stack_plan plan = plan_with(service(rows[i].held, NULL)), next;
        json_auto_t *spec = service(rows[i].given, rows[i].more), *again = json_deep_copy(spec);
        json_auto_t *declared = parse(rows[i].declared), *lines = NULL;

        print_message("  %s\n", rows[i].why);
        assert_true(stack_keep_volumes(&plan, spec, declared));
        assert_string_equal(mounts_of(spec), rows[i].mounts);
        assert_int_equal(json_array_size(plan.notes) > 0, rows[i].note != NULL);
        assert_non_null(
            strstr(text_at(json_array_get(plan.notes, 0), ""), str_or_empty(rows[i].note)));

        next = plan_with(json_incref(spec)); /* the same files again */
        assert_true(stack_keep_volumes(&next, again, declared));
        lines = stack_diff_service(spec, again);
        assert_int_equal(json_array_size(lines) + json_array_size(next.notes), 0);
        stack_plan_deinit(&next);
        stack_plan_deinit(&plan);
    }
}

TEST(test_volumes_from_shares_all_but_what_the_service_mounts_itself)
{
    json_auto_t *source = service(FILES_AT("/files") "," MOUNTS(VOLUME("a", "/a") "," VOLUME(
                                      "b", "/b") ",{'Type':'tmpfs','Target':'/c'}"),
                                  NULL);
    json_auto_t *spec = service(MOUNTS(VOLUME("own", "/b/")), NULL);

    spec_put(json_array_get(at(source, STACK_CONTAINER ".Mounts"), 0), "Source",
             json_string("a" IMAGE_VOLUME_OF_SLOT));
    stack_share_volumes(source, /*is_read_only=*/true, spec);
    assert_string_equal(mounts_of(spec), "own:/b/ a:/a(ro)");
    assert_non_null(strstr(stack_label(at(spec, STACK_CONTAINER), LABEL_FILES), "\"/files\""));
}

TEST(test_a_slot_keeps_its_host_name)
{
    static const struct {
        const char *given, *held, *more, *name;
        const char *alias; /* on the stack's own network */
    } rows[] = {
        { "", NULL, NULL, "s-db-{{.Task.Slot}}", "" },
        { "", "'Hostname':'1a2b'", NULL, "1a2b", "s-db-1" },
        { "'Hostname':'new'", "'Hostname':'1a2b'", NULL, "new", "s-db-1" },
        { "'Hostname':'all'", NULL, "'Mode':{'Replicated':{'Replicas':2}}", "all", "" },
        { "", NULL, "'Name':'s_My_db.2'", "s-my-db-2-{{.Task.Slot}}", "s-My_db.2-1" },
        { "", "'Hostname':'1a2b'", "'Labels':{}", "", "" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct stack_plan plan = plan_with(service(rows[i].held, NULL));
        json_auto_t *spec = service(rows[i].given, rows[i].more);
        const json_t *networks = at(spec, "TaskTemplate.Networks");

        stack_keep_names(&plan, spec);
        assert_string_equal(text_at(spec, STACK_CONTAINER ".Hostname"), rows[i].name);
        assert_string_equal(
            text_at(json_array_get(at(json_array_get(networks, 0), "Aliases"), 0), ""),
            rows[i].alias);
        assert_int_equal(json_array_size(at(json_array_get(networks, 1), "Aliases")), 0);
        stack_plan_deinit(&plan);
    }
}

TEST(test_long_host_names_fit_the_dns_and_stay_apart)
{
#define LONG "stack_0123456789012345678901234567890123456789012345678901234"
    char a[SLOT_NAME_MAX], b[SLOT_NAME_MAX];

    slot_name_template(LONG "a", false, a);
    slot_name_template(LONG "b", false, b);
    assert_string_not_equal(a, b);
    assert_int_equal(strcspn(a, "{") + strlen("999999"), 63);
    slot_name_template(LONG "a", true, a);
    assert_int_equal(strcspn(a, "{") + sizeof(((struct id *)NULL)->text) - 1, 63);
}

TEST(test_a_new_volume_does_not_take_the_name_of_one_that_another_service_has_deployed)
{
    struct stack_plan plan = plan_with(NULL);
    json_auto_t *spec = service("", NULL), *declared = parse("[['/a/b']]");

    spec_put(plan.current, "services.s_db-a",
             service(MOUNTS(VOLUME("s_db-a-b_volume", "/b")), NULL));
    assert_true(stack_keep_volumes(&plan, spec, declared));
    assert_string_equal(mounts_of(spec), "s_db-a-b_volume2:/a/b");
    stack_plan_deinit(&plan);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_volume_that_no_file_names_is_kept),
        cmocka_unit_test(test_volumes_from_shares_all_but_what_the_service_mounts_itself),
        cmocka_unit_test(test_a_slot_keeps_its_host_name),
        cmocka_unit_test(test_long_host_names_fit_the_dns_and_stay_apart),
        cmocka_unit_test(
            test_a_new_volume_does_not_take_the_name_of_one_that_another_service_has_deployed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
