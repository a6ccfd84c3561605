#include "tests/unit/node/manager/support_policy.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "tests/support/unit.h"

static struct service_spec merge(const struct service_spec *base, const char *members)
{
    struct service_spec spec;
    json_t *all, *more;
    char text[1024];

    (void)snprintf(text, sizeof(text), "{%s}", members);
    for (char *c = text; (c = strchr(c, '\'')) != NULL;)
        *c = '"';
    more = json_loads(text, 0, NULL);
    assert_int_equal(fields_to_json(&service_spec_type, base, FIELDS_JSON_PLAIN, &all), 0);
    assert_int_equal(json_object_update_recursive(all, more), 0);
    assert_int_equal(
        fields_from_json(&service_spec_type, all, FIELDS_JSON_PLAIN, &spec, &world_error), 0);
    json_decref(all);
    json_decref(more);
    return spec;
}

int create_from(struct world *w, const char *json, struct id *out)
{
    char image[] = "web:1";
    struct task_container container = { .image = image };
    struct service_spec spec = merge(&(struct service_spec){ .task.container = &container }, json);
    int rc = world_apply(w, admit_service_create(world_admit(w), &spec, out));

    fields_deinit(&service_spec_type, &spec);
    (void)world_settle(w);
    return rc;
}

int update_from(struct world *w, const struct id *service, const char *json)
{
    const struct service *s = store_service(w->store, service);
    struct service_spec spec = merge(&s->spec, json);
    int rc = world_apply(w, admit_service_update(world_admit(w), service, s->version.index, &spec));

    fields_deinit(&service_spec_type, &spec);
    (void)world_settle(w);
    return rc;
}

int rotate_secret(struct world *w, const struct id *id, const char *data)
{
    struct rotated result;
    int rc = admit_data_rotate(world_admit(w), OBJECT_SECRET, id, slice_of_str(data), &result);

    fields_deinit(&rotated_type, &result);
    return world_apply(w, rc);
}

void pass(struct world *w, int seconds)
{
    while (seconds-- > 0) {
        world_advance(w, SECOND);
        world_agents(w);
    }
}

void change_leader(struct world *w)
{
    control_stop(w->control);
    control_start(w->control, w->store, w->now);
    (void)control_routed(w->control, UINT64_MAX);
    for (size_t i = 0; i < w->node_count; i++)
        control_heard(w->control, &w->nodes[i], CONTROL_ALIVE, w->now);
}

void set_node(struct world *w, size_t node, enum availability to)
{
    const struct node *n = store_node(w->store, &w->nodes[node]);
    struct node_spec spec = n->spec;

    spec.availability = to;
    assert_int_equal(
        world_apply(w, admit_node_update(world_admit(w), &n->id, n->version.index, &spec)), 0);
    (void)world_settle(w);
}

bool why_says(struct world *w, const struct id *service, const char *text)
{
    struct service_why why = explain(w, service);
    bool found = false;

    for (size_t i = 0; i < why.reasons.count; i++)
        found = found || strstr(why.reasons.items[i].message, text) != NULL;
    fields_deinit(&service_why_type, &why);
    return found;
}

void report_fault(struct world *w, size_t node, enum condition_kind kind, const char *evidence)
{
    struct node_description d = store_node(w->store, &w->nodes[node])->description; /* borrows */

    d.problems = (struct node_problems){ 0 };
    if (evidence != NULL)
        assert_non_null(condition_add(&d.problems.faults, kind, evidence));
    assert_int_equal(control_reported(w->control, &w->nodes[node],
                                      &(struct report){ .description = &d }, w->now),
                     0);
    fields_deinit(&node_problems_type, &d.problems);
    (void)world_settle(w);
}
