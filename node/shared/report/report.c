/* Defines the field tables of the reports of nodes. */
#include "node/shared/report/report.h"

#include <errno.h>
#include <string.h>

FIELDS_ENUM_DEFINE(node_route, NODE_ROUTE_LIST);
FIELDS_DEFINE(node_path, NODE_PATH_FIELDS);
FIELDS_DEFINE(refused_source, REFUSED_SOURCE_FIELDS);
FIELDS_ENUM_DEFINE(refusal_cause, REFUSAL_CAUSE_LIST);
FIELDS_DEFINE(refused_link, REFUSED_LINK_FIELDS);
FIELDS_DEFINE(crashed_container, CRASHED_CONTAINER_FIELDS);
FIELDS_DEFINE(misdirected_port, MISDIRECTED_PORT_FIELDS);
FIELDS_DEFINE(hidden_name, HIDDEN_NAME_FIELDS);
FIELDS_DEFINE(node_report, NODE_REPORT_FIELDS);
FIELDS_DEFINE(docker_question, DOCKER_QUESTION_FIELDS);
FIELDS_DEFINE(docker_volume, DOCKER_VOLUME_FIELDS);
FIELDS_DEFINE(docker_volumes, DOCKER_VOLUMES_FIELDS);
FIELDS_ENUM_DEFINE(probe_result, PROBE_RESULT_LIST);
FIELDS_DEFINE(node_probe, NODE_PROBE_FIELDS);
FIELDS_DEFINE(survey, SURVEY_FIELDS);

/* Returns the entry with that name, or else one that may be overwritten; NULL: no memory. */
static struct crashed_container *entry_for(struct crashed_container_list *all, const char *name)
{
    struct crashed_container *oldest = all->items;

    for (size_t i = 0; i < all->count; i++) {
        if (strcmp(str_or_empty(all->items[i].name), name) == 0)
            return &all->items[i];
        if (all->items[i].times.last < oldest->times.last)
            oldest = &all->items[i];
    }
    if (all->count < REPORT_CRASHED_MAX)
        return LIST_ADD(all);
    oldest->times = (struct crash_times){ 0 };
    return oldest;
}

int crashed_containers_add(struct crashed_container_list *all, const char *name, wall_ns at,
                           int exit_code, bool is_out_of_memory)
{
    struct crashed_container *c = entry_for(all, name);

    if (c == NULL || str_set(&c->name, name) < 0)
        return -ENOMEM;
    c->exit_code = exit_code;
    crash_times_add(&c->times, at, is_out_of_memory);
    return 0;
}
