/* The installer has the programs and packages of the table. */
#include "node/shared/object/programs.h"

#include <source_dir.h>
#include <stdio.h>
#include <string.h>

#include "base/buf.h"
#include "tests/support/unit.h"

static void put_names(const struct outside_program *p, struct buf *line)
{
    for (const char *const *name = p->names; *name != NULL; name++)
        buf_putf(line, "%s%c", *name, name[1] == NULL ? ' ' : ',');
}

static void put_apt(const struct outside_program *p, struct buf *line)
{
    buf_putf(line, "%s, ", p->apt);
}

static void put_dnf(const struct outside_program *p, struct buf *line)
{
    buf_putf(line, "%s ", p->dnf);
}

TEST(test_the_installer_agrees_with_the_table)
{
    static const struct {
        const char *variable;
        enum program_use first, last;
        void (*put)(const struct outside_program *p, struct buf *line);
    } rows[] = {
        { "PROGRAMS_REQUIRED", PROGRAM_FOR_CONTAINERS, PROGRAM_FOR_CONTAINERS, put_names },
        { "PROGRAMS_OPTIONAL", PROGRAM_FOR_INIT, PROGRAM_FOR_SFTP, put_names },
        { "APT_DEPENDS", PROGRAM_FOR_CONTAINERS, PROGRAM_FOR_INIT, put_apt },
        { "APT_RECOMMENDS", PROGRAM_FOR_VOLUMES, PROGRAM_FOR_SFTP, put_apt },
        { "DNF_PACKAGES", PROGRAM_FOR_CONTAINERS, PROGRAM_FOR_SFTP, put_dnf },
    };
    FILE *file = fopen(SOURCE_DIR "/packaging/shoal-install", "re");
    char script[8192] = "";

    assert_non_null(file);
    assert_true(fread(script, 1, sizeof(script) - 1, file) > 0);
    assert_int_equal(fclose(file), 0);
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct buf line;

        buf_init(&line, sizeof(script));
        buf_putf(&line, "\n%s=\"", rows[i].variable);
        for (size_t k = 0; k < outside_program_count; k++)
            if (outside_programs[k].use >= rows[i].first && outside_programs[k].use <= rows[i].last)
                rows[i].put(&outside_programs[k], &line);
        line.ptr[line.len - 1] = '\0';
        if (strstr(script, (const char *)line.ptr) == NULL)
            fail_msg("packaging/shoal-install needs a line that begins with%s",
                     (const char *)line.ptr);
        buf_deinit(&line);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_installer_agrees_with_the_table),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
