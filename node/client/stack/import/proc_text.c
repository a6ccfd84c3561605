/* Parses the socket tables, the mounts and the UID and GID maps of /proc/PID. */
#include "node/client/stack/import/proc_text.h"

#include <stdio.h>
#include <string.h>

#include "base/text/parse.h"
#include "base/text/scan.h"

/* --- Sockets. A line begins with "0: 0100007F:0050 00000000:0000 0A": number, local end, remote end, state. */

#define STATE_LISTENING   "0A"
#define STATE_UNCONNECTED "07"

static const uint8_t ipv4_prefix[12] = {
    [10] = 0xff, [11] = 0xff
}; /* the prefix of an IPv4-mapped IPv6 address */

static struct slice take_word(struct slice *line)
{
    while (slice_strip(line, " "))
        continue;
    return slice_cut(line, ' ');
}

static bool read_hex(const uint8_t *digits, size_t count, uint32_t *out)
{
    *out = 0;
    for (size_t i = 0; i < count; i++) {
        if (hex_value(digits[i]) < 0)
            return false;
        *out = *out << 4 | (uint32_t)hex_value(digits[i]);
    }
    return true;
}

/* Parses an address from a socket table into IPv6 form. The kernel prints each group of four bytes
 * as a hexadecimal number in host byte order. */
static bool read_address(struct slice text, uint8_t out[16])
{
    const size_t start = text.len == 8 ? sizeof(ipv4_prefix) : 0;

    if (text.len != 8 && text.len != 32)
        return false;
    memcpy(out, ipv4_prefix, sizeof(ipv4_prefix));
    for (size_t i = 0; i < text.len / 8; i++) {
        uint32_t word;

        if (!read_hex(text.ptr + 8 * i, 8, &word))
            return false;
        memcpy(out + start + 4 * i, &word, sizeof(word));
    }
    return true;
}

static bool is_reached(const uint8_t address[16], const uint8_t *ipv4)
{
    static const uint8_t any[16] = { 0 }, loopback[16] = { [15] = 1 };
    const uint8_t *own = address + sizeof(ipv4_prefix);

    if (memcmp(address, ipv4_prefix, sizeof(ipv4_prefix)) != 0)
        return memcmp(address, any, 16) == 0 ||
               (ipv4 == NULL && memcmp(address, loopback, 16) != 0);
    return memcmp(own, any, 4) == 0 || (ipv4 == NULL ? own[0] != 127 : memcmp(own, ipv4, 4) == 0);
}

bool proc_has_listener(struct slice table, bool is_udp, uint16_t port, const uint8_t *ipv4)
{
    while (table.len > 0) {
        struct slice line = slice_cut(&table, '\n'), local;
        uint8_t address[16];
        uint32_t number;

        (void)take_word(&line);
        local = take_word(&line);
        (void)take_word(&line);
        if (slice_is(take_word(&line), is_udp ? STATE_UNCONNECTED : STATE_LISTENING) &&
            read_address(slice_cut(&local, ':'), address) && local.len == 4 &&
            read_hex(local.ptr, local.len, &number) && number == port && is_reached(address, ipv4))
            return true;
    }
    return false;
}

/* --- IDs. A line has the first ID inside, the first outside, and their count. */

static bool take_id(const char **at, uint64_t *out)
{
    *at += strspn(*at, " \n");
    return take_uint(at, 0, UINT32_MAX, out);
}

uint32_t proc_id_inside(const char *map, uint32_t outside)
{
    uint64_t inside, first, count;

    while (take_id(&map, &inside) && take_id(&map, &first) && take_id(&map, &count))
        if (outside >= first && outside - first < count && inside + count <= UINT32_MAX)
            return (uint32_t)(inside + (outside - first));
    return outside;
}

/* --- Mounts. The fifth word of a line is the mount point, with \040 for a space. */

static bool is_below(struct slice point, const char *folder)
{
    for (const char *c = folder; *c != '\0'; c++) {
        char text[5] = { *c };

        if (strchr(" \t\n\\", *c) != NULL)
            (void)snprintf(text, sizeof(text), "\\%03o", (unsigned char)*c);
        if (!slice_strip(&point, text))
            return false;
    }
    return slice_strip(&point, "/");
}

size_t proc_count_mounts_below(struct slice table, const char *folder)
{
    size_t count = 0;

    while (table.len > 0) {
        struct slice line = slice_cut(&table, '\n');

        for (int i = 0; i < 4; i++)
            (void)take_word(&line);
        count += is_below(take_word(&line), folder);
    }
    return count;
}
