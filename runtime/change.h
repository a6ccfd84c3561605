/* runtime/change.h - Changes the name, the limits or the network namespace of an existing
 * container, running or not.
 *
 * The rules of runtime.h apply. A change is on disk when `done` reports success. */
#ifndef RUNTIME_CHANGE_H
#define RUNTIME_CHANGE_H

#include "runtime/runtime.h"

/*   ERR_EXISTS   the name is in use
 *   ERR_INVALID  it is not a valid name, or the present one */
void runtime_container_rename(struct runtime *rt, const char *id, const char *name,
                              runtime_done done, void *owner);

/* Changes limits, at once if it runs: resources_merge() of spec/resources.h says how. `request`, which
 * is copied, replaces the spec's unless it is NULL.
 *   ERR_INVALID  a value, or the kernel refuses it */
void runtime_container_update(struct runtime *rt, const char *id,
                              const struct container_limits *change, const char *request,
                              runtime_done done, void *owner);

/* ERR_INVALID: a limit of a disk would have no effect on this host. It is stored all the same. */
NODISCARD int runtime_check_throttles(const struct runtime *rt,
                                      const struct container_limits *limits, struct errmsg *why);

/* Gives container spec->id the network namespace, host name and name servers of `spec`, from its next start on.
 *   ERR_INVALID  one of them is too long */
void runtime_container_set_network(struct runtime *rt, const struct container_spec *spec,
                                   runtime_done done, void *owner);

/* Changes nothing: done when the operations that were called before it are, such as a start. */
void runtime_container_settle(struct runtime *rt, const char *id, runtime_done done, void *owner);

/* Its process may run and write already, though its state does not say so yet. */
bool runtime_container_is_starting(struct runtime *rt, const char *id);

/* The reader of this attach may no longer block the container for long. If it stays held although output is
 * waiting, the stream ends with ERR_FULL. That also holds for every attach of a container that is being stopped.
 * No reader delays the report of an exit, and each gets the rest of the output afterwards. */
void runtime_stream_yield(struct runtime_stream *s);

#endif /* RUNTIME_CHANGE_H */
