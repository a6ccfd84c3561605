# Run by cpack before it packs: where Debian wants things that `cmake --install` puts elsewhere.
set(usr ${CPACK_TEMPORARY_INSTALL_DIRECTORY}/usr)
file(GLOB pages ${usr}/share/man/man?/*.?)
execute_process(COMMAND gzip -9n ${pages} COMMAND_ERROR_IS_FATAL ANY)
file(MAKE_DIRECTORY ${usr}/share/zsh/vendor-completions ${usr}/share/doc/shoal)
file(RENAME ${usr}/share/zsh/site-functions/_shoal ${usr}/share/zsh/vendor-completions/_shoal)
file(REMOVE_RECURSE ${usr}/share/zsh/site-functions)
file(COPY_FILE ${CMAKE_CURRENT_LIST_DIR}/copyright ${usr}/share/doc/shoal/copyright)
if(CPACK_SHOAL_SITE) # what `./dev docs` has built
  file(COPY ${CPACK_SHOAL_SITE}/ DESTINATION ${usr}/share/doc/shoal/html NO_SOURCE_PERMISSIONS)
endif()
