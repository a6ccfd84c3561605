/* runtime/serve.h - Starts the built-in registry, which serves this host's image store.
 * docs/guides/registries.md is the manual. */
#ifndef RUNTIME_SERVE_H
#define RUNTIME_SERVE_H

#include "runtime/runtime.h"

/* If the registry configuration has "serve": serves the image store until runtime_close(). Call it once,
 * after on_ready. Logs the address or the failure. */
void runtime_serve_registry(struct runtime *rt);

/* While it is, the registry refuses uploads. */
void runtime_serve_set_disk_full(struct runtime *rt, bool is_full);

#endif /* RUNTIME_SERVE_H */
