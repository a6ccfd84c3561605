/* runtime/dockerfile/dockerfile.h - Splits a Dockerfile into instructions and words, and expands its
 * variables. Pure.
 *
 *     struct dockerfile d = dockerfile_begin(text);
 *     while (dockerfile_next_instruction(&d, &keyword))
 *         while (dockerfile_next_word(&d, &word))
 *
 * Slices are parts of the text, with their quotes. Any text can be read; the builder finds mistakes. */
#ifndef RUNTIME_DOCKERFILE_DOCKERFILE_H
#define RUNTIME_DOCKERFILE_DOCKERFILE_H

#include "base/fields/fields.h"

#define DOCKERFILE_BYTES_MAX MIB
#define DOCKERFILE_WORD_MAX  (32 * KIB) /* expanded */

struct dockerfile {
    const char *at;
    char escape;
    const char *words; /* after the present keyword; NULL between instructions */
    bool may_have_heredocs;
    unsigned open_heredocs; /* seen so far: "<<WORD" without its last line */
};

#define HEREDOCS_MAX 16 /* of one instruction */

/* "<<NAME", "<<-NAME" or "<<'NAME'" in RUN, COPY or ADD, if a line NAME follows. */
struct heredoc {
    struct slice marker; /* in the instruction */
    struct slice name;
    struct slice body;  /* whole lines */
    struct slice lines; /* the body and the line that ends it */
    bool strips_tabs, is_quoted;
};

struct dockerfile dockerfile_begin(const char *text); /* borrows it */
/* Skips what is left of the present one. */
bool dockerfile_next_instruction(struct dockerfile *d, struct slice *keyword);
bool dockerfile_next_word(struct dockerfile *d, struct slice *word);
struct slice dockerfile_rest(struct dockerfile *d); /* all remaining words of the instruction */
/* Moves to the line after the instruction and its here-documents, wherever in it `d` is. Returns their number. */
size_t dockerfile_end_instruction(struct dockerfile *d, struct heredoc out[HEREDOCS_MAX]);

/* Removes quotes and replaces $A, ${A}, ${A:-default} and ${A:+alternative}. *out is owned.
 *   ERR_INVALID (an open quote or brace, another modifier), ERR_TOO_LARGE, -ENOMEM */
NODISCARD int dockerfile_expand(const struct dockerfile *d, struct slice word,
                                const struct str_map *variables, char **out);
/* The same for the body of a here-document, in which quotes are text. Appends. */
NODISCARD int dockerfile_expand_text(struct slice text, const struct str_map *variables,
                                     struct buf *out);

#endif /* RUNTIME_DOCKERFILE_DOCKERFILE_H */
