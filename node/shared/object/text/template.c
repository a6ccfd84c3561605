/* Expands Docker's templates, such as "{{.Name}}".
 * Text is copied; actions between {{ and }} are evaluated by template_value.c. Conditions call the function
 * that handles text again for each branch; one that is not taken is only checked. */
#include "node/shared/object/text/template.h"

#include <string.h>

#include "node/shared/object/text/template_value.h"

#define DEPTH_MAX 32 /* of conditions in conditions */

struct run {
    struct template_action action;
    struct slice rest; /* of the text */
    bool is_trimmed;   /* the last action ended with -}} */
    bool is_strict;    /* an action that is not closed is an error */
    unsigned depth;
    struct buf *out;
};

enum stop { STOP_TEXT, STOP_ELSE, STOP_END }; /* what ended a block */

static bool is_space(uint8_t c)
{
    return c == ' ' || c == '\t' || c == '\r' || c == '\n';
}

static struct slice trim_start(struct slice s)
{
    while (s.len > 0 && is_space(s.ptr[0]))
        s = slice_of(s.ptr + 1, s.len - 1);
    return s;
}

static struct slice trim_end(struct slice s)
{
    while (s.len > 0 && is_space(s.ptr[s.len - 1]))
        s.len--;
    return s;
}

static struct slice after(struct slice s, size_t len)
{
    return slice_of(s.ptr + len, s.len - len);
}

static bool begins_with(struct slice s, const char *text)
{
    return s.len >= strlen(text) && memcmp(s.ptr, text, strlen(text)) == 0;
}

/* Where `text` begins, or s.len. */
static size_t find_text(struct slice s, const char *text)
{
    size_t at = 0;

    while (at < s.len && !begins_with(after(s, at), text))
        at++;
    return at;
}

/* The same of the "}}" that ends an action: not inside of quotes or of a comment. */
static size_t find_close(struct slice s)
{
    struct slice body = trim_start(begins_with(s, "-") ? after(s, 1) : s);
    size_t start = begins_with(body, "/*") ? find_text(s, "*/") : 0;
    uint8_t quote = 0;

    for (size_t i = start; i < s.len; i++) {
        if (quote == 0 && begins_with(after(s, i), "}}"))
            return i;
        if (quote == 0 && (s.ptr[i] == '"' || s.ptr[i] == '`'))
            quote = s.ptr[i];
        else if (quote == '"' && s.ptr[i] == '\\')
            i++;
        else if (s.ptr[i] == quote)
            quote = 0;
    }
    return s.len;
}

/* --- Text */

static int append_text(struct run *t, struct slice text, bool before_trim)
{
    if (t->is_trimmed)
        text = trim_start(text);
    if (before_trim)
        text = trim_end(text);
    t->is_trimmed = false;
    return t->action.is_live && text.len > 0 ? buf_append_slice(t->out, text) : 0;
}

/* Copies the text before the next action and opens it. 0: there is none. */
static int next_action(struct run *t)
{
    size_t open = find_text(t->rest, "{{");
    struct slice body = open < t->rest.len ? after(t->rest, open + 2) : slice_of("", 0);
    size_t close = find_close(body);
    int rc;

    if (open < t->rest.len && close == body.len && !t->is_strict)
        open = t->rest.len; /* not closed: text */
    rc = append_text(t, slice_of(t->rest.ptr, open), begins_with(body, "-") && close < body.len);
    if (rc < 0 || open == t->rest.len) {
        t->rest.len = 0;
        return rc;
    }
    t->action.start = t->rest.ptr + open;
    if (close == body.len)
        return template_refuse(&t->action, "}} is missing");
    t->rest = after(body, close + 2);
    body.len = close;
    if (begins_with(body, "-"))
        body = after(body, 1);
    t->is_trimmed = body.len > 0 && body.ptr[body.len - 1] == '-';
    body.len -= t->is_trimmed;
    t->action.rest = body;
    return 1;
}

/* --- Actions */

static int run_block(struct run *t, enum stop *why);

static int run_condition(struct run *t)
{
    bool outer = t->action.is_live, taken = false;
    enum stop why = STOP_ELSE;
    int rc = 0;

    if (++t->depth > DEPTH_MAX)
        return template_refuse(&t->action, "{{if}} is nested too deeply");
    while (rc == 0 && why == STOP_ELSE) {
        bool holds = true, has_condition = template_take_word(&t->action, "if");

        t->action.is_live = outer && !taken;
        rc = has_condition ? template_is_true(&t->action, &holds) : template_end(&t->action);
        if (rc == 0) {
            t->action.is_live = outer && !taken && holds;
            taken = taken || holds;
            rc = run_block(t, &why);
        }
        if (rc == 0 && (why == STOP_TEXT || (why == STOP_ELSE && !has_condition)))
            rc = template_refuse(&t->action, "{{end}} is missing");
    }
    t->action.is_live = outer;
    t->depth--;
    return rc;
}

static bool is_comment(const struct run *t)
{
    struct slice s = trim_end(trim_start(t->action.rest));

    return begins_with(s, "/*") && find_text(s, "*/") + 2 == s.len;
}

static int run_block(struct run *t, enum stop *why)
{
    int rc;

    *why = STOP_TEXT;
    while ((rc = next_action(t)) > 0) {
        struct template_action whole = t->action;

        if (template_take_word(&t->action, "end")) {
            *why = STOP_END;
            return template_end(&t->action);
        }
        if (template_take_word(&t->action, "else")) {
            *why = STOP_ELSE;
            return 0;
        }
        if (template_take_word(&t->action, "if")) {
            t->action = whole; /* which reads it again */
            rc = run_condition(t);
        } else if (!is_comment(t)) {
            rc = template_append(&t->action, t->out);
        }
        if (rc < 0)
            return rc;
    }
    return rc;
}

static int run_all(struct run *t)
{
    enum stop why;
    int rc;

    t->action.text = t->rest.ptr;
    rc = run_block(t, &why);
    return rc == 0 && why != STOP_TEXT ? template_refuse(&t->action, "there is no {{if}} before it")
                                       : rc;
}

int template_expand(const struct template_context *c, struct slice text, struct buf *out,
                    struct errmsg *err)
{
    struct run t = {
        .action = { .context = c, .has_data = c->append_data != NULL, .is_live = true, .err = err },
        .rest = text,
        .out = out
    };

    return run_all(&t);
}

int template_check(struct slice text, enum template_use use, struct errmsg *err)
{
    struct run t = { .action = { .has_data = use == TEMPLATE_OF_DATA, .err = err },
                     .rest = text,
                     .is_strict = use == TEMPLATE_OF_DATA };

    return run_all(&t);
}
