/* base/text/cluster_registry.h - Defines the registry that stands in the names of images that a
 * deploy has built. */
#ifndef BASE_TEXT_CLUSTER_REGISTRY_H
#define BASE_TEXT_CLUSTER_REGISTRY_H

/* No host has this name (RFC 9476) and none is asked, so only nodes can have such an image. */
#define CLUSTER_REGISTRY "shoal.alt"
/* Follows the stack's name in the images that carry the paths of its project. */
#define PROJECT_FILES_SUFFIX "-project-files"

struct cluster_repository {
    char text[256];
};

/* "shoal.alt/shop-web" for "Shop_web", which is the name of a service or of an image. */
struct cluster_repository cluster_repository_of(const char *name);

#endif /* BASE_TEXT_CLUSTER_REGISTRY_H */
