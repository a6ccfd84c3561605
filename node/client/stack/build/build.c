/* node/client/stack/build/build.c - Gives an image to each service of a compose file that has `build`.
 * There are three passes, so that nothing is built while another context cannot be read:
 *
 *     choose    whether the service's `image` is used as it is; else the name of what is built
 *     provide   that image: a service runs it, or a node has it, or it is built
 *     assign    the names to the containers */
#include "node/client/stack/build/build.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/text/reference.h"
#include "node/client/stack/build/request.h"
#include "node/client/stack/plan/diff.h"
#include "node/client/stack/plan/progress.h"

struct job {
    const char *service;
    const json_t *build;
    struct context context;
    char *settings;
    char name[REFERENCE_TEXT_MAX];   /* "": the service keeps its `image` */
    char result[REFERENCE_TEXT_MAX]; /* for its spec */
    bool is_chosen;                  /* or being chosen */
    bool is_built;                   /* by this command */
    struct job *next;                /* to be provided */
};

struct session {
    struct stack_api *api;
    struct stack_builds *b;
    json_t *running; /* the images of the stack in the cluster, as keys */
    struct job *jobs;
    size_t count;
    struct job *first, **end; /* those that have a name, each after its bases */
    bool has_failed;
};

static json_t *images_of(const json_t *stack)
{
    json_t *images = json_object();

    EACH_FIELD (s, at(stack, "services")) {
        json_auto_t *sidecars = stack_get_sidecars(s.value);

        (void)json_object_set_new(images, text_at(s.value, STACK_CONTAINER ".Image"), json_true());
        EACH_ITEM (sidecar, sidecars)
            (void)json_object_set_new(images, text_at(sidecar.value, "ContainerSpec.Image"),
                                      json_true());
    }
    return images;
}

static bool is_built_for(const struct job *j, const char *image)
{
    return slice_equal(reference_untagged(image), slice_of_str(text_at(j->build, "Repository")));
}

static bool exists(struct stack_api *api, const char *image)
{
    json_auto_t *digest = stack_api_own_digest(api, image);

    return digest != NULL;
}

/* --- Choosing */

enum source { SOURCE_IMAGE, SOURCE_BUILD, SOURCE_BUILD_IF_POSSIBLE };

/* Docker Hub refuses names that it does not have, and a cluster need not reach it. "localhost/" is how
 * Podman and Buildah name what is in no registry. */
static bool may_name_no_registry(const char *image)
{
    struct slice registry = reference_registry(image);

    return slice_equal(registry, slice_of_str("docker.io")) ||
           slice_equal(registry, slice_of_str("localhost"));
}

/* The user's files must not take the place of a released image because its registry is away. */
static enum source source_by_lookup(const struct session *s, const struct job *j)
{
    const char *image = text_at(j->build, "Image");
    enum stack_image_state state = stack_api_image_state(s->api, j->service, image);

    if (state == STACK_IMAGE_UNKNOWN && !may_name_no_registry(image)) {
        (void)stack_report("warning: cannot check whether %s exists: %s", image, s->api->why);
        return SOURCE_IMAGE;
    }
    return state == STACK_IMAGE_EXISTS ? SOURCE_IMAGE : SOURCE_BUILD_IF_POSSIBLE;
}

/* A stack stays with the source that it has. The registry may be down, or this command may lack the login
 * that the service has stored. */
static enum source source_of(const struct session *s, const struct job *j)
{
    const char *image = text_at(j->build, "Image");

    if (*image == '\0' || s->b->policy == STACK_BUILD_ALWAYS)
        return SOURCE_BUILD;
    if (s->b->policy == STACK_BUILD_NEVER)
        return SOURCE_IMAGE;
    EACH_FIELD (m, s->running) {
        if (is_built_for(j, m.key))
            return SOURCE_BUILD;
    }
    EACH_FIELD (m, s->running) {
        if (slice_equal(reference_untagged(reference_familiar(m.key)),
                        reference_untagged(reference_familiar(image))))
            return SOURCE_IMAGE;
    }
    return strchr(image, '@') != NULL ? SOURCE_IMAGE : source_by_lookup(s, j);
}

static void choose(struct session *s, struct job *j);

/* What is built for the `image` of another service; NULL: nothing is. In a cycle, the job that is being
 * chosen has no name yet. */
static const char *built_for(void *session, const char *image)
{
    struct session *s = session;

    for (struct job *j = s->jobs; j < s->jobs + s->count; j++) {
        if (!stack_is_same_tag(text_at(j->build, "Image"), image))
            continue;
        choose(s, j);
        return str_or(j->name, NULL);
    }
    return NULL;
}

static int name_image(struct session *s, struct job *j, struct errmsg *why)
{
    struct fingerprint fingerprint;
    int rc;

    if (at(j->build, "Problem") != NULL)
        return errmsg_set(why, ERR_INVALID, "%s", text_at(j->build, "Problem"));
    j->settings = json_dumps(at(j->build, "Query"), JSON_COMPACT | JSON_SORT_KEYS);
    if (j->settings == NULL)
        return errmsg_system(why, -ENOMEM, "build");
    j->context = (struct context){ .dir = text_at(j->build, "Context"), .settings = j->settings };
    rc = context_open(&j->context, json_string_value(at(j->build, "Dockerfile")),
                      json_string_value(at(j->build, "Inline")), why);
    if (j->context.warning.text[0] != '\0')
        (void)stack_report("warning: %s", j->context.warning.text);
    if (rc == 0)
        rc = context_rename_bases(&j->context, at(j->build, "Query"), built_for, s, why);
    if (rc == 0)
        rc = context_read(&j->context, -1, &fingerprint, why);
    if (rc == 0)
        (void)snprintf(j->name, sizeof(j->name), "%s:%s", text_at(j->build, "Repository"),
                       fingerprint.text);
    return rc;
}

static void choose(struct session *s, struct job *j)
{
    enum source source;
    struct errmsg why;

    if (j->is_chosen)
        return;
    j->is_chosen = true;
    source = source_of(s, j);
    if (source == SOURCE_IMAGE) {
        if (s->b->policy != STACK_BUILD_NEVER)
            (void)stack_report("warning: %s is not built, and runs its image %s; --build builds it",
                               j->service, text_at(j->build, "Image"));
    } else if (name_image(s, j, &why) == 0) {
        memcpy(j->result, j->name, sizeof(j->result));
        *s->end = j;
        s->end = &j->next;
    } else if (source == SOURCE_BUILD) {
        (void)stack_report("cannot build %s: %s", j->service, why.text);
        s->has_failed = true;
    } else {
        (void)stack_report("warning: %s is not built: %s", j->service, why.text);
    }
}

/* --- Providing */

/* A node that has fetched an image knows it only by its digest. And other files may result in the same
 * image: then the service keeps the name that it has. */
static bool find_running(const struct session *s, struct job *j, const json_t *digest)
{
    EACH_FIELD (m, s->running) {
        const char *pin = strchr(m.key, '@');

        if (pin == NULL || !is_built_for(j, m.key))
            continue;
        if (digest != NULL ? text_is(digest, "", pin + 1)
                           : stack_is_same_tag(m.key, j->name) && exists(s->api, m.key)) {
            (void)snprintf(j->result, sizeof(j->result), "%s", m.key);
            return true;
        }
    }
    return false;
}

enum finding { IMAGE_ABSENT, IMAGE_FOUND, IMAGE_NO_ANSWER };

static enum finding find_image(const struct session *s, struct job *j)
{
    json_auto_t *digest =
        j->is_built ? stack_api_digest(s->api, j->name) : stack_api_own_digest(s->api, j->name);
    bool is_running = find_running(s, j, digest);

    if (digest == NULL)
        return is_running ? IMAGE_FOUND : IMAGE_ABSENT;
    return s->b->is_dry || (is_running && !j->is_built) || build_share(s->api, j->name, digest)
               ? IMAGE_FOUND
               : IMAGE_NO_ANSWER;
}

static const struct job *find_twin(const struct session *s, const struct job *j)
{
    for (const struct job *other = s->jobs; other < s->jobs + s->count; other++)
        if (other->is_built && strcmp(strrchr(other->name, ':'), strrchr(j->name, ':')) == 0)
            return other;
    return NULL;
}

static bool make_image(const struct session *s, const struct job *j)
{
    const struct job *twin = find_twin(s, j);
    char suffix[sizeof(j->name) + 16];

    if (twin == NULL) {
        stack_say(j->service, "building");
        return build_request(s->api, &j->context, at(j->build, "Query"), j->name);
    }
    (void)snprintf(suffix, sizeof(suffix), "/tag?repo=%s", j->name);
    return stack_api_check(
        s->api, stack_api_try(s->api, "POST", "images", twin->name, suffix, NULL, NULL), j->name);
}

static bool provide(const struct session *s, struct job *j)
{
    enum finding found = s->b->policy == STACK_BUILD_ALWAYS ? IMAGE_ABSENT : find_image(s, j);

    if (found != IMAGE_ABSENT)
        return found == IMAGE_FOUND;
    if (s->b->policy == STACK_BUILD_NEVER)
        return stack_report("--no-build: %s has no `image`, and neither your grant nor an admin "
                            "has built an image from its present files; deploy without --no-build",
                            j->service);
    s->b->count++;
    if (s->b->is_dry) {
        stack_say(j->service, "would be built");
        return true;
    }
    if (!make_image(s, j))
        return stack_report("the build of %s has failed; no service was changed%s", j->service,
                            at(j->build, "Image") == NULL ? ""
                                                          : "; --no-build deploys its `image`");
    j->is_built = true;
    found = find_image(s, j);
    if (found == IMAGE_ABSENT)
        return stack_report("%s was built, but is not found; deploy again. %s", j->name,
                            s->api->why);
    return found == IMAGE_FOUND;
}

/* --- Assigning */

/* A service without `build` may name the `image` of one that has it. NULL: its image stays. */
static const char *result_for(const struct session *s, const char *service, const char *image)
{
    const char *shared = NULL;

    for (const struct job *j = s->jobs; j < s->jobs + s->count; j++) {
        if (strcmp(j->service, service) == 0)
            return str_or(j->result, NULL);
        if (shared == NULL && stack_is_same_tag(text_at(j->build, "Image"), image))
            shared = str_or(j->result, NULL);
    }
    return shared;
}

/* `task` may be a sidecar. */
static void assign(const struct session *s, const char *service, json_t *task)
{
    const char *image = result_for(s, service, text_at(task, "ContainerSpec.Image"));

    if (image != NULL)
        spec_put(task, "ContainerSpec.Image", json_string(image));
}

static void assign_all(const struct session *s, json_t *stack)
{
    EACH_FIELD (m, at(stack, "services")) {
        json_t *sidecars = stack_get_sidecars(m.value);

        assign(s, m.key, spec_at(m.value, "TaskTemplate"));
        (void)json_object_set(spec_at(m.value, "Labels"), STACK_IMAGE_LABEL,
                              spec_at(m.value, STACK_CONTAINER ".Image"));
        EACH_ITEM (sidecar, sidecars) {
            json_auto_t *name =
                stack_scoped_name(text_at(stack, "Name"), text_at(sidecar.value, "Name"));

            assign(s, text_at(name, ""), sidecar.value);
        }
        stack_put_sidecars(m.value, sidecars);
    }
}

static bool run(struct session *s, json_t *stack)
{
    s->end = &s->first;
    EACH_FIELD (m, at(stack, "Builds"))
        s->jobs[s->count++] = (struct job){ .service = m.key, .build = m.value };
    for (size_t i = 0; i < s->count; i++)
        choose(s, &s->jobs[i]);
    for (struct job *j = s->first; j != NULL && !s->has_failed; j = j->next)
        s->has_failed = !provide(s, j);
    if (!s->has_failed)
        assign_all(s, stack);
    return !s->has_failed;
}

bool stack_build(struct stack_api *api, json_t *stack, struct stack_builds *b)
{
    struct session s = { .api = api, .b = b };
    json_auto_t *current = NULL;
    bool is_good;

    if (at(stack, "Builds") == NULL)
        return true;
    current = stack_api_fetch(api, text_at(stack, "Name"));
    if (current == NULL)
        return false;
    s.running = images_of(current);
    s.jobs = calloc(json_object_size(at(stack, "Builds")), sizeof(*s.jobs));
    is_good = s.jobs == NULL ? stack_report("out of memory") : run(&s, stack);
    for (size_t i = 0; i < s.count; i++) {
        context_deinit(&s.jobs[i].context);
        free(s.jobs[i].settings);
    }
    free(s.jobs);
    json_decref(s.running);
    if (!s.b->is_dry)
        spec_put(stack, "Builds", NULL);
    return is_good;
}
