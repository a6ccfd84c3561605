#!/usr/bin/env bash
# The report is one page that a browser draws without any other file, in light and dark.
set -eu
: "${SHOAL_BUILD:?build directory}"
shoal=$SHOAL_BUILD/shoal
. "${SHOAL_SOURCE:?}/tests/e2e/lib_verdict.sh"
browser=$(command -v chromium || command -v google-chrome) || skip "chromium is not installed"
need_privileges
[ -x "$shoal" ] || skip "this build has no $shoal"
unshare -n true 2>/dev/null || skip "network namespaces cannot be made here"

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
printf '# A <b>title</b> & more\nload writes\nat 1s kill leader for 1s\n' >"$work/short.txt"
"$shoal" chaos lab --report "$work/report.html" "$work/short.txt"
! grep -E 'src=|href=|url\(' "$work/report.html" || fail "the page needs other files"

page() { # [OPTION..]: opens the report where no network is
    unshare -n "$browser" --headless=new --no-sandbox --disable-gpu --disable-quic --no-first-run \
        --disable-background-networking --disable-component-update --disable-sync \
        --user-data-dir="$work/profile" --hide-scrollbars "$@" "file://$work/report.html" 2>"$work/errors" ||
        { cat "$work/errors"; fail "the browser"; }
}
page --dump-dom >"$work/dom"
grep -q '<h1>A &lt;b&gt;title' "$work/dom" || fail "the title is not drawn as text"
[ "$(grep -o '<rect' "$work/dom" | wc -l)" -gt 20 ] || fail "the timeline is empty"
for scheme in 0 1; do # dark, light
    page --blink-settings=preferredColorScheme=$scheme --window-size=1200,900 --screenshot="$work/$scheme.png"
    [ "$(stat -c %s "$work/$scheme.png")" -gt 20000 ] || fail "the page looks empty"
done
! cmp -s "$work/0.png" "$work/1.png" || fail "dark and light look the same"
echo "the report is drawn in light and dark"
