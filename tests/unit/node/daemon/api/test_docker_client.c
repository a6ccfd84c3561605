/* The stock docker client against the API: a fake cluster, real containers. */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

#include "tests/unit/node/daemon/api/support_api.h"

static int skip_where_it_cannot_run(UNUSED void **state)
{
    (void)signal(SIGPIPE, SIG_IGN); /* as the program does */
    return 0;
}

TEST(test_cluster_commands)
{
    struct world w;

    NEEDS_HOST();
    world_open_host(&w);
    assert_says(&w, "docker version", "API version:      " API_VERSION);
    assert_says(&w, "docker info", "Is Manager: true");
    assert_says(&w, "docker node ls", "Leader");
    assert_says(&w, "docker swarm join-token -q worker", "SHTKN-1-");
    assert_says(&w, "docker swarm join-token --rotate -q worker", "SHTKN-1-");
    assert_says(&w, "docker node update --availability drain host1 && docker node ls", "Drain");
    assert_says(&w,
                "docker network create -d overlay --subnet 10.9.0.0/24 back && "
                "docker network inspect back",
                "10.9.0.0/24");
    assert_says(&w, "docker network ls", "overlay");
    assert_says(&w, "printf x | docker secret create s - && docker secret ls", "s ");
    assert_says(&w, "printf x | docker config create c - && docker config inspect --pretty c", "x");
    assert_says(&w,
                "docker service create -d --no-resolve-image --name web --network back --secret s "
                "--config c "
                "--replicas 2 -p 8080:80 busybox sleep 1d 2>/dev/null && docker service ls",
                "0/2");
    assert_says(&w, "docker service scale -d web=5 && docker service ls", "0/5");
    assert_says(&w,
                "docker service update -d --no-resolve-image --image busybox:2 web && "
                "docker service inspect --pretty web",
                "busybox:2");
    assert_says(&w, "docker service rollback -d web && docker service inspect web",
                "busybox:latest");
    assert_says(&w, "docker service ps web 2>&1; docker service rm web", "web");
    assert_says(&w,
                "docker service create -d --no-resolve-image --name nightly --mode replicated-job "
                "--replicas 3 "
                "busybox true && docker service ls",
                "0/3 (0/3 completed)");
    assert_says(&w,
                "docker service update -d --force nightly && docker service inspect -f "
                "'iteration {{.JobStatus.JobIteration.Index}}' nightly",
                "iteration 1");
    assert_says(&w,
                "docker service create -d --no-resolve-image --name everywhere --mode global-job "
                "busybox true && "
                "docker service ls --filter mode=global-job",
                "global job");
    assert_says(&w, "docker service rm nightly everywhere", "nightly");
    assert_says(&w,
                "docker service inspect -f '{{.Spec.Name}}' $(docker service create -d "
                "--no-resolve-image busybox) | "
                "grep -qE '^[a-z]+_[a-z]+$' && echo named",
                "named");
    assert_says(&w, "docker secret rm s; docker config rm c; docker network rm back", "back");
    assert_says(&w, "docker service inspect nobody 2>&1 || true", "no such service");
    assert_says(&w, "docker events --since 1h --until 0s --filter type=network", "create");
    assert_says(&w, "docker swarm leave 2>&1 || docker swarm leave --force", "left");
    world_close(&w);
}

#define NAMES "docker images --format '{{.Repository}}:{{.Tag}}'"

TEST(test_lists_of_images_have_only_what_was_asked_for)
{
    struct world w;

    NEEDS_HOST();
    world_open_host(&w);
    assert_says(
        &w,
        "for n in old new; do docker import - $n </dev/null; done; "
        "docker tag old a.test:5000/app:1; docker tag old old:2; "
        "list() { echo \"<$(" NAMES " \"$@\" | xargs)>\"; }; list a.test:5000/app; "
        "list docker.io/library/old:2; list -f since=old; list -f before=old -f dangling=0; "
        "list -f until=24h; " NAMES " | sed -n '1p;$p'",
        "<a.test:5000/app:1>\n<old:2>\n<new:latest>\n<busybox:latest>\n<>\n"
        "new:latest\nbusybox:latest\n");
    assert_says(&w, "exec 2>&1; ! docker images -f dangling=maybe", "must be true or false");
    assert_says(&w, "exec 2>&1; ! docker images -f since=absent", "No such image: absent");
    assert_says(&w, "exec 2>&1; ! docker tag old sha256:1", "ambiguous");
    assert_says(&w,
                "docker import --platform linux/s390x - far </dev/null; docker inspect -f "
                "'{{.Architecture}}' far",
                "s390x");
    assert_says(&w,
                "curl -s --unix-socket ${DOCKER_HOST#unix://} "
                "http://x/images/far/json?platform=linux/s390x",
                "\"RootFS\"");
    assert_says(&w,
                "curl -s --unix-socket ${DOCKER_HOST#unix://} "
                "http://x/v1.48/images/far/history?platform=linux/amd64",
                "its platform (linux/s390x) does not match");
    assert_says(&w,
                "for v in '' v1.47/ v1.49/; do curl -so /dev/null -w '%{http_code} ' --unix-socket "
                "${DOCKER_HOST#unix://} "
                "http://x/${v}images/far/json?platform=linux/$(uname -m); done",
                "200 200 404");
    assert_says(&w,
                "for v in '' v1.47/ v1.48/; do curl -s --unix-socket ${DOCKER_HOST#unix://} "
                "http://x/${v}images/far/json?manifests=1 | grep -oE 'RootFS|Manifests'; echo .; "
                "done | xargs",
                "RootFS Manifests . RootFS Manifests . RootFS .");
    assert_says(&w, "exec 2>&1; ! docker import --platform windows - </dev/null",
                "is not supported");
    assert_says(&w, "curl -s --unix-socket ${DOCKER_HOST#unix://} http://x/images/old/json",
                "\"Config\":{\"Hostname\":\"\",");
    assert_says(&w, "docker save old | tar -xO manifest.json | grep -o '\"old:[a-z0-9]*\"' | sort",
                "\"old:2\"\n\"old:latest\"\n");
    world_close(&w);
}

TEST(test_force_decides_what_rmi_may_take)
{
    struct world w;

    NEEDS_HOST();
    world_open_host(&w);
    assert_says(
        &w,
        "docker tag busybox a:1; docker tag busybox z:1; ! docker rmi $(docker images -q a) 2>&1",
        "(must be forced)");
    assert_says(&w,
                "docker run -d --name user a:1 sleep 1d; docker image prune -af; echo \"<$(" NAMES
                ")>\"",
                "<a:1>");
    assert_says(&w, "exec 2>&1; ! docker rmi a:1", "(must force)");
    assert_says(&w, "exec 2>&1; ! docker rmi -f $(docker images -q a)", "(cannot be forced)");
    assert_says(&w, "docker rmi -f a:1; " NAMES, "Untagged: a:1\n<none>:<none>\n");
    assert_says(&w, "docker stop -t 0 user; ! docker rmi $(docker images -q) 2>&1",
                "stopped container");
    assert_says(&w,
                "docker rmi -f $(docker images -q); docker start user; "
                "docker exec user echo \"<$(docker images -q)>\"; docker rm -f user",
                "<>");
    world_close(&w);
}

TEST(test_a_tar_may_end_after_the_contents_of_its_last_file)
{
    struct world w;

    NEEDS_HOST();
    world_open_host(&w);
    assert_says(&w,
                "cd $DIR; echo whole >f; tar -cf f.tar f; docker create --name c busybox cat /f; "
                "head -c 518 f.tar | docker import -; head -c 518 f.tar | docker cp - c:/; "
                "docker start -a c",
                "whole");
    assert_says(&w, "exec 2>&1; ! head -c 517 $DIR/f.tar | docker import -", "Truncated");
    assert_says(&w, "exec 2>&1; ! head -c 517 $DIR/f.tar | docker cp - c:/", "Truncated");
    assert_says(&w, "docker import -c 'HEALTHCHECK --retries=9999 CMD x' $DIR/f.tar", "sha256:");
    world_close(&w);
}

TEST(test_image_commands)
{
    struct world w;

    NEEDS_HOST();
    world_open_host(&w);
    assert_says(&w, "docker images", "busybox");
    assert_says(&w, "docker tag busybox local/bb:1 && docker images", "local/bb");
    assert_says(&w, "docker image inspect local/bb:1", "\"local/bb:1\"");
    assert_says(&w, "docker save -o $DIR/bb.tar local/bb:1 && docker rmi local/bb:1",
                "Untagged: local/bb:1");
    assert_says(&w, "docker load -i $DIR/bb.tar", "Loaded image: local/bb:1");
    assert_says(
        &w,
        "docker events --since 1h --until $(($(date +%s) + 1)) --filter type=image --format "
        "'{{.Action}}:{{index .Actor.Attributes \"name\"}}' | sed 's/:sha256:.*//' | tr '\\n' ' '",
        "tag:local/bb:1 save untag:local/bb:1 load:local/bb:1 ");
    assert_says(&w, "docker save nobody 2>&1 >/dev/null || true", "nobody");
    assert_says(&w, "docker image history busybox", "IMAGE");
    assert_says(&w, "head -c 100000 /dev/zero | docker load 2>&1 || true", "Error");
    assert_says(&w, "docker volume create v1 && docker volume ls && docker volume rm v1", "local");
    assert_says(&w, "docker system df", "Images");
    world_close(&w);
}

TEST(test_container_commands)
{
    struct world w;
    struct id task;
    char script[256];

    NEEDS_HOST();
    world_open_host(&w);
    assert_says(
        &w,
        "docker service create -d --no-resolve-image --name web busybox 2>/dev/null && echo made",
        "made");
    task = world_start_task(&w, "web",
                            "echo out; echo err >&2; printf be; sleep 0.2; echo gun; sleep 1d");
    assert_says(&w, "docker ps", "Up ");
    assert_says(&w, "docker ps -q --no-trunc --filter label=com.docker.swarm.service.name=web",
                task.text);
    (void)snprintf(script, sizeof(script), "docker inspect -f '{{.State.Status}}' %s", task.text);
    assert_says(&w, script, "running");
    (void)snprintf(script, sizeof(script), "until docker logs %s 2>&1 | grep gun; do :; done",
                   task.text);
    assert_says(&w, script, "gun");
    assert_says(&w, "docker service logs web 2>&1", "web.1.");
    assert_says(&w, "docker service logs web 2>&1", "| begun");
    assert_says(&w, "docker service logs --raw -t web 2>/dev/null", "Z out");
    assert_says(&w, "timeout 2 docker service logs -f web 2>/dev/null || test $? = 124", "out");
    (void)snprintf(script, sizeof(script),
                   "docker exec %s sh -c 'head -c 2000000 /dev/zero >/file' && docker ps -s",
                   task.text);
    assert_says(&w, script, "2MB (virtual ");
    assert_says(&w, "docker inspect -s -f '{{.SizeRw}}' $(docker ps -q)", "2000000");
    assert_says(&w, "docker system df", "2MB");
    (void)snprintf(script, sizeof(script), "docker top %s && docker top %s -o pid,args", task.text,
                   task.text);
    assert_says(&w, script, "sleep 1d\nPID ");
    (void)snprintf(script, sizeof(script), "docker top %s -o args 2>&1 || true", task.text);
    assert_says(&w, script, "no column PID");
    (void)snprintf(script, sizeof(script), "docker exec %s echo hello", task.text);
    assert_says(&w, script, "hello");
    (void)snprintf(script, sizeof(script), "printf in | docker exec -i %s cat", task.text);
    assert_says(&w, script, "in");
    (void)snprintf(script, sizeof(script), "docker exec %s sh -c 'exit 7' || echo code $?",
                   task.text);
    assert_says(&w, script, "code 7");
    (void)snprintf(script, sizeof(script), "exec 2>&1; ! docker exec %s nothing 2>&1", task.text);
    assert_says(&w, script, "not found");
    (void)snprintf(script, sizeof(script),
                   "docker exec %s sh -c 'busybox head -c 3000000 /dev/zero' | wc -c", task.text);
    assert_says(&w, script, "3000000");
    (void)snprintf(script, sizeof(script), "docker stats --no-stream %s", task.text);
    assert_says(&w, script, "PIDS");
    (void)snprintf(
        script, sizeof(script),
        "docker exec -d %s sh -c 'until [ -e /idle ]; do :; done' && docker stats --no-stream "
        "--format '{{.CPUPerc}}' %s | grep -E '^[0-9]{2}' && "
        "docker exec %s sh -c ': >/idle' && echo busy",
        task.text, task.text, task.text);
    assert_says(&w, script, "busy");
    /* One container that goes on, and one that ends, which its stream does too. */
    (void)snprintf(script, sizeof(script),
                   "C=$(docker run -d busybox sh -c 'sleep 5'); curl -s --unix-socket "
                   "${DOCKER_HOST#unix://} http://d/containers/$C/stats | grep '\"preread\":\"2'");
    assert_says(&w, script, "pids_stats");
    (void)snprintf(script, sizeof(script), "docker stop -t 1 %s && docker ps -a", task.text);
    assert_says(&w, script, "Exited (");
    assert_says(&w, "docker container prune -f; docker ps -aq | wc -l", "1"); /* a task's stays */
    (void)snprintf(script, sizeof(script), "docker rm %s && docker ps -aq | wc -l", task.text);
    assert_says(&w, script, "0");
    world_close(&w);
}

TEST(test_prune_commands)
{
    struct world w;

    NEEDS_HOST();
    world_open_host(&w);
    assert_says(&w,
                "docker run --name old busybox sh -c : && docker container prune -f --filter "
                "until=1h && docker ps -aq | wc -l",
                "1");
    assert_says(&w, "docker container prune -f --filter label=x && docker ps -aq | wc -l", "1");
    assert_says(&w, "exec 2>&1; ! docker container prune -f --filter until=soon 2>&1",
                "such as 24h");
    assert_says(&w,
                "docker run -d --name runs busybox sh -c 'sleep 1d' && docker container prune -f",
                "Deleted Containers");
    assert_says(&w, "docker ps -a --format '{{.Names}}' | tr '\\n' .", "runs.");
    /* Not by the client: before API 1.42, which Debian 12's speaks, a prune takes named volumes. */
    assert_says(&w,
                "docker volume create kept >/dev/null && curl -sf -X POST --unix-socket "
                "${DOCKER_HOST#unix://} http://x/volumes/prune >/dev/null && docker volume ls -q",
                "kept");
    assert_says(&w,
                "curl -gsf -X POST --unix-socket ${DOCKER_HOST#unix://} "
                "'http://x/volumes/prune?filters={\"all\":[\"true\"]}' >/dev/null && "
                "left=$(docker volume ls -q) && echo \"[$left]\"",
                "[]");
    assert_says(&w, "docker network create -d overlay idle && docker system prune -f --volumes",
                "Deleted Networks:\nidle");
    world_close(&w);
}

/* A task like `first`, but without a container; borrows. */
static struct task task_like(struct world *w, const struct id *first)
{
    struct task task = *object_task(store_get(w->store, OBJECT_TASK, first));
    uint8_t random[ID_RANDOM_LEN];

    prng_bytes(&w->prng, random, sizeof(random));
    task.id = id_from_random(random);
    task.desired_state = task.status.state = TASK_SHUTDOWN;
    return task;
}

static void add_task(struct world *w, struct task *task)
{
    struct transaction t = { 0 };

    assert_int_equal(transaction_create(&t, OBJECT_TASK, task_object(task)), 0);
    assert_int_equal(world_apply(w, &t), 0);
}

static struct id open_with_task(struct world *w)
{
    struct id task;
    char script[256];

    world_open_host(w);
    free(run_script(w, "docker service create -d --no-resolve-image --name web busybox"));
    task = world_start_task(w, "web", "echo hello; sleep 1d");
    (void)snprintf(script, sizeof(script), "until docker logs %s | grep hello; do sleep 0.1; done",
                   task.text);
    free(run_script(w, script));
    return task;
}

/* Each of the added tasks yields one line, about its missing container. */
TEST(test_the_logs_of_hundreds_of_tasks_are_all_read)
{
    struct world w;
    struct id first;

    NEEDS_HOST();
    first = open_with_task(&w);
    for (unsigned i = 0; i < 600; i++) {
        struct task task = task_like(&w, &first);

        if (i % 2 == 0)
            task.desired_state = task.status.state = TASK_RUNNING;
        add_task(&w, &task);
    }
    assert_says(&w, "docker service logs --raw web 2>&1 | grep -c 'no such container\\|^hello'",
                "601");
    assert_says(&w,
                "cd $DIR; docker service logs -f --raw web >out 2>&1 & "
                "until [ $(cat out | wc -l) -ge 601 ]; do sleep 0.1; done; kill $!; "
                "grep -c 'no such container\\|^hello' out",
                "601");
    world_close(&w);
}

TEST(test_logs_leave_out_tasks_of_removed_nodes_and_old_ones_without_a_log)
{
    char none[] = "none";
    struct task task;
    struct world w;
    struct id first;

    NEEDS_HOST();
    first = open_with_task(&w);
    task = task_like(&w, &first);
    task.node_id = task.id;
    add_task(&w, &task);
    assert_says(&w, "docker service logs --raw web", "hello");
    task = task_like(&w, &first);
    task.spec.log_driver = &(struct driver){ .name = none };
    add_task(&w, &task);
    assert_says(&w, "docker service logs --raw web", "hello");
    world_close(&w);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_cluster_commands, world_sweep_host),
        cmocka_unit_test_teardown(test_lists_of_images_have_only_what_was_asked_for,
                                  world_sweep_host),
        cmocka_unit_test_teardown(test_force_decides_what_rmi_may_take, world_sweep_host),
        cmocka_unit_test_teardown(test_a_tar_may_end_after_the_contents_of_its_last_file,
                                  world_sweep_host),
        cmocka_unit_test_teardown(test_image_commands, world_sweep_host),
        cmocka_unit_test_teardown(test_container_commands, world_sweep_host),
        cmocka_unit_test_teardown(test_prune_commands, world_sweep_host),
        cmocka_unit_test_teardown(test_the_logs_of_hundreds_of_tasks_are_all_read,
                                  world_sweep_host),
        cmocka_unit_test_teardown(
            test_logs_leave_out_tasks_of_removed_nodes_and_old_ones_without_a_log,
            world_sweep_host),
    };

    if (argc > 1)
        cmocka_set_test_filter(argv[1]);
    return cmocka_run_group_tests(tests, skip_where_it_cannot_run, NULL);
}
