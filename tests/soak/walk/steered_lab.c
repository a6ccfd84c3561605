/* steered_lab SCENARIO PROGRAM LOGS: a lab whose faults come from standard input, for lab.py. SCENARIO is
 * the text itself.
 *
 * The first line of output has a process in the clients' network, and the nodes' sockets. Each line of input is a fault
 * or "heal". It is answered by a line that is empty, or says what went wrong. The lab ends with the input. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "chaos/lab/steer.h"

static struct scenario scenario;
static struct record record;

static void obey(struct lab *lab, const char *line)
{
    const bool heals = strcmp(line, "heal") == 0;
    struct errmsg why = { "" };

    if ((heals ? lab_heal(lab, &why) : lab_strike(lab, line, &why)) < 0)
        (void)puts(why.text);
    else
        (void)puts(heals && record.finding_count > 0 ? record.findings[0].text : "");
}

static void steer(struct lab *lab)
{
    char line[SCENARIO_LINE_MAX];

    (void)printf("%d", (int)lab_outside(lab));
    for (size_t i = 0; i < record.nodes; i++)
        (void)printf("\t%s", lab_socket(lab, i));
    (void)puts("");
    while (fflush(stdout) == 0 && fgets(line, sizeof(line), stdin) != NULL) {
        line[strcspn(line, "\n")] = '\0';
        obey(lab, line);
    }
}

int main(int argc, char **argv)
{
    struct lab_options options = { .scenario = &scenario, .steer = steer };
    struct errmsg why = { "" };
    int rc;

    if (argc != 4) {
        (void)fputs("usage: steered_lab SCENARIO PROGRAM LOGS\n", stderr);
        return 2;
    }
    options.program = argv[2];
    options.logs = argv[3];
    rc = scenario_parse(slice_of_str(argv[1]), &scenario, &why);
    if (rc == 0)
        rc = lab_run(&options, &record, &why);
    if (rc < 0 && rc != -EINTR)
        (void)fprintf(stderr, "steered_lab: %s\n", why.text);
    record_deinit(&record);
    return rc < 0;
}
