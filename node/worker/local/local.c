/* node/worker/local/local.c - Opens and closes the part of the daemon that serves standalone containers,
 * those that belong to no service, and keeps the table of them. */
#include <sodium.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/log.h"
#include "node/worker/local/local_impl.h"

struct id local_new_id(void)
{
    uint8_t random[ID_RANDOM_LEN];

    randombytes_buf(random, sizeof(random));
    return id_from_random(random);
}

/* --- Containers */

struct standalone *standalone_find(const struct local *l, const char *id)
{
    return l == NULL ? NULL : map_get(&l->containers, slice_of_str(id));
}

int standalone_add(struct local *l, struct local_record *record, struct standalone **out)
{
    struct standalone *c = malloc(sizeof(*c));
    int rc;

    if (c == NULL)
        return -ENOMEM;
    *c = (struct standalone){ .local = l, .record = *record, .restart_at = MONO_NEVER };
    list_init(&c->calls);
    rc = map_set(&l->containers, slice_of_str(record->id), c);
    if (rc < 0) {
        free(c);
        return rc;
    }
    *record = (struct local_record){ 0 };
    *out = c;
    return 0;
}

void standalone_free(struct standalone *c)
{
    (void)map_remove(&c->local->containers, slice_of_str(c->record.id)); /* `c` itself */
    fields_deinit(&local_record_type, &c->record);
    str_clear(&c->start_error);
    free(c);
}

const struct container_info *standalone_info(const struct standalone *c)
{
    return runtime_container_inspect(c->local->cfg.runtime, c->record.id);
}

bool standalone_is_running(const struct standalone *c)
{
    const struct container_info *info = standalone_info(c);

    return info != NULL && (info->state == CONTAINER_RUNNING || info->state == CONTAINER_PAUSED);
}

const struct local_record *local_record(const struct local *l, const char *id)
{
    const struct standalone *c = standalone_find(l, id);

    return c == NULL ? NULL : &c->record;
}

bool local_is_restarting(const struct local *l, const char *id)
{
    const struct standalone *c = standalone_find(l, id);

    return c != NULL && c->is_restarting;
}

const char *local_start_error(const struct local *l, const char *id)
{
    const struct standalone *c = standalone_find(l, id);

    return c == NULL ? NULL : str_or(c->start_error, NULL);
}

/* --- Opening */

static int load(struct local *l, struct errmsg *why)
{
    struct local_file file = { 0 };
    struct standalone *c;
    int rc = local_file_read(l, &file, why);

    l->networks = file.networks;
    file.networks = (struct network_list){ 0 };
    for (size_t i = 0; rc == 0 && i < l->networks.count; i++)
        rc = subnets_restore(l->ipam, &l->networks.items[i], why);
    for (size_t i = 0; rc == 0 && i < file.containers.count; i++)
        rc = standalone_add(l, &file.containers.items[i], &c);
    fields_deinit(&local_file_type, &file);
    return rc;
}

int local_open(const struct local_config *cfg, struct local **out, struct errmsg *why)
{
    struct local *l = calloc(1, sizeof(*l));
    struct hash_seed seed;
    uint8_t site[5];
    int rc;

    if (l == NULL)
        return -ENOMEM;
    randombytes_buf(&seed, sizeof(seed));
    randombytes_buf(site, sizeof(site));
    l->cfg = *cfg;
    map_init(&l->containers, &seed, LOCAL_CONTAINERS_MAX);
    list_init(&l->guests);
    list_init(&l->writer.current);
    list_init(&l->writer.next);
    rc = ipam_new(&(struct ipam_config){ .pool6 = ipam_ula(site) }, &l->ipam);
    if (rc == 0)
        rc = load(l, why);
    if (rc < 0) {
        local_free(l);
        return rc;
    }
    if (local_default_network(l, why) < 0)
        log_warn("local", "cannot create the network " LOCAL_DEFAULT_NETWORK ": %s", why->text);
    CHECK(uv_timer_init(cfg->loop, &l->timer) == 0); /* cannot fail */
    l->timer.data = l;
    l->pending = 1;
    *out = l;
    return 0;
}

/* --- Closing */

void local_release(struct local *l)
{
    if (--l->pending == 0)
        l->on_closed(l->closed_ctx);
}

static void on_timer_closed(uv_handle_t *timer)
{
    struct local *l = timer->data;
    struct map_iter it = { 0 };

    while (map_next(&l->containers, &it))
        (void)cluster_turn(it.value, 0); /* ends the wait */
    local_release(l);
}

void local_close(struct local *l, void (*on_closed)(void *ctx), void *ctx)
{
    l->phase = LOCAL_CLOSING;
    l->overlay = NULL;
    l->services = NULL;
    l->on_closed = on_closed;
    l->closed_ctx = ctx;
    uv_close((uv_handle_t *)&l->timer, on_timer_closed);
}

void local_free(struct local *l)
{
    struct map_iter it = { 0 };

    if (l == NULL)
        return;
    while (map_next(&l->containers, &it))
        standalone_free(it.value);
    map_deinit(&l->containers);
    fields_deinit(&local_file_type, &(struct local_file){ .networks = l->networks });
    fields_deinit(&node_report_type, &l->failures);
    ipam_free(l->ipam);
    free(l);
}
