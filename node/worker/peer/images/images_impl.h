/* node/worker/peer/images/images_impl.h - Declares the state of the exchange of images between nodes, and the
 * functions that images*.c share. Private to those files. */
#ifndef NODE_WORKER_PEER_IMAGES_IMAGES_IMPL_H
#define NODE_WORKER_PEER_IMAGES_IMAGES_IMPL_H

#include "base/collections/list.h"
#include "node/worker/peer/images/image_relay.h"
#include "node/worker/peer/images/image_search.h"
#include "node/worker/peer/images/images.h"
#include "node/worker/peer/images/registry_silence.h"
#include "node/worker/peer/service_images.h"
#include "runtime/arrival.h"

#define IMAGES_REFERENCE_MAX 4096
#define IMAGES_DIGEST_MAX    128

struct images {
    struct images_config cfg;
    struct id *peers;
    size_t peer_count, peer_cap;
    struct list fetches;
    size_t fetch_count;
    struct list flows; /* images_blob.c: blobs that are arriving */
    struct image_relay relay;
    uv_timer_t timer;        /* runs while there are fetches or resolutions */
    struct list resolutions; /* images_resolve.c */
    struct registry_silence silence;
    struct service_images announced; /* images_keep.c */
};

/* images.c */
#define DISTANCE_UNKNOWN (MONO_NEVER - UINT32_MAX - 1) /* or more */
mono_ns images_distance(const struct images *im, const struct id *node);
int images_list_candidates(const struct images *im, struct image_search *out);
void images_run_timer(
    struct images *im); /* call when fetches or resolutions were added or removed */

/* images_fetch.c */
void images_fetch_tick(struct images *im);
void images_fetch_close(struct images *im); /* each ends with ERR_CLOSED */

/* images_resolve.c */
void images_resolve_tick(struct images *im);
void images_resolve_close(struct images *im); /* each ends with ERR_CLOSED */

/* images_blob.c: one blob of a peer into the content store. `done` exactly once, later.
 * Borrows `arrival`, which may be NULL, until then or until blob_flows_close(). */
struct blob_flow;
typedef void (*blob_done)(void *owner, int err);
NODISCARD int blob_fetch(struct images *im, const struct id *peer, const char *digest,
                         uint64_t size, struct image_arrival *arrival, blob_done done, void *owner,
                         struct blob_flow **out);
mono_ns blob_last_progress(const struct blob_flow *f); /* on uv_hrtime()'s clock */
uint64_t blob_received(const struct blob_flow *f);     /* bytes */
void blob_cancel(struct blob_flow *f, int err);        /* `done` comes with it, perhaps at once */
void blob_flows_close(struct images *im); /* they end by themselves, without using `im` */

/* Reads a blob while it arrives. */
struct blob_follower {
    struct list link;   /* linked while more may arrive; list_remove() it to stop following */
    int fd;             /* the follower's to close; -1 until there are bytes */
    uint64_t available; /* bytes in the file */
    int err;            /* the rest will not arrive */
    void (*on_change)(struct blob_follower *follower); /* may free it */
};
/* False: that blob is not arriving. Otherwise on_change is called, the first time before it returns. */
bool blob_follow(struct images *im, const char *digest, const struct id *reader,
                 struct blob_follower *follower);

#endif /* NODE_WORKER_PEER_IMAGES_IMAGES_IMPL_H */
