# The Debian package: `./dev package`, or `cpack -G DEB` in a build directory.
set(CPACK_PACKAGE_CONTACT "Shoal maintainers <shoal@localhost>")
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "cluster of machines that run containers")
set(CPACK_DEBIAN_PACKAGE_DESCRIPTION "Joins Linux machines into one cluster that runs containers: services with\n\
replicas, rolling updates, encrypted networks, published ports and secrets.\n\
It speaks Docker's API, so the docker client works with it; dockerd is not\n\
needed.")
set(CPACK_SET_DESTDIR ON) # the units name the program by its final path
set(CPACK_INSTALL_PREFIX /usr)
set(CPACK_STRIP_FILES ON)
set(CPACK_PRE_BUILD_SCRIPTS ${CMAKE_CURRENT_LIST_DIR}/debian-paths.cmake)

set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_SECTION admin)
# Libraries are found by what the program is linked to. The rest is what the installer names.
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
foreach(field DEPENDS RECOMMENDS)
  file(STRINGS ${CMAKE_CURRENT_LIST_DIR}/shoal-install line REGEX "^APT_${field}=")
  string(REGEX REPLACE ".*\"(.*)\"" "\\1" CPACK_DEBIAN_PACKAGE_${field} "${line}")
endforeach()
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)
set(CPACK_DEBIAN_PACKAGE_CONTROL_EXTRA ${CMAKE_CURRENT_LIST_DIR}/preinst ${CMAKE_CURRENT_LIST_DIR}/postinst
  ${CMAKE_CURRENT_LIST_DIR}/prerm ${CMAKE_CURRENT_LIST_DIR}/postrm)
include(CPack)
