#!/usr/bin/env bash
# Runs the commands of the guides on one cluster, and then on its successor. Between them stands what a guide assumes, or says in a sentence.
# All images are busybox: e2e/stack/tutorial has the real guestbook.
# shellcheck disable=SC2034 # the libraries read AT, DAEMON_OPTIONS and REPLACE
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_guides.sh

need jq python3 docker rsync restic ssh-keygen mkfs.ext4
DAEMON_OPTIONS=(--node-generic-resource licence=5 --no-cluster-reboot --no-cluster-upgrade) # whatever a guide says
cluster_up 6
HOSTS=3 cluster_join
cd "$WORK"
mkdir -p root/{bin,www} site backups shop-backups
echo 'version 1' | tee root/www/index.html >site/index.html
printf '#!/bin/sh\n' | tee root/bin/{psql,pg_isready} >/dev/null
cat >root/bin/python3 <<'SH'
#!/bin/sh
[ "$1" != ap.py ] || { echo "python3: can't open file '/app/$1': [Errno 2] No such file or directory"; exit 2; }
SH
chmod +x root/bin/*
make_image
given() { expect_exit 0 as_user "$*"; }
given_images() {
    given "docker import -c 'CMD [\"httpd\", \"-f\", \"-v\", \"-h\", \"/www\"]' -c 'STOPSIGNAL KILL' image.tar web:1"
    for image in web:3 solver:1 postgres:15; do given docker tag web:1 $image; done
}
given_images
can_mirror() { [ -c /dev/fuse ] && [ -c /dev/loop-control ]; }

guide_runs_in chaos/guide.sh chaos
guide_runs_in machines/guides.sh access several-clusters
guide_runs_in machines/guides.sh operations the-web-page
guide_runs_in machines/guides.sh upgrades
guide_runs_in stack/from_ci.sh deploy-from-ci
guide_runs_in stack/guides_clusters.sh clusters start-etcd
guide_runs_in stack/guides_clusters.sh clusters update-drain-and-reboot
guide_runs_in stack/guides_clusters.sh clusters replace-a-lost-member
guide_runs_in stack/guides_servers.sh https
guide_runs_in stack/guides_servers.sh registries use-a-private-registry
guide_runs_in stack/guides_servers.sh registries send-an-image-from-your-computer
guide_runs_in stack/guides_servers.sh registries deploy-a-new-build-under-the-same-tag
guide_runs_in stack/guides_servers.sh updates follow-a-tag

guide operations check-the-cluster
await

guide machines connect-nodes-across-clouds-and-nat
leave_out 1 "the cluster exists"
await

guide access ssh
ssh-keygen -q -t ed25519 -N '' -C alice@laptop -f alice
leave_out 2 "needs SSH"
run 1

guide access tls
run 1
leave_out 3 "needs SSH or TLS"

guide access tokens
run 1

guide access revoke-a-grant
run 2

guide special-containers standalone-containers
run 3

# --- Services

given shoal network create back
for name in shop blog; do given shoal service create -d --name $name --network back web:1; done
given shoal service create --name web --network back --replicas 3 --update-monitor 1s --rollback-monitor 1s \
    --update-parallelism 0 --rollback-parallelism 0 web:1

guide secrets task-identity
run 7
given shoal service rm reports

guide registries build-an-image
printf 'FROM web:1\nCOPY index.html /www/\n' >site/Dockerfile
run 3

guide updates rolling-updates
run 1
run_with_exit 1
run 2

guide updates canaries
run 2
given shoal service update --canary 0 web

guide secrets secrets
run 5

guide network-rules
expect_running 1 shop 1
expect_running 1 blog 1
run 2
run_with_exit 7
expect_match_within 90 'has refused blog' shoal 1 doctor
run 2

guide operations logs
run 1
leave_out 1 "needs a collector"
run 1
given shoal log-level info
leave_out 1 "does not end"

guide updates readiness-checks
run 2
await
given shoal exec web.1 busybox rm /tmp/busy

guide jobs-and-scaling rebalancing
leave_out 1 "shows a passing moment"
run 5

guide jobs-and-scaling autoscaling
run 2
given shoal service rm web shop blog

guide jobs-and-scaling scheduled-jobs
run 1
given shoal service update --force report
await
run 1

guide special-containers sidecars
run 2
leave_out 1 "needs a proxy"

guide tools
REPLACE=s/IMAGE/web:1/
run 1
leave_out 1 "needs Watchtower"
given shoal service rm proxy

guide special-containers gpus-licences-and-devices
leave_out 1 "needs a GPU"
run 2
leave_out 2 "needs other nodes"
given shoal service rm report site solver

# --- Stacks and data

guide stacks
cp -r "$TREE/docs/start/guestbook" .
cd guestbook
echo 'FROM web:1' >web/Dockerfile
sed -i 's/^    build: .*/&\n    command: [httpd, -f, -h, \/www]/; s/interval: 5s/interval: 1s\n      start_interval: 200ms/
    s/update_config:/rollback_config: {monitor: 1s}\n      &\n        monitor: 1s\n        parallelism: 0/' compose.yaml
run 3
given shoal stack deploy
sed -i 's/command: .*/command: [python3, ap.py]/' compose.yaml
run_with_exit 1
run 5
cd ..

guide volumes keep-data-in-a-volume
guide_yaml >compose.yaml
given shoal stack deploy guestbook
# This file lacks the key. The mirror would stay for its points, and take over in the guide of standby copies.
ends_mirror() { api 1 GET /cluster/volumes/guestbook_data | holds '.Mirror == null or .Mirror.Points.SetAside != null'; }
has_no_mirror() { api 1 GET /cluster/volumes/guestbook_data | holds '.Mirror == null'; }
expect_within 60 ends_mirror
has_no_mirror || given shoal volume points --free guestbook_data
expect_within 90 has_no_mirror
await
leave_out 4 "needs a lost volume"

guide volumes move-a-volume
[[ $(rows 1 guestbook_db) != *\ h3 ]] || given shoal volume move guestbook_data h1
run 1
expect_running 1 guestbook_db 1

guide operations follow-long-operations
run 1

guide backups volume-backups-in-the-compose-file
head -c 24 /dev/urandom | base64 | tee shop-password.txt >backup-password.txt
guide_yaml | sed "s|/mnt/backups|$WORK/shop-backups|" >protected.yaml
given DB_PASSWORD=example shoal stack deploy -c protected.yaml shop
expect_match_within 90 'standby copy .* was taken' shoal 1 volume status shop_data
run 2
expect_exit 0 shoal 1 operation wait trial:shop_data
leave_out 2 "runs below, when the cluster is lost"

guide backups back-up-a-stack
mkdir wiki-backups
{ guide_yaml | sed "s|s3:https.*|$WORK/wiki-backups|; /backup_keys/d; /trial/d" && cat; } >wiki.yaml <<'YAML'
services:
  web: {image: "web:1", deploy: {update_config: {monitor: 100ms}}}
YAML
given shoal stack deploy -c wiki.yaml wiki
run 3
leave_out 1 "runs below, when the cluster is lost"
given shoal stack rm wiki

guide backups back-up-a-single-volume
REPLACE="s|/mnt/backups|$WORK/backups|"
run 8

guide backups restore-a-single-volume
run 1
REPLACE="s/af42239d/$(awk 'NR == 2 { print $1 }' <<<"$OUT")/"
run 3
leave_out 5 "needs a second lost cluster; e2e/volume/backup has these commands"

guide machines drain-reboot-or-replace-a-machine
run 2
leave_out 3 "reboots or removes a machine"
given shoal volume move guestbook_data h3

if can_mirror; then
    guide volumes mirror-a-volume
    REPLACE=s/20G/64M/
    given shoal service create --name app --update-monitor 1s --mount source=app_data,target=/data web:1
    run 1
    await
    leave_out 1 "needs a mirror that is behind"
    given shoal volume mirror --off app_data
else
    leave_out_guide "skipped: the kernel lacks FUSE or loop devices" volumes mirror-a-volume
fi

guide volumes keep-a-standby-copy
run 2
host_kill 3
expect_within 90 node_is 1 3 down
run_with_exit 1
run 2
leave_out 5 "needs a diverged copy"

guide operations notifications
leave_out 3 "needs the internet"

guide operations look-back
run 2

guide machines back-up-and-recover-the-cluster
run 3
host_kill 2
expect_match_within 90 no_leader shoal 1 doctor --format json
run 1
leave_out 1 "needs a new machine"

# --- Three new machines

host_kill 1
AT=4
given shoal init --advertise-addr "$(address 4)"
for i in 5 6; do
    expect_exit 0 shoal "$i" join --token "$(shoal 4 token manager -q)" --advertise-addr "$(address "$i")" "$(address 4):2377"
    expect_within 60 node_is 4 "$i" ready
done
given_images

guide backups volume-backups-in-the-compose-file
leave_out 2 "ran above"
cp shop-password.txt backup-password.txt # the guide of backups has made another
given DB_PASSWORD=example shoal stack deploy -c protected.yaml shop
await
run 1
given shoal stack rm shop

guide backups back-up-a-stack
leave_out 3 "ran above"
REPLACE="s|s3:https[^ ]*|$WORK/wiki-backups|; s|--credentials-file [^ ]*||; s|ssh://.*||" # e2e/machines/restore has SSH
run 1
given shoal stack rm wiki

if can_mirror; then
    guide survive
    leave_out 1 "needs SSH"
    REPLACE="s/192.0.2.50/$(address 50)/"
    run 1
    { guide_yaml && cat; } >blog.yaml <<'YAML'
services:
  db:
    image: web:1
    environment: {VERSION: "$VERSION"}
    volumes: ["db:/db", "uploads:/uploads"]
    ports: ["8080:80"]
    deploy: {update_config: {monitor: 1s}, rollback_config: {monitor: 1s}}
volumes: {db: {}, uploads: {}}
YAML
    given VERSION=1 shoal stack deploy -c blog.yaml blog
    await

    guide rewind
    in_service() { shoal 4 exec "$1.1" sh -c "$2"; } # SERVICE COMMAND
    store() { # TEXT
        expect_within 90 in_service blog_db "busybox mkdir -p /uploads/2026/12 &&
            echo $1 >/db/table && echo $1 >/uploads/2026/12/photo.jpg && busybox sync -f /db /uploads"
    }
    expect_state() { # SERVICE VERSION TEXT
        expect_match_within 90 "^$2 $3 $3\$" in_service "$1" "echo \$VERSION \$(cat /db/table /uploads/2026/12/photo.jpg)"
    }
    store good
    given VERSION=2 shoal stack deploy -c blog.yaml blog
    point=$(api 4 GET /stacks/blog | jq -er '.Revisions[-1].PointAt')
    REPLACE="s/14:06/$point/; s/stack rewind\|stack rollback/& --yes/"
    store bad
    run 1
    expect_state blog_db 2 good
    store bad
    run 2
    run 1
    expect_state blog_db 1 good
    store bad
    run 2
    expect_prints good cat photo.jpg
    expect_state blog-old_db 1 good
    expect_state blog_db 1 bad

    guide ../start/from-compose go-back-to-compose
    REPLACE='s/ busybox tar/ web:1 busybox tar/; s/blog_db:/former_db:/'
    store last
    run 5
    expect_prints last cat uploads/2026/12/photo.jpg
    expect_prints last as_user 'docker run --rm -v former_db:/db web:1 cat /db/table'
else
    for page in survive rewind; do leave_out_guide "skipped: the kernel lacks FUSE or loop devices" $page; done
fi
guides_end
say "the guides work, after $SECONDS s"
