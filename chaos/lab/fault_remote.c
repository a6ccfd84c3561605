/* chaos/lab/fault_remote.c - What users and administrators do, through the API of any manager. */
#include <stdio.h>

#include "base/err.h"
#include "base/sys/clock.h"
#include "chaos/lab/api.h"
#include "chaos/lab/guard.h"

enum { CALL_MS = 5000, TRIES = 20 };

/* The first manager that answers with success decides. */
static int call(struct guard *g, const char *method, const char *url, const json_t *body,
                json_t **out)
{
    char socket[LAB_PATH_MAX + 32], why[300] = "no manager answers";

    for (size_t i = 0; i < g->config->nodes; i++) {
        struct api_request r = { .socket = socket, .method = method, .url = url, .body = body };
        json_t *json = NULL;
        int status;

        r.timeout_ms = CALL_MS;
        if (g->order->socket[0] != '\0')
            (void)snprintf(socket, sizeof(socket), "%s", g->order->socket);
        else
            (void)lab_path(&g->config->dir, i, "run/shoal.sock", socket, sizeof(socket));
        status = api_call(&r, &json, why, sizeof(why));
        if (status == 200) {
            if (out != NULL)
                *out = json;
            else
                json_decref(json);
            return 0;
        }
        json_decref(json);
        if (g->order->socket[0] != '\0')
            break;
    }
    return errmsg_set(&g->why, ERR_UNAVAILABLE, "%s %s: %s", method, url, why);
}

/* Reads an object, lets `change` edit its spec, and stores it; retries after a concurrent change. */
static int edit(struct guard *g, const char *kind, const char *name,
                void (*change)(struct guard *g, json_t *spec))
{
    char url[256];
    int rc = 0;

    for (int i = 0; i < TRIES; i++) {
        json_t *object = NULL, *spec;

        (void)snprintf(url, sizeof(url), "/%s/%s", kind, name);
        rc = call(g, "GET", url, NULL, &object);
        if (rc == 0) {
            spec = json_deep_copy(api_at(object, "Spec"));
            change(g, spec);
            (void)snprintf(url, sizeof(url), "/%s/%s/update?version=%lld", kind,
                           api_text(object, "ID"), (long long)api_number(object, "Version.Index"));
            rc = call(g, "POST", url, spec, NULL);
            json_decref(spec);
        }
        json_decref(object);
        if (rc == 0)
            return 0;
        if (g->until > clock_mono() && !guard_wait(g, 100 * NS_PER_MS))
            break;
    }
    return rc;
}

static void drain(UNUSED struct guard *g, json_t *spec)
{
    IGNORE(json_object_set_new(spec, "Availability", json_string("drain")));
}

static void activate(UNUSED struct guard *g, json_t *spec)
{
    IGNORE(json_object_set_new(spec, "Availability", json_string("active")));
}

static void make_worker(UNUSED struct guard *g, json_t *spec)
{
    IGNORE(json_object_set_new(spec, "Role", json_string("worker")));
}

static void make_manager(UNUSED struct guard *g, json_t *spec)
{
    IGNORE(json_object_set_new(spec, "Role", json_string("manager")));
}

/* As `service update --force`. */
static void force(UNUSED struct guard *g, json_t *spec)
{
    json_t *task = json_object_get(spec, "TaskTemplate");
    json_int_t forced = json_integer_value(json_object_get(task, "ForceUpdate"));

    IGNORE(json_object_set_new(task, "ForceUpdate", json_integer(forced + 1)));
}

static void scale(struct guard *g, json_t *spec)
{
    json_t *mode = json_object_get(json_object_get(spec, "Mode"), "Replicated");

    IGNORE(json_object_set_new(mode, "Replicas", json_integer(g->order->options[OPTION_REPLICAS])));
}

static void scale_back(struct guard *g, json_t *spec)
{
    json_t *mode = json_object_get(json_object_get(spec, "Mode"), "Replicated");

    IGNORE(json_object_set_new(mode, "Replicas", json_integer(g->order->old_replicas)));
}

static int begin(struct guard *g)
{
    switch ((int)g->order->kind) {
    case FAULT_DRAIN:
        return edit(g, "nodes", g->order->node_id, drain);
    case FAULT_DEMOTE:
        return edit(g, "nodes", g->order->node_id, make_worker);
    case FAULT_UPDATE:
        return edit(g, "services", g->order->service, force);
    default:
        return edit(g, "services", g->order->service, scale);
    }
}

static int end(struct guard *g)
{
    switch ((int)g->order->kind) {
    case FAULT_DRAIN:
        return edit(g, "nodes", g->order->node_id, activate);
    case FAULT_DEMOTE:
        return edit(g, "nodes", g->order->node_id, make_manager);
    case FAULT_SCALE:
        return g->order->length == 0 ? 0 : edit(g, "services", g->order->service, scale_back);
    default:
        return 0;
    }
}

const struct fault_work work_remote = { .begin = begin, .end = end };
