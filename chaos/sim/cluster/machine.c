/* chaos/sim/cluster/machine.c - Answers from a computer's `struct sim_machine` whom it can dial, which paths, devices
 * and shares it has, and from where it can get an image. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "chaos/sim/cluster/sim.h"
#include "node/worker/host/source_check.h"

bool computer_may_dial(const struct computer *from, const struct computer *to)
{
    return from == to || (!passes_gateway(to, from) && !to->machine.is_closed);
}

/* --- Sources */

static bool has_address(const struct computer *c, const char *address)
{
    return strncmp(c->address, address, strlen(address)) == 0 && c->address[strlen(address)] == ':';
}

static bool reaches_server(const struct computer *c, const char *address)
{
    for (unsigned i = 0; i < c->world->computer_count; i++)
        if (has_address(&c->world->computers[i], address))
            return c->world->computers[i].powered;
    return strcmp(address, SIM_SERVER) == 0 && !c->machine.is_far_from_server;
}

/* NULL: the mount is no share. */
static const char *server_of(const struct container_mount *m)
{
    const char *options = str_map_get(&m->driver_options, "o");

    return options == NULL ? NULL : options + strlen("addr=");
}

static enum source_state state_of(const struct computer *c, const char *path)
{
    if (strcmp(path, SIM_DEVICE) == 0)
        return c->machine.has_device ? SOURCE_FILE : SOURCE_MISSING;
    if (strcmp(path, SIM_DATA_FOLDER) == 0)
        return c->volumes[0].content != 0 ? SOURCE_FOLDER : SOURCE_EMPTY;
    if (strncmp(path, SIM_SHARE, strlen(SIM_SHARE)) == 0)
        return SOURCE_FOLDER;
    if (!c->machine.has_files)
        return SOURCE_MISSING;
    return strcmp(path, SIM_FILE) == 0 ? SOURCE_FILE : SOURCE_FOLDER;
}

const char *machine_obstacle(const struct computer *c, const struct container_spec *spec,
                             struct start_fault *out)
{
    *out = (struct start_fault){ 0 };
    for (size_t i = 0; i < spec->mounts.count; i++) {
        const struct container_mount *m = &spec->mounts.items[i];

        if (m->kind == CONTAINER_MOUNT_BIND && !m->create_mountpoint &&
            state_of(c, m->source) == SOURCE_MISSING) {
            *out = (struct start_fault){ START_FAULT_BIND_SOURCE, i };
            return "the source of a bind mount is missing";
        }
        if (server_of(m) != NULL && !reaches_server(c, server_of(m)))
            return "cannot mount a share";
    }
    return spec->access.devices.count > 0 && !c->machine.has_device ? "no such device" : NULL;
}

struct source_check {
    struct source_report report;
};

struct source_check *source_check_begin(const char *name)
{
    const struct computer *c = running_daemon()->computer;
    const char *host = strchr(name, ' ');
    struct source_check *check = calloc(1, sizeof(*check));

    CHECK(check != NULL && str_set(&check->report.name, name) == 0);
    if (host == NULL) {
        check->report.state = state_of(c, name);
        check->report.is_shared = strcmp(name, SIM_SHARE) == 0;
        return check;
    }
    check->report.state = reaches_server(c, host + 1) ? SOURCE_SERVER : SOURCE_MISSING;
    CHECK(str_set(&check->report.server, host + 1) == 0);
    return check;
}

const struct source_report *source_check_result(const struct source_check *c)
{
    return &c->report;
}

void source_check_free(struct source_check *c)
{
    if (c != NULL)
        fields_deinit(&source_report_type, &c->report);
    free(c);
}

/* --- Images */

static bool is_served(const struct computer *c)
{
    return c->daemon != NULL && c->daemon->member != NULL &&
           c->daemon->member->finder.state == FINDER_SERVED;
}

/* The leader relays between nodes that cannot dial each other. */
bool image_can_be_fetched(const struct computer *c, const char *image)
{
    for (unsigned i = 0; i < c->world->computer_count; i++) {
        const struct computer *other = &c->world->computers[i];

        if (omap_get(&other->images, slice_of_str(image)) != NULL && other->daemon != NULL &&
            !other->is_outside &&
            (computer_may_dial(c, other) || (is_served(c) && is_served(other))))
            return true;
    }
    return strstr(image, IMAGE_WITHOUT_REGISTRY) == NULL;
}
