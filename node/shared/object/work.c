/* Notes which service the daemon is working on, and quarantines one that crashes it. */
#include "node/shared/object/work.h"

#include <errno.h>

#include "base/log.h"

#define QUARANTINED(work)                                                                    \
    "quarantined, because the daemon crashed twice while it " work "; update or remove the " \
    "service"

static struct {
    struct work_history *history;
    struct work_record present; /* without a service: none */
    bool was_skipped[WORK_RECORDS_MAX];
} work;

void work_setup(struct work_history *history)
{
    memset(&work, 0, sizeof(work));
    work.history = history;
}

const char *work_quarantine_text(enum work_area area)
{
    static const char *const texts[WORK_AREA_COUNT] = {
        [WORK_CONTROL] = QUARANTINED("planned the service's tasks"),
        [WORK_DISPATCH] = QUARANTINED("sent the service to the nodes"),
        [WORK_AGENT] = QUARANTINED("ran a task of the service"),
        [WORK_ROUTING] = QUARANTINED("set up the service's names and ports"),
        [WORK_API] = QUARANTINED("showed the service"),
        [WORK_EXPLAIN] = QUARANTINED("explained the service's state"),
    };

    return texts[area];
}

/* WORK_RECORDS_MAX: it has never crashed. */
static size_t find_present(void)
{
    for (size_t i = 0; i < WORK_RECORDS_MAX; i++) {
        const struct work_record *r = &work.history->records[i];

        if (r->crashes == 0)
            break;
        if (r->area == work.present.area && r->version == work.present.version &&
            id_equal(&r->service, &work.present.service))
            return i;
    }
    return WORK_RECORDS_MAX;
}

bool work_begin(enum work_area area, const struct id *service, uint64_t version)
{
    size_t i;

    if (work.history == NULL)
        return true;
    work.present = (struct work_record){ .version = version, .area = area, .service = *service };
    i = find_present();
    if (i == WORK_RECORDS_MAX || work.history->records[i].crashes < WORK_CRASHES_MAX)
        return true;
    work_end();
    if (!work.was_skipped[i])
        log_error("daemon", "service %s: %s", service->text, work_quarantine_text(area));
    work.was_skipped[i] = true;
    return false;
}

void work_end(void)
{
    if (work.history != NULL)
        work.present.service = (struct id){ 0 };
}

bool work_count_crash(uint64_t now_s)
{
    struct work_record *records;
    size_t i;

    if (work.history == NULL || id_is_none(&work.present.service))
        return false;
    records = work.history->records;
    i = find_present();
    if (i == WORK_RECORDS_MAX) {
        memmove(records + 1, records, (WORK_RECORDS_MAX - 1) * sizeof(*records));
        i = 0;
        records[i] = work.present;
    }
    if (now_s - records[i].crashed_at_s > WORK_FORGET_S && now_s > records[i].crashed_at_s)
        records[i].crashes = 0;
    records[i].crashed_at_s = now_s;
    records[i].crashes++;
    return true;
}

int work_list_quarantined(struct service_problem_list *out)
{
    for (size_t i = 0; i < WORK_RECORDS_MAX; i++) {
        const struct work_record *r;
        struct service_problem *p;

        if (!work.was_skipped[i] || work.history->records[i].area == WORK_ROUTING)
            continue;
        r = &work.history->records[i];
        p = LIST_ADD(out);
        if (p == NULL || str_set(&p->message, work_quarantine_text(r->area)) < 0)
            return -ENOMEM;
        p->service_id = r->service;
        p->spec_version = r->version;
        p->is_quarantined = true;
    }
    return 0;
}
