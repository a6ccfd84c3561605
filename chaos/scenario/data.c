/* chaos/scenario/data.c - Reads `data` lines, and makes loads of them. */
#include "chaos/scenario/data.h"

#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "chaos/scenario/words.h"
#include "overlaynet/address/ip.h"

const char *data_verb_word(enum data_verb verb)
{
    static const char *const words[DATA_VERBS] = {
        "prepare", "write", "list", "get", "set", "swap"
    };

    return words[verb];
}

bool data_is_client(const char *service)
{
    return strncmp(service, DATA_CLIENT_PREFIX, strlen(DATA_CLIENT_PREFIX)) == 0;
}

bool data_has_name(const struct scenario_data *d)
{
    const char *dot = strrchr(d->address, '.');

    return dot != NULL && dot[1] >= 'a' &&
           d->address[strspn(d->address, "abcdefghijklmnopqrstuvwxyz0123456789-.")] == '\0';
}

bool data_is_http(const char *command)
{
    size_t len = strspn(command, "ABCDEFGHIJKLMNOPQRSTUVWXYZ");

    return len >= 3 && len <= 7 && strncmp(command + len, " /", 2) == 0;
}

static bool is_variable(const char *text, const char *name)
{
    size_t len = strlen(name);

    return strncmp(text, name, len) == 0 && text[len] != '_' &&
           !(text[len] >= '0' && text[len] <= '9') &&
           !((text[len] | 32) >= 'a' && (text[len] | 32) <= 'z');
}

int data_expand(const char *text, const struct data_variables *v, struct buf *out)
{
    const char *const names[] = { "$KEY", "$OLD", "$N" };
    const uint64_t values[] = { v->key, v->old, v->value };

    while (*text != '\0') {
        size_t i = 0;

        while (i < ARRAY_LEN(names) && !is_variable(text, names[i]))
            i++;
        if (i == ARRAY_LEN(names)) {
            buf_put_byte(out, (uint8_t)*text++);
            continue;
        }
        buf_putf(out, "%llu", (unsigned long long)values[i]);
        text += strlen(names[i]);
    }
    buf_put_byte(out, 0);
    return buf_error(out);
}

bool data_is_refusal(const struct scenario_data *d, struct slice output)
{
    for (size_t i = 0; i < d->refusals.count; i++) {
        const char *text = arguments_at(&d->refusals, i);
        size_t len = strlen(text);

        for (size_t at = 0; len > 0 && at + len <= output.len; at++)
            if (memcmp(output.ptr + at, text, len) == 0)
                return true;
    }
    return false;
}

/* --- Lines */

static struct scenario_data *find_or_add(struct scenario *s, const char *service)
{
    struct scenario_data *d = s->data;

    while (d < s->data + s->data_count && strcmp(d->service, service) != 0)
        d++;
    if (d == s->data + SCENARIO_DATA_MAX)
        return NULL;
    if (d == s->data + s->data_count) {
        *d = (struct scenario_data){ .every = 250 * NS_PER_MS, .timeout = 5 * NS_PER_S };
        (void)snprintf(d->service, sizeof(d->service), "%s", service);
        s->data_count++;
    }
    return d;
}

static int parse_settings(struct scenario_data *d, struct words *w, struct errmsg *why)
{
    const int64_t ms = (int64_t)NS_PER_MS, hour = (int64_t)(3600 * NS_PER_S);
    const struct value_def defs[] = {
        { "clients", VALUE_NUMBER, 1, 32, &d->clients },
        { "every", VALUE_DURATION, ms, hour, &d->every },
        { "timeout", VALUE_DURATION, ms, hour, &d->timeout },
        { "image", VALUE_TEXT, 0, sizeof(d->image), d->image },
        { "port", VALUE_NUMBER, 1, 65535, &d->port },
        { "address", VALUE_TEXT, 0, sizeof(d->address), d->address },
    };
    int rc = values_parse(w, defs, ARRAY_LEN(defs), why);

    return rc == 0 && d->address[0] != '\0' && !data_has_name(d) &&
                   ip_parse(slice_of_str(d->address), &(struct ip_addr){ 0 }) < 0
               ? errmsg_set(why, ERR_INVALID,
                            "address=%s: must be an IP address, such as 10.99.0.150, or a name in "
                            "lower case, such as shop.test",
                            d->address)
               : rc;
}

static bool names_variable(const char *command, const char *name)
{
    while (*command != '\0' && !is_variable(command, name))
        command++;
    return *command != '\0';
}

static int take_command(struct scenario_data *d, enum data_verb verb, const char *command,
                        struct errmsg *why)
{
    static const char *const needs[DATA_VERBS][3] = {
        [DATA_WRITE] = { "$N" },
        [DATA_GET] = { "$KEY" },
        [DATA_SET] = { "$KEY", "$N" },
        [DATA_SWAP] = { "$KEY", "$OLD", "$N" },
    };

    if (d->commands[verb][0] != '\0')
        return errmsg_set(why, ERR_INVALID, "'data %s %s' is given twice", d->service,
                          data_verb_word(verb));
    for (size_t i = 0; i < ARRAY_LEN(needs[verb]) && needs[verb][i] != NULL; i++)
        if (!names_variable(command, needs[verb][i]))
            return errmsg_set(why, ERR_INVALID, "the command of '%s' must contain %s",
                              data_verb_word(verb), needs[verb][i]);
    (void)snprintf(d->commands[verb], sizeof(d->commands[verb]), "%s", command);
    return 0;
}

int data_line_parse(struct scenario *s, struct words *w, struct errmsg *why)
{
    struct scenario_data *d;

    if (w->count < 3 || (w->count == 3 && strchr(w->items[2], '=') == NULL) ||
        strlen(w->items[1]) >= DATA_NAME_MAX - strlen(DATA_CLIENT_PREFIX))
        return errmsg_set(why, ERR_INVALID, "must have the form: data SERVICE write COMMAND");
    d = find_or_add(s, w->items[1]);
    if (d == NULL)
        return errmsg_set(why, ERR_TOO_LARGE, "at most %d services with data", SCENARIO_DATA_MAX);
    d->line = d->line == 0 ? w->number : d->line;
    w->at = 2;
    if (strchr(w->items[2], '=') != NULL)
        return parse_settings(d, w, why);
    w->at = 3;
    if (strcmp(w->items[2], "refused") == 0)
        return arguments_parse(&d->refusals, words_rest(w), why);
    for (unsigned verb = 0; verb < DATA_VERBS; verb++)
        if (strcmp(w->items[2], data_verb_word((enum data_verb)verb)) == 0)
            return take_command(d, (enum data_verb)verb, words_rest(w), why);
    return errmsg_set(why, ERR_INVALID,
                      "prepare, write, list, get, set, swap, refused or options must follow "
                      "'data %s', not '%s'",
                      d->service, w->items[2]);
}

static int add_load(struct scenario *s, size_t data, enum probe_kind kind, struct errmsg *why)
{
    const struct scenario_data *d = &s->data[data];
    struct scenario_probe *p = &s->probes[s->probe_count];

    if (s->probe_count == SCENARIO_PROBES_MAX)
        return errmsg_set(why, ERR_TOO_LARGE, "at most %d probes and loads", SCENARIO_PROBES_MAX);
    *p = (struct scenario_probe){ .kind = kind, .every = d->every, .port = d->port, .data = data };
    p->clients = d->clients != 0 ? d->clients : s->managers + s->workers + s->spares;
    p->line = d->line;
    memcpy(p->target, d->service, sizeof(p->target));
    s->probe_count++;
    return 0;
}

int data_lines_finish(struct scenario *s, struct errmsg *why)
{
    for (size_t i = 0; i < s->data_count; i++) {
        const struct scenario_data *d = &s->data[i];
        bool has[DATA_VERBS];

        for (size_t verb = 0; verb < DATA_VERBS; verb++)
            has[verb] = d->commands[verb][0] != '\0';
        if (has[DATA_WRITE] != has[DATA_LIST] || has[DATA_GET] != has[DATA_SET] ||
            (has[DATA_SWAP] && !has[DATA_GET]) || (!has[DATA_WRITE] && !has[DATA_GET]))
            return errmsg_set(
                why, ERR_INVALID,
                "line %u: data %s: needs both 'write' and 'list', or both 'get' and 'set'", d->line,
                d->service);
        if ((has[DATA_WRITE] && add_load(s, i, PROBE_VALUES, why) < 0) ||
            (has[DATA_GET] && add_load(s, i, PROBE_DATA_REGISTER, why) < 0))
            return ERR_TOO_LARGE;
    }
    return 0;
}
