# Kafka's frameworks against clusters that lose nodes: one ctest per file.
set(PROGRAMS "MILLRACE=$<TARGET_FILE:millrace>;MILLRACE_BUILD_DIR=${CMAKE_BINARY_DIR}/clients")
foreach(name streams connect migration move)
  add_test(NAME frameworks_${name} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run -q test_${name}.py)
  set_tests_properties(frameworks_${name} PROPERTIES
    LABELS clients
    PROCESSORS 2
    TIMEOUT 400
    SKIP_RETURN_CODE 77
    ENVIRONMENT "${PROGRAMS}")
endforeach()
