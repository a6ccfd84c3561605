#!/usr/bin/env bash
# ./dev bench images [spread ..]: how fast one host takes in an image (intake.sh), or how it reaches eight (spread.sh).
set -eu
[ "${1:-}" != spread ] || exec "$(dirname "$0")/spread.sh" "${@:2}"
exec "$(dirname "$0")/intake.sh" "$@"
