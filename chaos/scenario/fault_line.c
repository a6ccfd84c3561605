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
    char names[480] = "";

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

static int parse_service(struct scenario_fault *f, struct words *w, struct errmsg *why)
{
    if (aim_parse(&f->aim, w->items, w->count, &w->at, why) < 0)
        return errmsg_prefix(why, ERR_INVALID, "%s", fault_word(f->kind));
    if (f->aim.kind == AIM_ANY || (f->kind == FAULT_KILL_TASK && f->aim.kind != AIM_HOLDER))
        return 0;
    return errmsg_set(why, ERR_INVALID, "%s: name a %s", f->text,
                      f->kind == FAULT_KILL_TASK ? "service or a replica" : "whole service");
}

static int parse_where(struct scenario_fault *f, struct words *w, struct errmsg *why)
{
    unsigned flags = fault_flags(f->kind);

    if ((flags & FAULT_SERVICE) != 0)
        return parse_service(f, w, why);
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
            length <= 0 || length > (int64_t)(SCENARIO_HOURS_MAX * 3600 * NS_PER_S))
            return errmsg_set(why, ERR_INVALID, "a length such as 5s must follow 'for', up to %dh",
                              SCENARIO_HOURS_MAX);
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

static int check_membership(const struct scenario_fault *f, struct errmsg *why)
{
    const struct selector_term *t = f->nodes.terms;

    if (f->length != 0)
        return errmsg_set(why, ERR_INVALID, "%s: this change lasts, so it takes no 'for'", f->text);
    if (f->kind == FAULT_JOIN &&
        (f->nodes.count > 1 || t->amount != AMOUNT_COUNT || t->number == 0 ||
         t->aim.kind != AIM_NONE || (t->role != SELECT_WORKER && t->role != SELECT_MANAGER)))
        return errmsg_set(why, ERR_INVALID, "%s: must be such as: join worker, or join 2 managers",
                          f->text);
    return 0;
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
    if ((fault_flags(f->kind) & FAULT_MEMBERSHIP) != 0)
        return check_membership(f, why);
    if (f->kind == FAULT_CPU && !fault_has(f, OPTION_CPU_SHARE))
        return errmsg_set(why, ERR_INVALID, "%s: the share is missing, such as: share=10%%",
                          f->text);
    if (f->length == 0 && (fault_flags(f->kind) & FAULT_BRIEF) == 0)
        return errmsg_set(why, ERR_INVALID, "%s: the length is missing, such as: for 5s", f->text);
    if (f->kind == FAULT_SCALE && !fault_has(f, OPTION_REPLICAS))
        return errmsg_set(why, ERR_INVALID, "%s: the number is missing, such as: replicas=5",
                          f->text);
    return 0;
}

int fault_read(struct scenario_fault *f, const char *line, struct errmsg *why)
{
    struct words w;

    *f = (struct scenario_fault){};
    if (words_split(&w, line, strlen(line)) < 0)
        return errmsg_set(why, ERR_INVALID, "the fault's line is too long");
    return fault_line_parse(f, &w, why);
}

size_t fault_aims(const struct scenario_fault *f, const struct aim *out[FAULT_AIMS_MAX])
{
    const struct selector *const both[] = { &f->nodes, &f->from };
    size_t count = 0;

    if (f->aim.kind != AIM_NONE) /* it has no selector then */
        out[count++] = &f->aim;
    for (size_t i = 0; i < ARRAY_LEN(both); i++)
        for (size_t k = 0; k < both[i]->count; k++)
            if (both[i]->terms[k].aim.kind != AIM_NONE)
                out[count++] = &both[i]->terms[k].aim;
    return count;
}
