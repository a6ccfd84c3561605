#include "overlaynet/kernel/sockets.h"

#include <errno.h>
#include <ifaddrs.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/byte_order.h"
#include "base/err.h"
#include "base/fields/fields.h"
#include "base/sys/file.h"
#include "base/text/parse.h"

#define FILES_MAX 50000 /* that are looked at for names: the caller's loop waits */

/* --- Sockets */

/* An IPv6 socket may take IPv4 too, and the tables do not say whether it does. */
static struct ip_addr plain_address(const struct ip_addr *a)
{
    static const uint8_t mapped[12] = { [10] = 0xff, [11] = 0xff };
    struct ip_addr four = { .len = IP4_LEN };

    if (a->len == IP6_LEN && ip_is_unspecified(a))
        return (struct ip_addr){ 0 };
    if (a->len != IP6_LEN || memcmp(a->bytes, mapped, sizeof(mapped)) != 0)
        return *a;
    memcpy(four.bytes, a->bytes + sizeof(mapped), IP4_LEN);
    return four;
}

/* A number of exactly `len` bytes, at most 4. */
static bool read_hex(const char *text, size_t len, uint32_t *out)
{
    uint8_t bytes[4];

    if (strnlen(text, 2 * len) < 2 * len ||
        sodium_hex2bin(bytes, len, text, 2 * len, NULL, NULL, NULL) != 0)
        return false;
    *out = (uint32_t)be_get(bytes, len);
    return true;
}

static const char *column(const char *line, unsigned number)
{
    line += strspn(line, " ");
    while (number-- > 0) {
        line += strcspn(line, " ");
        line += strspn(line, " ");
    }
    return line;
}

/* "0: 0100007F:0016 00000000:0000 0A ..": each word of an address is printed as the processor reads it. */
bool sockets_parse_line(const char *line, uint8_t protocol, struct overlay_listener *out)
{
    const char *local = column(line, 1);
    size_t digits = strcspn(local, ": ");
    struct ip_addr addr = { .len = (uint8_t)(digits / 2) };
    uint32_t word, port, state;

    if ((digits != 2 * (size_t)IP4_LEN && digits != 2 * (size_t)IP6_LEN) || local[digits] != ':' ||
        !read_hex(local + digits + 1, 2, &port) || !read_hex(column(line, 3), 1, &state) ||
        state != (protocol == IPPROTO_TCP ? TCP_LISTEN : TCP_CLOSE))
        return false;
    for (size_t at = 0; at < addr.len; at += sizeof(word)) {
        if (!read_hex(local + 2 * at, sizeof(word), &word))
            return false;
        memcpy(addr.bytes + at, &word, sizeof(word));
    }
    *out = (struct overlay_listener){ .protocol = protocol,
                                      .port = (uint16_t)port,
                                      .addr = plain_address(&addr),
                                      .inode = leading_uint(column(line, 9)) };
    return true;
}

static int read_table(const char *name, uint8_t protocol, const struct overlay_port_set *ports,
                      struct overlay_listeners *out)
{
    FILE *f = fopen(path_of("/proc/thread-self/net/%s", name).text, "re");
    char line[512];
    int rc = 0;

    if (f == NULL)
        return errno == ENOENT && strchr(name, '6') != NULL ? 0 : err_errno();
    for (size_t i = 0; rc == 0 && fgets(line, sizeof(line), f) != NULL; i++) {
        struct overlay_listener l, *added;

        if (!sockets_parse_line(line, protocol, &l)) {
            if (protocol == IPPROTO_TCP && i > 0)
                break; /* after the heading and the listeners come the connections, perhaps millions */
            continue;
        }
        if (!overlay_port_set_has(ports, l.port))
            continue;
        added = LIST_ADD(&out->all);
        if (added == NULL)
            rc = -ENOMEM;
        else
            *added = l;
    }
    if (ferror(f))
        rc = -EIO;
    (void)fclose(f); /* nothing was written */
    return rc;
}

int sockets_read(const struct overlay_port_set *ports, struct overlay_listeners *out)
{
    static const char *const tables[] = { "tcp", "tcp6", "udp", "udp6" };
    /* For each page of a UDP table, the kernel walks all sockets before it. */
    size_t count = ports->has_udp ? ARRAY_LEN(tables) : 2;
    int rc = 0;

    for (size_t i = 0; i < count && rc == 0; i++)
        rc = read_table(tables[i], tables[i][0] == 't' ? IPPROTO_TCP : IPPROTO_UDP, ports, out);
    return rc;
}

/* --- Addresses */

static int add_address(const struct ifaddrs *i, struct overlay_listeners *out)
{
    const struct sockaddr_in *four = (const void *)i->ifa_addr;
    const struct sockaddr_in6 *six = (const void *)i->ifa_addr;
    struct overlay_host_address *a;

    if (i->ifa_addr == NULL ||
        (i->ifa_addr->sa_family != AF_INET && i->ifa_addr->sa_family != AF_INET6))
        return 0;
    a = LIST_ADD(&out->addresses);
    if (a == NULL)
        return -ENOMEM;
    a->addr.len = i->ifa_addr->sa_family == AF_INET ? IP4_LEN : IP6_LEN;
    if (a->addr.len == IP4_LEN)
        memcpy(a->addr.bytes, &four->sin_addr, IP4_LEN);
    else
        memcpy(a->addr.bytes, &six->sin6_addr, IP6_LEN);
    (void)snprintf(a->ifname, sizeof(a->ifname), "%.*s", (int)strcspn(i->ifa_name, ":"),
                   i->ifa_name); /* "eth0:1" is an address of eth0 */
    return 0;
}

int sockets_read_addresses(struct overlay_listeners *out)
{
    struct ifaddrs *all;
    int rc = 0;

    if (getifaddrs(&all) < 0)
        return err_errno();
    for (const struct ifaddrs *i = all; i != NULL && rc == 0; i = i->ifa_next)
        rc = add_address(i, out);
    freeifaddrs(all);
    return rc;
}

/* --- Programs */

struct search {
    struct overlay_listeners *found;
    const char *pid;
    size_t unnamed, files;
};

/* A program chooses its name, which ends up on terminals and in JSON. */
static void read_name(const char *pid, char out[OVERLAY_PROGRAM_MAX])
{
    IGNORE(file_read_text(path_of("/proc/%s/comm", pid).text, out, OVERLAY_PROGRAM_MAX));
    out[strcspn(out, "\n")] = '\0';
    for (char *c = out; *c != '\0'; c++)
        if (*c < ' ' || *c > '~')
            *c = '?';
}

static bool is_over(const struct search *s)
{
    return s->unnamed == 0 || s->files >= FILES_MAX;
}

static int on_file(void *arg, int dir_fd, const char *name)
{
    static const char prefix[] = "socket:[";
    struct search *s = arg;
    char target[48] = "";
    uint64_t inode = 0;

    s->files++;
    if (readlinkat(dir_fd, name, target, sizeof(target) - 1) > 0 &&
        strncmp(target, prefix, strlen(prefix)) == 0)
        inode = leading_uint(target + strlen(prefix));
    for (size_t i = 0; inode != 0 && i < s->found->all.count; i++) {
        struct overlay_listener *l = &s->found->all.items[i];

        if (l->inode != inode || l->program[0] != '\0')
            continue;
        read_name(s->pid, l->program);
        s->unnamed -= l->program[0] != '\0';
    }
    return is_over(s) ? -ECANCELED : 0;
}

static int on_process(void *arg, UNUSED int dir_fd, const char *name)
{
    struct search *s = arg;

    s->pid = name;
    if (leading_uint(name) != 0)
        IGNORE(dir_each(path_of("/proc/%s/fd", name).text, on_file, s)); /* it may have ended */
    return is_over(s) ? -ECANCELED : 0;
}

void sockets_name(struct overlay_listeners *found)
{
    struct search s = { .found = found };

    for (size_t i = 0; i < found->all.count; i++)
        s.unnamed += found->all.items[i].inode != 0;
    if (!is_over(&s))
        IGNORE(dir_each("/proc", on_process, &s)); /* names only help people */
}
