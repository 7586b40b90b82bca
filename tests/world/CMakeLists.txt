# The program with the mutants of selftests/test_mutants.py. Only their files are compiled again.
set(MUTATED coord/quorum/quorum_members.c replication/journal/journal.c
            replication/partition/partition.c)
list(TRANSFORM MUTATED PREPEND ${CMAKE_SOURCE_DIR}/)
list(FILTER BROKER_SOURCES EXCLUDE REGEX /generated/) # these do not exist before the first build
foreach(source ${BROKER_SOURCES} ${REPLICATION_SOURCES} ${COORD_SOURCES})
  file(STRINGS ${source} found REGEX "mutant_world|[^_]SYNC[(]")
  if(found)
    list(APPEND MUTATED ${source})
  endif()
endforeach()
list(REMOVE_DUPLICATES MUTATED)
add_executable(millrace_mutants mutants.c ${CMAKE_SOURCE_DIR}/cli/main.c ${MUTATED})
target_compile_definitions(millrace_mutants PRIVATE MILLRACE_MUTANTS)
target_link_libraries(millrace_mutants PRIVATE mr_cli)
add_dependencies(millrace_mutants generated)

add_test(NAME world_clients_checks COMMAND ${Python3_EXECUTABLE} -B -m clients.selftest
         WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
set(HERE ${CMAKE_CURRENT_SOURCE_DIR})
add_test(NAME world_selftests COMMAND ${HERE}/selftests/run -q --ignore test_mutants.py
         --ignore test_release.py)
# Seeds never wait, so they get all cores and have them alone. Together they may take five minutes.
cmake_host_system_information(RESULT CORES QUERY NUMBER_OF_LOGICAL_CORES)
set(SEEDS ${HERE}/run --jobs ${CORES})
add_test(NAME world_twice COMMAND ${SEEDS} 1-4 --twice)
add_test(NAME world_seeds COMMAND ${SEEDS} 5-45)
add_test(NAME world_sites_twice COMMAND ${SEEDS} --kind sites 1-2 --twice)
add_test(NAME world_sites_seeds COMMAND ${SEEDS} --kind sites 3-12,179921906500228)
add_test(NAME world_operating_seeds COMMAND ${SEEDS} --kind operating 1-7)
set(SEEDED world_twice world_seeds world_sites_twice world_sites_seeds world_operating_seeds)
set_tests_properties(${SEEDED} PROPERTIES RUN_SERIAL ON)
file(GLOB STORY_FILES CONFIGURE_DEPENDS RELATIVE ${HERE}/stories stories/test_*.py)
foreach(file ${STORY_FILES})
  string(REGEX REPLACE "test_(.*).py" "world_\\1" name ${file})
  add_test(NAME ${name} COMMAND ${HERE}/stories/run ${file})
  list(APPEND STORIES ${name})
endforeach()
set(VARIABLES MILLRACE=$<TARGET_FILE:millrace> MILLRACE_MUTANTS=$<TARGET_FILE:millrace_mutants>
              MILLRACE_BUILD_DIR=${CMAKE_BINARY_DIR}/clients)
set_tests_properties(world_clients_checks world_selftests ${SEEDED} ${STORIES}
  PROPERTIES LABELS world TIMEOUT 1800 SKIP_RETURN_CODE 77 ENVIRONMENT "${VARIABLES}")
