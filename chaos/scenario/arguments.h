/* chaos/scenario/arguments.h - Holds the arguments of a command in a scenario, as a value that can
 * be copied. */
#ifndef CHAOS_SCENARIO_ARGUMENTS_H
#define CHAOS_SCENARIO_ARGUMENTS_H

#include <stddef.h>

#include "base/attr.h"
#include "base/errmsg.h"

enum { ARGUMENTS_MAX = 192, ARGUMENTS_LEN_MAX = 3072 };

struct arguments {
    char text[ARGUMENTS_LEN_MAX]; /* one after the other, each with its NUL */
    size_t len, count;
    bool overflowed; /* one did not fit and is missing */
};

/* Append copies. */
void arguments_add(struct arguments *a, const char *format, ...) PRINTF_LIKE(2, 3);
void arguments_add_from(struct arguments *a, const struct arguments *more, size_t first);

/* Appends the words of `line`. Single or double quotes keep spaces and # in a word; nothing is
 * expanded.  ERR_INVALID, ERR_TOO_LARGE */
NODISCARD int arguments_parse(struct arguments *a, const char *line, struct errmsg *why);

/* Borrowed from `a`; "" beyond the last. */
const char *arguments_at(const struct arguments *a, size_t index);

/* As execv(3) takes them; borrowed from `a`. */
void arguments_vector(struct arguments *a, char *out[ARGUMENTS_MAX + 1]);

#endif /* CHAOS_SCENARIO_ARGUMENTS_H */
