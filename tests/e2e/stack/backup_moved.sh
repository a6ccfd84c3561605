#!/usr/bin/env bash
# A task that is replaced or moves leaves its volumes without a claim behind. The next backup says so, the last one with
# the data stays, and a restore names it.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_backup.sh
. ../lib_volume.sh
need jq restic rsync
cluster_up 2
cluster_join 1
make_small_image
cd "$WORK"
expect_exit 0 shoal 1 image import image.tar base:1
mkdir repository db
printf '%s\n' 'FROM base:1' 'VOLUME /declared' >db/Dockerfile
echo word >password
cat >shop.yaml <<END
x-shoal: {backup: {repository: $WORK/repository, password-secret: password, keep-last: 1}}
services:
  db:
    {build: db, command: [sleep, 1d], stop_signal: KILL, volumes: [/unnamed],
     deploy: {placement: {constraints: [node.hostname == h2]}, update_config: {monitor: 100ms}}}
secrets: {password: {file: password}}
END
back_up() { # sets AT
    expect_exit 0 shoal 1 stack backup shop
    AT=$(api 1 GET /stacks/shop | jq -r '.Backups.GoodAt[:19] + "Z"')
}
# All have one size, because the retention spares a volume that shrinks anyway.
fill() { expect_exit 0 shoal 1 exec shop_db.1 sh -c "echo $1 >/declared/rows; echo $1 >/unnamed/rows"; }
expect_exit 0 shoal 1 stack deploy -c shop.yaml shop
fill one
claims() { shoal 1 volume ls --cluster; }
for each in declared unnamed; do expect_match_within 30 "^shop_db\.1\..*-$each .* held" claims; done

say "-- a backup has the volumes of a service that is scaled to 0, and a restore replaces them"
expect_exit 0 shoal 1 service scale shop_db=0
back_up
expect_exit 0 shoal 1 service scale shop_db=1
fill bad
expect_exit 0 shoal 1 stack restore --replace shop
expect_match_within 30 '^one$' shoal 1 exec shop_db.1 cat /declared/rows
expect_prints one shoal 1 exec shop_db.1 cat /unnamed/rows
back_up
first=$AT

deploy_afresh() { # a new service has new volumes
    expect_exit 0 shoal 1 service rm shop_db
    expect_exit 0 shoal 1 stack deploy -c shop.yaml shop
}

say "-- another service on the same node"
deploy_afresh
fill two
back_up
second=$AT
expect_match "/unnamed of service shop_db on node h2 was replaced.*--at $first"
expect_match_within 30 "was replaced.*--at $first" shoal 1 doctor

say "-- a replacement fills the volumes of a new service, which are empty and have no claim"
deploy_afresh
expect_exit 0 shoal 1 stack restore --replace shop
expect_match_within 30 '^two$' shoal 1 exec shop_db.1 cat /declared/rows
expect_prints two shoal 1 exec shop_db.1 cat /unnamed/rows

say "-- another node"
sed -i 's/== h2/== h1/' shop.yaml
deploy_afresh
fill new
back_up
expect_match "/declared of service shop_db on node h2 was replaced.*--at $second"
back_up
expect_success "/unnamed .*--at $first" shoal 1 stack backups shop
expect_success "/unnamed .*--at $second" shoal 1 stack restore --as newest shop
expect_exit 0 shoal 1 stack restore --as old --at "$first" shop
expect_prints $'one\none' shoal 1 exec old_db.1 cat /declared/rows /unnamed/rows

say "-- a task that is not healthy yet"
expect_exit 0 shoal 1 service update -d --health-cmd 'cat /ready' --health-start-period 1h --env-add ILL=1 shop_db
expect_match_within 60 '[Ss]tarting' shoal 1 service ps shop_db
expect_within 60 shoal 1 exec shop_db.1 sh -c 'set | busybox grep ^ILL= && echo ill >/unnamed/rows'
back_up
expect_prints ill restic --no-cache -r repository/shop_db-unnamed_volume -p password dump latest /data/rows

say "-- a stack that has been restored can go back to a backup from before that"
expect_exit 0 shoal 1 stack rm shop
expect_exit 0 shoal 1 stack restore --repository "$WORK/repository" --password-file password --at "$first" shop
fill bad
expect_exit 0 shoal 1 stack restore --replace --at "$first" shop
expect_match_within 30 '^one$' shoal 1 exec shop_db.1 cat /declared/rows
say "no backup buries a volume in silence"
