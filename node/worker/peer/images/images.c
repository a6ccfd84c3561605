/* node/worker/peer/images/images.c - Keeps what all fetches of images from other nodes and all lookups of their
 * names share: the list of peers and the timer. */
#include "node/worker/peer/images/images.h"

#include <errno.h>
#include <sodium.h>
#include <stdlib.h>

#include "base/collections/array.h"
#include "node/worker/peer/images/images_impl.h"

#define TICK_MS    200
#define RELAYED_NS (10 * NS_PER_S) /* farther than any direct link */
#define UNLINKED   (DISTANCE_UNKNOWN + 1)

static void on_tick(uv_timer_t *timer)
{
    images_fetch_tick(timer->data);
    images_resolve_tick(timer->data);
}

/* Neither call fails: the timer is initialised, not closing, and has a callback. */
void images_run_timer(struct images *im)
{
    if (im->fetch_count == 0 && list_is_empty(&im->resolutions))
        (void)uv_timer_stop(&im->timer);
    else if (!uv_is_active((const uv_handle_t *)&im->timer))
        (void)uv_timer_start(&im->timer, on_tick, TICK_MS, TICK_MS);
}

/* --- Candidates */

struct near_node {
    struct id id;
    mono_ns distance;
};

static int by_distance(const void *a, const void *b)
{
    const struct near_node *x = a, *y = b;

    return x->distance < y->distance ? -1 : x->distance > y->distance;
}

/* The round trip of a live link; nodes without one come last, because they may be down. Of these
 * the managers are first, where users load and build. The order of the others is random, so that the
 * nodes of a large cluster do not all ask the same ones. */
mono_ns images_distance(const struct images *im, const struct id *node)
{
    struct link_info info;

    if (link_get_info(im->cfg.links, node, &info) < 0)
        return UNLINKED + (im->cfg.is_manager(im->cfg.ctx, node) ? 0 : randombytes_random());
    return info.rtt == 0 ? DISTANCE_UNKNOWN : info.rtt + (info.is_relayed ? RELAYED_NS : 0);
}

int images_list_candidates(const struct images *im, struct image_search *out)
{
    struct near_node *near = calloc(im->peer_count + 1, sizeof(*near));
    struct id *ids = calloc(im->peer_count + 1, sizeof(*ids));
    size_t linked = 0;
    int rc = near == NULL || ids == NULL ? -ENOMEM : 0;

    if (rc == 0) {
        for (size_t i = 0; i < im->peer_count; i++)
            near[i] = (struct near_node){ im->peers[i], images_distance(im, &im->peers[i]) };
        qsort(near, im->peer_count, sizeof(*near), by_distance);
        for (size_t i = 0; i < im->peer_count; i++) {
            ids[i] = near[i].id;
            linked += near[i].distance < UNLINKED;
        }
        rc = image_search_init(out, ids, im->peer_count, linked);
    }
    free(near);
    free(ids);
    return rc;
}

/* --- Peers and life */

void images_peer(struct images *im, const struct id *node, bool gone)
{
    size_t i = 0;

    while (i < im->peer_count && !id_equal(&im->peers[i], node))
        i++;
    if (gone && i < im->peer_count)
        im->peers[i] = im->peers[--im->peer_count];
    else if (!gone && i == im->peer_count &&
             ARRAY_RESERVE(im->peers, im->peer_cap, i + 1) == 0) /* else it is not asked */
        im->peers[im->peer_count++] = *node;
}

int images_open(const struct images_config *cfg, struct images **out)
{
    struct images *im = calloc(1, sizeof(*im));

    if (im == NULL)
        return -ENOMEM;
    im->cfg = *cfg;
    list_init(&im->fetches);
    list_init(&im->flows);
    list_init(&im->resolutions);
    (void)uv_timer_init(cfg->loop, &im->timer); /* always 0 */
    im->timer.data = im;
    *out = im;
    return 0;
}

static void on_timer_closed(uv_handle_t *handle)
{
    struct images *im = handle->data;

    free(im->peers);
    free(im);
}

void images_close(struct images *im)
{
    if (im == NULL)
        return;
    images_fetch_close(im);
    images_resolve_close(im);
    blob_flows_close(im);
    fields_deinit(&service_images_type, &im->announced);
    uv_close((uv_handle_t *)&im->timer, on_timer_closed);
}
