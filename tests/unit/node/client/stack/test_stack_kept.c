/* A service that is read as Compose does keeps its host name and the volumes that its files do not name. */
#include <stdio.h>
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
#define WHOLE(image) \
    "'Labels':{'" LABEL_FILES "':'[{`Target`:`/t`,`Path`:`./a`,`Whole`:`" image "`}]'}"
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
        { .why = "named in the files, and no longer mounted",
          "",
          "[null]",
          "",
          NULL,
          MOUNTS(VOLUME("s_db-own_volume", "/a")) },
        { .why = "a tmpfs",
          MOUNTS("{'Type':'tmpfs','Target':'/b'}"),
          "[[]]",
          ":/b",
          NULL,
          MOUNTS(VOLUME("v", "/b")) },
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
          "s_db-a_volume:/a",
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
        assert_true(stack_keep_volumes(&plan, spec, declared, NULL));
        assert_string_equal(mounts_of(spec), rows[i].mounts);
        assert_int_equal(json_array_size(plan.notes) > 0, rows[i].note != NULL);
        assert_non_null(
            strstr(text_at(json_array_get(plan.notes, 0), ""), str_or_empty(rows[i].note)));

        next = plan_with(json_incref(spec)); /* the same files again */
        assert_true(stack_keep_volumes(&next, again, declared, NULL));
        lines = stack_diff_service(spec, again, DIFF_SHOWS_ALL);
        assert_int_equal(json_array_size(lines) + json_array_size(next.notes), 0);
        stack_plan_deinit(&next);
        stack_plan_deinit(&plan);
    }
}

TEST(test_a_deploy_is_refused_if_the_image_has_moved_a_volume_that_has_data)
{
    static const struct {
        const char *why, *held, *given, *formerly, *declared;
        bool is_refused;
    } rows[] = {
        { "moved", VOLUME("s_db-a_volume", "/a"), "", "[['/a']]", "[['/b']]", true },
        { "dropped", VOLUME("s_db-a_volume", "/a"), "", "[['/a']]", "[[]]", true },
        { "moved from a named volume", VOLUME("v", "/a"), VOLUME("v", "/a"), "[['/a']]", "[['/b']]",
          true },
        { "the former image is gone", VOLUME("s_db-a_volume", "/a"), "", "[null]", "[['/b']]",
          true },
        { "and the new path is above", VOLUME("v", "/a/b"), VOLUME("v", "/a/b"), "[null]",
          "[['/a']]", true },
        { "and the new path is apart", VOLUME("v", "/ab"), VOLUME("v", "/ab"), "[null]", "[['/a']]",
          false },
        { "the data has moved too", VOLUME("v", "/a"), VOLUME("v", "/b"), "[['/a']]", "[['/b']]",
          false },
        { "dropped, but still mounted", VOLUME("v", "/a"), VOLUME("v", "/a"), "[['/a']]", "[[]]",
          false },
        { "added", VOLUME("s_db-a_volume", "/a"), "", "[['/a']]", "[['/a','/b']]", false },
        { "the files drop it", VOLUME("s_db-a_volume", "/a"), "", "[[]]", "[[]]", false },
        { "a tmpfs", "{'Type':'tmpfs','Target':'/a'}", "", "[['/a']]", "[['/b']]", false },
    };

    for (size_t i = 0; i < 2 * ARRAY_LEN(rows); i++) {
        const size_t n = i / 2;
        const bool is_allowed = i % 2 == 1;
        json_auto_t *held = json_sprintf(MOUNTS("%s"), rows[n].held),
                    *given = json_sprintf(MOUNTS("%s"), rows[n].given);
        json_auto_t *spec = service(text_at(given, ""), NULL), *declared = parse(rows[n].declared),
                    *formerly = parse(rows[n].formerly);
        struct stack_plan plan = plan_with(service(text_at(held, ""), NULL));

        print_message("  %s\n", rows[n].why);
        plan.is_deploy = true;
        spec_put(plan.wanted, "StartEmpty", parse(is_allowed ? "['s_db']" : "['other']"));
        assert_int_equal(stack_keep_volumes(&plan, spec, declared, formerly),
                         is_allowed || !rows[n].is_refused);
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
        { "'Hostname':'all'", NULL, LABELS(",'" LABEL_AUTOSCALE_MAX "':'3'"), "all", "" },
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
    assert_true(stack_keep_volumes(&plan, spec, declared, NULL));
    assert_string_equal(mounts_of(spec), "s_db-a-b_volume2:/a/b");
    stack_plan_deinit(&plan);
}

TEST(test_volumes_from_leaves_the_targets_of_own_files_and_mounts_alone)
{
    static const char *const own[] = { FILES_AT("/a"), MOUNTS(VOLUME("own", "/a")) };
    json_auto_t *source = service(FILES_AT("/a") "," MOUNTS(VOLUME("a", "/a")), NULL);

    for (size_t i = 0; i < ARRAY_LEN(own); i++) {
        json_auto_t *spec = service(own[i], NULL), *before = json_deep_copy(spec);

        stack_share_volumes(source, /*is_read_only=*/false, spec);
        assert_true(json_equal(spec, before));
    }
}

static json_t *describe(UNUSED struct stack_api *api, const char *image)
{
    json_auto_t *images = parse(
        "{'plain':{'Volumes':['/a']},'multi':{'Descriptor':{'digest':'d'}},'multi@d':{'Volumes':['/"
        "b']},'silent@d':{},'gone':null}");
    json_t *answer = json_object_get(images, image);

    assert_non_null(answer);
    return json_is_null(answer) ? NULL : json_incref(answer);
}

static void carry_over(UNUSED struct stack_api *api, json_t *held, json_t *spec)
{
    assert_non_null(held);
    spec_put(spec, STACK_CONTAINER ".User", json_string("carried"));
}

static const struct stack_cluster cluster = { NULL, describe, carry_over };

TEST(test_the_cluster_is_asked_for_the_volumes_of_an_image)
{
    static const struct {
        const char *container, *mounts;
        const char *known; /* where the stack has ['/c'] */
        bool warns, is_offline;
    } rows[] = {
        { "'Image':'plain'", .mounts = "s_db-a_volume:/a" },
        { "'Image':'multi'", .mounts = "s_db-b_volume:/b" },
        { "'Image':'plain'", "s_db-c_volume:/c", .known = "ImageVolumes.s_db" },
        { "'Image':'silent@d'", "", .warns = true },
        { "'Image':'gone'", "", .warns = true },
        { "'Image':'gone'", "", .known = "Builds.s_db" },
        { "'Image':'plain'", "", .is_offline = true },
    };

    for (size_t i = 0; i < 2 * ARRAY_LEN(rows); i++) {
        const size_t n = i / 2;
        const bool is_deployed = i % 2 == 1;
        struct stack_plan plan = plan_with(service(is_deployed ? "" : NULL, NULL));
        json_auto_t *done = json_object();
        json_t *spec = service(rows[n].container, NULL);
        char printed[1024] = "";
        FILE *errors = stderr;
        bool is_complete;

        spec_put(plan.wanted, "services.s_db", spec);
        if (rows[n].known != NULL)
            spec_put(plan.wanted, rows[n].known, parse("['/c']"));
        stderr = fmemopen(printed, sizeof(printed) - 1, "w");
        is_complete = stack_complete(rows[n].is_offline ? NULL : &cluster, &plan, "s_db", done);
        (void)fclose(stderr);
        stderr = errors;
        assert_true(is_complete);
        assert_string_equal(mounts_of(spec), rows[n].mounts);
        assert_int_equal(strstr(printed, "cannot find out") != NULL, rows[n].warns);
        assert_int_equal(text_is(spec, STACK_CONTAINER ".User", "carried"),
                         is_deployed && !rows[n].is_offline);
        assert_string_equal(text_at(spec, STACK_CONTAINER ".Hostname"), "s-db-{{.Task.Slot}}");
        stack_plan_deinit(&plan);
    }
}

TEST(test_services_may_share_volumes_in_a_cycle_but_not_with_an_invalid_one)
{
    json_auto_t *stack = parse("{'VolumesFrom':{'s_db':{'s_b':false},'s_b':{'s_db':false}}}");

    spec_put(stack, "services.s_db", service("", NULL));
    spec_put(stack, "services.s_b", service(MOUNTS(VOLUME("", "/a")), "'Name':'s_b'"));
    assert_true(stack_plan_complete_new(stack));
    assert_string_equal(mounts_of(at(stack, "services.s_db")), "s_b-a_volume:/a");
    spec_put(stack, "services.s_b.Mode", json_true());
    assert_false(stack_plan_complete_new(stack));
}

#define TASK(container) "{'TaskTemplate':{'ContainerSpec':{" container "}}}"

TEST(test_a_diff_spells_out_labels_and_omits_what_the_cluster_fills_in)
{
#define SCALED(labels, n) "{'Labels':{" labels "},'Mode':{'Replicated':{'Replicas':" #n "}}}"
#define AUTOSCALED        "'" LABEL_AUTOSCALE_MAX "':'3'"
    static const char *const rows[][3] = {
        { "{}", TASK("'Init':false,'Args':[]"), "[]" },
        { TASK("'Env':[1,2]"), TASK("'Env':[2,3]"), "['- Env: 1','+ Env: 3']" },
        { TASK(MOUNTS("{'T':1}")), TASK(MOUNTS("{'T':1,'Options':{'Labels':{}}}")), "[]" },
        { TASK("'Secrets':[{'SecretID':'a'}],'Configs':[{'ConfigID':'a'}]"),
          TASK("'Secrets':[{'SecretID':'b'}],'Configs':[{'ConfigID':'b'}]"), "[]" },
        { "{}",
          "{'Labels':{'" STACK_IMAGE_LABEL "':'i'},'TaskTemplate':{'Placement':{'Platforms':[1]}}}",
          "[]" },
        { "{'Labels':{'a':1}}", TASK("'Labels':{'a':1}"),
          "['- Labels.a: 1','+ ContainerLabels.a: 1']" },
        { "{}", "{'UpdateConfig':{'Order':'start-first'}}",
          "['+ UpdateConfig.Order: `start-first`']" },
        { SCALED(AUTOSCALED, 1), SCALED(AUTOSCALED, 2), "[]" },
        { "{}", SCALED("", 2), "['+ Mode.Replicated.Replicas: 2']" },
        { "{}",
          TASK("'Labels':{'" LABEL_FILES
               "':'[{`Target`:`/t`,`Path`:`./a`,`Use`:`data`,`Image`:`i:1@d`}]'}"),
          "['+ Files./t: `./a (data:1)`']" },
        { TASK(WHOLE("i:2@a")), TASK(WHOLE("i:2@b")),
          "['- FirstFiles./t: `i:2@a`','+ FirstFiles./t: `i:2@b`']" },
        { "{}", TASK(SIDECAR("")),
          "['+ SidecarOrder: [`side`]','+ Sidecars.side.Name: `side`','+ Sidecars.side.Image: "
          "`i`']" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        json_auto_t *a = parse(rows[i][0]), *b = parse(rows[i][1]), *expected = parse(rows[i][2]);
        json_auto_t *lines = stack_diff_service(a, b, DIFF_SHOWS_ALL);

        if (!json_equal(lines, expected))
            fail_msg("%s: %s", rows[i][1], json_dumps(lines, 0));
    }
    assert_false(stack_is_same_tag("web:stable", "web:latest"));
}

static json_t *stack_with_sidecar(const char *container)
{
    json_t *stack = stack_new("s");

    stack_put_sidecars(spec_object(stack, "services.s_db"),
                       json_pack("[{s:s},{s:s,s:o}]", "Name", "a", "Name", "b", "ContainerSpec",
                                 parse(container)));
    return stack;
}

TEST(test_a_sidecar_that_would_not_see_its_files_is_warned_of)
{
#define BOUND "{" MOUNTS("{'Type':'bind','Source':'/v','Target':'/a'}") "}"
#define OPTIONS(name, options) \
    "{" MOUNTS("{'Type':'volume','Source':'" name "','VolumeOptions':{" options "}}") "}"
#define SHARE "'DriverConfig':{'Options':{'device':'/a'}}"
    static const struct {
        const char *before, *after;
        size_t of_binds, of_shares;
    } rows[] = {
        { BOUND, "{" MOUNTS(VOLUME("v", "/a")) "}", 1, 0 },
        { BOUND, "{" MOUNTS(VOLUME("v", "/a")) "," FILES_AT("/a") "}", 0, 0 },
        { BOUND, "{" MOUNTS("{'Type':'image','Source':'i','Target':'/a'}") "}", 0, 0 },
        { OPTIONS("v", LABELS("")), OPTIONS("v", SHARE), 0, 1 },
        { OPTIONS("", LABELS("")), OPTIONS("", SHARE), 0, 0 },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        json_auto_t *a = stack_with_sidecar(rows[i].before), *b = stack_with_sidecar(rows[i].after);
        json_auto_t *of_binds = stack_diff_left_data(a, b), *of_shares = stack_diff_shares(a, b);

        assert_int_equal(json_array_size(of_binds), rows[i].of_binds);
        assert_int_equal(json_array_size(of_shares), rows[i].of_shares);
    }
}

TEST(test_the_host_name_of_a_global_service_leaves_room_for_the_id_of_a_node)
{
    static const struct {
        const char *mode;
        bool is_global;
    } rows[] = { { "'Mode':{'Replicated':{}}", false },
                 { "'Mode':{'Global':{}}", true },
                 { "'Mode':{'GlobalJob':{}}", true } };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        json_auto_t *spec = service("", rows[i].mode);
        char expected[SLOT_NAME_MAX];

        spec_put(spec, "Name", json_string(LONG));
        slot_name_template(LONG, rows[i].is_global, expected);
        stack_keep_names(&(struct stack_plan){ 0 }, spec);
        assert_string_equal(text_at(spec, STACK_CONTAINER ".Hostname"), expected);
    }
}

TEST(test_a_diff_only_names_what_may_be_secret)
{
#define LOGIN(word) \
    MOUNTS("{'Source':'v','VolumeOptions':{'DriverConfig':{'Options':{'o':'" word "'}}}}")
#define LOG(word) "{'TaskTemplate':{'LogDriver':{'Options':{'token':'" word "'}}}}"
#define BESIDE(word) \
    "'Labels':{'" LABEL_SIDECARS "':'[{`Name`:`s`,`ContainerSpec`:{`Env`:[`A=" word "`]}}]'}"
    static const char *const rows[][3] = {
        { TASK("'Env':['A=a','B=a','C=a']"), TASK("'Env':['A=b','C=a','D=a']"),
          "['- Env: B (removed)','~ Env: A (changed)','+ Env: D (added)']" },
        { TASK("'Env':['A=0','B=true','C=12','D=a']"), TASK("'Env':['A=1','C=13','D=false']"),
          "['- Env: `A=0`','- Env: `B=true`','- Env: D (removed)','+ Env: `A=1`',"
          "'~ Env: C (changed)','+ Env: `D=false`']" },
        { TASK("'Args':['a'],'User':'a'"), TASK("'Args':['b'],'User':'b'"),
          "['~ Args (changed)','- User: `a`','+ User: `b`']" },
        { "{}", TASK("'Command':['a'],'Healthcheck':{'Test':['b'],'Retries':2}"),
          "['+ Command (added)','+ Healthcheck.Test (added)','+ Healthcheck.Retries: 2']" },
        { TASK(LOGIN("a")), TASK(LOGIN("b")), "['~ Mounts: {`Source`: `v`} (changed)']" },
        { "{'Labels':{'a':1}}", TASK("'Labels':{'a':1}"),
          "['- Labels.a (removed)','+ ContainerLabels.a (added)']" },
        { LOG("a"), LOG("b"), "['~ LogDriver.Options.token (changed)']" },
        { TASK(BESIDE("a")), TASK(BESIDE("b")), "['~ Sidecars.s.Env: A (changed)']" },
        { "{}", "{'Labels':{'" LABEL_CANARY_CHECK "':'a'}}",
          "['+ Labels." LABEL_CANARY_CHECK " (added)']" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        json_auto_t *a = parse(rows[i][0]), *b = parse(rows[i][1]), *expected = parse(rows[i][2]);
        json_auto_t *lines = stack_diff_service(a, b, DIFF_HIDES_SECRETS);

        if (!json_equal(lines, expected))
            fail_msg("%s: %s", rows[i][1], json_dumps(lines, 0));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_volume_that_no_file_names_is_kept),
        cmocka_unit_test(test_volumes_from_shares_all_but_what_the_service_mounts_itself),
        cmocka_unit_test(test_a_deploy_is_refused_if_the_image_has_moved_a_volume_that_has_data),
        cmocka_unit_test(test_a_slot_keeps_its_host_name),
        cmocka_unit_test(test_long_host_names_fit_the_dns_and_stay_apart),
        cmocka_unit_test(
            test_a_new_volume_does_not_take_the_name_of_one_that_another_service_has_deployed),
        cmocka_unit_test(test_volumes_from_leaves_the_targets_of_own_files_and_mounts_alone),
        cmocka_unit_test(test_the_cluster_is_asked_for_the_volumes_of_an_image),
        cmocka_unit_test(test_services_may_share_volumes_in_a_cycle_but_not_with_an_invalid_one),
        cmocka_unit_test(test_a_diff_spells_out_labels_and_omits_what_the_cluster_fills_in),
        cmocka_unit_test(test_a_sidecar_that_would_not_see_its_files_is_warned_of),
        cmocka_unit_test(test_the_host_name_of_a_global_service_leaves_room_for_the_id_of_a_node),
        cmocka_unit_test(test_a_diff_only_names_what_may_be_secret),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
