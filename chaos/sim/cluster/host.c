/* chaos/sim/cluster/host.c - What a member would learn from the simulator's own machine or do to it,
 * and the services of node/worker/peer, which need a real runtime. */
#include <stdlib.h>
#include <string.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "base/check.h"
#include "base/err.h"
#include "chaos/sim/cluster/sim.h"
#include "node/daemon/member/member_report.h"
#include "node/worker/host/host_networks.h"
#include "node/worker/host/memory.h"
#include "node/worker/host/missing_programs.h"
#include "node/worker/host/priority.h"
#include "node/worker/peer/grants.h"
#include "node/worker/peer/one_off_process.h"
#include "node/worker/peer/requests.h"

enum { PROCESSORS = 4 };

void priority_raise(void)
{
    running_daemon()->loop.has_priority = true;
}

void priority_restore(void)
{
    running_daemon()->loop.has_priority = false;
}

void memory_drop_start_pages(void)
{
}

#if UV_VERSION_HEX >= 0x012c00 /* 1.44 */
unsigned uv_available_parallelism(void)
{
    return PROCESSORS;
}
#endif

typeof(sysconf) __real_sysconf, __wrap_sysconf;

/* With an older libuv, processors are counted this way. */
long __wrap_sysconf(int name)
{
    return name == _SC_NPROCESSORS_ONLN ? PROCESSORS : __real_sysconf(name);
}

typeof(uname) __wrap_uname;

int __wrap_uname(struct utsname *out)
{
    *out = (struct utsname){ .sysname = "Linux", .nodename = "simulated", .machine = "x86_64" };
    return 0;
}

uint64_t uv_get_total_memory(void)
{
    const uint64_t memory = running_daemon()->computer->machine.memory;

    return memory != 0 ? memory : UINT64_C(8) << 30;
}

typeof(host_address_broadcast) __wrap_host_address_broadcast;

int __wrap_host_address_broadcast(UNUSED const char *address, UNUSED char out[HOST_ADDRESS_LEN])
{
    return ERR_NOT_FOUND; /* computers do not move */
}

typeof(host_networks_read) __wrap_host_networks_read;

int __wrap_host_networks_read(UNUSED struct str_list *out)
{
    return 0; /* those of the real machine would change the run */
}

typeof(host_address_has_ip6) __wrap_host_address_has_ip6;

bool __wrap_host_address_has_ip6(void)
{
    return false;
}

/* --- No user asks for logs, commands, health reports, grants, or the origin or copies of an image */

void peer_serve(UNUSED struct peer_server *server, UNUSED struct links *links)
{
}

void one_off_processes_on_container(UNUSED const struct peer_server *server,
                                    UNUSED enum container_event_kind kind,
                                    UNUSED const struct container_info *info)
{
}

void peer_reply(UNUSED struct peer_reply *reply, UNUSED int err, UNUSED const void *answer)
{
}

int member_report(UNUSED void *member, UNUSED struct node_report *out)
{
    return ERR_UNSUPPORTED;
}

int member_survey(UNUSED void *member, UNUSED struct survey *survey,
                  UNUSED void (*done)(void *owner), UNUSED void *owner)
{
    return ERR_UNSUPPORTED;
}

const struct node_usage *member_usage(UNUSED void *member)
{
    return NULL;
}

int member_list_volume_needs(UNUSED void *member, UNUSED const struct id *node,
                             UNUSED const char *name, UNUSED struct volume_needs *out)
{
    return ERR_UNSUPPORTED;
}

void member_find_volume_needs(UNUSED void *member, UNUSED const char *name,
                              void (*done)(void *owner, const struct volume_needs *needs),
                              void *owner)
{
    done(owner, NULL);
}

int member_list_service_images(UNUSED void *member, UNUSED struct service_images *out)
{
    return ERR_UNSUPPORTED;
}

void images_resolve(UNUSED struct images *im, UNUSED const char *reference,
                    UNUSED const char *present, UNUSED const struct registry_auth *auth,
                    images_resolved done, void *owner)
{
    done(owner, ERR_UNSUPPORTED, "no registry", NULL);
}

void images_find_keeper(UNUSED struct images *im, UNUSED const char *reference,
                        UNUSED bool wants_source, images_keeper_found done, void *owner)
{
    done(owner, ERR_UNSUPPORTED, IMAGE_LOCAL);
}

void grants_ask(UNUSED struct uv_loop_s *loop, UNUSED struct links *links,
                UNUSED const struct id *manager, UNUSED const struct credential *credential,
                grant_found done, void *owner)
{
    done(owner, ERR_UNSUPPORTED, NULL);
}

/* --- Images from peers: they take a while, and some fail */

int images_open(UNUSED const struct images_config *cfg, struct images **out)
{
    *out = NULL;
    return 0;
}

void images_close(UNUSED struct images *im)
{
}

void images_peer(UNUSED struct images *im, UNUSED const struct id *node, UNUSED bool gone)
{
}

struct fetch {
    uv_work_t req;
    struct daemon *daemon;
    char *reference;
    agent_image_done done;
    void *owner;
    bool fails;
};

static void fetch_work(uv_work_t *req)
{
    struct fetch *f = CONTAINER_OF(req, struct fetch, req);
    struct daemon *d = f->daemon;

    if (!f->fails && !d->loop.dead)
        CHECK(omap_set(&d->computer->images, slice_of_str(f->reference), d) == 0);
}

static void fetch_done(uv_work_t *req, UNUSED int status)
{
    struct fetch *f = CONTAINER_OF(req, struct fetch, req);

    f->done(f->owner, f->fails ? ERR_UNAVAILABLE : 0, f->fails ? "no peer has it" : "");
    free(f->reference);
    free(f);
}

void images_fetch(UNUSED struct images *im, const char *reference,
                  UNUSED const struct registry_auth *auth, UNUSED runtime_progress on_progress,
                  agent_image_done done, void *owner)
{
    struct daemon *d = running_daemon();
    struct fetch *f = calloc(1, sizeof(*f));

    CHECK(f != NULL);
    *f = (struct fetch){ .daemon = d, .done = done, .owner = owner };
    f->reference = strdup(reference);
    CHECK(f->reference != NULL);
    f->fails = (!d->world->healing && prng_chance(&d->prng, 0.1)) ||
               !image_can_be_fetched(d->computer, reference);
    loop_work(&d->loop, prng_range(&d->prng, 1, 300) * NS_PER_MS, &f->req, fetch_work, fetch_done);
}

/* A simulated machine has every program, whatever this one has. */
int missing_programs_find(UNUSED struct str_list *out)
{
    return 0;
}
