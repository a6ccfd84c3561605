/* node/daemon/api/system/log_level.c - Serves /log-level, which sets what this daemon logs, until it restarts. */
#include <string.h>

#include "base/log.h"
#include "base/slice.h"
#include "node/daemon/api/http/server.h"

void handle_log_level(struct request *r)
{
    enum log_level level = LOG_LEVEL_DEBUG;

    while (!log_is_enabled(level))
        level++;
    reply_json(r, MHD_HTTP_OK, json_pack("{s:s}", "Level", log_level_name(level)));
}

/* Not "off": that would stop the audit log. */
void handle_log_level_set(struct request *r)
{
    const char *name = request_query(r, "level");

    for (enum log_level level = LOG_LEVEL_DEBUG; name != NULL && level < LOG_LEVEL_OFF; level++)
        if (strcmp(name, log_level_name(level)) == 0) {
            log_set_level(level);
            events_daemon_reload(r->api, "log-level", name);
            handle_log_level(r);
            return;
        }
    reply_status(r, MHD_HTTP_BAD_REQUEST, "log level '%.64s': must be debug, info, warn or error",
                 str_or_empty(name));
}
