/* Defines the records of the backups of a stack. */
#include "node/shared/object/stack_backups.h"

FIELDS_ENUM_DEFINE(saving_phase, SAVING_PHASE_LIST);
FIELDS_DEFINE(saved_volume, SAVED_VOLUME_FIELDS);
FIELDS_DEFINE(stack_keys, STACK_KEYS_FIELDS);
FIELDS_DEFINE(stack_saving, STACK_SAVING_FIELDS);
FIELDS_DEFINE(stack_trial, STACK_TRIAL_FIELDS);
FIELDS_DEFINE(stack_backups, STACK_BACKUPS_FIELDS);
FIELDS_DEFINE(stack_fetch, STACK_FETCH_FIELDS);
