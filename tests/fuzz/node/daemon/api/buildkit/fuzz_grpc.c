/* Any bytes from the peer, for a server and for a client. A call that is held ends with its connection. */
#include "base/check.h"
#include "node/daemon/api/buildkit/grpc.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static void wake(UNUSED void *ctx)
{
}

static bool drain(struct grpc *g)
{
    struct slice out;

    while (grpc_output(g, &out) == 0)
        if (out.len == 0)
            return true;
    return false;
}

static void run(bool is_server, const uint8_t *data, size_t len)
{
    struct grpc *g = grpc_open(is_server, wake, NULL);
    struct grpc_call *held = is_server ? NULL : grpc_start(g, "/a/b", NULL), *call;

    CHECK(!is_server || grpc_input(g, slice_of_str("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")) == 0);
    for (size_t at = 0; drain(g) && at < len; at += 16) {
        if (grpc_input(g, slice_of(data + at, MIN(len - at, 16u))) < 0)
            break;
        while ((call = grpc_accept(g)) != NULL) {
            grpc_finish(&held, -1, call->method);
            held = call;
        }
        if (held != NULL) {
            grpc_send_frames(held, grpc_frames(held));
            grpc_consume(held, grpc_frames(held).len);
        }
    }
    grpc_close(g);
    CHECK(held == NULL || held->is_over);
    grpc_drop(&held);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    run(/*is_server=*/true, data, len);
    run(/*is_server=*/false, data, len);
    return 0;
}
