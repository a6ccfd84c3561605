/* node/daemon/api/cluster/backups.c - Backups, their key, and restoring. Worker threads encode and decode. */
#include <sodium.h>

#include "base/check.h"
#include "base/err.h"
#include "node/daemon/api/http/server.h"
#include "node/shared/backup/backup.h"
#include "node/transport/link/probe.h"

/* --- GET /swarm/backup?stale= */

struct encoding {
    uv_work_t work;
    struct backup_draft draft;
    struct buf file;
    int err;
};

static void encode_on_worker(uv_work_t *work)
{
    struct encoding *e = CONTAINER_OF(work, struct encoding, work);

    buf_init(&e->file, BACKUP_LEN_MAX);
    e->err = backup_encode(&e->draft, &e->file);
    backup_draft_deinit(&e->draft);
}

static void on_encoded(uv_work_t *work, int status)
{
    struct request *r = work->data;
    struct encoding *e = r->state;

    (void)status; /* never cancelled */
    if (!request_is_over(r) && e->err < 0)
        reply_error(r, errmsg_system(&r->err, e->err, "cannot encode the backup"), r->err.text);
    else if (!request_is_over(r))
        reply_buffer(r, "application/octet-stream", &e->file);
    buf_deinit(&e->file);
    request_release(r);
}

/* False: answered. */
static bool has_store(struct request *r)
{
    if (request_store(r) == NULL)
        reply_error(r, ERR_UNAVAILABLE,
                    "This node is not an active manager. Run this command on a manager.");
    return request_store(r) != NULL;
}

void handle_swarm_backup(struct request *r)
{
    const struct api_backend *b = &r->api->cfg.backend;
    struct encoding *e;
    int rc;

    if (!has_store(r) || (!request_flag(r, "stale") && request_refresh(r)))
        return;
    e = request_state(r, sizeof(*e));
    if (e == NULL)
        return;
    rc = b->draft_backup(b->ctx, &e->draft, &r->err);
    if (rc < 0) {
        reply_error(r, rc, r->err.text);
        return;
    }
    request_hold(r);
    e->work.data = r;
    CHECK(uv_queue_work(r->api->cfg.loop, &e->work, encode_on_worker, on_encoded) == 0);
}

/* --- GET /swarm/backupkey?stale=, POST /swarm/backupkey */

/* Wipes `key`. */
static json_t *key_json(uint8_t key[BACKUP_KEY_LEN])
{
    char text[BACKUP_KEY_TEXT_LEN];
    json_t *json;

    backup_key_format(key, text);
    json = json_pack("{s:s}", "BackupKey", text);
    sodium_memzero(text, sizeof(text));
    sodium_memzero(key, BACKUP_KEY_LEN);
    return json;
}

void handle_swarm_backup_key(struct request *r)
{
    uint8_t key[BACKUP_KEY_LEN];

    if (!has_store(r) || (!request_flag(r, "stale") && request_refresh(r)))
        return;
    if (backup_key_of(store_the_cluster(request_store(r)), key) < 0)
        reply_error(r, ERR_UNAVAILABLE,
                    "this manager has not received the cluster's state yet; try again");
    else
        reply_json(r, MHD_HTTP_OK, key_json(key));
}

void handle_swarm_backup_key_rotate(struct request *r)
{
    uint8_t key[BACKUP_KEY_LEN];
    struct admit a = { 0 };
    int rc;

    randombytes_buf(key, sizeof(key));
    request_admit(r, &a);
    rc = admit_rotate(&a, ROTATE_BACKUP_KEY, slice_of(key, sizeof(key)));
    request_commit(r, rc, MHD_HTTP_OK, key_json(key));
}

/* --- POST /swarm/restore?advertiseAddr=&force= */

struct decoding {
    uv_work_t work;
    struct slice file; /* the request's body */
    uint8_t key[BACKUP_KEY_LEN];
    bool is_forced;
    struct backup backup;
    int err;
    struct errmsg why;
};

/* A restored manager takes the workers over. It must not take them from a cluster that still works. */
static int check_managers_are_gone(const struct store *s, struct errmsg *why)
{
    const char *addresses[LINK_PROBES_MAX] = { NULL };
    struct store_iter it;
    size_t count = 0;
    int alive;

    STORE_EACH (&it, s, OBJECT_NODE, struct node, n) {
        if (n->spec.role != ROLE_MANAGER || n->description.link_addrs.count == 0)
            continue;
        if (count == LINK_PROBES_MAX)
            return errmsg_set(why, ERR_CONFLICT,
                              "the backup has more than %d managers, too many to ask; make sure "
                              "that none is running, and use --force",
                              LINK_PROBES_MAX);
        addresses[count++] = n->description.link_addrs.items[0];
    }
    alive = link_probe(addresses, count);
    if (alive < 0)
        return 0;
    return errmsg_set(
        why, ERR_CONFLICT,
        "the manager at %s still accepts connections, and restoring would split the "
        "cluster. Run `shoal recover` there instead, or stop its daemon first. If that "
        "address no longer belongs to a manager of this cluster, use --force",
        addresses[alive]);
}

static void decode_on_worker(uv_work_t *work)
{
    struct decoding *d = CONTAINER_OF(work, struct decoding, work);

    d->err = backup_decode(d->file, d->key, &d->backup, &d->why);
    sodium_memzero(d->key, sizeof(d->key));
    if (d->err == 0 && !d->is_forced)
        d->err = check_managers_are_gone(d->backup.store, &d->why);
}

static void on_restored(void *owner, int err, const char *why)
{
    reply_result_empty(owner, err, why, MHD_HTTP_OK);
}

static void on_decoded(uv_work_t *work, int status)
{
    struct request *r = work->data;
    const struct api_backend *b = &r->api->cfg.backend;
    struct decoding *d = r->state;

    (void)status;    /* never cancelled */
    request_hold(r); /* for on_restored() */
    if (d->err < 0 || request_is_over(r))
        on_restored(r, d->err, d->why.text);
    else
        b->restore(b->ctx, &d->backup, request_query(r, "advertiseAddr"), on_restored, r);
    backup_deinit(&d->backup);
    request_release(r);
}

void handle_swarm_restore(struct request *r)
{
    const char *key = request_header(r, "X-Backup-Key");
    struct decoding *d = request_state(r, sizeof(*d));
    struct api_status st;

    if (d == NULL)
        return;
    request_status(r, &st);
    if (st.membership != API_INACTIVE) {
        reply_error(
            r, ERR_CONFLICT,
            "This node is already part of a cluster. Restore the backup on a node that is not.");
        return;
    }
    if (key == NULL || backup_key_parse(key, d->key) < 0) {
        reply_error(r, ERR_INVALID, "X-Backup-Key: must be the key that `shoal backup-key` prints");
        return;
    }
    d->file = buf_slice(&r->body);
    d->is_forced = request_flag(r, "force");
    d->work.data = r;
    request_hold(r);
    CHECK(uv_queue_work(r->api->cfg.loop, &d->work, decode_on_worker, on_decoded) == 0);
}
