#!/usr/bin/env bash
# tests/compat/run.sh chooses the scripts that were edited, and tells a break from a reworded sentence.
set -euo pipefail
. "${SHOAL_SOURCE:?}/tests/e2e/lib_verdict.sh"
need_privileges
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
mkdir -p build tests/{gate,e2e/a}
cp -r "${SHOAL_SOURCE:?}/tests/compat" tests
cp "$SHOAL_SOURCE"/tests/e2e/lib_*.sh tests/e2e
install /dev/stdin build/shoal <<'PROGRAM'
#!/bin/sh
case $* in
*refuse) echo 'shoal: new words' >&2 && exit 1 ;;
*misuse) echo 'shoal: new words' >&2 && exit 2 ;;
*--gone) echo 'shoal: unknown option --gone' >&2 && exit 2 ;;
*gone) echo "shoal: unknown command 'gone'" >&2 && exit 1 ;;
esac
echo new words
PROGRAM

# shellcheck disable=SC2016 # the script expands it
script() { printf 'set -eu\ncd "$(dirname "$0")"\n. ../lib_cluster.sh\n%s\n' "$2" >"tests/e2e/a/$1.sh"; } # NAME TEXT
script sentence 'expect_success "old words" shoal 1 leave'
script later 'expect_success "old words" shoal 1 leave; expect_exit 1 shoal 1 leave'
script data 'inside() { shoal 1 exec db cat rows; }; expect_success "old words" inside'
script json 'expect_success "old words" shoal 1 doctor --format json'
script other_program 'expect_exit 0 shoal 1 leave; expect_success "old words" echo'
script error 'expect_error "old words" shoal 1 refuse'
script expected_status 'expect_exit 2 shoal 1 misuse; expect_match "old words"'
script other_status 'expect_exit 2 shoal 1 misuse; expect_error "old words" shoal 1 misuse'
script lost_option 'expect_exit 2 shoal 1 leave --gone; expect_match "old words"'
script lost_command 'expect_error "old words" shoal 1 gone'
script state_of_volume 'expect_match_within 0 "in sync" shoal 1 volume status data'
script state_of_files 'expect_match_within 0 "no changes" shoal 1 stack diff'
script state_of_stack 'expect_match_within 0 "blog survives" shoal 1 survival'
script differs 'expect_exit 1 shoal 1 leave'
script differs_elsewhere 'expect_exit 1 shoal 1 join'
script differs_needlessly true
script shared '. ../lib_shared.sh'
script untouched false
script extended false
echo 'expect_exit 0 true' >tests/e2e/lib_shared.sh
commit() { git add tests && git -c user.name=test -c user.email=test@localhost commit -qm "$1" && git rev-parse HEAD; }
git init -q && commit release >release
cp release tests/gate/releases.txt
echo 1234567 >tests/gate/checkpoint.txt # the history lacks it

rm tests/e2e/a/{later,data,json,error,expected_status,other_*,lost_*,state_*}.sh
script sentence true
echo true | tee tests/e2e/lib_shared.sh >>tests/e2e/a/extended.sh
printf "$(git rev-parse --short=8 HEAD) | a/%s | leave | why\\n" differs{,_elsewhere,_needlessly} >tests/compat/differences.txt

! SHOAL_BUILD=$work/build bash tests/compat/run.sh >said || { echo "breaks do not fail the run"; exit 1; }
grep -oE '^[a-zA-Z]+: a/[a-z_]+' said | LC_ALL=C sort | diff - <(
    printf 'BROKEN: a/%s\n' data differs_elsewhere differs_needlessly json later lost_{command,option} \
        other_{program,status} state_of_{files,stack,volume}
    printf '%s\n' 'allowed: a/differs' 'holds: a/'{error,expected_status,sentence,shared} \
        'reworded: a/'{error,expected_status,later,sentence}
)

chosen() { { SHOAL_BUILD=$work/build bash tests/compat/run.sh || true; } | grep -oE '^[a-zA-Z]+: a/[a-z_]+' | cut -d / -f 2 | sort -u | xargs; }
commit checkpoint >checkpoint
cp checkpoint tests/gate/checkpoint.txt
[ -z "$(chosen)" ] || { echo "scripts that were edited before the checkpoint run again"; exit 1; }
script sentence :
script untouched :
sed -i /differs_elsewhere/d tests/compat/differences.txt
echo "$(cut -c 1-8 release) | a/json | leave | why" >>tests/compat/differences.txt
[ "$(chosen)" = 'differs_elsewhere json sentence untouched' ] || { echo "the edits since the checkpoint choose: $(chosen)"; exit 1; }
echo "the release's scripts are judged rightly"
