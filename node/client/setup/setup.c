/* node/client/setup/setup.c - Decides the next step for each machine that is being made a node. setup.h
 * has the phases. */
#include "node/client/setup/setup.h"

#include <stdio.h>

#include "base/check.h"
#include "base/err.h"
#include "base/fields/json_each.h"
#include "base/previous/previous.h"
#include "node/client/setup/checks.h"

#define SSH_FAILED    255 /* ssh(1) */
#define LOOK_PAUSE_NS (200 * NS_PER_MS)
#define RETRY_NS      NS_PER_S
#define PATIENCE_NS   (SETUP_PATIENCE_S * NS_PER_S)

#define EACH_MACHINE(s, m) \
    for (struct setup_machine *m = (s)->machines; m < (s)->machines + (s)->count; m++)
#define FAIL(m, ...) \
    ((void)errmsg_set(&(m)->problem, ERR_INVALID, __VA_ARGS__), (m)->phase = PHASE_FAILED)

static size_t count_in(const struct setup *s, enum setup_phase phase)
{
    size_t count = 0;

    EACH_MACHINE (s, m)
        count += m->phase == phase;
    return count;
}

static bool is_member(const struct setup_machine *m)
{
    return m->facts.daemon.state == DAEMON_MEMBER;
}

static void await(struct setup_machine *m, mono_ns now)
{
    m->phase = PHASE_AWAITED;
    m->deadline = mono_after(now, PATIENCE_NS);
}

/* --- Judging: a machine that passes stays in PHASE_SEEN */

static void judge_first(const struct setup *s, struct setup_machine *m)
{
    const char *cluster = m->facts.daemon.cluster;

    if (is_member(m) &&
        (cluster[0] == '\0' || (s->cluster[0] != '\0' && strcmp(cluster, s->cluster) != 0)))
        FAIL(m, "it is %s; `shoal leave` there takes it out of that cluster%s",
             cluster[0] == '\0' ? "a worker of a cluster" : "a manager of another cluster",
             cluster[0] == '\0' ? "" : ", or --name with a new name lets you use that cluster");
    else if (!is_member(m) && !checks_is_returning(&m->facts) && s->cluster[0] != '\0')
        FAIL(m,
             "it is not in the cluster that this client remembers; `shoal node add` adds it, and "
             "`shoal init --name NAME` creates another");
}

bool setup_keeps_newer(const struct setup *s, const struct setup_machine *m)
{
    return !is_member(m) && !s->may_downgrade && m->facts.release.installed != RELEASE_NONE &&
           version_compare(m->facts.release.version, s->version) > 0;
}

bool setup_needs_file(const struct setup *s, const struct setup_machine *m)
{
    return m->phase == PHASE_SEEN && !is_member(m) && !setup_keeps_newer(s, m) &&
           !checks_runs_version(&m->facts, s->version);
}

/* A member keeps its version, and so does a machine that has a newer one. */
static void judge_version(const struct setup *s, struct setup_machine *m)
{
    const char *version = is_member(m)              ? m->facts.daemon.version
                          : setup_keeps_newer(s, m) ? m->facts.release.version
                                                    : s->version;

    if (release_or_previous(release_of(version)) >= RELEASE_PREVIOUS)
        return;
    if (is_member(m))
        FAIL(m,
             "it is in a cluster and runs Shoal %s, but this client needs %s or later; upgrade it "
             "first",
             version, release_name(RELEASE_PREVIOUS).text);
    else
        FAIL(m,
             "it would run Shoal %s, but a node needs %s or later; name newer release files with "
             "--package",
             version, release_name(RELEASE_PREVIOUS).text);
}

static void judge(const struct setup *s, struct setup_machine *m)
{
    for (const struct setup_machine *o = s->machines; o < m && m->phase == PHASE_SEEN; o++)
        if (strcmp(o->facts.machine, m->facts.machine) == 0)
            FAIL(m, "it is the same machine as %s; name it once", o->name);
    if (m->phase == PHASE_SEEN)
        judge_version(s, m);
    if (m->phase == PHASE_SEEN && s->goal == SETUP_FIRST_MANAGER)
        judge_first(s, m);
    if (m->phase == PHASE_SEEN && !is_member(m) &&
        checks_of_newcomer(&m->facts, m->began, m->ended, s->manager, &m->problem) < 0)
        m->phase = PHASE_FAILED;
    if (m->phase == PHASE_SEEN && setup_keeps_newer(s, m) &&
        !checks_runs_version(&m->facts, m->facts.release.version))
        FAIL(m,
             "it has Shoal %s, which is newer than %s, but is not running; run `systemctl restart "
             "shoal` there, or name the one file to install with --package",
             m->facts.release.version, s->version);
    if (setup_needs_file(s, m) && !m->facts.release.has_systemd)
        FAIL(m, "it does not run systemd; install Shoal %s and start `shoal daemon` there first",
             s->version);
    if (setup_needs_file(s, m) && m->facts.missing[0] != '\0')
        FAIL(m, "it lacks programs that the installation needs; install them there:%s",
             m->facts.missing);
}

/* False: files must be looked for first. */
static bool choose_files(struct setup *s)
{
    EACH_MACHINE (s, m) {
        char why[RELEASE_WHY_CAP];
        int file;

        if (!setup_needs_file(s, m))
            continue;
        file = release_choose(&m->facts.release, s->files, s->file_count, why);
        if (file >= 0)
            m->file = (size_t)file;
        else if (s->may_find)
            return false;
        else
            FAIL(m, "%s, of %sversion %s; name that file, or its folder or URL, with --package%s%s",
                 why,
                 s->goal == SETUP_FIRST_MANAGER || s->find_problem.text[0] == '\0'
                     ? ""
                     : "the cluster's ",
                 s->version, s->find_problem.text[0] == '\0' ? "" : ": ", s->find_problem.text);
    }
    return true;
}

/* A worker only dials out. */
const char *setup_firewall(const struct setup *s, const struct setup_machine *m)
{
    return s->keeps_firewall || s->goal == SETUP_WORKERS ? "" : m->facts.firewall;
}

static void go_on_installed(const struct setup *s, struct setup_machine *m, mono_ns now)
{
    if (is_member(m) && s->goal != SETUP_FIRST_MANAGER)
        await(m, now);
    else if (!is_member(m) && (m->new_name[0] != '\0' || setup_firewall(s, m)[0] != '\0'))
        m->phase = PHASE_TO_PREPARE;
    else
        m->phase = PHASE_TO_ENTER;
}

static void begin_changes(struct setup *s, mono_ns now)
{
    s->is_judged = true;
    s->is_refused = count_in(s, PHASE_FAILED) > 0;
    if (s->is_refused)
        return;
    EACH_MACHINE (s, m) {
        if (setup_needs_file(s, m))
            m->phase = PHASE_TO_INSTALL;
        else
            go_on_installed(s, m, now);
    }
}

/* --- The next action */

static bool needs_look(const struct setup *s)
{
    if (s->is_judged)
        return count_in(s, PHASE_AWAITED) > 0;
    if (s->has_looked || s->goal == SETUP_FIRST_MANAGER || count_in(s, PHASE_UNSEEN) > 0)
        return false;
    return count_in(s, PHASE_SEEN) > 0;
}

/* One machine at a time has the terminal. Managers enter one by one, as each changes the majority. */
static bool may_start(const struct setup *s, const struct setup_machine *m)
{
    size_t busy = 0;

    EACH_MACHINE (s, o) {
        bool is_entering = o->phase == PHASE_AWAITED || o->phase == PHASE_TO_DIAL ||
                           (o->phase == PHASE_TO_ENTER && o->is_busy);

        if (o->is_busy && o->may_ask && m->may_ask)
            return false;
        if (s->goal == SETUP_MANAGERS && m->phase == PHASE_TO_ENTER && is_entering)
            return false;
        if (o->is_busy && o->phase == PHASE_TO_DIAL && m->phase == PHASE_TO_DIAL)
            return false; /* both would log in to the same managers */
        busy += o->is_busy;
    }
    return busy < SETUP_AT_ONCE;
}

static bool next_of_machines(struct setup *s, mono_ns now, struct setup_action *out)
{
    EACH_MACHINE (s, m) {
        enum setup_step step;

        if (m->phase == PHASE_UNSEEN && m->due <= now)
            step = STEP_INSPECT;
        else if (m->phase == PHASE_TO_INSTALL)
            step = STEP_INSTALL;
        else if (m->phase == PHASE_TO_PREPARE)
            step = STEP_PREPARE;
        else if (m->phase == PHASE_TO_DIAL)
            step = STEP_DIAL;
        else if (m->phase == PHASE_TO_ENTER)
            step = s->goal == SETUP_FIRST_MANAGER ? STEP_CREATE : STEP_JOIN;
        else
            continue;
        if (m->is_busy || !may_start(s, m))
            continue;
        m->is_busy = true;
        m->is_changed |= step != STEP_INSPECT && !is_member(m);
        *out = (struct setup_action){ step, m };
        return true;
    }
    return false;
}

static bool start_shared(struct setup *s, enum setup_step step, struct setup_action *out)
{
    s->is_busy = true;
    *out = (struct setup_action){ .step = step };
    return true;
}

bool setup_next(struct setup *s, mono_ns now, struct setup_action *out)
{
    if (!s->is_judged && !s->is_busy && count_in(s, PHASE_UNSEEN) == 0 && !needs_look(s)) {
        EACH_MACHINE (s, m)
            judge(s, m);
        if (!choose_files(s))
            return start_shared(s, STEP_FIND, out);
        if (s->must_fetch && count_in(s, PHASE_FAILED) == 0)
            return start_shared(s, STEP_FETCH, out);
        begin_changes(s, now);
    }
    if (next_of_machines(s, now, out))
        return true;
    return !s->is_busy && needs_look(s) && s->look_due <= now && start_shared(s, STEP_LOOK, out);
}

mono_ns setup_deadline(const struct setup *s, mono_ns now)
{
    mono_ns deadline = needs_look(s) && !s->is_busy ? s->look_due : MONO_NEVER;

    EACH_MACHINE (s, m)
        if (m->phase == PHASE_UNSEEN && m->due > now)
            deadline = MIN(deadline, m->due);
    return deadline;
}

bool setup_is_over(const struct setup *s)
{
    return s->is_refused ||
           (s->is_judged && count_in(s, PHASE_READY) + count_in(s, PHASE_FAILED) == s->count);
}

/* --- Reports */

static void on_no_start(const struct setup *s, struct setup_machine *m,
                        const struct script_result *r)
{
    if (r->status == SSH_FAILED && s->has_terminal && !m->may_ask)
        m->may_ask = true; /* for an unknown host key, or a passphrase */
    else if (r->status == SSH_FAILED || r->status < 0)
        FAIL(m, "ssh cannot log in: %s; check that `ssh` can log in there without a prompt",
             r->errors);
    else
        FAIL(m,
             "its user cannot become root: %s; log in as root, or as a user with sudo that needs "
             "no password",
             r->errors);
}

static void on_returned(const struct setup *s, struct setup_machine *m, mono_ns now)
{
    m->has_returned = true;
    if (!is_member(m))
        FAIL(m, "Shoal is installed again, but the node is locked or has failed; see `shoal info` "
                "there");
    else if (s->goal == SETUP_FIRST_MANAGER)
        judge_first(s, m);
    if (m->phase != PHASE_FAILED)
        go_on_installed(s, m, now);
}

/* A daemon goes on with a request whose client was interrupted. */
static void on_inspected(const struct setup *s, struct setup_machine *m, mono_ns now)
{
    if (m->deadline == 0)
        m->deadline = mono_after(now, PATIENCE_NS);
    if (m->facts.daemon.state != DAEMON_ENTERING && s->is_judged)
        on_returned(s, m, now);
    else if (m->facts.daemon.state != DAEMON_ENTERING)
        m->phase = PHASE_SEEN;
    else if (now < m->deadline)
        m->due = mono_after(now, RETRY_NS);
    else
        FAIL(m,
             "its daemon is still entering a cluster after %d s; see `journalctl -u shoal` there",
             SETUP_PATIENCE_S);
}

static void inspect_again(struct setup_machine *m, mono_ns now)
{
    m->phase = PHASE_UNSEEN;
    m->deadline = mono_after(now, PATIENCE_NS);
}

void setup_on_script(struct setup *s, struct setup_machine *m, const struct script_result *r,
                     mono_ns now)
{
    CHECK(m->is_busy);
    m->is_busy = false;
    if (!facts_have_started(r->output) && r->status != 0) {
        on_no_start(s, m, r);
        return;
    }
    m->may_ask = false;
    m->began = r->began;
    m->ended = r->ended;
    if (r->status != 0)
        FAIL(m, "%s", str_or(r->errors, "the connection was lost"));
    else if (!facts_parse(r->output, &m->facts))
        FAIL(m, "it did not report its system; it must be a Linux machine on which your ssh key "
                "may run any command");
    else if (m->phase == PHASE_UNSEEN)
        on_inspected(s, m, now);
    else if (m->phase == PHASE_TO_INSTALL && m->facts.daemon.state == DAEMON_ALONE)
        go_on_installed(s, m, now);
    else if (m->phase == PHASE_TO_INSTALL && m->facts.has_membership)
        inspect_again(m, now);
    else if (m->phase == PHASE_TO_PREPARE && m->facts.daemon.state == DAEMON_ALONE)
        m->phase = PHASE_TO_ENTER;
    else if (m->phase == PHASE_TO_ENTER && is_member(m))
        await(m, now);
    else
        FAIL(m, "its daemon does not answer as expected; see `journalctl -u shoal` there");
}

void setup_on_created(struct setup_machine *m, const json_t *info, mono_ns now)
{
    m->is_busy = false;
    m->facts.daemon = facts_of_daemon(info);
    if (m->facts.daemon.cluster[0] == '\0')
        FAIL(m, "its daemon does not answer as a manager; see `journalctl -u shoal` there");
    else
        await(m, now);
}

void setup_on_failure(struct setup_machine *m, const char *why)
{
    m->is_busy = false;
    FAIL(m, "%s", why);
}

void setup_on_found(struct setup *s, const char *problem)
{
    s->is_busy = s->may_find = false;
    (void)errmsg_set(&s->find_problem, 0, "%s", problem);
}

void setup_on_fetched(struct setup *s)
{
    s->is_busy = s->must_fetch = false;
}

void setup_on_dialed(struct setup_machine *m, const char *cut_off)
{
    m->is_busy = false;
    m->phase = PHASE_READY;
    if (cut_off != NULL)
        FAIL(m,
             "it is a manager, but %s cannot connect to it at %s, so the cluster may not survive "
             "the loss of a manager; "
             "open that port, TCP and UDP, in its firewall and its provider's, or run `shoal node "
             "demote %s`",
             cut_off, m->manager_address, m->facts.daemon.node);
}

/* --- The cluster's nodes */

static const char *text_of(const json_t *node, const char *part, const char *name)
{
    return json_field_text(json_object_get(node, part), name);
}

static bool says(const json_t *node, const char *part, const char *name, const char *value)
{
    return value[0] != '\0' && strcmp(text_of(node, part, name), value) == 0;
}

static const json_t *node_named(const json_t *nodes, const char *name)
{
    for (size_t i = 0; i < json_array_size(nodes); i++)
        if (says(json_array_get(nodes, i), "Description", "Hostname", name))
            return json_array_get(nodes, i);
    return NULL;
}

/* The node that this machine once was. One that is ready may have its address in another network. */
static const json_t *former_node(const json_t *nodes, const struct facts *f)
{
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *node = json_array_get(nodes, i);

        if (says(node, "Status", "Addr", f->address) && !says(node, "Status", "State", "ready"))
            return node;
    }
    return NULL;
}

static const json_t *find_node(const json_t *nodes, const char *id)
{
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *node = json_array_get(nodes, i);

        if (strcmp(str_or_empty(json_string_value(json_object_get(node, "ID"))), id) == 0)
            return node;
    }
    return NULL;
}

static void judge_member(const struct setup *s, struct setup_machine *m, const json_t *node)
{
    if (node == NULL)
        FAIL(m, "it is a member of another cluster, or was removed from this one; `shoal leave` "
                "there takes it out of that cluster");
    else if (s->only_votes && !(says(node, "Spec", "Role", "manager") &&
                                says(node, "Spec", "Availability", "drain")))
        FAIL(m,
             "this machine is a node of this cluster already. To make it a voter (a manager that "
             "runs no tasks), run `shoal node update --voter %s`",
             m->facts.daemon.node);
    else if (s->goal == SETUP_MANAGERS && !says(node, "Spec", "Role", "manager"))
        FAIL(m,
             "it is a worker of this cluster already; `shoal node promote %s` makes it a manager",
             m->facts.daemon.node);
}

static void refuse_as_known(struct setup_machine *m, const json_t *node)
{
    const char *id = json_field_text(node, "ID");
    bool is_manager = says(node, "Spec", "Role", "manager");

    FAIL(m,
         "the cluster has a node %s at %s already, which is %s; if this machine replaces it, first "
         "run `%s%s%sshoal node rm --force %s`",
         text_of(node, "Description", "Hostname"), text_of(node, "Status", "Addr"),
         text_of(node, "Status", "State"), is_manager ? "shoal node demote " : "",
         is_manager ? id : "", is_manager ? "; " : "", id);
}

static bool shares_name(const struct setup *s, const struct setup_machine *m)
{
    EACH_MACHINE (s, o)
        if (o != m && m->facts.name[0] != '\0' &&
            (strcmp(o->facts.name, m->facts.name) == 0 || strcmp(o->name, m->facts.name) == 0))
            return true;
    return false;
}

/* A clone gets the name by which the user calls it. */
static void judge_newcomer(const struct setup *s, struct setup_machine *m, const json_t *nodes)
{
    const json_t *known = former_node(nodes, &m->facts),
                 *namesake = node_named(nodes, m->facts.name);

    if (checks_is_returning(&m->facts) && known == NULL && namesake == NULL)
        FAIL(m, "/var/lib/shoal belongs to a cluster, but this cluster does not list the machine "
                "as a node; move that directory away, and keep it if you need the volumes in it");
    if (m->facts.has_membership)
        return;
    if (known == NULL && (namesake != NULL || shares_name(s, m))) {
        (void)snprintf(m->new_name, sizeof(m->new_name), "%.63s", m->name);
        for (char *colon = m->new_name; (colon = strchr(colon, ':')) != NULL;)
            *colon = '-';
        known = node_named(nodes, m->new_name);
    }
    if (strcmp(m->new_name, m->facts.name) == 0)
        m->new_name[0] = '\0';
    if (known != NULL)
        refuse_as_known(m, known);
}

static void note_problems(struct setup_machine *m, const json_t *node)
{
    const json_t *problems = json_object_get(json_object_get(node, "Description"), "Problems");
    const json_t *names = json_object_get(problems, "MissingKernelModules");
    struct errmsg all = { "" };

    for (size_t i = 0; i < json_array_size(names); i++) {
        const struct errmsg before = all;

        errmsg_set(&all, 0, "%s %s", before.text,
                   str_or_empty(json_string_value(json_array_get(names, i))));
    }
    m->missing_modules = all;
    errmsg_set(&m->mirror_failure, 0, "%s",
               str_or_empty(json_string_value(json_object_get(problems, "CannotMountMirrors"))));
    m->reserves_nothing = json_is_true(json_object_get(problems, "ReservesNoSpace"));
}

static void see_awaited(struct setup_machine *m, const json_t *node, mono_ns now)
{
    /* Ignore the problems of a drained node, because it gets no tasks or volume copies. */
    if (!says(node, "Spec", "Availability", "drain"))
        note_problems(m, node);
    m->is_manager = says(node, "Spec", "Role", "manager");
    (void)snprintf(m->manager_address, sizeof(m->manager_address), "%s",
                   text_of(node, "ManagerStatus", "Addr"));
    if (says(node, "Status", "State", "ready") &&
        (!m->is_manager || says(node, "ManagerStatus", "Reachability", "reachable")))
        m->phase = m->is_manager ? PHASE_TO_DIAL : PHASE_READY;
    else if (now >= m->deadline)
        FAIL(m, "it is a member, but not ready after %d s; `shoal doctor` shows why",
             SETUP_PATIENCE_S);
}

void setup_on_nodes(struct setup *s, const json_t *nodes, mono_ns now)
{
    s->is_busy = false;
    s->has_looked |= nodes != NULL;
    s->looks_lost = nodes == NULL ? s->looks_lost + 1 : 0;
    s->look_due = mono_after(now, nodes == NULL ? RETRY_NS : LOOK_PAUSE_NS);
    EACH_MACHINE (s, m) {
        if (nodes != NULL && m->phase == PHASE_AWAITED && m->has_returned)
            judge_member(s, m, find_node(nodes, m->facts.daemon.node));
        if (m->phase != PHASE_AWAITED && m->phase != PHASE_SEEN)
            continue;
        if (s->looks_lost >= SETUP_LOOKS_LOST_MAX)
            FAIL(m, "the manager does not list its nodes; see `shoal node ls`");
        else if (nodes != NULL && m->phase == PHASE_SEEN && !is_member(m))
            judge_newcomer(s, m, nodes);
        else if (nodes != NULL && m->phase == PHASE_SEEN)
            judge_member(s, m, find_node(nodes, m->facts.daemon.node));
        else if (nodes != NULL)
            see_awaited(m, find_node(nodes, m->facts.daemon.node), now);
    }
}
