/* base/previous/errors.h - For the upgrade from 0.16: recognises the errors for which that release sends
 * or stores only words. Pure. */
#ifndef BASE_PREVIOUS_ERRORS_H
#define BASE_PREVIOUS_ERRORS_H

#include <string.h>

/* Takes the error of a task. */
static inline bool previous_error_is_out_of_memory(const char *error)
{
    return strstr(error, "out of memory") != NULL;
}

/* Takes the message of an update. Returns the index at which its obstacle begins, or 0 if it is not held.
 * A manager of the last release drops that index whenever it writes the service. */
static inline size_t previous_update_obstacle_at(const char *message)
{
    static const char words[] = "; the old tasks keep running, because a new one would have ";
    const char *held = strstr(message, words);

    return held == NULL ? 0 : (size_t)(held - message) + strlen(words);
}

#endif /* BASE_PREVIOUS_ERRORS_H */
