/* What restic 0.14 and 0.18 print, and what is made of it. */
#include <stdio.h>

#include "node/worker/storage/backup/restic_output.h"
#include "tests/support/unit.h"

#define CONFIG   "Fatal: unable to open config file: "
#define IS_THERE "\nIs there a repository at the following location?\ns3:http://s/b/v\n"
#define RETRY    "Stat(<config/>) returned error, retrying after 1.006981664s: "
#define CLOSED \
    "Stat: Get \"http://s/b/?location=\": dial tcp 10.0.0.1:80: connect: connection refused"
#define NO_KEY  "Stat: The Access Key Id you provided does not exist in our records."
#define STOPPED "\033[2Ksignal interrupt received, cleaning up\n" CONFIG "context canceled" IS_THERE

static void add_bytewise(struct restic_output *o, const char *text)
{
    for (; *text != '\0'; text++)
        restic_output_add(o, slice_of(text, 1));
}

TEST(test_a_failure_has_the_same_cause_in_each_version)
{
    static const struct {
        const char *text;
        int exit_code;
        enum restic_cause cause;
        const char *words;
    } cases[] = {
        { CONFIG "Stat: The specified key does not exist." IS_THERE, 1, RESTIC_NO_REPOSITORY,
          CONFIG },
        { CONFIG "stat /b/config: no such file or directory" IS_THERE, 1, RESTIC_NO_REPOSITORY,
          CONFIG },
        { CONFIG "Stat: The specified bucket does not exist" IS_THERE, 1, RESTIC_NO_REPOSITORY,
          CONFIG },
        { RETRY "Stat: The specified bucket does not exist\n" STOPPED, -1, RESTIC_NO_REPOSITORY,
          "Stat: The" },
        { "{\"message_type\":\"exit_error\",\"code\":10,\"message\":\"Fatal: gone\\nfor good\"}\n",
          10, RESTIC_NO_REPOSITORY, "Fatal: gone for good" },
        { CONFIG CLOSED IS_THERE, 1, RESTIC_OTHER, CONFIG CLOSED },
        { RETRY "first\n" RETRY CLOSED "\n" STOPPED, -1, RESTIC_OTHER, CLOSED },
        { CONFIG NO_KEY IS_THERE, 1, RESTIC_REFUSED, CONFIG NO_KEY },
        { RETRY NO_KEY "\n" STOPPED, -1, RESTIC_REFUSED, NO_KEY },
        { "Fatal: wrong password or no key found", 1, RESTIC_WRONG_PASSWORD, "Fatal: wrong" },
        { "Fatal: in other words\n", 12, RESTIC_WRONG_PASSWORD, "Fatal: in" },
        { "Fatal: in other words\n", 11, RESTIC_LOCKED, "Fatal: in" },
        { "unable to create lock in backend: repository is already locked by PID 7\n", 1,
          RESTIC_LOCKED, "unable" },
        { "subprocess ssh: Host key verification failed.\nFatal: EOF\n", 1, RESTIC_WRONG_HOST_KEY,
          "subprocess" },
        { RETRY "write: no space left on device\nFatal: unable to save\n", 1, RESTIC_NO_SPACE,
          "Fatal: unable" },
        { RETRY NO_KEY "\nStat(<config/>) operation successful after 1 retries\nFatal: \xff\n", 1,
          RESTIC_OTHER, "Fatal:  " },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct restic_output o = { 0 };
        const char *words;

        print_message("  %zu\n", i);
        add_bytewise(&o, cases[i].text);
        assert_int_equal(restic_output_end(&o, cases[i].exit_code, &words), cases[i].cause);
        assert_true(strncmp(words, cases[i].words, strlen(cases[i].words)) == 0);
    }
}

TEST(test_many_retries_do_not_hide_the_last_error)
{
    struct restic_output o = { 0 };
    const char *words;

    for (int i = 0; i < 1000; i++)
        add_bytewise(&o, RETRY CLOSED "\n");
    add_bytewise(&o, "Fatal: wrong password or no key found\n");
    assert_int_equal(restic_output_end(&o, 1, &words), RESTIC_WRONG_PASSWORD);
    assert_string_equal(words, "Fatal: wrong password or no key found");
}

TEST(test_a_first_look_ends_at_a_refusal_and_outlasts_a_short_fault)
{
    static const struct {
        const char *text;
        unsigned seconds;
        bool is_hopeless;
    } cases[] = {
        { "", 89, false },
        { "", 90, true },
        { RETRY CLOSED "\n", 19, false },
        { RETRY CLOSED "\n", 20, true },
        { RETRY CLOSED "\nStat(<config/>) operation successful after 1 retries\n", 20, false },
        { RETRY NO_KEY "\n", 0, true },
        { RETRY "Stat: The specified bucket does not exist\n", 0, true },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct restic_output o = { 0 };

        add_bytewise(&o, cases[i].text);
        assert_int_equal(restic_output_is_hopeless(&o, cases[i].seconds * NS_PER_S),
                         cases[i].is_hopeless);
    }
}

TEST(test_a_complaint_ends_when_restic_no_longer_repeats_it)
{
    const mono_ns start = 1000 * NS_PER_S, again = start + RESTIC_COMPLAINT_NS - 1;
    struct restic_output o = { 0 };

    assert_string_equal(restic_output_complaint(&o, start), "");
    add_bytewise(&o, RETRY CLOSED "\n");
    assert_string_equal(restic_output_complaint(&o, start), CLOSED);
    add_bytewise(&o, RETRY CLOSED "\n");
    assert_string_equal(restic_output_complaint(&o, again), CLOSED);
    assert_string_equal(restic_output_complaint(&o, again + RESTIC_COMPLAINT_NS - 1), CLOSED);
    assert_string_equal(restic_output_complaint(&o, again + RESTIC_COMPLAINT_NS), "");
}

#define PACK "4e3e092f95c3a8215de4b983ed94043457476aa645564d072dce5a9da812db63"

static struct restic_output output_of(const char *text)
{
    struct restic_output o = { 0 };

    add_bytewise(&o, text);
    return o;
}

TEST(test_lost_and_changed_files_of_a_repository_are_told_apart)
{
    struct restic_output o = output_of("Pack ID does not match, want " PACK ", got f4\n"
                                       "pack " PACK " contains 2 errors: [blob 8a]\n"
                                       "Fatal: repository contains errors\n");

    assert_true(o.damage.is_found && !o.damage.is_index_wrong && o.damage.pack_count == 1);
    assert_string_equal(o.damage.packs[0], PACK);
    assert_true(output_of("pack " PACK ": does not exist\n").damage.is_index_wrong);
    assert_false(output_of("pack " PACK ": not referenced in any index\n").damage.is_index_wrong);
    o = output_of("could not load snapshot 8b93dad3: invalid data returned\n");
    assert_string_equal(o.damage.snapshot, "8b93dad3");
    o = output_of("Ignoring \"" PACK "\": failed to load snapshot\n");
    assert_string_equal(o.damage.snapshot, "4e3e092f");
}

TEST(test_each_file_that_a_restore_lacks_is_named_once)
{
    struct restic_output o = output_of("ignoring error for /data/ab: UtimesNano: no such file\n");

    assert_false(o.damage.lacks_data);
    add_bytewise(&o, "ignoring error for /data/a: ciphertext verification failed\n"
                     "ignoring error for /data/ab: lchown: no such file\n");
    assert_true(o.damage.lacks_data && !o.damage.has_tried_all && !o.damage.has_more_files);
    assert_string_equal(o.damage.files, "ab, a");
    for (int i = 0; i < 100; i++) {
        char line[100];

        (void)snprintf(line, sizeof(line), "ignoring error for /data/photo-%d: StreamPack\n", i);
        add_bytewise(&o, line);
    }
    add_bytewise(&o, "Fatal: There were 103 errors\n");
    assert_true(o.damage.has_more_files && o.damage.has_tried_all);
}

TEST(test_a_lock_that_cannot_be_deleted_is_no_refusal_of_the_keys)
{
    const struct restic_output o = output_of("error while unlocking: Access Denied."
                                             "Remove(<lock/4e>) returned error, retrying after 1s: "
                                             "client.RemoveObject: Access Denied.\n");

    assert_true(o.cannot_delete);
    assert_false(restic_output_is_hopeless(&o, RESTIC_PROBE_FAILING_NS));
}

TEST(test_a_full_sftp_server_is_recognised_without_restic_saying_so)
{
    struct restic_output o = { 0 };
    const char *words;

    restic_output_add(&o, slice_of_str("Save(<data/e888189258>) returned error, retrying after "
                                       "552ms: Write: sftp: \"Failure\" (SSH_FX_FAILURE)\n"));
    assert_int_equal(restic_output_end(&o, 1, &words), RESTIC_NO_SPACE);
}

TEST(test_a_lock_cannot_be_written_until_a_retry_succeeds)
{
    struct restic_output o = { 0 };

    restic_output_add(&o, slice_of_str("Save(<data/1>) returned error, retrying after 1s: EOF\n"));
    assert_false(o.cannot_lock);
    restic_output_add(&o, slice_of_str("Save(<lock/1>) returned error, retrying after 1s: EOF\n"));
    assert_true(o.cannot_lock);
    restic_output_add(&o, slice_of_str("Save(<lock/1>) operation successful after 1 retries\n"));
    assert_false(o.cannot_lock);
    restic_output_add(&o, slice_of_str("Save(<lock/1>) returned error, retrying after 1s: open "
                                       "/r/locks/1-tmp-2: read-only file system\n"));
    assert_true(o.cannot_lock);
    assert_int_equal(o.retry_cause, RESTIC_REFUSED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_full_sftp_server_is_recognised_without_restic_saying_so),
        cmocka_unit_test(test_a_lock_cannot_be_written_until_a_retry_succeeds),
        cmocka_unit_test(test_lost_and_changed_files_of_a_repository_are_told_apart),
        cmocka_unit_test(test_each_file_that_a_restore_lacks_is_named_once),
        cmocka_unit_test(test_a_lock_that_cannot_be_deleted_is_no_refusal_of_the_keys),
        cmocka_unit_test(test_a_failure_has_the_same_cause_in_each_version),
        cmocka_unit_test(test_many_retries_do_not_hide_the_last_error),
        cmocka_unit_test(test_a_first_look_ends_at_a_refusal_and_outlasts_a_short_fault),
        cmocka_unit_test(test_a_complaint_ends_when_restic_no_longer_repeats_it),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
