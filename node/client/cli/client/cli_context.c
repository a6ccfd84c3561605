/* Reads and writes the saved context: the managers that commands use when no node is named. */
#include "node/client/cli/client/cli_context.h"

#include <ctype.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/sys/clock.h"
#include "base/sys/file.h"
#include "base/units.h"
#include "node/client/cli/client/calls.h"
#include "node/client/cli/output/printable.h"

#define FILE_NAME     "cluster.json"
#define NAME_LEN_MAX  128
#define ANSWER_WAIT_S 10 /* while there are other managers to try */

FIELDS_DEFINE(cli_context, CLI_CONTEXT_FIELDS);

static char selected[NAME_LEN_MAX + 1] = CLI_CONTEXT_DEFAULT;

/* "": the user has no home. */
static struct path directory(void)
{
    const char *config = getenv("XDG_CONFIG_HOME"), *home = getenv("HOME");

    if (!str_is_empty(config))
        return path_of("%.*s/shoal", PATH_MAX, config);
    return str_is_empty(home) ? (struct path){ "" } : path_of("%.*s/.config/shoal", PATH_MAX, home);
}

static struct path in_directory(const char *name)
{
    struct path dir = directory();

    return dir.text[0] == '\0' ? dir : path_of("%s/%s", dir.text, name);
}

static struct path file_of(const char *name)
{
    return in_directory(strcmp(name, CLI_CONTEXT_DEFAULT) == 0
                            ? FILE_NAME
                            : path_of("clusters/%s.json", name).text);
}

/* Every name that Docker permits for a context is one. */
static bool is_name(const char *text)
{
    for (size_t i = 0; text[i] != '\0'; i++)
        if (i == NAME_LEN_MAX ||
            !(isalnum((unsigned char)text[i]) || (i > 0 && strchr("_.+-", text[i]) != NULL)))
            return false;
    return text[0] != '\0';
}

bool cli_context_select(const char *name)
{
    char current[NAME_LEN_MAX + 2] = "";

    if (name == NULL) {
        IGNORE(file_read_text(in_directory("current").text, current, sizeof(current)));
        current[strcspn(current, "\r\n")] = '\0';
        name = str_or(current, CLI_CONTEXT_DEFAULT);
    }
    if (is_name(name)) {
        (void)snprintf(selected, sizeof(selected), "%.*s", NAME_LEN_MAX, name);
        return true;
    }
    printable_printf(
        stderr,
        "shoal: '%s' cannot name a cluster: use up to %d letters, digits and _.+-, and begin "
        "with a letter or digit\n",
        name, NAME_LEN_MAX);
    if (name == current)
        printable_printf(stderr, "shoal: correct or remove %s\n", in_directory("current").text);
    return false;
}

const char *cli_context_name(void)
{
    return selected;
}

bool cli_context_exists(void)
{
    return access(file_of(selected).text, F_OK) == 0;
}

static int read_file(const char *name, struct cli_context *out, struct errmsg *why)
{
    struct buf text;
    int rc;

    buf_init(&text, MIB);
    rc = file_read(AT_FDCWD, file_of(name).text, &text);
    if (rc == 0)
        rc = fields_from_json_text(&cli_context_type, buf_slice(&text), 0, out, why);
    buf_deinit(&text);
    return rc;
}

int cli_context_load(struct cli_context *out)
{
    struct errmsg why = { "" };
    int rc;

    *out = (struct cli_context){ 0 };
    rc = cli_context_exists() ? read_file(selected, out, &why) : 0;
    if (rc < 0)
        (void)fprintf(stderr,
                      "shoal: %s: %s; `shoal --context %s cluster forget` removes the file\n",
                      file_of(selected).text, str_or(why.text, err_text(rc)), selected);
    return rc;
}

static int list_one(struct str_map *all, const char *name)
{
    struct cli_context r = { 0 };
    int rc;

    if (!is_name(name) || access(file_of(name).text, F_OK) < 0)
        return 0;
    rc = read_file(name, &r, &(struct errmsg){ "" });
    rc = str_map_set(all, name, rc == 0 && r.managers.count > 0 ? r.managers.items[0] : "");
    fields_deinit(&cli_context_type, &r);
    return rc;
}

static int list_entry(void *all, UNUSED int dir_fd, const char *file)
{
    const char *dot = strrchr(file, '.');

    return dot == NULL ? 0 : list_one(all, path_of("%.*s", (int)(dot - file), file).text);
}

int cli_context_list(struct str_map *out)
{
    struct path dir = in_directory("clusters");
    int rc = list_one(out, CLI_CONTEXT_DEFAULT);

    return rc < 0 || access(dir.text, F_OK) < 0 ? rc : dir_each(dir.text, list_entry, out);
}

static int replace(const char *path, struct slice text)
{
    int rc = path[0] == '\0' ? -ENOENT : dir_make(in_directory("clusters").text, 0700);

    return rc < 0 ? rc : file_replace(path, text, 0600, FILE_SYNCED);
}

static int write_file(const struct cli_context *r)
{
    struct buf text;
    int rc;

    if (r->managers.count == 0)
        return unlink(file_of(selected).text) < 0 && errno != ENOENT ? err_errno() : 0;
    buf_init(&text, MIB);
    rc = fields_to_json_text(&cli_context_type, r, FIELDS_JSON_PLAIN, &text);
    if (rc == 0)
        rc = replace(file_of(selected).text, buf_slice(&text));
    buf_deinit(&text);
    return rc;
}

static int report_write(int rc, const char *path)
{
    if (rc < 0)
        (void)fprintf(stderr,
                      "shoal: cannot write %s: %s; set XDG_CONFIG_HOME to a directory of yours\n",
                      str_or(path, FILE_NAME), err_text(rc));
    return rc;
}

int cli_context_save(const struct cli_context *r)
{
    return report_write(write_file(r), file_of(selected).text);
}

int cli_context_use(void)
{
    struct path path = in_directory("current");

    return report_write(replace(path.text, slice_of_str(selected)), path.text);
}

static size_t index_of(const struct cli_context *r, const char *url)
{
    size_t i = 0;

    while (i < r->managers.count && strcmp(r->managers.items[i], url) != 0)
        i++;
    return i;
}

int cli_context_add(struct cli_context *r, const char *url)
{
    if (index_of(r, url) < r->managers.count || r->managers.count == CLI_CONTEXT_MANAGERS_MAX)
        return 0;
    return str_list_append(&r->managers, url);
}

static void move_to_end(struct str_list *list, size_t i)
{
    char *moved = list->items[i];

    memmove(&list->items[i], &list->items[i + 1], (list->count - i - 1) * sizeof(moved));
    list->items[list->count - 1] = moved;
}

bool cli_context_drop(struct cli_context *r, const char *url)
{
    size_t i = index_of(r, url);

    if (i == r->managers.count)
        return false;
    move_to_end(&r->managers, i);
    str_clear(&r->managers.items[--r->managers.count]);
    return true;
}

/* --- Choosing */

enum fitness { TOO_OLD, UNFIT, SLOW, WITHOUT_LEADER, FIT };

/* NULL: it is a manager of that cluster. */
static const char *flaw_of(const json_t *info, const char *cluster)
{
    const char *its_cluster = text_at(info, "Swarm.Cluster.ID");

    if (strcmp(text_at(info, "Swarm.LocalNodeState"), "locked") == 0)
        return "is locked";
    if (its_cluster[0] == '\0')
        return "is not a manager";
    return strcmp(its_cluster, cluster) == 0 ? NULL : "belongs to another cluster";
}

/* A manager reads the cluster's state only after it has asked the leader. */
static bool has_leader(struct client *c, const json_t *info)
{
    struct path path = path_of("/nodes/%.64s", text_at(info, "Swarm.NodeID"));
    struct buf answer;
    int status;

    buf_init(&answer, MIB);
    status = client_get(c, path.text, ANSWER_WAIT_S, &answer);
    buf_deinit(&answer);
    return exit_of(status) == EXIT_OK;
}

/* A quiet client polls: it will try again, so it does not wait forever for its last manager. */
static enum fitness try_manager(struct client *c, const struct cli_context *r, size_t i,
                                bool has_others, bool is_quiet)
{
    const mono_ns began = clock_mono();
    long last_wait_s = is_quiet ? CLIENT_POLL_S : 0;
    enum fitness fitness = UNFIT;
    struct buf answer;
    int status = ERR_INVALID;

    buf_init(&answer, MIB);
    if (client_point_at(c, r->managers.items[i]) == 0)
        status = client_get(c, "/info", has_others ? ANSWER_WAIT_S : last_wait_s, &answer);
    if (status > 0) {
        json_auto_t *info = json_loadb((const char *)answer.ptr, answer.len, 0, NULL);
        const char *flaw = flaw_of(info, r->cluster);

        if (flaw == NULL)
            fitness = !has_others || has_leader(c, info) ? FIT : WITHOUT_LEADER;
        else if (!is_quiet)
            (void)fprintf(stderr, "shoal: %s %s\n", r->managers.items[i], flaw);
    } else if (status == ERR_UNSUPPORTED) {
        fitness = TOO_OLD;
    } else if (has_others && clock_mono() - began > (ANSWER_WAIT_S - 1) * NS_PER_S) {
        fitness = SLOW;
    }
    buf_deinit(&answer);
    return fitness;
}

void cli_context_avoid(struct client *c, const char *node_id, char **out_url)
{
    struct cli_context r;
    const char *other = NULL;
    const bool is_loaded = cli_context_load(&r) == 0;

    client_set_chooser(c, NULL);
    for (size_t i = 0; is_loaded && i < r.managers.count && (other == NULL || *out_url == NULL);
         i++) {
        json_auto_t *info = NULL;
        struct buf answer;

        buf_init(&answer, MIB);
        if (client_point_at(c, r.managers.items[i]) == 0 &&
            client_get(c, "/info", ANSWER_WAIT_S, &answer) > 0)
            info = json_loadb((const char *)answer.ptr, answer.len, 0, NULL);
        buf_deinit(&answer);
        if (text_is(info, "Swarm.NodeID", node_id))
            IGNORE(str_set(out_url, r.managers.items[i])); /* or the context keeps it */
        else if (other == NULL && flaw_of(info, r.cluster) == NULL)
            other = r.managers.items[i];
    }
    if (other == NULL || client_point_at(c, other) < 0)
        client_set_chooser(c, cli_context_choose);
    fields_deinit(&cli_context_type, &r);
}

/* A login may be slow everywhere: on busy machines, or because it asks the user. */
static bool await_slow(struct client *c, const struct cli_context *r, const bool *is_slow,
                       bool is_quiet)
{
    for (size_t i = 0; i < r->managers.count; i++) {
        if (!is_slow[i])
            continue;
        if (!is_quiet)
            (void)fprintf(stderr, "shoal: waiting longer for the slow manager %s\n",
                          r->managers.items[i]);
        if (try_manager(c, r, i, /*has_others=*/false, is_quiet) == FIT)
            return true;
    }
    return false;
}

static bool choose_among(struct client *c, struct cli_context *r, bool is_quiet)
{
    bool is_slow[CLI_CONTEXT_MANAGERS_MAX] = { false };
    const char *without_leader = NULL;
    bool has_too_old = false;

    for (size_t i = 0; i < r->managers.count; i++) {
        enum fitness fitness = try_manager(c, r, i, r->managers.count > 1, is_quiet);

        is_slow[i] = fitness == SLOW;
        has_too_old |= fitness == TOO_OLD;
        if (fitness == WITHOUT_LEADER && without_leader == NULL)
            without_leader = r->managers.items[i];
        if (fitness != FIT)
            continue;
        if (i > 0) {
            (void)fprintf(stderr, "shoal: using the manager %s\n", r->managers.items[i]);
            while (i-- > 0)
                move_to_end(&r->managers, 0);
            IGNORE(write_file(r)); /* the order only saves time */
        }
        return true;
    }
    if (without_leader != NULL)
        return client_point_at(c, without_leader) == 0;
    if (await_slow(c, r, is_slow, is_quiet))
        return true;
    if (!is_quiet && !has_too_old) /* else the client has said how to upgrade */
        (void)fprintf(
            stderr,
            "shoal: no manager of the saved context can be used: name one with --host, or "
            "run `shoal --context %s cluster forget` if the cluster is gone\n",
            selected);
    return false;
}

bool cli_context_choose(struct client *c, bool is_quiet)
{
    struct cli_context r;
    bool is_chosen = cli_context_load(&r) == 0 && choose_among(c, &r, is_quiet);

    fields_deinit(&cli_context_type, &r);
    return is_chosen;
}
