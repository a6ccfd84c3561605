/* Before a deploy, the managers tell which volumes will start empty, and where other data has their names. */
#include "base/unconst.h"
#include "node/manager/storage/volumes/findings.h"
#include "node/manager/storage/volumes/first_use.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_sketch.h"

/* The deploy has the spec of s2, for the service s1. */
#define BASELINE "h1 h2 s2" MOUNTS(s2, 0, v1)
#define ON_H2    " s2.constraints.0=node.hostname==h2 "
#define SMALL(h) " " #h ".list.0.name=v1 .made_at=-1h .size=2000 "
#define LARGE(h) " " #h ".list.0.name=v1 .made_at=-72h .size=3000000 "
#define CLAIMED  " v1.size=2000 .made_at=-1h .created_at=-1h " SMALL(h1)

static bool find(struct plan *p, struct first_uses *out)
{
    struct service_spec spec = object_service(sketch_get(p, "s2"))->spec; /* borrows */
    struct stack_service wanted = { .name = (char[]){ "s1" }, .spec = &spec };

    spec.name = wanted.name;
    p->err = first_uses_find(p->store, &(struct stack_service_list){ &wanted, 1 }, STATE_NOW, out);
    return p->err == 0;
}

/* Says each warning up to its way out. */
static void say_warnings(const struct str_list *all)
{
    for (size_t i = 0; i < all->count; i++)
        say("%.*s;", (int)strcspn(all->items[i], ";"), all->items[i]);
}

static void say_uses(struct plan *p)
{
    struct first_uses uses;

    if (find(p, &uses)) {
        for (size_t i = 0; i < uses.list.count; i++) {
            const struct first_use *use = &uses.list.items[i];

            if (first_use_is_new(use))
                say("new %s on %s;", use->name,
                    str_or(use->node, use->is_per_node ? "each" : "any"));
        }
        say_warnings(&uses.warnings);
    }
    fields_deinit(&first_uses_type, &uses);
}

TEST(test_a_volume_is_new_unless_its_task_will_get_data)
{
    static const struct sketch_case cases[] = {
        { "nobody has it", "", "new v1 on any;" },
        { "only one node suits", ON_H2, "new v1 on h2;" },
        { "replicas have one on each node", "s2.replicas=3", "new v1 on each;" },
        { "so has a global service", "s2.replicated= .global", "new v1 on each;" },
        { "each slot has its own", "s2.replicas=2 .mounts.0.source=d{{.Task.Slot}}",
          "new d1 on any;new d2 on any;" },
        { "no task starts", "s2.replicas=0", "" },
        { "a bind is no volume", "s2.mounts.0.type=bind", "" },
        { "a share has its data elsewhere", SMALL(h1) ".has_options", "" },
        { "the task goes to the data", SMALL(h1), "" },
        { "the task goes to the holder", CLAIMED, "" },
        { "a removed volume has no data", SMALL(h1) ".is_removed", "new v1 on any;" },
    };

    check_answers(BASELINE, cases, say_uses);
}

TEST(test_data_of_that_name_that_the_task_will_not_get_is_named)
{
    static const struct sketch_case cases[] = {
        { "a constraint excludes its node", LARGE(h1) ON_H2,
          "new v1 on h2;volume v1 starts empty, although h1 has a volume of that name (3.0 MB, "
          "created 3 days ago);" },
        { "the claim of a first try wins", CLAIMED LARGE(h2),
          "volume v1 has its data on h1 (2.0 kB, created 1 hour ago), but h2 has another volume of "
          "that name (3.0 MB, created 3 days ago);" },
        { "a younger volume may not be measured yet", CLAIMED SMALL(h2) ".size=0 .made_at=-5s",
          "volume v1 has its data on h1 (2.0 kB, created 1 hour ago), but h2 has another volume of "
          "that name (empty or not measured yet, created 5 seconds ago);" },
        { "an older empty one is a leftover", CLAIMED LARGE(h2) ".size=0", "" },
        { "a former holder has become the mirror",
          CLAIMED LARGE(h2) "v1.mirror.size=1 v1.set.mirror.node_id=h2", "" },
        { "a running task has its data already", CLAIMED LARGE(h2) "s1 t1" CLAIMS(t1, v1), "" },
        { "the largest wins", SMALL(h1) LARGE(h2),
          "volume v1 has its data on h2 (3.0 MB, created 3 days ago), but h1 has another volume of "
          "that name (2.0 kB, created 1 hour ago);" },
        { "replicas do not follow the data", LARGE(h1) "s2.replicas=2",
          "volume v1 has data on h1 (3.0 MB, created 3 days ago), but a task on a node without "
          "that volume starts with an empty one;" },
        { "those that run were told before", LARGE(h1) "s2.replicas=2 s1" MOUNTS(s1, 0, v1), "" },
        { "a node keeps a stray copy", LARGE(h1) ".name=v1.copied-12345678",
          "service s1 waits for volume v1: node h1 has what may be the last copy of the volume. "
          "To use that copy, run `shoal volume adopt v1.copied-12345678`. To start with an "
          "empty volume instead, run `shoal volume create v1`;" },
        { "a node keeps former data", LARGE(h1) ".name=v1.moved-12345678",
          "new v1 on any;volume v1 starts empty, although h1 keeps former data of it (3.0 MB, "
          "created 3 days ago);" },
        { "another name is other data", LARGE(h1) ".name=v1.old", "new v1 on any;" },
    };

    check_answers(BASELINE, cases, say_uses);
}

/* Docker has the volume on each node that is asked. */
static void say_survey(struct plan *p, bool is_silent)
{
    struct docker_volume found = { (char[]){ "v1" }, 5000000, STATE_NOW - 120 * (int64_t)NS_PER_S,
                                   false };
    struct str_list warnings = { 0 };
    struct survey survey = { 0 };
    struct first_uses uses;

    if (find(p, &uses))
        p->err = survey_plan_docker(p->store, &uses, &survey);
    for (size_t i = 0; i < survey.probes.count && p->err == 0; i++) {
        struct node_probe answered = { .name = survey.probes.items[i].name,
                                       .result = is_silent ? PROBE_NO_ANSWER : PROBE_ANSWERED,
                                       .docker.list = { &found, is_silent ? 0 : 1 } };

        assert_string_equal(survey.probes.items[i].wants_docker->names.items[0], "v1");
        p->err = survey_warn_of_docker(&(struct survey){ { &answered, 1 } }, &uses, STATE_NOW,
                                       &warnings);
    }
    say_warnings(&warnings);
    str_list_clear(&warnings);
    fields_deinit(&survey_type, &survey);
    fields_deinit(&first_uses_type, &uses);
}

static void say_docker(struct plan *p)
{
    say_survey(p, /*is_silent=*/false);
}

static void say_silence(struct plan *p)
{
    say_survey(p, /*is_silent=*/true);
}

TEST(test_a_node_that_does_not_answer_is_named_for_a_new_volume)
{
    static const struct sketch_case cases[] = {
        { "the volume is new", "",
          "volume v1 starts empty, and h1 has not answered whether Docker has a volume of that "
          "name there;" },
        { "it has data", CLAIMED, "" },
    };

    check_answers(BASELINE "h2.state=down", cases, say_silence);
}

TEST(test_data_in_docker_is_named_unless_it_was_copied_in)
{
    static const struct sketch_case cases[] = {
        { "a new volume is refused instead", "", "" },
        { "a first try has left a claim", CLAIMED,
          "volume v1 has its data on h1 (2.0 kB, created 1 hour ago), but Docker on h1 has another "
          "volume of that name (5.0 MB, last written 2 minutes ago);" },
        { "it was copied in", SMALL(h1), "" },
        { "it is in use", CLAIMED "s1 t1" CLAIMS(t1, v1), "" },
    };

    check_answers(BASELINE "h2.state=down", cases, say_docker);
}

static void say_refusal(struct plan *p, bool has_docker, bool is_created, const char *allowed)
{
    struct docker_volume found = { (char[]){ "v1" }, 5000000, STATE_NOW - 120 * (int64_t)NS_PER_S,
                                   false };
    char *name = unconst(allowed);
    struct node_probe answered = { .name = (char[]){ "h1" },
                                   .docker = { .list = { &found, has_docker },
                                               .of_shoal = { &found.name, is_created } } };
    struct first_uses uses;
    struct errmsg why;

    if (find(p, &uses)) {
        first_uses_allow(&uses, &(struct str_list){ &name, 1 });
        if (first_uses_check(&uses, &(struct survey){ { &answered, 1 } }, STATE_NOW, &why) < 0)
            say("%.*s;", (int)strcspn(why.text, ";"), why.text);
    }
    fields_deinit(&first_uses_type, &uses);
}

static void refuse_alone(struct plan *p)
{
    say_refusal(p, false, false, "v2");
}

static void refuse_beside_docker(struct plan *p)
{
    say_refusal(p, true, false, "v2");
}

static void refuse_after_creation(struct plan *p)
{
    say_refusal(p, true, true, "v2");
}

static void refuse_with_option(struct plan *p)
{
    say_refusal(p, true, false, "v1");
}

#define OWN " s2.mounts.0.volume_options.labels[" STACK_LABEL "]=s "

TEST(test_a_volume_that_is_expected_to_have_data_does_not_start_empty_unasked)
{
    static const struct sketch_case alone[] = {
        { "the stack defines it", OWN, "" },
        { "it is external", "", "the external volume v1 does not exist;" },
        { "a node has it", SMALL(h1), "" },
        { "it is a share", SMALL(h1) ".has_options", "" },
        { "the task cannot get there", SMALL(h1) ON_H2,
          "the external volume v1 is on no node on which its service may run;" },
        { "nor to the stack's own", OWN SMALL(h1) ON_H2,
          "volume v1 would start empty, because its data is on a node on which its service may not "
          "run;" },
        { "each slot has its own", "s2.mounts.0.source=d{{.Task.Slot}}", "" },
    };
    static const struct sketch_case beside_docker[] = {
        { "only Docker has it", OWN,
          "volume v1 would start empty, although Docker on h1 has a volume of that name (5.0 MB, "
          "last written 2 minutes ago);" },
        { "it was copied in", OWN SMALL(h1), "" },
    };
    static const struct sketch_case passing[] = { { "nothing is listed", "", "" } };

    check_answers(BASELINE, alone, refuse_alone);
    check_answers(BASELINE, beside_docker, refuse_beside_docker);
    check_answers(BASELINE, passing, refuse_after_creation);
    check_answers(BASELINE, passing, refuse_with_option);
}

static void say_findings(struct plan *p)
{
    struct cluster_health health = { 0 };

    p->err = health_check_volumes(p->store, STATE_NOW, &health);
    for (size_t i = 0; i < health.findings.count && p->err == 0; i++)
        say("%s: %s", health.findings.items[i].message, health.findings.items[i].remedy);
    fields_deinit(&cluster_health_type, &health);
}

TEST(test_advice_about_a_copy_describes_both_sides_and_what_would_be_lost)
{
    static const struct sketch_case cases[] = {
        { "a copy of that name", LARGE(h2),
          "volume v1 is on h1 (2.0 kB, created 1 hour ago, in use), and h2 has another volume of "
          "that name (3.0 MB, created 3 days ago): "
          "compare the two; `shoal volume adopt --node h2 v1` continues with the copy, which lacks "
          "what was written on the holder; "
          "`shoal volume rm v1` on h2 deletes the copy" },
        { "former data", LARGE(h2) ".name=v1.diverged-12345678",
          "h2 keeps the volume v1.diverged-12345678 (3.0 MB, created 3 days ago); the present data "
          "is on h1 (2.0 kB, created 1 hour ago, in use): "
          "compare the two; `shoal volume adopt v1.diverged-12345678` goes back to the former "
          "data, which lacks what was written since, so never do that for a member of a replicated "
          "database; "
          "`shoal volume rm v1.diverged-12345678` on h2 deletes it" },
    };

    check_answers("h1 h2 s1 t1" CLAIMS(t1, v1) CLAIMED, cases, say_findings);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_volume_is_new_unless_its_task_will_get_data),
        cmocka_unit_test(test_data_of_that_name_that_the_task_will_not_get_is_named),
        cmocka_unit_test(test_data_in_docker_is_named_unless_it_was_copied_in),
        cmocka_unit_test(test_a_volume_that_is_expected_to_have_data_does_not_start_empty_unasked),
        cmocka_unit_test(test_a_node_that_does_not_answer_is_named_for_a_new_volume),
        cmocka_unit_test(test_advice_about_a_copy_describes_both_sides_and_what_would_be_lost),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
