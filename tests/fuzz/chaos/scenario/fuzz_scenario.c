/* Scenario files: any text is read or refused with a reason, and what is read can be planned. */
#include <stdlib.h>

#include "base/check.h"
#include "chaos/scenario/check.h"
#include "chaos/scenario/plan.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct scenario *s = malloc(sizeof(*s));
    struct errmsg why = { "" };
    struct fault_plan plan;

    CHECK(s != NULL);
    if (scenario_parse(slice_of(data, len), s, &why) < 0) {
        CHECK(why.text[0] != '\0');
    } else {
        CHECK(scenario_check_names(s, &(struct stack_names){}, &why) == 0 || why.text[0] != '\0');
        if (fault_plan_make(s, 1, &plan) == 0)
            for (size_t i = 1; i < plan.count; i++)
                CHECK(plan.events[i - 1].phase <= plan.events[i].phase);
        fault_plan_deinit(&plan);
    }
    free(s);
    return 0;
}
