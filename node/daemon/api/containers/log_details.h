/* node/daemon/api/containers/log_details.h - Builds the labels and variables that `docker logs --details`
 * prints before each line. */
#ifndef NODE_DAEMON_API_CONTAINERS_LOG_DETAILS_H
#define NODE_DAEMON_API_CONTAINERS_LOG_DETAILS_H

#include "base/fields/fields.h"
#include "node/shared/object/role.h"
#include "node/shared/object/text/log_tag.h"

#define LOG_DETAILS_MAX 4096

struct log_subject {
    const struct str_map *options; /* of the log driver */
    const struct str_map *labels;
    const struct str_list *env;
    enum access_role role; /* of the reader: only an admin sees variables and sensitive labels */
    const struct log_tag_values *tag; /* NULL: a task, whose container only its node knows */
};

/* Appends to the text in `out` what the options labels, labels-regex, env, env-regex and tag select, as
 * "name=value", escaped as in a URL's query and separated by commas. A pair that does not fit is left
 * out, and a pair "omitted" says so. */
void log_details_append(char out[LOG_DETAILS_MAX], const struct log_subject *of);

#endif /* NODE_DAEMON_API_CONTAINERS_LOG_DETAILS_H */
