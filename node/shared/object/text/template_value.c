/* Evaluates one action of a template, the text between {{ and }}.
 * A pipeline of commands, each a value or a function with its arguments. Every value is text; what
 * functions such as eq return is the text true or false, with its truth beside it. */
#include "node/shared/object/text/template_value.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/slice.h"

#define ARGUMENTS_MAX 8
#define NESTING_MAX   16 /* of parentheses */

struct value {
    struct buf text;
    bool is_true;
    bool is_labels; /* .Service.Labels, which only index takes */
};

int template_refuse(const struct template_action *a, const char *why)
{
    const uint8_t *line_start = a->text;
    size_t line = 1;

    for (const uint8_t *at = a->text; at != a->start; at++)
        if (*at == '\n') {
            line++;
            line_start = at + 1;
        }
    return errmsg_set(a->err, ERR_INVALID, "the {{ in line %zu, column %td: %s", line,
                      a->start - line_start + 1, why);
}

/* --- Words */

static bool is_one_of(uint8_t c, const char *set)
{
    return c != '\0' && strchr(set, c) != NULL;
}

static void skip_space(struct template_action *a)
{
    while (a->rest.len > 0 && is_one_of(a->rest.ptr[0], " \t\r\n"))
        a->rest = slice_of(a->rest.ptr + 1, a->rest.len - 1);
}

/* Up to white space, a quote, a parenthesis or a bar; may be empty. */
static struct slice peek_word(struct template_action *a)
{
    size_t len = 0;

    skip_space(a);
    while (len < a->rest.len && !is_one_of(a->rest.ptr[len], " \t\r\n\"`()|"))
        len++;
    return slice_of(a->rest.ptr, len);
}

static void skip(struct template_action *a, size_t len)
{
    a->rest = slice_of(a->rest.ptr + len, a->rest.len - len);
}

bool template_take_word(struct template_action *a, const char *word)
{
    struct slice next = peek_word(a);

    if (!slice_equal(next, slice_of_str(word)))
        return false;
    skip(a, next.len);
    return true;
}

static bool take_byte(struct template_action *a, char byte)
{
    skip_space(a);
    if (a->rest.len == 0 || a->rest.ptr[0] != (uint8_t)byte)
        return false;
    skip(a, 1);
    return true;
}

int template_end(struct template_action *a)
{
    skip_space(a);
    return a->rest.len == 0 ? 0 : template_refuse(a, "unknown placeholder");
}

/* --- Fields */

static int append_slot(const struct task *task, const struct id *node_id, struct buf *out)
{
    if (task->slot == 0)
        return buf_append_str(out, node_id->text);
    return buf_printf(out, "%" PRIu64, task->slot);
}

int task_full_name(const struct task *task, const struct id *node_id, struct buf *out)
{
    int rc = buf_printf(out, "%s.", str_or_empty(task->service_name));

    if (rc == 0)
        rc = append_slot(task, node_id, out);
    if (rc == 0)
        rc = buf_printf(out, ".%s", task->id.text);
    return rc;
}

static const char *const fields[] = {
    ".Service.ID",
    ".Service.Name",
    ".Node.ID",
    ".Node.Hostname",
    ".Node.Platform.Architecture",
    ".Node.Platform.OS",
    ".Task.ID",
    ".Task.Name",
    ".Task.Slot",
};

static int append_field(const struct template_context *c, size_t field, struct buf *out)
{
    const char *const texts[] = {
        c->task->service_id.text,       c->task->service_name, c->node_id->text, c->node->hostname,
        c->node->platform.architecture, c->node->platform.os,  c->task->id.text,
    };

    if (field < ARRAY_LEN(texts))
        return texts[field] == NULL ? 0 : buf_append_str(out, texts[field]);
    return field == ARRAY_LEN(texts) ? task_full_name(c->task, c->node_id, out)
                                     : append_slot(c->task, c->node_id, out);
}

static int read_field(struct template_action *a, struct slice name, struct value *out)
{
    out->is_labels = slice_equal(name, slice_of_str(".Service.Labels"));
    if (out->is_labels)
        return 0;
    for (size_t i = 0; i < ARRAY_LEN(fields); i++) {
        if (slice_equal(name, slice_of_str(fields[i])))
            return a->is_live ? append_field(a->context, i, &out->text) : 0;
    }
    return template_refuse(a, "unknown placeholder");
}

/* --- Functions: their arguments are texts, NUL-terminated except in data */

struct call {
    struct template_action *action;
    const char *name;
    struct value *arguments;
    size_t count;
};

static bool is_equal(const struct call *c, size_t i)
{
    return slice_equal(buf_slice(&c->arguments[0].text), buf_slice(&c->arguments[i].text));
}

static int set_truth(struct value *out, bool is_true)
{
    out->is_true = is_true;
    return buf_append_str(&out->text, is_true ? "true" : "false");
}

static int call_eq(const struct call *c, struct value *out)
{
    bool any = false;

    for (size_t i = 1; i < c->count; i++)
        any = any || is_equal(c, i);
    return set_truth(out, any);
}

static int call_ne(const struct call *c, struct value *out)
{
    return set_truth(out, !is_equal(c, 1));
}

static int call_not(const struct call *c, struct value *out)
{
    return set_truth(out, !c->arguments[0].is_true);
}

/* The first argument that decides, or the last. */
static int choose(const struct call *c, bool deciding, struct value *out)
{
    size_t i = 0;

    while (i + 1 < c->count && c->arguments[i].is_true != deciding)
        i++;
    out->is_true = c->arguments[i].is_true;
    return buf_append_slice(&out->text, buf_slice(&c->arguments[i].text));
}

static int call_and(const struct call *c, struct value *out)
{
    return choose(c, /*deciding=*/false, out);
}

static int call_or(const struct call *c, struct value *out)
{
    return choose(c, /*deciding=*/true, out);
}

static int call_print(const struct call *c, struct value *out)
{
    int rc = 0;

    for (size_t i = 0; i < c->count && rc == 0; i++)
        rc = buf_append_slice(&out->text, buf_slice(&c->arguments[i].text));
    return rc;
}

static int name_argument(const struct call *c, size_t i, char out[256])
{
    const struct buf *text = &c->arguments[i].text;

    if (text->len >= 256)
        return template_refuse(c->action, "a name of at most 255 bytes is expected");
    (void)snprintf(out, 256, "%.*s", (int)text->len, text->len == 0 ? "" : (const char *)text->ptr);
    return 0;
}

static int call_index(const struct call *c, struct value *out)
{
    const char *value;
    char key[256];
    int rc = name_argument(c, 1, key);

    if (rc < 0 || !c->action->is_live)
        return rc;
    value = str_map_get(&c->action->context->task->labels, key);
    return value == NULL ? 0 : buf_append_str(&out->text, value);
}

static int call_data(const struct call *c, struct value *out)
{
    const struct template_context *context = c->action->context;
    char name[256];
    int rc = name_argument(c, 0, name);

    if (rc < 0 || !c->action->is_live)
        return rc;
    return context->append_data(context->owner, c->name, name, &out->text, c->action->err);
}

struct function {
    const char *name;
    size_t count_min, count_max;
    int (*call)(const struct call *c, struct value *out);
    bool is_data;
};

static const struct function functions[] = {
    { "eq", 2, ARGUMENTS_MAX, call_eq, false },
    { "ne", 2, 2, call_ne, false },
    { "and", 1, ARGUMENTS_MAX, call_and, false },
    { "or", 1, ARGUMENTS_MAX, call_or, false },
    { "not", 1, 1, call_not, false },
    { "print", 0, ARGUMENTS_MAX, call_print, false },
    { "index", 2, 2, call_index, false },
    { "env", 1, 1, call_data, true },
    { "config", 1, 1, call_data, true },
    { "secret", 1, 1, call_data, true },
};

static const struct function *find_function(const struct template_action *a, struct slice name)
{
    for (size_t i = 0; i < ARRAY_LEN(functions); i++) {
        if (slice_equal(name, slice_of_str(functions[i].name)))
            return functions[i].is_data && !a->has_data ? NULL : &functions[i];
    }
    return NULL;
}

/* --- Expressions */

static int read_pipeline(struct template_action *a, unsigned nesting, struct value *out);

static void value_init(struct value *v)
{
    *v = (struct value){ .is_true = false };
    buf_init(&v->text, CONFIG_DATA_LEN_MAX);
}

/* "..." with the usual escapes, or `...` */
static int read_quoted(struct template_action *a, char quote, struct value *out)
{
    static const char escapes[] = "n\nt\tr\r\"\"\\\\";

    while (a->rest.len > 0 && a->rest.ptr[0] != (uint8_t)quote) {
        uint8_t byte = a->rest.ptr[0];
        int rc;

        skip(a, 1);
        if (byte == '\\' && quote == '"') {
            const char *e = escapes;

            while (*e != '\0' && (a->rest.len == 0 || *e != (char)a->rest.ptr[0]))
                e += 2;
            if (*e == '\0')
                return template_refuse(a, "unknown escape; must be one of \\n \\t \\r \\\" \\\\");
            byte = (uint8_t)e[1];
            skip(a, 1);
        }
        rc = buf_append_byte(&out->text, byte);
        if (rc < 0)
            return rc;
    }
    return take_byte(a, quote) ? 0 : template_refuse(a, "a quote is missing");
}

static int read_operand(struct template_action *a, unsigned nesting, struct value *out)
{
    struct slice word;
    int rc;

    if (take_byte(a, '(')) {
        rc = nesting == NESTING_MAX ? template_refuse(a, "too many parentheses")
                                    : read_pipeline(a, nesting + 1, out);
        return rc < 0 ? rc : take_byte(a, ')') ? 0 : template_refuse(a, "a parenthesis is missing");
    }
    if (take_byte(a, '"')) {
        rc = read_quoted(a, '"', out);
    } else if (take_byte(a, '`')) {
        rc = read_quoted(a, '`', out);
    } else {
        word = peek_word(a);
        skip(a, word.len);
        rc = read_field(a, word, out);
    }
    out->is_true = out->text.len > 0;
    return rc;
}

static bool is_at_end(struct template_action *a)
{
    skip_space(a);
    return a->rest.len == 0 || a->rest.ptr[0] == ')' || a->rest.ptr[0] == '|';
}

static int call(struct template_action *a, const struct function *f, struct value *arguments,
                size_t count, struct value *out)
{
    const struct call c = { a, f->name, arguments, count };
    int rc;

    for (size_t i = 0; i < count; i++) {
        if (arguments[i].is_labels != (f->call == call_index && i == 0))
            return template_refuse(a, "unknown placeholder");
    }
    if (count < f->count_min || count > f->count_max)
        return template_refuse(a, "wrong number of arguments");
    rc = f->call(&c, out);
    if (f->call != call_eq && f->call != call_ne && f->call != call_not && f->call != call_and &&
        f->call != call_or)
        out->is_true = out->text.len > 0;
    return rc;
}

/* `piped`, which may be NULL, is the last argument. Takes its contents. */
static int read_command(struct template_action *a, unsigned nesting, struct value *piped,
                        struct value *out)
{
    const struct function *f = find_function(a, peek_word(a));
    struct value arguments[ARGUMENTS_MAX + 1];
    size_t count = 0;
    int rc = 0;

    if (f == NULL && piped == NULL)
        return read_operand(a, nesting, out);
    if (f == NULL)
        return template_refuse(a, "a function must follow |");
    skip(a, strlen(f->name));
    while (rc == 0 && !is_at_end(a) && count < ARGUMENTS_MAX) {
        value_init(&arguments[count]);
        rc = read_operand(a, nesting, &arguments[count++]);
    }
    if (piped != NULL) {
        arguments[count++] = *piped;
        value_init(piped);
    }
    if (rc == 0)
        rc = call(a, f, arguments, count, out);
    for (size_t i = 0; i < count; i++)
        buf_deinit(&arguments[i].text);
    return rc;
}

static int read_pipeline(struct template_action *a, unsigned nesting, struct value *out)
{
    int rc = read_command(a, nesting, NULL, out);

    while (rc == 0 && take_byte(a, '|')) {
        struct value piped = *out;

        value_init(out);
        rc = read_command(a, nesting, &piped, out);
        buf_deinit(&piped.text);
    }
    return rc;
}

/* The whole action. */
static int evaluate(struct template_action *a, struct value *out)
{
    int rc;

    value_init(out);
    rc = read_pipeline(a, 0, out);
    if (rc == 0)
        rc = template_end(a);
    if (rc == 0 && out->is_labels)
        rc = template_refuse(a, "unknown placeholder");
    return rc;
}

int template_append(struct template_action *a, struct buf *out)
{
    struct value v;
    int rc = evaluate(a, &v);

    if (rc == 0 && a->is_live && v.text.len > 0)
        rc = buf_append_slice(out, buf_slice(&v.text));
    buf_deinit(&v.text);
    return rc;
}

int template_is_true(struct template_action *a, bool *out)
{
    struct value v;
    int rc = evaluate(a, &v);

    *out = v.is_true;
    buf_deinit(&v.text);
    return rc;
}
