/* What the planner decides by itself. tests/e2e/image/dockerfiles compares whole images with Docker's. */
#include <stdio.h>
#include <stdlib.h>

#include "base/err.h"
#include "runtime/dockerfile/recipe.h"
#include "tests/support/unit.h"

static int note_image(void *seen, const char *name, struct slice word, UNUSED const json_t **out,
                      UNUSED struct errmsg *f)
{
    struct errmsg *text = seen;
    const struct errmsg before = *text;

    return errmsg_set(text, 0, "%s%.*s=%s ", before.text, (int)word.len, (const char *)word.ptr,
                      name);
}

/* `out` gets WORD=IMAGE for each use of an image, or the error. */
static int plan(const char *text, struct errmsg *out)
{
    struct recipe p;
    int rc;

    *out = (struct errmsg){ "" };
    rc = recipe_plan(&(struct recipe_request){ .name = "D",
                                               .text = text,
                                               .architecture = "arm64",
                                               .find_image = note_image,
                                               .arg = out },
                     &p, out);
    recipe_deinit(&p);
    return rc;
}

TEST(test_only_the_images_of_needed_stages_are_asked_for)
{
    static const char *const cases[][2] = {
        { "FROM a\nFROM b", "b=b " },
        { "FROM a AS x-arm64\nFROM b AS x-amd64\nFROM x-$TARGETARCH", "a=a " },
        { "ARG T=1\nFROM a:$T AS One\nFROM scratch\nCOPY --from=ONE / /", "a:$T=a:1 " },
        { "FROM a AS a\nRUN --mount=from=b,target=/b --mount=target=/c,from=b x", "a=a b=b b=b " },
        { "FROM a\nRUN <<END\nFROM b\nEND", "a=a " },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct errmsg seen;

        assert_int_equal(plan(cases[i][0], &seen), 0);
        assert_string_equal(seen.text, cases[i][1]);
    }
}

TEST(test_an_error_names_its_line_and_its_cause)
{
    static const char *const cases[][2] = {
        { "FROM a\n\n# c\nRUN \\\n x\nRUNN y",
          "D: parse error on line 6: unknown instruction: RUNN" },
        { "FROM a\r\nRUN <<E\r\nx\r\nE\r\nCOPY --future a b",
          "D: parse error on line 5: unknown flag: --future" },
        { "FROM a AS x\nENV A=${B?why}\nFROM x", "D, line 2: B: why" },
        { "FROM a AS x\nFROM b\nCOPY --from=x a \"b", "D, line 3: a quote is not closed" },
        { "FROM a\nRUN --mount=target=/a,size=1 x",
          "D, line 2: --mount of type bind does not take size" },
        { "# syntax=example/other\nFROM a",
          "D: parse error on line 1: the frontend example/other is not" },
        { "FROM --platform=linux/amd64 a", "D, line 1: the platform linux/amd64 cannot run" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct errmsg why;

        assert_int_equal(plan(cases[i][0], &why), ERR_INVALID);
        why.text[strlen(cases[i][1])] = '\0';
        assert_string_equal(why.text, cases[i][1]);
    }
}

TEST(test_a_variable_that_doubles_meets_a_limit)
{
    struct errmsg why;
    struct buf text;

    buf_init(&text, MIB);
    buf_put_str(&text, "FROM a\nENV A=x\n");
    for (int i = 0; i < 64; i++)
        buf_put_str(&text, "ENV A=$A$A\n");
    buf_put_byte(&text, 0);
    assert_int_equal(plan((const char *)text.ptr, &why), ERR_TOO_LARGE);
    buf_deinit(&text);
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
        { "EXPOSE 80 7-8/udp", "{'ExposedPorts':{'7/udp':{},'8/udp':{},'80/tcp':{}}}" },
        { "VOLUME /a\nVOLUME [\"/b\"]", "{'Volumes':{'/a':{},'/b':{}}}" },
        { "WORKDIR a\nWORKDIR b\nUSER 1:2", "{'WorkingDir':'/a/b','User':'1:2'}" },
        { "HEALTHCHECK --timeout=1ms --retries=2 CMD [\"a\"]",
          "{'Healthcheck':{'Timeout':1000000,'Retries':2,'Test':['CMD','a']}}" },
        { "HEALTHCHECK NONE", "{'Healthcheck':{'Test':['NONE']}}" },
        { "HEALTHCHECK --often CMD a", NULL },
        { "ONBUILD make all", "{'OnBuild':['make all']}" },
        { "ONBUILD FROM a", NULL },
        { "RUN a", NULL },
        { "CMD", NULL },
        { "ENV A", NULL },
        { "ENV A=\"b", NULL },
        { "EXPOSE 65536", NULL },
        { "VOLUME \"\"", NULL },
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
        cmocka_unit_test(test_only_the_images_of_needed_stages_are_asked_for),
        cmocka_unit_test(test_an_error_names_its_line_and_its_cause),
        cmocka_unit_test(test_a_variable_that_doubles_meets_a_limit),
        cmocka_unit_test(test_changes_mean_what_they_do_in_a_dockerfile),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
