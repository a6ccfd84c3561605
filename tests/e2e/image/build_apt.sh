#!/usr/bin/env bash
# A Dockerfile that installs a package with apt from a mirror, then continues as another user.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_image.sh

need jq docker apt-get dpkg-scanpackages
ROOT=$WORK/root MIRROR=$WORK/mirror PACKAGE=$WORK/package
cluster_up 1
expect_store 1

# The base image has this machine's apt and dpkg.
programs=(/usr/bin/{apt-get,dpkg,dpkg-deb,dpkg-split,tar,diff} /usr/lib/apt/methods/{http,store} /sbin/{ldconfig,start-stop-daemon})
mkdir -p "$ROOT"/{etc/apt/{apt.conf.d,preferences.d},var/{lib/{dpkg,apt/lists},cache/apt/archives,log/apt}}
mkdir -m 1777 "$ROOT/tmp"
shell_tar | tar -C "$ROOT" -x
{ printf '%s\n' "${programs[@]}" /usr/share/dpkg/*table; ldd "${programs[@]}" | grep -oP '/\S+(?= \(0x)'; } |
    sort -u | tar -chT - 2>/dev/null | tar -C "$ROOT" -x
: >"$ROOT/var/lib/dpkg/status"
echo '_apt:x:42:65534::/:/bin/false' >>"$ROOT/etc/passwd"
tar -C "$ROOT" -c . | d import - debian:small >/dev/null

mkdir -p "$PACKAGE"/{DEBIAN,usr/bin} "$MIRROR"
printf 'Package: greet\nVersion: 1\nArchitecture: all\nMaintainer: test\nDescription: test\n' >"$PACKAGE/DEBIAN/control"
printf '#!/bin/sh\necho hello; id -un\n' >"$PACKAGE/usr/bin/greet"
chmod -R 755 "$PACKAGE"
dpkg-deb --build "$PACKAGE" "$MIRROR/greet.deb" >/dev/null
(cd "$MIRROR" && dpkg-scanpackages . >Packages 2>/dev/null)
outside busybox httpd -f -p 80 -h "$MIRROR" </dev/null >/dev/null 2>&1 &
within 20 host 1 curl -sf "http://$(address 100)/Packages" || fail "the mirror does not start"

expect_exit 0 d build -t greet --add-host "mirror:$(address 100)" --build-arg MIRROR=http://mirror - <<'END'
FROM debian:small
ARG MIRROR
RUN echo "deb [trusted=yes] $MIRROR ./" >/etc/apt/sources.list \
 && apt-get update \
 && apt-get install -y --no-install-recommends greet \
 && rm -rf /var/lib/apt/lists/* /bin/wget
USER web
WORKDIR /tmp
RUN greet >greeting
CMD [ ! -e /bin/wget ] && cat greeting
END
expect_exit 0 d run --rm --network none greet
expect_output $'hello\nweb'
say "ok"
