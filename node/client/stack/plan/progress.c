/* Prints the lines of a deploy, whether the managers or the client run it. */
#include "node/client/stack/plan/progress.h"

#include "node/client/cli/output/printable.h"
#include "node/client/stack/file/stack.h"

void stack_say(const char *subject, const char *text)
{
    printable_put(subject, stdout);
    (void)fputs(": ", stdout);
    printable_put(text, stdout);
    (void)putchar('\n');
}

void stack_say_started(const char *service, bool is_new)
{
    stack_say(service, is_new ? "creating" : "updating");
}

void stack_say_ready(const char *service, bool is_job)
{
    stack_say(service, is_job ? "completed" : "ready");
}

bool stack_report_rolled_back(const char *stack)
{
    return stack_report(
        "stack %s was rolled back; --no-rollback keeps a failed deploy and its logs", stack);
}

bool stack_report_partial(const char *stack, bool is_new)
{
    return stack_report("stack %s is deployed in part; deploy again, or run `shoal stack %s %s`",
                        stack, is_new ? "rm" : "rollback", stack);
}
