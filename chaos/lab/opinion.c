/* chaos/lab/opinion.c - What `doctor` and /health say while requests fail. */
#include <string.h>

#include "base/sys/clock.h"
#include "chaos/lab/api.h"
#include "chaos/lab/lab_impl.h"

enum { TURN_S = 2, ASK_MS = 5000, RECENT_S = 3 };

static bool requests_fail(struct lab *lab)
{
    const struct record *r = lab->record;
    mono_ns since = clock_mono() - RECENT_S * NS_PER_S;
    bool failed = false;

    (void)pthread_mutex_lock(&lab->lock);
    for (size_t i = r->op_count; r->phase_count > 0 && i-- > 0 && r->ops[i].returned > since;)
        failed = failed || r->ops[i].outcome != ANSWER_OK;
    (void)pthread_mutex_unlock(&lab->lock);
    return failed;
}

static bool is_content(const struct lab *lab, size_t node, const char *url)
{
    struct api_request r = {
        .socket = lab->nodes[node].socket, .method = "GET", .url = url, .timeout_ms = ASK_MS
    };
    json_t *health = NULL;
    bool content = api_call(&r, &health, NULL, 0) == 200 && json_is_true(api_at(health, "Healthy"));
    const json_t *findings = api_at(health, "Findings");

    for (size_t i = 0; i < json_array_size(findings); i++)
        content = content && strcmp(api_text(json_array_get(findings, i), "Severity"), "note") == 0;
    json_decref(health);
    return content;
}

/* A monitor asks every node, so one that objects is enough. */
static void *ask_for_opinions(void *ctx)
{
    struct lab *lab = ctx;

    for (; !lab->stopping; lab_sleep(lab, TURN_S * NS_PER_S)) {
        struct record_opinion o = { .at = clock_mono(), .health_is_content = true };

        if (!requests_fail(lab))
            continue;
        o.doctor_is_content = is_content(lab, manager_at(lab, 0), "/health/cluster");
        for (size_t i = 0; i < lab->node_count && o.health_is_content; i++)
            o.health_is_content = lab->nodes[i].socket[0] == '\0' || lab->spares >> i & 1 ||
                                  is_content(lab, i, "/health");
        (void)pthread_mutex_lock(&lab->lock);
        record_opinion(lab->record, &o);
        (void)pthread_mutex_unlock(&lab->lock);
    }
    return NULL;
}

int opinions_start(struct lab *lab)
{
    return lab->scenario->probe_count == 0 ? 0 : lab_thread(lab, ask_for_opinions, lab);
}
