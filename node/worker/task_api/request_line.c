/* Reads the subject of a request from its path. The API itself checks the request, so whatever is
 * strange is simply left to it. */
#include "node/worker/task_api/request_line.h"

#include <string.h>

static bool skip(const char **at, const char *prefix)
{
    const bool has = strncmp(*at, prefix, strlen(prefix)) == 0;

    *at += has ? strlen(prefix) : 0;
    return has;
}

/* Docker lists names with a slash before them, and takes them so. */
static bool take_name(const char **at, char name[REQUEST_NAME_MAX])
{
    size_t len;

    (void)(skip(at, "/") || skip(at, "%2F") || skip(at, "%2f"));
    len = strcspn(*at, "/? ");
    if (len == 0 || len >= REQUEST_NAME_MAX)
        return false;
    memcpy(name, *at, len);
    name[len] = '\0';
    *at += len;
    return true;
}

/* `line` is "METHOD PATH VERSION". */
static enum request_subject read_line(const char *line, char name[REQUEST_NAME_MAX])
{
    const char *at = line + strcspn(line, " ");

    at += *at == ' ';
    if (skip(&at, "http://"))
        at += strcspn(at, "/ ");
    if (skip(&at, "/v1."))
        at += strspn(at, "0123456789");
    if (skip(&at, "/exec/"))
        return take_name(&at, name) ? SUBJECT_EXEC : SUBJECT_OTHER;
    if (!skip(&at, "/containers/") || !take_name(&at, name))
        return SUBJECT_OTHER;
    if (skip(&line, "DELETE "))
        return *at == '/' ? SUBJECT_OTHER : SUBJECT_REMOVAL;
    if (!skip(&at, "/") || strchr("? ", *at) != NULL)
        return SUBJECT_OTHER; /* such as /containers/json */
    if (skip(&line, "POST "))
        return skip(&at, "stop") || skip(&at, "start") || skip(&at, "restart") ? SUBJECT_ORDER
                                                                               : SUBJECT_CONTAINER;
    return skip(&line, "GET ") && skip(&at, "json") ? SUBJECT_INSPECTION : SUBJECT_CONTAINER;
}

enum request_subject request_line_read(struct slice start, char name[REQUEST_NAME_MAX])
{
    const size_t len = start.len < REQUEST_LINE_PEEK ? start.len : REQUEST_LINE_PEEK;
    char line[REQUEST_LINE_PEEK + 1];

    if (len == 0 || (len < REQUEST_LINE_PEEK && memchr(start.ptr, '\n', len) == NULL))
        return SUBJECT_UNDECIDED;
    memcpy(line, start.ptr, len);
    line[len] = '\0';
    line[strcspn(line, "\r\n")] = '\0';
    return read_line(line, name);
}
