/* chaos/lab/data.c - Clients of the user's own data: the `data` lines at work.
 *
 * Commands run in the containers of a global service that has the image, variables, secrets and networks
 * of the user's service. Each client keeps to one node, also while that is cut off. HTTP requests go from
 * outside to the published port. With a floating address, commands have the network of the outside too. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/clock.h"
#include "chaos/lab/api.h"
#include "chaos/lab/lab_impl.h"
#include "chaos/lab/machine.h"
#include "chaos/lab/sites/sites.h"
#include "chaos/lab/zone.h"
#include "chaos/scenario/judge.h"

enum { LIST_EVERY_S = 2, RETRY_MS = 300, HASTY_LOOK_MS = 20, OPS_OF_KEY = 100, SAID_MAX = 160 };
#define OUTPUT_MAX (64 * MIB)

static const struct scenario_data *data_of(const struct lab *lab, size_t probe)
{
    return &lab->scenario->data[lab->scenario->probes[probe].data];
}

/* --- The clients' service */

static bool needs_containers(const struct scenario_data *d)
{
    for (size_t verb = 0; verb < DATA_VERBS; verb++)
        if (d->commands[verb][0] != '\0' && !data_is_http(d->commands[verb]))
            return true;
    return false;
}

static json_t *client_spec(const struct scenario_data *d, const json_t *task)
{
    static const char *const inherited[] = {
        "Image", "Env", "User", "Secrets", "Configs", "Hosts"
    };
    json_t *container = json_pack("{s:[s,s,s], s:i, s:{s:[s]}}", "Command", "/bin/sh", "-c",
                                  "while sleep 3600; do :; done", "StopGracePeriod", 0,
                                  "Healthcheck", "Test", "NONE");
    const json_t *attached = api_at(task, "Networks");
    json_t *networks = json_array();
    char name[2 * SCENARIO_NAME_MAX];

    for (size_t i = 0; i < ARRAY_LEN(inherited); i++) /* absent ones are not set */
        IGNORE(json_object_set_new(
            container, inherited[i],
            json_deep_copy(api_at(api_at(task, "ContainerSpec"), inherited[i]))));
    if (d->image[0] != '\0')
        IGNORE(json_object_set_new(container, "Image", json_string(d->image)));
    for (size_t i = 0; i < json_array_size(attached); i++) /* without the service's aliases */
        IGNORE(json_array_append_new(
            networks,
            json_pack("{s:s}", "Target", api_text(json_array_get(attached, i), "Target"))));
    (void)snprintf(name, sizeof(name), DATA_CLIENT_PREFIX "%s", d->service);
    return json_pack("{s:s, s:{s:{}}, s:{s:o, s:o}}", "Name", name, "Mode", "Global",
                     "TaskTemplate", "ContainerSpec", container, "Networks", networks);
}

int data_clients_make(struct lab *lab, struct errmsg *why)
{
    int rc = 0;

    for (size_t i = 0; i < lab->scenario->data_count && rc == 0; i++) {
        const struct scenario_data *d = &lab->scenario->data[i];
        json_t *service = lab_service_get(lab, d->service),
               *spec = client_spec(d, api_at(service, "Spec.TaskTemplate"));

        if (service == NULL)
            rc = errmsg_set(why, ERR_INVALID, "data: there is no service '%s'", d->service);
        else if (needs_containers(d) && cluster_post(lab, "/services/create", spec, why) < 0)
            rc = ERR_INVALID; /* such as the name of an image: no network is to blame */
        json_decref(service);
        json_decref(spec);
    }
    return rc;
}

/* --- One command or request */

static bool go_outside(const struct lab *lab)
{
    return machine_enter_network(keeper_machine(lab->keeper, lab->node_count)->process_one) == 0;
}

static struct address_text endpoint_of(const struct lab *lab, size_t probe, size_t node)
{
    const struct address_text floating = zone_resolve(lab, data_of(lab, probe));
    struct address_text out = client_endpoint(lab, node, (unsigned)lab->ports[probe]);

    if (data_of(lab, probe)->address[0] != '\0')
        (void)snprintf(out.text, sizeof(out.text),
                       strchr(floating.text, ':') != NULL ? "[%.45s]:%u" : "%.45s:%u",
                       floating.text, (uint16_t)lab->ports[probe]);
    return out;
}

static enum answer_kind send_request(struct lab *lab, size_t probe, size_t node,
                                     const char *command, const struct data_variables *v,
                                     struct buf *output)
{
    bool is_get = command == data_of(lab, probe)->commands[DATA_GET];
    struct api_request r = { .timeout_ms = (unsigned)(data_of(lab, probe)->timeout / NS_PER_MS),
                             .answer = output };
    char url[4096 + 128], why[120] = "", *path, *body;
    struct buf line;
    int status = ERR_UNAVAILABLE;

    buf_init(&line, 4096);
    if (data_expand(command, v, &line) == 0 && go_outside(lab)) {
        r.method = (char *)line.ptr;
        path = (char *)line.ptr + strcspn(r.method, " ");
        *path++ = '\0';
        body = path + strcspn(path, " ");
        (void)snprintf(url, sizeof(url), "http://%s%.*s", endpoint_of(lab, probe, node).text,
                       (int)(body - path), path);
        body += strspn(body, " ");
        r.url = url;
        r.text = body[0] == '\0' ? NULL : body;
        status = api_call(&r, NULL, why, sizeof(why));
    }
    buf_deinit(&line);
    if (status == 404 && is_get) /* the register is empty */
        buf_clear(output);
    if ((status >= 200 && status < 300) || (status == 404 && is_get))
        return ANSWER_OK;
    if (status < 0)
        buf_putf(output, "\n%s", why);
    else
        buf_putf(output, "\nHTTP status %d", status);
    return status == ERR_UNAVAILABLE || (status >= 400 && status < 500) ? ANSWER_FAILED
                                                                        : ANSWER_UNKNOWN;
}

static pid_t client_on(struct lab *lab, size_t probe, size_t node)
{
    char name[2 * SCENARIO_NAME_MAX];

    (void)snprintf(name, sizeof(name), DATA_CLIENT_PREFIX "%s", data_of(lab, probe)->service);
    return host_process_of(lab, node, name);
}

/* A node that is off or drained has no client, and neither has a machine that is no member. */
static bool has_client(struct lab *lab, size_t probe, size_t node)
{
    return (lab->spares >> node & 1) == 0 &&
           (!needs_containers(data_of(lab, probe)) || client_on(lab, probe, node) != 0);
}

/* The first node from that one on that has a client and no fault; if there is none, that one. */
static size_t sound_node(struct lab *lab, size_t probe, size_t turn)
{
    uint64_t faulted = faulted_nodes(lab);

    for (size_t i = 0; i < lab->node_count; i++) {
        size_t node = (turn + i) % lab->node_count;

        if ((faulted >> node & 1) == 0 && has_client(lab, probe, node))
            return node;
    }
    return turn % lab->node_count;
}

static enum answer_kind run_command(struct lab *lab, size_t probe, size_t node, const char *command,
                                    const struct data_variables *v, struct buf *output)
{
    const char *floating = data_of(lab, probe)->address;
    pid_t container = client_on(lab, probe, node);
    struct arguments variables = { 0 }, line = shell_command(command);
    int rc = ERR_UNAVAILABLE;

    arguments_add(&variables, "KEY=%llu", (unsigned long long)v->key);
    arguments_add(&variables, "OLD=%llu", (unsigned long long)v->old);
    arguments_add(&variables, "N=%llu", (unsigned long long)v->value);
    if (floating[0] != '\0')
        arguments_add(&variables, "ADDRESS=%s", zone_resolve(lab, data_of(lab, probe)).text);
    if (container != 0 && (floating[0] == '\0' || go_outside(lab)))
        rc = container_run(container, floating[0] == '\0', &line, &variables,
                           (unsigned)(data_of(lab, probe)->timeout / NS_PER_MS), output);
    if (rc == ERR_UNAVAILABLE)
        buf_put_str(output, "no container of the client runs");
    return rc == 0 ? ANSWER_OK : rc == ERR_UNAVAILABLE ? ANSWER_FAILED : ANSWER_UNKNOWN;
}

/* `output` gets what it printed, in the place of what it had. */
static enum answer_kind perform(struct lab *lab, size_t probe, size_t node, enum data_verb verb,
                                const struct data_variables *v, struct buf *output)
{
    const struct scenario_data *d = data_of(lab, probe);
    const char *command = d->commands[verb];
    enum answer_kind outcome;

    buf_clear(output);
    if (data_has_name(d) && zone_resolve(lab, d).text[0] == '\0') {
        buf_putf(output, "%s has no record; add `setup shoal address create --hook public %s`",
                 d->address, d->address);
        return ANSWER_FAILED;
    }
    outcome =
        (data_is_http(command) ? send_request : run_command)(lab, probe, node, command, v, output);
    return outcome == ANSWER_UNKNOWN && data_is_refusal(d, buf_slice(output)) ? ANSWER_FAILED
                                                                              : outcome;
}

/* The end of an output, as one line of plain characters. */
static const char *said(const struct buf *output, char out[SAID_MAX + 1])
{
    size_t len = 0;

    for (size_t i = output->len - MIN(output->len, (size_t)SAID_MAX); i < output->len; i++) {
        bool plain = output->ptr[i] > ' ' && output->ptr[i] < 127;

        if (plain || (len > 0 && out[len - 1] != ' '))
            out[len++] = (char)(plain ? output->ptr[i] : ' ');
    }
    out[len] = '\0';
    return len == 0 ? "it failed or timed out without any output" : out;
}

/* --- Values */

static enum answer_kind write_value(struct lab *lab, struct record_op *op, struct buf *output)
{
    struct ledger *ledger = &lab->ledgers[op->probe];
    struct data_variables v = { 0 };
    enum answer_kind outcome = ANSWER_FAILED;

    (void)pthread_mutex_lock(&lab->lock);
    v.value = ledger_begin(ledger, op->node, op->called);
    lab->record->incomplete |= v.value == 0;
    (void)pthread_mutex_unlock(&lab->lock);
    if (v.value == 0)
        return outcome;
    op->kind = OP_WRITE;
    op->key = (uint32_t)v.value;
    outcome = perform(lab, op->probe, op->node, DATA_WRITE, &v, output);
    (void)pthread_mutex_lock(&lab->lock);
    ledger_end(ledger, v.value, outcome, clock_mono());
    (void)pthread_mutex_unlock(&lab->lock);
    if (outcome == ANSWER_OK)
        lab->acknowledged_at[op->probe] = clock_mono();
    return outcome;
}

static enum answer_kind list_values(struct lab *lab, size_t probe, size_t node, struct buf *output)
{
    mono_ns called = clock_mono();
    enum answer_kind outcome =
        perform(lab, probe, node, DATA_LIST, &(struct data_variables){ 0 }, output);

    (void)pthread_mutex_lock(&lab->lock);
    if (outcome == ANSWER_OK)
        ledger_list(&lab->ledgers[probe], called, clock_mono(), buf_slice(output));
    (void)pthread_mutex_unlock(&lab->lock);
    return outcome;
}

static enum answer_kind prepare(struct lab *lab, size_t probe, size_t node, struct buf *output)
{
    return data_of(lab, probe)->commands[DATA_PREPARE][0] == '\0'
               ? ANSWER_OK
               : perform(lab, probe, node, DATA_PREPARE, &(struct data_variables){ 0 }, output);
}

/* Lists come from the nodes without a fault, in turn. A database that began anew has no table to
 * list; an application would then make it, as this does. */
static void *keep_listing(void *ctx)
{
    struct lab *lab = ctx;
    struct buf output;

    buf_init(&output, OUTPUT_MAX);
    for (size_t turn = 0; !lab->stopping; turn++) {
        for (size_t i = 0; i < lab->scenario->probe_count; i++) {
            size_t node;

            if (lab->scenario->probes[i].kind != PROBE_VALUES)
                continue;
            node = sound_node(lab, i, turn);
            if (list_values(lab, i, node, &output) != ANSWER_OK)
                (void)prepare(lab, i, node, &output); /* the next list tells */
        }
        for (mono_ns due = mono_after(clock_mono(), LIST_EVERY_S * NS_PER_S);
             clock_mono() < due && !lab->stopping && !lab->wants_list;)
            lab_sleep(lab, LAB_LOOK_MS * NS_PER_MS);
        lab->wants_list = false;
    }
    buf_deinit(&output);
    return NULL;
}

/* --- Before a power cut
 *
 * A mirrored volume flushes by itself several times a second. A server that never syncs would lose nothing
 * if that happened between its last write and the cut, so one more client writes without a pause until then.
 * Its values are judged, but its requests do not count for `expect`. */

struct hasty_client {
    struct lab *lab;
    size_t probe;
};

static void *write_before_cuts(void *ctx)
{
    struct hasty_client *c = ctx;
    struct buf output;

    buf_init(&output, OUTPUT_MAX);
    while (!c->lab->stopping) {
        struct record_op op = { .called = clock_mono(), .probe = (uint16_t)c->probe };

        if (c->lab->is_cut_near) {
            op.node = (uint8_t)sound_node(c->lab, c->probe, 0);
            if (write_value(c->lab, &op, &output) == ANSWER_OK)
                continue;
        }
        lab_sleep(c->lab, HASTY_LOOK_MS * NS_PER_MS);
    }
    buf_deinit(&output);
    free(c);
    return NULL;
}

static int start_hasty_client(struct lab *lab, size_t probe)
{
    struct hasty_client *c = malloc(sizeof(*c));
    int rc;

    if (c == NULL)
        return -ENOMEM;
    *c = (struct hasty_client){ .lab = lab, .probe = probe };
    rc = lab_thread(lab, write_before_cuts, c);
    if (rc < 0)
        free(c);
    return rc;
}

void data_before_power_cut(struct lab *lab)
{
    const mono_ns awake = mono_after(clock_mono(), HASTY_LOOK_MS * NS_PER_MS);

    lab->is_cut_near = true;
    if ((faulted_nodes(lab) & ~lab->spares) !=
        0) /* faults that overlap keep their planned distance */
        return;
    for (size_t i = 0; i < lab->scenario->probe_count; i++)
        while (lab->scenario->probes[i].kind == PROBE_VALUES && lab->acknowledged_at[i] < awake &&
               clock_mono() < awake + NS_PER_S)
            lab_sleep(lab, NS_PER_MS);
}

/* --- Registers: a fresh key after some operations, since a history is checked as a whole */

static struct data_variables next_variables(struct lab *lab, size_t probe)
{
    struct data_register *state = &lab->registers[probe];
    struct data_variables v;

    (void)pthread_mutex_lock(&lab->lock);
    v.key = state->ops / OPS_OF_KEY;
    v.value = LEDGER_FIRST + state->ops++;
    v.old = state->last_read;
    (void)pthread_mutex_unlock(&lab->lock);
    return v;
}

static void use_register(struct lab *lab, struct record_op *op, enum data_verb verb,
                         const struct data_variables *v, struct buf *output)
{
    struct slice answer;

    op->outcome = (uint8_t)perform(lab, op->probe, op->node, verb, v, output);
    answer = buf_slice(output);
    op->kind = verb == DATA_GET ? OP_READ : verb == DATA_SET ? OP_SET : OP_CHANGE;
    op->key = (uint32_t)v->key;
    op->expected = v->old;
    op->value = verb == DATA_GET ? ledger_next_value(&answer) : v->value;
    while (verb == DATA_SWAP && answer.len > 0 && !op->matched)
        op->matched = ledger_next_value(&answer) == v->value;
}

/* --- A client's turn */

/* Returns the operation as it was recorded. `v` is for registers. */
static struct record_op operate(struct lab *lab, size_t probe, size_t client, enum data_verb verb,
                                struct data_variables v, struct buf *output)
{
    struct record_op op = { .called = clock_mono(),
                            .probe = (uint16_t)probe,
                            .client = (uint16_t)client,
                            .node = (uint8_t)(client % lab->node_count) };

    if (verb == DATA_WRITE)
        op.outcome = (uint8_t)write_value(lab, &op, output);
    else
        use_register(lab, &op, verb, &v, output);
    (void)pthread_mutex_lock(&lab->lock);
    op.returned = clock_mono();
    record_op(lab->record, &op);
    if (verb == DATA_GET && op.outcome == ANSWER_OK)
        lab->registers[probe].last_read = op.value;
    (void)pthread_mutex_unlock(&lab->lock);
    return op;
}

static bool has_swap(const struct lab *lab, size_t probe)
{
    return data_of(lab, probe)->commands[DATA_SWAP][0] != '\0';
}

void data_turn(struct lab *lab, size_t probe, unsigned client, struct prng *p)
{
    static const enum data_verb verbs[] = { DATA_GET, DATA_GET, DATA_SET, DATA_SWAP };
    struct data_variables v = { 0 };
    enum data_verb verb = DATA_WRITE;
    struct buf output;

    if (!has_client(lab, probe, client % lab->node_count))
        return;
    if (lab->scenario->probes[probe].kind != PROBE_VALUES) {
        v = next_variables(lab, probe);
        verb = verbs[prng_below(p, ARRAY_LEN(verbs))];
    }
    if (verb == DATA_SWAP && (v.old == 0 || !has_swap(lab, probe)))
        verb = DATA_SET;
    buf_init(&output, OUTPUT_MAX);
    (void)operate(lab, probe, client, verb, v, &output); /* it is recorded */
    buf_deinit(&output);
}

/* --- Before the faults
 *
 * Each command must have worked once: a wrong command would otherwise pass as an outage. These
 * functions return the one that has not, or DATA_VERBS. */

static enum data_verb try_values(struct lab *lab, size_t probe, size_t node, struct buf *output)
{
    const struct ledger *l = &lab->ledgers[probe];

    if (operate(lab, probe, node, DATA_WRITE, (struct data_variables){ 0 }, output).outcome !=
        ANSWER_OK)
        return DATA_WRITE;
    if (list_values(lab, probe, node, output) != ANSWER_OK)
        return DATA_LIST;
    for (size_t i = 0; i < l->count; i++)
        if (l->values[i].copies > 0)
            return DATA_VERBS;
    buf_put_str(output, "\n(the value that was just written is not in this list)");
    return DATA_LIST;
}

static enum data_verb try_register(struct lab *lab, size_t probe, size_t node, struct buf *output)
{
    struct data_variables v = next_variables(lab, probe);
    struct record_op op = operate(lab, probe, node, DATA_SET, v, output);

    if (op.outcome != ANSWER_OK)
        return DATA_SET;
    op = operate(lab, probe, node, DATA_GET, v, output);
    if (op.outcome == ANSWER_OK && op.value != v.value)
        buf_put_str(output, "\n(this is not the value that was just set)");
    if (op.outcome != ANSWER_OK || op.value != v.value)
        return DATA_GET;
    if (!has_swap(lab, probe))
        return DATA_VERBS;
    v.old = v.value;
    v.value = next_variables(lab, probe).value;
    op = operate(lab, probe, node, DATA_SWAP, v, output);
    if (op.outcome == ANSWER_OK && !op.matched)
        buf_put_str(output, "\n(the register had $OLD, but $N was not printed)");
    return op.outcome == ANSWER_OK && op.matched ? DATA_VERBS : DATA_SWAP;
}

static int try_out(struct lab *lab, size_t probe, struct buf *output, struct errmsg *why)
{
    const struct scenario_probe *p = &lab->scenario->probes[probe];
    mono_ns until = mono_after(clock_mono(), lab->scenario->recovery);
    /* The two loads of one service share it. */
    bool is_prepared = probe > 0 && p[-1].kind >= PROBE_VALUES && p[-1].data == p->data;
    char text[SAID_MAX + 1];

    while (!lab_is_interrupted()) {
        size_t node = sound_node(lab, probe, 0);
        enum data_verb failed = DATA_PREPARE;

        is_prepared = is_prepared || prepare(lab, probe, node, output) == ANSWER_OK;
        if (is_prepared)
            failed =
                (p->kind == PROBE_VALUES ? try_values : try_register)(lab, probe, node, output);
        if (failed == DATA_VERBS)
            return 0;
        if (clock_mono() > until)
            return errmsg_set(why, ERR_INVALID, "'data %s %s' does not work, before any fault: %s",
                              data_of(lab, probe)->service, data_verb_word(failed),
                              said(output, text));
        lab_sleep(lab, RETRY_MS * NS_PER_MS);
    }
    return -EINTR;
}

/* HTTP requests move a thread into another network, which the main thread must not. */
struct background_job {
    struct lab *lab;
    struct errmsg *why;
    int rc;
};

static void *try_all(void *ctx)
{
    struct background_job *e = ctx;
    struct buf output;

    buf_init(&output, OUTPUT_MAX);
    for (size_t i = 0; i < e->lab->scenario->probe_count && e->rc == 0; i++)
        if (e->lab->scenario->probes[i].kind >= PROBE_VALUES)
            e->rc = try_out(e->lab, i, &output, e->why);
    buf_deinit(&output);
    return NULL;
}

static int run_job(struct background_job *e, void *(*run)(void *ctx))
{
    pthread_t thread;
    int rc = -pthread_create(&thread, NULL, run, e);

    if (rc < 0)
        return errmsg_system(e->why, rc, "cannot start a client");
    (void)pthread_join(thread, NULL); /* cannot fail for a thread of ours */
    return e->rc;
}

int data_start(struct lab *lab, struct errmsg *why)
{
    int rc = lab->scenario->data_count == 0
                 ? 0
                 : run_job(&(struct background_job){ lab, why, 0 }, try_all);

    for (size_t i = 0; i < lab->scenario->probe_count && rc == 0; i++)
        if (lab->scenario->probes[i].kind == PROBE_VALUES)
            rc = start_hasty_client(lab, i);
    return rc < 0 || lab->scenario->data_count == 0 ? rc : lab_thread(lab, keep_listing, lab);
}

/* --- After the faults */

/* Reads the list, or that register, through one node after the other. Returns whether it could. */
static bool read_at_end(struct lab *lab, size_t probe, uint64_t key, struct buf *output)
{
    mono_ns until = mono_after(clock_mono(), lab->scenario->recovery);
    bool lists = lab->scenario->probes[probe].kind == PROBE_VALUES;
    struct data_variables v = { .key = key };
    char text[SAID_MAX + 1];

    for (size_t turn = 0;; turn++) {
        size_t node = sound_node(lab, probe, turn);

        if (lists ? list_values(lab, probe, node, output) == ANSWER_OK
                  : operate(lab, probe, node, DATA_GET, v, output).outcome == ANSWER_OK)
            return true;
        if (lab_is_interrupted())
            return false;
        if (clock_mono() > until)
            break;
        /* The watchers have ended, and a client that a late fault has stopped may start only now. */
        for (size_t i = 0; i < lab->node_count && lab->options->attach == NULL; i++)
            host_look(lab, i, /*answers=*/true);
        (void)prepare(lab, probe, node, output); /* the next read tells */
        (void)usleep(RETRY_MS * 1000);
    }
    record_finding(lab->record, RULE_RECOVERY, clock_mono(), "%s: the %s at the end: %s",
                   data_of(lab, probe)->service,
                   lists ? "values cannot be listed" : "registers cannot be read",
                   said(output, text));
    return false;
}

static void *verify_all(void *ctx)
{
    struct lab *lab = ((struct background_job *)ctx)->lab;
    struct buf output;

    buf_init(&output, OUTPUT_MAX);
    for (size_t i = 0; i < lab->scenario->probe_count; i++) {
        if (lab->scenario->probes[i].kind == PROBE_VALUES) {
            (void)read_at_end(lab, i, 0, &output); /* the ledger knows */
            judge_ledger(lab->record, i, &lab->ledgers[i]);
        } else if (lab->scenario->probes[i].kind == PROBE_DATA_REGISTER) {
            for (uint64_t key = 0; key * OPS_OF_KEY < lab->registers[i].ops; key++)
                if (!read_at_end(lab, i, key, &output))
                    break;
            judge_data_register(lab->record, i);
        }
    }
    buf_deinit(&output);
    return NULL;
}

int data_verify(struct lab *lab, struct errmsg *why)
{
    return run_job(&(struct background_job){ lab, why, 0 }, verify_all);
}
