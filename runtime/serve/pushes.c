#include "runtime/serve/pushes.h"

#include "base/check.h"
#include "base/err.h"

/* --- Uploads */

static struct blob_upload *find_upload(struct pushes *p, const char *id)
{
    for (size_t i = 0; i < PUSH_UPLOADS_MAX; i++)
        if (strcmp(p->uploads[i].id.text, id) == 0)
            return &p->uploads[i];
    return NULL;
}

int pushes_begin(struct pushes *p, struct blob_upload **out)
{
    uint8_t bits[ID_RANDOM_LEN];
    struct blob_upload *u;
    int rc;

    randombytes_buf(bits, sizeof(bits));
    uv_mutex_lock(&p->mutex);
    u = find_upload(p, "");
    rc = u == NULL ? ERR_FULL : blob_write_begin(p->blobs, &u->writer);
    if (rc == 0) {
        u->id = id_from_random(bits);
        u->is_taken = true;
        *out = u;
    }
    uv_mutex_unlock(&p->mutex);
    return rc;
}

int pushes_take(struct pushes *p, const char *id, struct blob_upload **out)
{
    struct blob_upload *u;
    int rc;

    uv_mutex_lock(&p->mutex);
    u = id[0] == '\0' ? NULL : find_upload(p, id);
    rc = u == NULL ? ERR_NOT_FOUND : u->is_taken ? ERR_IN_USE : 0;
    if (rc == 0) {
        u->is_taken = true;
        *out = u;
    }
    uv_mutex_unlock(&p->mutex);
    return rc;
}

void pushes_return(struct pushes *p, struct blob_upload *upload, mono_ns now)
{
    uv_mutex_lock(&p->mutex);
    upload->is_taken = false;
    upload->expires = mono_after(now, PUSH_UPLOAD_IDLE_NS);
    if (upload->writer.fd == 0)
        upload->id = (struct id){ "" };
    uv_mutex_unlock(&p->mutex);
}

/* --- Leases */

static struct push_lease *find_lease(struct pushes *p, const char *repository)
{
    for (size_t i = 0; i < PUSH_LEASES_MAX; i++)
        if (strcmp(p->leases[i].repository, repository) == 0)
            return &p->leases[i];
    return NULL;
}

static void end_lease(struct pushes *p, struct push_lease *lease)
{
    if (lease == NULL || lease->repository[0] == '\0')
        return;
    blob_use_end(p->blobs, &lease->use);
    lease->repository[0] = '\0';
}

void pushes_lease(struct pushes *p, const char *repository, mono_ns now)
{
    struct push_lease *lease;

    uv_mutex_lock(&p->mutex);
    lease = find_lease(p, repository);
    if (lease == NULL)
        lease = find_lease(p, "");
    if (lease != NULL) {
        if (lease->repository[0] == '\0')
            blob_use_begin(p->blobs, &lease->use);
        (void)snprintf(lease->repository, sizeof(lease->repository), "%s", repository);
        lease->expires = mono_after(now, PUSH_LEASE_NS);
    }
    uv_mutex_unlock(&p->mutex);
}

void pushes_end_lease(struct pushes *p, const char *repository)
{
    uv_mutex_lock(&p->mutex);
    end_lease(p, find_lease(p, repository));
    uv_mutex_unlock(&p->mutex);
}

/* --- Life */

void pushes_init(struct pushes *p, struct blob_store *blobs)
{
    *p = (struct pushes){ .blobs = blobs };
    CHECK(uv_mutex_init(&p->mutex) == 0); /* allocates nothing */
}

void pushes_expire(struct pushes *p, mono_ns now)
{
    uv_mutex_lock(&p->mutex);
    for (size_t i = 0; i < PUSH_UPLOADS_MAX; i++) {
        struct blob_upload *u = &p->uploads[i];

        if (!u->is_taken && u->expires <= now) {
            blob_write_abort(p->blobs, &u->writer);
            u->id = (struct id){ "" };
        }
    }
    for (size_t i = 0; i < PUSH_LEASES_MAX; i++)
        if (p->leases[i].expires <= now)
            end_lease(p, &p->leases[i]);
    uv_mutex_unlock(&p->mutex);
}

void pushes_deinit(struct pushes *p)
{
    pushes_expire(p, MONO_NEVER);
    uv_mutex_destroy(&p->mutex);
}
