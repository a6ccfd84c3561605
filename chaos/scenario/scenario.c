/* chaos/scenario/scenario.c - Lines to a struct scenario. What a fault's line says is read by
 * fault_line.c. */
#include "chaos/scenario/scenario.h"

#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/text/encoding.h"
#include "base/utf8.h"
#include "chaos/scenario/sites/lines.h"
#include "chaos/scenario/words.h"

enum { RECOVERY_DEFAULT_S = 60, DISK_DEFAULT_MIB = 1024 };
constexpr mono_ns TIME_MAX = SCENARIO_HOURS_MAX * 3600 * NS_PER_S;

static int parse_cluster(struct scenario *s, struct words *w, struct errmsg *why)
{
    uint64_t managers = s->managers, workers = s->workers;
    const struct value_def defs[] = {
        { "managers", VALUE_NUMBER, 1, 7, &managers },
        { "workers", VALUE_NUMBER, 0, 25, &workers },
        { "disk", VALUE_BYTES, 64 * MIB, 64 * GIB, &s->disk },
        { "disk-latency", VALUE_DURATION, 0, (int64_t)NS_PER_S, &s->disk_latency },
        { "disk-bandwidth", VALUE_BYTES, MIB, 64 * GIB, &s->disk_bandwidth },
    };

    if (values_parse(w, defs, ARRAY_LEN(defs), why) < 0)
        return ERR_INVALID;
    s->managers = (unsigned)managers;
    s->workers = (unsigned)workers;
    return 0;
}

static int take_name(struct words *w, char *out, size_t len, const char *of, struct errmsg *why)
{
    if (w->at >= w->count || strchr(w->items[w->at], '=') != NULL)
        return errmsg_set(why, ERR_INVALID, "the name of a %s is missing", of);
    if (strlen(w->items[w->at]) >= len)
        return errmsg_set(why, ERR_INVALID, "the name '%s' is too long", w->items[w->at]);
    (void)snprintf(out, len, "%s", w->items[w->at++]);
    return 0;
}

static int parse_service(struct scenario *s, struct words *w, struct errmsg *why)
{
    struct scenario_service *v = &s->services[s->service_count];
    uint64_t global = 0, start_first = 0;
    const struct value_def defs[] = {
        { "replicas", VALUE_NUMBER, 0, 1000, &v->replicas },
        { "port", VALUE_NUMBER, 1, 65535, &v->port },
        { "image", VALUE_TEXT, 0, sizeof(v->image), v->image },
        { "global", VALUE_NUMBER, 0, 1, &global },
        { "start-first", VALUE_NUMBER, 0, 1, &start_first },
        { "command", VALUE_REST, 0, sizeof(v->command), v->command },
    };

    if (s->service_count == SCENARIO_SERVICES_MAX)
        return errmsg_set(why, ERR_TOO_LARGE, "at most %d services", SCENARIO_SERVICES_MAX);
    *v = (struct scenario_service){ .replicas = 1 };
    if (take_name(w, v->name, sizeof(v->name), "service", why) < 0 ||
        values_parse(w, defs, ARRAY_LEN(defs), why) < 0)
        return ERR_INVALID;
    v->global = global != 0;
    v->start_first = start_first != 0;
    s->service_count++;
    return 0;
}

static const struct {
    const char *line, *word;
    enum probe_kind kind;
    uint64_t every_ms, clients;
} probes[] = {
    { "probe", "http", PROBE_HTTP, 100, 2 },       { "probe", "tcp", PROBE_TCP, 100, 2 },
    { "probe", "dns", PROBE_DNS, 200, 1 },         { "load", "writes", PROBE_WRITES, 100, 3 },
    { "load", "register", PROBE_REGISTER, 50, 4 },
};

const char *probe_word(enum probe_kind kind)
{
    return kind == PROBE_VALUES          ? "values"
           : kind == PROBE_DATA_REGISTER ? "register"
                                         : probes[kind].word;
}

static int parse_probe(struct scenario *s, struct words *w, struct errmsg *why)
{
    struct scenario_probe *p = &s->probes[s->probe_count];
    const struct value_def defs[] = {
        { "every", VALUE_DURATION, (int64_t)NS_PER_MS, (int64_t)(3600 * NS_PER_S), &p->every },
        { "clients", VALUE_NUMBER, 1, 64, &p->clients },
        { "port", VALUE_NUMBER, 1, 65535, &p->port },
        { "path", VALUE_TEXT, 0, sizeof(p->path), p->path },
    };
    const char *line = w->items[0], *word = w->count > 1 ? w->items[1] : "";

    if (s->probe_count == SCENARIO_PROBES_MAX)
        return errmsg_set(why, ERR_TOO_LARGE, "at most %d probes and loads", SCENARIO_PROBES_MAX);
    for (size_t i = 0; i < ARRAY_LEN(probes); i++) {
        if (strcmp(probes[i].line, line) != 0 || strcmp(probes[i].word, word) != 0)
            continue;
        *p = (struct scenario_probe){ .kind = probes[i].kind,
                                      .clients = probes[i].clients,
                                      .every = probes[i].every_ms * NS_PER_MS,
                                      .path = "/",
                                      .line = w->number };
        w->at = 2;
        if (p->kind < PROBE_WRITES &&
            take_name(w, p->target, sizeof(p->target), "service to probe", why) < 0)
            return ERR_INVALID;
        s->probe_count++;
        return values_parse(w, defs, ARRAY_LEN(defs), why);
    }
    return errmsg_set(why, ERR_INVALID, "%s must be %s, not '%s'", line,
                      line[0] == 'p' ? "http, tcp or dns" : "writes or register", word);
}

static int parse_owner(struct scenario *s, struct words *w, struct errmsg *why)
{
    s->has_owner = true;
    return w->count == 1 ? 0 : errmsg_set(why, ERR_INVALID, "nothing may follow 'owner'");
}

bool probe_uses_port(const struct scenario *s, const struct scenario_probe *p)
{
    for (size_t verb = 0; p->kind >= PROBE_VALUES && verb < DATA_VERBS; verb++)
        if (data_is_http(s->data[p->data].commands[verb]))
            return true;
    return p->kind <= PROBE_TCP;
}

const char *scenario_primary_command(const struct scenario *s, const char *service)
{
    for (size_t i = 0; i < s->primary_count; i++)
        if (strcmp(s->primaries[i].service, service) == 0)
            return s->primaries[i].command;
    return NULL;
}

static int parse_primary(struct scenario *s, struct words *w, struct errmsg *why)
{
    struct scenario_primary p = { .line = w->number };

    if (w->count < 3)
        return errmsg_set(why, ERR_INVALID, "must have the form: primary SERVICE COMMAND");
    if (s->primary_count == SCENARIO_SERVICES_MAX)
        return errmsg_set(why, ERR_TOO_LARGE, "at most %d primary lines", SCENARIO_SERVICES_MAX);
    if (take_name(w, p.service, sizeof(p.service), "service", why) < 0)
        return ERR_INVALID;
    if (scenario_primary_command(s, p.service) != NULL)
        return errmsg_set(why, ERR_INVALID, "'primary %s' is given twice", p.service);
    (void)snprintf(p.command, sizeof(p.command), "%s", words_rest(w));
    s->primaries[s->primary_count++] = p;
    return 0;
}

/* --- Commands and their options */

static int take_options(struct arguments *options, const struct words *w, struct errmsg *why)
{
    if (words_rest(w)[0] != '-')
        return errmsg_set(why, ERR_INVALID, "options are missing, such as: --name value");
    return arguments_parse(options, words_rest(w), why);
}

static int parse_daemon(struct scenario *s, struct words *w, struct errmsg *why)
{
    return take_options(&s->daemon_options, w, why);
}

static int parse_options(struct scenario *s, struct words *w, struct errmsg *why)
{
    char name[SCENARIO_NAME_MAX];

    if (take_name(w, name, sizeof(name), "service", why) < 0)
        return ERR_INVALID;
    for (size_t i = 0; i < s->service_count; i++)
        if (strcmp(s->services[i].name, name) == 0)
            return take_options(&s->services[i].options, w, why);
    return errmsg_set(why, ERR_INVALID, "there is no service '%s' above this line", name);
}

static int parse_setup(struct scenario *s, struct words *w, struct errmsg *why)
{
    struct scenario_command *c = &s->setups[s->setup_count];

    if (s->setup_count == SCENARIO_COMMANDS_MAX)
        return errmsg_set(why, ERR_TOO_LARGE, "at most %d setup lines", SCENARIO_COMMANDS_MAX);
    if (w->count < 3 || strcmp(w->items[w->at++], "shoal") != 0)
        return errmsg_set(why, ERR_INVALID, "a command is missing: setup shoal volume create data");
    (void)snprintf(c->text, sizeof(c->text), "%s", w->line);
    s->setup_count++;
    return arguments_parse(&c->arguments, words_rest(w), why);
}

/* expect "TEXT" in shoal ARGUMENT.. */
static int parse_expect_output(struct scenario *s, const struct words *w, struct errmsg *why)
{
    struct scenario_command *c = &s->expectations[s->expectation_count];
    struct arguments all = { 0 };

    if (s->expectation_count == SCENARIO_COMMANDS_MAX)
        return errmsg_set(why, ERR_TOO_LARGE, "at most %d expected texts", SCENARIO_COMMANDS_MAX);
    if (arguments_parse(&all, words_rest(w), why) < 0)
        return ERR_INVALID;
    if (all.count < 4 || arguments_at(&all, 0)[0] == '\0' ||
        strcmp(arguments_at(&all, 1), "in") != 0 || strcmp(arguments_at(&all, 2), "shoal") != 0)
        return errmsg_set(why, ERR_INVALID,
                          "must have the form: expect \"3/3\" in shoal service ls");
    (void)snprintf(c->text, sizeof(c->text), "%s", w->line);
    (void)snprintf(c->expected, sizeof(c->expected), "%s", arguments_at(&all, 0));
    arguments_add_from(&c->arguments, &all, 3);
    c->phase = (unsigned)s->phase_count - 1;
    s->expectation_count++;
    return 0;
}

const char *scenario_needs_lab(const struct scenario *s)
{
    if (s->data_count > 0)
        return "data";
    if (s->has_owner)
        return "owner";
    if (s->primary_count > 0)
        return "primary";
    if (s->topology.is_given)
        return "internet, site or network";
    if (s->elections >= 0 || s->down >= 0)
        return "expect elections= or down=";
    if (s->setup_count > 0)
        return s->setups[0].text;
    if (s->expectation_count > 0)
        return s->expectations[0].text;
    for (size_t i = 0; i < s->service_count; i++)
        if (s->services[i].options.count > 0)
            return "options of a service";
    return s->daemon_options.count > 0 ? "options of the daemon" : NULL;
}

static int parse_expect(struct scenario *s, struct words *w, struct errmsg *why)
{
    const struct value_def defs[] = {
        { "recovery", VALUE_DURATION, 0, (int64_t)(3600 * NS_PER_S), &s->recovery },
        { "replicas", VALUE_DURATION, 1, (int64_t)(3600 * NS_PER_S), &s->replicas },
        { "lost", VALUE_SHARE, 0, 1000000, &s->lost },
        { "outage", VALUE_DURATION, 1, (int64_t)(3600 * NS_PER_S), &s->outage },
        { "write-outage", VALUE_DURATION, 1, (int64_t)(3600 * NS_PER_S), &s->write_outage },
        { "elections", VALUE_NUMBER, 0, 1000000, &s->elections },
        { "down", VALUE_NUMBER, 0, 1000000, &s->down },
    };

    if (strspn(words_rest(w), "\"'") > 0)
        return parse_expect_output(s, w, why);
    s->limits_line = w->number;
    return values_parse(w, defs, ARRAY_LEN(defs), why);
}

/* --- Faults and phases */

static int next_phase(struct scenario *s, struct errmsg *why)
{
    const struct scenario_phase *last = &s->phases[s->phase_count - 1];
    bool used = last->random_for > 0 || s->expectation_count > 0 ||
                (s->fault_count > 0 && s->faults[s->fault_count - 1].phase == s->phase_count - 1);

    if (!used)
        return 0;
    if (s->phase_count == SCENARIO_PHASES_MAX)
        return errmsg_set(why, ERR_TOO_LARGE, "at most %d phases", SCENARIO_PHASES_MAX);
    s->phases[s->phase_count++] = (struct scenario_phase){ 0 };
    return 0;
}

static int add_fault(struct scenario *s, struct words *w, mono_ns at, uint64_t weight,
                     struct errmsg *why)
{
    struct scenario_fault *f = &s->faults[s->fault_count];

    if (s->fault_count == SCENARIO_FAULTS_MAX)
        return errmsg_set(why, ERR_TOO_LARGE, "at most %d faults", SCENARIO_FAULTS_MAX);
    *f = (struct scenario_fault){ .phase = (unsigned)s->phase_count - 1, .at = at };
    f->weight = weight;
    f->line = w->number;
    if (fault_line_parse(f, w, why) < 0)
        return ERR_INVALID;
    s->spares += f->kind == FAULT_JOIN ? f->nodes.terms[0].number : 0;
    s->fault_count++;
    return 0;
}

static int parse_at(struct scenario *s, struct words *w, struct errmsg *why)
{
    uint64_t at = 0;

    if (w->count < 3 || value_parse(w->items[1], VALUE_DURATION, &at) < 0 || (int64_t)at < 0)
        return errmsg_set(why, ERR_INVALID, "a time and a fault are missing: at 5s kill leader");
    if (at > TIME_MAX)
        return errmsg_set(why, ERR_TOO_LARGE, "at %s: a time is at most %dh", w->items[1],
                          SCENARIO_HOURS_MAX);
    w->at = 2;
    return add_fault(s, w, at, 0, why);
}

static int parse_then(struct scenario *s, struct words *w, struct errmsg *why)
{
    return next_phase(s, why) < 0 ? ERR_INVALID : add_fault(s, w, 0, 0, why);
}

static int parse_random(struct scenario *s, struct words *w, struct errmsg *why)
{
    uint64_t length = 0, every = 5 * NS_PER_S, drawn = 0;
    const struct value_def defs[] = {
        { "every", VALUE_DURATION, (int64_t)(100 * NS_PER_MS), (int64_t)(3600 * NS_PER_S), &every },
    };

    if (w->count < 2 || value_parse(w->items[1], VALUE_DURATION, &length) < 0 ||
        (int64_t)length <= 0 || length > TIME_MAX)
        return errmsg_set(why, ERR_INVALID, "a length of up to %dh is missing: random 60s every=5s",
                          SCENARIO_HOURS_MAX);
    w->at = 2;
    if (values_parse(w, defs, ARRAY_LEN(defs), why) < 0 || next_phase(s, why) < 0)
        return ERR_INVALID;
    s->phases[s->phase_count - 1] =
        (struct scenario_phase){ .random_for = length, .random_every = every, .line = w->number };
    for (const struct scenario_phase *p = s->phases; p < s->phases + s->phase_count; p++)
        drawn += p->random_for == 0 ? 0 : p->random_for / p->random_every + 1;
    return drawn <= SCENARIO_RANDOM_MAX
               ? 0
               : errmsg_set(why, ERR_TOO_LARGE,
                            "at most %d random faults: shorten the phase, or lengthen every=",
                            SCENARIO_RANDOM_MAX);
}

static int parse_choice(struct scenario *s, struct words *w, struct errmsg *why)
{
    uint64_t weight = 0;

    if (value_parse(w->items[0], VALUE_NUMBER, &weight) < 0 || weight == 0 || weight > 1000000)
        return errmsg_set(why, ERR_INVALID, "the weight '%s' must be 1 to 1000000", w->items[0]);
    if (s->phases[s->phase_count - 1].random_for == 0)
        return errmsg_set(why, ERR_INVALID, "a weight belongs below a line such as: random 60s");
    return add_fault(s, w, 0, weight, why);
}

static int parse_line(struct scenario *s, struct words *w, struct errmsg *why)
{
    static const struct {
        const char *word;
        int (*parse)(struct scenario *s, struct words *w, struct errmsg *why);
    } lines[] = {
        { "cluster", parse_cluster }, { "service", parse_service },
        { "probe", parse_probe },     { "load", parse_probe },
        { "at", parse_at },           { "then", parse_then },
        { "random", parse_random },   { "expect", parse_expect },
        { "daemon", parse_daemon },   { "setup", parse_setup },
        { "options", parse_options }, { "internet", internet_line_parse },
        { "site", site_line_parse },  { "network", network_line_parse },
        { "data", data_line_parse },  { "owner", parse_owner },
        { "primary", parse_primary },
    };
    const char *word = w->items[0];

    w->at = 1;
    if (word[0] >= '0' && word[0] <= '9')
        return parse_choice(s, w, why);
    for (size_t i = 0; i < ARRAY_LEN(lines); i++)
        if (strcmp(lines[i].word, word) == 0)
            return lines[i].parse(s, w, why);
    return errmsg_set(why, ERR_INVALID,
                      "a line must begin with cluster, internet, site, network, "
                      "daemon, setup, service, options, probe, "
                      "load, data, primary, owner, at, then, random, expect or a weight, not '%s'",
                      word);
}

/* --- What one line cannot know */

bool scenario_has_client(const struct scenario *s, enum probe_kind first, enum probe_kind last)
{
    for (size_t i = 0; i < s->probe_count; i++)
        if (s->probes[i].kind >= first && s->probes[i].kind <= last)
            return true;
    return false;
}

static int check_whole(const struct scenario *s, struct errmsg *why)
{
    unsigned machines = s->managers + s->workers;

    for (size_t i = 0; i < s->phase_count; i++) {
        uint64_t weights = 0;

        for (size_t k = 0; k < s->fault_count; k++)
            weights += s->faults[k].phase == i ? s->faults[k].weight : 0;
        if (s->phases[i].random_for > 0 && weights == 0)
            return errmsg_set(
                why, ERR_INVALID,
                "line %u: random faults are missing below 'random': 3 kill node for 5s",
                s->phases[i].line);
    }
    for (const struct scenario_fault *f = s->faults; f < s->faults + s->fault_count; f++) {
        machines += f->kind == FAULT_JOIN ? f->nodes.terms[0].number : 0;
        if (machines > CLUSTER_NODES_MAX)
            return errmsg_set(why, ERR_INVALID, "line %u: a lab has at most %d machines", f->line,
                              CLUSTER_NODES_MAX);
    }
    return topology_check(s, why) < 0 ? ERR_INVALID : 0;
}

static void take_title(struct scenario *s, const char *line)
{
    line += strspn(line, " \t#");
    if (s->title[0] == '\0')
        (void)snprintf(s->title, sizeof(s->title), "%s", line);
    utf8_repair(s->title);
}

/* Lines end as on Unix, Windows or old Macs. Returns the length, and in `next` where the next begins. */
static size_t line_length(const char *at, const char *end, const char **next)
{
    const char *stop = at;

    while (stop < end && *stop != '\n' && *stop != '\r')
        stop++;
    *next = stop == end ? end : stop + 1 + (stop[0] == '\r' && stop + 1 < end && stop[1] == '\n');
    return (size_t)(stop - at);
}

int scenario_parse(struct slice text, struct scenario *out, struct errmsg *why)
{
    const char *at = (const char *)text.ptr, *end = at + text.len;
    struct errmsg cause = { "" };

    *out = (struct scenario){ .managers = 3,
                              .workers = 2,
                              .disk = DISK_DEFAULT_MIB * MIB,
                              .phase_count = 1,
                              .recovery = RECOVERY_DEFAULT_S * NS_PER_S,
                              .lost = -1,
                              .elections = -1,
                              .down = -1 };
    topology_init(&out->topology);
    if (text.len > SCENARIO_TEXT_MAX)
        return errmsg_set(why, ERR_TOO_LARGE, "a scenario has at most %d bytes", SCENARIO_TEXT_MAX);
    for (unsigned number = 1; at < end; number++) {
        const char *next;
        size_t len = line_length(at, end, &next);
        struct words w;

        if (words_split(&w, at, len) < 0)
            return errmsg_set(why, ERR_TOO_LARGE, "line %u: has more than %d bytes or %d words",
                              number, SCENARIO_LINE_MAX - 1, WORDS_MAX);
        if (!utf8_is_valid(slice_of(w.line, strcspn(w.line, "#"))))
            return errmsg_set(why, ERR_INVALID, "line %u: " TEXT_NOT_UTF8, number);
        w.number = number;
        if (w.count == 0 && w.is_comment)
            take_title(out, w.line);
        if (w.count > 0 && parse_line(out, &w, &cause) < 0)
            return errmsg_set(why, ERR_INVALID, "line %u: %s", number, cause.text);
        at = next;
    }
    return data_lines_finish(out, why) < 0 ? ERR_INVALID : check_whole(out, why);
}
