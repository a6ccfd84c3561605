/* Refuses Shoal's clients of a release before the last one. */
#include "node/daemon/api/http/old_client.h"

#include "base/err.h"
#include "base/previous/previous.h"
#include "base/version.h"
#include "node/daemon/api/http/server.h"
#include "node/shared/remote/api_headers.h"

bool old_client_is_named(const struct request *r)
{
    return release_or_previous(release_of(request_header(r, API_HEADER_VERSION))) <
           RELEASE_PREVIOUS;
}

int old_client_refuse(struct errmsg *why)
{
    return errmsg_set(
        why, ERR_INVALID,
        "this client is too old: the daemon runs Shoal %s, and needs a client of %s or later. "
        "Install Shoal %s on the computer where you run `shoal`",
        shoal_version, release_name(RELEASE_PREVIOUS).text, shoal_version);
}
