/* node/client/stack/compose/variables.c - Replaces $NAME and ${NAME} in the values of compose files. */
#include "node/client/stack/compose/variables.h"

#include <ctype.h>
#include <string.h>

#include "base/err.h"
#include "base/utf8.h"

struct expansion {
    struct compose *c;
    const struct compose_scope *scope;
    const struct compose_value *value;
    struct buf out;
};

static int expand(struct expansion *e, const char *at, const char *end, unsigned depth);

const char *compose_lookup(const struct compose_scope *scope, struct slice name)
{
    const char *text = NULL;

    for (; scope != NULL; scope = scope->outer)
        COMPOSE_EACH (v, scope->variables) {
            if (v->kind == COMPOSE_TEXT && slice_equal(slice_of_str(v->key), name))
                text = v->text;
        }
    return text;
}

static size_t name_len(const char *text)
{
    size_t len = 0;

    while (isalnum((unsigned char)text[len]) || text[len] == '_')
        len++;
    return isdigit((unsigned char)text[0]) ? 0 : len;
}

static int put(struct expansion *e, const char *text, size_t len)
{
    int rc = buf_append(&e->out, text, len);

    return rc < 0 ? compose_refuse(e->c, e->value, "cannot insert variables: %s", err_text(rc)) : 0;
}

static int put_variable(struct expansion *e, const char *name, size_t len)
{
    const char *text = compose_lookup(e->scope, slice_of(name, len));

    if (text == NULL && name[-1] != '{') {
        compose_warn(e->c, e->value,
                     "a variable in this value is not set, so an empty string replaces the "
                     "variable. If you meant a literal dollar sign, write $$");
        return 0;
    }
    if (text == NULL) {
        compose_warn(e->c, e->value,
                     "variable %.*s is not set and counts as empty; a dollar sign is written $$",
                     (int)len, name);
        return 0;
    }
    if (!utf8_is_valid(slice_of_str(text)))
        return compose_refuse(e->c, e->value, "variable %.*s must be text in UTF-8", (int)len,
                              name);
    return put(e, text, strlen(text));
}

/* What is between "${" and the "}" at `end`. */
static int expand_braces(struct expansion *e, const char *name, const char *end, unsigned depth)
{
    size_t len = name_len(name);
    const char *text = compose_lookup(e->scope, slice_of(name, len));
    bool has_colon = name[len] == ':';
    bool is_set = text != NULL && (!has_colon || text[0] != '\0');
    const char *sign = name + len + has_colon;

    if (len > 0 && name + len == end)
        return put_variable(e, name, len);
    if (len == 0 || strchr("-+?", *sign) == NULL)
        return compose_refuse(e->c, e->value,
                              "${..} must be ${NAME}, ${NAME:-default}, ${NAME:?error} or "
                              "${NAME:+other}; a dollar sign is written $$");
    if (*sign == '+')
        return is_set ? expand(e, sign + 1, end, depth + 1) : 0;
    if (is_set)
        return put_variable(e, name, len);
    if (*sign == '-')
        return expand(e, sign + 1, end, depth + 1);
    return compose_refuse(e->c, e->value, "variable %.*s must be set%s%.*s", (int)len, name,
                          sign + 1 < end ? ": " : "", (int)(end - sign - 1), sign + 1);
}

static const char *closing_brace(const char *at, const char *end)
{
    for (size_t open = 0; at < end; at++) {
        open += *at == '{';
        if (*at == '}' && --open == 0)
            return at;
    }
    return NULL;
}

/* `end` points to a NUL or a '}', so one character of lookahead is safe. */
static int expand(struct expansion *e, const char *at, const char *end, unsigned depth)
{
    int rc = 0;

    if (depth > COMPOSE_DEPTH_MAX)
        return compose_refuse(e->c, e->value, "variables are nested more than %d levels deep",
                              COMPOSE_DEPTH_MAX);
    while (at < end && rc == 0) {
        size_t len = *at == '$' ? name_len(at + 1) : 0;

        if (len > 0) {
            rc = put_variable(e, at + 1, len);
            at += 1 + len;
        } else if (at[0] == '$' && at[1] == '{') {
            const char *close = closing_brace(at, end);

            if (close == NULL)
                return compose_refuse(e->c, e->value, "${ must be closed with }");
            rc = expand_braces(e, at + 2, close, depth);
            at = close + 1;
        } else {
            rc = put(e, at, 1);
            at += at[0] == '$' && at[1] == '$' ? 2 : 1;
        }
    }
    return rc;
}

int compose_interpolate(struct compose *c, const struct compose_scope *scope,
                        struct compose_value *v)
{
    struct expansion e = { .c = c, .scope = scope, .value = v };
    int rc = 0;

    for (struct compose_value *entry = v->first; entry != NULL && rc == 0; entry = entry->next)
        rc = compose_interpolate(c, scope, entry);
    if (strchr(v->text, '$') == NULL)
        return rc;
    v->is_plain = false;
    buf_init(&e.out, COMPOSE_TEXT_MAX);
    rc = expand(&e, v->text, v->text + strlen(v->text), 0);
    if (rc == 0 && (v->text = compose_copy_text(c, (const char *)e.out.ptr, e.out.len)) == NULL)
        rc = ERR_TOO_LARGE;
    buf_deinit(&e.out);
    return rc;
}
