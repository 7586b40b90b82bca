# Compares the log's files with those of Apache Kafka's own code (logtool, KafkaLog.java).
add_executable(logtool EXCLUDE_FROM_ALL logtool.c)
target_link_libraries(logtool PRIVATE mr_replication)
add_dependencies(logtool generated)
add_dependencies(unit_tests logtool)

foreach(part files compaction)
  add_test(NAME log_same_as_kafka_${part}
           COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/${part}.py
                   $<TARGET_FILE:logtool>)
  set_tests_properties(log_same_as_kafka_${part} PROPERTIES
    LABELS log TIMEOUT 600 SKIP_RETURN_CODE 77
    ENVIRONMENT "MILLRACE_BUILD_DIR=${CMAKE_BINARY_DIR}")
endforeach()

add_executable(log_many EXCLUDE_FROM_ALL many.c)
target_link_libraries(log_many PRIVATE mr_replication)
add_dependencies(log_many generated)
add_dependencies(unit_tests log_many)
add_test(NAME log_20000_partitions COMMAND log_many)
set_tests_properties(log_20000_partitions PROPERTIES LABELS log TIMEOUT 600)
