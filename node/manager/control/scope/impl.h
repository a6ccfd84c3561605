/* node/manager/control/scope/impl.h - Declares what the files that check a scope share. */
#ifndef NODE_MANAGER_CONTROL_SCOPE_IMPL_H
#define NODE_MANAGER_CONTROL_SCOPE_IMPL_H

#include "node/manager/control/scope/scope.h"

#define SCOPE_LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-"

struct judge {
    const struct store *store;
    const struct grant *grant;
    struct errmsg *why;

    /* Sets, as keys. They hold only what resembles the grant's stacks, and so mostly nothing. */
    struct str_map rivals; /* other stacks, such as shop_admin and shop-test for shop */
    struct str_map taken;  /* volumes and built images that other services use */

    const struct service_spec *service; /* whose members are being checked */
    bool is_by_name;                    /* the leader will look its references up: stack.h */
};

/* --- names.c */

/* The caller has set the first three members, and calls judge_deinit() also after an error. */
NODISCARD int judge_init(struct judge *j);
void judge_deinit(struct judge *j);

/* Refuses what the option of `shoal access grant` would allow. */
int judge_lacks(const struct judge *j, const char *option, const char *name);
/* Refuses what no option allows. */
int judge_forbids(const struct judge *j, const char *what, const char *name);

bool scope_lists(const struct str_list *patterns, const char *name);
bool scope_lists_port(const struct scope *scope, uint32_t port);
size_t claim_to_object(const char *stack, const char *name); /* not 0: it begins with STACK_ */
bool judge_owns_name(const struct judge *j, const char *name);
NODISCARD int judge_image(const struct judge *j, const char *image, enum image_use use);
NODISCARD int judge_volume(const struct judge *j, const char *source);

/* --- objects.c */

bool judge_owns(const struct judge *j, unsigned kind, const struct object *o);
/* For advice: the stack of `o` if the grant has it, or else its first. `o` may be NULL. */
const char *judge_nearest_stack(const struct judge *j, unsigned kind, const struct object *o);
/* Of a network, secret or config, by its id or name; NULL: there is none. */
const struct object *judge_find(const struct judge *j, unsigned kind, const char *reference);
NODISCARD int judge_reference(const struct judge *j, unsigned kind, const char *reference);

/* --- specs.c */

NODISCARD int judge_spec(struct judge *j, const struct fields *type, const void *spec);

#endif /* NODE_MANAGER_CONTROL_SCOPE_IMPL_H */
