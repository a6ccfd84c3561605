/* Plans the import of Compose projects. Planning changes nothing: Docker's volumes and the
 * projects' folders are only read. */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "node/client/cli/output/printable.h"
#include "node/client/cli/stacks/stack_files.h"
#include "node/client/cli/stacks/stack_import_impl.h"
#include "node/client/cli/stacks/stack_steps.h"
#include "node/client/stack/build/path_images.h"
#include "node/client/stack/file/file.h"
#include "node/client/stack/import/files.h"
#include "node/client/stack/import/images.h"
#include "node/client/stack/import/mirrored.h"
#include "node/client/stack/import/plan.h"
#include "node/client/stack/import/sharing.h"
#include "node/client/stack/plan/networks.h"
#include "node/client/stack/plan/warnings.h"

#ifdef __APPLE__
extern char **environ;
#endif

static int read_with_override(void *import, const char *path, struct buf *out)
{
    const struct import *m = import;

    if (strcmp(path, m->override_path.text) != 0)
        return stack_host_in("/").read_file(NULL, path, out);
    return m->override.len == 0 ? -ENOENT : buf_append_slice(out, buf_slice(&m->override));
}

static void keep_quiet(UNUSED void *ctx, UNUSED const char *text)
{
}

static bool list_paths(const json_t *paths, struct str_list *out)
{
    EACH_ITEM (path, paths) {
        if (str_list_append(out, text_at(path.value, "")) < 0)
            return stack_report("out of memory");
    }
    return true;
}

/* Reads the stack from the project's Compose files. The caller owns the result. This function is
 * called before and after planning, and prints warnings only the second time. */
static json_t *read_files(struct import *m)
{
    struct compose_host host = stack_host_in(text_at(m->project, "Dir"));
    struct compose_request request = { .name = m->name,
                                       .profiles = *args_list(m->args, "profile"),
                                       .environment = environ,
                                       .reading = COMPOSE_AS_COMPOSE };
    json_t *stack = NULL;

    host.ctx = m;
    host.read_file = read_with_override;
    host.warn = m->plan == NULL ? keep_quiet : host.warn;
    if (list_paths(at(m->project, "Files"), &request.files) &&
        list_paths(at(m->project, "EnvFiles"), &request.env_files))
        stack = stack_read_counting_warnings(&host, &request);
    str_list_clear(&request.files);
    str_list_clear(&request.env_files);
    return stack;
}

static bool is_copied_into(const struct import *m, const char *volume)
{
    EACH_ITEM (c, at(m->plan, "Copies")) {
        if (text_is(c.value, "Volume", volume))
            return true;
    }
    return false;
}

/* Going back removes the stack and its volumes, so none of them may be somebody else's. */
static bool check_names(struct import *m)
{
    json_auto_t *current = stack_api_fetch(&m->api, m->name), *volumes = NULL;

    EACH_FIELD (objects, current) {
        if (json_object_size(objects.value) > 0)
            return stack_report("the cluster has a stack %s already; if an earlier import left it "
                                "behind, run `shoal stack rm %s`",
                                m->name, m->name);
    }
    volumes = current == NULL ? NULL : stack_api_get(&m->api, "cluster", "volumes", "");
    EACH_ITEM (v, volumes) {
        if (is_copied_into(m, text_at(v.value, "Name")))
            return stack_report("%s has a volume %s already; if an earlier import left it behind, "
                                "run `shoal volume rm %s`",
                                str_or(text_at(v.value, "Node"), "the cluster"),
                                text_at(v.value, "Name"), text_at(v.value, "Name"));
    }
    if (access(m->override_path.text, F_OK) == 0)
        return stack_report("%s exists already; if an earlier import left it behind, remove it",
                            m->override_path.text);
    return volumes != NULL;
}

/* --- What projects share */

static bool is_defined_by_other(const struct import *m, const char *network)
{
    for (const struct import *o = m->first; o < m->end; o++)
        if (o != m && stack_get(o->stack, "networks", network) != NULL)
            return true;
    return false;
}

/* Returns owned: Docker's networks that the stack uses as external ones, and that the cluster lacks. */
static json_t *find_missing_networks(struct import *m)
{
    json_auto_t *names = stack_external_networks(m->stack), *missing = json_array();

    EACH_ITEM (n, at(m->project, "Networks")) {
        json_auto_t *found = NULL;

        if (json_object_get(names, text_at(n.value, "Name")) == NULL)
            continue;
        if (!stack_api_find(&m->api, "networks", text_at(n.value, "Name"), &found))
            return NULL;
        if (found == NULL)
            (void)json_array_append(missing, n.value);
    }
    return json_incref(missing);
}

bool import_create_networks(struct import *m)
{
    json_auto_t *missing = find_missing_networks(m);

    m->created = json_array();
    EACH_ITEM (n, missing) {
        if (is_defined_by_other(m, text_at(n.value, "Name")))
            continue;
        if (!stack_create_network(&m->api, n.value))
            return false;
        (void)json_array_append(m->created, spec_at(n.value, "Name"));
    }
    return missing != NULL && stack_adopt_networks(&m->api, m->stack, /*is_dry=*/false);
}

static bool assume_networks(struct import *m, json_t *stack)
{
    json_auto_t *missing = find_missing_networks(m);

    EACH_ITEM (n, missing)
        stack_assume_network(stack, text_at(n.value, "Name"));
    return missing != NULL && stack_adopt_networks(&m->api, stack, /*is_dry=*/true);
}

static bool needs_network_of(const struct import *m, const struct import *other)
{
    json_auto_t *names = stack_external_networks(m->stack);

    EACH_FIELD (n, names) {
        if (stack_get(other->stack, "networks", n.key) != NULL)
            return true;
    }
    return false;
}

/* Puts a project that defines a network before those that use it. In a cycle, the deploy names the network. */
static void sort_by_networks(struct import *first, struct import *end)
{
    for (struct import *m = first; m < end; m++) {
        for (ptrdiff_t swaps = 0, i = 1; m + i < end && swaps < end - first; i++) {
            const struct import waiting = *m;

            if (!needs_network_of(m, m + i))
                continue;
            *m = m[i];
            m[i] = waiting;
            swaps++;
            i = 0;
        }
    }
}

/* A volume of several projects is copied by the first. */
static void drop_shared_copies(const struct import *m)
{
    json_t *copies = spec_at(m->plan, "Copies");

    for (size_t i = json_array_size(copies); i-- > 0;) {
        const struct import *o = m->first;

        while (o < m && !is_copied_into(o, text_at(json_array_get(copies, i), "Volume")))
            o++;
        if (o < m)
            (void)json_array_remove(copies, i); /* it exists */
    }
}

/* --- Checks */

bool import_is_acceptable(struct import *m,
                          bool (*ask)(struct stack_api *api, const struct stack_plan *plan,
                                      const struct stack_status *status))
{
    struct stack_status status;
    json_auto_t *roots = json_deep_copy(at(m->plan, "Roots"));
    struct stack_plan plan = { .wanted = json_deep_copy(m->stack) };
    bool is_good = stack_status_read(&m->api, m->name, &status) &&
                   stack_send_paths(&m->api, m->name, roots, /*is_dry=*/true);

    stack_paths_apply(plan.wanted, roots);
    import_name_built_images(plan.wanted);
    is_good = is_good && assume_networks(m, plan.wanted) && stack_plan_make(&m->api, &plan) &&
              ask(&m->api, &plan, &status);
    stack_status_deinit(&status);
    stack_plan_deinit(&plan);
    return is_good;
}

json_t *import_with_paths(const json_t *read, const json_t *roots)
{
    json_t *stack = json_deep_copy(read);

    stack_paths_apply(stack, roots);
    stack_paths_record_folder(stack, NULL, roots);
    return stack;
}

/* The projects whose paths are planned count as deployed. */
static bool plan_paths(struct import *m)
{
    json_decref(m->as_written);
    json_decref(m->roots);
    m->roots = NULL;
    compose_companion(text_at(json_array_get(at(m->project, "Files"), 0), ""),
                      m->override_path.text, sizeof(m->override_path.text));
    m->as_written = read_files(m);
    if (m->as_written == NULL || !stack_api_add_others(&m->api, m->as_written))
        return false;
    for (const struct import *o = m->first; o < m->end; o++) {
        json_auto_t *other = o->roots == NULL ? NULL : import_with_paths(o->as_written, o->roots);

        if (other != NULL)
            (void)json_object_set(spec_at(m->as_written, "OtherStacks"), o->name,
                                  spec_at(other, "services"));
    }
    m->roots = stack_paths_decide(&(struct path_planner){ .stack = m->as_written,
                                                          .examine = stack_path_examine,
                                                          .bytes_max = UINT64_MAX,
                                                          .follow = stack_path_follow });
    spec_put(m->as_written, "OtherStacks", NULL);
    return m->roots != NULL;
}

/* A later project may write to a folder that this one only reads. */
static bool plan_paths_again(struct import *m)
{
    EACH_FIELD (root, m->roots) {
        for (const struct import *o = m + 1; o < m->end && at(root.value, "Volume") == NULL; o++)
            EACH_FIELD (other, o->roots) {
                if (at(other.value, "Volume") != NULL && paths_overlap(root.key, other.key))
                    return plan_paths(m);
            }
    }
    return true;
}

static bool make_plan(struct import *m)
{
    struct errmsg why;

    for (const struct import *o = m->first; o < m->end; o++)
        EACH_ITEM (other, at(m->project, "Others")) {
            if (text_is(other.value, "Project", o->name))
                spec_put(other.value, "Roots", json_incref(o->roots));
        }
    m->plan = import_plan_make(&(struct import_facts){ .project = m->project,
                                                       .stack = m->as_written,
                                                       .roots = m->roots,
                                                       .node = text_at(m->info, "Name"),
                                                       .survives = args_flag(m->args, "survive"),
                                                       .seems_written = import_files_seem_written },
                               &why);
    if (m->plan == NULL)
        return stack_report("%s", why.text);
    if (at(m->plan, "Override") != NULL && import_plan_write_override(m->plan, &m->override) < 0)
        return stack_report("out of memory");
    m->stack = read_files(m);
    if (m->stack == NULL)
        return false;
    import_add_identity(m->stack, m->project);
    spec_put(m->stack, "StartEmpty", json_pack("[s]", "*")); /* the import fills the volumes */
    return true;
}

bool import_has_room_to_mirror(const struct import *m)
{
    EACH_FIELD (s, at(m->stack, "services")) {
        if (strcmp(stack_label(s.value, LABEL_SURVIVE), "true") == 0)
            return import_files_check_mirroring(at(m->plan, "Copies"),
                                                text_at(m->info, "DockerRootDir"));
    }
    return true;
}

static bool measure(struct import *m)
{
    json_auto_t *stack = import_with_paths(m->stack, at(m->plan, "Roots"));
    json_t *copies = spec_at(m->plan, "Copies");

    if (!import_files_measure(copies, text_at(m->info, "DockerRootDir")))
        return false;
    if (import_files_fit_thin(copies, text_at(m->info, "DockerRootDir")))
        import_mirrored_choose(copies, stack);
    return import_has_room_to_mirror(m);
}

static bool check_plan(struct import *m)
{
    drop_shared_copies(m);
    /* The managers' warnings have to wait for the copies: so far they would be of empty volumes and missing images. */
    return check_names(m) &&
           import_files_check_owners(at(m->plan, "Uncopied"), at(m->project, "Owners")) &&
           import_is_acceptable(m, stack_check_quietly) && measure(m);
}

static void print_plan(const struct import *m)
{
    printable_printf(stdout, "the Compose project %s in %s becomes the stack %s\n", m->name,
                     text_at(m->project, "Dir"), m->name);
    if (*text_at(m->project, "Link") != '\0')
        printable_printf(stdout, "note: it moves along, because it shares %s\n",
                         text_at(m->project, "Link"));
    EACH_ITEM (line, at(m->project, "Notes"))
        printable_printf(stdout, "note: %s\n", text_at(line.value, ""));
    EACH_ITEM (c, at(m->plan, "Copies"))
        printable_printf(stdout, "+ volume %s (%.1f MB from %s, on %s)\n",
                         text_at(c.value, "Volume"), (double)number_at(c.value, "Bytes") / 1e6,
                         text_at(c.value, "What"), text_at(m->info, "Name"));
    EACH_ITEM (line, at(m->plan, "Paths"))
        printable_printf(stdout, "+ path %s\n", text_at(line.value, ""));
    if (m->override.len > 0)
        printable_printf(stdout, "+ file %s\n", m->override_path.text);
    EACH_ITEM (line, at(m->plan, "Notes"))
        printable_printf(stdout, "note: %s\n", text_at(line.value, ""));
    if (!args_flag(m->args, "dry-run"))
        return;
    EACH_FIELD (s, at(m->stack, "services"))
        printable_printf(stdout, "+ service %s\n", s.key);
    (void)puts(
        "the project would run while its files are copied, and stop only for the last changes");
}

static bool plan_all(struct import *first, struct import *end, bool (*step)(struct import *m))
{
    for (struct import *m = first; m < end; m++) {
        if (step(m))
            continue;
        if (*text_at(m->project, "Link") != '\0')
            (void)stack_report("project %s has to move along, because it shares %s; --alone leaves "
                               "it under Docker, cut off from the other",
                               m->name, text_at(m->project, "Link"));
        return false;
    }
    return true;
}

bool import_plan_paths(struct import *first, struct import *end)
{
    return plan_all(first, end, plan_paths);
}

bool import_plan_rest(struct import *first, struct import *end)
{
    if (!plan_all(first, end, plan_paths_again) || !plan_all(first, end, make_plan))
        return false;
    sort_by_networks(first, end);
    if (!plan_all(first, end, check_plan))
        return false;
    for (const struct import *m = first; m < end; m++)
        print_plan(m);
    return true;
}
