/* node/client/stack/compose/tree.c - Implements the tree that holds the values of compose files. */
#include "node/client/stack/compose/tree.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/err.h"
#include "base/text/encoding.h"

void compose_init(struct compose *c, const struct compose_host *host)
{
    *c = (struct compose){ .host = *host };
    arena_init(&c->arena, COMPOSE_MEMORY_MAX);
}

void compose_deinit(struct compose *c)
{
    arena_deinit(&c->arena);
}

/* --- Messages */

static void locate(struct errmsg *f, const struct compose_value *v)
{
    if (v->key[0] != '\0')
        (void)errmsg_prefix(f, 0, "%.100s", v->key);
    if (v->origin.line > 0)
        (void)errmsg_prefix(f, 0, "%s:%zu", v->origin.file, v->origin.line);
}

int compose_refuse(struct compose *c, const struct compose_value *v, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    (void)vsnprintf(c->why.text, sizeof(c->why.text), format, args);
    va_end(args);
    locate(&c->why, v);
    return ERR_INVALID;
}

int compose_read_text(struct compose *c, const struct compose_value *v, const char *path,
                      const char *name, struct buf *out)
{
    struct buf raw;
    int rc;

    buf_init(&raw, COMPOSE_FILE_LEN_MAX);
    rc = c->host.read_file(c->host.ctx, path, &raw);
    if (rc == 0)
        rc = text_decode(name, buf_slice(&raw), out, &c->why);
    else if (rc == ERR_TOO_LARGE)
        (void)compose_refuse(c, v, "%s must be at most %d MiB", name,
                             (int)(COMPOSE_FILE_LEN_MAX / MIB));
    else
        (void)compose_refuse(c, v, "cannot read %s: %s", name, err_text(rc));
    buf_deinit(&raw);
    return rc;
}

void compose_warn(struct compose *c, const struct compose_value *v, const char *format, ...)
{
    struct errmsg warning;
    va_list args;

    va_start(args, format);
    (void)vsnprintf(warning.text, sizeof(warning.text), format, args);
    va_end(args);
    locate(&warning, v);
    c->host.warn(c->host.ctx, warning.text);
}

/* --- Reading */

int compose_expect(struct compose *c, const struct compose_value *v, enum compose_kind kind)
{
    static const char *const names[] = { "empty", "a single value", "a list", "a mapping" };

    if (v == NULL || v->kind == COMPOSE_NULL || v->kind == kind)
        return 0;
    return compose_refuse(c, v, "must be %s, not %s", names[kind], names[v->kind]);
}

int compose_flag(struct compose *c, const struct compose_value *v, bool *out)
{
    static const char *const words[] = { "false", "true", "no", "yes", "off", "on", "n", "y" };

    if (v == NULL || v->kind == COMPOSE_NULL)
        return 0;
    for (size_t i = 0; i < ARRAY_LEN(words); i++)
        if (strcasecmp(v->text, words[i]) == 0) {
            *out = i % 2 == 1;
            return 0;
        }
    return compose_refuse(c, v, "must be true or false");
}

struct compose_value *compose_get(const struct compose_value *map, const char *key)
{
    struct compose_value *entry = map != NULL && map->kind == COMPOSE_MAP ? map->first : NULL;

    while (entry != NULL && strcmp(entry->key, key) != 0)
        entry = entry->next;
    return entry;
}

const char *compose_get_text(const struct compose_value *map, const char *key)
{
    const struct compose_value *entry = compose_get(map, key);

    return entry == NULL ? "" : entry->text;
}

/* --- Building */

static void *allocate(struct compose *c, size_t len)
{
    void *memory;

    c->expanded_len += len;
    memory = c->expanded_len > COMPOSE_MEMORY_MAX ? NULL : arena_alloc(&c->arena, 1, len);
    if (memory == NULL)
        (void)errmsg_set(&c->why, 0,
                         "the compose files need more than %d MiB of memory; look for aliases that "
                         "repeat long texts or other aliases",
                         (int)(COMPOSE_MEMORY_MAX / MIB));
    return memory;
}

struct compose_value *compose_new(struct compose *c, enum compose_kind kind,
                                  const struct compose_value *like)
{
    struct compose_value *v = allocate(c, sizeof(*v));

    if (v != NULL)
        *v = (struct compose_value){
            .kind = kind, .origin = like->origin, .key = like->key, .text = ""
        };
    return v;
}

static void append(struct compose_value *parent, struct compose_value *entry)
{
    *(parent->last == NULL ? &parent->first : &parent->last->next) = entry;
    parent->last = entry;
    parent->count++;
    entry->next = NULL;
}

static struct compose_value *copy_value(struct compose *c, const struct compose_value *v,
                                        unsigned depth)
{
    struct compose_value *copy;

    c->expanded_len += strlen(v->key) + strlen(v->text); /* shared here, copied by later steps */
    copy = compose_new(c, v->kind, v);
    if (copy == NULL)
        return NULL;
    if (depth > COMPOSE_DEPTH_MAX) {
        (void)compose_refuse(c, v, "is nested more than %d levels deep", COMPOSE_DEPTH_MAX);
        return NULL;
    }
    copy->tag = v->tag;
    copy->is_plain = v->is_plain;
    copy->text = v->text;
    COMPOSE_EACH (entry, v) {
        struct compose_value *child = copy_value(c, entry, depth + 1);

        if (child == NULL)
            return NULL;
        append(copy, child);
    }
    return copy;
}

struct compose_value *compose_copy(struct compose *c, const struct compose_value *v)
{
    return copy_value(c, v, 0);
}

char *compose_copy_text(struct compose *c, const char *text, size_t len)
{
    char *copy = allocate(c, len + 1);

    if (copy != NULL && len > 0)
        memcpy(copy, text, len);
    return copy;
}

static void follow_path(char *out, const char *path)
{
    char *end = out + strlen(out);

    while (*path != '\0') {
        size_t len = strcspn(path, "/");

        if (len == 2 && strncmp(path, "..", 2) == 0) {
            while (end > out && *--end != '/')
                continue;
        } else if (len > 1 || (len == 1 && *path != '.')) {
            *end++ = '/';
            memcpy(end, path, len);
            end += len;
        }
        path += len + (path[len] == '/');
    }
    *end = '\0';
}

char *compose_path(struct compose *c, const char *dir, const char *path)
{
    char *out = allocate(c, strlen(dir) + strlen(path) + 3);

    if (out == NULL)
        return NULL;
    if (path[0] != '/')
        follow_path(out, dir);
    follow_path(out, path);
    if (out[0] == '\0')
        memcpy(out, "/", 2);
    return out;
}

/* Leaves `next` of the entry as it is, so that a loop may remove its current entry. */
struct compose_value *compose_remove(struct compose_value *map, const char *key)
{
    struct compose_value *entry = compose_get(map, key), *previous = NULL;

    if (entry == NULL)
        return NULL;
    for (struct compose_value *v = map->first; v != entry; v = v->next)
        previous = v;
    *(previous == NULL ? &map->first : &previous->next) = entry->next;
    if (map->last == entry)
        map->last = previous;
    map->count--;
    return entry;
}

int compose_add(struct compose *c, struct compose_value *parent, struct compose_value *entry)
{
    if (entry == NULL)
        return ERR_TOO_LARGE;
    (void)compose_remove(parent, entry->key);
    if (parent->count == COMPOSE_ENTRIES_MAX)
        return compose_refuse(c, parent, "must have at most %d entries", COMPOSE_ENTRIES_MAX);
    append(parent, entry);
    return 0;
}

int compose_add_text(struct compose *c, struct compose_value *map, const struct compose_value *like,
                     struct slice key, const char *text)
{
    struct compose_value *entry = compose_new(c, text == NULL ? COMPOSE_NULL : COMPOSE_TEXT, like);

    if (entry == NULL)
        return ERR_TOO_LARGE;
    entry->key = compose_copy_text(c, (const char *)key.ptr, key.len);
    if (text != NULL)
        entry->text = compose_copy_text(c, text, strlen(text));
    return entry->key == NULL || entry->text == NULL ? ERR_TOO_LARGE : compose_add(c, map, entry);
}
