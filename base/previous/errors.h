/* base/previous/errors.h - For the upgrade from 0.16: recognises the errors for which that release sends
 * or stores only words. Pure. */
#ifndef BASE_PREVIOUS_ERRORS_H
#define BASE_PREVIOUS_ERRORS_H

#include <string.h>

#include "base/slice.h"

/* Takes the error of a task. */
static inline bool previous_error_is_out_of_memory(const char *error)
{
    return strstr(error, "out of memory") != NULL;
}

static inline struct slice previous_path_after(const char *error, const char *words)
{
    const char *path = strstr(error, words);

    if (path == NULL)
        return (struct slice){ 0 };
    path += strlen(words);
    return slice_of(path, strcspn(path, ";\""));
}

/* These two take the error of a task, and return the path that it names. Its `ptr` is NULL for any other
 * error. A manager of the last release drops the field for that path, even if it keeps the task's cause. */
static inline struct slice previous_error_bind_source(const char *error)
{
    return previous_path_after(error, "bind source path does not exist: ");
}

static inline struct slice previous_error_program(const char *error)
{
    struct slice path = previous_path_after(error, "not found in $PATH: \"");

    if (path.ptr == NULL)
        path = previous_path_after(error, "no such file or directory: \"");
    if (path.ptr == NULL)
        path = previous_path_after(error, "permission denied: cannot execute \"");
    /* A name that refusal_explain() has cut could lead anywhere, as the empty path does. */
    if (strstr(error, "...\"") != NULL)
        path.len = 0;
    return path;
}

/* Takes the error of a task. */
static inline bool previous_error_is_no_account(const char *error)
{
    return strstr(error, ": no matching entries in ") != NULL;
}

/* Takes the error of a job that lists backups. It quotes the line by which the node has recognised the cause. */
static inline bool previous_error_is_no_repository(const char *error)
{
    return strstr(error, "bucket does not exist") != NULL ||
           (strstr(error, "unable to open config file") != NULL &&
            (strstr(error, "does not exist") != NULL || strstr(error, "no such file") != NULL));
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
