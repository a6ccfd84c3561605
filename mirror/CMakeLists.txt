shoal_library(mirror_state DIR state PURE USES base)
shoal_library(mirror_points DIR points PURE USES base)
shoal_library(mirror_protocol DIR protocol PURE USES base mirror_state mirror_points)
shoal_library(mirror DIR . USES base base_sys mirror_state mirror_points mirror_protocol)
shoal_library(mirror_program DIR program USES base base_sys base_crypto mirror_state mirror_points mirror_protocol
  mirror LIBS PkgConfig::FUSE Threads::Threads)
foreach(library points protocol) # with -Og, gcc cannot inline what xxHash 0.8.3 demands
  target_compile_definitions(shoal_mirror_${library} PRIVATE $<$<CONFIG:Debug>:XXH_NO_INLINE_HINTS=1>)
endforeach()

add_executable(shoal-mirror program/main.c)
target_link_libraries(shoal-mirror PRIVATE shoal_mirror_program)
target_link_options(shoal-mirror PRIVATE -Wl,--as-needed) # it locks all that it has loaded in memory
install(TARGETS shoal-mirror RUNTIME DESTINATION lib/shoal)
