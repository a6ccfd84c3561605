/* chaos/sim/cluster/listeners.c - No other program listens on a simulated computer, and no user asks. */
#include "overlaynet/listeners.h"
#include "base/err.h"
#include "node/daemon/member/member_report.h"

int overlay_listeners_read(UNUSED const struct overlay *o,
                           UNUSED const struct overlay_port_set *ports,
                           UNUSED enum overlay_naming naming, UNUSED struct overlay_listeners *out)
{
    return 0;
}

int member_report_ports(UNUSED void *member, UNUSED const struct port_question *q,
                        UNUSED struct node_report *out)
{
    return ERR_UNSUPPORTED;
}
