/* Prints the findings of `shoal doctor` with their ways out. */
#include "node/client/cli/system/doctor.h"

#include <stdio.h>
#include <string.h>

#include "base/units.h"
#include "node/client/cli/networks/certificates.h"
#include "node/client/cli/output/alike.h"
#include "node/client/cli/output/printable.h"

/* More would not fit a screen, so those that are alike are then told once. */
#define FINDINGS_IN_FULL 10

static void print_finding(const json_t *f, FILE *out)
{
    (void)fprintf(out, "%s: ", text_at(f, "Severity"));
    printable_put(text_at(f, "Message"), out);
    (void)fputs("\n    ", out);
    printable_put(text_at(f, "Remedy"), out);
    (void)fputc('\n', out);
}

void doctor_print_findings(const json_t *findings, bool lists_all, FILE *out)
{
    static const char *const severities[] = { "error", "warning", "note" };
    const size_t count = json_array_size(findings);
    bool has_folded = false;
    struct alike alike;

    alike_init(&alike);
    for (size_t i = 0; !lists_all && count > FINDINGS_IN_FULL && i < count; i++) {
        const json_t *f = json_array_get(findings, i);

        alike_add(&alike, NULL,
                  (const char *const[]){ text_at(f, "Severity"), text_at(f, "Code"),
                                         text_at(f, "Message"), text_at(f, "Remedy"), NULL });
        has_folded = has_folded || alike_is_repetition(&alike, i);
    }
    for (size_t k = 0; k < ARRAY_LEN(severities); k++) {
        for (size_t i = 0; i < count; i++) {
            const json_t *f = json_array_get(findings, i);

            if (!text_is(f, "Severity", severities[k]) || alike_is_repetition(&alike, i))
                continue;
            print_finding(f, out);
            alike_print_others(&alike, i, out);
        }
    }
    alike_deinit(&alike);
    if (has_folded)
        (void)fprintf(out, "`shoal doctor --all` lists these %zu findings one by one\n", count);
}

static void print_nodes(const json_t *probes)
{
    static const char *const titles[] = {
        "HOSTNAME", "LOAD", "FREE MEMORY", "FREE DISK", "CERTIFICATE EXPIRES", NULL
    };
    struct listing t;

    listing_init(&t, titles);
    for (size_t i = 0; i < json_array_size(probes); i++) {
        const json_t *p = json_array_get(probes, i);

        if (strcmp(text_at(p, "Result"), "answered") != 0)
            continue;
        listing_add(&t, text_at(p, "Hostname"));
        listing_addf(&t, "%lld%%", (long long)number_at(p, "Report.LoadPercent"));
        listing_addf(&t, "%.1f GiB", (double)number_at(p, "Report.MemoryFreeBytes") / GIB);
        listing_addf(&t, "%.1f GiB", (double)number_at(p, "Report.DiskFreeBytes") / GIB);
        listing_addf(&t, "%.10s", text_at(p, "Report.CertificateEnd"));
    }
    listing_print(&t, LISTING_ALIGNED);
    listing_deinit(&t);
    (void)putchar('\n');
    certificates_print(probes);
}

static void print_report(const json_t *health, bool lists_all)
{
    long long left_out = (long long)number_at(health, "FindingsLeftOut");

    if (number_at(health, "Nodes") > 0)
        (void)printf("%lld of %lld nodes ready, %lld of %lld managers reachable, %lld of %lld "
                     "services converged\n",
                     (long long)number_at(health, "NodesReady"),
                     (long long)number_at(health, "Nodes"),
                     (long long)number_at(health, "ManagersReachable"),
                     (long long)number_at(health, "Managers"),
                     (long long)number_at(health, "ServicesConverged"),
                     (long long)number_at(health, "Services"));
    doctor_print_findings(at(health, "Findings"), lists_all, stdout);
    if (left_out > 0)
        (void)printf("and %lld more findings\n", left_out);
    if (json_array_size(at(health, "Findings")) == 0)
        (void)printf("no problems found\n");
}

int doctor_run(struct invocation *in)
{
    const char *format = args_text(&in->args, "format", "table");
    json_auto_t *health = NULL;

    if (strcmp(format, "table") != 0 && strcmp(format, "json") != 0) {
        (void)fprintf(stderr, "shoal: --format %s: must be table or json\n", format);
        return EXIT_USAGE;
    }
    health = get_json(in, "/health/cluster");
    if (health == NULL)
        return EXIT_ERROR;
    if (strcmp(format, "table") == 0 && args_flag(&in->args, "nodes"))
        print_nodes(at(health, "NodeReports"));
    if (strcmp(format, "json") == 0)
        (void)print_inspected(health);
    else
        print_report(health, args_flag(&in->args, "all"));
    return json_is_true(at(health, "Healthy")) ? EXIT_OK : EXIT_ERROR;
}
