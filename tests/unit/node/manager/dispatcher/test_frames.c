/* Frames are written piece by piece, and must still be what the field table of `struct dispatch` says. */
#include <stdio.h>
#include <string.h>

#include "node/manager/dispatcher/frames.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_dispatch.h"

static const struct id node = { "0123456789abcdefghijklmno" };

/* Two of three rows are encoded beforehand, as shared rows are, and one of those is in a chunk. */
static void write_frames(const struct assign *all, struct dispatcher_output *out)
{
    struct buf open, row;
    struct frames f = { .node = &node, .out = out, .head = *all, .open = &open, .room = SIZE_MAX };

    f.head.rows = (struct assigned_list){ 0 };
    *out = (struct dispatcher_output){ 0 };
    buf_init(&open, FRAME_LEN_MAX);
    buf_init(&row, FRAME_LEN_MAX);
    for (size_t i = 0; i < all->rows.count; i++) {
        buf_clear(&row);
        assert_int_equal(frames_encode_row(&all->rows.items[i], &row, &out->refusal), 0);
        if (i % 3 == 0) {
            struct chunk *shared = chunk_new(row.len);

            memcpy(shared->bytes, row.ptr, row.len);
            frames_add_chunk(&f, shared, 1);
            chunk_release(shared);
        } else if (i % 3 == 1) {
            frames_add_encoded(&f, buf_slice(&row));
        } else {
            assert_true(frames_add(&f, &all->rows.items[i]));
        }
    }
    assert_int_equal(frames_end(&f), 0);
    buf_deinit(&row);
    buf_deinit(&open);
}

static void assert_frame_is(const struct dispatcher_message *m, struct assign expected)
{
    struct assign read = decoded(m);

    assert_true(fields_equal(&assign_type, &read, &expected));
    fields_deinit(&assign_type, &read);
}

static struct assigned_list some_rows(size_t count)
{
    static struct assigned rows[ASSIGNED_MAX + 1];
    static char keys[ASSIGNED_MAX + 1][32];

    for (size_t i = 0; i < count; i++) {
        (void)snprintf(keys[i], sizeof(keys[i]), "task/%zu", i);
        rows[i] = (struct assigned){ .key = keys[i], .gone = true };
    }
    return (struct assigned_list){ rows, count };
}

TEST(test_a_frame_decodes_to_its_head_and_rows)
{
    static const size_t counts[] = { 0, 1, 15, 16, 255, 256, 257, ASSIGNED_MAX };
    uint64_t sum = UINT64_MAX;
    const struct assign heads[] = {
        { .version = 0 },
        { .base = 7, .version = 300, .more = true, .confirm = true, .session = 9, .sum = &sum },
    };

    for (size_t i = 0; i < ARRAY_LEN(counts); i++)
        for (size_t k = 0; k < ARRAY_LEN(heads); k++) {
            struct assign all = heads[k];
            struct dispatcher_output out;

            all.rows = some_rows(counts[i]);
            write_frames(&all, &out);
            all.part = 1;
            assert_int_equal(out.count, 1);
            assert_frame_is(&out.items[0], all);
            dispatcher_output_deinit(&out);
        }
}

TEST(test_rows_beyond_the_limit_go_to_the_next_frame)
{
    const struct assign all = { .version = 5, .session = 9, .rows = some_rows(ASSIGNED_MAX + 1) };
    struct assign first = all, second = all;
    struct dispatcher_output out;

    write_frames(&all, &out);
    first.rows.count = ASSIGNED_MAX;
    first.more = true;
    first.part = 1;
    second.rows = (struct assigned_list){ all.rows.items + ASSIGNED_MAX, 1 };
    second.part = 2;
    assert_int_equal(out.count, 2);
    assert_frame_is(&out.items[0], first);
    assert_frame_is(&out.items[1], second);
    dispatcher_output_deinit(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_frame_decodes_to_its_head_and_rows),
        cmocka_unit_test(test_rows_beyond_the_limit_go_to_the_next_frame),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
