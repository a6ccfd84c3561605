/* node/client/cli/spec/access.h - These functions give a service its privileges, devices, seccomp profile and
 * addresses of ports.
 *
 * Options and compose keys fill fields that the API does not have: Privileged and Devices of a container,
 * HostIP of a port. Folding turns those into the labels of node/shared/object/host_access.h. */
#ifndef NODE_CLIENT_CLI_SPEC_ACCESS_H
#define NODE_CLIENT_CLI_SPEC_ACCESS_H

#include "base/slice.h"
#include "node/client/cli/spec/list.h"

extern const struct spec_entry spec_device_entry; /* PATH[:TARGET][:rwm], or a CDI name */

void spec_access_fold_container(json_t *container);
void spec_access_fold_ports(json_t *spec);

/* Sets "unconfined" or the default, if `word` is one of them; false: it names a file. */
bool spec_seccomp_mode(const char *word, json_t *container);
/* False: `text` is not a JSON object. */
bool spec_seccomp_profile(const char *text, json_t *container);

/* Prepares a service spec for options such as --device-add and --publish-add. The spec stores
 * Devices and each port's HostIP as labels, but the options edit JSON fields. This function creates
 * the fields that the options in `a` need.
 *
 * Call it before spec_options_apply(). Afterwards, call both spec_access_fold_*() functions to
 * convert the fields back to labels. */
void spec_access_unfold(const struct args *a, json_t *spec);

#endif /* NODE_CLIENT_CLI_SPEC_ACCESS_H */
