/* This file makes a task's readiness check and primary check from the labels of its container. */
#include "node/shared/object/readiness.h"

#include <jansson.h>
#include <string.h>

#include "base/err.h"

/* A program that starts quickly does not wait a whole interval for its first check. */
#define START_PERIOD_NS   ((int64_t)(2 * NS_PER_S))
#define START_INTERVAL_NS ((int64_t)(250 * NS_PER_MS))

/* A failed primary check resets connections, so one slow answer must not be enough. */
#define PRIMARY_INTERVAL_NS ((int64_t)NS_PER_S)
#define PRIMARY_TIMEOUT_NS  ((int64_t)(5 * NS_PER_S))
#define PRIMARY_RETRIES     2

static int read_words(const char *text, struct str_list *test, struct errmsg *err)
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
        return errmsg_set(err, rc,
                          "must be a shell command or a JSON array of fewer than %d strings",
                          OBJECT_LIST_MAX);
    return rc;
}

/* For a shell, "[ -e file ]" is a command; it always has a blank after the bracket. */
static int read_command(const char *text, struct str_list *test, struct errmsg *err)
{
    int rc;

    if (text[0] == '\0' || strlen(text) > TASK_ARGUMENT_LEN_MAX)
        return errmsg_set(err, ERR_INVALID, "must be a command of 1 to %d bytes",
                          TASK_ARGUMENT_LEN_MAX);
    if (strncmp(text, "[\"", 2) == 0)
        return read_words(text, test, err);
    rc = str_list_append(test, "CMD-SHELL");
    return rc < 0 ? rc : str_list_append(test, text);
}

int readiness_read(const struct str_map *labels, struct health_config *out, struct errmsg *err)
{
    const char *command = str_map_get(labels, LABEL_READINESS_CMD);
    int rc = labels_check_values(labels, LABEL_ON_CONTAINER, LABEL_READINESS_PREFIX, err);

    *out = (struct health_config){ .interval = label_number(labels, LABEL_READINESS_INTERVAL),
                                   .timeout = label_number(labels, LABEL_READINESS_TIMEOUT),
                                   .retries = label_number(labels, LABEL_READINESS_RETRIES),
                                   .start_period = START_PERIOD_NS,
                                   .start_interval = START_INTERVAL_NS };
    if (rc < 0)
        return rc;
    if (command == NULL) {
        const char *key = labels_first_of(labels, LABEL_READINESS_PREFIX);

        return key == NULL
                   ? 0
                   : errmsg_set(err, ERR_INVALID,
                                "label %.100s: needs " LABEL_READINESS_CMD " (--ready-cmd)", key);
    }
    rc = read_command(command, &out->test, err);
    return rc == ERR_INVALID ? errmsg_prefix(err, rc, "label " LABEL_READINESS_CMD) : rc;
}

int primary_check_read(const struct str_map *labels, struct health_config *out, struct errmsg *err)
{
    const char *command = str_map_get(labels, LABEL_PRIMARY_CMD);
    int rc;

    *out = (struct health_config){ .interval = PRIMARY_INTERVAL_NS,
                                   .timeout = PRIMARY_TIMEOUT_NS,
                                   .retries = PRIMARY_RETRIES };
    rc = command == NULL ? 0 : read_command(command, &out->test, err);
    return rc == ERR_INVALID ? errmsg_prefix(err, rc, "label " LABEL_PRIMARY_CMD) : rc;
}

bool primary_check_is_used(const struct task_spec *spec)
{
    return spec->container != NULL &&
           str_map_get(&spec->container->labels, LABEL_PRIMARY_CMD) != NULL;
}
