/* Who was refused. The kernel counts it in each sandbox; while one has rules, the worker reads those
 * counters every READ_MS, so that a report need not wait. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/collections/array.h"
#include "overlaynet/kernel/netns.h"
#include "overlaynet/kernel/nft_list.h"
#include "overlaynet/services/services_impl.h"

#define READ_MS  3000
#define HITS_MAX 4096 /* of all sandboxes */

struct hit {
    struct id sandbox;
    struct allow_element from;
    bool is_audit;
    uint64_t count;
};

struct reading {
    struct work work;
    struct overlay_services *services;
    struct hit *hits;
    size_t hit_count, hit_cap;
    const struct id *present;          /* the sandbox that is being read, ... */
    const struct allow_record *record; /* ... and its set */
    size_t sandbox_count;
    struct reading_sandbox {
        struct id id;
        char path[OVERLAY_PATH_MAX];
        bool is_audit;
    } sandboxes[];
};

/* --- On the worker */

static int on_element(void *ctx, struct slice key, uint64_t packets)
{
    struct reading *r = ctx;
    struct hit hit = { .sandbox = *r->present, .is_audit = r->record->is_audit, .count = packets };

    if (r->hit_count == HITS_MAX || !allow_read_key(r->record, key, &hit.from))
        return 0;
    if (ARRAY_RESERVE(r->hits, r->hit_cap, r->hit_count + 1) < 0)
        return -ENOMEM;
    r->hits[r->hit_count++] = hit;
    return 0;
}

/* Errors are ignored: the sandbox or its table may be on the way in or out. */
static void read_sandbox(struct reading *r, const struct reading_sandbox *sandbox)
{
    int netns = netns_open_existing(sandbox->path), home;

    if (netns < 0)
        return;
    if (netns_enter(netns, &home) == 0) {
        r->present = &sandbox->id;
        for (size_t i = 0; i < ARRAY_LEN(allow_records); i++) {
            r->record = &allow_records[i];
            if (sandbox->is_audit || !r->record->is_audit)
                IGNORE(nft_list_counted(ALLOW_TABLE, r->record->set, on_element, r));
        }
        netns_leave(home);
    }
    (void)close(netns); /* read only */
}

static void run_reading(struct work *work)
{
    struct reading *r = CONTAINER_OF(work, struct reading, work);

    for (size_t i = 0; i < r->sandbox_count; i++)
        read_sandbox(r, &r->sandboxes[i]);
}

/* --- From addresses to services */

void services_note_departure(struct overlay_services *s, const struct id *network_id,
                             const struct id *endpoint_id)
{
    const struct service_net *net = services_table_net(&s->table, network_id);
    const struct backend *b = net == NULL ? NULL : map_get(&net->backends, id_slice(endpoint_id));
    struct departed_task *d = &s->departed[s->departures % ARRAY_LEN(s->departed)];

    if (b == NULL || b->group->service_name[0] == '\0')
        return;
    memcpy(d->mac, b->mac, sizeof(d->mac));
    memcpy(d->service_name, b->group->service_name, sizeof(d->service_name));
    s->departures++;
}

/* "": it is no task, or none that is remembered. */
static const char *service_of(const struct rule_target *target, const uint8_t *mac)
{
    const struct overlay_services *s = target->services;

    for (size_t i = 0; i < target->network_count; i++) {
        const struct service_net *net = services_table_net(&s->table, &target->networks[i]);
        struct map_iter it = { 0 };

        while (net != NULL && map_next(&net->backends, &it)) {
            const struct backend *b = it.value;

            if (memcmp(b->mac, mac, OVERLAY_MAC_LEN) == 0)
                return b->group->service_name;
        }
    }
    for (size_t i = 0; i < ARRAY_LEN(s->departed); i++)
        if (memcmp(s->departed[i].mac, mac, OVERLAY_MAC_LEN) == 0)
            return s->departed[i].service_name;
    return "";
}

static bool is_same(const struct overlay_refusal *a, const struct overlay_refusal *b)
{
    return a->protocol == b->protocol && a->port == b->port && a->is_audit == b->is_audit &&
           strcmp(a->source, b->source) == 0 && strcmp(a->service, b->service) == 0;
}

/* When the list is full, the most frequent ones stay. */
static void add_refusal(struct overlay_services *s, const struct overlay_refusal *r)
{
    struct overlay_refusal *rarest = s->refusals;

    for (size_t i = 0; i < s->refusal_count; i++) {
        if (is_same(&s->refusals[i], r)) {
            s->refusals[i].count += r->count;
            return;
        }
        if (s->refusals[i].count < rarest->count)
            rarest = &s->refusals[i];
    }
    if (s->refusal_count < ARRAY_LEN(s->refusals))
        s->refusals[s->refusal_count++] = *r;
    else if (r->count > rarest->count)
        *rarest = *r;
}

static void add_hit(struct overlay_services *s, const struct hit *hit)
{
    const struct rule_target *target = map_get(&s->targets, id_slice(&hit->sandbox));
    struct overlay_refusal r = { .protocol = hit->from.protocol,
                                 .port = (uint16_t)(hit->from.port[0] << 8 | hit->from.port[1]),
                                 .is_audit = hit->is_audit,
                                 .count = hit->count };
    char addr[IP_TEXT_MAX];

    if (target == NULL || target->allow == NULL)
        return;
    memcpy(r.service, target->allow->service, sizeof(r.service));
    (void)snprintf(r.source, sizeof(r.source), "%s",
                   str_or(service_of(target, hit->from.mac), ip_format(&hit->from.addr, addr)));
    add_refusal(s, &r);
}

static void on_read(struct work *work)
{
    struct reading *r = CONTAINER_OF(work, struct reading, work);
    struct overlay_services *s = r->services;

    s->is_reading = false;
    s->refusal_count = 0;
    for (size_t i = 0; i < r->hit_count && !work->is_cancelled; i++)
        add_hit(s, &r->hits[i]);
    free(r->hits);
    free(r);
}

/* --- The timer */

static void on_due(uv_timer_t *timer)
{
    struct overlay_services *s = CONTAINER_OF(timer, struct overlay_services, read);
    struct map_iter it = { 0 };
    struct reading *r;

    if (s->is_reading)
        return;
    r = calloc(1, sizeof(*r) + s->targets.count * sizeof(r->sandboxes[0]));
    if (r == NULL)
        return; /* next time */
    while (map_next(&s->targets, &it)) {
        const struct rule_target *target = it.value;
        struct reading_sandbox *sandbox = &r->sandboxes[r->sandbox_count];

        if (target->allow == NULL)
            continue;
        sandbox->id = target->id;
        sandbox->is_audit = target->allow->mode == OVERLAY_AUDIT;
        overlay_sandbox_netns(s->cfg.overlay, &target->id, sandbox->path);
        r->sandbox_count++;
    }
    if (r->sandbox_count == 0)
        (void)uv_timer_stop(timer); /* cannot fail */
    r->services = s;
    r->work.run = run_reading;
    r->work.done = on_read;
    s->is_reading = true;
    work_submit(s->worker, POOL_QUICK, &r->work);
}

void services_watch_refusals(struct overlay_services *s)
{
    if (!s->is_closing && uv_is_active((const uv_handle_t *)&s->read) == 0)
        (void)uv_timer_start(&s->read, on_due, READ_MS, READ_MS); /* cannot fail */
}

const struct overlay_refusal *overlay_services_refusals(const struct overlay_services *s,
                                                        size_t *out_count)
{
    *out_count = s->refusal_count;
    return s->refusals;
}
