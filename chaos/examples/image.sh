#!/usr/bin/env bash
# image.sh postgres|sqlite|redis|etcd FILE: makes the image example-NAME:1 of Debian's packages, as an archive
# for `shoal chaos lab --image`. Needs root and busybox-static; installs nothing.
set -euo pipefail
name=${1:-} out=$(realpath -m "${2:-images.tar}")
case $name in
postgres)
    version=$(apt-cache depends postgresql | sed -n 's/.*Depends: postgresql-\([0-9]*\)$/\1/p')
    packages="postgresql-$version postgresql-client-$version"
    programs=$(echo "usr/lib/postgresql/$version/bin/"{postgres,initdb,psql,pg_amcheck})
    files=$(echo "usr/share/postgresql/$version" "usr/lib/postgresql/$version/lib/"{plpgsql,dict_snowball,amcheck}.so)
    ;;
sqlite) packages=sqlite3 programs=usr/bin/sqlite3 files= ;;
redis) packages="redis-server redis-tools" programs=$(echo usr/bin/redis-{server,check-rdb,cli}) files= ;;
etcd) packages="etcd-server etcd-client" programs=$(echo usr/bin/etcd{,ctl}) files= ;;
*) echo "usage: $0 postgres|sqlite|redis|etcd FILE" >&2 && exit 2 ;;
esac
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
chmod 755 "$work"
cd "$work"
mkdir -p debs all root/{bin,data,etc,tmp,usr/share/zoneinfo}

# The packages, and those of their libraries that this machine lacks.
read -ra wanted <<<"$packages $(xargs apt-get -s --no-install-recommends install <<<"$packages" | awk '/^Inst lib/ { printf "%s ", $2 }')"
(cd debs && apt-get -qq -o APT::Sandbox::User=root download "${wanted[@]}")
for deb in debs/*.deb; do dpkg -x "$deb" all; done

for file in $programs $files; do (cd all && cp -a --parents "$file" ../root); done
for program in $programs; do
    ln -s "/$program" root/bin/
    LD_LIBRARY_PATH=$(echo "$work"/all/usr/lib/*-linux-*) ldd "all/$program" | grep -o '/[^ ]*' || true # static ones have none
done | sort -u | while read -r library; do
    install -D "$library" "root/${library#"$work"/all/}"
done
cp "$(command -v busybox)" root/bin/
for applet in $(busybox --list); do [ -L "root/bin/$applet" ] || [ "$applet" = busybox ] || ln -s busybox "root/bin/$applet"; done
echo "$name:x:999:999::/data:/bin/sh" >root/etc/passwd
chown 999:999 root/data
chmod 1777 root/tmp

# The format of `docker save`.
tar -C root -cf layer.tar .
printf '{"architecture":"%s","os":"linux","config":{"User":"999:999","Env":["PATH=/bin"]},"rootfs":{"type":"layers","diff_ids":["sha256:%s"]}}' \
    "$(dpkg --print-architecture)" "$(sha256sum <layer.tar | cut -d ' ' -f 1)" >config.json
printf '[{"Config":"config.json","RepoTags":["example-%s:1"],"Layers":["layer.tar"]}]' "$name" >manifest.json
tar -cf "$out" manifest.json config.json layer.tar
echo "example-$name:1 is in $out"
