/* Which ports programs listen on, as the kernel lists them for the container's network namespace. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "runtime/runtime.h"

#define STATE_LISTEN 10 /* TCP_LISTEN of the kernel */

/* A line is "0: ADDRESS:PORT ADDRESS:PORT STATE ..", all but the first number hexadecimal.
 * 0: it is not that of a listener. */
static uint16_t listener_port(const char *line)
{
    unsigned long numbers[3] = { 0 }; /* what follows each colon */
    char *end = NULL;

    for (size_t i = 0; i < ARRAY_LEN(numbers); i++) {
        line = strchr(line, ':');
        if (line == NULL)
            return 0;
        numbers[i] = strtoul(++line, &end, 16);
    }
    return strtoul(end, NULL, 16) == STATE_LISTEN ? (uint16_t)numbers[1] : 0;
}

struct port_set {
    uint8_t bits[(UINT16_MAX + 1) / 8];
};

static void add_listeners(pid_t pid, const char *table, struct port_set *set)
{
    char path[64], line[512];
    FILE *f;

    (void)snprintf(path, sizeof(path), "/proc/%d/net/%s", (int)pid, table);
    f = fopen(path, "re");
    if (f == NULL)
        return;
    while (fgets(line, sizeof(line), f) != NULL) {
        uint16_t port = listener_port(line);

        set->bits[port / 8] |= (uint8_t)(1u << port % 8);
    }
    (void)fclose(f);
}

static bool has_all(const struct port_set *set, const uint16_t *ports, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if ((set->bits[ports[i] / 8] & 1u << ports[i] % 8) == 0)
            return false;
    return true;
}

bool runtime_container_listens(struct runtime *rt, const char *id, const uint16_t *ports,
                               size_t count)
{
    const struct container_info *info = runtime_container_inspect(rt, id);
    struct port_set listening = { { 0 } };

    if (info == NULL || info->pid <= 0)
        return false;
    add_listeners(info->pid, "tcp", &listening);
    if (!has_all(&listening, ports, count))
        add_listeners(info->pid, "tcp6", &listening);
    return has_all(&listening, ports, count);
}
