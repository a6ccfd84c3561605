/* chaos/lab/wire.c - Listens between the nodes: nothing that containers say to each other may be
 * readable there. The lab's services speak HTTP, whose first line is easy to recognise. */
#include <arpa/inet.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include <linux/if_ether.h>
#include <linux/if_packet.h>

#include "base/sys/clock.h"
#include "chaos/lab/lab_impl.h"
#include "chaos/lab/machine.h"

enum { FRAME = 65536, IP4_FROM_AT = 12, IP6_FROM_AT = 8, HEADERS = 40 };

/* Gets the IP packets that come in at any port of any bridge. */
static int open_listener(void)
{
    struct timeval turn = { .tv_usec = 200000 };
    int fd = socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC, htons(ETH_P_ALL)), on = 1;

    if (fd < 0)
        return -1;
    if (setsockopt(fd, SOL_PACKET, PACKET_IGNORE_OUTGOING, &on, sizeof(on)) == 0 &&
        setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &turn, sizeof(turn)) == 0)
        return fd;
    (void)close(fd); /* read only */
    return -1;
}

/* Clients outside of the cluster speak unencrypted HTTP with the nodes. `ends` gets from and to. */
static bool between_nodes(const struct lab *lab, const uint8_t *packet, struct ip_addr ends[2])
{
    struct ip_addr clients = topology_address(&lab->scenario->topology, lab->node_count);
    bool is_ip6 = packet[0] >> 4 == 6;

    for (size_t i = 0; i < 2; i++) {
        ends[i] = (struct ip_addr){ .len = is_ip6 ? IP6_LEN : IP4_LEN };
        memcpy(ends[i].bytes, packet + (is_ip6 ? IP6_FROM_AT : IP4_FROM_AT) + i * ends[i].len,
               ends[i].len);
    }
    return !ip_equal(&ends[0], &clients) && !ip_equal(&ends[1], &clients);
}

static void *listen_to_wire(void *ctx)
{
    struct lab *lab = ctx;
    static uint8_t frame[FRAME]; /* one listener per process */
    int fd = machine_enter_network(keeper_pid(lab->keeper)) < 0 ? -1 : open_listener();
    size_t found = 0;

    while (fd >= 0 && !lab->stopping) {
        ssize_t len = recv(fd, frame, sizeof(frame), 0);
        char from[IP_TEXT_MAX], to[IP_TEXT_MAX];
        struct ip_addr ends[2];

        if (len <= HEADERS || !between_nodes(lab, frame, ends) || found >= 5 ||
            memmem(frame + HEADERS, (size_t)len - HEADERS, "HTTP/1.", 7) == NULL)
            continue;
        found++;
        (void)pthread_mutex_lock(&lab->lock);
        record_finding(lab->record, RULE_ENCRYPTED, clock_mono(),
                       "a request between containers is readable between %s and %s",
                       ip_format(&ends[0], from), ip_format(&ends[1], to));
        (void)pthread_mutex_unlock(&lab->lock);
    }
    (void)pthread_mutex_lock(&lab->lock);
    if (fd >= 0)
        lab->record->checked |= 1U << RULE_ENCRYPTED;
    (void)pthread_mutex_unlock(&lab->lock);
    if (fd >= 0)
        (void)close(fd); /* read only */
    return NULL;
}

int wire_start(struct lab *lab)
{
    return lab_thread(lab, listen_to_wire, lab);
}
