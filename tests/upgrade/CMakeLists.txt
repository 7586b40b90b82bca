# An earlier version of the server beside today's; skipped in a tree without history.
add_test(NAME upgrade COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run -q)
set_tests_properties(upgrade PROPERTIES
  LABELS cluster
  TIMEOUT 2400
  SKIP_RETURN_CODE 77
  ENVIRONMENT "MILLRACE=$<TARGET_FILE:millrace>;MILLRACE_BUILD_DIR=${CMAKE_BINARY_DIR}/clients")
