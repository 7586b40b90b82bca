# Each file of tests is one ctest.
add_executable(formats_driver driver.c)
target_link_libraries(formats_driver PRIVATE mr_proto)

file(GLOB files CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} test_*.py)
foreach(file ${files})
  string(REGEX REPLACE "^test_(.*)\\.py$" "formats_\\1" name ${file})
  add_test(NAME ${name} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run -q ${file})
  set_tests_properties(${name} PROPERTIES LABELS clients TIMEOUT 600 ENVIRONMENT
    "FORMATS_DRIVER=$<TARGET_FILE:formats_driver>;MILLRACE_BUILD_DIR=${CMAKE_BINARY_DIR}/clients")
endforeach()
