/* node/shared/translate/translate_files.h - Translates a task's secrets and configs into files of its
 * container. Pure. */
#ifndef NODE_SHARED_TRANSLATE_TRANSLATE_FILES_H
#define NODE_SHARED_TRANSLATE_TRANSLATE_FILES_H

#include "node/shared/translate/translate.h"

/* `out` has the environment already, which templates may read. Fails as translate_task(). */
NODISCARD int translate_files(const struct translate_input *in, const struct task_container *c,
                              struct container_spec *out, struct errmsg *err);

#endif /* NODE_SHARED_TRANSLATE_TRANSLATE_FILES_H */
