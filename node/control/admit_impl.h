/* node/control/admit_impl.h - Private to admit*.c. */
#ifndef NODE_CONTROL_ADMIT_IMPL_H
#define NODE_CONTROL_ADMIT_IMPL_H

#include "node/control/admit.h"

/* Fills err and returns `code`. */
int refuse(struct admit *a, int code, const char *format, ...) PRINTF_LIKE(3, 4);

struct id admit_fresh_id(struct admit *a);

/* "update out of sequence": the version given is not the stored one. */
NODISCARD int check_version(struct admit *a, const struct version *stored, uint64_t version);
/* The same for an object whose spec is unchanged since a version: what the managers have changed besides
 * does not count. `since` is 0 for objects that the first release stored: there any change counts. */
NODISCARD int check_spec_version(struct admit *a, const struct version *stored, uint64_t since,
                                 uint64_t version);

/* Letters, digits, '-', '_', '.', beginning and ending with a letter or digit. */
NODISCARD int check_name(struct admit *a, const char *what, const char *name);

/* No other object of that kind has the name. */
NODISCARD int check_name_up_to(struct admit *a, const char *what, const char *name, size_t len_max);
NODISCARD int check_free_name(struct admit *a, unsigned kind, const char *name);

#endif /* NODE_CONTROL_ADMIT_IMPL_H */
