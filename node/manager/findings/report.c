/* Turns a row of the table of findings and its particulars into an entry of a health report. */
#include "node/manager/findings/report.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/utf8.h"

#define CODE_OF(constant, code, severity, sentence, remedy) { constant, code },
#define ROW_OF(constant, code, severity, sentence, remedy)  { severity, remedy },

static const struct enum_name codes[] = { FINDING_TABLE(CODE_OF) };
static const struct {
    enum finding_severity severity;
    const char *remedy;
} rows[] = { FINDING_TABLE(ROW_OF) };

const struct enum_names finding_kind_names = { codes, ARRAY_LEN(codes) };
FIELDS_ENUM_DEFINE(finding_severity, FINDING_SEVERITY_LIST);
FIELDS_DEFINE(finding, FINDING_FIELDS);
FIELDS_DEFINE(cluster_health, CLUSTER_HEALTH_FIELDS);

/* Returns the slot for a new finding, or NULL. A full report drops the last of its least severe findings, if the
 * new one is more severe. So a full report that still lists a note has dropped only notes. */
static struct finding *make_room(struct cluster_health *out, enum finding_severity severity)
{
    struct finding *items = out->findings.items, *added;

    if (out->findings.count == HEALTH_FINDINGS_MAX && !out->is_unlimited) {
        struct finding *least = items;

        out->findings_left_out++;
        for (struct finding *f = items; f < items + out->findings.count; f++)
            if (f->severity <= least->severity)
                least = f;
        if (least->severity >= severity)
            return NULL;
        fields_deinit(&finding_type, least);
        *least = items[--out->findings.count];
    }
    added = LIST_ADD(&out->findings);
    if (added == NULL)
        out->err = -ENOMEM;
    return added;
}

static void write_remedy(const char *remedy, const char *const *particulars,
                         char out[OBJECT_TEXT_LEN_MAX])
{
    out[0] = '\0';
    while (*remedy != '\0') {
        size_t len = strlen(out), plain = strcspn(remedy, "{");
        const char *end = strchr(remedy, '}');

        CHECK(end == NULL || (particulars != NULL && *particulars != NULL));
        (void)snprintf(out + len, OBJECT_TEXT_LEN_MAX - len, "%.*s%s", (int)plain, remedy,
                       end == NULL ? "" : *particulars++);
        remedy = end == NULL ? "" : end + 1;
    }
}

struct finding *finding_add_with(struct cluster_health *out, enum finding_kind kind,
                                 const struct id *subject, const char *const *particulars,
                                 const char *format, ...)
{
    char message[OBJECT_TEXT_LEN_MAX], remedy[OBJECT_TEXT_LEN_MAX];
    struct finding *f = make_room(out, rows[kind].severity);
    va_list args;

    out->is_healthy = out->is_healthy && rows[kind].severity != SEVERITY_ERROR;
    if (f == NULL)
        return NULL;
    *f = (struct finding){ .kind = kind, .severity = rows[kind].severity };
    if (subject != NULL)
        f->subject = *subject;
    va_start(args, format);
    (void)vsnprintf(message, sizeof(message), format, args);
    va_end(args);
    write_remedy(rows[kind].remedy, particulars, remedy);
    utf8_repair(message); /* a limit may have cut a character in two */
    utf8_repair(remedy);
    if (str_set(&f->message, message) < 0 || str_set(&f->remedy, remedy) < 0)
        out->err = -ENOMEM;
    return f;
}

const struct finding *finding_find(const struct cluster_health *health, enum finding_kind kind,
                                   const struct id *subject)
{
    for (size_t i = 0; i < health->findings.count; i++) {
        const struct finding *f = &health->findings.items[i];

        if (strcmp(codes[f->kind].text, codes[kind].text) == 0 &&
            (subject == NULL || id_equal(&f->subject, subject)))
            return f;
    }
    return NULL;
}
