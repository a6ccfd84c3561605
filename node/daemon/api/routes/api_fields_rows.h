/* node/daemon/api/routes/api_fields_rows.h - These macros write the rows that mark a request's fields as served,
 * refused or ignored. Tables that several requests share are declared here too. */
#ifndef NODE_DAEMON_API_ROUTES_API_FIELDS_ROWS_H
#define NODE_DAEMON_API_ROUTES_API_FIELDS_ROWS_H

#include "node/daemon/api/http/api_fields.h"

#define SERVED(name)                              \
    {                                             \
        .path = (name), .class = API_FIELD_SERVED \
    }
#define REFUSED(name, way_out)                                        \
    {                                                                 \
        .path = (name), .class = API_FIELD_REFUSED, .text = (way_out) \
    }
#define WARNED(name, way_out)                                        \
    {                                                                \
        .path = (name), .class = API_FIELD_WARNED, .text = (way_out) \
    }
#define HARMLESS(name, reason)                                        \
    {                                                                 \
        .path = (name), .class = API_FIELD_HARMLESS, .text = (reason) \
    }
#define REFUSED_UNLESS(name, words, way_out)                                               \
    {                                                                                      \
        .path = (name), .class = API_FIELD_REFUSED, .text = (way_out), .defaults = (words) \
    }
#define INCLUDE(name, table)               \
    {                                      \
        .path = (name), .include = (table) \
    }
#define END          \
    {                \
        .path = NULL \
    }

/* --- api_fields_build.c */

extern const struct api_field api_fields_build_query[];
extern const struct api_field api_fields_build_prune_query[];
extern const struct api_field api_fields_commit_query[];
extern const struct api_field api_fields_commit_body[];

/* --- api_fields_container.c */

extern const struct api_field api_fields_mount[];
extern const struct api_field api_fields_endpoint[];
extern const struct api_field api_fields_container_list_query[];
extern const struct api_field api_fields_container_inspect_query[];
extern const struct api_field api_fields_stats_query[];
extern const struct api_field api_fields_start_query[];
extern const struct api_field api_fields_kill_query[];
extern const struct api_field api_fields_attach_query[];
extern const struct api_field api_fields_wait_query[];
extern const struct api_field api_fields_remove_query[];
extern const struct api_field api_fields_create_query[];
extern const struct api_field api_fields_container_create_body[];
extern const struct api_field api_fields_container_update_body[];
extern const struct api_field api_fields_exec_create_body[];

#endif /* NODE_DAEMON_API_ROUTES_API_FIELDS_ROWS_H */
