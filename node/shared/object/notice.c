/* Defines the notices of the cluster's history, and their receivers. */
#include "node/shared/object/notice.h"

FIELDS_ENUM_DEFINE(receiver_format, RECEIVER_FORMAT_LIST);
FIELDS_DEFINE(receiver, RECEIVER_FIELDS);
FIELDS_DEFINE(notice_memo, NOTICE_MEMO_FIELDS);
FIELDS_DEFINE(notice, NOTICE_FIELDS);
FIELDS_DEFINE(history, HISTORY_FIELDS);
