/* node/ui/access.h - What a browser may ask. No I/O.
 *
 *     /TOKEN/            the page
 *     /TOKEN/overview    GET /overview
 *     /TOKEN/logs/ID     the last lines of a service's logs
 *
 * The token keeps out other users of the machine. The Host header must be localhost or an address,
 * which keeps out web sites that point their own name at this machine (DNS rebinding). */
#ifndef NODE_UI_ACCESS_H
#define NODE_UI_ACCESS_H

#define UI_TOKEN_LEN 32

struct ui_request {
    const char *method, *path;
    const char *host; /* NULL: no such header */
};

struct ui_decision {
    const char *refusal; /* static text; NULL: allowed */
    unsigned status;     /* of the refusal */
    char api_path[128];  /* to GET; "": the page */
};

struct ui_decision ui_decide(const struct ui_request *r, const char *token);

#endif /* NODE_UI_ACCESS_H */
