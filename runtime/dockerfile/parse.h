/* runtime/dockerfile/parse.h - Splits a Dockerfile into instructions, with their options and here-documents. Pure.
 *
 * Carriage returns at the ends of lines mean nothing. */
#ifndef RUNTIME_DOCKERFILE_PARSE_H
#define RUNTIME_DOCKERFILE_PARSE_H

#include "runtime/dockerfile/reading.h"

enum keyword {
    KEYWORD_ADD,
    KEYWORD_ARG,
    KEYWORD_CMD,
    KEYWORD_COPY,
    KEYWORD_ENTRYPOINT,
    KEYWORD_ENV,
    KEYWORD_EXPOSE,
    KEYWORD_FROM,
    KEYWORD_HEALTHCHECK,
    KEYWORD_LABEL,
    KEYWORD_MAINTAINER,
    KEYWORD_ONBUILD,
    KEYWORD_RUN,
    KEYWORD_SHELL,
    KEYWORD_STOPSIGNAL,
    KEYWORD_USER,
    KEYWORD_VOLUME,
    KEYWORD_WORKDIR,
    KEYWORD_COUNT
};

struct heredoc {
    const char *marker; /* in the instruction: <<-"END" */
    const char *name;
    const char *lines; /* as they are written, with the one that ends it */
    const char *body;
    bool is_quoted;
};

struct instruction {
    enum keyword keyword;
    unsigned line;
    struct slice source;     /* in the file */
    const char *text;        /* on one line */
    struct str_list options; /* "NAME" or "NAME=VALUE"; the keyword has each of them */
    const char *rest;
    struct {
        struct heredoc *items;
        size_t count;
    } heredocs;
};

struct instructions {
    struct instruction *items;
    size_t count;
};

/* Reads the directives, and so sets r->escape. Borrows `text`. */
struct instructions dockerfile_parse(struct reading *r, const char *text);
/* What ONBUILD has stored. Errors name the present line. */
struct instruction trigger_parse(struct reading *r, const char *text);

/* Whether the image is Docker's own frontend, also from a mirror. */
bool dockerfile_is_frontend(const char *image);

const char *keyword_name(enum keyword keyword);
/* "true" for one without a value; NULL: it is not given. */
const char *instruction_option(const struct instruction *in, const char *name);
/* Its `rest`, and then its here-documents as a shell would read them. */
char *instruction_script(struct reading *r, const struct instruction *in);

/* Splits at blanks outside quotes. The words keep their quotes. */
struct str_list words_parse(struct reading *r, const char *text);
/* Appends the items of a JSON array. False: the text has another form. */
bool array_parse(struct reading *r, const char *text, struct str_list *out);

#endif /* RUNTIME_DOCKERFILE_PARSE_H */
