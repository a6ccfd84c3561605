/* node/daemon/api/buildkit/actor.c - Keeps the actors, and gives them their turns. */
#include "node/daemon/api/buildkit/actor.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/err.h"

#define TICK_MS 1000

static void on_closed(uv_handle_t *timer)
{
    struct api *api = timer->data;

    free(CONTAINER_OF((uv_timer_t *)timer, struct actors, timer));
    api_forget(api);
}

static void on_timer(uv_timer_t *timer)
{
    struct api *api = timer->data;

    LIST_EACH_SAFE (it, &api->actors->all) {
        struct actor *a = CONTAINER_OF(it, struct actor, link);

        a->turn(a);
    }
    if (api->actors->count > 0)
        return;
    api->actors = NULL;
    uv_close((uv_handle_t *)timer, on_closed);
}

void actors_wake(struct api *api)
{
    (void)uv_timer_start(&api->actors->timer, on_timer, 0, TICK_MS); /* not closing */
}

static bool open_actors(struct api *api)
{
    api->actors = calloc(1, sizeof(*api->actors));
    if (api->actors == NULL)
        return false;
    list_init(&api->actors->all);
    (void)uv_timer_init(api->cfg.loop, &api->actors->timer); /* cannot fail */
    api->actors->timer.data = api;
    api->pending++;
    return true;
}

void *actor_new(struct api *api, size_t size, actor_turn turn, const char *name, struct errmsg *why)
{
    struct actor *a;

    if (strlen(name) >= ACTOR_NAME_MAX) {
        errmsg_set(why, ERR_TOO_LARGE, "ID %.20s..: must be shorter than %d bytes", name,
                   ACTOR_NAME_MAX);
        return NULL;
    }
    if (api->actors != NULL && api->actors->count == ACTORS_MAX) {
        errmsg_set(why, ERR_FULL,
                   "this node is at its limit of %d builds and build connections; try again when a "
                   "build has finished",
                   ACTORS_MAX);
        return NULL;
    }
    a = calloc(1, size);
    if (a == NULL || (api->actors == NULL && !open_actors(api))) {
        free(a);
        errmsg_system(why, -ENOMEM, "build");
        return NULL;
    }
    *a = (struct actor){ .api = api, .turn = turn, .began_ms = uv_now(api->cfg.loop) };
    (void)snprintf(a->name, sizeof(a->name), "%s", name);
    list_push_back(&api->actors->all, &a->link);
    api->actors->count++;
    actors_wake(api);
    return a;
}

void actor_free(struct actor *a)
{
    a->api->actors->count--;
    actors_wake(a->api);
    list_remove(&a->link);
    free(a);
}

void *actor_find(const struct api *api, actor_turn turn, const char *name)
{
    if (api->actors == NULL || str_is_empty(name))
        return NULL;
    LIST_EACH (it, &api->actors->all) {
        struct actor *a = CONTAINER_OF(it, struct actor, link);

        if (a->turn == turn && strcmp(a->name, name) == 0)
            return a;
    }
    return NULL;
}

bool actor_is_late(const struct actor *a)
{
    return a->api->closing || uv_now(a->api->cfg.loop) - a->began_ms > ACTOR_WAIT_MS;
}
