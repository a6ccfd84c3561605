/* Which floating addresses, receivers and policies of a service are admitted. */
#include "node/manager/admission/admit.h"
#include "tests/unit/node/manager/support_sketch.h"

/* Says the start of the refusal, or "yes" if the request changes one object. */
static void say_admitted(struct plan *p, int (*request)(struct admit *a, const struct plan *p))
{
    struct transaction t = { 0 };
    struct errmsg why = { "" };
    int rc;

    (void)oom_has_failed(); /* these tables are about the refusals */
    rc = request(
        &(struct admit){
            .store = p->store, .ids = p->rng, .wall = STATE_NOW, .out = &t, .err = &why },
        p);
    assert_int_equal(t.changes.count, rc == 0);
    say("%.*s", (int)strcspn(why.text, ";,"), why.text);
    say("%s", rc == 0 ? "yes" : "");
    fields_deinit(&transaction_type, &t);
}

/* What is asked for is in the planned cluster z2, or in the planned service s1. */
static int create_address(struct admit *a, const struct plan *p)
{
    return admit_floating_create(a, &object_cluster(sketch_get(p, "z2"))->floating.items[0]);
}

static int add_receiver(struct admit *a, const struct plan *p)
{
    return admit_receiver_add(a, &object_cluster(sketch_get(p, "z2"))->receivers.items[0]);
}

static int create_service(struct admit *a, const struct plan *p)
{
    struct id id;

    return admit_service_create(a, &object_service(sketch_get(p, "s1"))->spec, &id);
}

static void ask_address(struct plan *p)
{
    say_admitted(p, create_address);
}

static void ask_receiver(struct plan *p)
{
    say_admitted(p, add_receiver);
}

static void ask_service(struct plan *p)
{
    say_admitted(p, create_service);
}

TEST(test_a_floating_address_must_be_free)
{
#define ASKS(address) " | z2.floating.0.name=web .address=" address
    static const struct sketch_case cases[] = {
        { "a free address", ASKS("192.0.2.50"), "yes" },
        { "not a subnet", ASKS("192.0.2.50/24"), "192.0.2.50/24 is not an IP address" },
        { "a name with a hook", ASKS("WWW.example.com") " .has_hook", "yes" },
        { "not without one", ASKS("www.example.com"), "www.example.com is a DNS name" },
        { "a slip is no name", ASKS("192.0.2.500") " .has_hook",
          "192.0.2.500 is not an IP address" },
        { "nor is an option", ASKS("-f.example.com") " .has_hook",
          "-f.example.com is not an IP address" },
        { "not a special address", ASKS("127.0.0.2"),
          "127.0.0.2 is in the special range 127.0.0.0/8" },
        { "not that of a node", ASKS("192.0.2.1"), "192.0.2.1 is the address of node h1" },
        { "also in IPv6, in any spelling", "h1.addr=[2001:db8::1]" ASKS("2001:DB8:0::1"),
          "2001:db8::1 is the address of node h1" },
        { "not one that floats already", ASKS("192.0.2.7"), "address old exists" },
        { "not a name that is taken", ASKS("192.0.2.50") " .name=old", "address old exists" },
    };

    check_answers("h1.addr=192.0.2.1 z1.floating.0.name=old .address=192.0.2.7", cases,
                  ask_address);
}

TEST(test_a_receiver_needs_a_url_of_its_kind)
{
#define HOOK      "| z2.receivers.0.name=new .url=https://hook.test "
#define MAIL      HOOK ".format=mail .url=smtp://mail.test .from=a@b.test .to=c@d.test "
#define HTTP      "the URL must begin with https:// or http://"
#define MAILBOXES "mail needs --from and --to"
    static const struct sketch_case cases[] = {
        { "a webhook", HOOK, "yes" },
        { "not a file", HOOK ".url=file:///a", HTTP },
        { "not half a scheme", HOOK ".url=http:a", HTTP },
        { "not with a space", HOOK ".url='http://a b'", HTTP },
        { "not with a sender", HOOK ".from=a@b.test", "--from and --to are only for mail" },
        { "not with a recipient", HOOK ".to=a@b.test", "--from and --to are only for mail" },
        { "not a name that is taken", HOOK ".name=old", "receiver old exists" },
        { "mail", MAIL, "yes" },
        { "not over HTTP", MAIL ".url=http://a", "the URL must begin with smtps:// or smtp://" },
        { "not without a sender", MAIL ".from=", MAILBOXES },
        { "not without a user", MAIL ".to=@d.test", MAILBOXES },
        { "not without a domain", MAIL ".to=c@", MAILBOXES },
        { "not with two domains", MAIL ".to=c@d@e", MAILBOXES },
        { "not with a further header", MAIL ".to=c@d.test\nBcc:e", MAILBOXES },
    };

    check_answers("h1 z1.receivers.0.name=old .url=https://old.test", cases, ask_receiver);
}

TEST(test_a_policy_must_be_possible_for_its_service)
{
#define LABEL(name, value) " s1.labels[" LABEL_##name "]=" #value " "
    static const struct sketch_case cases[] = {
        { "autoscaling", "|" LABEL(AUTOSCALE_MAX, 3) LABEL(AUTOSCALE_CPU, 0.5), "yes" },
        { "not without a maximum", "|" LABEL(AUTOSCALE_CPU, 0.5),
          "autoscaling needs a maximum that is not below the minimum: --autoscale-max" },
        { "not without a target", "|" LABEL(AUTOSCALE_MAX, 3),
          "autoscaling needs a target: --autoscale-cpu or --autoscale-requests" },
        { "rebalancing", "|" LABEL(REBALANCE, true), "yes" },
        { "not with a volume", "|" LABEL(REBALANCE, true) MOUNTS(s1, 0, v1) ".target=/d",
          "cannot rebalance this service: it mounts a volume" },
        { "a volume without rebalancing",
          "|" LABEL(REBALANCE, false) MOUNTS(s1, 0, v1) ".target=/d", "yes" },
    };

    check_answers("h1 z1", cases, ask_service);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_floating_address_must_be_free),
        cmocka_unit_test(test_a_receiver_needs_a_url_of_its_kind),
        cmocka_unit_test(test_a_policy_must_be_possible_for_its_service),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
