# shellcheck shell=sh
# shellcheck disable=SC2034 # the verbs use the lists
# A part of ./dev: the packages that each verb needs, and their installation.

installer_list() { # VARIABLE of packaging/shoal-install: its packages, without their alternatives
    while IFS='"' read -r name list _; do
        [ "$name" != "$1=" ] || (IFS=, && for package in $list; do printf '%s ' "${package%%|*}"; done)
    done <packaging/shoal-install
}

# What each verb needs; every package is in Debian 12. GCC and CMake are newer: packaging/toolchain.sh.
PACKAGES_BUILD="binutils ninja-build pkg-config
 libuv1-dev libsodium-dev libmsgpack-dev liblmdb-dev libcmocka-dev libmicrohttpd-dev libjansson-dev
 libcurl4-openssl-dev libarchive-dev libzstd-dev libfuse3-dev libmnl-dev libbpf-dev
 libseccomp-dev libyaml-dev libssl-dev libcrypt-dev linux-libc-dev libc6-dev
 libnghttp2-dev libprotobuf-c-dev protobuf-c-compiler libxxhash-dev libunistring-dev"
PACKAGES_RUN=$(installer_list APT_DEPENDS)
PACKAGES_DEMO="iproute2 util-linux binutils busybox-static curl jq tcpdump sqlite3 rsync e2fsprogs"
PACKAGES_BASIC="procps iputils-ping socat ethtool openssl python3 restic zstd iperf3 runc" # with the three above, for a plain `test`
PACKAGES_TEST="make ccache git apparmor musl-tools conntrack xfsprogs btrfs-progs
 netcat-openbsd openssh-server sudo libfaketime iptables strace dbus-daemon openssh-client
 bind9-dnsutils python3-aiosmtpd python3-cryptography python3-jwt python3-docker docker-compose buildah umoci skopeo
 xz-utils chromium libc-ares-dev" # the last to build the first releases, whose stored state is tested
PACKAGES_SERVERS="bind9 caddy pebble docker-registry nginx prometheus etcd-server etcd-client" # are only unpacked
PACKAGES_CLANG="clang-22 libclang-rt-22-dev llvm-22"
PACKAGES_LINT="clang-format clang-tidy-22 cppcheck shellcheck python3-yaml"
PACKAGES_DOCS="mkdocs mkdocs-material"
PACKAGES_DEB="dpkg-dev file patchelf"
PACKAGES_MACHINE="debootstrap"
PACKAGES_KERNEL="qemu-system-x86 kmod cpio netbase debian-archive-keyring"
PACKAGES_VM="qemu-system-x86 debootstrap e2fsprogs"
PACKAGES_DISTROS="debootstrap gcc-arm-linux-gnueabihf libc6-dev-armhf-cross"
PACKAGES_ARM64="clang-22 gcc-aarch64-linux-gnu libc6-dev-arm64-cross qemu-user"
PACKAGES_CLIENT="dpkg-dev make jq liblzma-dev libbz2-dev zlib1g-dev"
PACKAGES_X86="libipsec-mb-dev"
# Building and running on Fedora and RHEL.
PACKAGES_DNF="gcc cmake ninja-build pkgconf-pkg-config
 libuv-devel libsodium-devel msgpack-devel lmdb-devel libcmocka-devel libmicrohttpd-devel jansson-devel
 libcurl-devel libarchive-devel libzstd-devel fuse3-devel libmnl-devel libbpf-devel
 libseccomp-devel libyaml-devel openssl-devel libxcrypt-devel kernel-headers glibc-devel
 libnghttp2-devel protobuf-c-devel protobuf-c-compiler xxhash-devel libunistring-devel
 $(installer_list DNF_PACKAGES) patchelf"
# Docker's current tools, a current restic and an S3 server, from conda-forge.
CLIENTS="docker-cli=29 docker-compose=5 docker-buildx traefik=3 restic=0.18 minio-server"

CACHE=${XDG_CACHE_HOME:-${HOME:-/tmp}/.cache} # shared by all clones of a user
UNPACKED=$CACHE/shoal-unpacked                # servers, and packages that cannot be installed beside the owner's
UNPACKED_PATH=$UNPACKED/usr/bin:$UNPACKED/bin:$UNPACKED/usr/sbin
PATH=$UNPACKED_PATH:$PATH

build_packages() {
    [ "$(uname -m)" = x86_64 ] && echo $PACKAGES_BUILD $PACKAGES_X86 || echo $PACKAGES_BUILD
}

missing() { # missing PACKAGE..: those that are neither installed, provided by another, nor unpacked
    { dpkg-query -W -f '${db:Status-Status} ${Package} ${Provides}\n'; cat "$UNPACKED/list"; } 2>/dev/null |
        awk -F '[ ,]+' -v wanted="$*" '
        $1 == "installed" { for (i = 2; i <= NF; i++) has[$i] }
        END { n = split(wanted, name, " "); for (i = 1; i <= n; i++) if (!(name[i] in has)) { printf "%s ", name[i]; has[name[i]] } }'
}

# Two runs at once, of one clone or of two, wait for each other where they would write the same.
locked() { # locked FILE COMMAND..
    lock=$1
    shift
    if command -v flock >/dev/null 2>&1; then
        (flock 9 && "$@") 9>"$lock"
    else
        "$@"
    fi
}

apt_would() { # apt_would Inst|Remv PACKAGE..: what their installation would install or remove
    action=$1
    shift
    LC_ALL=C apt-get install -s --no-install-recommends "$@" 2>/dev/null | awk -v action="$action" '
        $1 == action { printf "%s%s ", $2, (action == "Inst" && $3 ~ /^\[/ ? "(upgrade)" : "") }'
}

apt_quietly() { # apt_quietly ARGUMENT..
    said=$(DEBIAN_FRONTEND=noninteractive apt-get -qq "$@" 2>&1) && return
    printf '%s\ndev: this has failed: apt-get %s\n' "$said" "$*" >&2
    exit 1
}

# Packages may bring servers, and the tests start their own. So the packages' scripts get empty stand-ins for the
# programs that start and enable a server. Unlike a policy-rc.d, that leaves nothing behind when it is interrupted.
install_packages() { # install_packages PACKAGE..
    mkdir -p "$CACHE/shoal-no-servers"
    for program in invoke-rc.d update-rc.d deb-systemd-invoke deb-systemd-helper; do
        ln -sf /bin/true "$CACHE/shoal-no-servers/$program"
    done
    echo "dev: installing: $(apt_would Inst "$@")"
    NEEDRESTART_SUSPEND=1 apt_quietly install -y --no-remove --no-install-recommends \
        -o "DPkg::Path=$CACHE/shoal-no-servers:/usr/sbin:/usr/bin:/sbin:/bin" "$@"
}

unpack_if_it_conflicts() { # PACKAGE: such as busybox-static, beside the busybox of a usual Debian
    rivals=$(apt_would Remv "$1")
    [ -n "$rivals" ] || return 0
    case $1 in lib*)
        echo "dev: the build needs $1, and apt would remove these for it: $rivals" >&2
        echo "dev: nothing was installed; if they may go, run: apt-get install $1" >&2
        exit 1
        ;;
    esac
    echo "dev: unpacking $1 into $UNPACKED, because apt would remove these for it: $rivals"
    unpack "$1"
}

# shellcheck disable=SC2046 # a list of words
unpack_servers() { # PACKAGE..: installs only their libraries
    for server in $(missing "$@"); do
        apt-cache show "$server" >/dev/null 2>&1 || apt_quietly update
        need_packages $(LC_ALL=C apt-cache depends "$server" | awk '/Depends: (lib|.*-libs$)/ && !/libjs/ { print $2 }')
        echo "dev: unpacking $server into $UNPACKED"
        unpack "$server"
    done
}

unpack() { # PACKAGE
    mkdir -p "$UNPACKED"
    (cd "$UNPACKED" && rm -f ./*.deb &&
        { apt-get download -qq "$1" 2>/dev/null || { apt_quietly update && apt_quietly download "$1"; }; } &&
        dpkg-deb -x ./*.deb . && rm ./*.deb && echo "installed $1" >>list) || exit 1
}

# shellcheck disable=SC2046,SC2048,SC2086 # lists of words
need_to_build() { need_packages $(build_packages) $* && need_toolchain; } # [PACKAGES..]: what else

need_toolchain() {
    TOOLCHAIN=$(sh packaging/toolchain.sh) || exit 1
    PATH=$UNPACKED_PATH:$TOOLCHAIN:$PATH
}

need_to_test() { # [PACKAGES..]: what else
    [ "$(this_system)" = debian12 ] || set -- "$@" netavark # later buildahs need it, and only recommend it
    need_to_build "$PACKAGES_RUN" "$PACKAGES_DEB" "$PACKAGES_DEMO" "$PACKAGES_BASIC" "$PACKAGES_TEST" "$PACKAGES_DOCS" "$@"
    need_docker
    # shellcheck disable=SC2046,SC2086 # lists of words
    ! command -v apt-get >/dev/null 2>&1 ||
        locked "$UNPACKED.lock" unpack_servers $PACKAGES_SERVERS $([ "$(this_system)" != debian13 ] || echo promtool)
}

need_docker() {
    mkdir -p "$CACHE/shoal-docker"
    ! command -v apt-get >/dev/null 2>&1 || locked "$CACHE/shoal-docker.lock" unpack_docker
}

# Debian's docker client, so that the tests meet the same one on every machine. Debian 12 has it only in
# one package with dockerd, which must not be installed.
unpack_docker() {
    [ ! -x "$CACHE/shoal-docker/docker" ] || return 0
    download=$(mktemp -d)
    (cd "$download" && { download_docker || { apt-get update -qq && download_docker; }; }) >"$download/log" 2>&1 ||
        { cat "$download/log" >&2; echo "dev: apt-get could not download the docker client" >&2; exit 1; }
    dpkg-deb -x "$download"/docker*.deb "$download/files"
    install "$download/files/usr/bin/docker" "$CACHE/shoal-docker/docker.new"
    mv "$CACHE/shoal-docker/docker.new" "$CACHE/shoal-docker/docker"
    rm -rf "$download"
}

download_docker() { apt-get download -qq docker-cli || apt-get download -qq docker.io; }

cmd_setup() {
    need_to_test "$PACKAGES_CLANG" "$PACKAGES_LINT" "$PACKAGES_MACHINE"
    if ! command -v docker >/dev/null 2>&1 && [ -w /usr/local/bin ] && [ -x "$CACHE/shoal-docker/docker" ]; then
        echo "dev: installing Debian's docker client as /usr/local/bin/docker"
        install "$CACHE/shoal-docker/docker" /usr/local/bin/
    fi
}

install_clients() {
    [ "$(cat "$CACHE/shoal-clients/installed" 2>/dev/null)" != "$CLIENTS" ] || return 0
    echo "dev: installing from conda-forge: $CLIENTS"
    rm -rf "$CACHE/shoal-clients"
    # shellcheck disable=SC2086 # a list of words
    micromamba create -qy -p "$CACHE/shoal-clients" --override-channels -c conda-forge $CLIENTS &&
        echo "$CLIENTS" >"$CACHE/shoal-clients/installed"
}

need_packages() { # need_packages PACKAGE..
    if ! command -v dpkg-query >/dev/null 2>&1 || ! command -v apt-get >/dev/null 2>&1; then
        echo "dev: this is not Debian, so nothing is installed. Needed are the equivalents of:" >&2
        echo "$@" >&2
        return 0
    fi
    [ -n "$(missing "$@")" ] || return 0
    if [ "$(id -u)" = 0 ]; then locked /run/shoal-dev-setup.lock install_missing "$@"; else install_missing "$@"; fi
}

# shellcheck disable=SC2046 # lists of words
install_missing() { # install_missing PACKAGE..
    set -- $(missing "$@")
    [ $# -gt 0 ] || return 0
    [ "$(id -u)" != 0 ] || apt_quietly update
    [ -z "$(apt_would Remv "$@")" ] || for package in "$@"; do unpack_if_it_conflicts "$package"; done
    set -- $(missing "$@")
    [ $# -gt 0 ] || return 0
    [ "$(id -u)" = 0 ] || {
        echo "dev: packages are missing. Install them with this command, and then run ./dev again:" >&2
        echo "    sudo sh -c 'apt-get update && apt-get install --no-remove --no-install-recommends $*'" >&2
        exit 1
    }
    install_packages "$@"
}

# shellcheck disable=SC2086 # a list of words
need_dnf_packages() {
    rpm -q $PACKAGES_DNF >/dev/null 2>&1 || dnf install -y $PACKAGES_DNF || {
        echo "dev: dnf could not install the packages. RHEL and its rebuilds need the repositories" \
            "EPEL and CRB: see docs/start/install.md" >&2
        exit 1
    }
}

# shellcheck disable=SC2046,SC2086 # lists of words
need_arm64() {
    need_to_build "$PACKAGES_ARM64"
    mkdir -p build
    locked build/arm64.lock bash packaging/cross/sysroot.sh build/sysroots/arm64 \
        $(printf '%s\n' $PACKAGES_BUILD $PACKAGES_CLIENT | grep 'lib.*-dev$')
}
