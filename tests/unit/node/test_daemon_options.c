/* The command line of `shoal daemon`, and its manual page. */
#include <stdio.h>
#include <stdlib.h>

#include "base/err.h"
#include "node/daemon_options.h"
#include "node/options/help.h"
#include "tests/support/unit.h"

#define ARGS(...) ((const char *[]){ "daemon", __VA_ARGS__, NULL })

static int parse(const char *const *args, struct daemon_options *out)
{
    char *argv[16];
    int argc = 0;

    for (; args[argc] != NULL; argc++)
        assert_non_null(argv[argc] = strdup(args[argc]));
    argv[argc] = NULL;
    argc = daemon_options_parse(argc, argv, out);
    for (size_t i = 0; argv[i] != NULL; i++)
        free(argv[i]); /* *out does not borrow from them */
    return argc;
}

TEST(test_what_is_not_given_has_its_default)
{
    struct daemon_options o;

    assert_int_equal(parse((const char *[]){ "daemon", NULL }, &o), 0);
    assert_string_equal(o.state_dir, "/var/lib/shoal");
    assert_string_equal(o.socket, "/run/shoal/shoal.sock");
    assert_null(o.listen); /* the cluster's */
    assert_int_equal(o.data_port, 0);
    assert_null(o.advertise);
    assert_false(o.shut_down);
}

TEST(test_the_socket_follows_the_run_directory)
{
    struct daemon_options o;

    assert_int_equal(parse(ARGS("--run-dir=/run/x", "--log-level", "warn"), &o), 0);
    assert_string_equal(o.socket, "/run/x/shoal.sock");
    assert_int_equal(o.log_level, LOG_LEVEL_WARN);
    assert_int_equal(parse(ARGS("--run-dir=/run/x", "--socket", "/run/y"), &o), 0);
    assert_string_equal(o.socket, "/run/y");
}

/* A second daemon, with directories of its own, leaves the link to the first. */
TEST(test_the_docker_socket_belongs_to_the_default_directories)
{
    struct daemon_options o;

    assert_int_equal(parse((const char *[]){ "daemon", NULL }, &o), 0);
    assert_string_equal(o.docker_socket, "/var/run/docker.sock");
    assert_int_equal(parse(ARGS("--run-dir=/run/x"), &o), 0);
    assert_null(o.docker_socket);
    assert_int_equal(parse(ARGS("--docker-socket=none"), &o), 0);
    assert_null(o.docker_socket);
    assert_int_equal(parse(ARGS("--run-dir=/run/x", "--docker-socket=/run/d"), &o), 0);
    assert_string_equal(o.docker_socket, "/run/d");
}

TEST(test_bad_values_are_refused)
{
    static const char *const values[][2] = {
        { "--data-port", "0" },
        { "--data-port", "65536" },
        { "--data-port", "x" },
        { "--relay-limit", "fast" },
        { "--log-level", "loud" },
        { "--log-format", "xml" },
        { "--state-dir", "relative" },
        { "--cgroup-parent", "up" },
        { "--backup-dir", "relative" },
        { "--backup-keep", "3" },
        { "--backup-interval", "1h" },
        { "--backup-dir=/b", "--backup-keep=0" },
        { "--backup-dir=/b", "--backup-interval=10" },
        { "--disk-min-free", "90%" },
        { "--disk-min-free", "nan" },
        { "--image-max-size", "10%" },
        { "--image-max-age", "1m" },
        { "--no-such", "option" },
        { "an", "argument" },
        { "--egress-subnet", "10.1.1.1/16" },
        { "--default-addr-pool", "fd00::/64" },
    };
    struct daemon_options o;

    for (size_t i = 0; i < ARRAY_LEN(values); i++)
        assert_int_equal(parse(ARGS(values[i][0], values[i][1]), &o), ERR_INVALID);
    assert_int_equal(parse(ARGS("--hostname"), &o), ERR_INVALID);
}

/* --- The manual */

static char *read_page(void)
{
    static char page[32768];
    FILE *file = fopen(SOURCE_DIR "/docs/man/shoal-daemon.8", "r");

    assert_non_null(file);
    page[fread(page, 1, sizeof(page) - 1, file)] = '\0';
    assert_int_equal(fclose(file), 0);
    return page;
}

static void escape(const char *text, char *out)
{
    for (; *text != '\0'; text++) {
        if (*text == '-')
            *out++ = '\\';
        *out++ = *text;
    }
    *out = '\0';
}

TEST(test_the_manual_page_has_the_options_in_the_same_words)
{
    const char *page = read_page();
    struct options all;

    options_expand(daemon_command.options, &all);
    for (size_t i = 0; i < all.count; i++) {
        const struct option_def *o = all.items[i].def;
        char name[64], value[64] = "", help[512], entry[1024];

        escape(o->name, name);
        escape(o->help, help);
        if (o->placeholder != NULL)
            (void)snprintf(value, sizeof(value), " \\fI%s\\fR", o->placeholder);
        (void)snprintf(entry, sizeof(entry), ".TP\n\\fB\\-\\-%s\\fR%s\n%s\n", name, value, help);
        if (strstr(page, entry) == NULL)
            fail_msg("shoal-daemon(8) lacks:\n%s", entry);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_what_is_not_given_has_its_default),
        cmocka_unit_test(test_the_socket_follows_the_run_directory),
        cmocka_unit_test(test_the_docker_socket_belongs_to_the_default_directories),
        cmocka_unit_test(test_bad_values_are_refused),
        cmocka_unit_test(test_the_manual_page_has_the_options_in_the_same_words),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
