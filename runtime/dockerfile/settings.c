/* Each instruction has a function that changes the config, and returns its arguments as it has read them. */
#include "runtime/dockerfile/settings.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/text/parse.h"
#include "base/time/time_text.h"
#include "runtime/spec/container_spec.h"

#define PORT_EFFORT 500 /* allows all ports a few times */

static void put(struct reading *r, json_t *object, const char *key, json_t *value)
{
    reading_check(r, json_object_set_new(object, key, value));
}

/* Takes `empty`, which becomes the member if there is none of its type. */
static json_t *member(struct reading *r, struct settings *s, const char *key, json_t *empty)
{
    const json_t *present = json_object_get(s->config, key);

    if (present != NULL && empty != NULL && json_typeof(present) == json_typeof(empty))
        json_decref(empty);
    else
        put(r, s->config, key, empty);
    return json_object_get(s->config, key);
}

static json_t *array_of(struct reading *r, const struct str_list *words)
{
    json_t *array = json_array();

    for (size_t i = 0; i < words->count; i++)
        reading_check(r, json_array_append_new(array, json_string(words->items[i])));
    return array;
}

static const char *text_at(const json_t *array, size_t index)
{
    return str_or_empty(json_string_value(json_array_get(array, index)));
}

void settings_init(struct reading *r, struct settings *s, json_t *config)
{
    const json_t *env = json_object_get(config, "Env");

    *s = (struct settings){ config, json_object() };
    for (size_t i = 0; i < json_array_size(env); i++) {
        const char *pair = text_at(env, i);
        size_t len = strcspn(pair, "=");

        put(r, s->variables, reading_copy(r, pair, len),
            json_string(pair + len + (pair[len] == '=')));
    }
}

void settings_deinit(struct settings *s)
{
    json_decref(s->variables);
}

char *settings_text(struct reading *r, const struct settings *s, const char *key)
{
    return reading_text(r, "%s", str_or_empty(json_string_value(json_object_get(s->config, key))));
}

/* --- ENV, LABEL */

size_t settings_find_env(struct reading *r, const struct settings *s, const char *name)
{
    const json_t *env =
        json_object_get(s->variables, name) == NULL ? NULL : json_object_get(s->config, "Env");
    const char *prefix = reading_text(r, "%s=", name);

    for (size_t i = 0; i < json_array_size(env) && reading_spend(r, 1); i++)
        if (text_after(text_at(env, i), prefix) != NULL)
            return i;
    return SIZE_MAX;
}

void settings_set_env(struct reading *r, struct settings *s, const char *name, const char *value)
{
    json_t *env = member(r, s, "Env", json_array()), *pair = json_sprintf("%s=%s", name, value);
    size_t i = settings_find_env(r, s, name);

    reading_check(r, i != SIZE_MAX ? json_array_set_new(env, i, pair)
                                   : json_array_append_new(env, pair));
    put(r, s->variables, name, json_string(value));
}

void settings_set_label(struct reading *r, struct settings *s, const char *name, const char *value)
{
    put(r, member(r, s, "Labels", json_object()), name, json_string(value));
}

/* Names and values in turn. In the older form, "NAME VALUE", the value is the rest of the line. */
static struct str_list read_pairs(struct reading *r, const struct instruction *in)
{
    const struct str_list words = words_parse(r, in->rest);
    struct str_list pairs = { 0 };

    if (words.count > 1 && strchr(words.items[0], '=') == NULL) {
        const char *rest = in->rest + strlen(words.items[0]);

        reading_add_text(r, &pairs, words.items[0]);
        reading_add_text(r, &pairs, rest + strspn(rest, BLANKS));
        return pairs;
    }
    for (size_t i = 0; i < words.count; i++) {
        const char *word = words.items[i], *sign = strchr(word, '=');

        if (sign == word)
            reading_fail(r, "%s names can not be blank; write NAME=VALUE",
                         keyword_name(in->keyword));
        if (sign == NULL) {
            reading_fail(r, "%s must have two arguments, or NAME=VALUE in place of %.100s",
                         keyword_name(in->keyword), word);
            break;
        }
        reading_add_text(r, &pairs, reading_copy(r, word, (size_t)(sign - word)));
        reading_add_text(r, &pairs, sign + 1);
    }
    return pairs;
}

/* All values see the variables from before the instruction. */
static const char *set_pairs(struct reading *r, struct settings *s, const struct instruction *in)
{
    struct str_list pairs = read_pairs(r, in), shown = { 0 };

    for (size_t i = 0; i < pairs.count; i++)
        pairs.items[i] = expand_word(r, s->variables, pairs.items[i]);
    for (size_t i = 0; i + 1 < pairs.count; i += 2) {
        (in->keyword == KEYWORD_ENV ? settings_set_env : settings_set_label)(r, s, pairs.items[i],
                                                                             pairs.items[i + 1]);
        reading_add_text(r, &shown, reading_text(r, "%s=%s", pairs.items[i], pairs.items[i + 1]));
    }
    return reading_join(r, &shown);
}

/* --- Commands */

struct str_list settings_in_shell(struct reading *r, const struct settings *s, const char *script)
{
    const json_t *shell = json_object_get(s->config, "Shell");
    struct str_list argv = reading_split(r, json_array_size(shell) == 0 ? "/bin/sh -c" : "");

    for (size_t i = 0; i < json_array_size(shell); i++)
        reading_add_text(r, &argv, text_at(shell, i));
    if (script[0] != '\0')
        reading_add_text(r, &argv, script);
    return argv;
}

static const char *set_command(struct reading *r, struct settings *s, const struct instruction *in)
{
    struct str_list argv = { 0 };

    if (!array_parse(r, in->rest, &argv))
        argv = settings_in_shell(r, s, in->rest);
    put(r, s->config, in->keyword == KEYWORD_CMD ? "Cmd" : "Entrypoint",
        argv.count == 0 ? json_null() : array_of(r, &argv));
    return in->rest;
}

static const char *set_shell(struct reading *r, struct settings *s, const struct instruction *in)
{
    struct str_list argv = { 0 };

    if (!array_parse(r, in->rest, &argv) || argv.count == 0)
        reading_fail(r, "SHELL requires the arguments to be in JSON form: [\"/bin/bash\", \"-c\"]");
    put(r, s->config, "Shell", array_of(r, &argv));
    return in->rest;
}

static void set_check_options(struct reading *r, json_t *check, const struct instruction *in)
{
    static const char *const times[][2] = { { "interval", "Interval" },
                                            { "timeout", "Timeout" },
                                            { "start-period", "StartPeriod" },
                                            { "start-interval", "StartInterval" } };
    uint64_t retries = 0;

    for (size_t i = 0; i < ARRAY_LEN(times); i++) {
        int64_t ns = 0;

        if (duration_parse(slice_of_str(str_or(instruction_option(in, times[i][0]), "0s")), &ns) <
                0 ||
            (ns != 0 && ns < (int64_t)NS_PER_MS))
            reading_fail(r, "--%s must be a time such as 30s, and cannot be less than 1ms",
                         times[i][0]);
        if (ns != 0)
            put(r, check, times[i][1], json_integer(ns));
    }
    if (!parse_uint(str_or(instruction_option(in, "retries"), "0"), 0, INT32_MAX, &retries))
        reading_fail(r, "--retries must be a number, and cannot be negative");
    if (retries != 0)
        put(r, check, "Retries", json_integer((json_int_t)retries));
}

static const char *set_check(struct reading *r, struct settings *s, const struct instruction *in)
{
    size_t len = strcspn(in->rest, BLANKS);
    const char *command = in->rest + len + strspn(in->rest + len, BLANKS);
    bool is_none = strcasecmp(in->rest, "NONE") == 0;
    struct str_list test = reading_split(r, is_none ? "NONE" : "CMD");
    json_t *check = json_object();

    if (command[0] != '\0' && !array_parse(r, command, &test)) {
        test = reading_split(r, "CMD-SHELL");
        reading_add_text(r, &test, command);
    }
    if (!is_none && (strcasecmp(reading_copy(r, in->rest, len), "CMD") != 0 || test.count < 2))
        reading_fail(r, "must be HEALTHCHECK [--OPTION=VALUE..] CMD COMMAND, or HEALTHCHECK NONE");
    if (!is_none)
        set_check_options(r, check, in);
    put(r, check, "Test", array_of(r, &test));
    put(r, s->config, "Healthcheck", check);
    return in->rest;
}

static const char *add_trigger(struct reading *r, struct settings *s, const struct instruction *in)
{
    reading_check(r, json_array_append_new(member(r, s, "OnBuild", json_array()),
                                           json_string(instruction_script(r, in))));
    return in->rest;
}

/* --- Sets and single values */

/* What comes before a colon is the host's side, which an image does not have. */
static void add_port(struct reading *r, json_t *set, const char *word)
{
    static const char *const protocols[] = { "/tcp", "/udp", "/sctp" };
    const char *colon = strrchr(word, ':'), *at = colon == NULL ? word : colon + 1,
               *protocol = NULL;
    uint64_t first = 0, last = 0;

    if (take_range(&at, UINT16_MAX, &first, &last))
        for (size_t i = 0; i < ARRAY_LEN(protocols); i++)
            if (strcasecmp(str_or(at, "/tcp"), protocols[i]) == 0)
                protocol = protocols[i];
    if (protocol == NULL)
        reading_fail(r, "invalid port %.100s; it must be EXPOSE PORT[-PORT][/tcp|/udp|/sctp]",
                     word);
    for (; protocol != NULL && first <= last && reading_spend(r, PORT_EFFORT); first++)
        put(r, set, reading_text(r, "%" PRIu64 "%s", first, protocol), json_object());
}

static int compare_words(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

/* Their order does not change the image. */
static const char *add_ports(struct reading *r, struct settings *s, const struct instruction *in)
{
    const struct str_list words = reading_split(r, expand_word(r, s->variables, in->rest));

    if (words.count > 1)
        qsort(words.items, words.count, sizeof(*words.items), compare_words);
    for (size_t i = 0; i < words.count; i++)
        add_port(r, member(r, s, "ExposedPorts", json_object()), words.items[i]);
    return reading_join(r, &words);
}

static const char *add_volumes(struct reading *r, struct settings *s, const struct instruction *in)
{
    struct str_list words = { 0 };

    if (!array_parse(r, in->rest, &words))
        words = reading_split(r, in->rest);
    for (size_t i = 0; i < words.count; i++) {
        words.items[i] = expand_word(r, s->variables, words.items[i]);
        if (words.items[i][0] == '\0')
            reading_fail(r, "the path of a VOLUME cannot be empty");
        put(r, member(r, s, "Volumes", json_object()), words.items[i], json_object());
    }
    return reading_join(r, &words);
}

static const char *set_value(struct reading *r, struct settings *s, const struct instruction *in)
{
    const char *value = expand_word(r, s->variables, in->rest), *key = "User";
    int signal;

    if (in->keyword == KEYWORD_WORKDIR) {
        key = "WorkingDir";
        value = reading_path(r, settings_text(r, s, key), value);
    } else if (in->keyword == KEYWORD_STOPSIGNAL) {
        key = "StopSignal";
        if (container_signal_parse(value, &signal) < 0)
            reading_fail(r, "invalid signal: %.100s; give a name such as SIGTERM, or a number",
                         value);
    }
    put(r, s->config, key, json_string(value));
    return value;
}

const char *settings_apply(struct reading *r, struct settings *s, const struct instruction *in)
{
    static const char *(*const apply[KEYWORD_COUNT])(struct reading *, struct settings *,
                                                     const struct instruction *) = {
        [KEYWORD_CMD] = set_command,       [KEYWORD_ENTRYPOINT] = set_command,
        [KEYWORD_ENV] = set_pairs,         [KEYWORD_EXPOSE] = add_ports,
        [KEYWORD_HEALTHCHECK] = set_check, [KEYWORD_LABEL] = set_pairs,
        [KEYWORD_ONBUILD] = add_trigger,   [KEYWORD_SHELL] = set_shell,
        [KEYWORD_STOPSIGNAL] = set_value,  [KEYWORD_USER] = set_value,
        [KEYWORD_VOLUME] = add_volumes,    [KEYWORD_WORKDIR] = set_value,
    };

    return apply[in->keyword] == NULL
               ? NULL
               : reading_text(r, "%s %s", keyword_name(in->keyword), apply[in->keyword](r, s, in));
}

int image_config_change(json_t *config, const char *text, struct errmsg *f)
{
    struct instructions all;
    struct settings s;
    struct reading r;

    reading_init(&r);
    settings_init(&r, &s, config);
    r.defers_triggers = true;
    all = dockerfile_parse(&r, text);
    for (size_t i = 0; i < all.count && r.err == 0; i++) {
        if (all.items[i].rest[0] == '\0')
            reading_fail(&r, "%s requires at least one argument", all.items[i].text);
        if (settings_apply(&r, &s, &all.items[i]) == NULL)
            reading_fail(
                &r, "must be CMD, ENTRYPOINT, ENV, EXPOSE, HEALTHCHECK, LABEL, ONBUILD, SHELL, "
                    "STOPSIGNAL, USER, VOLUME or WORKDIR; other instructions need `docker build`");
    }
    settings_deinit(&s);
    reading_deinit(&r);
    return r.err < 0 ? errmsg_set(f, r.err, "change \"%.100s\": %s", text, r.why.text) : 0;
}
