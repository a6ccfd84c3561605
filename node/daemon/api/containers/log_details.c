/* node/daemon/api/containers/log_details.c - Builds the prefix that `docker logs --details` prints. */
#include "node/daemon/api/containers/log_details.h"

#include <assert.h>
#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "base/sys/pattern.h"

#define NAME_LEN_MAX 256

static const char omitted[] = "omitted=details+beyond+4096+bytes";
static_assert(LOG_DETAILS_MAX == 4096, "matches the text");

static void put_escaped(struct buf *b, struct slice text)
{
    for (size_t i = 0; i < text.len; i++) {
        uint8_t c = text.ptr[i];

        if (isalnum(c) || c == '-' || c == '_' || c == '.' || c == '~')
            buf_put_byte(b, c);
        else if (c == ' ')
            buf_put_byte(b, '+');
        else
            buf_putf(b, "%%%02X", c);
    }
}

static void add_pair(char out[LOG_DETAILS_MAX], const char *name, struct slice value)
{
    size_t len = strlen(out);
    bool has_omitted = strstr(out, omitted) != NULL;
    struct buf pair;

    buf_init(&pair, LOG_DETAILS_MAX - len - (has_omitted ? 0 : sizeof(omitted)));
    buf_put_str(&pair, len > 0 ? "," : "");
    put_escaped(&pair, slice_of_str(name));
    buf_put_byte(&pair, '=');
    put_escaped(&pair, value);
    buf_put_byte(&pair, '\0');
    if (buf_error(&pair) == 0)
        memcpy(out + len, pair.ptr, pair.len);
    else if (!has_omitted)
        (void)snprintf(out + len, LOG_DETAILS_MAX - len, "%s%s", len > 0 ? "," : "", omitted);
    buf_deinit(&pair);
}

static void add_tag(char out[LOG_DETAILS_MAX], const struct log_subject *of)
{
    const char *tag = str_map_get(of->options, "tag");
    struct errmsg ignored;
    struct buf text;

    buf_init(&text, LOG_DETAILS_MAX);
    if (tag != NULL && of->tag != NULL && log_tag_expand(tag, of->tag, &text, &ignored) == 0)
        add_pair(out, "tag", buf_slice(&text));
    buf_deinit(&text);
}

void log_details_append(char out[LOG_DETAILS_MAX], const struct log_subject *of)
{
    const struct str_map *o = of->options;
    bool sees_all = role_includes(of->role, ACCESS_ADMIN);

    for (size_t i = 0; sees_all && i < of->env->count; i++) {
        const char *entry = of->env->items[i];
        size_t len = strcspn(entry, "=");
        char name[NAME_LEN_MAX];

        (void)snprintf(name, sizeof(name), "%.*s", (int)len, entry);
        if (entry[len] == '=' &&
            pattern_selects(name, str_map_get(o, "env"), str_map_get(o, "env-regex")))
            add_pair(out, name, slice_of_str(entry + len + 1));
    }
    for (size_t i = 0; i < of->labels->count; i++) {
        const struct str_map_item *label = &of->labels->items[i];

        if ((sees_all || !label_is_sensitive(label->key)) &&
            pattern_selects(label->key, str_map_get(o, "labels"), str_map_get(o, "labels-regex")))
            add_pair(out, label->key, slice_of_str(label->value));
    }
    add_tag(out, of);
}
