/* chaos/sim/cluster/assignment.c - The agent's saved assignment.
 *
 * It is saved after every change and read only at a start. So a daemon appends each row that changes
 * to a journal, and the file is a position in one. It changes in one step, as a renamed file does.
 * An entry is the key with its NUL, a size_t, and that many bytes of the row; none: it is gone. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "chaos/sim/cluster/sim.h"
#include "node/manager/dispatcher/dispatcher.h"
#include "node/shared/object/assignment.h"
#include "node/worker/agent/agent_driver_impl.h"
#include "node/worker/agent/assignment_rekey.h"

/* --- The journal */

struct observer {
    rows_on_change on_change;
    void *ctx;
};

static int on_row(void *ctx, const struct assigned *before, const struct assigned *row)
{
    const struct observer *agent = ctx;
    struct buf *journal = &running_daemon()->journal;
    const char *key = row != NULL ? row->key : before->key;
    size_t len = 0, start;
    int rc = agent->on_change(agent->ctx, before, row);

    if (rc < 0)
        return rc;
    CHECK(buf_append(journal, key, strlen(key) + 1) == 0);
    CHECK(buf_append(journal, &len, sizeof(len)) == 0);
    start = journal->len;
    if (row != NULL && row->secret == NULL)
        CHECK(fields_encode(&assigned_type, row, journal, NULL) == 0);
    len = journal->len - start;
    memcpy(journal->ptr + start - sizeof(len), &len, sizeof(len));
    return 0;
}

int __real_rows_assign(struct rows *r, const struct assign *a, rows_on_change on_change, void *ctx);
int __wrap_rows_assign(struct rows *r, const struct assign *a, rows_on_change on_change, void *ctx);

int __wrap_rows_assign(struct rows *r, const struct assign *a, rows_on_change on_change, void *ctx)
{
    int rc = __real_rows_assign(r, a, on_row, &(struct observer){ on_change, ctx });

    running_daemon()->has_whole_rows = rc == 0 && !r->staging && r->last_part == 0;
    return rc;
}

static struct slice row_of(const char *entry)
{
    const char *at = entry + strlen(entry) + 1;
    size_t len;

    memcpy(&len, at, sizeof(len));
    return slice_of(at + sizeof(len), len);
}

/* Key -> its last entry. */
static void replay(const struct saved_rows *file, struct omap *out)
{
    for (size_t at = 0; at < file->len;) {
        char *entry = (char *)file->journal->ptr + at;
        struct slice row = row_of(entry);

        if (row.len == 0)
            (void)omap_remove(out, slice_of_str(entry));
        else
            CHECK(omap_set(out, slice_of_str(entry), entry) == 0);
        at = (size_t)(row.ptr + row.len - file->journal->ptr);
    }
}

/* --- At the end: nodes hold what a leader would send them that has never met them */

static int accept_row(UNUSED void *ctx, UNUSED const struct assigned *before,
                      UNUSED const struct assigned *row)
{
    return 0;
}

static void request_all(struct dispatcher *d, const struct store *s, const struct id *node,
                        struct rows *out)
{
    CHECK(dispatcher_hello(d, node, &(struct hello){ 0 }) == 0);
    while (dispatcher_is_due(d)) {
        struct dispatcher_output frames;

        CHECK(dispatcher_pass(d, s, &frames) == 0);
        for (size_t i = 0; i < frames.count; i++) {
            const struct rope *encoded = &frames.items[i].frame;
            uint8_t *bytes = malloc(encoded->len);
            struct dispatch frame;

            CHECK(bytes != NULL);
            rope_read(encoded, 0, bytes, encoded->len);
            CHECK(fields_decode(&dispatch_type, slice_of(bytes, encoded->len), &frame, NULL) == 0);
            free(bytes);
            CHECK(__real_rows_assign(out, frame.assign, accept_row, NULL) == 0);
            fields_deinit(&dispatch_type, &frame);
        }
        dispatcher_output_deinit(&frames);
    }
    dispatcher_gone(d, node);
}

static const char *rows_are_off(const struct computer *c, const struct rows *wanted)
{
    static char why[128];
    const struct agent *a = c->daemon->member->agent->agent;

    for (const struct omap_node *n = omap_first(&wanted->by_key); n != NULL; n = omap_next(n)) {
        const struct assigned *row = omap_value(n), *held = agent_row(a, row->key);

        if (held == NULL || !fields_equal(&assigned_type, row, held)) {
            (void)snprintf(why, sizeof(why), "%u lacks the present row %s", c->index, row->key);
            return why;
        }
    }
    if (agent_row_count(a) == wanted->by_key.count)
        return NULL;
    (void)snprintf(why, sizeof(why), "%u keeps a row that is gone", c->index);
    return why;
}

/* Checking a computer derives its whole assignment, which is slow. So the search begins with the
 * computer that was behind last time. */
const char *assignments_unsettled(struct world *w, const struct daemon *leader)
{
    unsigned first = w->last_compared;
    const char *off = NULL;
    struct dispatcher *d;

    CHECK(dispatcher_new(&d) == 0);
    for (unsigned i = 0; i < w->computer_count && off == NULL; i++) {
        const struct computer *c = &w->computers[(first + i) % w->computer_count];
        struct rows wanted;

        w->last_compared = c->index;
        if (c->is_outside)
            continue;
        rows_init(&wanted);
        request_all(d, manager_store(manager_of(leader)), &c->cert.node, &wanted);
        off = c->daemon->member == NULL || c->daemon->member->agent == NULL
                  ? "a node has no agent"
                  : rows_are_off(c, &wanted);
        rows_deinit(&wanted);
    }
    dispatcher_free(d);
    return off;
}

/* --- What the agent calls */

int assignment_load(const struct agent_driver *d, struct assign *out)
{
    const struct saved_rows *file = &computer_of_loop(d->cfg.loop)->assignment;
    struct omap entries;

    if (file->journal == NULL)
        return -ENOENT;
    omap_init(&entries);
    replay(file, &entries);
    *out = (struct assign){ .version = file->version };
    for (const struct omap_node *n = omap_first(&entries); n != NULL; n = omap_next(n)) {
        struct assigned *row = LIST_ADD(&out->rows);

        CHECK(row != NULL && fields_decode(&assigned_type, row_of(omap_value(n)), row, NULL) == 0);
    }
    omap_deinit(&entries);
    return 0;
}

int assignment_encrypt(const struct agent_driver *d, uint8_t **out, size_t *out_len)
{
    const struct buf *journal = &running_daemon()->journal;
    struct saved_rows *file = malloc(sizeof(*file));

    CHECK(file != NULL);
    *file = (struct saved_rows){ journal, journal->len, agent_version(d->agent) };
    *out = (uint8_t *)file;
    *out_len = sizeof(*file);
    return 0;
}

int assignment_write(UNUSED const char *state_dir, const uint8_t *bytes, size_t len)
{
    const struct daemon *d = running_daemon();

    if (d->loop.dead)
        return 0;
    if (disk_fails(d->computer))
        return -EIO;
    memcpy(&d->computer->assignment, bytes, len);
    return 0;
}

/* No simulated node is locked. */
int assignment_rekey(UNUSED const char *from_dir, UNUSED const uint8_t *from_key,
                     UNUSED const char *to_dir, UNUSED const uint8_t *to_key)
{
    UNREACHABLE("only an unlock changes the data key");
}
