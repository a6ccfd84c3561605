#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "node/worker/storage/copier.h"
#include "node/worker/storage/copier_impl.h"
#include "node/worker/storage/transfer/rsync.h"
#include "runtime/host/tree.h"
#include "tests/support/unit.h"

static const struct id copy = { "c000000000000000000000000" };
static const struct id holder = { "h000000000000000000000000" };
static const struct id other = { "o000000000000000000000000" };

static void ignore_frame(UNUSED void *ctx, UNUSED const struct dispatch *frame)
{
}

static void note_closed(void *is_closed)
{
    *(bool *)is_closed = true;
}

static int ask(struct copier *c, const struct id *from, const struct id *copy_id)
{
    return copier_serve(&(struct peer_call){ .server = &(struct peer_server){ .copier = c },
                                             .from = from,
                                             .request = &(struct volume_files){ *copy_id, 0 } });
}

static void test_only_the_holder_is_admitted_and_only_with_a_command(UNUSED void **state)
{
    char dir[] = "/tmp/shoal-copier.XXXXXX", name[] = "data";
    struct copy_command command = { .copy_id = copy, .volume = name, .peer = holder };
    bool is_closed = false;
    struct copier *c;
    uv_loop_t loop;

    assert_non_null(mkdtemp(dir));
    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(
        copier_open(
            &(struct copier_config){ .loop = &loop, .state_dir = dir, .send = ignore_frame }, &c),
        0);
    assert_int_equal(ask(c, &holder, &copy), ERR_FORBIDDEN);
    copier_command(c, &(struct copy_command_list){ &command, 1 });
    assert_int_equal(ask(c, &holder, &copy), ERR_FORBIDDEN);
    command.action = COPY_RECEIVE;
    copier_command(c, &(struct copy_command_list){ &command, 1 });
    assert_int_equal(ask(c, &other, &copy), ERR_FORBIDDEN);
    assert_int_equal(ask(c, &holder, &other), ERR_FORBIDDEN);
    assert_int_equal(ask(c, &holder, &copy), ERR_IN_USE); /* it still prepares */
    copier_command(c, &(struct copy_command_list){ 0 });
    assert_int_equal(ask(c, &holder, &copy), ERR_FORBIDDEN);

    copier_close(c, note_closed, &is_closed);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_true(is_closed);
    assert_int_equal(uv_loop_close(&loop), 0);
    assert_int_equal(tree_remove(dir), 0);
}

/* Whether a copy on disk survives so many orders for others. */
static bool is_kept_beside(size_t count)
{
    static struct copy_command commands[COPY_COMMANDS_MAX];
    char dir[] = "/tmp/shoal-copier.XXXXXX", name[] = "data";
    bool is_closed = false, is_kept;
    struct copier *c;
    struct path data;
    uv_loop_t loop;

    assert_non_null(mkdtemp(dir));
    data = path_of("%s/runtime/volumes/.copies/%s", dir, copy.text);
    assert_int_equal(dir_make(data.text, 0700), 0);
    for (size_t i = 0; i < count; i++) {
        commands[i] = (struct copy_command){ .action = COPY_KEEP, .volume = name };
        (void)snprintf(commands[i].copy_id.text, sizeof(commands[i].copy_id.text), "%025zu", i);
    }
    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(
        copier_open(
            &(struct copier_config){ .loop = &loop, .state_dir = dir, .send = ignore_frame }, &c),
        0);
    copier_command(c, &(struct copy_command_list){ commands, count });
    copier_close(c, note_closed, &is_closed); /* it waits for a removal that has begun */
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(&loop), 0);
    is_kept = access(data.text, F_OK) == 0;
    assert_int_equal(tree_remove(dir), 0);
    return is_kept;
}

static void test_no_copy_is_removed_while_commands_may_be_missing(UNUSED void **state)
{
    assert_false(is_kept_beside(COPY_COMMANDS_MAX - 1));
    assert_true(is_kept_beside(COPY_COMMANDS_MAX));
}

static void count_reports(void *count, const struct dispatch *frame)
{
    assert_int_equal(frame->report->copies.count, 1);
    ++*(size_t *)count;
}

static void test_a_result_reports_only_its_own_copy(UNUSED void **state)
{
    char dir[] = "/tmp/shoal-copier.XXXXXX", name[] = "data";
    struct copy_command commands[8];
    bool is_closed = false;
    size_t reports = 0;
    struct copier *c;
    uv_loop_t loop;

    assert_non_null(mkdtemp(dir));
    for (size_t i = 0; i < ARRAY_LEN(commands); i++) { /* each finds that its copy is missing */
        commands[i] = (struct copy_command){ .action = COPY_KEEP, .volume = name, .epoch = 1 };
        (void)snprintf(commands[i].copy_id.text, sizeof(commands[i].copy_id.text), "%025zu", i);
    }
    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(copier_open(&(struct copier_config){ .loop = &loop,
                                                          .state_dir = dir,
                                                          .send = count_reports,
                                                          .ctx = &reports },
                                 &c),
                     0);
    copier_command(c, &(struct copy_command_list){ commands, ARRAY_LEN(commands) });
    assert_int_equal(uv_timer_stop(&c->timer), 0); /* a tick repeats all */
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(reports, ARRAY_LEN(commands));

    copier_close(c, note_closed, &is_closed);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(&loop), 0);
    assert_int_equal(tree_remove(dir), 0);
}

static void test_a_missing_rsync_is_named(UNUSED void **state)
{
    struct errmsg f = { "" };

    assert_int_equal(setenv("PATH", "/nonexistent", 1), 0);
    assert_int_equal(rsync_check(&f), -ENOENT);
    assert_non_null(strstr(f.text, "install the package rsync"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_the_holder_is_admitted_and_only_with_a_command),
        cmocka_unit_test(test_no_copy_is_removed_while_commands_may_be_missing),
        cmocka_unit_test(test_a_result_reports_only_its_own_copy),
        cmocka_unit_test(test_a_missing_rsync_is_named),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
