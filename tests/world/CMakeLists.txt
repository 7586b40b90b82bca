add_test(NAME world_clients_checks COMMAND ${Python3_EXECUTABLE} -B -m clients.selftest
         WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
add_test(NAME world_selftests COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/selftests/run -q)
set_tests_properties(world_clients_checks world_selftests PROPERTIES
  LABELS world
  TIMEOUT 900
  SKIP_RETURN_CODE 77
  ENVIRONMENT "MILLRACE=$<TARGET_FILE:millrace>;MILLRACE_BUILD_DIR=${CMAKE_BINARY_DIR}/clients")
