#include "node/client/stack/import/mirrored.h"

#include <string.h>

#include "base/sys/clock.h"
#include "base/sys/file.h"
#include "node/client/cli/client/wait.h"
#include "node/client/stack/file/stack.h"
#include "node/shared/object/labels.h"

/* Converting less takes seconds, and a plain volume makes the import's pause shorter. */
#define DIRECT_BYTES_MIN (256 * MIB)

/* A label with a size asks for other images, and a cache for none. */
static bool is_left_to_survive(const json_t *service, const json_t *mount)
{
    const json_t *labels = at(mount, "VolumeOptions.Labels");

    return *stack_label(service, LABEL_VOLUME_MIRROR) == '\0' &&
           json_object_get(labels, LABEL_VOLUME_MIRROR) == NULL &&
           json_object_get(labels, LABEL_VOLUME_CACHE) == NULL;
}

static bool will_be_thin(const json_t *stack, const char *volume)
{
    bool is_asked = false;

    EACH_FIELD (s, at(stack, "services")) {
        EACH_ITEM (m, at(s.value, "TaskTemplate.ContainerSpec.Mounts")) {
            if (!text_is(m.value, "Source", volume))
                continue;
            if (!is_left_to_survive(s.value, m.value))
                return false;
            is_asked = is_asked || (strcmp(stack_label(s.value, LABEL_SURVIVE), "true") == 0 &&
                                    at(s.value, "Mode.Global") == NULL &&
                                    at(s.value, "Mode.GlobalJob") == NULL);
        }
    }
    return is_asked;
}

void import_mirrored_choose(json_t *copies, const json_t *stack)
{
    EACH_ITEM (c, copies) {
        if (number_at(c.value, "Bytes") >= (json_int_t)DIRECT_BYTES_MIN &&
            will_be_thin(stack, text_at(c.value, "Volume")))
            spec_put(c.value, "IsDirect", json_true());
    }
}

struct making {
    struct stack_api *api;
    json_t *copy;
    mono_ns began;
};

static json_t *claim_of(struct stack_api *api, const json_t *copy)
{
    return stack_api_get(api, "cluster/volumes", text_at(copy, "Volume"), "");
}

static int ask(struct stack_api *api, const json_t *copy, json_t *body)
{
    const int status =
        stack_api_try(api, "POST", "volumes", text_at(copy, "Volume"), "/mirror", body, NULL);

    json_decref(body);
    return status;
}

static int look_for_mount(struct waiter *w)
{
    const struct making *m = w->ctx;
    json_auto_t *claim = claim_of(m->api, m->copy);
    const char *volume = text_at(m->copy, "Volume");

    if (claim == NULL)
        return EXIT_ERROR;
    if (at(claim, "Mirror") == NULL || text_is(claim, "Mirror.Phase", "off")) {
        spec_put(m->copy, "IsDirect", NULL);
        return EXIT_OK;
    }
    if (json_is_true(at(m->copy, "IsDirect")) && json_is_true(at(claim, "Mirror.Mounted"))) {
        spec_put(m->copy, "Epoch", json_integer(number_at(claim, "Mirror.Set.Epoch")));
        if (dir_is_mount_point(text_at(m->copy, "To")))
            return EXIT_OK;
        /* This command runs in a mount namespace that the daemon's mounts do not reach. */
        spec_put(m->copy, "IsDirect", NULL);
        if (!stack_api_check(m->api, ask(m->api, m->copy, json_pack("{s:b}", "Off", true)), volume))
            return EXIT_ERROR;
    }
    if (clock_mono() - m->began < 2 * WAIT_PATIENCE_NS)
        return WAIT_AGAIN;
    (void)stack_report("the new volume %s is not ready after two minutes; `shoal doctor` and this "
                       "node's log may say why",
                       volume);
    return EXIT_ERROR;
}

bool import_mirrored_make(struct stack_api *api, json_t *copy, const char *node)
{
    const int status =
        ask(api, copy, json_pack("{s:s, s:I}", "Holder", node, "Files", number_at(copy, "Bytes")));

    /* The conflict may be with the first attempt, whose answer was lost with the leader. */
    if (status == HTTP_CONFLICT &&
        (!api->was_repeated || stack_api_try(api, "GET", "cluster/volumes", text_at(copy, "Volume"),
                                             "", NULL, NULL) == HTTP_NOT_FOUND)) {
        spec_put(copy, "IsDirect", NULL);
        return true;
    }
    return (status == HTTP_CONFLICT || stack_api_check(api, status, text_at(copy, "Volume"))) &&
           wait_without_id(&(struct waiter){
               .look = look_for_mount, .ctx = &(struct making){ api, copy, clock_mono() } }) ==
               EXIT_OK;
}

/* Each mount needs a new epoch from the managers, so the mount point is looked at first. */
bool import_mirrored_check(struct stack_api *api, const json_t *copies)
{
    EACH_ITEM (c, copies) {
        const bool is_mounted = dir_is_mount_point(text_at(c.value, "To"));
        json_auto_t *claim = NULL;

        if (at(c.value, "IsDirect") == NULL)
            continue;
        if ((claim = claim_of(api, c.value)) == NULL)
            return false;
        if (!is_mounted || number_at(claim, "Mirror.Set.Epoch") != number_at(c.value, "Epoch"))
            return stack_report("volume %s was unmounted during the import, so its copy may be "
                                "incomplete; see this node's log, and import again",
                                text_at(c.value, "Volume"));
    }
    return true;
}
