/* A deploy ends at an error that no retry can mend, and at no other. */
#include "node/manager/stacks/impl.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_sketch.h"

#define FAILED(t, h, error)                                                              \
    " " #t ".node_id=" #h " .created_at=-5s .state=rejected .desired_state=shutdown " #t \
    ".running_since= " #t ".err='" error "' "
#define CAUSED(t, h, cause, path) \
    FAILED(t, h, "words") #t ".status.cause=" #cause " .cause_path='" path "' "
#define NO_SOURCE(t, h)   CAUSED(t, h, 23, "/srv/data")
#define NO_PROGRAM        CAUSED(t1, h1, 24, "/app/run")
#define EVERYWHERE        NO_SOURCE(t1, h1) NO_SOURCE(t2, h2)
#define OTHER_BINDS(path) " s2.mounts.0.type=bind .source=" path " "

/* The deploy began a minute ago, and has the services s1 and s2. */
static void ask(struct plan *p)
{
    struct service_spec spec = object_service(sketch_get(p, "s2"))->spec; /* borrows */
    struct stack_service other = { .name = spec.name, .spec = &spec };

    say_whether(hopeless_task(p->store, &(struct stack_content){ .services = { &other, 1 } },
                              object_service(sketch_get(p, "s1")),
                              STATE_NOW - 60 * (int64_t)NS_PER_S) != NULL);
}

TEST(test_a_missing_bind_is_hopeless_once_no_node_is_left)
{
    static const struct sketch_case cases[] = {
        { "another node may have it", NO_SOURCE(t1, h1), "no" },
        { "no node has it", EVERYWHERE, "yes" },
        { "no other node suits", NO_SOURCE(t1, h1) "s1.constraints.0=node.hostname==h1", "yes" },
        { "the slot comes back to its node", NO_SOURCE(t1, h1) NO_SOURCE(t2, h1), "yes" },
        { "two slots have tried one node", NO_SOURCE(t1, h1) NO_SOURCE(t2, h1) "t2.slot=2", "no" },
        { "a global service needs every node", NO_SOURCE(t1, h1) "t1.slot=0 s1.replicated= .global",
          "yes" },
        { "it was created meanwhile", EVERYWHERE "t3.created_at=-1s .running_since=-1s", "no" },
        { "an attempt is from before the deploy", EVERYWHERE "t2.created_at=-1h", "no" },
        { "the attempts had another spec", EVERYWHERE "s1.spec_version=2", "no" },
        { "another service may create it", EVERYWHERE OTHER_BINDS("/srv/"), "no" },
        { "one that only reads cannot", EVERYWHERE OTHER_BINDS("/srv") ".read_only", "yes" },
        { "nor one that needs it too", EVERYWHERE OTHER_BINDS("/srv/data"), "yes" },
        { "unless the node creates it", EVERYWHERE OTHER_BINDS("/srv/data") ".create_mountpoint",
          "no" },
        { "a similar name is no parent", EVERYWHERE OTHER_BINDS("/srv/d"), "yes" },
        { "an update ends by its own rules", EVERYWHERE "s1.update_status.state=updating", "no" },
    };

    check_answers("h1 h2 s1 s2", cases, ask);
}

TEST(test_a_fault_of_the_image_is_hopeless_at_once)
{
    static const struct sketch_case cases[] = {
        { "the program is missing", NO_PROGRAM, "yes" },
        { "it is not in the path", CAUSED(t1, h1, 24, "run"), "yes" },
        { "the user is missing", CAUSED(t1, h1, 25, ""), "yes" },
        { "a mount may bring the user", CAUSED(t1, h1, 25, "") MOUNTS(s1, 0, v1) ".target=/etc",
          "no" },
        { "the error has only a part of the name",
          CAUSED(t1, h1, 24, "/my app/run") ".err='no such file or directory: \"/my...\"'" MOUNTS(
              s1, 0, v1) ".target='/my app'",
          "no" },
        { "a volume may get the program", NO_PROGRAM MOUNTS(s1, 0, v1) ".target=/app", "no" },
        { "a volume elsewhere cannot", NO_PROGRAM MOUNTS(s1, 0, v1) ".target=/data", "yes" },
        { "the path may lead into any volume",
          CAUSED(t1, h1, 24, "run") MOUNTS(s1, 0, v1) ".target=/app", "no" },
        { "a registry may come back", FAILED(t1, h1, "cannot pull web: connection refused"), "no" },
        { "a program that crashes may recover", FAILED(t1, h1, "non-zero exit (1)"), "no" },
    };

    check_answers("h1 h2 s1 s2", cases, ask);
}

TEST(test_the_words_of_the_last_release_count_like_causes)
{
#define SAID(t, h)         FAILED(t, h, "bind source path does not exist: /srv/data; create it")
#define SAID_PROGRAM(path) FAILED(t1, h1, "no such file or directory: \"" path "\"")
    static const struct sketch_case cases[] = {
        { "no node has the source", SAID(t1, h1) NO_SOURCE(t2, h2), "yes" },
        { "another service may create it", SAID(t1, h1) SAID(t2, h2) OTHER_BINDS("/srv"), "no" },
        { "one that needs it too cannot", SAID(t1, h1) SAID(t2, h2) OTHER_BINDS("/srv/data"),
          "yes" },
        { "the program is missing", SAID_PROGRAM("/app/run") MOUNTS(s1, 0, v1) ".target=/data",
          "yes" },
        { "a volume may get it", SAID_PROGRAM("/app/run") MOUNTS(s1, 0, v1) ".target=/app", "no" },
        { "a manager has dropped the path of a name that is cut",
          SAID_PROGRAM("/my...") "t1.status.cause=24" MOUNTS(s1, 0, v1) ".target='/my app'", "no" },
        { "it is not in the path", FAILED(t1, h1, "executable file not found in $PATH: \"run\""),
          "yes" },
        { "it is no program", FAILED(t1, h1, "permission denied: cannot execute \"/etc\""), "yes" },
        { "the user is missing",
          FAILED(t1, h1, "unable to find user a: no matching entries in passwd file"), "yes" },
    };

    check_answers("h1 h2 s1 s2", cases, ask);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_missing_bind_is_hopeless_once_no_node_is_left),
        cmocka_unit_test(test_a_fault_of_the_image_is_hopeless_at_once),
        cmocka_unit_test(test_the_words_of_the_last_release_count_like_causes),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
