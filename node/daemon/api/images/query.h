/* node/daemon/api/images/query.h - Reads the query parameters that several requests about images have. A
 * result of false or NULL means that the request has been answered with an error. */
#ifndef NODE_DAEMON_API_IMAGES_QUERY_H
#define NODE_DAEMON_API_IMAGES_QUERY_H

#include "node/daemon/api/http/server.h"

#define IMAGE_NAME_MAX 512

/* The value of `parameter` with that of "tag"; "" if it is absent. */
bool query_image_name(struct request *r, const char *parameter, char out[IMAGE_NAME_MAX]);
/* Appends the values of a repeated parameter, except empty ones. */
bool query_values(struct request *r, const char *parameter, struct str_list *out);
/* Absent is 0. */
bool query_number(struct request *r, const char *parameter, uint64_t *out);
/* "filters", with "dangling" checked. *until is the earliest value of "until", or the end of time. */
bool query_image_filters(struct request *r, const char *const *known, struct filters *out,
                         wall_ns *until);
/* Takes an image's "config" object, applies "changes", and returns it as owned text. */
char *query_changed_config(struct request *r, json_t *config);

#endif /* NODE_DAEMON_API_IMAGES_QUERY_H */
