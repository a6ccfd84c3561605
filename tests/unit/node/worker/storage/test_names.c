/* Commands that give data another name, against a real runtime. */
#include <sched.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <unistd.h>

#include "base/sys/file.h"
#include "base/unconst.h"
#include "node/worker/storage/copier.h"
#include "node/worker/storage/staging.h"
#include "runtime/host/tree.h"
#include "runtime/runtime.h"
#include "runtime/volume/incomplete.h"
#include "runtime/volume/stranded.h"
#include "runtime/withdrawal.h"
#include "tests/support/loop.h"
#include "tests/support/skip.h"

static const struct id copy = { "c000000000000000000000000" };

static char dir[] = "/tmp/shoal-names.XXXXXX";
static uv_loop_t loop;
static struct runtime *runtime;
static int opened = 1; /* then the result */
static bool has_ended, lacks_copy, has_own_mounts;

static void on_ready(UNUSED void *owner, int err, UNUSED const char *message)
{
    opened = err;
}

static void on_event(UNUSED void *owner, UNUSED enum container_event_kind kind,
                     UNUSED const struct container_info *info)
{
}

static void on_frame(UNUSED void *ctx, const struct dispatch *frame)
{
    has_ended = frame->report->copies.items[0].has_ended ||
                !str_is_empty(frame->report->copies.items[0].obstacle);
    lacks_copy = frame->report->copies.items[0].lacks_copy;
}

static void note_closed(void *is_closed)
{
    *(bool *)is_closed = true;
}

/* As a daemon that has just started. */
static void obey(const struct copy_command_list *commands, const char *until_gone)
{
    const struct copier_config cfg = {
        .loop = &loop, .state_dir = dir, .runtime = runtime, .send = on_frame
    };
    bool is_closed = false;
    struct copier *c;

    has_ended = false;
    assert_int_equal(copier_open(&cfg, &c), 0);
    copier_command(c, commands);
    LOOP_UNTIL(&loop, 60, until_gone == NULL ? has_ended : access(until_gone, F_OK) < 0);
    copier_close(c, note_closed, &is_closed);
    LOOP_UNTIL(&loop, 60, is_closed);
}

static uint64_t rows_of(const char *volume)
{
    struct path rows = path_of("%s/runtime/volumes/%s/_data/rows", dir, volume);
    uint64_t count;

    assert_int_equal(file_read_number(rows.text, &count), 0);
    return count;
}

static void write_rows(const char *data_dir, const char *text)
{
    assert_int_equal(dir_make(data_dir, 0755), 0);
    assert_int_equal(file_write(path_of("%s/rows", data_dir).text, slice_of_str(text), 0644), 0);
}

TEST(test_a_complete_copy_that_was_never_installed_becomes_a_volume)
{
    struct path staged = path_of("%s/runtime/volumes/.copies/%s", dir, copy.text);
    char name[] = "db";
    struct copy_command command = { .copy_id = copy, .volume = name, .action = COPY_DIVERGE };
    struct errmsg f = { "" };

    if (opened < 0)
        SKIP("the runtime needs root, crun and conmon");
    write_rows(path_of("%s/runtime/volumes/db/_data", dir).text, "1\n");
    write_rows(path_of("%s/data", staged.text).text, "7\n");
    assert_int_equal(
        staging_sync(staged.text, &(struct volume_sync){ .copy_id = copy, .taken_at = 5 }, &f), 0);
    obey(&(struct copy_command_list){ &command, 1 }, NULL);
    obey(&(struct copy_command_list){ &command, 1 }, NULL);
    obey(&(struct copy_command_list){ 0 }, staged.text);
    assert_int_equal(rows_of("db.copied-c0000000"), 7);
    assert_int_equal(rows_of("db"), 1); /* the node's own data is not the move's */
}

static bool is_withdrawn(void)
{
    return runtime_volume_check_withdrawn(runtime, "sent", &(struct errmsg){ "" }) < 0;
}

static bool is_withdrawn_by(struct copier *c, enum copy_action action)
{
    struct copy_command command = { .copy_id = copy,
                                    .volume = (char[]){ "sent" },
                                    .action = action };

    copier_command(c, &(struct copy_command_list){ &command, 1 });
    return is_withdrawn();
}

TEST(test_a_volume_is_withdrawn_from_its_final_sync_until_it_is_set_aside)
{
    const struct copier_config cfg = {
        .loop = &loop, .state_dir = dir, .runtime = runtime, .send = on_frame
    };
    bool is_closed = false;
    struct copier *c;

    if (opened < 0)
        SKIP("the runtime needs root, crun and conmon");
    assert_int_equal(copier_open(&cfg, &c), 0);
    assert_false(is_withdrawn_by(c, COPY_KEEP));
    assert_true(is_withdrawn_by(c, COPY_SEND_LAST));
    assert_true(is_withdrawn_by(c, COPY_KEEP));
    copier_command(c, &(struct copy_command_list){ 0 }); /* the move has failed */
    assert_false(is_withdrawn());
    assert_true(is_withdrawn_by(c, COPY_RETIRE));
    LOOP_UNTIL(&loop, 60, !is_withdrawn());
    copier_close(c, note_closed, &is_closed);
    LOOP_UNTIL(&loop, 60, is_closed);
}

static void close_copier(struct copier *c)
{
    bool is_closed = false;

    copier_close(c, note_closed, &is_closed);
    LOOP_UNTIL(&loop, 60, is_closed);
}

TEST(test_a_withdrawal_outlasts_the_daemon_until_the_move_or_the_membership_ends)
{
    const struct copier_config cfg = {
        .loop = &loop, .state_dir = dir, .runtime = runtime, .send = on_frame
    };
    const struct path volumes = path_of("%s/runtime/volumes", dir);
    struct copier *c;

    if (opened < 0)
        SKIP("the runtime needs root, crun and conmon");
    assert_int_equal(dir_make(path_of("%s/sent", volumes.text).text, 0700), 0);
    for (int leaves = 0; leaves < 2; leaves++) {
        assert_int_equal(copier_open(&cfg, &c), 0);
        assert_true(is_withdrawn_by(c, COPY_SEND_LAST));
        close_copier(c);
        assert_true(is_withdrawn());
        assert_int_equal(copier_open(&cfg, &c), 0);
        assert_true(is_withdrawn_by(c, COPY_KEEP));
        if (leaves)
            stranded_set_all(volumes.text);
        else
            copier_command(c, &(struct copy_command_list){ 0 });
        assert_false(is_withdrawn());
        close_copier(c);
    }
    assert_int_equal(tree_remove(path_of("%s/.copies/%s", volumes.text, copy.text).text), 0);
}

static struct path dir_of(const struct id *id)
{
    return path_of("%s/runtime/volumes/.copies/%s", dir, id->text);
}

/* As a sender leaves it. */
static void complete(const struct id *id)
{
    write_rows(path_of("%s/data", dir_of(id).text).text, "7\n");
    assert_int_equal(staging_sync(dir_of(id).text,
                                  &(struct volume_sync){ .copy_id = *id, .taken_at = 5 },
                                  &(struct errmsg){ "" }),
                     0);
}

static void receive(const struct id *id, bool discards)
{
    struct copy_command command = {
        .copy_id = *id, .volume = (char[]){ "db" }, .action = COPY_RECEIVE, .discards = discards
    };

    obey(&(struct copy_command_list){ &command, 1 }, NULL);
}

/* Whether the copy is that volume, once no command names it. */
static bool becomes(const struct id *id, const char *volume)
{
    obey(&(struct copy_command_list){ 0 }, dir_of(id).text);
    return access(path_of("%s/runtime/volumes/%s", dir, volume).text, F_OK) == 0 &&
           rows_of(volume) == 7;
}

TEST(test_a_complete_copy_without_a_command_becomes_a_volume)
{
    const struct id named = { "n000000000000000000000000" }, old = { "o000000000000000000000000" };

    if (opened < 0)
        SKIP("the runtime needs root, crun and conmon");
    receive(&named, /*discards=*/false);
    complete(&named);
    assert_true(becomes(&named, "db.copied-n0000000"));
    complete(&old);
    assert_true(becomes(&old, "unnamed.copied-o0000000"));
}

TEST(test_a_copy_goes_if_it_is_discarded_or_incomplete_or_from_a_repository)
{
    const struct id id = { "d000000000000000000000000" };

    if (opened < 0)
        SKIP("the runtime needs root, crun and conmon");
    receive(&id, /*discards=*/false);
    complete(&id);
    receive(&id, /*discards=*/true);
    assert_false(becomes(&id, "db.copied-d0000000"));

    receive(&id, /*discards=*/false);
    write_rows(path_of("%s/data", dir_of(&id).text).text, "7\n");
    assert_false(becomes(&id, "db.copied-d0000000"));

    complete(&id);
    assert_int_equal(
        file_write(path_of("%s/labels", dir_of(&id).text).text, slice_of_str(""), 0600), 0);
    assert_false(becomes(&id, "unnamed.copied-d0000000"));
}

TEST(test_a_copy_that_cannot_become_a_volume_stays)
{
    const struct id id = { "s000000000000000000000000" };
    struct path taken = path_of("%s/runtime/volumes/unnamed.copied-s0000000/_data", dir);
    struct volume_sync meta = { 0 };

    if (opened < 0)
        SKIP("the runtime needs root, crun and conmon");
    complete(&id);
    write_rows(taken.text, "1\n");
    obey(&(struct copy_command_list){ 0 }, "/nonexistent"); /* closing waits for what has begun */
    assert_int_equal(staging_describe(dir_of(&id).text, &meta, &(struct errmsg){ "" }), 1);
    fields_deinit(&volume_sync_type, &meta);
    assert_int_equal(rows_of("unnamed.copied-s0000000"), 1);
}

TEST(test_a_command_of_an_earlier_epoch_neither_overwrites_nor_discards_a_copy)
{
    struct copy_command command = { .copy_id = { "e000000000000000000000000" },
                                    .volume = (char[]){ "db" },
                                    .epoch = 2 };
    const struct copy_command_list one = { &command, 1 };

    if (opened < 0)
        SKIP("the runtime needs root, crun and conmon");
    obey(&one, NULL);
    assert_true(lacks_copy);
    command.action = COPY_RECEIVE;
    obey(&one, NULL);
    assert_false(lacks_copy);
    complete(&command.copy_id);
    command.epoch = 1;
    obey(&one, NULL);
    assert_true(lacks_copy);
    command.discards = true;
    obey(&one, NULL);
    assert_true(becomes(&command.copy_id, "db.copied-e0000000"));
}

TEST(test_an_adoption_that_is_repeated_exchanges_the_data_once)
{
    struct copy_command command = { .copy_id = { "a000000000000000000000000" },
                                    .volume = (char[]){ "own" },
                                    .source = (char[]){ "found" },
                                    .action = COPY_INSTALL };

    if (opened < 0)
        SKIP("the runtime needs root, crun and conmon");
    write_rows(path_of("%s/runtime/volumes/own/_data", dir).text, "1\n");
    obey(&(struct copy_command_list){ &command, 1 }, NULL);
    assert_int_equal(rows_of("own"), 1); /* there was nothing to adopt */
    write_rows(path_of("%s/runtime/volumes/found/_data", dir).text, "7\n");
    obey(&(struct copy_command_list){ &command, 1 }, NULL);
    obey(&(struct copy_command_list){ &command, 1 }, NULL);
    assert_int_equal(rows_of("own"), 7);
    assert_int_equal(rows_of("own.diverged-a0000000"), 1);
}

static struct path mount_on(const char *volume)
{
    struct path data = path_of("%s/runtime/volumes/%s/_data", dir, volume);

    if (opened < 0 || !has_own_mounts)
        SKIP("the runtime needs root, crun and conmon");
    assert_int_equal(dir_make(data.text, 0755), 0);
    assert_int_equal(mount("disk", data.text, "tmpfs", 0, NULL), 0);
    return data;
}

TEST(test_a_mount_point_that_a_crash_left_half_filled_is_emptied_whatever_follows)
{
    static const enum copy_action next[] = { COPY_UNINSTALL, COPY_DIVERGE, COPY_KEEP };
    const struct path data = mount_on("db"), part = path_of("%s/rows", data.text);

    for (size_t i = 0; i < ARRAY_LEN(next); i++) {
        struct copy_command command = { .copy_id = copy,
                                        .volume = (char[]){ "db" },
                                        .action = next[i] };
        const struct id *id = &command.copy_id;

        command.copy_id.text[1] = (char)('1' + i);
        receive(id, /*discards=*/false);
        complete(id);
        write_rows(data.text, "");
        assert_int_equal(file_write(path_of("%s/whole", dir_of(id).text).text,
                                    slice_of_str(path_of("%s/copy-5", dir_of(id).text).text), 0600),
                         0);
        if (next[i] != COPY_KEEP) {
            obey(&(struct copy_command_list){ &command, 1 }, NULL);
            assert_int_equal(access(part.text, F_OK), -1);
        }
        assert_true(becomes(id, path_of("db.copied-%.8s", id->text).text));
        assert_int_equal(access(part.text, F_OK), -1);
    }
    assert_int_equal(umount(data.text), 0);
}

static void expect_label(void *is_done, int err, UNUSED const char *message,
                         const struct volume_info *v)
{
    assert_int_equal(err, 0);
    assert_string_equal(str_or_empty(str_map_get(v->labels, "team")), "shop");
    *(bool *)is_done = true;
}

TEST(test_an_adoption_takes_the_data_of_a_mount_point_and_its_labels)
{
    struct copy_command command = { .copy_id = { "m000000000000000000000000" },
                                    .volume = (char[]){ "new" },
                                    .source = (char[]){ "disk" },
                                    .action = COPY_INSTALL };
    struct str_map_item label = { (char[]){ "team" }, (char[]){ "shop" } };
    const struct path data = mount_on("disk");
    bool is_created = false, is_inspected = false;

    runtime_volume_create(runtime, "disk", &(struct str_map){ &label, 1 }, NULL, expect_label,
                          &is_created);
    LOOP_UNTIL(&loop, 60, is_created);
    write_rows(data.text, "7\n");
    obey(&(struct copy_command_list){ &command, 1 }, NULL);
    assert_int_equal(rows_of("new"), 7);
    assert_int_equal(access(path_of("%s/rows", data.text).text, F_OK), -1);
    runtime_volume_inspect(runtime, "new", expect_label, &is_inspected);
    LOOP_UNTIL(&loop, 60, is_inspected);
    assert_int_equal(umount(data.text), 0);
}

static void adopt(const char *id, const char *source, const char *volume)
{
    struct copy_command command = { .volume = unconst(volume),
                                    .source = unconst(source),
                                    .action = COPY_INSTALL };

    assert_int_equal(id_parse(slice_of_str(id), &command.copy_id), 0);
    obey(&(struct copy_command_list){ &command, 1 }, NULL);
}

TEST(test_a_mount_point_is_marked_as_incomplete_until_it_has_all_new_files)
{
    const struct path data = mount_on("small"),
                      from = path_of("%s/runtime/volumes/large/_data", dir);

    assert_int_equal(mount(NULL, data.text, NULL, MS_REMOUNT, "size=4k"), 0);
    write_rows(data.text, "1\n");
    write_rows(from.text, "7\n");
    write_rows(path_of("%s/more", from.text).text, "7\n");
    adopt("i000000000000000000000000", "large", "small");
    assert_true(incomplete_is_set(data.text));
    assert_false(
        incomplete_is_set(path_of("%s/runtime/volumes/small.diverged-i0000000/_data", dir).text));
    assert_int_equal(mount(NULL, data.text, NULL, MS_REMOUNT, "size=1m"), 0);
    adopt("i000000000000000000000000", "large", "small");
    assert_int_equal(rows_of("small"), 7);
    assert_false(incomplete_is_set(data.text));
    assert_int_equal(umount(data.text), 0);
}

static void undo(const char *id, const char *source, const char *volume, bool keeps_empty)
{
    struct copy_command command = { .volume = unconst(volume),
                                    .source = unconst(source),
                                    .action = COPY_UNINSTALL,
                                    .keeps_empty = keeps_empty };

    assert_int_equal(id_parse(slice_of_str(id), &command.copy_id), 0);
    obey(&(struct copy_command_list){ &command, 1 }, NULL);
}

static bool exists(const char *volume)
{
    return access(path_of("%s/runtime/volumes/%s/_data", dir, volume).text, F_OK) == 0;
}

TEST(test_an_adoption_is_undone_before_amid_and_after_its_work_and_can_be_repeated)
{
    static const char *const sizes[] = { NULL, "size=4k", "size=1m" };
    const struct path data = mount_on("mine"),
                      from = path_of("%s/runtime/volumes/theirs/_data", dir);
    const char *id = "u000000000000000000000000";

    write_rows(data.text, "1\n");
    write_rows(from.text, "7\n");
    write_rows(path_of("%s/more", from.text).text, "7\n");
    for (size_t i = 0; i < ARRAY_LEN(sizes); i++) {
        if (sizes[i] != NULL) {
            assert_int_equal(mount(NULL, data.text, NULL, MS_REMOUNT, sizes[i]), 0);
            adopt(id, "theirs", "mine");
            assert_int_equal(rows_of("mine.diverged-u0000000"), 1);
            assert_int_equal(incomplete_is_set(data.text), i == 1);
            assert_int_equal(mount(NULL, data.text, NULL, MS_REMOUNT, "size=1m"), 0);
        }
        for (int repeat = 0; repeat < 2; repeat++) {
            undo(id, "theirs", "mine", /*keeps_empty=*/true);
            assert_int_equal(rows_of("mine"), 1);
            assert_int_equal(rows_of("theirs"), 7);
            assert_int_equal(access(path_of("%s/more", data.text).text, F_OK), -1);
            assert_false(incomplete_is_set(data.text) || exists("mine.diverged-u0000000"));
        }
    }
    assert_int_equal(umount(data.text), 0);
}

TEST(test_an_undo_leaves_an_empty_volume_only_on_its_holder)
{
    if (opened < 0)
        SKIP("the runtime needs root, crun and conmon");
    write_rows(path_of("%s/runtime/volumes/lent/_data", dir).text, "7\n");
    for (int keeps_empty = 0; keeps_empty < 2; keeps_empty++) {
        adopt("v000000000000000000000000", "lent", "blank");
        assert_int_equal(rows_of("blank"), 7);
        undo("v000000000000000000000000", "lent", "blank", keeps_empty);
        assert_int_equal(rows_of("lent"), 7);
        assert_int_equal(exists("blank"), keeps_empty);
    }
}

TEST(test_incomplete_data_keeps_its_mark_when_it_is_set_aside_and_is_not_adopted)
{
    const struct path data = mount_on("part");

    write_rows(data.text, "1\n");
    incomplete_set(data.text);
    write_rows(path_of("%s/runtime/volumes/all/_data", dir).text, "7\n");
    adopt("j000000000000000000000000", "all", "part");
    adopt("k000000000000000000000000", "part.diverged-j0000000", "part");
    assert_int_equal(rows_of("part"), 7);
    assert_int_equal(rows_of("part.diverged-j0000000"), 1);
    assert_int_equal(umount(data.text), 0);
}

TEST(test_a_volume_without_its_record_is_deleted_only_if_its_removal_had_begun)
{
    if (opened < 0)
        SKIP("the runtime needs root, crun and conmon");
    assert_int_equal(rows_of("bare"), 3);
    assert_int_equal(access(path_of("%s/runtime/volumes/half", dir).text, F_OK), -1);
}

static int set_up(UNUSED void **state)
{
    struct path state_dir, run_dir, cgroup = path_of("/shoal-names-%d", (int)getpid());

    has_own_mounts =
        unshare(CLONE_NEWNS) == 0 && mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0;
    assert_non_null(mkdtemp(dir));
    state_dir = path_of("%s/runtime", dir);
    run_dir = path_of("%s/run", dir);
    write_rows(path_of("%s/volumes/bare/_data", state_dir.text).text, "3\n");
    write_rows(path_of("%s/volumes/half/_data", state_dir.text).text, "3\n");
    assert_int_equal(
        file_write(path_of("%s/volumes/half/removed", state_dir.text).text, slice_of_str(""), 0600),
        0);
    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(runtime_open(&(struct runtime_config){ .loop = &loop,
                                                            .state_dir = state_dir.text,
                                                            .run_dir = run_dir.text,
                                                            .cgroup_parent = cgroup.text,
                                                            .on_ready = on_ready,
                                                            .on_event = on_event },
                                  &runtime),
                     0);
    LOOP_UNTIL(&loop, 60, opened <= 0);
    return 0;
}

static int tear_down(UNUSED void **state)
{
    bool is_closed = false;

    runtime_close(runtime, note_closed, &is_closed);
    LOOP_UNTIL(&loop, 60, is_closed);
    loop_end(&loop);
    return tree_remove(dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_command_of_an_earlier_epoch_neither_overwrites_nor_discards_a_copy),
        cmocka_unit_test(test_an_adoption_that_is_repeated_exchanges_the_data_once),
        cmocka_unit_test(
            test_an_adoption_is_undone_before_amid_and_after_its_work_and_can_be_repeated),
        cmocka_unit_test(test_an_undo_leaves_an_empty_volume_only_on_its_holder),
        cmocka_unit_test(test_a_mount_point_is_marked_as_incomplete_until_it_has_all_new_files),
        cmocka_unit_test(
            test_incomplete_data_keeps_its_mark_when_it_is_set_aside_and_is_not_adopted),
        cmocka_unit_test(test_a_volume_without_its_record_is_deleted_only_if_its_removal_had_begun),
        cmocka_unit_test(test_a_complete_copy_that_was_never_installed_becomes_a_volume),
        cmocka_unit_test(test_a_volume_is_withdrawn_from_its_final_sync_until_it_is_set_aside),
        cmocka_unit_test(
            test_a_withdrawal_outlasts_the_daemon_until_the_move_or_the_membership_ends),
        cmocka_unit_test(test_a_complete_copy_without_a_command_becomes_a_volume),
        cmocka_unit_test(test_a_copy_goes_if_it_is_discarded_or_incomplete_or_from_a_repository),
        cmocka_unit_test(test_a_copy_that_cannot_become_a_volume_stays),
        cmocka_unit_test(
            test_a_mount_point_that_a_crash_left_half_filled_is_emptied_whatever_follows),
        cmocka_unit_test(test_an_adoption_takes_the_data_of_a_mount_point_and_its_labels),
    };

    return cmocka_run_group_tests(tests, set_up, tear_down);
}
