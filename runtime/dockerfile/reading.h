/* runtime/dockerfile/reading.h - Holds the memory and the first error while a Dockerfile is read. Pure.
 *
 * After an error the functions of this folder return empty values, so callers check once, at the end.
 * All texts and lists belong to the reading. */
#ifndef RUNTIME_DOCKERFILE_READING_H
#define RUNTIME_DOCKERFILE_READING_H

#include "base/collections/arena.h"
#include "base/errmsg.h"
#include "base/fields/fields.h"

#define DOCKERFILE_BYTES_MAX (4 * MIB) /* also of one value, with its variables replaced */

#define DOCKERFILE_PATH_LEN_MAX 3800 /* leaves room for the name of a file */

#define BLANKS " \t\v\f\r"

struct reading {
    struct arena arena;
    uint64_t effort;
    char escape;
    bool defers_triggers; /* an unknown one fails only in the build that runs it */
    unsigned line;        /* that is being read */

    int err;             /* ERR_INVALID, ERR_TOO_LARGE, -ENOMEM */
    unsigned error_line; /* 0: it concerns no line */
    struct errmsg why;
};

void reading_init(struct reading *r);
void reading_deinit(struct reading *r);

void reading_fail(struct reading *r, const char *format, ...) PRINTF_LIKE(2, 3);
void reading_check(struct reading *r, int rc); /* a negative one means that memory is short */
/* Bounds the work that can grow faster than the file. False: there is an error. */
bool reading_spend(struct reading *r, size_t steps);

char *reading_text(struct reading *r, const char *format, ...) PRINTF_LIKE(2, 3);
char *reading_copy(struct reading *r, const void *bytes, size_t len);
char *reading_take(struct reading *r, struct buf *text); /* deinitializes `text` */
char *reading_join(struct reading *r, const struct str_list *words);
struct str_list reading_split(struct reading *r, const char *text); /* at blanks */

/* Absolute, without empty parts, "." and "..". A relative `path` starts at `dir`. */
char *reading_path(struct reading *r, const char *dir, const char *path);

/* Copies `item` to the end of a list with the members `items` and `count`. */
#define READING_ADD(r, list, item)                                             \
    reading_add(r, &(list)->items, &(list)->count, 1 ? (item) : (list)->items, \
                sizeof(*(list)->items))
void reading_add(struct reading *r, void *items, size_t *count, const void *item, size_t size);
void reading_add_text(struct reading *r, struct str_list *list, const char *text); /* copies */

/* The rest of `text` if it begins so, or NULL. */
const char *text_after(const char *text, const char *prefix);

#endif /* RUNTIME_DOCKERFILE_READING_H */
