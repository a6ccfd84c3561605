/* node/client/setup/run.c - Carries out the steps that make machines nodes of a cluster. Logins run side
 * by side in one poll(2) loop. Requests to the API are short, and block it. */
#include "node/client/setup/run.h"

#include <stdarg.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/check.h"
#include "base/err.h"
#include "base/sys/clock.h"
#include "node/client/cli/client/calls.h"
#include "node/client/cli/output/printable.h"
#include "node/client/setup/checks.h"
#include "node/client/setup/login.h"
#include "node/client/setup/packages.h"
#include "node/client/setup/script.h"

#define STEP_WAIT_NS    (NS_PER_S * 60 * 5)
#define INSTALL_WAIT_NS (NS_PER_S * 60 * 60)
#define PROGRESS        "say="

/* The host's side of a setup_machine. */
struct target {
    struct api_url url;
    const char *given;
    char name[sizeof(struct host_port) + 2];
    struct login login;
    bool is_logged_in, is_reported;
    size_t shown; /* bytes of the login's output */
    wall_ns began;
};

struct run {
    const struct setup_request *request;
    struct client *client;
    struct packages packages;
    struct setup setup;
    struct target *targets;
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

/* --- Steps that log in */

/* `data` follows the script on standard input. */
static void log_in(struct run *r, struct setup_machine *m, const char *step, const char *data)
{
    struct script_variables v = { .manager = r->request->manager, .advertise = address_of(r, m) };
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
        rc = login_start(l, &t->url, command.text, m->may_ask);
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
    json_auto_t *answer = NULL;
    struct errmsg why;
    int status = client_try(r->client, "POST",
                            is_manager ? "/swarm/token?role=manager" : "/swarm/token?role=worker",
                            NULL, &answer, why.text, sizeof(why.text));

    if (exit_of(status) != EXIT_OK) {
        (void)errmsg_prefix(&why, status, "the manager gave no join token");
        setup_on_failure(m, why.text);
        return;
    }
    if (!m->may_ask)
        say(stdout, target_of(r, m), "joining as a %s", is_manager ? "manager" : "worker");
    log_in(r, m, "join", text_at(answer, "Token"));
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
            say(stdout, t, "%.*s", (int)(len - skipped), line + skipped);
        t->shown += len + 1;
    }
}

static void advance(struct run *r, struct setup_machine *m)
{
    struct target *t = target_of(r, m);
    bool goes_on = login_advance(&t->login, clock_mono());
    struct script_result result = { .errors = t->login.errors.text, .began = t->began };

    show_progress(t);
    if (goes_on)
        return;
    result.status = login_end(&t->login);
    result.output = buf_slice(&t->login.output);
    result.ended = clock_wall();
    setup_on_script(&r->setup, m, &result, clock_mono());
    login_deinit(&t->login);
    t->is_logged_in = false;
}

/* --- Steps that block */

static void create(struct run *r, struct setup_machine *m)
{
    const struct target *t = target_of(r, m);
    json_auto_t *info = NULL;
    struct errmsg why = { "" };
    int status = client_point_at(r->client, api_url_of(t, m).text) < 0 ? ERR_INVALID : 200;

    if (exit_of(status) == EXIT_OK && m->facts.daemon.state == DAEMON_ALONE) {
        say(stdout, t, "creating the cluster");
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

static void pack(struct run *r)
{
    struct errmsg why;

    (void)printf("Packing Shoal %s from this computer's installation\n", r->packages.version);
    (void)fflush(stdout);
    if (packages_add_own(&r->packages, &why) == 0)
        r->setup.file_count = r->packages.count;
    setup_on_packed(&r->setup, why.text);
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
            say(stdout, target_of(r, m), "checking");
        log_in(r, m, "inspect", "");
        break;
    case STEP_INSTALL:
        if (!m->may_ask)
            say(stdout, target_of(r, m), "sending %s", r->packages.names[m->file]);
        log_in(r, m, "install", "");
        break;
    case STEP_JOIN:
        join(r, m);
        break;
    case STEP_CREATE:
        create(r, m);
        break;
    case STEP_PACK:
        pack(r);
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
        if (m->phase == PHASE_FAILED)
            say(stderr, t, "%s", m->problem.text);
        else if (m->phase == PHASE_READY)
            say(stdout, t, "ready as a %s with Shoal %s%s", m->is_manager ? "manager" : "worker",
                m->facts.daemon.version, m->is_changed ? "" : "; it was a member already");
    }
}

static void wait_for_logins(struct run *r, mono_ns now)
{
    mono_ns deadline = MIN(setup_deadline(&r->setup, now), mono_after(now, STEP_WAIT_NS));
    struct pollfd wanted[SETUP_AT_ONCE];
    size_t count = 0;

    for (size_t i = 0; i < r->setup.count; i++)
        if (r->targets[i].is_logged_in) {
            CHECK(count < SETUP_AT_ONCE);
            wanted[count++] = login_wanted(&r->targets[i].login);
            deadline = MIN(deadline, r->targets[i].login.deadline);
        }
    /* After a failure, one turn too many does no harm. */
    (void)poll(wanted, count, deadline <= now ? 0 : (int)((deadline - now) / NS_PER_MS) + 1);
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
        struct errmsg why;

        t->given = r->request->urls[i];
        if (api_url_parse(t->given, &t->url, &why) < 0 || t->url.scheme != API_SSH ||
            t->url.socket[0] != '\0') {
            (void)fprintf(stderr, "shoal: %s: must be ssh://[USER@]HOST[:PORT]\n", t->given);
            return false;
        }
        (void)snprintf(t->name, sizeof(t->name), "%s%s%s", at->host, at->port[0] == '\0' ? "" : ":",
                       at->port);
        r->setup.machines[i].name = t->name;
    }
    return true;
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
        if (rc == 0 && m->is_manager)
            rc = cli_context_add(known, api_url_of(&r->targets[i], m).text);
    }
    if (rc < 0)
        (void)fprintf(stderr, "shoal: %s\n", err_text(rc));
    else if (r->setup.is_refused)
        (void)fputs("shoal: no machine was changed\n", stderr);
    else if (ready < r->setup.count)
        (void)fprintf(stderr, "shoal: %zu of %zu machines are ready; the same command continues\n",
                      ready, r->setup.count);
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
                              .may_pack = request->package == NULL,
                              .has_terminal = isatty(STDIN_FILENO) == 1,
                              .manager = request->manager,
                              .cluster = str_or_empty(known->cluster) };
    if (r.targets == NULL || r.setup.machines == NULL) {
        (void)fputs("shoal: out of memory\n", stderr);
    } else if (!read_urls(&r)) {
        status = EXIT_USAGE;
    } else if (packages_open(&r.packages, request->package, &why) < 0) {
        (void)fprintf(stderr, "shoal: %s\n", why.text);
    } else {
        r.setup.file_count = r.packages.count;
        loop(&r);
        status = conclude(&r, known);
    }
    packages_close(&r.packages);
    free(r.setup.machines);
    free(r.targets);
    return status;
}
