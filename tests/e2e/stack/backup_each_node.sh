#!/usr/bin/env bash
# A restore gives each node and each replica the copy that it had of its own. A replacement, which cannot do that, is refused.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_backup.sh
. ../lib_volume.sh
need jq restic rsync
cluster_up 4
HOSTS=2 cluster_join 1
make_small_image
cd "$WORK"
expect_exit 0 shoal 1 image import image.tar base:1
mkdir repository
echo word >password
cat >shop.yaml <<END
x-shoal: {backup: {repository: $WORK/repository, password-secret: password}}
x-idle: &idle {image: "base:1", command: [sleep, 1d], stop_signal: KILL}
services:
  agent: {<<: *idle, volumes: ["state:/state", /unnamed], deploy: {mode: global, update_config: {monitor: 100ms}}}
  member:
    {<<: *idle, volumes: ["rows:/rows", /own],
     deploy: {replicas: 2, placement: {max_replicas_per_node: 1}, update_config: {monitor: 100ms}}}
volumes: {state: {}, rows: {}}
secrets: {password: {file: password}}
END
expect_exit 0 shoal 1 stack deploy -c shop.yaml shop
agents_of() { api "$1" GET /tasks | jq -r --arg s "$2_agent" '.[] | select(.DesiredState == "running" and (.Slot // 0) == 0 and
    (.Spec.ContainerSpec.Labels["com.docker.stack.namespace"] + "_agent") == $s) | .ID'; }
for task in $(agents_of 1 shop); do expect_exit 0 shoal 1 exec "$task" sh -c "echo $task >/state/id; echo $task >/unnamed/id"; done
saved=$(agents_of 1 shop | sed p | sort)
for i in 1 2; do expect_exit 0 shoal 1 exec "shop_member.$i" sh -c "echo $i >/rows/slot; echo $i >/own/slot"; done
expect_exit 0 shoal 1 stack backup shop

files_of_agents() { # HOST STACK; an agent whose two volumes are from different nodes prints nothing
    for task in $(agents_of "$1" "$2"); do
        shoal "$1" exec "$task" sh -c '[ "$(cat /state/id)" = "$(cat /unnamed/id)" ] && cat /state/id /unnamed/id'
    done | sort
}
check_stack() { # HOST STACK
    expect_prints "$saved" files_of_agents "$1" "$2"
    for i in 1 2; do expect_prints "$i"$'\n'"$i" shoal "$1" exec "$2_member.$i" cat /rows/slot /own/slot; done
}

say "-- replicas that are scaled away keep their directories, also in a backup"
for i in 1 2; do expect_match_within 30 "shop_member\.$i:shop_rows .* held" shoal 1 volume ls --cluster; done
expect_exit 0 shoal 1 service scale shop_member=0
expect_absent 'no longer saved' shoal 1 stack backup shop
expect_exit 0 shoal 1 stack restore --as idle shop
for stack in shop idle; do
    expect_exit 0 shoal 1 service scale "${stack}_member=1"
    expect_prints $'1\n1' shoal 1 exec "${stack}_member.1" cat /rows/slot /own/slot
    expect_exit 0 shoal 1 service scale "${stack}_member=2"
    check_stack 1 $stack
done
expect_exit 0 shoal 1 stack rm idle
expect_exit 0 shoal 1 stack backup shop

say "-- a replacement"
expect_error 'the backup has .* of node h[12], and --replace reaches only .*--partial' shoal 1 stack restore --replace shop
expect_absent diverged shoal 1 volume ls
expect_match_within 30 'shop_member\.2\..*-own .* held' shoal 1 volume ls --cluster
expect_match_within 30 'shop_member\.1\..*-own .* held' shoal 1 volume ls --cluster
expect_success 'shop_state on node h1 stays as it is' shoal 1 stack restore --replace --partial shop

say "-- a copy on the same nodes"
expect_absent 'warning: .*(volume|restored)' shoal 1 stack restore --as copy shop
check_stack 1 copy
for i in 1 2; do expect_prints "$(cat "$(volumes_of $i)/shop_state/_data/id")" cat "$(volumes_of $i)/copy_state/_data/id"; done

say "-- other nodes"
host_kill 1
host_kill 2
expect_exit 0 shoal 3 init --advertise-addr "$(address 3)"
expect_exit 0 shoal 4 join --token "$(shoal 3 token worker -q)" --advertise-addr "$(address 4)" "$(address 3):2377"
within 30 node_is 3 4 ready || fail "host 4 is not ready"
expect_absent 'warning: .*(volume|restored)' shoal 3 stack restore --repository "$WORK/repository" --password-file password shop
check_stack 3 shop
expect_success '^no changes' shoal 3 stack deploy -c shop.yaml shop
expect_exit 0 shoal 3 stack backup shop
say "each node gets its own copy back"
