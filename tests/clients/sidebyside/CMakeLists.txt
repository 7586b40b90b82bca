# In every test run: compares Millrace's answers with recorded answers of Apache Kafka.
add_test(NAME sidebyside COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run -q)
set_tests_properties(sidebyside PROPERTIES
  LABELS clients
  TIMEOUT 300
  ENVIRONMENT "MILLRACE=$<TARGET_FILE:millrace>;MILLRACE_BUILD_DIR=${CMAKE_BINARY_DIR}/clients")
