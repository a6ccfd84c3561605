/* node/client/stack/import/docker.h - Reads a Compose project from a Docker Engine on this machine, and stops and
 * starts its containers.
 *
 * A project is a JSON object:
 *
 *     { "Name": PROJECT, "Dir": its working directory, "Files": [PATH], "EnvFiles": [PATH],
 *       "Containers": [ its containers' inspections, each with these members added:
 *                       "Service": its key in the files,
 *                       "NetworkKeys": the keys in the files of its networks,
 *                       "ImageConfig": the settings of its image, unless that is gone,
 *                       and in each mount of a volume, "Options": those with which Docker mounts it ],
 *       "Link": why it moves along, as in group.h, "Notes": [ on containers that stay ], "Networks": [ all of Docker's ],
 *       "Others": [ the other containers, with "Name", "State.Running", "Config.Labels" and "Mounts" as in an inspection,
 *                   their "Project", and whether it "MovesAlong"; the caller adds the "Roots" of one that does ],
 *       "Owners": { "Users": uid_map, "Groups": gid_map }, only if the containers see other owners than the host }
 *
 * False or NULL: the error has been printed. */
#ifndef NODE_CLIENT_STACK_IMPORT_DOCKER_H
#define NODE_CLIENT_STACK_IMPORT_DOCKER_H

#include "node/client/stack/file/stack.h"

/* Reads the Compose project `name` from Docker, or the only running project if `name` is NULL, and unless
 * `is_alone` those that have to move with it, beginning with the group `along` (group.h). `engine` is Docker's answer to GET /info. Returns an owned array. */
json_t *docker_read_projects(struct client *docker, const json_t *engine, const char *name,
                             bool is_alone, const json_t *along);

/* Inspects the container again, and returns Docker's answer. The caller owns it. */
json_t *docker_inspect(struct client *docker, const json_t *container);

static inline bool docker_is_running(const json_t *container)
{
    return json_is_true(at(container, "State.Running"));
}

/* `order` is an array of arrays of containers: each array depends only on those before it. The first function
 * stops them from the last array to the first. The second starts all that it can. */
bool docker_stop(struct client *docker, const json_t *order);
bool docker_start(struct client *docker, const json_t *order);

/* Keeps the stopped containers from starting with the next dockerd. It only warns of a failure. */
void docker_keep_stopped(struct client *docker, const json_t *project);

#endif /* NODE_CLIENT_STACK_IMPORT_DOCKER_H */
