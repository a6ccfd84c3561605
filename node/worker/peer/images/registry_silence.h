/* node/worker/peer/images/registry_silence.h - Remembers for a minute which registries were slow or
 * silent, and decides how long to wait for them. Pure.
 *
 * Clusters without access to the internet use images whose names mean a public registry, and must
 * not wait for it each time. But a registry that was only slow, as behind a dead name server, keeps
 * its full time when no node can answer in its place. */
#ifndef NODE_WORKER_PEER_IMAGES_REGISTRY_SILENCE_H
#define NODE_WORKER_PEER_IMAGES_REGISTRY_SILENCE_H

#include <stddef.h>

#include "base/units.h"

#define REGISTRY_PATIENCE_NS (3 * NS_PER_S)
#define REGISTRY_GIVE_UP_NS  (30 * NS_PER_S)
#define REGISTRY_MEMORY_NS   (60 * NS_PER_S)

enum registry_conduct {
    REGISTRY_ANSWERED,
    REGISTRY_SLOW,  /* a node's answer was taken before the registry's time was up */
    REGISTRY_SILENT /* it could not be reached, or its time was up */
};

struct registry_silence { /* zeroed: all have answered */
    struct {
        char name[256];
        enum registry_conduct conduct;
        mono_ns until;
    } known[8];
    size_t next;
};

void registry_silence_note(struct registry_silence *s, const char *registry,
                           enum registry_conduct conduct, mono_ns now);

struct registry_wait {
    mono_ns patience_end; /* with an answer of a node .. */
    mono_ns give_up_at;   /* .. and without one */
};

struct registry_wait registry_silence_wait(const struct registry_silence *s, const char *registry,
                                           mono_ns now);

#endif /* NODE_WORKER_PEER_IMAGES_REGISTRY_SILENCE_H */
