/* Each key of a compose file, in each of its forms: what it becomes, and what is refused. */
#include "tests/unit/node/client/cli/support_stack_file.h"
#include "tests/unit/node/client/stack/support_clone.h"

#define TASK          SPEC "TaskTemplate."
#define IN_STACK      "'com.docker.stack.namespace':'s'"
#define REFUSED(m)    .message = m
#define WARNS(m)      .path = "Name", "'s'", m
#define IS_QUIET      .path = "Name", "'s'"
#define COMPOSE       .is_compose = true
#define SIDECAR(keys) "  side: {image: a, network_mode: 'service:web', " keys "}\n"
#define TEN           "0123456789"
#define SIXTY         TEN TEN TEN TEN TEN TEN

TEST(test_networks)
{
#define NETWORK(keys) WEB("networks: [n]") "networks: {n: {" keys "}}"
    static const struct row rows[] = {
        { WEB(""), .path = "networks",
          "{'s_default':{'Name':'s_default','Labels':{" IN_STACK "},'Driver':'overlay',"
          "'Internal':false,'Attachable':false}}" },
        { NETWORK("driver: overlay, internal: true, labels: [a=b], ipam: {config: [{subnet: x}, "
                  "{subnet: y}, "
                  "{subnet: x, gateway: g}]}"),
          .path = "networks",
          "{'s_n':{'Name':'s_n','Labels':{'a':'b'," IN_STACK "},'Driver':'overlay','Internal':true,"
          "'Attachable':false,'IPAM':{'Config':[{'Subnet':'y'},{'Subnet':'x','Gateway':'g'}]}}}" },
        { NETWORK("driver: bridge"), WARNS("created as an overlay network") },
        { NETWORK("driver: macvlan"), REFUSED("must be overlay") },
        { WEB("") "networks: {default: {driver: macvlan}}", REFUSED("must be overlay") },
        { WEB("networks: [default]") "networks: {n: {driver: macvlan}}", IS_QUIET },
        { NETWORK("external: true, x-a: 1"), .path = "networks", "{}" },
        { NETWORK("external: true, xa: 1"), WARNS("an external object is used as it is") },
        { NETWORK("external: {name: e}"), .path = TASK "Networks",
          "[{'Target':'e','Aliases':['web']}]" },
        { NETWORK("external: true, name: host"), .path = TASK "Networks", "[{'Target':'host'}]" },
        { NETWORK("name: " SIXTY "-.a"), IS_QUIET },
        { NETWORK("name: " SIXTY "abcd"), REFUSED("must be 1 to 63") },
        { NETWORK("name: _a"), REFUSED("must be 1 to 63") },
        { NETWORK("name: a-"), REFUSED("must be 1 to 63") },
        { NETWORK("name: a/b"), REFUSED("must be 1 to 63") },
        { NETWORK("name: a"), IS_QUIET },
        { "services: {web-: {image: a}}", REFUSED("must be 1 to 63") },
        { WEB("networks: {n: {aliases: [x, '']}, default: }") "networks: {n: }",
          .path = TASK "Networks",
          "[{'Target':'s_default','Aliases':['web']},{'Target':'s_n','Aliases':['x','web']}]" },
        { WEB("network_mode: host"), .path = TASK "Networks", "[{'Target':'host'}]" },
        { WEB("network_mode: bridge"), WARNS("services use overlay networks") },
        { WEB("network_mode: none"), REFUSED("must be host or service:NAME") },
        { WEB("network_mode: host\n    networks: [default]"), REFUSED("cannot be combined") },
    };

    check(rows, ARRAY_LEN(rows));
}

TEST(test_ports)
{
#define PORTS(json) .path = SPEC "EndpointSpec.Ports", "[" json "]"
#define PORT(target, published)                                              \
    "{'Protocol':'tcp','TargetPort':" #target ",'PublishedPort':" #published \
    ",'PublishMode':'ingress'}"
    static const struct row rows[] = {
        { WEB("ports: ['3:1', '1-2:5-6', '3:1']"),
          PORTS(PORT(5, 1) "," PORT(6, 2) "," PORT(1, 3)) },
        { WEB("ports: [{target: 1, published: 2, app_protocol: a}, '2:1']"), PORTS(PORT(1, 2)) },
        { WEB("ports: [':1']"),
          PORTS("{'Protocol':'tcp','TargetPort':1,'PublishMode':'ingress'}") },
        { WEB("ports: ['1:1', '10.0.0.1:1:1']"), WARNS("replaces an earlier entry") },
        { WEB("ports: [{published: 2}]"), REFUSED("TargetPort") },
        { WEB("ports: [{target: 70000}]"), REFUSED("a:4: ports") },
        { WEB("ports: ['10000-20000']"), REFUSED("can publish at most") },
        { WEB("ports: ['10000-10001']"), IS_QUIET },
        { WEB("ports: ['127.1.1.1:1:1']"), WARNS("`shoal address`"), COMPOSE },
        { WEB("ports: ['[::1]:1:1']"), WARNS("`shoal address`"), COMPOSE },
        { WEB("ports: ['12.0.0.1:1:1']"), IS_QUIET, COMPOSE },
    };

    check(rows, ARRAY_LEN(rows));
}

TEST(test_modes_restarts_and_updates)
{
#define MODE(json)    .path = SPEC "Mode", json
#define RESTART(json) .path = TASK "RestartPolicy", json
#define AWAITED       "  db: {image: a, depends_on: {web: {condition: service_completed_successfully}}}"
    static const struct row rows[] = {
        { WEB(""), MODE("{'Replicated':{'Replicas':1}}") },
        { WEB("scale: 0"), MODE("{'Replicated':{'Replicas':0}}") },
        { WEB("scale: 2\n    deploy: {replicas: 3}"), MODE("{'Replicated':{'Replicas':3}}") },
        { WEB("deploy: {mode: global}"), MODE("{'Global':{}}") },
        { WEB("deploy: {mode: global-job}"), MODE("{'GlobalJob':{}}") },
        { WEB("deploy: {mode: replicated-job, replicas: 3}"),
          MODE("{'ReplicatedJob':{'MaxConcurrent':3,'TotalCompletions':3}}") },
        { WEB("deploy: {mode: replicated-job, replicas: 0}"),
          .path = SPEC "Mode.ReplicatedJob.MaxConcurrent", "1" },
        { WEB("") AWAITED, MODE("{'ReplicatedJob':{'MaxConcurrent':1,'TotalCompletions':1}}") },
        { WEB("deploy: {mode: global-job}") AWAITED, RESTART("{'Condition':'none'}") },
        { WEB("deploy: {mode: global}") AWAITED, REFUSED("another service waits") },
        { WEB("deploy: {mode: global, replicas: 1}"), REFUSED("cannot be combined") },
        { WEB("ports: [{target: x, protocol: y}]"), REFUSED("target"), .prints_one_line = true },
        { WEB("deploy: {mode: other}"), REFUSED("must be replicated, global") },
        { WEB("scale: 2\n    x-shoal: {autoscale: {max: 3, cpu: 0.5}}"), WARNS("is autoscaled") },
        { WEB(""), RESTART("null") },
        { WEB("deploy: {mode: global-job}"), RESTART("null"), COMPOSE },
        { WEB("restart: 'no'"), RESTART("{'Condition':'none'}") },
        { WEB("restart: always"), RESTART("{'Condition':'any'}") },
        { WEB("restart: unless-stopped"), RESTART("{'Condition':'any'}") },
        { WEB("restart: on-failure"), RESTART("{'Condition':'on-failure'}") },
        { WEB("restart: on-failure:12"), RESTART("{'Condition':'on-failure','MaxAttempts':12}") },
        { WEB("restart: on-failures"), REFUSED("must be no, always") },
        { WEB("restart: always\n    deploy: {restart_policy: {condition: none}}"),
          RESTART("{'Condition':'none'}"), "is used instead" },
        { WEB("deploy: {update_config: {delay: 1ns}}"), .path = SPEC "UpdateConfig.Parallelism",
          "1" },
        { WEB("deploy: {rollback_config: {parallelism: 2}}"),
          .path = SPEC "RollbackConfig.Parallelism", "2" },
        { WEB("deploy:\n      update_config: {order: x}"), REFUSED("a:5: update_config") },
        { WEB("deploy: {mode: global-job, update_config: {delay: 1s}}"),
          .path = SPEC "UpdateConfig", "null", "a job is run again" },
        { WEB("deploy: {placement: {preferences: [spread: a, spread: b, spread: a]}}"),
          .path = TASK "Placement.Preferences",
          "[{'Spread':{'SpreadDescriptor':'b'}},{'Spread':{'SpreadDescriptor':'a'}}]" },
        { WEB("logging: {driver: none}"), .path = TASK "LogDriver.Name", "'none'" },
    };

    check(rows, ARRAY_LEN(rows));
}

TEST(test_the_container)
{
#define HAS(member, json) .path = CONTAINER member, json
    static const struct row rows[] = {
        { WEB(""), HAS("Privileges", "{}") },
        { WEB("environment: {B: , A: ''}"), HAS("Env", "['A=','B']") },
        { WEB("environment: {A: [a]}"), REFUSED("a:4: A: must be") },
        { WEB("command: a 'b"), REFUSED("unclosed quote") },
        { WEB("command: [a, '']"), HAS("Args", "['a','']") },
        { WEB("command: [[a]]"), REFUSED("must be") },
        { WEB("command: []"), WARNS("the image's command is used") },
        { WEB("command: []\n    entrypoint: a"), HAS("Command", "['a']") },
        { WEB("command:\n    entrypoint:"), IS_QUIET },
        { WEB("entrypoint: []"), REFUSED("an empty entrypoint") },
        { WEB("entrypoint:\n    command: a"), HAS("Args", "['a']"), COMPOSE },
        { WEB("entrypoint: ['']\n    command: a"), HAS("Args", "null"), COMPOSE },
        { WEB("entrypoint: ['', b]\n    command: a"), HAS("Args", "['a']"), COMPOSE },
        { WEB("entrypoint: b\n    command: a"), HAS("Command", "['b']"), COMPOSE },
        { WEB("user: [a]"), REFUSED("a:4: user: must be") },
        { WEB("stdin_open: true"), HAS("OpenStdin", "true") },
        { WEB("stdin_open: maybe"), REFUSED("a:4: stdin_open") },
        { WEB("healthcheck: {test: a b}"), HAS("Healthcheck", "{'Test':['CMD-SHELL','a b']}") },
        { WEB("healthcheck: {test: [CMD, a]}"), HAS("Healthcheck", "{'Test':['CMD','a']}") },
        { WEB("healthcheck: {test: [CMD-SHELL, a]}"),
          HAS("Healthcheck.Test", "['CMD-SHELL','a']") },
        { WEB("healthcheck: {test: [NONE]}"), HAS("Healthcheck", "{'Test':['NONE']}") },
        { WEB("healthcheck: {test: [], retries: 2}"), HAS("Healthcheck", "{'Retries':2}") },
        { WEB("healthcheck: {disable: true, retries: 2}"),
          HAS("Healthcheck", "{'Test':['NONE']}") },
        { WEB("healthcheck: {test: [a]}"), REFUSED("must start with CMD") },
        { WEB("cap_add: [mknod, CHOWN, CAP_MKNOD]"),
          HAS("CapabilityAdd", "['CAP_CHOWN','CAP_MKNOD']") },
        { WEB("cap_add: [KILL, ALL, CHOWN]"), HAS("CapabilityAdd", "['ALL']") },
        { WEB("cap_add: [KILL]\n    cap_drop: [KILL, CHOWN]"),
          HAS("CapabilityDrop", "['CAP_CHOWN']") },
        { WEB("cap_add: [" SIXTY SIXTY "]"), REFUSED("must be a capability") },
        { WEB("ulimits: {nproc: 3, nofile: {soft: 1, hard: 2}}"),
          HAS("Ulimits",
              "[{'Name':'nofile','Soft':1,'Hard':2},{'Name':'nproc','Soft':3,'Hard':3}]") },
        { WEB("ulimits: {nofile: {soft: 1}}"), REFUSED("needs both") },
        { WEB("ulimits: {nofile: {hard: 1}}"), REFUSED("needs both") },
        { WEB("security_opt: [no-new-privileges]"), HAS("Privileges.NoNewPrivileges", "true") },
        { WEB("security_opt: ['no-new-privileges:1']"), HAS("Privileges.NoNewPrivileges", "true") },
        { WEB("security_opt: [apparmor=unconfined]"),
          HAS("Privileges.AppArmor.Mode", "'disabled'") },
        { WEB("security_opt: [seccomp=unconfined]"),
          HAS("Privileges.Seccomp.Mode", "'unconfined'") },
        { WEB("security_opt: [apparmor=a]"), REFUSED("services support only") },
        { WEB("security_opt: [seccomps=a]"), REFUSED("services support only") },
        { WEB("security_opt: [selinux=a]"), REFUSED("services support only") },
        { WEB("security_opt: [seccomp=no]"), REFUSED("cannot read no") },
        { WEB("security_opt: [seccomp=a]"), REFUSED("must be a seccomp profile") },
        { WEB("devices: ['']"), IS_QUIET },
        { WEB("extra_hosts: ['a:1.2.3.4']"), HAS("Hosts", "['1.2.3.4 a']") },
        { WEB("pids_limit: -1"), .path = TASK "Resources.Limits.Pids", "null" },
        { WEB("pids_limit: 2"), .path = TASK "Resources.Limits.Pids", "2" },
        { "version: '3'\n" WEB("expose: [1]\n    attach: false"), IS_QUIET },
        { WEB("xa: 1"), REFUSED("unknown key") },
    };

    check(rows, ARRAY_LEN(rows));
}

TEST(test_values_that_compose_spells_in_another_way_are_named)
{
#define RESPELLED(value)                                                         \
    {                                                                            \
        WEB("environment: {A: " value "}"), WARNS("exactly as written"), COMPOSE \
    }
#define SAME(value)                                           \
    {                                                         \
        WEB("environment: {A: " value "}"), IS_QUIET, COMPOSE \
    }
    static const struct row rows[] = {
        RESPELLED("1.10"),  RESPELLED("1."),   RESPELLED("-1.0"), RESPELLED("+1"), RESPELLED("02"),
        RESPELLED("FALSE"), RESPELLED("True"), SAME("'1.10'"),    SAME("1.1"),     SAME("10"),
        SAME("0"),          SAME("-1"),        SAME("1.10a"),     SAME("+"),       SAME("0.5"),
    };

    check(rows, ARRAY_LEN(rows));
}

TEST(test_mounts)
{
#define MOUNTS(json) .path = CONTAINER "Mounts", "[" json "]"
#define BIND(more)   MOUNTS("{'Type':'bind','Source':'/a','Target':'/x'" more "}")
#define VOLUME(keys) WEB("volumes: ['v:/x']") "volumes: {v: {" keys "}}\n"
#define NAMED(more) \
    MOUNTS("{'Type':'volume','Source':'s_v','Target':'/x','VolumeOptions':{" more "}}")
#define DEVICE(path) \
    NAMED("'Labels':{" IN_STACK "},'DriverConfig':{'Options':{'o':'bind','device':'" path "'}}")
#define SURVIVES "x-shoal: {survive: true}"
    static const struct row rows[] = {
        { WEB("volumes: ['/a:/x:ro,cached,rshared']"),
          BIND(",'ReadOnly':true,'BindOptions':{'Propagation':'rshared'}") },
        { WEB("volumes: ['/a:/x:ro,rw']"), BIND("") },
        { WEB("volumes: ['/a:/x:z']"), BIND("") },
        { WEB("volumes: ['/a:/x:size=1']"), REFUSED("option 'size=1' cannot be applied") },
        { WEB("volumes: ['/a:/x:mode=1']"), REFUSED("option 'mode=1' cannot be applied") },
        { WEB("volumes: ['/b:/x//', {type: bind, source: /a, target: /x, consistency: a}]"),
          BIND("") },
        { WEB("volumes: ['//a/:/x']"), BIND(""), COMPOSE },
        { WEB("volumes: ['~//a:/x']"), .dotenv = "HOME=/", BIND(""), COMPOSE },
        { WEB("volumes: ['~a:/x']"), .dotenv = "HOME=/", REFUSED("cannot expand the ~") },
        { WEB("volumes: ['~/a:/x']"), REFUSED("cannot expand the ~") },
        { WEB("volumes: [':/x']"), REFUSED("must have a source") },
        { WEB("volumes: [{type: bind, target: /x}]"), REFUSED("source") },
        { WEB("volumes: [/x]"), MOUNTS("{'Type':'volume','Target':'/x'}") },
        { WEB("volumes: ['./a:/x:ro']"), WARNS("use `configs`") },
        { WEB("volumes: ['./a:/x']"), WARNS("use a named volume") },
        { WEB("volumes: ['/a:/x', '/a:/y']\n    configs: [{source: c, target: /y}]") "configs: {c: "
                                                                                     "{content: "
                                                                                     "a}}",
          BIND("") },
        { WEB("volumes: [/x]\n    secrets: [{source: c, target: /x}]") "secrets: {c: {content: a}}",
          MOUNTS("{'Type':'volume','Target':'/x'}") },
        { WEB("shm_size: 1k"),
          MOUNTS("{'Type':'tmpfs','Target':'/dev/shm','TmpfsOptions':{'SizeBytes':1024}}") },
        { WEB("tmpfs: ['/x:size=50%']"), MOUNTS("{'Type':'tmpfs','Target':'/x'}") },
        { WEB("tmpfs: ['/x:size=10%']"), REFUSED("cannot be applied") },
        { WEB("tmpfs: ['/x:modes']"), REFUSED("cannot be applied") },
        { WEB("volumes: ['v:/x:nocopy']") "volumes: {v: }",
          NAMED("'NoCopy':true,'Labels':{" IN_STACK "}") },
        { WEB("volumes: [{source: v, target: /x, volume: {labels: {a: 1, b: 1}}}]") "volumes: {v: "
                                                                                    "{labels: "
                                                                                    "[b=2]}}",
          NAMED("'Labels':{'a':'1','b':'2'," IN_STACK "}") },
        { VOLUME("driver_opts: {o: bind, device: d}"), DEVICE("/app/d") },
        { VOLUME("driver_opts: {o: bind, device: '{{.Node.ID}}'}"), DEVICE("{{.Node.ID}}") },
        { VOLUME("driver_opts: {o: a, device: d}"),
          NAMED("'Labels':{" IN_STACK "},'DriverConfig':{'Options':{'o':'a','device':'d'}}") },
        { VOLUME("labels: [a=b]") SURVIVES, WARNS("a mirrored volume does not get these labels"),
          COMPOSE },
        { VOLUME("labels: [a=b]") SURVIVES, IS_QUIET },
        { VOLUME("labels: [a=b]"), IS_QUIET, COMPOSE },
        { VOLUME("labels: [shoal.volume.cache=true]") SURVIVES, IS_QUIET, COMPOSE },
        { VOLUME("labels: [a=b], driver_opts: {device: /d}") SURVIVES, IS_QUIET, COMPOSE },
        { VOLUME(""), .path = "DeclaredVolumes", "{'s_v':true}", COMPOSE },
        { VOLUME(""), .path = "Dir", "'/app'", COMPOSE },
        { VOLUME(""), .path = "Dir", "null" },
    };

    check(rows, ARRAY_LEN(rows));
}

TEST(test_a_volume_for_each_slot_needs_no_definition)
{
#define OF_SLOT(options)                                          \
    .path = TASK "ContainerSpec.Mounts",                          \
    "[{'Type':'volume','Source':'s_d-{{.Task.Slot}}','Target':'/" \
    "d','VolumeOptions':{'Labels':{" options IN_STACK "}}}]"
    static const struct row rows[] = {
        { WEB("volumes: ['d-{{.Task.Slot}}:/d']"), OF_SLOT("") },
        { WEB("volumes: ['d-{{.Task.Slot}}:/d']"), OF_SLOT(""), COMPOSE },
        { WEB("volumes: [{type: volume, source: 'd-{{.Task.Slot}}', target: /d}]"), OF_SLOT("") },
        { WEB("volumes: ['d-{{.Task.Slot}}:/d']") "volumes: {'d-{{.Task.Slot}}': {labels: [a=b]}}",
          OF_SLOT("'a':'b',") },
        { WEB("volumes: ['d:/d']"), REFUSED("must be defined") },
    };

    check(rows, ARRAY_LEN(rows));
}

TEST(test_hooks)
{
#define HOOKS(label, json) \
    .path = TASK "ContainerSpec.Labels", "{" IN_STACK ",'" label "':'" json "'}"
    static const struct row rows[] = {
        { WEB("pre_stop: [command: a 'b c', command: [d]]"),
          HOOKS("shoal.pre-stop",
                "[{\\'Command\\':[\\'a\\',\\'b c\\']},{\\'Command\\':[\\'d\\']}]") },
        { WEB("post_start: [{command: a, user: u, working_dir: /d, privileged: true, environment: "
              "[B=2, A=1]}]"),
          HOOKS("shoal.post-start", "[{\\'Command\\':[\\'a\\'],\\'Env\\':[\\'A=1\\',\\'B=2\\'],\\'"
                                    "Dir\\':\\'/d\\',\\'User\\':\\'u\\',\\'Privileged\\':true}]") },
        { WEB("pre_stop: [{command: a, environment: {A: 1}}]"), IS_QUIET },
        { WEB("") SIDECAR("pre_stop: [command: a]"), IS_QUIET },
        { WEB("pre_stop: [user: u]"), REFUSED("needs a `command`") },
        { WEB("pre_stop: [a]"), REFUSED("pre_stop: must be a mapping") },
        { WEB("pre_stop: [{command: a, workdir: /d}]"), REFUSED("workdir: unknown key") },
    };

    check(rows, ARRAY_LEN(rows));
}

TEST(test_secrets_and_configs)
{
#define CONFIG(use, keys) WEB("configs: [" use "]") "configs: {b: {content: x}, c: {" keys "}}"
#define FILE_OF(key, name, mode)                                   \
    "{'File':{'Name':'" name "','UID':'0','GID':'0','Mode':" #mode \
    "},'ConfigID':'unknown','ConfigName':'s_" key "'}"
#define GETS(json) .path = CONTAINER "Configs", "[" json "]"
    static const struct row rows[] = {
        { CONFIG("c, b, c", "content: x"),
          GETS(FILE_OF("b", "b", 292) "," FILE_OF("c", "c", 292)) },
        { CONFIG("{source: c, target: t, mode: 0440}", "content: x"),
          GETS(FILE_OF("c", "t", 288)) },
        { CONFIG("{source: c, mode: 0o440}", "content: x"), GETS(FILE_OF("c", "c", 288)) },
        { CONFIG("{source: c, mode: '440'}", "content: x"), GETS(FILE_OF("c", "c", 288)) },
        { CONFIG("{source: c, mode: 288}", "content: x"), GETS(FILE_OF("c", "c", 288)) },
        { CONFIG("{target: t}", "content: x"), REFUSED("must be defined") },
        { CONFIG("c", "content: x, template_driver: golang"), .path = "configs.s_c.Templating.Name",
          "'golang'" },
        { CONFIG("c", "content: x, name: _"), REFUSED("must be 1 to 63") },
        { CONFIG("c", "content: x, file: a"), REFUSED("needs exactly one") },
        { CONFIG("c", "content: ''"), REFUSED("needs exactly one") },
        { CONFIG("c", "content: ''"), .path = "configs.s_c.Data", "'e3siIn19'", COMPOSE },
        { CONFIG("c", "content: ''"), .path = "configs.s_c.Templating.Name", "'golang'", COMPOSE },
        { CONFIG("c", "content: '', file: a"), IS_QUIET, COMPOSE },
        { CONFIG("b", "file: no"), .path = "configs.s_c", "null", "its file is missing" },
        { CONFIG("c", "file: no"), REFUSED("cannot read no") },
        { CONFIG("{source: c}", "file: no"), REFUSED("cannot read no") },
        { WEB("secrets: [k]") "secrets: {k: {file: no}}", REFUSED("cannot read no") },
        { CONFIG("c", "content: '#!/'"), WARNS("is a script"), COMPOSE },
        { CONFIG("c", "content: '#!\xc3\xa4'"), WARNS("is a script"), COMPOSE },
        { CONFIG("c", "content: '#!/'"), IS_QUIET },
        { CONFIG("{source: c, mode: 0o555}", "content: '#!/'"), IS_QUIET, COMPOSE },
        { CONFIG("c", "content: '# a'"), IS_QUIET, COMPOSE },
        { CONFIG("c", "content: '#\"a'"), IS_QUIET, COMPOSE },
        { CONFIG("c", "content: 'a!a'"), IS_QUIET, COMPOSE },
    };

    check(rows, ARRAY_LEN(rows));
}

TEST(test_dependencies_and_sidecars)
{
#define NEEDS(condition) \
    WEB("depends_on: {db: {condition: service_" condition "}}") "  db: {image: a}\n"
#define AFTER(json) .path = "After.s_web", json
#define DB(keys)    "  db: {image: a, " keys "}\n"
    static const struct row rows[] = {
        { NEEDS("started"), AFTER("{'s_db':true}") },
        { NEEDS("started"), AFTER("{'s_db':false}"), COMPOSE },
        { NEEDS("healthy"), AFTER("{'s_db':true}"), COMPOSE },
        { NEEDS("healthy") SIDECAR("depends_on: [db]"), AFTER("{'s_db':true}"), COMPOSE },
        { NEEDS("ready"), REFUSED("must be service_started") },
        { WEB("depends_on: {db: {required: true}}"), REFUSED("must be a service") },
        { WEB("depends_on: [web]"), REFUSED("can never start") },
        { WEB("depends_on: [db]")
              DB("depends_on: [c]") "  c: {image: a, depends_on: [d]}\n  d: {image: a}",
          IS_QUIET },
        { WEB("depends_on: [db]") DB("depends_on: [side]") SIDECAR(""),
          REFUSED("a:2: web: can never start") },
        { WEB("") DB("depends_on: [side]") SIDECAR(""), .path = "After.s_db", "{'s_web':true}" },
        { WEB("") SIDECAR("depends_on: {web: {condition: service_completed_successfully}}"),
          REFUSED("neither can wait") },
        { WEB("") SIDECAR("") DB("depends_on: {side: {condition: service_completed_successfully}}"),
          REFUSED("neither can wait") },
        { WEB("") SIDECAR("ports: [1]"), WARNS("takes this setting from its main service") },
        { WEB("") SIDECAR("") DB("network_mode: 'service:side'"), REFUSED("not a sidecar itself") },
        { WEB("network_mode: 'service:db'"), REFUSED("'db' must be a service") },
        { WEB("") SIDECAR("volumes_from: [db]") DB(""),
          REFUSED("only for a sidecar and its main") },
        { WEB("") SIDECAR("volumes_from: [web, db]") DB(""),
          REFUSED("only for a sidecar and its main") },
        { WEB("mem_reservation: 7000000t") SIDECAR("mem_reservation: 7000000t"),
          .path = TASK "Resources.Reservations.MemoryBytes", "9223372036854775807" },
    };

    check(rows, ARRAY_LEN(rows));
}

TEST(test_links_and_volumes_from)
{
#define ALIASES(json) \
    .path = "services.s_db.TaskTemplate.Networks", "[{'Target':'s_default','Aliases':[" json "]}]"
    static const struct row rows[] = {
        { WEB("links: ['db:x', 'db:x', 'db:db']") DB(""), ALIASES("'db','x'"), COMPOSE },
        { WEB("links: [db]") DB("container_name: c"), ALIASES("'db','c'"), COMPOSE },
        { WEB("links: [db]") DB("container_name: ''"), ALIASES("'db'"), COMPOSE },
        { WEB("links: [db, web]") DB(""), AFTER("{'s_db':false}"), COMPOSE },
        { WEB("links: [db]\n    depends_on: {db: {condition: service_healthy}}") DB(""),
          AFTER("{'s_db':true}"), COMPOSE },
        { WEB("links: [no]"), WARNS("linked service does not exist"), COMPOSE },
        { WEB("links: ['db:web']") DB(""), REFUSED("also a name of another"), COMPOSE },
        { WEB("links: ['db:c']\n    container_name: c") DB(""), REFUSED("also a name of another"),
          COMPOSE },
        { WEB("links: ['db:x', 'web:x']") DB(""), REFUSED("also a name of another"), COMPOSE },
        { WEB("links: ['db:x']") DB("networks: [n]") "networks: {n: }",
          WARNS("no network in common"), COMPOSE },
        { WEB("links: ['db:x']\n    network_mode: host") DB("network_mode: host"),
          WARNS("no network in common"), COMPOSE },
        { WEB("container_name: c\n    network_mode: host"), .path = TASK "Networks",
          "[{'Target':'host'}]", COMPOSE },
        { WEB("volumes_from: ['db:ro', c]") DB("") "  c: {image: a}", .path = "VolumesFrom",
          "{'s_web':{'s_db':true,'s_c':false}}", "mounts these volumes read-only", COMPOSE },
        { WEB("volumes_from: [db]") DB(""), AFTER("{'s_db':false}"), COMPOSE },
        { WEB("volumes_from: [web]"), REFUSED("must name another service"), COMPOSE },
        { WEB("volumes_from: [no]"), REFUSED("must name another service"), COMPOSE },
    };

    check(rows, ARRAY_LEN(rows));
}

TEST(test_the_keys_of_a_build)
{
#define BUILT(keys)         "services:\n  web:\n    build: {" keys "}\n"
#define BUILD(member, json) .path = "Builds.s_web." member, json
    static const struct row rows[] = {
        { BUILT("context: ."), .path = CONTAINER "Image", "'shoal.alt/s-web'" },
        { WEB("build: ."), BUILD("Image", "'web'") },
        { WEB("build: ."), BUILD("Problem", "null") },
        { BUILT("dockerfile: /D"), BUILD("Dockerfile", "'/D'") },
        { BUILT("network: default, target: t"), BUILD("Query", "{'target':'t'}") },
        { BUILT("network: default, target: '', platforms: [], tags: []"), BUILD("Query", "{}") },
        { BUILT("extra_hosts: {a: 1.2.3.4}"), BUILD("Query.extrahosts", "['a:1.2.3.4']") },
        { BUILT("extra_hosts: [a]"), REFUSED("a name and one address") },
        { BUILT("extra_hosts: ['=a', 'a=b']"), REFUSED("a name and one address") },
        { BUILT("platforms: [a, b]"), REFUSED("exactly one platform") },
        { BUILT("platforms: a"), REFUSED("exactly one platform") },
        { BUILT("tags: [[a], b]"), REFUSED("must be") },
        { BUILT("tags: {a: b}"), REFUSED("must be") },
        { BUILT("args: {A: [a], B: b}"), REFUSED("must be") },
        { BUILT("target: [a], pull: true"), REFUSED("must be") },
        { BUILT("context: [a]"), REFUSED("must be") },
        { BUILT("pull: maybe"), REFUSED("pull") },
        { BUILT("shm_size: a"), REFUSED("number of bytes") },
        { BUILT("context: 'https://a'"), REFUSED("a URL") },
        { BUILT("context: git@a"), REFUSED("a URL") },
        { BUILT("context: '~'"), .dotenv = "HOME=/h", BUILD("Context", "'/h'") },
        { BUILT("context: '~/a'"), .dotenv = "HOME=/h", BUILD("Context", "'/h/a'") },
        { WEB("build: '~a'"), .dotenv = "HOME=/h", IS_QUIET },
        { WEB("build: '~/a'"), IS_QUIET },
        { BUILT("cache_from: [a]"), WARNS("only the cache of the node") },
        { BUILT("xa: 1"), REFUSED("unknown key") },
    };

    check(rows, ARRAY_LEN(rows));
}

TEST(test_settings_of_shoal_and_their_near_misses)
{
#define BACKS_UP \
    "x-shoal: {backup: {repository: /b, password-secret: p}}\nsecrets: {p: {external: true}}\n"
    static const struct row rows[] = {
        { WEB("x-shoal: {allow: [[a]]}"), REFUSED("must be") },
        { WEB("x-shoal: {canary: }"), IS_QUIET },
        { WEB("x-shoal: {survive: ''}"), IS_QUIET },
        { WEB("x-shoal: {https: {}, cache: 1}"), REFUSED("has no setting cache") },
        { "x-shoal: {paths: {a: data}}\n" WEB(""), WARNS("keeps ordinary bind mounts") },
        { BACKS_UP WEB("x-shoal: {backup: {hook: a}}"), IS_QUIET },
        { BACKS_UP WEB("x-shoal: {backup: {keep-last: 1}}"), REFUSED("remove backup.keep-last") },
        { "x-shoal: {backup: {repository: /b}}\n" WEB(""), REFUSED("`password-secret`") },
        { "x-shoal: {backup: {hook: a}}\n" WEB(""), REFUSED("Move it") },
        { "x-shoal: {backup: true}\n" WEB(""), WARNS("must be a mapping") },
        { "x-shoal: {paths: {a: data, b: bind}}\n" WEB(""), .path = "PathSettings",
          "{'/app/a':'data','/app/b':'bind'}", COMPOSE },
        { "x-shell: {a: {b: SURVIVE}}\n" WEB(""), WARNS("did you mean") },
        { "x-shell: {a: b}\n" WEB(""), IS_QUIET },
        { "x-sh: {survive: true}\n" WEB(""), WARNS("did you mean") },
        { "x-s: {survive: true}\n" WEB(""), IS_QUIET },
        { "x-survivors: {a: b}\n" WEB(""), IS_QUIET },
        { "x-" SIXTY ": a\n" WEB(""), IS_QUIET },
    };

    check(rows, ARRAY_LEN(rows));
}

TEST(test_an_outline_has_the_name_and_whether_the_stack_survives)
{
    static const struct row rows[] = {
        { "name: a\nx-shoal: {survive: true}\n" WEB("user: $NO"),
          .expected = "{'Name':'a','Survives':true}" },
        { "name: a\n" WEB(""), .expected = "{'Name':'a','Survives':false}" },
        { "name: a\nx-shoal: {survive: maybe}\n" WEB(""), .expected = "null" },
        { "name: a-\n" WEB(""), .expected = "null" },
        { "\tname: a", .expected = "null" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        char *names[] = { (char[]){ "a" } }, *environment[] = { NULL };
        const struct compose_host host = { "/app", unconst(&rows[i]), read_file, NULL };
        const struct compose_request request = { .files = { .items = names, .count = 1 },
                                                 .environment = environment };
        json_auto_t *outline = stack_file_outline(&host, &request);

        expect_json(outline, rows[i].expected);
    }
}

TEST(test_a_clone_keeps_only_what_cannot_reach_the_first_stack)
{
#define CLONED           "services.c_web."
#define REPLICAS(n)      .path = CLONED "Mode.Replicated.Replicas", #n
#define IN_CLONE         "'com.docker.stack.namespace':'c'"
#define ITS_MOUNTS(json) .path = CLONED STACK_CONTAINER ".Mounts", json
#define THREE(keys)      WEB("scale: 3\n    " keys)
    static const struct row rows[] = {
        { WEB(""), .path = CLONED "Name", "'c_web'" },
        { WEB(""), .path = CLONED "TaskTemplate.Networks",
          "[{'Target':'c_default','Aliases':['web','s_web']}]" },
        { WEB("networks: [n]") "networks: {n: {external: true, name: sn}}", .path = "networks",
          "{'c_sn':{}}" },
        { WEB("labels: [caddy=a, shoal.readiness.cmd=a, shoal.a=b]"),
          .path = CLONED STACK_CONTAINER ".Labels", "{'shoal.readiness.cmd':'a'," IN_CLONE "}" },
        { THREE(""), REPLICAS(3) },
        { THREE("volumes: [/x]"), REPLICAS(3) },
        { THREE("volumes: ['v:/x']") "volumes: {v: {name: 'v{{.Task.Slot}}'}}", REPLICAS(3) },
        { THREE("volumes: ['v:/x', 'w:/y']") "volumes: {v: , w: {name: 'w{{.Task.Slot}}'}}",
          REPLICAS(1) },
        { THREE("") SIDECAR("volumes: ['v:/x']") "volumes: {v: }", REPLICAS(1) },
        { WEB("scale: 2\n    volumes: ['v:/x']") "volumes: {v: }", REPLICAS(1) },
        { WEB("scale: 0\n    volumes: ['v:/x']") "volumes: {v: }", REPLICAS(0) },
        { WEB("volumes: ['v:/x']") "volumes: {v: {labels: [shoal.backup.every=1h]}}",
          ITS_MOUNTS(
              "[{'Type':'volume','Source':'c_v','Target':'/x','VolumeOptions':{'Labels':{" IN_CLONE
              "}}}]") },
        { WEB("volumes: ['v:/x']") "volumes: {v: {driver_opts: {a: b}}}", .path = "Name", "'c'",
          "mounts s_v read-only" },
        { WEB("volumes: ['/a:/x:ro']"), .path = "Name", "'c'" },
        { WEB("volumes: ['/var:/x']"), ITS_MOUNTS("null"), "does not mount /var" },
        { WEB("privileged: true"), .path = "Name", "'c'", "no privileges" },
        { WEB("devices: [/dev/a]"), .path = "Name", "'c'", "no privileges" },
        { WEB("cap_add: [SYS_MODULE]"), .path = "Name", "'c'", "no privileges" },
        { WEB("cap_add: [CHOWN]"), .path = "Name", "'c'" },
        { WEB("deploy: {mode: global-job}"), .path = "services", "{}",
          "service s_web is not cloned" },
        { NEEDS("healthy"), .path = "After", "{'c_web':{'c_db':true},'c_db':{}}" },
    };

    for (const struct row *row = rows; row < rows + ARRAY_LEN(rows); row++) {
        json_auto_t *stack = load(&(struct row){ .a = row->a }), *clone = NULL;
        char printed[1024] = "";
        FILE *errors = stderr;

        stderr = fmemopen(printed, sizeof(printed) - 1, "w");
        clone = stack_clone(&(struct stack_clone){ .from = "s", .to = "c" }, stack);
        (void)fclose(stderr);
        stderr = errors;
        if (row->message == NULL ? printed[0] != '\0' : strstr(printed, row->message) == NULL)
            fail_msg("%s\nprinted '%s'", row->a, printed);
        expect_json(at(clone, row->path), row->expected);
    }
}

TEST(test_a_key_that_protects_or_changes_the_result_is_never_ignored)
{
#define LONG_BIND(keys) WEB("volumes: [{type: bind, source: /a, target: /x, bind: {" keys "}}]")
#define BRIDGE(option)  NETWORK("driver_opts: {com.docker.network.bridge." option "}")
    static const struct row rows[] = {
        { WEB("runtime: runsc"), REFUSED("a:4: runtime: cannot be applied") },
        { WEB("runtime: runc\n    userns_mode: host\n    ipc: private\n    pid: ''"), IS_QUIET },
        { WEB("pre_stop: []\n    memswap_limit: -1\n    oom_kill_disable: false"), IS_QUIET },
        { WEB("userns_mode: auto"), REFUSED("no user namespace") },
        { WEB("ipc: none"), REFUSED("namespaces of its own") },
        { WEB("pid: host"), REFUSED("namespaces of its own") },
        { WEB("cpu_quota: 1000"), REFUSED("`cpus`") },
        { WEB("cpuset: '0'"), REFUSED("cpuset: cannot") },
        { WEB("cpu_shares: 2"), WARNS("ignored") },
        { WEB("") SIDECAR("runtime: runsc"), REFUSED("runtime: cannot") },
        { WEB("security_opt: ['label:type:a']"), REFUSED("'label:type:a' cannot") },
        { WEB("security_opt: ['label:disable', apparmor=docker-default]"), IS_QUIET },
        { WEB("volumes: ['/a:/x:ro,noexec']"), REFUSED("option 'noexec' cannot") },
        { WEB("volumes: ['/a:/x:Z']"), IS_QUIET },
        { WEB("tmpfs: ['/x:rw,noexec,nosuid,nodev']"), IS_QUIET },
        { WEB("tmpfs: ['/x:exec']"), REFUSED("option 'exec' cannot") },
        { LONG_BIND("selinux: x"), REFUSED("no SELinux labels") },
        { LONG_BIND("recursive: disabled"), REFUSED("the mounts below") },
        { LONG_BIND("selinux: z, recursive: enabled"), IS_QUIET },
        { NETWORK("external: true, internal: true"), REFUSED("an external network") },
        { NETWORK("enable_ipv4: false"), REFUSED("every network has IPv4") },
        { BRIDGE("enable_icc: 'false'"), REFUSED("shoal.allow") },
        { BRIDGE("host_binding_ipv4: 127.0.0.1"), REFUSED("give each port its address") },
        { BRIDGE("enable_ip_masquerade: 0"), REFUSED("make the network internal") },
        { BRIDGE("enable_icc: ''"), REFUSED("shoal.allow") },
        { BRIDGE("enable_icc: 'true'"), IS_QUIET },
    };

    check(rows, ARRAY_LEN(rows));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_networks),
        cmocka_unit_test(test_ports),
        cmocka_unit_test(test_modes_restarts_and_updates),
        cmocka_unit_test(test_the_container),
        cmocka_unit_test(test_values_that_compose_spells_in_another_way_are_named),
        cmocka_unit_test(test_mounts),
        cmocka_unit_test(test_a_key_that_protects_or_changes_the_result_is_never_ignored),
        cmocka_unit_test(test_a_volume_for_each_slot_needs_no_definition),
        cmocka_unit_test(test_hooks),
        cmocka_unit_test(test_secrets_and_configs),
        cmocka_unit_test(test_dependencies_and_sidecars),
        cmocka_unit_test(test_links_and_volumes_from),
        cmocka_unit_test(test_the_keys_of_a_build),
        cmocka_unit_test(test_settings_of_shoal_and_their_near_misses),
        cmocka_unit_test(test_an_outline_has_the_name_and_whether_the_stack_survives),
        cmocka_unit_test(test_a_clone_keeps_only_what_cannot_reach_the_first_stack),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
