/* Keeps a folder that two projects mount one folder: the later stack mounts the volume of the earlier.
 *
 * A service records the folder of its project, so the paths of other stacks can be made absolute. A path that is
 * taken over is recorded as data that this stack never sends. Stacks with the same folder and services share nothing: they
 * are copies of one project, such as one for staging.
 *
 * Invariant: a path that has a volume keeps it. Copies that are apart already are only named. */
#include <string.h>

#include "node/client/stack/file/paths.h"
#include "node/client/stack/file/paths_impl.h"
#include "node/shared/object/compose_view.h"

/* The key has the stack's name, so that a clone with the same labels is nobody's folder. */
static json_t *folder_label(const char *stack)
{
    return json_sprintf(COMPOSE_FOLDER_LABEL "%s", stack);
}

const char *paths_folder_of(const json_t *services, const char *stack)
{
    json_auto_t *key = folder_label(stack);

    EACH_FIELD (s, services) {
        if (*stack_label(s.value, text_at(key, "")) != '\0')
            return stack_label(s.value, text_at(key, ""));
    }
    return "";
}

/* A stack of 0.15.0 whose paths are all inside its folder is left unchanged. The first folder stays, so that a
 * second checkout changes nothing either. */
void stack_paths_record_folder(json_t *stack, const json_t *services, const json_t *roots)
{
    json_auto_t *key = folder_label(text_at(stack, "Name"));
    const char *held = paths_folder_of(services, text_at(stack, "Name"));
    json_auto_t *deployed = json_object();
    bool is_wanted;

    paths_read_record(deployed, services);
    is_wanted = *held != '\0' || json_object_size(deployed) == 0;
    EACH_FIELD (root, roots)
        is_wanted = is_wanted || paths_below(root.key, text_at(stack, "Dir")) == NULL;
    EACH_FIELD (s, is_wanted ? at(stack, "services") : NULL) {
        json_auto_t *record = json_object(), *one = json_pack("{s:O}", s.key, s.value);

        paths_read_record(record, one);
        if (json_object_size(record) > 0 && !stack_is_job(s.value))
            (void)json_object_set_new(spec_object(s.value, "Labels"), text_at(key, ""),
                                      json_string(str_or(held, text_at(stack, "Dir"))));
    }
}

/* --- The roots of other stacks */

size_t paths_count_common(const json_t *stack, const char *other, const json_t *services)
{
    const size_t prefix = strlen(text_at(stack, "Name")) + 1;
    size_t count = 0;

    EACH_FIELD (s, at(stack, "services")) {
        json_auto_t *name = stack_scoped_name(other, s.key + MIN(strlen(s.key), prefix));

        count += json_object_get(services, text_at(name, "")) != NULL;
    }
    return count;
}

static bool is_sibling(const struct path_planner *in, const char *stack, const json_t *services)
{
    return text_is(in->stack, "Dir", paths_folder_of(services, stack)) &&
           paths_count_common(in->stack, stack, services) > 0;
}

static bool is_named_after(const char *volume, const char *stack)
{
    return strncmp(volume, stack, strlen(stack)) == 0 && volume[strlen(stack)] == '_';
}

/* Returns owned: absolute path -> its entry, with "Stack". Without a recorded folder, the usual one beside this
 * project's is assumed, and the entries have "IsAssumed". */
static json_t *roots_of(const struct path_planner *in, const char *stack, const json_t *services)
{
    const char *dir = text_at(in->stack, "Dir"), *recorded = paths_folder_of(services, stack);
    json_auto_t *record = json_object(), *up = json_sprintf("../%s", stack),
                *usual = paths_absolute(dir, text_at(up, ""));
    const char *folder = str_or(recorded, text_at(usual, ""));
    json_t *roots = json_object();

    if (*recorded == '\0' ? strcmp(folder, dir) != 0 : !is_sibling(in, stack, services))
        paths_read_record(record, services);
    EACH_FIELD (held, record) {
        json_auto_t *source = paths_absolute(folder, held.key);
        const char *volume = text_at(held.value, "Volume");

        if (source == NULL ||
            (is_named_after(volume, text_at(in->stack, "Name")) && !is_named_after(volume, stack)))
            continue; /* it has that from this stack */
        spec_put(held.value, "Stack", json_string(stack));
        spec_put(held.value, "IsAssumed", json_boolean(*recorded == '\0'));
        (void)json_object_set(roots, text_at(source, ""), held.value);
    }
    return roots;
}

static bool mounts_volume(const json_t *services, const char *volume)
{
    json_auto_t *record = json_object();

    paths_read_record(record, services);
    EACH_FIELD (held, record) {
        if (text_is(held.value, "Volume", volume))
            return true;
    }
    return false;
}

struct sharing {
    const struct path_planner *in;
    const json_t *own; /* the roots of earlier deploys that have volumes */
    json_t *shared;
};

static void warn_of_copy(const json_t *bind, const json_t *theirs, const char *cause)
{
    (void)stack_report(
        "warning: stack %s %s the files of %s too, but %s, so neither stack sees the other's "
        "changes. To share them, mount the volume %s in place of that path, declared as external; "
        "`shoal cp` copies what it lacks",
        text_at(theirs, "Stack"), json_is_true(at(theirs, "IsAssumed")) ? "may have" : "has",
        text_at(bind, "Path"), cause, text_at(theirs, "Volume"));
}

static bool is_of_sibling(const struct path_planner *in, const char *volume)
{
    EACH_FIELD (stack, at(in->stack, "OtherStacks")) {
        if (is_sibling(in, stack.key, stack.value) && mounts_volume(stack.value, volume))
            return true;
    }
    return false;
}

static void share(const struct sharing *s, const json_t *bind, const char *source,
                  const json_t *theirs)
{
    json_t *earlier = json_object_get(s->shared, source);

    if (is_of_sibling(s->in, text_at(theirs, "Volume")))
        return;
    if (json_is_true(at(theirs, "IsAssumed"))) {
        warn_of_copy(bind, theirs, "has not recorded its folder");
    } else if (earlier == NULL) {
        (void)json_object_set_new(s->shared, source, json_deep_copy(theirs));
    } else if (!text_is(earlier, "Volume", text_at(theirs, "Volume"))) {
        warn_of_copy(bind, theirs, "other stacks have other copies");
        spec_put(earlier, "IsInDoubt", json_true());
    }
}

/* A project's own files cannot come from another project that mounts a folder around it, such as a file browser. */
static bool is_around_project(const struct path_planner *in, const char *source, const char *theirs,
                              const json_t *services, const char *stack)
{
    const char *dir = text_at(in->stack, "Dir");

    return paths_below(source, dir) != NULL && paths_below(dir, theirs) != NULL &&
           strcmp(paths_folder_of(services, stack), dir) != 0;
}

static void compare(const struct sharing *s, const char *source, const json_t *bind,
                    const json_t *roots, const json_t *services)
{
    const char *nearest = paths_root_of(roots, source);

    EACH_FIELD (theirs, roots) {
        const bool is_inside = !str_is_empty(paths_below(theirs.key, source));
        const char *own_key = paths_root_of(s->own, is_inside ? theirs.key : source);
        const json_t *own = own_key == NULL ? NULL : json_object_get(s->own, own_key);

        if (at(theirs.value, "Volume") == NULL) {
            if ((own == NULL || !mounts_volume(services, text_at(own, "Volume"))) &&
                paths_overlap(theirs.key, source) && json_is_true(at(bind, "IsWritten")) &&
                !json_is_true(at(theirs.value, "IsAssumed")) && s->in->bytes_max <= PATH_BYTES_MAX)
                (void)stack_report("warning: stack %s has a read-only copy of %s; deploy it again, "
                                   "so that it sees what this stack writes there",
                                   text_at(theirs.value, "Stack"), text_at(bind, "Path"));
        } else if (!is_inside && (nearest == NULL || strcmp(nearest, theirs.key) != 0)) {
            continue;
        } else if (own == NULL && is_around_project(s->in, source, theirs.key, services,
                                                    text_at(theirs.value, "Stack"))) {
            warn_of_copy(bind, theirs.value, "only as a part of a folder around this project");
        } else if (own == NULL) {
            share(s, bind, theirs.key, theirs.value);
        } else if (!mounts_volume(services, text_at(own, "Volume")) &&
                   !is_of_sibling(s->in, text_at(theirs.value, "Volume")) &&
                   !text_is(own, "Volume", text_at(theirs.value, "Volume"))) {
            warn_of_copy(bind, theirs.value, "each has its own copy");
        }
    }
}

json_t *paths_find_shared(const struct path_planner *in, const json_t *binds, const json_t *own)
{
    const struct sharing s = { in, own, json_object() };

    EACH_FIELD (stack, json_object_size(binds) > 0 ? at(in->stack, "OtherStacks") : NULL) {
        json_auto_t *roots = roots_of(in, stack.key, stack.value);

        EACH_FIELD (b, binds)
            compare(&s, b.key, b.value, roots, stack.value);
    }
    EACH_FIELD (root, s.shared) {
        if (at(root.value, "IsInDoubt") != NULL)
            (void)json_object_del(s.shared, root.key);
    }
    return s.shared;
}

/* --- What stays apart */

/* Returns the first service that keeps a bind mount in or around `path`, or NULL. */
static const char *find_binder(const json_t *services, const json_t *roots, const char *path)
{
    EACH_FIELD (s, services) {
        EACH_ITEM (m, at(s.value, STACK_CONTAINER ".Mounts")) {
            const char *source = text_at(m.value, "Source");

            if (text_is(m.value, "Type", "bind") && strcmp(source, "/") != 0 &&
                paths_root_of(roots, source) == NULL && paths_overlap(source, path))
                return s.key;
        }
    }
    return NULL;
}

static void warn_of_bind(const char *service, const char *path, const char *stack)
{
    if (service != NULL)
        (void)stack_report(
            "warning: stack %s keeps %s in a volume, but service %s mounts the node's own folder, "
            "so neither sees the other's "
            "changes. To share them, list the path as `data` under `paths` in both files",
            stack, path, service);
}

/* Another project has mounted a path inside this project first. */
static void note_sender(const struct path_planner *in, const json_t *root)
{
    const char *path = text_at(root, "Path");

    EACH_FIELD (stack, at(in->stack, "OtherStacks")) {
        if (is_named_after(text_at(root, "Volume"), stack.key)) {
            (void)stack_report("note: this deploy sends no changes of %s; those of stack %s do",
                               path, stack.key);
            return;
        }
    }
    (void)stack_report("warning: no change of %s is sent, because its volume is that of a stack "
                       "that is gone. To send "
                       "your changes, add `paths: {\"%s\": settings}` to x-shoal",
                       path, path);
}

void paths_warn_of_unshared(const struct path_planner *in, const json_t *roots)
{
    const char *name = text_at(in->stack, "Name");

    EACH_FIELD (stack, at(in->stack, "OtherStacks")) {
        json_auto_t *theirs = roots_of(in, stack.key, stack.value);

        EACH_FIELD (root, theirs) {
            if (at(root.value, "Volume") != NULL && !json_is_true(at(root.value, "IsAssumed")))
                warn_of_bind(find_binder(at(in->stack, "services"), roots, root.key), root.key,
                             stack.key);
        }
        EACH_FIELD (root, roots) {
            if (at(root.value, "Volume") != NULL)
                warn_of_bind(find_binder(stack.value, NULL, root.key), root.key, name);
        }
    }
    EACH_FIELD (root, roots) {
        if (at(root.value, "Volume") != NULL && json_is_true(at(root.value, "IsNew")) &&
            text_at(root.value, "Path")[0] != '.' &&
            stack_get(in->stack, "PathSettings", root.key) == NULL)
            warn_of_bind(find_binder(at(in->stack, "services"), roots, root.key), root.key, name);
        if (at(root.value, "Volume") != NULL &&
            !is_named_after(text_at(root.value, "Volume"), name) &&
            json_is_true(at(root.value, "IsSentOnce")) && at(root.value, "Image") == NULL &&
            at(root.value, "SharedWith") == NULL &&
            paths_below(root.key, text_at(in->stack, "Dir")) != NULL &&
            stack_get(in->stack, "PathSettings", root.key) == NULL)
            note_sender(in, root.value);
    }
}
