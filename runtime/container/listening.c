/* Which ports programs listen on, as the kernel lists them for the container's network namespace. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "runtime/runtime.h"

#define STATE_SYN_RECEIVED 3 /* TCP_SYN_RECV of the kernel */
#define STATE_LISTEN       10

struct sockets {
    uint8_t listening[(UINT16_MAX + 1) / 8]; /* a bit for each port */
    bool has_backlog;
};

/* A line is "0: ADDRESS:PORT ADDRESS:PORT STATE UNSENT:UNREAD ..", all but the first number hexadecimal.
 * UNREAD of a listener counts its connections that were not accepted yet. */
static void add_socket(const char *line, struct sockets *s)
{
    enum { LOCAL_ADDRESS, LOCAL_PORT, REMOTE_PORT, UNREAD, COUNT };
    unsigned long numbers[COUNT] = { 0 }, state = 0; /* what follows each colon */
    char *end = NULL;
    uint16_t port;

    for (size_t i = 0; i < COUNT; i++) {
        line = strchr(line, ':');
        if (line == NULL)
            return;
        numbers[i] = strtoul(++line, &end, 16);
        if (i == REMOTE_PORT)
            state = strtoul(end, NULL, 16);
    }
    port = (uint16_t)numbers[LOCAL_PORT];
    if (state == STATE_LISTEN)
        s->listening[port / 8] |= (uint8_t)(1u << port % 8);
    if (state == STATE_SYN_RECEIVED || (state == STATE_LISTEN && numbers[UNREAD] > 0))
        s->has_backlog = true;
}

/* `family` is "" or "6". */
static FILE *open_table(pid_t pid, const char *name, const char *family)
{
    char path[64];

    (void)snprintf(path, sizeof(path), "/proc/%d/net/%s%s", (int)pid, name, family);
    return fopen(path, "re");
}

/* Counters are much cheaper to read than the table. */
static unsigned long count_sockets(pid_t pid, const char *family)
{
    FILE *f = open_table(pid, "sockstat", family);
    unsigned long count = 0;
    char line[256];

    if (f == NULL)
        return 0;
    while (fgets(line, sizeof(line), f) != NULL) {
        const char *number = strstr(line, "inuse ");

        if (strncmp(line, "TCP", 3) == 0 && number != NULL)
            count = strtoul(number + strlen("inuse "), NULL, 10);
    }
    (void)fclose(f);
    return count;
}

static void add_sockets(pid_t pid, const char *family, struct sockets *s)
{
    FILE *f = open_table(pid, "tcp", family);
    char line[512];

    if (f == NULL)
        return;
    while (fgets(line, sizeof(line), f) != NULL)
        add_socket(line, s);
    (void)fclose(f);
}

static bool has_all(const struct sockets *s, const uint16_t *ports, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if ((s->listening[ports[i] / 8] & 1u << ports[i] % 8) == 0)
            return false;
    return true;
}

bool runtime_container_listens(struct runtime *rt, const char *id, const uint16_t *ports,
                               size_t count)
{
    const struct container_info *info = runtime_container_inspect(rt, id);
    struct sockets s = { .has_backlog = false };

    if (info == NULL || info->pid <= 0)
        return false;
    add_sockets(info->pid, "", &s);
    if (!has_all(&s, ports, count))
        add_sockets(info->pid, "6", &s);
    return has_all(&s, ports, count);
}

bool runtime_container_has_backlog(struct runtime *rt, const char *id)
{
    const struct container_info *info = runtime_container_inspect(rt, id);
    struct sockets s = { .has_backlog = false };

    if (info == NULL || info->pid <= 0)
        return false;
    if (count_sockets(info->pid, "") > 1) /* one is the resolver's */
        add_sockets(info->pid, "", &s);
    if (!s.has_backlog && count_sockets(info->pid, "6") > 0)
        add_sockets(info->pid, "6", &s);
    return s.has_backlog;
}
