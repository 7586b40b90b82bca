# Tests with real processes, one ctest per file. Some of them run again with the brokers of
# build/asan and build/tsan; see tests/lib/sanitized.py.
file(GLOB CLUSTER_TESTS CONFIGURE_DEPENDS */test_*.py)
list(FILTER CLUSTER_TESTS EXCLUDE REGEX "test_grow.py$") # a long test
foreach(file ${CLUSTER_TESTS})
  get_filename_component(name ${file} NAME_WE)
  string(REPLACE "test_" "" name ${name})
  add_test(NAME cluster_${name} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run -q test_${name}.py)
  set_tests_properties(cluster_${name} PROPERTIES
    LABELS cluster
    TIMEOUT 1200
    ENVIRONMENT "MILLRACE=$<TARGET_FILE:millrace>;MILLRACE_BUILD_DIR=${CMAKE_BINARY_DIR}/clients")
endforeach()

set(KERNEL_TLS ${CMAKE_CURRENT_SOURCE_DIR}/kernel_tls $<TARGET_FILE:millrace>)
add_test(NAME kernel_tls COMMAND ${CMAKE_SOURCE_DIR}/tests/lib/own_kernel ${KERNEL_TLS} needed)
add_test(NAME kernel_tls_here COMMAND ${CMAKE_SOURCE_DIR}/tests/lib/own_network ${KERNEL_TLS})
set_tests_properties(kernel_tls kernel_tls_here PROPERTIES
  LABELS cluster
  TIMEOUT 300
  SKIP_RETURN_CODE 77
  ENVIRONMENT MILLRACE_BUILD_DIR=${CMAKE_BINARY_DIR}/clients)
