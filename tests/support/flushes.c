/* Judges the log of calls: see flushes.h. */
#include "tests/support/flushes.h"

#include <fnmatch.h>
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

static struct path log_name, scratch;

void flushes_watch(void)
{
    if (log_name.text[0] == '\0') {
        log_name = path_of("/proc/self/fd/%d", memfd_create("calls", MFD_CLOEXEC));
        call_log_open(log_name.text);
    }
    assert_int_equal(truncate(log_name.text, 0), 0);
}

struct path in_top(const char *name)
{
    return path_of("%.100s/top%s%s", scratch.text, name[0] == '\0' ? "" : "/", name);
}

int flushes_set_up(UNUSED void **state)
{
    scratch = path_of("/tmp/shoal-flushes.XXXXXX");
    assert_non_null(mkdtemp(scratch.text));
    assert_int_equal(dir_make(in_top("").text, 0700), 0);
    flushes_watch();
    return chdir(in_top("").text);
}

static int remove_entry(const char *path, UNUSED const struct stat *st, UNUSED int flag,
                        UNUSED struct FTW *ftw)
{
    return remove(path);
}

int flushes_tear_down(UNUSED void **state)
{
    return chdir("/") < 0 ? -1 : nftw(scratch.text, remove_entry, 16, FTW_DEPTH | FTW_PHYS);
}

static bool matches(const char *pattern, const char *line)
{
    return pattern != NULL && fnmatch(pattern, line, FNM_EXTMATCH) == 0;
}

void expect_flush(const char *change, const char *flush, const char *promise)
{
    FILE *log = fopen(log_name.text, "re");
    bool has_changed = change == NULL, is_dirty = has_changed, has_promised = false;
    char line[2 * sizeof(struct path)];

    assert_non_null(log);
    while (fgets(line, sizeof(line), log) != NULL) {
        line[strcspn(line, "\n")] = '\0';
        if (matches(promise, line) && is_dirty)
            fail_msg("not flushed: no '%s' before '%s'", flush, line);
        has_promised |= has_changed && matches(promise, line);
        if (matches(change, line))
            has_changed = is_dirty = true;
        else if (matches(flush, line))
            is_dirty = false;
    }
    assert_int_equal(fclose(log), 0);
    if (!has_changed || (promise != NULL && !has_promised))
        fail_msg("never happened: '%s'", has_changed ? promise : change);
    if (promise == NULL && is_dirty)
        fail_msg("not flushed: no '%s'", flush);
}

void expect_verbs(const char *verbs)
{
    FILE *log = fopen(log_name.text, "re");
    struct path all = { "" };
    char line[2 * sizeof(struct path)];

    assert_non_null(log);
    while (fgets(line, sizeof(line), log) != NULL)
        all = path_of("%.1000s %.*s", all.text, (int)strcspn(line, " "), line);
    assert_int_equal(fclose(log), 0);
    if (strcmp(all.text + 1, verbs) != 0)
        fail_msg("not flushed in the order '%s':%s", verbs, all.text);
}

void expect_saved(const char *dir, const char *name)
{
    const struct path renamed = path_of("rename * */%s/%s", dir, name);
    const struct path flushed = path_of("flush */%s/%s.new", dir, name);

    expect_flush(NULL, flushed.text, renamed.text); /* an empty file is never written */
    expect_flush(renamed.text, path_of("flush */%s", dir).text, NULL);
}
