/* chaos/lab/wire.c - Listens between the nodes: nothing that containers say to each other may be
 * readable there. The lab's services speak HTTP, whose first line is easy to recognise. */
#include <arpa/inet.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include <linux/if_ether.h>
#include <linux/if_packet.h>

#include "base/sys/clock.h"
#include "chaos/lab/lab_impl.h"
#include "chaos/lab/machine.h"

enum { IP_AT = 14, FROM_AT = IP_AT + 12, TO_AT = IP_AT + 16, HEADERS = IP_AT + 20, FRAME = 65536 };

static int open_listener(void)
{
    struct timeval turn = { .tv_usec = 200000 };
    int fd = socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC, htons(ETH_P_IP));
    struct packet_mreq all = { .mr_ifindex = (int)if_nametoindex("br0"),
                               .mr_type = PACKET_MR_PROMISC };
    struct sockaddr_ll bridge = { .sll_family = AF_PACKET, .sll_protocol = htons(ETH_P_IP) };

    bridge.sll_ifindex = all.mr_ifindex;
    if (fd < 0)
        return -1;
    if (bind(fd, (const struct sockaddr *)&bridge, sizeof(bridge)) == 0 &&
        setsockopt(fd, SOL_PACKET, PACKET_ADD_MEMBERSHIP, &all, sizeof(all)) == 0 &&
        setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &turn, sizeof(turn)) == 0)
        return fd;
    (void)close(fd); /* read only */
    return -1;
}

/* Clients outside of the cluster speak unencrypted HTTP with the nodes. */
static bool between_nodes(const struct lab *lab, const uint8_t *frame)
{
    return frame[FROM_AT + 3] >= 1 && frame[FROM_AT + 3] <= lab->node_count &&
           frame[TO_AT + 3] >= 1 && frame[TO_AT + 3] <= lab->node_count;
}

static void *listen_to_wire(void *ctx)
{
    struct lab *lab = ctx;
    static uint8_t frame[FRAME]; /* one listener per process */
    int fd = machine_enter_network(keeper_pid(lab->keeper)) < 0 ? -1 : open_listener();
    size_t found = 0;

    while (fd >= 0 && !lab->stopping) {
        ssize_t len = recv(fd, frame, sizeof(frame), 0);

        if (len <= HEADERS || !between_nodes(lab, frame) || found >= 5 ||
            memmem(frame + HEADERS, (size_t)len - HEADERS, "HTTP/1.", 7) == NULL)
            continue;
        found++;
        (void)pthread_mutex_lock(&lab->lock);
        record_finding(lab->record, RULE_ENCRYPTED, clock_mono(),
                       "a request between containers is readable between h%u and h%u",
                       frame[FROM_AT + 3], frame[TO_AT + 3]);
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
