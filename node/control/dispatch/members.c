#include "node/control/dispatch/members.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/control/dispatch/rows.h"

struct member_row {
    struct list link;
    struct assigned row;
    uint64_t serial;
    uint64_t pass; /* that derived it last */
};

void member_rows_init(struct member_rows *m)
{
    *m = (struct member_rows){ .serial = 0 };
    omap_init(&m->by_key);
    list_init(&m->by_serial);
}

void member_rows_clear(struct member_rows *m)
{
    const struct id leader = m->leader;
    for (const struct omap_node *n = omap_first(&m->by_key); n != NULL; n = omap_next(n)) {
        struct member_row *r = omap_value(n);

        fields_deinit(&assigned_type, &r->row);
        free(r);
    }
    omap_deinit(&m->by_key);
    member_rows_init(m);
    m->leader = leader;
}

static struct member_row *add(struct member_rows *m, const char *key)
{
    struct member_row *r = calloc(1, sizeof(*r));

    if (r == NULL || omap_set(&m->by_key, slice_of_str(key), r) < 0) {
        free(r);
        return NULL;
    }
    list_push_back(&m->by_serial, &r->link);
    return r;
}

static void set(void *ctx, const struct assigned *row)
{
    struct member_rows *m = ctx;
    struct member_row *r = omap_get(&m->by_key, slice_of_str(row->key));
    struct assigned copy = { 0 };

    if (r != NULL && fields_equal(&assigned_type, &r->row, row)) {
        r->pass = m->pass;
        return;
    }
    if (fields_copy(&assigned_type, row, &copy) < 0 ||
        (r == NULL && (r = add(m, row->key)) == NULL)) {
        fields_deinit(&assigned_type, &copy);
        m->err = -ENOMEM;
        return;
    }
    fields_deinit(&assigned_type, &r->row);
    r->row = copy;
    r->pass = m->pass;
    r->serial = ++m->serial;
    list_remove(&r->link);
    list_push_back(&m->by_serial, &r->link);
}

/* Rows with that prefix that this pass did not derive are gone. */
static void withdraw(struct member_rows *m, const char *kind, const char *id)
{
    char prefix[DISPATCHER_KEY_MAX];

    (void)snprintf(prefix, sizeof(prefix), "%s%s", kind, id);
    for (const struct omap_node *n = omap_lower_bound(&m->by_key, slice_of_str(prefix));
         n != NULL && m->err == 0 && omap_has_prefix(n, slice_of_str(prefix)); n = omap_next(n)) {
        const struct member_row *r = omap_value(n);

        if (r->pass != m->pass)
            set(m, &(struct assigned){ .key = r->row.key, .gone = true });
    }
}

int member_rows_update(struct member_rows *m, const struct store *s, const struct omap *unreachable,
                       const struct omap *nodes)
{
    const struct derivation rows = {
        .store = s, .unreachable = unreachable, .leader = &m->leader, .ctx = m, .on_row = set
    };
    struct store_iter it;

    m->pass++;
    m->err = 0;
    if (nodes == NULL) {
        STORE_EACH (&it, s, OBJECT_NODE, struct node, n)
            dispatcher_member_rows(&rows, n);
        withdraw(m, "", "");
        return m->err;
    }
    for (const struct omap_node *e = omap_first(nodes); e != NULL; e = omap_next(e)) {
        struct id id = id_at(e);
        const struct node *n = store_node(s, &id);

        if (n != NULL)
            dispatcher_member_rows(&rows, n);
        withdraw(m, "peer/", id.text);
        withdraw(m, "port/", id.text);
    }
    return m->err;
}

static bool is_own_peer(const char *key, const struct id *node)
{
    return strncmp(key, "peer/", 5) == 0 && strcmp(key + 5, node->text) == 0;
}

void member_rows_since(const struct member_rows *m, uint64_t serial, const struct id *receiver,
                       void (*on_row)(void *ctx, const struct assigned *row), void *ctx)
{
    for (struct list *link = m->by_serial.prev; link != &m->by_serial; link = link->prev) {
        const struct member_row *r = CONTAINER_OF(link, struct member_row, link);

        if (r->serial <= serial)
            return;
        if (!(r->row.gone && serial == 0) && !is_own_peer(r->row.key, receiver))
            on_row(ctx, &r->row);
    }
}
