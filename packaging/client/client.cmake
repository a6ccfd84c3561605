# The portable client, client/shoal in the build folder: `./dev client`. docs/decisions/development.md
# It is linked from the objects of the whole program, but with base/sys/posix and other copies of the outside libraries.
add_library(client_main OBJECT node/main_client.c base/sys/posix/posix.c node/tools/container_copy.c)
target_compile_definitions(client_main PRIVATE _GNU_SOURCE)
target_include_directories(client_main PRIVATE ${CMAKE_BINARY_DIR}/generated)
target_link_libraries(client_main PRIVATE shoal_node_cli)
add_dependencies(client_main commit)

add_executable(shoal-client EXCLUDE_FROM_ALL $<TARGET_OBJECTS:client_main>)
set_target_properties(shoal-client PROPERTIES OUTPUT_NAME shoal RUNTIME_OUTPUT_DIRECTORY client)

function(client_takes library) # and those of ours that it uses, into `archives`
  if(library MATCHES "^shoal_" AND NOT $<TARGET_FILE:${library}> IN_LIST archives)
    list(APPEND archives $<TARGET_FILE:${library}>)
    add_dependencies(shoal-client ${library})
    get_target_property(uses ${library} LINK_LIBRARIES)
    foreach(used ${uses})
      client_takes(${used})
    endforeach()
    set(archives ${archives} PARENT_SCOPE)
  endif()
endfunction()
client_takes(shoal_node_cli)

set(outside ssl crypto sodium jansson yaml unistring zstd bz2)
if(APPLE)
  # The shared libarchive would bring ICU, and LZO with its GPL. Two packages lack the links without a version.
  target_link_libraries(shoal-client PRIVATE ${archives} curl microhttpd ${MACOS_ROOT}/lib/libarchive.a ${outside}
    iconv lzma.5 z.1)
  target_link_options(shoal-client PRIVATE -Wl,-rpath,@executable_path/../lib/shoal -Wl,-headerpad_max_install_names)
else()
  client_takes(shoal_runtime_copy)
  target_sources(client_main PRIVATE node/tools/tree_transfer.c)
  set(built ${CMAKE_BINARY_DIR}/client/libraries)
  if(NOT OUTSIDE_C_COMPILER)
    set(OUTSIDE_C_COMPILER ${CMAKE_C_COMPILER})
  endif()
  add_custom_target(client_libraries BYPRODUCTS ${built}/libcurl.a ${built}/libmicrohttpd.a
    COMMAND bash ${CMAKE_CURRENT_LIST_DIR}/libraries.sh ${built} ${CMAKE_SYSTEM_PROCESSOR}-linux-gnu
      "${OUTSIDE_C_COMPILER} --sysroot=${CMAKE_SYSROOT}/" curl libmicrohttpd VERBATIM)
  add_dependencies(shoal-client client_libraries)
  target_link_libraries(shoal-client PRIVATE -Wl,--start-group ${archives} -Wl,--end-group
    ${built}/libcurl.a ${built}/libmicrohttpd.a archive ${outside} lzma z m)
  set_target_properties(shoal-client PROPERTIES
    LINK_OPTIONS "-static-pie;-Wl,-z,relro,-z,now,--gc-sections,-Map=client/map")
endif()
