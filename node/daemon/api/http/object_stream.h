/* node/daemon/api/http/object_stream.h - Answers a request with a JSON array of large objects of the
 * store, without building the whole array in memory.
 *
 * Objects are encoded as the client reads, a few in each turn of the loop. So the manager keeps working, and
 * needs memory for one of them. Each is sent as it is at its turn; removed ones are left out. */
#ifndef NODE_DAEMON_API_HTTP_OBJECT_STREAM_H
#define NODE_DAEMON_API_HTTP_OBJECT_STREAM_H

#include "node/daemon/api/http/server.h"

/* Takes `ids`, an array of strings; NULL: no memory. Uses the request's state. */
void object_stream_reply(struct request *r, unsigned kind, json_t *ids);

#endif /* NODE_DAEMON_API_HTTP_OBJECT_STREAM_H */
