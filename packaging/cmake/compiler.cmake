# The flags of the compiler and the linker, by the options of the top CMakeLists.txt.
if(NOT (CMAKE_C_COMPILER_ID STREQUAL "GNU" AND CMAKE_C_COMPILER_VERSION VERSION_GREATER_EQUAL 16) AND
   NOT (CMAKE_C_COMPILER_ID STREQUAL "Clang" AND CMAKE_C_COMPILER_VERSION VERSION_GREATER_EQUAL 20))
  message(FATAL_ERROR "Shoal needs GCC 16 or Clang 20, and ${CMAKE_C_COMPILER} is ${CMAKE_C_COMPILER_ID} "
    "${CMAKE_C_COMPILER_VERSION}. Delete ${CMAKE_BINARY_DIR}, and name a newer compiler in the variable CC.")
endif()
set(CMAKE_C_STANDARD 23)
set(CMAKE_C_STANDARD_REQUIRED ON)
set(CMAKE_C_EXTENSIONS OFF)
set(CMAKE_C_FLAGS_DEBUG "-Og ${SHOAL_DEBUG_INFO}")
set(CMAKE_C_FLAGS_RELWITHDEBINFO "-O2 ${SHOAL_DEBUG_INFO}")

add_compile_options(-Wall -Wextra -Wpedantic -Wconversion -Wsign-conversion -Wshadow -Wundef -Wvla
  -Wstrict-prototypes -Wmissing-prototypes -Wcast-qual -Wwrite-strings -Wpointer-arith -Wformat=2
  -Wswitch-enum -Wimplicit-fallthrough -Wnull-dereference -fno-strict-aliasing -fno-common)
if(CMAKE_C_COMPILER_ID STREQUAL "GNU")
  add_compile_options(-Wlogical-op -Wduplicated-cond)
  add_compile_options(-fzero-init-padding-bits=all) # or { 0 } clears only the first member of a union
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
  add_link_options($<$<STREQUAL:$<TARGET_PROPERTY:TYPE>,EXECUTABLE>:-pie> -Wl,-z,relro,-z,now)
endif()

set(ccache_settings CCACHE_DEPEND=1) # no second run of the preprocessor
if(SHOAL_QUICK OR (SHOAL_WERROR AND SHOAL_HARDEN)) # the builds for tests: all checkouts share their objects
  list(APPEND ccache_settings CCACHE_BASEDIR=${CMAKE_SOURCE_DIR})
endif()
if(SHOAL_QUICK)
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
if(HAS_GOLD AND NOT SHOAL_HARDEN AND NOT SHOAL_FUZZ AND NOT APPLE) # gold warns about the symbols of clang's ASan
  add_link_options(-fuse-ld=gold)
endif()
