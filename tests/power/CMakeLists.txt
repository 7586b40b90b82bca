# Power cuts, full disks and dead folders on loop-mounted images: one ctest a file. Skipped where
# loop mounts do not work. More rounds of power cuts: MILLRACE_POWER_ROUNDS.
function(disk_test name)
  add_test(NAME disk_${name} COMMAND ${ARGN})
  set_tests_properties(disk_${name} PROPERTIES
    LABELS disk
    TIMEOUT 600
    SKIP_RETURN_CODE 77
    ENVIRONMENT "MILLRACE=$<TARGET_FILE:millrace>;MILLRACE_BUILD_DIR=${CMAKE_BINARY_DIR}/clients")
endfunction()

foreach(name dirs failed_write freeing full journal power slow)
  disk_test(${name} ${CMAKE_CURRENT_SOURCE_DIR}/run -q test_${name}.py)
endforeach()
disk_test(power_without_aio ${CMAKE_SOURCE_DIR}/tests/lib/without_aio ENOSYS
          ${CMAKE_CURRENT_SOURCE_DIR}/run -q test_power.py)
