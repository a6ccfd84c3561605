/* An option fails only if memory runs out, and then the transfer fails. */
#include "base/web/web_call.h"

#include <strings.h>

#include "base/sys/roots.h"

static void set_protocols(CURL *curl, const struct web_call *call)
{
    bool is_mail = call->protocols == WEB_MAIL;
    bool has_http = call->protocols == WEB_HTTP_OR_HTTPS || strncasecmp(call->url, "http:", 5) == 0;

#if CURL_AT_LEAST_VERSION(7, 85, 0)
    const char *protocols = is_mail ? "smtp,smtps" : has_http ? "http,https" : "https";

    (void)curl_easy_setopt(curl, CURLOPT_PROTOCOLS_STR, protocols);
    (void)curl_easy_setopt(curl, CURLOPT_REDIR_PROTOCOLS_STR, protocols);
#else
    long protocols = is_mail ? CURLPROTO_SMTP | CURLPROTO_SMTPS
                             : CURLPROTO_HTTPS | (has_http ? CURLPROTO_HTTP : 0);

    (void)curl_easy_setopt(curl, CURLOPT_PROTOCOLS, protocols);
    (void)curl_easy_setopt(curl, CURLOPT_REDIR_PROTOCOLS, protocols);
#endif
}

void web_call_set_up(CURL *curl, const struct web_call *call)
{
    /* libcurl knows only where the system that built it keeps them. */
    const char *roots = system_roots_file();

    (void)curl_easy_setopt(curl, CURLOPT_URL, call->url);
    (void)curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
    (void)curl_easy_setopt(curl, CURLOPT_USERAGENT, "shoal");
    (void)curl_easy_setopt(curl, CURLOPT_FOLLOWLOCATION, (long)(call->redirects > 0));
    (void)curl_easy_setopt(curl, CURLOPT_MAXREDIRS, call->redirects);
    set_protocols(curl, call);
    if (roots != NULL)
        (void)curl_easy_setopt(curl, CURLOPT_CAINFO, roots);
    if (call->avoids_proxy)
        (void)curl_easy_setopt(curl, CURLOPT_PROXY, "");

    (void)curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT_MS, (long)(call->connect_ns / NS_PER_MS));
    (void)curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, (long)(call->total_ns / NS_PER_MS));
    (void)curl_easy_setopt(curl, CURLOPT_LOW_SPEED_LIMIT, (long)(call->silence_ns > 0));
    (void)curl_easy_setopt(curl, CURLOPT_LOW_SPEED_TIME, (long)(call->silence_ns / NS_PER_S));

    if (call->on_body != NULL) {
        (void)curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, call->on_body);
        (void)curl_easy_setopt(curl, CURLOPT_WRITEDATA, call->ctx);
    }
    if (call->on_progress != NULL) {
        (void)curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, call->on_progress);
        (void)curl_easy_setopt(curl, CURLOPT_XFERINFODATA, call->ctx);
        (void)curl_easy_setopt(curl, CURLOPT_NOPROGRESS, 0L);
    }
}

enum outside_silence web_call_silence(CURLcode code, bool has_sent_all)
{
    if (code == CURLE_URL_MALFORMAT || code == CURLE_UNSUPPORTED_PROTOCOL ||
        code == CURLE_TOO_MANY_REDIRECTS || code == CURLE_PEER_FAILED_VERIFICATION ||
        code == CURLE_SSL_CACERT_BADFILE || code == CURLE_USE_SSL_FAILED)
        return OUTSIDE_UNUSABLE;
    return code == CURLE_OPERATION_TIMEDOUT && has_sent_all ? OUTSIDE_UNANSWERED
                                                            : OUTSIDE_UNREACHED;
}
