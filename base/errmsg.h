/* base/errmsg.h - Holds an error message, which explains an error to people; programs use the error
 * code. */
#ifndef BASE_ERRMSG_H
#define BASE_ERRMSG_H

#include "base/attr.h"

struct errmsg {
    char text[640]; /* "thing: cause; way out"; "" = none */
};

/* Writes the sentence and returns `err`, so that a failure is one statement:
 *     return errmsg_set(f, ERR_NOT_FOUND, "image %s: not in the store; pull it first", name); */
int errmsg_set(struct errmsg *f, int err, const char *format, ...) PRINTF_LIKE(3, 4);

/* "what: text of err"; returns `err`. For system errors that need no further explanation. */
int errmsg_system(struct errmsg *f, int err, const char *what_format, ...) PRINTF_LIKE(3, 4);

/* Puts "prefix: " before the present text; returns `err`. */
int errmsg_prefix(struct errmsg *f, int err, const char *format, ...) PRINTF_LIKE(3, 4);

#endif /* BASE_ERRMSG_H */
