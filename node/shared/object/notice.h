/* node/shared/object/notice.h - A notice is one line of the cluster's history. Managers keep them in a file and
 * copy them from each other, outside the Raft log: docs/decisions/history.md. */
#ifndef NODE_SHARED_OBJECT_NOTICE_H
#define NODE_SHARED_OBJECT_NOTICE_H

#include "node/shared/object/crash_times.h"
#include "node/shared/object/receiver.h"

#define NOTICES_MAX     2000
#define NOTICE_TEXT_MAX 640

/* Texts, so that a manager passes on the kinds of later versions. */
#define NOTICE_BEGAN     "began" /* a finding */
#define NOTICE_ENDED     "ended"
#define NOTICE_OPERATION "operation"
#define NOTICE_TASK      "task"
#define NOTICE_NODE      "node"
#define NOTICE_LEADER    "leader"
#define NOTICE_INCIDENT  "incident"  /* what the loss of a node has done to the services */
#define NOTICE_CONTAINER "container" /* a standalone container has failed */

/* What the leader has noted for its successors. A stored notice may lack it. */
#define NOTICE_MEMO_FIELDS(X, S)                                                                   \
    X(S, 1, TIME, ANY, since, NULL,                                                                \
      OPTIONAL) /* of an end, a node or an incident: when the trouble began */                     \
    X(S, 2, TIME, ANY, cut_at, NULL, OPTIONAL)     /* of a node: when its tasks stopped serving */ \
    X(S, 3, BOOL, ANY, is_planned, NULL, OPTIONAL) /* of a node: an admin has taken it away */     \
    X(S, 4, BOOL, ANY, is_symptom, NULL, OPTIONAL) /* another notice explains it to people */      \
    X(S, 5, BOOL, ANY, is_recurring, NULL, OPTIONAL) /* of a finding that comes and goes */        \
    X(S, 6, BOOL, ANY, is_reported, NULL, OPTIONAL)  /* of a finding that only its node knows */   \
    X(S, 8, BOOL, ANY, is_undated, NULL,                                                           \
      OPTIONAL) /* of a node: it may have failed before `since` */                                 \
    X(S, 7, STRUCT, crash_times, crashes, NULL, OPTIONAL) /* of tasks, or of a container */
FIELDS_STRUCT(notice_memo, NOTICE_MEMO_FIELDS);

#define NOTICE_FIELDS(X, S)                                                                       \
    X(S, 1, ID, ANY, id, "ID", REQUIRED)                                                          \
    X(S, 2, TIME, ANY, at, "Time", ALWAYS)                                                        \
    X(S, 3, STR, LEN(16), kind, "Kind", ALWAYS)                                                   \
    X(S, 4, STR, LEN(64), code, "Code", OPTIONAL) /* of the finding, or the operation's kind */   \
    X(S, 5, ID, ANY, subject, "SubjectID", OPTIONAL)                                              \
    X(S, 6, STR, LEN(16), severity, "Severity", ALWAYS)                                           \
    X(S, 7, STR, LEN(NOTICE_TEXT_MAX), message, "Message", ALWAYS)                                \
    X(S, 8, STR, LEN(NOTICE_TEXT_MAX), remedy, "Remedy", OPTIONAL)                                \
    X(S, 9, U64, ANY, count, "Count", ALWAYS) /* repeats are merged */                            \
    X(S, 10, TIME, ANY, last_at, "LastTime", ALWAYS)                                              \
    X(S, 11, U64, ANY, order, NULL, OPTIONAL) /* above that of all that its author knew */        \
    X(S, 12, I64, ANY, mark, NULL, OPTIONAL)  /* tells the next event of its subject from this */ \
    X(S, 13, LIST_U64, COUNT(RECEIVERS_MAX), owed, NULL, OPTIONAL) /* to these receivers */       \
    X(S, 14, U64, ANY, change, NULL, OPTIONAL) /* its last one, in this manager's count */        \
    X(S, 15, STRUCT, notice_memo, memo, NULL, OPTIONAL)
FIELDS_STRUCT(notice, NOTICE_FIELDS);

/* A manager's file. Also its question, without notices, for the changes after `change`, and the answer. */
#define HISTORY_FIELDS(X, S)                                                             \
    X(S, 1, ID, ANY, cluster_id, NULL, OPTIONAL)                                         \
    X(S, 2, U64, ANY, change, NULL, OPTIONAL)                                            \
    X(S, 3, LIST, OF(notice, NOTICES_MAX + 1), notices, NULL, OPTIONAL) /* by `order` */ \
    X(S, 4, U64, ANY, leaders, NULL, OPTIONAL) /* how many this manager has known */
FIELDS_STRUCT(history, HISTORY_FIELDS);

#endif /* NODE_SHARED_OBJECT_NOTICE_H */
