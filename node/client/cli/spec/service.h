/* node/client/cli/spec/service.h - These functions make or change a service's spec as options describe it.
 *
 * Create fills a new spec. Update changes only what was given: a value is replaced, and NAME-add and
 * NAME-rm change one entry of a list (list.h). The tables are in service_options.c. Pure,
 * except for names and files that options refer to. */
#ifndef NODE_CLIENT_CLI_SPEC_SERVICE_H
#define NODE_CLIENT_CLI_SPEC_SERVICE_H

#include "node/client/cli/spec/list.h"

extern const struct option_def service_create_options[], service_update_options[];

/* Changes `spec` by the options that were given. On errors it may be changed in part.
 *   ERR_INVALID, ERR_NOT_FOUND, negative errno: the reason has been printed */
NODISCARD int service_spec_create(const struct args *a, const struct spec_names *names,
                                  json_t *spec);
NODISCARD int service_spec_update(const struct args *a, const struct spec_names *names,
                                  json_t *spec);

#endif /* NODE_CLIENT_CLI_SPEC_SERVICE_H */
