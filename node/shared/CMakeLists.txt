shoal_library(node_object DIR object PURE FOLDERS text USES base mirror_state runtime_spec)
shoal_library(node_remote DIR remote USES base base_sys LIBS PkgConfig::SSL PkgConfig::CRYPTO PURE_FILES api_url.c
  credential.c log_position.c)
shoal_library(node_store DIR store USES base node_object LIBS PkgConfig::LMDB PURE_FILES store.c)
shoal_library(node_oidc DIR oidc USES base node_object node_store LIBS PkgConfig::CRYPTO PURE_FILES issuer.c)
shoal_library(node_translate DIR translate PURE USES base node_object runtime_spec)
shoal_library(node_https DIR https PURE USES base node_object LIBS PkgConfig::CRYPTO)
shoal_library(node_report DIR report PURE USES base node_object node_https)
shoal_library(node_identity DIR identity PURE USES base node_object)
shoal_library(node_backup DIR backup USES base base_sys node_object node_store node_identity LIBS PkgConfig::ZSTD
  PURE_FILES restore.c)
shoal_library(node_release DIR release PURE USES base)
shoal_library(node_options DIR options USES base PURE_FILES args.c suggest.c)
if(APPLE) # only nodes use it
  set_source_files_properties(store/store_disk.c PROPERTIES HEADER_FILE_ONLY ON)
endif()
