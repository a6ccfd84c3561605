/* The command line and the configuration file of `shoal daemon`, and its manual page. */
#include <source_dir.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "node/daemon/daemon_options.h"
#include "node/shared/options/help.h"
#include "tests/support/unit.h"

#define ARGS(...) ((const char *[]){ "daemon", __VA_ARGS__, NULL })

static char config_path[64]; /* in place of the machine's file; "": there is none */

static int parse(const char *const *args, struct daemon_options *out)
{
    char *argv[16];
    int argc = 0;

    for (; args[argc] != NULL; argc++)
        assert_non_null(argv[argc] = strdup(args[argc]));
    argv[argc] = NULL;
    argc = daemon_options_parse(argc, argv, config_path, out);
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

/* --- The configuration file */

static int parse_with(const char *file, const char *const *args, struct daemon_options *out)
{
    int fd = memfd_create("daemon.conf", 0), rc;

    assert_int_equal(file_write_all(fd, slice_of_str(file)), 0);
    (void)snprintf(config_path, sizeof(config_path), "/proc/self/fd/%d", fd);
    rc = parse(args, out);
    config_path[0] = '\0';
    assert_int_equal(close(fd), 0);
    return rc;
}

TEST(test_the_command_line_wins_over_the_file)
{
    const char *file = "hostname = a\nrun-dir = /run/x\nallow-privileged\nbackup-dir = /b\n"
                       "allow-device = /dev/a\nallow-device = /dev/b\n";
    struct daemon_options o;

    assert_int_equal(parse_with(file, ARGS("--backup-keep=3"), &o), 0);
    assert_string_equal(o.hostname, "a");
    assert_string_equal(o.socket, "/run/x/shoal.sock");
    assert_true(o.allows_privileged);
    assert_int_equal(o.allowed_devices->count, 2);
    assert_int_equal(
        parse_with(file, ARGS("--hostname=b", "--allow-privileged=false", "--allow-device=/dev/c"),
                   &o),
        0);
    assert_string_equal(o.hostname, "b");
    assert_false(o.allows_privileged);
    assert_int_equal(o.allowed_devices->count, 1);
    assert_string_equal(o.allowed_devices->items[0], "/dev/c");
}

/* Tests and labs start such daemons on machines that are nodes themselves. */
TEST(test_a_daemon_with_its_own_run_directory_does_not_read_the_file_of_the_machine)
{
    struct daemon_options o;

    assert_int_equal(parse_with("hostname = a", ARGS("--run-dir=/run/x"), &o), 0);
    assert_null(o.hostname);
    assert_int_equal(parse_with("hostname = a", ARGS("--config=none"), &o), 0);
    assert_null(o.hostname);
    assert_int_equal(parse_with("hostname = a", ARGS("--state-dir=/data"), &o), 0);
    assert_string_equal(o.hostname, "a");
    assert_int_equal(
        parse_with("hostname = a", ARGS("--run-dir=/run/x", "--config", config_path), &o), 0);
    assert_string_equal(o.hostname, "a");
    assert_int_equal(parse(ARGS("--config=/nonexistent/daemon.conf"), &o), ERR_INVALID);
}

TEST(test_a_mistake_in_the_file_stops_a_start_but_not_a_shutdown)
{
    static const char *const mistakes[] = {
        "lissen = a",       "data-port = x", "backup-keep = 3", "gossip = 7946", "listen = a:b",
        "tls-listen = a:1", "shut-down",     "version",         "check",         "config = /a",
    };
    struct daemon_options o;
    char file[128];

    for (size_t i = 0; i < ARRAY_LEN(mistakes); i++) {
        (void)snprintf(file, sizeof(file), "%s\nstate-dir = /data\n", mistakes[i]);
        assert_int_equal(parse_with(file, ARGS("--log-level=warn"), &o), ERR_INVALID);
        assert_int_equal(parse_with(file, ARGS("--shut-down"), &o), 0);
        assert_string_equal(o.state_dir, "/data");
    }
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

TEST(test_a_shutdown_uses_the_default_for_a_bad_path_in_the_default_file)
{
    static const char *const mistakes[] = { "state-dir = a", "run-dir = a", "cgroup-parent = a" };
    struct daemon_options o;

    for (size_t i = 0; i < ARRAY_LEN(mistakes); i++) {
        assert_int_equal(parse_with(mistakes[i], ARGS("--shut-down"), &o), 0);
        assert_string_equal(o.state_dir, "/var/lib/shoal");
        assert_string_equal(o.run_dir, "/run/shoal");
        assert_null(o.cgroup_parent);
        assert_int_equal(parse_with(mistakes[i], ARGS("--log-level=warn"), &o), ERR_INVALID);
        assert_int_equal(parse_with(mistakes[i], ARGS("--shut-down", "--config", config_path), &o),
                         ERR_INVALID);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_what_is_not_given_has_its_default),
        cmocka_unit_test(test_the_socket_follows_the_run_directory),
        cmocka_unit_test(test_the_docker_socket_belongs_to_the_default_directories),
        cmocka_unit_test(test_bad_values_are_refused),
        cmocka_unit_test(test_the_command_line_wins_over_the_file),
        cmocka_unit_test(
            test_a_daemon_with_its_own_run_directory_does_not_read_the_file_of_the_machine),
        cmocka_unit_test(test_a_mistake_in_the_file_stops_a_start_but_not_a_shutdown),
        cmocka_unit_test(test_the_manual_page_has_the_options_in_the_same_words),
        cmocka_unit_test(test_a_shutdown_uses_the_default_for_a_bad_path_in_the_default_file),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
