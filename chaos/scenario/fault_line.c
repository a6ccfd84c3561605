/* chaos/scenario/fault_line.c - One fault: KIND WHERE [from WHERE] [name=value ..] [for LENGTH] */
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "chaos/scenario/words.h"

static const struct {
    const char *word;
    unsigned flags;
} kinds[] = {
#define KIND_ROW(id, word, flags, help) { word, flags },
    FAULT_KINDS(KIND_ROW)
#undef KIND_ROW
};

static const struct {
    const char *name;
    enum value_type type;
    int64_t low, high;
    enum fault_kind kind;
} options[] = {
#define OPTION_ROW(id, name, type, low, high, kind, help) \
    { name, VALUE_##type, low, high, FAULT_##kind },
    FAULT_OPTIONS(OPTION_ROW)
#undef OPTION_ROW
};

const char *fault_word(enum fault_kind kind)
{
    return kinds[kind].word;
}

unsigned fault_flags(enum fault_kind kind)
{
    return kinds[kind].flags;
}

bool fault_has(const struct scenario_fault *f, enum fault_option option)
{
    return f->given >> option & 1;
}

static int parse_kind(struct scenario_fault *f, struct words *w, struct errmsg *why)
{
    char names[400] = "";

    for (size_t i = 0; w->at < w->count && i < FAULT_KIND_COUNT; i++) {
        size_t len = strlen(names);

        if (strcmp(w->items[w->at], kinds[i].word) == 0) {
            f->kind = (enum fault_kind)i;
            w->at++;
            return 0;
        }
        (void)snprintf(names + len, sizeof(names) - len, "%s%s", i == 0 ? "" : ", ", kinds[i].word);
    }
    if (w->at >= w->count)
        return errmsg_set(why, ERR_INVALID, "a fault is missing, such as: kill leader for 5s");
    return errmsg_set(why, ERR_INVALID, "a fault must be one of %s, not '%s'", names,
                      w->items[w->at]);
}

static int parse_where(struct scenario_fault *f, struct words *w, struct errmsg *why)
{
    unsigned flags = fault_flags(f->kind);

    if ((flags & FAULT_SERVICE) != 0) {
        if (w->at >= w->count || strlen(w->items[w->at]) >= sizeof(f->service))
            return errmsg_set(why, ERR_INVALID, "%s: the name of a service is missing",
                              fault_word(f->kind));
        (void)snprintf(f->service, sizeof(f->service), "%s", w->items[w->at++]);
        return 0;
    }
    if ((flags & FAULT_SITE) != 0) {
        if (w->at >= w->count || strlen(w->items[w->at]) >= sizeof(f->site))
            return errmsg_set(why, ERR_INVALID, "%s: the name of a site is missing",
                              fault_word(f->kind));
        (void)snprintf(f->site, sizeof(f->site), "%s", w->items[w->at++]);
        return 0;
    }
    if (selector_parse(&f->nodes, w->items, w->count, &w->at, why) < 0)
        return ERR_INVALID;
    if ((flags & FAULT_FROM) == 0)
        return 0;
    if (w->at >= w->count || strcmp(w->items[w->at], "from") != 0)
        return errmsg_set(why, ERR_INVALID, "%s: 'from' is missing, such as: %s leader from others",
                          fault_word(f->kind), fault_word(f->kind));
    w->at++;
    return selector_parse(&f->from, w->items, w->count, &w->at, why);
}

/* "for 5s", which may stand before or after the options. */
static int parse_length(struct scenario_fault *f, struct words *w, struct errmsg *why)
{
    int64_t length = 0;

    for (size_t i = w->at; i < w->count; i++) {
        if (strcmp(w->items[i], "for") != 0)
            continue;
        if (i + 1 == w->count || value_parse(w->items[i + 1], VALUE_DURATION, &length) < 0 ||
            length <= 0 || length > (int64_t)(24 * 3600 * NS_PER_S))
            return errmsg_set(why, ERR_INVALID, "a length such as 5s must follow 'for'");
        f->length = (mono_ns)length;
        memmove(&w->items[i], &w->items[i + 2], (w->count - i - 2) * sizeof(w->items[0]));
        w->count -= 2;
        return 0;
    }
    return 0;
}

static int parse_options(struct scenario_fault *f, struct words *w, struct errmsg *why)
{
    struct value_def defs[FAULT_OPTION_COUNT];
    size_t count = 0;

    for (size_t i = 0; i < FAULT_OPTION_COUNT; i++)
        if (options[i].kind == f->kind)
            defs[count++] = (struct value_def){ options[i].name, options[i].type, options[i].low,
                                                options[i].high, &f->options[i] };
    for (size_t k = w->at; k < w->count; k++)
        for (size_t i = 0; i < FAULT_OPTION_COUNT; i++) {
            size_t len = strlen(options[i].name);

            if (options[i].kind == f->kind && strncmp(w->items[k], options[i].name, len) == 0 &&
                w->items[k][len] == '=')
                f->given |= UINT64_C(1) << i;
        }
    return values_parse(w, defs, count, why);
}

int fault_line_parse(struct scenario_fault *f, struct words *w, struct errmsg *why)
{
    const char *text = words_rest(w);

    (void)snprintf(f->text, sizeof(f->text), "%.*s", (int)strcspn(text, "#"), text);
    for (size_t len = strlen(f->text); len > 0 && strchr(" \t\r", f->text[len - 1]) != NULL; len--)
        f->text[len - 1] = '\0';
    if (parse_kind(f, w, why) < 0)
        return ERR_INVALID;
    if (f->kind == FAULT_COMMAND && w->at == w->count)
        return errmsg_set(why, ERR_INVALID, "a command is missing, such as: shoal service ls");
    if (f->kind == FAULT_COMMAND)
        return arguments_parse(&f->command, words_rest(w), why);
    if (parse_where(f, w, why) < 0 || parse_length(f, w, why) < 0 || parse_options(f, w, why) < 0)
        return ERR_INVALID;
    if (f->length == 0 && (fault_flags(f->kind) & FAULT_BRIEF) == 0)
        return errmsg_set(why, ERR_INVALID, "%s: the length is missing, such as: for 5s", f->text);
    if (f->kind == FAULT_SCALE && !fault_has(f, OPTION_REPLICAS))
        return errmsg_set(why, ERR_INVALID, "%s: the number is missing, such as: replicas=5",
                          f->text);
    return 0;
}
