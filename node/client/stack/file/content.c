/* Converts a stored revision of a stack to the client's form of a stack (stack.h). */
#include "node/client/stack/file/content.h"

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
