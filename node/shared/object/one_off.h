/* node/shared/object/one_off.h - Recognizes the job that runs a one-off command for `shoal service run`. Pure.
 *
 * Such a job has in `checks` the service that it imitates, as the check of canaries has, and a name that ends
 * with the beginning of its own id. Users can choose neither. Managers of every version keep both. */
#ifndef NODE_SHARED_OBJECT_ONE_OFF_H
#define NODE_SHARED_OBJECT_ONE_OFF_H

#include "node/shared/object/service.h"
#include "node/shared/object/task.h"

void one_off_name(const char *service, const struct id *job, char out[OBJECT_NAME_LEN_MAX + 1]);

bool service_is_one_off(const struct service *s); /* accepts NULL */
bool task_is_one_off(const struct task *t);

#endif /* NODE_SHARED_OBJECT_ONE_OFF_H */
