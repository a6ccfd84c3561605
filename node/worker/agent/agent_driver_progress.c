/* node/worker/agent/agent_driver_progress.c - Reports how much of an image has been fetched, for people
 * who wait for its task. There is at most one message in PAUSE_NS, because the managers store
 * them. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/worker/agent/agent_driver_impl.h"

#define PAUSE_NS (2 * NS_PER_S)
#define MEGABYTE 1e6

static struct layer_progress *find_layer(struct driver_operation *op, const char *digest)
{
    struct layer_progress *layers;

    for (size_t i = 0; i < op->layer_count; i++)
        if (strcmp(op->layers[i].digest, digest) == 0)
            return &op->layers[i];
    layers = realloc(op->layers, (op->layer_count + 1) * sizeof(*layers));
    if (layers == NULL)
        return NULL; /* its bytes are missing in the sum */
    op->layers = layers;
    layers[op->layer_count] = (struct layer_progress){ 0 };
    (void)snprintf(layers[op->layer_count].digest, sizeof(layers->digest), "%s", digest);
    return &layers[op->layer_count++];
}

/* False: only its manifest is known, whose size says nothing. */
static bool format_progress(const struct driver_operation *op, char out[96])
{
    double current = 0, total = 0;

    for (size_t i = 0; i < op->layer_count; i++) {
        current += (double)op->layers[i].current / MEGABYTE;
        total += (double)op->layers[i].total / MEGABYTE;
    }
    if (current >= total)
        (void)snprintf(out, 96, "unpacking the image");
    else
        (void)snprintf(out, 96, "downloading the image: %.1f of %.1f MB", current, total);
    return total >= 0.1;
}

void operation_note_progress(void *owner, const struct pull_progress *p)
{
    struct driver_operation *op = owner;
    struct layer_progress *layer =
        op->driver == NULL || p->digest[0] == '\0' || p->phase == PULL_RESOLVING
            ? NULL
            : find_layer(op, p->digest);
    mono_ns now = uv_hrtime();
    char text[96];

    if (p->phase == PULL_POSTPONED)
        op->retry_after = p->total * NS_PER_S;
    if (layer == NULL)
        return;
    layer->total = MAX(layer->total, p->total);
    layer->current = p->phase == PULL_DOWNLOADING ? p->current : layer->total;
    if (now < op->told_at + PAUSE_NS || !format_progress(op, text))
        return;
    op->told_at = now;
    agent_progress(op->driver->agent, op->token, text);
    op->driver->awake = true;
}
