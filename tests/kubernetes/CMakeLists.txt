# The Helm chart and the plain manifests, judged by a real API server. A long test runs their pods.
add_test(NAME kubernetes_chart COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run chart -q)
set_tests_properties(kubernetes_chart PROPERTIES LABELS docker TIMEOUT 900 SKIP_RETURN_CODE 77
  ENVIRONMENT "MILLRACE=$<TARGET_FILE:millrace>;MILLRACE_BUILD_DIR=${CMAKE_BINARY_DIR}/clients")
