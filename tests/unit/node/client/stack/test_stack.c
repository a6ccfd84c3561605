/* Compose files become specs, or messages with file and line; specs are compared; services are judged. */
#include <stdio.h>
#include <stdlib.h>

#include "base/err.h"
#include "node/client/cli/client/docker_login.h"
#include "node/client/stack/file/file.h"
#include "node/client/stack/plan/apply.h"
#include "node/client/stack/plan/diff.h"
#include "tests/unit/node/client/cli/support_stack_file.h"

TEST(test_variables_come_from_the_environment_then_from_files)
{
    static const struct row rows[] = {
        { WEB("command: $SET ${F}x ${EMPTY:-a} x${EMPTY-a} ${NO:-${F}} ${SET:+b} $$F 5$"),
          .dotenv = "SET=file\r\nF=f\r\n", .path = CONTAINER "Args",
          "['shell','fx','a','x','f','b','$F','5$']" },
        { WEB("environment: [A, B, C, D]"),
          .dotenv = "# c\nexport A = \"1\\n\\$X $SET\" # c\nB='$A\n'\nC=x#y # c\nD= # c",
          .path = CONTAINER "Env", "['A=1\\n$X shell','B=$A\\n','C=x#y','D=']" },
        { WEB("env_file: [{path: sub/other}, {path: no, required: false}]\n    environment: {B: "
              "1.10}"),
          .other = "A='1'\nB=2", .path = CONTAINER "Env", "['A=1','B=1.10']" },
        { WEB("env_file: sub/other"), .other = "\nA=${SET}", CONTAINER "Env", "['A=${SET}']",
          "sub/other:2: quotes, variables" },
        { "x-f: &f [sub/other]\n" WEB("label_file: *f"), .other = "a='1'", CONTAINER "Labels.a",
          "'1'" },
        { WEB("user: x${NO}"), .path = CONTAINER "User", "'x'",
          "a:4: user: variable NO is not set" },
        { WEB("user: x$NO"), .path = CONTAINER "User", "'x'",
          "a:4: user: a variable in this value is not set" },
        { WEB("user: ${EMPTY:?who}"), .message = "a:4: user: variable EMPTY must be set: who" },
        { WEB("user: ${A"), .message = "a:4: user: ${ must be closed" },
        { WEB(""), .dotenv = "A='\n'\nB=\"x", .message = ".env:3: the quote" },
        { WEB("") "secrets: {k: {environment: SET}}", .path = "secrets.s_k.Data", "'c2hlbGw='" },
    };

    check(rows, ARRAY_LEN(rows));
}

TEST(test_x_shoal_spells_the_table_of_labels)
{
#define OF_STACK     "'com.docker.stack.namespace':'s'}"
#define LABELS(json) .path = SPEC "Labels", "{" json ",'com.docker.stack.image':'web'," OF_STACK
#define WORD         WEB("x-shoal: {backup: {password-secret: k}}")
    static const struct row rows[] = {
        { WEB("x-shoal: {backup: {hook: $SET, host-key: $EMPTY}}"),
          WEB("x-shoal: {backup: {trial: {cmd: t}}}"),
          LABELS("'shoal.backup.hook':'shell','shoal.backup.trial.cmd':'t'") },
        { WEB("x-shoal: {allow: [a, b], allow.mode: audit}"),
          LABELS("'shoal.allow':'a,b','shoal.allow.mode':'audit'") },
        { WEB("x-shoal: {readiness: {cmd: [a]}}"), .path = CONTAINER "Labels",
          "{'shoal.readiness.cmd':'[\\'a\\']'," OF_STACK },
        { WORD "secrets: {k: {content: x}}", LABELS("'shoal.backup.password-secret':'s_k'") },
        { WORD "secrets: {k: {external: true, name: n}}",
          LABELS("'shoal.backup.password-secret':'n'") },
        { WORD "secrets: {k: {file: no}}", .message = "its backups need the secret k" },
        { WORD, .message = "a:4: password-secret: 'k' must be defined" },
        { WEB("x-shoal:\n      backup:\n        keep_daily: 7"),
          .message = "a:6: keep_daily: x-shoal has no setting backup.keep_daily; the nearest is "
                     "backup.keep-daily" },
        { WEB("x-shoal: {standby: {every: often}}"), .message = "a:4: every: must be a time" },
        { WEB("x-shoal: {schedule: [a]}"), .message = "a:4: schedule: must be" },
        { WEB("x-shoal: {canary: 1}\n    deploy: {labels: [shoal.canary=2]}"),
          .message = "also sets the label shoal.canary" },
        { WEB("") "  side: {image: a, network_mode: 'service:web', x-shoal: {canary: 1}}",
          .message = "canary is not a setting of a sidecar" },
        { WEB("deploy: {x-shoal: {canary: 1}}"), .path = "Name", "'s'", "only in a service" },
        { "x-shoal: {survive: true}\n" WEB(""), LABELS("'shoal.survive':'true'") },
        { WEB(""), "x-shoal: {survive: true}", LABELS("'shoal.survive':'true'") },
        { "x-shoal: {survive: true}\n" WEB("x-shoal: {survive: false}"),
          LABELS("'shoal.survive':'false'") },
        { "x-shoal: {survive: false}\n" WEB(""), .path = SPEC "Labels",
          "{'com.docker.stack.image':'web'," OF_STACK },
        { "x-shoal: {survive: always}\n" WEB(""), .message = "a:1: survive: must be" },
        { "x-shoal: {survives: true}\n" WEB(""), .path = "Name", "'s'",
          "only the settings `survive`, `backup` and `paths`" },
        { "x-shoal: {anchors: {a: b}}\n" WEB(""), .path = "Name", "'s'", "anchors" },
#define NAMED .path = "Name", "'s'", "write `x-shoal: {survive: true}`"
        { "x-shoal.survive: true\n" WEB(""), NAMED },
        { "x-Shoal: {survive: true}\n" WEB(""), NAMED },
        { "x-shaol: {survive: true}\n" WEB(""), NAMED },
        { "x-survive: true\n" WEB(""), NAMED },
        { "x-shoal: {survive}\n" WEB(""), NAMED },
        { "x-shoal: survive\n" WEB(""), NAMED },
        { "x-shoal:\n  survive:true\n" WEB(""), NAMED },
        { "x-shoal:\n  - survive: true\n" WEB(""), NAMED },
        { WEB("x-shol: {canary: 1}"), NAMED },
        { WEB("x-shoal: {survive}"), NAMED },
        { "shoal: {survive: true}\n" WEB(""), .message = "a:1: shoal: unknown key; to survive" },
        { WEB("survive: true"), .message = "a:4: survive: unknown key; to survive" },
        { "x-shell: &a sh\nx-shoal-defaults: &b {survive: true}\n" WEB("x-shoal: *b"),
          LABELS("'shoal.survive':'true'") },
    };

    check(rows, ARRAY_LEN(rows));
}

TEST(test_files_combine_as_in_compose)
{
    static const struct row rows[] = {
        { "x-a: &a {A: 1, B: 1}\nx-b: &b {B: 2, C: 2}\n" WEB("environment: {A: 0, <<: [*a, *b]}"),
          .path = CONTAINER "Env", "['A=0','B=1','C=2']" },
        { WEB("environment: [A=1, B=1]"), WEB("environment: {B: 2}"), .path = CONTAINER "Env",
          "['A=1','B=2']" },
        { WEB("command: [a]"), WEB("command: [b]"), .path = CONTAINER "Args", "['b']" },
        { WEB("dns_search: a"), WEB("dns_search: [b, a]"), .path = CONTAINER "DNSConfig.Search",
          "['a','b']" },
        { WEB("group_add: [a]"), WEB("group_add: !override [b]"), .path = CONTAINER "Groups",
          "['b']" },
        { WEB("ports: [80]"), WEB("ports: !reset []"), .path = SPEC "EndpointSpec.Ports", "null" },
        { WEB("volumes: [/a:/x]"), WEB("volumes: [../b:/x]"), .path = CONTAINER "Mounts",
          "[{'Type':'bind','Source':'/b','Target':'/x'}]",
          .message = "../b is not sent to the cluster" },
        { WEB("extends: {file: sub/other, service: b}"),
          .other = "services: {a: {volumes: ['.:/x']}, b: {extends: a}}", CONTAINER "Mounts",
          "[{'Type':'bind','Source':'/app/sub','Target':'/x'}]",
          .message = "must exist as /app/sub" },
        { "include: [sub/other]\n" WEB("depends_on: [db]"), .other = "services: {db: {image: db}}",
          "After", "{'s_web':{'s_db':true},'s_db':{}}" },
        { WEB("profiles: [p]\n    depends_on: {db: {required: false}}") "  db: {profiles: [q], "
                                                                        "env_file: no}",
          .dotenv = "COMPOSE_PROFILES=o,p", .path = "After", "{'s_web':{}}" },
#define OPTIONAL_DB WEB("") "  db: {image: db, profiles: [q]}"
        { OPTIONAL_DB, .path = "services.s_db", "null" },
        { OPTIONAL_DB, .dotenv = "COMPOSE_PROFILES=*", .path = "services.s_db.Name", "'s_db'" },
        { OPTIONAL_DB, .dotenv = "COMPOSE_PROFILES=*p", .path = "services.s_db", "null" },
        { "include: [sub/other]\n" WEB(""), .other = WEB("user: x"),
          .message = "sub/other:2: web: is also defined at a:3" },
        { "include: [sub/other]\n" WEB("") "secrets: {k: {file: a}}",
          .other = "secrets: {k: {file: a}}", .message = "sub/other:1: k: is also defined at a:6" },
        { "include: [sub/other]\n" WEB("") "secrets: {k: {file: a}}",
          .other = "secrets: {k: {file: ../a}}", "secrets.s_k.Name", "'s_k'" },
        { "include: [sub/other]\n" WEB("volumes: [./d:/d]"), .other = WEB("volumes: [./d:/d]"),
          .message = "sub/other:2: web: is also defined at a:3" },
        { "include: [a]", .message = "a:1: include: files include each other" },
        { WEB("extends: web"), .message = "a:4: extends: services extend each other" },
    };

    check(rows, ARRAY_LEN(rows));
}

#define BUILT(value) "services:\n  web:\n    build: " value "\n"
#define BUILD        "Builds.s_web."

TEST(test_build_is_read_in_both_forms)
{
    static const struct row rows[] = {
        { BUILT("."), .path = "Builds.s_web",
          "{'Repository':'shoal.alt/s-web','Query':{},'Context':'/app',"
          "'Dockerfile':'/app/Dockerfile'}" },
        { BUILT("src"), BUILT("{dockerfile: ../D}"), .path = BUILD "Dockerfile",
          "'/app/src/../D'" },
        { BUILT("{dockerfile_inline: FROM a}"), .path = BUILD "Inline", "'FROM a'" },
        { BUILT("{args: [A=1, B=1, SET, UNSET]}"), BUILT("{args: {B: 2}}"),
          .path = BUILD "Query.buildargs", "{'A':'1','B':'2','SET':'shell'}" },
        { BUILT("{target: t, labels: [l], network: none, extra_hosts: ['a=::1'], shm_size: 1k, "
                "no_cache: true, pull: false, tags: [x], platforms: [linux/arm64], x-a: 1}"),
          .path = BUILD "Query",
          "{'target':'t','labels':{'l':''},'networkmode':'none','extrahosts':['a:::1'],"
          "'shmsize':1024,'nocache':'1','t':['x'],'platform':'linux/arm64'}" },
        { WEB("extends: {file: sub/other, service: b}"), .other = "services: {b: {build: .}}",
          BUILD "Context", "'/app/sub'" },
        { BUILT("{secrets: [a]}"), .message = "a:3: secrets: is not supported in `build`" },
        { BUILT("{contxt: .}"), .message = "a:3: contxt: unknown key" },
        { BUILT("git@host:a.git"), .message = "a:3: context: a URL is not supported" },
        { BUILT("{dockerfile: a, dockerfile_inline: b}"), .message = "cannot have both" },
        { BUILT(""), .message = "a:2: web: needs an `image` or a `build`" },
    };

    check(rows, ARRAY_LEN(rows));
}

TEST(test_no_build_next_to_an_image_makes_a_file_invalid)
{
    static const struct row rows[] = {
        { WEB("build: {ssh: [default], contxt: .}"), .path = CONTAINER "Image", "'web'" },
        { WEB("build: {args: [{a: b}], labels: 1}"), .path = CONTAINER "Image", "'web'" },
        { WEB("build: ~nobody"), .path = CONTAINER "Image", "'web'" },
        { WEB("build: [a]"), .path = BUILD "Problem",
          "'a:4: build: must be a mapping, not a list'" },
    };

    check(rows, ARRAY_LEN(rows));
}

TEST(test_a_key_is_served_or_named_with_file_and_line)
{
    static const struct row rows[] = {
        { WEB("deploy: {resources: {reservations: {generic_resources: [discrete_resource_spec: "
              "{kind: gpu, value: 2}]}}}"),
          .path = SPEC "TaskTemplate.Resources.Reservations.GenericResources",
          "[{'DiscreteResourceSpec':{'Kind':'gpu','Value':2}}]" },
        { WEB("tmpfs: /t:size=1k,mode=700"), .path = CONTAINER "Mounts",
          "[{'Type':'tmpfs','Target':'/t','TmpfsOptions':{'SizeBytes':1024,'Mode':448}}]" },
        { WEB("develop: {watch: []}"), .path = "Name", "'s'", "a:4: develop: ignored" },
        { WEB(""), WEB("deploy:\n      replica: 2"), .message = "b:5: replica: unknown key" },
        { WEB("ports:\n    - {target: 1, publish: 2}"), .message = "a:5: publish: unknown key" },
        { WEB("ports: [\"\\e\"]"), .message = "shoal: a:4: ports: \\x1b: must be 8080:80" },
        { WEB("ports: ['127.0.0.1::1']"), .message = "an address needs a published port" },
        { WEB("ports: ['127.0.0.1:1:1', {target: 2, published: 2, protocol: udp, host_ip: eth1}, "
              "'[::]:3:3', '0.0.0.0:3:3', '0.0.0.0:4:4', '[::]:5:5']\n"
              "    privileged: true\n    devices: ['/dev/a:/dev/b', {source: /dev/c, permissions: "
              "r}]"),
          .path = CONTAINER "Labels",
          "{'com.docker.stack.namespace':'s','shoal.publish.1.tcp':'127.0.0.1','shoal.publish.2."
          "udp':'eth1','shoal.publish.4.tcp':'0.0.0.0','shoal.publish.5.tcp':'::',"
          "'shoal.privileged':'true','shoal.devices':'/dev/a:/dev/b,/dev/c:r'}" },
        { WEB("ports: ['$EMPTY:1:2/UDP', '1:3/udp']"), .path = SPEC "EndpointSpec.Ports",
          "[{'Protocol':'udp','TargetPort':3,'PublishedPort':1,'PublishMode':'ingress'}]",
          "a:4: ports: replaces an earlier entry" },
        { WEB("security_opt: ['seccomp:sub/other']"), .other = "{ }",
          CONTAINER "Privileges.Seccomp", "{'Mode':'custom','Profile':'e30='}" },
        { WEB("mem_limit: nan"), .message = "a:4: mem_limit: 'nan' must be a number of bytes" },
        { WEB("deploy: [a]"), .message = "a:4: deploy: must be a mapping, not a list" },
        { WEB("image: twice"), .message = "a:4: image: is already defined in line 3" },
        { WEB("volumes: [v:/v]"), .message = "a:4: volumes: 'v' must be defined" },
        { WEB("depends_on: [db]"), .message = "a:4: db: must be a service" },
        { WEB("depends_on: [db]") "  db: {image: db, depends_on: [web]}",
          .message = "a:2: web: can never start" },
        { WEB("depends_on: [db]") "  db: {image: db, depends_on: [web], network_mode: "
                                  "'service:web'}",
          .message = "a:2: web: can never start" },
        { "services:\n\tweb:", .message = "a:2: invalid YAML" },
        { "", .message = "a:1: needs `services`" },
    };

    check(rows, ARRAY_LEN(rows));
}

TEST(test_a_service_in_the_network_of_another_is_its_sidecar)
{
    json_t *stack = load(&(struct row){
        .a = WEB("depends_on: [vpn]\n    mem_reservation: 1k") "  log: {image: l, network_mode: "
                                                               "'service:web', volumes_from: "
                                                               "[web], depends_on: [db]}\n"
                                                               "  vpn: {image: v, network_mode: "
                                                               "'service:web', secrets: [k], "
                                                               "mem_reservation: 1k, cpus: 1}\n"
                                                               "  db: {image: db}\nsecrets: {k: "
                                                               "{external: true}}" });
    json_t *sidecars = stack_get_sidecars(at(stack, "services.s_web"));

    EACH_ITEM (sidecar, sidecars)
        spec_put(sidecar.value, "ContainerSpec.Labels", NULL);
    expect_json(sidecars, "[{'Name':'vpn','ContainerSpec':{'Image':'v'},'Limits':{'NanoCPUs':"
                          "1000000000},'NoVolumes':true},"
                          "{'Name':'log','ContainerSpec':{'Image':'l'},'Start':'after'}]");
    expect_json(at(stack, "After"), "{'s_web':{'s_db':true},'s_db':{}}");
    expect_json(at(stack, SPEC "TaskTemplate.Resources.Reservations.MemoryBytes"), "2048");
    expect_json(at(json_array_get(at(stack, CONTAINER "Secrets"), 0), "File.Name"),
                "'sidecar:vpn:k'");
    json_decref(sidecars);
    json_decref(stack);
}

TEST(test_a_diff_has_only_what_changes_the_meaning)
{
    static const char *const rows[][3] = {
        { "{'Env':[1,2]}", "{'Env':[2,1],'RollbackConfig':{'Parallelism':1},'DNSConfig':{}}",
          "[]" },
        { "{'UpdateConfig':{'Order':'stop-first'}}", "{'UpdateConfig':{'Parallelism':1}}", "[]" },
        { "{}", "{'UpdateConfig':{'Order':'stop-first'}}",
          "['+ UpdateConfig.Order: \\'stop-first\\'']" },
        { "{'Args':[1,2]}", "{'Args':[2,1]}", "['- Args: [1, 2]','+ Args: [2, 1]']" },
        { "{'UpdateConfig':{}}", "{'UpdateConfig':{'Parallelism':0}}",
          "['+ UpdateConfig.Parallelism: 0']" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        json_t *a = parse(rows[i][0]), *b = parse(rows[i][1]),
               *lines = stack_diff_service(a, b, DIFF_SHOWS_ALL);

        expect_json(lines, rows[i][2]);
        json_decref(lines);
        json_decref(a);
        json_decref(b);
    }
    assert_true(stack_is_same_tag("web", "docker.io/library/web:latest@sha256:0"));
    assert_false(stack_is_same_tag("web", "web:1"));
}

TEST(test_a_change_between_local_data_and_a_share_is_named)
{
#define STACK_WITH(options)                                                          \
    "{'services':{'s':{'TaskTemplate':{'ContainerSpec':{'Mounts':[{'Type':'volume'," \
    "'Source':'v','VolumeOptions':{" options "}}]}}}}}"
    static const char local[] = STACK_WITH("'Labels':{'com.docker.stack.namespace':'a'}"),
                      share[] = STACK_WITH("'DriverConfig':{'Options':{'device':'/a'}}"),
                      moved[] = STACK_WITH("'DriverConfig':{'Options':{'device':'/b'}}"),
                      external[] = STACK_WITH("");
    static const char *const rows[][3] = {
        { local, share, "volume v changes from local data to a share" },
        { share, local, "volume v changes from a share to local data" },
        { share, moved, NULL },
        { share, external, NULL },
        { local, local, NULL },
        { "{}", share, NULL },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        json_auto_t *a = parse(rows[i][0]), *b = parse(rows[i][1]);
        json_auto_t *warnings = stack_diff_shares(a, b);

        assert_int_equal(json_array_size(warnings), rows[i][2] != NULL);
        if (rows[i][2] != NULL)
            assert_non_null(strstr(json_string_value(json_array_get(warnings, 0)), rows[i][2]));
    }
}

TEST(test_a_deploy_waits_only_for_what_can_still_happen)
{
    static const struct {
        const char *why;
        size_t obstacles;
        bool has_failed;
    } rows[] = {
        { "{'Places':[{'Code':'given_up','State':'complete'},{'Code':'node_lost'}]}", 0, false },
        { "{'Places':[{'Code':'backs_off'},{'Code':'node_lost','Slot':1}]}", 2, false },
        { "{'Places':[{'Code':'given_up','State':'failed'}]}", 1, true },
        { "{'Reasons':[{'Code':'stopping'},{'Code':'update_monitored'}]}", 1, false },
        { "{'Reasons':[{'Code':'rolled_back'}]}", 1, true },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        json_t *why = parse(rows[i].why);
        struct stack_outcome v = stack_judge(why);

        assert_int_equal(v.obstacles, rows[i].obstacles);
        assert_int_equal(v.has_failed, rows[i].has_failed);
        json_decref(why);
    }
}

TEST(test_a_login_is_sent_only_for_its_own_registry)
{
    static const struct {
        const char *image;
        int rc;
        bool has_login;
    } rows[] = {
        { "team/web", 0, true },
        { "a.test:5000/web", 0, true },
        { "a.test/web", 0, false },
        { "helper.test/web", ERR_UNAVAILABLE, false },
        { "bad.test/web", ERR_INVALID, false },
    };
    json_t *config =
        parse("{'credHelpers':{'helper.test':'absent'},"
              "'auths':{'https://index.docker.io/v1/':{'auth':'YTpi'},"
              "'a.test:5000':{'auth':'YTpi'},'helper.test':{},'bad.test':{'auth':'YWJj'}}}");

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct errmsg why;
        json_t *header;

        assert_int_equal(docker_login_header(config, rows[i].image, &header, &why), rows[i].rc);
        assert_int_equal(header != NULL, rows[i].has_login);
        json_decref(header);
    }
    json_decref(config);
}

TEST(test_files_mean_what_they_mean_to_compose)
{
#define KEY(mode) WEB("secrets: [{source: k, mode: " mode "}]") "secrets: {k: {external: true}}"
#define FILE_440 \
    "[{'File':{'Name':'k','UID':'0','GID':'0','Mode':288},'SecretID':'unknown','SecretName':'k'}]"
    static const struct row rows[] = {
        { WEB("user: a"), WEB("user: $U"), "COMPOSE_FILE=a:b\nU=b", .path = CONTAINER "User", "'b'",
          .is_unnamed = true },
        { WEB("user: $U"), WEB("user: b"), "U=a", .path = CONTAINER "User", "'a'",
          .is_unnamed = true },
        { WEB("user: a"), .dotenv = "COMPOSE_FILE=b", .path = CONTAINER "User", "'a'" },
        { KEY("'440'"), .path = CONTAINER "Secrets", FILE_440 },
        { KEY("288"), .path = CONTAINER "Secrets", FILE_440 },
        { WEB("volumes: [{type: volume, source: v, target: /v, volume: {labels: {a: "
              "b}}}]") "volumes: {v: {driver_opts: {o: bind, device: ./d}}}",
          .path = CONTAINER "Mounts",
          "[{'Type':'volume','Source':'s_v','Target':'/"
          "v','VolumeOptions':{'Labels':{'a':'b','com.docker.stack.namespace':'s'},'"
          "DriverConfig':{'Options':{'o':'bind','device':'/app/d'}}}}]" },
        { WEB("command: []"), .path = CONTAINER "Args", "null", "a:4: command: ignored" },
        { WEB("command: [a]"), WEB("command: null"), .path = CONTAINER "Args", "null" },
        { WEB("command: x \"a\\.b\""), .path = CONTAINER "Args", "['x','a.b']" },
        { WEB("volumes: [/a:/d/]"), WEB("volumes: ['/b:/d:cached']"), .path = CONTAINER "Mounts",
          "[{'Type':'bind','Source':'/b','Target':'/d'}]" },
        { WEB("restart: 'no'\n    expose: [80]"),
          .path = SPEC "TaskTemplate.RestartPolicy.Condition", "'none'" },
        { WEB("restart: $EMPTY\n    network_mode: $EMPTY\n    mem_limit: $EMPTY\n    "
              "tty: $EMPTY") "networks: {default: {name: $EMPTY}}",
          .path = SPEC "TaskTemplate.Networks", "[{'Target':'s_default','Aliases':['web']}]" },
        { WEB("pids_limit: -1\n    stop_grace_period: 1d"), .path = CONTAINER "StopGracePeriod",
          "86400000000000" },
        { WEB("extra_hosts: ['db=[fd00::1]', 'h:host-gateway']"), .path = CONTAINER "Hosts",
          "['fd00::1 db','host-gateway h']" },
        { WEB("") "networks: {n: {driver: macvlan}}\nsecrets: {k: {file: no}}", .path = "secrets",
          "{}", "k: ignored: its file is missing" },
        { WEB("secrets: [k]") "secrets: {k: {file: no}}", .message = "k: cannot read no" },
        { WEB("networks: [n]") "networks: {n: {driver: macvlan}}", .message = "must be overlay" },
    };

    check(rows, ARRAY_LEN(rows));
}

TEST(test_a_change_between_a_volume_and_a_bind_is_named)
{
#define MOUNTING(type, source, target)                                            \
    "{'services':{'s':{'TaskTemplate':{'ContainerSpec':{'Mounts':[{'Type':'" type \
    "','Source':'" source "','Target':'" target "'}]}}}}}"
    static const char volume[] = MOUNTING("volume", "v", "/d"),
                      bind[] = MOUNTING("bind", "/v", "/d/");
    static const char *const rows[][3] = {
        { volume, bind, "s: /d/ changes from the volume v to the bind /v, so" },
        { bind, volume, "s: /d changes from the bind /v to the volume v, so" },
        { volume, MOUNTING("bind", "/v", "/other"), NULL },
        { MOUNTING("volume", "", "/d"), bind, NULL },
        { volume, MOUNTING("volume", "w", "/d"), "from the volume v to the volume w" },
        { volume, MOUNTING("volume", "v{{.Task.Slot}}", "/d"), NULL },
        { bind, bind, NULL },
        { "{}", bind, NULL },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        json_auto_t *a = parse(rows[i][0]), *b = parse(rows[i][1]);
        json_auto_t *warnings = stack_diff_left_data(a, b);

        assert_int_equal(json_array_size(warnings), rows[i][2] != NULL);
        if (rows[i][2] != NULL)
            assert_non_null(strstr(json_string_value(json_array_get(warnings, 0)), rows[i][2]));
    }
}

TEST(test_the_key_gives_compose_s_meaning_where_swarm_has_another)
{
#define DB(keys)         "  db:\n    image: db\n    " keys "\n"
#define POLICY           SPEC "TaskTemplate.RestartPolicy.Condition"
#define OF_DB            "services.s_db.TaskTemplate.Networks"
#define ALIASES(aliases) "[{'Target':'s_default','Aliases':[" aliases "]}]"
    /* Each is read in both ways. */
    static const struct {
        struct row as_compose;
        const char *expected, *message; /* as Swarm; NULL: refused, and silent */
    } pairs[] = {
        { .as_compose = { WEB(""), .path = POLICY, "'on-failure'" }, "null" },
        { .as_compose = { WEB("restart: 'no'"), .path = POLICY, "'none'" }, "'none'" },
        { .as_compose = { WEB("deploy: {mode: replicated-job}"), .path = POLICY, "null" }, "null" },
        { .as_compose = { WEB("env_file: sub/other\n    environment: {C: c}"),
                          .other = "A=a\nexport B='p w' # c\nD=$C$A", CONTAINER "Env",
                          "['A=a','B=p w','C=c','D=ca']",
                          "sub/other:2: Shoal follows Compose's rules for quotes, variables and "
                          "comments, so these "
                          "variables get different values than "
                          "with `docker stack deploy`: B, D\n" },
          NULL,
          "without blanks in KEY" },
        { .as_compose = { WEB("env_file: sub/other"), .other = "A=pass$word", CONTAINER "Env",
                          "['A=pass']", "sub/other:1: a variable in this value is not set" },
          "['A=pass$word']" },
        { .as_compose = { WEB("env_file: sub/other"), .other = "A=a#b\nSET", CONTAINER "Env",
                          "['A=a#b','SET=shell']" },
          "['A=a#b','SET=shell']" },
        { .as_compose = { WEB("user: a"), WEB("user: b"), .path = CONTAINER "User", "'b'",
                          "b is read too, as it would be by", .is_unnamed = true,
                          .has_override = true },
          "'a'",
          "b is ignored, as it would be by `docker stack deploy`. To read both files, pass -c a -c "
          "b" },
        { .as_compose = { WEB("user: a"), WEB("user: b"), "COMPOSE_FILE=a",
                          .path = CONTAINER "User", "'a'", .is_unnamed = true,
                          .has_override = true },
          "'a'" },
        { .as_compose = { WEB("") DB("container_name: pg"), .path = OF_DB, ALIASES("'db','pg'") },
          ALIASES("'db'"),
          "container_name: ignored" },
        { .as_compose = { WEB("network_mode: host\n    container_name: a"),
                          .path = SPEC "TaskTemplate.Networks", "[{'Target':'host'}]" },
          "[{'Target':'host'}]",
          "container_name: ignored" },
        { .as_compose = { WEB("links: ['db:sql']") DB(""), .path = OF_DB, ALIASES("'db','sql'") },
          ALIASES("'db'"),
          "links: ignored" },
        { .as_compose = { WEB("links: [db]") DB(""), .path = "After.s_web", "{'s_db':false}" },
          "{}",
          "links: ignored" },
        { .as_compose = { WEB("depends_on: [db]") DB(""), .path = "After.s_web", "{'s_db':false}" },
          "{'s_db':true}" },
        { .as_compose = { WEB("depends_on: {db: {condition: service_healthy}}") DB(""),
                          .path = "After.s_web", "{'s_db':true}" },
          "{'s_db':true}" },
        { .as_compose = { WEB("environment: {A: 1.10}"), .path = CONTAINER "Env", "['A=1.10']",
                          "A: Shoal keeps this unquoted value exactly as written" },
          "['A=1.10']" },
        { .as_compose = { WEB("environment: {A: 022}"), .path = CONTAINER "Env", "['A=022']",
                          "A: Shoal keeps this unquoted value exactly as written" },
          "['A=022']" },
        { .as_compose = { WEB("environment: {A: True}"), .path = CONTAINER "Env", "['A=True']",
                          "A: Shoal keeps this unquoted value exactly as written" },
          "['A=True']" },
        { .as_compose = { WEB("environment: {A: '1.10', B: 10, C: 0, D: 0.5, E: 1.2.0}"),
                          .path = CONTAINER "Env", "['A=1.10','B=10','C=0','D=0.5','E=1.2.0']" },
          "['A=1.10','B=10','C=0','D=0.5','E=1.2.0']" },
        { .as_compose = { WEB("environment: [A=1.10]"), .path = CONTAINER "Env", "['A=1.10']" },
          "['A=1.10']" },
        { .as_compose = { WEB("env_file: sub/other"), .other = "A=1.10", .path = CONTAINER "Env",
                          "['A=1.10']" },
          "['A=1.10']" },
        { .as_compose = { WEB("configs: [k]") "configs: {k: {file: sub/other}}",
                          .other = "#!/bin/sh", .path = "Name", "'s'", "k is a script" },
          "'s'" },
        { .as_compose = { WEB("configs: [{source: k, mode: 0555}]") "configs: {k: {file: "
                                                                    "sub/other}}",
                          .other = "#!/bin/sh", .path = "Name", "'s'" },
          "'s'" },
        { .as_compose = { WEB("configs: [k]") "configs: {k: {file: sub/other}}", .other = "# a",
                          .path = "Name", "'s'" },
          "'s'" },
        { .as_compose = { WEB("links: [gone]"), .path = "After.s_web", "{}",
                          "linked service does not exist" },
          "{}",
          "links: ignored" },
        { .as_compose = { WEB("volumes_from: ['db:ro']") DB(""), .path = "VolumesFrom",
                          "{'s_web':{'s_db':true}}", "Compose leaves them writable" },
          NULL,
          "volumes_from: cannot be applied" },
        { .as_compose = { WEB("volumes_from: ['container:a']"),
                          .message = "must name another service" },
          NULL,
          "volumes_from: cannot be applied" },
        { .as_compose = { WEB("entrypoint: []\n    command: run it"), .path = CONTAINER "Command",
                          "['run','it']" },
          NULL,
          "an empty entrypoint" },
        { .as_compose = { WEB("environment: ['A={{range .}}', 'B={{.Task.Slot}}']"),
                          .path = CONTAINER "Env",
                          "['A={{\\'{{\\'}}range .}}','B={{.Task.Slot}}']" },
          "['A={{range .}}','B={{.Task.Slot}}']" },
        { .as_compose = { WEB("") "secrets: {k: {environment: EMPTY}}",
                          .path = "secrets.s_k.Templating.Name", "'golang'" },
          NULL,
          "needs exactly one" },
        { .as_compose = { WEB("ports: ['127.0.0.1:80:80']"), .path = "Name", "'s'",
                          "a:4: ports: this port is published only on 127.0.0.1, so clients cannot "
                          "reach it at an "
                          "address" },
          "'s'" },
        { .as_compose = { WEB("ports: ['10.0.0.1:80:80']"), .path = "Name", "'s'" }, "'s'" },
    };

    for (size_t i = 0; i < ARRAY_LEN(pairs); i++) {
        struct row row = pairs[i].as_compose;

        row.is_compose = true;
        check(&row, 1);
        row.is_compose = false;
        row.path = pairs[i].expected == NULL ? NULL : row.path;
        row.expected = pairs[i].expected;
        row.message = pairs[i].message;
        check(&row, 1);
    }
}

TEST(test_equal_warnings_are_counted)
{
#define IGNORED(key) key ": ignored: it is only for Windows\n"
    json_auto_t *stack = load(&(struct row){
        .a = WEB("cpu_count: 1\n    cpu_percent: 1") "  b: {image: a, cpu_count: 1}\n  c: {image: "
                                                     "a, cpu_count: 1}\n",
        .message = "a:4: " IGNORED("cpu_count") "shoal: a:5: " IGNORED(
            "cpu_percent") "shoal: in 2 more lines: " IGNORED("cpu_count") });
    json_auto_t *services = parse("{'a':1,'b':1,'c':1}");
    json_auto_t *warnings =
        parse("['a: x','b: y','b: x','c: x','a: y','port 1: x','port 2: x','c: z']");
    json_auto_t *joined = stack_join_warnings(warnings, services);

    assert_non_null(stack);
    expect_json(
        joined,
        "['a: x (also for b and 1 more)','b: y (also for a)','port 1: x','port 2: x','c: z']");
}

TEST(test_only_a_repeated_warning_is_counted)
{
    static const struct row rows[] = {
        { WEB("user: ${NO}"), .path = "Name", "'s'", "NO is not set", .prints_one_line = true },
        { WEB("user: ${NO}\n    hostname: ${NO}"), .path = "Name", "'s'",
          "a:5: hostname: variable NO" },
        { WEB("cpu_count: 1") "  b: {image: a, cpu_count: 1}\n", .path = "Name", "'s'",
          "in 1 more line: " },
    };

    check(rows, ARRAY_LEN(rows));
}

TEST(test_a_backup_of_the_stack_reaches_each_service)
{
    static const struct row rows[] = {
#define BACKUP(keys) "x-shoal: {backup: {" keys "}}\nsecrets: {k: {content: x}}\n"
        { BACKUP("repository: /r, password-secret: k, schedule: '@hourly'")
              WEB("x-shoal: {canary: 1}"),
          LABELS("'shoal.canary':'1','" LABEL_BACKUP_STACK "':'true','" LABEL_BACKUP_SCHEDULE
                 "':'@hourly','" LABEL_BACKUP_REPOSITORY "':'/r','" LABEL_BACKUP_PASSWORD_SECRET
                 "':'s_k'") },
        { BACKUP("password-secret: k") WEB(""), .message = "a:1: backup: " },
        { BACKUP("repositry: /r") WEB(""), .message = "has no setting", .prints_one_line = true },
    };

    check(rows, ARRAY_LEN(rows));
}

TEST(test_rarer_forms_of_values_are_read_or_refused)
{
    static const struct row rows[] = {
        { WEB("x-shoal: {allow: a}"), LABELS("'shoal.allow':'a'") },
        { WEB("tty: yes"), .path = CONTAINER "TTY", "true" },
        { WEB("environment:\n      A: ${NO-1.10}"), .path = CONTAINER "Env", "['A=1.10']",
          .is_compose = true },
        { WEB("deploy: [a]"), .message = "must be a mapping", .prints_one_line = true },
        { WEB("") "secrets: {k: {content: ''}}", .message = "needs exactly one" },
        { BUILT("{x-a: 1, labels: {}, target: t}"), .path = BUILD "Query.target", "'t'" },
        { BUILT("{target: t}"), .path = BUILD "Context", "'/app'" },
        { BUILT("~nobody"), .message = "cannot expand the ~" },
    };

    check(rows, ARRAY_LEN(rows));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_variables_come_from_the_environment_then_from_files),
        cmocka_unit_test(test_files_combine_as_in_compose),
        cmocka_unit_test(test_build_is_read_in_both_forms),
        cmocka_unit_test(test_no_build_next_to_an_image_makes_a_file_invalid),
        cmocka_unit_test(test_a_key_is_served_or_named_with_file_and_line),
        cmocka_unit_test(test_x_shoal_spells_the_table_of_labels),
        cmocka_unit_test(test_a_service_in_the_network_of_another_is_its_sidecar),
        cmocka_unit_test(test_a_diff_has_only_what_changes_the_meaning),
        cmocka_unit_test(test_a_change_between_local_data_and_a_share_is_named),
        cmocka_unit_test(test_a_deploy_waits_only_for_what_can_still_happen),
        cmocka_unit_test(test_a_login_is_sent_only_for_its_own_registry),
        cmocka_unit_test(test_files_mean_what_they_mean_to_compose),
        cmocka_unit_test(test_a_change_between_a_volume_and_a_bind_is_named),
        cmocka_unit_test(test_the_key_gives_compose_s_meaning_where_swarm_has_another),
        cmocka_unit_test(test_equal_warnings_are_counted),
        cmocka_unit_test(test_only_a_repeated_warning_is_counted),
        cmocka_unit_test(test_a_backup_of_the_stack_reaches_each_service),
        cmocka_unit_test(test_rarer_forms_of_values_are_read_or_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
