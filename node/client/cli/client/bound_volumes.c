/* This file finds the claimed volumes of a node, and warns when they stay behind. */
#include "node/client/cli/client/bound_volumes.h"

#include <stdio.h>
#include <string.h>

#include "base/sys/clock.h"
#include "node/client/cli/client/wait.h"
#include "node/client/cli/output/printable.h"
#include "node/shared/object/deletion.h"

#define SET_ASIDE_WAIT_NS (15 * NS_PER_S)

enum { ANONYMOUS_NAME_LEN = 64 };

json_t *bound_volumes(const json_t *rows, const char *node_id)
{
    json_t *names = json_array();

    EACH_ITEM (row, rows)
        if (text_is(row.value, "NodeID", node_id) &&
            (text_is(row.value, "State", "held") || text_is(row.value, "State", "new") ||
             text_is(row.value, "State", "missing")))
            (void)json_array_append_new(names, json_string(text_at(row.value, "Name")));
    return names;
}

/* --- Warnings */

/* A refusal is not printed: it must not get in the way of the command. False: no daemon answers. */
static bool ask(struct invocation *in, const char *path, json_t **out)
{
    char why[256];

    return client_try(in->client, "GET", path, NULL, out, why, sizeof(why)) >= 0;
}

static bool may_be_claimed(const json_t *volume)
{
    const char *name = text_at(volume, "Name");

    return strspn(name, "0123456789abcdef") != ANONYMOUS_NAME_LEN &&
           kept_name_of(name).how == KEPT_NOT && text_at(volume, "Options.device")[0] == '\0';
}

static bool has_volume(const json_t *volumes, const char *name)
{
    EACH_ITEM (v, volumes)
        if (text_is(v.value, "Name", name))
            return true;
    return false;
}

/* A move sets the old data aside. The volume's own name may still be listed after that. */
static bool has_moved(const char *volume, const json_t *before, const json_t *after)
{
    EACH_ITEM (v, after) {
        const char *name = text_at(v.value, "Name");
        const struct kept_name kept = kept_name_of(name);

        if (kept.how == KEPT_MOVED && strcmp(kept.of, volume) == 0 && !has_volume(before, name))
            return true;
    }
    return false;
}

static json_t *named_volumes(const json_t *before, const json_t *after)
{
    json_t *names = json_array();

    EACH_ITEM (v, before)
        if (may_be_claimed(v.value) && !has_moved(text_at(v.value, "Name"), before, after))
            (void)json_array_append_new(names, json_string(text_at(v.value, "Name")));
    return names;
}

static void warn(const char *node, const json_t *names, bool are_claimed)
{
    if (json_array_size(names) == 0)
        return;
    (void)fprintf(stderr, "shoal: warning: %s %s:", node,
                  are_claimed ? "held claimed volumes" : "has volumes that may be claimed");
    for (size_t i = 0; i < json_array_size(names); i++)
        printable_printf(stderr, " %s", json_string_value(json_array_get(names, i)));
    (void)fprintf(
        stderr,
        "\n%sThe data stays on that host, and tasks wait for it, unless a mirror takes over. To "
        "keep the data, join the host again and run `shoal volume move`. To continue from a copy "
        "or backup, run `shoal volume failover` or `shoal volume restore`.\n",
        are_claimed ? "" : "`shoal volume ls --cluster` on a manager shows which are claimed. ");
}

/* Only managers know the claims. */
int leave_with_warning(struct invocation *in, const char *query)
{
    json_auto_t *info = NULL, *rows = NULL, *own = NULL, *names = NULL, *answer = NULL,
                *left = NULL;

    if (!ask(in, "/info", &info) || !ask(in, "/volumes", &own))
        return EXIT_ERROR;
    if (json_array_size(at(own, "Volumes")) > 0 && !ask(in, "/cluster/volumes", &rows))
        return EXIT_ERROR;
    if (exit_of(call(in, "POST", NULL, &answer, "/swarm/leave%s", query)) != EXIT_OK)
        return EXIT_ERROR;
    print_warnings(answer);
    /* A worker may have handed volumes over meanwhile. Without an answer, the first list counts. */
    if (rows == NULL && json_array_size(at(own, "Volumes")) > 0)
        (void)ask(in, "/volumes", &left);
    names = rows != NULL ? bound_volumes(rows, text_at(info, "Swarm.NodeID"))
                         : named_volumes(at(own, "Volumes"), at(left, "Volumes"));
    warn("this node", names, rows != NULL);
    return EXIT_OK;
}

int remove_node_with_warning(struct invocation *in, const char *node, const char *query)
{
    json_auto_t *found = NULL, *rows = NULL, *names = NULL;
    char path[PATH_MAX_LEN + 32];

    (void)snprintf(path, sizeof(path), "/nodes/%s", in_url(in, node).text);
    if (!ask(in, path, &found) || (found != NULL && !ask(in, "/cluster/volumes", &rows)))
        return EXIT_ERROR;
    if (exit_of(call(in, "DELETE", NULL, NULL, "%s%s", path, query)) != EXIT_OK)
        return EXIT_ERROR;
    (void)puts(node);
    names = bound_volumes(rows, text_at(found, "ID"));
    warn(node, names, /*are_claimed=*/true);
    return EXIT_OK;
}

struct awaited_volume {
    struct invocation *in;
    const char *volume, *aside;
    mono_ns deadline;
    bool is_missing, is_in_image;
};

/* The data of the removed volume a->volume is kept for a while as another volume, a->aside. This
 * function polls until the user can get that data back with `shoal volume adopt`, or until the
 * deadline. The manager's list of volumes must show two things:
 * - a->aside has appeared.
 * - a->volume no longer lingers in the state "abandoned". */
static int look_for_aside(struct waiter *w)
{
    struct awaited_volume *a = w->ctx;
    json_auto_t *rows = NULL;
    bool has_claim = false;

    if (!ask(a->in, "/cluster/volumes", &rows) || rows == NULL)
        return EXIT_OK; /* only a manager has the list */
    a->is_missing = true;
    EACH_ITEM (row, rows) {
        a->is_missing = a->is_missing && !text_is(row.value, "Name", a->aside);
        if (text_is(row.value, "Name", a->aside))
            a->is_in_image = json_is_true(at(row.value, "InImage"));
        has_claim = has_claim || (text_is(row.value, "Name", a->volume) &&
                                  text_is(row.value, "State", "abandoned"));
    }
    return (a->is_missing || has_claim) && clock_mono() < a->deadline ? WAIT_AGAIN : EXIT_OK;
}

static void tell_of_aside(struct invocation *in, const char *volume, const char *aside)
{
    struct awaited_volume a = { in, volume, aside, clock_mono() + SET_ASIDE_WAIT_NS, false, false };

    (void)fflush(stdout);
    /* The removal has succeeded, even if this wait fails. */
    (void)wait_without_id(&(struct waiter){ .look = look_for_aside, .ctx = &a });
    printable_printf(stderr,
                     "shoal: the data of volume %s is %sset aside for a day, or less if disk space "
                     "runs low. To get the data back, run `shoal volume adopt %s`. To delete it "
                     "now, run `shoal volume rm %s`\n",
                     volume, a.is_missing ? "being " : "", aside, aside);
    if (a.is_in_image)
        (void)fputs("shoal: the data is still in the volume's disk image, and can be adopted once "
                    "the node has copied the files out. If the node's disk is too full, copying "
                    "waits for free space\n",
                    stderr);
    else if (a.is_missing)
        (void)fputs("shoal: the node must copy the volume's files before `shoal volume ls "
                    "--cluster` lists the set-aside data. If the node's disk is too full, copying "
                    "waits for free space. An empty volume will not appear in that list\n",
                    stderr);
}

void tell_of_removal(struct invocation *in, const char *volume, const json_t *found)
{
    if (at(found, "Protection") != NULL)
        printable_printf(stderr,
                         "shoal: warning: the removal of volume %s ends %s; a new volume of that "
                         "name is not protected\n",
                         volume, text_at(found, "Protection"));
    if (at(found, "SetAsideAs") != NULL)
        tell_of_aside(in, volume, text_at(found, "SetAsideAs"));
}

int remove_volume_with_warning(struct invocation *in, const char *volume)
{
    json_auto_t *found = NULL;
    char path[PATH_MAX_LEN + 32];

    (void)snprintf(path, sizeof(path), "/volumes/%s/protection", in_url(in, volume).text);
    if (!ask(in, path, &found) ||
        exit_of(call(in, "DELETE", NULL, NULL, "/volumes/%s", in_url(in, volume).text)) != EXIT_OK)
        return EXIT_ERROR;
    (void)puts(volume);
    tell_of_removal(in, volume, found);
    return EXIT_OK;
}
