/* Gives each replica of a service a host name that stays the same when its task is replaced. */
#include "node/shared/object/slot_name.h"

#include <ctype.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#define LABEL_LEN_MAX 63 /* in the DNS */
#define SLOT_LEN_MAX  6
#define NODE_SLOT_LEN 25 /* the slot of a global service is its node's ID */
#define CHECKSUM_LEN  4

void slot_name_template(const char *service, bool is_global, char out[SLOT_NAME_MAX])
{
    const size_t room = LABEL_LEN_MAX - 1 - (is_global ? NODE_SLOT_LEN : SLOT_LEN_MAX);
    char base[LABEL_LEN_MAX + 1] = "";
    uint32_t checksum = 0;

    for (size_t i = 0; service[i] != '\0'; i++) {
        const unsigned char c = (unsigned char)service[i];

        checksum = (checksum * 31 + c) & 0xffff;
        if (i < room)
            base[i] = isalnum(c) ? (char)tolower(c) : '-';
    }
    /* End a truncated name with a checksum, because long names often differ only at their ends. */
    if (strlen(service) > room)
        (void)snprintf(base + room - CHECKSUM_LEN, CHECKSUM_LEN + 1, "%04x", checksum & 0xffff);
    (void)snprintf(out, SLOT_NAME_MAX, "%s-{{.Task.Slot}}", base);
}
