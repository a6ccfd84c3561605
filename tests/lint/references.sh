#!/usr/bin/env bash
# The references of commands, settings, compose keys, limits, metrics, reasons, events and exit statuses are current.
# REWRITE=1 writes them. The referee has each compose key.
. "$(dirname "$0")/lib.sh"
python3 tests/manual/references.py "$SHOAL_BUILD/shoal" >"$work/bad"
python3 tests/manual/compose_keys.py >>"$work/bad"
verdict "$work/bad" "a reference that is out of date"
echo "the references are current"
