/* node/shared/backup/state_summary.c - Defines the field table of the answer to GET /swarm/recovery. */
#include "node/shared/backup/state_summary.h"

FIELDS_DEFINE(state_summary, STATE_SUMMARY_FIELDS);
