# A short run with a fixed seed, and the checker's own test. Runs of hours are started by hand.
add_test(NAME chaos_checker
  COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/selftest.py)
set_tests_properties(chaos_checker PROPERTIES LABELS chaos TIMEOUT 60)
add_test(NAME chaos COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run --seconds 15 --seed 1
         --with five,disks,wires,clocks,operators,modern)
set_tests_properties(chaos PROPERTIES
  LABELS chaos
  TIMEOUT 600
  SKIP_RETURN_CODE 77
  ENVIRONMENT "MILLRACE=$<TARGET_FILE:millrace>;MILLRACE_BUILD_DIR=${CMAKE_BINARY_DIR}/clients")
