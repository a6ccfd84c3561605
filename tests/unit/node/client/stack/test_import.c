/* The data of a Compose project is copied or stays with its service. */
#include <errno.h>
#include <stdlib.h>

#include "base/sys/file.h"
#include "base/text/parse.h"
#include "base/text/scan.h"
#include "node/client/stack/file/file.h"
#include "node/client/stack/file/paths.h"
#include "node/client/stack/import/compare.h"
#include "node/client/stack/import/plan.h"
#include "tests/support/unit.h"

/* JSON has ' for " in this file. */
#define WEB(keys) "services: {web: {image: web, " keys "}}\nvolumes: {db: {}}\n"
#define VOLUME(name, target)                                                      \
    "{'Type':'volume','Driver':'local','Name':'" name "','Source':'/docker/" name \
    "','Destination':'" target "'}"
#define BIND(source, target) \
    "{'Type':'bind','RW':true,'Source':'" source "','Destination':'" target "'}"
#define MOUNTED(device)                                              \
    "{'Type':'volume','Driver':'local','Name':'db','Destination':'/" \
    "db','Options':{'device':'" device "'}}"
#define WITH_DB(keys) \
    "services: {web: {image: web, volumes: ['db:/db']}}\nvolumes: {db: {" keys "}}"
#define NFS               "driver_opts: {type: nfs, o: addr=nas, device: ':/db'}"
#define READ_ONLY(target) "{'Type':'bind','Source':'/app/motd','Destination':'" target "'}"
#define TIED              "Override.services.web.deploy.placement.constraints", "['node.hostname==h1']"

struct row {
    const char *why;
    const char *file, *mounts;   /* the second are those of the container of web */
    const char *path, *expected; /* in the plan; no path: a part of the refusal */
};

static json_t *parse(const char *text)
{
    char *copy = strdup(text);
    json_t *json;

    for (char *c = copy; (c = strchr(c, '\'')) != NULL;)
        *c = '"';
    json = json_loads(copy, JSON_DECODE_ANY, NULL);
    free(copy);
    assert_non_null(json);
    return json;
}

static int read_file(void *file, const char *path, struct buf *out)
{
    return strcmp(path, "/app/compose.yaml") == 0 ? buf_append_str(out, file) : -ENOENT;
}

static void keep_quiet(UNUSED void *ctx, UNUSED const char *text)
{
}

static struct path_facts look(const char *path, UNUSED const json_t *skipped)
{
    if (strcmp(path, "/app/motd") == 0)
        return (struct path_facts){ PATH_FILE, 10, 1, false };
    if (strcmp(path, "/app/films") == 0)
        return (struct path_facts){ PATH_FOLDER, PATH_BYTES_MAX + 1, 9, true };
    return (struct path_facts){ PATH_FOLDER, 10, 1, false };
}

static bool seems_written(const char *path, const char *since, const char *compose_file)
{
    assert_string_equal(since, "2020-01-01T00:00:00Z");
    assert_string_equal(compose_file, "/app/compose.yaml");
    return strcmp(path, "/app/keys") == 0;
}

/* A part of `path` is a number in an array, and @ stands for the plan's only root. */
static const json_t *find(const json_t *plan, const char *path)
{
    for (struct slice rest = slice_of_str(path); rest.len > 0;) {
        const struct slice part = slice_cut(&rest, '.');
        const struct path key = path_of("%.*s", (int)part.len, (const char *)part.ptr);

        plan = slice_is(part, "@")   ? json_member_first(plan).value
               : json_is_array(plan) ? json_array_get(plan, leading_uint(key.text))
                                     : json_object_get(plan, key.text);
    }
    return plan == NULL ? json_null() : plan;
}

static json_t *read_stack(const char *file)
{
    const struct compose_host host = { "/app", unconst(file), read_file, keep_quiet };
    char *environment[] = { NULL };

    return stack_file_read(&host, &(struct compose_request){ .name = "s",
                                                             .usual_file = "compose.yaml",
                                                             .environment = environment,
                                                             .reading = COMPOSE_AS_COMPOSE });
}

/* `members` are added to the container, or replace its own. `others` are the containers outside the project. */
static void check_beside(const struct row *row, const char *members, const char *others)
{
    json_auto_t *stack = read_stack(row->file);
    json_auto_t *project = parse(
        path_of(
            "{'Name':'s','Dir':'/app','Files':['/app/"
            "compose.yaml'],'Others':[%s],'Containers':[{'Created':'2020-01-01T00:00:00Z',"
            "'Service':'web','Name':'/s-web-1','NetworkKeys':['default'],'State':{'Running':true},"
            "'Config':{'Env':['A=1']},'ImageConfig':{'Env':['A=1']},%s'Mounts':[%s]}]}",
            others, members, row->mounts)
            .text);
    json_auto_t *roots = NULL, *plan = NULL, *expected = NULL;
    struct errmsg why = { "" };

    assert_non_null(stack);
    roots = stack_paths_decide(
        &(struct path_planner){ .stack = stack, .examine = look, .bytes_max = UINT64_MAX });
    assert_non_null(roots);
    plan = import_plan_make(
        &(struct import_facts){ project, stack, roots, "h1", false, seems_written }, &why);
    if (row->path == NULL) {
        if (plan != NULL || strstr(why.text, row->expected) == NULL)
            fail_msg("%s: said '%s'", row->why, why.text);
        return;
    }
    expected = parse(row->expected);
    if (plan == NULL || !json_equal(find(plan, row->path), expected))
        fail_msg("%s: %s", row->why, plan == NULL ? why.text : json_dumps(plan, 0));
}

static void check_with_members(const struct row *row, const char *members)
{
    check_beside(row, members, "");
}

static void check(const struct row *row)
{
    check_with_members(row, "");
}

TEST(test_data_is_copied_or_its_service_stays)
{
    static const struct row rows[] = {
        { "a named volume", WEB("volumes: ['db:/db']"), VOLUME("old_db", "/db"), "Copies.0.From",
          "'/docker/old_db'" },
        { "has its name in the files", WEB("volumes: ['db:/db']"), VOLUME("old_db", "/db"),
          "Copies.0.Volume", "'s_db'" },
        { "an anonymous volume", WEB("volumes: [/db]"), VOLUME("0a1b", "/db"), "Copies.0.Volume",
          "'s_web-db_volume'" },
        { "needs no file", WEB("volumes: [/db]"), VOLUME("0a1b", "/db"), "Override", "null" },
        { "a tmpfs has no data, so the container may lack it",
          WEB("volumes: [{type: tmpfs, target: /t}]"), "", "Copies", "null" },
        { "a volume of another service",
          "services: {web: {image: web, volumes_from: [db]}, db: {image: db, volumes: [/db]}}",
          VOLUME("0a1b", "/db"), "Copies.0.Volume", "'s_db-db_volume'" },
        { "and its folder",
          "services: {web: {image: web, volumes_from: [db]}, db: {image: db, volumes: "
          "['/srv:/s']}}",
          BIND("/srv", "/s"), TIED },
        { "replicas share a named volume", WEB("deploy: {replicas: 2}, volumes: ['db:/db']"),
          VOLUME("s_db", "/db"), TIED },
        { "a folder with data", WEB("volumes: ['./data:/d']"), BIND("/app/data", "/d"), "Copies",
          "[{'From':'/app/data','What':'./data','Volume':'s_data_dir'}]" },
        { "is not sent as well", WEB("volumes: ['./data:/d']"), BIND("/app/data", "/d"),
          "Roots.@.Sends", "false" },
        { "and needs no file", WEB("volumes: ['./data:/d']"), BIND("/app/data", "/d"), "Override",
          "null" },
        { "replicas share it", WEB("deploy: {replicas: 2}, volumes: ['./data:/d']"),
          BIND("/app/data", "/d"), TIED },
        { "binds that overlap", WEB("volumes: ['./up:/up', './up/a:/a:ro']"),
          BIND("/app/up", "/up") "," BIND("/app/up/a", "/a"), "Copies",
          "[{'From':'/app/up','What':'./up','Volume':'s_up_dir'}]" },
        { "settings that can be written", WEB("volumes: ['./motd:/m']"), BIND("/app/motd", "/m"),
          "Copies", "[{'From':'/app/motd','What':'./motd','Volume':'s_files','Name':'motd'}]" },
        { "are sent too", WEB("volumes: ['./motd:/m']"), BIND("/app/motd", "/m"), "Roots.@.Sends",
          "true" },
        { "unless the application has written them", WEB("volumes: ['./keys:/k']"),
          BIND("/app/keys", "/k"), "Roots.@.Use", "'data'" },
        { "but the owner has the last word",
          WEB("volumes: ['./keys:/k']") "x-shoal: {paths: {./keys: settings}}",
          BIND("/app/keys", "/k"), "Roots.@.Use", "'settings'" },
        { "a file that is only read", WEB("volumes: ['./motd:/m:ro']"), BIND("/app/motd", "/m"),
          "Copies", "null" },
        { "keeps its owner", WEB("volumes: ['./motd:/m:ro']"), BIND("/app/motd", "/m"),
          "Uncopied.0.From", "'/app/motd'" },
        { "a folder that is too large to send", WEB("volumes: ['./films:/f:ro']"),
          BIND("/app/films", "/f"), "Copies.0.From", "'/app/films'" },
        { "a folder that is to stay",
          WEB("volumes: ['./data:/d']") "x-shoal: {paths: {./data: bind}}", BIND("/app/data", "/d"),
          TIED },
        { "a folder of the host", WEB("volumes: ['/application:/a']"), BIND("/application", "/a"),
          TIED },
        { "both would write to that folder", WEB("volumes: ['/application:/a']"),
          BIND("/application", "/a"), "SharesFiles", "true" },
        { "and to a server's share", WITH_DB(NFS), MOUNTED(":/db"), "SharesFiles", "true" },
        { "Compose binds a secret", WEB("secrets: [k]") "secrets: {k: {external: true}}",
          READ_ONLY("/run/secrets/k"), "Copies", "null" },
        { "a folder that is only read is no danger", WEB("volumes: ['/application:/a:ro']"),
          BIND("/application", "/a"), "SharesFiles", "null" },
        { "nor is a copy", WEB("volumes: ['./up:/up']"), BIND("/app/up", "/up"), "SharesFiles",
          "null" },
        { "every host has a time zone", WEB("volumes: ['/etc/localtime:/z:ro']"),
          BIND("/etc/localtime", "/z"), "Override.services.web.deploy", "null" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++)
        check(&rows[i]);
}

TEST(test_a_container_keeps_its_names)
{
#define ALIASES "Override.services.web.networks.default.aliases"
    static const struct {
        const char *members;
        struct row row;
    } rows[] = {
        { "'Name':'/shop',", { "after docker rename", WEB(""), "", ALIASES, "['shop']" } },
        { "'Name':'/s-mysql8',", { "that ends in a digit", WEB(""), "", ALIASES, "['s-mysql8']" } },
        { "'Name':'/s_web_12',", { "Compose's numbering", WEB(""), "", ALIASES, "null" } },
        { "'Name':'/s_web_1','Config':{'Env':['A=s_web_1:80']},",
          { "that is in use", WEB("environment: ['A=s_web_1:80']"), "", ALIASES, "['s_web_1']" } },
        { "'Name':'/shop',",
          { "an alias of the files", WEB("networks: {default: {aliases: [shop]}}"), "", ALIASES,
            "null" } },
        { "'Name':'/shop',",
          { "container_name needs no file", WEB("container_name: shop"), "", "Override", "null" } },
        { "'Config':{'Hostname':'0a1b'},",
          { "another host name", WEB("hostname: mq"), "", NULL, "`hostname`" } },
        { "'Config':{'Hostname':'mq'},",
          { "the same host name", WEB("hostname: mq"), "", "Override", "null" } },
        { "'Config':{'Hostname':'0a1b'},",
          { "replicas", WEB("deploy: {replicas: 2}"), "", "Notes",
            "['the replicas of web get new host names']" } },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++)
        check_with_members(&rows[i].row, rows[i].members);
}

TEST(test_the_stack_gets_the_host_names_and_the_volumes_of_the_images)
{
#define CONTAINER(service, id)                                                 \
    "{'Service':'" service "','Name':'/" service "','Config':{'Hostname':'" id \
    "'},'ImageConfig':{'Volumes':{'/db':{}}},'Mounts':[" VOLUME(id, "/db") "]}"
    json_auto_t *project = parse("{'Name':'s','Containers':[" CONTAINER("mq", "a1") "," CONTAINER(
        "mq", "old") "," CONTAINER("web", "b1") "," CONTAINER("web", "b2") "]}");
    json_auto_t *stack =
        read_stack("services: {mq: {image: mq}, web: {image: web, deploy: {replicas: 2}}}");
    json_auto_t *roots = json_object(), *plan = NULL;
    struct errmsg why = { "" };

    plan = import_plan_make(
        &(struct import_facts){ project, stack, roots, "h1", false, seems_written }, &why);
    assert_string_equal(why.text, "");
    assert_null(at(plan, "Override"));
    assert_int_equal(json_array_size(at(plan, "Copies")), 3);
    assert_string_equal(text_at(find(plan, "Copies.0"), "From"), "/docker/a1");
    assert_string_equal(text_at(find(plan, "Copies.0"), "Volume"), "s_mq-db_volume");
    assert_string_equal(text_at(find(plan, "Copies.1"), "Volume"), "s_web-db_volume");
    assert_string_equal(text_at(find(plan, "Copies.2"), "Volume"), "s_web-db_volume-2");
    import_add_identity(stack, project);
    assert_string_equal(text_at(stack, "services.s_mq." STACK_CONTAINER ".Hostname"), "a1");
    assert_string_equal(text_at(stack, "services.s_web." STACK_CONTAINER ".Hostname"), "");
}

TEST(test_other_users_of_the_files_are_refused_or_named)
{
#define OTHER(runs, writes, source)                                                               \
    "{'Name':'/cron','State':{'Running':" #runs "},'Mounts':[{'RW':" #writes ",'Source':'" source \
    "'}]}"
#define DB    WEB("volumes: ['db:/db']"), VOLUME("s_db", "/db")
#define DATA  WEB("volumes: ['./data:/d']"), BIND("/app/data", "/d")
#define CERTS WEB("volumes: ['./certs:/c:ro']"), BIND("/app/certs", "/c")
#define NAMED(path)                                                                         \
    "Notes", "['the container cron stays with Docker and mounts " path ", where it shares " \
             "files with this project. The stack gets its own copy of those files, so the " \
             "stack and that container will no longer share changes']"
    static const struct {
        const char *other;
        struct row row;
    } rows[] = {
        { OTHER(true, true, "/docker/s_db"),
          { "a writer", DB, NULL, "cron also uses Docker's volume s_db" } },
        { OTHER(true, false, "/docker/s_db"), { "a backup", DB, NULL, "cron also uses" } },
        { OTHER(false, true, "/docker/s_db"),
          { "one that runs at night", DB, NAMED("/docker/s_db") } },
        { OTHER(true, false, "/"), { "a monitor", DB, NAMED("/") } },
        { OTHER(true, true, "/docker/s_db2"), { "another volume", DB, "Notes", "null" } },
        { OTHER(true, true, ""), { "a tmpfs", DB, "Notes", "null" } },
        { OTHER(true, false, "/app/data/in"),
          { "a part of a folder", DATA, NULL, "{\"./data\": bind}" } },
        { OTHER(true, true, "/app/certs"),
          { "a renewer of what is sent", CERTS, NULL, "cron also uses ./certs" } },
        { OTHER(true, false, "/app/certs"), { "a second reader", CERTS, "Notes", "null" } },
        { OTHER(true, true, "/srv"),
          { "a bind that stays", WEB("volumes: ['/srv:/s']"), BIND("/srv", "/s"), TIED } },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++)
        check_beside(&rows[i].row, "", rows[i].other);
}

TEST(test_files_that_do_not_describe_what_runs_are_refused)
{
    static const struct row rows[] = {
        { "a variable", WEB("environment: [A=2]"), "", NULL, "variable A has different values" },
        { "another source", WEB("volumes: ['./new:/up']"), BIND("/app/up", "/up"), NULL,
          "the mount at /up differs" },
        { "another kind", WEB("volumes: ['db:/up']"), BIND("/app/up", "/up"), NULL,
          "the mount at /up differs" },
        { "a bind that is gone", WEB(""), BIND("/app/up", "/up"), NULL,
          "the mount at /up differs" },
        { "also a read-only one", WEB(""), READ_ONLY("/motd"), NULL, "the mount at /motd differs" },
        { "an external volume that Docker mounts", WITH_DB("external: true"), MOUNTED("/disk"),
          NULL, "Docker mounts volume db from /disk" },
        { "one that the files mount from elsewhere", WITH_DB(NFS), MOUNTED(":/old"), NULL,
          "Docker mounts volume db from :/old" },
        { "options that came after the volume", WITH_DB(NFS), VOLUME("db", "/db"), NULL,
          "Docker created the volume without a `device` option" },
        { "a volume that is gone", WEB(""), VOLUME("s_db", "/db"), NULL,
          "the mount at /db differs" },
        { "a mount that the container lacks", WEB("volumes: ['db:/db']"), "", NULL,
          "the mount at /db differs" },
        { "a service that is gone", "services: {db: {image: db}}", "", NULL, "no service web" },
        { "a plugin", WEB("volumes: [/v]"),
          "{'Type':'volume','Driver':'nas','Name':'v','Destination':'/v'}", NULL,
          "has the driver nas" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++)
        check(&rows[i]);
}

TEST(test_no_setting_of_a_container_is_dropped_unseen)
{
#define PASSES "Notes", "null"
#define NOTED(what)                             \
    "Notes", "['the container of web has " what \
             ", which will be dropped because it is not in the Compose files']"
#define PORT "'HostConfig':{'PortBindings':{'80/tcp':[{'HostPort':'8080'}]}},"
    static const struct {
        const char *members;
        struct row row;
    } rows[] = {
        { "'Config':{'Env':['K=1']},",
          { "from the shell", WEB("environment: [K]"), "", NULL, "has the variable K," } },
        { "'Config':{'Env':['A=2']},",
          { "over the image's", WEB(""), "", NULL, "has the variable A," } },
        { "'Config':{'Env':['K']},", { "without a value", WEB("environment: [K]"), "", PASSES } },
        { "'Config':{'Env':['K=1']},",
          { "from the files", WEB("environment: [K=1]"), "", PASSES } },
        { "'Config':{'Cmd':['a','-v']},",
          { "an argument", WEB("command: 'a ${FLAGS:-}'"), "", NULL, "`command`" } },
        { "'Config':{'Cmd':['a','-v']},",
          { "the same command", WEB("command: a -v"), "", PASSES } },
        { "'Config':{'Cmd':['a']},'ImageConfig':{'Cmd':['a']},",
          { "the image's command", WEB(""), "", PASSES } },
        { "'Config':{'Entrypoint':['']},", { "no entrypoint", WEB(""), "", PASSES } },
        { "'Config':{'Entrypoint':[],'Cmd':['a']},",
          { "a command in its place", WEB("entrypoint: [], command: a"), "", PASSES } },
        { "'Config':{'Entrypoint':[],'Cmd':['b']},",
          { "another one", WEB("entrypoint: [], command: a"), "", NULL, "`command`" } },
        { "'Config':{'Env':['K=a{{ b }}{{']},",
          { "braces", WEB("environment: ['K=a{{ b }}{{']"), "", PASSES } },
        { "'Config':{'Env':['K=a{{ b }}']},",
          { "before another text", WEB("environment: ['K=a{{ c }}']"), "", NULL,
            "K has different" } },
        { "'Config':{'User':'33'},", { "a user", WEB("user: '${OWNER:-0}'"), "", NULL, "`user`" } },
        { "", { "a user that only the file has", WEB("user: '33'"), "", NULL, "`user`" } },
        { "", { "or an entrypoint", WEB("entrypoint: e"), "", NULL, "`entrypoint`" } },
        { PORT, { "another port", WEB("ports: ['${PORT:-80}:80']"), "", NULL, "`ports`" } },
        { PORT, { "another protocol", WEB("ports: ['8080:80/udp']"), "", NULL, "`ports`" } },
        { PORT, { "the same port", WEB("ports: ['8080:80']"), "", PASSES } },
        { "'HostConfig':{'Memory':9},", { "docker update", WEB(""), "", NOTED("a memory limit") } },
        { "'HostConfig':{'CapAdd':['NET_ADMIN']},",
          { "the same capability", WEB("cap_add: [NET_ADMIN]"), "", PASSES } },
        { "'Config':{'Labels':{'a':'1','b':'2','com.docker.x':''}},",
          { "a label", WEB("labels: [a=1]"), "", NOTED("a value for the label b") } },
        { "'NetworkSettings':{'Networks':{'s_default':{},'proxy':{}}},",
          { "docker network connect", WEB(""), "", NOTED("the network proxy") } },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++)
        check_with_members(&rows[i].row, rows[i].members);
}

/* Its empty anonymous volume would be copied instead of the service's. */
TEST(test_a_running_one_off_container_is_refused)
{
    check_with_members(&(struct row){ "docker compose run", WEB(""), VOLUME("0a1b", "/db"), NULL,
                                      "s-web-1 of `docker compose run`" },
                       "'Config':{'Labels':{'com.docker.compose.oneoff':'True'}},");
}

TEST(test_images_with_the_same_layers_differ_by_their_settings)
{
    static const struct {
        const char *config;
        bool is_same;
    } rows[] = {
        { "'Env':['A=1'],'Cmd':['web']", true },
        { "'Env':['A=1'],'Cmd':['web'],'Entrypoint':null,'User':''", true },
        { "'Env':['A=2'],'Cmd':['web']", false },
        { "'Env':['A=1'],'Cmd':['worker']", false },
        { "'Env':['A=1'],'Cmd':['web'],'Entrypoint':['init']", false },
        { "'Env':['A=1'],'Cmd':['web'],'User':'app'", false },
        { "'Env':['A=1'],'Cmd':['web'],'WorkingDir':'/app'", false },
    };
    json_auto_t *web = parse("{'RootFS':{'Layers':['a']},'Config':{'Env':['A=1'],'Cmd':['web']}}");

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        json_auto_t *other =
            parse(path_of("{'RootFS':{'Layers':['a']},'Config':{%s}}", rows[i].config).text);

        if (import_is_same_image(web, other) != rows[i].is_same ||
            import_is_same_image(other, web) != rows[i].is_same)
            fail_msg("%s", rows[i].config);
    }
}

TEST(test_a_container_is_compared_setting_by_setting)
{
#define QUOTE_IT "container. If the value is an unquoted number"
    static const struct {
        const char *members;
        struct row row;
    } rows[] = {
        { "", { "a number", WEB("environment: [A=2]"), "", NULL, QUOTE_IT } },
        { "", { "a word", WEB("environment: [A=x2]"), "", NULL, "container. " IMPORT_UP_TO_DATE } },
        { "'Config':{'Env':['K']},", { "a variable without a value", WEB(""), "", PASSES } },
        { "'Config':{'Env':['K={x']},",
          { "one brace", WEB("environment: ['K={{']"), "", NULL, "K has different" } },
        { "'Config':{'Entrypoint':['e']},",
          { "an entrypoint", WEB(""), "", NULL, "`entrypoint`" } },
        { "'Config':{'Entrypoint':['e'],'Cmd':['a']},",
          { "another one", WEB("entrypoint: a"), "", NULL, "`entrypoint`" } },
        { "'Config':{'Cmd':['a']},",
          { "more arguments", WEB("entrypoint: a, command: b"), "", NULL, "`command`" } },
        { "'Config':{'Cmd':['a'],'User':'u'},",
          { "a user without an entrypoint", WEB("entrypoint: [], command: a"), "", NULL,
            "`user`" } },
        { "", { "an unknown host name", WEB("hostname: h"), "", PASSES } },
        { "'Config':{'Hostname':'h'},",
          { "one host name for all replicas", WEB("hostname: h, deploy: {replicas: 2}"), "",
            PASSES } },
        { "'HostConfig':{'PortBindings':{'80/tcp':[{'HostPort':''}]}},",
          { "any port", WEB("ports: ['81:80']"), "", PASSES } },
        { "'HostConfig':{'PortBindings':{'80/tcp':[{'HostPort':'1'}]}},",
          { "the lowest port", WEB("ports: ['81:80']"), "", NULL, "`ports`" } },
        { "'HostConfig':{'NetworkMode':'host','PortBindings':{'80/tcp':[{}]}},",
          { "the host's network", WEB(""), "", PASSES } },
        { "'HostConfig':{'Privileged':true},", { "a flag", WEB(""), "", NOTED("`privileged`") } },
        { "'HostConfig':{'CapAdd':['A','B']},", { "a list", WEB(""), "", NOTED("`cap_add`") } },
        { "'Config':{'Labels':{'a':'1'}},'ImageConfig':{'Labels':{'a':'1'}},",
          { "a label of the image", WEB(""), "", PASSES } },
        { "'NetworkSettings':{'Networks':{'bridge':{},'none':{}}},",
          { "Docker's own networks", WEB(""), "", PASSES } },
        { "'Name':'/s-web-old',", { "no number", WEB(""), "", ALIASES, "['s-web-old']" } },
        { "'Name':'/t-web-1',", { "another project's name", WEB(""), "", ALIASES, "['t-web-1']" } },
        { "'Name':'/s_web_1','Config':{'Cmd':['s_web_1']},",
          { "one replica's name is no alias of all", WEB("command: s_web_1, deploy: {replicas: 2}"),
            "", ALIASES, "null" } },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++)
        check_with_members(&rows[i].row, rows[i].members);
}

TEST(test_each_mount_is_copied_left_in_place_or_refused)
{
#define DEVICE(options, device) \
    WITH_DB("driver_opts: {" options ", device: " device "}"), MOUNTED(device)
#define GLOBAL "deploy: {mode: global}"
    static const struct row rows[] = {
        { "an own volume", DB, "Copies.0.IsExternal", "false" },
        { "an external one", WITH_DB("external: true"), VOLUME("db", "/db"), "Copies.0",
          "{'From':'/docker/db','What':'Docker\\u0027s volume "
          "db','Volume':'db','IsExternal':true}" },
        { "one that is named like an anonymous one",
          WITH_DB("external: true, name: s_web-db_volume"), VOLUME("db", "/db"),
          "Copies.0.IsExternal", "true" },
        { "an anonymous one", WEB("volumes: [/db]"), VOLUME("0a", "/db"), "Copies.0.IsExternal",
          "false" },
        { "a share is reached from every node", WITH_DB(NFS), MOUNTED(":/db"), "Override", "null" },
        { "a bound folder is not", DEVICE("o: bind", "/srv"), TIED },
        { "nor is a disk", DEVICE("type: ext4", "/dev/sdb"), "Notes",
          "['s_web stays on h1, because it mounts /dev/sdb']" },
        { "a bind keeps its owners", WEB("volumes: ['/srv:/s']"), BIND("/srv", "/s"), "Uncopied",
          "[{'From':'/srv','What':'/srv','IsReadOnly':false}]" },
        { "those of the system do not matter", WEB("volumes: ['/etc/localtime:/z']"),
          BIND("/etc/localtime", "/z"), "Uncopied", "null" },
        { "what is sent is only read", CERTS, "Uncopied.0.IsReadOnly", "true" },
        { "a final slash in Docker", WEB("volumes: ['/srv:/s']"), BIND("/srv/", "/s//"), TIED },
        { "a longer source", WEB("volumes: ['/srv:/s']"), BIND("/srv/a", "/s"), NULL,
          "mount at /s " },
        { "a shorter source", WEB("volumes: ['/srv/a:/s']"), BIND("/srv", "/s"), NULL,
          "mount at /s " },
        { "a volume for a bind", WEB("volumes: ['/srv:/s']"), VOLUME("v", "/s"), NULL,
          "mount at /s " },
        { "a new bind, the first of two", WEB("volumes: ['/srv:/s', '/srv:/t']"), "", NULL,
          "mount at /s " },
        { "a new bind after an old one", WEB("volumes: ['/srv:/s', '/srv:/t']"), BIND("/srv", "/s"),
          NULL, "mount at /t " },
        { "a tmpfs that is gone", WEB(""), "{'Type':'tmpfs','Destination':'/t'}", PASSES },
        { "a global service with data",
          WEB(GLOBAL ", volumes: ['db:/db', {type: tmpfs, target: /t}]"), VOLUME("db", "/db"),
          TIED },
        { "one without", WEB(GLOBAL), "", "Notes", "['the replicas of web get new host names']" },
        { "replicas that survive",
          WEB("deploy: {replicas: 2}, x-shoal: {survive: true}, volumes: ['db:/db']"),
          VOLUME("db", "/db"), "Override", "null" },
        { "a path that is now only read", WEB("volumes: ['./keys:/k:ro']"), BIND("/app/keys", "/k"),
          "Roots.@.Use", "'read-only'" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++)
        check(&rows[i]);
}

#define OF(service, runs, members) \
    "{'Service':'" service "','Name':'/" service "','State':{'Running':" #runs "}" members "}"
#define RUNS(service, members) OF(service, true, members)
#define WITH(mounts)           ",'Mounts':[" mounts "]"
#define SINCE(year)            ",'Created':'" #year "-01-01T00:00:00Z'"
#define SIDECAR(keys)                                                                  \
    "services: {web: {image: w, volumes: ['db:/db']}, side: {image: s, network_mode: " \
    "'service:web', " keys "}}\nvolumes: {db: {}}\n"

static json_t *plan_for(const char *file, const char *containers, bool survives, struct errmsg *why)
{
    json_auto_t *stack = read_stack(file), *roots = NULL;
    json_auto_t *project = parse(
        path_of("{'Name':'s','Files':['/app/compose.yaml'],'Containers':[%s]}", containers).text);

    assert_non_null(stack);
    roots = stack_paths_decide(
        &(struct path_planner){ .stack = stack, .examine = look, .bytes_max = UINT64_MAX });
    return import_plan_make(
        &(struct import_facts){ project, stack, roots, "h1", survives, seems_written }, why);
}

TEST(test_a_project_of_several_containers_is_planned_as_a_whole)
{
#define ON(volume) RUNS("web", WITH(VOLUME(volume, "/db")))
#define NUMBERED(n, volume)                                                                    \
    RUNS("web",                                                                                \
         WITH(VOLUME(volume,                                                                   \
                     "/db")) ",'Config':{'Labels':{'com.docker.compose.container-number':'" #n \
                             "'}}")
#define PLAIN RUNS("web", "")
#define KEYS  WITH(BIND("/app/keys", "/k"))
#define TWO   "services: {web: {image: w, volumes: ['./keys:/k']}, b: {image: b}}"
    static const struct {
        const char *why, *file, *containers;
        const char *path, *part; /* of the JSON at that path; no path: of the refusal */
        bool survives;
    } rows[] = {
        { .why = "scaled by hand", WEB(""), PLAIN "," PLAIN, "Notes.0", "web runs 2 containers" },
        { .why = "which is said once", WEB(""), PLAIN "," PLAIN, "Notes.1", "null" },
        { .why = "scaled in the files",
          WEB("deploy: {replicas: 2}"),
          PLAIN "," PLAIN,
          "Notes.0",
          "new host names" },
        { .why = "a global service has one",
          WEB(GLOBAL),
          PLAIN "," PLAIN,
          "Notes.0",
          "2 containers" },
        { .why = "a stopped one does not count",
          WEB(""),
          PLAIN "," OF("web", false, ""),
          "Notes",
          "null" },
        { .why = "nor does another service",
          TWO,
          RUNS("b", "") "," OF("web", true,
                               WITH("{'Type':'bind','Source':'/app/keys','Destination':'/k'}")
                                   SINCE(2020)),
          "Notes",
          "null" },
        { .why = "a shared volume is copied once",
          WITH_DB(""),
          ON("a") "," ON("a"),
          "Copies.1",
          "null" },
        { .why = "two volumes are not merged",
          WITH_DB(""),
          ON("a") "," ON("b") "," ON("a"),
          NULL,
          "both become the volume s_db" },
        { .why = "too many anonymous ones",
          WEB("volumes: [/db]"),
          ON("a") "," ON("b"),
          "Notes",
          "at /db, but the imported service will have fewer such volumes" },
        { .why = "Compose's numbers count, not the order of Docker's list",
          WEB("volumes: [/db], deploy: {replicas: 2}"),
          NUMBERED(10, "b") "," NUMBERED(9, "a"),
          "Copies.0.Volume",
          "-2" },
        { .why = "a service that is gone",
          WEB(""),
          RUNS("old", "") "," PLAIN,
          NULL,
          "container old runs" },
        { .why = "and stopped",
          WITH_DB(""),
          ON("a") "," OF("old", false, WITH(VOLUME("a", "/x"))),
          "Notes.0",
          "old stays with Docker" },
        { .why = "an unknown image",
          WEB(""),
          RUNS("web", ",'Config':{'Cmd':['a']}"),
          "Notes",
          "null" },
        { .why = "the oldest writer counts",
          TWO,
          RUNS("web", KEYS SINCE(2021)) "," RUNS("web", KEYS SINCE(2020)) "," RUNS(
              "web", KEYS SINCE(2022)) "," OF("old", false, WITH(BIND("/srv", "/s")) SINCE(2019)),
          "Notes.0",
          "may have written to ./keys" },
        { .why = "each path is described", TWO, "", "Paths.0", "./keys is treated as settings" },
        { .why = "a sidecar ties its main service",
          SIDECAR("volumes: ['/srv:/s']"),
          RUNS("side", WITH(BIND("/srv", "/s"))),
          "Override.services.web",
          "node.hostname==h1" },
        { .why = "shares its volumes",
          SIDECAR("volumes_from: [web]"),
          RUNS("side", WITH(VOLUME("a", "/db"))),
          "Copies.0.Volume",
          "s_db" },
        { .why = "has secrets",
          SIDECAR("secrets: [k]") "secrets: {k: {external: true}}",
          RUNS("side", WITH(READ_ONLY("/run/secrets/k"))),
          "Notes",
          "null" },
        { .why = "and has no names",
          SIDECAR(""),
          RUNS("side", ",'Name':'/n','NetworkKeys':['default']"),
          "Override",
          "null" },
        { .why = "--survive is written down",
          WEB(""),
          PLAIN,
          "Override.x-shoal.survive",
          "true",
          true },
        { .why = "unless the files have it",
          WEB("") "x-shoal: {survive: true}",
          PLAIN,
          "Override",
          "null",
          true },
        { .why = "it lets replicas move",
          WEB("deploy: {replicas: 2}, volumes: ['db:/db']"),
          ON("a"),
          "Override.services",
          "null",
          true },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct errmsg text = { "" };
        json_auto_t *plan = plan_for(rows[i].file, rows[i].containers, rows[i].survives, &text);

        if (plan != NULL && rows[i].path != NULL)
            (void)json_dumpb(find(plan, rows[i].path), text.text, sizeof(text.text) - 1,
                             JSON_ENCODE_ANY);
        if ((plan == NULL) != (rows[i].path == NULL) || strstr(text.text, rows[i].part) == NULL)
            fail_msg("%s: %s", rows[i].why, text.text);
    }
}

TEST(test_running_containers_come_after_those_that_they_need)
{
#define GUEST(service) RUNS(service, ",'HostConfig':{'NetworkMode':'container:1'}")
    json_auto_t *plan = plan_for("services: {web: {image: i, depends_on: [api, db]}, api: {image: "
                                 "i, depends_on: [db]}, db: {image: i}, "
                                 "x: {image: i, network_mode: 'service:db'}, y: {image: i, "
                                 "network_mode: 'service:db'}, idle: {image: i}}",
                                 PLAIN "," GUEST("x") "," RUNS("db", "") "," GUEST("y") "," RUNS(
                                     "api", "") "," OF("idle", false, ""),
                                 false, &(struct errmsg){ "" });
    struct path order = { "" };

    EACH_ITEM (level, at(plan, "Order")) {
        EACH_ITEM (c, level.value)
            order = path_of("%s %s", order.text, text_at(c.value, "Service"));
        order = path_of("%s;", order.text);
    }
    assert_string_equal(order.text, " db x y; api; web;");
}

TEST(test_the_override_is_yaml_without_variables)
{
    json_auto_t *plan = parse("{'Override':{'a':{'b':['$x','y'],'c':true},'d':{}}}");
    struct buf text;

    buf_init(&text, KIB);
    assert_int_equal(import_plan_write_override(plan, &text), 0);
    buf_put_byte(&text, 0);
    assert_int_equal(text.ptr[0], '#');
    assert_string_equal(strstr((const char *)text.ptr, "\na:"),
                        "\na:\n  b:\n    - \"$$x\"\n    - \"y\"\n  c: true\nd: {}\n");
    buf_deinit(&text);
    buf_init(&text, 16);
    assert_true(import_plan_write_override(plan, &text) < 0);
    buf_deinit(&text);
}

TEST(test_images_differ_by_their_layers_and_by_the_second_of_their_creation)
{
    json_auto_t *image = parse("{'Created':'2020-01-01T00:00:00Z'}"),
                *precise = parse("{'Created':'2020-01-01T00:00:00.5Z'}"),
                *later = parse("{'Created':'2020-01-01T00:00:01Z'}"),
                *larger = parse("{'Created':'2020-01-01T00:00:00Z','RootFS':{'Layers':['a']}}");

    assert_true(import_is_same_image(image, precise));
    assert_false(import_is_same_image(image, later));
    assert_false(import_is_same_image(image, larger));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_data_is_copied_or_its_service_stays),
        cmocka_unit_test(test_a_container_keeps_its_names),
        cmocka_unit_test(test_the_stack_gets_the_host_names_and_the_volumes_of_the_images),
        cmocka_unit_test(test_other_users_of_the_files_are_refused_or_named),
        cmocka_unit_test(test_files_that_do_not_describe_what_runs_are_refused),
        cmocka_unit_test(test_no_setting_of_a_container_is_dropped_unseen),
        cmocka_unit_test(test_a_running_one_off_container_is_refused),
        cmocka_unit_test(test_images_with_the_same_layers_differ_by_their_settings),
        cmocka_unit_test(test_a_container_is_compared_setting_by_setting),
        cmocka_unit_test(test_each_mount_is_copied_left_in_place_or_refused),
        cmocka_unit_test(test_a_project_of_several_containers_is_planned_as_a_whole),
        cmocka_unit_test(test_running_containers_come_after_those_that_they_need),
        cmocka_unit_test(test_the_override_is_yaml_without_variables),
        cmocka_unit_test(test_images_differ_by_their_layers_and_by_the_second_of_their_creation),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
