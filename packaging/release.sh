# shellcheck shell=sh
# A part of ./dev: installations, packages, portable clients and releases.

cmd_install() {
    need_root install
    if command -v dnf >/dev/null 2>&1 && ! command -v apt-get >/dev/null 2>&1; then
        need_dnf_packages
        need_toolchain
    else
        need_to_build "$PACKAGES_RUN" "$(installer_list APT_RECOMMENDS)" patchelf # with that, the installation can be packed for other machines
    fi
    build release shoal manual
    cmake --install build/release --prefix "${PREFIX:-/usr/local}"
}

# Versions grow with the commits, so that a later package is an upgrade for apt. The file's name has only
# the program's version, which nodes compare. Packages are for the system that they are built on.
cmd_package() { # package [--arm64] [VERSION]
    need_to_build "$PACKAGES_DEB"
    preset=release architecture=$(dpkg --print-architecture) as_target='env'
    if [ "${1:-}" = --arm64 ]; then
        shift
        need_arm64
        preset=arm64 architecture=arm64 as_target=$PWD/build/sysroots/arm64/as-target
    fi
    cmd_docs
    build $preset shoal manual sim_cluster
    version=${1:-$(package_version)} system=$(this_system)
    rm -rf build/package
    (cd build/$preset && "$as_target" cpack -G DEB -B ../package -D CPACK_DEBIAN_PACKAGE_VERSION="$version~$system" \
        -D CPACK_SHOAL_SITE="$PWD/../docs" \
        -D CPACK_DEBIAN_FILE_NAME="shoal_${version%%+*}~${system}_$architecture.deb") \
        >build/package.log 2>&1 || { cat build/package.log >&2; exit 1; }
    rm -rf build/package/_CPack_Packages
    ls "$PWD"/build/package/*.deb
}

cmd_client() { # client [SYSTEM-PROCESSOR]
    target=${1:-linux-$(uname -m)}
    case $target in
    "linux-$(uname -m)") preset=release ;;
    linux-aarch64) need_arm64 && preset=arm64 ;;
    macos-aarch64 | macos-x86_64) preset=$target ;;
    *) echo "usage: ./dev client [linux-x86_64|linux-aarch64|macos-x86_64|macos-aarch64]" >&2; exit 2 ;;
    esac
    need_to_build "$PACKAGES_CLIENT"
    case $target in macos-*) bash packaging/cross/macos.sh "${target#*-}" ;; esac
    build "$preset" shoal-client
    set -- bash packaging/client/pack.sh "build/$preset" "shoal-client-$(program_version)-$target" build/package
    if [ "$preset" = arm64 ]; then build/sysroots/arm64/as-target "$@"; else "$@"; fi
}

program_version() { sed -n 's/^project(shoal VERSION \([0-9.]*\).*/\1/p' CMakeLists.txt; }

package_version() {
    version=$(program_version)
    commit=$(git log -1 --format=%cd.%h --date=format:%Y%m%d%H%M%S 2>/dev/null) || commit=''
    [ "$(git describe --tags --exact-match 2>/dev/null)" != "v$version" ] || commit=''
    echo "$version${commit:++$commit}"
}

this_system() { sh packaging/shoal-install system | sed -n 's/^system=//p'; }

# As root in the clone of another user, git needs --git-dir, and must not write the index.
git_here() { git --git-dir=.git --no-optional-locks "$@"; }

clean_commit() { # prints the commit, if the tree has exactly its files
    git_here rev-parse --verify -q HEAD 2>/dev/null ||
        { echo "dev: a release is made of a commit, and this is no git clone: run it in one" >&2; exit 1; }
    changes=$(git_here status --porcelain --untracked-files=normal) || exit 1
    [ -z "$changes" ] || {
        printf 'dev: a release is made of a commit, and these files differ from it: commit or remove them\n%s\n' \
            "$changes" >&2
        exit 1
    }
}

# Each package is built on its own system: this machine, or a root file system. The archive is of the oldest.
# The tag is set once the files have passed their tests, so they have the version of a tagged commit already.
cmd_release() { # release [URL]
    case ${1:-} in
    '' | http://?* | https://?* | file://?*) ;;
    *) echo "dev: '$1' is no URL: give one like https://HOST/FOLDER" >&2; exit 2 ;;
    esac
    SHOAL_COMMIT=$(clean_commit)
    export SHOAL_COMMIT
    release=$(program_version)
    tagged=$(git_here rev-parse --verify -q "refs/tags/v$release^{commit}") || tagged=''
    [ "${tagged:-$SHOAL_COMMIT}" = "$SHOAL_COMMIT" ] || {
        echo "dev: version $release is released as the commit $tagged:" \
            "raise the version in CMakeLists.txt, or check out v$release" >&2
        exit 1
    }
    need_root release
    need_packages debootstrap
    rm -rf build/dist build/package build/sysroots build/distros/*/build/sysroots # for today's security updates
    mkdir -p build/dist
    for target in macos-aarch64 macos-x86_64; do release_on "$(this_system)" ./dev client $target; done
    for target in linux-x86_64 linux-aarch64; do release_on debian12 ./dev client $target; done
    release_on debian12 ./dev package "$release"
    release_on debian12 bash packaging/archive.sh build/release "$release" build/package
    release_on debian12 ./dev package --arm64 "$release"
    release_on debian12 build/sysroots/arm64/as-target bash packaging/archive.sh build/arm64 "$release" build/package
    release_on debian13 ./dev package --arm64 "$release"
    release_on debian13 ./dev package "$release"
    built=$(clean_commit) && [ "$built" = "$SHOAL_COMMIT" ] || {
        rm -rf build/dist
        echo "dev: the tree has changed during the build: run ./dev release again" >&2
        exit 1
    }
    bash packaging/index.sh build/dist "$release" "${1:-file://$PWD/build/dist}"
    ls -d "$PWD"/build/dist/*
    if [ -n "$tagged" ]; then
        echo "dev: the commit has its tag, v$release"
    else
        printf 'dev: set the tag:\n    git tag -a v%s %s\n' "$release" "$SHOAL_COMMIT"
    fi
}

release_on() { # release_on SYSTEM COMMAND..: moves what it leaves in build/package to build/dist
    if [ "$1" = "$(this_system)" ]; then
        made=build/package
        shift
    else
        made=build/distros/$1/build/package
        set -- bash packaging/root.sh "$@"
    fi
    "$@"
    mv "$made"/shoal* build/dist
}
