/* Programs that listen where no published port arrives. */
#include <netinet/in.h>
#include <stdlib.h>

#include "overlaynet/rules/entrance.h"
#include "tests/support/unit.h"

TEST(test_listeners_are_compared_with_the_published_ports)
{
    static const struct {
        const char *why;
        struct {
            const char *addr;
            uint16_t port;
        } sockets[3];
        enum entrance_verdict verdict;
        uint16_t port, listens_on;
    } cases[] = {
        { "only the resolver listens", { { "127.0.0.11", 40000 } }, .verdict = ENTRANCE_UNDECIDED },
        { "one of two ports is served",
          { { "0.0.0.0", 80 }, { "0.0.0.0", 9000 } },
          .verdict = ENTRANCE_SERVED },
        { "on the host name", { { "10.0.1.5", 443 } }, .verdict = ENTRANCE_SERVED },
        { "on loopback too",
          { { "127.0.0.1", 80 }, { "10.0.1.5", 80 } },
          .verdict = ENTRANCE_SERVED },
        { "on loopback", { { "127.0.0.1", 80 } }, ENTRANCE_LOOPBACK, 80, 80 },
        { "the second port on loopback",
          { { "0.0.0.0", 80 }, { "::1", 443 } },
          ENTRANCE_LOOPBACK,
          443,
          443 },
        { "on other ports",
          { { "127.0.0.1", 9229 }, { "0.0.0.0", 3000 }, { "127.0.0.1", 9000 } },
          ENTRANCE_OTHER_PORT,
          80,
          3000 },
        { "on the number of a UDP port", { { "0.0.0.0", 53 } }, ENTRANCE_OTHER_PORT, 80, 53 },
    };
    struct entrance *e = calloc(1, sizeof(*e) + 3 * sizeof(e->ports[0]));

    assert_non_null(e);
    e->ports[e->port_count++] = (struct overlay_open_port){ .protocol = IPPROTO_UDP, .port = 53 };
    e->ports[e->port_count++] = (struct overlay_open_port){ .protocol = IPPROTO_TCP, .port = 80 };
    e->ports[e->port_count++] = (struct overlay_open_port){ .protocol = IPPROTO_TCP, .port = 443 };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct overlay_listener all[3] = { 0 };
        struct overlay_listeners found = { .all.items = all };
        const struct overlay_listener *listener = NULL;
        uint16_t port;

        print_message("  %s\n", cases[i].why);
        for (size_t k = 0; k < ARRAY_LEN(all) && cases[i].sockets[k].addr != NULL;
             k++, found.all.count++) {
            assert_int_equal(ip_parse(slice_of_str(cases[i].sockets[k].addr), &all[k].addr), 0);
            all[k].port = cases[i].sockets[k].port;
        }
        assert_int_equal(entrance_check(e, &found, &port, &listener), cases[i].verdict);
        if (cases[i].port != 0) {
            assert_int_equal(port, cases[i].port);
            assert_int_equal(listener->port, cases[i].listens_on);
        }
    }
    free(e);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_listeners_are_compared_with_the_published_ports),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
