/* node/daemon/api/buildkit/order.h - Translates what buildx asks for into the options of a build. It refuses all that it
 * does not know. */
#ifndef NODE_DAEMON_API_BUILDKIT_ORDER_H
#define NODE_DAEMON_API_BUILDKIT_ORDER_H

#include "node/daemon/api/buildkit/message.h"
#include "runtime/build.h"

#define ORDER_OPTIONS_MAX 4096
#define ORDER_ITEM_MAX    1024      /* bytes of one item of a list */
#define ORDER_LINK        "target:" /* as the place of a context, before the ID of another build */
#define ORDER_WAY_OUT                                                                          \
    "is not supported by Shoal's builder; do without it, or run BuildKit in a container with " \
    "`docker buildx create --use`"

struct order { /* begins zeroed */
    struct build_options options;
    char *session;        /* empty: none */
    char *upload;         /* the path of the context, if that is an archive on the session */
    bool pulls;           /* also the images that are here */
    bool pushes;          /* the image, under each of its names */
    bool may_have_policy; /* only the session can tell */
    bool names_cache;     /* one that cannot be used; it gets a warning */
};

/*   ERR_UNSUPPORTED, ERR_INVALID, ERR_TOO_LARGE, -ENOMEM */
NODISCARD int order_read(struct order *o, const Bk__Solve *solve, const Bk__BridgeSolve *bridge,
                         struct errmsg *why);
NODISCARD int order_set_output(struct order *o, const char *type, struct errmsg *why);
NODISCARD int order_set_output_option(struct order *o, const char *key, const char *value,
                                      struct errmsg *why);
/* The images after the first BUILD_CACHE_IMAGES_MAX only get a warning.  -ENOMEM */
NODISCARD int order_add_cache_image(struct order *o, const char *image);
NODISCARD int order_use_directories(struct order *o); /* the client's, for context and Dockerfile */
bool order_says_true(const char *value);              /* by the spellings of Go's ParseBool() */
void order_deinit(struct order *o);

/* The filters of `buildx prune` and `buildx du`, into the `id` and `type` of *out. */
NODISCARD int order_read_filters(struct str_list filters, struct build_prune *out,
                                 struct errmsg *why);

#endif /* NODE_DAEMON_API_BUILDKIT_ORDER_H */
