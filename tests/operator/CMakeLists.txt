# What a seed does changes with the table of steps. So run these after a change to that table.
add_test(NAME operator COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run --shorten 0 18 57 88)
add_test(NAME operator_shorten COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run test_shorten.py)
set_tests_properties(operator operator_shorten PROPERTIES
  LABELS chaos
  TIMEOUT 1200
  ENVIRONMENT "MILLRACE=$<TARGET_FILE:millrace>;MILLRACE_BUILD_DIR=${CMAKE_BINARY_DIR}/clients")
