/* runtime/host/facts.h - What a container's config depends on in this kernel and this process. */
#ifndef RUNTIME_HOST_FACTS_H
#define RUNTIME_HOST_FACTS_H

#include "runtime/spec/spec.h"

struct spec_host facts_find(void);

#endif /* RUNTIME_HOST_FACTS_H */
