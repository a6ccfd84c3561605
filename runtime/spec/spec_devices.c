/* Devices in the config: their nodes, the rules that allow them, their mounts and hooks. The OCI
 * runtime adds /dev/null and the others that every container has. */
#include "runtime/spec/access.h"
#include "runtime/spec/spec_builder.h"

/* Of two nodes with one path the later one counts. */
json_t *spec_device_nodes(struct spec_builder *b)
{
    json_t *by_path = spec_checked(b, json_object()), *list = spec_checked(b, json_array()), *node;
    const char *path;

    for (size_t i = 0; i < b->in->edits.nodes.count; i++) {
        const struct device_node *n = &b->in->edits.nodes.items[i];

        spec_set(b, by_path, n->path,
                 json_pack("{s:s, s:s, s:I, s:I, s:I, s:I, s:I}", "path", n->path, "type", n->type,
                           "major", (json_int_t)n->major, "minor", (json_int_t)n->minor, "fileMode",
                           (json_int_t)(n->mode & 0777), "uid", (json_int_t)n->uid, "gid",
                           (json_int_t)n->gid));
    }
    json_object_foreach (by_path, path, node) {
        spec_append(b, list, json_incref(node));
    }
    json_decref(by_path);
    return list;
}

static void allow(struct spec_builder *b, json_t *rules, const char *type, int64_t major,
                  int64_t minor, const char *permissions)
{
    json_t *rule = json_pack("{s:b, s:s, s:s}", "allow", 1, "type", type, "access",
                             str_or(permissions, "rwm"));

    if (major >= 0)
        spec_set(b, rule, "major", json_integer(major));
    if (minor >= 0)
        spec_set(b, rule, "minor", json_integer(minor));
    spec_append(b, rules, rule);
}

json_t *spec_device_rules(struct spec_builder *b)
{
    const struct container_access *a = &b->in->spec->access;
    json_t *rules = json_pack("[{s:b, s:s}]", "allow", a->privileged, "access", "rwm");

    if (a->privileged)
        return rules;
    for (size_t i = 0; i < b->in->edits.nodes.count; i++) {
        const struct device_node *n = &b->in->edits.nodes.items[i];

        allow(b, rules, n->type, n->major, n->minor, n->permissions);
    }
    for (size_t i = 0; i < a->device_rules.count; i++) {
        struct device_rule r;

        if (access_parse_rule(a->device_rules.items[i], &r))
            allow(b, rules, r.type, r.major, r.minor, r.permissions);
    }
    return rules;
}

static json_t *texts_json(struct spec_builder *b, const struct str_list *texts)
{
    return spec_str_array(b, (const char *const *)texts->items, texts->count);
}

void spec_add_device_mounts(struct spec_builder *b, json_t *mounts)
{
    for (size_t i = 0; i < b->in->edits.mounts.count; i++) {
        const struct device_mount *m = &b->in->edits.mounts.items[i];

        spec_append(b, mounts,
                    json_pack("{s:s, s:s, s:s, s:o}", "destination", m->target, "type",
                              str_or(m->type, "bind"), "source", m->source, "options",
                              texts_json(b, &m->options)));
    }
}

json_t *spec_device_hooks(struct spec_builder *b)
{
    json_t *hooks = spec_checked(b, json_object());

    for (size_t i = 0; i < b->in->edits.hooks.count; i++) {
        const struct device_hook *h = &b->in->edits.hooks.items[i];
        const char *stage = enum_text(&device_stage_names, (int)h->stage);
        json_t *hook = NULL;

        b->failed |= fields_to_json(&device_hook_type, h, FIELDS_JSON_PLAIN, &hook) < 0;
        (void)json_object_del(hook, "hookName"); /* the rest is the OCI runtime's form */
        if (json_object_get(hooks, stage) == NULL)
            spec_set(b, hooks, stage, json_array());
        spec_append(b, json_object_get(hooks, stage), hook);
    }
    return hooks;
}
