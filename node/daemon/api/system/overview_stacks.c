/* Lists the stacks and their deploys for the web page. */
#include "node/daemon/api/system/overview_stacks.h"

#include <string.h>

#include "base/fields/json_builder.h"
#include "base/sys/clock.h"
#include "node/daemon/api/json/list.h"
#include "node/manager/stacks/stacks.h"

struct changes {
    json_t *rows;
    json_int_t left_out;
};

/* Revisions mostly have their services in one order, so the search begins at `hint`. */
static const struct stack_service *find_service(const struct stack_content *c, const char *name,
                                                size_t hint)
{
    for (size_t i = 0; c != NULL && i < c->services.count; i++) {
        const struct stack_service *s = &c->services.items[(hint + i) % c->services.count];

        if (strcmp(s->name, name) == 0)
            return s;
    }
    return NULL;
}

static const char *image_of(const struct stack_service *s)
{
    if (s == NULL || s->spec == NULL || s->spec->task.container == NULL)
        return NULL;
    return s->spec->task.container->image;
}

static void add_change(struct changes *c, const char *name, const struct stack_service *from,
                       const struct stack_service *to)
{
    struct json_builder b = { 0 };

    if (json_array_size(c->rows) == OVERVIEW_CHANGES_MAX) {
        c->left_out++;
        return;
    }
    json_put_text(&b, "Name", name);
    json_put_text(&b, "Kind", from == NULL ? "added" : to == NULL ? "removed" : "changed");
    json_put_optional_text(&b, "PreviousImage", image_of(from));
    json_put_optional_text(&b, "Image", image_of(to));
    list_json_add(&c->rows, json_built(&b));
}

static void put_changes(struct json_builder *b, const struct stack_content *from,
                        const struct stack_content *to)
{
    struct changes c = { .rows = json_array() };

    for (size_t i = 0; i < to->services.count; i++) {
        const struct stack_service *s = &to->services.items[i];
        const struct stack_service *old = find_service(from, s->name, i);

        if (s->spec != NULL && (old == NULL || old->spec == NULL ||
                                !fields_equal(&service_spec_type, old->spec, s->spec)))
            add_change(&c, s->name, old, s);
    }
    for (size_t i = 0; from != NULL && i < from->services.count; i++)
        if (find_service(to, from->services.items[i].name, i) == NULL)
            add_change(&c, from->services.items[i].name, &from->services.items[i], NULL);
    json_put(b, "Changes", c.rows);
    json_put_int(b, "ChangesLeftOut", c.left_out);
}

/* A revision is compared with the last one before it that was done, if that is still known. */
static json_t *revision_rows(const struct store *store, const struct stack *st)
{
    const struct stack_content *done = NULL;
    json_t *rows = json_array();

    for (size_t i = 0; i < st->revisions.count; i++) {
        const struct stack_revision *r = &st->revisions.items[i];
        const struct stack_content *content = store_stack_content(store, &r->content);
        struct json_builder b = { 0 };

        json_put_int(&b, "Revision", (json_int_t)r->number);
        json_put_int(&b, "Created", r->made_at / (wall_ns)NS_PER_MS);
        json_put_optional_text(&b, "Author", str_or(r->author, NULL));
        json_put_text_or_null(&b, "Cause", enum_text(&stack_cause_names, (int)r->cause));
        json_put_int(&b, "RollbackTo", (json_int_t)r->source);
        json_put_text_or_null(&b, "State", enum_text(&outcome_state_names, (int)r->state));
        if (r->protection != STACK_PROTECTION_SETTLED)
            json_put_text_or_null(&b, "Protection",
                                  enum_text(&stack_protection_names, (int)r->protection));
        json_put_optional_text(&b, "Reason", str_or(r->reason, NULL));
        if (content != NULL && (done != NULL || r->number == 1))
            put_changes(&b, done, content);
        if (r->state == OUTCOME_DONE)
            done = content;
        list_json_add(&rows, json_built(&b));
    }
    return rows;
}

static json_t *stack_row(const struct store *store, const struct stack *stored)
{
    struct json_builder b = { 0 };
    struct stack st;
    int rc = stack_read(store, stored, clock_wall(), &st);

    json_put_text(&b, "ID", stored->id.text);
    json_put_text(&b, "Name", stored->name);
    json_put(&b, "Revisions", rc < 0 ? NULL : revision_rows(store, &st));
    fields_deinit(&stack_type, &st);
    return json_built(&b);
}

json_t *overview_stacks_json(const struct store *store)
{
    json_t *rows = json_array();
    struct store_iter it;

    STORE_EACH (&it, store, OBJECT_STACK, struct stack, st)
        list_json_add(&rows, stack_row(store, st));
    return rows;
}
