add_test(NAME examples COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run -q)
set_tests_properties(examples PROPERTIES
  LABELS clients
  TIMEOUT 1200
  ENVIRONMENT "MILLRACE=$<TARGET_FILE:millrace>;MILLRACE_BUILD_DIR=${CMAKE_BINARY_DIR}/clients")

foreach(name spring python go node)
  add_test(NAME lint_example_${name} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/lint ${name})
  set_tests_properties(lint_example_${name} PROPERTIES
    LABELS tidy
    TIMEOUT 1200
    SKIP_RETURN_CODE 77
    ENVIRONMENT MILLRACE_BUILD_DIR=${CMAKE_BINARY_DIR}/clients)
endforeach()
# lint_go leaves franz-go compiled.
set_tests_properties(lint_example_go examples PROPERTIES DEPENDS lint_go)
