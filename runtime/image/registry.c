/* What is read from a registry, and how it is opened. Requests are in registry_request.c. */
#include "runtime/image/registry.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include <sodium.h>

#include "base/err.h"
#include "base/slice.h"
#include "runtime/image/registry_auth.h"
#include "runtime/image/registry_request.h"
#include "runtime/image/transfer.h"

#define ATTEMPTS 5

static const char *const manifest_types[] = {
    "Accept: " MEDIA_OCI_INDEX,
    "Accept: " MEDIA_OCI_MANIFEST,
    "Accept: " MEDIA_DOCKER_LIST,
    "Accept: " MEDIA_DOCKER_MANIFEST,
    NULL,
};

int registry_get_manifest(struct registry *r, const char *what, struct buf *out,
                          struct digest *out_digest, struct errmsg *f)
{
    struct digest said = { "" }, wanted = { "" }, actual;
    char path[sizeof(r->reference.repository) + 300];
    const struct registry_request q = { .path = path, .headers = manifest_types, .text = out };
    int rc;

    (void)snprintf(path, sizeof(path), "%s/manifests/%.200s", r->reference.repository, what);
    rc = registry_perform(r, &q, &said, f);
    if (rc < 0)
        return rc;
    actual = digest_of(buf_slice(out));
    if (digest_parse(slice_of_str(what), &wanted) < 0)
        wanted = said;
    if (wanted.text[0] != '\0' && !digest_equal(&wanted, &actual))
        return errmsg_set(f, ERR_CORRUPT, "registry %s: sent a manifest of digest %s for %s",
                          registry_host(r), actual.text, wanted.text);
    *out_digest = actual;
    return 0;
}

int registry_get_digest(struct registry *r, struct digest *out, struct errmsg *f)
{
    char path[sizeof(r->reference.repository) + 300];
    struct buf text;
    const struct registry_request q = {
        .method = REGISTRY_HEAD, .path = path, .headers = manifest_types, .text = &text
    };
    int rc;

    buf_init(&text, MANIFEST_BYTES_MAX);
    (void)snprintf(path, sizeof(path), "%s/manifests/%s", r->reference.repository,
                   r->reference.tag);
    rc = registry_perform(r, &q, out, f);
    if (rc == 0 && out->text[0] == '\0')
        rc = registry_get_manifest(r, r->reference.tag, &text, out, f);
    buf_deinit(&text);
    return rc;
}

int registry_get_blob(struct registry *r, struct blob_store *store,
                      const struct registry_blob *blob, struct errmsg *f)
{
    struct blob_writer w = { 0 };
    char path[sizeof(r->reference.repository) + 100];
    const struct registry_request q = { .path = path, .writer = &w, .blob = blob };
    int rc = blob_write_begin(store, &w);

    if (rc < 0)
        return errmsg_system(f, rc, "blob %s", blob->digest.text);
    (void)snprintf(path, sizeof(path), "%s/blobs/%s", r->reference.repository, blob->digest.text);
    rc = registry_perform(r, &q, NULL, f);
    if (rc < 0) {
        blob_write_abort(store, &w);
        return errmsg_prefix(f, rc, "blob %s", blob->digest.text);
    }
    rc = blob_write_commit(store, &w, &blob->digest, NULL);
    if (rc == ERR_CORRUPT)
        return errmsg_set(f, rc, "registry %s: blob %s: digest mismatch", registry_host(r),
                          blob->digest.text);
    return rc < 0 ? errmsg_system(f, rc, "blob %s", blob->digest.text) : 0;
}

int registry_check_login(struct registry *r, struct errmsg *f)
{
    struct buf text;
    const struct registry_request q = { .path = "", .text = &text };
    int rc;

    buf_init(&text, 64 * KIB);
    rc = registry_perform(r, &q, NULL, f);
    buf_deinit(&text);
    return rc;
}

const char *registry_host(const struct registry *r)
{
    return r->reference.registry;
}

/* --- The protocol of an insecure registry */

/* Any answer to HTTPS, also a refusal, means that the registry speaks it. */
static bool answers_https(struct registry *r)
{
    struct transfer t = { .r = r, .curl = curl_easy_init() };
    char url[sizeof(r->host) + 16];
    struct buf text;
    long status = 0;

    if (t.curl == NULL)
        return false;
    buf_init(&text, 64 * KIB);
    t.text = &text;
    (void)snprintf(url, sizeof(url), "https://%s/v2/", r->host);
    transfer_set_up(&t, url);
    (void)transfer_perform(&t); /* the status is what counts */
    (void)curl_easy_getinfo(t.curl, CURLINFO_RESPONSE_CODE, &status);
    curl_easy_cleanup(t.curl);
    buf_deinit(&text);
    return status != 0;
}

bool registry_is_http(struct registry *r)
{
    bool is_known, answers, is_http;

    uv_mutex_lock(&r->mutex);
    is_known = r->protocol != REGISTRY_UNKNOWN;
    uv_mutex_unlock(&r->mutex);
    answers = !is_known && answers_https(r);
    uv_mutex_lock(&r->mutex);
    if (r->protocol == REGISTRY_UNKNOWN)
        r->protocol = answers ? REGISTRY_HTTPS : REGISTRY_HTTP;
    is_http = r->protocol == REGISTRY_HTTP;
    uv_mutex_unlock(&r->mutex);
    return is_http;
}

/* --- Opening */

static int set_optional(char **out, const char *text)
{
    if (text == NULL || text[0] == '\0')
        return 0;
    *out = strdup(text);
    return *out == NULL ? -ENOMEM : 0;
}

static void forget(char **secret)
{
    if (*secret != NULL)
        sodium_memzero(*secret, strlen(*secret));
    free(*secret);
    *secret = NULL;
}

static int set_credentials(struct registry *r, const struct registry_auth *auth)
{
    int rc = set_optional(&r->username, auth->username);

    if (rc == 0 && r->username != NULL)
        rc = set_optional(&r->password, str_or_empty(auth->password));
    if (rc == 0 && r->username != NULL && r->password == NULL)
        rc = (r->password = strdup("")) == NULL ? -ENOMEM : 0;
    if (rc == 0)
        rc = set_optional(&r->identity_token, auth->identity_token);
    if (rc < 0 || auth->registry_token == NULL || auth->registry_token[0] == '\0')
        return rc;
    return strpbrk(auth->registry_token, "\r\n") != NULL
               ? ERR_INVALID
               : registry_set_authorization(r, "Bearer", auth->registry_token);
}

/* "https://user:password@host/path/" -> the part after the protocol. */
static void set_mirror(struct registry *r, const char *url)
{
    size_t len;

    r->is_mirror = true;
    r->protocol = strncmp(url, "http://", 7) == 0 ? REGISTRY_HTTP : REGISTRY_HTTPS;
    (void)snprintf(r->host, sizeof(r->host), "%s", strstr(url, "://") + 3);
    len = strlen(r->host);
    while (len > 0 && r->host[len - 1] == '/')
        r->host[--len] = '\0';
}

/* Under which its certificates are. */
static const char *host_of_certificates(const struct registry *r, char out[300])
{
    const char *at = strrchr(r->host, '@'), *host = at == NULL ? r->host : at + 1;

    if (!r->is_mirror)
        return r->reference.registry;
    (void)snprintf(out, 300, "%.*s", (int)MIN(strcspn(host, "/"), (size_t)299), host);
    return out;
}

int registry_init(struct registry *r, const struct registry_source *source, struct errmsg *f)
{
    const char *name = source->reference->registry, *certificates;
    char host[300];
    int rc;

    memset(r, 0, sizeof(*r));
    r->reference = *source->reference;
    r->config = source->config;
    r->cancel = source->cancel;
    r->attempts = ATTEMPTS;
    if (source->mirror != NULL)
        set_mirror(r, source->mirror);
    else
        (void)snprintf(r->host, sizeof(r->host), "%s",
                       strcmp(name, "docker.io") == 0 ? "registry-1.docker.io" : name);
    certificates = host_of_certificates(r, host);
    r->is_insecure = registry_is_insecure(r->config, certificates);
    if (!r->is_insecure && r->protocol == REGISTRY_UNKNOWN)
        r->protocol = REGISTRY_HTTPS;
    rc = registry_certificates_read(r->config, certificates, &r->certificates, f);
    if (rc < 0)
        return rc;
    rc = uv_mutex_init(&r->mutex);
    if (rc < 0) {
        registry_certificates_deinit(&r->certificates);
        return errmsg_system(f, rc, "registry");
    }
    rc = source->auth == NULL ? 0 : set_credentials(r, source->auth);
    if (rc < 0) {
        registry_deinit(r);
        return errmsg_system(f, rc, "credentials for registry %s", name);
    }
    return 0;
}

void registry_deinit(struct registry *r)
{
    forget(&r->username);
    forget(&r->password);
    forget(&r->identity_token);
    sodium_memzero(r->authorization, sizeof(r->authorization));
    registry_certificates_deinit(&r->certificates);
    uv_mutex_destroy(&r->mutex);
}
