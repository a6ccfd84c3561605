/* node/client/setup/run.c - Carries out the steps that make machines nodes of a cluster. Logins run side
 * by side in one poll(2) loop. Requests to the API are short, and block it. */
#include "node/client/setup/run.h"

#include <stdarg.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/check.h"
#include "base/err.h"
#include "base/sys/clock.h"
#include "base/sys/file.h"
#include "base/version.h"
#include "node/client/cli/client/calls.h"
#include "node/client/cli/output/meter.h"
#include "node/client/cli/output/printable.h"
#include "node/client/setup/checks.h"
#include "node/client/setup/login.h"
#include "node/client/setup/packages.h"
#include "node/client/setup/script.h"
#include "node/shared/remote/tcp.h"

#define STEP_WAIT_NS    (NS_PER_S * 60 * 5)
#define INSTALL_WAIT_NS (NS_PER_S * 60 * 60)
#define PROGRESS        "say="

/* The host's side of a setup_machine. */
struct target {
    struct api_url url;
    char given[API_URL_MAX - sizeof(API_URL_SUDO)];
    char name[sizeof(struct host_port) + 2];
    struct login login;
    bool is_logged_in, is_reported;
    size_t shown; /* bytes of the login's output */
    wall_ns began;
    struct meter meter;
    size_t asked, answered; /* STEP_DIAL: of the run's `managers` */
    bool is_remembered;     /* perhaps by another URL */
};

struct run {
    const struct setup_request *request;
    struct client *client;
    struct packages packages;
    struct setup setup;
    struct target *targets;
    struct cli_context managers; /* those that the client can name */
    size_t remembered;           /* so many of them, the first, are in its saved context */
};

static struct target *target_of(const struct run *r, const struct setup_machine *m)
{
    return &r->targets[m - r->setup.machines];
}

static void PRINTF_LIKE(3, 4) say(FILE *out, const struct target *t, const char *format, ...)
{
    char text[1024];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    (void)fprintf(out, "%s%s: ", out == stderr ? "shoal: " : "", t->name);
    printable_put(text, out);
    (void)fputc('\n', out);
    (void)fflush(out); /* people watch it */
}

static void begin_step(struct target *t, const char *verb, const char *object)
{
    meter_begin(&t->meter, clock_mono(), "%s: %s%s", t->name, verb, object);
}

struct url_text {
    char text[API_URL_MAX];
};

static struct url_text api_url_of(const struct target *t, const struct setup_machine *m)
{
    bool adds_sudo = m->facts.login_uid != 0 && !t->url.uses_sudo;
    struct url_text url;

    (void)snprintf(url.text, sizeof(url.text), "%s%s", t->given, adds_sudo ? API_URL_SUDO : "");
    return url;
}

static const char *address_of(const struct run *r, const struct setup_machine *m)
{
    return str_or(r->request->advertise, checks_address(&m->facts));
}

static const char *role_text(const struct run *r, bool is_manager)
{
    if (!is_manager)
        return "worker";
    return r->setup.only_votes ? "voter" : "manager";
}

/* --- Steps that log in */

/* `data` follows the script on standard input. */
static void log_in(struct run *r, struct setup_machine *m, const struct api_url *url,
                   const char *step, const char *data)
{
    struct script_variables v = { .manager = m->phase == PHASE_TO_DIAL ? m->manager_address
                                                                       : r->request->manager,
                                  .advertise = address_of(r, m),
                                  .name = m->new_name,
                                  .availability = r->setup.only_votes ? "drain" : "",
                                  .labels = r->request->labels,
                                  .firewall = setup_firewall(&r->setup, m) };
    struct target *t = target_of(r, m);
    struct login *l = &t->login;
    struct script_command command;
    struct errmsg why;
    int rc;

    *l = (struct login){ .file = -1, .deadline = mono_after(clock_mono(), STEP_WAIT_NS) };
    if (m->phase == PHASE_TO_INSTALL) {
        v.file = r->packages.names[m->file];
        v.sum = r->packages.files[m->file].sum;
        l->file = r->packages.files[m->file].fd;
        t->meter.total = r->packages.files[m->file].size;
        l->deadline = mono_after(clock_mono(), INSTALL_WAIT_NS);
    }
    buf_init(&l->input, MIB);
    script_write(step, &v, &l->input);
    command = script_command(l->input.len);
    buf_put_str(&l->input, data);
    t->shown = 0;
    t->began = clock_wall();
    rc = buf_error(&l->input);
    if (rc == 0)
        rc = login_start(l, url, command.text, m->may_ask);
    t->is_logged_in = rc == 0;
    if (rc < 0) {
        login_deinit(l);
        (void)errmsg_system(&why, rc, "cannot run ssh");
        setup_on_failure(m, why.text);
    }
}

static void join(struct run *r, struct setup_machine *m)
{
    bool is_manager = r->request->goal == SETUP_MANAGERS;
    json_auto_t *body = json_pack("{s:o}", "Labels", pairs_of(r->request->labels)), *answer = NULL;
    struct errmsg why;
    int status = client_try(r->client, "POST",
                            is_manager ? "/swarm/token?role=manager" : "/swarm/token?role=worker",
                            body, &answer, why.text, sizeof(why.text));

    if (exit_of(status) != EXIT_OK) {
        (void)errmsg_prefix(&why, status, "the manager gave no join token");
        setup_on_failure(m, why.text);
        return;
    }
    if (!m->may_ask)
        begin_step(target_of(r, m), "joining as a ", role_text(r, is_manager));
    log_in(r, m, &target_of(r, m)->url, "join", text_at(answer, "Token"));
}

static bool connects_from_here(const char *address)
{
    struct host_port at;
    struct errmsg why;
    int fd = host_port_parse(slice_of_str(address), &at) < 0 ? -1 : tcp_connect(&at, 0, &why);

    fd_close(fd);
    return fd >= 0;
}

/* Has the next manager connect to `m`; after the last one the step ends. */
static void dial_next(struct run *r, struct setup_machine *m)
{
    const struct str_list *managers = &r->managers.managers;
    struct target *t = target_of(r, m);
    struct api_url url;
    struct errmsg why;

    while (t->asked < managers->count) {
        if (api_url_parse(managers->items[t->asked++], &url, &why) < 0 || url.scheme == API_TLS)
            continue;
        if (url.scheme == API_SSH) {
            log_in(r, m, &url, "dial", "");
            return;
        }
        if (!connects_from_here(m->manager_address)) {
            setup_on_dialed(m, "this machine");
            return;
        }
        t->answered++;
    }
    if (t->answered == 0 && (number_at(r->request->info, "Swarm.Managers") > 1 ||
                             (m->is_changed && r->setup.goal == SETUP_MANAGERS)))
        say(stderr, t, "no manager could be asked over SSH to connect to %s; run `shoal doctor`",
            m->manager_address);
    setup_on_dialed(m, NULL);
}

/* `theirs` are the facts of the manager that was asked; NULL: it gave none. */
static void on_dialed(struct run *r, struct setup_machine *m, const struct facts *theirs)
{
    struct target *t = target_of(r, m);
    const char *manager = r->managers.managers.items[t->asked - 1];

    if (theirs == NULL) {
        say(stderr, t, "cannot ask %s to connect to it: %s", manager,
            str_or(t->login.errors.text, "the script did not run there"));
    } else if (strcmp(theirs->machine, m->facts.machine) == 0) {
        t->is_remembered |= t->asked <= r->remembered;
    } else if (theirs->daemon.cluster[0] != '\0') { /* it still is a manager */
        if (theirs->is_cut_off) {
            setup_on_dialed(m, manager);
            return;
        }
        t->answered++;
    }
    dial_next(r, m);
}

static void show_progress(struct target *t)
{
    const struct buf *output = &t->login.output;
    const uint8_t *end;

    while (t->shown < output->len &&
           (end = memchr(output->ptr + t->shown, '\n', output->len - t->shown)) != NULL) {
        const char *line = (const char *)output->ptr + t->shown;
        size_t len = (size_t)((const char *)end - line), skipped = strlen(PROGRESS);

        if (len > skipped && memcmp(line, PROGRESS, skipped) == 0)
            meter_begin(&t->meter, clock_mono(), "%s: %.*s", t->name, (int)(len - skipped),
                        line + skipped);
        t->shown += len + 1;
    }
}

static void advance(struct run *r, struct setup_machine *m)
{
    struct target *t = target_of(r, m);
    bool goes_on = login_advance(&t->login, clock_mono());
    struct script_result result = { .errors = t->login.errors.text, .began = t->began };
    bool is_dial = m->phase == PHASE_TO_DIAL, has_facts = false;
    struct facts theirs;

    show_progress(t);
    if (goes_on)
        return;
    result.status = login_end(&t->login);
    result.output = buf_slice(&t->login.output);
    result.ended = clock_wall();
    if (is_dial)
        has_facts = facts_parse(result.output, &theirs);
    else
        setup_on_script(&r->setup, m, &result, clock_mono());
    login_deinit(&t->login);
    t->is_logged_in = false;
    if (is_dial)
        on_dialed(r, m, has_facts ? &theirs : NULL);
}

/* --- Steps that block */

static void create(struct run *r, struct setup_machine *m)
{
    struct target *t = target_of(r, m);
    json_auto_t *info = NULL;
    struct errmsg why = { "" };
    int status = client_point_at(r->client, api_url_of(t, m).text) < 0 ? ERR_INVALID : 200;

    if (exit_of(status) == EXIT_OK && m->facts.daemon.state == DAEMON_ALONE &&
        r->request->create != NULL) {
        begin_step(t, "restoring the cluster", "");
        if (r->request->create(r->request->ctx, address_of(r, m)) != EXIT_OK)
            status = errmsg_set(&why, ERR_INVALID, "the cluster was not restored");
    } else if (exit_of(status) == EXIT_OK && m->facts.daemon.state == DAEMON_ALONE) {
        begin_step(t, "creating the cluster", "");
        (void)json_object_set_new(r->request->init, "AdvertiseAddr", json_string(address_of(r, m)));
        status = client_try(r->client, "POST", "/swarm/init", r->request->init, NULL, why.text,
                            sizeof(why.text));
    }
    if (exit_of(status) == EXIT_OK)
        status = client_try(r->client, "GET", "/info", NULL, &info, why.text, sizeof(why.text));
    if (exit_of(status) == EXIT_OK)
        setup_on_created(m, info, clock_mono());
    else
        setup_on_failure(m, str_or(why.text, "its daemon cannot be reached"));
}

static void find(struct run *r)
{
    struct packages *p = &r->packages;
    struct errmsg why = { "" };
    int rc = packages_open_default(p, &why);

    for (size_t i = 0; i < r->setup.count && rc == 0; i++) {
        const struct setup_machine *m = &r->setup.machines[i];
        char needed[RELEASE_WHY_CAP];
        struct errmsg cause;

        if (!setup_needs_file(&r->setup, m) ||
            release_choose(&m->facts.release, p->names, p->count, needed) >= 0)
            continue;
        begin_step(&r->targets[i], "packing this computer's installation", "");
        if (packages_add_own(p, &m->facts.release, &cause) < 0)
            (void)errmsg_set(&why, 0, "it is not in %s, and this program cannot send itself: %s",
                             p->folder, cause.text);
    }
    r->setup.file_count = p->count;
    setup_on_found(&r->setup, why.text);
}

static void fetch(struct run *r)
{
    for (size_t i = 0; i < r->setup.count; i++) {
        struct setup_machine *m = &r->setup.machines[i];
        struct errmsg why;

        if (m->facts.enforces_selinux)
            say(stderr, &r->targets[i],
                "SELinux is enforcing, with which Shoal is untested; containers get no labels");
        if (setup_keeps_newer(&r->setup, m))
            say(stderr, &r->targets[i],
                "it keeps Shoal %s, which is newer than %s; to replace it, name one file with "
                "--package",
                m->facts.release.version, r->setup.version);
        if (setup_needs_file(&r->setup, m) && packages_fetch(&r->packages, m->file, &why) < 0) {
            setup_on_failure(m, why.text);
            break;
        }
    }
    setup_on_fetched(&r->setup);
}

static void look(struct run *r)
{
    json_auto_t *nodes = NULL;
    struct errmsg why;

    IGNORE(client_try(r->client, "GET", "/nodes", NULL, &nodes, why.text, sizeof(why.text)));
    setup_on_nodes(&r->setup, nodes, clock_mono());
}

/* --- The loop */

static void act(struct run *r, struct setup_action a)
{
    struct setup_machine *m = a.machine;

    switch (a.step) {
    case STEP_INSPECT:
        if (m->due == 0 && !m->may_ask)
            begin_step(target_of(r, m), "checking", "");
        log_in(r, m, &target_of(r, m)->url, "inspect", "");
        break;
    case STEP_INSTALL:
        if (!m->may_ask)
            begin_step(target_of(r, m), "sending ", r->packages.names[m->file]);
        log_in(r, m, &target_of(r, m)->url, "install", "");
        break;
    case STEP_PREPARE:
        if (m->new_name[0] != '\0')
            begin_step(target_of(r, m), "its host name is not unique; naming the node ",
                       m->new_name);
        log_in(r, m, &target_of(r, m)->url, "prepare", "");
        break;
    case STEP_JOIN:
        join(r, m);
        break;
    case STEP_CREATE:
        create(r, m);
        break;
    case STEP_DIAL:
        if (r->managers.managers.count > 0)
            begin_step(target_of(r, m), "checking that the other managers reach ",
                       m->manager_address);
        dial_next(r, m);
        break;
    case STEP_FIND:
        find(r);
        break;
    case STEP_FETCH:
        fetch(r);
        break;
    case STEP_LOOK:
        look(r);
        break;
    }
}

static void report_ends(struct run *r)
{
    for (size_t i = 0; i < r->setup.count; i++) {
        const struct setup_machine *m = &r->setup.machines[i];
        struct target *t = &r->targets[i];

        if (t->is_reported)
            continue;
        t->is_reported = m->phase == PHASE_READY || m->phase == PHASE_FAILED;
        if (m->phase == PHASE_READY && m->is_manager)
            IGNORE(cli_context_add(&r->managers, api_url_of(t, m).text)); /* or it is not asked */
        if (m->phase == PHASE_READY && m->missing_modules.text[0] != '\0')
            say(stderr, t, "its kernel lacks these modules:%s; `shoal doctor` says what needs them",
                m->missing_modules.text);
        if (m->phase == PHASE_READY && m->mirror_failure.text[0] != '\0')
            say(stderr, t,
                "`survive: true` needs mirrored volumes, but this machine cannot store them: %s",
                m->mirror_failure.text);
        if (m->phase == PHASE_READY && m->reserves_nothing)
            say(stderr, t,
                "this machine's file system cannot reserve space for files, so mirrored volumes on "
                "this machine would stop working if the disk filled up; see `shoal doctor`");
        if (m->phase == PHASE_FAILED)
            say(stderr, t, "%s", m->problem.text);
        else if (m->phase == PHASE_READY)
            say(stdout, t, "ready as a %s with Shoal %s%s", role_text(r, m->is_manager),
                m->facts.daemon.version, m->is_changed ? "" : "; it was a member already");
    }
}

/* Not while ssh may be asking a question. */
static void show_meters(struct run *r, mono_ns now)
{
    for (size_t i = 0; i < r->setup.count; i++)
        if (r->setup.machines[i].may_ask && r->targets[i].is_logged_in)
            return;
    for (size_t i = 0; i < r->setup.count; i++)
        if (r->targets[i].is_logged_in || r->setup.machines[i].phase == PHASE_AWAITED)
            meter_show(&r->targets[i].meter, now, (uint64_t)r->targets[i].login.file_sent);
}

static void wait_for_logins(struct run *r, mono_ns now)
{
    mono_ns deadline = MIN(setup_deadline(&r->setup, now), mono_after(now, NS_PER_S));
    struct pollfd wanted[SETUP_AT_ONCE];
    size_t count = 0;

    for (size_t i = 0; i < r->setup.count; i++)
        if (r->targets[i].is_logged_in) {
            CHECK(count < SETUP_AT_ONCE);
            wanted[count++] = login_wanted(&r->targets[i].login);
            deadline = MIN(deadline, r->targets[i].login.deadline);
        }
    show_meters(r, now);
    /* After a failure, one turn too many does no harm. */
    (void)poll(wanted, (nfds_t)count,
               deadline <= now ? 0 : (int)((deadline - now) / NS_PER_MS) + 1);
    for (size_t i = 0; i < r->setup.count; i++)
        if (r->targets[i].is_logged_in)
            advance(r, &r->setup.machines[i]);
}

static void loop(struct run *r)
{
    for (;;) {
        mono_ns now = clock_mono();
        struct setup_action action;
        bool has_action = setup_next(&r->setup, now, &action);

        report_ends(r);
        if (has_action)
            act(r, action);
        else if (setup_is_over(&r->setup))
            return;
        else
            wait_for_logins(r, now);
    }
}

/* --- Before and after */

static bool read_urls(struct run *r)
{
    for (size_t i = 0; i < r->setup.count; i++) {
        struct target *t = &r->targets[i];
        const struct host_port *at = &t->url.at;
        const char *given = r->request->urls[i];
        struct errmsg why;

        (void)snprintf(t->given, sizeof(t->given), "%s%s",
                       strstr(given, "://") == NULL && strchr(given, '@') != NULL ? "ssh://" : "",
                       given);
        if (api_url_parse(t->given, &t->url, &why) < 0 || t->url.scheme != API_SSH ||
            t->url.socket[0] != '\0') {
            errmsg_set(&why, 0, "%.256s: must be ssh://[USER@]HOST[:PORT] or USER@HOST", t->given);
            (void)fprintf(stderr, "shoal: %s\n", why.text);
            return false;
        }
        (void)snprintf(t->name, sizeof(t->name), "%s%s%s", at->host, at->port[0] == '\0' ? "" : ":",
                       at->port);
        r->setup.machines[i].name = t->name;
    }
    return true;
}

static int list_managers(struct run *r, const struct cli_context *known)
{
    const json_t *info = r->request->info;
    int rc = 0;

    if (info == NULL || strcmp(r->setup.cluster, text_at(info, "Swarm.Cluster.ID")) == 0)
        r->remembered = known->managers.count;
    for (size_t i = 0; i < r->remembered && rc == 0; i++)
        rc = cli_context_add(&r->managers, known->managers.items[i]);
    return rc < 0 || info == NULL ? rc : cli_context_add(&r->managers, client_socket(r->client));
}

/* New nodes get the cluster's version, unless --package has only another. */
static int choose_version(struct run *r, struct errmsg *why)
{
    const char *running = text_at(r->request->info, "ServerVersion"), *place = r->request->package;
    struct packages *p = &r->packages;
    int rc;

    (void)snprintf(p->version, sizeof(p->version), "%s", str_or(running, shoal_version));
    p->keeps_version = place == NULL && running[0] != '\0';
    rc = place == NULL ? 0 : packages_open(p, place, why);
    if (rc < 0 || running[0] == '\0' || strcmp(p->version, running) == 0)
        return rc;
    if (!p->is_one_file && version_compare(p->version, running) < 0)
        return errmsg_set(why, ERR_CONFLICT,
                          "the cluster runs Shoal %s, and %s has only %s, which is older; get "
                          "the release files of the cluster's version. To install the older "
                          "version anyway, give --package the path of one release file",
                          running, place, p->version);
    printable_printf(stderr,
                     "shoal: the cluster runs Shoal %s, and new machines get %s; `shoal upgrade` "
                     "brings all nodes to one version\n",
                     running, p->version);
    return 0;
}

static int conclude(const struct run *r, struct cli_context *known)
{
    size_t ready = 0;
    int rc = 0;

    for (size_t i = 0; i < r->setup.count && rc == 0; i++) {
        const struct setup_machine *m = &r->setup.machines[i];

        if (m->phase != PHASE_READY)
            continue;
        ready++;
        if (r->setup.goal == SETUP_FIRST_MANAGER)
            rc = str_set(&known->cluster, m->facts.daemon.cluster);
        if (rc == 0 && m->is_manager && !r->targets[i].is_remembered)
            rc = cli_context_add(known, api_url_of(&r->targets[i], m).text);
    }
    if (rc < 0)
        (void)fprintf(stderr, "shoal: %s\n", err_text(rc));
    else if (r->setup.is_refused)
        (void)fputs("shoal: no machine was changed\n", stderr);
    else if (ready < r->setup.count)
        (void)fprintf(
            stderr,
            "shoal: %zu of %zu machines are ready; run the same command again to continue\n", ready,
            r->setup.count);
    return rc == 0 && ready == r->setup.count ? EXIT_OK : EXIT_ERROR;
}

int setup_run(const struct setup_request *request, struct client *client, struct cli_context *known)
{
    struct run r = { .request = request, .client = client };
    struct errmsg why;
    int status = EXIT_ERROR;

    r.targets = calloc(request->count, sizeof(*r.targets));
    r.setup = (struct setup){ .goal = request->goal,
                              .machines = calloc(request->count, sizeof(*r.setup.machines)),
                              .count = request->count,
                              .version = r.packages.version,
                              .files = r.packages.names,
                              .may_find = request->package == NULL,
                              .must_fetch = true,
                              .only_votes = request->only_votes,
                              .keeps_firewall = request->keeps_firewall,
                              .has_terminal = isatty(STDIN_FILENO) == 1,
                              .manager = request->manager,
                              .cluster = str_or_empty(known->cluster) };
    if (r.targets == NULL || r.setup.machines == NULL || list_managers(&r, known) < 0) {
        (void)fputs("shoal: out of memory\n", stderr);
    } else if (!read_urls(&r)) {
        status = EXIT_USAGE;
    } else if (choose_version(&r, &why) < 0) {
        printable_printf(stderr, "shoal: %s\n", why.text);
    } else {
        r.setup.file_count = r.packages.count;
        r.setup.may_downgrade = request->package != NULL && r.packages.is_one_file;
        loop(&r);
        status = conclude(&r, known);
    }
    fields_deinit(&cli_context_type, &r.managers);
    packages_close(&r.packages);
    free(r.setup.machines);
    free(r.targets);
    return status;
}
