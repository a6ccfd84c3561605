/* node/daemon/api/http/warnings.h - These functions add to the warnings in the answer to a change.
 *
 * A handler runs again when its change has lost a race, so a text that is there already is left out. */
#ifndef NODE_DAEMON_API_HTTP_WARNINGS_H
#define NODE_DAEMON_API_HTTP_WARNINGS_H

#include "node/daemon/api/http/server.h"
#include "node/shared/object/labels.h"

/* Takes `text`, which may be NULL.  -ENOMEM, as for the others */
NODISCARD int warnings_add(struct request *r, json_t *text);

/* Clears `texts`. `rc` is the result of collecting them. `subject` begins each, unless it is NULL. */
NODISCARD int warnings_add_all(struct request *r, int rc, struct str_list *texts,
                               const char *subject);

/* Both warn of labels that have no effect. */
NODISCARD int warnings_of_labels(struct request *r, const struct str_map *labels,
                                 enum label_place place);
NODISCARD int warnings_of_service(struct request *r, const struct service_spec *spec,
                                  const char *subject);

#endif /* NODE_DAEMON_API_HTTP_WARNINGS_H */
