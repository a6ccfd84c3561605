/* runtime/host/facts.h - Finds the properties of this kernel and this process that a container's
 * OCI config depends on. */
#ifndef RUNTIME_HOST_FACTS_H
#define RUNTIME_HOST_FACTS_H

#include "runtime/spec/spec.h"

struct spec_host facts_find(void);

#endif /* RUNTIME_HOST_FACTS_H */
