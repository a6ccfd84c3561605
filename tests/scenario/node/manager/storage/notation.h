/* tests/scenario/node/manager/storage/notation.h - Reads and prints the members of objects in the short
 * notation that README.md describes. A mistake in a text ends the program. */
#ifndef TESTS_SCENARIO_NODE_MANAGER_STORAGE_NOTATION_H
#define TESTS_SCENARIO_NODE_MANAGER_STORAGE_NOTATION_H

#include "base/fields/fields.h"

#define NOW (INT64_C(1700001000) * 1000000000) /* 22:30:00 UTC */

struct text {
    size_t len;
    char chars[8192];
};

void text_add(struct text *t, const char *format, ...) PRINTF_LIKE(2, 3);

extern const char *present_row; /* for the message of give_up() */
[[noreturn]] void give_up(const char *format, ...) PRINTF_LIKE(1, 2);

/* Ids sort as their names do. */
struct id id_named(const char *name);
/* Ids that the plan has made are named new1, new2 and so on, in the order in which they are printed. */
void id_print(struct text *out, const struct id *id);
void id_forget_new(void);

void duration_print(struct text *out, int64_t ns);

/* Copies both. A term that is defined again has the later meaning. */
void term_define(const char *name, const char *settings);

/* Calls `each` for every setting, with terms and braces resolved. `value` is NULL for `!path`. */
typedef void (*setting_visitor)(void *ctx, const char *object, const char *path, const char *value);
void settings_read(const char *settings, setting_visitor each, void *ctx);

void member_set(const struct fields *type, void *obj, const char *path, const char *value);

/* Prints the members of `after` that differ from those of `before`, and returns their number. */
size_t members_print(struct text *out, const struct fields *type, const void *before,
                     const void *after);

#endif /* TESTS_SCENARIO_NODE_MANAGER_STORAGE_NOTATION_H */
