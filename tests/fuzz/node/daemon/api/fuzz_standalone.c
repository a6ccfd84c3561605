/* The networks and ports of a creation: whatever is accepted gets host ports from the requested range. */
#include "base/check.h"
#include "node/daemon/api/containers/standalone.h"
#include "node/worker/local/interface.h"
#include "node/worker/local/ports.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static int is_free(void *ctx, const struct overlay_publish *port, struct errmsg *why)
{
    (void)ctx;
    (void)why;
    CHECK(port->host_port != 0);
    CHECK(port->target_port != 0);
    return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    json_t *body = json_loadb((const char *)data, len, 0, NULL);
    struct ports_host host = { .check = is_free };
    struct container_create msg = { 0 };
    struct local_record record = { 0 };
    struct errmsg why = { "" };

    if (body != NULL &&
        fields_from_json(&container_create_type, body, FIELDS_JSON_PLAIN, &msg, &why) == 0 &&
        standalone_record(body, &msg.host, NULL, &record, &why) == 0 &&
        ports_choose(&record, &host, &why) == 0) {
        for (size_t i = 0; i < record.ports.count; i++) {
            const struct local_port *p = &record.ports.items[i];

            CHECK(p->first == 0 || (p->chosen >= p->first && p->chosen <= p->last));
        }
    }
    for (size_t i = 0; i < record.endpoints.count; i++) {
        struct local_endpoint *e = &record.endpoints.items[i];
        uint8_t mac[OVERLAY_MAC_LEN];

        if (interface_admit(&record, NULL, e, &why) == 0)
            CHECK(str_is_empty(e->mac) || interface_parse_mac(e->mac, mac));
    }
    fields_deinit(&local_record_type, &record);
    fields_deinit(&container_create_type, &msg);
    json_decref(body);
    return 0;
}
