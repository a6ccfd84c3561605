# shellcheck shell=sh
# A part of ./dev: the verbs that run tests, and the gate.
# Nothing is run twice to make it pass: a test that fails now and then has found a bug.

begin_tests() {
    mkdir -p build
    RESULTS=$(mktemp -d)
    trap 'rm -rf "$RESULTS"' EXIT
    BEGAN=$(date +%s)
}

# A version manager's python3 takes ten times as long to start as Debian's.
prefer_debians_programs() { PATH=$UNPACKED_PATH:$TOOLCHAIN:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:$PATH; }

note_failure() { : >"$RESULTS/failed"; } # a file, because it may happen in a subshell
note_time() { echo "dev: $1 done after $(($(date +%s) - BEGAN)) s"; }

run_tests() { # run_tests PRESET KINDS TESTS-AT-ONCE [CTEST OPTION..]: a failure is kept for end_tests
    preset=$1 kinds=$2 at_once=$3
    shift 3
    [ $# -gt 0 ] || set -- --no-tests=error # options may choose tests of one build only
    ctest --test-dir "build/$preset" -L "^($kinds)\$" -j "$at_once" --output-on-failure --no-label-summary \
        --output-junit "$RESULTS/$preset-$kinds.xml" "$@" || note_failure
    note_time "$preset: $kinds"
}

repeat_failures() { # the last lines of each, because a reader of a long log may see only its end
    cat "$RESULTS"/*.xml | awk -F '"' -v most=25 '
        /<testcase / { name = $(NF - 1) == "fail" ? $2 : ""; lines = 0 }
        name == "" { next }
        sub(/^[ \t]*<system-out>/, "") || lines > 0 { ends = sub(/<\/system-out>/, ""); line[++lines] = $0 }
        ends { print "--- " name; for (i = lines > most ? lines - most + 1 : 1; i <= lines; i++) print line[i]; ends = 0; name = "" }' |
        sed 's/&lt;/</g; s/&gt;/>/g; s/&amp;/\&/g'
}

end_tests() { # [NOTE]: one verdict on all calls of run_tests
    repeat_failures
    [ $# = 0 ] || echo "$1"
    cat "$RESULTS"/*.xml | awk -F '"' -v lacks="${SHOAL_LACKS:-}" '
        /<testcase / { count[$(NF - 1)]++ }
        /<testcase / { seeks_cause = $(NF - 1) == "fail" }
        /<testcase / && seeks_cause { print "failed:", $2; next }
        seeks_cause && /FAILED|ERROR|error: / { print "    " substr($0, 1, 500); seeks_cause = 0 }
        /<testcase / && $(NF - 1) == "notrun" && lacks == "" { print "skipped:", $2 }
        END { if (lacks != "") print "dev: tests of containers and clusters were skipped, because running them " lacks
              printf "%d passed, %d failed, %d skipped\n", count["run"], count["fail"], count["notrun"]
              exit count["run"] == 0 }' || note_failure
    [ ! -e "$RESULTS/failed" ] || exit 1
}

# Most tests wait more than they compute, so several share a core.
functional_tests() { # functional_tests PRESET [CTEST OPTION..]
    preset=$1
    shift
    build "$preset" || return
    PATH=$CACHE/shoal-docker:$PATH run_tests "$preset" 'unit|scenario|fuzz|e2e' $(($(jobs) * 3)) "$@"
}

checkpoint() { cat tests/gate/checkpoint.txt; } # the last commit that has passed ./dev checkpoint

changed_files() { # since the branch left its upstream, or main; with each header, its source file
    since=$(git merge-base HEAD '@{upstream}' 2>/dev/null || git merge-base HEAD main 2>/dev/null || echo HEAD)
    { git diff --name-only --diff-filter=d "$since" && git ls-files --others --exclude-standard; } |
        sed -n 'p; s/\.h$/.c/p'
}

unrelated_tests() { # unrelated_tests TABLE CHANGED-FILES: as a pattern for ctest
    grep -v '^#' "$1" | while read -r tests files; do
        grep -qE "^($files|tests/$tests\.sh)" "$2" || printf '^%s$|' "$tests"
    done
    echo '^$'
}

long_tests() { unrelated_tests tests/gate/long.txt /dev/null; } # all of them

cmd_check() { # check [CTEST OPTION..]
    cmd_setup
    begin_tests
    build ci
    export SHOAL_PASSED="$CACHE/shoal-passed"
    mkdir -p "$SHOAL_PASSED"
    find "$SHOAL_PASSED" -type f -mtime +7 -delete
    if git rev-parse HEAD >/dev/null 2>&1; then # without git, the lints judge all files
        export SHOAL_CHANGED="$RESULTS/changed"
        changed_files >"$SHOAL_CHANGED"
        [ $# -gt 0 ] || set -- -E "$(unrelated_tests tests/gate/slow.txt "$SHOAL_CHANGED")"
    fi
    PATH=$CACHE/shoal-docker:$PATH run_tests ci 'unit|scenario|fuzz|lint' $(($(jobs) * 3)) --progress "$@"
    end_tests
    unchecked=$(git diff --name-only "$(checkpoint)" -- '*.c' 'tests/e2e/*.sh' 2>/dev/null | wc -l)
    [ "$unchecked" -le 200 ] ||
        echo "dev: $unchecked files have changed since the checkpoint, which slows every run of CI: run ./dev checkpoint"
}

cmd_test() { # test [--all | --basic] [CTEST OPTION..]
    probe_privileges
    case ${1:---basic} in
    --basic) shift $(($# > 0)) && basic_tests "$@" ;;
    --all) shift && all_tests "$@" ;;
    *) all_tests "$@" ;;
    esac
}

basic_tests() { # [CTEST OPTION..]: tests/CMakeLists.txt lists them
    if [ -z "$SHOAL_LACKS" ]; then
        need_to_build "$PACKAGES_RUN" "$PACKAGES_DEMO" "$PACKAGES_BASIC"
        need_docker
    else
        need_to_build ca-certificates tzdata curl openssl zstd rsync e2fsprogs
    fi
    begin_tests
    prefer_debians_programs
    build_quietly demo
    functional_tests demo "$@"
    end_tests "dev: left out are most end-to-end tests, which take half an hour and 2 GB of packages: ./dev test --all"
}

all_tests() { # [CTEST OPTION..]
    need_to_test
    begin_tests
    prefer_debians_programs
    functional_tests ci "$@"
    end_tests
}

compat_scripts() { # [OPTION of tests/compat/run.sh..]
    PATH=$CACHE/shoal-docker:$PATH SHOAL_BUILD=$PWD/build/ci bash tests/gate/run_test.sh bash tests/compat/run.sh "$@"
}

cmd_compat() { # compat [--of COMMIT] [--all | SCRIPT..]
    need_to_test
    prefer_debians_programs
    build ci
    SHOAL_NO_SKIPS=1 compat_scripts "$@"
}

cmd_clients() { # clients [CTEST OPTION..]
    need_to_test
    begin_tests
    build ci shoal
    SHOAL_NO_SKIPS=1 run_tests ci clients $(($(jobs) * 2)) "$@"
    end_tests
}

# Tests wait for timers, and builds and lints only compute. So those run beside the tests at the lowest
# priority, and use the processor time that the tests leave. Their output follows that of the tests.
beside() { # beside BACKGROUND FOREGROUND [CTEST OPTION..]: two functions, which both get the options
    background=$1 foreground=$2
    shift 2
    { renice -n 19 -p "$(exec sh -c 'echo $PPID')" >/dev/null; "$background" "$@" && : >"$RESULTS/$background.done"; } \
        >"$RESULTS/$background.log" 2>&1 | "$foreground" "$@" || note_failure
    [ -e "$RESULTS/$background.done" ] || { echo "failed: $background did not run to its end" && note_failure; }
    grep -v '^\[[0-9]*/[0-9]*\] ' "$RESULTS/$background.log" || true
}

gate_builds_and_kernel() {
    for release in "$(head -n 1 tests/gate/releases.txt)" newest; do
        bash tests/e2e/lib_build_released.sh "$release" || [ $? = 77 ] || note_failure # 77: their tests say why they skip
    done
    note_time 'the builds of the releases'
    build ci shoal-client || { echo "failed: the build of the portable client" && note_failure; }
    run_tests ci kernel 1 "$@" # it uses one core, so it must not be the last to run
    build asan || { echo "failed: the build with ASan" && note_failure; }
    note_time 'the build with ASan'
}

gate_plain_tests() { # an end-to-end test that also runs under ASan runs only there
    if [ $# = 0 ] && git diff --name-only --no-renames "$(checkpoint)" >"$RESULTS/changed" 2>/dev/null; then
        set -- --no-tests=error -E "$(unrelated_tests tests/gate/long.txt "$RESULTS/changed")"
    fi
    PATH=$CACHE/shoal-docker:$PATH run_tests ci "$PLAIN_KINDS" $(($(jobs) * 3)) -LE '^also-asan$' \
        "${@:---no-tests=error}"
    if command -v micromamba >/dev/null 2>&1; then
        locked "$CACHE/shoal-clients.lock" install_clients || return
        PATH=$CACHE/shoal-clients/bin:$PATH run_tests ci clients $(($(jobs) * 3)) "$@"
    else
        echo "dev: Docker's current clients were not tested: this machine has no micromamba"
    fi
}

gate_checks() {
    [ $# -gt 0 ] || set -- -LE before-release --no-tests=error
    run_tests ci 'lint|mutation' "$(jobs)" "$@"
    compile_changes_for_release || { echo "failed: the release build, with warnings as errors" && note_failure; }
    note_time 'the release build'
}

# shellcheck disable=SC2046 # a list of words; for ninja, SOURCE^ names the object of that source
compile_changes_for_release() {
    git diff --quiet "$(checkpoint)" -- CMakePresets.json packaging/cmake 2>/dev/null || { build_for_release; return; }
    build strict commit || return
    sed -n "s|^ *\"file\": \"$PWD/\(.*\)\",\$|\1|p" build/strict/compile_commands.json |
        grep -vE '^(tests|build)/' >"$RESULTS/product" || { echo "build/strict has no source below $PWD" && return 1; }
    python3 tests/lint/affected.py "$(checkpoint)" users <"$RESULTS/product" >"$RESULTS/sources" &&
        build strict commit $(sed "s|.*|$PWD/&^|" "$RESULTS/sources")
}

build_for_release() { build strict shoal manual sim_cluster; }

gate_other_tests() {
    PATH=$CACHE/shoal-docker:$PATH run_tests ci 'released|machine|portable' $(($(jobs) * 3)) "$@"
    [ $# -gt 0 ] || compat_scripts || { echo "failed: the last release's scripts" && note_failure; }
    [ $# -gt 0 ] || as_in_container ./dev test --basic -LE scenario || { echo "failed: the tests without privileges" && note_failure; }
    [ $# -gt 0 ] || set -- -LE before-release --no-tests=error
    functional_tests asan "$@"
}

as_in_container() { # COMMAND..: with the capabilities that Docker gives to root
    kept=+chown,+dac_override,+fowner,+fsetid,+kill,+setgid,+setuid,+setpcap,+net_bind_service,+net_raw,+sys_chroot
    env -u SHOAL_NO_SKIPS setpriv --inh-caps -all --bounding-set "-all,$kept,+mknod,+audit_write,+setfcap" "$@"
}

cmd_ci() { # ci [--after-test] [CTEST OPTION..]
    PLAIN_KINDS='unit|scenario|fuzz|e2e'
    [ "${1:-}" != --after-test ] || { PLAIN_KINDS=e2e && shift; }
    cmd_setup
    need_to_build "$PACKAGES_CLIENT" "$PACKAGES_KERNEL" ruby gnupg
    begin_tests
    prefer_debians_programs
    SHOAL_ANALYZE=$(checkpoint)
    export SHOAL_NO_SKIPS=1 SHOAL_ANALYZE
    build ci
    note_time 'the build'
    beside gate_builds_and_kernel gate_plain_tests "$@"
    beside gate_checks gate_other_tests "$@"
    end_tests
}

cmd_checkpoint() {
    passed=$(git rev-parse HEAD)
    [ -z "$(git status --porcelain)" ] ||
        { echo "dev: a checkpoint is a commit: commit or remove the changed and new files first" >&2; exit 1; }
    command -v micromamba >/dev/null ||
        { echo "dev: a checkpoint tests Docker's current clients: install micromamba, which fetches them" >&2; exit 1; }
    cmd_setup
    SHOAL_ANALYZE=$(checkpoint) ./dev lint
    build_for_release
    ./dev compat
    begin_tests
    prefer_debians_programs
    export SHOAL_NO_SKIPS=1
    PLAIN_KINDS=e2e gate_plain_tests -R "$(long_tests)"
    end_tests
    echo "$passed" >tests/gate/checkpoint.txt
    echo "dev: the slow checks have passed; commit tests/gate/checkpoint.txt"
}

cmd_tsan() { # tsan [CTEST OPTION..]
    need_to_test
    begin_tests
    SHOAL_NO_SKIPS=1 functional_tests tsan "$@"
    end_tests
}

cmd_upgrades() { # upgrades [CTEST OPTION..]
    need_to_test
    begin_tests
    prefer_debians_programs
    build ci
    [ $# -gt 0 ] || bash tests/e2e/lib_build_released.sh
    PATH=$CACHE/shoal-docker:$PATH SHOAL_NO_SKIPS=1 run_tests ci 'released|released-between' $(($(jobs) * 2)) "$@"
    end_tests
}

cmd_prerelease() { # what is too slow for the gate; a part that fails does not keep the others from running
    failed=''
    for part in 'test -L also-asan|unit|scenario|fuzz' 'ci -L before-release' "ci -R $(long_tests)" upgrades \
        'compat --all' distros 'demo --vm' tsan analyze 'client macos-aarch64' 'kernel debian13 oldest' first-hour; do
        # shellcheck disable=SC2086 # a verb and its arguments
        ./dev $part || failed="$failed, ./dev $part"
    done
    [ -z "$failed" ] || { echo "failed: ${failed#, }" >&2; exit 1; }
}

cmd_lint() { # lint [PATTERN]
    need_to_build "$PACKAGES_CLANG" "$PACKAGES_LINT" "$PACKAGES_DOCS"
    begin_tests
    build ci
    run_tests ci lint "$(jobs)" -R "^lint/${1:-}"
    end_tests
}

cmd_analyze() {
    export SHOAL_ANALYZE=all
    cmd_lint ''
}
