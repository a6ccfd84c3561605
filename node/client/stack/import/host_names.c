/* Picks host names out of rules and lists. A wrong pick only adds a question to the import's proof. */
#include "node/client/stack/import/host_names.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "node/client/stack/file/stack.h"

#define NAME_CHARS   "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_"
#define SEPARATORS   "`\"', \t\n"
#define NAME_LEN_MAX 253
#define RULE_LEN_MAX 1024
#define ACTIONS_MAX  4

/* Each word of `len` bytes may have a scheme before its name, and a port after it. */
static void add_words(const char *text, size_t len, json_t *names)
{
    for (const char *word = text; word < text + len; word++) {
        const char *end = MIN(word + strcspn(word, SEPARATORS), text + len);
        const char *slash = memchr(word, '/', (size_t)(end - word));
        const char *name = slash != NULL && slash[1] == '/' ? slash + 2 : word;
        const size_t name_len = strspn(name, NAME_CHARS);

        if (name_len > 0 && name_len <= NAME_LEN_MAX &&
            (name + name_len == end || name[name_len] == ':'))
            (void)json_object_setn_new(names, name, name_len, json_true());
        word = end;
    }
}

static void add_hosts_of_rule(const char *rule, json_t *names)
{
    for (const char *rest = rule; (rest = strchr(rest, '(')) != NULL;)
        if (++rest - rule >= 5 && strncasecmp(rest - 5, "Host(", 5) == 0)
            add_words(rest, strcspn(rest, ")"), names);
}

static bool is_site_label(const char *key)
{
    return strncmp(key, "caddy", 5) == 0 && key[5 + strspn(key + 5, "_0123456789")] == '\0';
}

void import_add_host_names(const json_t *container, json_t *names)
{
    EACH_FIELD (label, at(container, "Config.Labels")) {
        const char *value = text_at(label.value, "");

        if (is_site_label(label.key))
            add_words(value, strlen(value), names);
        if (strncmp(label.key, "traefik.", 8) == 0)
            add_hosts_of_rule(value, names);
    }
    EACH_ITEM (variable, at(container, "Config.Env")) {
        const char *text = text_at(variable.value, "");

        if (strncmp(text, "VIRTUAL_HOST=", 13) == 0)
            add_words(text + 13, strlen(text + 13), names);
    }
}

/* --- Traefik's defaultRule */

void import_find_default_rules(const char *text, json_t *rules)
{
    for (; *text != '\0'; text++) {
        const char *rule;

        if (strncasecmp(text, "defaultRule", 11) != 0)
            continue;
        rule = text + 11 + strspn(text + 11, ":=>|-\"' \t\r\n");
        (void)json_array_append_new(
            rules, json_stringn_nocheck(rule, MIN(strcspn(rule, "\r\n"), RULE_LEN_MAX)));
    }
}

/* As Traefik's `normalize`. Returns owned. */
static json_t *normalized(const char *first, const char *second)
{
    char name[NAME_LEN_MAX + 1];
    size_t len = 0;

    (void)snprintf(name, sizeof(name), "%.120s-%.120s", first, second);
    for (const char *c = name; *c != '\0'; c++) {
        if (isalnum((unsigned char)*c))
            name[len++] = *c;
        else if (len > 0 && name[len - 1] != '-')
            name[len++] = '-';
    }
    return json_stringn(name, len - (len > 0 && name[len - 1] == '-'));
}

/* Returns owned: an object whose keys the action from `action` to `end` may yield. */
static json_t *values_of(const char *action, const char *end, const json_t *container)
{
    const json_t *labels = at(container, "Config.Labels");
    const char *key = strstr(action, ".Labels"), *name = text_at(container, "Name");
    const char *service = text_at(json_object_get(labels, "com.docker.compose.service"), ""),
               *project = text_at(json_object_get(labels, "com.docker.compose.project"), "");
    json_auto_t *of_compose = normalized(service, project), *own = normalized(name, "");
    const char *label = "";

    if (key != NULL && key < end) {
        key += 7 + strcspn(key + 7, NAME_CHARS);
        label = text_at(json_object_getn(labels, key, strspn(key, NAME_CHARS)), "");
    }
    if (*label != '\0')
        return json_pack("{s:b}", label, true);
    return json_pack("{s:b, s:b, s:b, s:b}", text_at(of_compose, ""), true, text_at(own, ""), true,
                     name + (*name == '/'), true, service, true);
}

static void expand(const char *done, const char *rest, unsigned actions, const json_t *container,
                   json_t *names)
{
    const char *open = strstr(rest, "{{"), *close = open == NULL ? NULL : strstr(open, "}}");
    json_auto_t *values =
        close == NULL || actions == ACTIONS_MAX ? NULL : values_of(open, close, container);
    char text[2 * RULE_LEN_MAX];

    if (open == NULL && (size_t)snprintf(text, sizeof(text), "%s%s", done, rest) < sizeof(text))
        add_hosts_of_rule(text, names);
    EACH_FIELD (v, values) {
        if (*v.key != '\0' && (size_t)snprintf(text, sizeof(text), "%s%.*s%s", done,
                                               (int)(open - rest), rest, v.key) < sizeof(text))
            expand(text, close + 2, actions + 1, container, names);
    }
}

void import_add_default_names(const char *rule, const json_t *container, json_t *names)
{
    if (!text_is(json_object_get(at(container, "Config.Labels"), "traefik.enable"), "", "false"))
        expand("", rule, 0, container, names);
}
