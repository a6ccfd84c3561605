#include "base/fields/json_builder.h"

#include <string.h>

#include "base/check.h"

#define KEY_MAX 64

/* Returns the object that holds the last key of *path, and moves *path to that key. */
static json_t *parent_of(json_t *object, const char **path)
{
    for (const char *dot = strchr(*path, '.'); dot != NULL; dot = strchr(*path, '.')) {
        size_t len = (size_t)(dot - *path);
        char key[KEY_MAX];

        CHECK(len < sizeof(key));
        memcpy(key, *path, len);
        key[len] = '\0';
        if (json_object_get(object, key) == NULL &&
            json_object_set_new(object, key, json_object()) < 0)
            return NULL;
        object = json_object_get(object, key);
        *path = dot + 1;
    }
    return object;
}

void json_put(struct json_builder *b, const char *path, json_t *value)
{
    json_t *parent;

    if (b->has_failed) {
        json_decref(value);
        return;
    }
    if (b->root == NULL)
        b->root = json_object();
    parent = parent_of(b->root, &path);
    b->has_failed = json_object_set_new(parent, path, value) < 0; /* also if either is NULL */
}

void json_put_optional(struct json_builder *b, const char *path, json_t *value)
{
    if (value != NULL)
        json_put(b, path, value);
}

void json_put_text(struct json_builder *b, const char *path, const char *text)
{
    json_put(b, path, json_string(text));
}

void json_put_text_or_null(struct json_builder *b, const char *path, const char *text)
{
    json_put(b, path, text == NULL ? json_null() : json_string(text));
}

void json_put_optional_text(struct json_builder *b, const char *path, const char *text)
{
    if (text != NULL)
        json_put_text(b, path, text);
}

void json_put_int(struct json_builder *b, const char *path, int64_t number)
{
    json_put(b, path, json_integer(number));
}

void json_put_bool(struct json_builder *b, const char *path, bool value)
{
    json_put(b, path, json_boolean(value));
}

json_t *json_built(struct json_builder *b)
{
    struct json_builder done = *b;

    *b = (struct json_builder){ 0 };
    if (done.has_failed) {
        json_decref(done.root);
        return NULL;
    }
    return done.root != NULL ? done.root : json_object();
}
