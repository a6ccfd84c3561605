# shellcheck shell=bash
# What tests of docs/start/tutorial.md share: its commands, and the images that it would pull, made of Debian's packages.

TUTORIAL=$(realpath "$(dirname "${BASH_SOURCE[0]}")/../../docs/start")
TUTORIAL_RECIPES=$(sha256sum <"${BASH_SOURCE[0]}")

tutorial_blocks() { # LANGUAGE SECTION: the text of those blocks in the section with that number
    awk -v language="$1" -v section="## $2." '
        /^## / { inside = index($0, section) == 1 }
        /^```/ { open = !open && inside && $0 == "```" language; next }
        open' "$TUTORIAL/tutorial.md"
}

# tutorial_images DIR: DIR/python.tar, postgres.tar and caddy.tar, archives of python:3-slim, postgres:15 and caddy:2.
# They are made again if another version of this file has made them. Call it in a shell with `set -e`, and not as a condition.
tutorial_images() {
    mkdir -p "$1"
    [ "$(cat "$1/done" 2>/dev/null)" != "$TUTORIAL_RECIPES" ] || return 0
    (
        cd "$1" || exit
        flock 9
        [ "$(cat ./done 2>/dev/null)" != "$TUTORIAL_RECIPES" ] || exit 0
        rm -rf work
        mkdir work
        cd work || exit
        tutorial_python
        tutorial_postgres
        tutorial_caddy
        cd ..
        rm -rf work
        echo "$TUTORIAL_RECIPES" >./done
    ) 9>"$1/lock"
}

tutorial_root() { # ROOT PACKAGE..: busybox and the files of the packages
    local root=$1 applet deb
    shift
    mkdir -p "$root"/{bin,etc,root,tmp} "$root.debs"
    chmod 1777 "$root/tmp"
    (cd "$root.debs" && apt-get -qq -o APT::Sandbox::User=root download "$@")
    for deb in "$root".debs/*.deb; do dpkg-deb -x "$deb" "$root"; done
    rm -rf "$root"/usr/share/{doc,man,locale}
    cp "$(command -v busybox)" "$root/bin/"
    for applet in sh sleep echo cat mkdir wget chown chmod su; do ln -s busybox "$root/bin/$applet"; done
    echo 'hosts: files dns' >"$root/etc/nsswitch.conf"
    printf '%s\n' 'root:x:0:0::/root:/bin/sh' 'postgres:x:999:999::/tmp:/bin/sh' >"$root/etc/passwd"
    printf '%s\n' 'root:x:0:' 'postgres:x:999:' >"$root/etc/group"
}

tutorial_libraries() { # ROOT PROGRAM..: adds this machine's libraries for those that ROOT lacks
    local root=$PWD/$1 library
    shift
    LD_LIBRARY_PATH=$(echo "$root"/usr/lib/*-linux-*) ldd "$@" | awk '/\(0x/ { print $(NF - 1) }' | grep '^/' | sort -u |
        while read -r library; do
            [[ $library == "$root"/* ]] || install -D "$library" "$root$library"
        done
}

tutorial_archive() { # ROOT NAME:TAG CONFIG: in the format of `docker save`
    tar -C "$1" -cf layer.tar .
    printf '{"architecture":"%s","os":"linux","config":%s,"rootfs":{"type":"layers","diff_ids":["sha256:%s"]}}' \
        "$(dpkg --print-architecture)" "$3" "$(sha256sum <layer.tar | cut -d ' ' -f 1)" >config.json
    printf '[{"Config":"config.json","RepoTags":["%s"],"Layers":["layer.tar"]}]' "$2" >manifest.json
    tar -cf "../$1.tar" manifest.json config.json layer.tar
}

# The tests reach no package index, so the image has what the Dockerfile asks pip for.
tutorial_python() {
    local name
    name=$(apt-cache depends python3 | sed -n 's/.*Depends: \(python3\.[0-9]*\)$/\1/p')
    # shellcheck disable=SC2046 # a list of words, which differs between Debian's versions
    tutorial_root python "$name-minimal" "lib$name-minimal" "lib$name-stdlib" python3-pip \
        $(apt-cache depends --recurse --important python3-pg8000 | grep '^python3-' | grep -v minimal) \
        $(apt-cache depends python3-pip | grep -om 1 python3-distutils)
    ln -s "$name" python/usr/bin/python3
    rm -f "python/usr/lib/$name/EXTERNALLY-MANAGED"
    tutorial_libraries python "python/usr/bin/$name" "python/usr/lib/$name"/lib-dynload/_{ssl,hashlib,ctypes,bz2,lzma}.*.so
    chroot python python3 -m compileall -qq /usr/lib/python3/dist-packages/pg8000 "/usr/lib/$name"
    tutorial_archive python python:3-slim '{"Env":["PATH=/usr/bin:/bin","PIP_NO_INDEX=1","PIP_DISABLE_PIP_VERSION_CHECK=1"]}'
}

tutorial_postgres() {
    local version bin libraries
    version=$(apt-cache depends postgresql | sed -n 's/.*Depends: postgresql-\([0-9]*\)$/\1/p')
    bin=/usr/lib/postgresql/$version/bin
    libraries=$(apt-get -s --no-install-recommends install "postgresql-$version" |
        awk '/^Inst lib/ && !/llvm|z3|perl/ { print $2 }')
    # shellcheck disable=SC2086 # a list of words
    tutorial_root postgres postgresql{,-client}-"$version" $libraries
    rm -rf "postgres$bin/../lib/bitcode" "postgres/usr/share/postgresql/$version/man"
    mkdir -p postgres/usr/share/zoneinfo postgres/var/lib/postgresql/data
    tutorial_libraries postgres "postgres$bin"/{postgres,initdb,pg_isready,psql}
    # Debian's pg8000 knows no SCRAM.
    cat >postgres/start <<'START'
#!/bin/sh -e
chown postgres "$PGDATA"
chmod 700 "$PGDATA"
if [ ! -e "$PGDATA/PG_VERSION" ]; then
    su postgres -c "PATH=$PATH; initdb --no-locale -E UTF8 -A md5 --pwfile=$POSTGRES_PASSWORD_FILE"
    echo 'host all all all md5' >>"$PGDATA/pg_hba.conf"
fi
exec su postgres -c "PATH=$PATH; exec postgres -c listen_addresses='*' -c unix_socket_directories=/tmp"
START
    chmod +x postgres/start
    tutorial_archive postgres postgres:15 "{\"Env\":[\"PATH=$bin:/bin\",\"PGDATA=/var/lib/postgresql/data\"],
        \"Cmd\":[\"/start\"],\"StopSignal\":\"SIGINT\",\"Volumes\":{\"/var/lib/postgresql/data\":{}}}"
}

tutorial_caddy() {
    tutorial_root caddy caddy
    tutorial_libraries caddy caddy/usr/bin/caddy
    tutorial_archive caddy caddy:2 '{"Env":["PATH=/usr/bin:/bin"]}'
}
