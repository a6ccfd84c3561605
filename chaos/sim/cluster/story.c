/* chaos/sim/cluster/story.c - Tells the story of `./dev demo` with simulated computers, for those who cannot
 * run real ones. Every figure that it prints is observed, and all rules of the simulator apply. */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/unconst.h"
#include "chaos/sim/cluster/mirrors.h"

#define PATIENCE_NS (120 * NS_PER_S)
#define REQUEST_NS  (100 * NS_PER_MS) /* between two requests to a host */
#define WEB         "web"
#define REPLICAS    3

void story_narrow(struct cluster_options *o)
{
    if (o->story != 0)
        *o = (struct cluster_options){ .seed = o->seed,
                                       .text = o->text,
                                       .story = 1,
                                       .computers = 3,
                                       .managers = 3,
                                       .delay_us = 300,
                                       .disk_us = 300,
                                       .key_period_s = 3600 };
}

static void tell(const struct world *w, const char *format, ...) PRINTF_LIKE(2, 3);
static void tell(const struct world *w, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    if (!w->result.failed)
        (void)vprintf(format, args);
    va_end(args);
}

static double seconds_since(const struct world *w, mono_ns then)
{
    return (double)(w->clock.now - then) / NS_PER_S;
}

/* --- The web service */

static int put_web(struct admit *a, const void *image)
{
    const struct object *live = store_find_name(a->store, OBJECT_SERVICE, WEB);
    struct port port = { .published_port = MIX_PORT, .target_port = 80 };
    struct network_target network = { .target = (char[]){ "net" } };
    const struct service_spec spec = {
        .name = (char[]){ WEB },
        .task = { .container = &(struct task_container){ .image = unconst(image) },
                  .networks = { &network, 1 } },
        .update = &(struct update_config){ .parallelism = 1,
                                           .monitor = &(int64_t){ NS_PER_S },
                                           .order = ORDER_START_FIRST },
        .endpoint = &(struct endpoint_spec){ .ports = { &port, 1 } },
        .mode.replicated = &(struct replicated){ &(uint64_t){ REPLICAS } }
    };
    struct id id;

    return live == NULL ? admit_service_create(a, &spec, &id)
                        : admit_service_update(a, &live->id, live->version.index, &spec);
}

static const struct service *web_of(struct world *w)
{
    const struct store *s = leading_store(w);

    return s == NULL ? NULL : object_service(store_find_name(s, OBJECT_SERVICE, WEB));
}

static const char *web_is_short(struct world *w)
{
    const struct service *web = web_of(w);
    unsigned running = 0;

    for (unsigned i = 0; web != NULL && i < w->computer_count; i++)
        LIST_EACH (link, &w->computers[i].containers) {
            const struct sim_container *k = CONTAINER_OF(link, struct sim_container, link);

            running += id_equal(&k->service, &web->id) && container_listens(&w->computers[i], k);
        }
    return running == REPLICAS ? NULL : "web lacks replicas";
}

static void update_under_load(struct world *w)
{
    const mono_ns began = w->clock.now;
    unsigned answered = 0, failed = 0;

    drill_request(w, put_web, "web:2");
    do {
        const struct service *web = web_of(w);

        for (unsigned i = 0; web != NULL && i < w->computer_count; i++)
            *(request_is_served(w, &w->computers[i], &web->id) ? &answered : &failed) += 1;
        drill_wait(w, REQUEST_NS);
    } while (check_unsettled(w) != NULL && !w->result.failed && w->clock.now < began + PATIENCE_NS);
    world_await(w, check_unsettled, 0, "after the update");
    if (failed > 0)
        world_fail(w, "%u requests have failed during the update", failed);
    tell(w, "   %u requests answered, %u failed during the update\n", answered, failed);
}

/* --- The database */

static const char *has_not_written_again(struct world *w)
{
    const struct sim_image *m = image_mounted_on(w->mirrors->mirror, MIRRORED_VOLUME);

    return m != NULL && mirrored_of(w, MIRRORED_VOLUME)->acknowledged_epoch == m->state.set.epoch
               ? NULL
               : "the database does not write";
}

static void pull_plug(struct world *w)
{
    const struct sim_mirrored *data = mirrored_of(w, MIRRORED_VOLUME);
    const uint64_t rows = w->result.tallies[TALLY_MIRRORED_WRITES], last = data->acknowledged;
    const mono_ns pulled = w->clock.now;

    drill_switch_off(w->mirrors->holder);
    world_await(w, has_not_written_again, PATIENCE_NS, "when the holder is lost");
    if (!lineage_includes(w, data->acknowledged, last))
        world_fail(w, "an acknowledged row is lost");
    tell(w,
         "   the database writes again after %.1f s, on %s; all %" PRIu64
         " acknowledged rows are there\n",
         seconds_since(w, pulled), w->mirrors->mirror->hostname, rows);
    world_await(w, web_is_short, PATIENCE_NS, "when a host is lost");
    tell(w, "   web has three replicas on the remaining hosts after %.1f s\n",
         seconds_since(w, pulled));
}

void story_run(struct world *w)
{
    mono_ns began = w->clock.now;
    const struct volume *v;

    if (w->result.failed)
        return;
    adversary_end(w); /* nothing fails by chance, and what is switched off comes back when it may */
    tell(w, "\n== Three hosts join a cluster\n   %s leads the three managers\n",
         leading_daemon(w)->computer->hostname);
    tell(w, "\n== A service on a network, published on port %d\n", MIX_PORT);
    drill_request(w, put_web, "web:1");
    world_await(w, web_is_short, PATIENCE_NS, "after web was created");
    tell(w, "   three replicas run after %.1f s\n", seconds_since(w, began));

    tell(w, "\n== A database on a mirrored volume\n");
    mirrors_create_database(w);
    drill_wait(w, 10 * NS_PER_S);
    if (w->result.failed)
        return;
    v = mirror_claim(w);
    w->mirrors->holder = computer_by_id(w, &v->node_id);
    w->mirrors->mirror = computer_by_id(w, &v->mirror->set.mirror.node_id);
    tell(w, "   it runs on %s, and each commit is also on the disk of %s\n",
         w->mirrors->holder->hostname, w->mirrors->mirror->hostname);

    tell(w, "\n== The plug of %s is pulled while a client writes\n", w->mirrors->holder->hostname);
    pull_plug(w);

    tell(w, "\n== %s comes back\n", w->mirrors->holder->hostname);
    began = w->clock.now;
    drill_heal(w);
    world_await(w, mirror_unprotected, PATIENCE_NS, "when the host is back");
    tell(w, "   the volume has two copies again after %.1f s\n", seconds_since(w, began));

    tell(w, "\n== A rolling update under load\n");
    update_under_load(w);
    tell(w, "\n");
}
