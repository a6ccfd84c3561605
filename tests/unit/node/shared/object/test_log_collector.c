/* Options of the log drivers that send to a collector. */
#include "base/err.h"
#include "base/units.h"
#include "node/shared/object/task_spec.h"
#include "node/shared/object/text/log_collector.h"
#include "node/shared/object/text/log_options.h"
#include "node/shared/object/text/log_tag.h"
#include "tests/support/unit.h"

static int read_one(const char *driver, const char *name, const char *value,
                    struct log_collector *out, struct errmsg *err)
{
    struct str_map options = { 0 };
    int rc;

    print_message("  %s %s=%s\n", driver, name, value);
    assert_int_equal(str_map_set(&options, name, value), 0);
    rc = log_collector_read(driver, &options, out, err);
    str_map_clear(&options);
    return rc;
}

TEST(test_addresses)
{
    const struct {
        const char *driver, *option, *value;
        enum log_transport transport;
        const char *host, *port; /* NULL: refused */
    } rows[] = {
        { "syslog", "tag", "x", LOG_UNIX_DATAGRAM, "/dev/log", "514" },
        { "syslog", "syslog-address", "udp://logs:1514", LOG_UDP, "logs", "1514" },
        { "syslog", "syslog-address", "tcp://logs", LOG_TCP, "logs", "514" },
        { "syslog", "syslog-address", "udp://[fd00::1]:1", LOG_UDP, "fd00::1", "1" },
        { "syslog", "syslog-address", "unixgram:///run/s", LOG_UNIX_DATAGRAM, "/run/s", "514" },
        { "syslog", "syslog-address", "unix://run/s", 0, NULL, NULL },
        { "syslog", "syslog-address", "tcp+tls://logs:6514", 0, NULL, NULL },
        { "syslog", "syslog-address", "udp://logs:0", 0, NULL, NULL },
        { "syslog", "syslog-address", "udp://logs:65536", 0, NULL, NULL },
        { "syslog", "syslog-address", "udp://[fd00::1", 0, NULL, NULL },
        { "syslog", "syslog-address", "udp://", 0, NULL, NULL },
        { "syslog", "syslog-address", "", 0, NULL, NULL },
        { "gelf", "gelf-address", "udp://logs:12201", LOG_UDP, "logs", "12201" },
        { "gelf", "gelf-address", "udp://logs", 0, NULL, NULL },
        { "gelf", "tag", "x", 0, NULL, NULL },
        { "fluentd", "tag", "x", LOG_TCP, "127.0.0.1", "24224" },
        { "fluentd", "fluentd-address", "logs", LOG_TCP, "logs", "24224" },
        { "fluentd", "fluentd-address", ":1", LOG_TCP, "127.0.0.1", "1" },
        { "fluentd", "fluentd-address", "tcp://:1", LOG_TCP, "127.0.0.1", "1" },
        { "fluentd", "fluentd-address", "::1", 0, NULL, NULL },
        { "fluentd", "fluentd-address", "logs:1", LOG_TCP, "logs", "1" },
        { "fluentd", "fluentd-address", "udp://logs:1", 0, NULL, NULL },
        { "journald", "tag", "x", LOG_UNIX_DATAGRAM, "/run/systemd/journal/socket", "" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct errmsg err = { "" };
        struct log_collector to;
        int rc = read_one(rows[i].driver, rows[i].option, rows[i].value, &to, &err);

        assert_int_equal(rc, rows[i].host == NULL ? ERR_INVALID : 0);
        assert_true((err.text[0] != '\0') == (rc < 0));
        if (rc < 0)
            continue;
        assert_int_equal(to.transport, rows[i].transport);
        assert_string_equal(to.host, rows[i].host);
        assert_string_equal(to.port, rows[i].port);
    }
}

TEST(test_options)
{
    const struct {
        const char *driver, *option, *value, *says; /* "": taken */
    } rows[] = {
        { "syslog", "syslog-facility", "local7", "" },
        { "syslog", "syslog-facility", "23", "" },
        { "syslog", "syslog-facility", "24", "such as daemon" },
        { "syslog", "syslog-facility", "", "such as daemon" },
        { "syslog", "syslog-format", "rfc5424micro", "" },
        { "syslog", "syslog-format", "json", "rfc5424micro" },
        { "syslog", "gelf-address", "udp://a:1", "not supported for the log driver syslog" },
        { "syslog", "syslog-tls-cert", "/a", "not supported" },
        { "syslog", "max-size", "10m", "not supported" },
        { "syslog", "cache-max-size", "10m", "" },
        { "syslog", "cache-max-size", "x", "such as 10m" },
        { "fluentd", "fluentd-async", "true", "" },
        { "fluentd", "fluentd-write-timeout", "5s", "" },
        { "fluentd", "fluentd-buffer-limit", "0", "a number of lines" },
        { "gelf", "gelf-compression-level", "10", "-1 to 9" },
        { "fluentd", "mode", "non-blocking", "" },
        { "fluentd", "mode", "fast", "non-blocking" },
        { "fluentd", "max-buffer-size", "4m", "" },
        { "fluentd", "max-buffer-size", "0", "such as 4m" },
        { "journald", "tag", "{{ .Name }}/{{.ID}}", "" },
        { "journald", "tag", "{{.Nam}}", "{{.Nam}} is unknown" },
        { "journald", "tag", "{{.Name", "is unknown" },
        { "splunk", "splunk-token", "a", "log driver 'splunk' is not supported" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct str_map options = { 0 };
        struct log_options got;
        struct errmsg err = { "" };
        int rc;

        print_message("  %s %s=%s\n", rows[i].driver, rows[i].option, rows[i].value);
        assert_int_equal(str_map_set(&options, rows[i].option, rows[i].value), 0);
        rc = log_options_read(rows[i].driver, &options, &got, &err);
        assert_int_equal(rc == 0, rows[i].says[0] == '\0');
        assert_int_equal(got.is_sent, rc == 0);
        assert_non_null(strstr(err.text, rows[i].says));
        str_map_clear(&options);
    }
}

TEST(test_tags)
{
    static const struct log_tag_values values = { .id = "0123456789abcdef",
                                                  .name = "web.1",
                                                  .image_id = "sha256:fedcba9876543210",
                                                  .image_name = "web:1" };
    const struct {
        const char *tag, *want;
    } rows[] = { { "{{.ID}}", "0123456789ab" },
                 { "a/{{.Name}}/{{ .ImageID }}", "a/web.1/fedcba987654" },
                 { "{{.FullID}}{{.ImageFullID}}{{.ImageName}}",
                   "0123456789abcdefsha256:fedcba9876543210web:1" },
                 { "}}{", "}}{" } };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct errmsg err;
        struct buf out;

        buf_init(&out, 1000);
        assert_int_equal(log_tag_expand(rows[i].tag, &values, &out, &err), 0);
        assert_int_equal(buf_append_byte(&out, '\0'), 0);
        assert_string_equal(out.ptr, rows[i].want);
        buf_deinit(&out);
    }
}

TEST(test_a_buffer_limit_without_a_unit_counts_lines)
{
    struct errmsg err = { "" };
    struct log_collector to;

    assert_int_equal(read_one("fluentd", "fluentd-buffer-limit", "8192", &to, &err), 0);
    assert_true(to.lines_max == 8192 && to.buffer_max == 64 * MIB);
    assert_int_equal(read_one("fluentd", "fluentd-buffer-limit", "8m", &to, &err), 0);
    assert_true(to.lines_max == 0 && to.buffer_max == 8 * MIB);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_addresses), cmocka_unit_test(test_options),
        cmocka_unit_test(test_a_buffer_limit_without_a_unit_counts_lines),
        cmocka_unit_test(test_tags)
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
