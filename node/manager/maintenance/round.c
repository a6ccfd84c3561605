/* Finds and changes the node steps of an upgrade or a reboot, and halts it with a reason. */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/utf8.h"
#include "node/manager/maintenance/impl.h"

#define NAMES_TAIL 32 /* room for " and 4096 more" */

void names_add(struct names *n, const char *name)
{
    size_t len = strlen(n->text);

    n->count++;
    if (len + strlen(name) + NAMES_TAIL < sizeof(n->text))
        (void)snprintf(n->text + len, sizeof(n->text) - len, "%s%s", n->shown++ > 0 ? ", " : "",
                       name);
}

const char *names_text(struct names *n)
{
    size_t len = strlen(n->text);

    if (n->shown < n->count)
        (void)snprintf(n->text + len, sizeof(n->text) - len, " and %zu more", n->count - n->shown);
    return n->text;
}

struct node_step *node_step_find(struct maintenance *m, const struct id *node)
{
    for (size_t i = 0; i < m->steps.count; i++)
        if (id_equal(&m->steps.items[i].node_id, node))
            return &m->steps.items[i];
    return NULL;
}

struct node_step *node_step_add(struct maintenance *m, const struct node *n)
{
    struct node_step *v = LIST_ADD(&m->steps);

    if (v == NULL || str_set(&v->name, node_name(n)) < 0)
        return NULL;
    v->node_id = n->id;
    return v;
}

static void set_message(struct round *r, char **member, const char *text)
{
    char whole[MAINTENANCE_TEXT_MAX];

    (void)snprintf(whole, sizeof(whole), "%s", text);
    utf8_repair(whole);
    if (str_set(member, whole) < 0)
        r->err = -ENOMEM;
}

bool round_is_halted(const struct round *r)
{
    return !str_is_empty(r->next.message);
}

void round_halt(struct round *r, const char *format, ...)
{
    char text[MAINTENANCE_TEXT_MAX];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    if (!round_is_halted(r))
        set_message(r, &r->next.message, text);
}

void node_step_enter(struct round *r, struct node_step *v, enum node_step_phase phase,
                     const char *message)
{
    v->phase = phase;
    set_message(r, &v->message, message);
    if (!node_step_is_active(v))
        v->displaced.count = 0; /* its items own no memory */
    if (phase == NODE_STEP_FAILED)
        round_halt(r, "%s: %s", v->name, message);
}

const struct node *round_unreachable_manager(const struct round *r)
{
    struct store_iter it;

    STORE_EACH (&it, r->store, OBJECT_NODE, struct node, n)
        if (node_manages(n) &&
            (n->description.stopped || !r->host->is_reachable(r->host->ctx, &n->id)))
            return n;
    return NULL;
}
