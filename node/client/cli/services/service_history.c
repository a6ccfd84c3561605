/* Prints the revisions of a service for `shoal service history`. */
#include "node/client/cli/services/service_history.h"

#include <string.h>

static void add_revision(struct listing *t, const json_t *r)
{
    const char *image = text_at(r, "Image"), *time = text_at(r, "CreatedAt");
    size_t len = strcspn(image, "@");
    char when[64];

    if (strncmp(image + len, "@sha256:", 8) == 0) /* enough to tell two builds of a tag apart */
        len += strlen("@sha256:") + 12;
    listing_addf(t, "%lld", (long long)number_at(r, "Revision"));
    listing_add(t, time[0] == '\0' ? "" : ago(time, when, sizeof(when)));
    listing_add(t, text_at(r, "Author"));
    listing_add(t, text_at(r, "Cause"));
    if (json_is_true(at(r, "Kept")))
        listing_addf(t, "%.*s", (int)len, image);
    else
        listing_add(t, "(spec not kept)");
    listing_add(t, text_at(r, "State"));
    listing_add(t, text_at(r, "Reason"));
}

int service_history_run(struct invocation *in)
{
    static const char *const titles[] = { "REVISION", "CREATED", "AUTHOR", "CAUSE",
                                          "IMAGE",    "OUTCOME", "REASON", NULL };
    json_auto_t *all =
        get_json(in, "/services/%s/history", in_url(in, in->args.positional[0]).text);
    struct listing t;

    if (all == NULL)
        return EXIT_ERROR;
    listing_init(&t, titles);
    for (size_t i = 0; i < json_array_size(all); i++)
        add_revision(&t, json_array_get(all, i));
    return print_listing(in, &t);
}
