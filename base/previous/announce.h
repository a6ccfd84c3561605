/* base/previous/announce.h - For the upgrade from 0.16: lists what that release expects to hear. Pure.
 *
 * It asks each node for its features by name. A leader of that release stops the database of a node
 * that lacks one of them, and its client falls back to weaker deploys. Nothing here is ever read. */
#ifndef BASE_PREVIOUS_ANNOUNCE_H
#define BASE_PREVIOUS_ANNOUNCE_H

/* The value of a flag that only the last release reads. */
#define PREVIOUS_EXPECTS true

/* A node lists these among the plugins of its engine. NULL ends them. */
#define PREVIOUS_FEATURE_TYPE "Task"
extern const char *const previous_features[];

#endif /* BASE_PREVIOUS_ANNOUNCE_H */
