/* Prints what keeps a service from running as its spec says. */
#include "node/client/cli/services/service_why.h"

#include <stdio.h>
#include <string.h>

#include "node/client/cli/client/service_progress.h"
#include "node/client/cli/output/printable.h"
#include "node/shared/object/revision.h"

static void add_reason(struct listing *t, const char *slot, const json_t *reason)
{
    const char *state = text_at(reason, "State");
    char when[64];

    listing_add(t, slot);
    if (at(reason, "Since") != NULL)
        listing_addf(t, "%s%s%s", state, state[0] == '\0' ? "" : " ",
                     ago(text_at(reason, "Since"), when, sizeof(when)));
    else
        listing_add(t, state);
    listing_add(t, text_at(reason, "Code"));
    listing_add(t, text_at(reason, "Message"));
}

static void print_table(const json_t *why)
{
    static const char *const titles[] = { "TASK", "STATE", "REASON", "EXPLANATION", NULL };
    const json_t *reasons = at(why, "Reasons"), *slots = at(why, "Places");
    const char *name = text_at(why, "Name");
    long long left_out = (long long)number_at(why, "PlacesLeftOut");
    struct listing t;
    int outcome;

    printable_printf(stdout, "%s: ", name);
    printable_put(text_at(why, "Message"), stdout);
    (void)putchar('\n');
    if (enum_parse(&outcome_state_names, text_at(why, "Verdict"), &outcome) == 0 &&
        outcome != OUTCOME_DONE && outcome != OUTCOME_IN_PROGRESS) {
        (void)printf("its last change %s: ", outcome_phrase((enum outcome_state)outcome));
        printable_put(text_at(why, "VerdictReason"), stdout);
        (void)putchar('\n');
    }
    if (json_array_size(reasons) + json_array_size(slots) == 0)
        return;
    listing_init(&t, titles);
    for (size_t i = 0; i < json_array_size(reasons); i++)
        add_reason(&t, "-", json_array_get(reasons, i));
    EACH_ITEM (slot, slots)
        add_reason(&t, service_replica_name(why, slot.value).text, slot.value);
    listing_print(&t, LISTING_ALIGNED);
    listing_deinit(&t);
    if (left_out > 0)
        (void)printf("and %lld more tasks\n", left_out);
}

int service_why_run(struct invocation *in)
{
    const char *format = args_text(&in->args, "format", "table");
    json_auto_t *why = NULL;

    if (strcmp(format, "table") != 0 && strcmp(format, "json") != 0) {
        (void)fprintf(stderr, "shoal: --format %s: must be table or json\n", format);
        return EXIT_USAGE;
    }
    why = get_json(in, "/services/%s/why?ports=true", in_url(in, in->args.positional[0]).text);
    if (why == NULL)
        return EXIT_ERROR;
    if (strcmp(format, "json") == 0)
        (void)print_inspected(why);
    else
        print_table(why);
    return EXIT_OK;
}
