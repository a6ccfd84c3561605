/* node/tools/chaos_search.h - `chaos lab` more than once: --seeds and --shrink. */
#ifndef NODE_TOOLS_CHAOS_SEARCH_H
#define NODE_TOOLS_CHAOS_SEARCH_H

#include "chaos/lab/lab.h"

/* As lab_run(), for up to `count` seeds from options->seed on. Stops at the first run that does not
 * pass; options->seed and `record` are those of the last run. */
NODISCARD int chaos_try_seeds(struct lab_options *options, uint64_t count, struct record *record,
                              struct errmsg *why);

/* Prints the smallest scenario that breaks the first rule that `failed` has broken. `text` is that of
 * options->scenario.  -EINTR, and errors that it has printed */
NODISCARD int chaos_shrink(const struct lab_options *options, struct slice text,
                           const struct record *failed);

#endif /* NODE_TOOLS_CHAOS_SEARCH_H */
