/* node/daemon/api/buildkit/calls.c - Serves POST /grpc: lists its calls, and answers those that describe the builder. */
#include "node/daemon/api/buildkit/calls.h"

#include <sys/utsname.h>

#include "base/err.h"
#include "base/version.h"
#include "node/daemon/api/buildkit/order.h"
#include "node/daemon/api/http/platform.h"
#include "node/worker/local/local_guest.h"

#define CONTROL "/moby.buildkit.v1.Control/"
#define BRIDGE  "/moby.buildkit.v1.frontend.LLBBridge/"

static Bk__Version our_version(void)
{
    Bk__Version version = BK__VERSION__INIT;

    version.program = unconst("shoal");
    version.version = unconst(shoal_version);
    return version;
}

static void serve_info(UNUSED struct api *api, struct grpc_call *call)
{
    Bk__Version version = our_version();
    Bk__Info info = BK__INFO__INIT;

    info.version = &version;
    grpc_answer(&call, &info);
}

/* buildx asks for an OCI archive only from a builder with a label for a snapshotter. It then also leaves
 * the push to the builder, and the refusal of several platforms and of cache exports. */
static void serve_workers(struct api *api, struct grpc_call *call)
{
    char gateway[LOCAL_GATEWAY_TEXT_MAX] = "";
    Bk__Pair label = message_pair("org.mobyproject.buildkit.worker.moby.host-gateway-ip", gateway);
    Bk__Pair store = message_pair("org.mobyproject.buildkit.worker.snapshotter", "overlayfs");
    Bk__Platform platform = BK__PLATFORM__INIT;
    Bk__Workers workers = BK__WORKERS__INIT;
    Bk__Worker worker = BK__WORKER__INIT;
    Bk__Version version = our_version();
    struct utsname host;

    (void)uname(&host); /* cannot fail */
    platform.os = unconst("linux");
    platform.architecture = unconst(platform_architecture(host.machine));
    worker.id = host.nodename;
    worker.labels = (Bk__Pair *[]){ &store, &label };
    worker.n_labels =
        api->cfg.local != NULL && local_guest_gateway(api->cfg.local, gateway) ? 2 : 1;
    worker.platform = &platform;
    worker.version = &version;
    workers.worker = &worker;
    grpc_answer(&call, &workers);
}

static void serve_ping(UNUSED struct api *api, struct grpc_call *call)
{
    static const char *const names[] = {
        "solve.base",
        "return",
        "proto.refarray",
        "reference.output",
        "frontend.inputs",
        "gateway.evaluate",
        "gc.freespacefilter",
        /* With these the client asks, and gets our refusal or warning. Without, it is silent or advises an upgrade. */
        "cache.gha",
        "cache.s3",
        "exporter.multiple",
        "source.git",
        "source.git.fullurl",
        "source.git.httpauth",
        "source.git.keepgitdir",
        "source.git.subdir",
        "source.git.knownsshhosts",
        "source.git.mountsshsock",
        "source.git.checksum",
        "source.git.skipsubmodules",
        "source.http",
        "file.base",
        "constraints",
        "platform",
        "meta.description",
    };
    Bk__Capability all[ARRAY_LEN(names)], *list[ARRAY_LEN(names)];
    Bk__Pong pong = BK__PONG__INIT;

    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        bk__capability__init(&all[i]);
        all[i].id = unconst(names[i]);
        all[i].is_enabled = true;
        list[i] = &all[i];
    }
    pong.of_bridge = pong.of_graphs = list; /* clients look each name up in its own list */
    pong.n_of_bridge = pong.n_of_graphs = ARRAY_LEN(names);
    grpc_answer(&call, &pong);
}

/* A result is built before the client gets it. */
static void serve_evaluate(UNUSED struct api *api, struct grpc_call *call)
{
    grpc_answer(&call, NULL);
}

/* A bake offers one more session for the directories that its targets share; their own have them too. */
static void serve_session(UNUSED struct api *api, struct grpc_call *call)
{
    grpc_finish(&call, 0, NULL);
}

static void serve(struct api *api, struct grpc_call *call)
{
    static const struct {
        const char *method;
        connection_serve serve;
    } calls[] = {
        { CONTROL "Info", serve_info },         { CONTROL "ListWorkers", serve_workers },
        { CONTROL "Solve", serve_solve },       { CONTROL "Status", serve_status },
        { CONTROL "Session", serve_session },   { CONTROL "DiskUsage", serve_usage },
        { CONTROL "Prune", serve_prune },       { BRIDGE "Ping", serve_ping },
        { BRIDGE "Solve", serve_bridge_solve }, { BRIDGE "Evaluate", serve_evaluate },
        { BRIDGE "Return", serve_return },
    };
    struct errmsg why;

    for (size_t i = 0; i < ARRAY_LEN(calls); i++)
        if (strcmp(call->method, calls[i].method) == 0) {
            calls[i].serve(api, call);
            return;
        }
    grpc_finish(&call, errmsg_set(&why, -ENOSYS, "call %s: " ORDER_WAY_OUT, call->method),
                why.text);
}

void handle_grpc(struct request *r)
{
    connection_open(r, "", serve);
}
