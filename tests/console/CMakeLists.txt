# The tests in the browser are one ctest, since they share Chromium and a cluster.
add_test(NAME console_browser COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run -q)
add_test(NAME console_lint COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/lint)
set_tests_properties(console_browser console_lint PROPERTIES
  LABELS console
  TIMEOUT 600
  SKIP_RETURN_CODE 77
  ENVIRONMENT "MILLRACE=$<TARGET_FILE:millrace>;MILLRACE_BUILD_DIR=${CMAKE_BINARY_DIR}/clients")
set_tests_properties(console_browser PROPERTIES PROCESSORS 2)
