/* Prints the certificates that the HTTPS proxies serve. */
#include "node/client/cli/networks/certificates.h"

#include <stdio.h>
#include <string.h>

#include "base/fields/json_each.h"
#include "node/client/cli/commands.h"

#define NAMES "Report.HTTPS.Names"

static void add_cells(struct listing *t, const json_t *name)
{
    const char *end = text_at(name, "NotAfter");
    const char *lack = name == NULL ? "unknown" : end[0] == '\0' ? "none" : NULL;

    listing_add(t, lack != NULL ? lack : text_at(name, "Issuer"));
    listing_addf(t, "%.10s", lack != NULL ? lack : end);
}

void certificates_add_worst(struct listing *t, const json_t *reports, const char *host)
{
    const json_t *worst = NULL;

    EACH_ITEM (node, reports) {
        EACH_ITEM (name, at(node.value, NAMES)) {
            if (strcmp(text_at(name.value, "Host"), host) == 0 &&
                (worst == NULL ||
                 strcmp(text_at(name.value, "NotAfter"), text_at(worst, "NotAfter")) < 0))
                worst = name.value;
        }
    }
    add_cells(t, worst);
}

void certificates_print(const json_t *reports)
{
    static const char *const titles[] = { "PROXY", "HOST", "ISSUER", "EXPIRES", NULL };
    struct listing t;

    listing_init(&t, titles);
    EACH_ITEM (node, reports) {
        EACH_ITEM (name, at(node.value, NAMES)) {
            listing_add(&t, text_at(node.value, "Hostname"));
            listing_add(&t, text_at(name.value, "Host"));
            add_cells(&t, name.value);
        }
    }
    if (t.cells.count > 0) {
        listing_print(&t, LISTING_ALIGNED);
        (void)putchar('\n');
    }
    listing_deinit(&t);
}
