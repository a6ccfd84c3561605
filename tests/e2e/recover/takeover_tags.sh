#!/usr/bin/env bash
# A worker keeps several images of one tag. After its takeover, the tag names the one that the service ran.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

create_app() { expect_exit 0 shoal "$1" service create --name app --stop-signal KILL --update-monitor 100ms "$2" sleep 1d; } # MANAGER IMAGE
has_untagged() { [ "$(shoal 2 image ls | grep -c '<none>')" = "$1" ]; }

cluster_up 2
cluster_join 1
make_small_image
for step in a=app:first b=app:latest c=app:latest; do
    version=${step%=*} image=${step#*=}
    echo "$version" >"$WORK/root/version"
    tar -C "$WORK/root" -cf "$WORK/image.tar" .
    expect_exit 0 shoal 1 image import "$WORK/image.tar" "$image"
    if [ "$version" = a ]; then create_app 1 "$image"; else expect_exit 0 shoal 1 service update --image "$image" app; fi
done
expect_within 60 has_untagged 3
expect_settled

host_kill 1
expect_within 60 finds 2 no_manager
expect_exit 0 shoal 2 recover --take-over --yes
expect_exit 0 has_untagged 2
create_app 2 app:latest
expect_success '^c$' shoal 2 exec app.1 cat /version
