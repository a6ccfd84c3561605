#!/usr/bin/env bash
# ./dev bench images [intake|build|spread] [..]: how fast one host takes in an image, how fast it builds one, or how one
# reaches eight hosts. By default the first two.
set -eu
case ${1:-} in intake | build | spread) exec "$(dirname "$0")/$1.sh" "${@:2}" ;; esac
"$(dirname "$0")/intake.sh" "$@"
[ "${1:-}" = 0 ] || "$(dirname "$0")/build.sh" "$@" || [ $? = 77 ]
