/* chaos/lab/load.c - Clients of the API: writes that must not be lost, registers that must be
 * linearizable. Both are configs, because these may be made and labelled without side effects. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/sys/clock.h"
#include "base/text/parse.h"
#include "chaos/lab/api.h"
#include "chaos/lab/lab_impl.h"
#include "chaos/scenario/judge.h"
#include "chaos/scenario/linear.h"

#define LABEL   "shoal-chaos" /* on all configs of ours; has the register's value */
#define LIST_MS 30000         /* a long run has written thousands of configs */

enum {
    CALL_MS = 3000,
    /* A history is checked as a whole, and may not be too long; the next register follows. */
    OPS_OF_REGISTER = LINEAR_OPS_MAX * 2 / 5, /* a read each, and perhaps a change */
};

static void note(struct lab *lab, struct record_op *op, int status)
{
    op->returned = clock_mono();
    /* From 500 on the manager does not know either; below it has refused. */
    op->outcome = status == 200 || status == 201                   ? ANSWER_OK
                  : status == ERR_UNKNOWN_OUTCOME || status >= 500 ? ANSWER_UNKNOWN
                                                                   : ANSWER_FAILED;
    if (lab->stopping && op->outcome != ANSWER_OK)
        return; /* it was not the cluster that ended it */
    (void)pthread_mutex_lock(&lab->lock);
    record_op(lab->record, op);
    (void)pthread_mutex_unlock(&lab->lock);
}

/* Each manager has a client of its own: if all chose at random, all would soon wait for one that is cut
 * off, which would look like an outage of the cluster. */
static uint8_t manager_of(struct lab *lab, unsigned client, struct prng *p)
{
    return (uint8_t)manager_at(
        lab, client < manager_count(lab) ? client : prng_below(p, manager_count(lab)));
}

/* To the next manager when one cannot be reached, as clients do that know them all. */
static int call(struct lab *lab, uint8_t *node, struct api_request *r, json_t **out, char *why,
                size_t why_len)
{
    const size_t first = (size_t)__builtin_popcountll(lab->askable & ((UINT64_C(1) << *node) - 1));
    int status = ERR_UNAVAILABLE;

    r->timeout_ms = CALL_MS;
    for (size_t i = 0; i < manager_count(lab) && status == ERR_UNAVAILABLE; i++) {
        *node = (uint8_t)manager_at(lab, first + i);
        r->socket = lab->nodes[*node].socket;
        status = api_call(r, out, why, why_len);
    }
    return status;
}

static int create(struct lab *lab, uint8_t *node, const char *name, const char *label)
{
    json_t *body =
        json_pack("{s:s, s:s, s:{s:s}}", "Name", name, "Data", "eA==", "Labels", LABEL, label);
    struct api_request r = { .method = "POST", .url = "/configs/create", .body = body };
    int status = call(lab, node, &r, NULL, NULL, 0);

    json_decref(body);
    return status;
}

/* --- Writes */

void load_write(struct lab *lab, size_t probe, unsigned client, uint32_t number)
{
    struct record_op op = { .called = clock_mono(), .probe = (uint16_t)probe, .kind = OP_WRITE };
    char name[96];
    int status;

    op.client = (uint16_t)client;
    op.key = number;
    op.node = (uint8_t)manager_at(lab, client); /* so that one slow manager stops one */
    (void)snprintf(name, sizeof(name), "chaos-%llx-write-%zu-%u-%u",
                   (unsigned long long)lab->record->wall, probe, client, number);
    status = create(lab, &op.node, name, "0");
    note(lab, &op, status);
}

struct found {
    unsigned long long run;
    size_t probe, count;
    const char **names; /* sorted; borrowed from the answer */
};

static int compare_names(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

static bool has_write(const void *ctx, unsigned client, uint32_t number)
{
    const struct found *f = ctx;
    char name[96];
    const char *key = name;

    (void)snprintf(name, sizeof(name), "chaos-%llx-write-%zu-%u-%u", f->run, f->probe, client,
                   number);
    return bsearch(&key, f->names, f->count, sizeof(*f->names), compare_names) != NULL;
}

/* A cluster that is not the lab's own is left as it was. */
static void remove_all(struct lab *lab, const json_t *configs)
{
    char url[128];
    struct api_request r = { .socket = lab->nodes[0].socket, .method = "DELETE", .url = url };

    r.timeout_ms = CALL_MS;
    for (size_t i = 0; i < json_array_size(configs); i++) {
        const json_t *c = json_array_get(configs, i);

        if (api_at(c, "Spec.Labels." LABEL) == NULL)
            continue;
        (void)snprintf(url, sizeof(url), "/configs/%s", api_text(c, "ID"));
        if (api_call(&r, NULL, NULL, 0) >= 400)
            (void)fprintf(stderr, "shoal: cannot remove config %s\n", api_text(c, "Spec.Name"));
    }
}

void loads_verify(struct lab *lab)
{
    json_t *configs = cluster_get_within(lab, "/configs", LIST_MS);
    struct found f = { .run = (unsigned long long)lab->record->wall,
                       .count = json_array_size(configs) };

    f.names = calloc(f.count + 1, sizeof(*f.names));
    if (configs == NULL || f.names == NULL) {
        lab->record->incomplete = true; /* the recovery's finding says that no manager answers */
    } else {
        for (size_t i = 0; i < f.count; i++)
            f.names[i] = api_text(json_array_get(configs, i), "Spec.Name");
        qsort(f.names, f.count, sizeof(*f.names), compare_names);
        for (size_t i = 0; i < lab->scenario->probe_count; i++) {
            f.probe = i;
            if (lab->scenario->probes[i].kind == PROBE_WRITES)
                judge_writes(lab->record, i, has_write, &f);
            if (lab->scenario->probes[i].kind == PROBE_REGISTER)
                judge_registers(lab->record);
        }
    }
    if (lab->options->attach != NULL)
        remove_all(lab, configs);
    free(f.names);
    json_decref(configs);
}

/* --- Registers */

/* Names are unique, so it is made once however often this is called. */
static void create_register(struct lab *lab, uint8_t node, uint32_t key)
{
    char name[96];

    (void)snprintf(name, sizeof(name), "chaos-%llx-register-%u",
                   (unsigned long long)lab->record->wall, key);
    IGNORE(create(lab, &node, name, "0")); /* the next client that misses it tries again */
}

/* Returns which register is in use; makes the next one in time. */
static uint32_t next_register(struct lab *lab, uint8_t node)
{
    uint32_t ops, key;

    (void)pthread_mutex_lock(&lab->lock);
    ops = lab->register_ops++;
    (void)pthread_mutex_unlock(&lab->lock);
    key = ops / OPS_OF_REGISTER;
    if (ops == 0 || ops % OPS_OF_REGISTER == OPS_OF_REGISTER / 2)
        create_register(lab, node, ops == 0 ? 0 : key + 1);
    return key;
}

static int read_register(struct lab *lab, struct record_op *op, json_t **out)
{
    char url[96];
    struct api_request r = { .method = "GET", .url = url };
    int status;

    (void)snprintf(url, sizeof(url), "/configs/chaos-%llx-register-%u",
                   (unsigned long long)lab->record->wall, op->key);
    status = call(lab, &op->node, &r, out, NULL, 0);
    if (status == 200)
        op->value = leading_uint(api_text(*out, "Spec.Labels." LABEL));
    return status;
}

/* Stores `value` if the register is unchanged since it was read. */
static int change_register(struct lab *lab, struct record_op *op, const json_t *read)
{
    char url[128], value[32], why[200] = "";
    json_t *spec = json_deep_copy(api_at(read, "Spec"));
    struct api_request r = { .method = "POST", .url = url };
    int status;

    (void)snprintf(value, sizeof(value), "%llu", (unsigned long long)op->value);
    (void)snprintf(url, sizeof(url), "/configs/%s/update?version=%lld", api_text(read, "ID"),
                   (long long)api_number(read, "Version.Index"));
    IGNORE(json_object_set_new(spec, "Labels", json_pack("{s:s}", LABEL, value)));
    r.body = spec;
    status = call(lab, &op->node, &r, NULL, why, sizeof(why));
    json_decref(spec);
    op->matched = status == 200;
    return strstr(why, "out of sequence") != NULL ? 200 : status;
}

void load_register(struct lab *lab, size_t probe, unsigned client, struct prng *p)
{
    struct record_op op = { .called = clock_mono(), .probe = (uint16_t)probe, .kind = OP_READ };
    json_t *read = NULL;
    int status;

    op.client = (uint16_t)client;
    op.node = manager_of(lab, client, p);
    op.key = next_register(lab, op.node);
    status = read_register(lab, &op, &read);
    note(lab, &op, status);
    if (status == 404)
        create_register(lab, op.node, op.key);
    if (status == 200 && prng_chance(p, 0.5)) {
        op.kind = OP_CHANGE;
        op.expected = op.value;
        op.value = prng_u64(p) >> 1; /* never the same twice */
        op.node = manager_of(lab, client, p);
        op.called = clock_mono();
        note(lab, &op, change_register(lab, &op, read));
    }
    json_decref(read);
}
