/* node/client/ui/access.h - Decides which requests of a browser `shoal ui` serves. It does no I/O.
 *
 *     /TOKEN/            the page, and below it its files
 *     /TOKEN/overview    GET /overview
 *     /TOKEN/usage/ID    recent CPU and memory of the tasks of a service or a node
 *     /TOKEN/logs/ID/N   the last N lines of each task of a service; without /N 100
 *     /TOKEN/points/NAME the points of a volume; with `marks` instead, what they were taken for
 *
 * The token keeps out other users of the machine. The Host header must be localhost or an address,
 * which keeps out web sites that point their own name at this machine (DNS rebinding). */
#ifndef NODE_CLIENT_UI_ACCESS_H
#define NODE_CLIENT_UI_ACCESS_H

#include "node/client/ui/files.h"

#define UI_TOKEN_LEN      32
#define UI_HOURS_MAX      168
#define UI_LINES_MAX      5000
#define UI_VOLUME_LEN_MAX 253

struct ui_request {
    const char *method, *path;
    const char *host; /* NULL: no such header */
};

struct ui_decision {
    const char *refusal;        /* static text; NULL: allowed */
    unsigned status;            /* of the refusal */
    const struct ui_file *file; /* to send; NULL: GET api_path */
    char api_path[UI_VOLUME_LEN_MAX + 64];
};

struct ui_decision ui_decide(const struct ui_request *r, const char *token);

#endif /* NODE_CLIENT_UI_ACCESS_H */
