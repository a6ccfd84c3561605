/* Each instruction is a row of `instructions`: the member of the config, and how it is changed. */
#include "runtime/build/image_change.h"

#include <errno.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/err.h"
#include "base/text/parse.h"
#include "base/text/scan.h"
#include "base/time/time_text.h"
#include "base/utf8.h"
#include "runtime/dockerfile/dockerfile.h"

#define PORT_RANGE_MAX 4096 /* as many as an image config may have */

struct change {
    struct dockerfile file;
    json_t *config;
    const char *member;
    struct str_map env; /* before this instruction */
};

static json_t *string_of(struct slice text)
{
    return json_stringn((const char *)text.ptr, text.len);
}

static int put(json_t *object, const char *key, json_t *value)
{
    return json_object_set_new(object, key, value) == 0 ? 0 : -ENOMEM;
}

/* The instruction's member, borrowed; it becomes `empty` (taken) unless it has that type. */
static json_t *member_like(struct change *c, json_t *empty)
{
    json_t *present = json_object_get(c->config, c->member);

    if (present == NULL || empty == NULL || json_typeof(present) != json_typeof(empty))
        return put(c->config, c->member, empty) == 0 ? empty : NULL;
    json_decref(empty);
    return present;
}

/* ["a", "b"]; NULL for anything else. */
static json_t *parse_strings(struct slice text)
{
    json_t *list = json_loadb((const char *)text.ptr, text.len, 0, NULL);
    bool ok = json_is_array(list);

    for (size_t i = 0; ok && i < json_array_size(list); i++)
        ok = json_string_value(json_array_get(list, i)) != NULL;
    if (ok)
        return list;
    json_decref(list);
    return NULL;
}

/* --- Single values */

static int set_text(struct change *c)
{
    char *text = NULL;
    int rc = dockerfile_expand(&c->file, dockerfile_rest(&c->file), &c->env, &text);

    if (rc == 0)
        rc = put(c->config, c->member, json_string(text));
    free(text);
    return rc;
}

static int set_directory(struct change *c)
{
    const char *present = json_string_value(json_object_get(c->config, c->member));
    char *path = NULL;
    int rc = dockerfile_expand(&c->file, dockerfile_rest(&c->file), &c->env, &path);

    if (present == NULL || strcmp(present, "/") == 0)
        present = "";
    if (rc == 0)
        rc = put(c->config, c->member,
                 path[0] == '/' ? json_string(path) : json_sprintf("%s/%s", present, path));
    free(path);
    return rc;
}

static int set_command(struct change *c)
{
    struct slice text = dockerfile_rest(&c->file);
    const json_t *shell = json_object_get(c->config, "Shell");
    json_t *command = parse_strings(text);

    if (command != NULL)
        return put(c->config, c->member, command);
    command =
        json_array_size(shell) > 0 ? json_deep_copy(shell) : json_pack("[s,s]", "/bin/sh", "-c");
    return put(c->config, c->member, command) == 0 &&
                   json_array_append_new(command, string_of(text)) == 0
               ? 0
               : -ENOMEM;
}

static int add_trigger(struct change *c)
{
    json_t *trigger = string_of(dockerfile_rest(&c->file));

    return json_array_append_new(member_like(c, json_array()), trigger) == 0 ? 0 : -ENOMEM;
}

/* --- ENV, LABEL */

static int put_variable(json_t *env, const char *name, const char *value)
{
    size_t len = strlen(name), place = json_array_size(env);

    for (size_t i = json_array_size(env); i-- > 0;) {
        const char *entry = json_string_value(json_array_get(env, i));

        if (entry != NULL && strncmp(entry, name, len) == 0 && entry[len] == '=') {
            (void)json_array_remove(env, i); /* it exists */
            place = i;
        }
    }
    return json_array_insert_new(env, place, json_sprintf("%s=%s", name, value)) == 0 ? 0 : -ENOMEM;
}

static int put_pair(struct change *c, struct slice name_word, struct slice value_word)
{
    char *name = NULL, *value = NULL;
    int rc = dockerfile_expand(&c->file, name_word, &c->env, &name);

    if (rc == 0)
        rc = name[0] == '\0' ? ERR_INVALID
                             : dockerfile_expand(&c->file, value_word, &c->env, &value);
    if (rc == 0 && strcmp(c->member, "Env") == 0)
        rc = put_variable(member_like(c, json_array()), name, value);
    else if (rc == 0)
        rc = put(member_like(c, json_object()), name, json_string(value));
    free(name);
    free(value);
    return rc;
}

/* NAME=VALUE.., or NAME VALUE */
static int set_pairs(struct change *c)
{
    struct slice word;
    int rc = 0;

    for (size_t i = 0; rc == 0 && dockerfile_next_word(&c->file, &word); i++) {
        struct slice value = word, name = slice_cut(&value, '=');

        if (name.len == word.len) {
            value = dockerfile_rest(&c->file);
            if (i > 0 || value.len == 0)
                return ERR_INVALID;
        }
        rc = put_pair(c, name, value);
    }
    return rc;
}

/* --- EXPOSE, VOLUME */

static int add_words(struct change *c, int (*add)(json_t *set, const char *text))
{
    struct slice word;
    int rc = 0;

    while (rc == 0 && dockerfile_next_word(&c->file, &word)) {
        char *text = NULL;

        rc = dockerfile_expand(&c->file, word, &c->env, &text);
        if (rc == 0)
            rc = add(member_like(c, json_object()), text);
        free(text);
    }
    return rc;
}

static int add_port_range(json_t *set, const char *text)
{
    char key[32];
    uint64_t first = 0, last = 0;
    const char *end = text + (text[0] == '+');
    bool is_range = take_range(&end, UINT16_MAX, &first, &last);
    const char *protocol = *end == '\0' ? "/tcp" : end;
    int rc = 0;

    if (!is_range || first == 0 ||
        (strcmp(protocol, "/tcp") != 0 && strcmp(protocol, "/udp") != 0 &&
         strcmp(protocol, "/sctp") != 0))
        return ERR_INVALID;
    if (json_object_size(set) + last - first >= PORT_RANGE_MAX)
        return ERR_TOO_LARGE;
    for (unsigned long port = first; rc == 0 && port <= last; port++) {
        (void)snprintf(key, sizeof(key), "%lu%s", port, protocol);
        rc = put(set, key, json_object());
    }
    return rc;
}

static int add_ports(struct change *c)
{
    return add_words(c, add_port_range);
}

static int add_volume(json_t *set, const char *path)
{
    return path[0] == '/' ? put(set, path, json_object()) : ERR_INVALID;
}

static int add_volumes(struct change *c)
{
    struct dockerfile ahead = c->file;
    json_t *list = parse_strings(dockerfile_rest(&ahead));
    int rc = list == NULL ? add_words(c, add_volume) : 0;

    for (size_t i = 0; rc == 0 && i < json_array_size(list); i++)
        rc = add_volume(member_like(c, json_object()), json_string_value(json_array_get(list, i)));
    json_decref(list);
    return rc;
}

/* --- HEALTHCHECK */

static int set_health_option(json_t *check, struct slice option)
{
    static const char *const durations[][2] = { { "interval=", "Interval" },
                                                { "timeout=", "Timeout" },
                                                { "start-period=", "StartPeriod" },
                                                { "start-interval=", "StartInterval" } };
    const char *digits;
    int64_t ns;

    for (size_t i = 0; i < ARRAY_LEN(durations); i++)
        if (slice_strip(&option, durations[i][0]))
            return duration_parse(option, &ns) < 0 || ns < 0
                       ? ERR_INVALID
                       : put(check, durations[i][1], json_integer(ns));
    if (!slice_strip(&option, "retries=") || option.len == 0)
        return ERR_INVALID;
    digits = (const char *)option.ptr;
    if (strspn(digits, "0123456789") != option.len)
        return ERR_INVALID;
    return put(check, "Retries", json_integer(leading_int(digits)));
}

static int set_health_check(struct change *c)
{
    json_t *check = json_object(), *test;
    struct slice word = slice_of_str(""), command;
    int rc = put(c->config, c->member, check);

    while (rc == 0 && dockerfile_next_word(&c->file, &word) && slice_strip(&word, "--"))
        rc = set_health_option(check, word);
    if (rc < 0)
        return rc;
    command = dockerfile_rest(&c->file);
    if (slice_is_any_case(word, "NONE") && command.len == 0)
        return put(check, "Test", json_pack("[s]", "NONE"));
    if (!slice_is_any_case(word, "CMD") || command.len == 0)
        return ERR_INVALID;
    test = parse_strings(command);
    if (test == NULL)
        return put(check, "Test", json_pack("[s,o]", "CMD-SHELL", string_of(command)));
    return put(check, "Test", test) == 0 && json_array_insert_new(test, 0, json_string("CMD")) == 0
               ? 0
               : -ENOMEM;
}

/* --- Instructions */

static const struct instruction {
    const char *keyword, *member;
    int (*apply)(struct change *c);
    const char *usage;
} instructions[] = {
    { "CMD", "Cmd", set_command, "COMMAND" },
    { "ENTRYPOINT", "Entrypoint", set_command, "COMMAND" },
    { "ENV", "Env", set_pairs, "NAME=VALUE.." },
    { "EXPOSE", "ExposedPorts", add_ports, "PORT[-PORT][/tcp|/udp|/sctp].." },
    { "HEALTHCHECK", "Healthcheck", set_health_check, "[--OPTION=VALUE..] CMD COMMAND, or NONE" },
    { "LABEL", "Labels", set_pairs, "NAME=VALUE.." },
    { "ONBUILD", "OnBuild", add_trigger, "INSTRUCTION" },
    { "STOPSIGNAL", "StopSignal", set_text, "SIGNAL" },
    { "USER", "User", set_text, "USER[:GROUP]" },
    { "VOLUME", "Volumes", add_volumes, "/PATH.." },
    { "WORKDIR", "WorkingDir", set_directory, "PATH" },
};

static int read_env(struct change *c)
{
    const json_t *env = json_object_get(c->config, "Env");
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < json_array_size(env); i++) {
        const char *entry = json_string_value(json_array_get(env, i));
        const char *equals = entry == NULL ? NULL : strchr(entry, '=');
        char name[256];

        if (equals == NULL || equals == entry)
            continue;
        (void)snprintf(name, sizeof(name), "%.*s", (int)(equals - entry), entry);
        rc = str_map_set(&c->env, name, equals + 1);
    }
    return rc;
}

static int apply(struct change *c, struct slice keyword, struct errmsg *f)
{
    struct dockerfile ahead = c->file;

    for (size_t i = 0; i < ARRAY_LEN(instructions); i++) {
        const struct instruction *row = &instructions[i];
        int rc;

        if (!slice_is_any_case(keyword, row->keyword))
            continue;
        c->member = row->member;
        rc = dockerfile_rest(&ahead).len == 0 ? ERR_INVALID : read_env(c);
        if (rc == 0)
            rc = row->apply(c);
        str_map_clear(&c->env);
        if (rc == ERR_INVALID)
            return errmsg_set(f, rc, "must be %s %s", row->keyword, row->usage);
        return rc < 0 ? errmsg_system(f, rc, "%s", row->keyword) : 0;
    }
    return errmsg_set(
        f, ERR_INVALID,
        "must be CMD, ENTRYPOINT, ENV, EXPOSE, HEALTHCHECK, LABEL, ONBUILD, STOPSIGNAL, "
        "USER, VOLUME or WORKDIR; other instructions need `docker build`");
}

int image_config_change(json_t *config, const char *text, struct errmsg *f)
{
    struct change c = { .file = dockerfile_begin(text), .config = config };
    struct slice keyword;
    int rc = 0;

    if (!utf8_is_valid(slice_of_str(text)))
        return errmsg_set(f, ERR_INVALID, "change: must be UTF-8");
    while (rc == 0 && dockerfile_next_instruction(&c.file, &keyword))
        rc = apply(&c, keyword, f);
    return rc < 0 ? errmsg_prefix(f, rc, "change \"%.200s\"", text) : 0;
}
