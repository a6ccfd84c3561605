/* Picks host names out of rules and lists. A wrong pick only adds a question to the import's proof. */
#include "node/client/stack/import/host_names.h"

#include <string.h>
#include <strings.h>

#include "node/client/stack/file/stack.h"

#define NAME_CHARS   "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_"
#define SEPARATORS   "`\"', \t\n"
#define NAME_LEN_MAX 253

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
        while (strncmp(label.key, "traefik.", 8) == 0 && (value = strchr(value, '(')) != NULL) {
            if (++value - text_at(label.value, "") >= 5 && strncasecmp(value - 5, "Host(", 5) == 0)
                add_words(value, strcspn(value, ")"), names);
        }
    }
    EACH_ITEM (variable, at(container, "Config.Env")) {
        const char *text = text_at(variable.value, "");

        if (strncmp(text, "VIRTUAL_HOST=", 13) == 0)
            add_words(text + 13, strlen(text + 13), names);
    }
}
