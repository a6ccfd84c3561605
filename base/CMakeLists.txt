shoal_library(base DIR . PURE FOLDERS collections fields previous text time LIBS PkgConfig::MSGPACK PkgConfig::JANSSON
  PkgConfig::SODIUM unistring m)
shoal_library(base_sys DIR sys USES base LIBS PkgConfig::UV)
shoal_library(base_threads DIR threads USES base LIBS PkgConfig::UV Threads::Threads)
shoal_library(base_web DIR web USES base base_sys LIBS PkgConfig::CURL)
shoal_library(base_crypto DIR crypto USES base LIBS PkgConfig::CRYPTO)
set_source_files_properties(version.c PROPERTIES COMPILE_DEFINITIONS VERSION="${PROJECT_VERSION}")
if(APPLE) # only nodes use these
  set_source_files_properties(sys/linux.c sys/mount_tree.c sys/socket_address.c sys/state_file.c sys/tcp_diag.c
    PROPERTIES HEADER_FILE_ONLY ON)
endif()
