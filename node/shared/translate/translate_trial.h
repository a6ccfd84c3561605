/* node/shared/translate/translate_trial.h - Makes the container of a trial restore from that of a task. Pure. */
#ifndef NODE_SHARED_TRANSLATE_TRANSLATE_TRIAL_H
#define NODE_SHARED_TRANSLATE_TRANSLATE_TRIAL_H

#include "node/shared/translate/translate.h"

int64_t trial_timeout_of(const struct backup_settings *s);

/* The main container, with its secrets and configs. It has no network, devices, privileges or labels, and its
 * logs stay on the node. It is healthy once the trial has passed. Its mounts are still the task's.
 *
 * `in` has the node, and the function that finds data. *out and errors: as translate_task(). */
NODISCARD int translate_trial(const struct backup_command *command, const struct id *id,
                              const struct translate_input *in, struct container_spec *out,
                              struct errmsg *err);

#endif /* NODE_SHARED_TRANSLATE_TRANSLATE_TRIAL_H */
