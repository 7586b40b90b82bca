# What a seed does changes with the table of steps. So run these after a change to that table.
# The steps fail back to a site with an older topic of one name, and with records that were deleted.
string(JOIN " " failback begin:1 create:orders:plain create:mails:plain mirror:1 fail-over:behind
       delete:orders create:orders:plain empty:mails fail-back)
add_test(NAME operator
         COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run --shorten 0 18 57 88 --steps ${failback})
add_test(NAME operator_shorten COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run test_shorten.py)
set_tests_properties(operator operator_shorten PROPERTIES
  LABELS chaos
  TIMEOUT 1200
  ENVIRONMENT "MILLRACE=$<TARGET_FILE:millrace>;MILLRACE_BUILD_DIR=${CMAKE_BINARY_DIR}/clients")
