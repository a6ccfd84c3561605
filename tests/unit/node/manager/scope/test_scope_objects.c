/* Which grants are valid, and which objects and images a grant sees, uses and changes. */
#include "base/err.h"
#include "node/manager/scope/scope.h"
#include "node/shared/https/hosts.h"
#include "node/shared/object/one_off.h"
#include "tests/unit/node/manager/support_state.h"

#define SIXTEEN      "aaaaaaaaaaaaaaaa"
#define LONG_63      SIXTEEN SIXTEEN SIXTEEN "aaaaaaaaaaaaaaa"
#define LONG_255     LONG_63 LONG_63 LONG_63 LONG_63 "aaa"
#define LIST(member) offsetof(struct scope, member)

static struct store *store;
static struct grant ci;
static struct errmsg why;

static void allow(size_t list, const char *name)
{
    assert_int_equal(str_list_append((void *)((char *)&ci.scope + list), name), 0);
}

static void begin(const char *title)
{
    print_message("  %s\n", title);
    store = state_new();
    ci = (struct grant){ .name = unconst("ci"), .role = ACCESS_DEPLOY };
    allow(LIST(stacks), "shop");
}

static void end(void)
{
    fields_deinit(&scope_type, &ci.scope);
    store_free(store);
}

static void assert_verdict(int rc, int error, const char *refusal)
{
    if (refusal == NULL ? rc != 0 : rc != error || strstr(why.text, refusal) == NULL)
        fail_msg("%s", rc == 0 ? "it is allowed" : why.text);
}

TEST(test_each_list_of_a_grant_takes_only_names_of_its_kind)
{
    static const struct {
        size_t list;
        const char *name, *refusal;
    } cases[] = {
        { LIST(volumes), "Media:a/b@*", NULL },
        { LIST(volumes), "host", NULL },
        { LIST(volumes), LONG_255, NULL },
        { LIST(volumes), LONG_255 "a", "be one name" },
        { LIST(volumes), "", "be one name" },
        { LIST(volumes), "*a*", "be one name" },
        { LIST(volumes), "a,b", "be one name" },
        { LIST(stacks), "blog*", "the whole name of a stack" },
        { LIST(stacks), LONG_63, NULL },
        { LIST(stacks), LONG_255, "the whole name of a stack" },
        { LIST(ports), "80-89", NULL },
        { LIST(ports), "80x", "a published port" },
        { LIST(ports), "-", "a published port" },
        { LIST(images), "r.test:5000/web", NULL },
        { LIST(images), "web:1", "no tag or digest" },
        { LIST(builds), "web@x", "no tag or digest" },
        { LIST(host_names), "*.shop.test", NULL },
        { LIST(host_names), "Shop.test", "in lower case" },
        { LIST(backup_repositories), "/backups/shop", NULL },
        { LIST(backup_repositories), "/backups/*", "a whole repository" },
        { LIST(networks), "front", NULL },
        { LIST(networks), "host", "an overlay network" },
        { LIST(services), "web", "only for the role refresh" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        begin(cases[i].name);
        allow(cases[i].list, cases[i].name);
        assert_verdict(scope_check_grant(&ci, &why), ERR_INVALID, cases[i].refusal);
        end();
    }
}

TEST(test_only_the_roles_with_a_scope_need_one)
{
    struct grant g = { .role = ACCESS_ADMIN };
    char *service = unconst("web");

    assert_verdict(scope_check_grant(&g, &why), ERR_INVALID, NULL);
    g.role = ACCESS_REFRESH;
    assert_verdict(scope_check_grant(&g, &why), ERR_INVALID, "needs a --service");
    g.scope.services = (struct str_list){ &service, 1 };
    assert_verdict(scope_check_grant(&g, &why), ERR_INVALID, NULL);
}

/* Returns an owned object. With `former`, it was rotated or removed, and had that name before. */
static struct object *object_of(unsigned kind, unsigned number, const char *name, const char *stack,
                                const char *former)
{
    struct str_map labels = { 0 };
    struct service service = { .spec.name = unconst(name) };
    struct network network = { .spec.name = unconst(name), .former_name = unconst(former) };
    struct secret secret = { .spec.name = unconst(name), .rotation.replaced_by = unconst(former) };
    struct config config = { .spec.name = unconst(name), .rotation.replaced_by = unconst(former) };
    struct stack st = { .name = unconst(name) };
    struct volume volume = { .name = unconst(name) };
    struct node node = { 0 };
    const void *const of_kind[OBJECT_KIND_MAX + 1] = {
        [OBJECT_SERVICE] = &service, [OBJECT_NETWORK] = &network, [OBJECT_SECRET] = &secret,
        [OBJECT_CONFIG] = &config,   [OBJECT_STACK] = &st,        [OBJECT_VOLUME] = &volume,
        [OBJECT_NODE] = &node
    };
    struct object *o = object_new(kind);

    if (stack != NULL)
        assert_int_equal(str_map_set(&labels, STACK_LABEL, stack), 0);
    service.spec.labels = network.spec.labels = secret.spec.labels = config.spec.labels = labels;
    assert_int_equal(fields_copy(object_kind_type(kind), of_kind[kind], o), 0);
    o->id = state_id(number);
    str_map_clear(&labels);
    return o;
}

static int try_change(int (*change)(struct transaction *, unsigned, const struct object *),
                      unsigned kind, const struct object *o)
{
    struct transaction t = { 0 };
    int rc;

    assert_int_equal(change(&t, kind, o), 0);
    rc = scope_check_changes(store, &ci, &t, &why);
    fields_deinit(&transaction_type, &t);
    return rc;
}

TEST(test_a_grant_sees_labelled_or_listed_objects_and_changes_only_its_own)
{
    static const struct {
        const char *why;
        unsigned kind;
        const char *name, *stack, *former;
        bool sees, changes;
    } cases[] = {
        { "its stack", OBJECT_STACK, "shop", NULL, NULL, true, true },
        { "another stack", OBJECT_STACK, "blog", NULL, NULL, false, false },
        { "a node", OBJECT_NODE, "", NULL, NULL, true, false },
        { "a volume", OBJECT_VOLUME, "shop_a", NULL, NULL, false, false },
        { "its service", OBJECT_SERVICE, "shop_a", "shop", NULL, true, true },
        { "its network", OBJECT_NETWORK, "shop_a", "shop", NULL, true, true },
        { "its secret", OBJECT_SECRET, "shop_a", "shop", NULL, true, true },
        { "its config", OBJECT_CONFIG, "shop_a", "shop", NULL, true, true },
        { "a service with its label only", OBJECT_SERVICE, "a", "shop", NULL, true, false },
        { "a config with its label only", OBJECT_CONFIG, "shopping", "shop", NULL, true, false },
        { "a config with its name only", OBJECT_CONFIG, "shop_a", NULL, NULL, false, false },
        { "its removed network", OBJECT_NETWORK, "x", "shop", "shop_a", true, true },
        { "its rotated secret", OBJECT_SECRET, "x", "shop", "shop_a", true, true },
        { "its rotated config", OBJECT_CONFIG, "x", "shop", "shop_a", true, true },
        { "a listed service", OBJECT_SERVICE, "service", NULL, NULL, true, false },
        { "a listed network", OBJECT_NETWORK, "network", NULL, NULL, true, false },
        { "a listed secret", OBJECT_SECRET, "secret", NULL, NULL, true, false },
        { "a listed config", OBJECT_CONFIG, "con-fig", NULL, NULL, true, false },
        { "a pattern's beginning must match", OBJECT_CONFIG, "xon-fig", NULL, NULL, false, false },
        { "a pattern's end must match", OBJECT_CONFIG, "con-fix", NULL, NULL, false, false },
        { "the two must not overlap", OBJECT_SECRET, "aba", NULL, NULL, false, false },
        { "the two may touch", OBJECT_SECRET, "abba", NULL, NULL, true, false },
        { "a secret named as a listed service", OBJECT_SECRET, "service", NULL, NULL, false,
          false },
        { "a secret named as a listed network", OBJECT_SECRET, "network", NULL, NULL, false,
          false },
        { "a secret named as a listed config", OBJECT_SECRET, "con-fig", NULL, NULL, false, false },
        { "a service named as a listed secret", OBJECT_SERVICE, "secret", NULL, NULL, false,
          false },
        { "the proxy's network", OBJECT_NETWORK, HTTPS_PROXY, NULL, NULL, true, false },
        { "the proxy's service", OBJECT_SERVICE, HTTPS_PROXY, NULL, NULL, false, false },
        { "another network", OBJECT_NETWORK, "blog_a", "blog", NULL, false, false },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const unsigned kind = cases[i].kind;
        struct object *o = object_of(kind, 1, cases[i].name, cases[i].stack, cases[i].former);

        begin(cases[i].why);
        allow(LIST(services), "service");
        allow(LIST(networks), "network");
        allow(LIST(secrets), "secret");
        allow(LIST(secrets), "ab*ba");
        allow(LIST(configs), "con*fig");
        assert_int_equal(scope_sees(store, &ci, kind, o), cases[i].sees);
        assert_int_equal(try_change(transaction_create, kind, o),
                         cases[i].changes ? 0 : ERR_FORBIDDEN);
        state_add(store, kind, o);
        assert_int_equal(try_change(transaction_remove, kind, o),
                         cases[i].changes ? 0 : ERR_FORBIDDEN);
        object_free(kind, o);
        end();
    }
}

static void add(unsigned kind, unsigned number, const char *name, const char *stack)
{
    struct object *o = object_of(kind, number, name, stack, NULL);

    state_add(store, kind, o);
    object_free(kind, o);
}

TEST(test_tasks_and_canary_checks_belong_to_the_stack_of_their_service)
{
    for (unsigned service = 1; service <= 2; service++) {
        struct task task = { .id = state_id(3), .service_id = state_id(service) };
        struct service check = { .id = state_id(4),
                                 .spec.name = unconst("check"),
                                 .checks = state_id(service) };

        begin(service == 1 ? "its service" : "another stack's service");
        add(OBJECT_SERVICE, 1, "shop_web", "shop");
        add(OBJECT_SERVICE, 2, "blog_web", "blog");
        state_add(store, OBJECT_SERVICE, service_object(&check));
        assert_int_equal(scope_sees(store, &ci, OBJECT_TASK, task_object(&task)), service == 1);
        assert_int_equal(try_change(transaction_remove, OBJECT_SERVICE, service_object(&check)),
                         service == 1 ? 0 : ERR_FORBIDDEN);
        end();
    }
}

TEST(test_a_one_off_command_belongs_to_no_stack_but_ends_with_its_service)
{
    char name[OBJECT_NAME_LEN_MAX + 1], any[] = "*", *patterns[] = { any };
    const struct grant refresher = { .role = ACCESS_REFRESH, .scope.services = { patterns, 1 } };
    struct task task = { .id = state_id(3), .service_id = state_id(4) };
    struct service job = { .id = state_id(4), .spec.name = name, .checks = state_id(1) };
    struct transaction t = { 0 };

    begin("a command");
    one_off_name("shop_web", &job.id, name);
    add(OBJECT_SERVICE, 1, "shop_web", "shop");
    add(OBJECT_SERVICE, 2, "shop_db", "shop");
    state_add(store, OBJECT_SERVICE, service_object(&job));
    assert_false(scope_sees(store, &ci, OBJECT_SERVICE, service_object(&job)));
    assert_false(scope_sees(store, &refresher, OBJECT_SERVICE, service_object(&job)));
    assert_false(scope_sees(store, &ci, OBJECT_TASK, task_object(&task)));
    assert_int_equal(try_change(transaction_update, OBJECT_SERVICE, service_object(&job)),
                     ERR_FORBIDDEN);
    assert_int_equal(transaction_remove(&t, OBJECT_SERVICE, service_object(&job)), 0);
    for (unsigned number = 2; number > 0; number--) {
        const struct id id = state_id(number);

        assert_int_equal(
            transaction_remove(&t, OBJECT_SERVICE, store_get(store, OBJECT_SERVICE, &id)), 0);
        assert_int_equal(scope_check_changes(store, &ci, &t, &why),
                         number == 1 ? 0 : ERR_FORBIDDEN);
    }
    fields_deinit(&transaction_type, &t);
    end();
}

TEST(test_a_grant_can_neither_take_over_an_object_nor_give_it_an_admins_label)
{
    static const unsigned kinds[] = { OBJECT_NETWORK, OBJECT_SECRET, OBJECT_CONFIG };

    for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
        struct object *o = object_of(kinds[i], 1, "shop_a", "shop", NULL);
        const struct str_map *labels = kinds[i] == OBJECT_NETWORK  ? &object_network(o)->spec.labels
                                       : kinds[i] == OBJECT_SECRET ? &object_secret(o)->spec.labels
                                                                   : &object_config(o)->spec.labels;

        begin(object_kind_text(kinds[i]));
        add(kinds[i], 1, "shop_a", "blog");
        assert_verdict(try_change(transaction_update, kinds[i], o), ERR_FORBIDDEN,
                       "is outside grant ci");
        o->id = state_id(2);
        assert_int_equal(str_map_set(unconst(labels), LABEL_PREFIX "later", ""), 0);
        assert_verdict(try_change(transaction_create, kinds[i], o), ERR_FORBIDDEN,
                       "needs the role admin");
        object_free(kinds[i], o);
        end();
    }
}

TEST(test_a_service_refers_to_a_network_as_the_leader_resolves_it)
{
    static const struct {
        const char *why, *target, *refusal;
    } cases[] = {
        { "the id of its network", "0000000000000000000000010", NULL },
        { "the id of another network", "0000000000000000000000020", "--network blog_a" },
        { "a prefix of its network's id", "000000000000000000000001", NULL },
        { "a prefix of another network's id", "000000000000000000000002", "--network blog_a" },
        { "a name goes before a prefix", "000", "--network 000" },
        { "an id that no network has", "0000000000000000000000090", NULL },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct object *o = object_of(OBJECT_SERVICE, 1, "shop_web", "shop", NULL);
        struct service *s = unconst(object_service(o));
        struct network_target *target = LIST_ADD(&s->spec.task.networks);

        begin(cases[i].why);
        add(OBJECT_NETWORK, 10, "shop_a", "shop");
        add(OBJECT_NETWORK, 20, "blog_a", "blog");
        add(OBJECT_NETWORK, 5, "000", "blog");
        *target = (struct network_target){ 0 };
        assert_int_equal(str_set(&target->target, cases[i].target), 0);
        assert_verdict(try_change(transaction_create, OBJECT_SERVICE, o), ERR_FORBIDDEN,
                       cases[i].refusal);
        object_free(OBJECT_SERVICE, o);
        end();
    }
}

TEST(test_a_grant_runs_and_builds_only_listed_images_and_those_of_its_stacks)
{
    static const struct {
        const char *image;
        enum image_use use;
        const char *refusal;
    } cases[] = {
        { "run:1", IMAGE_TO_RUN, NULL },
        { "run:1", IMAGE_TO_BUILD, "--build run" },
        { "built:1", IMAGE_TO_RUN, NULL },
        { "built:1", IMAGE_TO_BUILD, NULL },
        { "other:1", IMAGE_TO_RUN, "--image other" },
        { "acme/web", IMAGE_TO_RUN, NULL },
        { "tools/web", IMAGE_TO_RUN, NULL },
        { "abc", IMAGE_TO_RUN, NULL },
        { "abcd", IMAGE_TO_RUN, "image ID" },
        { "sha256:abcd", IMAGE_TO_RUN, "image ID" },
        { "Not Valid", IMAGE_TO_RUN, "Not Valid" },
        { "shoal.alt/shop", IMAGE_TO_BUILD, NULL },
        { "shoal.alt/shop-web", IMAGE_TO_BUILD, NULL },
        { "shoal.alt/blog-web", IMAGE_TO_RUN, "--build" },
        { "shoal.alt/shop-eu-web", IMAGE_TO_BUILD, "--build" },
        { "shoal.alt/shop-us-web", IMAGE_TO_BUILD,
          "--build" }, /* the stacks shop_us and shop-us tie */
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        begin(cases[i].image);
        allow(LIST(stacks), "shop_us");
        allow(LIST(images), "docker.io/library/run");
        allow(LIST(images), "docker.io/acme/*");
        allow(LIST(images), "tools/*");
        allow(LIST(images), "ab*");
        allow(LIST(builds), "built");
        add(OBJECT_STACK, 1, "shop", NULL);
        add(OBJECT_STACK, 2, "shop_eu", NULL);
        add(OBJECT_STACK, 3, "shop-us", NULL);
        assert_verdict(scope_check_image(store, &ci, cases[i].image, cases[i].use, &why),
                       ERR_FORBIDDEN, cases[i].refusal);
        end();
    }
}

#define SIDECAR(name, image) "{\"Name\":\"" name "\",\"ContainerSpec\":{\"Image\":\"" image "\"}}"

TEST(test_every_spec_that_a_service_or_stack_can_run_is_checked)
{
    enum place { SPEC, PREVIOUS_SPEC, GOOD_REVISION };
    static const struct {
        const char *why;
        enum place place;
        const char *sidecars, *hosts, *secret_id;
        int result;
    } cases[] = {
        { "an allowed spec", SPEC, "[" SIDECAR("a", "web") "]", NULL, NULL, 0 },
        { "the first of two sidecars", SPEC, "[" SIDECAR("a", "x") "," SIDECAR("b", "web") "]",
          NULL, NULL, ERR_FORBIDDEN },
        { "a sidecar of a service with host names", SPEC, "[" SIDECAR("a", "x") "]", "a.test", NULL,
          ERR_FORBIDDEN },
        { "host names that cannot be read", SPEC, "[]", "a.test:port", NULL, ERR_INVALID },
        { "its secret by id alone", SPEC, "[]", NULL, "0000000000000000000000010", 0 },
        { "a secret is not found by a network's id", SPEC, "[]", NULL, "000", 0 },
        { "an allowed previous spec", PREVIOUS_SPEC, "[]", NULL, NULL, 0 },
        { "a forbidden previous spec", PREVIOUS_SPEC, "[" SIDECAR("a", "x") "]", NULL, NULL,
          ERR_FORBIDDEN },
        { "an allowed good revision", GOOD_REVISION, "[]", NULL, NULL, 0 },
        { "a forbidden good revision", GOOD_REVISION, "[" SIDECAR("a", "x") "]", NULL, NULL,
          ERR_FORBIDDEN },
        { "a revision needs the name of a secret", GOOD_REVISION, "[]", NULL,
          "0000000000000000000000010", ERR_FORBIDDEN },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct object *o = object_of(OBJECT_SERVICE, 1, "shop_web", "shop", NULL);
        struct service service = *object_service(o); /* borrows */
        struct secret_ref secret = { .secret_id = unconst(cases[i].secret_id) };
        struct task_container c = { .image = unconst("web"),
                                    .secrets = { &secret, cases[i].secret_id != NULL } };
        struct service_spec spec = { .name = service.spec.name, .task.container = &c };
        struct stack_service wanted = { .name = spec.name, .spec = &spec };
        struct stack_content content = { .id = state_id(2), .services = { &wanted, 1 } };
        struct stack_revision good = { .number = 1, .content = content.id };
        struct stack stack = {
            .id = state_id(3), .name = unconst("shop"), .revisions = { &good, 1 }, .good = 1
        };

        begin(cases[i].why);
        allow(LIST(images), "web");
        allow(LIST(host_names), "a.test");
        add(OBJECT_SECRET, 10, "shop_key", "shop");
        add(OBJECT_NETWORK, 20, "blog_a", "blog");
        assert_int_equal(str_map_set(&c.labels, LABEL_SIDECARS, cases[i].sidecars), 0);
        assert_int_equal(str_map_set(&spec.labels, STACK_LABEL, "shop"), 0);
        if (cases[i].hosts != NULL)
            assert_int_equal(str_map_set(&spec.labels, LABEL_HTTPS_HOSTS, cases[i].hosts), 0);
        state_add(store, OBJECT_STACK_CONTENT, stack_content_object(&content));
        if (cases[i].place == SPEC)
            service.spec = spec;
        else
            service.previous_spec = &spec;
        assert_int_equal(
            cases[i].place == GOOD_REVISION
                ? try_change(transaction_create, OBJECT_STACK, stack_object(&stack))
                : try_change(transaction_create, OBJECT_SERVICE, service_object(&service)),
            cases[i].result);
        str_map_clear(&c.labels);
        str_map_clear(&spec.labels);
        object_free(OBJECT_SERVICE, o);
        end();
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_list_of_a_grant_takes_only_names_of_its_kind),
        cmocka_unit_test(test_only_the_roles_with_a_scope_need_one),
        cmocka_unit_test(test_a_grant_sees_labelled_or_listed_objects_and_changes_only_its_own),
        cmocka_unit_test(test_tasks_and_canary_checks_belong_to_the_stack_of_their_service),
        cmocka_unit_test(test_a_one_off_command_belongs_to_no_stack_but_ends_with_its_service),
        cmocka_unit_test(test_a_grant_can_neither_take_over_an_object_nor_give_it_an_admins_label),
        cmocka_unit_test(test_a_service_refers_to_a_network_as_the_leader_resolves_it),
        cmocka_unit_test(test_a_grant_runs_and_builds_only_listed_images_and_those_of_its_stacks),
        cmocka_unit_test(test_every_spec_that_a_service_or_stack_can_run_is_checked),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
