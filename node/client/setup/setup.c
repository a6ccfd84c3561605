/* node/client/setup/setup.c - Decides the next step for each machine that is being made a node. setup.h
 * has the phases. */
#include "node/client/setup/setup.h"

#include "base/check.h"
#include "base/err.h"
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
        FAIL(m, "it is %s; `shoal leave` there frees it%s",
             cluster[0] == '\0' ? "a worker of a cluster" : "a manager of another cluster",
             cluster[0] == '\0' ? ""
                                : ", or `shoal cluster forget` here lets you use that cluster");
    else if (!is_member(m) && s->cluster[0] != '\0')
        FAIL(m,
             "it is not in the cluster that this client remembers; `shoal node add` adds it, and "
             "`shoal cluster forget` lets you create another");
}

static bool needs_file(const struct setup *s, const struct setup_machine *m)
{
    return m->phase == PHASE_SEEN && !is_member(m) && !checks_runs_version(&m->facts, s->version);
}

static void judge(const struct setup *s, struct setup_machine *m)
{
    for (const struct setup_machine *o = s->machines; o < m && m->phase == PHASE_SEEN; o++)
        if (strcmp(o->facts.machine, m->facts.machine) == 0)
            FAIL(m, "it is the same machine as %s; name it once", o->name);
    if (m->phase == PHASE_SEEN && s->goal == SETUP_FIRST_MANAGER)
        judge_first(s, m);
    if (m->phase == PHASE_SEEN && !is_member(m) &&
        checks_of_newcomer(&m->facts, m->began, m->ended, s->manager, &m->problem) < 0)
        m->phase = PHASE_FAILED;
    if (needs_file(s, m) && !m->facts.release.has_systemd)
        FAIL(m, "it does not run systemd; install Shoal %s and start `shoal daemon` there first",
             s->version);
}

/* False: this program must be packed first. */
static bool choose_files(struct setup *s)
{
    EACH_MACHINE (s, m) {
        char why[RELEASE_WHY_CAP];
        int file;

        if (!needs_file(s, m))
            continue;
        file = release_choose(&m->facts.release, s->files, s->file_count, why);
        if (file >= 0)
            m->file = (size_t)file;
        else if (s->may_pack)
            return false;
        else
            FAIL(m, "%s; name that file with --package%s%s", why,
                 s->pack_problem.text[0] == '\0' ? "" : ". This program cannot send itself: ",
                 s->pack_problem.text);
    }
    return true;
}

static void begin_changes(struct setup *s, mono_ns now)
{
    s->is_judged = true;
    s->is_refused = count_in(s, PHASE_FAILED) > 0;
    if (s->is_refused)
        return;
    EACH_MACHINE (s, m) {
        if (needs_file(s, m))
            m->phase = PHASE_TO_INSTALL;
        else if (is_member(m) && s->goal != SETUP_FIRST_MANAGER)
            await(m, now);
        else
            m->phase = PHASE_TO_ENTER;
    }
}

/* --- The next action */

static bool needs_look(const struct setup *s)
{
    if (s->is_judged)
        return count_in(s, PHASE_AWAITED) > 0;
    if (s->has_looked || s->goal == SETUP_FIRST_MANAGER || count_in(s, PHASE_UNSEEN) > 0)
        return false;
    EACH_MACHINE (s, m)
        if (m->phase == PHASE_SEEN && is_member(m))
            return true;
    return false;
}

/* One machine at a time has the terminal. Managers enter one by one, as each changes the majority. */
static bool may_start(const struct setup *s, const struct setup_machine *m)
{
    size_t busy = 0;

    EACH_MACHINE (s, o) {
        bool is_entering = o->phase == PHASE_AWAITED || (o->phase == PHASE_TO_ENTER && o->is_busy);

        if (o->is_busy && o->may_ask && m->may_ask)
            return false;
        if (s->goal == SETUP_MANAGERS && m->phase == PHASE_TO_ENTER && is_entering)
            return false;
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
            return start_shared(s, STEP_PACK, out);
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
        FAIL(m, "ssh cannot log in: %s; check that `ssh` reaches it without a question", r->errors);
    else
        FAIL(m,
             "its user cannot become root: %s; log in as root, or as a user with sudo that needs "
             "no password",
             r->errors);
}

/* A daemon goes on with a request whose client was interrupted. */
static void on_inspected(struct setup_machine *m, mono_ns now)
{
    if (m->deadline == 0)
        m->deadline = mono_after(now, PATIENCE_NS);
    if (m->facts.daemon.state != DAEMON_ENTERING)
        m->phase = PHASE_SEEN;
    else if (now < m->deadline)
        m->due = mono_after(now, RETRY_NS);
    else
        FAIL(m,
             "its daemon is still entering a cluster after %d s; see `journalctl -u shoal` there",
             SETUP_PATIENCE_S);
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
        FAIL(m, "it did not describe itself; it must be a Linux machine whose ssh key allows any "
                "command");
    else if (m->phase == PHASE_UNSEEN)
        on_inspected(m, now);
    else if (m->phase == PHASE_TO_INSTALL && m->facts.daemon.state == DAEMON_ALONE)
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

void setup_on_packed(struct setup *s, const char *problem)
{
    s->is_busy = s->may_pack = false;
    (void)errmsg_set(&s->pack_problem, 0, "%s", problem);
}

static bool says(const json_t *node, const char *part, const char *name, const char *value)
{
    const char *text = json_string_value(json_object_get(json_object_get(node, part), name));

    return strcmp(str_or_empty(text), value) == 0;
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
                "there frees it");
    else if (s->goal == SETUP_MANAGERS && !says(node, "Spec", "Role", "manager"))
        FAIL(m,
             "it is a worker of this cluster already; `shoal node promote %s` makes it a manager",
             m->facts.daemon.node);
}

static void see_awaited(struct setup_machine *m, const json_t *node, mono_ns now)
{
    m->is_manager = says(node, "Spec", "Role", "manager");
    if (says(node, "Status", "State", "ready") &&
        (!m->is_manager || says(node, "ManagerStatus", "Reachability", "reachable")))
        m->phase = PHASE_READY;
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
        if (m->phase != PHASE_AWAITED && !(m->phase == PHASE_SEEN && is_member(m)))
            continue;
        if (s->looks_lost >= SETUP_LOOKS_LOST_MAX)
            FAIL(m, "it is a member, but the manager does not list its nodes; see `shoal node ls`");
        else if (nodes != NULL && m->phase == PHASE_SEEN)
            judge_member(s, m, find_node(nodes, m->facts.daemon.node));
        else if (nodes != NULL)
            see_awaited(m, find_node(nodes, m->facts.daemon.node), now);
    }
}
