/* node/shared/remote/api_headers.h - Names the HTTP headers that Shoal adds to Docker's API. */
#ifndef NODE_SHARED_REMOTE_API_HEADERS_H
#define NODE_SHARED_REMOTE_API_HEADERS_H

/* The value of the header Server in each answer of a daemon. */
#define API_SERVER_NAME "Shoal"

/* The sender's version, in each request of Shoal's client and in each answer of a daemon. */
#define API_HEADER_VERSION "Shoal-Version"

/* The code of an error that the HTTP status does not tell from others. */
#define API_HEADER_ERROR      "Shoal-Error"
#define API_ERROR_NOT_MANAGER "not_manager"
#define API_ERROR_LOCKED      "locked"

#endif /* NODE_SHARED_REMOTE_API_HEADERS_H */
