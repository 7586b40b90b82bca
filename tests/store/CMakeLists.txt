# Tiered storage on a real S3 server: MinIO. Long tests take other servers.
set(S3 "MILLRACE=$<TARGET_FILE:millrace>;MILLRACE_BUILD_DIR=${CMAKE_BINARY_DIR}/clients")
add_test(NAME store_minio COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run -q)
set_tests_properties(store_minio PROPERTIES
  LABELS cluster TIMEOUT 1200 SKIP_RETURN_CODE 77 ENVIRONMENT "${S3}")
