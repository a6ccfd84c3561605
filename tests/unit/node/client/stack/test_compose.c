/* The files of a Compose project become one tree. In most rows something valid follows a mistake, and must not hide it. */
#include "tests/unit/node/client/cli/support_compose.h"

#define SERVICE(keys)   "services: {w: {" keys "}, z: {}}\n"
#define LOADED(keys)    "{services:{w:{" keys "},z:{}}}"
#define B(text)         .files = { { "/app/b", text } }
#define THEN(text)      B(text), .given = { "a", "b" }
#define DOTENV(text)    SERVICE("env_file: [{path: b}]"), B(text)
#define PLAIN_ENV(text) SERVICE("env_file: b"), B(text)
#define ENV(pairs)      LOADED("environment:{" pairs "}")
#define AS_COMPOSE      .reading = COMPOSE_AS_COMPOSE

TEST(test_yaml_is_read_or_refused_with_its_line)
{
    static const struct row rows[] = {
        { "k: [~, null, Null, NULL, 'null', nil, !!str null]\nl:",
          .tree = "{k:[~,~,~,~,null,nil,null],l:~}" },
        { "k: 1\n---\n---\nl: 2", .tree = "{k:1,l:2}" },
        { "k: &x 1\nl: &x 2\nm: *x", .tree = "{k:1,l:2,m:2}" },
        { "k: {<<: [{a: 1}, {a: 2, b: 2, c: 2}], c: 3}", .tree = "{k:{c:3,a:1,b:2}}" },
        { "k: {<<: [text, {a: 1}]}", .refusal = "<<: must be a mapping" },
        { "\nk: 1\nl: \x01\n\n", .refusal = "a:3: invalid YAML: control" },
        { "k: 1\nl: [a,\n b\n}", .refusal = "a:4: invalid YAML" },
        { "k: 1\nl: [a,\n b\n}", .refusal = "of line 2;" },
        { "k: a: b", .refusal = "a:1: invalid YAML: mapping values" },
        { "k:\n  @", .refusal = "a:2: invalid YAML" },
        { "---\n@", .refusal = "a:2: invalid YAML" },
        { "k: [\"\\0\", b]", .refusal = "must not contain a NUL" },
        { "\"\\0\": b", .refusal = "must not contain a NUL" },
        { "k: &x \"\\0\"", .refusal = "must not contain a NUL" },
        { "k: 1^", .refusal = "a:1: the line has a NUL" },
        { "# \xe4\nk: \xc3\xa4 # \xe4\nl: | # \x80\n \xef\xbf\xbd",
          .tree = "{k:\xc3\xa4,l:\xef\xbf\xbd}" },
        { "# \xc2\x93 \xc2\x85l: \xe9\nk: 1", .tree = "{k:1}" },
        { "# \xe4\nk: \"# \xe4\"", .refusal = "a:2: the line is not UTF-8" },
        { "k: |\n a\n # \xe4\n b", .refusal = "a:3: the line is not UTF-8" },
        { "k: 1\n\xe4: 2", .refusal = "a:2: the line is not UTF-8" },
        { "k: {{ a }}", .refusal = "a key must be text" },
        { "k: !secret a", .refusal = "a:1: k: the only supported tags" },
        { "k: !!binary YQ==", .refusal = "the only supported tags" },
        { "k:\n- a\n- *x\n- b", .refusal = "a:3: k: the alias needs the anchor" },
        { "k: &x a\nservices: *x", .refusal = "a:2: services: must be a mapping" },
        { "k: &x ['']\n" SERVICE("labels: *x"), .refusal = "a:1: labels: an entry" },
        { "[a]\n---\nk: 1", .refusal = "must be a mapping, not a list" },
    };

    check(rows, ARRAY_LEN(rows));
}

TEST(test_variables_are_replaced)
{
    static const struct row rows[] = {
        { "k: $A_1 $1a $-b a{b} a$SET", .tree = "{k:x $1a $-b a{b} ashell}" },
        { "k: ${A_1:-d} ${SET?} <${NO+a}${EMPTY:+b}${EMPTY+c}> ${BARE-d}",
          .tree = "{k:x shell <c> d}" },
        { "k: ${}", .refusal = "${..} must be ${NAME}" },
        { "k: ${:-a}", .refusal = "${..} must be" },
        { "k: ${SET/a} b\nl: c", .refusal = "${..} must be" },
        { "k: ${NO?} b", .refusal = "NO must be set\n" },
        { "k: ${NO?x} b", .refusal = "NO must be set: x\n" },
        { "k: $LATIN b", .refusal = "LATIN must be text in UTF-8" },
        { "k: ${LATIN-a}", .refusal = "LATIN must be text in UTF-8" },
    };

    check(rows, ARRAY_LEN(rows));
}

TEST(test_a_dotenv_file_has_quotes_escapes_and_comments)
{
    static const struct row rows[] = {
        { DOTENV("# \xe4\nA=\xc3\xa4 # \xe4\nB='b' # \xe4"), .tree = ENV("A:\xc3\xa4,B:b") },
        { DOTENV("A=1\nB=\xe4"), .refusal = "b:2: the line is not UTF-8" },
        { DOTENV("A='\n# \xe4'"), .refusal = "b:1: the line is not UTF-8" },
        { DOTENV("\xe4"), .refusal = "b:1: the line is not UTF-8" },
        { DOTENV("A=1\rB=2\r\nC=3\r\n"), .tree = ENV("A:1,B:2,C:3") },
        { DOTENV("A=1\r\n\r\n=2\nB=1"),
          .refusal = "b:3: must be KEY=VALUE, without blanks in KEY\n" },
        { DOTENV("A B=1"), .refusal = "b:1: must be KEY=VALUE" },
        { DOTENV(" \tA: 1 \t\nexport   B=2\nexported=3\n  # c"),
          .tree = ENV("A:1,B:2,exported:3") },
        { DOTENV("NO\nSET\nA_1"), .tree = ENV("SET:shell,A_1:x") },
        { DOTENV("A=  \nB=  # c\nC=$SET  # c\nD=1"), .tree = ENV("A:,B:,C:shell,D:1") },
        { DOTENV("A='a\\'b\\n'\nB=\"\\\"\\t\\q\\\\\""), .tree = ENV("A:a'b\\n,B:\"\t\\q\\") },
        { DOTENV("A=''#c\nB=\"an\"  \nC=1"), .tree = ENV("A:,B:an,C:1") },
        { DOTENV("A='a'b"), .refusal = "only a comment" },
        { DOTENV("A=\"a\\"), .refusal = "is not closed" },
        { DOTENV("A=\"${\""), .refusal = "must be closed" },
        { DOTENV("A=${"), .refusal = "must be closed" },
    };

    check(rows, ARRAY_LEN(rows));
}

TEST(test_a_plain_env_file_is_read_as_by_swarm_or_by_compose)
{
    static const struct row rows[] = {
        { PLAIN_ENV("A=\xc3\xa4\n# \xe4"), .tree = ENV("A:\xc3\xa4") },
        { PLAIN_ENV("A=1\nB=\xe4"), .refusal = "b:2: the line is not UTF-8" },
        { PLAIN_ENV("A:B= 1 "), .tree = ENV("A:B: 1 ") },
        { PLAIN_ENV("A=\"1\""), .tree = ENV("A:\"1\""), .warning = "stay in the value" },
        { PLAIN_ENV("A='1'"), .tree = ENV("A:'1'"), .warning = "stay in the value" },
        { PLAIN_ENV("A=1 # c"), .tree = ENV("A:1 # c"), .warning = "stay in the value" },
        { PLAIN_ENV("A =1"), .refusal = "for Compose's syntax" },
        { PLAIN_ENV("A='1'\nB=2\nC='3'"), AS_COMPOSE, .warning = "`: A, C\n" },
        { PLAIN_ENV("A='1'\nB='2"), AS_COMPOSE, .refusal = "is not closed" },
        { PLAIN_ENV("A=${NO}"), AS_COMPOSE, .warning = "variable NO is not set" },
        { PLAIN_ENV("A=${pass word}"), AS_COMPOSE, .refusal = "${..} must be" },
        { SERVICE("env_file: b, environment: [B]"), B("A=${B-d}"), AS_COMPOSE,
          .tree = ENV("A:d,B:~"), .warning = "`: A\n" },
        { SERVICE("env_file: [{path: b}], environment: [B=1]"), B("A=${B-d}"),
          .tree = ENV("A:d,B:1") },
        { SERVICE("label_file: b, labels: [B=1]"), B("A=${B-d}"), AS_COMPOSE,
          .tree = LOADED("labels:{A:d,B:1}") },
    };

    check(rows, ARRAY_LEN(rows));
}

TEST(test_values_come_from_files_and_from_the_environment)
{
    static const struct row rows[] = {
        { SERVICE("env_file: [{path: b, format: raw}]"), B("A='1'"), .tree = ENV("A:'1'") },
        { SERVICE("env_file: [{path: b, format: ini}]"), .refusal = "must be raw" },
        { SERVICE("env_file: [{path: b, need: no}]"), B(""),
          .refusal = "need: unknown key in `env_file`" },
        { SERVICE("env_file: [{path: b, required: maybe}]"), B(""),
          .refusal = "must be true or false" },
        { SERVICE("env_file: [{path: b, required: Off}]"), .tree = ENV("") },
        { SERVICE("env_file: [{path: b, required: no}]"), B("="), .refusal = "must be KEY=VALUE" },
        { SERVICE("env_file: [{path: b, required: yes}]"), .refusal = "cannot read b" },
        { SERVICE("env_file: [{path: b, required: ~}]"), .refusal = "cannot read b" },
        { SERVICE("env_file: [c, b], environment: [A=1]"), B(""), .refusal = "cannot read c" },
        { SERVICE("env_file: ['']"), .refusal = "must name a file" },
        { SERVICE("env_file: '-'"), .files = { { "/app/-", "A=1" } }, .tree = ENV("A:1") },
        { SERVICE("label_file: /apple/b"), .refusal = "cannot read /apple/b" },
        { SERVICE("label_file: /etc/b"), .refusal = "cannot read /etc/b" },
        { SERVICE("label_file: ../../..b/./c"), .refusal = "cannot read /..b/c:" },
        { SERVICE("label_file: .."), .refusal = "cannot read /:" },
        { SERVICE("env_file: b"), .reading = COMPOSE_OUTLINE, .tree = LOADED("env_file:[b]") },
        { SERVICE("environment: [SET=own, A_1, NO]"), .tree = ENV("SET:own,A_1:x,NO:~") },
        { "configs: {k: {environment: SET}}", .tree = "{configs:{k:{content:shell}}}" },
        { "configs: {k: {environment: SET, content: a}}", .refusal = "cannot be combined" },
        { SERVICE("") "secrets: {k: {environment: NO}}", .refusal = "variable NO must be set" },
    };

    check(rows, ARRAY_LEN(rows));
}

TEST(test_each_key_gets_its_most_general_form)
{
    static const struct row rows[] = {
        { SERVICE("dns: a, networks: [n], sysctls: ~"),
          .tree = LOADED("dns:[a],networks:{n:{}},sysctls:{}") },
        { SERVICE("extra_hosts: {a: [1, 2], b: 3}"), .tree = LOADED("extra_hosts:[a=1,a=2,b=3]") },
        { SERVICE("extra_hosts: a=1"), .tree = LOADED("extra_hosts:[a=1]") },
        { SERVICE("build: d"), .tree = LOADED("build:{context:d}") },
        { SERVICE("build: {args: ~, labels: [a=1]}"),
          .tree = LOADED("build:{args:~,labels:{a:1}}") },
        { "volumes: {v: {labels: [a=1]}, w: ~}", .tree = "{volumes:{v:{labels:{a:1}},w:{}}}" },
        { SERVICE("extra_hosts: {a: {b: c}, d: e}"), .refusal = "a: must be a list" },
        { SERVICE("dns: {a: b}"), .refusal = "dns: must be a list" },
        { SERVICE("labels: a"), .refusal = "labels: must be a mapping" },
        { SERVICE("deploy: {labels: [=a, b]}"), .refusal = "an entry must be NAME" },
        { SERVICE("networks: {m: a, n: {}}"), .refusal = "m: must be a mapping" },
        { SERVICE("networks: ['']"), .refusal = "an entry must be NAME" },
        { "services: [{}]", .refusal = "services: must be a mapping" },
    };

    check(rows, ARRAY_LEN(rows));
}

TEST(test_a_later_file_is_merged_into_the_earlier)
{
    static const struct row rows[] = {
        { "k: [a]", THEN("k: [b]"), .tree = "{k:[a,b]}" },
        { "entrypoint: [a]\ntest: [a]", THEN("entrypoint: [b]\ntest: [c]"),
          .tree = "{entrypoint:[b],test:[c]}" },
        { "k: [a]", THEN("k: {b: c}"), .tree = "{k:{b:c}}" },
        { "k: [a]", THEN("k:"), .tree = "{k:[a]}" },
        { "k: a", THEN("k:"), .tree = "{k:~}" },
        { "k: [a]", THEN("k: !reset"), .tree = "{}" },
        { "k: !reset [a]", THEN("k: [b]"), .tree = "{k:[b]}" },
        { SERVICE("labels: [a]"), THEN(SERVICE("labels: !reset null")), .tree = LOADED("") },
        { "logging: {o: 1, driver: a}", THEN("logging: {driver: b}"),
          .tree = "{logging:{driver:b}}" },
        { "logging: {o: 1, driver: a}", THEN("logging: {driver: a}"),
          .tree = "{logging:{o:1,driver:a}}" },
        { "logging: {o: 1}", THEN("logging: {driver: b}"), .tree = "{logging:{o:1,driver:b}}" },
        { "logging: {driver: a}", THEN("logging: {o: 1}"), .tree = "{logging:{driver:a,o:1}}" },
        { "k: {o: 1, driver: a}", THEN("k: {driver: b}"), .tree = "{k:{o:1,driver:b}}" },
        { "k: [", THEN("k: 1"), .refusal = "invalid YAML" },
    };

    check(rows, ARRAY_LEN(rows));
}

TEST(test_a_service_extends_another)
{
    static const struct row rows[] = {
        { "services: {w: {extends: z, c: 3}, z: {a: 1, b: 2}}",
          .tree = "{services:{w:{a:1,b:2,c:3},z:{a:1,b:2}}}" },
        { SERVICE("extends: y"), .refusal = "'y' is not defined in a" },
        { SERVICE("extends: {file: b, service: y}"), B(""), .refusal = "'y' is not defined in b" },
        { SERVICE("extends: {file: b, service: z}"), .refusal = "cannot read b" },
        { SERVICE("extends: {file: b, service: z, as: y}"), B(SERVICE("")),
          .refusal = "as: unknown key" },
    };

    check(rows, ARRAY_LEN(rows));
}

TEST(test_an_included_project_has_its_own_directory_and_variables)
{
    static const struct row rows[] = {
        { "include: [d/b]",
          .files = { { "/app/d/b", "k: $V$W" },
                     { "/app/d/.env", "V=1\nW=2" },
                     { "/app/.env", "W=3" } },
          .tree = "{k:13}" },
        { "include: [{path: b, project_directory: d}]",
          .files = { { "/app/b", SERVICE("env_file: e") }, { "/app/d/e", "A=1" } },
          .tree = ENV("A:1") },
        { "include: [{path: [b, c], env_file: e}]",
          .files = { { "/app/b", "k: $V" }, { "/app/c", "l: 2" }, { "/app/e", "V=1" } },
          .tree = "{k:1,l:2}" },
        { "include: b", .refusal = "include: must be a list" },
        { "include: [{}, b]\n" SERVICE(""), B(""), .refusal = "needs the path" },
        { "include: [{path: b, dir: d}]", B(""), .refusal = "dir: unknown key" },
        { "include: [{path: {p: b}}]", B(""), .refusal = "path: must be a list" },
        { "include: [{path: b, env_file: {p: b}}]", B(""), .refusal = "env_file: must be a list" },
    };

    check(rows, ARRAY_LEN(rows));
}

#define TWICE(own, included) \
    "include: [d/b]\ns: {k: " own "}", .files = { { "/app/d/b", "s: {k: " included "}" } }

TEST(test_an_included_file_may_repeat_a_definition_but_not_change_it)
{
    static const struct row rows[] = {
        { TWICE("[a, ./b]", "[a, ./b]"), .tree = "{s:{k:[a,./b]}}" },
        { TWICE("{source: v, file: ~/f}", "{source: v, file: ~/f}") },
        { TWICE("{file: {a: b}}", "{file: {a: b}}") },
        { TWICE("{source: ./d/x}", "{source: ./x}") },
        { TWICE("{source: ./x}", "{source: ./x}"), .refusal = "is also defined" },
        { TWICE("[a, b]", "[a, c]"), .refusal = "is also defined" },
        { TWICE("[a]", "[a, b]"), .refusal = "is also defined" },
        { TWICE("[]", "{}"), .refusal = "is also defined" },
        { TWICE("{a: 1}", "{b: 1}"), .refusal = "is also defined" },
        { "include: [b]\nx-s: {k: 1}", B("x-s: {k: 2}") },
    };

    check(rows, ARRAY_LEN(rows));
}

#define OPTIONAL SERVICE("profiles: [p, q]")
#define INACTIVE "{services:{z:{}}}"

TEST(test_profiles_select_the_services)
{
    static const struct row rows[] = {
        { OPTIONAL, .profiles = { "q" }, .tree = LOADED("") },
        { OPTIONAL, .profiles = { "o", "n, p" }, .tree = LOADED("") },
        { OPTIONAL, .profiles = { "o" }, .files = { { "/app/.env", "COMPOSE_PROFILES=p" } },
          .tree = INACTIVE },
        { "include: [b]", B(OPTIONAL), .tree = INACTIVE },
        { "include: [b]\n", .given = { "a", "c" },
          .files = { { "/app/b", SERVICE("k: 1, profiles: [p]") },
                     { "/app/c", SERVICE("profiles: !reset []") } },
          .tree = LOADED("k:1") },
    };

    check(rows, ARRAY_LEN(rows));
}

TEST(test_the_name_comes_from_a_variable_a_file_or_the_directory)
{
    static const struct row rows[] = {
        { "name: n", .files = { { "/app/.env", "COMPOSE_PROJECT_NAME=e" } }, .name = "e" },
        { "name: n-$SET\nk: $COMPOSE_PROJECT_NAME", .tree = "{k:n-shell}", .name = "n-shell" },
        { "name: n", THEN("name: m"), .name = "m" },
        { "k: $COMPOSE_PROJECT_NAME", .tree = "{k:app}", .name = "app" },
        { "k: ${COMPOSE_PROJECT_NAME-none}", THEN("name: m"), .tree = "{k:none}" },
        { "k: ${COMPOSE_PROJECT_NAME-none}\n---\nname: m", .tree = "{k:none}" },
        { "k: 1", .dir = "/srv/_My.App-2_b-", .name = "myapp-2_b" },
        { "k: 1", .dir = "/srv/--", .name = "" },
        { "", .name = "" },
        { "include: [b]", B("name: m"), .name = "app" },
        { SERVICE("extends: {file: b, service: z}"), B(SERVICE("") "name: m"), .name = "app" },
        { "name: [n]", .refusal = "name: must be a single value" },
        { "name: ${", .refusal = "must be closed" },
    };

    check(rows, ARRAY_LEN(rows));
}

TEST(test_the_files_and_their_variables_are_found)
{
    static const struct row rows[] = {
        { NULL, .refusal = "no compose.yaml" },
        { .given = { "b" }, .refusal = "\ncannot read b" },
        { .given = { "-" },
          .files = { { "-", "k: 1" }, { "/app/-.shoal.yaml", "k: 2" } },
          .tree = "{k:1}" },
        { "k: [1]", .files = { { "/app/a.shoal.yaml", "k: [2]" } }, .tree = "{k:[1,2]}" },
        { "k: [1]", .given = { "a", "a.shoal.yaml" },
          .files = { { "/app/a.shoal.yaml", "k: [2]" } }, .tree = "{k:[1,2]}" },
        { .given = { "b.c.yml" },
          .files = { { "/app/b.c.yml", "" }, { "/app/b.c.shoal.yaml", "k: 2" } },
          .tree = "{k:2}" },
        { "", .dir = "/x.y", .files = { { "/x.y/a.shoal.yaml", "k: 2" } }, .tree = "{k:2}" },
        { "", .files = { { "/app/.env", "" } }, .error = -EACCES,
          .refusal = "cannot read a.shoal.yaml" },
        { "", .files = { { "/app/.env", "" } }, .error = -ENOTDIR },
        { "", .files = { { "/app/a.shoal.yaml", "" } }, .error = -EISDIR },
        { "", .error = -EACCES, .refusal = "cannot read .env" },
        { "k: $V$W${X-}", .env_files = { "e", "f" },
          .files = { { "/app/e", "V=1\nW=1" }, { "/app/f", "W=2" }, { "/app/.env", "X=3" } },
          .tree = "{k:12}" },
        { "k: $V", .given = { "a" }, .env_files = { "b" }, B("V=1"), .tree = "{k:1}" },
        { "", .env_files = { "e", "b" }, B(""), .refusal = "cannot read e" },
        { "l: 3",
          .files = { { "/app/.env", "COMPOSE_PATH_SEPARATOR=;\nCOMPOSE_FILE=d/b;a\nV=1" },
                     { "/app/d/b", "k: $V$W" },
                     { "/app/d/.env", "V=2\nW=2" } },
          .tree = "{k:12,l:3}" },
    };

    check(rows, ARRAY_LEN(rows));
}

TEST(test_a_file_of_variables_warns_only_once)
{
    static const struct row rows[] = {
        { "", .files = { { "/app/.env", "A=${NO}" } } },
        { .env_files = { "e" },
          .files = { { "/app/e", "A=${NO}\nCOMPOSE_FILE=d/b" }, { "/app/d/b", "" } } },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct fixture f;

        assert_int_equal(load(&f, &rows[i], COMPOSE_MEMORY_MAX), 0);
        assert_true(says(f.warnings, "NO is not set"));
        assert_ptr_equal(strchr(f.warnings, '\n'), strrchr(f.warnings, '\n'));
        compose_deinit(&f.c);
    }
}

TEST(test_a_long_list_of_differing_variables_loses_no_name)
{
    char text[1024] = "", name[16];
    const struct row row = { PLAIN_ENV(text), AS_COMPOSE };
    struct fixture f;

    for (size_t i = 0, len = 0; i < 60; i++)
        len += (size_t)snprintf(text + len, sizeof(text) - len, "NAME_%03zu=''\n", i);
    assert_int_equal(load(&f, &row, COMPOSE_MEMORY_MAX), 0);
    for (unsigned i = 0; i < 60; i++) {
        (void)snprintf(name, sizeof(name), "NAME_%03u", i);
        if (!says(f.warnings, name))
            fail_msg("%s is not in %s", name, f.warnings);
    }
    compose_deinit(&f.c);
}

TEST(test_values_and_variables_nest_up_to_the_limit)
{
    static const struct {
        const char *start, *open, *middle, *close;
        int used; /* the levels that `start` and `middle` take */
    } rows[] = { { "k: ", "[", "a", "]", 1 },
                 { "k: ", "{k: ", "a", "}", 1 },
                 { "j: &x [[a]]\nk: ", "[", "*x", "]", 2 },
                 { "k: ", "${NO-", "a", "}", 0 },
                 { "k: ", "${SET+", "a", "}", 0 } };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        for (int depth = COMPOSE_DEPTH_MAX; depth <= COMPOSE_DEPTH_MAX + 1; depth++) {
            char text[512], *end = stpcpy(text, rows[i].start);

            for (int n = rows[i].used; n < depth; n++)
                end = stpcpy(end, rows[i].open);
            end = stpcpy(end, rows[i].middle);
            for (int n = rows[i].used; n < depth; n++)
                end = stpcpy(end, rows[i].close);
            check(&(struct row){ text,
                                 .refusal = depth > COMPOSE_DEPTH_MAX ? "nested more than" : NULL },
                  1);
        }
    }
}

TEST(test_services_extend_each_other_up_to_the_limit)
{
    for (int depth = COMPOSE_DEPTH_MAX; depth <= COMPOSE_DEPTH_MAX + 1; depth++) {
        char text[1024] = "services:\n";
        size_t len = strlen(text);

        for (int n = 0; n <= depth; n++)
            len += (size_t)snprintf(text + len, sizeof(text) - len, " s%d: {extends: s%d}\n", n,
                                    n + 1);
        (void)snprintf(text + len, sizeof(text) - len, " s%d:", depth + 1);
        check(&(struct row){ text, .refusal = depth > COMPOSE_DEPTH_MAX ? "in a cycle" : NULL }, 1);
    }
}

/* Repeats `entry` in a list, which `start` opens and `rest` closes. */
static void check_list(const char *start, const char *entry, int count, const char *rest,
                       const char *refusal)
{
    static char text[16 * KIB];
    char *end = stpcpy(text, start);

    for (int n = 0; n < count; n++)
        end = stpcpy(end, entry);
    (void)stpcpy(end, rest);
    check(&(struct row){ text, B(""), .refusal = refusal }, 1);
}

TEST(test_entries_and_files_are_counted)
{
    const int usual_files = 2; /* a and .env */

    check_list("k: [", "a,", COMPOSE_ENTRIES_MAX, "]", NULL);
    check_list("k: [", "a,", COMPOSE_ENTRIES_MAX, "a]", "at most 4096 entries");
    check_list("k: [", "a,", COMPOSE_ENTRIES_MAX, "]\n---\nk: [a]\nl: b", "at most 4096 entries");
    check_list("services:\n w:\n  env_file: [", "b,", COMPOSE_FILES_MAX - usual_files, "]", NULL);
    check_list("services:\n w:\n  env_file: [", "b,", COMPOSE_FILES_MAX - usual_files, "b]",
               "at most 4096 files");
}

TEST(test_a_project_is_refused_wherever_it_reaches_the_limit_of_memory)
{
    static const struct row rows[] = {
        { "name: n\nk: &x {a: [$SET]}\nl: {<<: *x}", .tree = "{k:{a:[shell]},l:{a:[shell]}}" },
        { SERVICE("extends: z, build: d, extra_hosts: {a: 1}"),
          .tree = LOADED("build:{context:d},extra_hosts:[a=1]") },
        { PLAIN_ENV("A=1\nSET"), AS_COMPOSE, .tree = ENV("A:1,SET:shell") },
        { "include: [{path: b, project_directory: d}]", .given = { "a" }, B("k: 1"),
          .tree = "{k:1}" },
        { "k: 1", .files = { { "/app/.env", "COMPOSE_FILE=a" } }, .tree = "{k:1}" },
        { "", .override = "b", B("k: 1"), AS_COMPOSE, .tree = "{k:1}", .warning = "is read too" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct fixture f;
        size_t memory = 0;
        int rc;

        while ((rc = load(&f, &rows[i], memory)) < 0) {
            if (!says(f.c.why.text, "more than 64 MiB"))
                fail_msg("%s\nwith %zu bytes: %s", rows[i].a, memory, f.c.why.text);
            assert_true(f.c.expanded_len > COMPOSE_MEMORY_MAX);
            memory += f.c.expanded_len - COMPOSE_MEMORY_MAX;
            compose_deinit(&f.c);
        }
        expect_outcome(&f, rc);
        assert_int_equal(f.c.expanded_len, COMPOSE_MEMORY_MAX);
        compose_deinit(&f.c);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_yaml_is_read_or_refused_with_its_line),
        cmocka_unit_test(test_variables_are_replaced),
        cmocka_unit_test(test_a_dotenv_file_has_quotes_escapes_and_comments),
        cmocka_unit_test(test_a_plain_env_file_is_read_as_by_swarm_or_by_compose),
        cmocka_unit_test(test_values_come_from_files_and_from_the_environment),
        cmocka_unit_test(test_each_key_gets_its_most_general_form),
        cmocka_unit_test(test_a_later_file_is_merged_into_the_earlier),
        cmocka_unit_test(test_a_service_extends_another),
        cmocka_unit_test(test_an_included_project_has_its_own_directory_and_variables),
        cmocka_unit_test(test_an_included_file_may_repeat_a_definition_but_not_change_it),
        cmocka_unit_test(test_profiles_select_the_services),
        cmocka_unit_test(test_the_name_comes_from_a_variable_a_file_or_the_directory),
        cmocka_unit_test(test_the_files_and_their_variables_are_found),
        cmocka_unit_test(test_a_file_of_variables_warns_only_once),
        cmocka_unit_test(test_a_long_list_of_differing_variables_loses_no_name),
        cmocka_unit_test(test_values_and_variables_nest_up_to_the_limit),
        cmocka_unit_test(test_services_extend_each_other_up_to_the_limit),
        cmocka_unit_test(test_entries_and_files_are_counted),
        cmocka_unit_test(test_a_project_is_refused_wherever_it_reaches_the_limit_of_memory),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
