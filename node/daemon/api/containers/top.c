/* node/daemon/api/containers/top.c - Serves /containers/ID/top, a container's processes: it cuts the table
 * that ps prints into cells. */
#include <string.h>

#include "node/daemon/api/http/server.h"
#include "node/daemon/api/images/pull.h"
#include "node/daemon/api/json/list.h"

#define BLANK " \t"

/* The last column has the rest of the line. `max` = 0: as many as there are. */
static json_t *cells(const char *line, size_t len, size_t max)
{
    const char *end = line + len;
    json_t *list = json_array();

    for (size_t count = 1;; count++) {
        size_t word;

        line += MIN(strspn(line, BLANK), (size_t)(end - line));
        if (line == end)
            return list;
        word =
            count == max ? (size_t)(end - line) : MIN(strcspn(line, BLANK), (size_t)(end - line));
        list_json_add(&list, text_json(slice_of(line, word)));
        line += word;
    }
}

static json_t *table_json(const char *table)
{
    size_t len = strcspn(table, "\n");
    json_t *titles = cells(table, len, 0), *processes = json_array();
    size_t columns = json_array_size(titles);

    for (table += len; *table == '\n'; table += len) {
        len = strcspn(++table, "\n");
        list_json_add(&processes, cells(table, len, columns));
    }
    return json_pack("{s:o,s:o}", "Titles", titles, "Processes", processes);
}

static void on_listed(void *owner, int err, const char *message, const char *table)
{
    struct request *r = owner;

    if (err == 0)
        events_of_container(r->api, "top", r->args[0], json_object());
    reply_result_json(r, err, message, MHD_HTTP_OK, err < 0 ? NULL : table_json(table));
}

void handle_container_top(struct request *r)
{
    struct runtime *rt = request_runtime(r);
    const struct container_info *info = rt != NULL ? request_container(r) : NULL;
    const char *arguments = request_query(r, "ps_args");

    if (info == NULL)
        return;
    request_hold(r);
    runtime_container_processes(rt, info->spec->id,
                                arguments == NULL || arguments[0] == '\0' ? "-ef" : arguments,
                                on_listed, r);
}
