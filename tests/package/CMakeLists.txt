# Packages and builds, each installed in a clean root that is thrown away.
add_test(NAME package COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_package.py)
add_test(NAME package_install
         COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_install.py)
set_tests_properties(package package_install PROPERTIES
  LABELS package TIMEOUT 900 SKIP_RETURN_CODE 77
  ENVIRONMENT "MILLRACE_BUILD_DIR=${CMAKE_BINARY_DIR}")
