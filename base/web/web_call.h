/* base/web/web_call.h - Sets up libcurl for one call, in the same way for the daemon, the client and the lab.
 *
 * Every call trusts this system's CAs, raises no signal, and speaks only the protocols that it names. */
#ifndef BASE_WEB_WEB_CALL_H
#define BASE_WEB_WEB_CALL_H

#include <curl/curl.h>

#include "base/outside.h"

enum web_protocols {
    WEB_NO_DOWNGRADE, /* HTTPS; also HTTP if the URL begins with it */
    WEB_HTTP_OR_HTTPS,
    WEB_MAIL,
};

struct web_call {
    const char *url;
    enum web_protocols protocols; /* also for redirects */
    long redirects;               /* how many are followed */
    bool avoids_proxy;            /* otherwise the environment decides: https_proxy, no_proxy */

    /* Limits; 0: none, or libcurl's five minutes for connecting. */
    mono_ns connect_ns, silence_ns, total_ns;

    curl_write_callback on_body;        /* may be NULL if the caller sets its own */
    curl_xferinfo_callback on_progress; /* may be NULL */
    void *ctx;                          /* of both */
};

/* Copies the URL. The caller may set further options afterwards. */
void web_call_set_up(CURL *curl, const struct web_call *call);

/* Sorts a call that has ended with `code`, and without a status from the other side. */
enum outside_silence web_call_silence(CURLcode code, bool has_sent_all);

#endif /* BASE_WEB_WEB_CALL_H */
