# Transactions against real processes. Each file is one ctest, because its tests share a cluster.
foreach(name transactions kill tool cut backup repeats)
  string(REPLACE "transactions_transactions" "transactions" test transactions_${name})
  add_test(NAME ${test} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run -q test_${name}.py)
  set_tests_properties(${test} PROPERTIES
    LABELS cluster
    TIMEOUT 400
    SKIP_RETURN_CODE 77
    ENVIRONMENT "MILLRACE=$<TARGET_FILE:millrace>;MILLRACE_BUILD_DIR=${CMAKE_BINARY_DIR}/clients")
endforeach()
