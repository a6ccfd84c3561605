/* Watches which certificates this node's task of the HTTPS proxy serves. */
#include "node/worker/https_watch/watch.h"

#include <fcntl.h>
#include <sched.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <uv.h>

#include "base/check.h"
#include "base/time/timer_scale.h"
#include "node/shared/https/proxy.h"
#include "node/worker/https_watch/handshake.h"

#define PERIOD_NS         timer_scaled(60 * NS_PER_S)
#define PERIOD_MISSING_NS (3 * NS_PER_S)
#define TEXT_LEN_MAX      (32 * KIB) /* of all names and issuers: a node's report has 64 KiB */

/* The thread's, until `is_done`. */
struct round {
    uv_thread_t thread;
    int netns;
    struct str_list hosts;
    struct served served;
    bool is_settled; /* it has answered, with a certificate for each name */
    atomic_bool is_done, must_stop;
};

static bool ask_all(struct round *r, SSL_CTX *tls)
{
    bool has_all = true;
    size_t len = 0;

    for (size_t i = 0; i < r->hosts.count && len < TEXT_LEN_MAX && !r->must_stop; i++) {
        struct served_name name = { .host = r->hosts.items[i] }, *slot;

        slot = https_handshake(tls, &name) < 0 ? NULL : LIST_ADD(&r->served.names);
        if (slot == NULL) {
            str_clear(&name.issuer);
            return false;
        }
        *slot = name;
        r->hosts.items[i] = NULL;
        len += strlen(name.host) + strlen(str_or_empty(name.issuer));
        has_all = has_all && name.end != 0;
    }
    return has_all;
}

static void run_round(void *arg)
{
    struct round *r = arg;
    SSL_CTX *tls = SSL_CTX_new(TLS_client_method());

    if (tls != NULL && setns(r->netns, CLONE_NEWNET) == 0)
        r->is_settled = ask_all(r, tls);
    SSL_CTX_free(tls);
    r->is_done = true;
}

static void free_round(struct round *r)
{
    if (r->netns >= 0)
        (void)close(r->netns);
    str_list_clear(&r->hosts);
    fields_deinit(&served_type, &r->served);
    free(r);
}

/* NULL: it could not start. */
static struct round *start_round(const struct container_info *proxy)
{
    struct round *r = calloc(1, sizeof(*r));
    char path[64];

    if (r == NULL)
        return NULL;
    (void)snprintf(path, sizeof(path), "/proc/%d/ns/net", (int)proxy->pid);
    r->netns = open(path, O_RDONLY | O_CLOEXEC);
    if (r->netns >= 0 && https_proxy_hosts(&proxy->spec->env, &r->hosts) == 0 &&
        uv_thread_create(&r->thread, run_round, r) == 0)
        return r;
    free_round(r);
    return NULL;
}

static void forget(struct https_watch *w)
{
    fields_deinit(&served_type, &w->served);
    w->served = (struct served){ 0 };
}

static void finish_round(struct https_watch *w)
{
    struct round *r = w->round;

    CHECK(uv_thread_join(&r->thread) == 0);
    forget(w);
    w->served = r->served;
    w->due = uv_hrtime() + (r->is_settled ? PERIOD_NS : PERIOD_MISSING_NS);
    w->round = NULL;
    r->served = (struct served){ 0 };
    free_round(r);
}

struct newest {
    const char *id; /* borrowed for this turn of the loop */
    wall_ns started;
};

static void consider(void *owner, const struct container_info *c)
{
    const char *service = str_map_get(&c->spec->labels, "com.docker.swarm.service.name");
    struct newest *n = owner;

    if (service != NULL && strcmp(service, HTTPS_PROXY) == 0 && c->state == CONTAINER_RUNNING &&
        c->health == HEALTH_HEALTHY && c->started > n->started &&
        https_proxy_setting(&c->spec->env, HTTPS_VARIABLE) != NULL)
        *n = (struct newest){ c->spec->id, c->started };
}

void https_watch_tick(struct https_watch *w, struct runtime *runtime)
{
    const struct container_info *proxy;
    struct newest newest = { 0 };

    if (w->round != NULL && !w->round->is_done)
        return;
    if (w->round != NULL)
        finish_round(w);
    runtime_container_list(runtime, consider, &newest);
    proxy = newest.id == NULL ? NULL : runtime_container_inspect(runtime, newest.id);
    if (proxy == NULL)
        forget(w);
    else if (proxy->pid != w->pid || uv_hrtime() >= w->due)
        w->round = start_round(proxy);
    w->pid = proxy == NULL ? 0 : proxy->pid;
}

void https_watch_deinit(struct https_watch *w)
{
    if (w->round != NULL) {
        w->round->must_stop = true;
        finish_round(w);
    }
    forget(w);
}
