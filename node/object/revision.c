#include "node/object/revision.h"

const char *verdict_phrase(enum verdict_state state)
{
    switch (state) {
    case VERDICT_IN_PROGRESS:
        return "is in progress";
    case VERDICT_DONE:
        return "is done";
    case VERDICT_PAUSED:
        return "is paused";
    case VERDICT_ROLLED_BACK:
        return "was rolled back";
    case VERDICT_FAILED:
        return "has failed";
    case VERDICT_ON_HOLD:
        return "is held";
    case VERDICT_REPLACED:
        return "was replaced";
    case VERDICT_UNKNOWN:
        return "has an unknown outcome";
    }
    return "has ended";
}
