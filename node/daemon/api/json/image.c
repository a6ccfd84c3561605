/* node/daemon/api/json/image.c - Builds the JSON of images for Docker's clients. An image's config blob is
 * JSON from outside, so missing fields and those of the wrong type are left empty. */
#include "node/daemon/api/json/image.h"
#include "base/attr.h"
#include "base/slice.h"
#include "base/text/reference.h"

#include "base/fields/json_builder.h"
#include "base/fields/json_each.h"
#include "base/time/time_text.h"
#include "node/daemon/api/json/list.h"
#include "node/daemon/api/json/unset.h"

json_t *image_names_json(const char *const *names)
{
    json_t *list = json_array();

    for (; names != NULL && *names != NULL; names++)
        list_json_add(&list, json_string(reference_familiar(*names)));
    return list;
}

/* The config blob; JSON null where it is no JSON. */
static json_t *config_of(const struct image_info *image)
{
    json_t *config = image->config != NULL ? json_loads(image->config, 0, NULL) : NULL;

    return config != NULL ? config : json_null();
}

/* A new reference to a field, or null. */
static json_t *field(const json_t *object, const char *name)
{
    json_t *value = json_object_get(object, name);

    return value != NULL ? json_incref(value) : json_null();
}

json_t *image_summary_json(const struct image_info *image)
{
    struct json_builder b = { 0 };
    json_auto_t *config = config_of(image);

    json_put_int(&b, "Containers", (json_int_t)image->container_count);
    json_put_int(&b, "Created", (json_int_t)(image->created / (wall_ns)NS_PER_S));
    json_put_text(&b, "Id", image->id);
    json_put(&b, "Labels", field(json_object_get(config, "config"), "Labels"));
    json_put_text(&b, "ParentId", "");
    json_put(&b, "RepoDigests", image_names_json(image->repo_digests));
    json_put(&b, "RepoTags", image_names_json(image->names));
    json_put_int(&b, "SharedSize", -1);
    json_put_int(&b, "Size", (json_int_t)image->size);
    json_put_int(&b, "VirtualSize", (json_int_t)image->size);
    return json_built(&b);
}

json_t *image_manifests_json(const struct image_info *image, json_t *containers)
{
    struct json_builder b = { 0 };
    bool has_variant = image->variant != NULL && image->variant[0] != '\0';
    json_t *descriptor =
        json_pack("{s:s,s:s,s:I}", "mediaType", image->manifest_type, "digest",
                  image->manifest_digest, "size", (json_int_t)image->manifest_size);
    json_t *data;

    json_put_text(&b, "Platform.architecture", image->architecture);
    json_put_text(&b, "Platform.os", image->os);
    json_put_optional_text(&b, "Platform.variant", has_variant ? image->variant : NULL);
    json_put(&b, "Containers", containers);
    json_put_int(&b, "Size.Unpacked", (json_int_t)image->size);
    data = json_built(&b);
    json_put_text(&b, "ID", image->manifest_digest);
    json_put(&b, "Descriptor", descriptor);
    json_put_bool(&b, "Available", true);
    json_put_int(&b, "Size.Content", (json_int_t)image->blob_size);
    json_put_int(&b, "Size.Total", (json_int_t)image->blob_size + (json_int_t)image->size);
    json_put_text(&b, "Kind", "image");
    json_put(&b, "ImageData", data);
    return json_pack("[o]", json_built(&b));
}

json_t *image_detail_json(const struct image_info *image)
{
    struct json_builder b = { 0 };
    char created[TIME_TEXT_MAX], never[TIME_TEXT_MAX];
    json_auto_t *config = config_of(image);

    time_format(image->created, created);
    time_format(0, never);
    json_put_text(&b, "Id", image->id);
    json_put(&b, "RepoTags", image_names_json(image->names));
    json_put(&b, "RepoDigests", image_names_json(image->repo_digests));
    json_put_text(&b, "Parent", "");
    json_put_text(&b, "Comment", json_field_text(config, "comment"));
    json_put_text(&b, "Created", created);
    json_put_text(&b, "DockerVersion", json_field_text(config, "docker_version"));
    json_put_text(&b, "Author", json_field_text(config, "author"));
    json_put(&b, "Config",
             json_is_object(json_object_get(config, "config")) ? field(config, "config")
                                                               : json_object());
    json_put_text(&b, "Architecture", image->architecture);
    json_put_text(&b, "Variant", str_or_empty(image->variant));
    json_put_text(&b, "Os", str_or(image->os, "linux"));
    json_put_int(&b, "Size", (json_int_t)image->size);
    json_put_int(&b, "VirtualSize", (json_int_t)image->size);
    json_put_text(&b, "GraphDriver.Name", "overlayfs");
    json_put(&b, "GraphDriver.Data", json_null());
    json_put_text(&b, "RootFS.Type", "layers");
    json_put(&b, "RootFS.Layers", field(json_object_get(config, "rootfs"), "diff_ids"));
    json_put_text(&b, "Metadata.LastTagTime", never);
    return unset_add(json_built(&b), UNSET_OF_IMAGE);
}

json_t *image_history_json(const struct image_info *image)
{
    struct json_builder b = { 0 };
    json_t *config = config_of(image), *list = json_array();
    json_t *history = json_object_get(config, "history");
    size_t steps = json_array_size(history), layer = image->layer_count;

    if (steps == 0) /* not recorded: one for each layer */
        steps = json_array_size(json_object_get(json_object_get(config, "rootfs"), "diff_ids"));
    for (size_t i = steps; i-- > 0;) { /* newest first */
        const json_t *step = json_array_get(history, i);
        const char *created = json_field_text(step, "created");
        bool is_top = i + 1 == steps;
        bool has_layer = layer > 0 && !json_is_true(json_object_get(step, "empty_layer"));
        uint64_t size = has_layer ? image->layer_sizes[--layer] : 0;
        wall_ns at = image->created;

        IGNORE(time_parse(slice_of_str(created), &at)); /* else the image's */
        json_put_text(&b, "Id", is_top ? image->id : "<missing>");
        json_put_int(&b, "Created", (json_int_t)(at / (wall_ns)NS_PER_S));
        json_put_text(&b, "CreatedBy", json_field_text(step, "created_by"));
        json_put(&b, "Tags", is_top ? image_names_json(image->names) : json_null());
        json_put_int(&b, "Size", (json_int_t)size);
        json_put_text(&b, "Comment", json_field_text(step, "comment"));
        list_json_add(&list, json_built(&b));
    }
    json_decref(config);
    return list;
}
