foreach(layer shared transport manager worker daemon client)
  add_subdirectory(${layer})
endforeach()
shoal_library(node_tools DIR tools USES base base_sys runtime_copy runtime chaos_scenario chaos_lab node_options
  node_cli_output node_cli_client node_cli_spec node_cli node_object node_stack_compose node_stack_file node_stack_plan)
shoal_library(node_main DIR . USES node node_cli node_tools)

add_executable(shoal main.c)
target_compile_definitions(shoal PRIVATE _GNU_SOURCE)
target_link_libraries(shoal PRIVATE shoal_node_main)
if(SHOAL_SANITIZE MATCHES "address") # relocating the sanitizers' tables would take a quarter of a short command's time
  target_link_options(shoal PRIVATE -no-pie)
endif()
# Only main.c knows the commit, so a new commit rebuilds no library and no test.
add_custom_target(commit BYPRODUCTS ${CMAKE_BINARY_DIR}/generated/commit.h COMMAND ${CMAKE_COMMAND}
  -DSOURCE=${CMAKE_SOURCE_DIR} -DHEADER=generated/commit.h -P ${CMAKE_SOURCE_DIR}/packaging/commit.cmake
  WORKING_DIRECTORY ${CMAKE_BINARY_DIR})
target_include_directories(shoal PRIVATE ${CMAKE_BINARY_DIR}/generated)
add_dependencies(shoal commit shoal-mirror)
install(TARGETS shoal RUNTIME DESTINATION bin)
