# CI runs each kind of harm once, on a victim that the seed draws. The cells mostly wait.
add_test(NAME harms COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run --jobs 3 --sample --seed 1)
set_tests_properties(harms PROPERTIES
  LABELS chaos
  TIMEOUT 1200
  SKIP_RETURN_CODE 77
  ENVIRONMENT "MILLRACE=$<TARGET_FILE:millrace>;MILLRACE_BUILD_DIR=${CMAKE_BINARY_DIR}/clients")
