# Tests of the container files: some without an engine, and the cluster of docker-compose.yml. The
# cluster test mostly waits, so it starts first and other tests run beside it.
foreach(name entrypoint users image volumes compose)
  add_test(NAME docker_${name}
           COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.py)
  set_tests_properties(docker_${name} PROPERTIES LABELS docker TIMEOUT 240 SKIP_RETURN_CODE 77
    ENVIRONMENT "MILLRACE=$<TARGET_FILE:millrace>;MILLRACE_BUILD_DIR=${CMAKE_BINARY_DIR}/clients")
endforeach()
set_tests_properties(docker_compose PROPERTIES PROCESSORS 2) # it hardly waits
add_test(NAME docker_cluster COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run)
set_tests_properties(docker_cluster PROPERTIES LABELS docker COST 1000 TIMEOUT 4200
  SKIP_RETURN_CODE 77
  ENVIRONMENT "MILLRACE=$<TARGET_FILE:millrace>;MILLRACE_BUILD_DIR=${CMAKE_BINARY_DIR}/clients")
add_test(NAME docker_kubernetes COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/kubernetes)
set_tests_properties(docker_kubernetes PROPERTIES LABELS docker TIMEOUT 240 SKIP_RETURN_CODE 77
  ENVIRONMENT "MILLRACE=$<TARGET_FILE:millrace>;MILLRACE_BUILD_DIR=${CMAKE_BINARY_DIR}/clients")
