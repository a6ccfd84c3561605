shoal_library(runtime_spec DIR spec PURE USES base)
shoal_library(runtime_host DIR host USES base base_sys runtime_spec LIBS PkgConfig::MNL PkgConfig::UV PkgConfig::SECCOMP
  PkgConfig::YAML PkgConfig::CRYPTO)
shoal_library(runtime_image DIR image USES base base_sys base_web runtime_spec runtime_host LIBS PkgConfig::CURL
  PkgConfig::SSL PkgConfig::ARCHIVE)
shoal_library(runtime_dockerfile DIR dockerfile PURE USES base runtime_spec)
shoal_library(runtime_serve DIR serve USES base base_sys runtime_spec runtime_host runtime_image LIBS PkgConfig::MHD
  crypt PURE_FILES logins.c route.c)
shoal_library(runtime_volume DIR volume USES base base_sys runtime_spec runtime_host PURE_FILES volume_way.c)
shoal_library(runtime_log DIR log USES base base_sys runtime_host PURE_FILES log_lines.c)
shoal_library(runtime_copy DIR copy USES base base_sys runtime_spec runtime_host LIBS PkgConfig::ARCHIVE)
shoal_library(runtime_container DIR container FOLDERS bundle stream USES base base_sys base_threads runtime_spec
  runtime_host runtime_image runtime_volume runtime_log runtime_copy LIBS PkgConfig::UV PkgConfig::CURL)
shoal_library(runtime_build DIR build USES base base_sys runtime_spec runtime_host runtime_image runtime_copy
  runtime_container runtime_dockerfile PURE_FILES proxies.c)
shoal_library(runtime_calls DIR calls USES base base_sys runtime_spec runtime_host runtime_image runtime_build
  runtime_serve runtime_volume runtime_container)
shoal_library(runtime DIR . USES base runtime_spec runtime_host runtime_image runtime_volume runtime_log
  runtime_container runtime_build runtime_serve runtime_calls)
