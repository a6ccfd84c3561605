/* node/client/setup/script.c - Embeds machine.sh, and builds from it the script for one step of a
 * machine's setup. */
#include "node/client/setup/script.h"

#include <stdio.h>

#include "base/text/encoding.h"
#include "node/shared/release/installer.h"

static const char machine_text[] = {
#embed "machine.sh" suffix(, 0)
};

static void put_variable(struct buf *out, const char *name, const char *value)
{
    buf_putf(out, "%s=", name);
    text_put_shell_word(out, str_or_empty(value));
    buf_put_byte(out, '\n');
}

void script_put_labels(const struct str_list *labels, struct buf *out)
{
    for (size_t i = 0; labels != NULL && i < labels->count; i++) {
        buf_put_str(out, " --label ");
        text_put_shell_word(out, labels->items[i]);
    }
}

void script_write(const char *step, const struct script_variables *v, struct buf *out)
{
    put_variable(out, "INSTALLER", release_installer());
    put_variable(out, "MANAGER", v->manager);
    put_variable(out, "FILE", v->file);
    put_variable(out, "SUM", v->sum);
    put_variable(out, "ADVERTISE", v->advertise);
    put_variable(out, "NEW_NAME", v->name);
    put_variable(out, "FIREWALL", v->firewall);
    put_variable(out, "AVAILABILITY", v->availability);
    buf_put_str(out, machine_text);
    buf_putf(out, "step_%s", step);
    script_put_labels(v->labels, out);
    buf_put_byte(out, '\n');
}

/* All login shells agree on single quotes. dd reads single bytes so that it takes none of the data. */
struct script_command script_command(size_t len)
{
    struct script_command c;

    (void)snprintf(c.text, sizeof(c.text),
                   "sh -c 'u=$(id -u); [ $u = 0 ] || set -- sudo -n; "
                   "exec \"$@\" sh -c \"$0\" sh $u $SSH_CONNECTION' "
                   "'eval \"$(dd bs=1 count=%zu 2>/dev/null)\"'",
                   len);
    return c;
}
