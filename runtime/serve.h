/* runtime/serve.h - The built-in registry: docs/registries.md. */
#ifndef RUNTIME_SERVE_H
#define RUNTIME_SERVE_H

#include "runtime/runtime.h"

/* If the registry configuration has "serve": serves the image store until runtime_close(). Call it once,
 * after on_ready. Logs the address or the failure. */
void runtime_serve_registry(struct runtime *rt);

#endif /* RUNTIME_SERVE_H */
