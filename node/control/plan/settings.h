/* node/control/plan/settings.h - Values of labels.
 *
 * A reader leaves *out as it is when the label is absent.  ERR_INVALID: `why` names the label */
#ifndef NODE_CONTROL_PLAN_SETTINGS_H
#define NODE_CONTROL_PLAN_SETTINGS_H

#include "base/fields/fields.h"

NODISCARD int setting_flag(const struct str_map *labels, const char *key, bool *out,
                           struct fault *why);
/* 1 to SERVICE_TASKS_MAX */
NODISCARD int setting_replicas(const struct str_map *labels, const char *key, uint64_t *out,
                               struct fault *why);
/* A positive decimal number. */
NODISCARD int setting_amount(const struct str_map *labels, const char *key, double *out,
                             struct fault *why);
/* 1s to 24h */
NODISCARD int setting_delay(const struct str_map *labels, const char *key, mono_ns *out,
                            struct fault *why);

/* The first key that is `family` or begins with it and a dot, and is not one of `known`, which ends
 * with NULL. Borrowed; NULL: none. */
const char *setting_other(const struct str_map *labels, const char *family,
                          const char *const *known);

#endif /* NODE_CONTROL_PLAN_SETTINGS_H */
