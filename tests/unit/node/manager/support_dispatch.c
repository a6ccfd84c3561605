#include "tests/unit/node/manager/support_dispatch.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/err.h"
#include "tests/support/unit.h"

struct assign decoded(const struct dispatcher_message *m)
{
    struct dispatch frame;
    struct errmsg why;
    struct assign a;
    uint8_t *bytes = malloc(m->frame.len);

    assert_non_null(bytes);
    rope_read(&m->frame, 0, bytes, m->frame.len);
    if (fields_decode(&dispatch_type, slice_of(bytes, m->frame.len), &frame, &why) < 0)
        fail_msg("a frame does not decode: %s", why.text);
    free(bytes);
    assert_int_equal(frame.kind, DISPATCH_ASSIGN);
    a = *frame.assign;
    *frame.assign = (struct assign){ 0 };
    fields_deinit(&dispatch_type, &frame);
    assert_int_equal(m->confirm, a.confirm);
    assert_int_equal(m->version, a.more ? 0 : a.version);
    return a;
}

void holder_init(struct holder *h, const struct id *node)
{
    *h = (struct holder){ .node = *node };
    rows_init(&h->rows);
}

void holder_deinit(struct holder *h)
{
    rows_deinit(&h->rows);
}

void holder_hello(struct holder *h, struct dispatcher *d)
{
    static uint64_t sessions;
    struct holding holding = { 0 };
    struct hello hello = { .holding = &holding };

    rows_hold(&h->rows, &h->node, ++sessions, &holding);
    assert_int_equal(dispatcher_hello(d, &h->node, &hello), 0);
    fields_deinit(&holding_type, &holding);
}

static int accept_row(UNUSED void *ctx, UNUSED const struct assigned *before,
                      UNUSED const struct assigned *row)
{
    return 0;
}

void holder_take(struct holder *h, struct dispatcher *d, const struct dispatcher_message *m)
{
    struct assign a = decoded(m);
    int rc = rows_assign(&h->rows, &a, accept_row, NULL);

    assert_true(rc == 0 || rc == ERR_STALE || rc == -ECANCELED);
    h->received += a.rows.count;
    h->completes += rc == 0 && a.base == 0 && !a.more;
    if (rc == ERR_STALE)
        holder_hello(h, d);
    fields_deinit(&assign_type, &a);
}

void holders_serve(struct holder *all, size_t count, struct dispatcher *d, const struct store *s)
{
    for (int turn = 0; dispatcher_is_due(d) || dispatcher_awaits_queues(d); turn++) {
        struct dispatcher_output out;

        assert_true(turn < 10000);
        assert_int_equal(dispatcher_pass(d, s, &out), 0);
        assert_string_equal(out.refusal.text, "");
        for (size_t i = 0; i < out.count; i++)
            for (size_t k = 0; k < count; k++)
                if (id_equal(&out.items[i].node, &all[k].node))
                    holder_take(&all[k], d, &out.items[i]);
        dispatcher_output_deinit(&out);
    }
}

static const char *first_not_in(const struct rows *a, const struct rows *b)
{
    for (const struct omap_node *n = omap_first(&a->by_key); n != NULL; n = omap_next(n)) {
        const struct assigned *row = omap_value(n), *other = rows_get(b, row->key);

        if (other == NULL || !fields_equal(&assigned_type, row, other))
            return row->key;
    }
    return NULL;
}

const char *holder_differs(const struct holder *h, struct dispatcher *fresh, const struct store *s)
{
    static char text[96];
    struct holder twin;
    const char *key;

    holder_init(&twin, &h->node);
    holder_hello(&twin, fresh);
    holders_serve(&twin, 1, fresh, s);
    dispatcher_gone(fresh, &h->node);
    key = first_not_in(&h->rows, &twin.rows);
    if (key == NULL)
        key = first_not_in(&twin.rows, &h->rows);
    (void)snprintf(text, sizeof(text), "%s", str_or_empty(key));
    holder_deinit(&twin);
    return text[0] == '\0' ? NULL : text;
}
