#!/usr/bin/env bash
# `./dev release` builds only what a commit has, under the plain version, and prints the tag to set.
# It runs in a small repository of its own, in which a script stands for the builds.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need git
export GIT_CONFIG_GLOBAL=/dev/null GIT_{AUTHOR,COMMITTER}_NAME=test GIT_{AUTHOR,COMMITTER}_EMAIL=test@localhost
mkdir -p "$WORK/clone/packaging" "$WORK/bin"
(cd ../../.. && cp --parents dev packaging/{needs,release}.sh tests/gate/gate.sh "$WORK/clone")
cd "$WORK/clone"
echo 'project(shoal VERSION 1.2.3 LANGUAGES C)' >CMakeLists.txt
echo /build >.gitignore
echo 'echo system=other' >packaging/shoal-install
cat >packaging/root.sh <<'ROOT'
mkdir -p "build/distros/$1/build/package"
echo "$SHOAL_COMMIT $*" >"build/distros/$1/build/package/shoal-$1-${2##*/}"
${MEANWHILE:-}
ROOT
echo 'echo "$*" >"$1/index"' >packaging/index.sh
sed -i 's|^cmd_client() {|& mkdir -p build/package; : >"build/package/shoal-$1"; return|' packaging/release.sh
printf '#!/bin/sh\necho installed debootstrap\n' | install /dev/stdin "$WORK/bin/dpkg-query" # so nothing is installed
PATH=$WORK/bin:$PATH

refuses() { # PATTERN
    expect_error "$1" ./dev release
    [ ! -e build ] || unexpected "has begun to build"
}

say "-- files that no commit has"
refuses 'no git clone'
git init -q
git add .
git commit -qm first
commit=$(git rev-parse HEAD)
expect_error 'is no URL' ./dev release localhost/shoal
[ ! -e build ] || unexpected "has begun to build"
git config status.showUntrackedFiles no
touch new.c
refuses '^\?\? new.c$'
git add new.c
refuses '^A  new.c$'
git reset -q --hard
echo >>CMakeLists.txt
refuses '^ M CMakeLists.txt$'
git reset -q --hard
expect_error 'changed during the build' env MEANWHILE='touch new.c' ./dev release
[ ! -e build/dist ] || unexpected "has left release files"
rm new.c

say "-- a clean tree"
expect_success "^    git tag -a v1.2.3 $commit\$" ./dev release
GIT_EDITOR='echo release >' sh -c "$(tail -n 1 <<<"$OUT")"
expect_prints "$commit debian13 ./dev package 1.2.3" cat build/dist/shoal-debian13-dev
expect_success 'archive.sh build/arm64 1.2.3' cat build/dist/shoal-debian12-as-target
expect_success 'has its tag, v1.2.3$' ./dev release http://localhost/shoal
expect_prints 'build/dist 1.2.3 http://localhost/shoal' cat build/dist/index

say "-- a version that is released"
rm -r build
git commit -q --allow-empty -m second
refuses "version 1.2.3 is released as the commit $commit"
