/* node/client/stack/import/images.h - Gives a stack the very images that the containers of its Compose project run.
 * Their tags may mean a newer version by now, which could convert the data or fail on it. */
#ifndef NODE_CLIENT_STACK_IMPORT_IMAGES_H
#define NODE_CLIENT_STACK_IMPORT_IMAGES_H

#include "node/client/stack/plan/api.h"

/* Loads the images from Docker into the node, and names them in the specs of `stack`, whose "Builds" lose those
 * services. False: the error has been printed. */
bool import_images(struct stack_api *api, struct client *docker, const json_t *project,
                   json_t *stack);

/* Only names the images of the "Builds", so that the managers can check the stack before it has them. */
void import_name_built_images(json_t *stack);

#endif /* NODE_CLIENT_STACK_IMPORT_IMAGES_H */
