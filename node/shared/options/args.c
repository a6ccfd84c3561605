/* node/shared/options/args.c - Parses a command's options and arguments by its table. */
#include "node/shared/options/args.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/text/parse.h"

/* --- Tables */

static void add_option(struct options *out, const struct option_def *def, enum option_form form)
{
    CHECK(out->count < ARGS_OPTIONS_MAX);
    out->items[out->count++] = (struct option){ .def = def, .form = form };
}

static void expand(const struct option_def *defs, bool as_changes, struct options *out)
{
    for (const struct option_def *d = defs; d->name != NULL || d->include != NULL; d++) {
        if (d->include != NULL) {
            expand(d->include, d->as_changes, out);
        } else if (as_changes) {
            add_option(out, d, OPTION_ADD);
            add_option(out, d, OPTION_REMOVE);
        } else {
            add_option(out, d, OPTION_ITSELF);
        }
    }
}

void options_expand(const struct option_def *defs, struct options *out)
{
    *out = (struct options){ .count = 0 };
    if (defs != NULL)
        expand(defs, /*as_changes=*/false, out);
}

void option_name(const struct option *o, char out[OPTION_NAME_MAX])
{
    static const char *const endings[] = { "", "-add", "-rm" };

    (void)snprintf(out, OPTION_NAME_MAX, "%s%s", o->def->name, endings[o->form]);
}

const char *option_placeholder(const struct option *o)
{
    return o->form == OPTION_REMOVE ? o->def->removed_by : o->def->placeholder;
}

const char *option_help(const struct option *o)
{
    return o->form == OPTION_REMOVE ? o->def->remove_help : o->def->help;
}

static struct option *find_name(struct options *options, const char *name, size_t len)
{
    for (size_t i = 0; i < options->count; i++) {
        char text[OPTION_NAME_MAX];

        option_name(&options->items[i], text);
        if (strlen(text) == len && strncmp(text, name, len) == 0)
            return &options->items[i];
    }
    return NULL;
}

static struct option *find_letter(struct options *options, char letter)
{
    for (size_t i = 0; i < options->count; i++) {
        struct option *o = &options->items[i];

        if (o->def->letter == letter && o->form == OPTION_ITSELF)
            return o;
    }
    return NULL;
}

/* --- The command line */

static int set_value(struct option *o, const char *value)
{
    if (o->def->kind != OPTION_LIST && o->def->kind != OPTION_PAIR)
        str_list_clear(&o->values); /* the last one counts */
    return str_list_append(&o->values, value);
}

/* The value of an option: behind '=', else the next argument. */
static int take_value(struct option *o, const char *attached, int argc, char **argv, int *i,
                      struct errmsg *err)
{
    char name[OPTION_NAME_MAX];

    if (o->def->kind == OPTION_FLAG)
        return set_value(o, attached == NULL ? "true" : attached);
    if (attached == NULL && *i + 1 >= argc) {
        option_name(o, name);
        (void)snprintf(err->text, sizeof(err->text), "--%s needs a value: %s", name,
                       option_placeholder(o));
        return ERR_INVALID;
    }
    return set_value(o, attached != NULL ? attached : argv[++*i]);
}

/* Updates change lists entry by entry: --env becomes --env-add and --env-rm. */
static int refuse_unknown(struct args *a, const char *name, size_t len, struct errmsg *err)
{
    char add[OPTION_NAME_MAX];
    int shown = (int)MIN(len, 50);

    (void)snprintf(add, sizeof(add), "%.*s-add", shown, name);
    if (find_name(&a->options, add, strlen(add)) != NULL)
        (void)snprintf(err->text, sizeof(err->text),
                       "unknown option --%.*s: use --%s to add or replace an entry and --%.*s-rm "
                       "to remove one",
                       shown, name, add, shown, name);
    else
        (void)snprintf(err->text, sizeof(err->text), "unknown option --%.*s", shown, name);
    return ERR_INVALID;
}

static int take_long(struct args *a, int argc, char **argv, int *i, struct errmsg *err)
{
    const char *name = argv[*i] + 2, *equals = strchr(name, '=');
    size_t len = equals == NULL ? strlen(name) : (size_t)(equals - name);
    struct option *o = find_name(&a->options, name, len);

    if (strcmp(name, "help") == 0) {
        a->help = true;
        return 0;
    }
    if (o == NULL)
        return refuse_unknown(a, name, len, err);
    return take_value(o, equals == NULL ? NULL : equals + 1, argc, argv, i, err);
}

static int take_short(struct args *a, int argc, char **argv, int *i, struct errmsg *err)
{
    const char *letters = argv[*i] + 1;
    int rc = 0;

    for (; *letters != '\0' && rc == 0; letters++) {
        struct option *o = find_letter(&a->options, *letters);

        if (*letters == 'h' && o == NULL) {
            a->help = true;
            continue;
        }
        if (o == NULL) {
            (void)snprintf(err->text, sizeof(err->text), "unknown option -%c", *letters);
            return ERR_INVALID;
        }
        if (o->def->kind != OPTION_FLAG)
            return take_value(o, letters[1] != '\0' ? letters + 1 : NULL, argc, argv, i, err);
        rc = set_value(o, "true");
    }
    return rc;
}

int args_parse(struct args *a, const struct option_def *defs, int argc, char **argv,
               bool stop_at_first, struct errmsg *err)
{
    bool only_arguments = false;
    int rc = 0;

    *a = (struct args){ .count = 0 };
    options_expand(defs, &a->options);
    a->positional = calloc((size_t)argc + 1, sizeof(*a->positional));
    if (a->positional == NULL)
        return -ENOMEM;
    for (int i = 0; i < argc && rc == 0; i++) {
        if (only_arguments || argv[i][0] != '-' || argv[i][1] == '\0') {
            a->positional[a->count++] = argv[i];
            only_arguments = only_arguments || stop_at_first;
        } else if (strcmp(argv[i], "--") == 0) {
            only_arguments = true;
        } else if (argv[i][1] == '-') {
            rc = take_long(a, argc, argv, &i, err);
        } else {
            rc = take_short(a, argc, argv, &i, err);
        }
    }
    return rc;
}

void args_deinit(struct args *a)
{
    for (size_t i = 0; i < a->options.count; i++)
        str_list_clear(&a->options.items[i].values);
    free(a->positional);
    *a = (struct args){ .count = 0 };
}

const struct str_list *args_list(const struct args *a, const char *name)
{
    for (size_t i = 0; i < a->options.count; i++) {
        char text[OPTION_NAME_MAX];

        option_name(&a->options.items[i], text);
        if (strcmp(text, name) == 0)
            return &a->options.items[i].values;
    }
    UNREACHABLE("every caller names an option of its command");
}

bool args_given(const struct args *a, const char *name)
{
    return args_list(a, name)->count > 0;
}

bool args_flag(const struct args *a, const char *name)
{
    const struct str_list *values = args_list(a, name);

    return values->count > 0 && strcmp(values->items[0], "false") != 0;
}

const char *args_text(const struct args *a, const char *name, const char *otherwise)
{
    const struct str_list *values = args_list(a, name);

    return values->count > 0 ? values->items[0] : otherwise;
}

/* --- Quantities */

int parse_bytes(const char *text, int64_t *out)
{
    uint64_t bytes;

    if (!parse_size(text, &bytes))
        return ERR_INVALID;
    *out = (int64_t)bytes;
    return 0;
}

int parse_cpus(const char *text, int64_t *out)
{
    double value;

    if (!parse_real(text, 0, 1e6, &value))
        return ERR_INVALID;
    *out = (int64_t)(value * 1e9 + 0.5);
    return 0;
}
