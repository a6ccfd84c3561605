/* node/shared/translate/translate.h - Translates a task, with the secrets and configs that it refers to,
 * into the spec of a container for the runtime. Pure. */
#ifndef NODE_SHARED_TRANSLATE_TRANSLATE_H
#define NODE_SHARED_TRANSLATE_TRANSLATE_H

#include "node/shared/object/sidecar.h"
#include "node/shared/object/text/template.h"
#include "runtime/spec/container_spec.h"

#define HOSTNAME_ID_LEN 12 /* by default, a host name is the beginning of the id */

/* An OBJECT_SECRET or OBJECT_CONFIG; NULL: there is none. It is borrowed until the next call, what it
 * points to until the translation ends. */
typedef const struct object *(*translate_find)(void *owner, unsigned kind, const char *id);

struct translate_input {
    struct template_context context;
    translate_find find;
    void *owner;
    const char *netns_path; /* of the task's sandbox; "host" for the host's own */
    const char *resolver;   /* address of the resolver inside the sandbox; NULL = the host's. A
                                * task on no network that names its own is given those instead */
    const struct str_list *addresses; /* what the container's host name resolves to; may be NULL */
    const char *host_gateway;         /* the address for HOST_GATEWAY; may be NULL */
    /* Has the sockets of the API, named by the ids of their tasks. NULL: none is mounted. */
    const char *api_socket_dir;
    const char *tokens_dir; /* the same for the directories with their tokens */

    struct sidecar_list sidecars; /* of the task; borrowed */
    unsigned container;           /* the number of the one to translate */
};

/* Fills *out (all zeros before); container_spec_type owned by the caller, also after an error.
 *   ERR_INVALID      a placeholder or value makes no sense: `err` names it
 *   ERR_UNAVAILABLE  a secret or config has not arrived: `err` names it
 *   -ENOMEM */
NODISCARD int translate_task(const struct translate_input *in, struct container_spec *out,
                             struct errmsg *err);

#endif /* NODE_SHARED_TRANSLATE_TRANSLATE_H */
