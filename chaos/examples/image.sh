#!/usr/bin/env bash
# image.sh NAME FILE: makes the image example-NAME:1 of Debian's packages, as an archive
# for `shoal chaos lab --image`. Needs root and busybox-static; installs nothing.
set -euo pipefail
name=${1:-} out=$(realpath -m "${2:-images.tar}")
modules='' user=999:999 # the programs load the modules, which need libraries too
case $name in
postgres)
    version=$(apt-cache depends postgresql | sed -n 's/.*Depends: postgresql-\([0-9]*\)$/\1/p')
    packages="postgresql-$version postgresql-client-$version"
    programs=$(echo "usr/lib/postgresql/$version/bin/"{postgres,initdb,psql,pg_amcheck})
    files=$(echo "usr/share/postgresql/$version" "usr/lib/postgresql/$version/lib/"{plpgsql,dict_snowball,amcheck}.so)
    ;;
sqlite) packages=sqlite3 programs=usr/bin/sqlite3 files= ;;
redis | sentinel) packages="redis-server redis-tools" programs=$(echo usr/bin/redis-{server,check-rdb,cli}) files= ;;
etcd) packages="etcd-server etcd-client" programs=$(echo usr/bin/etcd{,ctl}) files= ;;
mariadb)
    packages="mariadb-server mariadb-server-core mariadb-client-core"
    programs=$(echo usr/sbin/mariadbd usr/bin/{mariadb,mariadb-check,mariadb-install-db,my_print_defaults,resolveip})
    files='usr/share/m*/english usr/share/m*/charsets usr/share/m*/*.sql'
    ;;
wordpress)
    php=$(apt-cache depends php-cli | sed -n 's/.*Depends: \(php[0-9.]*\)-cli$/\1/p')
    packages=$(echo wordpress apache2-bin curl "libapache2-mod-$php" "$php"-{cli,common,mysql,opcache,redis,igbinary})
    programs="usr/sbin/apache2 usr/bin/$php usr/bin/curl"
    modules=$(echo usr/lib/apache2/modules/{libphp*,mod_{mpm_prefork,authz_core,dir}}.so \
        usr/lib/php/*/{mysqlnd,mysqli,opcache,igbinary,redis,ctype}.so)
    files=usr/share/wordpress
    ;;
uploads) packages='' programs='' files='' ;; # busybox is enough
caddy) packages=caddy programs=usr/bin/caddy files='' user=0:0 ;;
*) echo "usage: $0 postgres|sqlite|redis|sentinel|etcd|mariadb|wordpress|uploads|caddy FILE" >&2 && exit 2 ;;
esac
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
chmod 755 "$work"
cd "$work"
mkdir -p debs all root/{bin,data,etc,tmp,usr/share/zoneinfo}

# The packages, and those of their libraries that this machine lacks.
if [ -n "$packages" ]; then
    read -ra wanted <<<"$packages $(xargs apt-get -s --no-install-recommends install <<<"$packages" | awk '/^Inst lib/ { printf "%s ", $2 }')"
    (cd debs && apt-get -qq -o APT::Sandbox::User=root download "${wanted[@]}")
    for deb in debs/*.deb; do dpkg -x "$deb" all; done
    # shellcheck disable=SC2086 # the names may be patterns
    (cd all && cp -a --parents $programs $modules $files ../root)
fi

for program in $programs; do ln -s "/$program" root/bin/; done
if [ "$name" = wordpress ]; then # these names have no version, so that configurations fit every Debian
    ln -s "$php" root/bin/php
    (cd root/usr/lib/apache2/modules && ln -s libphp*.so libphp.so)
    cp -a /usr/share/zoneinfo/UTC /usr/share/zoneinfo/Etc root/usr/share/zoneinfo
fi
# shellcheck disable=SC2086
for program in $(cd all && echo $programs $modules); do
    LD_LIBRARY_PATH=$(echo "$work"/all/usr/lib/*-linux-*):/lib/$(uname -m)-linux-gnu ldd "all/$program" |
        grep -o '/[^ ]*' || true # static ones have none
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
printf '{"architecture":"%s","os":"linux","config":{"User":"%s","Env":["PATH=/bin"]},"rootfs":{"type":"layers","diff_ids":["sha256:%s"]}}' \
    "$(dpkg --print-architecture)" "$user" "$(sha256sum <layer.tar | cut -d ' ' -f 1)" >config.json
printf '[{"Config":"config.json","RepoTags":["example-%s:1"],"Layers":["layer.tar"]}]' "$name" >manifest.json
tar -cf "$out" manifest.json config.json layer.tar
echo "example-$name:1 is in $out"
