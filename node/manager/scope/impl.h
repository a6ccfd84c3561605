/* node/manager/scope/impl.h - Declares what the files that check a scope share. */
#ifndef NODE_MANAGER_SCOPE_IMPL_H
#define NODE_MANAGER_SCOPE_IMPL_H

#include "base/collections/omap.h"
#include "node/manager/scope/scope.h"

#define SCOPE_LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-"

struct scope_check {
    const struct store *store;
    const struct grant *grant;
    struct errmsg *why;

    /* Sets, as keys. They hold only what resembles the grant's stacks, and so mostly nothing. */
    struct str_map overlapping; /* other stacks, such as shop_admin and shop-test for shop */
    struct str_map taken;       /* volumes and built images that other services use */

    const struct service_spec *service; /* whose members are being checked */
    bool is_by_name;                    /* the leader will look its references up: stack.h */
};

/* --- names.c */

/* The caller has set the first three members, and calls scope_check_deinit() also after an error. */
NODISCARD int scope_check_init(struct scope_check *sc);
void scope_check_deinit(struct scope_check *sc);

/* Refuses what the option of `shoal access grant` would allow. */
int scope_refuse_unlisted(const struct scope_check *sc, const char *option, const char *name);
/* Refuses what no option allows. */
int scope_refuse_always(const struct scope_check *sc, const char *what, const char *name);

bool scope_lists(const struct str_list *patterns, const char *name);
bool scope_lists_port(const struct scope *scope, uint32_t port);
size_t claim_to_object(const char *stack, const char *name); /* not 0: it begins with STACK_ */
bool scope_owns_name(const struct scope_check *sc, const char *name);
bool scope_owns_object_name(const struct scope_check *sc, unsigned kind, const char *name);
NODISCARD int scope_check_image_name(const struct scope_check *sc, const char *image,
                                     enum image_use use);
NODISCARD int scope_check_volume(const struct scope_check *sc, const char *source);

/* --- objects.c */

const char *scope_stack_of(const struct store *s, unsigned kind, const struct object *o);
bool scope_owns(const struct scope_check *sc, unsigned kind, const struct object *o);
/* For advice: the stack of `o` if the grant has it, or else its first. `o` may be NULL. */
const char *scope_nearest_stack(const struct scope_check *sc, unsigned kind,
                                const struct object *o);
/* Of a network, secret or config, by its id or name; NULL: there is none. */
const struct object *scope_find(const struct scope_check *sc, unsigned kind, const char *reference);
NODISCARD int scope_check_reference(const struct scope_check *sc, unsigned kind,
                                    const char *reference);

/* --- limits.c */

struct scope_request {
    struct omap asked; /* the name of each service that the change writes -> its spec, borrowed */
    const char *stack; /* that it deploys; "": none */
    bool prunes;       /* the other services of that stack are removed */
};
/* Returns 1 if the change is allowed and raises a sum that has a limit. */
NODISCARD int scope_check_limits(const struct scope_check *sc, const struct scope_request *r);

/* --- specs.c */

NODISCARD int scope_check_spec(struct scope_check *sc, const struct fields *type, const void *spec);

#endif /* NODE_MANAGER_SCOPE_IMPL_H */
