/* Docker's templates: values, functions, conditions and white space; what is refused and why. */
#include <stdio.h>

#include "base/err.h"
#include "node/shared/object/text/template.h"
#include "tests/support/unit.h"

#define OUT_MAX 64

static int append_data(void *owner, const char *function, const char *name, struct buf *out,
                       struct errmsg *err)
{
    (void)owner;
    if (strcmp(name, "none") == 0)
        return errmsg_set(err, ERR_INVALID, "no %s", function);
    return strcmp(name, "EMPTY") == 0 ? 0 : buf_printf(out, "<%s %s>", function, name);
}

static int expand(const char *text, char out[OUT_MAX + 1], struct errmsg *err)
{
    struct node_description node = { .hostname = (char[]){ "h1" } };
    struct task task = { .slot = 3, .service_name = (char[]){ "web" } };
    struct id node_id = { "n" };
    struct template_context c = {
        .task = &task, .node_id = &node_id, .node = &node, .append_data = append_data
    };
    struct buf b;
    int rc;

    buf_init(&b, OUT_MAX);
    rc = template_expand(&c, slice_of_str(text), &b, err);
    (void)snprintf(out, OUT_MAX + 1, "%.*s", (int)b.len, b.len == 0 ? "" : (const char *)b.ptr);
    buf_deinit(&b);
    return rc;
}

TEST(test_what_templates_become)
{
    static const struct {
        const char *text, *expected;
    } rows[] = {
        { "listen {{.Node.Hostname}}:{{ .Task.Slot }};", "listen h1:3;" },
        { "a={{env \"A\"}} b={{ secret `b` }} c={{config \"c\"}}",
          "a=<env A> b=<secret b> c=<config c>" },
        { "{{\"{{\"}} {{\"}}\"}} {{\"a\\\"\\t\"}}", "{{ }} a\"\t" },
        { "x {{- \"y\" -}} z", "xyz" },
        { "a {{/* not }} shown */}}b", "a b" },
        { "{{if eq .Service.Name \"web\"}}yes{{else}}no{{end}}", "yes" },
        { "{{if env \"EMPTY\"}}yes{{else if ne .Task.Slot \"3\"}}two{{else}}no{{end}}!", "no!" },
        { "{{if not (env \"EMPTY\")}}1{{if false_ }}{{end}}{{end}}", NULL },
        { "{{if and (eq .Task.Slot \"1\" \"3\") (env \"A\")}}1{{end}}", "1" },
        { "{{or (env \"EMPTY\") \"default\"}}", "default" },
        { "{{.Task.Slot | print \"slot \"}}", "slot 3" },
        { "{{if eq .Task.Slot \"1\"}}{{secret \"none\"}}{{end}}", "" }, /* not looked up */
        { "{{eq \"a\" \"b\"}}", "false" },
        { "not closed {{", "not closed {{" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct errmsg err = { "" };
        char out[OUT_MAX + 1];
        int rc = expand(rows[i].text, out, &err);

        if (rc != (rows[i].expected == NULL ? ERR_INVALID : 0) ||
            (rc == 0 && strcmp(out, rows[i].expected) != 0))
            fail_msg("%s gave %d '%s' %s", rows[i].text, rc, out, err.text);
    }
}

#define AT(line, column) "the {{ in line " #line ", column " #column ": "

TEST(test_what_is_refused_when_an_object_is_created)
{
    static const struct {
        const char *text, *why; /* NULL: accepted */
    } rows[] = {
        { "{{env \"A\"}} {{if eq (secret \"s\") \"x\"}}{{.Task.ID}}{{end}}", NULL },
        { "{{.Task.Colour}}", AT(1, 1) "unknown placeholder" },
        { "{{range .Service.Labels}}x{{end}}", AT(1, 1) "unknown placeholder" },
        { "{{$x := 1}}", AT(1, 1) "unknown placeholder" },
        { "{{if .Task.ID}}x", AT(1, 1) "{{end}} is missing" },
        { "{{if .Task.ID}}x{{else}}y{{else}}z{{end}}", AT(1, 26) "{{end}} is missing" },
        { "x{{end}}", AT(1, 2) "there is no {{if}} before it" },
        { "{{env}}", AT(1, 1) "wrong number of arguments" },
        { "{{(env \"A\"}}", AT(1, 1) "a parenthesis is missing" },
        { "{{\"A}} b", AT(1, 1) "}} is missing" },
        { "{{.Service.Labels}}", AT(1, 1) "unknown placeholder" },
        { "a\nb {{c}}", AT(2, 3) "unknown placeholder" },
        { "{{", AT(1, 1) "}} is missing" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct errmsg err = { "" };
        int rc = template_check(slice_of_str(rows[i].text), TEMPLATE_OF_DATA, &err);

        if (rc != (rows[i].why == NULL ? 0 : ERR_INVALID) ||
            (rows[i].why != NULL && strcmp(err.text, rows[i].why) != 0))
            fail_msg("%s gave %d %s", rows[i].text, rc, err.text);
    }
}

TEST(test_data_is_for_configs_and_secrets_only)
{
    struct errmsg err = { "" };

    assert_int_equal(template_check(slice_of_str("{{env \"A\"}}"), TEMPLATE_OF_SPEC, &err),
                     ERR_INVALID);
    assert_int_equal(template_check(slice_of_str("a{{b"), TEMPLATE_OF_SPEC, &err), 0);
}

TEST(test_depth_and_size_are_limited)
{
    struct errmsg err = { "" };
    char text[4096] = "", out[OUT_MAX + 1];

    for (size_t i = 0; i < 100; i++)
        (void)strcat(text, "{{if .Task.ID}}");
    assert_int_equal(template_check(slice_of_str(text), TEMPLATE_OF_DATA, &err), ERR_INVALID);
    assert_non_null(strstr(err.text, "nested too deeply"));
    (void)snprintf(text, sizeof(text), "{{%0100d}}", 0);
    memset(text + 2, '(', 100);
    assert_int_equal(template_check(slice_of_str(text), TEMPLATE_OF_DATA, &err), ERR_INVALID);
    assert_non_null(strstr(err.text, "too many parentheses"));
    memset(text, 'x', 100);
    text[100] = '\0';
    assert_int_equal(expand(text, out, &err), ERR_TOO_LARGE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_what_templates_become),
        cmocka_unit_test(test_what_is_refused_when_an_object_is_created),
        cmocka_unit_test(test_data_is_for_configs_and_secrets_only),
        cmocka_unit_test(test_depth_and_size_are_limited),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
