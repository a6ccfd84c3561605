/* Counts equal warnings about a stack, so that they do not bury the others. */
#include "node/client/stack/plan/warnings.h"

#include <string.h>

#include "node/client/stack/file/stack.h"

/* --- Of the files */

struct tally {
    const struct compose_host *host;
    json_t *seen; /* a warning without its place -> each whole warning -> true */
};

/* Returns what follows "FILE:LINE: ", or else all of `text`. */
static const char *without_place(const char *text)
{
    for (const char *colon = strchr(text, ':'); colon != NULL; colon = strchr(colon + 1, ':')) {
        const size_t digits = strspn(colon + 1, "0123456789");

        if (digits > 0 && strncmp(colon + 1 + digits, ": ", 2) == 0)
            return colon + digits + 3;
    }
    return text;
}

/* A warning that is not UTF-8 cannot be a key, and is printed each time. */
static void count_warning(void *tally, const char *text)
{
    const struct tally *t = tally;
    const char *key = without_place(text);

    if (json_object_get(t->seen, key) == NULL) {
        t->host->warn(t->host->ctx, text);
        (void)json_object_set_new(t->seen, key, json_object());
    }
    (void)json_object_set_new(json_object_get(t->seen, key), text, json_true());
}

static int read_file(void *tally, const char *path, struct buf *out)
{
    const struct tally *t = tally;

    return t->host->read_file(t->host->ctx, path, out);
}

json_t *stack_read_counting_warnings(const struct compose_host *host,
                                     const struct compose_request *request)
{
    json_auto_t *seen = json_object();
    struct tally t = { host, seen };
    json_t *stack =
        stack_file_read(&(struct compose_host){ host->dir, &t, read_file, count_warning }, request);

    if (stack == NULL) /* the error stays the last line */
        return NULL;
    EACH_FIELD (w, seen) {
        const size_t more = json_object_size(w.value) - 1;
        struct errmsg text;

        if (json_object_size(w.value) < 2)
            continue;
        errmsg_set(&text, 0, "in %zu more line%s: %s", more, more == 1 ? "" : "s", w.key);
        host->warn(host->ctx, text.text);
    }
    return stack;
}

/* --- Of the managers */

/* Returns the length of the service's name that `text` begins with, or 0. */
static size_t service_len(const char *text, const json_t *services)
{
    const size_t len = strcspn(text, ":");
    json_auto_t *name = json_stringn(text, len);

    return text[len] == ':' && json_object_get(services, text_at(name, "")) != NULL ? len : 0;
}

json_t *stack_join_warnings(const json_t *warnings, const json_t *services)
{
    json_auto_t *groups = json_object();
    json_t *joined = json_array();

    EACH_ITEM (w, warnings) {
        const char *text = text_at(w.value, ""), *key = text + service_len(text, services);

        if (json_object_get(groups, key) == NULL)
            (void)json_object_set_new(groups, key, json_array());
        (void)json_array_append_new(json_object_get(groups, key), json_string(text));
    }
    EACH_FIELD (group, groups) {
        const char *first = text_at(json_array_get(group.value, 0), "");
        const char *second = text_at(json_array_get(group.value, 1), "");
        const size_t count = json_array_size(group.value);
        const int len = (int)service_len(second, services);

        (void)json_array_append_new(
            joined, len == 0     ? json_string(first)
                    : count == 2 ? json_sprintf("%s (also for %.*s)", first, len, second)
                                 : json_sprintf("%s (also for %.*s and %zu more)", first, len,
                                                second, count - 2));
    }
    return joined;
}
