# Outside libraries, each for what it is made for (docs/architecture.md).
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
    "$<${is_shoal}:${STATIC_ARCHIVE};-Wl,--gc-sections;-lzstd;-l:liblzma.so.5;-l:libbz2.so.1;-l:libz.so.1>"
    "$<${is_shoal}:-Wl,--as-needed;-l:libnettle.so.8>") # the digests that libarchive 3.7 always refers to
endif()
find_library(IPSEC_MB IPSec_MB) # x86 only; the data path falls back to libsodium without it
if(NOT IPSEC_MB)
  set(IPSEC_MB "")
endif()
