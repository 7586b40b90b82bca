# Kafka's frameworks against clusters that lose nodes: one ctest per file.
set(PROGRAMS "MILLRACE=$<TARGET_FILE:millrace>;MILLRACE_BUILD_DIR=${CMAKE_BINARY_DIR}/clients")
foreach(name streams connect migration move)
  add_test(NAME frameworks_${name} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run -q test_${name}.py)
  set_tests_properties(frameworks_${name} PROPERTIES
    LABELS clients
    PROCESSORS 2
    TIMEOUT 400
    SKIP_RETURN_CODE 77
    ENVIRONMENT "${PROGRAMS}")
endforeach()

option(NIGHTLY "Register the tests that need minutes" OFF)
if(NIGHTLY)
  add_test(NAME frameworks_long COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run -q -m nightly)
  add_test(NAME frameworks_move_three_nodes
           COMMAND env MILLRACE_KAFKA_NODES=3 ${CMAKE_CURRENT_SOURCE_DIR}/run -q test_move.py)
  add_test(NAME cluster_moving_from_kafka
           COMMAND env MILLRACE_SOURCE=kafka
                   ${CMAKE_SOURCE_DIR}/tests/cluster/run -q test_moving.py test_mirror.py)
  add_test(NAME cluster_moving_from_kafka_3_0
           COMMAND env MILLRACE_SOURCE=kafka-3.0
                   ${CMAKE_SOURCE_DIR}/tests/cluster/run -q test_moving.py test_mirror.py)
  set_tests_properties(frameworks_long frameworks_move_three_nodes cluster_moving_from_kafka
    cluster_moving_from_kafka_3_0
    PROPERTIES
    LABELS nightly
    PROCESSORS 2
    TIMEOUT 1200
    SKIP_RETURN_CODE 77
    ENVIRONMENT "${PROGRAMS}")
endif()
