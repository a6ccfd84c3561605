# What is installed beside the programs.

# The manual page is what the commands say of themselves.
add_custom_command(OUTPUT shoal.1 COMMAND shoal help --roff > shoal.1 DEPENDS shoal)
add_custom_target(manual ALL DEPENDS shoal.1)
foreach(unit shoal.service shoal-containers.service)
  install(CODE "
    set(unit \"\${CMAKE_INSTALL_PREFIX}/lib/systemd/system/${unit}\") # the prefix is known now
    configure_file(${CMAKE_SOURCE_DIR}/packaging/${unit} \"\$ENV{DESTDIR}\${unit}\" @ONLY)
    list(APPEND CMAKE_INSTALL_MANIFEST_FILES \"\${unit}\")")
endforeach()
install(PROGRAMS packaging/shoal-install DESTINATION lib/shoal)
install(DIRECTORY packaging/hooks DESTINATION share/doc/shoal USE_SOURCE_PERMISSIONS)
install(FILES ${CMAKE_BINARY_DIR}/shoal.1 DESTINATION share/man/man1)
install(FILES docs/man/shoal-daemon.8 DESTINATION share/man/man8)
install(FILES packaging/completion/shoal.bash DESTINATION share/bash-completion/completions RENAME shoal)
install(FILES packaging/completion/_shoal DESTINATION share/zsh/site-functions)
install(FILES packaging/completion/shoal.fish DESTINATION share/fish/vendor_completions.d)
