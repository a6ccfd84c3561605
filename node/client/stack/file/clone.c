/* Converts a stack between the client's JSON form (stack.h) and the managers' struct stack_content,
 * and makes the specs for a clone of a stack. */
#include "node/client/stack/file/clone.h"

#include "base/fields/answer.h"

json_t *stack_from_content(const char *name, const json_t *content)
{
    json_t *stack = stack_new(name);

    EACH_ITEM (s, at(content, "Services")) {
        const char *service = text_at(s.value, "Name");
        json_t *after = json_object();

        EACH_ITEM (dependency, at(s.value, "After"))
            (void)json_object_set_new(after, text_at(dependency.value, ""), json_true());
        EACH_ITEM (dependency, at(s.value, "AfterStart"))
            (void)json_object_set_new(after, text_at(dependency.value, ""), json_false());
        (void)json_object_set_new(spec_at(stack, "After"), service, after);
        (void)json_object_set(spec_at(stack, "services"), service, spec_at(s.value, "Spec"));
    }
    EACH_ITEM (part, at(content, "Parts"))
        (void)json_object_set_new(spec_at(stack, text_at(part.value, "Kind")),
                                  text_at(part.value, "Name"), json_object());
    return stack;
}

bool stack_to_content(const json_t *stack, struct stack_content *out)
{
    json_auto_t *content = json_object();
    struct errmsg why = { "" };

    EACH_FIELD (s, at(stack, "services")) {
        json_t *service = json_pack("{s:s,s:O}", "Name", s.key, "Spec", s.value);

        EACH_FIELD (dependency, stack_get(stack, "After", s.key)) {
            (void)json_array_append_new(spec_array(service, "After"), json_string(dependency.key));
            if (!json_is_true(dependency.value))
                (void)json_array_append_new(spec_array(service, "AfterStart"),
                                            json_string(dependency.key));
        }
        (void)json_array_append_new(spec_array(content, "Services"), service);
    }
    return fields_from_answer(&stack_content_type, content, out, &why) == 0 ||
           stack_report("%s", why.text);
}

json_t *stack_clone(const struct stack_clone *c, const json_t *stack)
{
    struct stack_content original, content = { 0 };
    struct errmsg why = { "out of memory" };
    struct str_list warnings = { 0 };
    json_auto_t *json = NULL;
    json_t *clone = NULL;

    if (!stack_to_content(stack, &original))
        return NULL;
    if (stack_clone_content(c, &original, &content, &warnings, &why) < 0 ||
        fields_to_json(&stack_content_type, &content, FIELDS_JSON_PLAIN, &json) < 0)
        (void)stack_report("%s", why.text);
    else
        clone = stack_from_content(c->to, json);
    for (size_t i = 0; i < warnings.count; i++)
        (void)stack_report("warning: %s", warnings.items[i]);
    EACH_FIELD (network, at(clone, "networks"))
        (void)json_object_update_new(network.value,
                                     json_pack("{s:s,s:s,s:b,s:{s:s}}", "Name", network.key,
                                               "Driver", "overlay", "Internal", !c->keeps_egress,
                                               "Labels", STACK_LABEL, c->to));
    str_list_clear(&warnings);
    fields_deinit(&stack_content_type, &original);
    fields_deinit(&stack_content_type, &content);
    return clone;
}
