# shellcheck shell=bash
# Docker's current programs, from PATH. Source it after a library of ../e2e.

need_version() { # PROGRAM MAJOR VERSION-OPTION..
    local major
    type -P "$1" >/dev/null || skip "$1 is not installed"
    major=$(command "$1" "${@:3}" | grep -oE '[0-9]+\.[0-9]+' | head -n 1 | cut -d . -f 1)
    [ "${major:-0}" -ge "$2" ] || skip "$(type -P "$1") is older than version $2"
}

# The client looks for plugins in its configuration and in folders of the system, not in PATH.
need_plugin() { # NAME
    type -P "docker-$1" >/dev/null || skip "docker-$1 is not installed"
    mkdir -p "$WORK/docker/cli-plugins"
    ln -s "$(type -P "docker-$1")" "$WORK/docker/cli-plugins/"
}

# Some builds of Compose call their version "dev", so it is known by a command.
need_compose() {
    need_plugin compose
    docker compose --help 2>&1 | grep -qw watch || skip "$(type -P docker-compose) is too old: it has no watch"
}

# Compose refuses a buildx that does not know its version, such as conda-forge's.
number_buildx() {
    rm "$WORK/docker/cli-plugins/docker-buildx"
    cat >"$WORK/docker/cli-plugins/docker-buildx" <<'END'
#!/bin/sh
[ "$1" = docker-cli-plugin-metadata ] || exec docker-buildx "$@"
docker-buildx "$@" | sed 's/v0\.0\.0+unknown/v0.34.0/'
END
    chmod +x "$WORK/docker/cli-plugins/docker-buildx"
}

need_version docker 29 --version
