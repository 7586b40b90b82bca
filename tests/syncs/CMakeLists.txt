set(PLACES ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/places.py)
add_test(NAME syncs_table COMMAND ${PLACES} table)
add_test(NAME syncs_simulated COMMAND ${PLACES} simulated $<TARGET_FILE:sim_outages>)
add_test(NAME syncs_stories COMMAND ${PLACES} stories $<TARGET_FILE:millrace_mutants>)
set_tests_properties(syncs_table PROPERTIES LABELS tidy TIMEOUT 300)
set_tests_properties(syncs_simulated PROPERTIES LABELS sim TIMEOUT 600)
set_tests_properties(syncs_stories PROPERTIES LABELS "world;long" TIMEOUT 1800 SKIP_RETURN_CODE 77
                     ENVIRONMENT MILLRACE_BUILD_DIR=${CMAKE_BINARY_DIR}/clients)
