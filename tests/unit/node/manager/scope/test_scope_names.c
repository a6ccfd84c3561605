/* Which names a grant may list, and which belong to its stacks. */
#include "base/err.h"
#include "node/manager/scope/impl.h"
#include "tests/unit/node/manager/support_sketch.h"

#define SHOP         "g1.stacks.0=shop "
#define IN(s, stack) " " #s ".labels[" STACK_LABEL "]=" #stack " "
#define A50          "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
#define A63          A50 "aaaaaaaaaaaaa"
#define A255         A50 A50 A50 A50 A50 "aaaaa"

static const struct grant *the_grant(const struct plan *p)
{
    return object_grant(sketch_get(p, "g1"));
}

static void ask_valid(struct plan *p)
{
    struct errmsg why = { "" };
    int rc = scope_check_grant(the_grant(p), &why);
    const char *rule = strstr(why.text, "must ");

    assert_int_equal(rc, why.text[0] == '\0' ? 0 : ERR_INVALID);
    say("%s", str_or(rule, why.text));
}

TEST(test_which_names_a_grant_may_list)
{
#define ONE_NAME "must be one name of up to 255 bytes, with at most one '*'"
#define A_STACK  "must be the whole name of a stack"
#define A_PORT   "must be a published port or a range, such as 8080 or 8000-8099"
    static const struct sketch_case cases[] = {
        { "a stack", "", "" },
        { "no stack", "g1.stacks=", "Scope.Stacks: the role deploy needs a --stack" },
        { "a service to refresh", "g1.stacks= .role=refresh .services.0=web", "" },
        { "no service to refresh", "g1.role=refresh",
          "Scope.Services: the role refresh needs a --service" },
        { "a stack to refresh", "g1.role=refresh .services.0=web",
          "Scope.Stacks: is supported only for the role deploy" },
        { "a service to deploy", "g1.services.0=web",
          "Scope.Services: is supported only for the role refresh" },
        { "an admin has no scope", "g1.stacks= .role=admin", "" },
        { "an empty name", "g1.labels.0", ONE_NAME },
        { "the longest name", "g1.labels.0=" A255, "" },
        { "a longer name", "g1.labels.0=a" A255, ONE_NAME },
        { "two patterns in one", "g1.labels.0=a .1=*a*", ONE_NAME },
        { "two names in one", "g1.labels.0=a,b", ONE_NAME },
        { "a pattern of stacks", "g1.stacks.0=shop*", A_STACK },
        { "the longest stack", "g1.stacks.0=" A63, "" },
        { "a longer stack", "g1.stacks.0=a" A63, A_STACK },
        { "ports", "g1.ports.0=80 .1=8000-8099", "" },
        { "a port with a protocol", "g1.ports.0=80/tcp", A_PORT },
        { "a port by its name", "g1.ports.0=http", A_PORT },
        { "a registry with a port", "g1.images.0=r.test:5000/web", "" },
        { "an image with a tag", "g1.images.0=web:1", "must have no tag or digest" },
        { "a build with a digest", "g1.builds.0=web@a", "must have no tag or digest" },
        { "a pattern of host names", "g1.host_names.0=*.shop.test", "" },
        { "a host name in upper case", "g1.host_names.0=Shop.test",
          "must be a host name in lower case, without a port" },
        { "a repository", "g1.backup_repositories.0=s3:Host/a:b", "" },
        { "a pattern of repositories", "g1.backup_repositories.0=/a/*",
          "must be a whole repository" },
        { "a network, and a volume named host", "g1.networks.0=front g1.volumes.0=host", "" },
        { "the host's network", "g1.networks.0=host", "must be an overlay network" },
    };

    check_answers(SHOP, cases, ask_valid);
}

static void ask_ports(struct plan *p)
{
    for (uint32_t port = 79; port <= 83; port++)
        if (scope_lists_port(&the_grant(p)->scope, port))
            say("%u ", port);
}

TEST(test_which_ports_a_grant_has)
{
    static const struct sketch_case cases[] = {
        { "none", "", "" },
        { "single ports", "g1.ports.0=80 .1=82", "80 82 " },
        { "a range with both its ends", "g1.ports.0=80-82", "80 81 82 " },
        { "none by an invalid entry", "g1.ports.0=80/tcp", "" },
    };

    check_answers(SHOP, cases, ask_ports);
}

/* Says "yes", or the option that the refusal suggests, or else its start. */
static void say_verdict(struct plan *p, int rc, const struct errmsg *why)
{
    const char *option = strstr(why->text, "`--");

    if (rc != ERR_FORBIDDEN)
        p->err = rc;
    if (rc == 0)
        say("yes");
    else if (option != NULL)
        say("%.*s", (int)strcspn(option + 1, "`"), option + 1);
    else
        say("%s", strstr(why->text, "image ID") != NULL ? "an ID" : "no");
}

/* The grant's own service s1 has the names that are asked for. */
static const struct task_container *asked(const struct plan *p)
{
    return object_service(sketch_get(p, "s1"))->spec.task.container;
}

static void say_image(struct plan *p, enum image_use use)
{
    struct errmsg why = { "" };

    say_verdict(p, scope_check_image(p->store, the_grant(p), asked(p)->image, use, &why), &why);
}

static void ask_run(struct plan *p)
{
    say_image(p, IMAGE_TO_RUN);
}

static void ask_build(struct plan *p)
{
    say_image(p, IMAGE_TO_BUILD);
}

static void ask_unused_name(struct plan *p)
{
    struct errmsg why = { "" };
    int rc = scope_check_image(p->store, the_grant(p), "shoal.alt/shop-web", IMAGE_TO_BUILD, &why);

    if (rc != ERR_FORBIDDEN)
        p->err = rc;
    say("%.*s", (int)strcspn(why.text, ","), why.text);
}

TEST(test_a_clone_takes_no_image_even_if_its_source_is_gone)
{
    static const struct sketch_case cases[] = {
        { "a clone", "", "" },
        { "a clone of a clone", "s2.spec.task.networks.0.aliases.0=old_web .1=shop_web", "" },
        { "a service that a build would change", "s2.image=shoal.alt/shop-web:1",
          "a service outside your stacks (try_web) uses this image" },
        { "a service with an image of its own", "s2.spec.task.networks.0.aliases.0=web",
          "a service outside your stacks (try_web) uses this image" },
        { "the name of another service", "s2.spec.task.networks.0.aliases.0=shop_db",
          "a service outside your stacks (try_web) uses this image" },
    };

    check_answers(SHOP IN(s2, try) " s2.spec.name=try_web s2.image=shoal.alt/shop-web:1@sha256:" A63
                                   "a s2.spec.task.networks.0.target=n .aliases.0=shop_web",
                  cases, ask_unused_name);
}

TEST(test_which_images_a_grant_may_use)
{
#define LISTED(pattern, image) "g1.images.0=" pattern " s1.image=" image
#define OWN                    " s1.image=shoal.alt/shop-eu-web:1 "
#define NOT_OWN                "--build shoal.alt/shop-eu-web"
#define PINNED_BY_S2           " s2.image=shoal.alt/shop-eu-web:2@sha256:" A63 "a "
#define SIDECAR_RUNS           "\"Image\":\"shoal.alt/shop-eu-web\""
    static const struct sketch_case to_run[] = {
        { "not one that is not listed", "", "--image web" },
        { "a listed one", LISTED("web", "web:1"), "yes" },
        { "not a longer name", LISTED("web", "web2"), "--image web2" },
        { "listed by its full name", LISTED("docker.io/library/web", "web"), "yes" },
        { "listed with only its registry", LISTED("docker.io/web", "web"), "yes" },
        { "by a pattern of short names", LISTED("w*", "web"), "yes" },
        { "by a pattern of full names", LISTED("docker.io/library/*", "web"), "yes" },
        { "a pattern may stand for nothing", LISTED("we*b", "web"), "yes" },
        { "its two parts may not overlap", LISTED("we*eb", "web"), "--image web" },
        { "its first part must match", LISTED("x*b", "web"), "--image web" },
        { "its last part must match", LISTED("w*x", "web"), "--image web" },
        { "one that it may build", "g1.builds.0=web", "yes" },
        { "not an invalid name", LISTED("*", "a//b"), "no" },
        { "not an ID", LISTED("*", "sha256:abc"), "an ID" },
        { "not the start of an ID", LISTED("*", "abcd"), "an ID" },
        { "three digits are too few for an ID", LISTED("*", "abc"), "yes" },

        { "one that is named after its stack", OWN, "yes" },
        { "the stack's name alone", "s1.image=shoal.alt/shop", "yes" },
        { "of its second stack", "g1.stacks.1=blog s1.image=shoal.alt/blog-web", "yes" },
        { "not of a stack with a longer name", "s1.image=shoal.alt/shops",
          "--build shoal.alt/shops" },
        { "not of another stack", "s1.image=shoal.alt/blog-web", "--build shoal.alt/blog-web" },
        { "not if a stack has a longer claim", OWN "a1.name=shop_eu .revisions.0.number=1",
          NOT_OWN },
        { "also one with only a service", OWN IN(s2, shop_eu), NOT_OWN },
        { "also one with only a grant", OWN "g2.stacks.0=blog .1=shop_eu", NOT_OWN },
        { "not if a stack has an equal claim", OWN "g2.stacks.0=Shop", NOT_OWN },
        { "an overlapping stack takes only its own names", OWN "g2.stacks.0=shop_us", "yes" },
        { "another grant may have the same stack", OWN "g2.stacks.0=shop", "yes" },
        { "not one that another service runs", OWN "s2.image=shoal.alt/shop-eu-web:2", NOT_OWN },
        { "not one that another service's sidecar runs", OWN SIDECAR_OF(s2, SIDECAR_RUNS),
          NOT_OWN },
        { "one of its own that another service has pinned", OWN PINNED_BY_S2, "yes" },
        { "a one-off command takes nothing",
          OWN "s2.image=shoal.alt/shop-eu-web:2 s2.spec.name=s1-run-0s2000000000 s2.checks=s1",
          "yes" },
        { "a service with invalid sidecars still counts",
          OWN SIDECAR_OF(s2, "?") "s2.image=shoal.alt/shop-eu-web", NOT_OWN },
        { "a service without a valid image takes nothing", OWN "s2.container= s3.image=a//b",
          "yes" },
    };
    static const struct sketch_case to_build[] = {
        { "one that it may build", "g1.builds.0=web", "yes" },
        { "not one that it may only run", "g1.images.0=web", "--build web" },
        { "one that is named after its stack", OWN, "yes" },
    };

    check_answers(SHOP IN(s1, shop), to_run, ask_run);
    check_answers(SHOP IN(s1, shop), to_build, ask_build);
}

static void ask_volume(struct plan *p)
{
    struct errmsg why = { "" };
    struct scope_check sc = { .store = p->store, .grant = the_grant(p), .why = &why };
    int rc = scope_check_init(&sc);

    if (rc == 0)
        rc = scope_check_volume(&sc, asked(p)->mounts.items[0].source);
    scope_check_deinit(&sc);
    assert_int_equal(sc.overlapping.count + sc.taken.count, 0);
    say_verdict(p, rc, &why);
}

TEST(test_which_volumes_a_grant_may_mount)
{
#define ASKS(name)  " s1.mounts.0.source=" name " "
#define OTHER(name) MOUNTS(s2, 0, v1) ".source=" name " "
#define SLOT        "{{.Task.Slot}}"
#define REFUSED     "--volume shop_eu_db"
    static const struct sketch_case cases[] = {
        { "one that is named after its stack", "", "yes" },
        { "in any case", ASKS("Shop_db"), "yes" },
        { "one for each slot", ASKS("shop_db" SLOT), "yes" },
        { "not with another template", ASKS("shop_{{.Task.ID}}"), "--volume shop_{{.Task.ID}}" },
        { "not without the separator", ASKS("shopdb"), "--volume shopdb" },
        { "not of another stack", ASKS("blog_db"), "--volume blog_db" },
        { "unless it is listed", ASKS("blog_db") "g1.volumes.0=blog_*", "yes" },
        { "one that it has, although a stack has a longer claim", "g2.stacks.0=shop_eu", "yes" },
        { "but none for further slots", "g2.stacks.0=shop_eu" ASKS("shop_eu_db" SLOT),
          REFUSED SLOT },
        { "not one that another service mounts", OTHER("shop_eu_db"), REFUSED },
        { "a later name does not undo that", OTHER("shop_eu_db") MOUNTS(s2, 1, shop_z), REFUSED },
        { "not one that a sidecar mounts", SIDECAR_OF(s2, SIDECAR_VOLUME(shop_eu_db)), REFUSED },
        { "another service mounts a longer name", OTHER("shop_eu_db2"), "yes" },
        { "another service mounts a shorter name", OTHER("shop_eu_d"), "yes" },
        { "not what another's template may give", OTHER("shop_eu" SLOT), REFUSED },
        { "not a template that may give another's", ASKS("shop_db" SLOT) OTHER("shop_db1"),
          "--volume shop_db" SLOT },
        { "two templates that differ", ASKS("shop_a" SLOT) OTHER("shop_b" SLOT), "yes" },
        { "a template without the stack's prefix takes nothing", OTHER("{{.Service.Name}}"),
          "yes" },
    };

    check_answers(SHOP IN(s1, shop) MOUNTS(s1, 0, shop_eu_db), cases, ask_volume);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_which_names_a_grant_may_list),
        cmocka_unit_test(test_which_ports_a_grant_has),
        cmocka_unit_test(test_a_clone_takes_no_image_even_if_its_source_is_gone),
        cmocka_unit_test(test_which_images_a_grant_may_use),
        cmocka_unit_test(test_which_volumes_a_grant_may_mount),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
