/* The three versions of a file decide what becomes of it, and names only add doubt. */
#include <stdio.h>
#include <string.h>

#include "base/prng.h"
#include "runtime/spec/sent_compare.h"
#include "tests/support/unit.h"

/* A version is one character; '-' means that there is no file. */
static void add(struct sent_entries *list, const char *path, const char versions[3], bool is_binary)
{
    struct sent_entry *e = sent_entries_add(list, path);

    assert_non_null(e);
    e->sent.text[0] = versions[0] == '-' ? '\0' : versions[0];
    e->project.text[0] = versions[1] == '-' ? '\0' : versions[1];
    e->volume.text[0] = versions[2] == '-' ? '\0' : versions[2];
    e->is_binary = is_binary;
}

TEST(test_a_change_is_in_doubt_by_its_name_and_its_neighbours)
{
    /* Each file is "PATH SENT,PROJECT,VOLUME", with "b" if it is binary. The verdict is the first one's. */
    static const struct {
        enum sent_caution caution;
        const char *files[2];
        enum sent_verdict verdict;
    } rows[] = {
        { SENT_TRUSTED, { "/db 121b" }, SENT_WRITE },
        { SENT_TRUSTED, { "/db 121b", "/db-wal --1" }, SENT_CONFLICT },
        { SENT_TRUSTED, { "/db 121b", "/db-wal 111" }, SENT_WRITE },
        { SENT_PLAIN, { "/db 121b" }, SENT_DOUBT },
        { SENT_PLAIN, { "/db-wal -1-" }, SENT_DOUBT },
        { SENT_PLAIN, { "/logo.png 121b" }, SENT_WRITE },
        { SENT_PLAIN, { "/zone.db 121" }, SENT_WRITE },
        { SENT_PLAIN, { "/a.json 121", "/.a.json.swp -1-b" }, SENT_WRITE },
        { SENT_PLAIN, { "/a.json 121", "/x/db 121b" }, SENT_DOUBT },
        { SENT_PLAIN, { "/a.json 121", "/db 112b" }, SENT_WRITE },
        { SENT_NEAR_DATA, { "/a.yaml 121", "/db 121b" }, SENT_WRITE },
        { SENT_NEAR_DATA, { "/a.yaml 1-1", "/db 121b" }, SENT_DELETE },
        { SENT_NEAR_DATA, { "/a.yaml -1-", "/db 121b" }, SENT_DOUBT },
        { SENT_NEAR_DATA, { "/x/a.yaml -1-", "/db 121b" }, SENT_WRITE },
        { SENT_NEAR_DATA, { "/a.json 121", "/b.json 123" }, SENT_DOUBT },
        { SENT_NEAR_DATA, { "/a.pdf 1-1b" }, SENT_DOUBT },
        { SENT_NEAR_DATA, { "/segment -1-", "/head 112" }, SENT_DOUBT },
        { SENT_IN_DATA, { "/b.json -1-", "/a.json 111" }, SENT_WRITE },
        { SENT_IN_DATA, { "/b.json -1-" }, SENT_DOUBT },
        { SENT_IN_DATA, { "/a.json 1-1" }, SENT_DOUBT },
        { SENT_IN_DATA, { "/a.json 121", "/b.json 112" }, SENT_DOUBT },
        { SENT_IN_DATA, { "/postgresql.auto.conf 121", "/base/1 121b" }, SENT_DOUBT },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct sent_entries list = { 0 };
        char path[64], versions[8];

        for (size_t k = rows[i].files[1] == NULL ? 1 : 2; k-- > 0;) {
            assert_int_equal(sscanf(rows[i].files[k], "%63s %7s", path, versions), 2);
            add(&list, path, versions, versions[3] == 'b');
        }
        assert_int_equal(sent_compare(&list, rows[i].caution), 0);
        if (sent_entries_find(&list, path)->verdict != rows[i].verdict)
            fail_msg("row %zu, %s", i, rows[i].files[0]);
        sent_entries_clear(&list);
    }
}

static const struct {
    const char *path;
    bool is_binary, is_database, is_setting;
} files[] = {
    { "/a.yaml", .is_setting = true },     { "/d/b.conf", .is_setting = true },
    { "/c.json", false, false, false },    { "/d/e.json", false, false, false },
    { "/d/VERSION", false, false, false }, { "/logo.png", true, false, false },
    { "/db", true, true, false },          { "/db-wal", false, true, false },
    { "/d/000001", true, true, false },
};

static bool is_carried_out(const struct sent_entry *e)
{
    return e->verdict == SENT_WRITE || e->verdict == SENT_DELETE;
}

static void check_file(const struct sent_entry *e, size_t i, enum sent_caution caution,
                       bool has_run, bool has_journal)
{
    const char sent = e->sent.text[0], project = e->project.text[0], volume = e->volume.text[0];
    const bool is_wanted = project != sent && project != volume;

    /* No change is dropped in silence, and nothing else is named. */
    assert_int_equal(e->verdict != SENT_LEAVE, is_wanted);
    /* The application's work is never undone. */
    assert_int_equal(e->verdict == SENT_CONFLICT, is_wanted && (volume != sent || has_journal));
    if (is_carried_out(e))
        assert_int_equal(e->verdict == SENT_DELETE, project == '\0');
    /* Nothing of a database that has run in the project arrives. */
    if (caution != SENT_TRUSTED && has_run && !files[i].is_setting)
        assert_false(is_carried_out(e));
    if (caution == SENT_TRUSTED ||
        (files[i].is_setting && (sent != '\0' || (!has_run && caution == SENT_PLAIN))))
        assert_int_not_equal(e->verdict, SENT_DOUBT);
}

TEST(test_random_versions_keep_the_rules)
{
    for (uint64_t seed = 0; seed < 5000; seed++) {
        char versions[ARRAY_LEN(files)][3];
        bool was_doubted[ARRAY_LEN(files)] = { false }, has_run = false;
        struct prng p;

        prng_init(&p, seed);
        for (size_t i = 0; i < ARRAY_LEN(files); i++) {
            char *v = versions[i];

            v[0] = "-1"[prng_below(&p, 2)];
            for (size_t k = 1; k < 3; k++)
                v[k] = prng_chance(&p, 0.7) ? v[0] : "-123"[prng_below(&p, 4)];
            has_run |= files[i].is_database && v[1] != v[0] && v[1] != v[2];
        }
        for (enum sent_caution caution = SENT_TRUSTED; caution <= SENT_IN_DATA; caution++) {
            const size_t first = prng_below(&p, ARRAY_LEN(files));
            struct sent_entries list = { 0 };

            for (size_t k = 0; k < ARRAY_LEN(files); k++) {
                const size_t i = (first + k) % ARRAY_LEN(files);

                add(&list, files[i].path, versions[i], files[i].is_binary);
            }
            assert_int_equal(sent_compare(&list, caution), 0);
            for (size_t i = 0; i < ARRAY_LEN(files); i++) {
                const struct sent_entry *e = sent_entries_find(&list, files[i].path);

                check_file(e, i, caution, has_run,
                           strcmp(e->path, "/db") == 0 && versions[i + 1][2] != '-' &&
                               versions[i + 1][2] != versions[i + 1][0]);
                /* More caution never lets more pass. */
                assert_true(e->verdict == SENT_DOUBT || !was_doubted[i]);
                was_doubted[i] = e->verdict == SENT_DOUBT;
            }
            sent_entries_clear(&list);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_change_is_in_doubt_by_its_name_and_its_neighbours),
        cmocka_unit_test(test_random_versions_keep_the_rules),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
