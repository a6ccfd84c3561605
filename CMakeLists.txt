cmake_minimum_required(VERSION 4.4)
project(shoal VERSION 0.17.0 LANGUAGES C)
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

include(packaging/cmake/compiler.cmake)
include(packaging/cmake/dependencies.cmake)
include(packaging/cmake/library.cmake)

# Programs and libraries are found at the top of the build folder.
foreach(kind RUNTIME LIBRARY ARCHIVE)
  set(CMAKE_${kind}_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
endforeach()

add_subdirectory(base)
add_subdirectory(raft)
add_subdirectory(gossip)
add_subdirectory(mirror)
add_subdirectory(overlaynet)
add_subdirectory(runtime)
add_subdirectory(node)
add_subdirectory(chaos)

# For the lints: each folder, its library, and what that may use.
get_property(table GLOBAL PROPERTY INCLUDE_TABLE)
file(WRITE ${CMAKE_BINARY_DIR}/include-table.txt "${table}")

include(packaging/install.cmake)
include(packaging/deb.cmake)
include(packaging/client/client.cmake)

if(SHOAL_TESTS AND NOT APPLE)
  enable_testing()
  add_subdirectory(tests)
endif()
