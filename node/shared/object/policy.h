/* node/shared/object/policy.h - The leader runs scheduled jobs, autoscales and follows tags; these are its records.
 *
 * Users ask for each with the labels in labels.h. */
#ifndef NODE_SHARED_OBJECT_POLICY_H
#define NODE_SHARED_OBJECT_POLICY_H

#include "node/shared/object/common.h"
#include "node/shared/object/labels.h"

#define TIME_ZONE_LEN_MAX (16 * 1024) /* of a file of tzdata */
#define JOB_RUNS_MAX      20
#define LOAD_INTERVAL_NS  (3 * NS_PER_S) /* between two measurements of a task */

#define RUN_STATE_LIST(E)            \
    E(RUN_ACTIVE, 0, "running")      \
    E(RUN_COMPLETED, 1, "completed") \
    E(RUN_FAILED, 2, "failed")       \
    E(RUN_CANCELLED, 3, "cancelled")
FIELDS_ENUM(run_state, RUN_STATE_LIST);

#define JOB_RUN_FIELDS(X, S)                                \
    X(S, 1, ENUM, run_state, state, "State", ALWAYS)        \
    X(S, 2, U64, ANY, iteration, "JobIteration", ALWAYS)    \
    X(S, 3, TIME, ANY, started_at, "StartedAt", OPTIONAL)   \
    X(S, 4, TIME, ANY, finished_at, "FinishedAt", OPTIONAL) \
    X(S, 5, U64, ANY, skipped, "Skipped", OPTIONAL) /* runs that were due meanwhile */
FIELDS_STRUCT(job_run, JOB_RUN_FIELDS);

#define SCHEDULE_STATUS_FIELDS(X, S)                                                  \
    X(S, 1, TIME, ANY, next_run, "NextRun", OPTIONAL)                                 \
    X(S, 2, TIME, ANY, planned_at, NULL, OPTIONAL) /* when next_run was computed */   \
    X(S, 3, LIST, OF(job_run, JOB_RUNS_MAX), runs, "Runs", ALWAYS) /* newest first */ \
    X(S, 4, TIME, ANY, succeeded_at, "LastSuccess", OPTIONAL) /* outlasts its run in the list */
FIELDS_STRUCT(schedule_status, SCHEDULE_STATUS_FIELDS);

#define AUTOSCALE_STATUS_FIELDS(X, S)                                                           \
    X(S, 1, TIME, ANY, scaled_at, "ScaledAt", OPTIONAL)                                         \
    X(S, 2, STR, LEN(256), message, "Message", OPTIONAL) /* that change and its reason */       \
    X(S, 3, BOOL, ANY, limited, "Limited", OPTIONAL) /* the load needs more than the maximum */ \
    X(S, 4, BOOL, ANY, unmeasured, "Unmeasured", OPTIONAL) /* some tasks report no load */
FIELDS_STRUCT(autoscale_status, AUTOSCALE_STATUS_FIELDS);

/* Of a service that follows its tag: node/manager/images/follow/follow.h. */
#define FOLLOW_REJECTED_MAX    16
#define FOLLOW_MESSAGE_LEN_MAX 512
#define FOLLOW_STATUS_FIELDS(X, S)                                                              \
    X(S, 1, STR, LEN(160), tried, "Tried", OPTIONAL) /* the digest of its latest update */      \
    X(S, 2, LIST_STR, COUNT(FOLLOW_REJECTED_MAX), rejected, "Rejected",                         \
      OPTIONAL)                                           /* oldest first */                    \
    X(S, 3, TIME, ANY, refresh_at, "RefreshAt", OPTIONAL) /* a webhook has asked for a check */ \
    X(S, 4, STR, LEN(FOLLOW_MESSAGE_LEN_MAX), message, "Message", DIAGNOSTIC(OPTIONAL))         \
    X(S, 5, BOOL, ANY, is_stuck, "Stuck", OPTIONAL) /* `message` is about a failure */          \
    /* `tried` could not be fetched, so it is not rejected. */                                  \
    X(S, 6, TIME, ANY, retry_at, "RetryAt", OPTIONAL)                                           \
    X(S, 7, U32, ANY, fetch_failures, NULL, OPTIONAL)
FIELDS_STRUCT(follow_status, FOLLOW_STATUS_FIELDS);

/* Counters since the start of a task. They are not stored. */
#define TASK_LOAD_FIELDS(X, S)                                                   \
    X(S, 1, ID, ANY, task_id, NULL, REQUIRED)                                    \
    X(S, 2, U64, ANY, read_at, NULL, OPTIONAL) /* monotonic clock of its node */ \
    X(S, 3, U64, ANY, cpu_ns, NULL, OPTIONAL)                                    \
    X(S, 4, U64, ANY, connections, NULL, OPTIONAL) /* TCP, accepted */
FIELDS_STRUCT(task_load, TASK_LOAD_FIELDS);

#endif /* NODE_SHARED_OBJECT_POLICY_H */
