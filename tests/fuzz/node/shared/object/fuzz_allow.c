/* The label with a service's network rules; what follows the last newline is the name of its stack. */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "node/shared/object/allow.h"
#include "node/shared/object/stack.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

/* What the leader writes for a task means the same on its node. */
static void check_rule(struct allow_rule *r, const struct str_map *labels)
{
    char text[ALLOW_RULE_TEXT_MAX];
    struct allow_rule again;
    struct errmsg why;
    const char *at;

    if (!allow_resolve(r, labels))
        return;
    at = allow_format(r, text);
    CHECK(allow_next(&at, &again, &why) == 1 && *at == '\0');
    CHECK(allow_resolve(&again, labels));
    CHECK(strcmp(again.source, r->source) == 0 && again.port == r->port &&
          again.is_udp == r->is_udp);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    char *text = calloc(1, len + 1), *stack;
    struct str_map labels = { 0 };
    struct errmsg why = { "" };
    struct allow_rule r;
    const char *at = text;
    bool is_admitted;
    int rc;

    CHECK(text != NULL);
    memcpy(text, data, len);
    stack = strrchr(text, '\n');
    if (stack != NULL) {
        *stack = '\0';
        CHECK(str_map_set(&labels, STACK_LABEL, stack + 1) == 0);
    }
    CHECK(str_map_set(&labels, LABEL_ALLOW, text) == 0);
    is_admitted = allow_check(&labels, &why) == 0;
    while ((rc = allow_next(&at, &r, &why)) != 0) {
        CHECK(rc > 0 || !is_admitted);
        if (rc > 0)
            check_rule(&r, &labels);
    }
    str_map_clear(&labels);
    free(text);
    return 0;
}
