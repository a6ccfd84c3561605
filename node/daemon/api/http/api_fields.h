/* node/daemon/api/http/api_fields.h - Checks each field of a Docker request against a table that says whether
 * the API serves it, refuses it, warns of it or may ignore it. Pure.
 *
 * No field is accepted and then ignored. The tables of node/daemon/api/routes/api_fields*.c give every query
 * parameter, header and body field of Docker's API one of these classes, and requests are checked
 * against them before their handler sees them. A field of a body that is served needs no row: it
 * has one in the field table of the request. */
#ifndef NODE_DAEMON_API_HTTP_API_FIELDS_H
#define NODE_DAEMON_API_HTTP_API_FIELDS_H

#include <stddef.h>

#include "base/errmsg.h"

struct json_t;

enum api_field_class {
    API_FIELD_SERVED,   /* has the effect that Docker documents, or the handler says why not */
    API_FIELD_REFUSED,  /* a value other than the default is an error; `text` has the way out */
    API_FIELD_WARNED,   /* the same, but the request succeeds and its answer has a warning */
    API_FIELD_HARMLESS, /* ignoring it makes no difference to the user; `text` has the reason */
};

/* Rows of one table. A row also covers everything below its path that has no row of its own. */
struct api_field {
    const char *path; /* "HostConfig.Mounts.Type"; "*" is any key of a map; NULL ends the table */
    enum api_field_class class;
    const char *text;
    const char *defaults; /* words that also mean the default, such as "no -1" */
    bool presence_counts; /* an empty list, a key with an empty value, 0 and false are values */
    const struct api_field
        *include; /* the rows of this table, below `path` ("": at the same level) */
};

/* One path of the API. */
struct api_fields {
    const char *route;             /* "POST /containers/create", as in Docker's documentation */
    const struct api_field *query; /* and headers */
    const struct api_field *body;  /* NULL: it has none */
};

extern const struct api_fields api_fields_table[]; /* ends with a NULL route */

/* The row that covers `path`, or NULL. */
const struct api_field *api_fields_row(const struct api_field *table, const char *path);

/* Checks a body (borrowed; may be any JSON). Appends a text to the array `warnings` for each
 * API_FIELD_WARNED that is set.  ERR_UNSUPPORTED: `err` names the field and the way out; -ENOMEM */
NODISCARD int api_fields_check(const struct api_field *table, struct json_t *body,
                               struct json_t *warnings, struct errmsg *err);

/* The same for one parameter or header. */
NODISCARD int api_fields_check_text(const struct api_field *table, const char *name,
                                    const char *value, struct json_t *warnings, struct errmsg *err);

#endif /* NODE_DAEMON_API_HTTP_API_FIELDS_H */
