cmake_minimum_required(VERSION 3.18...3.25)
project(shoal VERSION 0.16.0 LANGUAGES C)
if(CMAKE_SIZEOF_VOID_P LESS 8)
  message(FATAL_ERROR "32-bit systems are not supported; on a Raspberry Pi, install the 64-bit system")
endif()

if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE RelWithDebInfo)
  set(SHOAL_DEBUG_INFO -g1 CACHE STRING "")
endif()

option(SHOAL_DCHECK "Keep the checks that cost real time" OFF)
option(SHOAL_WERROR "Warnings are errors" OFF)
option(SHOAL_FUZZ "Build fuzz targets with libFuzzer instead of the corpus replayer" OFF)
option(SHOAL_COVERAGE "Count the lines that run (clang)" OFF)
option(SHOAL_QUICK "Objects that are the same in all checkouts, and tests with little optimisation" OFF)
option(SHOAL_TESTS "Define the tests and benchmarks" ON)
option(SHOAL_ALL_TESTS "Not only the basic tests, but also the slow ones, the lints and the benchmarks" OFF)
option(SHOAL_HARDEN "Hardening flags of the release build" OFF)
set(SHOAL_DEBUG_INFO -g CACHE STRING "-g1 is enough for stack traces, and quicker to build")
set(SHOAL_SANITIZE "" CACHE STRING "Sanitizers, as for -fsanitize=")
set(SHOAL_TEST_PREFIX "" CACHE STRING "Before test names, to tell builds apart in one log")

if(CMAKE_VERSION VERSION_LESS 3.21) # which is the first to know C17
  add_compile_options(-std=c17)
else()
  set(CMAKE_C_STANDARD 17)
endif()
set(CMAKE_C_STANDARD_REQUIRED ON)
set(CMAKE_C_EXTENSIONS OFF)
set(CMAKE_C_FLAGS_DEBUG "-Og ${SHOAL_DEBUG_INFO}")
set(CMAKE_C_FLAGS_RELWITHDEBINFO "-O2 ${SHOAL_DEBUG_INFO}")

add_compile_options(-Wall -Wextra -Wpedantic -Wconversion -Wsign-conversion -Wshadow -Wundef -Wvla
  -Wstrict-prototypes -Wmissing-prototypes -Wcast-qual -Wwrite-strings -Wpointer-arith -Wformat=2
  -Wswitch-enum -Wimplicit-fallthrough -Wnull-dereference -fno-strict-aliasing -fno-common)
if(CMAKE_C_COMPILER_ID STREQUAL "GNU")
  add_compile_options(-Wlogical-op -Wduplicated-cond)
endif()
if(SHOAL_WERROR)
  add_compile_options(-Werror)
  if(CMAKE_C_COMPILER_ID STREQUAL "GNU" AND CMAKE_BUILD_TYPE STREQUAL "RelWithDebInfo" AND NOT SHOAL_HARDEN)
    # Their verdict depends on what gcc happens to inline, so they count only in the build that users see.
    add_compile_options(-Wno-error=null-dereference -Wno-error=maybe-uninitialized
      -Wno-error=format-truncation)
  endif()
endif()
if(SHOAL_DCHECK)
  add_compile_definitions(SHOAL_DCHECK=1)
endif()
if(SHOAL_SANITIZE)
  add_compile_options(-fsanitize=${SHOAL_SANITIZE} -fno-omit-frame-pointer)
  add_link_options(-fsanitize=${SHOAL_SANITIZE})
  if(SHOAL_SANITIZE MATCHES "undefined")
    add_compile_options(-fno-sanitize-recover=all)
    if(CMAKE_C_COMPILER_ID STREQUAL "GNU") # as shared libraries, only one of the two obeys log_path
      add_link_options(-static-libasan -static-libubsan)
    endif()
  endif()
endif()
if(SHOAL_COVERAGE) # counters in a mapped file: tests end daemons with SIGKILL
  add_compile_options(-fprofile-instr-generate -fcoverage-mapping -fprofile-update=atomic
    "SHELL:-mllvm -runtime-counter-relocation")
  add_link_options(-fprofile-instr-generate)
endif()
if(SHOAL_FUZZ)
  add_compile_options(-fsanitize=fuzzer-no-link)
endif()
if(SHOAL_HARDEN)
  set(CMAKE_POSITION_INDEPENDENT_CODE ON)
  add_compile_options(-U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=3 -fstack-protector-strong
    -fstack-clash-protection)
  add_compile_options(-fno-semantic-interposition) # with -fPIC alone, no public function is inlined
  if(CMAKE_SYSTEM_PROCESSOR MATCHES "x86_64|AMD64")
    add_compile_options(-fcf-protection)
  endif()
  add_link_options(-pie -Wl,-z,relro,-z,now)
endif()

set(ccache_settings CCACHE_DEPEND=1) # no second run of the preprocessor
if(SHOAL_QUICK)
  list(APPEND ccache_settings CCACHE_BASEDIR=${CMAKE_SOURCE_DIR})
  add_compile_options(-pipe -fdebug-prefix-map=${CMAKE_SOURCE_DIR}=.)
  set(CMAKE_C_ARCHIVE_CREATE "<CMAKE_AR> qcsT <TARGET> <OBJECTS>") # refers to the objects, without copies
  set(CMAKE_C_ARCHIVE_FINISH "")
endif()
find_program(CCACHE ccache)
if(CCACHE)
  set(CMAKE_C_COMPILER_LAUNCHER env ${ccache_settings} "${CCACHE}")
endif()

# Each test is a program of its own: gold links them three times as fast. Releases use the default linker.
include(CheckLinkerFlag)
check_linker_flag(C -fuse-ld=gold HAS_GOLD)
if(HAS_GOLD AND NOT SHOAL_HARDEN AND NOT APPLE)
  add_link_options(-fuse-ld=gold)
endif()

# --- Outside libraries, each for what it is made for (docs/architecture.md).
find_package(PkgConfig REQUIRED)
find_package(Threads REQUIRED)
foreach(pair UV=libuv SODIUM=libsodium MSGPACK=msgpack LMDB=lmdb CMOCKA=cmocka MHD=libmicrohttpd
    JANSSON=jansson CURL=libcurl ARCHIVE=libarchive ZSTD=libzstd MNL=libmnl BPF=libbpf
    SECCOMP=libseccomp YAML=yaml-0.1 CRYPTO=libcrypto SSL=libssl FUSE=fuse3
    NGHTTP2=libnghttp2 PROTOBUF=libprotobuf-c)
  string(REPLACE "=" ";" pair ${pair})
  list(GET pair 0 var)
  list(GET pair 1 module)
  if(APPLE) # only the client is built, and packaging/client/client.cmake names its libraries
    add_library(PkgConfig::${var} INTERFACE IMPORTED)
  else()
    pkg_search_module(${var} REQUIRED IMPORTED_TARGET ${module} ${module}-c) # msgpack has either name
  endif()
endforeach()
# Debian 13 names a relative directory for it, which CMake refuses: the compiler finds the header anyway.
get_target_property(dirs PkgConfig::MSGPACK INTERFACE_INCLUDE_DIRECTORIES)
list(FILTER dirs INCLUDE REGEX "^/")
set_target_properties(PkgConfig::MSGPACK PROPERTIES INTERFACE_INCLUDE_DIRECTORIES "${dirs}")
if(MHD_FOUND AND MHD_VERSION VERSION_LESS 0.9.74) # as in RHEL 9: the former names of two constants
  target_compile_definitions(PkgConfig::MHD INTERFACE MHD_HTTP_CONTENT_TOO_LARGE=MHD_HTTP_PAYLOAD_TOO_LARGE
    MHD_RF_HTTP_1_0_COMPATIBLE_STRICT=MHD_RF_HTTP_VERSION_1_0_ONLY)
endif()
# The shared libarchive loads libxml2, ICU and libstdc++ for formats that Shoal does not use, which is a fifth of
# the time of a short command. Tests run tens of thousands of commands, so their `shoal` has the static one.
find_library(STATIC_ARCHIVE libarchive.a)
if(SHOAL_QUICK AND STATIC_ARCHIVE)
  set(is_shoal $<STREQUAL:$<TARGET_PROPERTY:NAME>,shoal>)
  get_target_property(shared PkgConfig::ARCHIVE INTERFACE_LINK_LIBRARIES)
  set_property(TARGET PkgConfig::ARCHIVE PROPERTY INTERFACE_LINK_LIBRARIES "$<$<NOT:${is_shoal}>:${shared}>"
    "$<${is_shoal}:${STATIC_ARCHIVE};-Wl,--gc-sections;-lzstd;-l:liblzma.so.5;-l:libbz2.so.1;-l:libz.so.1>")
endif()
find_library(IPSEC_MB IPSec_MB) # x86 only; the data path falls back to libsodium without it
if(NOT IPSEC_MB)
  set(IPSEC_MB "")
endif()

# --- Folders. shoal_library(NAME DIR d [ROOMS ..] USES .. LIBS .. [PURE] [PURE_FILES ..])
#   ROOMS       subfolders that belong to the same library
#   USES        our own libraries that this folder may include: the architecture, checked by tests/lint
#   LIBS        outside libraries
#   PURE        strict C17 without _GNU_SOURCE; undefined symbols are checked against an allow-list
#   PURE_FILES  the same for single files of a folder that also has drivers
# A folder without .c files holds the headers that its subfolders implement, as runtime/ does.
set(SHOAL_INCLUDE_TABLE "")
function(shoal_library name)
  cmake_parse_arguments(L "PURE" "DIR" "ROOMS;USES;LIBS;PURE_FILES" ${ARGN})
  list(TRANSFORM L_ROOMS PREPEND ${L_DIR}/)
  set(dirs ${L_ROOMS} ${L_DIR})
  list(TRANSFORM dirs APPEND /*.c OUTPUT_VARIABLE patterns)
  file(GLOB sources CONFIGURE_DEPENDS ${patterns})
  list(FILTER sources EXCLUDE REGEX "/main(_client)?\\.c$|\\.bpf\\.c$|/chaos/sim/cluster/")
  set(uses "")
  foreach(u ${L_USES})
    list(APPEND uses shoal_${u})
  endforeach()
  if(sources)
    set(scope PUBLIC)
    add_library(shoal_${name} STATIC ${sources})
    if(NOT L_PURE)
      target_compile_definitions(shoal_${name} PRIVATE _GNU_SOURCE
        $<$<BOOL:${IPSEC_MB}>:SHOAL_HAVE_IPSEC_MB=1>)
      foreach(f ${L_PURE_FILES})
        if(EXISTS ${CMAKE_SOURCE_DIR}/${L_DIR}/${f})
          set_source_files_properties(${L_DIR}/${f} PROPERTIES COMPILE_OPTIONS "-U_GNU_SOURCE")
        endif()
      endforeach()
    endif()
  else()
    set(scope INTERFACE)
    add_library(shoal_${name} INTERFACE)
  endif()
  target_include_directories(shoal_${name} ${scope} ${CMAKE_SOURCE_DIR})
  target_link_libraries(shoal_${name} ${scope} ${uses} ${L_LIBS})
  set(pure_files ${L_PURE_FILES})
  if(L_PURE)
    set(pure_files "*")
  endif()
  list(JOIN L_USES "," uses_text)
  list(JOIN pure_files "," pure_text)
  foreach(dir ${dirs})
    string(APPEND SHOAL_INCLUDE_TABLE "${name}|${dir}|${uses_text}|${pure_text}\n")
  endforeach()
  set(SHOAL_INCLUDE_TABLE "${SHOAL_INCLUDE_TABLE}" PARENT_SCOPE)
endfunction()

# shoal_embed(SOURCE MACRO FILE [ITS SOURCES..]): SOURCE takes in FILE with .incbin. ccache does not see
# that, so a checksum of the file, or of what it is built from, is part of the compiler's command.
function(shoal_embed source macro file)
  set(inputs ${ARGN})
  if(NOT inputs)
    set(inputs ${file})
  endif()
  set(sums "")
  foreach(input ${inputs})
    file(MD5 ${input} sum)
    string(APPEND sums ${sum})
  endforeach()
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${inputs})
  set_source_files_properties(${source} PROPERTIES COMPILE_DEFINITIONS "${macro}=\"${file}\";EMBEDDED=0x${sums}")
endfunction()

shoal_library(base DIR base ROOMS collections fields text time PURE
  LIBS PkgConfig::MSGPACK PkgConfig::JANSSON PkgConfig::SODIUM m)
set_source_files_properties(base/version.c PROPERTIES COMPILE_DEFINITIONS VERSION="${PROJECT_VERSION}")
shoal_library(base_sys DIR base/sys USES base LIBS PkgConfig::UV)
shoal_library(base_threads DIR base/threads USES base LIBS PkgConfig::UV Threads::Threads)
shoal_library(base_web DIR base/web USES base base_sys LIBS PkgConfig::CURL)
shoal_library(raft DIR raft PURE USES base)
shoal_library(gossip DIR gossip PURE USES base)

shoal_library(overlaynet_address DIR overlaynet/address PURE USES base)
shoal_library(overlaynet_wire DIR overlaynet/wire PURE USES base overlaynet_address)
shoal_library(overlaynet_path DIR overlaynet/path PURE USES base overlaynet_address)
shoal_library(overlaynet_names DIR overlaynet/names PURE USES base overlaynet_address)
shoal_library(overlaynet_rules DIR overlaynet/rules PURE USES base overlaynet_address overlaynet_names)
shoal_embed(overlaynet/rules/egress.c RULES_FILE ${CMAKE_SOURCE_DIR}/overlaynet/rules/egress.nft)
shoal_library(overlaynet_datapath DIR overlaynet/datapath USES base base_sys overlaynet_address overlaynet_wire overlaynet_path
  LIBS PkgConfig::SODIUM Threads::Threads ${IPSEC_MB})
shoal_library(overlaynet_kernel DIR overlaynet/kernel
  USES base base_sys overlaynet_address overlaynet_wire overlaynet_rules overlaynet_datapath
  LIBS PkgConfig::MNL PkgConfig::BPF Threads::Threads)
shoal_library(overlaynet_control DIR overlaynet/control
  USES base base_sys base_threads overlaynet_address overlaynet_wire overlaynet_path overlaynet_rules overlaynet_datapath
       overlaynet_kernel LIBS PkgConfig::UV)
shoal_library(overlaynet_services DIR overlaynet/services
  USES base base_sys base_threads overlaynet_address overlaynet_names overlaynet_rules overlaynet_kernel overlaynet_control
  LIBS PkgConfig::UV)
shoal_library(overlaynet DIR overlaynet
  USES base overlaynet_address overlaynet_wire overlaynet_path overlaynet_names overlaynet_rules overlaynet_datapath
       overlaynet_kernel overlaynet_control overlaynet_services)

shoal_library(runtime_spec DIR runtime/spec PURE USES base)
shoal_library(runtime_host DIR runtime/host USES base base_sys runtime_spec
  LIBS PkgConfig::MNL PkgConfig::UV PkgConfig::SECCOMP PkgConfig::YAML PkgConfig::CRYPTO)
shoal_library(runtime_image DIR runtime/image USES base base_sys base_web runtime_spec runtime_host
  LIBS PkgConfig::CURL PkgConfig::SSL PkgConfig::ARCHIVE)
shoal_library(runtime_dockerfile DIR runtime/dockerfile PURE USES base runtime_spec)
shoal_library(runtime_serve DIR runtime/serve USES base base_sys runtime_spec runtime_host runtime_image
  LIBS PkgConfig::MHD crypt PURE_FILES logins.c route.c)
shoal_library(runtime_volume DIR runtime/volume USES base base_sys runtime_spec runtime_host
  PURE_FILES volume_way.c)
shoal_library(runtime_log DIR runtime/log USES base base_sys runtime_host PURE_FILES log_lines.c)
shoal_library(runtime_copy DIR runtime/copy USES base base_sys runtime_spec runtime_host
  LIBS PkgConfig::ARCHIVE)
shoal_library(runtime_container DIR runtime/container ROOMS bundle stream
  USES base base_sys base_threads runtime_spec runtime_host runtime_image runtime_volume runtime_log runtime_copy
  LIBS PkgConfig::UV PkgConfig::CURL)
shoal_library(runtime_build DIR runtime/build
  USES base base_sys runtime_spec runtime_host runtime_image runtime_copy runtime_container runtime_dockerfile
  PURE_FILES proxies.c)
shoal_library(runtime_calls DIR runtime/calls
  USES base base_sys runtime_spec runtime_host runtime_image runtime_build runtime_serve runtime_volume
       runtime_container)
shoal_library(runtime DIR runtime
  USES base runtime_spec runtime_host runtime_image runtime_volume runtime_log runtime_container
       runtime_build runtime_serve runtime_calls)

shoal_library(chaos_scenario DIR chaos/scenario ROOMS search sites PURE USES base overlaynet_address)
shoal_library(chaos_lab DIR chaos/lab ROOMS sites
  USES base base_sys base_web chaos_scenario overlaynet_address overlaynet_rules overlaynet_kernel
  LIBS PkgConfig::CURL PkgConfig::MHD Threads::Threads)
# Loaded into the daemons of a lab; a part of the program itself, so it is not installed.
add_library(chaos_preload MODULE chaos/lab/preload/preload.c)
target_compile_definitions(chaos_preload PRIVATE _GNU_SOURCE)
target_include_directories(chaos_preload PRIVATE ${CMAKE_SOURCE_DIR})
# _FORTIFY_SOURCE makes inline functions of some of those that this library replaces.
target_compile_options(chaos_preload PRIVATE -fno-sanitize=all "SHELL:-U _FORTIFY_SOURCE")
target_link_options(chaos_preload PRIVATE -fno-sanitize=all)
add_dependencies(shoal_chaos_lab chaos_preload)
set_source_files_properties(chaos/lab/fault_preload.c PROPERTIES OBJECT_DEPENDS chaos_preload)
shoal_embed(chaos/lab/fault_preload.c PRELOAD_FILE $<TARGET_FILE:chaos_preload>
  ${CMAKE_SOURCE_DIR}/chaos/lab/preload/preload.c ${CMAKE_SOURCE_DIR}/chaos/lab/preload/preload.h)

shoal_library(node_object DIR node/shared/object ROOMS text PURE USES base)
shoal_library(node_remote DIR node/shared/remote USES base base_sys
  LIBS PkgConfig::SSL PkgConfig::CRYPTO PURE_FILES api_url.c credential.c log_position.c)
shoal_library(node_ui DIR node/client/ui USES base node_remote LIBS PkgConfig::MHD)
file(GLOB page_files CONFIGURE_DEPENDS node/client/ui/page/*)
shoal_embed(node/client/ui/files.c PAGE_DIR ${CMAKE_SOURCE_DIR}/node/client/ui/page ${page_files})
shoal_library(node_store DIR node/shared/store USES base node_object LIBS PkgConfig::LMDB PURE_FILES store.c)
shoal_library(node_oidc DIR node/shared/oidc USES base node_object node_store LIBS PkgConfig::CRYPTO PURE_FILES issuer.c)
shoal_library(node_translate DIR node/shared/translate PURE USES base node_object runtime_spec)
shoal_library(node_https DIR node/shared/https PURE USES base node_object LIBS PkgConfig::CRYPTO)
shoal_embed(node/shared/https/scripts.c SCRIPTS_DIR ${CMAKE_SOURCE_DIR}/node/shared/https
  ${CMAKE_SOURCE_DIR}/node/shared/https/start.sh ${CMAKE_SOURCE_DIR}/node/shared/https/check.sh
  ${CMAKE_SOURCE_DIR}/node/shared/https/export.sh)
shoal_library(node_report DIR node/shared/report PURE USES base node_object node_https)
shoal_library(node_https_watch DIR node/worker/https_watch USES base runtime node_https
  LIBS PkgConfig::UV PkgConfig::SSL)

shoal_library(node_control_plan DIR node/manager/control/plan PURE USES base node_object node_store)
shoal_library(node_control_allocate DIR node/manager/control/allocate PURE
  USES base overlaynet_address node_object node_store node_control_plan)
shoal_library(node_control_volumes DIR node/manager/control/volumes PURE
  USES base node_object node_store node_control_plan)
shoal_library(node_control_schedule DIR node/manager/control/schedule PURE
  USES base overlaynet_address node_object node_store node_control_plan node_control_volumes)
shoal_library(node_control_tasks DIR node/manager/control/tasks PURE
  USES base node_object node_store node_https node_control_plan node_control_allocate node_control_volumes
       node_control_schedule)
shoal_library(node_control_policy DIR node/manager/control/policy PURE
  USES base node_object node_control_plan node_control_schedule node_control_tasks)
shoal_library(node_control_copies DIR node/manager/control/copies PURE
  USES base node_object node_store node_https node_control_plan node_control_volumes node_control_schedule)
shoal_library(node_control_keys DIR node/manager/control/keys PURE USES node_control_plan)
shoal_library(node_control_scope DIR node/manager/control/scope PURE
  USES base node_object node_store node_https node_control_plan node_control_policy node_control_volumes runtime_spec)
shoal_library(node_control_admit DIR node/manager/control/admit PURE
  USES base overlaynet_address node_object node_store node_https node_control_plan node_control_allocate
       node_control_schedule node_control_tasks node_control_policy node_control_keys node_control_volumes
       node_identity overlaynet_names node_oidc runtime_spec node_translate node_control_copies node_control_scope)
shoal_library(node_control_stacks DIR node/manager/control/stacks ROOMS backups PURE
  USES base node_object node_store node_https node_control_plan node_control_tasks node_control_policy
       node_control_admit node_control_copies node_control_schedule node_control_volumes node_oidc)
shoal_library(node_control_follow DIR node/manager/control/follow PURE
  USES base node_object node_control_tasks node_control_admit node_control_stacks)
shoal_library(node_control_explain DIR node/manager/control/explain PURE
  USES base node_object node_oidc node_https node_report node_release node_store node_control_stacks node_control_plan node_control_schedule node_control_tasks
       node_control_policy node_control_volumes node_control_copies node_control_allocate node_control_maintenance node_control_scope overlaynet_address)
shoal_library(node_control_maintenance DIR node/manager/control/maintenance PURE
  USES base node_object node_store node_release node_control_plan node_control_admit)
shoal_library(node_control_operations DIR node/manager/control/operations PURE
  USES base node_object node_store node_control_plan node_control_tasks node_control_keys node_control_admit
       node_control_stacks node_control_explain node_control_maintenance node_control_policy node_control_copies
       node_control_volumes)
shoal_library(node_control_dispatch DIR node/manager/control/dispatch PURE
  USES base node_object node_store node_control_plan node_control_allocate)
shoal_library(node_control_reconcile DIR node/manager/control/reconcile PURE
  USES base node_object node_store node_control_plan node_control_allocate node_control_tasks node_control_policy
       node_control_keys node_control_volumes node_control_copies node_control_stacks node_control_schedule)
shoal_library(node_control DIR node/manager/control PURE
  USES node_object node_store node_control_plan node_control_allocate node_control_schedule
       node_control_tasks node_control_policy node_control_keys node_control_admit node_control_explain
       node_control_dispatch node_control_reconcile node_control_volumes node_control_copies node_control_stacks
       node_control_maintenance node_control_operations node_control_follow)

shoal_library(node_history DIR node/manager/history PURE
  USES base node_object node_https node_report node_control_plan node_control_tasks node_control_maintenance
       node_control_explain node_control_operations)

shoal_library(node_identity DIR node/shared/identity PURE USES base node_object)
shoal_library(node_backup DIR node/shared/backup USES base base_sys node_object node_store node_identity
  LIBS PkgConfig::ZSTD PURE_FILES restore.c)
shoal_library(node_driver DIR node/transport/driver USES base raft gossip LIBS PkgConfig::UV
  PURE_FILES gossip_detour.c raft_lateness.c)
shoal_library(node_link DIR node/transport/link USES base base_sys node_identity node_driver
  LIBS PkgConfig::UV PkgConfig::CRYPTO
  PURE_FILES attempts.c frame.c hello.c msg.c mux.c queue.c relay_head.c sched.c stream.c)
shoal_library(node_manager DIR node/manager/role
  USES base base_sys raft node_object node_store node_control_plan node_control_admit
       node_control_dispatch node_control node_identity node_driver node_link LIBS PkgConfig::UV)
shoal_library(node_agent DIR node/worker/agent
  USES base base_sys node_object runtime_spec runtime_image runtime overlaynet_names overlaynet node_translate
  LIBS PkgConfig::UV
  PURE_FILES agent.c exclusive_resources.c ports.c runner.c runner_prepull.c runner_status.c data.c)
shoal_library(node_local DIR node/worker/local
  USES base base_sys node_object node_report runtime_spec runtime overlaynet_address overlaynet_names overlaynet
  LIBS PkgConfig::UV PURE_FILES interface.c policy.c ports.c record.c subnets.c)

shoal_library(node_package_cache DIR node/daemon/maintenance/package_cache USES base base_sys runtime_host node_object node_release)

shoal_library(node_notify DIR node/daemon/notify USES base base_sys base_threads base_web node_object node_history
  PURE_FILES answer.c)

shoal_library(node_api_json DIR node/daemon/api/json USES base runtime LIBS PkgConfig::UV)
shoal_library(node_api_http DIR node/daemon/api/http
  USES base base_sys node_object node_remote node_store node_control_admit node_control_scope node_backup node_api_json node_history
       runtime_spec
  LIBS PkgConfig::UV PkgConfig::MHD PkgConfig::CRYPTO PkgConfig::ZSTD)
shoal_library(node_api_images DIR node/daemon/api/images
  USES base base_sys runtime_image runtime_dockerfile runtime node_object node_control_tasks node_agent
       node_local node_api_json node_api_http node_peer)
# Generated now and not during the build, because the lints read the header too.
find_program(PROTOC NAMES protoc-c protoc REQUIRED)
set(proto ${CMAKE_SOURCE_DIR}/node/daemon/api/buildkit/buildkit.proto)
set(generated ${CMAKE_BINARY_DIR}/generated)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${proto})
if(${proto} IS_NEWER_THAN ${generated}/buildkit.pb-c.c)
  file(MAKE_DIRECTORY ${generated})
  execute_process(COMMAND ${PROTOC} --c_out=${generated} buildkit.proto
    WORKING_DIRECTORY ${CMAKE_SOURCE_DIR}/node/daemon/api/buildkit RESULT_VARIABLE failure)
  if(failure)
    message(FATAL_ERROR "${PROTOC} cannot translate ${proto}")
  endif()
  file(READ ${generated}/buildkit.pb-c.h header) # clang's -Wcast-qual would object to its initialisers
  string(REPLACE "(char *)protobuf" "(char *)(uintptr_t)protobuf" header "${header}")
  file(WRITE ${generated}/buildkit.pb-c.h "${header}")
endif()
add_library(buildkit_messages STATIC ${generated}/buildkit.pb-c.c)
target_compile_options(buildkit_messages PRIVATE -w)
target_include_directories(buildkit_messages SYSTEM PUBLIC ${generated})
target_link_libraries(buildkit_messages PUBLIC PkgConfig::PROTOBUF)
shoal_library(node_api_buildkit DIR node/daemon/api/buildkit
  USES base base_sys runtime_host runtime_dockerfile runtime node_local node_api_http node_api_images
  LIBS buildkit_messages PkgConfig::NGHTTP2)
shoal_library(node_api_containers DIR node/daemon/api/containers
  USES base base_sys runtime_spec runtime runtime_volume node_object node_control_plan node_local node_api_json
       node_api_http node_api_images node_peer node_remote node_control_tasks node_control_volumes node_logs)
shoal_library(node_api_cluster DIR node/daemon/api/cluster
  USES base base_sys overlaynet_address node_object node_control_allocate node_control_tasks node_control_explain
       node_control_plan node_control_admit node_store node_identity node_oidc node_backup node_link node_local node_api_json
       node_api_http node_api_images node_api_containers node_control_stacks node_control_schedule node_https node_peer
       node_control_maintenance node_control_policy node_control_follow node_package_cache node_control_volumes)
shoal_library(node_api_system DIR node/daemon/api/system
  USES base node_object base_sys overlaynet_address runtime runtime_image node_control_tasks node_control_explain node_api_json node_api_http
       node_api_containers node_api_cluster node_control_stacks node_control_operations node_history node_notify
       node_report node_https)
shoal_library(node_api_routes DIR node/daemon/api/routes
  USES base node_object node_api_http node_api_images node_api_containers node_api_cluster node_api_system
       node_api_buildkit)
shoal_library(node_api DIR node/daemon/api
  USES runtime node_object node_api_json node_api_http node_api_images node_api_containers node_api_cluster
       node_api_system node_api_routes node_peer)

shoal_library(node_release DIR node/shared/release PURE USES base)
shoal_embed(node/shared/release/installer.c INSTALLER_FILE ${CMAKE_SOURCE_DIR}/packaging/shoal-install)

shoal_library(node_options DIR node/shared/options USES base PURE_FILES args.c suggest.c)
shoal_library(node_cli_output DIR node/client/cli/output USES base base_sys)
shoal_library(node_cli_client DIR node/client/cli/client
  USES base base_sys base_web node_object node_remote node_options node_cli_output node_cli_spec
  LIBS PkgConfig::CURL PURE_FILES json_values.c)
shoal_library(node_cli_spec DIR node/client/cli/spec
  USES base base_sys node_object node_https node_options node_cli_output
  PURE_FILES access.c caps.c list.c mounts.c parts.c ports.c texts.c ulimit.c value.c words.c)
shoal_library(node_stack_compose DIR node/client/stack/compose PURE USES base LIBS PkgConfig::YAML)
shoal_library(node_stack_file DIR node/client/stack/file
  USES base node_object node_cli_output node_cli_client node_cli_spec node_stack_compose
  PURE_FILES as_compose.c build.c clone.c container.c file.c mounts.c paths.c paths_apply.c paths_writers.c reader.c
             service.c settings.c stack.c)
shoal_library(node_stack_plan DIR node/client/stack/plan
  USES base base_sys node_object node_https node_cli_output node_cli_client node_cli_spec
       node_stack_compose node_stack_file PURE_FILES diff.c kept.c point_rows.c renames.c rewind_rules.c warnings.c)
shoal_library(node_stack_build DIR node/client/stack/build
  USES base base_sys runtime_dockerfile node_object node_cli_output node_cli_client node_stack_file node_stack_plan
  LIBS PkgConfig::ARCHIVE)
shoal_library(node_stack_import DIR node/client/stack/import
  USES base base_sys node_object node_cli_client node_stack_file node_stack_plan
  PURE_FILES compare.c plan.c proc_text.c sharing.c steps.c)
shoal_library(node_setup DIR node/client/setup
  USES base base_sys base_web node_release node_remote node_cli_output node_cli_client LIBS PkgConfig::CURL
  PURE_FILES checks.c facts.c script.c setup.c)
shoal_embed(node/client/setup/script.c MACHINE_FILE ${CMAKE_SOURCE_DIR}/node/client/setup/machine.sh)
shoal_library(node_cli DIR node/client/cli ROOMS cluster containers images networks services stacks system volumes
  USES base base_sys node_ui node_https node_backup
       node_object node_options node_cli_output node_cli_client node_cli_spec node_stack_file node_stack_plan
       node_stack_build node_stack_import node_stack_compose node_setup node_remote
       node_release LIBS PkgConfig::ARCHIVE)
shoal_library(node_tools DIR node/tools
  USES base base_sys runtime_copy runtime chaos_scenario chaos_lab node_options node_cli_output node_cli_client
       node_cli_spec node_cli)

shoal_library(node_logs DIR node/worker/logs USES base base_sys node_object node_remote runtime
  LIBS PkgConfig::UV PkgConfig::ARCHIVE PURE_FILES journald.c progress.c queue.c syslog.c)
shoal_library(node_space DIR node/worker/space USES base base_sys runtime node_peer LIBS PkgConfig::UV
  PURE_FILES space_rules.c)
shoal_library(node_host DIR node/worker/host USES base base_sys overlaynet_address overlaynet_rules overlaynet_kernel node_object node_space
  runtime_host
  LIBS PkgConfig::UV)
shoal_library(node_floating DIR node/worker/floating USES base base_sys overlaynet_wire overlaynet_kernel node_object node_host
  LIBS PkgConfig::UV PURE_FILES holding.c hook_schedule.c)
shoal_library(node_peer DIR node/worker/peer
  USES base base_sys runtime runtime_host node_object node_report node_link node_agent LIBS PkgConfig::UV
  PURE_FILES image_fallback.c image_relay.c image_search.c registry_silence.c)
shoal_library(node_mirror_points DIR node/worker/mirror/points PURE USES base)
shoal_library(node_mirror_protocol DIR node/worker/mirror/protocol PURE USES base node_object node_mirror_points)
shoal_library(node_mirror DIR node/worker/mirror USES base base_sys node_object node_mirror_points node_mirror_protocol)
shoal_library(node_mirror_program DIR node/worker/mirror/program
  USES base base_sys runtime_host node_link node_object node_mirror_points node_mirror_protocol node_mirror LIBS PkgConfig::FUSE Threads::Threads)
shoal_library(node_volumes DIR node/worker/volumes
  USES base base_sys base_threads runtime_host runtime_volume runtime node_object node_space node_peer node_mirror
       node_mirror_protocol runtime_copy runtime_spec node_translate node_agent
  LIBS PkgConfig::UV PkgConfig::SECCOMP PURE_FILES restic_output.c)
shoal_library(node_task_api DIR node/worker/task_api
  USES base base_sys runtime node_object node_store node_host node_peer LIBS PkgConfig::UV)
shoal_library(node_task_tokens DIR node/worker/task_tokens
  USES base base_sys runtime_host runtime node_object node_oidc node_peer LIBS PkgConfig::UV)
shoal_library(node_member DIR node/daemon/member
  USES base base_sys node_volumes node_floating node_history gossip overlaynet overlaynet_address runtime runtime_volume node_object node_store
       node_control_admit node_control_copies node_control_explain node_control_plan node_control_volumes node_identity node_backup node_driver node_link node_manager node_agent
       node_host node_peer node_oidc node_task_tokens
  LIBS PkgConfig::UV PURE_FILES member_list.c member_strain.c)
shoal_library(node_maintenance DIR node/daemon/maintenance
  USES base base_sys runtime_host node_object node_release node_control_maintenance node_package_cache node_host node_peer
       node_manager node_member LIBS PkgConfig::UV)
shoal_embed(node/daemon/maintenance/machine.c GUARD_FILE ${CMAKE_SOURCE_DIR}/node/daemon/maintenance/guard.sh)
shoal_library(node_catalog DIR node/daemon/catalog
  USES base base_sys base_threads runtime_host runtime node_object node_https node_control_plan node_control_stacks node_manager
       node_peer node_agent node_volumes node_member LIBS PkgConfig::UV PURE_FILES entries.c)
shoal_library(node DIR node/daemon
  USES base base_sys base_threads overlaynet_address overlaynet runtime runtime_host node_object node_control_allocate
       node_control_admit node_control_follow node_backup node_manager node_agent node_local node_api node_options
       node_logs node_https_watch node_space node_host node_peer node_member node_volumes node_maintenance
       node_task_api node_report node_control_explain node_control_operations node_control_plan node_history node_notify
       node_catalog
  LIBS PkgConfig::UV)
shoal_library(node_main DIR node USES node node_cli node_tools) # main.c, main_client.c

shoal_library(sim DIR chaos/sim USES base raft)
shoal_library(sim_raft DIR chaos/sim/raft USES base raft chaos_scenario sim)
shoal_library(sim_gossip DIR chaos/sim/gossip USES base gossip)
shoal_library(sim_mirror DIR chaos/sim/mirror USES base node_mirror_points node_mirror_protocol sim)
shoal_library(sim_cluster DIR chaos/sim/cluster
  USES base base_sys base_threads raft gossip overlaynet runtime runtime_volume chaos_scenario node_object node_store node_identity
       node_driver node_link node_manager node_agent node_host node_peer node_member node_volumes
       node_control_plan node_control_tasks node_control_dispatch node_control_stacks node_control_volumes node_backup sim
       node_control_explain node_control_allocate node_control_operations node_control_schedule
       node_task_tokens node_floating overlaynet_wire overlaynet_kernel node_mirror_protocol node node_notify node_history)
file(WRITE ${CMAKE_BINARY_DIR}/include-table.txt "${SHOAL_INCLUDE_TABLE}")

if(EXISTS ${CMAKE_SOURCE_DIR}/node/main.c)
  add_executable(shoal node/main.c)
  target_compile_definitions(shoal PRIVATE _GNU_SOURCE)
  target_link_libraries(shoal PRIVATE shoal_node_main)
  # Only main.c knows the commit, so a new commit rebuilds no library and no test.
  add_custom_target(commit BYPRODUCTS generated/commit.h COMMAND ${CMAKE_COMMAND}
    -DSOURCE=${CMAKE_SOURCE_DIR} -DHEADER=generated/commit.h -P ${CMAKE_SOURCE_DIR}/packaging/commit.cmake)
  add_dependencies(shoal commit)
  target_include_directories(shoal PRIVATE ${CMAKE_BINARY_DIR}/generated)
  # The manual page is what the commands say of themselves.
  add_custom_command(OUTPUT shoal.1 COMMAND shoal help --roff > shoal.1 DEPENDS shoal)
  add_custom_target(manual ALL DEPENDS shoal.1)
  foreach(unit shoal.service shoal-containers.service)
    install(CODE "
      set(unit \"\${CMAKE_INSTALL_PREFIX}/lib/systemd/system/${unit}\") # the prefix is known now
      configure_file(${CMAKE_SOURCE_DIR}/packaging/${unit} \"\$ENV{DESTDIR}\${unit}\" @ONLY)
      list(APPEND CMAKE_INSTALL_MANIFEST_FILES \"\${unit}\")")
  endforeach()
  add_executable(shoal-mirror node/worker/mirror/program/main.c)
  target_link_libraries(shoal-mirror PRIVATE shoal_node_mirror_program)
  target_link_options(shoal-mirror PRIVATE -Wl,--as-needed) # it locks all that it has loaded in memory
  add_dependencies(shoal shoal-mirror)
  install(TARGETS shoal-mirror RUNTIME DESTINATION lib/shoal)
  install(TARGETS shoal RUNTIME DESTINATION bin)
  install(PROGRAMS packaging/shoal-install DESTINATION lib/shoal)
  install(DIRECTORY packaging/hooks DESTINATION share/doc/shoal USE_SOURCE_PERMISSIONS)
  install(FILES ${CMAKE_BINARY_DIR}/shoal.1 DESTINATION share/man/man1)
  install(FILES docs/man/shoal-daemon.8 DESTINATION share/man/man8)
  install(FILES packaging/completion/shoal.bash DESTINATION share/bash-completion/completions RENAME shoal)
  install(FILES packaging/completion/_shoal DESTINATION share/zsh/site-functions)
  install(FILES packaging/completion/shoal.fish DESTINATION share/fish/vendor_completions.d)
  include(packaging/deb.cmake)
  include(packaging/client/client.cmake)
endif()

# The simulator as a program; some of its seeds are tests.
foreach(world raft mirror)
  add_executable(sim_${world} chaos/sim/${world}/main.c)
  target_compile_definitions(sim_${world} PRIVATE _GNU_SOURCE)
  target_link_libraries(sim_${world} PRIVATE shoal_sim_${world})
endforeach()

# Whole clusters: its own definitions of libuv, disks, runtime and overlay come first, so that
# the linker takes nothing of the real ones.
file(GLOB sim_cluster_sources CONFIGURE_DEPENDS chaos/sim/cluster/*.c)
list(FILTER sim_cluster_sources EXCLUDE REGEX "/memory\\.c$")
add_executable(sim_cluster ${sim_cluster_sources}
  chaos/sim/clock.c chaos/sim/disk_mem.c chaos/sim/nat.c chaos/sim/net.c chaos/sim/program.c
  chaos/sim/trace.c)
target_compile_definitions(sim_cluster PRIVATE _GNU_SOURCE)
target_link_libraries(sim_cluster PRIVATE shoal_node shoal_node_mirror_protocol shoal_chaos_scenario)
foreach(function wal_config_defaults setsockopt rows_assign nftw host_address_broadcast link_send
    host_networks_read host_address_has_ip6 link_drop gossip_step uname sysconf send fd_close getifaddrs
    enroll_on_request identity_save identity_save_membership crypto_sign_verify_detached crypto_scalarmult
    control_new service_reconcile) # each has a __wrap_ in chaos/sim/cluster
  target_link_options(sim_cluster PRIVATE -Wl,--wrap=${function})
endforeach()
if(NOT SHOAL_SANITIZE)
  target_sources(sim_cluster PRIVATE chaos/sim/cluster/memory.c)
  target_link_options(sim_cluster PRIVATE -Wl,--wrap=malloc,--wrap=calloc,--wrap=realloc,--wrap=free)
endif()
install(TARGETS sim_cluster RUNTIME DESTINATION lib/shoal OPTIONAL) # for `shoal chaos sim`

if(SHOAL_TESTS AND NOT APPLE)
  include(tests/tests.cmake)
endif()
