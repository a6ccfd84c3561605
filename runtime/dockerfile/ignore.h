/* runtime/dockerfile/ignore.h - Decides which files a .dockerignore leaves out of a build's context.
 * Pure.
 *
 * A line is a pattern with ?, *, ** and [a-z], or an exception if it starts with '!'. It applies to
 * the paths that it matches and to all below them; the last line that applies decides. Paths start
 * at the context, as "src/main.c", and are shorter than IGNORE_PATH_MAX. */
#ifndef RUNTIME_DOCKERFILE_IGNORE_H
#define RUNTIME_DOCKERFILE_IGNORE_H

#include "base/errmsg.h"
#include "base/fields/fields.h"

#define IGNORE_PATH_MAX 4096

/* Appends the lines of any text to `rules`, which the caller clears.  -ENOMEM */
NODISCARD int ignore_parse(struct slice text, struct str_list *rules);

/* Names a line that Docker's clients refuse. ignore_parse() makes the best of such a line.  ERR_INVALID */
NODISCARD int ignore_check(const char *file, struct slice text, struct errmsg *why);

/* Appends the rules as clean lines.  -ENOMEM */
NODISCARD int ignore_patterns(const struct str_list *rules, struct str_list *out);

bool ignore_excludes(const struct str_list *rules, const char *path);
/* False: no exception can apply to anything in that directory. */
bool ignore_may_except_below(const struct str_list *rules, const char *dir);

#endif /* RUNTIME_DOCKERFILE_IGNORE_H */
