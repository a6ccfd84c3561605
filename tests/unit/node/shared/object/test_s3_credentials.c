/* The file that restic gets in place of a user's S3 credentials. */
#include "base/err.h"
#include "node/shared/object/text/s3_credentials.h"
#include "tests/support/unit.h"

#define KEYS    "aws_access_key_id=ID\naws_secret_access_key=K/+=\n"
#define ONLY_ID "[default]\naws_access_key_id = ID\n"
#define WRITTEN ONLY_ID "aws_secret_access_key = K/+=\n"

TEST(test_only_the_keys_of_the_default_profile_are_written)
{
    static const struct {
        const char *why, *file, *written;
    } cases[] = {
        { "as in the guide", "[default]\n" KEYS, WRITTEN },
        { "saved on Windows, without a last line end",
          "[default]\r\naws_access_key_id=ID\r\naws_secret_access_key=K/+=", WRITTEN },
        { "comments, spaces and a colon",
          "# a\n\n [default] ; b\n\taws_access_key_id : ID # c\n; credential_process = x\n"
          "aws_secret_access_key   =   K/+=  \n#aws_access_key_id=old\n",
          WRITTEN },
        { "quotes", "[default]\naws_access_key_id=\"ID\"\naws_secret_access_key='K/+='\n",
          WRITTEN },
        { "other settings", "[default]\nregion = eu-west-1\ns3 =\n  x = y\n" KEYS, WRITTEN },
        { "other profiles",
          "[a]\ncredential_process=x\n[default]\n" KEYS "[b]\naws_access_key_id=B\n", WRITTEN },
        { "the last value counts", "[default]\naws_access_key_id=old\n" KEYS, WRITTEN },
        { "a program under a quoted name", "[default]\n\"credential_process\"=x\n" KEYS, WRITTEN },
        { "a session token", "[default]\naws_session_token=T\n" KEYS,
          WRITTEN "aws_session_token = T\n" },
        { "a key with the sign of a comment", ONLY_ID "aws_secret_access_key=\"\"\"a#b\"\"\"\n",
          ONLY_ID "aws_secret_access_key = `a#b`\n" },
        { "a key that would continue on the next line", ONLY_ID "aws_secret_access_key=`a\\`\n",
          ONLY_ID "aws_secret_access_key = `a\\`\n" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct errmsg why = { "" };
        struct s3_credentials c;
        struct buf text;

        if (s3_credentials_parse("s3", slice_of_str(cases[i].file), &c, &why) < 0)
            fail_msg("%s: %s", cases[i].why, why.text);
        buf_init(&text, 1024);
        assert_int_equal(s3_credentials_write(&c, &text), 0);
        if (!slice_equal(buf_slice(&text), slice_of_str(cases[i].written)))
            fail_msg("%s: %.*s", cases[i].why, (int)text.len, (const char *)text.ptr);
        buf_deinit(&text);
    }
}

TEST(test_a_file_that_leads_to_other_credentials_is_refused)
{
    static const char *const cases[][2] = {
        { "", "secret s3 must have the lines" },
        { KEYS, "must have" },
        { "[other]\n" KEYS, "must have" },
        { "[default]\n[other]\n" KEYS, "must have" },
        { ONLY_ID "# aws_secret_access_key=hidden\n", "must have" },
        { ONLY_ID "aws_secret_access_key=\"\"\n", "must have" },
        { ONLY_ID "aws_secret_access_key=`hidden\n", "must have" },
        { "[default]\n" KEYS "aws_access_key_id=\n", "must have" },
        { "[default]\n" KEYS " credential_process : hidden\n", "credential_process is not" },
        { ONLY_ID "aws_secret_access_key=hidden\rcredential_process=x\n", "control character" },
        { ONLY_ID "aws_secret_access_key=%(hidden)s\n", "\"%(\"" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct errmsg why = { "" };
        struct s3_credentials c;

        if (s3_credentials_parse("s3", slice_of_str(cases[i][0]), &c, &why) != ERR_INVALID ||
            strstr(why.text, cases[i][1]) == NULL || strstr(why.text, "hidden") != NULL)
            fail_msg("%s: %s", cases[i][0], why.text);
    }
}

#define PEM(text) "-----BEGIN CERTIFICATE-----\n" text "\n-----END CERTIFICATE-----\n"

TEST(test_only_whole_certificates_are_written_as_authorities)
{
    static const char *const cases[][2] = {
        { ONLY_ID, "" },
        { ONLY_ID PEM("AA=="), PEM("AA==") },
        { PEM("AA==") ONLY_ID PEM("BB=="), PEM("AA==") PEM("BB==") },
        { "  -----BEGIN CERTIFICATE----- \r\n\r\n AA==\r\n-----END CERTIFICATE-----", PEM("AA==") },
        { "-----BEGIN CERTIFICATE-----\n" ONLY_ID, "" },
        { "-----BEGIN CERTIFICATE-----\n" ONLY_ID PEM("AA=="), PEM("AA==") },
        { "-----BEGIN PRIVATE KEY-----\nAA==\n-----END PRIVATE KEY-----\n", "" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct buf text;

        buf_init(&text, 1024);
        assert_int_equal(s3_credentials_write_authorities(slice_of_str(cases[i][0]), &text), 0);
        if (!slice_equal(buf_slice(&text), slice_of_str(cases[i][1])))
            fail_msg("%s", cases[i][0]);
        buf_deinit(&text);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_the_keys_of_the_default_profile_are_written),
        cmocka_unit_test(test_a_file_that_leads_to_other_credentials_is_refused),
        cmocka_unit_test(test_only_whole_certificates_are_written_as_authorities),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
