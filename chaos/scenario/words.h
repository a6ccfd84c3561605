/* chaos/scenario/words.h - Splits a line of a scenario into words, and parses values such as 5s,
 * 20% and 64m. Private to chaos/scenario. */
#ifndef CHAOS_SCENARIO_WORDS_H
#define CHAOS_SCENARIO_WORDS_H

#include <stddef.h>
#include <stdint.h>

#include "base/attr.h"
#include "base/errmsg.h"
#include "chaos/scenario/scenario.h"

enum { WORDS_MAX = 128 };

struct words {
    char line[SCENARIO_LINE_MAX], split[SCENARIO_LINE_MAX]; /* as written; with a NUL per word */
    char *items[WORDS_MAX];                                 /* into `split` */
    size_t count, at;                                       /* at: the next one to read */
    unsigned number;                                        /* of the line in its file */
    bool is_comment;                                        /* the line has no words but a # */
};

/* Splits a line; what follows a # is a comment.  ERR_TOO_LARGE */
NODISCARD int words_split(struct words *w, const char *line, size_t len);

/* The line as it was written, from the next word on. Borrowed from `w`. */
const char *words_rest(const struct words *w);

enum value_type {
    VALUE_NUMBER,
    VALUE_DURATION, /* nanoseconds */
    VALUE_SHARE,    /* of a million: "20%", "0.5%" */
    VALUE_BYTES,    /* "64m" */
    VALUE_TEXT,
    VALUE_REST /* the rest of the line */
};

/* Any but the texts; all are 64 bits wide.  ERR_INVALID */
NODISCARD int value_parse(const char *text, enum value_type type, void *out);

struct value_def {
    const char *name;
    enum value_type type;
    int64_t low, high; /* of texts: high is the size of the buffer */
    void *out;
};

/* Reads the rest of the words, each as name=value.  ERR_INVALID */
NODISCARD int values_parse(struct words *w, const struct value_def *defs, size_t count,
                           struct errmsg *why);

/* Reads a fault from w->at on: "kill leader for 5s".  ERR_INVALID */
NODISCARD int fault_line_parse(struct scenario_fault *f, struct words *w, struct errmsg *why);

/* Reads a `data` line; after the last line, checks them and adds their loads.
 *   ERR_INVALID, ERR_TOO_LARGE */
NODISCARD int data_line_parse(struct scenario *s, struct words *w, struct errmsg *why);
NODISCARD int data_lines_finish(struct scenario *s, struct errmsg *why);

#endif /* CHAOS_SCENARIO_WORDS_H */
