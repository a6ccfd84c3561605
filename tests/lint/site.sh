#!/usr/bin/env bash
# The site builds without a warning; docs/site/hooks.py warns of each link that leads to no page or heading.
. "$(dirname "$0")/lib.sh"
sources '*.md' mkdocs.yml hooks.py | judged >"$work/changed"
[ ! -s "$work/changed" ] || PYTHONDONTWRITEBYTECODE=1 mkdocs build -f docs/site/mkdocs.yml -d "$work/site"
