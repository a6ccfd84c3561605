/* node/daemon/api/images/pin.c - Pins a service's image to a digest when the service is created or
 * updated. A service that is read as Compose does also gets the volumes that a new image declares. */
#include "node/daemon/api/images/pin.h"

#include <errno.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "base/attr.h"
#include "base/err.h"
#include "base/text/reference.h"
#include "base/utf8.h"
#include "node/daemon/api/http/scoped.h"
#include "node/daemon/api/http/warnings.h"
#include "node/daemon/api/images/auth.h"
#include "node/daemon/api/images/platforms.h"
#include "node/manager/images/image_sources.h"
#include "node/manager/orchestrator/followed.h"
#include "node/manager/orchestrator/kept_volumes.h"
#include "node/manager/orchestrator/update.h"
#include "node/shared/object/sidecar.h"
#include "node/worker/agent/login.h"

#define DIGEST_TEXT_MAX 160
#define PLATFORMS_MAX   256
#define VOLUMES_LEN_MAX 8192

/* Kept by the request: a change that lost a race is decided again, with the same digest. */
struct pin {
    unsigned next; /* number of the container to resolve; those before it are done */
    char digests[TASK_CONTAINERS_MAX][DIGEST_TEXT_MAX]; /* "": not found, or not needed */
    char present[DIGEST_TEXT_MAX]; /* what the service has for the name being resolved; or "" */
    struct platform platforms[PLATFORMS_MAX]; /* of the main container's image */
    size_t platform_count;
    char names[PLATFORMS_MAX][2][33]; /* architecture and os, for `platforms` */
    char image[256];                  /* the name being resolved, for a warning */
    bool is_present_pulled;
    struct errmsg unchecked; /* images_unchecked() */
    /* The index of the next container whose image will be inspected for VOLUME paths. */
    unsigned next_described;
    bool is_described[TASK_CONTAINERS_MAX]; /* `volumes` has all paths of that image */
    bool is_compose, has_warned;
    /* For each container, the VOLUME paths of its image, stored as consecutive NUL-terminated
     * strings. An empty string ends the list. */
    char volumes[TASK_CONTAINERS_MAX][VOLUMES_LEN_MAX];
};

/* False: there are too many. */
static bool note_platforms(struct pin *p, const char *const *platforms)
{
    for (; *platforms != NULL; platforms++) {
        const char *os = *platforms, *architecture = strchr(os, '/');
        char(*names)[33];

        if (architecture == NULL || strncmp(os, "unknown/", 8) == 0)
            continue; /* an attestation */
        if (p->platform_count == PLATFORMS_MAX)
            return false;
        names = p->names[p->platform_count];
        architecture++;
        (void)snprintf(names[0], sizeof(names[0]), "%.*s", (int)strcspn(architecture, "/"),
                       architecture);
        (void)snprintf(names[1], sizeof(names[1]), "%.*s", (int)strcspn(os, "/"), os);
        p->platforms[p->platform_count++] =
            (struct platform){ .architecture = names[0], .os = names[1] };
    }
    return true;
}

struct errmsg images_unchecked_text(const char *image, const char *cause)
{
    struct errmsg text;

    errmsg_set(&text, 0,
               "cannot check whether %.200s has changed, so an earlier image may run: %.500s. To "
               "do without the registry, name a digest, or set `pull_policy: missing` in the "
               "Compose file",
               image, cause);
    utf8_repair(text.text);
    return text;
}

const char *images_unchecked(const struct request *r)
{
    const struct pin *p = r->state;

    return p == NULL || p->unchecked.text[0] == '\0' ? NULL : p->unchecked.text;
}

static void on_resolved(void *owner, int err, const char *why, const struct distribution_info *info)
{
    struct request *r = owner;
    struct pin *p = r->state;
    char warning[MESSAGE_MAX];

    if (request_is_over(r)) {
        request_release(r);
        return;
    }
    if (err == ERR_INVALID) {
        reply_error(r, err, why);
        request_release(r);
        return;
    }
    if (err < 0 && err != ERR_NOT_FOUND && p->present[0] != '\0') {
        (void)snprintf(p->digests[p->next], DIGEST_TEXT_MAX, "%s", p->present);
        (void)snprintf(warning, sizeof(warning), "the service keeps the image that it has: %s",
                       why);
    } else if (info != NULL) {
        if (p->next == MAIN_CONTAINER && !note_platforms(p, info->platforms)) {
            (void)snprintf(warning, sizeof(warning),
                           "the image has more than %d platforms; name the digest of one of them",
                           PLATFORMS_MAX);
            reply_error(r, ERR_INVALID, warning);
            request_release(r);
            return;
        }
        (void)snprintf(p->digests[p->next], DIGEST_TEXT_MAX, "%s", info->digest);
        (void)snprintf(warning, sizeof(warning), "%s%s",
                       err < 0 ? "using an image that may be outdated: " : "", why);
    } else {
        (void)snprintf(
            warning, sizeof(warning),
            "the image's digest is unknown, so nodes may run different versions of the image: %s",
            why);
    }
    if ((err < 0 && p->is_present_pulled) || (info != NULL && info->is_unchecked))
        p->unchecked = images_unchecked_text(p->image, why);
    p->next++;
    if (warning[0] == '\0' || request_warn(r, warning))
        request_ready(r);
    request_release(r);
}

static void on_described(void *owner, UNUSED int err, UNUSED const char *why,
                         const struct distribution_info *info)
{
    struct request *r = owner;
    struct pin *p = r->state;
    const struct str_list *paths = info == NULL ? NULL : info->volumes;
    size_t len = 0, count = 0;
    char warning[MESSAGE_MAX];

    if (request_is_over(r)) {
        request_release(r);
        return;
    }
    for (; paths != NULL && count < paths->count &&
           len + strlen(paths->items[count]) + 1 < VOLUMES_LEN_MAX;
         count++) {
        memcpy(p->volumes[p->next_described] + len, paths->items[count],
               strlen(paths->items[count]) + 1);
        len += strlen(paths->items[count]) + 1;
    }
    p->is_described[p->next_described++] = paths != NULL && count == paths->count;
    (void)snprintf(warning, sizeof(warning),
                   "cannot find out which volumes the image %s declares. Data at a "
                   "VOLUME path that is new in this image will stay on its node, without a second "
                   "copy. Check that the image can be pulled, and then run `shoal stack deploy`",
                   p->image);
    if (!p->is_compose || (paths != NULL && count == paths->count) || request_warn(r, warning))
        request_ready(r);
    request_release(r);
}

static int write_digest(const char *digest, char **image)
{
    char pinned[OBJECT_TEXT_LEN_MAX + 1];
    int len = snprintf(pinned, sizeof(pinned), "%s@%s", *image, digest);

    if (digest[0] == '\0')
        return 0;
    if (len >= (int)sizeof(pinned))
        return ERR_TOO_LARGE;
    return str_set(image, pinned);
}

static int encode_login(const struct registry_auth *auth, struct bytes *out)
{
    struct image_login login = { 0 };
    struct buf bytes;
    int rc = login_set(&login, auth);

    buf_init(&bytes, IMAGE_LOGIN_LEN_MAX);
    if (rc == 0)
        rc = fields_encode(&image_login_type, &login, &bytes, NULL);
    if (rc == 0)
        rc = bytes_set(out, buf_slice(&bytes));
    buf_wipe(&bytes);
    fields_deinit(&image_login_type, &login);
    return rc;
}

static bool is_anonymous(const struct registry_auth *auth)
{
    return auth->username == NULL && auth->identity_token == NULL && auth->registry_token == NULL;
}

int images_read_login(const char *header, struct service_spec *spec)
{
    struct registry_auth auth;
    json_t *held = auth_parse(header, &auth);
    int rc = is_anonymous(&auth) ? 0 : encode_login(&auth, &spec->image_login);

    json_decref(held);
    return rc;
}

static int keep_login(struct request *r, const struct service *now, struct service_spec *spec)
{
    const char *header = request_header(r, "X-Registry-Auth");
    const char *from = request_query(r, "registryAuthFrom");
    bool previous = from != NULL && strcmp(from, "previous-spec") == 0;
    const struct service_spec *old = NULL;

    if (now != NULL)
        old = previous ? now->previous_spec : &now->spec;
    if (header == NULL || header[0] == '\0')
        return old == NULL ? 0 : bytes_set(&spec->image_login, bytes_slice(&old->image_login));
    return images_read_login(header, spec);
}

bool images_keep_login(struct request *r, const struct service *now, struct service_spec *spec)
{
    int rc = keep_login(r, now, spec);

    if (rc == 0)
        return true;
    fields_deinit(&service_spec_type, spec);
    reply_error(r, rc,
                rc == ERR_TOO_LARGE ? "X-Registry-Auth: the credentials are too long" : NULL);
    return false;
}

static void resolve(struct request *r, const struct service_spec *spec, const char *image,
                    const char *present, api_image_resolved done)
{
    const struct api_backend *b = &r->api->cfg.backend;
    struct image_login login = { 0 };
    struct registry_auth auth;

    if (spec->image_login.len > 0 && login_applies(spec->task.container->image, image))
        IGNORE(fields_decode(&image_login_type, bytes_slice(&spec->image_login), &login,
                             NULL)); /* on an error the registry decides without a login */
    auth = login_auth(&login);
    request_hold(r);
    b->resolve_image(b->ctx, image, present, &auth, done, r);
    fields_deinit(&image_login_type, &login);
}

/* The next image without a digest; NULL: none. */
static const char *next_image(struct pin *p, const struct task_spec *task,
                              const struct sidecar_list *sidecars)
{
    for (; p->next <= sidecars->count; p->next++) {
        const struct sidecar *s = sidecars_get(sidecars, p->next);
        const char *image = s == NULL ? task->container->image : s->container.image;

        if (strchr(image, '@') == NULL)
            return image;
    }
    return NULL;
}

/* Without what a name may leave out: clients add ":latest" or do not. */
static struct slice short_name(const char *image)
{
    const char *name = reference_familiar(image);
    size_t len = strcspn(name, "@"), tag_len = strlen(":latest");

    if (len > tag_len && memcmp(name + len - tag_len, ":latest", tag_len) == 0)
        len -= tag_len;
    return slice_of(name, len);
}

static void note_present(struct pin *p, const struct service *now, const char *image)
{
    struct sidecar_list sidecars;
    struct errmsg why;

    p->present[0] = '\0';
    if (now == NULL || now->spec.task.container == NULL)
        return;
    IGNORE(sidecars_read(&now->spec.task, &sidecars, &why)); /* then there are none */
    for (unsigned i = 0; i <= sidecars.count && p->present[0] == '\0'; i++) {
        const struct sidecar *s = sidecars_get(&sidecars, i);
        const char *old = s == NULL ? now->spec.task.container->image : s->container.image;
        const char *at = strchr(old, '@');

        if (at != NULL && slice_equal(short_name(old), short_name(image)))
            (void)snprintf(p->present, sizeof(p->present), "%s", at + 1);
    }
    sidecars_clear(&sidecars);
}

const char *images_digest_in_use(const struct request *r, const char *image)
{
    const struct store *store = request_store(r);
    struct store_iter it;

    if (store == NULL || strchr(image, '@') != NULL)
        return "";
    STORE_EACH (&it, store, OBJECT_SERVICE, struct service, s) {
        const char *old = s->spec.task.container == NULL ? "" : s->spec.task.container->image;
        const char *at = strchr(old, '@');

        if (at != NULL && slice_equal(short_name(old), short_name(image)))
            return at + 1;
    }
    return "";
}

static int write_pin(const struct pin *p, struct sidecar_list *sidecars, struct task_spec *task)
{
    int rc = write_digest(p->digests[MAIN_CONTAINER], &task->container->image);

    for (size_t i = 0; i < sidecars->count && rc == 0; i++)
        rc = write_digest(p->digests[i + 1], &sidecars->items[i].container.image);
    if (rc == 0 && sidecars->count > 0)
        rc = sidecars_write(sidecars, task);
    return rc;
}

/* False: answered, or the handler is called again when one more image is resolved. */
static bool advance(struct request *r, struct pin *p, const struct service *now,
                    struct service_spec *spec)
{
    const struct platform_list found = { p->platforms, p->platform_count };
    struct errmsg why = { "" };
    struct sidecar_list sidecars;
    int rc = sidecars_read(&spec->task, &sidecars, &why);
    bool keeps_tasks = now != NULL && !update_specs_differ(&now->spec.task, &spec->task);
    const char *image = rc < 0 || keeps_tasks ? NULL : next_image(p, &spec->task, &sidecars);

    if (image != NULL && (rc = scoped_check_image(r, image, IMAGE_TO_RUN)) < 0) {
        why = r->err;
    } else if (image != NULL) {
        struct errmsg pinned;

        note_present(p, now, image);
        errmsg_set(&pinned, 0, "%s@%s", image, p->present);
        p->is_present_pulled =
            p->present[0] != '\0' && image_was_pulled(request_store(r), pinned.text);
        (void)snprintf(p->image, sizeof(p->image), "%.255s", image);
        resolve(r, spec, image, p->present, on_resolved);
    } else if (rc == 0 && !keeps_tasks) {
        rc = write_pin(p, &sidecars, &spec->task);
    }
    if (rc == 0 && image == NULL)
        rc = image_platforms_write(&found, now, &spec->task);
    if (rc < 0)
        reply_error(r, rc, why.text[0] != '\0' ? why.text : NULL);
    sidecars_clear(&sidecars);
    return rc == 0 && image == NULL;
}

/* --- Volumes that images declare */

/* Whether the service's `sidecar`, or its main container for NULL, has that image or its digest. */
static bool has_image(const struct service *s, const struct sidecar *sidecar, const char *image)
{
    const struct task_container *c = s->spec.task.container;
    struct sidecar_list all = { 0 };
    bool is_found;

    if (sidecar != NULL) {
        IGNORE(
            sidecars_read(&s->spec.task, &all, &(struct errmsg){ "" })); /* then there are none */
        sidecar = sidecars_get(&all, sidecars_find(&all, slice_of_str(sidecar->name)));
        c = sidecar == NULL ? NULL : &sidecar->container;
    }
    is_found = c != NULL && strcmp(str_or(strchr(c->image, '@'), c->image),
                                   str_or(strchr(image, '@'), image)) == 0;
    sidecars_clear(&all);
    return is_found;
}

/* Writes to `out` the next image in `task` that is new to its container in the service `now`.
 * Returns false if there is none. For a new service (`now` is NULL), images without a digest are
 * skipped. */
static bool next_new_image(struct pin *p, const struct service *now, const struct task_spec *task,
                           char out[OBJECT_TEXT_LEN_MAX + 1])
{
    struct sidecar_list sidecars;

    out[0] = '\0';
    /* The error can be ignored, because advance() has already validated the sidecars. */
    IGNORE(sidecars_read(task, &sidecars, &(struct errmsg){ "" }));
    for (; p->next_described <= sidecars.count; p->next_described++) {
        const struct sidecar *s = sidecars_get(&sidecars, p->next_described);
        const char *image = s == NULL ? task->container->image : s->container.image;

        if (now == NULL ? strchr(image, '@') != NULL : !has_image(now, s, image)) {
            (void)snprintf(out, OBJECT_TEXT_LEN_MAX + 1, "%s", image);
            break;
        }
    }
    sidecars_clear(&sidecars);
    return out[0] != '\0';
}

static int name_volumes(struct request *r, struct pin *p, const struct service *now,
                        struct service_spec *spec, struct errmsg *why)
{
    struct str_list paths[TASK_CONTAINERS_MAX] = { { 0 } };
    struct image_volumes in = { .now = now == NULL ? NULL : &now->spec,
                                .may_start_empty =
                                    request_flag(r, "startEmpty") || request_flag(r, "rollback") };
    struct str_list texts = {};
    int rc = 0;

    for (size_t i = 0; i < TASK_CONTAINERS_MAX; i++) {
        for (const char *path = p->volumes[i]; rc == 0 && *path != '\0'; path += strlen(path) + 1)
            rc = str_list_append(&paths[i], path);
        in.declared[i] = p->is_compose || p->is_described[i] ? &paths[i] : NULL;
    }
    if (rc == 0)
        rc = kept_volumes_name(request_store(r), in, spec, why);
    if (rc == 0 && now == NULL && !p->is_compose && !p->has_warned)
        rc = warnings_add_all(r, kept_volumes_warn(request_store(r), &in, spec, &texts), &texts,
                              NULL);
    p->has_warned = true;
    for (size_t i = 0; i < TASK_CONTAINERS_MAX; i++)
        str_list_clear(&paths[i]);
    return rc;
}

/* Mounts a named volume at each VOLUME path of the service's images. The data there then outlasts
 * the container, as under Docker Compose. With Swarm's semantics the nodes name the volumes, so this only
 * refuses an image that has moved a VOLUME, and announces the volumes of a new service.
 *
 * Returns false if the caller must stop, which happens in two cases:
 *   - An error reply has been sent.
 *   - An image is being looked up. The request's handler is called again afterwards. */
static bool keep_volumes(struct request *r, struct pin *p, const struct service *now,
                         struct service_spec *spec)
{
    char image[OBJECT_TEXT_LEN_MAX + 1];
    struct errmsg why = { "" };
    int rc;

    p->is_compose = service_is_read_as_compose(spec);
    if (!p->is_compose && request_flag(r, "rollback")) /* it returns to the data that it had */
        return true;
    if (!kept_volumes_need_paths(request_store(r), now, spec) ||
        !next_new_image(p, now, &spec->task, image)) {
        rc = name_volumes(r, p, now, spec, &why);
    } else if ((rc = scoped_check_image(r, image, IMAGE_TO_RUN)) < 0) {
        why = r->err;
    } else {
        (void)snprintf(p->image, sizeof(p->image), "%.255s", image);
        resolve(r, spec, image, "", on_described);
        return false;
    }
    if (rc < 0)
        reply_error(r, rc, why.text[0] != '\0' ? why.text : NULL);
    return rc == 0;
}

/* --- Pinning */

/* Once it is pinned, "web@DIGEST" would no longer tell that :latest was meant. */
static int spell_out_tag(char **image)
{
    char tagged[OBJECT_TEXT_LEN_MAX + sizeof(":latest")];

    (void)snprintf(tagged, sizeof(tagged), "%s:latest", *image);
    return reference_untagged(*image).len == strlen(*image) ? str_set(image, tagged) : 0;
}

bool images_pin(struct request *r, const struct service *now, struct service_spec *spec)
{
    const char *image = spec->task.container == NULL ? NULL : spec->task.container->image;
    struct pin *p;

    if (str_is_empty(image) || r->api->cfg.backend.resolve_image == NULL)
        return true;
    p = r->state != NULL ? r->state : request_state(r, sizeof(*p));
    if (p != NULL && follow_is_wanted(spec) && spell_out_tag(&spec->task.container->image) < 0)
        reply_error(r, -ENOMEM, NULL);
    else if (p != NULL && advance(r, p, now, spec) && keep_volumes(r, p, now, spec))
        return true;
    fields_deinit(&service_spec_type, spec);
    return false;
}
