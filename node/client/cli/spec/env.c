/* Reads environment variables from options and from files. */
#include "node/client/cli/spec/env.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/sys/text_file.h"

/* KEY alone copies our own variable, if it is set. */
static int read_variable(const struct spec_names *names, const char *option, const char *text,
                         json_t *out)
{
    const char *equals = strchr(text, '='), *value;
    json_t *variable;

    (void)names;
    if (equals == text || *text == '\0')
        return spec_refuse(option, NULL, "must be KEY=VALUE");
    if (equals != NULL) {
        variable = json_string(text);
    } else {
        value = getenv(text);
        if (value == NULL)
            return 0;
        variable = json_sprintf("%s=%s", text, value);
    }
    return json_array_append_new(out, variable) < 0
               ? spec_refuse(option, NULL, "must be text in UTF-8")
               : 0;
}

static bool has_key(const json_t *entry, const char *key, size_t len)
{
    const char *text = json_string_value(entry);

    return text != NULL && strncmp(text, key, len) == 0 && (text[len] == '=' || text[len] == '\0');
}

static bool is_same(const json_t *entry, const json_t *added)
{
    const char *text = json_string_value(added);

    return has_key(entry, text, strcspn(text, "="));
}

static bool is_named(const json_t *entry, const json_t *key)
{
    return has_key(entry, json_string_value(key), json_string_length(key));
}

const struct spec_entry spec_env_entry = { .read = read_variable, .same = is_same, .is = is_named };

#define OPTION "env-file"

/* --- Files */

static int add_line(const char *path, size_t number, char *line, const char *place, json_t *spec)
{
    char *key = line + strspn(line, " \t");
    size_t len;

    key[strcspn(key, "\r\n")] = '\0';
    len = strcspn(key, "=");
    if (*key == '\0' || *key == '#')
        return 0;
    if (len == 0 || strcspn(key, " \t") < len) {
        (void)fprintf(stderr, "shoal: %s:%zu: must be KEY=VALUE, without blanks in KEY\n", path,
                      number);
        return ERR_INVALID;
    }
    return spec_list_add(&spec_env_entry, NULL, OPTION, key, place, spec);
}

static int read_file(const char *path, const char *place, json_t *spec)
{
    struct errmsg why;
    struct buf text;
    char *line;
    int rc;

    buf_init(&text, TEXT_FILE_LEN_MAX);
    rc = text_file_read(path, &text, &why);
    if (rc == 0)
        rc = text_check_lines(path, (const char *)text.ptr, &why);
    if (rc < 0)
        (void)fprintf(stderr, "shoal: --env-file: %s\n", why.text);
    line = (char *)text.ptr;
    for (size_t number = 1; rc == 0 && line != NULL; number++) {
        char *end = strchr(line, '\n');

        if (end != NULL)
            *end++ = '\0';
        rc = add_line(path, number, line, place, spec);
        line = end;
    }
    buf_deinit(&text);
    return rc;
}

int spec_env_files(const struct args *a, const char *path, json_t *spec)
{
    const struct str_list *files = args_list(a, OPTION);
    int rc = 0;

    for (size_t i = 0; i < files->count && rc == 0; i++)
        rc = read_file(files->items[i], path, spec);
    return rc;
}
