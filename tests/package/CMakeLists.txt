# Packages and builds, each installed in a clean root that is thrown away.
add_test(NAME package COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_package.py)
set_tests_properties(package PROPERTIES LABELS package TIMEOUT 180 SKIP_RETURN_CODE 77
  ENVIRONMENT "MILLRACE_BUILD_DIR=${CMAKE_BINARY_DIR}")
if(NIGHTLY)
  add_test(NAME package_builds
           COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_builds.py)
  set_tests_properties(package_builds PROPERTIES LABELS nightly TIMEOUT 7200 SKIP_RETURN_CODE 77
    ENVIRONMENT "MILLRACE_BUILD_DIR=${CMAKE_BINARY_DIR}")
endif()
