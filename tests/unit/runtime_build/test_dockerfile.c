/* The images of a Dockerfile, and instructions as --change. */
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/err.h"
#include "runtime/build/bases.h"
#include "runtime/build/image_change.h"
#include "tests/support/unit.h"

/* `expected` has each image as <NAME>. */
static void expect_bases(const char *text, const char *expected)
{
    struct str_map args = { 0 };
    struct str_list ids = { 0 };
    struct bases bases;
    struct fault f;
    struct buf out;

    assert_int_equal(str_map_set(&args, "GIVEN", "2"), 0);
    assert_int_equal(str_map_set(&args, "TARGETARCH", "arm64"), 0);
    assert_int_equal(bases_find(text, &args, "target", &bases, &f), 0);
    for (size_t i = 0; i < bases.images.count; i++) {
        char id[64];

        (void)snprintf(id, sizeof(id), "<%s>", bases.images.items[i]);
        assert_int_equal(str_list_append(&ids, id), 0);
    }
    buf_init(&out, KIB);
    assert_int_equal(bases_replace(&bases, text, &ids, &out), 0);
    assert_int_equal(buf_append_byte(&out, 0), 0);
    assert_string_equal(out.ptr, expected);
    buf_deinit(&out);
    bases_deinit(&bases);
    str_list_clear(&ids);
    str_map_clear(&args);
}

TEST(test_images_are_told_from_stages)
{
    expect_bases("FROM a AS a\nFROM a\nFROM scratch", "FROM <a> AS a\nFROM a\nFROM scratch");
    expect_bases("from a as B\nCOPY --from=b x y\nCOPY --from=0 x y",
                 "from <a> as B\nCOPY --from=b x y\nCOPY --from=0 x y");
    expect_bases("COPY --chown=1 --from=c:1 x y", "COPY --chown=1 --from=<c:1> x y");
    expect_bases("RUN --mount=from=c,target=/c x --from=d",
                 "RUN --mount=from=<c>,target=/c x --from=d");
    expect_bases("FROM a AS target\nFROM b", "FROM <a> AS target\nFROM b");
}

TEST(test_lines_continue_over_comments)
{
    expect_bases("FROM --platform=x \\ \r\n# b\r\n\r\n a\r\n",
                 "FROM --platform=x \\ \r\n# b\r\n\r\n <a>\r\n");
    expect_bases("RUN echo it's \\\n FROM a\nFROM b", "RUN echo it's \\\n FROM a\nFROM <b>");
    expect_bases("# escape=`\nRUN c:\\\nFROM `\na", "# escape=`\nRUN c:\\\nFROM `\n<a>");
    expect_bases("RUN <<E\nfrom a import b\nE", "RUN <<E\nfrom a import b\nE");
}

TEST(test_only_declared_arguments_are_replaced)
{
    expect_bases("ARG GIVEN=1 B=\"b:$GIVEN\"\nFROM $B", "ARG GIVEN=1 B=\"b:$GIVEN\"\nFROM <b:2>");
    expect_bases("FROM a:${GIVEN:-1}", "FROM <a:1>");
    expect_bases("FROM a${TARGETARCH:+-$TARGETARCH}${B:+x}", "FROM <a-arm64>");
    expect_bases("FROM a\nARG B=1\nFROM b$B", "FROM <a>\nARG B=1\nFROM <b>");
}

TEST(test_a_mistake_is_reported_with_its_line)
{
    struct bases bases;
    struct fault f;

    assert_int_equal(
        bases_find("FROM a\nFROM ${B\nRUN x", &(struct str_map){ 0 }, NULL, &bases, &f),
        ERR_INVALID);
    assert_non_null(strstr(f.text, "FROM ${B: "));
    bases_deinit(&bases);
}

TEST(test_a_file_without_instructions_is_refused)
{
    static const char *const cases[][2] = { { "", "cannot be empty" },
                                            { "\n \t\r\n", "file with no instructions" },
                                            { "# FROM a", "file with no instructions" } };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct bases bases;
        struct fault f;

        assert_int_equal(bases_find(cases[i][0], &(struct str_map){ 0 }, NULL, &bases, &f),
                         ERR_INVALID);
        assert_non_null(strstr(f.text, cases[i][1]));
        bases_deinit(&bases);
    }
}

TEST(test_changes_mean_what_they_do_in_a_dockerfile)
{
    static const struct {
        const char *change, *config; /* with ' for "; NULL: refused */
    } cases[] = {
        { "CMD a  $b", "{'Cmd':['/bin/sh','-c','a  $b']}" },
        { "entrypoint [\"a\", \"b c\"]", "{'Entrypoint':['a','b c']}" },
        { "ENV A 1 2\nENV A=\"$A 3\" B='$A' C=a\\ b", "{'Env':['A=1 2 3','B=$A','C=a b']}" },
        { "LABEL \"a.b\"=c d=", "{'Labels':{'a.b':'c','d':''}}" },
        { "EXPOSE 80 7-8/udp", "{'ExposedPorts':{'80/tcp':{},'7/udp':{},'8/udp':{}}}" },
        { "VOLUME /a\nVOLUME [\"/b\"]", "{'Volumes':{'/a':{},'/b':{}}}" },
        { "WORKDIR a\nWORKDIR b\nUSER 1:2", "{'WorkingDir':'/a/b','User':'1:2'}" },
        { "HEALTHCHECK --timeout=1ms --retries=2 CMD [\"a\"]",
          "{'Healthcheck':{'Timeout':1000000,'Retries':2,'Test':['CMD','a']}}" },
        { "HEALTHCHECK NONE", "{'Healthcheck':{'Test':['NONE']}}" },
        { "HEALTHCHECK --often CMD a", NULL },
        { "RUN a", NULL },
        { "CMD", NULL },
        { "ENV A", NULL },
        { "ENV A=\"b", NULL },
        { "EXPOSE 65536", NULL },
        { "VOLUME a", NULL },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        json_t *config = json_object();
        struct fault f;
        int rc = image_config_change(config, cases[i].change, &f);
        char *text = json_dumps(config, JSON_COMPACT);

        print_message("  %s\n", cases[i].change);
        assert_int_equal(rc, cases[i].config == NULL ? ERR_INVALID : 0);
        for (char *quote; (quote = strchr(text, '"')) != NULL;)
            *quote = '\'';
        if (rc == 0)
            assert_string_equal(text, cases[i].config);
        free(text);
        json_decref(config);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_images_are_told_from_stages),
        cmocka_unit_test(test_lines_continue_over_comments),
        cmocka_unit_test(test_only_declared_arguments_are_replaced),
        cmocka_unit_test(test_a_mistake_is_reported_with_its_line),
        cmocka_unit_test(test_a_file_without_instructions_is_refused),
        cmocka_unit_test(test_changes_mean_what_they_do_in_a_dockerfile),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
