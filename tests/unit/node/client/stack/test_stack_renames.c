/* A renamed service is told from a different one that shares its files. */
#include "node/client/stack/plan/renames.h"
#include "tests/unit/node/client/cli/support_stack_file.h"

#define ON_V         "volumes: ['v:/d']"
#define OLD          "old: {image: 'pg:15', " ON_V "}"
#define NEW(members) "new: {" members "}"
#define BYSTANDER    ", web: {image: w}"
#define DUMP         ", dump: {image: w, volumes: ['v:/e']}"
#define WRITER       ", web: {image: w, " ON_V "}"
#define ON(mount) \
    "old: {image: pg, volumes: ['" mount "']}", NEW("image: pg, volumes: ['" mount "']")

static json_t *read_services(const char *services)
{
    json_auto_t *text = json_sprintf("services: {%s}\nvolumes: {v: {}, w: {}}", services);

    return load(&(struct row){ .a = text_at(text, ""), .message = "", .is_compose = true });
}

TEST(test_which_service_takes_the_place_of_one_that_has_left_the_files)
{
    static const struct {
        enum { APART, SHARES, IN_MAIN_FILE, RENAMED } expected;
        const char *before, *after;
    } rows[] = {
        { RENAMED, OLD, NEW("image: 'docker.io/library/pg:16', volumes: ['v:/d/']") },
        { RENAMED, ON("/srv/db:/d") },
        { RENAMED, "old: {image: shoal.alt/s-old, " ON_V "}",
          NEW("image: shoal.alt/s-new, " ON_V) },
        { RENAMED, "old: {image: a, container_name: db, " ON_V "}",
          NEW("image: b, container_name: db, volumes: ['v:/e']") },
        { RENAMED, OLD BYSTANDER, NEW("image: other, " ON_V) BYSTANDER },
        { RENAMED, OLD WRITER, NEW("image: pg, " ON_V) WRITER },
        { RENAMED, OLD ", " NEW("image: pg, deploy: {replicas: 0}, " ON_V),
          NEW("image: pg, " ON_V) },
        { RENAMED, OLD,
          NEW("image: vpn") ", old: {image: pg, network_mode: 'service:new', " ON_V "}" },
        { RENAMED, OLD WRITER,
          NEW("image: pg, environment: [A=1], command: [/bin/pg, -x], " ON_V) WRITER },
        { RENAMED, OLD DUMP, NEW("image: other, " ON_V) DUMP },
        { IN_MAIN_FILE, OLD, NEW("image: pg, environment: [A=1], " ON_V) },
        { IN_MAIN_FILE, OLD, NEW("image: pg, command: [-x], " ON_V) },
        { IN_MAIN_FILE, "old: {image: 'shoal.alt/s-old:a', " ON_V "}",
          NEW("image: 'shoal.alt/s-new:b', " ON_V) },
        { SHARES, OLD, NEW("image: other, " ON_V) },
        { SHARES, OLD, NEW("image: pg, command: [dump], " ON_V) },
        { SHARES, OLD, NEW("image: pg, entrypoint: [dump], " ON_V) },
        { RENAMED, OLD BYSTANDER, NEW("image: pg, volumes: ['v:/e']") BYSTANDER },
        { IN_MAIN_FILE, OLD, NEW("image: pg, volumes: ['v:/e']") },
        { SHARES, OLD BYSTANDER, NEW("image: pg, command: [dump], volumes: ['v:/e']") BYSTANDER },
        { SHARES, OLD BYSTANDER, NEW("image: other, volumes: ['v:/e']") BYSTANDER },
        { SHARES, OLD WRITER, NEW("image: other, " ON_V) WRITER },
        { SHARES, OLD ", " NEW("image: pg, " ON_V), NEW("image: pg, " ON_V) },
        { SHARES, OLD, "old: {image: pg, profiles: [p]}, " NEW("image: pg, " ON_V) },
        { APART, OLD, NEW("image: pg, volumes: ['w:/d']") },
        { APART, OLD, NEW("image: pg, volumes: ['v:/d:ro']") },
        { APART, OLD,
          NEW("image: pg, volumes: [{type: volume, source: v, target: /d, volume: {subpath: "
              "a}}]") },
        { APART, OLD, NEW("image: pg, deploy: {mode: replicated-job}, " ON_V) },
        { APART, ON("/d") },
        { APART, ON("/run/docker.sock:/d") },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        json_auto_t *before = read_services(rows[i].before), *after = read_services(rows[i].after);
        const struct stack_successor found = stack_find_successor(before, after, "s_old");

        print_message("  %s\n", rows[i].after);
        assert_true(before != NULL && after != NULL);
        assert_int_equal(found.is_renamed, rows[i].expected == RENAMED);
        assert_int_equal(found.service == NULL, rows[i].expected == APART);
        if (found.is_renamed)
            assert_string_equal(found.service, "s_new");
        spec_put(after, "IsMainFile", json_true());
        assert_int_equal(stack_find_successor(before, after, "s_old").is_renamed,
                         rows[i].expected >= IN_MAIN_FILE);
    }
}

TEST(test_which_service_hands_its_anonymous_volumes_to_a_new_one)
{
#define PLAIN "old: {image: pg}"
    static const struct {
        bool has_predecessor;
        const char *before, *after;
    } rows[] = {
        { true, PLAIN BYSTANDER, NEW("image: pg") BYSTANDER },
        { true, OLD BYSTANDER, NEW("image: other, " ON_V) BYSTANDER },
        { true, "old: {image: a, container_name: db}", NEW("image: b, container_name: db") },
        { false, PLAIN, NEW("image: pg") }, /* perhaps another file of the stack */
        { false, PLAIN BYSTANDER, NEW("image: pg, environment: [A=1]") BYSTANDER },
        { false, PLAIN BYSTANDER, PLAIN ", " NEW("image: pg") BYSTANDER },
        { false, PLAIN BYSTANDER, "old: {image: pg, profiles: [p]}, " NEW("image: pg") BYSTANDER },
        { false, PLAIN BYSTANDER, NEW("image: pg") ", twin: {image: pg}" BYSTANDER },
        { false, PLAIN ", twin: {image: pg}" BYSTANDER, NEW("image: pg") BYSTANDER },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        json_auto_t *before = read_services(rows[i].before), *after = read_services(rows[i].after);

        print_message("  %s\n", rows[i].after);
        assert_string_equal(text_at(stack_find_predecessor(before, after, "s_new"), "Name"),
                            rows[i].has_predecessor ? "s_old" : "");
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_which_service_takes_the_place_of_one_that_has_left_the_files),
        cmocka_unit_test(test_which_service_hands_its_anonymous_volumes_to_a_new_one),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
