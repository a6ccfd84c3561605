# shellcheck shell=bash
# A laptop that has only the client and ssh, the site of the releases, and machines that let the laptop in.
# Source it after lib_debian.sh. SHOAL_CLIENT is the static client, or the ordinary program.
need socat openssl ssh-keygen
HUB=registry-1.docker.io HUB_ADDRESS=10.99.0.100
RELEASES=https://$HUB:8443 LAPTOP=$WORK/laptop LAPTOP_FOLDER=/home/me
[ -x "${SHOAL_CLIENT:-}" ] || fail "SHOAL_CLIENT must name the client"

# As the laptop's ordinary user, in the folder that furnish_laptop has copied, if any. What it prints is also kept.
laptop() { # COMMAND: plain words, since there is no shell
    # shellcheck disable=SC2086
    host laptop env -i PATH=/usr/bin HOME=/home/me \
        unshare -m --propagation private --mount-proc -R "$LAPTOP" -w "$LAPTOP_FOLDER" -S 61000 -G 61000 /usr/bin/$1 </dev/null 2>&1 |
        tee -a "$WORK/printed"
    return "${PIPESTATUS[0]}"
}
types() { step "$1" && expect_exit 0 laptop "$1"; }
page() { host client curl -fsS -m 60 --noproxy '*' "${@:2}" "http://$(address "$1"):8080/"; } # MACHINE [OPTION..]

make_keys() { # of the site, and of the laptop's user
    quietly openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=hub \
        -addext "subjectAltName=DNS:$HUB" -keyout "$WORK/hub.key" -out "$WORK/hub.crt"
    ssh-keygen -q -t ed25519 -N '' -f "$WORK/key"
}

serve_releases() { # VERSION..: a folder for each
    local version
    for version in "$@"; do
        mkdir -p "$WORK/www/$version"
        ln "$WORK/packages/$(package_file "$version~$SYSTEM")" "$WORK/www/$version"
        (cd "$WORK/www/$version" && sha256sum shoal* >SHA256SUMS)
    done
    host client busybox httpd -f -p 127.0.0.1:8000 -h "$WORK/www" &
    host client socat "OPENSSL-LISTEN:8443,fork,verify=0,cert=$WORK/hub.crt,key=$WORK/hub.key" TCP:127.0.0.1:8000 2>"$WORK/www.log" &
    expect_within 60 host client curl -fk --noproxy '*' "https://$HUB_ADDRESS:8443/$VERSION/SHA256SUMS"
}

host_names() {
    local i
    for i in 1 2 3; do echo "$(address $i) h$i"; done
    echo "$HUB_ADDRESS $HUB"
}

provide() { # NAME ADDRESS: a machine, as its provider hands it over
    local root
    debian_start "$1" "$2"
    root=$(root_of "$1")
    host_names >>"$root/etc/hosts"
    install -D -m 600 "$WORK/key.pub" "$root/root/.ssh/authorized_keys"
    install -D -m 644 "$WORK/hub.crt" "$root/usr/local/share/ca-certificates/hub.crt"
    expect_exit 0 on "$1" 'systemctl is-active ssh'
    expect_bare "$1"
}

furnish_laptop() { # [FOLDER]
    local home=$LAPTOP/home/me file
    wire laptop 10.99.0.50
    mkdir -p "$home" "$LAPTOP"/{dev,etc,proc,usr/share/shoal}
    mkdir -m 1777 "$LAPTOP/tmp"
    cp -a /dev/{null,urandom} "$LAPTOP/dev"
    for file in /usr/bin/ssh $(ldd /usr/bin/ssh "$SHOAL_CLIENT" 2>/dev/null | grep -oP '\s\K/\S+'); do install -D "$file" "$LAPTOP$file"; done
    install "$SHOAL_CLIENT" "$LAPTOP/usr/bin/shoal"
    echo "$RELEASES/$VERSION" >"$LAPTOP/usr/share/shoal/releases"
    install -D -m 644 "$WORK/hub.crt" "$LAPTOP/etc/ssl/certs/ca-certificates.crt"
    echo 'me:*:61000:61000::/home/me:/bin/sh' >"$LAPTOP/etc/passwd"
    host_names >"$LAPTOP/etc/hosts"
    [ $# = 0 ] || { cp -r "$1" "$home" && LAPTOP_FOLDER+=/${1##*/}; }
    install -D -m 600 "$WORK/key" "$home/.ssh/id_ed25519"
    echo "h1,h2,h3,10.99.0.* $(cat "$DEBIAN/root/etc/ssh/ssh_host_ed25519_key.pub")" >"$home/.ssh/known_hosts"
    chown -R 61000 "$home"
}
