/* Defines the record of one change of a service, and the words for its outcome. */
#include "node/shared/object/revision.h"

const char *outcome_phrase(enum outcome_state state)
{
    switch (state) {
    case OUTCOME_IN_PROGRESS:
        return "is in progress";
    case OUTCOME_DONE:
        return "is done";
    case OUTCOME_PAUSED:
        return "is paused";
    case OUTCOME_ROLLED_BACK:
        return "was rolled back";
    case OUTCOME_FAILED:
        return "has failed";
    case OUTCOME_AWAITING_PROMOTION:
        return "is held";
    case OUTCOME_REPLACED:
        return "was replaced";
    case OUTCOME_UNKNOWN:
        return "has an unknown outcome";
    }
    return "has ended";
}
