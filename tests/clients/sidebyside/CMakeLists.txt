# In every test run: compares Millrace's answers with recorded answers of Apache Kafka.
add_test(NAME sidebyside COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run -q)
set_tests_properties(sidebyside PROPERTIES
  LABELS clients
  TIMEOUT 300
  ENVIRONMENT "MILLRACE=$<TARGET_FILE:millrace>;MILLRACE_BUILD_DIR=${CMAKE_BINARY_DIR}/clients")

# Compares with a running Kafka. This is nightly, because it takes minutes and three JVMs need CPU.
option(NIGHTLY "Register the tests that need minutes" OFF)
if(NIGHTLY)
  add_test(NAME sidebyside_kafka COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run -q --kafka --every-version)
  set_tests_properties(sidebyside_kafka PROPERTIES
    LABELS nightly
    TIMEOUT 3600
    SKIP_RETURN_CODE 77
    ENVIRONMENT "MILLRACE=$<TARGET_FILE:millrace>;MILLRACE_BUILD_DIR=${CMAKE_BINARY_DIR}/tools")
endif()
