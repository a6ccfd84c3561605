#include "node/object/readiness.h"

#include <jansson.h>
#include <string.h>

#include "base/err.h"
#include "base/text/parse.h"
#include "base/time/time_text.h"

#define TIME_DEFAULT_NS ((int64_t)(2 * NS_PER_S)) /* of interval and timeout */
#define TIME_MIN_NS     ((int64_t)(10 * NS_PER_MS))
#define RETRIES_DEFAULT 2
#define RETRIES_MAX     1000

/* A program that starts quickly does not wait a whole interval for its first check. */
#define START_PERIOD_NS   ((int64_t)(2 * NS_PER_S))
#define START_INTERVAL_NS ((int64_t)(250 * NS_PER_MS))

static int read_words(const char *text, struct str_list *test, struct fault *err)
{
    json_t *words = json_loads(text, 0, NULL);
    size_t count = json_array_size(words);
    int rc = count == 0 || count >= OBJECT_LIST_MAX ? ERR_INVALID : str_list_append(test, "CMD");

    for (size_t i = 0; i < count && rc == 0; i++) {
        const char *word = json_string_value(json_array_get(words, i));

        rc = word == NULL ? ERR_INVALID : str_list_append(test, word);
    }
    json_decref(words);
    if (rc == ERR_INVALID)
        return fault_set(err, rc,
                         "must be a shell command or a JSON array of fewer than %d strings",
                         OBJECT_LIST_MAX);
    return rc;
}

/* For a shell, "[ -e file ]" is a command; it always has a blank after the bracket. */
static int read_command(const char *text, struct str_list *test, struct fault *err)
{
    int rc;

    if (text[0] == '\0' || strlen(text) > TASK_ARGUMENT_LEN_MAX)
        return fault_set(err, ERR_INVALID, "must be a command of 1 to %d bytes",
                         TASK_ARGUMENT_LEN_MAX);
    if (strncmp(text, "[\"", 2) == 0)
        return read_words(text, test, err);
    rc = str_list_append(test, "CMD-SHELL");
    return rc < 0 ? rc : str_list_append(test, text);
}

static int read_time(const char *text, int64_t *out, struct fault *err)
{
    if (duration_parse(slice_of_str(text), out) < 0 || *out < TIME_MIN_NS)
        return fault_set(err, ERR_INVALID, "must be a time of at least 10ms, such as 5s");
    return 0;
}

static int read_retries(const char *text, int64_t *out, struct fault *err)
{
    if (!parse_int(text, 1, RETRIES_MAX, out))
        return fault_set(err, ERR_INVALID, "must be a number from 1 to %d", RETRIES_MAX);
    return 0;
}

static int read_label(const struct str_map_item *label, struct health_config *out,
                      struct fault *err)
{
    const char *name = label->key + strlen(READINESS_LABEL_PREFIX);

    if (strcmp(name, "cmd") == 0)
        return read_command(label->value, &out->test, err);
    if (strcmp(name, "interval") == 0)
        return read_time(label->value, &out->interval, err);
    if (strcmp(name, "timeout") == 0)
        return read_time(label->value, &out->timeout, err);
    if (strcmp(name, "retries") == 0)
        return read_retries(label->value, &out->retries, err);
    return fault_set(err, ERR_INVALID,
                     "unknown setting; must be cmd, interval, timeout or retries");
}

int readiness_read(const struct str_map *labels, struct health_config *out, struct fault *err)
{
    *out = (struct health_config){ .interval = TIME_DEFAULT_NS,
                                   .timeout = TIME_DEFAULT_NS,
                                   .retries = RETRIES_DEFAULT,
                                   .start_period = START_PERIOD_NS,
                                   .start_interval = START_INTERVAL_NS };
    for (size_t i = 0; i < labels->count; i++) {
        const struct str_map_item *label = &labels->items[i];
        int rc;

        if (strncmp(label->key, READINESS_LABEL_PREFIX, strlen(READINESS_LABEL_PREFIX)) != 0)
            continue;
        rc = read_label(label, out, err);
        if (rc == 0 && str_map_get(labels, READINESS_CMD_LABEL) == NULL)
            rc = fault_set(err, ERR_INVALID, "needs " READINESS_CMD_LABEL " (--ready-cmd)");
        if (rc < 0)
            return rc == ERR_INVALID ? fault_prefix(err, rc, "label %.100s", label->key) : rc;
    }
    return 0;
}
