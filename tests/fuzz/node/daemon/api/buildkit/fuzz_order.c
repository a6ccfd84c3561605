/* The two requests of a build, framed; the second is also read as one to prune. Each refusal has a reason. */
#include "base/check.h"
#include "node/daemon/api/buildkit/order.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct slice rest = slice_of(data, len), first;
    Bk__Solve *solve = message_next(&rest, &first) > 0 ? MESSAGE_UNPACK(solve, first) : NULL;
    Bk__BridgeSolve *bridge = MESSAGE_UNPACK(bridge_solve, rest);
    Bk__Prune *prune = MESSAGE_UNPACK(prune, rest);
    struct build_prune filter = { 0 };
    struct order order = { 0 };
    struct errmsg why = { "" };

    if (solve != NULL && bridge != NULL)
        CHECK(order_read(&order, solve, bridge, &why) == 0 || why.text[0] != '\0');
    if (prune != NULL)
        CHECK(order_read_filters((struct str_list){ prune->filters, prune->n_filters }, &filter,
                                 &why) == 0 ||
              why.text[0] != '\0');
    order_deinit(&order);
    message_free(solve);
    message_free(bridge);
    message_free(prune);
    return 0;
}
