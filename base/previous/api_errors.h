/* base/previous/api_errors.h - For the upgrade from 0.16: recognises the errors that the API of that
 * release sends without a code. Pure. */
#ifndef BASE_PREVIOUS_API_ERRORS_H
#define BASE_PREVIOUS_API_ERRORS_H

#include <string.h>

/* Whether the message says that the node is not a manager, or is locked. */
static inline bool previous_says_no_manager(const char *message)
{
    return strstr(message, "not a swarm manager") != nullptr ||
           strstr(message, "needs to be unlocked") != nullptr;
}

#endif /* BASE_PREVIOUS_API_ERRORS_H */
