/* Links Compose projects by the networks and the files that their running containers share. */
#include "node/client/stack/import/group.h"

#include <string.h>

#include "base/err.h"

static const char *project_of(const json_t *listed)
{
    return stack_label(listed, "com.docker.compose.project");
}

static const char *name_of(const json_t *listed)
{
    return str_or(text_at(json_array_get(at(listed, "Names"), 0), ""), "/?") + 1;
}

static bool runs(const json_t *listed)
{
    return text_is(listed, "State", "running") || text_is(listed, "State", "restarting");
}

/* On Docker's own networks, containers do not know each other's names. */
static const char *shared_network(const json_t *a, const json_t *b)
{
    EACH_FIELD (n, at(a, "NetworkSettings.Networks")) {
        if (json_object_get(at(b, "NetworkSettings.Networks"), n.key) != NULL &&
            strcmp(n.key, "bridge") != 0 && strcmp(n.key, "host") != 0 &&
            strcmp(n.key, "none") != 0)
            return n.key;
    }
    return NULL;
}

static const char *shared_volume(const json_t *a, const json_t *b)
{
    EACH_ITEM (x, at(a, "Mounts")) {
        EACH_ITEM (y, text_is(x.value, "Type", "volume") ? at(b, "Mounts") : NULL) {
            if (text_is(y.value, "Name", text_at(x.value, "Name")))
                return text_at(x.value, "Name");
        }
    }
    return NULL;
}

/* Returns owned: what `other` shares with a container of the project. NULL: nothing. */
static json_t *link_to(const json_t *all, const char *project, const json_t *other)
{
    EACH_ITEM (c, runs(other) ? all : NULL) {
        if (!runs(c.value) || strcmp(project_of(c.value), project) != 0)
            continue;
        if (shared_network(c.value, other) != NULL)
            return json_sprintf("the network %s with %s", shared_network(c.value, other), project);
        if (*project_of(other) != '\0' && shared_volume(c.value, other) != NULL)
            return json_sprintf("the volume %s with %s", shared_volume(c.value, other), project);
    }
    return NULL;
}

static bool publishes(const json_t *listed)
{
    EACH_ITEM (port, at(listed, "Ports")) {
        if (number_at(port.value, "PublicPort") != 0)
            return true;
    }
    return false;
}

json_t *import_group_find(const json_t *all, const json_t *first, struct errmsg *why)
{
    json_auto_t *group = json_deep_copy(first), *queue = json_array();

    EACH_FIELD (project, first)
        (void)json_array_append_new(queue, json_string(project.key));
    for (size_t i = 0; i < json_array_size(queue); i++) {
        EACH_ITEM (c, all) {
            const char *project = project_of(c.value);
            json_auto_t *link = json_object_get(group, project) != NULL
                                    ? NULL
                                    : link_to(all, text_at(json_array_get(queue, i), ""), c.value);

            if (link != NULL && *project != '\0') {
                (void)json_object_set(group, project, link);
                (void)json_array_append_new(queue, json_string(project));
            } else if (link != NULL && publishes(c.value)) {
                errmsg_set(why, ERR_CONFLICT,
                           "the container %s publishes ports and shares %s, but is of no Compose "
                           "project, so it cannot move along. Make it a service of a project, or "
                           "import with --alone if its clients do not need that network",
                           name_of(c.value), text_at(link, ""));
                return NULL;
            }
        }
    }
    return json_incref(group);
}

json_t *import_group_notes(const json_t *all, const json_t *group, const char *name)
{
    json_t *notes = json_array();

    EACH_ITEM (c, all) {
        json_auto_t *link = json_object_get(group, project_of(c.value)) != NULL
                                ? NULL
                                : link_to(all, name, c.value);

        if (link != NULL)
            (void)json_array_append_new(
                notes,
                json_sprintf("the container %s stays with Docker, and will no longer share %s",
                             name_of(c.value), text_at(link, "")));
    }
    return notes;
}
