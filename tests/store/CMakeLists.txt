# Tiered storage on a real S3 server: MinIO, and nightly also Garage.
set(S3 "MILLRACE=$<TARGET_FILE:millrace>;MILLRACE_BUILD_DIR=${CMAKE_BINARY_DIR}/clients")
add_test(NAME store_minio COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run -q)
set_tests_properties(store_minio PROPERTIES
  LABELS cluster TIMEOUT 600 SKIP_RETURN_CODE 77 ENVIRONMENT "${S3}")
if(NIGHTLY)
  add_test(NAME store_garage COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run -q)
  set_tests_properties(store_garage PROPERTIES
    LABELS nightly TIMEOUT 600 SKIP_RETURN_CODE 77 ENVIRONMENT "${S3};MILLRACE_S3=garage")
endif()
