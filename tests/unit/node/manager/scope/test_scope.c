/* The role `deploy` gets nothing of the node or of another stack. */
#include <stdio.h>

#include "base/err.h"
#include "base/fields/json_each.h"
#include "base/unconst.h"
#include "node/manager/admission/issuer.h"
#include "node/manager/scope/scope.h"
#include "node/manager/stacks/stacks.h"
#include "node/shared/object/sidecar.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_volume.h"

#define OF(stack)       "'Labels':{'" STACK_LABEL "':'" stack "'}"
#define TASK(members)   "'TaskTemplate':{" members "}"
#define BOX(members)    TASK("'ContainerSpec':{" members "}")
#define VOLUME(name)    BOX("'Mounts':[{'Type':'volume','Target':'/d','Source':'" name "'}]")
#define SECRET_(name)   BOX("'Secrets':[{'SecretID':'-','SecretName':'" name "'}]")
#define CONFIG_(name)   BOX("'Configs':[{'ConfigID':'-','ConfigName':'" name "'}]")
#define ON(name, alias) TASK("'Networks':[{'Target':'" name "','Aliases':['" alias "']}]")
#define BIND            BOX("'Mounts':[{'Source':'/','Target':'/host'}]")
#define SIDECAR                                                                                   \
    "'[{\\'Name\\':\\'s\\',\\'ContainerSpec\\':{\\'Image\\':\\'web\\',\\'Mounts\\':[{\\'Type\\':" \
    "\\'volume\\',\\'Target\\':\\'/d\\',\\'Source\\':\\'shop_side\\'}]}}]'"

static struct world w;
static struct grant ci;

static json_t *parse(const char *members)
{
    char text[1024];
    json_t *json;

    (void)snprintf(text, sizeof(text), "{%s}", members);
    for (char *c = text; (c = strchr(c, '\'')) != NULL;)
        *c = '"';
    json = json_loads(text, 0, NULL);
    assert_non_null(json);
    return json;
}

/* Takes `json`. */
static void read_as(const struct fields *type, json_t *json, void *out)
{
    if (fields_from_json(type, json, FIELDS_JSON_PLAIN, out, &world_error) < 0)
        fail_msg("%s", world_error.text);
    json_decref(json);
}

static struct id add_secret(const char *members)
{
    struct secret_spec spec;
    struct id id;

    read_as(&secret_spec_type, parse(members), &spec);
    assert_int_equal(bytes_set(&spec.data, slice_of_str("x")), 0);
    assert_int_equal(world_apply(&w, admit_data_create(world_admit(&w), OBJECT_SECRET, &spec, &id)),
                     0);
    fields_deinit(&secret_spec_type, &spec);
    return id;
}

/* Does not apply the transaction. */
static int judge(struct admit *a, int admitted)
{
    int rc;

    if (admitted < 0)
        fail_msg("%s", world_error.text);
    rc = scope_check_changes(w.store, &ci, a->out, &world_error);
    (void)world_apply(&w, ERR_FORBIDDEN);
    return rc;
}

static int try_network(const char *members, bool as_admin)
{
    struct admit *a = world_admit(&w);
    struct network_spec spec;
    struct id id;
    int rc;

    read_as(&network_spec_type, parse(members), &spec);
    rc = admit_network_create(a, &spec, &id);
    fields_deinit(&network_spec_type, &spec);
    return as_admin ? world_apply(&w, rc) : judge(a, rc);
}

/* Deploys shop_web with these members, which it takes. */
static int try_deploy(json_t *members)
{
    json_t *json = parse("'Name':'shop_web'," OF("shop") "," BOX("'Image':'web:1'"));
    struct admit *a = world_admit(&w);
    struct service_spec spec;
    struct stack_service wanted = { .spec = &spec };
    uint64_t revision;
    int rc;

    assert_int_equal(json_object_update_recursive(json, members), 0);
    json_decref(members);
    read_as(&service_spec_type, json, &spec);
    wanted.name = spec.name;
    rc = admit_stack_deploy(a, stack_of(&spec),
                            &(struct stack_request){ .services = { &wanted, 1 } }, &revision);
    fields_deinit(&service_spec_type, &spec);
    return judge(a, rc);
}

static int set_up(UNUSED void **state)
{
    static char name[] = "ci";
    struct id id;

    world_init(&w, 1);
    ci = (struct grant){ .name = name, .role = ACCESS_DEPLOY };
    read_as(&scope_type,
            parse("'Stacks':['shop'],'Images':['a*','web','shop_x','r.test/acme/"
                  "*'],'Ports':['1','80-89'],"
                  "'HostNames':['*.shop.test'],'Networks':['front','later'],'Secrets':['tls'],'"
                  "Volumes':['"
                  "media'],"
                  "'BackupRepositories':['/backups/shop'],'Labels':['traefik.enable']"),
            &ci.scope);
    assert_int_equal(create_from(&w, "'Name':'shop_admin_db'," OF("shop_admin"), &id), 0);
    assert_int_equal(create_from(&w, "'Name':'mail'," VOLUME("shop_mail"), &id), 0);
    assert_int_equal(create_from(&w, "'Name':'queue'," VOLUME("shop_q{{.Task.Slot}}"), &id), 0);
    assert_int_equal(create_from(&w, "'Name':'api'," BOX("'Image':'shoal.alt/shop-api:1'"), &id),
                     0);
    assert_int_equal(
        create_from(&w, "'Name':'logs'," BOX("'Labels':{'" LABEL_SIDECARS "':" SIDECAR "}"), &id),
        0);
    assert_int_equal(try_network("'Name':'shop_own'," OF("shop"), true), 0);
    assert_int_equal(try_network("'Name':'front'", true), 0);
    assert_int_equal(try_network("'Name':'shop_vpn'", true), 0);
    assert_int_equal(try_network("'Name':'" HTTPS_PROXY "'", true), 0);
    (void)add_secret("'Name':'shop_root'");
    (void)add_secret("'Name':'blog_key'," OF("blog"));
    return 0;
}

static int tear_down(UNUSED void **state)
{
    fields_deinit(&scope_type, &ci.scope);
    world_deinit(&w);
    return 0;
}

/* --- Each member, from the field tables. A new one fails here until it is in this list or in the allow-list. */

static const char *const refused[] = {
    ".BindOptions.",
    ".DriverConfig.Options.",
    ".AppArmor.",
    ".Seccomp.",
    ".GenericResources.",
    ".DriverOpts.",
    ".HostIP.",
    /* Some other values of these are allowed. */
    ".LogDriver.Name.",
    ".CapabilityAdd.",
    ".Sysctls.",
    ".Ulimits.Name.",
};

static json_t *sample_of(const struct field *f)
{
    if (f->kind == FIELD_BOOL)
        return json_true();
    if (f->kind == FIELD_ENUM)
        return json_string(f->names->rows[f->names->count - 1].text);
    if (f->kind == FIELD_STR || f->kind == FIELD_BYTES)
        return json_string(f->kind == FIELD_STR ? "shop_x" : "eA==");
    return json_integer(1);
}

/* A valid and allowed object of that type, with `value` as the member `f`. */
static json_t *holding(const struct fields *type, const struct field *f, json_t *value)
{
    json_t *o = parse(type == &mount_type        ? "'Type':'volume'"
                      : type == &port_type       ? "'PublishedPort':1"
                      : type == &ulimit_type     ? "'Name':'nofile'"
                      : type == &secret_ref_type ? "'SecretName':'shop_x'"
                      : type == &config_ref_type ? "'ConfigName':'shop_x'"
                      : type == &sidecar_type    ? "'ContainerSpec':{'Image':'web'}"
                                                 : "");

    for (const struct field *r = type->rows; r < type->rows + type->count; r++)
        if ((r->presence & FIELD_PRESENCE_MASK) == FIELD_REQUIRED &&
            json_object_get(o, r->json) == NULL)
            json_object_set_new(o, r->json, sample_of(r));
    json_object_set_new(o, f->json,
                        f->shape == FIELD_MAP    ? json_pack("{s:o}", "key", value)
                        : f->shape == FIELD_LIST ? json_pack("[o]", value)
                                                 : value);
    return o;
}

/* ".Path.Of.Member." -> an object that has it */
static json_t *variants_of(const struct fields *type)
{
    json_t *all = json_object();

    for (const struct field *f = type->rows; f < type->rows + type->count; f++) {
        json_auto_t *inner = NULL;

        if (f->json == NULL) /* no client can set it */
            continue;
        inner =
            f->kind == FIELD_STRUCT ? variants_of(f->type) : json_pack("{s:o}", ".", sample_of(f));
        if (json_object_size(inner) == 0)
            json_object_set_new(inner, ".", json_object());
        EACH_FIELD (m, inner) {
            json_auto_t *path = json_sprintf(".%s%s", f->json, m.key);

            json_object_set_new(all, json_string_value(path),
                                holding(type, f, json_incref(m.value)));
        }
    }
    return all;
}

static void expect_member(const char *path, json_t *members)
{
    int wanted = 0, rc = try_deploy(members);

    for (size_t i = 0; i < ARRAY_LEN(refused); i++)
        if (strstr(path, refused[i]) != NULL)
            wanted = ERR_FORBIDDEN;
    if (rc != wanted)
        fail_msg("%s: %s", path, rc == 0 ? "is allowed" : world_error.text);
}

static json_t *with_container_label(const char *key, const char *value)
{
    return json_pack("{s:{s:{s:{s:s}}}}", "TaskTemplate", "ContainerSpec", "Labels", key, value);
}

TEST(test_each_member_of_a_service_and_of_a_sidecar_is_listed_or_refused)
{
    json_auto_t *services = variants_of(&service_spec_type), *sidecars = variants_of(&sidecar_type);

    assert_true(json_object_size(services) > 100 && json_object_size(sidecars) > 50);
    EACH_FIELD (m, services)
        expect_member(m.key, json_incref(m.value));
    EACH_FIELD (m, sidecars) {
        json_auto_t *list = json_pack("[O]", m.value);
        char *text = json_dumps(list, 0);

        expect_member(m.key, with_container_label(LABEL_SIDECARS, text));
        free(text);
    }
}

TEST(test_each_label_of_a_service_is_listed_or_refused)
{
    const unsigned places =
        LABEL_ON_SERVICE | LABEL_ON_CONTAINER | LABEL_ON_SIDECAR | LABEL_ON_MOUNT;
    char url[] = "https://id.test";

    assert_int_equal(
        world_apply(&w, admit_issuer_enable(world_admit(&w), &(struct issuer){ .url = url },
                                            &(struct issuer_key){ .modulus = { 1 } })),
        0);
    for (const struct label_def *d = label_defs; d->key != NULL; d++) {
        bool is_refused = strstr(LABEL_PRIVILEGED LABEL_DEVICES LABEL_TAKE_PORTS LABEL_API_ACCESS
                                     LABEL_SOCKET_CONTROL,
                                 d->key) != NULL;

        if ((d->places & places) != 0 &&
            try_deploy(with_container_label(d->key, "[]")) != (is_refused ? ERR_FORBIDDEN : 0))
            fail_msg("%s: %s", d->key, world_error.text);
    }
    assert_int_equal(try_deploy(with_container_label(
                         LABEL_PRE_STOP, "[{\"Command\":[\"a\"],\"Privileged\":true}]")),
                     ERR_FORBIDDEN);
}

/* --- Values */

TEST(test_names_must_be_those_of_its_stacks_or_listed)
{
#define OF_SLOT "{{if ne .Task.Slot \\\"1\\\"}}-{{.Task.Slot}}{{end}}"
    static const struct {
        const char *members, *refusal;
    } cases[] = {
        { BIND, "bind mount of /" },
        { BOX("'CapabilityAdd':['net_bind_service'],'Sysctls':{'net.core.somaxconn':'9'}"), NULL },
        { BOX("'CapabilityAdd':['ALL']"), "capability ALL" },
        { BOX("'Sysctls':{'net.ipv4./../../kernel/core_pattern':'x'}"), "sysctl" },
        { BOX("'Sysctls':{'net.ipv4.tcp_syncookies':'1','net.ipv6.bindv6only':'1'}"), NULL },
        { BOX("'Sysctls':{'kernel.msgmax':'1'}"), "sysctl kernel.msgmax" },
        { BOX("'CapabilityAdd':['LATER']"), "capability LATER" },
        { BOX("'Ulimits':[{'Name':'rtprio'}]"), "ulimit rtprio" },
        { BOX("'Mounts':[{'Type':'tmpfs','Target':'/t'},{'Type':'volume','Target':'/v'}]"), NULL },
        { BOX("'Labels':{'com.docker.swarm.task':'x','z':''}"), "label com.docker.swarm.task" },
        { BOX("'Labels':{'caddy':'blog.test'}"), "--label caddy" },
        { TASK("'LogDriver':{'Name':'syslog'}"), "log driver syslog" },
        { BOX("'OomScoreAdj':-1"), "OomScoreAdj" },
        { BOX(OF("blog")), "--stack blog" },
        { TASK("'LogDriver':{'Name':'local','Options':{'max-size':'1m'}}"), NULL },
        { OF("blog"), "stack blog is outside grant ci" },
        { "'Name':'blog_web'", "one of those stacks" },
        { "'Name':'shop_Admin_web'", "one of those stacks" },
        { "'Labels':{'shoal.later':''}", "label shoal.later" },
        { "'Labels':{'traefik.enable':'true'}", NULL },
        { "'Labels':{'Traefik.http.routers.a.rule':''}", "--label Traefik" },

        { VOLUME("shop_db_data"), NULL },
        { VOLUME("shop_db{{.Task.Slot}}"), NULL },
        { VOLUME("media"), NULL },
        { VOLUME("blog_data"), "--volume blog_data" },
        { VOLUME("shop_admin_data"), "--volume" },
        { VOLUME("shop_mail"), "--volume" },
        { VOLUME("shop_mail2"), NULL },
        { VOLUME("shop_m"), NULL },
        { VOLUME("shop_m{{.Task.Slot}}"), "--volume" },
        { VOLUME("shop_q1x{{.Task.Slot}}"), "--volume" },
        { VOLUME("shop_side"), "--volume" },
        { VOLUME("shop_q1"), "--volume" },
        { VOLUME("shop_{{.Service.Labels.x}}"), "--volume" },
        { VOLUME("shop_/../blog_data"), "--volume" },

        { CONFIG_("shop_new"), NULL },
        { CONFIG_("blog_new"), "--config blog_new" },
        { CONFIG_("tls"), "--config tls" },
        { SECRET_("front"), "--secret front" },
        { SECRET_("tls"), NULL },
        { SECRET_("blog_key"), "--secret blog_key" },
        { SECRET_("blog_later"), "--secret" },
        { SECRET_("shop_root"), "--secret" },
        { "'Labels':{'" LABEL_BACKUP_REPOSITORY "':'/backups/shop'}", NULL },
        { "'Labels':{'" LABEL_BACKUP_REPOSITORY "':'/etc'}", "--backup-repository /etc" },
        { "'Labels':{'" LABEL_BACKUP_PASSWORD_SECRET "':'blog_key'}", "--secret blog_key" },
        { "'Labels':{'" LABEL_BACKUP_CREDENTIALS_SECRET "':'root'}", "--secret shop_root" },

        { "'Labels':{'" LABEL_BACKUP_PASSWORD_SECRET
          "':'blog_key','" LABEL_BACKUP_CREDENTIALS_SECRET "':'own'}",
          "--secret blog_key" },
        { "'Labels':{'" LABEL_BACKUP_PASSWORD_SECRET "':'own','" LABEL_BACKUP_CREDENTIALS_SECRET
          "':'blog_key'}",
          "--secret blog_key" },

        { ON("shop_default", "mail"), NULL },
        { ON("front", "web"), NULL },
        { ON("front", "shop_other"), NULL },
        { ON("front", "a.shop.test"), NULL },
        { ON("front", "db"), "--host-name db" },
        { ON("front", "db','web"), "--host-name db" },
        { ON("front", "db','shop_other"), "--host-name db" },
        { "'Name':'shop_a.b'," ON("front", "a.b"), "--host-name a.b" },
        { ON("later", "db"), "--host-name db" },
        { ON("shop_own", "db"), NULL },
        { TASK("'Networks':[{'Target':'front'}],'ContainerSpec':{'Hostname':'db'}"),
          "--host-name db" },
        { BOX("'Hostname':'db'"), NULL },
        { "'Name':'shop_db'," TASK("'Networks':[{'Target':'front'}],'ContainerSpec':{'Hostname':'"
                                   "shop-db-{{.Task.Slot}}'}"),
          NULL },
        { "'Name':'shop_db'," TASK("'Networks':[{'Target':'front'}],'ContainerSpec':{'Hostname':'"
                                   "blog-db-{{.Task.Slot}}'}"),
          "--host-name" },
        { BOX("'Mounts':[{'Type':'volume','Target':'/a','Source':'shop_a" OF_SLOT "'}]"), NULL },
        { BOX("'Mounts':[{'Type':'volume','Target':'/a','Source':'blog_a" OF_SLOT "'}]"),
          "--volume blog_a" },
        { "'Labels':{'" LABEL_HTTPS_HOSTS "':'a.shop.test'}," ON(HTTPS_PROXY, "web"), "--network" },
        { "'Labels':{'" LABEL_HTTPS_HOSTS
          "':'a.shop.test'}," TASK("'Networks':[{'Target':'shop_vpn'}]"),
          "--network shop_vpn" },
        { "'Labels':{'" LABEL_HTTPS_HOSTS
          "':'a.shop.test'}," TASK("'Networks':[{'Target':'blog_net'}]"),
          "--network blog_net" },
        { "'EndpointSpec':{'Ports':[{'TargetPort':22,'PublishedPort':90}]}", "--port 90" },
        { "'Name':'shop_my_web'," ON("front", "my_web"), NULL },
        { "'Name':'shop_shop_admin_x'," ON("front", "shop_admin_x"), "--host-name" },
        { "'Labels':{'" LABEL_HTTPS_HOSTS
          "':''}," TASK("'Networks':[{'Target':'" HTTPS_PROXY "'}]"),
          NULL },
        { ON("front", "blog_web"), "--host-name blog_web" },
        { "'Name':'shop_mail'," ON("front", "mail"), "--host-name mail" },
        { ON("host", ""), "network host needs the role admin" },
        { ON("shop_vpn", "web"), "--network shop_vpn" },
        { TASK("'Networks':[{'Target':'" HTTPS_PROXY "'}]"), "--network" },
        { "'Labels':{'" LABEL_HTTPS_HOSTS
          "':'WWW.shop.test:81'}," TASK("'Networks':[{'Target':'" HTTPS_PROXY "'}]"),
          NULL },
        { "'Labels':{'" LABEL_HTTPS_HOSTS "':'a.shop.test,blog.test'}", "--host-name blog.test" },
        { "'Labels':{'" LABEL_HTTPS_HOSTS "':'a.shop.test'}," BOX("'Hostname':'db'"),
          "--host-name db" },
        { "'EndpointSpec':{'Ports':[{'TargetPort':22,'PublishedPort':89}]}", NULL },
        { "'EndpointSpec':{'Ports':[{'TargetPort':80,'PublishedPort':22}]}", "--port 22" },
        { "'EndpointSpec':{'Ports':[{'TargetPort':80}]}", "--port 0" },

        { BOX("'Image':'docker.io/library/web:2'"), NULL },
        { BOX("'Image':'r.test/acme/a/b'"), NULL },
        { BOX("'Image':'shoal.alt/shop-web:1'"), NULL },
        { BOX("'Image':'a3f9'"), "image ID" },
        { BOX("'Image':'web:5000/blog'"), "--image web:5000/blog" },
        { BOX("'Image':'shoal.alt/shop-admin-db:1'"), "--build" },
        { BOX("'Image':'shoal.alt/shop-api:2'"), "--build" },
        { BOX("'Image':'shoal.alt/shopping-web'"), "--build" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        int rc = try_deploy(parse(cases[i].members));

        if (cases[i].refusal == NULL
                ? rc != 0
                : rc != ERR_FORBIDDEN || strstr(world_error.text, cases[i].refusal) == NULL)
            fail_msg("%s: %s", cases[i].members, rc == 0 ? "is allowed" : world_error.text);
    }
    assert_int_equal(scope_check_image(w.store, &ci, "web:1", IMAGE_TO_BUILD, &world_error),
                     ERR_FORBIDDEN);
}

TEST(test_it_changes_only_objects_that_it_owns)
{
    const struct id shared = add_secret("'Name':'tls'"),
                    own = add_secret("'Name':'shop_key'," OF("shop"));
    struct admit *a = world_admit(&w);

    assert_int_equal(judge(a, admit_data_remove(a, OBJECT_SECRET, &own)), 0);
    a = world_admit(&w);
    assert_int_equal(judge(a, admit_data_remove(a, OBJECT_SECRET, &shared)), ERR_FORBIDDEN);
    a = world_admit(&w);
    assert_int_equal(
        judge(a, admit_rotate(a, ROTATE_WORKER_TOKEN, slice_of_str("0123456789abcdef"))),
        ERR_FORBIDDEN);
    assert_int_equal(try_network("'Name':'shop_back','Internal':true," OF("shop"), false), 0);
    assert_int_equal(try_network("'Name':'shop_back','Options':{'com.docker.network.driver.overlay."
                                 "vxlanid_list':'4097'}," OF("shop"),
                                 false),
                     ERR_FORBIDDEN);
    assert_int_equal(try_network("'Name':'shop_back'", false), ERR_FORBIDDEN);
    assert_int_equal(try_network("'Name':'blog_back'," OF("shop"), false), ERR_FORBIDDEN);
    assert_int_equal(
        try_network("'Name':'shop_back','IPAM':{'Config':[{'Subnet':'10.9.0.0/16'}]}," OF("shop"),
                    false),
        ERR_FORBIDDEN);
    assert_non_null(strstr(world_error.text, "the subnet 10.9.0.0/16"));
    assert_int_equal(str_list_append(&ci.scope.stacks, "trial"), 0);
    assert_int_equal(try_network("'Name':'back'," OF("trial"), false), ERR_FORBIDDEN);
    assert_non_null(strstr(world_error.text, "such as trial_NAME"));
}

TEST(test_an_empty_list_allows_nothing)
{
    str_list_clear(&ci.scope.host_names);
    assert_int_equal(try_deploy(parse("'Labels':{'" LABEL_HTTPS_HOSTS "':' , '}")), ERR_FORBIDDEN);
    assert_int_equal(try_deploy(parse("")), 0);
    str_list_clear(&ci.scope.stacks);
    assert_int_equal(try_deploy(parse("")), ERR_FORBIDDEN);
    assert_non_null(strstr(world_error.text, "--stack NAME"));
}

TEST(test_no_rollback_returns_to_what_only_an_admin_may_have)
{
    struct admit *a;
    struct id id;

    assert_int_equal(create_from(&w, "'Name':'shop_agent'," OF("shop") "," BIND, &id), 0);
    assert_int_equal(try_deploy(parse("")), ERR_FORBIDDEN);
    assert_non_null(strstr(world_error.text, "shop_agent, as it was before"));
    assert_int_equal(update_from(&w, &id, BOX("'Mounts':[]")), 0);
    assert_int_equal(try_deploy(parse("")), 0);
    a = world_admit(&w);
    assert_int_equal(
        judge(a, admit_service_rollback(a, &id, store_service(w.store, &id)->version.index)),
        ERR_FORBIDDEN);
}

/* A promotion changes no spec, but it spreads the canaries' spec to all tasks. */
TEST(test_the_spec_of_a_service_is_checked_whenever_more_tasks_can_get_it)
{
    static const struct {
        const char *why, *members;
        bool has_canary, changes_spec;
        int result;
    } cases[] = {
        { "only the status of an admin's spec changes", "'Name':'shop_a'," OF("shop") "," BIND,
          false, false, 0 },
        { "an admin's canary is promoted", "'Name':'shop_b'," OF("shop") "," BIND, true, false,
          ERR_FORBIDDEN },
        { "an allowed canary is promoted", "'Name':'shop_c'," OF("shop"), true, false, 0 },
        { "an admin's spec gets a new version", "'Name':'shop_d'," OF("shop") "," BIND, false, true,
          ERR_FORBIDDEN },
        { "an allowed spec gets a new version", "'Name':'shop_e'," OF("shop"), false, true, 0 },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct canary_status canary = { .is_proven = true };
        struct service_spec previous;
        struct service s;
        struct admit *a;
        struct id id;

        print_message("  %s\n", cases[i].why);
        assert_int_equal(create_from(&w, cases[i].members, &id), 0);
        s = *store_service(w.store, &id); /* borrows */
        previous = s.spec;
        previous.task.container = &(struct task_container){ .image = unconst("web:1") };
        s.previous_spec = &previous;
        s.canary = cases[i].has_canary ? &canary : NULL;
        assert_int_equal(world_apply(&w, transaction_update(world_admit(&w)->out, OBJECT_SERVICE,
                                                            service_object(&s))),
                         0);
        s = *store_service(w.store, &id);
        s.spec_version += cases[i].changes_spec;
        a = world_admit(&w);
        assert_int_equal(
            judge(a, cases[i].has_canary
                         ? admit_service_promote(a, &id, s.version.index)
                         : transaction_update(a->out, OBJECT_SERVICE, service_object(&s))),
            cases[i].result);
    }
}

/* A stack's history keeps the name, and drops the id. */
TEST(test_a_secret_must_be_its_own_both_by_id_and_by_name)
{
    const struct id own = add_secret("'Name':'shop_key'," OF("shop"));
    const char *const ids[] = { own.text, own.text,
                                store_find_name(w.store, OBJECT_SECRET, "blog_key")->id.text };

    for (size_t i = 0; i < ARRAY_LEN(ids); i++) {
        struct admit *a = world_admit(&w);
        struct service_spec spec;
        char text[512];
        struct id id;

        (void)snprintf(
            text, sizeof(text),
            "'Name':'shop_a'," OF("shop") "," BOX("'Image':'web','Secrets':[{'SecretID':'%s','"
                                                  "SecretName':'%s','File':{'Name':'k'}}]"),
            ids[i], i == 1 ? "blog_key" : "shop_key");
        read_as(&service_spec_type, parse(text), &spec);
        assert_int_equal(judge(a, admit_service_create(a, &spec, &id)), i == 0 ? 0 : ERR_FORBIDDEN);
        fields_deinit(&service_spec_type, &spec);
    }
}

TEST(test_a_short_alias_needs_a_name_of_the_services_own_stack)
{
    assert_int_equal(str_list_append(&ci.scope.stacks, "cafe"), 0);
    assert_int_equal(try_deploy(parse("'Name':'cafe_web'," ON("front", "web"))), ERR_FORBIDDEN);
    assert_non_null(strstr(world_error.text, "--host-name web"));
}

/* The leader looks the secrets of a stack up by name, and another secret may later get that name. */
TEST(test_the_id_of_its_own_secret_does_not_count_as_a_name_in_a_stack)
{
    const struct id own = add_secret("'Name':'shop_key'," OF("shop"));
    char text[256];

    (void)snprintf(text, sizeof(text), SECRET_("%s"), own.text);
    assert_int_equal(try_deploy(parse(text)), ERR_FORBIDDEN);
}

static int try_grant(enum access_role role, const char *scope)
{
    struct grant g = { .name = ci.name, .role = role, .credential = { CREDENTIAL_SSH_KEY, { 1 } } };
    struct id id;
    int rc;

    read_as(&scope_type, parse(scope), &g.scope);
    rc = world_apply(&w, admit_grant_create(world_admit(&w), &g, &id));
    fields_deinit(&scope_type, &g.scope);
    return rc;
}

TEST(test_a_scope_is_refused_where_it_would_limit_nothing)
{
    assert_int_equal(try_grant(ACCESS_ADMIN, "'Stacks':['shop']"), ERR_INVALID);
    assert_int_equal(try_grant(ACCESS_REFRESH, ""), ERR_INVALID);
    assert_int_equal(try_grant(ACCESS_DEPLOY, "'Ports':['80']"), ERR_INVALID);
    assert_int_equal(try_grant(ACCESS_DEPLOY, "'Stacks':['']"), ERR_INVALID);
    assert_int_equal(try_grant(ACCESS_DEPLOY, "'Stacks':['*']"), ERR_INVALID);
    assert_int_equal(try_grant(ACCESS_DEPLOY, "'Stacks':['a'],'Ports':['80:80']"), ERR_INVALID);
    assert_int_equal(try_grant(ACCESS_DEPLOY, "'Stacks':['a'],'Images':['web:1']"), ERR_INVALID);
    assert_int_equal(try_grant(ACCESS_DEPLOY, "'Stacks':['shop_eu'],'Images':['r:5000/web']"), 0);
    assert_int_equal(try_deploy(parse(VOLUME("shop_eu_data"))), ERR_FORBIDDEN);
}

#define WITH_CLUSTER(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH_CLUSTER(test_each_member_of_a_service_and_of_a_sidecar_is_listed_or_refused),
        WITH_CLUSTER(test_each_label_of_a_service_is_listed_or_refused),
        WITH_CLUSTER(test_names_must_be_those_of_its_stacks_or_listed),
        WITH_CLUSTER(test_it_changes_only_objects_that_it_owns),
        WITH_CLUSTER(test_an_empty_list_allows_nothing),
        WITH_CLUSTER(test_no_rollback_returns_to_what_only_an_admin_may_have),
        WITH_CLUSTER(test_a_secret_must_be_its_own_both_by_id_and_by_name),
        WITH_CLUSTER(test_a_scope_is_refused_where_it_would_limit_nothing),
        WITH_CLUSTER(test_the_spec_of_a_service_is_checked_whenever_more_tasks_can_get_it),
        WITH_CLUSTER(test_a_short_alias_needs_a_name_of_the_services_own_stack),
        WITH_CLUSTER(test_the_id_of_its_own_secret_does_not_count_as_a_name_in_a_stack),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
