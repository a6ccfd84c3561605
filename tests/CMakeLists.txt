# A file in the right folder is a test: there is nothing to register. README.md lists the places.
# Labels are the kinds of tests, by which ./dev chooses: unit, scenario, fuzz, e2e, released, released-between,
# clients, machine, portable, kernel, lint, mutation.

# --- Which tests a build has, as a pattern of their names.
# The tests of Docker's contract run a second time, with its current clients.
set(contract "e2e/(docker/.*|container/.*|cluster/docker|stack/deploy)")
# These run a second time with the portable client: each uses a library or a call that differs there.
set(portable "e2e/(daemon/remote_(ssh|tls)|container/files|image/send)")
# These need builds of the released commits, which only ./dev ci waits for.
set(released "e2e/(upgrade/(cluster|state)_.*|stack/managed)")
# The gate opens the states of the first and the last release. ./dev prerelease opens those between them.
file(STRINGS gate/releases.txt between)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS gate/releases.txt)
list(REMOVE_AT between 0 -1)
list(TRANSFORM between REPLACE "^(.......).*" "\\1")
list(JOIN between "|" between)
set(released_between "e2e/(upgrade/state_(${between}).*|stack/managed)")
# These also run under ASan: the API, streams and the life cycle of containers. ./dev ci runs them only there.
string(JOIN "|" also_asan "${contract}" "e2e/(exec|local|task)/.*" "e2e/volume/move"
  "e2e/(cluster/(bad_input|empty_texts)|image/(build|build_version_2|commit|formats|peers))"
  "e2e/daemon/(log_drivers|remote_.*|runtime_commands|stop)")
# The gate leaves these to ./dev prerelease: the planted bugs, and ASan's second run of the longest searches.
set(before_release "mutation/(gossip|mirror)")
if(SHOAL_SANITIZE)
  string(JOIN "|" before_release "unit/(gossip/world|mirror/points/day|raft/exhaustive|node/manager/reconcile/(scale|sweep))"
    "unit/node/manager/(dispatcher/continuing|claims/owners)"
    "scenario/sim/(mirror|cluster|cluster_(overload|seeds_.*|year.*))")
endif()
# The basic tests are those of a plain `./dev test` or `ctest`. Their scripts need only PACKAGES_BASIC of packaging/needs.sh.
string(JOIN "|" basic "(unit|scenario|fuzz)/.*" "e2e/cluster/(demo|roles|leave_stopped|jobs)" "e2e/overlay/two_hosts"
  "e2e/chaos/power_mirror" "e2e/volume/leave")
if(SHOAL_DCHECK) # only such a daemon says when it has settled
  string(APPEND basic "|e2e/stack/backup")
endif()
if(SHOAL_FUZZ)
  set(wanted "fuzz/.*")
elseif(CMAKE_CROSSCOMPILING)
  set(wanted "(unit|scenario)/.*")
elseif(SHOAL_SANITIZE MATCHES "thread") # code that starts threads or hands work to them
  string(JOIN "|" wanted
    "unit/(base/threads|node/daemon|node/manager/role|overlaynet|overlaynet/datapath)/[^/]*"
    "unit/runtime/(attach|container|crash|event|exec|exiting|files|image|logs|mounts|opening|outlive|volume)"
    "unit/.*/(raft_driver|agent_driver|docker_containers)" "unit/runtime/image/intake"
    "e2e/(recover/backup_files|container/files|exec/streams|image/(build|build_version_2|peers|serve)|local/networks)"
    "e2e/(cluster/paths|daemon/log_drivers|overlay/(restart|two_hosts)|volume/failover)")
elseif(SHOAL_SANITIZE)
  set(wanted "(unit|scenario|fuzz)/.*|${also_asan}")
elseif(SHOAL_ALL_TESTS)
  set(wanted ".*")
else()
  set(wanted "${basic}")
endif()

# Every test runs through tests/gate/run_test.sh. One that exits with 77 is skipped, and has printed why.
function(shoal_add_test name timeout_s) # NAME TIMEOUT COMMAND..
  if(name MATCHES "^(${wanted})$")
    string(REGEX REPLACE "/.*" "" label ${name})
    if(CMAKE_CROSSCOMPILING) # under an emulator
      math(EXPR timeout_s "${timeout_s} * 10")
    endif()
    if(name MATCHES "^${released_between}$")
      set(label released-between)
    elseif(name MATCHES "^${released}$")
      set(label released)
    elseif(name MATCHES "^(${also_asan})$")
      list(APPEND label also-asan)
    elseif(name MATCHES "^(${before_release})$")
      list(APPEND label before-release)
    endif()
    add_test(NAME ${SHOAL_TEST_PREFIX}${name} COMMAND bash ${CMAKE_SOURCE_DIR}/tests/gate/run_test.sh
      ${CMAKE_CROSSCOMPILING_EMULATOR} ${ARGN})
    set_tests_properties(${SHOAL_TEST_PREFIX}${name} PROPERTIES LABELS "${label}" TIMEOUT ${timeout_s}
      WORKING_DIRECTORY ${CMAKE_BINARY_DIR} SKIP_RETURN_CODE 77
      ENVIRONMENT "SHOAL_SOURCE=${CMAKE_SOURCE_DIR};SHOAL_BUILD=${CMAKE_BINARY_DIR}")
    if(label MATCHES "unit|scenario|fuzz") # first: they are quick, and say best what is wrong
      set_tests_properties(${SHOAL_TEST_PREFIX}${name} PROPERTIES COST 2000)
    endif()
  endif()
endfunction()

# --- Programs

# tests/<kind>/<folder>/<prefix>_<stem>.c tests that folder of the tree. It links the library of its suite, which is
# the nearest folder that has one. Some folders share a suite, with its fixtures; tests/lint/includes.sh knows them too.
macro(shoal_parts_of source)
  get_filename_component(dir ${source} DIRECTORY)
  file(RELATIVE_PATH folder ${CMAKE_CURRENT_SOURCE_DIR} ${dir})
  string(REGEX REPLACE "^[a-z]+/(.*)" "\\1" folder ${folder})
  get_filename_component(stem ${source} NAME_WE)
  string(REGEX REPLACE "^(test|fuzz|bench)_" "" stem ${stem})
  string(REPLACE "/" "_" program ${folder}_${stem})
  set(suite ${folder})
  if(suite MATCHES "^node/manager/" AND NOT suite MATCHES "/(role|history)$")
    set(suite node/manager)
  elseif(suite STREQUAL "node/client/stack")
    set(suite node/client/cli)
  endif()
  get_property(library GLOBAL PROPERTY LIBRARY_OF_${suite})
endmacro()

# Built with every preset, so that the lints see it.
add_library(tsan_close OBJECT gate/tsan_close.c)
target_compile_definitions(tsan_close PRIVATE _GNU_SOURCE)
if(SHOAL_SANITIZE MATCHES "thread")
  target_link_libraries(shoal_base INTERFACE $<TARGET_OBJECTS:tsan_close> ${CMAKE_DL_LIBS} tsan_close)
endif()

# In a header, so that only the tests which read files of the tree differ between checkouts.
file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/generated/source_dir.h CONTENT "#define SOURCE_DIR \"${CMAKE_SOURCE_DIR}\"\n")

function(shoal_test_settings target library)
  if(NOT TARGET shoal_${library})
    message(FATAL_ERROR "${target}: its folder has no library")
  endif()
  target_compile_definitions(${target} PRIVATE _GNU_SOURCE)
  target_include_directories(${target} PRIVATE ${CMAKE_BINARY_DIR}/generated)
  if((SHOAL_QUICK OR CMAKE_CROSSCOMPILING OR NOT SHOAL_ALL_TESTS) AND target MATCHES "^(unit|fixtures)_(node|manager|mirror|runtime)") # they compute little themselves
    target_compile_options(${target} PRIVATE -O0 $<$<BOOL:${SHOAL_HARDEN}>:-Wp,-U_FORTIFY_SOURCE>)
  endif()
  target_link_libraries(${target} PRIVATE shoal_${library} PkgConfig::CMOCKA)
  if(library STREQUAL "raft") # for the simulator's disk
    target_link_libraries(${target} PRIVATE shoal_sim)
  endif()
  target_compile_options(${target} PRIVATE -Wno-null-dereference) # a test that would, fails anyway
endfunction()

# Fixtures are compiled once for all tests of a library: tests/unit/<suite>/support_*.c, and for gossip
# its simulated world, which needs no other library.
function(shoal_test_executable name) # NAME SOURCE..: after shoal_parts_of()
  add_executable(${name} ${ARGN})
  shoal_test_settings(${name} ${library})
  file(GLOB fixtures CONFIGURE_DEPENDS unit/${suite}/support_*.c)
  if(library STREQUAL "gossip")
    file(GLOB world CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/chaos/sim/gossip/*.c)
    list(APPEND fixtures ${world})
  endif()
  if(fixtures AND NOT TARGET fixtures_${library})
    add_library(fixtures_${library} OBJECT EXCLUDE_FROM_ALL ${fixtures})
    shoal_test_settings(fixtures_${library} ${library})
  endif()
  if(fixtures AND (name MATCHES "^(unit|bench)_" OR library STREQUAL "gossip"))
    target_sources(${name} PRIVATE $<TARGET_OBJECTS:fixtures_${library}>)
  endif()
endfunction()

# Unit and scenario tests may make allocations fail: tests/support/oom.h.
add_library(test_oom OBJECT support/oom.c)
target_include_directories(test_oom PRIVATE ${CMAKE_SOURCE_DIR})

# These unit tests check the order of writes and flushes: tests/support/flushes.h. Scripts load the log as a module.
set(watch_flushes "unit/(.*/flushes|node/daemon/damaged|node/shared/backup/backup)")
add_library(test_flushes OBJECT support/flushes.c support/call_log.c)
shoal_test_settings(test_flushes base)
# A sanitizer calls mkdir() for its reports before it can run instrumented code.
set_source_files_properties(support/call_log.c PROPERTIES COMPILE_OPTIONS -fno-sanitize=all)
if("e2e/flushes/" MATCHES "^(${wanted})$")
  add_library(call_log MODULE support/call_log.c)
  target_compile_definitions(call_log PRIVATE _GNU_SOURCE)
  target_include_directories(call_log PRIVATE ${CMAKE_SOURCE_DIR})
  target_link_libraries(call_log PRIVATE ${CMAKE_DL_LIBS})
endif()

file(GLOB_RECURSE unit_tests CONFIGURE_DEPENDS unit/test_*.c)
foreach(source ${unit_tests})
  shoal_parts_of(${source})
  if("unit/${folder}/${stem}" MATCHES "^(${wanted})$")
    set(target unit_${program})
    shoal_test_executable(${target} ${source} $<TARGET_OBJECTS:test_oom>)
    target_link_options(${target} PRIVATE -Wl,--wrap=malloc,--wrap=calloc,--wrap=realloc)
    if("unit/${folder}/${stem}" MATCHES "^${watch_flushes}$")
      target_link_libraries(${target} PRIVATE test_flushes shoal_base_sys ${CMAKE_DL_LIBS})
    endif()
    shoal_add_test(unit/${folder}/${stem} 300 $<TARGET_FILE:${target}>)
  endif()
endforeach()

# tests/scenario/<folder>/runner.c reads the .txt files beside it and in its subfolders, one test each.
file(GLOB_RECURSE runners CONFIGURE_DEPENDS scenario/runner.c)
foreach(source ${runners})
  shoal_parts_of(${source})
  if("scenario/${folder}/" MATCHES "^(${wanted})$")
    file(GLOB sources CONFIGURE_DEPENDS ${dir}/*.c)
    string(REPLACE "/" "_" target scenario_${folder})
    shoal_test_executable(${target} ${sources} $<TARGET_OBJECTS:test_oom>)
    target_link_options(${target} PRIVATE -Wl,--wrap=malloc,--wrap=calloc,--wrap=realloc)
    file(GLOB scripts CONFIGURE_DEPENDS ${dir}/*.txt ${dir}/*/*.txt)
    foreach(script ${scripts})
      file(RELATIVE_PATH stem ${dir} ${script})
      string(REGEX REPLACE "\\.txt$" "" stem ${stem})
      shoal_add_test(scenario/${folder}/${stem} 300 $<TARGET_FILE:${target}> ${script})
    endforeach()
  endif()
endforeach()

# The simulators: a fixed number of fixed seeds, so every machine runs the same.
set(sim $<TARGET_FILE:sim_cluster>)
set(seeds ${CMAKE_SOURCE_DIR}/tests/scenario/sim)
shoal_add_test(scenario/sim/raft 300 $<TARGET_FILE:sim_raft> --seed 1 --count 300)
shoal_add_test(scenario/sim/mirror 300 $<TARGET_FILE:sim_mirror> --once --seed 1 --count 200)
shoal_add_test(scenario/sim/mirror_replay 300 $<TARGET_FILE:sim_mirror> --seed 201 --count 20)
set(count 20)
if(SHOAL_SANITIZE OR CMAKE_CROSSCOMPILING) # four times as slow, or more
  set(count 5)
endif()
shoal_add_test(scenario/sim/cluster 300 ${sim} --seed 1 --count ${count})
shoal_add_test(scenario/sim/cluster_mix 300 ${sim} --once --seed 1 --count ${count} --set mix=1 --set services=0
  --set computers=3 --set duration_ms=15000 --set think_ms=1000 --set key_period_s=3600 --set joiners=0)
math(EXPR clumsy "${count} / 2")
shoal_add_test(scenario/sim/cluster_clumsy 300 ${sim} --once --seed 1 --count ${clumsy} --set mix=2 --set services=0
  --set computers=3 --set duration_ms=20000 --set think_ms=1000 --set key_period_s=3600 --set joiners=0 --set volumes=0)
shoal_add_test(scenario/sim/cluster_moves 300 ${sim} --once --seed 1 --count ${count} --set volumes=1 --set mix=0
  --set services=0 --set computers=3 --set duration_ms=12000 --set think_ms=600)
shoal_add_test(scenario/sim/cluster_unnamed 300 ${sim} --once --seed 1 --count ${count} --set volumes=3 --set mix=0
  --set services=0 --set computers=3 --set duration_ms=30000 --set think_ms=1500)
shoal_add_test(scenario/sim/cluster_folder 300 ${sim} --once --seed 1 --count ${count} --set volumes=4 --set mix=0
  --set services=0 --set computers=3 --set duration_ms=30000 --set think_ms=1500)
shoal_add_test(scenario/sim/cluster_story 300 ${sim} --once --seed 1 --count 1 --set story=1)
shoal_add_test(scenario/sim/cluster_recovery 300 ${sim} --once --seed 1 --count ${count} --set recovery=1)
shoal_add_test(scenario/sim/cluster_takeover 300 ${sim} --once --seed 1 --count ${count} --set takeover=1)
shoal_add_test(scenario/sim/cluster_addresses 300 ${sim} --once --seed 1 --count ${count} --set addresses=2)
shoal_add_test(scenario/sim/cluster_mirrors 300 ${sim} --once --seed 1 --count ${count} --set mirrors=1)
math(EXPR exits "${count} / 2")
shoal_add_test(scenario/sim/cluster_share 300 ${sim} --once --seed 1 --count ${exits} --set shares=1)
shoal_add_test(scenario/sim/cluster_shares 300 ${sim} --once --seed 11 --count ${exits} --set shares=2)
shoal_add_test(scenario/sim/cluster_members 300 ${sim} --once --seed 1 --count ${exits} --set members=1)
shoal_add_test(scenario/sim/cluster_members_without_volumes 300 ${sim} --once --seed 1 --count ${exits} --set members=2)
shoal_add_test(scenario/sim/cluster_update_in_reboot 300 ${sim} --once --seed 2508792 --set members=2)
shoal_add_test(scenario/sim/cluster_exits 300 ${sim} --once --seed 1 --count ${exits} --set mirrors=2)
shoal_add_test(scenario/sim/cluster_drains 300 ${sim} --once --seed 1 --count ${exits} --set mirrors=3)
shoal_add_test(scenario/sim/cluster_receivers 300 ${sim} --once --seed 1 --count ${count} --set receivers=1)
math(EXPR years "${count} / 4")
shoal_add_test(scenario/sim/cluster_year 300 ${sim} --once --seed 1 --count ${years} --set year=5)
# These machines would let a stack survive, unless its copies are badly placed.
shoal_add_test(scenario/sim/cluster_year_placement 300 ${sim} --once --seed 10 --count 1 --set year=8)
# The four seeds restart nobody, the workers, and all daemons in two ways.
shoal_add_test(scenario/sim/cluster_overload 300 ${sim} --once --seed 1 --count 4 --set overload=1000
  --set computers=20 --set duration_ms=60000)
# A node whose disk fails at its start has no gossip, and becomes the leader.
shoal_add_test(scenario/sim/cluster_late_gossip 300 ${sim} --once --seed 1000416 --set mix=1 --set volumes=1
  --set services=0 --set computers=3 --set duration_ms=12000 --set think_ms=700)
# A node leaves before the leader's gossip has heard of it.
shoal_add_test(scenario/sim/cluster_link_only 300 ${sim} --once --seed 2001694 --set mix=1 --set volumes=2 --set managers=1
  --set services=0 --set duration_ms=12000 --set think_ms=700 --set fault_gap_ms=1200)
# A node's disk fails while it is promoted.
shoal_add_test(scenario/sim/cluster_late_promotion 300 ${sim} --once --seed 3000494 --set mix=1 --set computers=3
  --set services=0 --set duration_ms=12000 --set think_ms=700 --set fault_gap_ms=1200)
list(APPEND sim --set volumes=0 --set mix=0) # the seeds below were found without
# A manager is away while it and all others are demoted, and a node that it knows as a worker leads.
shoal_add_test(scenario/sim/cluster_outdated_manager 300 ${sim} --once --seed 6000263 --set computers=3 --set services=0
  --set duration_ms=9000 --set think_ms=4000 --set fault_gap_ms=200 --set roles=30 --set leave=8)
foreach(period 2 3600) # seeds that once broke a rule, with and without rotations of the gossip key
  shoal_add_test(scenario/sim/cluster_seeds_${period} 300 ${sim} --once --set key_period_s=${period}
    --set joiners=0 --seeds ${seeds}/cluster_seeds.txt)
endforeach()
# With few nodes, a replacement lands on the node where its predecessor still stops.
shoal_add_test(scenario/sim/cluster_one_writer 300 ${sim} --once --seed 11 --set computers=2 --set services=4
  --set duration_ms=30000 --set think_ms=2000 --set fault_gap_ms=2000 --set partition=20 --set drain=10 --set joiners=0)
shoal_add_test(scenario/sim/cluster_join_seeds 300 ${sim} --set joiners=2 --set services=1
  --seeds ${seeds}/cluster_join_seeds.txt)
shoal_add_test(scenario/sim/cluster_role_seeds 300 ${sim} --set joiners=4 --set services=0 --set roles=4
  --seeds ${seeds}/cluster_role_seeds.txt)
shoal_add_test(scenario/sim/cluster_leave_seeds 300 ${sim} --once --set leave=6 --set shutdown=2 --set cert_s=30
  --set services=1 --set computers=4 --set duration_ms=20000 --set think_ms=4000
  --seeds ${seeds}/cluster_leave_seeds.txt)
shoal_add_test(scenario/sim/cluster_leave_role_seeds 300 ${sim} --once --set leave=6 --set shutdown=0 --set roles=12
  --set services=1 --set computers=3 --set duration_ms=15000 --set think_ms=4000 --set fault_gap_ms=300
  --seeds ${seeds}/cluster_leave_role_seeds.txt)
if(NOT "scenario/sim/" MATCHES "^(${wanted})$")
  set_target_properties(sim_raft sim_mirror sim_cluster shoal_sim PROPERTIES EXCLUDE_FROM_ALL ON)
endif()

# tests/fuzz/<folder>/fuzz_x.c: every build replays corpus/x/ beside it; only the preset fuzz searches.
add_library(test_replay OBJECT support/replay.c)
shoal_test_settings(test_replay base)
add_custom_target(fuzzers)
file(GLOB_RECURSE fuzzers CONFIGURE_DEPENDS fuzz/fuzz_*.c)
foreach(source ${fuzzers})
  shoal_parts_of(${source})
  set(target fuzz_${program})
  if(SHOAL_FUZZ)
    shoal_test_executable(${target} ${source})
    target_link_options(${target} PRIVATE -fsanitize=fuzzer)
    add_dependencies(fuzzers ${target})
    shoal_add_test(fuzz/${folder}/${stem} 0 sh ${CMAKE_SOURCE_DIR}/tests/fuzz/run.sh $<TARGET_FILE:${target}>
      ${dir}/corpus/${stem})
  elseif("fuzz/${folder}/${stem}" MATCHES "^(${wanted})$")
    shoal_test_executable(${target} ${source} $<TARGET_OBJECTS:test_replay>)
    shoal_add_test(fuzz/${folder}/${stem} 300 $<TARGET_FILE:${target}> ${dir}/corpus/${stem})
  endif()
endforeach()

# tests/bench/<library>/bench_x.c, run by ./dev bench. Tests of the overlay use one of them as their node.
file(GLOB benches CONFIGURE_DEPENDS bench/*/bench_*.c)
if(SHOAL_SANITIZE OR CMAKE_CROSSCOMPILING OR NOT SHOAL_ALL_TESTS)
  list(FILTER benches INCLUDE REGEX "/overlaynet/bench_node\\.c$")
endif()
foreach(source ${benches})
  shoal_parts_of(${source})
  set(library ${folder})
  if(folder MATCHES "^(cluster|requests|rules)$") # loads of whole clusters are clients of the API
    set(library base)
  endif()
  get_property(suite GLOBAL PROPERTY FOLDER_OF_${library})
  shoal_test_executable(bench_${program} ${source})
endforeach()

# The program with planted crashes, for e2e/daemon/quarantine. It is not installed.
if("e2e/daemon/quarantine" MATCHES "^(${wanted})$")
  add_executable(shoal_planted ${CMAKE_SOURCE_DIR}/node/main.c unit/node/daemon/planted_crash.c)
  shoal_test_settings(shoal_planted node_main)
  add_dependencies(shoal_planted commit)
  target_link_options(shoal_planted PRIVATE
    -Wl,--wrap=policies_reconcile,--wrap=runtime_container_create,--wrap=image_platforms_hide)
endif()

# For slow_disk() of tests/e2e/lib_volume.sh.
add_executable(slow_disk support/slow_disk.c)
shoal_test_settings(slow_disk chaos_lab)

# For tests/soak/walk.
add_executable(steered_lab soak/walk/steered_lab.c)
shoal_test_settings(steered_lab chaos_lab)

# The program's option parser alone, for lint/examples.
if("lint/examples" MATCHES "^(${wanted})$")
  add_executable(shoal_parse_only unit/node/parse_only.c)
  shoal_test_settings(shoal_parse_only node_main)
  target_link_options(shoal_parse_only PRIVATE -Wl,--wrap=client_open)
endif()

# --- Scripts

# A script's test is named by its path below tests/.
file(GLOB scripts CONFIGURE_DEPENDS e2e/*.sh e2e/*/*.sh clients/*.sh lint/*.sh
  machine/*.sh portable/*.sh kernel/*.sh)
list(FILTER scripts EXCLUDE REGEX "/lib[^/]*\\.sh$")
foreach(script ${scripts})
  file(RELATIVE_PATH name ${CMAKE_SOURCE_DIR}/tests ${script})
  string(REGEX REPLACE "\\.sh$" "" name ${name})
  if(name MATCHES "^(lint|machine|kernel)/")
    shoal_add_test(${name} 3000 bash ${script})
  elseif(name MATCHES "^e2e/(stack/(tutorial|guides)|upgrade/cluster_.*)$") # the work of several tests
    shoal_add_test(${name} 1200 bash ${script})
  else()
    shoal_add_test(${name} 600 bash ${script})
  endif()
  if(name MATCHES "^${portable}$")
    shoal_add_test(portable/${name} 600 bash ${CMAKE_SOURCE_DIR}/tests/portable/lib_run.sh ${script})
  endif()
  if(name MATCHES "^${contract}$")
    shoal_add_test(clients/${name} 600 bash ${script})
  endif()
endforeach()

# The other scripts that plant bugs take too long for a test.
shoal_add_test(mutation/selftest 300 bash ${CMAKE_SOURCE_DIR}/tests/mutation/selftest.sh)
shoal_add_test(mutation/gossip 3000 bash ${CMAKE_SOURCE_DIR}/tests/mutation/gossip.sh)
shoal_add_test(mutation/mirror 3000 bash ${CMAKE_SOURCE_DIR}/tests/mutation/mirror.sh)

# Long scripts start early, so that none runs alone at the end.
string(JOIN "|" long "lint/tidy" "kernel/stock" "e2e/stack/(tutorial|guides|import|import_proof)"
  "e2e/overlay/(migrate|firewalls|floating|reach)" "e2e/chaos/smoke" "e2e/release/installer"
  "e2e/upgrade/(cluster_.*|command|reboot)" "e2e/machines/(add|faults|lived_in|releases)"
  "e2e/volume/(disks|mirror_faults|mirror_heals|rewind|rot_below|set_aside|sets|without_client)")
get_directory_property(tests TESTS)
list(FILTER tests INCLUDE REGEX "^(${long})$")
if(tests)
  set_tests_properties(${tests} PROPERTIES COST 1000)
endif()
