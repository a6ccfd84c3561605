/* node/manager/admission/suspend.h - Stops the tasks of a service without a change of its spec. Pure. */
#ifndef NODE_MANAGER_ADMISSION_SUSPEND_H
#define NODE_MANAGER_ADMISSION_SUSPEND_H

#include "node/manager/admission/admit.h"

/* Stops the tasks of `s`, or with `suspends` false starts them again. So does its next update. Neither
 * is a revision.
 *   ERR_INVALID    it is a job
 *   ERR_CONFLICT   it has canaries */
NODISCARD int admit_service_suspend(struct admit *a, const struct service *s, bool suspends);

#endif /* NODE_MANAGER_ADMISSION_SUSPEND_H */
