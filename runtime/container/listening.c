/* Which ports programs listen on, as the kernel lists them for the container's network namespace. */
#include "base/err.h"
#include "base/log.h"
#include "runtime/host/tcp_sockets.h"
#include "runtime/runtime.h"

static bool read_sockets(struct runtime *rt, const char *id, enum tcp_sockets_scope scope,
                         struct tcp_sockets *out)
{
    const struct container_info *info = runtime_container_inspect(rt, id);
    int rc;

    if (info == NULL || info->pid <= 0)
        return false;
    rc = tcp_sockets_read(info->pid, scope, out);
    if (rc == ERR_UNSUPPORTED)
        log_warn_limited("tcp_diag", "runtime",
                         "the kernel cannot list sockets, so tasks with ports take longer to count "
                         "as running; install its module tcp_diag");
    return rc == 0;
}

bool runtime_container_listens(struct runtime *rt, const char *id, struct u64_list *ports)
{
    struct tcp_sockets s;
    size_t kept = 0;

    if (!read_sockets(rt, id, TCP_SOCKETS_LISTENERS, &s))
        return false;
    for (size_t i = 0; i < ports->count; i++)
        if (tcp_sockets_has_port(&s, (uint16_t)ports->items[i]))
            ports->items[kept++] = ports->items[i];
    ports->count = kept;
    return true;
}

bool runtime_container_has_backlog(struct runtime *rt, const char *id)
{
    struct tcp_sockets s;

    if (!read_sockets(rt, id, TCP_SOCKETS_LISTENERS, &s) || s.listener_count <= 1)
        return false; /* one is the resolver's */
    return s.has_backlog || (read_sockets(rt, id, TCP_SOCKETS_HANDSHAKES, &s) && s.has_backlog);
}
