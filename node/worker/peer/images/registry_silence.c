#include "node/worker/peer/images/registry_silence.h"

#include <stdio.h>
#include <string.h>

#include "base/attr.h"

/* Returns ARRAY_LEN(s->known) if nothing is known against the registry. */
static size_t find(const struct registry_silence *s, const char *registry, mono_ns now)
{
    size_t i = 0;

    while (i < ARRAY_LEN(s->known) &&
           (now >= s->known[i].until || strcmp(s->known[i].name, registry) != 0))
        i++;
    return i;
}

void registry_silence_note(struct registry_silence *s, const char *registry,
                           enum registry_conduct conduct, mono_ns now)
{
    const size_t i = find(s, registry, now);

    /* A further failure does not prolong the memory: the shortened wait may have caused it. */
    if (i < ARRAY_LEN(s->known) && conduct == REGISTRY_ANSWERED) {
        s->known[i].until = 0;
    } else if (i < ARRAY_LEN(s->known)) {
        s->known[i].conduct = MAX(s->known[i].conduct, conduct);
    } else if (conduct != REGISTRY_ANSWERED) {
        (void)snprintf(s->known[s->next].name, sizeof(s->known[s->next].name), "%s", registry);
        s->known[s->next].conduct = conduct;
        s->known[s->next].until = now + REGISTRY_MEMORY_NS;
        s->next = (s->next + 1) % ARRAY_LEN(s->known);
    }
}

struct registry_wait registry_silence_wait(const struct registry_silence *s, const char *registry,
                                           mono_ns now)
{
    const size_t i = find(s, registry, now);
    const enum registry_conduct last =
        i < ARRAY_LEN(s->known) ? s->known[i].conduct : REGISTRY_ANSWERED;

    return (struct registry_wait){
        .patience_end = now + (last == REGISTRY_ANSWERED ? REGISTRY_PATIENCE_NS : 0),
        .give_up_at = now + (last == REGISTRY_SILENT ? REGISTRY_PATIENCE_NS : REGISTRY_GIVE_UP_NS)
    };
}
