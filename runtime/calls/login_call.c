/* Asks a registry whether it accepts credentials. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/text/reference.h"
#include "runtime/calls/credentials.h"
#include "runtime/container/job.h"
#include "runtime/image/registry_set.h"

struct login {
    struct job job;
    struct reference reference; /* only its registry */
    struct credentials credentials;
    runtime_done done;
    void *owner;
};

/* "https://index.docker.io/v1/" and "registry.lan:5000" -> the host as image names have it. */
static int set_registry(struct login *l, const char *server)
{
    struct slice host = reference_login_registry(server);

    if (host.len == 0)
        host = slice_of_str("docker.io");
    if (host.len >= sizeof(l->reference.registry))
        return errmsg_set(&l->job.errmsg, ERR_INVALID, "registry %.80s..: the name is too long",
                          (const char *)host.ptr);
    memcpy(l->reference.registry, host.ptr, host.len);
    return 0;
}

static int run_login(struct job *job)
{
    struct login *l = CONTAINER_OF(job, struct login, job);
    const struct registry_auth auth = credentials_auth(&l->credentials);
    const struct registry_set_options options = { .config_path = job->rt->config.registry_config,
                                                  .cancel = &job->rt->closing,
                                                  .attempts = 2 };
    struct registry_set registries;
    int rc = registry_set_open(&registries, &l->reference, &auth, &options, &job->errmsg);

    if (rc < 0)
        return rc;
    rc = registry_check_login(&registries.items[registries.count - 1], &job->errmsg);
    registry_set_close(&registries);
    return rc;
}

static void report_login(struct job *job)
{
    struct login *l = CONTAINER_OF(job, struct login, job);

    l->done(l->owner, job->err, job_message(job));
    credentials_wipe(&l->credentials);
    free(l);
}

void runtime_registry_login(struct runtime *rt, const char *server,
                            const struct registry_auth *auth, runtime_done done, void *owner)
{
    struct login *l = job_new(rt, sizeof(*l), run_login, report_login);

    l->done = done;
    l->owner = owner;
    l->job.err = set_registry(l, server);
    if (credentials_copy(&l->credentials, auth) < 0)
        l->job.err = errmsg_system(&l->job.errmsg, -ENOMEM, "login");
    job_start(&l->job, POOL_SLOW);
}
