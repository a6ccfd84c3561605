/* node/worker/https_watch/handshake.h - A handshake asks the HTTPS proxy for a name's certificate, as a client would.
 * It blocks. */
#ifndef NODE_WORKER_HTTPS_WATCH_HANDSHAKE_H
#define NODE_WORKER_HTTPS_WATCH_HANDSHAKE_H

#include <openssl/ssl.h>

#include "node/shared/https/served.h"

/* With 127.0.0.1:443 of the thread's network namespace, for at most 3 s. Completes *name, whose host is
 * set; it gets no end if the proxy refuses. An error: nothing is known. */
NODISCARD int https_handshake(SSL_CTX *tls, struct served_name *name);

#endif /* NODE_WORKER_HTTPS_WATCH_HANDSHAKE_H */
