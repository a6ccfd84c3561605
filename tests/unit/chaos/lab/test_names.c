/* The names of a stack's services in a scenario's commands. */
#include <stdlib.h>

#include "chaos/lab/lab_impl.h"
#include "tests/support/unit.h"

TEST(test_every_service_is_translated_and_nothing_else)
{
    static const char *const lines[][2] = {
        { "service rm db web", "service rm lab_db lab_web" },
        { "service scale -d db=1 web=2", "service scale -d lab_db=1 lab_web=2" },
        { "service update web --hostname db", "service update lab_web --hostname db" },
        { "service update --force web --user=db", "service update --force lab_web --user=db" },
        { "service logs -f db", "service logs -f lab_db" },
        { "service create --name x db", "service create --name x db" },
        { "exec -it -w web db.1 ping web", "exec -it -w web lab_db.1 ping web" },
        { "exec other.1 ping db", "exec other.1 ping db" },
        { "volume rm db", "volume rm db" },
    };
    struct lab *lab = calloc(1, sizeof(*lab));
    struct errmsg why;

    assert_non_null(lab);
    assert_int_equal(arguments_parse(&lab->stack_services, "db web", &why), 0);
    for (size_t i = 0; i < ARRAY_LEN(lines); i++) {
        struct arguments given = { 0 }, wanted = { 0 }, out = { 0 };

        assert_int_equal(arguments_parse(&given, lines[i][0], &why), 0);
        assert_int_equal(arguments_parse(&wanted, lines[i][1], &why), 0);
        names_translate(lab, &given, &out);
        for (size_t k = 0; k <= wanted.count; k++)
            assert_string_equal(arguments_at(&out, k), arguments_at(&wanted, k));
    }
    free(lab);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_service_is_translated_and_nothing_else),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
