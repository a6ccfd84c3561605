#include "node/client/stack/import/images.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/sys/file.h"
#include "base/text/reference.h"
#include "node/client/stack/import/plan.h"
#include "node/client/stack/plan/progress.h"

static bool write_part(void *file, const uint8_t *bytes, size_t len)
{
    return file_write_all(fileno(file), slice_of(bytes, len)) == 0 ||
           stack_report("cannot save an image in a temporary file; make room in /tmp");
}

static bool load(struct stack_api *api, struct client *docker, const char *id)
{
    FILE *file = tmpfile();
    bool is_loaded;

    if (file == NULL)
        return stack_report("cannot create a temporary file: %s", strerror(errno));
    is_loaded = exit_of(client_stream(docker, path_of("/images/%.100s/get", id).text, write_part,
                                      file)) == EXIT_OK &&
                lseek(fileno(file), 0, SEEK_SET) == 0 &&
                exit_of(client_upload(api->client, "/images/load?quiet=1", fileno(file),
                                      "Content-Type: application/x-tar")) == EXIT_OK;
    (void)fclose(file); /* deletes it */
    return is_loaded;
}

/* Returns owned; NULL: the node has no such image. */
static json_t *inspect(struct stack_api *api, const char *id)
{
    json_auto_t *image = NULL;

    return stack_api_try(api, "GET", "images", id, "/json?manifests=1", NULL, &image) == 200
               ? json_incref(image)
               : NULL;
}

/* Returns the node's inspection of Docker's image, owned; NULL: it has none. Docker's ID is the digest of the image's
 * configuration, as here, unless Docker keeps its images in containerd. Then only their contents tell. Before API 1.48
 * an inspection does not show that, so the caller says whether it `has_loaded` the image. */
static json_t *find(struct stack_api *api, const json_t *theirs, bool has_loaded)
{
    json_auto_t *all = NULL;
    json_t *ours = inspect(api, text_at(theirs, "Id"));

    if (ours != NULL)
        return ours;
    (void)stack_api_try(api, "GET", "images", NULL, "/json?all=1", NULL, &all);
    EACH_ITEM (image, has_loaded || at(theirs, "Descriptor") != NULL ? all : NULL) {
        ours = inspect(api, text_at(image.value, "Id"));
        if (import_is_same_image(ours, theirs))
            return ours;
        json_decref(ours);
    }
    return NULL;
}

/* Returns the image's name with its digest, owned. */
static json_t *bring(struct stack_api *api, struct client *docker, const char *id, const char *name)
{
    json_auto_t *theirs = NULL, *ours = NULL, *pinned = NULL;
    struct stack_api once = { .client = api->client };

    if (exit_of(client_call(docker, "GET", path_of("/images/%.100s/json", id).text, NULL,
                            &theirs)) != EXIT_OK)
        return NULL;
    ours = find(api, theirs, false);
    if (ours == NULL) {
        stack_say(name, "copying the image from Docker");
        ours = load(api, docker, id) ? find(api, theirs, true) : NULL;
    }
    if (ours == NULL) {
        (void)stack_report("cannot copy the image %s from Docker", name);
        return NULL;
    }
    if (!stack_api_check(api,
                         stack_api_try(api, "POST", "images", text_at(ours, "Id"),
                                       path_of("/tag?repo=%s", name).text, NULL, NULL),
                         name))
        return NULL;
    pinned = json_sprintf("%s@%s", name,
                          text_at(json_array_get(at(ours, "Manifests"), 0), "Descriptor.digest"));
    /* No registry has this digest, so a second node must. The deploy warns if that has failed. */
    (void)stack_api_try(&once, "POST", "images", text_at(pinned, ""), "/share", NULL, NULL);
    return json_incref(pinned);
}

static void assign(json_t *stack, const char *service, const char *key, json_t *image)
{
    EACH_FIELD (m, at(stack, "services")) {
        json_t *sidecars = stack_get_sidecars(m.value);

        if (strcmp(m.key, service) == 0)
            spec_put(m.value, STACK_CONTAINER ".Image", json_incref(image));
        EACH_ITEM (sidecar, sidecars) {
            if (text_is(sidecar.value, "Name", key))
                spec_put(sidecar.value, "ContainerSpec.Image", json_incref(image));
        }
        stack_put_sidecars(m.value, sidecars);
    }
    (void)json_object_del(spec_at(stack, "Builds"), service);
}

/* The name in the files, without a digest: that of a registry is not the one that a saved image has. */
static struct path name_for(const json_t *spec, const json_t *build)
{
    const char *image = build != NULL && at(build, "Image") == NULL ? "" : text_at(spec, "Image");

    if (*image == '\0')
        return path_of("%.300s:imported", text_at(build, "Repository"));
    return path_of("%.*s", (int)MIN(strcspn(image, "@"), REFERENCE_TEXT_MAX), image);
}

void import_name_built_images(json_t *stack)
{
    json_auto_t *builds = json_deep_copy(at(stack, "Builds"));

    EACH_FIELD (build, builds) {
        const char *key = build.key + strlen(text_at(stack, "Name")) + 1;
        json_auto_t *spec = import_container_spec(stack, key),
                    *image = json_string(name_for(spec, build.value).text);

        assign(stack, build.key, key, image);
    }
}

bool import_images(struct stack_api *api, struct client *docker, const json_t *project,
                   json_t *stack)
{
    json_auto_t *done = json_object();

    EACH_ITEM (c, at(project, "Containers")) {
        const char *key = text_at(c.value, "Service");
        json_auto_t *spec = import_container_spec(stack, key), *image = NULL;
        json_auto_t *service = stack_scoped_name(text_at(stack, "Name"), key);

        if (spec == NULL || json_object_get(done, key) != NULL)
            continue;
        image = bring(api, docker, text_at(c.value, "Image"),
                      name_for(spec, stack_get(stack, "Builds", text_at(service, ""))).text);
        if (image == NULL)
            return false;
        assign(stack, text_at(service, ""), key, image);
        (void)json_object_set_new(done, key, json_true());
    }
    return true;
}
