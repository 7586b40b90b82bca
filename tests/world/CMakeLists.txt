add_test(NAME world_checks
         COMMAND ${Python3_EXECUTABLE} -B -m clients.selftest
         WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
set_tests_properties(world_checks PROPERTIES LABELS world TIMEOUT 60)
