#include "node/backup/state_summary.h"

FIELDS_DEFINE(state_summary, STATE_SUMMARY_FIELDS);
