/* node/client/setup/script.h - Builds the shell script that is sent to a machine for one step of its
 * setup: machine.sh with its variables. Pure.
 *
 * The text travels on standard input, before the step's own data, so neither is in a process list. */
#ifndef NODE_CLIENT_SETUP_SCRIPT_H
#define NODE_CLIENT_SETUP_SCRIPT_H

#include "base/buf.h"
#include "base/fields/fields.h"

/* See the head of machine.sh. NULL is empty. */
struct script_variables {
    const char *manager, *file, *sum, *advertise, *name, *firewall, *availability;
    const struct str_list *labels;
};

struct script_command {
    char text[256];
};

/* Appends the options of `shoal join` for these KEY=VALUE texts, quoted for a shell. Accepts NULL. */
void script_put_labels(const struct str_list *labels, struct buf *out);

/* Appends the text for a step, such as "inspect"; ask buf_error(). */
void script_write(const char *step, const struct script_variables *v, struct buf *out);

/* For the login shell: reads `len` bytes of standard input and runs them as root. */
struct script_command script_command(size_t len);

#endif /* NODE_CLIENT_SETUP_SCRIPT_H */
