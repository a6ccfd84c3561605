/* node/shared/options/args.h - Parses the options and arguments of a command by a table. Pure.
 *
 * Options may stand anywhere before "--"; --name=value and --name value are the same; short
 * ones may be bundled when they are flags. What the table does not know is an error.
 *
 * A row of a table is written with the names of its members:
 *
 *     { .name = "memory", .letter = 'm', .kind = OPTION_BYTES, .placeholder = "BYTES",
 *       .path = "HostConfig.Memory", .help = "memory limit" },
 *     { .include = health_options },
 *     { .name = NULL }, */
#ifndef NODE_SHARED_OPTIONS_ARGS_H
#define NODE_SHARED_OPTIONS_ARGS_H

#include <stddef.h>

#include "base/attr.h"
#include "base/fields/fields.h"

struct spec_entry;

/* The form of a value on the command line, and what it becomes in the API's JSON. */
enum option_kind {
    OPTION_TEXT,     /* as it is */
    OPTION_FLAG,     /* nothing, true or false */
    OPTION_COUNT,    /* a whole number from 0 */
    OPTION_INTEGER,  /* a whole number */
    OPTION_RATIO,    /* 0 to 1 */
    OPTION_DURATION, /* "1m30s": nanoseconds */
    OPTION_BYTES,    /* "64m": bytes */
    OPTION_CPUS,     /* "1.5": billionths */
    OPTION_MODE,     /* of a file: octal, "0440" */
    OPTION_WORDS,    /* a command line, split as a shell does: a list of texts */
    OPTION_FIELD,    /* one text: a list of it */
    OPTION_PAIR,     /* KEY=VALUE, repeatable: a map; without '=' the value is "" */
    OPTION_LIST,     /* repeatable: a list */
};

struct option_def {
    const char *name; /* without dashes */
    char letter;      /* 0: none */
    enum option_kind kind;
    const char *placeholder; /* of the value, in --help; NULL for flags */
    const char *help;        /* makes sense without the name */

    const char *path;               /* dotted place in the request's JSON (spec/value.h), or NULL */
    const struct spec_entry *entry; /* OPTION_LIST: what its entries are (spec/list.h), or NULL */
    const char *removed_by, *remove_help; /* placeholder and help of NAME-rm, see below */

    const struct option_def *include; /* not an option, but all those of another table ... */
    bool as_changes;                  /* ... each as two: NAME-add and NAME-rm */
};

#define OPTIONS_END  \
    {                \
        .name = NULL \
    }
#define OPTION_NAME_MAX 64

enum option_form { OPTION_ITSELF, OPTION_ADD, OPTION_REMOVE };

struct option {
    const struct option_def *def;
    enum option_form form;
    struct str_list values; /* as given; but for repeatable ones the last alone */
};

#define ARGS_OPTIONS_MAX 160

struct options {
    struct option items[ARGS_OPTIONS_MAX];
    size_t count;
};

/* All options of a table (NULL: none), those of included tables in their place. */
void options_expand(const struct option_def *defs, struct options *out);
void option_name(const struct option *o, char out[OPTION_NAME_MAX]);
const char *option_placeholder(const struct option *o);
const char *option_help(const struct option *o);

struct args {
    struct options options;
    char **positional; /* texts borrowed from argv */
    size_t count;
    bool help;
};

/* Borrows argv. ERR_INVALID: `err` says what is wrong.  -ENOMEM. args_deinit() in any case. */
NODISCARD int args_parse(struct args *a, const struct option_def *defs, int argc, char **argv,
                         bool stop_at_first, struct errmsg *err);
void args_deinit(struct args *a);

bool args_flag(const struct args *a, const char *name);
const char *args_text(const struct args *a, const char *name, const char *otherwise);
const struct str_list *args_list(const struct args *a, const char *name);
bool args_given(const struct args *a, const char *name);

/* "500m", "1g" to bytes; "1.5" to nano-CPUs.  ERR_INVALID */
NODISCARD int parse_bytes(const char *text, int64_t *out);
NODISCARD int parse_cpus(const char *text, int64_t *out);

#endif /* NODE_SHARED_OPTIONS_ARGS_H */
