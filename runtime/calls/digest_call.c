/* Asks a registry for the digest of a tag, once: the caller decides when to try again. */
#include <errno.h>
#include <stdlib.h>

#include "runtime/calls/credentials.h"
#include "runtime/container/job.h"
#include "runtime/image/registry_set.h"

struct lookup {
    struct job job;
    struct reference reference;
    struct credentials credentials;
    struct digest digest;
    uint64_t retry_after_s;
    void (*done)(void *owner, int err, const char *message, const char *digest,
                 uint64_t retry_after_s);
    void *owner;
};

static int run_lookup(struct job *job)
{
    struct lookup *l = CONTAINER_OF(job, struct lookup, job);
    const struct registry_auth auth = credentials_auth(&l->credentials);
    const struct registry_set_options options = { .config_path = job->rt->config.registry_config,
                                                  .cancel = &job->rt->closing,
                                                  .attempts = 1,
                                                  .is_inquiry = true };
    struct registry_set set;
    struct registry *origin;
    int rc = registry_set_open(&set, &l->reference, &auth, &options, &job->errmsg);

    if (rc < 0)
        return rc;
    origin = &set.items[set.count - 1]; /* a mirror may know an older digest */
    rc = registry_get_digest(origin, &l->digest, &job->errmsg);
    if (rc < 0)
        l->retry_after_s = (uint64_t)MAX(atomic_load(&origin->retry_after_s), 0L);
    registry_set_close(&set);
    return rc;
}

static void report_lookup(struct job *job)
{
    struct lookup *l = CONTAINER_OF(job, struct lookup, job);

    l->done(l->owner, job->err, job_message(job), job->err == 0 ? l->digest.text : NULL,
            l->retry_after_s);
    credentials_wipe(&l->credentials);
    free(l);
}

void runtime_image_digest(struct runtime *rt, const char *reference,
                          const struct registry_auth *auth,
                          void (*done)(void *owner, int err, const char *message,
                                       const char *digest, uint64_t retry_after_s),
                          void *owner)
{
    struct lookup *l = job_new(rt, sizeof(*l), run_lookup, report_lookup);

    l->done = done;
    l->owner = owner;
    l->job.err = reference_parse(reference, &l->reference, &l->job.errmsg);
    if (credentials_copy(&l->credentials, auth) < 0)
        l->job.err = errmsg_system(&l->job.errmsg, -ENOMEM, "login");
    job_start(&l->job, POOL_SLOW);
}
