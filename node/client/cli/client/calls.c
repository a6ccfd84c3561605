/* This file wraps the requests of commands, and reads and prints their JSON answers. */
#include "node/client/cli/client/calls.h"
#include "base/slice.h"
#include "base/sys/clock.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/time/time_text.h"
#include "node/client/cli/output/printable.h"

const struct option_def inspect_options[] = {
    { .name = "format", .placeholder = "FORMAT", .help = "output format: json" },
    OPTIONS_END,
};

const struct option_def list_options[] = {
    { .name = "format",
      .placeholder = "FORMAT",
      .help = "output format: table or json (default table)" },
    { .name = "quiet", .letter = 'q', .kind = OPTION_FLAG, .help = "print only the first column" },
    OPTIONS_END,
};

int exit_of(int status)
{
    return status > 0 && status < 400 ? EXIT_OK : EXIT_ERROR;
}

int call(struct invocation *in, const char *method, const json_t *body, json_t **out,
         const char *format, ...)
{
    char path[PATH_MAX_LEN];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(path, sizeof(path), format, args);
    va_end(args);
    return client_call(in->client, method, path, body, out);
}

json_t *get_json(struct invocation *in, const char *format, ...)
{
    char path[PATH_MAX_LEN];
    json_t *out = NULL;
    va_list args;

    va_start(args, format);
    (void)vsnprintf(path, sizeof(path), format, args);
    va_end(args);
    return client_call(in->client, "GET", path, NULL, &out) < 400 ? out : NULL;
}

struct url_part in_url(struct invocation *in, const char *text)
{
    char *escaped = client_escape(in->client, text);
    struct url_part part;

    (void)snprintf(part.text, sizeof(part.text), "%s", str_or_empty(escaped));
    free(escaped);
    return part;
}

json_t *pairs_of(const struct str_list *list)
{
    json_t *object = json_object();

    for (size_t i = 0; i < list->count; i++) {
        const char *equals = strchr(list->items[i], '=');
        char key[512];

        (void)snprintf(
            key, sizeof(key), "%.*s",
            (int)(equals == NULL ? strlen(list->items[i]) : (size_t)(equals - list->items[i])),
            list->items[i]);
        (void)json_object_set_new(object, key, json_string(equals == NULL ? "" : equals + 1));
    }
    return object;
}

json_t *texts_of(const struct str_list *list)
{
    json_t *array = json_array();

    for (size_t i = 0; i < list->count; i++)
        (void)json_array_append_new(array, json_string(list->items[i]));
    return array;
}

bool format_is_usable(const struct invocation *in)
{
    for (size_t i = 0; i < in->args.options.count; i++) {
        const struct option *o = &in->args.options.items[i];
        const char *format = o->values.count > 0 ? o->values.items[0] : "json";

        if (o->def == inspect_options && strcmp(format, "json") != 0) {
            printable_printf(
                stderr, "shoal: --format %s: must be json; for templates, use docker\n", format);
            return false;
        }
        if (o->def == list_options && strcmp(format, "json") != 0 && strcmp(format, "table") != 0)
            printable_printf(
                stderr, "shoal: warning: --format %s is neither table nor json; printing a table\n",
                format);
    }
    return true;
}

enum listing_format format_of(const struct invocation *in)
{
    if (args_flag(&in->args, "quiet"))
        return LISTING_QUIET;
    return strcmp(args_text(&in->args, "format", "table"), "json") == 0 ? LISTING_JSON
                                                                        : LISTING_ALIGNED;
}

int print_listing(const struct invocation *in, struct listing *t)
{
    listing_print(t, format_of(in));
    listing_deinit(t);
    return EXIT_OK;
}

int print_inspected(json_t *object)
{
    char *text = object == NULL ? NULL : json_dumps(object, JSON_INDENT(4));

    if (text == NULL)
        return EXIT_ERROR;
    (void)puts(text);
    free(text);
    return EXIT_OK;
}

const char *ago(const char *time_text, char *out, size_t len)
{
    static const struct {
        long seconds;
        const char *name;
    } units[] = { { 86400, "day" }, { 3600, "hour" }, { 60, "minute" }, { 1, "second" } };
    wall_ns then;
    long age;

    out[0] = '\0';
    if (time_parse(slice_of_str(time_text), &then) < 0 || then <= 0)
        return out;
    age = (long)((clock_wall() - then) / (wall_ns)NS_PER_S);
    for (size_t i = 0; i < ARRAY_LEN(units); i++)
        if (age >= units[i].seconds) {
            (void)snprintf(out, len, "%ld %s%s ago", age / units[i].seconds, units[i].name,
                           age / units[i].seconds == 1 ? "" : "s");
            return out;
        }
    (void)snprintf(out, len, "just now");
    return out;
}

int call_each(struct invocation *in, const char *method, const char *path_prefix,
              const char *suffix)
{
    int result = EXIT_OK;

    for (size_t i = 0; i < in->args.count; i++) {
        int status = call(in, method, NULL, NULL, "%s/%s%s", path_prefix,
                          in_url(in, in->args.positional[i]).text, suffix);

        if (exit_of(status) == EXIT_OK)
            (void)puts(in->args.positional[i]);
        else
            result = EXIT_ERROR;
    }
    return result;
}

int remove_each(struct invocation *in, const char *path_prefix, const char *suffix)
{
    return call_each(in, "DELETE", path_prefix, suffix);
}

json_t *positional_json(const struct args *a, size_t first)
{
    json_t *words = json_array();

    for (size_t i = first; i < a->count; i++)
        (void)json_array_append_new(words, json_string(a->positional[i]));
    return words;
}

int inspect_each(struct invocation *in, const char *path_prefix)
{
    json_auto_t *all = json_array();
    int result = EXIT_OK;

    for (size_t i = 0; i < in->args.count; i++) {
        json_t *one = get_json(in, "%s/%s", path_prefix, in_url(in, in->args.positional[i]).text);

        if (one == NULL)
            result = EXIT_ERROR;
        else
            (void)json_array_append_new(all, one);
    }
    if (json_array_size(all) > 0)
        (void)print_inspected(all);
    return result;
}

int prune(struct invocation *in, const char *path, const char *list, const char *filter,
          const char *value)
{
    json_auto_t *filters = filter == NULL ? json_object() : json_pack("{s:[s]}", filter, value);
    char *text = json_dumps(filters, JSON_COMPACT);
    char *query = text == NULL ? NULL : client_escape(in->client, text);
    json_auto_t *answer = NULL;
    int result =
        exit_of(call(in, "POST", NULL, &answer, "%s?filters=%s", path, str_or_empty(query)));

    EACH_ITEM (gone, at(answer, list))
        printable_printf(stdout, "%s\n", text_at(gone.value, ""));
    print_warnings(answer);
    free(text);
    free(query);
    return result;
}

void print_warnings(const json_t *answer)
{
    EACH_ITEM (warning, at(answer, "Warnings")) {
        (void)fputs("shoal: warning: ", stderr);
        printable_put(text_at(warning.value, ""), stderr);
        (void)fputc('\n', stderr);
    }
}
