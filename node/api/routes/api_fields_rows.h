/* node/api/routes/api_fields_rows.h - These macros write the rows that mark a request's fields as served,
 * refused or ignored. Tables that several requests share are declared here too. */
#ifndef NODE_API_ROUTES_API_FIELDS_ROWS_H
#define NODE_API_ROUTES_API_FIELDS_ROWS_H

#include "node/api/http/api_fields.h"

#define SERVED(name)                           \
    {                                          \
        .path = (name), .class = MEMBER_SERVED \
    }
#define REFUSED(name, way_out)                                     \
    {                                                              \
        .path = (name), .class = MEMBER_REFUSED, .text = (way_out) \
    }
#define WARNED(name, way_out)                                     \
    {                                                             \
        .path = (name), .class = MEMBER_WARNED, .text = (way_out) \
    }
#define HARMLESS(name, reason)                                     \
    {                                                              \
        .path = (name), .class = MEMBER_HARMLESS, .text = (reason) \
    }
#define REFUSED_UNLESS(name, words, way_out)                                            \
    {                                                                                   \
        .path = (name), .class = MEMBER_REFUSED, .text = (way_out), .defaults = (words) \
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

extern const struct api_member members_build_query[];
extern const struct api_member members_build_prune_query[];
extern const struct api_member members_commit_query[];
extern const struct api_member members_commit_body[];

/* --- api_fields_container.c */

extern const struct api_member members_mount[];
extern const struct api_member members_endpoint[];
extern const struct api_member members_container_list_query[];
extern const struct api_member members_container_inspect_query[];
extern const struct api_member members_stats_query[];
extern const struct api_member members_start_query[];
extern const struct api_member members_kill_query[];
extern const struct api_member members_attach_query[];
extern const struct api_member members_wait_query[];
extern const struct api_member members_remove_query[];
extern const struct api_member members_create_query[];
extern const struct api_member members_container_create_body[];
extern const struct api_member members_container_update_body[];
extern const struct api_member members_exec_create_body[];

#endif /* NODE_API_ROUTES_API_FIELDS_ROWS_H */
