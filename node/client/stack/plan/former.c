/* Reads the specs of removed services from the stack's revisions. */
#include "node/client/stack/plan/former.h"

#include "base/sys/file.h"

/* Returns owned: the services of a revision, or NULL. */
static json_t *read_services(struct stack_api *api, const json_t *stack, const char *revision)
{
    json_auto_t *content = NULL;

    (void)stack_api_try(api, "GET", "stacks", text_at(stack, "Name"),
                        path_of("/revisions/%s", revision).text, NULL, &content); /* then none */
    return json_incref(spec_at(content, "Services"));
}

static bool note_remains(struct stack_api *api, const json_t *container, json_t *remains)
{
    json_auto_t *entries = json_loads(stack_label(container, LABEL_FILES), 0, NULL);

    EACH_ITEM (e, entries) {
        const char *image = text_at(e.value, "Image");
        json_auto_t *digest = *image == '\0' ? NULL : stack_api_own_digest(api, image);

        if (digest != NULL)
            (void)json_object_set_new(remains, image, json_true());
    }
    EACH_ITEM (m, entries == NULL ? NULL : at(container, "Mounts")) {
        const char *name = text_at(m.value, "Source");
        const int status = !text_is(m.value, "Type", "volume") || *name == '\0'
                               ? HTTP_NOT_FOUND
                               : stack_api_try(api, "GET", "cluster/volumes", name, "", NULL, NULL);

        if (status == HTTP_NOT_FOUND)
            continue;
        if (!stack_api_check(api, status, name))
            return false;
        (void)json_object_set_new(remains, name, json_true());
    }
    return true;
}

static bool add_removed_stack(struct stack_api *api, json_t *stack)
{
    json_auto_t *services = read_services(api, stack, "former");

    EACH_ITEM (s, services) {
        json_auto_t *containers = stack_containers(at(s.value, "Spec"));

        (void)json_object_set(spec_object(stack, "Former"), text_at(s.value, "Name"),
                              spec_at(s.value, "Spec"));
        EACH_FIELD (c, containers) {
            if (!note_remains(api, c.value, spec_object(stack, "Remains")))
                return false;
        }
    }
    return true;
}

/* Takes each service that the stack gains, and that has mounts, from the newest revision with it. */
static void add_pruned(struct stack_api *api, const json_t *live, json_t *stack)
{
    json_auto_t *sought = json_object(), *status = NULL;

    EACH_FIELD (s, at(stack, "services")) {
        if (json_object_get(live, s.key) == NULL && at(s.value, STACK_CONTAINER ".Mounts") != NULL)
            (void)json_object_set_new(sought, s.key, json_true());
    }
    if (json_object_size(sought) > 0)
        (void)stack_api_try(api, "GET", "stacks", text_at(stack, "Name"), "", NULL, &status);
    for (size_t i = json_array_size(at(status, "Revisions"));
         i-- > 0 && json_object_size(sought) > 0;) {
        json_auto_t *services = read_services(
            api, stack,
            path_of("%lld",
                    (long long)number_at(json_array_get(at(status, "Revisions"), i), "Revision"))
                .text);

        EACH_ITEM (s, services) {
            if (json_object_del(sought, text_at(s.value, "Name")) == 0)
                (void)json_object_set(spec_object(stack, "Pruned"), text_at(s.value, "Name"),
                                      spec_at(s.value, "Spec"));
        }
    }
}

bool stack_add_former(struct stack_api *api, const json_t *services, json_t *stack)
{
    if (json_object_size(services) == 0)
        return add_removed_stack(api, stack);
    add_pruned(api, services, stack);
    return true;
}
