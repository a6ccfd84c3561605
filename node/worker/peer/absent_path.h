/* node/worker/peer/absent_path.h - Tells a path that does not exist yet from one whose disk or share is not mounted. */
#ifndef NODE_WORKER_PEER_ABSENT_PATH_H
#define NODE_WORKER_PEER_ABSENT_PATH_H

enum path_presence {
    PATH_MAY_EXIST,
    PATH_IS_AWAY,   /* it is missing, but a mount may bring it back */
    PATH_IS_ABSENT, /* it is missing, and nothing suggests that */
};

/* Blocks, but touches no share. `root` is the machine's root directory: "", except in tests. */
enum path_presence path_presence(const char *root, const char *path);

#endif /* NODE_WORKER_PEER_ABSENT_PATH_H */
