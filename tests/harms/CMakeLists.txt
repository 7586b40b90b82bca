# CI runs each kind of harm once, on a victim that the seed draws. The cells mostly wait.
function(harms_test name label timeout)
  add_test(NAME ${name} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run --jobs 3 ${ARGN})
  set_tests_properties(${name} PROPERTIES
    LABELS ${label}
    TIMEOUT ${timeout}
    SKIP_RETURN_CODE 77
    ENVIRONMENT "MILLRACE=$<TARGET_FILE:millrace>;MILLRACE_BUILD_DIR=${CMAKE_BINARY_DIR}/clients")
endfunction()

harms_test(harms chaos 1200 --sample 20 --seed 1)
if(NIGHTLY)
  harms_test(harms_all nightly 3600)
endif()
