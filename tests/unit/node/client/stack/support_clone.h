/* Clones a stack in the client's form as the managers do, so that tests can begin with a Compose file. */
#ifndef TESTS_UNIT_NODE_CLIENT_STACK_SUPPORT_CLONE_H
#define TESTS_UNIT_NODE_CLIENT_STACK_SUPPORT_CLONE_H

#include "base/fields/answer.h"
#include "node/client/stack/file/content.h"
#include "node/shared/object/stack_clone.h"

static inline bool stack_to_content(const json_t *stack, struct stack_content *out)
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

/* Prints what was left out of the clone. The caller owns the result. */
static inline json_t *stack_clone(const struct stack_clone *c, const json_t *stack)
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
    str_list_clear(&warnings);
    fields_deinit(&stack_content_type, &original);
    fields_deinit(&stack_content_type, &content);
    return clone;
}

#endif /* TESTS_UNIT_NODE_CLIENT_STACK_SUPPORT_CLONE_H */
