/* The images of a Dockerfile, and instructions as --change. */
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/err.h"
#include "runtime/build/image_change.h"
#include "runtime/build/rewrite.h"
#include "runtime/dockerfile/bases.h"
#include "tests/support/unit.h"

#define UNCACHED "--mount=type=tmpfs,target=" REWRITE_UNCACHED "00000000000000ab "

/* `expected` has each image as <NAME>. */
static void expect_bases(const char *text, const char *expected)
{
    struct str_map args = { 0 };
    struct str_list ids = { 0 };
    struct bases bases;
    struct errmsg f;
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
    expect_bases("FROM a AS a\nFROM a", "FROM <a> AS a\nFROM a");
    expect_bases("from a as B\nFROM scratch\nCOPY --from=b x y\nCOPY --from=0 x y",
                 "from <a> as B\nFROM scratch\nCOPY --from=b x y\nCOPY --from=0 x y");
    expect_bases("FROM a\nCOPY --chown=1 --from=c:1 x y",
                 "FROM <a>\nCOPY --chown=1 --from=<c:1> x y");
    expect_bases("FROM a\nRUN --mount=from=c,target=/c x --from=d",
                 "FROM <a>\nRUN --mount=from=<c>,target=/c x --from=d");
}

TEST(test_only_the_stages_that_the_target_needs_stay)
{
    expect_bases("FROM a AS target\nFROM b", "FROM <a> AS target\n");
    expect_bases("FROM a\nCOPY --from=c x y\nFROM b", "FROM scratch\nFROM <b>");
    expect_bases("FROM a AS x-amd64\nFROM b AS x-arm64\nFROM x-$TARGETARCH",
                 "FROM scratch\nFROM <b> AS x-arm64\nFROM x-arm64");
    expect_bases("FROM a\nFROM b\nCOPY --from=$V x y", "FROM <a>\nFROM <b>\nCOPY --from=$V x y");
}

TEST(test_lines_continue_over_comments)
{
    expect_bases("FROM --platform=x \\ \r\n# b\r\n\r\n a\r\n",
                 "FROM --platform=x \\ \r\n# b\r\n\r\n <a>\r\n");
    expect_bases("RUN echo it's \\\n FROM a\nFROM b", "RUN echo it's \\\n FROM a\nFROM <b>");
    expect_bases("# escape=`\nRUN c:\\\nFROM `\na", "# escape=`\nRUN c:\\\nFROM `\n<a>");
    expect_bases("FROM a\nRUN <<E\nFROM b\nE", "FROM <a>\nRUN <<E\nFROM b\nE");
}

TEST(test_only_declared_arguments_are_replaced)
{
    expect_bases("ARG GIVEN=1 B=\"b:$GIVEN\"\nFROM $B", "ARG GIVEN=1 B=\"b:$GIVEN\"\nFROM <b:2>");
    expect_bases("FROM a:${GIVEN:-1}", "FROM <a:1>");
    expect_bases("FROM a${TARGETARCH:+-$TARGETARCH}${B:+x}", "FROM <a-arm64>");
    expect_bases("FROM a\nARG B=1\nFROM b$B", "FROM scratch\nFROM <b>");
}

TEST(test_a_mistake_is_reported_with_its_line)
{
    struct bases bases;
    struct errmsg f;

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
        struct errmsg f;

        assert_int_equal(bases_find(cases[i][0], &(struct str_map){ 0 }, NULL, &bases, &f),
                         ERR_INVALID);
        assert_non_null(strstr(f.text, cases[i][1]));
        bases_deinit(&bases);
    }
}

#define EVAL(script) "eval \"$(printf %b '" script "')\"\n"

/* The image "base" has a working directory and a variable. The caller calls rewrite_deinit(). */
static int rewrite(const char *text, struct rewrite *r, struct errmsg *f)
{
    static char directory[] = "/srv", variable[] = "OF_BASE=b", *env[] = { variable };
    static const struct image_run config = { .working_dir = directory,
                                             .env = { .items = env, .count = 1 } };
    static const struct stage_base base = { .id = "base", .config = &config };
    static const struct str_map args = { 0 };

    *r = (struct rewrite){ .stages = { .args = &args, .bases = &base, .base_count = 1 },
                           .nonce = 0xab };
    return rewrite_dockerfile(r, text, f);
}

TEST(test_newer_syntax_is_said_in_old_words)
{
    static const char *const cases[][2] = {
        { "RUN <<E\n# a\necho 'b'\nE\nUSER c",
          "RUN " EVAL("# a\\necho \\0047b\\0047\\n") "USER c" },
        { "\xef\xbb\xbfRUN <<-E\r\n\ta\r\n\tE\r\n", "\xef\xbb\xbfRUN " EVAL("a\\n") },
        { "RUN a \\\n b << E\nc\nE", "RUN " EVAL("a  b \\0074\\0074 E\\nc\\nE") },
        { "RUN <<E\n#!/bin/x -y\nE\n",
          "RUN " EVAL("/bin/x -y /dev/fd/3 3\\0074\\0074\\0047E\\0047\\n#!/bin/x -y\\nE\\n") },
        { "RUN echo $((1 << 2)) <<<a\nUSER a", "RUN echo $((1 << 2)) <<<a\nUSER a" },
        { "COPY --link=true --chown=1 a --link", "COPY  --chown=1 a --link" },
        { "FROM base AS a\nWORKDIR $OF_BASE\nFROM A\nRUN --mount=target=c --mount=dst=/d x",
          "FROM base AS a\nWORKDIR $OF_BASE\nFROM A\nRUN " UNCACHED
          "--mount=type=bind,target=/srv/b/c --mount=type=bind,dst=/d x" },
        { "RUN --network=none a", "RUN --mount=type=tmpfs,target=" REWRITE_NO_NETWORK " a" },
        { "RUN --network=host a", "RUN --network=host a" },
        { "HEALTHCHECK --start-interval=1s CMD a", "HEALTHCHECK  CMD a" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct rewrite r;
        struct errmsg f;

        assert_int_equal(rewrite(cases[i][0], &r, &f), 0);
        assert_int_equal(buf_append_byte(&r.text, 0), 0);
        assert_string_equal(r.text.ptr, cases[i][1]);
        rewrite_deinit(&r);
    }
}

TEST(test_a_step_that_mounts_what_its_text_does_not_identify_is_not_cached)
{
    static const char *const cases[][2] = {
        /* NULL: unchanged */
        { "RUN --mount=type=bind,dst=/a x", "RUN " UNCACHED "--mount=type=bind,dst=/a x" },
        { "run \\\n --mount=type=cache,dst=/a --mount=dst=/b x",
          "run \\\n " UNCACHED "--mount=type=cache,dst=/a --mount=type=bind,dst=/b x" },
        { "RUN --mount=type=$T,dst=/a x", "RUN " UNCACHED "--mount=type=$T,dst=/a x" },
        { "RUN --mount=type=cache,\\\nfrom=0 x",
          "RUN " UNCACHED "--mount=type=cache,\\\nfrom=0 x" },
        { "RUN --mount=type=bind <<E\nx\nE", "RUN " UNCACHED "--mount=type=bind " EVAL("x\\n") },
        { "FROM base\nFROM base\nRUN --mount=type=cache,from=0 x",
          "FROM base\n" REWRITE_STAGE_END "FROM base\nRUN " UNCACHED
          "--mount=type=cache,from=0 x" },
        { "FROM base\nFROM base\nRUN --mount=type=bind,from=base,dst=/a x", NULL },
        { "RUN --mount=type=cache --mount=type=tmpfs --mount=type=secret --mount=type=ssh x",
          NULL },
        { "RUN x --mount=type=bind", NULL },
        { "FROM base\nONBUILD RUN --mount=dst=/a x", NULL },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct rewrite r;
        struct errmsg f;

        assert_int_equal(rewrite(cases[i][0], &r, &f), 0);
        assert_int_equal(buf_append_byte(&r.text, 0), 0);
        assert_string_equal(r.text.ptr, str_or(cases[i][1], cases[i][0]));
        assert_false(r.forbids_cache);
        rewrite_deinit(&r);
    }
}

TEST(test_a_trigger_with_such_a_mount_forbids_the_cache)
{
    static char triggers[][40] = { "RUN --mount=type=cache,dst=/a x", "RUN --mount=dst=/a x" };

    for (size_t i = 0; i < ARRAY_LEN(triggers); i++) {
        const struct image_run config = { .on_build = { .items = (char *[]){ triggers[i] },
                                                        .count = 1 } };
        const struct stage_base base = { .id = "base", .config = &config };
        struct rewrite r = { .stages = { .bases = &base, .base_count = 1 } };
        struct errmsg f;
        char text[200];

        assert_int_equal(rewrite_dockerfile(&r, "FROM base", &f), 0);
        assert_int_equal(r.forbids_cache, i == 1);
        rewrite_deinit(&r);

        (void)snprintf(text, sizeof(text), "FROM base AS a\nONBUILD %s\nFROM a", triggers[i]);
        assert_int_equal(rewrite(text, &r, &f), 0);
        assert_int_equal(r.forbids_cache, i == 1);
        rewrite_deinit(&r);
    }
}

TEST(test_a_copied_here_document_has_the_variables_of_its_stage)
{
    static const char *const cases[][2] = {
        { "ARG G=g H=h\nFROM base\nARG G\nENV A=1\nENV A=2 B=$A\nARG A=3\n"
          "COPY <<E /a\n'$G' \"$H\" $A$B $OF_BASE \\$A\nE",
          "'g' \"\" 21 b $A\n" },
        { "FROM base\r\nCOPY <<-'E' /a\r\n\t$A\r\n\tE\r\n", "$A\r\n" },
        { "COPY <<E /a\nE", "" },
        { "COPY <<../E /a\n../E", NULL },
        { "COPY a <<E\nE", NULL },
        { "ONBUILD COPY <<E /a\nE", NULL },
        { "COPY <<E /a\n${A\nE", NULL },
        { "ENV A=${B#x}\nCOPY <<E /a\n$A\nE", NULL },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct rewrite r;
        struct errmsg f;

        assert_int_equal(rewrite(cases[i][0], &r, &f), cases[i][1] == NULL ? ERR_INVALID : 0);
        if (cases[i][1] != NULL)
            assert_string_equal(r.files.items[0].value, cases[i][1]);
        rewrite_deinit(&r);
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
        { "ENV A=1 B=2\nENV A=3", "{'Env':['A=3','B=2']}" },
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
        struct errmsg f;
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
        cmocka_unit_test(test_only_the_stages_that_the_target_needs_stay),
        cmocka_unit_test(test_newer_syntax_is_said_in_old_words),
        cmocka_unit_test(test_a_step_that_mounts_what_its_text_does_not_identify_is_not_cached),
        cmocka_unit_test(test_a_trigger_with_such_a_mount_forbids_the_cache),
        cmocka_unit_test(test_a_copied_here_document_has_the_variables_of_its_stage),
        cmocka_unit_test(test_lines_continue_over_comments),
        cmocka_unit_test(test_only_declared_arguments_are_replaced),
        cmocka_unit_test(test_a_mistake_is_reported_with_its_line),
        cmocka_unit_test(test_a_file_without_instructions_is_refused),
        cmocka_unit_test(test_changes_mean_what_they_do_in_a_dockerfile),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
